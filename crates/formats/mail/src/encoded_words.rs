//! Joins adjacent encoded words (RFC 2047). Some programs cut a word inside a character, and the parser decodes each
//! word alone.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mail_parser::parsers::MessageStream;

/// An encoded word within a text.
struct Word<'a> {
    charset: &'a str,
    bytes: Vec<u8>,
    /// The text that follows it.
    rest: &'a str,
}

/// Escapes the bytes beyond ASCII within words. They are in the charset of their word, not in that of the header.
pub(crate) fn escape_raw_bytes(headers: &[u8]) -> Vec<u8> {
    let mut pieces: Vec<Vec<u8>> = headers.split(|byte| *byte == b'?').map(Vec::from).collect();
    for at in 4..pieces.len() {
        if let [before, _charset, encoding, text, after] = &mut pieces[at - 4..=at]
            && before.ends_with(b"=")
            && encoding.eq_ignore_ascii_case(b"q")
            && after.starts_with(b"=")
        {
            let escape = |byte: &u8| match byte.is_ascii() {
                true => vec![*byte],
                false => format!("={byte:02X}").into_bytes(),
            };
            *text = text.iter().flat_map(escape).collect();
        }
    }
    pieces.join(&b'?')
}

/// Whether the text of a header has lost characters, or still has a word that could not be decoded.
pub(crate) fn is_undecoded(text: &str) -> bool {
    let is_word = |rest: &str| matches!(rest.split('?').nth(1), Some("B" | "b" | "Q" | "q"));
    text.contains('\u{fffd}') || text.split("=?").skip(1).any(is_word)
}

/// The headers, with each run of encoded words in one charset as a single word.
pub(crate) fn join(headers: &str) -> String {
    let mut joined = String::with_capacity(headers.len());
    let mut rest = headers;
    while let Some(start) = rest.find("=?") {
        joined.push_str(&rest[..start]);
        rest = &rest[start..];
        let Some(mut run) = word(rest) else {
            joined.push_str("=?");
            rest = &rest[2..];
            continue;
        };
        let first = &rest[..rest.len() - run.rest.len()];
        let mut is_single = true;
        while !is_stateful(run.charset)
            && let Some(next) = word(run.rest.trim_ascii_start())
            && next.charset.eq_ignore_ascii_case(run.charset)
        {
            run.bytes.extend(next.bytes);
            (run.rest, is_single) = (next.rest, false);
        }
        match is_single {
            true => joined.push_str(first),
            false => joined.push_str(&format!("=?{}?B?{}?=", run.charset, STANDARD.encode(run.bytes))),
        }
        // Space between words is no part of the text, but the parser keeps it in parameters.
        rest = Some(run.rest.trim_ascii_start())
            .filter(|rest| word(rest).is_some())
            .unwrap_or(run.rest);
    }
    joined + rest
}

/// Whether each word in a charset starts in a state of its own, so that the bytes of words cannot be joined.
fn is_stateful(charset: &str) -> bool {
    let name = charset.to_ascii_lowercase();
    name.contains("2022") || name.starts_with("hz-") || name == "utf-7" || name == "utf-16"
}

/// The word with which the text begins.
fn word(text: &str) -> Option<Word<'_>> {
    let (charset, after) = text.strip_prefix("=?")?.split_once('?')?;
    let (encoding, after) = after.split_once('?')?;
    let (data, rest) = after.split_once('?')?;
    let rest = rest.strip_prefix('=')?;
    if charset.contains(char::is_whitespace) || data.contains('\n') {
        return None;
    }
    let mut stream = MessageStream::new(&after.as_bytes()[..data.len() + "?=".len()]);
    let bytes = match encoding {
        "B" | "b" => stream.decode_base64_word()?,
        "Q" | "q" => stream.decode_quoted_printable_word()?,
        _ => return None,
    };
    Some(Word { charset, bytes, rest })
}
