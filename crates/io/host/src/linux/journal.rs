//! Reads systemd's journal through `journalctl`, as one line of JSON for each record.

use std::io::{self, ErrorKind, Read};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::confined::Fence;
use super::table::{Gaps, Query, journal_files};
use super::tool;
use crate::Refusal;
pub use crate::common::journal::*;
use crate::formats::journal::check_length;

/// Where journald keeps its files.
pub const FOLDERS: [&str; 2] = ["/var/log/journal", "/run/log/journal"];

/// How often a read that waits checks for a cancel.
const CANCEL_CHECK_EVERY: Duration = Duration::from_millis(100);

/// The output of a running `journalctl`, which ends when this is dropped. If `journalctl` fails, so does the last read.
pub struct Journal {
    child: Child,
    output: UnixStream,
    /// Ends a read that waits. None: reads do not wait.
    cancel: Option<CancellationToken>,
}

/// The arguments with which `journalctl` reads every journal, and why it will lack records since then, if it will.
pub fn select_all(since_ms: i64) -> (&'static [&'static str], Option<Refusal>) {
    let (query, mut gaps) = (Query::new(Fence::new(&[])), Gaps::default());
    let mut files = journal_files(&query, &mut gaps);
    files.retain(|(_, changed_ms)| *changed_ms >= since_ms);
    let damage = files.iter().find_map(|(path, _)| {
        query
            .open(path)
            .and_then(|opened| check_length(&opened.file))
            .err()
    });
    // A journalctl that is too old for namespaces refuses the argument.
    let has_namespace = files
        .iter()
        .any(|(path, _)| path.parent().and_then(Path::extension).is_some());
    let arguments: &[&str] = if has_namespace {
        &["--merge", "--namespace=*"]
    } else {
        &["--merge"]
    };
    (arguments, damage.or(gaps.all.first().map(|gap| gap.code)))
}

/// Checks that the records which these arguments of `journalctl` select can all be read.
///
/// # Errors
/// There is no journal, the agent may read only a part of it, or `journalctl` fails.
pub fn check_readable(arguments: &[&str]) -> io::Result<()> {
    // In the first two cases journalctl succeeds. It prints a notice, but not with `--output=json`.
    let output = journalctl(arguments).arg("--lines=0").output()?;
    let notices = String::from_utf8_lossy(&output.stderr);
    if notices.contains("No journal files were found") {
        return Err(io::Error::other(
            "this host has no journal files: set `Storage=` in journald.conf, or follow a `file`",
        ));
    }
    let is_blind = |line: &&str| line.contains("not seeing messages") || line.contains("No journal files");
    let failure = (!output.status.success()).then(|| notices.lines().next().unwrap_or("it failed"));
    let problem = notices.lines().find(is_blind).or(failure);
    problem.map_or(Ok(()), |problem| Err(io::Error::other(problem)))
}

impl Journal {
    /// The records that these arguments of `journalctl` select. After a cancel, reads fail.
    ///
    /// # Errors
    /// `NotFound` if the host has no `journalctl`.
    pub fn open(arguments: &[&str], cancel: &CancellationToken) -> io::Result<Journal> {
        Journal::start(journalctl(arguments), Some(cancel.clone()))
    }

    /// These records, and those that are written later. A read fails with `WouldBlock` until there are more.
    ///
    /// # Errors
    /// As [`Journal::open`].
    pub fn follow(arguments: &[&str]) -> io::Result<Journal> {
        Journal::start(
            journalctl(&[&["--follow", "--no-tail"], arguments].concat()),
            None,
        )
    }

    fn start(mut command: Command, cancel: Option<CancellationToken>) -> io::Result<Journal> {
        // Unlike a pipe, a socket has a timeout.
        let (output, theirs) = UnixStream::pair()?;
        output.set_read_timeout(Some(CANCEL_CHECK_EVERY))?;
        output.set_nonblocking(cancel.is_none())?;
        command.args(["--quiet", "--all", "--output=json"]);
        let child = command
            .stdout(OwnedFd::from(theirs))
            .stderr(Stdio::null())
            .spawn()?;
        Ok(Journal {
            child,
            output,
            cancel,
        })
    }
}

impl Read for Journal {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.cancel.as_ref().is_some_and(CancellationToken::is_cancelled) {
            match self.output.read(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock && self.cancel.is_some() => {}
                Ok(0) if !buffer.is_empty() => {
                    return match self.child.wait()? {
                        status if status.success() => Ok(0),
                        status => Err(io::Error::other(format!("it ended with {status}"))),
                    };
                }
                read => return read,
            }
        }
        Err(io::Error::other("the task was cancelled"))
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

fn journalctl(arguments: &[&str]) -> Command {
    let mut command = tool::command("journalctl").into_std();
    command.args(arguments);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start(script: &str, cancel: Option<CancellationToken>) -> Journal {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Journal::start(command, cancel).unwrap()
    }

    #[test]
    fn journal_gives_its_records_and_then_the_failure() {
        for (script, is_whole) in [("sleep 0.3; echo a", true), ("echo a; exit 1", false)] {
            let mut text = String::new();
            let read = start(script, Some(CancellationToken::new())).read_to_string(&mut text);
            assert_eq!((text.as_str(), read.is_ok()), ("a\n", is_whole));
        }
    }

    #[test]
    fn journal_that_is_silent_holds_up_no_cancel_and_no_follower() {
        let cancel = CancellationToken::new();
        let mut journal = start("exec sleep 600", Some(cancel.clone()));
        let process = format!("/proc/{}", journal.child.id());
        let reading = std::thread::spawn(move || journal.read(&mut [0]));
        cancel.cancel();
        assert!(reading.join().unwrap().is_err());
        assert!(!Path::new(&process).exists());
        let followed = start("exec sleep 600", None).read(&mut [0]);
        assert_eq!(followed.unwrap_err().kind(), ErrorKind::WouldBlock);
    }
}
