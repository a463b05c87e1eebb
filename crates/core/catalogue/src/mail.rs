//! `mail.*`: searches and changes mailboxes, over a connection to a mail system. `email.*` examines one message.

use serde_json::{Value, json};
use values::Kind;

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Schema, WholeList, outputs};
use crate::parameters::{Span, parameters};
use crate::schema::{
    LISTING_LENGTH_MAX, TEXT_LENGTH_MAX, about, any_of, between, code, duration, listing, one_of, text,
    truncated, typed_text, whole_list, with_connection,
};

/// Time for thousands of mailboxes on a server that throttles.
const CAMPAIGN_MS: u64 = 1_800_000;

pub static MAIL_SEARCH: Action = Action {
    name: "mail.search",
    summary: "Finds a message's copies in all mailboxes.",
    success: "Every mailbox was searched, or `truncated` says that there are more.",
    example: r#"{"connection": "mail", "sender": "billing@example.net", "within": "7d"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: CAMPAIGN_MS,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    // Without any of these, every message of every mailbox would match.
    parameters: || {
        any_of(
            with_connection(Search::schema()),
            &[&["sender"], &["subject"], &["message_id"]],
        )
    },
    check: None,
    output: returns::<Found>(),
    schemas: OnceLock::new(),
};

pub static MAIL_PURGE: Action = Action {
    name: "mail.purge",
    summary: "Removes messages from mailboxes, so that their owners no longer see them. `mail.restore` puts them back.",
    success: "Every named message is removed from its mailbox.",
    example: r#"{"connection": "mail", "messages": [{"id": "4711", "mailbox": "sales@example.com"}]}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "removed the mail from the mailboxes of {}",
        measure: None,
        restricts: Some(Asset::Mailbox),
        already_done: None,
        ends_processes: false,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: Some("mail.restore"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: CAMPAIGN_MS,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: purge_parameters,
    check: None,
    output: Returns {
        schema: || moved("purged", "restored"),
        ..returns_without_gaps::<Moved>()
    },
    schemas: OnceLock::new(),
};

pub static MAIL_RESTORE: Action = Action {
    name: "mail.restore",
    summary: "Puts removed messages back into their mailboxes. Does nothing to messages that are there.",
    success: "Every named message is in its mailbox.",
    example: r#"{"connection": "mail", "messages": [{"id": "4711", "mailbox": "sales@example.com"}]}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "put the mail back into the mailboxes of {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: CAMPAIGN_MS,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Forwarded(Forwarding::UNCHANGED),
    parameters: || with_connection(Move::schema()),
    check: None,
    output: Returns {
        schema: || moved("restored", "purged"),
        ..returns_without_gaps::<Moved>()
    },
    schemas: OnceLock::new(),
};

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

impl Covered for Found {
    fn coverage(&self, _: Ending) -> Coverage {
        let unsearched = self.unsearched.iter().flatten().map(|one| match &one.folder {
            Some(folder) => coverage::Gap::at(format!("{}/{folder}", one.mailbox), &one.code),
            None => coverage::Gap::at(&one.mailbox, &one.code),
        });
        Coverage::listed(&self.messages)
            .with(unsearched)
            .out_of(self.unsearched_count.unwrap_or(0))
            .lists(self.truncated, &[self.whole_list.as_ref()])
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
