//! The headers of a mail in text form (RFC 5322).

use mail_parser::decoders::charsets::map::charset_decoder;
use mail_parser::{HeaderName, Message, MessageParser, MimeHeaders as _};

use crate::{HEADERS_BYTES_MAX, Headers, address, date, encoded_words, lines};

/// Whether the text begins with headers that only a mail has. A `Date` or a `Subject` alone may begin any note.
pub(crate) fn is_mail(text: &[u8]) -> bool {
    let block = header_block(text);
    let names: Vec<&[u8]> = lines(block).filter_map(header_name).collect();
    let has = |wanted: &str| {
        names
            .iter()
            .any(|name| name.eq_ignore_ascii_case(wanted.as_bytes()))
    };
    header_name(block).is_some()
        && block.contains(&b'@')
        && ["from", "message-id", "received"].into_iter().any(has)
        && ["from", "to", "subject", "date", "message-id"]
            .into_iter()
            .filter(|name| has(name))
            .count()
            > 1
}

/// The name of the header with which the text begins.
pub(crate) fn header_name(text: &[u8]) -> Option<&[u8]> {
    let end = text
        .iter()
        .position(|byte| !byte.is_ascii_alphanumeric() && !b"-_.".contains(byte))?;
    // The obsolete syntax allows spaces before the colon.
    (end > 0 && text[end..].iter().find(|byte| !b" \t".contains(byte)) == Some(&b':')).then_some(&text[..end])
}

/// None if the text has no header of a mail.
pub(crate) fn headers(text: &[u8]) -> Option<Headers> {
    let block = header_block(text);
    let mut decoded = decoded(block);
    // The parser drops a last header that has no line end.
    decoded.push_str("\n\n");
    let message = MessageParser::new().parse_headers(decoded.as_bytes())?;
    let count = |name: &HeaderName<'_>| {
        message
            .headers()
            .iter()
            .filter(|header| header.name == *name)
            .count()
    };
    let single = [HeaderName::Date, HeaderName::Subject, HeaderName::MessageId];
    if count(&HeaderName::From) + single.iter().map(count).sum::<usize>() == 0 {
        return None;
    }
    let repeated = single.iter().filter(|name| count(name) > 1);
    let mut notes: Vec<String> = repeated
        .map(|name| {
            format!(
                "the mail has several {} headers; the event has the last",
                name.as_str()
            )
        })
        .collect();
    if block.len() == HEADERS_BYTES_MAX {
        notes.push(format!(
            "only the first {HEADERS_BYTES_MAX} bytes of the headers are read"
        ));
    }
    let date = message.header_raw(HeaderName::Date).and_then(date::parse);
    if date.is_none() && count(&HeaderName::Date) > 0 {
        notes.push(
            "the mail's Date header is left out: it is invalid, or its time zone is unknown".to_owned(),
        );
    }
    let from_all = addresses(&message, &HeaderName::From);
    if from_all.len() < count(&HeaderName::From) {
        notes.push("the mail has a From header without an address".to_owned());
    }
    if message.subject().is_some_and(encoded_words::is_undecoded) {
        notes.push("the mail's Subject has characters that cannot be decoded".to_owned());
    }
    Some(Headers {
        from: None,
        from_all,
        to: addresses(&message, &HeaderName::To),
        subject: message.subject().map(str::to_owned),
        message_uid: message.message_id().map(str::to_owned),
        date,
        notes,
    })
}

pub(crate) fn header_block(text: &[u8]) -> &[u8] {
    let text = &text[..text.len().min(HEADERS_BYTES_MAX)];
    let headers = lines(text).take_while(|line| !matches!(*line, b"\n" | b"\r\n"));
    &text[..headers.map(<[u8]>::len).sum()]
}

/// Some programs write headers in the charset of the body, without marking them.
pub(crate) fn decoded(block: &[u8]) -> String {
    let message = MessageParser::new().parse_headers(block);
    let charset = message
        .as_ref()
        .and_then(|message| message.content_type()?.attribute("charset"));
    let decoder = charset
        .and_then(|charset| charset_decoder(charset.as_bytes()))
        .filter(|decode| decode(b"From: a+b") == "From: a+b");
    let decode = |line: &[u8]| match decoder {
        // ISO-2022-JP is valid UTF-8, and shows by its escapes.
        Some(decode) if std::str::from_utf8(line).is_err() || line.contains(&0x1b) => decode(line),
        _ => values::text::decode_lossy(line).into_owned(),
    };
    let block = encoded_words::escape_raw_bytes(block);
    let text: String = lines(&block).map(decode).map(standard_spelling).collect();
    encoded_words::join(&text)
}

/// Rewrites what the parser would misread: Outlook's `Name [mailto:ADDRESS]`, and Windows' names of charsets.
fn standard_spelling(mut line: String) -> String {
    if (line.starts_with("From:") || line.starts_with("To:"))
        && line.contains("[mailto:")
        && !line.contains('<')
    {
        line = line.replace("[mailto:", "<").replace(']', ">");
    }
    for (alias, name) in [
        ("=?cp932?", "=?shift_jis?"),
        ("=?cp949?", "=?euc-kr?"),
        ("=?cp950?", "=?big5?"),
    ] {
        line = line.replace(alias, name).replace(&alias.to_uppercase(), name);
    }
    line
}

fn addresses(message: &Message<'_>, name: &HeaderName<'_>) -> Vec<String> {
    let headers = message.headers().iter().filter(|header| header.name == *name);
    headers
        .flat_map(|header| {
            let parsed = header.value.as_address().into_iter().flat_map(|list| list.iter());
            let lenient: Vec<_> = parsed
                .filter_map(|one| one.address().map(str::to_owned))
                .collect();
            message
                .raw_message
                .get(header.offset_start as usize..header.offset_end as usize)
                .and_then(|raw| address::list(&String::from_utf8_lossy(raw)))
                .filter(|strict| strict.len() >= lenient.len())
                .unwrap_or(lenient)
        })
        .collect()
}
