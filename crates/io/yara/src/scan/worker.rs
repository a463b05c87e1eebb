//! The parent's side of the scanner child: starts it, exchanges messages, and diagnoses its death.

use std::io::{BufRead, BufReader, Read};
use std::process::ChildStdout;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use confine::child::{self, Child, ExitReason, Killer};
use confine::handover::{send_item, send_request, send_text};

use super::{ARGUMENT, Answer, BATCH_FILES_MAX, Item, Request};

/// The size limit for a reply, for each item of a batch. The child limits its replies too, but is not trusted.
const ANSWER_BYTES_MAX: u64 = 1 << 20;

/// The capacity of the reply channel. It exceeds the number of replies that can be outstanding.
const ANSWERS_MAX: usize = 256;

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
    answers: Receiver<std::io::Result<Answer>>,
}

impl Worker {
    /// Starts a child and has it compile the rules.
    ///
    /// # Errors
    /// `invalid_rules`, `limit_patterns`, the limit that compiling them hit, or why there is no child.
    pub fn start(request: &Request, rules: &str, killer: &Killer) -> Result<Self, StartError> {
        let mut command = child::command("cordon-scanner");
        command.arg(ARGUMENT);
        let (child, stdout) = Child::start(command, killer)?;
        // A child that blocks on its output reads no input, so answers are read on a thread of their own.
        let (sender, answers) = sync_channel(ANSWERS_MAX);
        std::thread::spawn(move || read_answers(stdout, &sender));
        let mut worker = Worker { child, answers };
        let answer = send_request(&worker.child.socket, request)
            .and_then(|()| send_text(&worker.child.socket, rules))
            .and_then(|()| worker.answer());
        match answer {
            Ok(Answer::Ready { .. }) => Ok(worker),
            Ok(Answer::InvalidRules(error)) => Err(StartError::InvalidRules(error)),
            Ok(Answer::TooManyRules(message)) => Err(StartError::TooManyRules(message)),
            Ok(_) | Err(_) => {
                let ended = worker.child.end();
                Err(StartError::Died(ended.reason, ended.message))
            }
        }
    }

    /// Sends a batch of items, with their open files in the same order. There may be [`BATCH_FILES_MAX`] files.
    ///
    /// # Errors
    /// The child is gone.
    pub fn send(&self, items: &[&Item], files: &[&std::fs::File]) -> std::io::Result<()> {
        send_item(&self.child.socket, &items, files)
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
        self.child.end().reason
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
