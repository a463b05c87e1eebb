//! Finds the records in a file, a stream or a request: lines of text, one JSON list, or objects one after another.
//!
//! Lines are gathered into a record until its brackets are closed. A broken record is refused whole, with the lines
//! that may belong to it, so that no object inside it becomes an event.

use std::io::{self, BufRead as _, BufReader, Cursor, Read};
use std::ops::ControlFlow;

use serde::de::IgnoredAny;

use crate::repair;

/// The size limit for input that is read whole: a list, a UTF-16 file, or one record.
const WHOLE_BYTES_MAX: usize = 256 << 20;
/// The capacity of a pipe.
const BUFFER_BYTES: usize = 64 << 10;
const BOM: &[u8] = b"\xef\xbb\xbf";

/// An event or the reason for refusing it, with its first line or its number in a list.
pub type ParsedRecord = (u64, Result<String, String>);

/// How records are delimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// One list of JSON values, or values one after another.
    Json,
    /// Each line that is not blank.
    Lines,
}

/// Whether a text that begins with these bytes is UTF-16.
pub fn is_utf16(start: &[u8]) -> bool {
    matches!(
        start,
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, 1..=255, ..] | [1..=255, 0, ..]
    )
}

/// Reads records until the input ends or `found` breaks. With `is_live`, no record waits for the line after it.
pub fn read(
    input: &mut dyn Read,
    framing: Framing,
    is_live: bool,
    found: &mut dyn FnMut(ParsedRecord) -> ControlFlow<()>,
) {
    let mut reader = Reader {
        is_live,
        input: BufReader::with_capacity(BUFFER_BYTES, Box::new(input)),
        next: Vec::new(),
        line: 1,
        has_json_lines: false,
        is_after_broken: false,
        is_stopped: false,
        found,
    };
    if let Err(error) = reader.read(framing) {
        // This fails only if the caller wants no more.
        let _ = reader.send(reader.line, Err(format!("{error}; nothing from here on is sent")));
    }
}

struct Reader<'a> {
    input: BufReader<Box<dyn Read + 'a>>,
    /// The next line may take hours to come, so a complete event must not wait for it.
    is_live: bool,
    /// The line that was read ahead, with the blank lines before it.
    next: Vec<u8>,
    /// The number of the first line that is neither sent nor refused.
    line: u64,
    /// The last valid record had one line.
    has_json_lines: bool,
    is_after_broken: bool,
    is_stopped: bool,
    found: &'a mut dyn FnMut(ParsedRecord) -> ControlFlow<()>,
}

