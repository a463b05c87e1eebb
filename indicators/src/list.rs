//! The indicators of one or more files, with a report about each file.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use crate::read::classify::{Candidate, Hint, classify};
use crate::{INDICATORS_MAX, Kind, SET_BYTES_MAX, read, set};

/// A report names this many entries that were left out, and counts the others.
const LEFT_OUT_MAX: usize = 1000;
const QUOTED_CHARS_MAX: usize = 100;

/// Distinct indicators by kind.
#[derive(Debug, Default)]
pub struct List {
    values: [BTreeSet<String>; Kind::ALL.len()],
}

/// The result of reading one file.
#[derive(Debug, Default)]
pub struct Report {
    /// `text`, `table`, `json`, `stix` or `misp`.
    pub format: &'static str,
    /// The number of new indicators of each kind.
    pub counts: BTreeMap<Kind, usize>,
    /// Entries that this or an earlier file had already.
    pub duplicates: usize,
    pub refanged: usize,
    /// Lines that are comments.
    pub comments: usize,
    /// The first entries that were left out.
    pub left_out: Vec<LeftOut>,
    pub left_out_total: usize,
    /// Columns and JSON fields that were not read.
    pub ignored_columns: BTreeSet<String>,
    /// Interpretations that the reader should know of, and how often each was made.
    pub notes: BTreeMap<&'static str, usize>,
}

/// An entry that did not become an indicator.
#[derive(Debug)]
pub struct LeftOut {
    /// `line 7`, or in JSON a path such as `.objects[3]`.
    pub place: String,
    pub text: String,
    pub reason: String,
}

/// Why a file cannot be used at all.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("it is {0}, not a list in text, CSV or JSON: {1}")]
    Format(&'static str, &'static str),
    #[error("its JSON is not valid: {0}")]
    Json(String),
    #[error("it has no column `{name}`; its columns are: {known}")]
    NoColumn { name: String, known: String },
    #[error("a set takes at most {INDICATORS_MAX} indicators, and there are {0}: split the list")]
    TooMany(usize),
    #[error("a set takes at most {SET_BYTES_MAX} bytes, and this one has {0}: split the list")]
    TooLarge(usize),
}

impl List {
    /// Adds the indicators of a file, whose format is recognised by its content. `columns` are the names or numbers of
    /// the columns to read; without any, they are found by their headers and values.
    ///
    /// # Errors
    /// The file is in no known format, lacks a named column, or makes the list too long.
    pub fn read(&mut self, content: &[u8], columns: &[String]) -> Result<Report, ReadError> {
        let mut collector = Collector {
            list: self,
            report: Report::default(),
            obeys_to_ids: columns.is_empty(),
            has_unflagged: false,
        };
        read::read(content, columns, &mut collector)?;
        // Many published MISP events do not use the flag at all.
        if collector.has_unflagged && collector.report.counts.is_empty() && collector.report.duplicates == 0 {
            (collector.report, collector.obeys_to_ids) = (Report::default(), false);
            collector.note("no indicator has `to_ids` on, so the flag is ignored");
            read::read(content, columns, &mut collector)?;
        }
        let report = collector.report;
        match self.len() {
            count if count > INDICATORS_MAX => Err(ReadError::TooMany(count)),
            _ => Ok(report),
        }
    }

    /// The indicators of a kind.
    pub fn of(&self, kind: Kind) -> &BTreeSet<String> {
        &self.values[kind as usize]
    }

    /// The number of indicators.
    pub fn len(&self) -> usize {
        self.values.iter().map(BTreeSet::len).sum()
    }

    /// Whether there is no indicator.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes that [`crate::Set::decode`] reads.
    ///
    /// # Errors
    /// The set is larger than [`SET_BYTES_MAX`].
    pub fn encode(&self) -> Result<Vec<u8>, ReadError> {
        match set::encode(self) {
            bytes if bytes.len() > SET_BYTES_MAX => Err(ReadError::TooLarge(bytes.len())),
            bytes => Ok(bytes),
        }
    }
}

/// Receives the entries of one file from the reader of its format.
pub(crate) struct Collector<'a> {
    list: &'a mut List,
    pub(crate) report: Report,
    /// Values without MISP's flag `to_ids` are left out.
    pub(crate) obeys_to_ids: bool,
    has_unflagged: bool,
}

impl Collector<'_> {
    /// Takes a field that is meant to hold one or more indicators.
    pub(crate) fn take(&mut self, place: &dyn Display, text: &str, hint: Hint) {
        let reason = match classify(text, hint) {
            Ok(candidate) => return self.add(candidate),
            Err(reason) => reason,
        };
        let parts: Vec<_> = read::lines::words(text)
            .map(|word| (word, classify(word, hint)))
            .collect();
        if hint == Hint::File || parts.iter().all(|(_, part)| part.is_err()) {
            return self.leave_out(place, text, reason);
        }
        let mut is_sentence = false;
        for (word, part) in parts {
            is_sentence |= part.is_err();
            match part {
                Ok(candidate) if !is_sentence || candidate.is_unmistakable() => self.add(candidate),
                Ok(_) => self.leave_out(place, word, read::lines::MAYBE_REFERENCE),
                Err(reason) => self.leave_out(place, word, reason),
            }
        }
    }

    pub(crate) fn add(&mut self, candidate: Candidate) {
        self.report.refanged += usize::from(candidate.was_defanged);
        if let Some(note) = candidate.note {
            self.note(note);
        }
        if let Some(name) = candidate.also_filename {
            self.insert(Kind::Filename, name);
        }
        if !self.insert(candidate.kind, candidate.value) {
            self.report.duplicates += 1;
        }
    }

    pub(crate) fn note(&mut self, note: &'static str) {
        *self.report.notes.entry(note).or_default() += 1;
    }

    pub(crate) fn leave_out(&mut self, place: &dyn Display, text: &str, reason: impl Display) {
        self.report.left_out_total += 1;
        if self.report.left_out.len() < LEFT_OUT_MAX {
            self.report.left_out.push(LeftOut {
                place: place.to_string(),
                text: text.trim().chars().take(QUOTED_CHARS_MAX).collect(),
                reason: reason.to_string(),
            });
        }
    }

    pub(crate) fn leave_out_unflagged(&mut self, place: &dyn Display, text: &str) {
        self.has_unflagged = true;
        self.leave_out(
            place,
            text,
            "`to_ids` is off; name the column `value` to take it anyway",
        );
    }

    pub(crate) fn ignore_column(&mut self, name: &str) {
        let ignored = &mut self.report.ignored_columns;
        if ignored.len() < LEFT_OUT_MAX && !ignored.contains(name) {
            ignored.insert(name.to_owned());
        }
    }

    fn insert(&mut self, kind: Kind, value: String) -> bool {
        let is_new = self.list.values[kind as usize].insert(value);
        if is_new {
            *self.report.counts.entry(kind).or_default() += 1;
        }
        is_new
    }
}
