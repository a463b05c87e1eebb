//! `mail.*`: searches and changes mailboxes, over a connection to a mail system. `email.*` examines one message.

use std::sync::OnceLock;

use serde_json::{Number, Value, json};
use values::Kind;

use crate::parameters::{Span, parameters};
use crate::schema::{
    LISTING_LENGTH_MAX, TEXT_LENGTH_MAX, about, any_of, between, boolean, code, count, duration, listing,
    object, one_of, text, typed_text, whole_list, with_connection,
};
use crate::{Action, Impact, RunsOn};

/// Time for thousands of mailboxes on a server that throttles.
const CAMPAIGN_MS: u64 = 1_800_000;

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
        default_timeout_ms: CAMPAIGN_MS,
        // Without any of these, every message of every mailbox would match.
        parameters: || {
            any_of(
                with_connection(Search::schema()),
                &[&["sender"], &["subject"], &["message_id"]],
            )
        },
        output: || {
            object(
                json!({
                    "messages": listing(Message::schema()),
                    "truncated": boolean(),
                    "whole_list": whole_list(),
                    "unsearched": about(listing(unsearched()), "Mailboxes, folders and messages that could not be searched. `truncated` is then true."),
                    "unsearched_count": about(count(), "Their number, if the connection names only the first."),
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
        default_timeout_ms: CAMPAIGN_MS,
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
        default_timeout_ms: CAMPAIGN_MS,
        parameters: || with_connection(Move::schema()),
        output: || moved("restored"),
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `mail.search`.
    pub struct Search {
        /// The address of `From`.
        sender: Option<String> = None => typed_text(Kind::Email, 320),
        /// The whole subject, in upper or lower case.
        subject: Option<String> = None => text(TEXT_LENGTH_MAX),
        /// The header `Message-ID`.
        message_id: Option<String> = None => text(TEXT_LENGTH_MAX),
        /// Only this mailbox.
        recipient: Option<String> = None => typed_text(Kind::Email, 320),
        /// How far back.
        within: Span => duration(),
        /// The highest number of results. Default: 10,000.
        limit: usize = 10_000 => between(1, LISTING_LENGTH_MAX as i64),
    }

    /// The parameters of `mail.purge` and `mail.restore`.
    pub struct Move {
        /// The messages, from `mail.search`.
        messages: Vec<Message> => listing(Message::schema()),
    }

    /// One copy of a message, in one mailbox.
    pub struct Message {
        id: String => text(TEXT_LENGTH_MAX),
        mailbox: String => text(320),
        subject: Option<String> = None => text(TEXT_LENGTH_MAX),
        sender: Option<String> = None => text(320),
        folder: Option<String> = None => text(TEXT_LENGTH_MAX),
        received_at_ms: Option<Number> = None => count(),
        read: Option<bool> = None => boolean(),
    }
}

/// There is no permanent deletion on purpose, because nothing could undo it.
fn purge_parameters() -> Value {
    let mut schema = with_connection(Move::schema());
    schema["properties"]["mode"] = about(
        one_of(&["soft_delete"]),
        "`soft_delete` (default): moves them to the mailbox's recoverable items.",
    );
    schema
}

fn unsearched() -> Value {
    object(
        json!({"mailbox": text(320), "folder": text(TEXT_LENGTH_MAX), "code": code(), "reason": text(TEXT_LENGTH_MAX)}),
        &["mailbox", "code"],
    )
}

/// How many were moved, and which were not.
fn moved(how: &str) -> Value {
    let failed = object(
        json!({"id": text(TEXT_LENGTH_MAX), "mailbox": text(320), "code": code()}),
        &["id", "mailbox", "code"],
    );
    object(
        json!({
            how: count(),
            "failed": about(listing(failed), "The first of the messages that were not moved."),
            "failed_count": about(count(), "The number of all that were not moved."),
            "not_found_count": about(count(), "How many of these no longer exist."),
            "purged_by_other_runs": about(count(), "Messages that another run has purged too, and that stay purged."),
        }),
        &[how, "failed"],
    )
}
