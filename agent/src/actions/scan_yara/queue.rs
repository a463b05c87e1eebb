//! Pipelines files and processes through the scanner child, and delivers the results in order.
//!
//! Small files travel in batches, because waking the child costs more than scanning one of them.
//!
//! When a child dies, its pending subjects are retried one at a time in new children. This identifies the subject that
//! caused the death and lets all others be scanned.

use std::collections::VecDeque;
use std::fs::File;
use std::ops::ControlFlow;

use host::ActionError;
use host::process::Process;
use tokio_util::sync::CancellationToken;
use yara::scan::{
    Answer, BATCH_FILES_MAX, ExitReason, Item, Killer, Match, Outcome, Request, StartError, Worker,
};

/// The scan ends after this many children have died.
const CHILDREN_MAX: usize = 16;

/// Subjects without a result, for each thread of the child.
const AHEAD_PER_THREAD: usize = 3 * BATCH_FILES_MAX;

/// A batch is sent when it has this much content, so large files spread over the threads.
const BATCH_BYTES: u64 = 256 << 10;

/// Results that may wait behind a slow subject. The other threads stay busy while one scans a large file.
const WAITING_MAX: usize = 1024;

/// An open file or process to scan.
pub struct Subject {
    /// Its description for the child.
    pub item: Item,
    /// Its open files, until it has a result.
    pub files: Vec<File>,
    /// The size of a file. A process has none, and travels alone.
    pub size_bytes: Option<u64>,
    /// The process, or `None` for a file.
    pub process: Option<Process>,
}

/// The matches in one subject.
pub struct Found {
    /// The rules that match.
    pub matches: Vec<Match>,
    /// The hash of a file with matches.
    pub sha256: String,
    /// There are more matches than these.
    pub truncated: bool,
}

/// The matches, or an error code if the subject was not fully scanned.
pub type Verdict = Result<Found, &'static str>;

/// Takes results in the order in which the subjects came.
pub type Sink<'a> = &'a mut dyn FnMut(Subject, Verdict) -> ControlFlow<()>;

/// The subjects without a result, and the child that has them.
pub struct Queue<'a> {
    order: ScanSettings<'a>,
    worker: Worker,
    waiting: VecDeque<Waiting>,
    /// The number of the next subject.
    next_number: u64,
    /// How many of the last subjects in `waiting` the child does not have yet, and their size.
    unsent: (usize, u64),
    /// Children that have died.
    deaths: usize,
    /// A limit of the scan as a whole was hit.
    is_over: bool,
}

struct Waiting {
    /// Its position among the subjects of the current child.
    number: u64,
    subject: Subject,
    verdict: Option<Verdict>,
}

/// The settings shared by all children of a scan.
pub struct ScanSettings<'a> {
    /// Limits.
    pub request: Request,
    /// The text of the rules.
    pub rules: &'a str,
    /// Tracks the current child, for cancellation.
    pub killer: &'a Killer,
    /// Ends the scan.
    pub cancel: &'a CancellationToken,
}

impl ScanSettings<'_> {
    fn start_worker(&self) -> Result<Worker, ActionError> {
        Worker::start(&self.request, self.rules, self.killer).map_err(|error| {
            let exceeded = match &error {
                StartError::Spawn(error) => return ActionError::io("starting the scanner's process", error),
                StartError::Died(..) if self.cancel.is_cancelled() => return ActionError::cancelled(),
                StartError::Died(ExitReason::Memory, _) => "memory than `memory_max`",
                StartError::Died(ExitReason::Cpu, _) => "time than `cpu_seconds_max`",
                _ => return ActionError::new(error.code(), error.to_string()),
            };
            ActionError::new(
                error.code(),
                format!("compiling the rules took more {exceeded} allows"),
            )
        })
    }
}

impl<'a> Queue<'a> {
    /// Starts the first child.
    ///
    /// # Errors
    /// As [`Worker::start`].
    pub fn start(order: ScanSettings<'a>) -> Result<Self, ActionError> {
        Ok(Queue {
            worker: order.start_worker()?,
            order,
            waiting: VecDeque::new(),
            next_number: 0,
            unsent: (0, 0),
            deaths: 0,
            is_over: false,
        })
    }

    /// Submits a subject and delivers finished results to `sink`. Returns `Break` when the caller should stop.
    ///
    /// # Errors
    /// The scan was cancelled, or no new child could be started.
    pub fn push(&mut self, subject: Subject, sink: Sink<'_>) -> Result<ControlFlow<()>, ActionError> {
        if subject.size_bytes.is_none() {
            self.send()?;
        }
        self.unsent.0 += 1;
        self.unsent.1 += subject.size_bytes.unwrap_or(BATCH_BYTES);
        self.waiting.push_back(Waiting {
            number: self.next_number,
            subject,
            verdict: None,
        });
        self.next_number += 1;
        if self.unsent.0 == BATCH_FILES_MAX || self.unsent.1 >= BATCH_BYTES {
            self.send()?;
            while self.is_full() && !self.is_settled() {
                self.receive()?;
            }
        }
        Ok(self.deliver(sink))
    }

