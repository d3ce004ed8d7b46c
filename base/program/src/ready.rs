//! Telling a service manager that a service has started.

use std::os::unix::net::UnixDatagram;

/// Says that the start is done, if systemd has started the program (`sd_notify(3)`).
pub fn notify_systemd() {
    let Some(address) = std::env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = UnixDatagram::unbound().and_then(|socket| socket.send_to(b"READY=1", address)) {
        tracing::warn!(%error, "cannot notify systemd that the program is ready");
    }
}
