//! Confines a child before it reads hostile data.
//!
//! In order, the child arranges to die with its parent, sets resource limits and drops all capabilities. Landlock,
//! where available, then denies file systems, TCP and signals to other processes. Finally seccomp denies the calls that
//! open, connect, execute, trace or signal, with or without Landlock. The child can still use its memory, the
//! descriptors that it receives, and threads.

use std::collections::BTreeMap;

use landlock::{ABI, Access, AccessFs, AccessNet, CompatLevel, Compatible, Ruleset, RulesetAttr, Scope};
use rustix::process::{Resource, Rlimit, Signal, set_parent_process_death_signal, setrlimit};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch,
};
use serde::{Deserialize, Serialize};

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
    Seccomp(String),
}

/// Confines this process. Returns whether Landlock is enforced.
///
/// # Errors
/// The child must end: it is not confined.
pub fn enter(limits: Limits) -> Result<bool, SandboxError> {
    let kernel = |what| {
        move |error: rustix::io::Errno| SandboxError::Kernel {
            what,
            source: error.into(),
        }
    };
    let threads = std::fs::read_dir("/proc/self/task")
        .map_err(|source| SandboxError::Kernel {
            what: "counting threads",
            source,
        })?
        .count();
    if threads != 1 {
        return Err(SandboxError::Threads(threads));
    }
    set_parent_process_death_signal(Some(Signal::KILL)).map_err(kernel("asking to die with the parent"))?;
    limit(Resource::Data, limits.memory_bytes_max, limits.memory_bytes_max)?;
    // The soft limit sends SIGXCPU, which identifies the cause. The hard limit guarantees termination.
    limit(Resource::Cpu, limits.cpu_s_max, limits.cpu_s_max + 1)?;
    limit(Resource::Fsize, 0, 0)?;
    limit(Resource::Core, 0, 0)?;
    limit(Resource::Nofile, 64, 64)?;
    rustix::thread::set_no_new_privs(true).map_err(kernel("giving up new privileges"))?;
    let none = CapabilitySets {
        effective: CapabilitySet::empty(),
        permitted: CapabilitySet::empty(),
        inheritable: CapabilitySet::empty(),
    };
    set_capabilities(None, none).map_err(kernel("giving up capabilities"))?;
    let landlock = apply_landlock()?;
    apply_seccomp()?;
    Ok(landlock)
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

fn limit(resource: Resource, soft: u64, hard: u64) -> Result<(), SandboxError> {
    setrlimit(
        resource,
        Rlimit {
            current: Some(soft),
            maximum: Some(hard),
        },
    )
    .map_err(|error| SandboxError::Kernel {
        what: "limiting resources",
        source: error.into(),
    })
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

fn apply_seccomp() -> Result<(), SandboxError> {
    let mut refused: BTreeMap<i64, Vec<SeccompRule>> =
        REFUSED.iter().map(|call| (*call, Vec::new())).collect();
    // A process must be able to signal itself in order to abort.
    let others = condition(0, SeccompCmpOp::Ne, u64::from(std::process::id()))?;
    refused.insert(libc::SYS_tgkill, vec![others]);
    // A new thread is fine, a new process is not.
    let process = condition(0, SeccompCmpOp::MaskedEq(libc::CLONE_THREAD as u64), 0)?;
    refused.insert(libc::SYS_clone, vec![process]);
    install(refused, libc::EPERM)?;
    // Seccomp cannot inspect the flags of `clone3`. ENOSYS makes libc fall back to `clone`.
    install(BTreeMap::from([(libc::SYS_clone3, Vec::new())]), libc::ENOSYS)
}

fn condition(argument: u8, op: SeccompCmpOp, value: u64) -> Result<SeccompRule, SandboxError> {
    SeccompCondition::new(argument, SeccompCmpArgLen::Dword, op, value)
        .and_then(|condition| SeccompRule::new(vec![condition]))
        .map_err(|error| SandboxError::Seccomp(error.to_string()))
}

fn install(refused: BTreeMap<i64, Vec<SeccompRule>>, errno: i32) -> Result<(), SandboxError> {
    let wrong = |error: &dyn std::fmt::Display| SandboxError::Seccomp(error.to_string());
    let arch = TargetArch::try_from(std::env::consts::ARCH).map_err(|error| wrong(&error))?;
    let errno = SeccompAction::Errno(errno.unsigned_abs());
    let filter =
        SeccompFilter::new(refused, SeccompAction::Allow, errno, arch).map_err(|error| wrong(&error))?;
    let program = BpfProgram::try_from(filter).map_err(|error| wrong(&error))?;
    seccompiler::apply_filter(&program).map_err(|error| match error {
        seccompiler::Error::Seccomp(source)
            if matches!(source.raw_os_error(), Some(libc::ENOSYS | libc::EINVAL)) =>
        {
            SandboxError::NoSeccomp
        }
        error => wrong(&error),
    })
}

/// Refused with EPERM.
const REFUSED: &[i64] = &[
    // Files.
    libc::SYS_openat,
    libc::SYS_openat2,
    libc::SYS_open_by_handle_at,
    libc::SYS_unlinkat,
    libc::SYS_renameat2,
    libc::SYS_mkdirat,
    libc::SYS_mknodat,
    libc::SYS_linkat,
    libc::SYS_symlinkat,
    libc::SYS_fchmod,
    libc::SYS_fchmodat,
    libc::SYS_fchown,
    libc::SYS_fchownat,
    libc::SYS_truncate,
    libc::SYS_ftruncate,
    libc::SYS_mount,
    libc::SYS_umount2,
    libc::SYS_pivot_root,
    libc::SYS_chroot,
    libc::SYS_memfd_create,
    // The network and other processes.
    libc::SYS_socket,
    libc::SYS_socketpair,
    libc::SYS_connect,
    libc::SYS_bind,
    libc::SYS_listen,
    libc::SYS_accept,
    libc::SYS_accept4,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_sendmmsg,
    libc::SYS_kill,
    libc::SYS_tkill,
    libc::SYS_rt_sigqueueinfo,
    libc::SYS_rt_tgsigqueueinfo,
    libc::SYS_pidfd_open,
    libc::SYS_pidfd_getfd,
    libc::SYS_pidfd_send_signal,
    libc::SYS_ptrace,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    // Executing programs, namespaces, and kernel facilities such as BPF and io_uring.
    libc::SYS_execve,
    libc::SYS_execveat,
    libc::SYS_unshare,
    libc::SYS_setns,
    libc::SYS_bpf,
    libc::SYS_perf_event_open,
    libc::SYS_userfaultfd,
    libc::SYS_io_uring_setup,
    libc::SYS_io_uring_enter,
    libc::SYS_io_uring_register,
    libc::SYS_add_key,
    libc::SYS_request_key,
    libc::SYS_keyctl,
    libc::SYS_init_module,
    libc::SYS_finit_module,
    libc::SYS_delete_module,
    libc::SYS_kexec_load,
    libc::SYS_reboot,
    libc::SYS_prlimit64,
    libc::SYS_setuid,
    libc::SYS_setgid,
    libc::SYS_capset,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_open,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_creat,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_unlink,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_rename,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_mkdir,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_mknod,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_chmod,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_chown,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_fork,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_vfork,
];
