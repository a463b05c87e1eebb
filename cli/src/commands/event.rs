//! `event send`: events of other systems, from a file or a stream on standard input.

mod batch;
pub(super) mod input;
pub(super) mod runs;
mod search;
pub(super) mod test;

use std::{ops::ControlFlow, time::Duration};

use client::{Api, Client};
use mapping::records::ParsedRecord;
use proto::v1::{SendEventsReply, SendEventsRequest};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};

use self::runs::Runs;
use crate::{
    args::{Event, SendEvents},
    commands::submission,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

/// The most events in one request.
const BATCH_MAX: usize = 500;
/// The size at which a batch is closed.
const BATCH_BYTES_MAX: usize = 1 << 20;
/// How long a request waits for more events once it has one.
const GATHER: Duration = Duration::from_millis(50);
/// How long the input may be silent before the cluster is asked about runs.
const IDLE: Duration = Duration::from_millis(250);
/// Refusals that the JSON output lists. An endless stream can have any number.
const LISTED_MAX: usize = 1_000;
/// Different notes that are shown.
const NOTES_MAX: usize = 20;

#[derive(Default, Serialize)]
struct Sent {
    /// The cluster has taken events.
    #[serde(skip)]
    answered: bool,
    /// Events were refused that can be sent again later.
    #[serde(skip)]
    was_disk_full: bool,
    taken: u64,
    refused: u64,
    matched: u64,
    fired: u64,
    deduplicated: u64,
    heard: u64,
    /// The first refusals.
    problems: Vec<Refusal>,
    notes: Vec<String>,
    runs: Runs,
    /// The records that the mapping ignored.
    ignored: u64,
}

#[derive(Serialize)]
struct Refusal {
    line: u64,
    problem: String,
}

pub async fn run(out: Output, client: &mut Client, command: Event) -> Result<u8> {
    match command {
        Event::Send(args) => send(out, client, args).await,
        Event::Search(args) => search::run(out, client, args).await,
        Event::Test(args) => test::run(out, client, args).await,
    }
}

async fn send(out: Output, client: &mut Client, args: SendEvents) -> Result<u8> {
    if let (Some(submission), Some(file)) = (&args.submission, &args.handed_in) {
        return submission::submit_file(out, client, &args, submission, file).await;
    }
    let input = input::open(&args.file)?;
    let mapping = match &args.mapping {
        Some(name) => Some(super::mapping::compile(
            &super::mapping::text(client, name).await?,
        )?),
        None => None,
    };
    let (found, mut events) = mpsc::channel(2 * BATCH_MAX);
    // After an error the thread is not joined, because its input may never end.
    let reader = std::thread::spawn(move || {
        input::read(input, mapping.as_ref(), &mut |event| {
            found
                .blocking_send(event)
                .map_or(ControlFlow::Break(()), ControlFlow::Continue)
        })
    });
    let mut sent = Sent::default();
    while let Some(batch) = sent.next_batch(&mut events).await {
        let send = async |request: SendEventsRequest| Ok(client.call(Api::send_events, &request).await?);
        let mut reply = SendEventsReply::default();
        let posted = batch::post(send, &args, &batch, sent.answered, &mut reply, &mut sent.runs).await;
        sent.answered |= !reply.events.is_empty();
        let open = &batch[reply.events.len()..];
        sent.count(&batch, reply);
        sent.was_disk_full |= posted.map_err(|error| batch::with_resume_line(error, open, sent.answered))?;
        sent.runs.poll(client).await;
    }
    sent.ignored = reader
        .join()
        .map_err(|_| CliError::new(exit_codes::INTERNAL, "the reader of the input crashed"))?;
    sent.runs.finish(client, args.no_wait).await;
    sent.report(out)
}

impl Sent {
    /// The next events with their lines. Empty while the input is silent, and None at its end.
    async fn next_batch(&mut self, events: &mut mpsc::Receiver<ParsedRecord>) -> Option<Vec<(u64, String)>> {
        let (mut batch, mut size_bytes) = (Vec::new(), 0);
        let Ok(first) = timeout(IDLE, events.recv()).await else {
            return Some(batch);
        };
        let mut next = Some(first?);
        let until = Instant::now() + GATHER;
        while let Some((line, event)) = next {
            match event {
                Ok(text) => {
                    size_bytes += text.len();
                    batch.push((line, text));
                }
                Err(why) => self.refuse(line, why),
            }
            if batch.len() == BATCH_MAX || size_bytes > BATCH_BYTES_MAX {
                break;
            }
            next = timeout_at(until, events.recv()).await.ok().flatten();
        }
        Some(batch)
    }

    fn refuse(&mut self, line: u64, why: String) {
        print_stderr(format_args!("line {line}: {}", clean(&why)));
        self.refused += 1;
        if self.problems.len() < LISTED_MAX {
            self.problems.push(Refusal { line, problem: why });
        }
    }

    fn count(&mut self, batch: &[(u64, String)], reply: SendEventsReply) {
        self.taken += batch.len() as u64;
        self.fired += u64::from(reply.fired);
        self.deduplicated += u64::from(reply.deduplicated);
        self.heard += u64::from(reply.heard);
        for ((line, _), event) in batch.iter().zip(reply.events) {
            if !event.problem.is_empty() {
                self.taken -= 1;
                self.refuse(*line, event.problem);
                continue;
            }
            self.matched += u64::from(event.triggers + event.waits > 0);
            for note in event.notes {
                if self.notes.len() < NOTES_MAX && !self.notes.contains(&note) {
                    print_stderr(format_args!("line {line}: {}", clean(&note)));
                    self.notes.push(note);
                }
            }
        }
    }

    fn report(mut self, out: Output) -> Result<u8> {
        let Sent { ignored, refused, .. } = self;
        if ignored > 0 {
            print_stderr(format_args!("note: the mapping ignored {ignored} of the records"));
        }
        self.problems.sort_by_key(|refusal| refusal.line);
        self.notes.extend_from_slice(self.runs.notes());

        let text = format!(
            "{} events taken, {refused} refused: {} matched, {} to become runs, {} seen before, {} waiting steps went on\n{}",
            self.taken,
            self.matched,
            self.runs.remaining(self.fired),
            self.deduplicated + self.runs.deduplicated(),
            self.heard,
            self.runs.summary()
        );
        out.one(&text, &self)?;
        Ok(if refused == 0 {
            self.runs.exit_code()
        } else if self.was_disk_full {
            exit_codes::CONNECTION
        } else {
            exit_codes::INVALID
        })
    }
}
