//! `email.*`: examines one message. Mailboxes are `mail.*`.

use serde_json::{Value, json};

use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::outputs;
use crate::parameters::{choice, parameters};
use crate::schema::{TEXT_LENGTH_MAX, about, artifact, boolean, list, name, sha256, text, truncated};

/// Header fields, addresses, links or attachments of one message.
const PARTS_MAX: u64 = 1_000;
/// The longest address (RFC 5321: 64 + 1 + 255).
const ADDRESS_LENGTH_MAX: u64 = 320;

pub static EMAIL_PARSE: Action = Action {
    name: "email.parse",
    summary: "Reads a message: headers, addresses, links, attachments, observables.",
    success: "The whole message was read, or `truncated` is true and `notes` says what was left out.",
    example: r#"{"message": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Evidence("message")),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Examine::schema,
    check: None,
    output: returns::<Parsed>(),
    schemas: OnceLock::new(),
};

pub static EMAIL_AUTHENTICATE: Action = Action {
    name: "email.authenticate",
    summary: "Checks who sent a message: SPF, DKIM, DMARC, and how old the sender's domain is.",
    success: "Every check was made. A check without an answer says so in its result.",
    example: r#"{"message": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Evidence("message")),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::NamedOrOnlyProvider,
    parameters: authenticate_parameters,
    check: None,
    output: returns_without_gaps::<Authenticated>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `email.parse` and `email.authenticate`.
    pub struct Examine<Digest> {
        /// The raw message (RFC 5322, or Outlook's `.msg`), in evidence.
        message: Digest => artifact(),
        /// Whether the message is a person's report, so that the mail that it forwards is examined. Default: only if it
        /// came from a report mailbox.
        original: Option<bool> = None => boolean(),
    }
}

outputs! {
    /// The output of `email.parse`.
    pub struct Parsed {
        subject: String => text(TEXT_LENGTH_MAX),
        /// The address of `From`; empty if there is none.
        sender: String => text(ADDRESS_LENGTH_MAX),
        /// The display name of `From`.
        sender_name: Option<String> => text(TEXT_LENGTH_MAX),
        recipients: Option<Vec<String>> => list(text(ADDRESS_LENGTH_MAX), PARTS_MAX),
        reply_to: Option<Vec<String>> => list(text(ADDRESS_LENGTH_MAX), PARTS_MAX),
        message_id: Option<String> => text(TEXT_LENGTH_MAX),
        date_ms: Option<i64>,
        headers: Option<Vec<Header>> => list(Header::schema(), PARTS_MAX),
        /// Every link of the text and the HTML, once.
        urls: Vec<String> => list(text(4 * TEXT_LENGTH_MAX), PARTS_MAX),
        attachments: Vec<Attachment> => list(Attachment::schema(), PARTS_MAX),
        observables: Vec<Observable> => list(Observable::schema(), PARTS_MAX),
        /// Equal for messages that differ only in their recipient: a hash over the sender's domain, the subject without
        /// names and numbers, and the links' hosts.
        campaign_hash: String => sha256(),
        /// How the examined mail was forwarded. An inline forward has lost its headers.
        forwarded: Option<Forwarded>,
        /// Whether sender and subject may not be those of the mail that the reporter means. `notes` says why.
        ambiguous: Option<bool>,
        /// Links whose visible text is an address on another host.
        deceptive_urls: Option<Vec<String>> => list(text(4 * TEXT_LENGTH_MAX), PARTS_MAX),
        /// What is ambiguous, damaged or left out.
        notes: Option<Vec<String>> => list(text(TEXT_LENGTH_MAX), PARTS_MAX),
        truncated: Option<bool> => truncated(),
    }

    /// A header field of a message.
    pub struct Header {
        name: String => text(256),
        value: String => text(4 * TEXT_LENGTH_MAX),
    }

    /// A file in a message.
    pub struct Attachment {
        /// Its content, in evidence.
        id: String => artifact(),
        name: String => text(TEXT_LENGTH_MAX),
        /// Its media type.
        media: String => text(256),
        size_bytes: u64,
    }

    /// A cyber-observable object of STIX 2.1, such as `url` or `ipv4-addr`. The value of a `file` is its hash.
    pub struct Observable {
        r#type: String => json!({"type": "string", "pattern": "^[a-z0-9][a-z0-9-]{2,62}$"}),
        value: String => text(4 * TEXT_LENGTH_MAX),
        name: Option<String> => text(TEXT_LENGTH_MAX),
    }

    /// The output of `email.authenticate`.
    pub struct Authenticated {
        spf: Spf,
        dkim: Dkim,
        dmarc: Dmarc,
        /// The domain of `From`; empty if it has none.
        domain: Option<String> => text(253),
        /// Days since the sender's organisational domain was registered. 0 if that is not known.
        domain_age_days: u64,
        domain_age_known: Option<bool>,
        /// The server that handed the message to yours; empty if no header names it.
        client_ip: Option<String> => text(64),
        /// The envelope's sender, for which SPF was checked.
        mail_from: Option<String> => text(ADDRESS_LENGTH_MAX),
        /// The domains whose signatures are valid.
        dkim_domains: Option<Vec<String>> => list(text(253), PARTS_MAX),
        /// Only if the domain publishes one.
        dmarc_policy: Option<DmarcPolicy>,
        /// Why a check did not pass or could not be made.
        notes: Option<Vec<String>> => list(text(TEXT_LENGTH_MAX), PARTS_MAX),
    }
}

impl Covered for Parsed {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(1).cut(self.truncated == Some(true))
    }
}

choice! {
    /// How a report holds the mail that it is about.
    pub enum Forwarded { No = "no", Attached = "attached", Inline = "inline" }
}

choice! {
    /// A result of SPF (RFC 8601).
    pub enum Spf {
        Pass = "pass",
        Fail = "fail",
        SoftFail = "softfail",
        Neutral = "neutral",
        None = "none",
        TempError = "temperror",
        PermError = "permerror",
    }
}

choice! {
    /// A result of DKIM (RFC 8601).
    pub enum Dkim {
        Pass = "pass",
        Fail = "fail",
        Policy = "policy",
        Neutral = "neutral",
        None = "none",
        TempError = "temperror",
        PermError = "permerror",
    }
}

choice! {
    /// A result of DMARC (RFC 7489).
    pub enum Dmarc { Pass = "pass", Fail = "fail", None = "none", TempError = "temperror", PermError = "permerror" }
}

choice! {
    /// What a domain asks receivers to do with mail that fails DMARC.
    pub enum DmarcPolicy { None = "none", Quarantine = "quarantine", Reject = "reject" }
}

impl Authenticated {
    /// Adds a note, cut to a length that the output allows.
    pub fn note(&mut self, text: &str) {
        let text = values::first_chars(text, 500).to_owned();
        self.notes.get_or_insert_default().push(text);
    }
}

fn authenticate_parameters() -> Value {
    let mut schema = Examine::schema();
    schema["properties"]["connection"] =
        about(name(), "A connection of the kind `dns`. Default: the only one.");
    schema
}
