//! A program's own files, where the standard library differs between operating systems: who may read them, when they
//! are durable, and how much room they have.
//!
//! Each system has one module with the same exports. Deliberately absent: the files of other users, which the crate
//! `host` reads.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::*;

/// A temporary file that no other process can open. It is deleted when it is closed.
#[cfg(not(target_os = "linux"))]
pub fn memory_file(_label: &str) -> std::io::Result<std::fs::File> {
    tempfile::tempfile()
}
