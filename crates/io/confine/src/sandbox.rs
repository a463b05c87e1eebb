//! Confines a child before it reads hostile data.
//!
//! Every child dies with its parent, has limits on its resources, and on Linux may make only the system calls of a list.
//! A child that is handed its data calls [`enter`]. A child that looks for its data on the host calls [`enter_read_only`].

use serde::{Deserialize, Serialize};

pub use crate::system::sandbox::{enter, enter_read_only};

/// How much a child may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// The limit on private memory (`RLIMIT_DATA`). Address space that is only reserved does not count.
    pub memory_bytes_max: u64,
    /// The limit on CPU time, summed over all threads.
    pub cpu_s_max: u64,
}

/// A failure to confine the child, which must then do no work.
#[derive(Debug, thiserror::Error)]
pub enum SandboxError {
    /// The process already has more than one thread.
    #[error("the process has {0} threads already; a child is confined before it starts any")]
    Threads(usize),
    /// A call failed.
    #[error("{what}: {source}")]
    Kernel {
        /// The operation that failed.
        what: &'static str,
        /// The underlying error.
        #[source]
        source: std::io::Error,
    },
    /// Landlock is there and refused.
    #[cfg(target_os = "linux")]
    #[error("Landlock: {0}")]
    Landlock(#[from] landlock::RulesetError),
    /// The kernel, or an emulator, has no seccomp filters. All other restrictions are in force.
    #[error("seccomp: this kernel has no filters")]
    NoSeccomp,
    /// No filter could be built or installed.
    #[cfg(target_os = "linux")]
    #[error("seccomp: {0}")]
    Seccomp(#[from] seccompiler::Error),
}

/// Accepts a kernel without seccomp, for work that must be possible on every computer.
///
/// # Errors
/// Any other failure to confine the child.
pub fn allow_no_seccomp<T>(entered: Result<T, SandboxError>) -> Result<(), SandboxError> {
    match entered {
        Ok(_) | Err(SandboxError::NoSeccomp) => Ok(()),
        Err(error) => Err(error),
    }
}

pub(crate) fn kernel<E: Into<std::io::Error>>(what: &'static str) -> impl FnOnce(E) -> SandboxError {
    move |error| SandboxError::Kernel {
        what,
        source: error.into(),
    }
}
