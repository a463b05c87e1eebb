//! Turns bytes into clean text, and repairs hashes that a page layout has split.

use std::borrow::Cow;

use super::Line;
use crate::ReadError;
use crate::collector::Collector;

const HASH_LENGTHS: [usize; 3] = [32, 40, 64];
/// Formats that are not read: how they begin, their name, and the way out.
const OTHER_FORMATS: &[(&[u8], &str, &str)] = &[
    (
        b"\xd0\xcf\x11\xe0",
        "an old or encrypted Office file, or a damaged Outlook mail",
        "save it as .xlsx, .docx or CSV, or save the mail again",
    ),
    (
        b"%PDF",
        "a PDF",
        "copy its text into a file, or use `pdftotext -layout`",
    ),
    (b"{\\rtf", "rich text", "save it as plain text"),
];

/// The text, with `\n` as its line end.
pub(super) fn text<'a>(content: &'a [u8], out: &mut Collector<'_>) -> Result<Cow<'a, str>, ReadError> {
    if let Some((_, name, advice)) = OTHER_FORMATS
        .iter()
        .find(|(magic, ..)| content.starts_with(magic))
    {
        return Err(ReadError::Format(name, advice));
    }
    let strict = values::text::decode(content);
    out.is_encoding_guessed = strict.is_err();
    let mut text = strict.unwrap_or_else(|_| values::text::decode_lossy(content));
    if has_mixed_encodings(content) {
        let advice = "`>>` in PowerShell causes this; save each part as UTF-8";
        return Err(ReadError::Format("partly UTF-16 and partly UTF-8", advice));
    }
    if out.is_encoding_guessed {
        out.note("the text is not valid UTF-8 or UTF-16, so its encoding was guessed");
    }
    // Joined files have byte-order marks inside, and text from web pages has invisible characters.
    if !text.is_ascii() {
        text = text
            .replace(['\u{feff}', '\u{200b}', '\u{200e}', '\u{2060}', '\u{ad}'], "")
            .into();
    }
    if text.contains('\r') {
        text = text.replace("\r\n", "\n").replace('\r', "\n").into();
    }
    if text.contains('\0') {
        let damaged = || (1..).zip(text.lines()).filter(|(_, line)| line.contains('\0'));
        let is_tar = content.get(257..262) == Some(b"ustar");
        if is_tar || 3 * damaged().count() > text.lines().count() {
            let advice = "unpack it, or save it as UTF-8 text";
            return Err(ReadError::Format("binary, or text with NUL bytes", advice));
        }
        for (number, line) in damaged() {
            out.mark_unread(
                &Line(number),
                &line.replace('\0', "␀"),
                "it has NUL bytes, so it may be damaged",
            );
        }
        text = text.replace('\0', " ").into();
    }
    Ok(text)
}

fn has_mixed_encodings(content: &[u8]) -> bool {
    let is_line = |run: &[u8]| {
        run.len() > 7
            && run.is_ascii()
            && (run.ends_with(b"\n") || run.iter().all(|byte| byte.is_ascii_hexdigit() || *byte == b'.'))
    };
    content.contains(&0)
        && content.windows(3).any(|bytes| matches!(bytes, [0, _, 0]))
        && !content.windows(3).any(|bytes| bytes == [0; 3])
        && content
            .split(|byte| matches!(byte, 0 | 0xff))
            .any(|run| run.split_inclusive(|byte| *byte == b'\n').any(is_line))
}

/// Joins hashes that are wrapped over two lines, or written in pairs as by `certutil`. Lines keep their numbers.
pub(super) fn join_hashes<'a>(text: &'a str, out: &mut Collector<'_>) -> Cow<'a, str> {
    let mut lines: Vec<Cow<'_, str>> = text.lines().map(Cow::from).collect();
    // Whether the last label announced a SHA-256 that has not come whole. None: there was no label.
    let mut expects_sha256 = None;
    for index in 0..lines.len() {
        let line = &lines[index];
        if line.len() == 64 && is_hex(line) {
            expects_sha256 = Some(false);
            continue;
        }
        if is_in_pairs(line) {
            lines[index] = line.replace(' ', "").into();
            continue;
        }
        let lower = line.to_ascii_lowercase();
        if ["sha256", "sha-256", "md5"]
            .iter()
            .any(|label| lower.contains(label))
        {
            expects_sha256 = Some(!lower.contains("md5"));
        }
        let (Some(head), Some(next)) = (long_hex_words(line).next_back(), lines.get(index + 1)) else {
            continue;
        };
        if head.len() == 64 {
            expects_sha256 = Some(false);
            continue;
        }
        let Some(tail) = continuation(head, next) else {
            continue;
        };
        if (head.len(), tail.len()) != (32, 32) || expects_sha256 == Some(true) {
            out.note("a hash that was wrapped over two lines was joined");
            (lines[index], lines[index + 1]) = (
                line.replace(head, &format!("{head}{tail}")).into(),
                next.replacen(tail, "", 1).into(),
            );
        } else if expects_sha256.is_none() {
            out.note("lines of 32 digits are read as MD5; if they are wrapped, write `SHA256:` above them");
            expects_sha256 = Some(false);
        }
    }
    match lines.iter().any(|line| matches!(line, Cow::Owned(_))) {
        true => lines.join("\n").into(),
        false => text.into(),
    }
}

/// The first word of the next line, if it completes a hash.
fn continuation<'a>(head: &str, next: &'a str) -> Option<&'a str> {
    let tail = next
        .trim_start_matches(['>', ' '])
        .split_whitespace()
        .next()?
        .split('"')
        .next()?
        .trim_end_matches(['.', ',', ')']);
    let fits = !tail.is_empty() && is_hex(tail) && HASH_LENGTHS.contains(&(head.len() + tail.len()));
    // After a whole hash, the next record may begin with a date or an id.
    let is_next_record = HASH_LENGTHS.contains(&head.len())
        && (tail.parse::<u32>().is_ok() || long_hex_words(next).any(|word| word != tail));
    (fits && !is_next_record).then_some(tail)
}

fn long_hex_words(line: &str) -> impl DoubleEndedIterator<Item = &str> {
    line.split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| word.len() >= 8 && is_hex(word))
}

fn is_in_pairs(line: &str) -> bool {
    let pairs = || line.trim().split(' ');
    pairs().all(|pair| pair.len() == 2 && is_hex(pair)) && HASH_LENGTHS.contains(&(2 * pairs().count()))
}

fn is_hex(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}
