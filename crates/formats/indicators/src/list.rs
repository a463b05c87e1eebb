//! The indicators of one or more files, with a report about each file.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use crate::collector::Collector;
use crate::{INDICATORS_MAX, Kind, SET_BYTES_MAX, UNPACKED_BYTES_MAX, read, set};

/// Splits a container that this crate does not know, such as a mail, into named parts. Another file has no parts.
pub type Unpack = fn(&[u8]) -> Result<Vec<(String, Vec<u8>)>, String>;

/// Distinct indicators by kind.
#[derive(Debug, Default)]
pub struct List {
    pub(crate) values: [BTreeSet<String>; Kind::ALL.len()],
    /// Unread values, in canonical form if they have one. A later file may still add them to the list.
    pub(crate) unread: BTreeSet<String>,
    /// Further unread values, which only a host with Windows can have.
    pub(crate) unread_on_windows: BTreeSet<String>,
    /// STIX indicators that are not valid at this time are left out. A hunt looks into the past, and has none.
    pub(crate) valid_at: Option<Timestamp>,
}

/// The result of reading one file.
#[derive(Debug, Default)]
pub struct Report {
    /// `text`, `table`, `json`, `xml`, `stix` or `misp`; `parts` for a mail, an archive or a document.
    pub format: &'static str,
    /// The number of new indicators of each kind.
    pub counts: BTreeMap<Kind, usize>,
    /// Entries that this or an earlier file had already.
    pub duplicates: usize,
    pub refanged: usize,
    /// No attribute of a MISP event has `to_ids` on, so those without the flag were taken.
    pub ignores_to_ids: bool,
    /// Lines that are comments.
    pub comments: usize,
    /// The first entries that are harmless text, or were left out on purpose.
    pub left_out: Vec<LeftOut>,
    pub left_out_total: usize,
    /// The first values that look like indicators and were not taken.
    pub unread: Vec<LeftOut>,
    pub unread_total: usize,
    /// The first values that count for [`List::unread_on_windows`].
    pub unread_on_windows: Vec<LeftOut>,
    pub unread_on_windows_total: usize,
    /// Columns and JSON fields that were not read.
    pub ignored_columns: BTreeSet<String>,
    /// Interpretations that the reader should know of, and how often each was made.
    pub notes: BTreeMap<&'static str, usize>,
    /// Addresses and networks that include [private ones](crate::is_private), and the first of them.
    pub private: usize,
    pub first_private: Option<String>,
    /// When the next indicator expires or becomes valid, in a list from [`List::valid_at`].
    pub expires_at: Option<Timestamp>,
}

/// An entry that did not become an indicator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOut {
    /// `line 7`, or in JSON a path such as `.objects[3]`. The name of a sheet or attachment comes first.
    pub place: String,
    pub text: String,
    pub reason: String,
}

/// Why a file cannot be used at all.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("it is {0}: {1}")]
    Format(&'static str, &'static str),
    #[error("it cannot be unpacked: {0}")]
    Unpack(String),
    #[error("it unpacks to more than {UNPACKED_BYTES_MAX} bytes: split the list")]
    UnpacksTooLarge,
    #[error("its JSON is not valid: {0}")]
    Json(String),
    #[error("its XML is not valid in line {0}: {1}; export it again")]
    Xml(usize, String),
    #[error("it is a damaged {0} ({1}): get the file again, or save its content as CSV")]
    Damaged(&'static str, String),
    #[error("it has no column `{name}`; its columns are: {known}")]
    NoColumn { name: String, known: String },
    #[error("the list has {0} indicators; the limit is {INDICATORS_MAX}: split the list")]
    TooMany(usize),
    #[error("the indicators take {0} bytes; the limit is {SET_BYTES_MAX}: split the list")]
    TooLarge(usize),
}

impl List {
    /// An empty list that takes only STIX indicators which are still valid at this time.
    pub fn valid_at(now: Timestamp) -> List {
        List {
            valid_at: Some(now),
            ..List::default()
        }
    }

    /// Adds the indicators of a file, whose format is recognised by its content. `columns` are the names or numbers of
    /// the columns to read; without any, they are found by their headers and values.
    ///
    /// # Errors
    /// The file is in no known format, lacks a named column, or makes the list too long.
    pub fn read(&mut self, content: &[u8], columns: &[String]) -> Result<Report, ReadError> {
        self.read_with(content, columns, |_| Ok(Vec::new()))
    }

    /// Like [`List::read`], with one more kind of container.
    ///
    /// # Errors
    /// As for [`List::read`].
    pub fn read_with(
        &mut self,
        content: &[u8],
        columns: &[String],
        unpack: Unpack,
    ) -> Result<Report, ReadError> {
        let mut collector = Collector::new(self, columns.is_empty());
        read::parts::read(content, columns, unpack, &mut collector)?;
        // Many published MISP events do not use the flag at all.
        let ignores_to_ids = collector.has_unflagged && collector.is_empty();
        if ignores_to_ids {
            collector = Collector::new(self, false);
            collector.note("no indicator has `to_ids` on, so the flag is ignored");
            read::parts::read(content, columns, unpack, &mut collector)?;
        }
        let report = Report {
            ignores_to_ids,
            ..collector.finish()
        };
        match self.len() {
            count if count > INDICATORS_MAX => Err(ReadError::TooMany(count)),
            _ => Ok(report),
        }
    }

    /// The indicators of a kind.
    pub fn of(&self, kind: Kind) -> &BTreeSet<String> {
        &self.values[kind as usize]
    }

    /// The number of values in all files that look like indicators, and were neither taken nor left out on purpose.
    pub fn unread(&self) -> usize {
        self.unread.iter().filter(|value| !self.covers(value)).count()
    }

    /// The number of further values that are unread if a host has Windows: its paths, keys of its registry, and mutexes.
    pub fn unread_on_windows(&self) -> usize {
        self.unread_on_windows
            .iter()
            .filter(|value| !self.covers(value))
            .count()
    }

    /// Whether the list has this canonical value, or the host of this URL.
    pub(crate) fn covers(&self, value: &str) -> bool {
        let host = read::suspects::host_of(value);
        self.values
            .iter()
            .any(|values| values.contains(value) || values.contains(host))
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
