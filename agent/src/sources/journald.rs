//! Follows the journal through `journalctl`, and writes each entry as a syslog line.

use std::io::{self, BufRead, BufReader, Read};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use proto::v1;
use serde::{Deserialize, Serialize};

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
    child: Child,
    output: BufReader<ChildStdout>,
    /// The cursor after the entries that were returned.
    cursor: Cursor,
    matches: u32,
    /// The output starts with the cursor's own entry, unless the journal has dropped it.
    is_at_start: bool,
    /// The next entry, as far as it was read.
    pending: Vec<u8>,
}

#[derive(Deserialize)]
struct Entry {
    #[serde(rename = "__CURSOR")]
    cursor: String,
    #[serde(rename = "__REALTIME_TIMESTAMP")]
    time_us: String,
    #[serde(rename = "_HOSTNAME")]
    host: Option<Field>,
    #[serde(rename = "SYSLOG_IDENTIFIER")]
    identifier: Option<Field>,
    #[serde(rename = "_PID")]
    pid: Option<Field>,
    #[serde(rename = "MESSAGE")]
    message: Option<Field>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Field {
    Text(String),
    Bytes(Vec<u8>),
    Repeated(Vec<Field>),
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
        self.check_readable()?;
        let last_entry = self.last_entry()?;
        let cursor = cursor.unwrap_or_else(|| Cursor {
            matches,
            entry: if self.from_beginning {
                String::new()
            } else {
                last_entry
            },
        });
        let start = match cursor.entry.as_str() {
            // Without a start, `--follow` shows only the current boot.
            "" => "--since=@1".to_owned(),
            entry => format!("--cursor={entry}"),
        };
        let mut command = self.command(&["--follow", "--no-tail", "--all", &start]);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let output = BufReader::new(child.stdout.take().expect("the output is piped"));
        let reader = Reader {
            child,
            output,
            is_at_start: !cursor.entry.is_empty(),
            cursor,
            matches,
            pending: Vec::new(),
        };
        rustix::io::ioctl_fionbio(reader.output.get_ref(), true)?;
        Ok(reader)
    }

    /// journalctl succeeds when there is no journal, and when it may read only a part of it. It then prints a notice,
    /// but not with `--output=json`.
    fn check_readable(&self) -> io::Result<()> {
        let output = self.journalctl().arg("--lines=0").output()?;
        let notices = String::from_utf8_lossy(&output.stderr);
        if notices.contains("No journal files were found") {
            return Err(io::Error::other(
                "this host has no journal files: set `Storage=` in journald.conf, or follow a `file`",
            ));
        }
        let is_blind =
            |line: &&str| line.contains("not seeing messages") || line.contains("No journal files");
        notices
            .lines()
            .find(is_blind)
            .map_or(Ok(()), |notice| Err(io::Error::other(notice.to_owned())))
    }

    /// The cursor of the newest matching entry, or nothing.
    fn last_entry(&self) -> io::Result<String> {
        let output = self.command(&["--lines=1"]).output()?;
        if let Ok(entry) = serde_json::from_slice::<Entry>(&output.stdout) {
            return Ok(entry.cursor);
        }
        let complaint = String::from_utf8_lossy(&output.stderr);
        match output.status.success() {
            true => Ok(String::new()),
            false => Err(io::Error::other(
                complaint.lines().next().unwrap_or("it failed").to_owned(),
            )),
        }
    }

    fn journalctl(&self) -> Command {
        let mut command = Command::new("journalctl");
        command
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .stdin(Stdio::null());
        if !self.wanted.directory.is_empty() {
            command.arg(format!("--directory={}", self.wanted.directory));
        }
        command
    }

    fn command(&self, options: &[&str]) -> Command {
        let mut command = self.journalctl();
        command.args([
            "--output=json",
            "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_PID,_HOSTNAME",
        ]);
        command.args(options).args(self.matches());
        command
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
            match serde_json::from_slice::<Entry>(&self.pending) {
                Err(_) => batch.note_loss("an entry that is too long or damaged was skipped"),
                Ok(entry) if entry.cursor == self.cursor.entry => {}
                Ok(entry) => {
                    if is_first && self.cursor.matches == self.matches {
                        batch.note_loss(
                            "the journal has dropped the last entry that was sent, and perhaps later ones",
                        );
                    }
                    if !batch.push(&entry.line()) {
                        break;
                    }
                    self.cursor = Cursor {
                        matches: self.matches,
                        entry: entry.cursor,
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
                Ok(0) => return Err(io::Error::other(format!("it ended with {}", self.child.wait()?))),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(true)
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        if let Err(error) = self.child.kill().and_then(|()| self.child.wait()) {
            tracing::debug!(%error, "cannot end journalctl");
        }
    }
}

impl Entry {
    /// The entry as rsyslog writes it, so that one mapping reads both.
    fn line(&self) -> String {
        let time = self
            .time_us
            .parse()
            .ok()
            .and_then(|us| jiff::Timestamp::from_microsecond(us).ok())
            .unwrap_or_else(jiff::Timestamp::now);
        let text = |field: &Option<Field>, absent: &str| {
            field.as_ref().map_or_else(|| absent.to_owned(), Field::text)
        };
        let (host, identifier, pid) = (
            text(&self.host, "-"),
            text(&self.identifier, "-"),
            text(&self.pid, "0"),
        );
        let time = time.display_with_offset(jiff::tz::Offset::UTC);
        format!(
            "{time:.6} {host} {identifier}[{pid}]: {}",
            text(&self.message, "")
        )
        .replace('\n', "#012")
    }
}

impl Field {
    fn text(&self) -> String {
        match self {
            Field::Text(text) => text.clone(),
            Field::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            Field::Repeated(values) => values.first().map(Field::text).unwrap_or_default(),
        }
    }
}
