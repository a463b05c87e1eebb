//! The child that scans with YARA rules: compiles them, then answers each file and process that it is handed.
//!
//! Everything here runs inside the sandbox. Several threads scan one batch of items each, so answers carry their numbers.
//! Together they hold at most half of the child's limit on memory.

mod bytes;
mod file;
#[cfg_attr(unix, path = "scan/pages/procfs.rs")]
#[cfg_attr(windows, path = "scan/pages/windows.rs")]
mod pages;
mod process;
mod worker;

use std::io::Write;
use std::process::ExitCode;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use confine::channel::{self, Socket};
use confine::handover::{receive_item, receive_request, receive_text};
use confine::sandbox;
use serde::{Deserialize, Serialize};
use values::first_chars;

use crate::scanner::{ScanError, ScanParams, ScanResult};
use crate::{CompileError, Scanner, compile};

pub use bytes::{ScanFailed, scan_bytes};
pub use confine::child::{ExitReason, KillOnDrop, Killer};
pub use confine::handover::FILES_MAX as BATCH_FILES_MAX;
pub use confine::sandbox::Limits;
pub use worker::{StartError, Worker};

/// The only argument of a scanner.
const ARGUMENT: &str = "__scan-yara";

/// The maximum number of matching rules reported per item.
const MATCHES_PER_ITEM_MAX: usize = 64;

/// The maximum number of offsets reported per matching rule.
const STRINGS_PER_MATCH_MAX: usize = 32;

/// Names are bounded in the output.
const NAME_CHARS_MAX: usize = 128;

/// The maximum number of tags reported per rule.
const TAGS_MAX: usize = 32;

/// The first message to a child. The text of the rules follows.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The resource limits for the whole child.
    pub limits: Limits,
    /// Items that are scanned at once.
    pub threads: usize,
    /// The maximum number of bytes scanned per file.
    pub file_bytes_max: u64,
    /// Whether large files are mapped instead of read.
    pub maps_files: bool,
    /// The page size, which the child cannot ask for in its sandbox.
    pub page_bytes: usize,
}

/// A file or process to scan. Its descriptors are sent with it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Item {
    /// The path of the file, or of the program that the process runs.
    pub path: Vec<u8>,
    /// The name of the file's owner, or of the user that the process acts as.
    pub owner: String,
    /// The time limit for this item.
    pub timeout_s: u64,
    /// A process's readable regions as address and length, or `None` for a file. A process comes with descriptors for
    /// `/proc/PID/mem` and `/proc/PID/pagemap`, or on Windows with its handle.
    pub memory: Option<Vec<(u64, u64)>>,
}

/// A reply from the child: one for the rules, then one per batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// The rules are compiled.
    Ready {
        /// The number of rules.
        rules: usize,
        /// The kernel confines the child's files with Landlock too.
        landlock: bool,
    },
    /// The rules are invalid. Holds the first error, with its line and column.
    InvalidRules(String),
    /// The rule set is too large.
    TooManyRules(String),
    /// A batch was dealt with.
    Scanned {
        /// The index of its first item among all items, from 0.
        first: u64,
        /// The result of each item.
        outcomes: Vec<Outcome>,
    },
}

/// The result of scanning one item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The item was scanned.
    Done {
        /// The rules that match.
        matches: Vec<Match>,
        /// The file's hash in lower-case hex if it has matches; otherwise empty.
        sha256: String,
        /// Whether some results were omitted.
        truncated: bool,
    },
    /// The item was not fully scanned. Holds the error code.
    Skipped(String),
}

/// A rule that matches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Match {
    /// Its name.
    pub rule: String,
    /// Where it was defined.
    pub namespace: String,
    /// Its tags.
    pub tags: Vec<String>,
    /// Where its strings are.
    pub strings: Vec<StringMatch>,
}

/// A string of a rule in an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StringMatch {
    /// `$name`.
    pub identifier: String,
    /// The byte offset in a file, or the address in a process.
    pub offset: u64,
    /// In bytes.
    pub length: u64,
}

/// Scans, if this process was started for that. It must have one thread, so call this first in `main`.
pub fn run_if_child() -> Option<ExitCode> {
    if std::env::args_os().nth(1)? != ARGUMENT {
        return None;
    }
    Some(confine::child::exit(serve()))
}

/// The child's work, from its standard input to its standard output.
///
/// # Errors
/// It could not be confined, or its parent does not speak the protocol.
fn serve() -> anyhow::Result<()> {
    let socket = channel::to_parent().context("taking the socket")?;
    let request: Request = receive_request(&socket).context("receiving the request")?;
    confine::child::give_way().context("giving way")?;
    let landlock = sandbox::enter(request.limits)?;
    // A thread that fails would leave its item without an answer.
    std::panic::set_hook(Box::new(|panic| {
        let _ = writeln!(std::io::stderr(), "{panic}");
        std::process::abort();
    }));

    let rules = receive_text(&socket).context("receiving the rules")?;
    let scanner = match compile(&rules) {
        Ok(scanner) => scanner,
        Err(error @ CompileError::Invalid { .. }) => {
            return write_answer(&Answer::InvalidRules(error.to_string()));
        }
        Err(error) => {
            return write_answer(&Answer::TooManyRules(error.to_string()));
        }
    };
    drop(rules);
    write_answer(&Answer::Ready {
        rules: scanner.rules().count(),
        landlock,
    })?;
    let items = Mutex::new((socket, 0));
    let memory = Memory::new(request.limits.memory_bytes_max / 2);
    std::thread::scope(|scope| {
        let work = || scan_all(scanner.clone(), &items, &memory, &request);
        let threads: Vec<_> = (0..request.threads.max(1)).map(|_| scope.spawn(work)).collect();
        threads
            .into_iter()
            .try_for_each(|thread| thread.join().unwrap_or_else(|_| anyhow::bail!("a thread failed")))
    })
}

