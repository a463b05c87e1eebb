//! `audit verify`. The chain shows a changed record. Only a head that was seen before shows a chain that was made anew.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;

use engine::{Timestamp, id::Digest, state::AuditRecord};
use serde::Serialize;
use uuid::Uuid;

use super::export::Line;
use super::heads::{self, Head};
use crate::{
    args::Global,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean},
};

/// No record is larger than the answer that brought it, and JSON may spend six bytes on one.
const LINE_BYTES_MAX: u64 = 6 * proto::limits::ANSWER_BYTES_MAX as u64;
/// The most problems that are listed.
const PROBLEMS_MAX: usize = 20;

#[derive(Debug, Default, Serialize)]
struct Verdict {
    file: String,
    cluster_id: String,
    records: u64,
    first_sequence: u64,
    last_sequence: u64,
    head_hash: String,
    heads_known: usize,
    heads_matched: usize,
    /// Signs of a change.
    problems: Vec<String>,
    /// What this export cannot show.
    gaps: Vec<String>,
}

/// Checks the records of an export, one by one.
#[derive(Default)]
struct Check {
    heads: BTreeSet<Head>,
    previous: Option<Head>,
    /// The newest record that equals a known head.
    confirmed: u64,
    verdict: Verdict,
}

pub fn run(out: Output, global: &Global, file: &Path) -> Result<u8> {
    let unreadable = |error| CliError::file("read", file, &error);
    let mut input = BufReader::new(File::open(file).map_err(unreadable)?);
    let (mut cluster, mut check, mut bytes) = (None, Check::default(), Vec::new());
    for number in 1u64.. {
        bytes.clear();
        let read = input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes);
        if read.map_err(unreadable)? == 0 {
            break;
        }
        if bytes.trim_ascii().is_empty() {
            continue;
        }
        let invalid = |why: String| {
            CliError::invalid(format!(
                "line {number} of {} is not a record of the audit: {why}",
                file.display()
            ))
            .with_hint("give the unchanged file of `cordon audit export`")
        };
        let (of, record) = parse(&bytes).map_err(invalid)?;
        if cluster.is_none() {
            check.heads.extend(heads::read(&heads::file_of(global, of)?)?);
        }
        if *cluster.get_or_insert(of) != of {
            return Err(invalid("it names another cluster than the first line".to_owned()));
        }
        check.take(&record);
    }
    let cluster = cluster.ok_or_else(|| CliError::invalid(format!("{} has no records", file.display())))?;
    let verdict = Verdict {
        file: file.display().to_string(),
        cluster_id: cluster.to_string(),
        ..check.finish()
    };
    let (conclusion, exit_code) = match (verdict.problems.is_empty(), verdict.gaps.is_empty()) {
        (false, _) => (
            "The export, or the audit itself, WAS CHANGED.",
            exit_codes::FAILED,
        ),
        (true, false) => (
            "The chain is unbroken, but the check is INCOMPLETE.",
            exit_codes::INCOMPLETE,
        ),
        (true, true) => (
            "The chain is unbroken from record 1 to the newest head that was seen.",
            exit_codes::OK,
        ),
    };
    let mut text = out.fields(&[
        ("file", verdict.file.clone()),
        ("cluster", verdict.cluster_id.clone()),
        (
            "records",
            format!("{} to {}", verdict.first_sequence, verdict.last_sequence),
        ),
        ("last hash", verdict.head_hash.clone()),
        (
            "heads",
            format!("{} of {} match", verdict.heads_matched, verdict.heads_known),
        ),
    ]);
    for sentence in verdict.problems.iter().chain(&verdict.gaps) {
        text += &format!("- {}\n", clean(sentence));
    }
    out.one(&format!("{text}{conclusion}\n"), &verdict)?;
    Ok(exit_code)
}

fn parse(bytes: &[u8]) -> std::result::Result<(Uuid, AuditRecord), String> {
    let line: Line = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
    let cluster = line
        .cluster_id
        .parse()
        .map_err(|_| "`cluster_id` is not a UUID")?;
    let record = AuditRecord {
        hash: line.hash.parse().map_err(|_| "`hash` is not a SHA-256")?,
        sequence: line.sequence,
        index: line.index,
        at: Timestamp(line.at_ms),
        actor: line.actor,
        verb: line.verb,
        subject: line.subject,
        detail: line.detail_json,
    };
    match record.sequence {
        0 => Err("`sequence` counts from 1".to_owned()),
        _ => Ok((cluster, record)),
    }
}

