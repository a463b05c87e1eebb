//! The present boot.

use std::time::Duration;

use os::ffi::check_status;
use windows_sys::Wdk::System::SystemInformation::{NtQuerySystemInformation, SystemTimeOfDayInformation};
use windows_sys::Win32::System::SystemInformation::GetTickCount64;

/// The time of this boot, without the changes of the clock since then.
pub fn boot_id() -> std::io::Result<String> {
    let mut answer = [0i64; 6];
    // SAFETY: the answer has the given size.
    check_status(unsafe {
        NtQuerySystemInformation(
            SystemTimeOfDayInformation,
            answer.as_mut_ptr().cast(),
            size_of_val(&answer) as u32,
            &mut 0,
        )
    })?;
    let [booted, _, _, _, clock_changes, _] = answer;
    Ok(format!("{:x}", booted.wrapping_sub(clock_changes)))
}

/// The time since this boot, sleep included. Setting the clock does not change it.
pub fn since_boot() -> Duration {
    // SAFETY: the call has no arguments.
    Duration::from_millis(unsafe { GetTickCount64() })
}
