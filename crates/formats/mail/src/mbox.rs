//! An mbox (RFC 4155): mails one after another, each behind a line `From SENDER DATE`.
//!
//! `mail-parser` splits at every line that begins with `From `. Not all programs quote such lines in a body.

use crate::{byte_text, lines, rfc822::header_name};

/// The mails of an mbox, without its separators and quoting. Empty if the file is no mbox.
pub fn split_mbox(file: &[u8]) -> Vec<Vec<u8>> {
    mails(&byte_text(file)).map(unquoted).collect()
}

/// The mails as they stand in the text.
pub(crate) fn mails(mut text: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let rest = after_separator(text)?;
        let mut end = 0;
        for line in lines(rest) {
            if after_separator(&rest[end..]).is_some() {
                break;
            }
            end += line.len();
        }
        text = &rest[end..];
        Some(&rest[..end])
    })
}

/// Some programs write a separator before a single mail too.
pub(crate) fn skip_separator(text: &[u8]) -> &[u8] {
    after_separator(text).unwrap_or(text)
}

/// A separator has a time of day or next to nothing, and a header follows it.
fn after_separator(text: &[u8]) -> Option<&[u8]> {
    // `From : ADDRESS` is a header in the obsolete syntax.
    let text = text
        .strip_prefix(b"From ")
        .filter(|_| header_name(text).is_none())?;
    let (line, rest) = text.split_at(lines(text).next()?.len());
    // A mail that was in an mbox before keeps its old separator, quoted.
    let quoted = lines(rest).take_while(|line| line.starts_with(b">From "));
    let rest = &rest[quoted.map(<[u8]>::len).sum()..];
    let has_time = line
        .windows(3)
        .any(|part| matches!(part, [b'0'..=b'9', b':', b'0'..=b'9']));
    let is_bare = !line.trim_ascii().iter().any(|byte| b" :".contains(byte));
    ((has_time || is_bare) && header_name(rest).is_some()).then_some(rest)
}

fn unquoted(quoted: &[u8]) -> Vec<u8> {
    let mut mail = Vec::with_capacity(quoted.len());
    for line in lines(quoted) {
        let quotes = line.iter().take_while(|byte| **byte == b'>').count();
        let is_quoted = quotes > 0 && line[quotes..].starts_with(b"From ");
        mail.extend_from_slice(&line[usize::from(is_quoted)..]);
    }
    // The blank line at the end belongs to the mbox.
    if let [kept @ .., b'\n', b'\n'] | [kept @ .., b'\n', b'\r', b'\n'] = mail.as_slice() {
        mail.truncate(kept.len() + 1);
    }
    mail
}
