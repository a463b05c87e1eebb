//! Mails as people save them: RFC 822 text, Outlook's compound file, or many in an mbox.
//!
//! The content decides what a file is, never its name. [`headers()`] reads only the headers, and [`parts()`] the texts
//! in which indicators are sought. [`examine()`] and [`delivery()`] take a suspect mail apart. Nothing here does IO.

mod address;
mod attachment;
mod date;
mod delivery;
mod encoded_words;
mod examine;
mod file_name;
mod html;
mod links;
mod mbox;
mod mime;
mod outlook;
mod parts;
mod report;
mod rfc822;
mod tree;

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

pub use delivery::{Delivery, Hop, delivery};
pub use examine::{Attachment, Examined, Observable, body_text, examine};
pub use mbox::split_mbox;
pub use parts::{Part, parts};
pub use report::{Forwarded, reporter};
pub use tree::Field;

/// The media type of a mail as text.
pub const RFC822: &str = "message/rfc822";
/// The media type of a mail that Outlook saved.
pub const OUTLOOK: &str = "application/vnd.ms-outlook";

/// The part of a mail that is searched for headers.
const HEADERS_BYTES_MAX: usize = 256 << 10;
/// Senders, and recipients, that are kept.
const ADDRESSES_MAX: usize = 50;
/// Characters that are kept of one header.
const HEADER_CHARS_MAX: usize = 1_000;

/// The decoded headers of a mail. Serialized, they are `event.email`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Headers {
    /// The first sender.
    pub from: Option<String>,
    /// The addresses of all `From` headers. Forged mails have several, and programs disagree on which one counts.
    pub from_all: Vec<String>,
    /// The addresses of all `To` headers.
    pub to: Vec<String>,
    /// The subject.
    pub subject: Option<String>,
    /// The `Message-ID`, without its brackets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message_uid: Option<String>,
    /// RFC 3339. Missing if the mail has no valid date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<String>,
    /// What is ambiguous or was left out, for the person who submitted the mail.
    #[serde(skip)]
    pub notes: Vec<String>,
}

/// Why a file cannot be read as one mail.
#[derive(Debug, thiserror::Error)]
pub enum MailError {
    /// It has no headers of a mail.
    #[error(
        "it is not a mail (message/rfc822): it has no From, Date, Subject or Message-ID header; set its media type with --media"
    )]
    NoHeaders,
    /// A body or an attachment cannot be decoded.
    #[error("a part of the mail is cut off or wrongly encoded: save its text and attachments as files")]
    Damaged,
    /// It is an mbox.
    #[error("it is an mbox with several mails: submit each mail separately, as `cordon event send` does")]
    Several,
    /// It was a compound file before a program treated it as text.
    #[error(
        "it is an Outlook mail that was damaged by a conversion of its encoding: copy the original again, as a binary file"
    )]
    Converted,
    /// It is a damaged compound file, or one of another program.
    #[error("it is not a valid Outlook mail ({0}): save it again, or set its media type with --media")]
    Outlook(#[from] std::io::Error),
}

/// The media type of a file, if its content is a mail.
pub fn recognize(file: &[u8]) -> Option<&'static str> {
    if file.starts_with(outlook::SIGNATURE) {
        return outlook::is_mail(file).then_some(OUTLOOK);
    }
    rfc822::is_mail(mbox::skip_separator(&byte_text(file))).then_some(RFC822)
}

/// Reads the headers of one mail.
///
/// # Errors
/// The file is not a mail, or has several.
pub fn headers(file: &[u8]) -> Result<Headers, MailError> {
    let headers = if file.starts_with(outlook::SIGNATURE) {
        outlook::headers(file)?
    } else if outlook::was_converted(file) {
        return Err(MailError::Converted);
    } else {
        let text = byte_text(file);
        if mbox::mails(&text).nth(1).is_some() {
            return Err(MailError::Several);
        }
        rfc822::headers(mbox::skip_separator(&text)).ok_or(MailError::NoHeaders)?
    };
    Ok(headers.normalized())
}

impl Headers {
    /// Applies the limits, and gives addresses the spelling of the type `email`.
    fn normalized(mut self) -> Headers {
        for (name, addresses) in [("From", &mut self.from_all), ("To", &mut self.to)] {
            if addresses.len() > ADDRESSES_MAX {
                let count = addresses.len();
                self.notes.push(format!(
                    "{name} has {count} addresses; the event has the first {ADDRESSES_MAX}"
                ));
                addresses.truncate(ADDRESSES_MAX);
            }
            for address in addresses {
                *address = canonical_address(address);
            }
        }
        let addresses = self.from_all.iter_mut().chain(&mut self.to);
        for text in addresses.chain(&mut self.subject).chain(&mut self.message_uid) {
            if let Some((end, _)) = text.char_indices().nth(HEADER_CHARS_MAX) {
                text.truncate(end);
                self.notes
                    .push(format!("a header is cut after {HEADER_CHARS_MAX} characters"));
            }
        }
        self.notes.dedup();
        self.from = self.from_all.first().cloned();
        if self.from_all.len() > 1 {
            self.notes.push(format!(
                "the mail has several senders: {}; `email.from` is the first, `email.from_all` has all",
                self.from_all.join(", ")
            ));
        }
        self
    }
}

fn canonical_address(address: &str) -> String {
    match values::parse(values::Kind::Email, address) {
        // Refanging would let a sender pose as the owner of another address.
        Ok(parsed) if !parsed.was_defanged => parsed.text,
        _ => address.to_owned(),
    }
}

/// The text without a byte-order mark and leading blank lines. UTF-16 becomes UTF-8; other charsets stay.
fn byte_text(file: &[u8]) -> Cow<'_, [u8]> {
    let text: Cow<'_, [u8]> = match file {
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [1..=255, 0, 1..=255, 0, ..] | [0, 1..=255, 0, 1..=255, ..] => {
            Cow::Owned(values::text::decode_lossy(file).trim_start().into())
        }
        [0xef, 0xbb, 0xbf, text @ ..] | text => {
            Cow::Borrowed(within_emlx(text).unwrap_or(text).trim_ascii_start())
        }
    };
    if text.contains(&b'\n') {
        return text;
    }
    // Old programs for the Mac end lines with a carriage return alone.
    text.iter()
        .map(|&byte| if byte == b'\r' { b'\n' } else { byte })
        .collect()
}

/// Apple Mail writes the length of the mail on a line before it, and its own data after it.
fn within_emlx(text: &[u8]) -> Option<&[u8]> {
    let (first, rest) = text.split_at(lines(text).next()?.len());
    let length: usize = str::from_utf8(first).ok()?.trim().parse().ok()?;
    let split = rest
        .split_at_checked(length)
        .filter(|(_, after)| after.trim_ascii_start().starts_with(b"<?xml"));
    Some(split.map_or(rest, |(mail, _)| mail))
}

/// The lines of a text, with their ends.
fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split_inclusive(|byte| *byte == b'\n')
}
