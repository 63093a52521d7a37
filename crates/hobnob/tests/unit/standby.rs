//! Handlers that do not return.

use super::*;

#[test]
fn a_handler_that_does_not_return_is_logged_once() {
    let standby = Standby::default();
    let since = Instant::now();
    standby.blocked.lock().push(Blocked {
        number: 1,
        command: Some(7),
        since,
        is_logged: false,
    });
    assert!(standby.log_stuck(since + STUCK_FROM / 2), "not yet");
    assert!(!standby.blocked.lock()[0].is_logged);
    assert!(standby.log_stuck(since + STUCK_FROM), "it is still watched");
    assert!(standby.blocked.lock()[0].is_logged);
}
