//! What a daemon says to the manager of services, and hears from it.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::*;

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
