//! Locks on folders.

use std::os::fd::OwnedFd;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{FlockOperation, Mode, OFlags, flock, open};
use rustix::io::Errno;

use crate::error::ActionError;

/// Between two attempts to take the lock.
pub const LOCK_EVERY: Duration = Duration::from_millis(5);

/// An exclusive lock, across processes, on the state in a folder.
pub struct Lock(#[expect(dead_code, reason = "closing it lets the next one in")] OwnedFd);

impl Lock {
    /// Waits for the lock and takes it.
    ///
    /// # Errors
    /// `io`: there is no state folder.
    pub async fn take(state_dir: &Path) -> Result<Lock, ActionError> {
        loop {
            if let Some(lock) = Lock::try_take(state_dir)? {
                return Ok(lock);
            }
            tokio::time::sleep(LOCK_EVERY).await;
        }
    }

    /// Takes the lock, or returns `None` if it is held.
    ///
    /// # Errors
    /// `io`: there is no state folder.
    pub fn try_take(state_dir: &Path) -> Result<Option<Lock>, ActionError> {
        let failed = |error: Errno| {
            ActionError::io(
                &format!("locking the state folder {}", state_dir.display()),
                &error.into(),
            )
        };
        let folder = open(
            state_dir,
            OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC,
            Mode::empty(),
        )
        .map_err(failed)?;
        match flock(&folder, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Some(Lock(folder))),
            Err(Errno::WOULDBLOCK) => Ok(None),
            Err(error) => Err(failed(error)),
        }
    }
}
