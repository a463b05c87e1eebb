//! The decoded subject, bodies and attachments of a mail.

use mail_parser::{MessageParser, MimeHeaders as _, PartType};

use crate::{MailError, OUTLOOK, byte_text, lines, outlook, recognize, rfc822, split_mbox};

/// A name for people, and the content.
pub type Part = (String, Vec<u8>);

/// The parts of a mail, or the mails of an mbox. An attached mail is one part. Another file has no parts.
///
/// # Errors
/// The mail is damaged.
pub fn parts(file: &[u8]) -> Result<Vec<Part>, MailError> {
    match recognize(file) {
        None => return Ok(Vec::new()),
        Some(OUTLOOK) => return Ok(outlook::parts(file)?),
        Some(_) => {}
    }
    let mails = split_mbox(file);
    if !mails.is_empty() {
        return Ok((1..).map(|number| format!("mail {number}")).zip(mails).collect());
    }
    let text = byte_text(file);
    let message = MessageParser::new().parse(&*text).ok_or(MailError::NoHeaders)?;
    let mut parts = vec![("subject".to_owned(), message.subject().unwrap_or_default().into())];
    let technical = [
        "Received",
        "Message-ID",
        "MIME-Version",
        "Content-Type",
        "Content-Transfer-Encoding",
    ];
    if technical.into_iter().all(|name| message.header(name).is_none()) {
        parts.push(("text".to_owned(), without_envelope(&text)));
        return Ok(parts);
    }
    for part in &message.parts {
        let subtype = part.content_type().and_then(|media| media.subtype());
        let content = match &part.body {
            _ if part.is_encoding_problem => return Err(MailError::Damaged),
            _ if subtype.is_some_and(|subtype| subtype.ends_with("-signature")) => continue,
            PartType::Multipart(_) => continue,
            PartType::Html(html) => format!("<html>{html}</html>").into(),
            // A text attachment in UTF-16 rarely declares its charset.
            PartType::Text(text) if text.contains('\0') => {
                text.trim_start_matches('\u{fffd}').replace('\0', "").into()
            }
            _ => part.contents().to_vec(),
        };
        parts.push((part.attachment_name().unwrap_or("body").to_owned(), content));
    }
    Ok(parts)
}

/// In a mail that was pasted as text, the body may follow the headers without an empty line.
fn without_envelope(text: &[u8]) -> Vec<u8> {
    let envelope = ["from", "to", "cc", "reply-to", "date", "sent", "subject"];
    let is_envelope = |name: &[u8]| {
        envelope
            .iter()
            .any(|known| name.eq_ignore_ascii_case(known.as_bytes()))
    };
    let block = rfc822::header_block(text);
    let kept = lines(block).map(|line| {
        if rfc822::header_name(line).is_some_and(is_envelope) {
            b"\n"
        } else {
            line
        }
    });
    kept.flatten().chain(&text[block.len()..]).copied().collect()
}
