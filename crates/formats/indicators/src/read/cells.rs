//! Splits delimited text into rows. Beyond RFC 4180 it takes spaces before quotes and comment lines, as feeds have them.

use std::borrow::Cow;

use super::archive::Budget;
use super::{Line, comment};
use crate::ReadError;

pub(crate) struct Row<'a> {
    pub(super) line: Line,
    /// The row as it is written.
    pub(crate) text: &'a str,
    /// Comments are split too, because one may be the header.
    pub(crate) is_comment: bool,
    /// The line before is empty, a comment or a title.
    pub(super) is_after_gap: bool,
    pub(crate) cells: Vec<Cow<'a, str>>,
}

/// The rows that have any letter or digit.
pub(crate) fn rows(mut text: &str, delimiter: char) -> impl Iterator<Item = Row<'_>> {
    let mut number = 1;
    let mut is_after_gap = true;
    let rows = std::iter::from_fn(move || {
        if text.is_empty() {
            return None;
        }
        let (line, next) = text.split_once('\n').unwrap_or((text, ""));
        // A first column may be empty, or be named `#`.
        let commented =
            comment(line).filter(|rest| !line.starts_with(delimiter) && !rest.starts_with(delimiter));
        let (cells, rest) = match commented {
            Some(comment) => (
                split_row(comment.trim_start_matches("fields\t"), delimiter).0,
                next,
            ),
            None => split_row(text, delimiter),
        };
        let written = &text[..text.len() - rest.len()];
        let row = Row {
            line: Line(number),
            text: written,
            is_comment: commented.is_some(),
            is_after_gap,
            cells,
        };
        is_after_gap = row.is_comment || row.cells.iter().filter(|cell| !cell.is_empty()).count() < 2;
        number += written.matches('\n').count();
        text = rest;
        Some(row)
    });
    rows.filter(|row| row.text.contains(char::is_alphanumeric))
}

/// Appends a row with tabs between its cells. A single cell is written as text, because it may hold a pasted list.
pub(super) fn write_row(
    cells: &[impl AsRef<str>],
    table: &mut String,
    budget: &mut Budget,
) -> Result<(), ReadError> {
    for (index, cell) in cells.iter().enumerate() {
        let cell = cell.as_ref().trim();
        budget.spend(cell.len() + 1)?;
        if index > 0 {
            table.push('\t');
        }
        if cells.len() > 1 && (cell.contains(['\t', '\n', '"']) || comment(cell).is_some()) {
            table.extend(["\"", &cell.replace('"', "\"\""), "\""]);
        } else {
            table.push_str(cell);
        }
    }
    table.push('\n');
    Ok(())
}

/// The cells of the first row, and the text after it.
fn split_row(mut text: &str, delimiter: char) -> (Vec<Cow<'_, str>>, &str) {
    let mut cells = Vec::new();
    // Jira doubles the bars of a header.
    let is_doubled = delimiter == '|'
        && text.starts_with("||")
        && text.lines().next().is_some_and(|line| line.ends_with("||"));
    loop {
        let (cell, rest) = quoted(text, delimiter).unwrap_or_else(|| {
            let (cell, rest) = text.split_at(text.find([delimiter, '\n']).unwrap_or(text.len()));
            (cell.trim().trim_matches('`').into(), rest)
        });
        cells.push(cell);
        match rest.strip_prefix(delimiter) {
            Some(rest) if is_doubled => text = rest.strip_prefix('|').unwrap_or(rest),
            Some(rest) => text = rest,
            None => return (cells, rest.strip_prefix('\n').unwrap_or(rest)),
        }
    }
}

/// None also for a quote that is not closed at the end of a cell, so that it cannot swallow the following rows.
fn quoted(text: &str, delimiter: char) -> Option<(Cow<'_, str>, &str)> {
    let inner = text.trim_start_matches([' ', '=']).strip_prefix('"')?;
    let mut end = inner.find('"')?;
    while inner[end + 1..].starts_with('"') {
        end += 2 + inner[end + 2..].find('"')?;
    }
    let (cell, rest) = (inner[..end].trim(), inner[end + 1..].trim_start_matches(' '));
    let cell = if cell.contains('"') {
        cell.replace("\"\"", "\"").into()
    } else {
        cell.into()
    };
    (rest.is_empty() || rest.starts_with([delimiter, '\n'])).then_some((cell, rest))
}
