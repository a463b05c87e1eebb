//! The heads of the audit that this command has seen: one file for each cluster, beside the configuration.
//!
//! A line is `SEQUENCE HASH`. Old heads stay, because they show a rewrite that a newer head already includes.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use engine::id::Digest;
use proto::v1::AuditHead;
use uuid::Uuid;

use crate::{
    args::Global,
    commands::warn,
    error::{CliError, Result},
};

/// Beyond this number, every second head of a cluster is dropped.
const HEADS_MAX: usize = 10_000;

/// The sequence number and the hash of a record.
pub type Head = (u64, Digest);

/// Remembers the head of an answer, if it has one. A failure is a warning, because the command itself has worked.
pub fn remember(global: &Global, head: Option<&AuditHead>) {
    let Some(head) = head else {
        return;
    };
    let remembered = match (head.cluster_id.parse(), head.hash.parse()) {
        (Ok(cluster), Ok(hash)) => {
            file_of(global, cluster).and_then(|file| add(&file, (head.sequence, hash)))
        }
        _ => Err(CliError::invalid("the coordinator sent one that is not valid")),
    };
    if let Err(error) = remembered {
        warn(&[format!("the head of the audit is not remembered: {}", error.what)]);
    }
}

/// The file with the heads of a cluster.
pub fn file_of(global: &Global, cluster: Uuid) -> Result<PathBuf> {
    let folder = client::context::beside(global.config.as_deref(), "audit-heads")?;
    Ok(folder.join(cluster.to_string()))
}

/// The heads in a file, in the order in which they were seen. A missing file has none.
pub fn read(file: &Path) -> Result<Vec<Head>> {
    let text = match fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        read => read.map_err(|error| CliError::file("read", file, &error))?,
    };
    let parse = |line: &str| {
        let (sequence, hash) = line.trim().split_once(' ')?;
        Some((sequence.parse().ok()?, hash.parse().ok()?))
    };
    let lines = text
        .lines()
        .zip(1u64..)
        .filter(|(line, _)| !line.trim().is_empty());
    let invalid = |number| {
        format!(
            "line {number} of {} is not `SEQUENCE HASH`: remove that line",
            file.display()
        )
    };
    lines
        .map(|(line, number)| parse(line).ok_or_else(|| CliError::invalid(invalid(number))))
        .collect()
}

fn add(file: &Path, head: Head) -> Result<()> {
    let known = read(file)?;
    if known.contains(&head) {
        return Ok(());
    }
    let line = |(sequence, hash): &Head| format!("{sequence} {hash}\n");
    let write = || {
        fs::create_dir_all(file.with_file_name(""))?;
        if known.len() >= HEADS_MAX {
            let half = String::from_iter(known.iter().step_by(2).map(line));
            certs::files::replace(file, half.as_bytes(), certs::files::SECRET_MODE)
                .map_err(io::Error::other)?;
        }
        // One write that appends, so that commands which run at once lose no line.
        let mut output = OpenOptions::new().create(true).append(true).open(file)?;
        output.write_all(line(&head).as_bytes())
    };
    write().map_err(|error| CliError::file("write", file, &error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heads_are_thinned_out_and_keep_the_oldest_and_the_newest() {
        let folder = tempfile::tempdir().unwrap();
        let (file, hash) = (folder.path().join("heads"), Digest([7; 32]));
        let full = String::from_iter((1..=HEADS_MAX).map(|sequence| format!("{sequence} {hash}\n")));
        fs::write(&file, full).unwrap();
        for _ in 0..2 {
            add(&file, (20_000, hash)).unwrap();
        }
        let heads = read(&file).unwrap();
        assert_eq!(
            (heads.len(), heads[0].0, heads[HEADS_MAX / 2].0),
            (HEADS_MAX / 2 + 1, 1, 20_000)
        );
    }
}
