//! What `email.parse` says about a mail.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use values::first_bytes;

use crate::encoded_words::is_undecoded;
use crate::links::Links;
use crate::report::{Forwarded, Suspect};
use crate::tree::{Body, Budget, Field, Mail};
use crate::{MailError, attachment};

/// Distinct attachments of a mail and of all mails in it.
const MAIL_ATTACHMENTS_MAX: usize = 100;
/// The start of a body that is shown to people.
const BODY_TEXT_BYTES_MAX: usize = 64 << 10;
/// The longest address (RFC 5321).
const ADDRESS_BYTES: usize = 320;

/// What a mail contains. Links and attachments include those of attached mails.
#[derive(Debug, Serialize, Deserialize)]
pub struct Examined {
    /// Empty if there is none.
    pub subject: String,
    /// The first address of `From`, or empty.
    pub sender: String,
    /// Its display name, or empty.
    pub sender_name: String,
    /// `To` and `Cc`.
    pub recipients: Vec<String>,
    /// `Reply-To`.
    pub reply_to: Vec<String>,
    /// Without its brackets, or empty.
    pub message_id: String,
    /// `Date`, if it is valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date_ms: Option<i64>,
    /// All header fields, from the top.
    pub headers: Vec<Field>,
    /// Each link once, unwrapped.
    pub urls: Vec<String>,
    /// The links whose label names another host.
    pub deceptive_urls: Vec<String>,
    /// Each content once.
    pub attachments: Vec<Attachment>,
    /// Senders, files, hosts and links. Recipients are victims, and are left out.
    pub observables: Vec<Observable>,
    /// Equal for mails that differ only in their recipient.
    pub campaign_hash: String,
    /// How the mail was forwarded.
    pub forwarded: Forwarded,
    /// Sender and subject may not be those of the mail that the reporter means. `notes` says why.
    pub ambiguous: bool,
    /// What is ambiguous, damaged or left out.
    pub notes: Vec<String>,
    /// Whether something is left out.
    pub truncated: bool,
}

/// An attached file.
#[derive(Debug, Serialize, Deserialize)]
pub struct Attachment {
    /// The SHA-256 of the content.
    pub id: String,
    /// The sender's name for it. Never use it as a path.
    pub name: String,
    /// The media type that the sender declares.
    pub media: String,
    /// The size of the content.
    pub size_bytes: usize,
    /// The bytes that a mail program would save.
    #[serde(skip)]
    pub content: Vec<u8>,
}

/// A value with its type in STIX 2.1.
#[derive(Debug, Serialize, Deserialize)]
pub struct Observable {
    /// Such as `url`.
    #[serde(rename = "type")]
    pub kind: String,
    /// For a file, its hash.
    pub value: String,
}

/// Reads a whole mail. If it `is_report`, reads the mail that it forwards instead, if there is one.
///
/// # Errors
/// The file is not a mail, or has several.
pub fn examine(file: &[u8], is_report: bool) -> Result<Examined, MailError> {
    let mut budget = Budget::default();
    let Suspect {
        mut mail,
        forwarded,
        doubt,
        ..
    } = Suspect::read(file, is_report, &mut budget)?;
    let doubt = doubt.or_else(|| doubt_about_headers(&mail));
    mail.headers.notes.extend(doubt.map(str::to_owned));
    let mut content = Content::default();
    content.collect(&mut mail, &mut budget);
    for omission in &content.links.omissions {
        budget.omit(*omission);
    }
    if !content.unopened.is_empty() {
        budget.omit(format!(
            "links in these attachments are not read: {}",
            content.unopened.join(", ")
        ));
    }
    let campaign_hash = campaign_hash(&mail, &content.links);
    let (urls, Mail { headers, fields, .. }) = (content.links.urls(), mail);
    let address = |address: String| first_bytes(&address, ADDRESS_BYTES).to_owned();
    let date = headers.date.and_then(|date| date.parse::<jiff::Timestamp>().ok());
    Ok(Examined {
        subject: headers.subject.unwrap_or_default(),
        sender: address(headers.from.unwrap_or_default()),
        sender_name: fields
            .mailboxes("From")
            .first()
            .map(|(name, _)| first_bytes(name, 256).to_owned())
            .unwrap_or_default(),
        recipients: headers
            .to
            .into_iter()
            .chain(fields.addresses("Cc"))
            .map(address)
            .collect(),
        reply_to: fields.addresses("Reply-To").map(address).collect(),
        message_id: headers.message_uid.unwrap_or_default(),
        date_ms: date.map(jiff::Timestamp::as_millisecond),
        headers: fields
            .decoded()
            .map(|field| Field {
                name: first_bytes(&field.name, 256).to_owned(),
                value: first_bytes(&field.value, 4096).to_owned(),
            })
            .collect(),
        observables: content.observables(&urls),
        urls,
        deceptive_urls: content.links.deceptive.into_iter().collect(),
        attachments: content.attachments,
        campaign_hash,
        forwarded,
        ambiguous: doubt.is_some(),
        notes: budget
            .omissions
            .iter()
            .chain(&headers.notes)
            .map(|note| first_bytes(note, 256).to_owned())
            .collect(),
        truncated: !budget.omissions.is_empty(),
    })
}

