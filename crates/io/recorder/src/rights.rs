//! Gives up all that the running recorder does not need. Any user of the host chooses the texts that it handles.

use std::path::Path;

use landlock::{
    ABI, Access as _, AccessFs, PathBeneath, PathFd, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _,
};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};

use crate::Cause;

/// All other calls fail with `EPERM`. There is none for the network, for programs, for signals to others, or for eBPF.
const CALLS: &[i64] = &[
    // Memory, time and its own life.
    libc::SYS_brk,
    libc::SYS_clock_gettime,
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_futex,
    libc::SYS_getpid,
    libc::SYS_getrandom,
    libc::SYS_gettid,
    libc::SYS_madvise,
    libc::SYS_mmap,
    libc::SYS_mremap,
    libc::SYS_munmap,
    libc::SYS_restart_syscall,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_sigaltstack,
    // The ring, and whether a process is alive.
    libc::SYS_epoll_pwait,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_epoll_wait,
    libc::SYS_getpriority,
    // The record and the agent.
    libc::SYS_close,
    libc::SYS_fcntl,
    libc::SYS_fstatfs,
    libc::SYS_fsync,
    libc::SYS_ftruncate,
    libc::SYS_newfstatat,
    libc::SYS_openat,
    libc::SYS_pread64,
    libc::SYS_pwrite64,
    libc::SYS_read,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_renameat,
    // `renameat`, which the crate libc does not name for every C library.
    #[cfg(target_arch = "aarch64")]
    38,
    libc::SYS_renameat2,
    libc::SYS_unlinkat,
    libc::SYS_write,
];

/// Drops all capabilities and most system calls. Where the kernel has Landlock, only the files in `folder` can be opened.
pub(crate) fn give_up(folder: &Path) -> Result<(), Cause> {
    if std::fs::read_dir("/proc/self/task")?.count() > 1 {
        return Err("the process has other threads, which would keep their rights".into());
    }
    let in_folder = AccessFs::ReadFile
        | AccessFs::WriteFile
        | AccessFs::Truncate
        | AccessFs::MakeReg
        | AccessFs::RemoveFile;
    Ruleset::default()
        .handle_access(AccessFs::from_all(ABI::V5))?
        .create()?
        .add_rule(PathBeneath::new(PathFd::new(folder)?, in_folder))?
        .restrict_self()?;

    let none = CapabilitySet::empty();
    set_capabilities(
        None,
        CapabilitySets {
            effective: none,
            permitted: none,
            inheritable: none,
        },
    )?;

    let calls = CALLS.iter().map(|call| (*call, Vec::new())).collect();
    let refuse = SeccompAction::Errno(libc::EPERM.unsigned_abs());
    let filter = SeccompFilter::new(
        calls,
        refuse,
        SeccompAction::Allow,
        std::env::consts::ARCH.try_into()?,
    )?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}
