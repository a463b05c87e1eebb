//! Scans content that the parent has in memory, in a child of its own.

use std::fs::File;
use std::io::Write as _;

use super::{Answer, Item, Killer, Limits, Match, Outcome, Request, StartError, Worker};

/// Why content was not scanned to its end.
#[derive(Debug, thiserror::Error)]
pub enum ScanFailed {
    /// There is no child.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The child gave up or died. Holds the error code.
    #[error("the scan with YARA did not finish ({0}): simplify the rules, or split them")]
    Unfinished(String),
}

impl ScanFailed {
    /// The code used in errors.
    pub fn code(&self) -> &str {
        match self {
            ScanFailed::Start(error) => error.code(),
            ScanFailed::Unfinished(code) => code,
        }
    }
}

/// The rules that match. They see `name` as the file's name. Blocks until the child has ended.
///
/// # Errors
/// The rules are invalid, or the child hit a limit.
pub fn scan_bytes(
    rules: &str,
    name: &str,
    content: &[u8],
    limits: Limits,
    killer: &Killer,
) -> Result<Vec<Match>, ScanFailed> {
    let request = Request {
        limits,
        threads: 1,
        file_bytes_max: content.len() as u64,
        maps_files: true,
        page_bytes: 0,
    };
    let mut worker = Worker::start(&request, rules, killer)?;
    let file = memory_file(content).map_err(StartError::from)?;
    let item = Item {
        path: name.into(),
        owner: String::new(),
        timeout_s: limits.cpu_s_max,
        memory: None,
    };
    let outcome = match worker.send(&[&item], &[&file]).and_then(|()| worker.answer()) {
        Ok(Answer::Scanned { mut outcomes, .. }) => outcomes.pop(),
        _ => None,
    };
    match outcome {
        Some(Outcome::Done { matches, .. }) => Ok(matches),
        Some(Outcome::Skipped(code)) => Err(ScanFailed::Unfinished(code)),
        None => Err(ScanFailed::Unfinished(worker.end().code().to_owned())),
    }
}

fn memory_file(content: &[u8]) -> std::io::Result<File> {
    let mut file = os::memory_file("scanned")?;
    file.write_all(content)?;
    Ok(file)
}
