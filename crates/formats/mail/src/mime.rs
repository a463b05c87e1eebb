//! The parts of a mail in text form (RFC 2045 and 2046).
//!
//! `mail-parser` reads only the headers here. Its own tree has no limit on depth, and converts text attachments to
//! UTF-8, which changes their hashes.

use mail_parser::decoders::base64::base64_decode;
use mail_parser::decoders::charsets::map::charset_decoder;
use mail_parser::decoders::quoted_printable::quoted_printable_decode_char;
use mail_parser::{HeaderName, MessageParser, MimeHeaders as _};

use crate::html::Page;
use crate::tree::{Body, Budget, Mail};
use crate::{HEADERS_BYTES_MAX, RFC822, encoded_words, file_name, lines, rfc822};

/// What the headers of a part say about its content.
#[derive(Default)]
struct Content {
    media: String,
    boundary: Option<String>,
    charset: Option<String>,
    encoding: String,
    name: Option<String>,
    is_attachment: bool,
    /// Lines that end in a space continue without it (RFC 3676).
    deletes_spaces: bool,
    /// It has several different headers for its type or its encoding. Programs disagree on which one counts.
    is_contradictory: bool,
}

/// Adds the bodies and attachments of a part to the mail. False: no further part of this level can be read.
///
/// `default_media` counts if the part declares no type.
pub(crate) fn read_part(
    part: &[u8],
    default_media: &str,
    mail: &mut Mail,
    depth: usize,
    budget: &mut Budget,
) -> bool {
    if !budget.admits_part(depth) {
        return false;
    }
    let (head, body) = split_head(part);
    if head.len() > HEADERS_BYTES_MAX {
        budget.omit(format!(
            "only the first {HEADERS_BYTES_MAX} bytes of the headers are read"
        ));
    }
    let mut content = Content::of(head).unwrap_or_default();
    if content.media.is_empty() {
        default_media.clone_into(&mut content.media);
    }
    if content.is_contradictory {
        budget.omit("a part declares several types or encodings, and is read in only one");
    }
    let is_multipart = content.media.starts_with("multipart/");
    if let Some(boundary) = content.boundary.as_ref().filter(|_| is_multipart)
        && let Some((_, mut rest)) = next_delimiter(body, boundary)
    {
        let child_media = if content.media == "multipart/digest" {
            RFC822
        } else {
            ""
        };
        while let Some(text) = rest {
            let (child, after) = next_delimiter(text, boundary).unwrap_or_else(|| {
                budget.omit("the mail is cut off: a multipart has no end");
                (text, None)
            });
            rest = after;
            if !read_part(child, child_media, mail, depth + 1, budget) {
                break;
            }
        }
        return true;
    }
    if !budget.admits_bytes(body.len()) {
        return true;
    }
    let bytes = match content.encoding.as_str() {
        "base64" => base64(body),
        "quoted-printable" => Some(quoted_printable(body)),
        "" | "7bit" | "8bit" | "binary" => Some(body.to_vec()),
        _ => None,
    };
    let bytes = bytes.unwrap_or_else(|| {
        budget.omit("a part has an unknown or damaged transfer encoding, and is not decoded");
        body.to_vec()
    });
    // Mail programs show a multipart without parts as text.
    let is_text = is_multipart || matches!(content.media.as_str(), "" | "text/plain" | "text/html");
    if !is_text || content.is_attachment || content.name.is_some() {
        if content
            .name
            .as_ref()
            .is_some_and(|name| encoded_words::is_undecoded(name))
        {
            budget.omit("the name of an attachment has characters that cannot be decoded");
        }
        mail.attach(content.name, content.media, bytes, depth, budget);
        return true;
    }
    let text = decode_text(&bytes, content.charset.as_deref().unwrap_or_default()).unwrap_or_else(|| {
        budget.omit("the charset of a text is unknown or wrong: the text is read as UTF-8");
        values::text::decode_lossy(&bytes).into_owned()
    });
    if is_multipart {
        budget.omit("a multipart lacks its boundary, and is read as text");
    }
    let body = match content.media.as_str() {
        "text/html" => Body::Html(Page::read(&text)),
        _ if content.deletes_spaces => Body::Text(unflowed(&text)),
        _ => Body::Text(text),
    };
    let (Body::Text(text) | Body::Html(Page { text, .. })) = &body;
    if text.lines().any(announces_encoding) {
        budget.omit(
            "the text holds an encoded file, a PGP message or the source of a mail, which is not decoded",
        );
    }
    mail.bodies.push(body);
    true
}

/// None if the charset is not known, or would destroy the text.
fn decode_text(bytes: &[u8], charset: &str) -> Option<String> {
    let charset = charset.trim().to_ascii_lowercase();
    let Some(decode) = charset_decoder(charset.as_bytes()) else {
        let is_utf8 = charset.is_empty() || charset.replace(['-', '_'], "").ends_with("utf8");
        return is_utf8.then(|| values::text::decode_lossy(bytes).into_owned());
    };
    let text = decode(bytes);
    // Some charsets decode to one replacement character. ASCII that is declared as UTF-16 loses its links.
    let is_lost =
        text == "\u{fffd}" || (!text.contains("://") && bytes.windows(3).any(|part| part == b"://"));
    (!is_lost).then_some(text)
}

/// Joins lines that end in a space, without it. Each line of a quotation repeats its marks (RFC 3676, 4.5).
fn unflowed(text: &str) -> String {
    let mut joined = String::with_capacity(text.len());
    let mut open_depth = None;
    for line in text.lines() {
        let content = line.trim_start_matches('>');
        let depth = line.len() - content.len();
        if open_depth != Some(depth) {
            joined.push('\n');
        }
        let content = content.strip_prefix(' ').unwrap_or(content);
        let open = content.strip_suffix(' ');
        open_depth = open.map(|_| depth);
        joined.push_str(open.unwrap_or(content));
    }
    joined
}

