//! Chooses the address to advertise when a node binds all addresses of its machine.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    time::Duration,
};

use futures_util::{StreamExt, stream::FuturesOrdered};
use tokio::time::timeout;

use super::StartError;
use crate::seeds::Resolver;

/// How long name servers may take to find the seeds, or the name of an interface.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(3);

/// Addresses that no host has (RFC 5737, RFC 3849). The kernel can still tell which of its own it would send from.
const ELSEWHERE: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)),
];

/// An address of this machine, and why it was taken.
pub(super) struct Found {
    pub(super) ip: IpAddr,
    pub(super) why: String,
}

/// Returns the address that `interface` names. Without a name, it is the address of the interface that leads to the
/// seeds, or else of the interface that leads out of the machine.
pub(super) async fn find(
    bound: SocketAddr,
    interface: &str,
    seeds: &[String],
) -> Result<Found, StartError> {
    let is_possible = |ip: &IpAddr| ip.is_ipv4() || bound.is_ipv6();
    if !interface.is_empty() {
        return named(interface, is_possible).await;
    }
    // A host name often resolves to the loopback address, and the machine's own name may be among the seeds. So a
    // loopback address is taken only if no seed leads to another one.
    let mut local = None;
    let mut lookups: FuturesOrdered<_> = seeds.iter().map(|seed| look_up(seed)).collect();
    for seed in seeds {
        let addresses = lookups.next().await.into_iter().flatten();
        let found = addresses
            .filter(is_possible)
            .find_map(source)
            .map(|ip| Found {
                ip,
                why: format!("it leads to the seed {seed}"),
            });
        match found {
            Some(found) if !found.ip.is_loopback() => return Ok(found),
            found => local = local.or(found),
        }
    }
    if let Some(found) = local {
        return Ok(found);
    }
    let outward = ELSEWHERE.into_iter().filter(is_possible).find_map(source);
    let (ip, why) = match outward {
        Some(ip) => (ip, "it leads out of this machine"),
        None => only_one(is_possible)?,
    };
    let why = why.to_owned();
    Ok(Found { ip, why })
}

/// Resolves a host and port. Returns no addresses if that takes too long.
async fn look_up(name: &str) -> Vec<IpAddr> {
    let found = timeout(RESOLVE_TIMEOUT, Resolver::System.look_up(name)).await;
    let found = found.into_iter().flatten().flatten();
    found.map(|address| address.ip().to_canonical()).collect()
}

/// Returns the address from which the kernel would send datagrams to `to`. Nothing is sent.
fn source(to: IpAddr) -> Option<IpAddr> {
    let any: IpAddr = match to {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect((to, 9)).ok()?;
    let ip = socket.local_addr().ok()?.ip();
    (!ip.is_unspecified()).then_some(ip)
}

/// Returns the address that the setting `interface` stands for: an IP address, an interface or a host name.
async fn named(interface: &str, fits: impl Fn(&IpAddr) -> bool) -> Result<Found, StartError> {
    let why = format!("`interface` is {interface}");
    if let Ok(ip) = interface.parse() {
        return Ok(Found { ip, why });
    }
    let all = addresses().map_err(|error| wrong(interface, error.to_string()))?;
    let mut its = all.iter().filter(|(name, _)| name == interface);
    if let Some((_, ip)) = its.find(|(_, ip)| fits(ip)) {
        return Ok(Found { ip: *ip, why });
    }
    let mut resolved = look_up(&format!("{interface}:9")).await.into_iter();
    let ip = resolved.find(|ip| fits(ip)).ok_or_else(|| {
        let names = all.iter().map(|(name, ip)| format!("{name} ({ip})"));
        let names = names.collect::<Vec<_>>().join(", ");
        let reason = format!("no interface or host has that name; there are {names}");
        wrong(interface, reason)
    })?;
    Ok(Found { ip, why })
}

/// Returns the only address of a machine that has no route to the outside.
fn only_one(is_possible: impl Fn(&IpAddr) -> bool) -> Result<(IpAddr, &'static str), StartError> {
    let all = addresses().map_err(|error| wrong("", error.to_string()))?;
    let mut usable = all
        .iter()
        .filter(|(_, ip)| is_possible(ip) && !ip.is_loopback());
    match (usable.next(), usable.next()) {
        (None, _) => Ok((Ipv4Addr::LOCALHOST.into(), "this machine has no other")),
        (Some((_, ip)), None) => Ok((*ip, "this machine has no other")),
        (Some((one, _)), Some((other, _))) => {
            let several = format!("this machine has several, such as {one} and {other}");
            Err(wrong("", several + ": name the one to use, or a seed"))
        }
    }
}

/// Every interface with its addresses, IPv4 first. Link-local ones are valid on one link only.
fn addresses() -> io::Result<Vec<(String, IpAddr)>> {
    let is_link_local = |ip: &IpAddr| match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    let interfaces = if_addrs::get_if_addrs()?;
    let mut addresses: Vec<_> = interfaces
        .into_iter()
        .map(|interface| (interface.name.clone(), interface.ip()))
        .filter(|(_, ip)| !is_link_local(ip))
        .collect();
    addresses.sort_by_key(|(_, ip)| ip.is_ipv6());
    Ok(addresses)
}

fn wrong(interface: &str, reason: String) -> StartError {
    StartError::config("interface", &format!("{interface:?}"), reason)
}