impl Reader<'_> {
    fn read(&mut self, framing: Framing) -> io::Result<()> {
        if is_utf16(self.input.fill_buf()?) {
            let text = values::text::decode_lossy(&self.rest()?).into_owned();
            self.input = BufReader::new(Box::new(Cursor::new(text)));
            self.is_live = false;
        }
        if framing == Framing::Lines {
            return self.lines();
        }
        if self.peek(true)?.trim_ascii_start().starts_with(b"[") {
            return self.list();
        }
        while !self.peek(true)?.is_empty() {
            self.record()?;
        }
        Ok(())
    }

    /// Logs quote text of any encoding, so invalid bytes do not cost the line.
    fn lines(&mut self) -> io::Result<()> {
        while !self.peek(true)?.is_empty() {
            let text = String::from_utf8_lossy(self.peek(true)?)
                .trim_end_matches(['\r', '\n'])
                .to_owned();
            self.send(
                self.line + newlines(&self.next[..blank_bytes(&self.next)]),
                Ok(text),
            )?;
            self.line += newlines(&std::mem::take(&mut self.next));
        }
        Ok(())
    }

    /// An item with a repeated name, or one that is nested too deeply, does not cost the others.
    fn list(&mut self) -> io::Result<()> {
        let bytes = self.rest()?;
        let text = repair::strings(&bytes);
        let count = match serde_json::from_str::<Vec<IgnoredAny>>(&text) {
            Ok(items) => items.len() as u64,
            Err(error) => {
                // The slower parser names causes better, such as a trailing comma.
                let error = serde_json::from_str::<serde_json::Value>(&text)
                    .err()
                    .unwrap_or(error);
                return self.send(1, Err(format!("not a list of events: {error}")));
            }
        };
        let mut rest = &*text;
        for number in 1..=count {
            // This skips the bracket or the comma before the item.
            rest = &rest.trim_ascii_start()[1..];
            let mut items = serde_json::Deserializer::from_str(rest).into_iter::<IgnoredAny>();
            items.next().transpose()?;
            let item;
            (item, rest) = rest.split_at(items.byte_offset());
            let compact =
                values::json::parse(item).map_or_else(|_| item.to_owned(), |value| value.to_string());
            self.send(number, Ok(compact))?;
        }
        Ok(())
    }

    /// Sends the events of the next record, or refuses it.
    fn record(&mut self) -> io::Result<()> {
        let may_be_piece = self.is_after_broken && !self.peek(true)?.starts_with(b"{");
        let mut record = Record::default();
        self.gather(&mut record)?;
        let parsed = match split(&record.text, self.line) {
            Ok(_) if may_be_piece => Err("it may be a part of the broken JSON before it".to_owned()),
            parsed => parsed,
        };
        self.is_after_broken = parsed.is_err();
        match parsed {
            Ok(events) => {
                self.has_json_lines = !record.text.trim_ascii().contains(&b'\n');
                events
                    .into_iter()
                    .try_for_each(|(line, event)| self.send(line, event))?;
            }
            Err(why) => self.refuse(&mut record, why)?,
        }
        self.line += newlines(&record.text);
        Ok(())
    }

    /// Takes lines until the brackets are closed, or a line begins an object where none can stand.
    fn gather(&mut self, record: &mut Record) -> io::Result<()> {
        loop {
            record.append(&mut self.next)?;
            let is_open = !record.open.is_empty();
            // After `}{` the line never ends with closed brackets, but the first object is complete.
            if let Some(end) = record
                .boundary
                .take()
                .filter(|_| is_open && !self.is_after_broken)
            {
                match split(&record.text[..end], self.line) {
                    Ok(events) => {
                        events
                            .into_iter()
                            .try_for_each(|(line, event)| self.send(line, event))?;
                        self.line += newlines(record.text.drain(..end).as_slice());
                    }
                    Err(_) => self.is_after_broken = true,
                }
            }
            let next = self.peek(is_open)?;
            let continues = match next.trim_ascii_start().first() {
                None => false,
                Some(_) if is_open => next[0] != b'{' || b":,[".contains(&record.last),
                Some(first) => b",:]}\"".contains(first),
            };
            if !continues {
                return Ok(());
            }
        }
    }

    /// Refuses a record, with everything up to the next line that begins an event.
    fn refuse(&mut self, record: &mut Record, mut why: String) -> io::Result<()> {
        self.line += newlines(record.text.drain(..blank_bytes(&record.text)).as_slice());
        while self.peek(false)?.first().is_some_and(|first| *first != b'{') {
            self.gather(record)?;
        }
        let has_json_lines = self.has_json_lines;
        let next = self.peek(false)?;
        if !next.is_empty() && record.may_contain(next, has_json_lines) {
            return Err(io::Error::other(format!(
                "{why}; where the next event begins is not clear"
            )));
        }
        if let more @ 1.. = newlines(record.text.trim_ascii_end()) {
            why = format!("{why}; lines {} to {} are left out", self.line, self.line + more);
        }
        self.send(self.line, Err(why))
    }

    /// The next line that is not blank. Empty at the end, or if it has not come yet and `wait` is false.
    fn peek(&mut self, wait: bool) -> io::Result<&[u8]> {
        let blank = &self.next[..blank_bytes(&self.next)];
        let mut start = blank
            .iter()
            .rposition(|byte| *byte == b'\n')
            .map_or(0, |at| at + 1);
        while self.next[start..].trim_ascii_start().is_empty() {
            start = self.next.len();
            if !wait && self.is_live && !self.input.buffer().contains(&b'\n') {
                break;
            }
            if self
                .input
                .by_ref()
                .take(WHOLE_BYTES_MAX as u64 + 1)
                .read_until(b'\n', &mut self.next)?
                == 0
            {
                break;
            }
            check_size(&self.next)?;
            // Concatenated files may each have a byte-order mark.
            if self.next[start..].starts_with(BOM) {
                self.next.drain(start..start + BOM.len());
            }
        }
        Ok(&self.next[start..])
    }

    fn rest(&mut self) -> io::Result<Vec<u8>> {
        let mut bytes = std::mem::take(&mut self.next);
        self.input
            .by_ref()
            .take(WHOLE_BYTES_MAX as u64 + 1)
            .read_to_end(&mut bytes)?;
        check_size(&bytes)?;
        Ok(bytes)
    }

    fn send(&mut self, line: u64, event: Result<String, String>) -> io::Result<()> {
        self.is_stopped = self.is_stopped || (self.found)((line, event)).is_break();
        match self.is_stopped {
            true => Err(io::ErrorKind::BrokenPipe.into()),
            false => Ok(()),
        }
    }
}

