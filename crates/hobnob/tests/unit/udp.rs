//! Several datagrams in one system call.

use super::*;

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_batch_ends_in_front_of_a_datagram_that_the_kernel_refuses() {
    let nowhere = SocketAddr::from(([127, 0, 0, 1], 0));
    let receiver = tokio::net::UdpSocket::bind(nowhere).await.unwrap();
    let there = receiver.local_addr().unwrap();
    let socket = UdpSocket::bind(nowhere).unwrap();
    let transmits = [(there, 1), (there, 2), (nowhere, 1), (there, 1)];
    let transmits = transmits.map(|(to, len)| Transmit {
        to,
        len,
        segment_size: None,
    });

    assert_eq!(socket.send_several(&transmits, b"abbcd"), 2);
    assert_eq!(socket.send_several(&transmits[2..], b"cd"), 0);
    assert!(socket.send(&transmits[2], b"c").is_err());
    socket.send(&transmits[3], b"d").unwrap();
    for expected in ["a", "bb", "d"] {
        let mut buffer = [0; 8];
        let len = receiver.recv(&mut buffer).await.unwrap();
        assert_eq!(&buffer[..len], expected.as_bytes());
    }
}
