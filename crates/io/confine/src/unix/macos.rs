//! On macOS, a child has only a limit on processor time. No agent and no coordinator runs there.

use rustix::process::Resource;

use crate::sandbox::{Limits, SandboxError};

/// # Errors
/// Always: at best [`SandboxError::NoSeccomp`].
pub fn enter(limits: Limits) -> Result<bool, SandboxError> {
    super::limit(Resource::Cpu, limits.cpu_s_max, limits.cpu_s_max + 1)?;
    Err(SandboxError::NoSeccomp)
}

/// # Errors
/// As [`enter`].
pub fn enter_read_only(limits: Limits) -> Result<(), SandboxError> {
    enter(limits).map(drop)
}