    /// Waits for all results.
    ///
    /// # Errors
    /// As [`Queue::push`].
    pub fn finish(&mut self, sink: Sink<'_>) -> Result<ControlFlow<()>, ActionError> {
        self.send()?;
        while self.unanswered() > 0 {
            self.receive()?;
        }
        Ok(self.deliver(sink))
    }

    fn is_full(&self) -> bool {
        self.unanswered() > AHEAD_PER_THREAD * self.order.request.threads || self.waiting.len() > WAITING_MAX
    }

    fn unanswered(&self) -> usize {
        self.waiting
            .iter()
            .filter(|waiting| waiting.verdict.is_none())
            .count()
    }

    /// The oldest subject has its result.
    fn is_settled(&self) -> bool {
        self.waiting.front().is_some_and(|first| first.verdict.is_some())
    }

    fn deliver(&mut self, sink: Sink<'_>) -> ControlFlow<()> {
        while self.is_settled() {
            if let Some(Waiting {
                subject,
                verdict: Some(verdict),
                ..
            }) = self.waiting.pop_front()
            {
                sink(subject, verdict)?;
            }
        }
        match self.is_over {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    }

    fn send(&mut self) -> Result<(), ActionError> {
        let (count, _) = std::mem::take(&mut self.unsent);
        let batch = || {
            self.waiting
                .range(self.waiting.len() - count..)
                .map(|one| &one.subject)
        };
        let items = Vec::from_iter(batch().map(|subject| &subject.item));
        let files = Vec::from_iter(batch().flat_map(|subject| &subject.files));
        match count > 0 && self.worker.send(&items, &files).is_err() {
            true => self.recover(),
            false => Ok(()),
        }
    }

    /// Call it only when all subjects are sent.
    fn receive(&mut self) -> Result<(), ActionError> {
        if let Ok(Answer::Scanned { first, outcomes }) = self.worker.answer() {
            let open = self.waiting.iter_mut().filter(|one| one.verdict.is_none());
            let open = open.skip_while(|one| one.number != first).zip(first..);
            let batch = open.take_while(|(one, number)| one.number == *number);
            let batch = Vec::from_iter(batch.take(outcomes.len()));
            if !batch.is_empty() && batch.len() == outcomes.len() {
                for ((waiting, _), outcome) in batch.into_iter().zip(outcomes) {
                    waiting.verdict = Some(verdict(outcome));
                    // Waiting results must not use up the agent's file descriptors.
                    waiting.subject.files.clear();
                }
                return Ok(());
            }
        }
        // Anything else is a protocol failure, so replace the child.
        self.recover()
    }

    /// Gives every subject of a dead child its result, and starts the next child.
    fn recover(&mut self) -> Result<(), ActionError> {
        let mut death = Some(self.handle_death()?);
        // A mapped file that shrinks kills the child, so later children read their files.
        let was_mapping = std::mem::take(&mut self.order.request.maps_files);
        let is_cause_known = self.unanswered() == 1 && !(was_mapping && death == Some(ExitReason::Crash));
        let mut waiting = std::mem::take(&mut self.waiting);
        for one in waiting.iter_mut().filter(|waiting| waiting.verdict.is_none()) {
            if !is_cause_known && !self.is_over {
                if death.is_some() {
                    self.restart()?;
                }
                let answer = self
                    .worker
                    .send(&[&one.subject.item], &Vec::from_iter(&one.subject.files))
                    .and_then(|()| self.worker.answer());
                self.next_number += 1;
                death = None;
                match answer {
                    Ok(Answer::Scanned { mut outcomes, .. }) if outcomes.len() == 1 => {
                        one.verdict = outcomes.pop().map(verdict);
                    }
                    _ => death = Some(self.handle_death()?),
                }
            }
            if one.verdict.is_none() {
                one.verdict = Some(Err(death.unwrap_or(ExitReason::Crash).code()));
            }
        }
        self.waiting = waiting;
        if death.is_some() && !self.is_over {
            self.restart()?;
        }
        Ok(())
    }

    /// Finds out why the child died, and whether that ends the scan.
    fn handle_death(&mut self) -> Result<ExitReason, ActionError> {
        let death = self.worker.end();
        if self.order.cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        self.deaths += 1;
        // The limit on processor time covers the whole scan, and a new child would start at zero.
        self.is_over |= death == ExitReason::Cpu || self.deaths == CHILDREN_MAX;
        Ok(death)
    }

    fn restart(&mut self) -> Result<(), ActionError> {
        self.worker = self.order.start_worker()?;
        self.next_number = 0;
        Ok(())
    }
}

fn verdict(outcome: Outcome) -> Verdict {
    match outcome {
        Outcome::Done {
            matches,
            sha256,
            truncated,
        } => Ok(Found {
            matches,
            sha256,
            truncated,
        }),
        Outcome::Skipped(code) => Err(["io", "timeout", "limit_memory"]
            .into_iter()
            .find(|known| *known == code)
            .unwrap_or("scan_failed")),
    }
}
