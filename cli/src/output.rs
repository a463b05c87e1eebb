//! Prints tables for people and JSON for programs, both without terminal control characters.
//!
//! A command makes both forms of its answer and `Output` picks. Text from the cluster may have come from a
//! hostile endpoint, so every control and direction character is shown escaped.

use std::io::{self, IsTerminal, Write};

use comfy_table::{ColumnConstraint, ContentArrangement, Table, Width, presets};
use serde::Serialize;
pub use values::escape::visible as clean;

use crate::{
    error::{CliError, Result},
    exit_codes,
};

/// The gap between two columns.
const GAP: u16 = 2;
/// The indent of a row's continuation lines.
const INDENT: u16 = 4;
/// Words up to this length are never wrapped, so that ids and hashes can be copied.
const WORD_MAX: usize = 64;

/// The form of the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// Columns for people.
    Table,
    /// One JSON document.
    Json,
    /// One JSON document a line.
    Jsonl,
}

/// The output settings of a command.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    pub format: Format,
    /// Standard output is a terminal: columns may wrap, and progress may move.
    pub terminal: bool,
}

impl Output {
    pub fn new(format: Format) -> Output {
        Output {
            format,
            terminal: io::stdout().is_terminal(),
        }
    }

    /// A list: a table with these columns, a JSON array, or a line of JSON for each.
    pub fn list<T: Serialize, const N: usize>(
        self,
        items: &[T],
        columns: [&str; N],
        row: impl Fn(&T) -> [String; N],
    ) -> Result<()> {
        match self.format {
            Format::Table => self.print(&self.rows(items, columns, row)),
            Format::Json | Format::Jsonl => self.many(items),
        }
    }

    /// A list for programs only: a JSON array, or a line of JSON for each.
    pub fn many(self, items: &[impl Serialize]) -> Result<()> {
        match self.format {
            Format::Table => Ok(()),
            Format::Json => self.one("", &items),
            Format::Jsonl => items.iter().try_for_each(|item| self.one("", item)),
        }
    }

    /// One thing: text for people, or one JSON object.
    pub fn one(self, text: &str, item: &impl Serialize) -> Result<()> {
        match self.format {
            Format::Table => self.print(text),
            format => self.line(&json_text(item, format == Format::Json)?),
        }
    }

    /// One line, escaped by the caller where it holds text from elsewhere.
    pub fn line(self, text: &str) -> Result<()> {
        self.print(&format!("{text}\n"))
    }

    /// A [`table`](Output::table) with a row for each item.
    pub fn rows<T, const N: usize>(
        self,
        items: &[T],
        columns: [&str; N],
        row: impl Fn(&T) -> [String; N],
    ) -> String {
        let rows: Vec<Vec<String>> = items.iter().map(|item| row(item).into()).collect();
        self.table(&columns, &rows)
    }

    /// Columns without borders. Cells are escaped here. Off a terminal nothing wraps and nothing is cut.
    pub fn table(self, columns: &[&str], rows: &[Vec<String>]) -> String {
        // A terminal whose size was never set says that it has no columns.
        let width = Table::new().width().filter(|width| self.terminal && *width > 0);
        table(columns, rows, width)
    }

    /// Name and value, a line each, for people. Values are escaped here; empty ones are left out.
    pub fn fields(self, fields: &[(&str, String)]) -> String {
        let width = fields.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
        fields
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("{name:width$}  {}\n", clean(value)))
            .collect()
    }

    /// Writes to standard output. A reader that has gone (`| head`) is no failure.
    pub fn print(self, text: &str) -> Result<()> {
        let mut out = io::stdout().lock();
        match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::new(
                exit_codes::OUTPUT,
                format!("cannot write the answer to standard output: {error}"),
            )
            .with_hint("free some space or redirect the output; the command itself was carried out")),
            _ => Ok(()),
        }
    }
}

/// Wraps between words, so that ids can be copied. Columns that have no room beside the others stand on a line below them.
fn table(columns: &[&str], rows: &[Vec<String>], width: Option<u16>) -> String {
    let header: Vec<String> = columns.iter().map(|column| column.to_uppercase()).collect();
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| row.iter().map(|cell| clean(cell)).collect())
        .collect();
    let longest_word = |column: usize| {
        let cells = rows.iter().chain([&header]).filter_map(|row| row.get(column));
        let words = cells.flat_map(|cell| cell.split(' '));
        let longest = words.map(|word| word.chars().count()).max().unwrap_or(0);
        longest.min(WORD_MAX) as u16 + GAP
    };
    let widths: Vec<u16> = (0..columns.len()).map(longest_word).collect();
    if let Some(width) = width.filter(|width| widths.iter().sum::<u16>() > *width) {
        return on_several_lines(&header, &rows, &widths, width);
    }
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.set_header(&header);
    table.add_rows(&rows);
    for (column, width) in table.column_iter_mut().zip(&widths) {
        column.set_padding((0, GAP));
        column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(*width)));
    }
    match width {
        Some(width) => table
            .set_width(width)
            .set_content_arrangement(ContentArrangement::Dynamic),
        None => table.set_content_arrangement(ContentArrangement::Disabled),
    };
    let text = table.to_string();
    text.lines()
        .map(|line| format!("{}\n", line.trim_end()))
        .collect()
}

