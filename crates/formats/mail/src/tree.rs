//! A whole mail, whatever its format: headers, bodies, attachments, and the mails among them.

use std::collections::BTreeSet;

use mail_parser::parsers::MessageStream;
use serde::{Deserialize, Serialize};

use crate::html::Page;
use crate::{Headers, MailError, byte_text, mbox, mime, outlook, recognize, rfc822};

/// Levels of multiparts and attached mails.
const MAIL_DEPTH_MAX: usize = 20;
/// Parts of a mail and of all mails in it.
const MAIL_PARTS_MAX: usize = 1_000;
/// Decoded bytes of all parts. An attached mail counts again with each of its parts.
const MAIL_DECODED_BYTES_MAX: usize = 256 << 20;

#[derive(Debug, Default)]
pub(crate) struct Mail {
    pub headers: Headers,
    pub fields: Fields,
    pub bodies: Vec<Body>,
    pub files: Vec<File>,
}

#[derive(Debug)]
pub(crate) enum Body {
    Text(String),
    Html(Page),
}

#[derive(Debug)]
pub(crate) struct File {
    pub name: String,
    pub media: String,
    /// Empty for a mail that Outlook embeds, which is no file of its own.
    pub content: Vec<u8>,
    pub mail: Option<Mail>,
}

/// A header field, unfolded and decoded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Field {
    /// The name as written.
    pub name: String,
    /// The text.
    pub value: String,
}

/// Names and unfolded values, with their encoded words as written.
#[derive(Debug, Default)]
pub(crate) struct Fields(pub Vec<(String, String)>);

/// The remaining budget for reading one mail, and the parts that were skipped.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    parts: usize,
    bytes: usize,
    pub omissions: BTreeSet<String>,
}

impl Mail {
    pub fn read(file: &[u8], depth: usize, budget: &mut Budget) -> Result<Mail, MailError> {
        if file.starts_with(outlook::SIGNATURE) {
            return Ok(outlook::read(file, depth, budget)?);
        }
        let text = byte_text(file);
        let text = mbox::skip_separator(&text);
        let mut mail = Mail {
            headers: crate::headers(file)?,
            fields: Fields::read(text),
            ..Mail::default()
        };
        mime::read_part(text, "", &mut mail, depth, budget);
        Ok(mail)
    }

    /// Adds an attachment, and reads it if it is a mail.
    pub fn attach(
        &mut self,
        name: Option<String>,
        media: String,
        content: Vec<u8>,
        depth: usize,
        budget: &mut Budget,
    ) {
        let is_mail =
            media == crate::RFC822 || (media != "text/rfc822-headers" && recognize(&content).is_some());
        let mail = match is_mail.then(|| Mail::read(&content, depth + 1, budget)) {
            Some(Ok(mail)) => Some(mail),
            Some(Err(_)) => {
                budget.omit("an attached mail is damaged, and is kept only as a file");
                None
            }
            None => None,
        };
        let name = name.filter(|name| !name.is_empty());
        let name = name.unwrap_or_else(|| if is_mail { "attached.eml" } else { "attachment" }.to_owned());
        self.files.push(File {
            name,
            media,
            content,
            mail,
        });
    }
}

impl Fields {
    pub fn read(text: &[u8]) -> Fields {
        let mut fields: Vec<(String, String)> = Vec::new();
        for line in rfc822::decoded(rfc822::header_block(text)).lines() {
            if let Some((_, value)) = fields.last_mut().filter(|_| line.starts_with([' ', '\t'])) {
                value.push(' ');
                value.push_str(line.trim());
            } else if let Some((name, value)) = line.split_once(':') {
                fields.push((name.trim().to_owned(), value.trim().to_owned()));
            }
        }
        Fields(fields)
    }

    /// The values of this name, from the top.
    pub fn all(&self, wanted: &'static str) -> impl Iterator<Item = &str> {
        let named = self
            .0
            .iter()
            .filter(|(name, _)| name.eq_ignore_ascii_case(wanted));
        named.map(|(_, value)| value.trim())
    }

    pub fn first(&self, name: &'static str) -> Option<&str> {
        self.all(name).next()
    }

    /// The display names and addresses in the fields of this name.
    pub fn mailboxes(&self, name: &'static str) -> Vec<(String, String)> {
        let mut mailboxes = Vec::new();
        for value in self.all(name) {
            let line = format!("{value}\n");
            let parsed = MessageStream::new(line.as_bytes()).parse_address();
            let entries = parsed.as_address().into_iter().flat_map(|list| list.iter());
            mailboxes.extend(entries.filter_map(|entry| {
                Some((
                    entry.name().unwrap_or_default().to_owned(),
                    crate::canonical_address(entry.address()?),
                ))
            }));
        }
        mailboxes
    }

    pub fn addresses(&self, name: &'static str) -> impl Iterator<Item = String> {
        self.mailboxes(name).into_iter().map(|(_, address)| address)
    }

    pub fn decoded(&self) -> impl Iterator<Item = Field> {
        self.0.iter().map(|(name, value)| {
            let line = format!("{value}\n");
            let parsed = MessageStream::new(line.as_bytes()).parse_unstructured();
            Field {
                name: name.clone(),
                value: parsed.as_text().unwrap_or_default().to_owned(),
            }
        })
    }
}

impl Budget {
    /// Counts a part. False: it is beyond a limit, and must not be read.
    pub(crate) fn admits_part(&mut self, depth: usize) -> bool {
        self.parts += 1;
        let fits = depth <= MAIL_DEPTH_MAX && self.parts <= MAIL_PARTS_MAX;
        if !fits {
            self.omit(format!(
                "only {MAIL_PARTS_MAX} parts on {MAIL_DEPTH_MAX} levels are read"
            ));
        }
        fits
    }

    /// Counts content. False: it is beyond the limit, and must not be decoded.
    pub(crate) fn admits_bytes(&mut self, bytes: usize) -> bool {
        let fits = bytes <= MAIL_DECODED_BYTES_MAX - self.bytes;
        match fits {
            true => self.bytes += bytes,
            false => self.omit(format!(
                "only {MAIL_DECODED_BYTES_MAX} bytes of all parts are read"
            )),
        }
        fits
    }

    pub(crate) fn omit(&mut self, what: impl Into<String>) {
        self.omissions.insert(what.into());
    }
}
