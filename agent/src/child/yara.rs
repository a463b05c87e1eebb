//! The child that scans with YARA rules: compiles them, then answers each file and process that it is handed.
//!
//! Everything here runs inside the sandbox. Several threads scan one item each, so answers carry the item's number.
//! Together they hold at most half of the child's limit on memory.

mod file;
mod process;

use std::io::Write;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use yara::scanner::{ScanError, ScanParams, ScanResult};
use yara::{CompileError, Scanner, compile};

use super::handover::{receive_item, receive_request, receive_text};
use super::sandbox::{self, Limits};

/// Matching rules told of one item, at most.
const MATCHES_PER_ITEM_MAX: usize = 64;

/// Offsets told of one matching rule, at most.
const STRINGS_PER_MATCH_MAX: usize = 32;

/// Tags told of one rule, at most.
const TAGS_MAX: usize = 32;

/// A scan gives way to what the host is there for.
const NICENESS: i32 = 10;

/// What a child is started with. The text of the rules follows.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// Of the child as a whole.
    pub limits: Limits,
    /// Items that are scanned at once.
    pub threads: usize,
    /// Of each file this much is looked at.
    pub file_bytes_max: u64,
    /// Whether large files are mapped instead of read.
    pub maps_files: bool,
    /// The page size, which the child cannot ask for in its sandbox.
    pub page_bytes: usize,
}

/// What is scanned next. Its open files come with it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Item {
    /// The path of the file, or of the program that the process runs.
    pub path: Vec<u8>,
    /// The name of the file's owner, or of the user that the process acts as.
    pub owner: String,
    /// It may take this long.
    pub timeout_s: u64,
    /// Of a process: its readable memory, as addresses and lengths. Its files are `/proc/PID/mem` and
    /// `/proc/PID/pagemap`. None: a file.
    pub memory: Option<Vec<(u64, u64)>>,
}

/// What a child answers: first to the rules, then to each item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// The rules are compiled.
    Ready {
        /// How many there are.
        rules: usize,
        /// The kernel confines the child's files with Landlock too.
        landlock: bool,
    },
    /// They are wrong: the first error, with its line and column.
    InvalidRules(String),
    /// There are too many of them.
    TooManyRules(String),
    /// An item was dealt with.
    Scanned {
        /// Which, counted from 0.
        item: u64,
        /// What came of it.
        outcome: Outcome,
    },
}

/// What came of an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It was looked at.
    Done {
        /// The rules that match.
        matches: Vec<Match>,
        /// Of a file that has matches, lower-case hex; otherwise empty.
        sha256: String,
        /// Not all is told.
        truncated: bool,
    },
    /// It was not looked at to its end: a code.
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
    pub strings: Vec<Found>,
}

/// A string of a rule in an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// `$name`.
    pub identifier: String,
    /// From the start of the file, in bytes; of a process, the address.
    pub offset: u64,
    /// In bytes.
    pub length: u64,
}

/// The child's work, from its standard input to its standard output.
///
/// # Errors
/// It could not be confined, or its parent does not speak the protocol.
pub fn main() -> anyhow::Result<()> {
    let socket = UnixStream::from(
        std::io::stdin()
            .as_fd()
            .try_clone_to_owned()
            .context("taking the socket")?,
    );
    let request: Request = receive_request(&socket).context("receiving the request")?;
    rustix::process::nice(NICENESS).context("giving way")?;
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
            return say(&Answer::InvalidRules(error.to_string()));
        }
        Err(error) => {
            return say(&Answer::TooManyRules(error.to_string()));
        }
    };
    drop(rules);
    say(&Answer::Ready {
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

/// Scans item after item, until there are no more.
fn scan_all(
    mut scanner: Scanner,
    items: &Mutex<(UnixStream, u64)>,
    memory: &Memory,
    request: &Request,
) -> anyhow::Result<()> {
    let mut buffer = Vec::new();
    loop {
        let (number, item, files) = {
            let mut items = locked(items);
            let received = receive_item::<Item>(&items.0).context("receiving an item")?;
            let Some((item, files)) = received else {
                return Ok(());
            };
            items.1 += 1;
            (items.1 - 1, item, files)
        };
        scanner.set_scan_params(
            ScanParams::default()
                .compute_full_matches(true)
                .process_memory(item.memory.is_some())
                .timeout_duration(Some(Duration::from_secs(item.timeout_s.max(1)))),
        );
        let outcome = match &item.memory {
            None => file::scan(&mut scanner, &item, files, request, memory, &mut buffer),
            Some(regions) => process::scan(&mut scanner, &item, regions, files, request.page_bytes, memory),
        };
        say(&Answer::Scanned {
            item: number,
            outcome: outcome.unwrap_or_else(|code| Outcome::Skipped(code.to_owned())),
        })?;
    }
}

/// What scanning found, within the limits of an answer.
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
            string.matches.iter().map(|found| Found {
                identifier: cut(&format!("${}", string.name)),
                offset: (found.base + found.offset) as u64,
                length: found.length as u64,
            })
        });
        let mut strings: Vec<Found> = found.take(STRINGS_PER_MATCH_MAX + 1).collect();
        truncated |= strings.len() > STRINGS_PER_MATCH_MAX;
        strings.truncate(STRINGS_PER_MATCH_MAX);
        matches.push(Match {
            rule: cut(rule.name),
            namespace: cut(rule.namespace),
            tags: rule
                .tags
                .iter()
                .take(TAGS_MAX)
                .map(|tag| cut(scanner.get_string_symbol(*tag)))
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

/// Names are bounded in the output.
fn cut(name: &str) -> String {
    name.chars().take(128).collect()
}

fn say(answer: &Answer) -> anyhow::Result<()> {
    let mut line = serde_json::to_vec(answer)?;
    line.push(b'\n');
    let mut stdout = std::io::stdout().lock();
    stdout
        .write_all(&line)
        .and_then(|()| stdout.flush())
        .context("answering")
}

/// What all threads together may hold of the items' content.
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

    /// Waits until so much is free. What is larger than all of it waits until it is alone, and may fail.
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
