//! Recognises the format of a list by its content. Each format has its own module.

mod archive;
pub(crate) mod cells;
pub(crate) mod classify;
mod decode;
mod document;
mod flag;
mod json;
mod markup;
mod misp;
pub(crate) mod names;
mod network;
pub(crate) mod parts;
pub(crate) mod prose;
pub(crate) mod record;
pub(crate) mod spaced;
mod stix;
pub(crate) mod suspects;
mod table;
mod tools;
mod windows;
pub(crate) mod words;
mod workbook;
mod xml;

use std::fmt;

use crate::ReadError;
use crate::collector::Collector;

/// A file in an archive, a sheet, or a table of a document: its name and content.
type Part = (String, Vec<u8>);

/// Names such as `bash` would match on every host, and the hash finds the file under any name.
const NAME_BESIDE_HASH: &str = "a file name beside a hash is not searched for";

/// Reads JSON, a table or lines.
fn read_text(text: &str, columns: &[String], out: &mut Collector<'_>) -> Result<(), ReadError> {
    out.report.format = "text";
    let around_json = json::read(text, columns, out)?;
    if around_json.is_some() && !columns.is_empty() {
        return Ok(());
    }
    let text = decode::join_hashes(around_json.as_deref().unwrap_or(text), out);
    if let Some(delimiter) = table::delimiter(&text, columns) {
        out.report.format = "table";
        return table::read(&text, delimiter, columns, out);
    }
    let mut reader = prose::Reader::default();
    for (index, line) in text.lines().enumerate() {
        reader.read(Line(index + 1), line, out);
    }
    Ok(())
}

/// A line of the file, from 1.
#[derive(Clone, Copy)]
struct Line(usize);

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}", self.0)
    }
}

/// The text of a line that is a comment.
fn comment(line: &str) -> Option<&str> {
    // A row may begin with its number, or with an error of a spreadsheet.
    let first = line
        .strip_prefix('#')
        .and_then(|rest| rest.split([',', ';', '\t', '|', ' ']).next());
    let errors = ["N/A", "NV", "REF!", "VALUE!", "NAME?", "DIV/0!", "NUM!", "NULL!"];
    if first.is_some_and(|first| errors.contains(&first) || first.parse::<u32>().is_ok()) {
        return None;
    }
    // Excel's line that names the delimiter.
    if line
        .trim()
        .strip_prefix("sep=")
        .is_some_and(|delimiter| delimiter.len() <= 1)
    {
        return Some("");
    }
    ["#", "//", ";", "!"]
        .iter()
        .find_map(|mark| line.trim_start().strip_prefix(mark))
}
