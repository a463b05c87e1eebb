//! Reads a TOML file key by key, so that one problem does not hide the next.
//!
//! A problem names its line and its key. It never quotes the line, which may hold a password.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::de::{DeserializeOwned, IntoDeserializer as _};
use toml::Spanned;
use toml::de::{DeTable, DeValue, Error, ValueDeserializer};

type Value<'a> = Spanned<DeValue<'a>>;

/// One thing that is wrong with a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// The line number, from 1.
    pub line: usize,
    /// The key with its tables, then what is wrong and how to fix it.
    pub text: String,
}

/// A table whose keys are taken one by one. A key that nobody takes is a problem.
#[derive(Default)]
pub struct Table<'a> {
    /// The names of the table and its parents, each followed by a dot.
    prefix: String,
    /// The offset of the table in the file.
    start: usize,
    entries: DeTable<'a>,
    /// Each with the offset of its value, or of the table if it is absent.
    taken: Vec<(String, usize)>,
    /// Each with its offset in the file.
    problems: Vec<(usize, String)>,
}

/// Gives the file's top table to `read`.
///
/// # Errors
/// All problems, in the order of their lines. The result of `read` is dropped then, so it may hold placeholders.
pub fn read<T>(text: &str, read: impl FnOnce(&mut Table<'_>) -> T) -> Result<T, Vec<Problem>> {
    let problem = |(offset, problem)| Problem {
        line: values::first_bytes(text, offset).matches('\n').count() + 1,
        text: problem,
    };
    let (entries, errors) = DeTable::parse_recoverable(text);
    let mut problems: Vec<Problem> = Vec::new();
    for error in errors {
        let offset = error.span().unwrap_or_default().start;
        let found = problem((offset, format!("invalid TOML: {}", error.message())));
        // Further errors in a line follow from its first.
        if problems.iter().all(|earlier| earlier.line != found.line) {
            problems.push(found);
        }
    }
    if let Some(first) = problems.first_mut() {
        first
            .text
            .extend(values::text::no_break_space_hint(text).map(|hint| format!("; {hint}")));
    } else {
        let mut table = Table {
            entries: entries.into_inner(),
            ..Table::default()
        };
        let value = read(&mut table);
        problems.extend(table.finish().into_iter().map(problem));
        if problems.is_empty() {
            return Ok(value);
        }
    }
    problems.sort();
    Err(problems)
}

impl<'a> Table<'a> {
    /// Whether the key is there, and has not been taken.
    pub fn has(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    /// The keys that have not been taken.
    pub fn keys(&self) -> Vec<String> {
        self.entries.keys().map(|key| key.get_ref().to_string()).collect()
    }

    /// A value that may be left out.
    pub fn optional<T: DeserializeOwned>(&mut self, key: &str) -> Option<T> {
        self.optional_with(key, Ok)
    }

    /// A value that may be left out, converted by `parse`. None also stands for an invalid one.
    pub fn optional_with<R: DeserializeOwned, T>(
        &mut self,
        key: &str,
        parse: impl FnOnce(R) -> Result<T, String>,
    ) -> Option<T> {
        let value = self.take(key)?;
        self.convert(key, value, R::deserialize, parse)
    }

    /// A value that must be there.
    pub fn required<T: DeserializeOwned + Default>(&mut self, key: &str) -> T {
        self.required_with(key, Ok).unwrap_or_default()
    }

    /// A value that must be there, converted by `parse`. None: its problem has been noted.
    pub fn required_with<R: DeserializeOwned, T>(
        &mut self,
        key: &str,
        parse: impl FnOnce(R) -> Result<T, String>,
    ) -> Option<T> {
        if !self.has(key) {
            self.note(self.start, key, "this key is required");
        }
        self.optional_with(key, parse)
    }

    /// A number within bounds. `unit` reads it, such as [`values::config::milliseconds`].
    pub fn number(
        &mut self,
        key: &str,
        unit: fn(ValueDeserializer<'a>) -> Result<u64, Error>,
        bounds: RangeInclusive<u64>,
        default: u64,
    ) -> u64 {
        let (min, max) = (bounds.start(), bounds.end());
        let within = |number| match bounds.contains(&number) {
            true => Ok(number),
            false => Err(format!(
                "must be between {min} and {max}, found {number}; the default is {default}"
            )),
        };
        let value = self.take(key);
        value
            .and_then(|value| self.convert(key, value, unit, within))
            .unwrap_or(default)
    }

    /// A list, of which each entry must pass `check`.
    pub fn list<T: DeserializeOwned>(
        &mut self,
        key: &str,
        check: impl Fn(&T) -> Result<(), String>,
    ) -> Option<Vec<T>> {
        let entries = self.take_list(key)?.into_iter();
        let checked = |entry: T| check(&entry).map(|()| entry);
        Some(
            entries
                .filter_map(|entry| self.convert(key, entry, T::deserialize, checked))
                .collect(),
        )
    }

    /// A table. If it is left out, it is read as an empty one.
    pub fn table<T>(&mut self, key: &str, read: impl FnOnce(&mut Table<'a>) -> T) -> T {
        let empty = Spanned::new(self.start..self.start, DeValue::Table(DeTable::new()));
        let value = self.take(key).unwrap_or(empty);
        self.descend(key, value, read)
    }

    /// A table that may be left out.
    pub fn optional_table<T>(&mut self, key: &str, read: impl FnOnce(&mut Table<'a>) -> T) -> Option<T> {
        let value = self.take(key)?;
        Some(self.descend(key, value, read))
    }

    /// The tables `[[key]]`.
    pub fn tables<T>(&mut self, key: &str, mut read: impl FnMut(&mut Table<'a>) -> T) -> Vec<T> {
        let entries = self.take_list(key).into_iter().flatten();
        entries.map(|entry| self.descend(key, entry, &mut read)).collect()
    }

    /// All keys of this table, as tables whose names the user chooses.
    pub fn named_tables<T>(&mut self, read: impl Fn(&mut Table<'a>) -> T) -> BTreeMap<String, T> {
        let names = self.keys().into_iter();
        names
            .map(|name| (name.clone(), self.table(&name, &read)))
            .collect()
    }

    /// Notes a problem of the table as a whole.
    pub fn refuse(&mut self, problem: &str) {
        let name = self.prefix.trim_end_matches('.');
        self.problems.push((self.start, format!("{name}: {problem}")));
    }

    /// Notes a problem of a key that has been taken. If it is absent, the problem has the table's line.
    pub fn refuse_key(&mut self, key: &str, problem: &str) {
        let taken = self.taken.iter().find(|(taken, _)| taken == key);
        self.note(taken.map_or(self.start, |(_, offset)| *offset), key, problem);
    }

    fn take(&mut self, key: &str) -> Option<Value<'a>> {
        let value = self.entries.remove(key);
        let offset = value.as_ref().map_or(self.start, |value| value.span().start);
        self.taken.push((key.to_owned(), offset));
        value
    }

    fn take_list(&mut self, key: &str) -> Option<Vec<Value<'a>>> {
        match self.take(key)?.into_inner() {
            DeValue::Array(entries) => Some(entries.into_iter().collect()),
            other => {
                self.refuse_key(
                    key,
                    &format!("expected a list in [ ], found {}", other.type_str()),
                );
                None
            }
        }
    }

    fn convert<R, T>(
        &mut self,
        key: &str,
        value: Value<'a>,
        deserialize: fn(ValueDeserializer<'a>) -> Result<R, Error>,
        parse: impl FnOnce(R) -> Result<T, String>,
    ) -> Option<T> {
        let offset = value.span().start;
        deserialize(value.into_deserializer())
            .map_err(|error| error.message().to_owned())
            .and_then(parse)
            .map_err(|problem| self.note(offset, key, &problem))
            .ok()
    }

    fn descend<T>(&mut self, key: &str, value: Value<'a>, read: impl FnOnce(&mut Table<'a>) -> T) -> T {
        let start = value.span().start;
        let entries = match value.into_inner() {
            DeValue::Table(entries) => entries,
            other => {
                self.note(
                    start,
                    key,
                    &format!("expected a table, found {}", other.type_str()),
                );
                return read(&mut Table::default());
            }
        };
        let mut table = Table {
            prefix: format!("{}{key}.", self.prefix),
            start,
            entries,
            ..Table::default()
        };
        let value = read(&mut table);
        self.problems.extend(table.finish());
        value
    }

    fn finish(mut self) -> Vec<(usize, String)> {
        let known: Vec<&str> = self.taken.iter().map(|(key, _)| key.as_str()).collect();
        let problem = format!("unknown key; expected one of {}", known.join(", "));
        for (key, _) in std::mem::take(&mut self.entries) {
            self.note(key.span().start, key.get_ref(), &problem);
        }
        self.problems
    }

    fn note(&mut self, offset: usize, key: &str, problem: &str) {
        self.problems
            .push((offset, format!("{}{key}: {problem}", self.prefix)));
    }
}