impl Check {
    fn take(&mut self, record: &AuditRecord) {
        let sequence = record.sequence;
        if self.previous.is_none() {
            self.verdict.first_sequence = sequence;
        }
        let origin = (sequence == 1).then_some((0, Digest::default()));
        match self.previous.or(origin) {
            None => {}
            Some((before, _)) if before >= sequence => {
                self.note(format!("record {sequence} comes after record {before}"));
            }
            Some((before, _)) if before + 1 < sequence => {
                self.note(format!("records {} to {} are missing", before + 1, sequence - 1));
            }
            Some((_, hash)) if record.chain_hash(&hash) != record.hash => {
                self.note(format!(
                    "record {sequence} does not have the hash that its content and the chain give"
                ));
            }
            Some(_) => {}
        }
        let seen = self
            .heads
            .range((sequence, Digest([0; 32]))..=(sequence, Digest([u8::MAX; 32])));
        for (_, hash) in Vec::from_iter(seen.copied()) {
            if hash == record.hash {
                self.verdict.heads_matched += 1;
                self.confirmed = sequence;
            } else {
                self.note(format!(
                    "record {sequence} had the hash {hash} when this command saw it, and has another now"
                ));
            }
        }
        self.previous = Some((sequence, record.hash));
        self.verdict.records += 1;
    }

    fn note(&mut self, problem: String) {
        if self.verdict.problems.len() < PROBLEMS_MAX {
            self.verdict.problems.push(problem);
        }
    }

    fn finish(self) -> Verdict {
        let (first, (last, hash)) = (self.verdict.first_sequence, self.previous.unwrap_or_default());
        let mut gaps = Vec::new();
        if first > 1 {
            gaps.push(format!(
                "the export begins with record {first}, not 1: the older records were dropped or cut off. Record \
                 {first} is only an anchor, and its content cannot be checked"
            ));
        }
        let newest = self.heads.last().map(|(sequence, _)| *sequence);
        if let Some(newest) = newest.filter(|newest| *newest > last) {
            gaps.push(format!(
                "the export ends with record {last}, and this command has seen record {newest}: it is older, or its end \
                 was cut off"
            ));
        }
        if self.heads.is_empty() {
            gaps.push(
                "no head of this cluster is known here, so a chain that was made anew would pass too"
                    .to_owned(),
            );
        } else if self.confirmed < last {
            gaps.push(format!(
                "no known head confirms records {} to {last}, so they could have been made anew",
                first.max(self.confirmed + 1)
            ));
        }
        Verdict {
            last_sequence: last,
            head_hash: hash.to_string(),
            heads_known: self.heads.len(),
            gaps,
            ..self.verdict
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chain(actors: [&str; 5]) -> Vec<AuditRecord> {
        let mut head = Digest::default();
        let link = |(actor, sequence): (&str, u64)| {
            let mut record = AuditRecord {
                sequence,
                index: sequence,
                at: Timestamp(sequence),
                actor: actor.to_owned(),
                verb: "run.start".to_owned(),
                subject: String::new(),
                detail: "{}".to_owned(),
                hash: head,
            };
            head = record.chain_hash(&head);
            record.hash = head;
            record
        };
        actors.into_iter().zip(1..).map(link).collect()
    }

    /// Checks that the problems and then the gaps begin with these words. The heads are those of the honest chain.
    #[track_caller]
    fn check(records: &[AuditRecord], seen: &[usize], problems: &[&str], gaps: &[&str]) {
        let (honest, mut check) = (chain(["ann"; 5]), Check::default());
        check.heads.extend(
            seen.iter()
                .map(|at| (honest[at - 1].sequence, honest[at - 1].hash)),
        );
        records.iter().for_each(|record| check.take(record));
        let verdict = check.finish();
        for (found, expected) in [(&verdict.problems, problems), (&verdict.gaps, gaps)] {
            let fits = found
                .iter()
                .zip(expected)
                .all(|(found, start)| found.starts_with(start));
            assert!(fits && found.len() == expected.len(), "{verdict:?}");
        }
    }

    #[test]
    fn verify_finds_changed_missing_and_repeated_records() {
        let honest = chain(["ann"; 5]);
        check(&honest, &[2, 5], &[], &[]);
        for at in 0..5 {
            let mut changed = honest.clone();
            changed[at].actor = "ben".to_owned();
            check(
                &changed,
                &[5],
                &[&format!("record {} does not have", at + 1)],
                &[],
            );
        }
        check(
            &[&honest[..1], &honest[3..]].concat(),
            &[5],
            &["records 2 to 3 are missing"],
            &[],
        );
        check(
            &[&honest[..3], &honest[2..]].concat(),
            &[5],
            &["record 3 comes after record 3"],
            &[],
        );
    }

    #[test]
    fn verify_finds_a_new_chain_only_by_a_later_head() {
        let forged = chain(["ann", "ann", "ben", "ann", "ann"]);
        let unconfirmed = ["no known head confirms records 3 to 5"];
        check(&forged, &[2, 4], &["record 4 had the hash"], &unconfirmed);
        check(&forged, &[2], &[], &unconfirmed);
        check(&forged, &[], &[], &["no head of this cluster"]);
    }

    #[test]
    fn verify_says_which_end_is_missing() {
        let honest = chain(["ann"; 5]);
        check(&honest[2..], &[1, 5], &[], &["the export begins with record 3"]);
        check(&honest[..3], &[3, 5], &[], &["the export ends with record 3"]);
    }
}
