//! The system calls that a child may make. Any other fails with `EPERM`, also one that a later kernel adds.

use std::collections::BTreeMap;

use seccompiler::SeccompCmpOp::{Eq, Lt, MaskedEq};
use seccompiler::{
    BackendError, BpfProgram, Error, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule, TargetArch,
};

use crate::sandbox::SandboxError;

/// What a child may do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Profile {
    /// It computes, and uses the descriptors that it is given.
    Sealed,
    /// It also reads files and the kernel's tables.
    ReadOnly,
}

/// For each call, the rules of which its arguments must meet one. Without rules, all arguments do.
type Calls = BTreeMap<i64, Vec<SeccompRule>>;

/// For every child.
const COMPUTING: &[i64] = &[
    // Memory.
    libc::SYS_brk,
    libc::SYS_mmap,
    libc::SYS_mprotect,
    libc::SYS_mremap,
    libc::SYS_munmap,
    libc::SYS_sysinfo,
    // Threads, and their own signals.
    libc::SYS_clone3,
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_futex,
    libc::SYS_restart_syscall,
    libc::SYS_rseq,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_sched_getaffinity,
    libc::SYS_sched_yield,
    libc::SYS_set_robust_list,
    libc::SYS_sigaltstack,
    // Time, randomness, and its own identity.
    libc::SYS_capget,
    libc::SYS_clock_gettime,
    libc::SYS_clock_nanosleep,
    libc::SYS_geteuid,
    libc::SYS_getpid,
    libc::SYS_getrandom,
    libc::SYS_gettid,
    libc::SYS_gettimeofday,
    libc::SYS_nanosleep,
    // Open descriptors.
    libc::SYS_close,
    libc::SYS_fadvise64,
    libc::SYS_fstat,
    libc::SYS_lseek,
    libc::SYS_newfstatat,
    libc::SYS_pread64,
    libc::SYS_read,
    libc::SYS_readv,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_statx,
    libc::SYS_write,
    libc::SYS_writev,
];

/// For [`Profile::ReadOnly`]. `openat2` is absent, because a filter cannot see its flags.
const READING: &[i64] = &[
    // Files.
    libc::SYS_fstatfs,
    libc::SYS_getcwd,
    libc::SYS_getdents64,
    libc::SYS_getxattr,
    libc::SYS_readlinkat,
    libc::SYS_statfs,
    libc::SYS_faccessat,
    libc::SYS_faccessat2,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_lstat,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_readlink,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_stat,
    // Processes and the system.
    libc::SYS_getpriority,
    libc::SYS_pidfd_open,
    libc::SYS_uname,
    // Netlink, and long lists for the parent.
    libc::SYS_bind,
    libc::SYS_getsockname,
    libc::SYS_memfd_create,
    libc::SYS_sendmsg,
    libc::SYS_sendto,
];

/// `BPF_PROG_GET_NEXT_ID`, `BPF_PROG_GET_FD_BY_ID` and `BPF_OBJ_GET_INFO_BY_FD` of linux/bpf.h.
const BPF_LISTING: [i32; 3] = [11, 13, 15];
/// Of linux/prctl.h. rustix finds the size of a page and the clock with it.
const PR_GET_AUXV: i32 = 0x4155_5856;

/// Filters this thread, and the threads that it starts.
pub(crate) fn apply(profile: Profile) -> Result<(), SandboxError> {
    let fail = |errno: i32| SeccompAction::Errno(errno.unsigned_abs());
    // A filter cannot see the flags of `clone3`. ENOSYS makes libc fall back to `clone`.
    let clone3 = Calls::from([(libc::SYS_clone3, Vec::new())]);
    match install(clone3, fail(libc::ENOSYS), SeccompAction::Allow) {
        Err(Error::Backend(BackendError::InvalidTargetArch(_))) => return Err(SandboxError::NoSeccomp),
        Err(Error::Seccomp(error)) if matches!(error.raw_os_error(), Some(libc::ENOSYS | libc::EINVAL)) => {
            return Err(SandboxError::NoSeccomp);
        }
        installed => installed?,
    }
    Ok(install(
        allowed(profile)?,
        SeccompAction::Allow,
        fail(libc::EPERM),
    )?)
}

fn allowed(profile: Profile) -> Result<Calls, Error> {
    let mut calls = Calls::new();
    let mut allow = |call, arguments: &[(u8, SeccompCmpOp, i32)]| -> Result<(), BackendError> {
        let conditions = arguments.iter().cloned().map(|(index, op, value)| {
            SeccompCondition::new(index, SeccompCmpArgLen::Dword, op, value as u64)
        });
        let rule = SeccompRule::new(conditions.collect::<Result<_, _>>()?)?;
        calls.entry(call).or_default().push(rule);
        Ok(())
    };
    // A process must be able to signal itself in order to abort.
    allow(libc::SYS_tgkill, &[(0, Eq, std::process::id().cast_signed())])?;
    // A new thread is fine, a new process is not.
    allow(
        libc::SYS_clone,
        &[(0, MaskedEq(libc::CLONE_THREAD as u64), libc::CLONE_THREAD)],
    )?;
    allow(libc::SYS_madvise, &[(2, Lt, libc::MADV_HWPOISON)])?;
    for option in [libc::PR_SET_NAME, PR_GET_AUXV] {
        allow(libc::SYS_prctl, &[(0, Eq, option)])?;
    }
    // Other commands lock files, or have signals sent.
    for command in [
        libc::F_DUPFD_CLOEXEC,
        libc::F_GETFD,
        libc::F_SETFD,
        libc::F_GETFL,
        libc::F_SETFL,
    ] {
        allow(libc::SYS_fcntl, &[(1, Eq, command)])?;
    }
    if profile == Profile::ReadOnly {
        let changing = (libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC) as u64;
        allow(libc::SYS_openat, &[(2, MaskedEq(changing), 0)])?;
        #[cfg(target_arch = "x86_64")]
        allow(libc::SYS_open, &[(1, MaskedEq(changing), 0)])?;
        for protocol in [libc::NETLINK_ROUTE, libc::NETLINK_SOCK_DIAG] {
            allow(libc::SYS_socket, &[(0, Eq, libc::AF_NETLINK), (2, Eq, protocol)])?;
        }
        allow(libc::SYS_setns, &[(1, Eq, libc::CLONE_NEWNET)])?;
        for command in BPF_LISTING {
            allow(libc::SYS_bpf, &[(0, Eq, command)])?;
        }
        calls.extend(READING.iter().map(|call| (*call, Vec::new())));
    }
    calls.extend(COMPUTING.iter().map(|call| (*call, Vec::new())));
    Ok(calls)
}

fn install(calls: Calls, listed: SeccompAction, others: SeccompAction) -> Result<(), Error> {
    let arch = TargetArch::try_from(std::env::consts::ARCH)?;
    let program = BpfProgram::try_from(SeccompFilter::new(calls, others, listed, arch)?)?;
    seccompiler::apply_filter(&program)
}

#[cfg(test)]
mod tests;