/// A table of which each row takes several lines, with as many columns on each as have room for their longest words.
fn on_several_lines(header: &[String], rows: &[Vec<String>], least: &[u16], width: u16) -> String {
    let mut lines: Vec<std::ops::Range<usize>> = Vec::new();
    for column in 0..least.len() {
        let indent = if lines.len() > 1 { INDENT } else { 0 };
        match lines.last_mut() {
            Some(line) if indent + least[line.start..=column].iter().sum::<u16>() <= width => {
                line.end = column + 1;
            }
            _ => lines.push(column..column + 1),
        }
    }
    let mut text = String::new();
    for row in std::iter::once(&header.to_vec()).chain(rows) {
        for (number, line) in lines.iter().enumerate() {
            let cells = &row[line.start.min(row.len())..line.end.min(row.len())];
            if cells.iter().all(String::is_empty) {
                continue;
            }
            let indent = if number > 0 { INDENT } else { 0 };
            let mut table = Table::new();
            table.load_style(presets::NOTHING);
            table.add_row(cells);
            for (at, column) in table.column_iter_mut().enumerate() {
                column.set_padding((0, GAP));
                // The last column gets the remaining width.
                let own = match line.start + at + 1 == line.end {
                    true => {
                        let before: u16 = least[line.start..line.start + at].iter().sum();
                        (width + GAP).saturating_sub(indent + before)
                    }
                    false => least[line.start + at],
                };
                column.set_constraint(ColumnConstraint::Absolute(Width::Fixed(own)));
            }
            table.set_content_arrangement(ContentArrangement::Dynamic);
            for line in table.to_string().lines() {
                let line = format!("{:indent$}{line}", "", indent = usize::from(indent));
                text.push_str(line.trim_end());
                text.push('\n');
            }
        }
    }
    text
}

/// `1 task`, `2 tasks`.
pub fn plural(count: u32, one: &str) -> String {
    match count {
        1 => format!("1 {one}"),
        many => format!("{many} {one}s"),
    }
}

/// Prints a line on standard error. A closed pipe is ignored.
pub(crate) fn print_stderr(text: impl std::fmt::Display) {
    let _ = writeln!(io::stderr(), "{text}");
}

/// Formats JSON safely for a terminal. Control characters that serde leaves unescaped are written as `\uXXXX`.
fn json_text(value: &impl Serialize, pretty: bool) -> Result<String> {
    let text = if pretty {
        serde_json::to_string_pretty(value)
    } else {
        serde_json::to_string(value)
    };
    let text =
        text.map_err(|error| CliError::new(exit_codes::INTERNAL, format!("cannot write JSON: {error}")))?;
    Ok(values::escape::json(&text))
}

/// A moment as RFC 3339 in UTC; empty for 0, which means never.
pub fn moment(at_ms: u64) -> String {
    if at_ms == 0 {
        return String::new();
    }
    match i64::try_from(at_ms)
        .ok()
        .and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok())
    {
        Some(moment) => format!("{moment:.0}"),
        None => format!("{at_ms} ms"),
    }
}

/// A number of bytes with a binary unit.
pub fn size(bytes: u64) -> String {
    let mut value = bytes as f64;
    for unit in ["B", "KiB", "MiB", "GiB"] {
        if value < 1024.0 {
            return if unit == "B" {
                format!("{bytes} B")
            } else {
                format!("{value:.1} {unit}")
            };
        }
        value /= 1024.0;
    }
    format!("{value:.1} TiB")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_that_drives_a_terminal_gets_through() {
        assert_eq!(clean("a\x1b[31mb\r\u{202e}ü"), "a\\u{1b}[31mb\\r\\u{202e}ü");
        let value = serde_json::json!({ "a": "\u{9b}31m\u{202e}\u{e0001}\n" });
        assert_eq!(
            json_text(&value, false).unwrap(),
            r#"{"a":"\u009b31m\u202e\udb40\udc01\n"}"#
        );
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&json_text(&value, true).unwrap()).unwrap(),
            value
        );
    }

    #[test]
    fn a_table_wraps_between_words() {
        let id = "0193a5c4-7e1b-7cc1-b0a4-0242ac120002";
        let rows = [vec![
            String::new(),
            id.to_owned(),
            "one two three four five six seven".to_owned(),
        ]];
        let wrapped = table(&["n", "id", "reason"], &rows, Some(60));
        assert_eq!(
            wrapped,
            format!(
                "\
N  ID                                    REASON
   {id}  one two three
{0:41}four five six
{0:41}seven
",
                ""
            )
        );
        let whole = format!("   {id}  one two three four five six seven\n");
        assert!(table(&["n", "id", "reason"], &rows, None).ends_with(&whole));
    }

    #[test]
    fn columns_without_room_stand_below_the_others() {
        let id = "0193a5c4-7e1b-7cc1-b0a4-0242ac120002";
        let row = |reason: &str| ["2", id, "succeeded", reason].map(str::to_owned).to_vec();
        let rows = [row("one two three four five six seven eight"), row("")];
        assert_eq!(
            table(&["n", "id", "status", "reason"], &rows, Some(42)),
            format!(
                "\
N  ID
    STATUS     REASON
2  {id}
    succeeded  one two three four five six
               seven eight
2  {id}
    succeeded
"
            )
        );
    }

    #[test]
    fn sizes_and_moments_are_for_people() {
        assert_eq!(
            (size(0), size(1023), size(1536)),
            ("0 B".into(), "1023 B".into(), "1.5 KiB".into())
        );
        assert_eq!(moment(1_700_000_000_123), "2023-11-14T22:13:20Z");
        assert_eq!(moment(0), "");
    }
}
