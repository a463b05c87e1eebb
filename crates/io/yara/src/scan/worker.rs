//! The parent's side of the scanner child: starts it, exchanges messages, and diagnoses its death.

use std::io::{BufRead, BufReader, Read};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, ChildStderr, ChildStdout, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use confine::child::{self, ExitReason, STDERR_BYTES_MAX};
use confine::handover::{send_item, send_request, send_text};
use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use super::{ARGUMENT, Answer, BATCH_FILES_MAX, Item, Request};

/// The size limit for a reply, for each item of a batch. The child limits its replies too, but is not trusted.
const ANSWER_BYTES_MAX: u64 = 1 << 20;

/// The capacity of the reply channel. It exceeds the number of replies that can be outstanding.
const ANSWERS_MAX: usize = 256;

/// The current child, so that a cancellation can kill it.
#[derive(Clone, Default)]
pub struct ChildKiller(Arc<Mutex<Option<OwnedFd>>>);

/// Why there is no child that scans.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The process could not be started.
    #[error("starting the scanner's process: {0}")]
    Spawn(#[from] std::io::Error),
    /// The first error in the rules.
    #[error("the rules do not compile: {0}")]
    InvalidRules(String),
    /// The rule set is too large.
    #[error("{0}")]
    TooManyRules(String),
    /// The cause of the child's death, and the first line of its standard error.
    #[error("the scanner ended before it had compiled the rules: {1}")]
    Died(ExitReason, String),
}

impl StartError {
    /// The code used in errors.
    pub fn code(&self) -> &'static str {
        match self {
            StartError::Spawn(_) => "io",
            StartError::InvalidRules(_) => "invalid_rules",
            StartError::TooManyRules(_) => "limit_patterns",
            StartError::Died(death, _) => death.code(),
        }
    }
}

/// A child that has compiled the rules.
pub struct Worker {
    child: Child,
    socket: Option<UnixStream>,
    answers: Receiver<std::io::Result<Answer>>,
    errors: ChildStderr,
}

impl Worker {
    /// Starts a child and has it compile the rules.
    ///
    /// # Errors
    /// `invalid_rules`, `limit_patterns`, the limit that compiling them hit, or why there is no child.
    pub fn start(request: &Request, rules: &str, killer: &ChildKiller) -> Result<Self, StartError> {
        let (ours, theirs) = UnixStream::pair()?;
        let mut child = child::command("cordon-scanner")
            .arg(ARGUMENT)
            .stdin(Stdio::from(OwnedFd::from(theirs)))
            .spawn()?;
        let (Some(stdout), Some(errors)) = (child.stdout.take(), child.stderr.take()) else {
            return Err(std::io::Error::other("it has no output").into());
        };
        killer.set(&child);
        // A child that blocks on its output reads no input, so answers are read on a thread of their own.
        let (sender, answers) = sync_channel(ANSWERS_MAX);
        std::thread::spawn(move || read_answers(stdout, &sender));
        let mut worker = Worker {
            child,
            socket: Some(ours),
            answers,
            errors,
        };
        let answer = match &worker.socket {
            Some(socket) => send_request(socket, request)
                .and_then(|()| send_text(socket, rules))
                .and_then(|()| worker.answer()),
            None => Err(std::io::ErrorKind::NotConnected.into()),
        };
        match answer {
            Ok(Answer::Ready { .. }) => Ok(worker),
            Ok(Answer::InvalidRules(error)) => Err(StartError::InvalidRules(error)),
            Ok(Answer::TooManyRules(message)) => Err(StartError::TooManyRules(message)),
            Ok(_) | Err(_) => {
                let (death, message) = worker.end_with_message();
                Err(StartError::Died(death, message))
            }
        }
    }

    /// Sends a batch of items, with their open files in the same order. There may be [`BATCH_FILES_MAX`] files.
    ///
    /// # Errors
    /// The child is gone.
    pub fn send(&self, items: &[&Item], files: &[&std::fs::File]) -> std::io::Result<()> {
        let socket = self.socket.as_ref().ok_or(std::io::ErrorKind::NotConnected)?;
        send_item(socket, &items, files)
    }

    /// Waits for the next answer.
    ///
    /// # Errors
    /// The child has exited or sent an invalid reply.
    pub fn answer(&self) -> std::io::Result<Answer> {
        self.answers
            .recv()
            .unwrap_or_else(|_| Err(std::io::ErrorKind::UnexpectedEof.into()))
    }

    /// Ends the child if it still runs, and returns the cause of its end.
    pub fn end(&mut self) -> ExitReason {
        self.end_with_message().0
    }

    fn end_with_message(&mut self) -> (ExitReason, String) {
        self.socket = None;
        let mut said = Vec::new();
        // A failing child exits on its own. One that sent an invalid reply may have to be killed.
        let ended = self.child.try_wait().ok().flatten();
        let status = match ended {
            Some(status) => Some(status),
            None => self.wait_or_kill(),
        };
        let _ = (&mut self.errors).take(STDERR_BYTES_MAX).read_to_end(&mut said);
        let said = String::from_utf8_lossy(&said);
        let first = values::first_chars(said.lines().next().unwrap_or("no error message"), 300);
        (ExitReason::of(status, &said), first.to_owned())
    }

    /// A child whose socket is closed ends by itself; its exit status is worth a short wait.
    fn wait_or_kill(&mut self) -> Option<std::process::ExitStatus> {
        for _ in 0..200 {
            if let Ok(Some(status)) = self.child.try_wait() {
                return Some(status);
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        self.child.kill().and_then(|()| self.child.wait()).ok()
    }
}

/// Forwards the child's replies until its output ends or the receiver is dropped.
fn read_answers(stdout: ChildStdout, sender: &SyncSender<std::io::Result<Answer>>) {
    let mut stdout = BufReader::new(stdout);
    loop {
        let mut line = Vec::new();
        let read = (&mut stdout)
            .take(ANSWER_BYTES_MAX * BATCH_FILES_MAX as u64)
            .read_until(b'\n', &mut line);
        let answer = match read {
            Ok(0) => return,
            Ok(_) => serde_json::from_slice(&line).map_err(std::io::Error::from),
            Err(error) => Err(error),
        };
        if sender.send(answer).is_err() {
            return;
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // Already gone, as a rule; a child is never left behind.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl ChildKiller {
    /// The child has not been reaped, so its PID cannot have been reused.
    fn set(&self, child: &Child) {
        let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        let pidfd = pid.and_then(|pid| pidfd_open(pid, PidfdFlags::empty()).ok());
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = pidfd;
    }

    /// Kills the current child.
    pub fn kill(&self) {
        if let Some(pidfd) = self.0.lock().unwrap_or_else(PoisonError::into_inner).as_ref() {
            // It may have ended already.
            let _ = pidfd_send_signal(pidfd, Signal::KILL);
        }
    }
}
