//! Runs this program again as a child: starts it, kills it, reaps it, and tells why it ended.

use std::fmt::Display;
use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::process::{ChildStdout, Command, ExitCode, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::channel::{self, Socket};
use crate::system;
pub use crate::system::{command, give_way};
use crate::thread::Thread;

/// The limit on standard error read from a failed child.
const STDERR_BYTES_MAX: u64 = 64 * 1024;
const MESSAGE_CHARS_MAX: usize = 300;
/// How long a child whose input is closed may take to end by itself.
const ENDS_WITHIN: Duration = Duration::from_secs(1);

/// A running child. Dropping it kills and reaps the child. A confined child also dies with the thread that started it.
pub struct Child {
    /// The child's standard input.
    pub socket: Socket,
    process: std::process::Child,
    killer: Killer,
}

/// Kills children from another thread.
#[derive(Clone, Default)]
pub struct Killer(Arc<Mutex<Targets>>);

#[derive(Default)]
struct Targets {
    /// None of these is reaped, so no other process can have their ids.
    pids: Vec<u32>,
    /// The threads that are starting a child. One that hangs before its `exec` has no known id yet, and holds all the
    /// parent's files and locks.
    starting: Vec<Thread>,
    is_killed: bool,
}

/// Kills children when it is dropped.
pub struct KillOnDrop(pub Killer);

/// How a child ended.
pub struct Ended {
    /// None: a signal ended it.
    pub code: Option<i32>,
    /// The cause, if it failed.
    pub reason: ExitReason,
    /// The first line of its standard error, or else its status.
    pub message: String,
}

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

/// Starts a child on a thread of its own, because a runtime may retire its threads, and runs `talk` there.
///
/// The first future gives the result of `talk`, and dropping it kills the child. The second ends when the child is
/// reaped, which never happens to a child that is stuck in the kernel.
pub fn supervise<T: Send + 'static>(
    command: Command,
    talk: impl FnOnce(&mut Child, ChildStdout) -> T + Send + 'static,
) -> (impl Future<Output = io::Result<T>>, impl Future<Output = ()>) {
    let killer = Killer::default();
    let guard = KillOnDrop(killer.clone());
    let ((answer, answered), (alive, reaped)) = (oneshot::channel(), oneshot::channel::<()>());
    let thread = std::thread::Builder::new().spawn(move || {
        let _alive = alive;
        // The caller may have stopped waiting.
        let _ = match Child::start(command, &killer) {
            Ok((mut child, stdout)) => answer.send(Ok(talk(&mut child, stdout))),
            Err(error) => answer.send(Err(error)),
        };
    });
    let result = async move {
        let _guard = guard;
        thread?;
        answered.await.map_err(io::Error::other)?
    };
    (result, async { reaped.await.unwrap_or_default() })
}

/// The child's side: the exit code for the result of its work. An error becomes the parent's [`Ended::message`].
pub fn exit(result: Result<(), impl Display>) -> ExitCode {
    let Err(error) = result else {
        return ExitCode::SUCCESS;
    };
    // Standard error may be closed.
    let _ = writeln!(io::stderr(), "{error:#}");
    ExitCode::FAILURE
}

