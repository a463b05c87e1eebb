//! The bodies and attachments of an Outlook mail.

use std::io::{self, Read as _};

use super::{ATTACHMENT_NAME, CODE_PAGE, Message, TRANSPORT_HEADERS, decode, rtf};
use crate::html::Page;
use crate::tree::{Body, Budget, Fields, File, Mail};

const ATTACHMENT_PREFIX: &str = "__attach_version1.0_";
const ATTACHMENT_SHORT_NAME: u16 = 0x3704;
const ATTACHMENT_MEDIA: u16 = 0x370e;
/// The code page of the body in HTML.
const INTERNET_CODE_PAGE: u16 = 0x3fde;
/// The storage of a mail within an attachment.
pub(super) const EMBEDDED: &str = "__substg1.0_3701000D";

pub(crate) fn read(file: &[u8], depth: usize, budget: &mut Budget) -> io::Result<Mail> {
    Message::open(file)?.mail("", depth, budget)
}

impl Message<'_> {
    fn mail(&mut self, storage: &str, depth: usize, budget: &mut Budget) -> io::Result<Mail> {
        let transport = self.text(storage, TRANSPORT_HEADERS)?.unwrap_or_default();
        let mut mail = Mail {
            headers: self.headers(storage)?.normalized(),
            fields: Fields::read(transport.trim_start().as_bytes()),
            bodies: self.bodies(storage, budget)?,
            files: Vec::new(),
        };
        for attachment in self.storages(storage, ATTACHMENT_PREFIX)? {
            if !budget.admits_part(depth) {
                break;
            }
            let name = self
                .text(&attachment, ATTACHMENT_NAME)?
                .or(self.text(&attachment, ATTACHMENT_SHORT_NAME)?);
            let embedded = format!("{attachment}/{EMBEDDED}");
            if let Some(content) = self.content(&attachment, "37010102", budget)? {
                let media = self.text(&attachment, ATTACHMENT_MEDIA)?.unwrap_or_default();
                // Outlook keeps a signed mail as one attachment with all its parts.
                if media.eq_ignore_ascii_case("multipart/signed") {
                    crate::mime::read_part(&content, "", &mut mail, depth + 1, budget);
                }
                mail.attach(name, media.to_ascii_lowercase(), content, depth, budget);
            } else if self.0.is_stream(format!("{embedded}/{}", super::PROPERTIES)) {
                mail.files.push(File {
                    name: name.unwrap_or_default(),
                    media: crate::OUTLOOK.to_owned(),
                    content: Vec::new(),
                    mail: Some(self.mail(&embedded, depth + 1, budget)?),
                });
            } else {
                budget.omit("an attachment is an embedded object or a reference, and is not read");
            }
        }
        Ok(mail)
    }

    fn bodies(&mut self, storage: &str, budget: &mut Budget) -> io::Result<Vec<Body>> {
        let mut bodies = Vec::new();
        for tag in ["1000001F", "1000001E", "10130102", "1013001F", "1013001E"] {
            if let Some(bytes) = self.content(storage, tag, budget)? {
                let text = if tag.ends_with("001F") {
                    values::text::decode_lossy(&[b"\xff\xfe", &bytes[..]].concat()).into_owned()
                } else {
                    let id = if tag.ends_with("0102") {
                        INTERNET_CODE_PAGE
                    } else {
                        CODE_PAGE
                    };
                    decode(&bytes, self.number(storage, id)?.unwrap_or_default() as u32)
                };
                let text = text.replace('\0', "");
                bodies.push(if tag.starts_with("1000") {
                    Body::Text(text)
                } else {
                    Body::Html(Page::read(&text))
                });
            }
        }
        // Outlook often keeps the HTML only within the rich text.
        if let Some(compressed) = self.content(storage, "10090102", budget)? {
            match rtf::body(&compressed, budget) {
                Some(body) => bodies.push(body),
                None => budget.omit("the body in rich text cannot be read"),
            }
        }
        Ok(bodies)
    }

    fn content(&mut self, storage: &str, tag: &str, budget: &mut Budget) -> io::Result<Option<Vec<u8>>> {
        let path = format!("{storage}/__substg1.0_{tag}");
        if !self.0.is_stream(&path) || !budget.admits_bytes(self.0.entry(&path)?.len() as usize) {
            return Ok(None);
        }
        let mut content = Vec::new();
        self.0.open_stream(&path)?.read_to_end(&mut content)?;
        Ok(Some(content))
    }
}
