//! What a daemon says to systemd, and the signal that makes it read its configuration again.

use std::ffi::OsStr;
use std::io;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Tells systemd that the daemon serves. Does nothing without systemd.
pub fn notify_ready() {
    notify("READY=1\n");
}

/// Sets the line that `systemctl status` shows. Does nothing without systemd.
pub fn notify_status(status: &str) {
    // A line break would begin another assignment.
    notify(&format!("STATUS={}\n", status.replace('\n', " ")));
}

/// Requests to a daemon from outside.
pub type Requests = Signal;

/// Ends when the daemon is asked to stop: by SIGTERM or SIGINT.
///
/// # Errors
/// The signals' handlers cannot be installed.
pub fn stop_request() -> io::Result<impl Future<Output = ()>> {
    let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}

/// The stream of SIGHUP. Call this before [`notify_ready`]: until then the signal ends the process.
///
/// # Errors
/// The signal's handler cannot be installed.
pub fn reload_requests() -> io::Result<Requests> {
    signal(SignalKind::hangup())
}

fn notify(assignment: &str) {
    if let Some(socket) = std::env::var_os("NOTIFY_SOCKET")
        && let Err(error) = send(&socket, assignment)
    {
        tracing::warn!(%error, "cannot notify systemd");
    }
}

fn send(socket: &OsStr, assignment: &str) -> io::Result<usize> {
    let address = match socket.as_encoded_bytes() {
        // sd_notify(3): `@` stands for the abstract namespace.
        #[cfg(target_os = "linux")]
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(assignment.as_bytes(), &address)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn notification_reaches_an_abstract_socket() {
        let name = format!("cordon-test-{}", std::process::id());
        let systemd = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
        send(format!("@{name}").as_ref(), "READY=1\n").unwrap();
        let mut received = [0; 8];
        systemd.recv(&mut received).unwrap();
        assert_eq!(&received, b"READY=1\n");
    }
}