impl Child {
    /// Starts a child, and returns it with its standard output. All children of this thread must have the same killer.
    ///
    /// # Errors
    /// There is no child.
    pub fn start(mut command: Command, killer: &Killer) -> io::Result<(Child, ChildStdout)> {
        let thread = Thread::current();
        killer.targets().starting.push(thread);
        let spawned = channel::spawn(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
        killer.targets().starting.retain(|other| *other != thread);
        let (socket, mut process) = spawned?;
        let stdout = process.stdout.take().expect("the output is piped");
        killer.targets().pids.push(process.id());
        if killer.targets().is_killed {
            killer.kill();
        }
        let killer = killer.clone();
        Ok((
            Child {
                socket,
                process,
                killer,
            },
            stdout,
        ))
    }

    /// Closes the child's input and waits for its end. A child that goes on is killed.
    pub fn end(&mut self) -> Ended {
        let status = self.reap(ENDS_WITHIN);
        let mut said = Vec::new();
        if let Some(stderr) = &mut self.process.stderr {
            // Without the text, the status is the message.
            let _ = stderr.take(STDERR_BYTES_MAX).read_to_end(&mut said);
        }
        let said = String::from_utf8_lossy(&said);
        let message = match (said.lines().find(|line| !line.is_empty()), &status) {
            (Some(line), _) => line.chars().take(MESSAGE_CHARS_MAX).collect(),
            (None, Ok(status)) => status.to_string(),
            (None, Err(error)) => error.to_string(),
        };
        let status = status.ok();
        Ended {
            code: status.and_then(|status| status.code()),
            reason: ExitReason::of(status, &said),
            message,
        }
    }

    fn reap(&mut self, patience: Duration) -> io::Result<ExitStatus> {
        let own = self.process.id();
        self.killer.targets().pids.retain(|pid| *pid != own);
        // The child may have closed its end already.
        let _ = self.socket.shutdown(Shutdown::Both);
        let deadline = Instant::now() + patience;
        while self.process.try_wait()?.is_none() && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(1));
        }
        self.process.kill()?;
        self.process.wait()
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        // Nobody asks how it ended.
        let _ = self.reap(Duration::ZERO);
    }
}

impl Killer {
    /// Kills the children that were started with this killer, and those that are started later.
    pub fn kill(&self) {
        let mut targets = self.targets();
        targets.is_killed = true;
        let starting = targets.starting.iter().flat_map(|thread| thread.children());
        for pid in starting.chain(targets.pids.iter().copied()) {
            // It may have ended already.
            let _ = system::kill(pid);
        }
    }

    fn targets(&self) -> MutexGuard<'_, Targets> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        self.0.kill();
    }
}

impl ExitReason {
    /// The cause, by the child's status and its standard error.
    fn of(status: Option<ExitStatus>, stderr: &str) -> ExitReason {
        let out_of_memory = [
            "memory allocation of",
            "annot allocate memory",
            "out of memory",
            "Out of memory",
        ];
        if status.is_some_and(system::is_out_of_time) {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn sleeper() -> Command {
        let mut command = Command::new("sleep");
        command.arg("infinity");
        command
    }

    #[tokio::test]
    async fn supervise_kills_and_reaps_a_child_that_nobody_waits_for() {
        let (say, pid) = oneshot::channel();
        let (result, reaped) = supervise(sleeper(), |child, mut stdout| {
            say.send(child.process.id()).unwrap();
            stdout.read(&mut [0])
        });
        let process = format!("/proc/{}", pid.await.unwrap());
        assert!(std::fs::exists(&process).unwrap());
        drop(result);
        tokio::time::timeout(wait::limit(), reaped).await.unwrap();
        assert!(!std::fs::exists(&process).unwrap());
    }

    #[tokio::test]
    #[expect(unsafe_code, reason = "nothing else holds a child before its exec")]
    async fn supervise_kills_a_child_that_hangs_before_its_exec() {
        use std::os::unix::process::CommandExt as _;

        let (mut command, (mut forked, mut say)) = (sleeper(), io::pipe().unwrap());
        let limit = wait::limit();
        let hang = move || say.write_all(&[0]).map(|()| std::thread::sleep(2 * limit));
        // SAFETY: the closure only makes system calls.
        unsafe { command.pre_exec(hang) };
        let (result, reaped) = supervise(command, |_, _| ());
        forked.read_exact(&mut [0]).unwrap();
        drop(result);
        assert!(tokio::time::timeout(wait::limit(), reaped).await.is_ok());
    }

    #[test]
    fn killer_reaches_a_child_that_starts_after_the_kill() {
        let killer = Killer::default();
        killer.kill();
        let (mut child, mut stdout) = Child::start(sleeper(), &killer).unwrap();
        assert_eq!(stdout.read(&mut [0]).unwrap(), 0);
        assert!(child.end().message.starts_with("signal: 9"));
        assert!(killer.targets().pids.is_empty());
    }
}
