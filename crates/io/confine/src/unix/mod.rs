//! Children on Unix.

pub mod channel;
#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
pub(crate) mod sandbox;

use std::io;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Command, ExitStatus};

use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, setrlimit};

use crate::sandbox::{SandboxError, kernel};

const NICENESS: i32 = 10;

/// This program again, without an environment. `name` is shown in lists of processes.
pub fn command(name: &str) -> Command {
    // Avoid the executable's path: an upgrade may have replaced the file since this program started.
    let mut command = Command::new(if cfg!(target_os = "linux") {
        "/proc/self/exe".into()
    } else {
        std::env::current_exe().unwrap_or_default()
    });
    command.arg0(name).env_clear().current_dir("/");
    command
}

/// The child's side: runs at a lower priority than the host's workload.
pub fn give_way() -> io::Result<()> {
    Ok(rustix::process::nice(NICENESS).map(drop)?)
}

pub(crate) fn kill(child: u32) -> io::Result<()> {
    Ok(kill_process(
        Pid::from_raw(child as i32).ok_or(io::ErrorKind::NotFound)?,
        Signal::KILL,
    )?)
}

pub(crate) fn is_out_of_time(status: ExitStatus) -> bool {
    status.signal() == Some(Signal::XCPU.as_raw())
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
