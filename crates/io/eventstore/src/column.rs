//! Columns: the distinct values of one field in a segment, and a code for each event.

use std::collections::HashMap;

use crate::encoding::{Reader, put_bytes, put_number};
use crate::{Error, FieldTest, fields};

/// Fields of a segment that get a column. A search for another field reads the events themselves.
const COLUMNS_MAX: usize = 1_024;
/// A longer value is not copied into its column.
const VALUE_BYTES_MAX: usize = 2_048;
/// A field with a longer path gets no column.
const PATH_BYTES_MAX: usize = 256;

/// The event lacks the field.
const ABSENT: u16 = 0;
/// The value is only in the event itself.
const NOT_INDEXED: u16 = 1;
const FIRST_VALUE: usize = 2;

/// Builds the columns of a segment.
#[derive(Default)]
pub(crate) struct Columns<'a> {
    pub columns: Vec<Column<'a>>,
    /// Some fields have no column.
    pub is_partial: bool,
    by_path: HashMap<Vec<u8>, usize>,
}

#[derive(Default)]
pub(crate) struct Column<'a> {
    pub path: Vec<u8>,
    values: Vec<&'a str>,
    by_value: HashMap<&'a str, u16>,
    /// By row, up to the last event that has the field.
    codes: Vec<u16>,
}

impl<'a> Columns<'a> {
    pub fn of(events: impl Iterator<Item = &'a str>) -> Columns<'a> {
        let mut all = Columns::default();
        for (row, json) in events.enumerate() {
            let mut expected = 0;
            let walked = fields::walk(json, &mut |path, value| match all.find(path, expected) {
                Some(at) => {
                    all.columns[at].push(row, value);
                    expected = at + 1;
                }
                None => all.is_partial = true,
            });
            if walked.is_none() {
                return Columns {
                    is_partial: true,
                    ..Columns::default()
                };
            }
        }
        all
    }

    /// Finds or adds a column. Most events have their fields in the same order, so `expected` saves the lookup.
    fn find(&mut self, path: &[u8], expected: usize) -> Option<usize> {
        if self
            .columns
            .get(expected)
            .is_some_and(|column| column.path == path)
        {
            return Some(expected);
        }
        if !self.by_path.contains_key(path)
            && self.columns.len() < COLUMNS_MAX
            && path.len() <= PATH_BYTES_MAX
        {
            self.by_path.insert(path.to_vec(), self.columns.len());
            self.columns.push(Column {
                path: path.to_vec(),
                ..Column::default()
            });
        }
        self.by_path.get(path).copied()
    }
}

impl<'a> Column<'a> {
    fn push(&mut self, row: usize, value: Option<&'a str>) {
        let code = match (value, u16::try_from(FIRST_VALUE + self.values.len())) {
            (Some(value), Ok(next)) if self.values.last() == Some(&value) => next - 1,
            (Some(value), Ok(next)) if value.len() <= VALUE_BYTES_MAX => {
                *self.by_value.entry(value).or_insert_with(|| {
                    self.values.push(value);
                    next
                })
            }
            _ => NOT_INDEXED,
        };
        self.codes.resize(row, ABSENT);
        self.codes.push(code);
    }

    /// `codes | all values in one text | the length of each value`
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let codes: Vec<u8> = self.codes.iter().flat_map(|code| code.to_le_bytes()).collect();
        put_bytes(&mut bytes, &codes);
        put_bytes(&mut bytes, self.values.concat().as_bytes());
        for value in &self.values {
            put_number(&mut bytes, value.len() as u64);
        }
        bytes
    }
}

/// Keeps the rows that may pass the test. Each distinct value is tested at most once.
pub(crate) fn retain(column: &[u8], test: &FieldTest<'_>, rows: &mut Vec<usize>) -> Result<(), Error> {
    let mut reader = Reader(column);
    let (codes, _) = reader.bytes()?.as_chunks();
    let mut rest = reader.text()?;
    let values = reader.all(|reader| {
        let value;
        (value, rest) = rest
            .split_at_checked(reader.number()? as usize)
            .ok_or(Error::Damaged)?;
        Ok(value)
    })?;
    let mut verdicts = vec![None; FIRST_VALUE + values.len()];
    verdicts[usize::from(NOT_INDEXED)] = Some(true);
    rows.retain(|row| {
        let code = usize::from(codes.get(*row).map_or(ABSENT, |code| u16::from_le_bytes(*code)));
        let decide = || test(code.checked_sub(FIRST_VALUE).map(|at| values[at]));
        verdicts
            .get_mut(code)
            .is_none_or(|verdict| *verdict.get_or_insert_with(decide))
    });
    Ok(())
}
