//! Recognises the format of a list by its content. Each format has its own module.

mod cells;
pub(crate) mod classify;
mod json;
pub(crate) mod lines;
mod misp;
mod names;
mod record;
mod stix;
mod table;

use std::fmt;

use crate::list::{Collector, ReadError};

/// Formats that are not read: how they begin, their name, and the way out.
const OTHER_FORMATS: &[(&[u8], &str, &str)] = &[
    (
        b"PK\x03\x04",
        "a ZIP archive or an Office file",
        "unpack it, or save the sheet as CSV",
    ),
    (b"\xd0\xcf\x11\xe0", "an Office file", "save the sheet as CSV"),
    (b"\x1f\x8b", "compressed with gzip", "unpack it"),
    (b"%PDF", "a PDF", "copy the indicators into a text file"),
    (b"{\\rtf", "rich text", "save it as plain text"),
];

/// Names such as `bash` would match on every host, and the hash finds the file under any name.
const NAME_BESIDE_HASH: &str = "a file name beside a hash is not searched for";

pub(crate) fn read(content: &[u8], columns: &[String], out: &mut Collector<'_>) -> Result<(), ReadError> {
    if let Some((_, name, advice)) = OTHER_FORMATS
        .iter()
        .find(|(magic, ..)| content.starts_with(magic))
    {
        return Err(ReadError::Format(name, advice));
    }
    let mut text = values::text::decode_lossy(content);
    if text.contains('\0') {
        return Err(ReadError::Format(
            "binary, or in mixed encodings",
            "save it as UTF-8 text",
        ));
    }
    // Joined files have byte-order marks inside, and text from web pages has invisible characters.
    let invisible = ['\u{feff}', '\u{200b}', '\u{200e}', '\u{2060}', '\u{ad}'];
    if !text.is_ascii() {
        text = text.replace(invisible, "").into();
    }
    if text.contains('\r') {
        text = text.replace("\r\n", "\n").replace('\r', "\n").into();
    }
    let start: String = text
        .trim_start()
        .chars()
        .take(9)
        .collect::<String>()
        .to_lowercase();
    if ["<?xml", "<!doctype", "<html", "<ioc", "<stix"]
        .iter()
        .any(|tag| start.starts_with(tag))
    {
        return Err(ReadError::Format(
            "XML or HTML",
            "export it as CSV, STIX 2.1 or MISP JSON",
        ));
    }
    if json::is_json(&text) {
        out.report.format = "json";
        return json::read(&text, columns, out);
    }
    if let Some(delimiter) = table::delimiter(&text, columns) {
        out.report.format = "table";
        return table::read(&text, delimiter, columns, out);
    }
    out.report.format = "text";
    let mut reader = lines::Reader::default();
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
    ["#", "//", ";", "!"]
        .iter()
        .find_map(|mark| line.trim_start().strip_prefix(mark))
}
