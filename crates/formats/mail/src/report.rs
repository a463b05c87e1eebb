//! A person's report of a mail: who sent it, and which mail it is about.

mod quoted;

use serde::{Deserialize, Serialize};

use self::quoted::Quoted;
use crate::tree::{Budget, Fields, File, Mail};
use crate::{MailError, rfc822};

/// What mail programs put before the subject of a forward, in lower case.
#[rustfmt::skip]
const FORWARD_PREFIXES: &[&str] = &[
    "fw", "fwd", "wg", "tr", "rv", "enc", "i", "vb", "vl", "vs", "doorst", "pd", "i\u{307}lt", "ilt", "továbbítás", "πρθ", "пересл",
    "转发", "轉寄", "転送", "전달",
];

/// How the examined mail was forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Forwarded {
    /// The file is the mail itself.
    No,
    /// It was attached to a report, with its headers.
    Attached,
    /// It is quoted in the text of a report, and has lost its headers.
    Inline,
}

/// The address of the person who sent this report.
///
/// # Errors
/// Why an answer to the mail could start a loop (RFC 3834).
pub fn reporter(file: &[u8]) -> Result<String, &'static str> {
    let fields = Fields::read(file);
    let begins = |name, prefix| {
        fields
            .all(name)
            .any(|value| value.to_ascii_lowercase().starts_with(prefix))
    };
    if begins("Return-Path", "<>") || begins("Content-Type", "multipart/report") {
        return Err("it is a bounce or a receipt");
    }
    // The other headers of a redirected mail are those of the suspect.
    if let Some(address) = fields.addresses("Resent-From").next() {
        return Ok(address);
    }
    if (begins("Auto-Submitted", "") && !begins("Auto-Submitted", "no"))
        || ["X-Autoreply", "X-Autorespond"]
            .into_iter()
            .any(|name| begins(name, ""))
        || ["auto_reply", "bulk", "junk"]
            .into_iter()
            .any(|value| begins("Precedence", value))
    {
        return Err("a program sent it");
    }
    let sender = fields.addresses("From").next();
    sender
        .filter(|address| address.contains('@'))
        .ok_or("it has no sender")
}

/// The mail to examine.
pub(crate) struct Suspect {
    pub mail: Mail,
    pub forwarded: Forwarded,
    /// The attachment that it was.
    pub attached: Option<Vec<u8>>,
    /// Why the reporter may mean another mail, or another sender.
    pub doubt: Option<&'static str>,
}

const SEVERAL: &str = "the report holds several mails: sender and subject are those of the first";

impl Suspect {
    pub fn read(file: &[u8], is_report: bool, budget: &mut Budget) -> Result<Suspect, MailError> {
        let mut mail = Mail::read(file, 0, budget)?;
        let mut forwarded = Forwarded::No;
        let mut doubt = None;
        if is_report && mail.fields.first("Resent-From").is_none() {
            let quoted = quoted::find(&mail);
            let index = mail.files.iter().position(|file| file.mail.is_some());
            if let Some(File {
                mail: Some(mut original),
                content,
                ..
            }) = index.map(|index| mail.files.remove(index))
            {
                // The attached mail may be a decoy within an inline forward, so the rest is examined with it.
                original.files.append(&mut mail.files);
                let has_several = original.files.iter().any(|file| file.mail.is_some())
                    || has_other_sender(&original, &quoted)
                    || has_other_sender(&original, &quoted::find(&original));
                if !quoted.is_empty() {
                    original.bodies.append(&mut mail.bodies);
                }
                return Ok(Suspect {
                    mail: original,
                    forwarded: Forwarded::Attached,
                    attached: Some(content),
                    doubt: has_several.then_some(SEVERAL),
                });
            }
            doubt = match quoted.split_first() {
                Some((first, others)) => {
                    forwarded = Forwarded::Inline;
                    adopt(&mut mail, first).or(has_other_sender(&mail, others).then_some(SEVERAL))
                }
                None => Some("no forwarded mail was found in the report: the sender may be the reporter"),
            };
        }
        Ok(Suspect {
            mail,
            forwarded,
            attached: None,
            doubt,
        })
    }
}

/// Replaces the headers of a report by those that it quotes. Returns what is doubtful about them.
fn adopt(report: &mut Mail, quoted: &Quoted) -> Option<&'static str> {
    let own_subject = report.headers.subject.take().unwrap_or_default();
    let subject = quoted.subject.as_deref().or(forwarded_subject(&own_subject));
    let block = format!(
        "From: {}\nSubject: {}\n{}",
        quoted.from,
        subject.unwrap_or(&own_subject).replace(['\r', '\n'], " "),
        quoted.others
    );
    report.headers = rfc822::headers(block.as_bytes()).unwrap_or_default().normalized();
    report.fields = Fields::read(block.as_bytes());
    if quoted.is_guess {
        Some("the labels of the quoted mail are not known: the sender is its first address")
    } else if quoted.senders().len() != 1 || report.headers.from_all.len() != 1 {
        Some("the quoted mail does not have exactly one sender's address")
    } else if subject.is_none() {
        Some("the quoted mail has no subject, and the report may be a reply: the subject is the report's")
    } else {
        None
    }
}

/// The rest of a subject such as `Fwd: TEXT`. A gateway may have put `[TAG]` before it.
fn forwarded_subject(subject: &str) -> Option<&str> {
    let (prefix, rest) = subject.split_once([':', '：'])?;
    let prefix = prefix.rsplit(']').next()?.trim().to_lowercase();
    FORWARD_PREFIXES.contains(&prefix.as_str()).then(|| rest.trim())
}

fn has_other_sender(mail: &Mail, quoted: &[Quoted]) -> bool {
    let own = mail.headers.from.as_deref().map(str::to_lowercase);
    quoted.iter().any(|quoted| quoted.senders().pop() != own)
}
