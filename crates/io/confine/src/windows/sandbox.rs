//! The sandbox on Windows: a job with limits, and a weaker token. It does not close the network.

use os::token::Token;
use windows_sys::Win32::System::JobObjects::*;
use windows_sys::Win32::System::Threading::GetCurrentProcess;

use crate::sandbox::{Limits, SandboxError, kernel};

/// Windows counts time in steps of 100 ns.
const STEPS_PER_SECOND: u64 = 10_000_000;

/// Leaves this process no privilege and a low integrity, so it can change nothing. Returns false, for Landlock.
///
/// # Errors
/// The child must end: it is not confined.
pub fn enter(limits: Limits) -> Result<bool, SandboxError> {
    restrict(limits, &[])?
        .lower_integrity()
        .map_err(kernel("lowering the integrity"))?;
    Ok(false)
}

/// Leaves this process the privileges for reading the host. It keeps its integrity, without which it could not look at
/// other processes. So it can still change files.
///
/// # Errors
/// The child must end: it is not confined.
pub fn enter_read_only(limits: Limits) -> Result<(), SandboxError> {
    restrict(
        limits,
        &["SeBackupPrivilege", "SeChangeNotifyPrivilege", "SeDebugPrivilege"],
    )
    .map(drop)
}

fn restrict(limits: Limits, privileges: &[&str]) -> Result<Token, SandboxError> {
    let job = JOBOBJECT_EXTENDED_LIMIT_INFORMATION {
        BasicLimitInformation: JOBOBJECT_BASIC_LIMIT_INFORMATION {
            LimitFlags: JOB_OBJECT_LIMIT_PROCESS_MEMORY
                | JOB_OBJECT_LIMIT_PROCESS_TIME
                | JOB_OBJECT_LIMIT_ACTIVE_PROCESS
                | JOB_OBJECT_LIMIT_DIE_ON_UNHANDLED_EXCEPTION,
            PerProcessUserTimeLimit: limits
                .cpu_s_max
                .saturating_mul(STEPS_PER_SECOND)
                .try_into()
                .unwrap_or(i64::MAX),
            ActiveProcessLimit: 1,
            ..Default::default()
        },
        ProcessMemoryLimit: limits.memory_bytes_max as usize,
        ..Default::default()
    };
    // The job's handle is closed at once, so that the child cannot lift the limits.
    // SAFETY: the call has no arguments.
    super::limit(unsafe { GetCurrentProcess() }, &job).map_err(kernel("limiting resources"))?;
    let token = Token::own().map_err(kernel("opening the token"))?;
    token
        .keep_only(privileges)
        .map_err(kernel("giving up privileges"))?;
    Ok(token)
}
