//! `evidence list|get|verify|export|delete`.

mod delete;
mod export;

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use adhoc::export::zip::{PASSWORD, Zip};
use client::{Api, Client, evidence::records, view};
use proto::v1::{ListEvidenceRequest, VerifyEvidenceRequest};
use sha2::{Digest, Sha256};

use super::{hosts, yes};
use crate::{
    args::Evidence,
    error::{CliError, Result},
    exit_codes,
    output::{Output, column, moment, size},
};

/// How long the coordinators may take to read their copies.
const VERIFY_MAX: Duration = Duration::from_secs(3_600);

client::view! {
    struct Written(sha256: &str, size_bytes: u64, to: &Path) {
        sha256: String = sha256.to_owned(), size_bytes: u64 = size_bytes,
        to: String = to.display().to_string(), verified: bool = true,
    }
}

pub async fn run(out: Output, client: &mut Client, command: Evidence) -> Result<u8> {
    match command {
        Evidence::List { run, agent, chosen } => {
            let chosen = chosen.with(Some(agent).filter(|agent| !agent.is_empty()));
            let hosts = hosts::filter(client, &chosen).await?;
            list(out, client, &run, hosts).await
        }
        Evidence::Get { sha256, to, zip } => get(out, client, &sha256, &to, zip).await,
        Evidence::Export(args) => export::run(out, client, args).await,
        Evidence::Delete(args) => delete::run(out, client, args).await,
        Evidence::Verify { sha256 } => verify(out, client, sha256).await,
    }
}

async fn list(out: Output, client: &mut Client, run: &str, hosts: Option<Vec<String>>) -> Result<u8> {
    let mut found: Vec<view::Evidence> = Vec::new();
    for agent_id in hosts.unwrap_or_else(|| vec![String::new()]) {
        let request = ListEvidenceRequest {
            run_id: run.to_owned(),
            agent_id,
            ..ListEvidenceRequest::default()
        };
        let mut records = records(client, request).await?;
        // The cluster's order changes when records move to the archive. Submitted files have no host, and come first.
        records.sort_by_key(|one| (!one.agent_id.is_empty(), one.collected_at_ms));
        found.extend(records.iter().map(view::Evidence::new));
    }
    let columns = [
        column::id("sha256"),
        column::text("size"),
        column::text("agent"),
        column::time("collected"),
        column::text("copies").extra(),
        column::text("note"),
        column::text("path"),
    ];
    out.list(&found, columns, |record| {
        [
            record.sha256.clone(),
            size(record.size_bytes),
            match record.operator.is_empty() {
                true => record.agent_id.clone(),
                false => format!("{} for {}", record.operator, record.submission),
            },
            moment(record.collected_at_ms),
            record.nodes.join(","),
            match (record.quarantined, record.changed_during_read) {
                (true, true) => "in quarantine, changed while read",
                (true, false) => "in quarantine",
                (false, true) => "changed while read",
                (false, false) => "",
            }
            .to_owned(),
            record.path.clone(),
        ]
    })?;
    Ok(exit_codes::OK)
}

async fn verify(out: Output, client: &mut Client, sha256: String) -> Result<u8> {
    let request = VerifyEvidenceRequest { sha256 };
    let reply = client
        .call_within(VERIFY_MAX, Api::verify_evidence, &request)
        .await?;
    let found = view::Verification::new(&reply, request.sha256);
    let table = out.wrapped(
        &found.copies,
        ["node", "present", "verified", "problem"],
        |copy| {
            [
                copy.node_id.clone(),
                yes(copy.present),
                yes(copy.verified),
                copy.problem.clone(),
            ]
        },
    );
    let (verdict, exit_code) = match found.ok {
        true => ("Every copy verifies.".to_owned(), exit_codes::OK),
        false if found.copies.iter().all(|copy| copy.verified) => {
            let (has, wanted) = (found.copies.len(), found.copies_wanted.max(1));
            (format!("TOO FEW copies: {has} of {wanted}."), exit_codes::FAILED)
        }
        false => ("NOT every copy verifies.".to_owned(), exit_codes::FAILED),
    };
    out.one(&format!("{table}{verdict}\n"), &found)?;
    Ok(exit_code)
}

async fn get(out: Output, client: &mut Client, sha256: &str, to: &Path, zip: bool) -> Result<u8> {
    if sha256.len() != 64 || !sha256.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(CliError::new(
            exit_codes::USAGE,
            format!("`{sha256}` is not a SHA-256 in hexadecimal"),
        ));
    }
    let mut sink = Sink::open(to)?;
    let received = download(client, sha256, zip, &mut sink).await;
    match received {
        Ok(Downloaded {
            size_bytes,
            is_sparse,
        }) => {
            if sink.finish(sha256)? {
                let mut note = String::new();
                if zip {
                    note += &format!(" The archive's password is `{PASSWORD}`.");
                }
                if is_sparse {
                    note += " It is a sparse file in a tar archive: `tar -xf` restores it.";
                }
                let text = format!(
                    "Wrote {} to {}, hash verified.{note}\n",
                    size(size_bytes),
                    to.display()
                );
                out.one(&text, &Written::new(sha256, size_bytes, to))?;
            }
            Ok(exit_codes::OK)
        }
        Err(error) => {
            sink.abandon();
            Err(error)
        }
    }
}