/// Whether a line of text says that encoded content follows.
pub(crate) fn announces_encoding(line: &str) -> bool {
    let mut words = line.trim_start_matches(['>', ' ']).split_whitespace();
    match (words.next(), words.next()) {
        (Some("begin" | "begin-base64"), Some(mode)) => {
            u16::from_str_radix(mode, 8).is_ok_and(|mode| (0o400..=0o777).contains(&mode))
        }
        (Some("=ybegin"), _) => true,
        (Some("-----BEGIN"), Some("PGP")) => words.next() == Some("MESSAGE-----"),
        (Some(name), Some(encoding)) => {
            name.eq_ignore_ascii_case("Content-Transfer-Encoding:")
                && ["base64", "quoted-printable"]
                    .iter()
                    .any(|known| encoding.eq_ignore_ascii_case(known))
        }
        _ => false,
    }
}

impl Content {
    fn of(head: &[u8]) -> Option<Content> {
        let head = [rfc822::header_block(head), b"\n\n"].concat();
        let headers = MessageParser::new().parse_headers(&head)?;
        let headers = headers.parts.first()?;
        let attribute = |name| Some(headers.content_type()?.attribute(name)?.to_owned());
        let media = headers
            .content_type()
            .and_then(|media| Some(format!("{}/{}", media.ctype(), media.subtype()?)));
        let differ = |name: HeaderName<'_>| {
            let mut named = headers.headers.iter().filter(|header| header.name == name);
            let first = named.next();
            named.any(|other| first.is_some_and(|first| first.value != other.value))
        };
        Some(Content {
            is_contradictory: differ(HeaderName::ContentType) || differ(HeaderName::ContentTransferEncoding),
            media: media.unwrap_or_default().to_ascii_lowercase(),
            boundary: attribute("boundary"),
            charset: attribute("charset"),
            encoding: headers
                .content_transfer_encoding()
                .unwrap_or_default()
                .trim_matches(['"', ' ', ';'])
                .to_ascii_lowercase(),
            name: headers
                .attachment_name()
                .map(|plain| file_name::of(&head).unwrap_or_else(|| plain.to_owned())),
            is_attachment: headers
                .content_disposition()
                .is_some_and(|disposition| disposition.is_attachment()),
            deletes_spaces: attribute("delsp").is_some_and(|value| value.eq_ignore_ascii_case("yes")),
        })
    }
}

/// The headers and the body. In pasted mails without an empty line, the body begins where the headers stop.
fn split_head(part: &[u8]) -> (&[u8], &[u8]) {
    let mut end = 0;
    for line in lines(part) {
        if matches!(line, b"\n" | b"\r\n") {
            return (&part[..end], &part[end + line.len()..]);
        }
        end += line.len();
    }
    let is_header = |line: &&[u8]| match rfc822::header_name(line) {
        Some(name) => !line[name.len()..].starts_with(b"://"),
        None => line[0].is_ascii_whitespace(),
    };
    part.split_at(lines(part).take_while(is_header).map(<[u8]>::len).sum())
}

/// The text before the next delimiter, and the text from the next part on, if there is one.
///
/// Some mail programs also show parts that follow the closing delimiter.
fn next_delimiter<'a>(text: &'a [u8], boundary: &str) -> Option<(&'a [u8], Option<&'a [u8]>)> {
    let (mut start, mut part) = (0, None);
    for line in lines(text) {
        let tail = line
            .strip_prefix(b"--")
            .and_then(|line| line.strip_prefix(boundary.as_bytes()));
        if let Some(tail @ (b"" | b"--")) = tail.map(<[u8]>::trim_ascii) {
            // The line end before a delimiter belongs to the delimiter.
            let ([before @ .., b'\r', b'\n'] | [before @ .., b'\n'] | before) = &text[..start];
            let part = *part.get_or_insert(before);
            if tail.is_empty() {
                return Some((part, Some(&text[start + line.len()..])));
            }
        }
        start += line.len();
    }
    part.map(|part| (part, None))
}

/// Characters outside the alphabet are ignored (RFC 2045, 6.8). Senders add them to defeat strict scanners.
fn base64(text: &[u8]) -> Option<Vec<u8>> {
    let mut clean = Vec::with_capacity(text.len() + 2);
    clean.extend(
        text.iter()
            .filter(|byte| byte.is_ascii_alphanumeric() | matches!(byte, b'+' | b'/' | b'=')),
    );
    clean.resize(clean.len().next_multiple_of(4), b'=');
    base64_decode(&clean)
}

/// An invalid escape stays as written, as in mail programs.
fn quoted_printable(text: &[u8]) -> Vec<u8> {
    let mut pieces = text.split(|byte| *byte == b'=');
    let mut decoded = pieces.next().unwrap_or_default().to_vec();
    for piece in pieces {
        let spaces = piece.iter().take_while(|byte| b" \t\r".contains(byte)).count();
        if let [b'\n', rest @ ..] = &piece[spaces..] {
            decoded.extend_from_slice(rest);
        } else if let [high, low, rest @ ..] = piece
            && let Some(byte) = quoted_printable_decode_char(*high, *low)
        {
            decoded.push(byte);
            decoded.extend_from_slice(rest);
        } else {
            decoded.push(b'=');
            decoded.extend_from_slice(piece);
        }
    }
    // The line end of a last soft break went with the delimiter.
    if text.ends_with(b"=") {
        decoded.pop();
    }
    decoded
}
