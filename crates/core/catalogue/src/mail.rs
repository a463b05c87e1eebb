//! `mail.*`: searches and changes mailboxes, over a connection to a mail system. `email.*` examines one message.

use std::sync::OnceLock;

use serde_json::{Value, json};
use values::Kind;

use crate::output::{Returns, Schema, WholeList, outputs, returns};
use crate::parameters::{Span, parameters};
use crate::schema::{
    LISTING_LENGTH_MAX, TEXT_LENGTH_MAX, about, any_of, between, code, duration, listing, one_of, text,
    truncated, typed_text, whole_list, with_connection,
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
        output: returns::<Found>(),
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
        output: Returns {
            schema: || moved("purged", "restored"),
            ..returns::<Moved>()
        },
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
        output: Returns {
            schema: || moved("restored", "purged"),
            ..returns::<Moved>()
        },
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
}

outputs! {
    /// The output of `mail.search`.
    pub struct Found {
        messages: Vec<Message>,
        truncated: bool => truncated(),
        whole_list: Option<WholeList> => whole_list(),
        /// Mailboxes, folders and messages that could not be searched. `truncated` is then true.
        unsearched: Option<Vec<Unsearched>>,
        /// Their number, if the connection names only the first.
        unsearched_count: Option<u64>,
    }

    /// One copy of a message, in one mailbox.
    pub struct Message {
        id: String => text(TEXT_LENGTH_MAX),
        mailbox: String => text(320),
        subject: Option<String> => text(TEXT_LENGTH_MAX),
        sender: Option<String> => text(320),
        folder: Option<String> => text(TEXT_LENGTH_MAX),
        received_at_ms: Option<u64>,
        read: Option<bool>,
    }

    /// A mailbox, or a part of one, that was not searched.
    pub struct Unsearched {
        mailbox: String => text(320),
        folder: Option<String> => text(TEXT_LENGTH_MAX),
        code: String => code(),
        reason: Option<String> => text(TEXT_LENGTH_MAX),
    }

    /// The output of `mail.purge`, which has `purged`, and of `mail.restore`, which has `restored`.
    #[derive(Default)]
    pub struct Moved {
        /// How many messages were removed.
        purged: Option<u64>,
        /// How many messages were put back.
        restored: Option<u64>,
        /// The first of the messages that were not moved.
        failed: Vec<NotMoved>,
        /// The number of all that were not moved.
        failed_count: Option<u64>,
        /// How many of these no longer exist.
        not_found_count: Option<u64>,
        /// Messages that another run has purged too, and that stay purged.
        purged_by_other_runs: Option<u64>,
    }

    /// A message that was not moved.
    pub struct NotMoved {
        id: String => text(TEXT_LENGTH_MAX),
        mailbox: String => text(320),
        code: String => code(),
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

/// The schema of [`Moved`] for one direction.
fn moved(counter: &str, other: &str) -> Value {
    let mut schema = Moved::schema();
    if let Value::Object(properties) = &mut schema["properties"] {
        properties.shift_remove(other);
    }
    schema["required"] = json!([counter, "failed"]);
    schema
}
