//! Reads a TOML file key by key, so that one problem does not hide the next.
//!
//! A problem names its line and its key. It never quotes the line, which may hold a password.

use std::collections::BTreeMap;

use serde::de::{DeserializeOwned, IntoDeserializer as _};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

type Value<'a> = Spanned<DeValue<'a>>;

/// A table whose keys are taken one by one. A key that nobody takes is a problem.
#[derive(Default)]
pub(super) struct Table<'a> {
    /// The names of the table and its parents, each followed by a dot.
    prefix: String,
    /// The offset of the table in the file.
    start: usize,
    entries: DeTable<'a>,
    taken: Vec<&'static str>,
    /// Each with its offset in the file.
    problems: Vec<(usize, String)>,
}

/// Gives the file's top table to `read`. On a problem, returns all of them in the order of their lines.
pub(super) fn read<T>(text: &str, read: impl FnOnce(&mut Table<'_>) -> T) -> Result<T, Vec<String>> {
    let line = |offset| values::first_bytes(text, offset).matches('\n').count() + 1;
    let (entries, errors) = DeTable::parse_recoverable(text);
    let mut problems = Vec::new();
    for error in errors {
        let offset = error.span().unwrap_or_default().start;
        // Further errors in a line follow from its first.
        if problems.iter().all(|(earlier, _)| line(*earlier) != line(offset)) {
            problems.push((offset, format!("invalid TOML: {}", error.message())));
        }
    }
    let is_toml = problems.is_empty();
    if is_toml {
        let mut table = Table {
            entries: entries.into_inner(),
            ..Table::default()
        };
        let value = read(&mut table);
        problems = table.finish();
        if problems.is_empty() {
            return Ok(value);
        }
    }
    problems.sort();
    let hint = values::text::no_break_space_hint(text).filter(|_| !is_toml);
    let problems = problems
        .into_iter()
        .map(|(offset, problem)| format!("line {}: {problem}", line(offset)));
    Err(problems.chain(hint).collect())
}

impl<'a> Table<'a> {
    pub fn has(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    pub fn optional<T: DeserializeOwned>(&mut self, key: &'static str) -> Option<T> {
        let value = self.take(key)?;
        self.convert(key, value, |_| Ok(()))
    }

    pub fn required<T: DeserializeOwned + Default>(&mut self, key: &'static str) -> T {
        if !self.has(key) {
            self.note(self.start, key, "this key is required");
        }
        self.optional(key).unwrap_or_default()
    }

    /// A list, of which each entry must pass `check`.
    pub fn list<T: DeserializeOwned>(
        &mut self,
        key: &'static str,
        check: impl Fn(&T) -> Result<(), String>,
    ) -> Option<Vec<T>> {
        let value = self.take(key)?;
        let Some(entries) = value.get_ref().as_array() else {
            let problem = format!("expected a list in [ ], found {}", value.get_ref().type_str());
            self.note(value.span().start, key, &problem);
            return None;
        };
        let entries = entries.iter().cloned();
        Some(
            entries
                .filter_map(|entry| self.convert(key, entry, &check))
                .collect(),
        )
    }

    /// A table that may be left out.
    pub fn table<T>(&mut self, key: &'static str, read: impl FnOnce(&mut Table<'a>) -> T) -> T {
        match self.take(key) {
            Some(value) => self.descend(key, value, read),
            None => read(&mut Table::default()),
        }
    }

    /// All keys of this table, as tables whose names the user chooses.
    pub fn named_tables<T>(&mut self, read: impl Fn(&mut Table<'a>) -> T) -> BTreeMap<String, T> {
        let entries = std::mem::take(&mut self.entries).into_iter();
        entries
            .map(|(name, value)| {
                (
                    name.get_ref().to_string(),
                    self.descend(name.get_ref(), value, &read),
                )
            })
            .collect()
    }

    /// Notes a problem of the table as a whole.
    pub fn refuse(&mut self, problem: &str) {
        let name = self.prefix.trim_end_matches('.');
        self.problems.push((self.start, format!("{name}: {problem}")));
    }

    fn take(&mut self, key: &'static str) -> Option<Value<'a>> {
        self.taken.push(key);
        self.entries.remove(key)
    }

    fn convert<T: DeserializeOwned>(
        &mut self,
        key: &str,
        value: Value<'a>,
        check: impl Fn(&T) -> Result<(), String>,
    ) -> Option<T> {
        let offset = value.span().start;
        T::deserialize(value.into_deserializer())
            .map_err(|error| error.message().to_owned())
            .and_then(|value| check(&value).map(|()| value))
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
        let problem = format!("unknown key; expected one of {}", self.taken.join(", "));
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
