//! A person's report of a mail: who sent it, and which mail it is about.

use serde::Serialize;

use crate::tree::{Body, Budget, Fields, File, Mail};
use crate::{MailError, rfc822};

/// The labels that mail programs write above an inline forward, in lower case.
#[rustfmt::skip]
const LABELS: [(&str, &[&str]); 4] = [
    ("From", &["from", "von", "de", "da", "van", "från", "fra", "od", "от", "差出人", "发件人",
        "寄件者", "보낸 사람", "보낸사람", "kimden", "gönderen", "lähettäjä", "feladó", "de la", "від", "από"]),
    ("Subject", &["subject", "betreff", "objet", "sujet", "asunto", "assunto", "oggetto", "onderwerp", "ämne", "emne", "temat", "тема", "件名", "主题",
        "主旨", "제목", "konu", "aihe", "tárgy", "subiect", "předmět", "θέμα"]),
    ("To", &["to", "an", "à", "pour", "para", "a", "aan", "till", "til", "do", "кому", "宛先", "收件人"]),
    ("Reply-To", &["reply-to", "antwort an", "répondre à"]),
];
/// The lines of the block of labels.
const BLOCK_LINES: usize = 8;
/// Mail programs break plain text at this column or later.
const WRAP_COLUMN_MIN: usize = 68;
/// The lines of a body in which that block is sought.
const SEARCHED_LINES: usize = 500;

/// How the examined mail was forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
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
    /// The report holds mails of several senders, so the reporter may mean another one.
    pub is_ambiguous: bool,
}

impl Suspect {
    pub fn read(file: &[u8], is_report: bool, budget: &mut Budget) -> Result<Suspect, MailError> {
        let mut mail = Mail::read(file, 0, budget)?;
        let mut forwarded = Forwarded::No;
        let mut is_ambiguous = false;
        if is_report && mail.fields.first("Resent-From").is_none() {
            let quoted = quoted_blocks(&mail);
            let index = mail.files.iter().position(|file| file.mail.is_some());
            if let Some(File {
                mail: Some(mut original),
                content,
                ..
            }) = index.map(|index| mail.files.remove(index))
            {
                // The attached mail may be a decoy within an inline forward, so the rest is examined with it.
                original.files.append(&mut mail.files);
                let is_ambiguous = original.files.iter().any(|file| file.mail.is_some())
                    || has_other_sender(&original, &quoted)
                    || has_other_sender(&original, &quoted_blocks(&original));
                if !quoted.is_empty() {
                    original.bodies.append(&mut mail.bodies);
                }
                return Ok(Suspect {
                    mail: original,
                    forwarded: Forwarded::Attached,
                    attached: Some(content),
                    is_ambiguous,
                });
            }
            if let Some(block) = quoted.first() {
                mail.headers = rfc822::headers(block.as_bytes()).unwrap_or_default().normalized();
                mail.fields = Fields::read(block.as_bytes());
                forwarded = Forwarded::Inline;
                is_ambiguous = has_other_sender(&mail, &quoted[1..]);
            }
        }
        Ok(Suspect {
            mail,
            forwarded,
            attached: None,
            is_ambiguous,
        })
    }
}

/// The headers of the mails that a mail quotes, the outermost first.
fn quoted_blocks(mail: &Mail) -> Vec<String> {
    let mut blocks = mail.bodies.iter().map(|body| match body {
        Body::Text(text) => quoted_headers(&unwrapped_lines(text, true)),
        Body::Html(page) => quoted_headers(&unwrapped_lines(&page.text, false)),
    });
    blocks.find(|blocks| !blocks.is_empty()).unwrap_or_default()
}

fn has_other_sender(mail: &Mail, blocks: &[String]) -> bool {
    let sender = |block: &String| Fields::read(block.as_bytes()).addresses("From").next();
    blocks.iter().any(|block| sender(block) != mail.headers.from)
}

/// The lines that are not empty. `is_wrapped`: the mail program has broken long lines.
fn unwrapped_lines(text: &str, is_wrapped: bool) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut previous = "";
    for line in text.lines().map(|line| line.trim_start_matches(['>', ' ', '\t'])) {
        let first_word = line.split(' ').next().unwrap_or_default();
        let continues = is_wrapped
            && !previous.is_empty()
            && previous.chars().count() + first_word.chars().count() >= WRAP_COLUMN_MIN
            && label(line).is_none()
            && !first_word.ends_with(':');
        previous = line;
        if line.is_empty() {
            continue;
        }
        match lines.last_mut() {
            // A long name pushes its address onto the next line.
            Some(last)
                if line.contains('@')
                    && !line.contains(": ")
                    && (last.ends_with('<') || (line.starts_with('<') && !last.ends_with('>'))) =>
            {
                last.push_str(line);
            }
            Some(last) if continues && label(last).is_some_and(|(name, _)| name == "Subject") => {
                *last = format!("{} {line}", last.trim_end());
            }
            _ => lines.push(line.to_owned()),
        }
        if lines.len() > SEARCHED_LINES {
            break;
        }
    }
    lines
}

/// Each block of lines that labels a sender and a subject, as headers.
fn quoted_headers(lines: &[String]) -> Vec<String> {
    let labelled: Vec<_> = lines.iter().map(|line| label(line)).collect();
    let (mut blocks, mut start) = (Vec::new(), 0);
    while start < labelled.len() {
        let block = &labelled[start..labelled.len().min(start + BLOCK_LINES)];
        let position = |wanted| {
            block
                .iter()
                .position(|line| line.is_some_and(|(name, _)| name == wanted))
        };
        match (block[0], position("From"), position("Subject")) {
            (Some(_), Some(from), Some(subject)) => {
                let header = |name| Some(format!("{name}: {}\n", without_mailto(block[position(name)?]?.1)));
                blocks.push(LABELS.iter().filter_map(|(name, _)| header(*name)).collect());
                start += from.max(subject) + 1;
            }
            _ => start += 1,
        }
    }
    blocks
}

fn label(line: &str) -> Option<(&'static str, &str)> {
    let (label, value) = line.split_once([':', '：'])?;
    // Gmail turns bold labels into `*From:*`.
    let value = value.strip_prefix('*').unwrap_or(value);
    let label = label.trim_matches('*').trim().to_lowercase();
    let (name, _) = LABELS
        .iter()
        .find(|(_, labels)| labels.contains(&label.as_str()))?;
    Some((name, value.trim()))
}

/// Outlook writes `Name <ADDRESS<mailto:ADDRESS>>`.
fn without_mailto(value: &str) -> String {
    let mut pieces = value.split("<mailto:");
    let first = pieces.next().map(str::trim_end);
    first
        .into_iter()
        .chain(pieces.map(|piece| piece.split_once('>').map_or(piece, |(_, rest)| rest)))
        .collect()
}
