//! `email.*`: examines one message. Mailboxes are `mail.*`.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::parameters;
use crate::schema::{
    TEXT_LENGTH_MAX, about, artifact, boolean, count, list, name, object, observable, one_of, sha256, text,
};
use crate::{Action, Impact, RunsOn};

/// Header fields, addresses, links or attachments of one message.
const PARTS_MAX: u64 = 1_000;
/// The longest address (RFC 5321: 64 + 1 + 255).
const ADDRESS_LENGTH_MAX: u64 = 320;

pub(crate) const fn parse() -> Action {
    Action {
        name: "email.parse",
        summary: "Reads a message: headers, addresses, links, attachments, observables.",
        success: "The whole message was read, or `truncated` is true and `notes` says what was left out.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 60_000,
        parameters: Examine::schema,
        output: parse_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn authenticate() -> Action {
    Action {
        name: "email.authenticate",
        summary: "Checks who sent a message: SPF, DKIM, DMARC, and how old the sender's domain is.",
        success: "Every check was made. A check without an answer says so in its result.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 60_000,
        parameters: authenticate_parameters,
        output: authenticate_output,
        schemas: OnceLock::new(),
    }
}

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

fn authenticate_parameters() -> Value {
    let mut schema = Examine::schema();
    schema["properties"]["connection"] =
        about(name(), "A connection of the kind `dns`. Default: the only one.");
    schema
}

fn parse_output() -> Value {
    let address = || text(ADDRESS_LENGTH_MAX);
    let attachment = object(
        json!({
            "id": about(artifact(), "Its content, in evidence."),
            "name": text(TEXT_LENGTH_MAX),
            "media": text(256),
            "size_bytes": count(),
        }),
        &["id", "name", "media", "size_bytes"],
    );
    let header = object(
        json!({"name": text(256), "value": text(4 * TEXT_LENGTH_MAX)}),
        &["name", "value"],
    );
    object(
        json!({
            "subject": text(TEXT_LENGTH_MAX),
            "sender": about(address(), "The address of `From`; empty if there is none."),
            "sender_name": about(text(TEXT_LENGTH_MAX), "The display name of `From`."),
            "recipients": list(address(), PARTS_MAX),
            "reply_to": list(address(), PARTS_MAX),
            "message_id": text(TEXT_LENGTH_MAX),
            "date_ms": {"type": "integer"},
            "headers": list(header, PARTS_MAX),
            "urls": about(list(text(4 * TEXT_LENGTH_MAX), PARTS_MAX), "Every link of the text and the HTML, once."),
            "attachments": list(attachment, PARTS_MAX),
            "observables": list(observable(), PARTS_MAX),
            "campaign_hash": about(
                sha256(),
                "Equal for messages that differ only in their recipient: a hash over the sender's domain, the subject without names and numbers, and the links' hosts.",
            ),
            "forwarded": about(
                one_of(&["no", "attached", "inline"]),
                "How the examined mail was forwarded. An inline forward has lost its headers.",
            ),
            "ambiguous": about(
                boolean(),
                "Whether sender and subject may not be those of the mail that the reporter means. `notes` says why.",
            ),
            "deceptive_urls": about(
                list(text(4 * TEXT_LENGTH_MAX), PARTS_MAX),
                "Links whose visible text is an address on another host.",
            ),
            "notes": about(list(text(TEXT_LENGTH_MAX), PARTS_MAX), "What is ambiguous, damaged or left out."),
            "truncated": boolean(),
        }),
        &[
            "subject",
            "sender",
            "urls",
            "attachments",
            "observables",
            "campaign_hash",
        ],
    )
}

/// The results' words are those of RFC 8601.
fn authenticate_output() -> Value {
    object(
        json!({
            "spf": one_of(&["pass", "fail", "softfail", "neutral", "none", "temperror", "permerror"]),
            "dkim": one_of(&["pass", "fail", "policy", "neutral", "none", "temperror", "permerror"]),
            "dmarc": one_of(&["pass", "fail", "none", "temperror", "permerror"]),
            "domain": text(253),
            "domain_age_days": about(
                count(),
                "Days since the sender's organisational domain was registered. 0 if that is not known.",
            ),
            "domain_age_known": boolean(),
            "client_ip": about(text(64), "The server that handed the message to yours; empty if no header names it."),
            "mail_from": about(text(ADDRESS_LENGTH_MAX), "The envelope's sender, for which SPF was checked."),
            "dkim_domains": about(list(text(253), PARTS_MAX), "The domains whose signatures are valid."),
            "dmarc_policy": one_of(&["none", "quarantine", "reject"]),
            "notes": about(list(text(TEXT_LENGTH_MAX), PARTS_MAX), "Why a check did not pass or could not be made."),
        }),
        &["spf", "dkim", "dmarc", "domain_age_days"],
    )
}
