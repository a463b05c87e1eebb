//! Goes through packed lists, and judges each distinct line once.

use pack::{Invalid, List, Pack};

use crate::{Row, columns::AGENT, output};

/// A row that is not parsed yet.
#[derive(Clone, Copy)]
pub(crate) struct PackedRow<'a> {
    pub host: &'a str,
    /// The index of its line in the pack.
    pub index: usize,
    pub line: &'a [u8],
    /// Empty also if the numbers were not fetched.
    pub numbers: &'a [i64],
}

/// Applies a function that reads only some columns of a row.
pub(super) struct Scanner<'a, T, F> {
    pack: &'a Pack,
    columns: &'a [String],
    judge: F,
    lines: Vec<Option<Line<T>>>,
}

struct Line<T> {
    holes: usize,
    /// None: it depends on the host, or on the host's numbers.
    verdict: Option<T>,
}

impl PackedRow<'_> {
    pub fn parse(&self) -> Result<Row, Invalid> {
        self.parse_with(self.numbers.iter().copied())
    }

    /// The row with this number in every hole.
    pub fn sample(&self, number: i64) -> Result<Row, Invalid> {
        self.parse_with(std::iter::repeat(number))
    }

    fn parse_with(&self, numbers: impl Iterator<Item = i64>) -> Result<Row, Invalid> {
        let mut text = Vec::new();
        pack::fill(self.line, numbers, &mut text)?;
        let entry = serde_json::from_slice(&text).map_err(|_| Invalid("a row is not JSON"))?;
        Ok(output::row(self.host, entry))
    }
}

impl<'a, T, F: FnMut(&Row) -> T> Scanner<'a, T, F> {
    pub fn new(pack: &'a Pack, columns: &'a [String], judge: F) -> Self {
        Scanner {
            pack,
            columns,
            judge,
            lines: pack.lines.iter().map(|_| None).collect(),
        }
    }

    /// Passes each row of a list to `visit`, with its verdict. It stops at an invalid row.
    pub fn scan(
        &mut self,
        host: &str,
        list: &List,
        mut visit: impl FnMut(PackedRow<'_>, &T),
    ) -> Result<(), Invalid> {
        let numbers = pack::decode_numbers(&list.numbers)?;
        let mut rest = &numbers[..];
        for index in list.indexes() {
            let mut row = PackedRow {
                host,
                index,
                line: self.pack.line(index)?,
                numbers: &[],
            };
            let line = match &mut self.lines[index] {
                Some(line) => line,
                unseen => {
                    let sample = row.sample(1)?;
                    let verdict = is_fixed(row, &sample, self.columns)?.then(|| (self.judge)(&sample));
                    unseen.insert(Line {
                        holes: pack::count_holes(row.line),
                        verdict,
                    })
                }
            };
            (row.numbers, rest) = rest.split_at_checked(line.holes).unwrap_or_default();
            match &line.verdict {
                Some(verdict) => visit(row, verdict),
                None => visit(row, &(self.judge)(&row.parse()?)),
            }
        }
        Ok(())
    }
}

/// Whether these columns are the same in all rows with this line. `sample` has 1 in each hole.
pub(super) fn is_fixed(row: PackedRow<'_>, sample: &Row, columns: &[String]) -> Result<bool, Invalid> {
    if columns.iter().any(|name| name == AGENT) {
        return Ok(false);
    }
    if columns
        .iter()
        .all(|name| sample.get(name).is_none_or(|cell| cell.is_string()))
    {
        return Ok(true);
    }
    let other = row.sample(2)?;
    Ok(columns.iter().all(|name| sample.get(name) == other.get(name)))
}
