//! The sandbox on Linux: limits, no capabilities, Landlock and seccomp.

use landlock::{ABI, Access, AccessFs, AccessNet, CompatLevel, Compatible, Ruleset, RulesetAttr, Scope};
use rustix::process::{Resource, Signal, set_parent_process_death_signal};
use rustix::thread::{CapabilitySet, CapabilitySets, capabilities, set_capabilities};

use super::limit;
use crate::sandbox::{Limits, SandboxError, kernel};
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