/// Scans batch after batch, until there are no more.
fn scan_all(
    mut scanner: Scanner,
    items: &Mutex<(Socket, u64)>,
    memory: &Memory,
    request: &Request,
) -> anyhow::Result<()> {
    let mut buffer = Vec::new();
    loop {
        let (first, batch, files) = {
            let mut items = locked(items);
            let received = receive_item::<Vec<Item>>(&items.0).context("receiving a batch")?;
            let Some((batch, files)) = received else {
                return Ok(());
            };
            let first = items.1;
            items.1 += batch.len() as u64;
            (first, batch, files)
        };
        let mut files = files.into_iter();
        let scan = |item: &Item| {
            scanner.set_scan_params(
                ScanParams::default()
                    .compute_full_matches(true)
                    .process_memory(item.memory.is_some())
                    .timeout_duration(Some(Duration::from_secs(item.timeout_s.max(1)))),
            );
            let outcome = match &item.memory {
                None => file::scan(&mut scanner, item, files.next(), request, memory, &mut buffer),
                Some(regions) => {
                    let pages = pages::Pages::take(&mut files, request.page_bytes).ok_or("io");
                    pages.and_then(|pages| process::scan(&mut scanner, item, regions, pages, memory))
                }
            };
            outcome.unwrap_or_else(|code| Outcome::Skipped(code.to_owned()))
        };
        let outcomes = batch.iter().map(scan).collect();
        write_answer(&Answer::Scanned { first, outcomes })?;
    }
}

/// Converts scan results to an outcome within the reply limits.
fn outcome(
    scanner: &Scanner,
    results: Result<ScanResult<'_>, (ScanError, ScanResult<'_>)>,
    sha256: impl FnOnce() -> String,
) -> Result<Outcome, &'static str> {
    let results = results.map_err(|(error, _)| match error {
        ScanError::Timeout => "timeout",
        _ => "scan_failed",
    })?;
    let mut truncated = results.rules.len() > MATCHES_PER_ITEM_MAX;
    let mut matches = Vec::new();
    for rule in results.rules.iter().take(MATCHES_PER_ITEM_MAX) {
        let found = rule.matches.iter().flat_map(|string| {
            string.matches.iter().map(|found| StringMatch {
                identifier: first_chars(&format!("${}", string.name), NAME_CHARS_MAX).to_owned(),
                offset: (found.base + found.offset) as u64,
                length: found.length as u64,
            })
        });
        let mut strings: Vec<StringMatch> = found.take(STRINGS_PER_MATCH_MAX + 1).collect();
        truncated |= strings.len() > STRINGS_PER_MATCH_MAX;
        strings.truncate(STRINGS_PER_MATCH_MAX);
        matches.push(Match {
            rule: first_chars(rule.name, NAME_CHARS_MAX).to_owned(),
            namespace: first_chars(rule.namespace, NAME_CHARS_MAX).to_owned(),
            tags: rule
                .tags
                .iter()
                .take(TAGS_MAX)
                .map(|tag| first_chars(scanner.get_string_symbol(*tag), NAME_CHARS_MAX).to_owned())
                .collect(),
            strings,
        });
    }
    Ok(Outcome::Done {
        sha256: if matches.is_empty() {
            String::new()
        } else {
            sha256()
        },
        matches,
        truncated,
    })
}

fn write_answer(answer: &Answer) -> anyhow::Result<()> {
    let mut line = serde_json::to_vec(answer)?;
    line.push(b'\n');
    let mut stdout = std::io::stdout().lock();
    stdout
        .write_all(&line)
        .and_then(|()| stdout.flush())
        .context("answering")
}

/// The memory budget for item content, shared by all threads.
struct Memory {
    bytes_max: u64,
    held: Mutex<u64>,
    freed: Condvar,
}

/// A share of the memory, until it is dropped.
struct Share<'a> {
    memory: &'a Memory,
    bytes: u64,
}

impl Memory {
    fn new(bytes_max: u64) -> Memory {
        Memory {
            bytes_max,
            held: Mutex::new(0),
            freed: Condvar::new(),
        }
    }

    /// Waits until `bytes` are free. A request larger than the budget waits until it is alone; its allocation may then
    /// fail.
    fn take(&self, bytes: u64) -> Share<'_> {
        let is_full = |held: &mut u64| *held > 0 && *held + bytes > self.bytes_max;
        let mut held = self
            .freed
            .wait_while(locked(&self.held), is_full)
            .unwrap_or_else(PoisonError::into_inner);
        *held += bytes;
        Share { memory: self, bytes }
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        *locked(&self.memory.held) -= self.bytes;
        self.memory.freed.notify_all();
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
