//! Mends the strings of JSON that a strict parser refuses.
//!
//! Products copy file names and log lines into their JSON byte by byte. An intruder chooses those bytes, and must not
//! be able to suppress an alert with them.

use std::borrow::Cow;

/// Replaces bytes that are not UTF-8 and halves of surrogate pairs by U+FFFD, and escapes control characters in
/// strings. Line ends stay, so a string that is cut off is still an error.
pub(crate) fn strings(json: &[u8]) -> Cow<'_, str> {
    let text = String::from_utf8_lossy(json);
    let (mut mended, mut copied) = (String::new(), 0);
    let (mut at, mut is_string) = (0, false);
    while let Some(&byte) = text.as_bytes().get(at) {
        let (length, replacement) = match (byte, is_string) {
            (b'"', _) | (b'\n', true) => {
                is_string = !is_string;
                (1, None)
            }
            (b'\\', true) => match (code_unit(&text, at), code_unit(&text, at + 6)) {
                (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => (12, None),
                (Some(0xd800..=0xdfff), _) => (6, Some(char::REPLACEMENT_CHARACTER.to_string())),
                _ => (2, None),
            },
            (..b' ', true) => (1, Some(format!("\\u{byte:04x}"))),
            _ => (1, None),
        };
        if let Some(replacement) = replacement {
            mended.extend([&text[copied..at], &replacement]);
            copied = at + length;
        }
        at += length;
    }
    match copied {
        0 => text,
        _ => Cow::Owned(mended + &text[copied..]),
    }
}

/// The value of an escape `\uXXXX` at this place.
fn code_unit(text: &str, at: usize) -> Option<u16> {
    u16::from_str_radix(text.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok()
}
