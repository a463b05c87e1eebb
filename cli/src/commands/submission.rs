//! `event send --submission`: stores a file as evidence and fires the matching triggers.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use client::{Client, evidence::submit, request_id};
use proto::limits::SUBMISSION_BYTES_MAX;
use proto::v1::SubmitHeader;

use super::event::runs::Runs;
use crate::{
    args::SendEvents,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, print_stderr, size},
};

/// The size limit for the event's extra fields.
const JSON_BYTES_MAX: u64 = 64 << 10;
const UNKNOWN_MEDIA: &str = "application/octet-stream";

/// The result of submitting one file.
struct Report {
    text: String,
    json: Outcome,
    exit_code: u8,
}

#[derive(serde::Serialize)]
#[serde(untagged)]
enum Outcome {
    Stored {
        sha256: String,
        size_bytes: u64,
        copies: u32,
        fired: u32,
        deduplicated: u32,
        notes: Vec<String>,
        file: String,
        media: String,
        runs: Box<Runs>,
    },
    Refused {
        file: String,
        problem: String,
    },
}

pub async fn submit_file(
    out: Output,
    client: &mut Client,
    args: &SendEvents,
    submission: &str,
    file: &Path,
) -> Result<u8> {
    let bytes = read(file, SUBMISSION_BYTES_MAX, "submitted file")?;
    let name = file.file_name().unwrap_or(file.as_os_str());
    let header = SubmitHeader {
        submission: submission.to_owned(),
        file: name.to_string_lossy().into_owned(),
        media: args
            .media
            .clone()
            .unwrap_or_else(|| media_of(file, &bytes).to_owned()),
        json: args.json.as_deref().map(fields).transpose()?.unwrap_or_default(),
        ..SubmitHeader::default()
    };
    if args
        .media
        .as_ref()
        .is_none_or(|media| media.eq_ignore_ascii_case(mail::RFC822))
    {
        let mails = mail::split_mbox(&bytes);
        if mails.len() > 1 {
            return submit_mbox(out, client, &header, mails, args.no_wait).await;
        }
    }
    let is_unrecognised = args.media.is_none() && header.media == UNKNOWN_MEDIA;
    let cause = match bytes.is_empty() {
        true => "it is empty",
        false => "its first line is neither a header nor the `From ` line of an mbox",
    };
    let report = hand_in_one(client, header, bytes, args.no_wait).await?;
    if is_unrecognised && report.exit_code != exit_codes::OK {
        print_stderr(format!(
            "note: the file was not sent as a mail, because {cause}; `--media` sets its type"
        ));
    }
    out.one(&report.text, &report.json)?;
    Ok(report.exit_code)
}

/// Submits each mail by itself. An invalid one does not hold up the others.
async fn submit_mbox(
    out: Output,
    client: &mut Client,
    mbox: &SubmitHeader,
    mails: Vec<Vec<u8>>,
    no_wait: bool,
) -> Result<u8> {
    let (mut all, mut exit_code) = (Vec::new(), exit_codes::OK);
    for (number, bytes) in (1..).zip(mails) {
        let file = format!("{}#{number}", mbox.file);
        let header = SubmitHeader {
            file: file.clone(),
            media: mail::RFC822.to_owned(),
            ..mbox.clone()
        };
        let report = match hand_in_one(client, header, bytes, no_wait).await {
            Ok(report) => report,
            Err(error) if error.exit_code == exit_codes::INVALID => Report {
                text: format!("refused: {}\n", clean(&error.what)),
                json: Outcome::Refused {
                    file: file.clone(),
                    problem: error.what,
                },
                exit_code: error.exit_code,
            },
            Err(error) => {
                let what = format!("{file}: {}\nthe mails after it are not submitted", error.what);
                return Err(CliError { what, ..error });
            }
        };
        exit_code = exit_code.max(report.exit_code);
        match out.format {
            Format::Csv | Format::Json => all.push(report.json),
            _ => out.one(&format!("{}: {}", clean(&file), report.text), &report.json)?,
        }
    }
    if let Format::Csv | Format::Json = out.format {
        out.many(&all)?;
    }
    Ok(exit_code)
}

async fn hand_in_one(
    client: &mut Client,
    mut header: SubmitHeader,
    bytes: Vec<u8>,
    no_wait: bool,
) -> Result<Report> {
    (header.size_bytes, header.request_id) = (bytes.len() as u64, request_id());
    let reply = submit(client, &header, &bytes.into()).await?;
    let event = reply.event.unwrap_or_default();
    let mut notes: Vec<String> = event.events.into_iter().flat_map(|event| event.notes).collect();
    for note in &notes {
        print_stderr(clean(note));
    }
    let mut runs = Runs::default();
    runs.follow(header.request_id, event.runs, &[]);
    runs.finish(client, no_wait).await;
    notes.extend_from_slice(runs.notes());
    Ok(Report {
        text: format!(
            "{} ({}) is evidence on {} coordinators: {} to become runs, {} seen before\n{}",
            clean(&reply.sha256),
            size(reply.size_bytes),
            reply.copies,
            runs.remaining(event.fired.into()),
            event.deduplicated,
            runs.summary()
        ),
        exit_code: runs.exit_code(),
        json: Outcome::Stored {
            sha256: reply.sha256,
            size_bytes: reply.size_bytes,
            copies: reply.copies,
            fired: event.fired,
            deduplicated: event.deduplicated,
            notes,
            file: header.file,
            media: header.media,
            runs: Box::new(runs),
        },
    })
}

/// The media type of a file. A file named like a mail is sent as one, so that the cluster reports why it is invalid.
fn media_of(file: &Path, bytes: &[u8]) -> &'static str {
    let is_named = |wanted| {
        file.extension()
            .is_some_and(|end| end.eq_ignore_ascii_case(wanted))
    };
    match mail::recognize(bytes) {
        Some(media) => media,
        None if is_named("eml") || is_named("msg") => mail::RFC822,
        None => UNKNOWN_MEDIA,
    }
}

/// The text of `--json`.
fn fields(path: &Path) -> Result<String> {
    let bytes = match path.as_os_str() == "-" {
        true => bounded(io::stdin(), path, JSON_BYTES_MAX, "event")?,
        false => read(path, JSON_BYTES_MAX, "event")?,
    };
    let text = CliError::decode("read", path, &bytes)?;
    match values::json::parse(&text) {
        Err(error) if !text.is_empty() => Err(CliError::invalid(format!(
            "{} is not JSON: {error}",
            path.display()
        ))),
        _ => Ok(text),
    }
}

pub(super) fn read(path: &Path, bytes_max: u64, limit: &str) -> Result<Vec<u8>> {
    let file = File::open(path).map_err(|error| CliError::file("read", path, &error))?;
    bounded(file, path, bytes_max, limit)
}

/// Reads to the end, and refuses more than `bytes_max`. `limit` is that limit's name in docs/reference/limits.md.
pub fn bounded(source: impl io::Read, path: &Path, bytes_max: u64, limit: &str) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = source.take(bytes_max + 1).read_to_end(&mut bytes);
    read.map_err(|error| CliError::file("read", path, &error))?;
    match bytes.len() as u64 > bytes_max {
        true => Err(CliError::invalid(format!(
            "{} has more than {bytes_max} bytes, which is the limit \"{limit}\" (docs/reference/limits.md)",
            path.display()
        ))),
        false => Ok(bytes),
    }
}
