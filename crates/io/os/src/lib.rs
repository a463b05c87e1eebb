//! A program's own files, where the standard library differs between operating systems: who may read them, when they
//! are durable, and how much room they have. It also returns a program's free memory to the system.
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

/// Returns free memory to the system. By itself, glibc returns none that lies between blocks in use.
pub fn release_free_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "the standard library has no such call")]
    // SAFETY: the call has no precondition.
    unsafe {
        libc::malloc_trim(0);
    }
}
