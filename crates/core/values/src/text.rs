//! Bytes to text, as editors and shells save it.

use std::borrow::Cow;

use encoding_rs::WINDOWS_1252;

/// UTF-16 without a byte-order mark is recognised by so many bytes at the start.
const SAMPLE_BYTES: usize = 512;

/// Bytes that are neither UTF-8 nor UTF-16.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "line {line} is not valid {encoding}: save the file as UTF-8 (in PowerShell: `Set-Content -Encoding utf8`)"
)]
pub struct EncodingError {
    /// The line of the first invalid byte, from 1.
    pub line: usize,
    encoding: &'static str,
}

/// Reads UTF-8 or UTF-16, with or without a byte-order mark.
///
/// # Errors
/// The bytes are in another encoding, or are damaged.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let invalid_after = |valid: &[u8], encoding| EncodingError {
        line: valid.split(|b| *b == b'\n').count(),
        encoding,
    };
    // The mark of UTF-32 begins like that of UTF-16.
    if bytes.starts_with(b"\xff\xfe\0\0") {
        return Err(invalid_after(&[], "UTF-8"));
    }
    let Some(chars) = utf16(bytes) else {
        return match str::from_utf8(bytes) {
            Ok(text) => Ok(Cow::Borrowed(skip_bom(text))),
            Err(error) => Err(invalid_after(&bytes[..error.valid_up_to()], "UTF-8")),
        };
    };
    let mut text = String::with_capacity(bytes.len() / 2);
    for c in chars {
        text.push(c.ok_or_else(|| invalid_after(text.as_bytes(), "UTF-16"))?);
    }
    Ok(Cow::Owned(text))
}

/// Like [`decode`], but reads bytes that are not UTF-8 as Windows-1252, and damaged UTF-16 as U+FFFD.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    if let Some(chars) = utf16(bytes) {
        return chars.map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER)).collect();
    }
    if let Ok(text) = str::from_utf8(bytes) {
        return Cow::Borrowed(skip_bom(text));
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).utf8_chunks() {
        text.push_str(chunk.valid());
        text.push_str(&WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0);
    }
    Cow::Owned(text)
}

/// The text after its byte-order mark, if it has one.
pub fn skip_bom(text: &str) -> &str {
    text.trim_start_matches('\u{feff}')
}

/// The text without the blank lines before and after it. Spaces within its first and last line stay.
pub fn trim_blank_lines(text: &str) -> &str {
    let end = text.trim_end_matches(is_blank).len();
    let end = text[end..].find(['\r', '\n']).map_or(text.len(), |at| end + at);
    let start = end - text[..end].trim_start_matches(is_blank).len();
    let start = text[..start].rfind(['\r', '\n']).map_or(0, |at| at + 1);
    &text[start..end]
}

/// The text with its code fences and its `#` and `//` comment lines made empty, so that line numbers stay.
pub fn blank_out_comments(text: &str) -> String {
    let is_comment = |line: &str| {
        ["```", "#", "//"]
            .iter()
            .any(|mark| line.trim_start().starts_with(mark))
    };
    let lines = text.lines().map(|line| if is_comment(line) { "" } else { line });
    lines.collect::<Vec<_>>().join("\n")
}

/// Whether a character is white space, or an invisible mark that comes along when text is copied.
pub fn is_blank(c: char) -> bool {
    c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202c}')
}

/// The characters after the byte-order mark, if the bytes are UTF-16. A damaged character is None.
fn utf16(bytes: &[u8]) -> Option<impl Iterator<Item = Option<char>>> {
    let (pairs, odd_byte) = bytes.as_chunks::<2>();
    let sample = &pairs[..pairs.len().min(SAMPLE_BYTES / 2)];
    let is_mostly_ascii = |unit: fn([u8; 2]) -> u16| {
        let ascii = sample
            .iter()
            .filter(|pair| matches!(unit(**pair), 9..=13 | 32..=126));
        2 * ascii.count() > sample.len()
    };
    let unit: fn([u8; 2]) -> u16 = match pairs.first()? {
        [0xff, 0xfe] => u16::from_le_bytes,
        [0xfe, 0xff] => u16::from_be_bytes,
        _ if !sample.as_flattened().contains(&0) => return None,
        _ if is_mostly_ascii(u16::from_le_bytes) => u16::from_le_bytes,
        _ if is_mostly_ascii(u16::from_be_bytes) => u16::from_be_bytes,
        _ => return None,
    };
    let units = pairs.iter().copied().map(unit).skip_while(|unit| *unit == 0xfeff);
    Some(
        char::decode_utf16(units)
            .map(Result::ok)
            .chain(odd_byte.iter().map(|_| None)),
    )
}

/// A hint for a syntax error in a text with a no-break space, which looks like an ordinary one.
pub fn no_break_space_hint(text: &str) -> Option<String> {
    let line = text
        .lines()
        .position(|line| line.contains(['\u{a0}', '\u{202f}']))?
        + 1;
    Some(format!(
        "line {line} has a no-break space, as text from a web page often has: replace it with an ordinary space"
    ))
}

/// A parser's message about this text, followed by [`no_break_space_hint`] if that applies.
pub fn syntax_error(text: &str, message: impl std::fmt::Display) -> String {
    let message = message.to_string().trim_end().to_owned();
    match no_break_space_hint(text) {
        Some(hint) => format!("{message}; {hint}"),
        None => message,
    }
}
