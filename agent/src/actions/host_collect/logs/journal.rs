//! Exports records of the journal.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, ErrorKind, Read, Write};

use catalogue::host::CollectedLog;
use host::journal::{self, Journal};
use host::threads::blocking;
use host::{ActionError, Refusal};

use super::Logs;
use crate::actions::host_collect::{memory_file, upload};
use crate::context::Context;

/// The most bytes of one export of the journal. It is held in memory, because the disk may be full.
const JOURNAL_BYTES_MAX: u64 = 128 << 20;

impl Logs {
    /// Exports records as JSON lines, the newest first. Returns why some or all are missing, if they are.
    pub(super) async fn export_journal(
        &mut self,
        context: &Context,
        name: &str,
        matches: &'static [&str],
        since_s: u64,
        bytes_max: u64,
    ) -> Result<Option<Refusal>, ActionError> {
        let (file, cancel) = (memory_file()?, context.cancel.clone());
        let exported = blocking(move || {
            let since = format!("--since=@{since_s}");
            let (all, damage) = journal::select_all(since_s as i64 * 1000);
            let copied = match Journal::open(&[&[&since, "--reverse"], all, matches].concat(), &cancel) {
                Ok(journal) => copy_records(journal, &file, bytes_max.min(JOURNAL_BYTES_MAX)),
                Err(error) if error.kind() == ErrorKind::NotFound => Ok((0, Some("not_found"))),
                Err(error) => Err(error),
            };
            let (records, problem) =
                copied.map_err(|error| ActionError::io("exporting the journal", &error))?;
            let problem = problem.filter(|code| *code != "not_found").or(damage).or(problem);
            Ok((file, (records, problem)))
        });
        let (file, (records, problem)) = exported.await?;
        if context.cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        if records > 0 {
            let receipt = upload(context, file, &format!("journal:{name}"), bytes_max).await?;
            self.add(CollectedLog {
                name: name.to_owned(),
                sha256: receipt.sha256,
                size_bytes: receipt.size_bytes,
                copies: receipt.copies,
                records: Some(records),
            });
        }
        Ok(problem)
    }
}

/// Copies whole records. Returns their number, and why some or all are missing, if they are.
fn copy_records(journal: Journal, file: &File, bytes_max: u64) -> io::Result<(u64, Option<Refusal>)> {
    let mut lines = BufReader::new(journal).take(bytes_max);
    let (mut writer, mut line, mut records) = (BufWriter::new(file), Vec::new(), 0);
    let problem = loop {
        match lines.read_until(b'\n', &mut line) {
            Ok(_) if line.ends_with(b"\n") => writer.write_all(&line)?,
            Ok(_) if lines.limit() == 0 => break Some("over_limit"),
            Ok(_) => break (records == 0).then_some("not_found"),
            Err(_) => break Some("io"),
        }
        records += 1;
        line.clear();
    };
    writer.flush()?;
    Ok((records, problem))
}
