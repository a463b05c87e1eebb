//! The lines of one call to the cluster, and their limits.

use proto::limits::{SOURCE_BATCH_BYTES_MAX, SOURCE_LINE_BYTES_MAX};

/// A longer line is not read into memory.
pub(super) const READ_LINE_BYTES_MAX: usize = 8 << 20;
/// The description of a batch's losses stops growing here.
const LOSS_BYTES_MAX: usize = 300;
/// Marks the place at which a text was shortened.
const GAP: &str = "…";

#[derive(Debug, Default)]
pub(super) struct Batch {
    pub lines: Vec<String>,
    /// The position after the lines.
    pub cursor: String,
    /// Describes lines that may be lost or repeated.
    pub loss: Option<String>,
    /// Why some of the source cannot be followed now.
    pub problem: Option<String>,
    /// How many more lines fit.
    pub room: usize,
    pub size_bytes: usize,
}

impl Batch {
    pub fn new(lines_max: usize) -> Batch {
        Batch {
            room: lines_max,
            ..Batch::default()
        }
    }

    pub fn is_full(&self) -> bool {
        self.room == 0
    }

    /// Returns false if the line must wait for the next batch. The first line always fits.
    pub fn push(&mut self, line: &str) -> bool {
        if !self.lines.is_empty() && self.size_bytes + line.len() > SOURCE_BATCH_BYTES_MAX {
            self.room = 0;
        }
        if self.is_full() {
            return false;
        }
        (self.room, self.size_bytes) = (self.room - 1, self.size_bytes + line.len());
        if line.len() <= SOURCE_LINE_BYTES_MAX {
            self.lines.push(line.to_owned());
        } else {
            self.note_loss(&format!("a line of {} bytes was shortened", line.len()));
            self.lines.push(shorten(line));
        }
        true
    }

    pub fn note_loss(&mut self, loss: &str) {
        match &mut self.loss {
            None => self.loss = Some(loss.to_owned()),
            Some(earlier) if earlier.len() < LOSS_BYTES_MAX => *earlier = format!("{earlier}; {loss}"),
            Some(_) => {}
        }
    }
}

/// Skipping the line would let an intruder suppress an alert with a long command line.
///
/// JSON keeps its structure. Other text keeps both ends, so that its writer still decides how it ends.
fn shorten(line: &str) -> String {
    let is_json = line.trim_start().starts_with(['{', '[']);
    let as_json = [8 << 10, 256].into_iter().filter(|_| is_json);
    as_json
        .map(|bytes_max| shorten_strings(line, bytes_max))
        .find(|shortened| shortened.len() <= SOURCE_LINE_BYTES_MAX)
        .unwrap_or_else(|| {
            let half = SOURCE_BATCH_BYTES_MAX / 2;
            let end = (line.len() - half..).find(|at| line.is_char_boundary(*at));
            let end = &line[end.unwrap_or(line.len())..];
            format!("{}{GAP}{end}", values::first_bytes(line, half))
        })
}

/// Cuts each string of a JSON text after about `bytes_max`, never within an escape.
fn shorten_strings(json: &str, bytes_max: usize) -> String {
    let (mut shortened, mut rest) = (String::new(), json);
    while let Some((before, string)) = rest.split_once('"') {
        let (mut length, mut kept) = (0, 0);
        while let Some(next) = string[length..].chars().next().filter(|next| *next != '"') {
            let unit = match (next, string.as_bytes().get(length + 1)) {
                ('\\', Some(b'u')) if string.get(length..length + 6).is_some() => 6,
                ('\\', Some(escaped)) if escaped.is_ascii() => 2,
                _ => next.len_utf8(),
            };
            length += unit;
            if length <= bytes_max {
                kept = length;
            }
        }
        let gap = if kept < length { GAP } else { "" };
        shortened.extend([before, "\"", &string[..kept], gap, "\""]);
        rest = string.get(length + 1..).unwrap_or_default();
    }
    shortened + rest
}