/// The words of the mail that [`examine`] reads. Its HTML counts before its plain text, as in a mail program.
///
/// # Errors
/// The file is not a mail, or has several.
pub fn body_text(file: &[u8], is_report: bool) -> Result<String, MailError> {
    let (mut pages, mut texts) = (Vec::new(), Vec::new());
    for body in Suspect::read(file, is_report, &mut Budget::default())?
        .mail
        .bodies
    {
        match body {
            Body::Html(page) => pages.push(page.text),
            Body::Text(text) => texts.push(text),
        }
    }
    pages.retain(|page| !page.trim().is_empty());
    let shown = if pages.is_empty() { texts } else { pages };
    let mut lines = Vec::from_iter(shown.iter().flat_map(|text| text.lines()).map(str::trim));
    lines.dedup_by(|line, before| line.is_empty() && before.is_empty());
    Ok(first_bytes(lines.join("\n").trim(), BODY_TEXT_BYTES_MAX).to_owned())
}

/// Why a mail program may show another sender or subject, so that a search for these would miss the copies.
fn doubt_about_headers(Mail { headers, fields, .. }: &Mail) -> Option<&'static str> {
    let senders = BTreeSet::from_iter(&headers.from_all);
    let is_valid = |address: &&String| values::parse(values::Kind::Email, address).is_ok();
    if senders.len() != 1 || !senders.iter().all(is_valid) {
        Some("the mail does not have exactly one valid sender's address")
    } else if BTreeSet::from_iter(fields.all("Subject")).len() > 1 {
        Some("the mail has several subjects")
    } else {
        let is_undecoded = headers.subject.as_deref().is_some_and(is_undecoded);
        is_undecoded.then_some("a mail program may show another subject")
    }
}

#[derive(Default)]
struct Content {
    senders: BTreeSet<String>,
    links: Links,
    attachments: Vec<Attachment>,
    /// The names of attachments that may hold further links.
    unopened: Vec<String>,
}

impl Content {
    fn collect(&mut self, mail: &mut Mail, budget: &mut Budget) {
        let senders = mail
            .headers
            .from_all
            .iter()
            .cloned()
            .chain(mail.fields.addresses("Reply-To"));
        self.senders.extend(
            senders
                .take(crate::ADDRESSES_MAX)
                .filter(|address| values::parse(values::Kind::Email, address).is_ok()),
        );
        self.links
            .add_text(mail.headers.subject.as_deref().unwrap_or_default());
        for body in &mail.bodies {
            match body {
                Body::Text(text) => self.links.add_text(text),
                Body::Html(html) => self.links.add_html(html),
            }
        }
        for mut file in mail.files.drain(..) {
            if let Some(nested) = &mut file.mail {
                self.collect(nested, budget);
            } else if !attachment::add_links(&file, &mut self.links) {
                self.unopened.push(first_bytes(&file.name, 64).to_owned());
            }
            let id = hex::encode(Sha256::digest(&file.content));
            if file.content.is_empty() || self.attachments.iter().any(|known| known.id == id) {
                continue;
            }
            if self.attachments.len() == MAIL_ATTACHMENTS_MAX {
                budget.omit(format!("only {MAIL_ATTACHMENTS_MAX} attachments are kept"));
                continue;
            }
            self.attachments.push(Attachment {
                id,
                // The end of a long name has the extension.
                name: file.name[file.name.ceil_char_boundary(file.name.len().saturating_sub(255))..]
                    .to_owned(),
                media: first_bytes(
                    if file.media.is_empty() {
                        "application/octet-stream"
                    } else {
                        &file.media
                    },
                    255,
                )
                .to_owned(),
                size_bytes: file.content.len(),
                content: file.content,
            });
        }
    }

    fn observables(&self, urls: &[String]) -> Vec<Observable> {
        let senders = self
            .senders
            .iter()
            .map(|address| ("email-addr", address.as_str()));
        let files = self.attachments.iter().map(|file| ("file", file.id.as_str()));
        let hosts = self
            .links
            .hosts
            .keys()
            .map(|host| host.trim_matches(['[', ']']))
            .map(|host| match host.parse() {
                Ok(IpAddr::V4(_)) => ("ipv4-addr", host),
                Ok(IpAddr::V6(_)) => ("ipv6-addr", host),
                Err(_) => ("domain-name", host),
            });
        let all = senders
            .chain(files)
            .chain(hosts)
            .chain(urls.iter().map(|url| ("url", url.as_str())));
        all.map(|(kind, value)| Observable {
            kind: kind.to_owned(),
            value: first_bytes(value, 4096).to_owned(),
        })
        .collect()
    }
}

fn campaign_hash(mail: &Mail, links: &Links) -> String {
    let words = |text: &str| -> Vec<String> {
        let words = text.split(|c: char| !c.is_alphanumeric());
        words
            .filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()))
            .map(str::to_lowercase)
            .collect()
    };
    let names = mail.fields.mailboxes("To").into_iter().map(|(name, _)| name);
    let personal: BTreeSet<String> = names
        .chain(mail.headers.to.iter().cloned())
        .flat_map(|text| words(&text))
        .collect();
    let mut subject = words(mail.headers.subject.as_deref().unwrap_or_default());
    subject.retain(|word| !personal.contains(word) && !["re", "fw", "fwd"].contains(&word.as_str()));
    let domain = mail
        .headers
        .from
        .as_deref()
        .and_then(|from| from.rsplit('@').next())
        .unwrap_or_default();
    let hosts: Vec<&str> = links.hosts.keys().map(String::as_str).collect();
    hex::encode(Sha256::digest(
        [domain, &subject.join(" "), &hosts.join(" ")].join("\n"),
    ))
}

#[cfg(test)]
mod tests;
