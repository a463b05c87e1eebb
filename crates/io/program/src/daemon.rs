//! What a daemon says to systemd, and the signal that makes it read its configuration again.

use std::io;

use sd_notify::NotifyState;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Logs the start of a daemon, with a warning if it was built without optimisation.
pub fn log_start() {
    let version = crate::version();
    tracing::info!(version, "starting");
    if crate::is_unoptimised(version) {
        tracing::warn!(
            "this build is unoptimised and several times slower: install a package, or build with `--release`"
        );
    }
}

/// Tells systemd that the daemon serves. Does nothing without systemd.
pub fn notify_ready() {
    notify(&[NotifyState::Ready]);
}

/// Sets the line that `systemctl status` shows. Does nothing without systemd.
pub fn notify_status(status: &str) {
    // A line break would begin another assignment.
    notify(&[NotifyState::Status(&status.replace('\n', " "))]);
}

/// The stream of SIGHUP. Call this before [`notify_ready`]: until then the signal ends the process.
///
/// # Errors
/// The signal's handler cannot be installed.
pub fn reload_requests() -> io::Result<Signal> {
    signal(SignalKind::hangup())
}

fn notify(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::warn!(%error, "cannot notify systemd");
    }
}
