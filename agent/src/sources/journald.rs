//! Follows the journal through `journalctl`, and writes each entry as a syslog line.

use std::io::{self, BufRead, BufReader, Read};
use std::time::{Duration, Instant};

use host::journal::{self, Journal};
use proto::v1;
use rulesets::logs::JournalRecord;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::batch::READ_LINE_BYTES_MAX;
use super::{Batch, Log};

/// The pause before a `journalctl` that ended is started again.
const RESTART_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct JournalLog {
    wanted: v1::JournalLog,
    from_beginning: bool,
    reader: Option<Reader>,
    failure: Option<(Instant, String)>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Cursor {
    /// The checksum of the matches under which `entry` was read.
    matches: u32,
    /// The journal's cursor of the last entry. Empty: before all entries.
    entry: String,
}

/// A running `journalctl`.
struct Reader {
    output: BufReader<Journal>,
    /// The cursor after the entries that were returned.
    cursor: Cursor,
    matches: u32,
    /// The output starts with the cursor's own entry, unless the journal has dropped it.
    is_at_start: bool,
    /// The next entry, as far as it was read.
    pending: Vec<u8>,
}

impl Log for JournalLog {
    fn read(&mut self, cursor: &str, lines_max: usize) -> Result<Batch, String> {
        if let Some((_, problem)) = self
            .failure
            .as_ref()
            .filter(|(at, _)| at.elapsed() < RESTART_PAUSE)
        {
            return Err(problem.clone());
        }
        self.read_batch(cursor, lines_max).map_err(|error| {
            let problem = format!("cannot read the journal with journalctl: {error}");
            self.failure = Some((Instant::now(), problem.clone()));
            problem
        })
    }
}

impl JournalLog {
    pub fn new(wanted: v1::JournalLog, from_beginning: bool) -> JournalLog {
        JournalLog {
            wanted,
            from_beginning,
            reader: None,
            failure: None,
        }
    }

    fn read_batch(&mut self, cursor: &str, lines_max: usize) -> io::Result<Batch> {
        let cursor = serde_json::from_str(cursor).ok();
        let mut reader = match self
            .reader
            .take()
            .filter(|reader| Some(&reader.cursor) == cursor.as_ref())
        {
            Some(reader) => reader,
            None => self.start(cursor)?,
        };
        let batch = reader.read(lines_max)?;
        self.reader = Some(reader);
        Ok(batch)
    }

    fn start(&self, cursor: Option<Cursor>) -> io::Result<Reader> {
        let matches = crc32c::crc32c(self.matches().concat().as_bytes());
        let directory = &self.wanted.directory;
        let mut selection = self.matches();
        selection.extend((!directory.is_empty()).then(|| format!("--directory={directory}")));
        let mut arguments: Vec<&str> = selection.iter().map(String::as_str).collect();
        journal::check_readable(&arguments)?;
        let cursor = match cursor {
            Some(cursor) => cursor,
            None if self.from_beginning => Cursor {
                matches,
                entry: String::new(),
            },
            None => Cursor {
                matches,
                entry: last_entry(&arguments)?,
            },
        };
        let start = match cursor.entry.as_str() {
            // Without a start, `--follow` shows only the current boot.
            "" => "--since=@1".to_owned(),
            entry => format!("--cursor={entry}"),
        };
        arguments.extend([&start, "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_PID,_HOSTNAME"]);
        Ok(Reader {
            output: BufReader::new(Journal::follow(&arguments)?),
            is_at_start: !cursor.entry.is_empty(),
            cursor,
            matches,
            pending: Vec::new(),
        })
    }

    fn matches(&self) -> Vec<String> {
        let identifiers = self
            .wanted
            .identifiers
            .iter()
            .map(|name| format!("SYSLOG_IDENTIFIER={name}"));
        identifiers
            .chain(self.wanted.uids.iter().map(|uid| format!("_UID={uid}")))
            .collect()
    }
}

impl Reader {
    fn read(&mut self, lines_max: usize) -> io::Result<Batch> {
        let mut batch = Batch::new(lines_max);
        while !batch.is_full() && batch.loss.is_none() && self.fill()? {
            let is_first = std::mem::take(&mut self.is_at_start);
            match parse(&self.pending) {
                None => batch.note_loss("an entry that is too long or damaged was skipped"),
                Some((entry, _)) if entry == self.cursor.entry => {}
                Some((entry, line)) => {
                    if is_first && self.cursor.matches == self.matches {
                        batch.note_loss(
                            "the journal has dropped the last entry that was sent, and perhaps later ones",
                        );
                    }
                    if !batch.push(&line) {
                        break;
                    }
                    self.cursor = Cursor {
                        matches: self.matches,
                        entry,
                    };
                }
            }
            self.pending.clear();
        }
        batch.cursor = serde_json::to_string(&self.cursor)?;
        Ok(batch)
    }

    /// Reads on without waiting. Returns whether `pending` reaches the end of an entry.
    fn fill(&mut self) -> io::Result<bool> {
        while !self.pending.ends_with(b"\n") {
            if self.pending.len() >= READ_LINE_BYTES_MAX {
                // The rest of the entry must not parse.
                self.pending = b"!".to_vec();
            }
            match self
                .output
                .by_ref()
                .take(READ_LINE_BYTES_MAX as u64)
                .read_until(b'\n', &mut self.pending)
            {
                Ok(0) => return Err(io::Error::other("it ended")),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}

/// The cursor of the newest matching entry, or nothing.
fn last_entry(arguments: &[&str]) -> io::Result<String> {
    let arguments = [arguments, &["--lines=1", "--output-fields=_PID"]].concat();
    let mut line = Vec::new();
    Journal::open(&arguments, &CancellationToken::new())?.read_to_end(&mut line)?;
    Ok(parse(&line).map(|(cursor, _)| cursor).unwrap_or_default())
}

/// An entry's cursor, and the entry as rsyslog writes it, so that one mapping reads both.
fn parse(json: &[u8]) -> Option<(String, String)> {
    let record = JournalRecord::parse(json)?;
    let time_us = record.first("__REALTIME_TIMESTAMP")?.parse().ok();
    let time = time_us
        .and_then(|us| jiff::Timestamp::from_microsecond(us).ok())
        .unwrap_or_else(jiff::Timestamp::now);
    let text = |name, absent: &str| record.first(name).unwrap_or_else(|| absent.to_owned());
    let line = format!(
        "{:.6} {} {}[{}]: {}",
        time.display_with_offset(jiff::tz::Offset::UTC),
        text("_HOSTNAME", "-"),
        text("SYSLOG_IDENTIFIER", "-"),
        text("_PID", "0"),
        text("MESSAGE", "")
    );
    Some((record.first("__CURSOR")?, line.replace('\n', "#012")))
}
