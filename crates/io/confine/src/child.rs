//! Starts a child, and tells why it ended.

use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Command, ExitStatus, Stdio};

use rustix::process::Signal;

/// The limit on standard error read from a failed child.
pub const STDERR_BYTES_MAX: u64 = 64 * 1024;

/// Why a child ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitReason {
    /// It hit the limit on memory.
    Memory,
    /// It hit the limit on processor time.
    Cpu,
    /// Anything else.
    Crash,
}

/// This program again, without an environment. `name` is shown in lists of processes.
pub fn command(name: &str) -> Command {
    // Avoid the executable's path: an upgrade may have replaced the file since this program started.
    let mut command = Command::new("/proc/self/exe");
    command.arg0(name).env_clear().current_dir("/");
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

impl ExitReason {
    /// The cause, by the child's status and its standard error.
    pub fn of(status: Option<ExitStatus>, stderr: &str) -> ExitReason {
        let out_of_memory = [
            "memory allocation of",
            "annot allocate memory",
            "out of memory",
            "Out of memory",
        ];
        if status.and_then(|status| status.signal()) == Some(Signal::XCPU.as_raw()) {
            ExitReason::Cpu
        } else if out_of_memory.iter().any(|words| stderr.contains(words)) {
            ExitReason::Memory
        } else {
            ExitReason::Crash
        }
    }

    /// The code used in outputs and errors.
    pub fn code(self) -> &'static str {
        match self {
            ExitReason::Memory => "limit_memory",
            ExitReason::Cpu => "limit_cpu",
            ExitReason::Crash => "crashed",
        }
    }
}
