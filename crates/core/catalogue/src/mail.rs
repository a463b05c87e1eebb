//! `mail.*`: searches and changes mailboxes, over a connection to a mail system. `email.*` examines one message.

use std::sync::OnceLock;

use serde_json::{Value, json};
use values::Kind;

use crate::schema::{
    LISTING_LENGTH_MAX, TEXT_LENGTH_MAX, about, between, boolean, code, connection, count, duration, listing,
    object, one_of, text, typed_text, whole_list,
};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn search() -> Action {
    Action {
        name: "mail.search",
        summary: "Finds a message's copies in all mailboxes.",
        success: "Every mailbox was searched, or `truncated` says that there are more.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 300_000,
        parameters: search_parameters,
        output: || {
            object(
                json!({
                    "messages": listing(message()),
                    "truncated": boolean(),
                    "whole_list": whole_list(),
                    "unsearched": about(listing(unsearched()), "Mailboxes that could not be searched. `truncated` is then true."),
                }),
                &["messages", "truncated"],
            )
        },
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn purge() -> Action {
    Action {
        name: "mail.purge",
        summary: "Removes messages from mailboxes, so that their owners no longer see them. `mail.restore` puts them back.",
        success: "Every named message is removed from its mailbox.",
        impact: Impact::Contain,
        inverse: Some("mail.restore"),
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 300_000,
        parameters: purge_parameters,
        output: || moved("purged"),
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn restore() -> Action {
    Action {
        name: "mail.restore",
        summary: "Puts removed messages back into their mailboxes. Does nothing to messages that are there.",
        success: "Every named message is in its mailbox.",
        impact: Impact::Contain,
        inverse: None,
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 300_000,
        parameters: || {
            object(
                json!({"connection": connection(), "messages": messages()}),
                &["connection", "messages"],
            )
        },
        output: || moved("restored"),
        schemas: OnceLock::new(),
    }
}

fn search_parameters() -> Value {
    let mut schema = object(
        json!({
            "connection": connection(),
            "sender": about(typed_text(Kind::Email, 320), "The address of `From`."),
            "subject": about(text(TEXT_LENGTH_MAX), "The whole subject, in upper or lower case."),
            "message_id": about(text(TEXT_LENGTH_MAX), "The header `Message-ID`."),
            "recipient": about(typed_text(Kind::Email, 320), "Only this mailbox."),
            "within": about(duration(), "How far back."),
            "limit": about(between(1, LISTING_LENGTH_MAX as i64), "The highest number of results. Default: 1000."),
        }),
        &["connection", "within"],
    );
    // Without any of them, every message of every mailbox would match.
    schema["anyOf"] =
        json!([{"required": ["sender"]}, {"required": ["subject"]}, {"required": ["message_id"]}]);
    schema
}

/// There is no permanent deletion on purpose, because nothing could undo it.
fn purge_parameters() -> Value {
    object(
        json!({
            "connection": connection(),
            "messages": messages(),
            "mode": about(
                one_of(&["soft_delete"]),
                "`soft_delete` (default): moves them to the mailbox's recoverable items.",
            ),
        }),
        &["connection", "messages"],
    )
}

fn messages() -> Value {
    about(listing(message()), "The messages, from `mail.search`.")
}

/// One copy of a message, in one mailbox.
fn message() -> Value {
    object(
        json!({
            "id": text(TEXT_LENGTH_MAX),
            "mailbox": text(320),
            "subject": text(TEXT_LENGTH_MAX),
            "sender": text(320),
            "folder": text(TEXT_LENGTH_MAX),
            "received_at_ms": count(),
            "read": boolean(),
        }),
        &["id", "mailbox"],
    )
}

fn unsearched() -> Value {
    object(
        json!({"mailbox": text(320), "code": code()}),
        &["mailbox", "code"],
    )
}

/// How many were moved, and which were not.
fn moved(how: &str) -> Value {
    let failed = object(
        json!({"id": text(TEXT_LENGTH_MAX), "mailbox": text(320), "code": code()}),
        &["id", "mailbox", "code"],
    );
    object(json!({how: count(), "failed": listing(failed)}), &[how, "failed"])
}