/// Lines that belong together.
#[derive(Default)]
struct Record {
    text: Vec<u8>,
    /// The brackets that are open, the innermost last.
    open: Vec<u8>,
    /// The last byte outside strings that is not blank.
    last: u8,
    /// Where an object began directly after a complete one.
    boundary: Option<usize>,
}

impl Record {
    fn append(&mut self, line: &mut Vec<u8>) -> io::Result<()> {
        // No string of JSON continues over the end of a line.
        let (mut is_string, mut is_escaped) = (false, false);
        for (at, &byte) in line.iter().enumerate() {
            if is_string {
                is_string = is_escaped || byte != b'"';
                is_escaped = !is_escaped && byte == b'\\';
                continue;
            }
            if byte == b'{' && self.last == b'}' && self.open.is_empty() {
                self.boundary = Some(self.text.len() + at);
            }
            match byte {
                b' ' | b'\t' | b'\r' | b'\n' => continue,
                b'"' => is_string = true,
                b'{' | b'[' => self.open.push(byte),
                b'}' | b']' => _ = self.open.pop(),
                _ => {}
            }
            self.last = byte;
        }
        self.text.append(line);
        check_size(&self.text)
    }

    /// Whether a line that begins an object may be a part of this broken record. If not, the record was cut off.
    fn may_contain(&self, line: &[u8], has_json_lines: bool) -> bool {
        let Some(innermost) = self.open.last() else {
            return false;
        };
        let lacks_comma = *innermost == b'[' && self.last == b'}';
        match self.text.starts_with(b"{\n") || self.text.starts_with(b"{\r\n") {
            true => lacks_comma || line.trim_ascii() != b"{",
            false => lacks_comma && !has_json_lines,
        }
    }
}

/// The values of a record, or none of them.
fn split(text: &[u8], first_line: u64) -> Result<Vec<ParsedRecord>, String> {
    let repaired = repair::strings(text);
    let text = repaired.as_bytes();
    let mut values = serde_json::Deserializer::from_slice(text).into_iter::<IgnoredAny>();
    let (mut events, mut start, mut line) = (Vec::new(), 0, first_line);
    while let Some(value) = values.next() {
        if let Err(error) = value {
            // The slower parser names causes better, such as a trailing comma.
            let mut values = serde_json::Deserializer::from_slice(text).into_iter::<serde_json::Value>();
            return Err(not_json(
                &values.find_map(Result::err).unwrap_or(error),
                first_line,
            ));
        }
        let value = &text[start..values.byte_offset()];
        let (blank, event) = value.split_at(blank_bytes(value));
        events.push((
            line + newlines(blank),
            Ok(String::from_utf8_lossy(event).into_owned()),
        ));
        line += newlines(value);
        start += value.len();
    }
    Ok(events)
}

/// The parser counts lines from the beginning of the record.
fn not_json(error: &serde_json::Error, first_line: u64) -> String {
    let text = error.to_string();
    let cause = text
        .rsplit_once(" at line ")
        .map_or(text.as_str(), |(cause, _)| cause);
    match error.column() {
        0 => format!("not JSON: a line is cut off ({cause})"),
        column => format!(
            "not JSON: {cause} at line {} column {column}",
            first_line + error.line() as u64 - 1
        ),
    }
}

fn check_size(text: &[u8]) -> io::Result<()> {
    if text.len() <= WHOLE_BYTES_MAX {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "it is over the limit `events read whole` of {WHOLE_BYTES_MAX} bytes: write one event per line, in UTF-8"
    )))
}

/// The length of the white space with which a text begins.
fn blank_bytes(text: &[u8]) -> usize {
    text.len() - text.trim_ascii_start().len()
}

fn newlines(text: &[u8]) -> u64 {
    text.iter().filter(|byte| **byte == b'\n').count() as u64
}
