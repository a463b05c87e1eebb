//! Windows has nothing that holds a process more firmly than a suspension.

use std::io;
use std::os::windows::io::AsRawHandle as _;

use os::ffi::{check, own};
use windows_sys::Win32::System::Threading::{OpenThread, SuspendThread, THREAD_SUSPEND_RESUME};

use super::process;

/// Suspends the threads of a paused process that run again. Suspending all would count twice for the others.
pub fn freeze(pid: i32) -> io::Result<()> {
    let threads = process::find(pid).into_iter().flat_map(|running| running.threads);
    threads
        .filter(|thread| !process::is_suspended(*thread))
        .try_for_each(|thread| {
            // SAFETY: the new handle has no other owner.
            let earlier =
                unsafe { SuspendThread(own(OpenThread(THREAD_SUSPEND_RESUME, 0, thread))?.as_raw_handle()) };
            check((earlier != u32::MAX).into())
        })
}

/// Resuming the process ends these suspensions too.
pub fn thaw(_pid: i32) -> io::Result<()> {
    Ok(())
}

/// Always false.
pub fn is_frozen(_pid: i32) -> bool {
    false
}