struct Downloaded {
    size_bytes: u64,
    is_sparse: bool,
}

/// Enough of a tar archive to hold an entry with a long name, and the header behind it.
const TAR_START_BYTES: usize = 3 * TAR_BLOCK_BYTES;
const TAR_BLOCK_BYTES: usize = 512;

/// Whether the data begins with a sparse file in GNU's tar format, as agents send such files.
fn is_sparse_archive(start: &[u8]) -> bool {
    let entry_type = |block: usize| {
        let header = start.get(block * TAR_BLOCK_BYTES..)?;
        (header.get(257..265)? == b"ustar  \0").then(|| header[156])
    };
    matches!(
        (entry_type(0), entry_type(2)),
        (Some(b'S'), _) | (Some(b'L'), Some(b'S'))
    )
}

async fn download(
    client: &mut Client,
    sha256: &str,
    into_archive: bool,
    sink: &mut Sink,
) -> Result<Downloaded> {
    let mut first_bytes = Vec::new();
    // The archive begins with the first data, so that a refusal writes nothing.
    let mut archive = into_archive.then(|| Zip::begin(sha256)).transpose()?;
    let write = |data: &[u8]| {
        sink.hash.update(data);
        first_bytes.extend(data.iter().take(TAR_START_BYTES - first_bytes.len()));
        match &mut archive {
            Some(zip) => sink.write(&zip.add(data)?),
            None => sink.write(data),
        }
    };
    let size_bytes = client.download(sha256, into_archive, write).await?;
    if let Some(zip) = archive {
        sink.write(&zip.end()?)?;
    }
    Ok(Downloaded {
        size_bytes,
        is_sparse: is_sparse_archive(&first_bytes),
    })
}

/// Writes evidence to a new file, and verifies its hash.
pub(super) async fn save(client: &mut Client, sha256: &str, to: &Path) -> Result<()> {
    let mut sink = Sink::open(to)?;
    match download(client, sha256, false, &mut sink).await {
        Ok(_) => sink.finish(sha256).map(drop),
        Err(error) => {
            sink.abandon();
            Err(error)
        }
    }
}

/// The destination of a download: standard output, or a temporary file until the hash is verified.
struct Sink {
    file: Option<(fs::File, PathBuf, PathBuf)>,
    hash: Sha256,
}

impl Sink {
    fn open(to: &Path) -> Result<Sink> {
        if to == Path::new("-") {
            return Ok(Sink {
                file: None,
                hash: Sha256::new(),
            });
        }
        if to.exists() {
            return Err(CliError::new(
                exit_codes::REFUSED,
                format!("{} exists; nothing is overwritten", to.display()),
            ));
        }
        let mut name = to.file_name().unwrap_or_default().to_owned();
        name.push(".part");
        let part = to.with_file_name(name);
        // Evidence can be malware, so the file is not executable and only its owner can read it.
        let file = os::private_options()
            .write(true)
            .create(true)
            .truncate(true)
            .open(&part)
            .map_err(|error| CliError::file("create", &part, &error))?;
        Ok(Sink {
            file: Some((file, part, to.to_owned())),
            hash: Sha256::new(),
        })
    }

    fn write(&mut self, data: &[u8]) -> Result<()> {
        match &mut self.file {
            Some((file, part, _)) => file
                .write_all(data)
                .map_err(|error| CliError::file("write", part, &error)),
            None => io::stdout()
                .write_all(data)
                .map_err(|error| CliError::file("write to", Path::new("standard output"), &error)),
        }
    }

    /// Verifies the hash and moves the file to its final name. Returns whether a file was written.
    fn finish(mut self, sha256: &str) -> Result<bool> {
        let found = hex::encode(std::mem::take(&mut self.hash).finalize());
        if !found.eq_ignore_ascii_case(sha256) {
            self.abandon();
            return Err(CliError::new(
                exit_codes::FAILED,
                format!("the downloaded data has the hash {found}, not {sha256}; nothing was saved"),
            )
            .with_hint("`cordon evidence verify` says which copy is damaged"));
        }
        let Some((file, part, to)) = &self.file else {
            return Ok(false);
        };
        file.sync_all()
            .map_err(|error| CliError::file("write", part, &error))?;
        fs::rename(part, to).map_err(|error| CliError::file("create", to, &error))?;
        Ok(true)
    }

    fn abandon(&self) {
        if let Some((_, part, _)) = &self.file {
            // The error that led here is the one to report.
            let _ = fs::remove_file(part);
        }
    }
}
