//! Children on Windows.

#![expect(unsafe_code, reason = "the interface of Windows is C")]

pub mod channel;
pub(crate) mod sandbox;

use std::io;
use std::os::windows::io::{AsRawHandle as _, OwnedHandle};
use std::os::windows::process::CommandExt as _;
use std::process::{Command, ExitStatus};
use std::ptr::null;

use os::ffi::{check, own};
use windows_sys::Win32::Foundation::{ERROR_NOT_ENOUGH_QUOTA, HANDLE, STATUS_QUOTA_EXCEEDED};
use windows_sys::Win32::System::JobObjects::*;
use windows_sys::Win32::System::Threading::*;

/// The variables that say where Windows keeps things.
const KEPT_VARIABLES: [&str; 9] = [
    "ALLUSERSPROFILE",
    "ProgramData",
    "ProgramFiles",
    "ProgramFiles(x86)",
    "SystemDrive",
    "SystemRoot",
    "TEMP",
    "TMP",
    "windir",
];

/// This program again, with hardly any environment. Lists of processes show the name of its file.
pub fn command(_name: &str) -> Command {
    // Without a path, starting the child fails.
    let mut command = Command::new(std::env::current_exe().unwrap_or_default());
    let kept = KEPT_VARIABLES
        .into_iter()
        .filter_map(|name| Some((name, std::env::var_os(name)?)));
    command.env_clear().envs(kept).creation_flags(DETACHED_PROCESS);
    command
}

/// The child's side: runs at a lower priority than the host's workload.
pub fn give_way() -> io::Result<()> {
    // SAFETY: the calls take no pointers.
    check(unsafe { SetPriorityClass(GetCurrentProcess(), BELOW_NORMAL_PRIORITY_CLASS) })
}

pub(crate) fn kill(child: u32) -> io::Result<()> {
    // SAFETY: the new handle has no other owner.
    unsafe {
        check(TerminateProcess(
            own(OpenProcess(PROCESS_TERMINATE, 0, child))?.as_raw_handle(),
            1,
        ))
    }
}

pub(crate) fn is_out_of_time(status: ExitStatus) -> bool {
    status
        .code()
        .is_some_and(|code| [STATUS_QUOTA_EXCEEDED, ERROR_NOT_ENOUGH_QUOTA as i32].contains(&code))
}

/// Puts a process into a new job, which it cannot leave.
fn limit(process: HANDLE, limits: &JOBOBJECT_EXTENDED_LIMIT_INFORMATION) -> io::Result<OwnedHandle> {
    // SAFETY: the limits have the given size, and the new handle has no other owner.
    unsafe {
        let job = own(CreateJobObjectW(null(), null()))?;
        check(SetInformationJobObject(
            job.as_raw_handle(),
            JobObjectExtendedLimitInformation,
            std::ptr::from_ref(limits).cast(),
            size_of_val(limits) as u32,
        ))?;
        check(AssignProcessToJobObject(job.as_raw_handle(), process)).map(|()| job)
    }
}
