//! Where a table puts its rows and its gaps.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use catalogue::table::Row;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::Query;
use crate::path::bytes_of;
use crate::{ActionError, MissingTargets, Refusal};

/// The most gaps that are remembered. An output names fewer, and says that there are more.
const GAPS_MAX: usize = 10_000;

/// Why a table ends early.
#[derive(Debug)]
pub enum Stop {
    /// No more rows are taken.
    Full,
    /// The task fails.
    Failed(ActionError),
}

impl From<ActionError> for Stop {
    fn from(error: ActionError) -> Self {
        Stop::Failed(error)
    }
}

/// Something that could not be read or parsed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Gap {
    /// A file, or the name of another source.
    pub path: PathBuf,
    /// `denied`, `malformed`, `too_large`, ...
    pub code: Refusal,
}

/// What a table lacks.
#[derive(Debug, Default)]
pub struct Gaps {
    /// Each gap once.
    pub all: BTreeSet<Gap>,
    /// Those of them that the query named.
    pub missing: MissingTargets,
    /// Links that `files` did not follow. They are no gaps, because the query did not name them.
    pub unfollowed_links: Vec<String>,
}

/// The rows of a table, while it is read.
pub struct Rows<'a, R> {
    equals: &'a BTreeMap<String, Vec<Value>>,
    cancel: &'a CancellationToken,
    take: &'a mut dyn FnMut(R) -> bool,
    gaps: Gaps,
}

impl Gaps {
    /// Notes something that could not be read or parsed.
    pub fn add(&mut self, path: impl AsRef<Path>, code: Refusal) {
        if self.all.len() < GAPS_MAX {
            let path = path.as_ref().to_owned();
            self.all.insert(Gap { path, code });
        }
    }

    /// Notes a gap that the query named. The task then fails, unless it has `missing: allow`.
    pub fn add_missing(&mut self, path: impl AsRef<Path>, code: Refusal) {
        self.missing.add_path(&bytes_of(path.as_ref()), code);
        self.add(path, code);
    }
}

impl<'a, R: Row> Rows<'a, R> {
    pub(crate) fn new(query: &'a Query<'_>, take: &'a mut dyn FnMut(R) -> bool) -> Self {
        Rows {
            equals: &query.equals,
            cancel: &query.cancel,
            take,
            gaps: Gaps::default(),
        }
    }

    /// Adds a row, if the query wants it. A cell that is too long is cut, and its column becomes a gap.
    ///
    /// # Errors
    /// The table must end.
    pub fn push(&mut self, row: R) -> Result<(), Stop> {
        if self.cancel.is_cancelled() {
            return Err(ActionError::cancelled().into());
        }
        let mut wanted = self.equals.iter();
        if !wanted.all(|(column, values)| values.iter().any(|value| row.has(column, value))) {
            return Ok(());
        }
        self.push_unfiltered(row)
    }

    /// As [`Rows::push`], whatever the query's `equals` says.
    ///
    /// # Errors
    /// The table must end.
    pub fn push_unfiltered(&mut self, mut row: R) -> Result<(), Stop> {
        row.shorten(&mut |column| self.gaps.add(format!("column {column}"), "too_long"));
        if (self.take)(row) { Ok(()) } else { Err(Stop::Full) }
    }

    /// See [`Gaps::add`].
    pub fn gap(&mut self, path: impl AsRef<Path>, code: Refusal) {
        self.gaps.add(path, code);
    }

    /// See [`Gaps::add_missing`].
    pub fn missing(&mut self, path: impl AsRef<Path>, code: Refusal) {
        self.gaps.add_missing(path, code);
    }

    /// The gaps, for code that serves several tables.
    pub fn gaps(&mut self) -> &mut Gaps {
        &mut self.gaps
    }

    pub(crate) fn into_gaps(self) -> Gaps {
        self.gaps
    }
}

#[cfg(test)]
mod tests {
    use catalogue::table::processes::Process;
    use catalogue::table::{LIST_LENGTH_MAX, TEXT_BYTES_MAX};

    use super::*;
    use crate::confined::Fence;

    #[test]
    fn rows_are_filtered_and_a_cut_cell_is_a_gap() {
        fn read(_: &Query<'_>, rows: &mut Rows<'_, Process>) -> Result<(), Stop> {
            (1..=3).try_for_each(|pid| {
                rows.push(Process {
                    pid,
                    cmdline: format!("x{}", "é".repeat(TEXT_BYTES_MAX)),
                    ancestors: vec![pid.to_string(); LIST_LENGTH_MAX + 1],
                    ..Process::default()
                })
            })
        }
        let mut query = Query::new(Fence::new(&[]));
        query.equals.insert("pid".into(), vec![1.into(), 2.into()]);
        query
            .equals
            .insert("ancestors".into(), vec!["2".into(), "3".into()]);
        let (rows, gaps) = crate::table::collect(read, &query).expect("reads");
        let seen = Vec::from_iter(
            rows.iter()
                .map(|row| (row.pid, row.cmdline.len(), row.ancestors.len())),
        );
        assert_eq!(seen, [(2, TEXT_BYTES_MAX - 1, LIST_LENGTH_MAX)]);
        let gaps = Vec::from_iter(
            gaps.all
                .iter()
                .map(|gap| format!("{} {}", gap.path.display(), gap.code)),
        );
        assert_eq!(gaps, ["column ancestors too_long", "column cmdline too_long"]);
    }
}
