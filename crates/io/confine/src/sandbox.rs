//! Confines a child before it reads hostile data.
//!
//! Every child dies with its parent, has limits on its resources, and may make only the system calls of a list. A child
//! that is handed its data calls [`enter`]. A child that looks for its data on the host calls [`enter_read_only`].

use landlock::{ABI, Access, AccessFs, AccessNet, CompatLevel, Compatible, Ruleset, RulesetAttr, Scope};
use rustix::process::{Resource, Rlimit, Signal, getrlimit, set_parent_process_death_signal, setrlimit};
use rustix::thread::{CapabilitySet, CapabilitySets, capabilities, set_capabilities};
use serde::{Deserialize, Serialize};

use crate::seccomp::{self, Profile};

/// The capabilities that reading a host takes.
const READING: CapabilitySet = CapabilitySet::DAC_READ_SEARCH
    .union(CapabilitySet::DAC_OVERRIDE)
    // Leaves the access times of evidence unchanged.
    .union(CapabilitySet::FOWNER)
    // Shows the programs and files of other processes.
    .union(CapabilitySet::SYS_PTRACE)
    // Enters network namespaces, and lists BPF programs.
    .union(CapabilitySet::SYS_ADMIN);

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
    #[error("Landlock: {0}")]
    Landlock(#[from] landlock::RulesetError),
    /// The kernel, or an emulator, has no seccomp filters. All other restrictions are in force.
    #[error("seccomp: this kernel has no filters")]
    NoSeccomp,
    /// No filter could be built or installed.
    #[error("seccomp: {0}")]
    Seccomp(#[from] seccompiler::Error),
}

/// Leaves this process its memory, threads, and the descriptors that it has or receives. It has no capabilities. Returns
/// whether Landlock is enforced besides seccomp.
///
/// # Errors
/// The child must end: it is not confined.
pub fn enter(limits: Limits) -> Result<bool, SandboxError> {
    restrict(limits, CapabilitySet::empty())?;
    limit(Resource::Fsize, 0, 0)?;
    limit(Resource::Nofile, 64, 64)?;
    let landlock = apply_landlock()?;
    seccomp::apply(Profile::Sealed)?;
    Ok(landlock)
}

/// Lets this process read the host as before. It cannot change a file, use the network, start a program or send a signal.
///
/// Landlock is not used, because it hides the programs, open files and roots of all other processes.
///
/// # Errors
/// The child must end: it is not confined.
pub fn enter_read_only(limits: Limits) -> Result<(), SandboxError> {
    let held = capabilities(None)
        .map_err(kernel("reading capabilities"))?
        .effective;
    // Without SYS_PTRACE, as in a container, a process may inspect only those whose capabilities it has too.
    let may_inspect = held.contains(CapabilitySet::SYS_PTRACE);
    restrict(limits, if may_inspect { held & READING } else { held })?;
    seccomp::apply(Profile::ReadOnly)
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

fn restrict(limits: Limits, kept: CapabilitySet) -> Result<(), SandboxError> {
    let threads = std::fs::read_dir("/proc/self/task")
        .map_err(kernel("counting threads"))?
        .count();
    if threads != 1 {
        return Err(SandboxError::Threads(threads));
    }
    set_parent_process_death_signal(Some(Signal::KILL)).map_err(kernel("asking to die with the parent"))?;
    limit(Resource::Data, limits.memory_bytes_max, limits.memory_bytes_max)?;
    // The soft limit sends SIGXCPU, which identifies the cause. The hard limit guarantees termination.
    limit(Resource::Cpu, limits.cpu_s_max, limits.cpu_s_max + 1)?;
    limit(Resource::Core, 0, 0)?;
    rustix::thread::set_no_new_privs(true).map_err(kernel("giving up new privileges"))?;
    let sets = CapabilitySets {
        effective: kept,
        permitted: kept,
        inheritable: CapabilitySet::empty(),
    };
    set_capabilities(None, sets).map_err(kernel("giving up capabilities"))
}

/// A lower limit of the service stays.
fn limit(resource: Resource, soft: u64, hard: u64) -> Result<(), SandboxError> {
    let inherited = getrlimit(resource).maximum.unwrap_or(u64::MAX);
    let limit = Rlimit {
        current: Some(soft.min(inherited)),
        maximum: Some(hard.min(inherited)),
    };
    setrlimit(resource, limit).map_err(kernel("limiting resources"))
}

fn kernel<E: Into<std::io::Error>>(what: &'static str) -> impl FnOnce(E) -> SandboxError {
    move |error| SandboxError::Kernel {
        what,
        source: error.into(),
    }
}

/// No rule is added, so everything that Landlock handles is denied.
fn apply_landlock() -> Result<bool, SandboxError> {
    let abi = ABI::V6;
    let status = Ruleset::default()
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_all(abi))?
        .handle_access(AccessNet::from_all(abi))?
        .scope(Scope::from_all(abi))?
        .create()?
        .restrict_self()?;
    Ok(status.ruleset != landlock::RulesetStatus::NotEnforced)
}
