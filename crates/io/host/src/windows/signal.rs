//! Ends, suspends and resumes a process. Windows does not reuse its id while a handle is open.

use std::io;
use std::os::windows::io::{AsRawHandle as _, OwnedHandle};

use os::ffi::{check, check_status};
use windows_sys::Win32::Foundation::{HANDLE, WAIT_OBJECT_0};
use windows_sys::Win32::System::Threading::*;

use super::process;
use super::running::GONE;
use crate::ActionError;
pub use crate::common::signal::Signal;

#[link(name = "ntdll")]
unsafe extern "system" {
    fn NtSuspendProcess(process: HANDLE) -> i32;
    fn NtResumeProcess(process: HANDLE) -> i32;
}

/// The exit code that `taskkill /f` gives too.
const KILLED: u32 = 1;

/// One very process.
#[derive(Debug)]
pub struct Handle {
    process: OwnedHandle,
    pid: i32,
}

impl Handle {
    /// None: there is no such process.
    ///
    /// # Errors
    /// `protected`, `denied`.
    pub fn open(pid: i32) -> Result<Option<Handle>, ActionError> {
        match process::open(
            pid,
            PROCESS_TERMINATE | PROCESS_SUSPEND_RESUME | PROCESS_SYNCHRONIZE,
        ) {
            Err(GONE) => Ok(None),
            _ if process::is_vital(pid) => Err(ActionError::new(
                "protected",
                "Windows stops without this process",
            )),
            Ok(process) => Ok(Some(Handle { process, pid })),
            Err(code) => Err(ActionError::new(
                code,
                "Windows does not let the agent open this process",
            )),
        }
    }

    /// False: the process has ended. A service cannot ask a program to end, so [`Signal::Term`] kills too.
    pub fn send(&self, signal: Signal) -> io::Result<bool> {
        let handle = self.process.as_raw_handle();
        // SAFETY: the handle is open, and the calls take no pointers.
        unsafe {
            match signal {
                _ if WaitForSingleObject(handle, 0) == WAIT_OBJECT_0 => return Ok(false),
                Signal::Kill | Signal::Term if process::is_critical(self.pid) => {
                    return Err(io::Error::other(
                        "it is marked as critical, so Windows would stop: pause it instead",
                    ));
                }
                Signal::Kill | Signal::Term => check(TerminateProcess(handle, KILLED))?,
                // Windows counts suspensions, and one `Continue` must end any number of `Stop`.
                Signal::Stop if process::is_stopped(self.pid) => {}
                Signal::Stop => check_status(NtSuspendProcess(handle))?,
                Signal::Continue => check_status(NtResumeProcess(handle))?,
            }
        }
        Ok(true)
    }
}

/// Ends this process as a crash would.
pub fn kill_self() -> io::Result<()> {
    // SAFETY: the calls take no pointers.
    check(unsafe { TerminateProcess(GetCurrentProcess(), KILLED) })
}
