//! Locks on folders.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::Duration;

use crate::error::ActionError;

/// Between two attempts to take the lock.
pub const LOCK_EVERY: Duration = Duration::from_millis(5);

/// An exclusive lock, across processes, on the state in a folder.
pub struct Lock(#[expect(dead_code, reason = "closing it lets the next one in")] File);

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
        let failed = |error| {
            ActionError::io(
                &format!("locking the state folder {}", state_dir.display()),
                &error,
            )
        };
        let folder = os::open_folder_lock(state_dir).map_err(failed)?;
        match folder.try_lock() {
            Ok(()) => Ok(Some(Lock(folder))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(failed(error)),
        }
    }
}
