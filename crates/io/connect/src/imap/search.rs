//! `mail.search`. The server selects only by date. It reads malformed headers in its own way, so its search for a
//! sender or a subject misses mails that `email.parse` reports with exactly these.

use std::collections::BTreeMap;

use futures::StreamExt as _;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::{Value, json};

use super::identity::Identity;
use super::session::{Fetched, Folder, HEADERS_BYTES_MAX, Session, UIDS_PER_COMMAND};
use super::{IMAP_SESSIONS_MAX, Imap, require_listed};
use crate::{CallError, codes};

/// A search stops after this many failed mailboxes. Thousands of wrong passwords would lock the master user out.
const UNSEARCHED_MAX: usize = 20;
const DAY_MS: i64 = 86_400_000;
/// What a query compares. `Content-Type` has the charset of headers that name none.
const COMPARED: &str = "HEADER.FIELDS (FROM SUBJECT MESSAGE-ID CONTENT-TYPE)";

struct Query(catalogue::mail::Search);

#[derive(Serialize)]
struct Found {
    id: String,
    mailbox: String,
    folder: String,
    subject: String,
    sender: String,
    received_at_ms: i64,
    read: bool,
}

impl Imap {
    pub(super) async fn search(&self, search: catalogue::mail::Search) -> Result<Value, CallError> {
        let query = Query(search);
        let mut mailboxes = self.mailboxes().await?;
        if let Some(recipient) = query
            .0
            .recipient
            .as_ref()
            .map(|recipient| recipient.to_lowercase())
        {
            require_listed(&mailboxes, &recipient)?;
            mailboxes = [recipient].into();
        }
        let since_ms = Timestamp::now()
            .as_millisecond()
            .saturating_sub_unsigned(query.0.within.ms())
            .max(DAY_MS);
        let query = &query;
        let mut searches = futures::stream::iter(mailboxes)
            .map(|mailbox| async move { (self.search_mailbox(&mailbox, query, since_ms).await, mailbox) })
            .buffered(IMAP_SESSIONS_MAX);
        let (mut messages, mut failures) = (Vec::new(), Vec::new());
        while messages.len() <= query.0.limit && failures.len() < UNSEARCHED_MAX {
            match searches.next().await {
                Some((Ok(found), _)) => messages.extend(found),
                Some((Err(error), mailbox)) => failures.push((mailbox, error)),
                None => break,
            }
        }
        // An empty list would read as "nobody got it".
        if let Some((mailbox, error)) = failures.first().filter(|_| messages.is_empty()) {
            return Err(CallError::failed(
                &error.code,
                format!("nothing was found, but {mailbox} was not searched: {error}"),
            ));
        }
        let truncated = messages.len() > query.0.limit || !failures.is_empty();
        messages.truncate(query.0.limit);
        let unsearched: Vec<_> = failures
            .iter()
            .map(|(mailbox, error)| json!({"mailbox": mailbox, "code": error.code}))
            .collect();
        Ok(json!({"messages": messages, "truncated": truncated, "unsearched": unsearched}))
    }

    async fn search_mailbox(
        &self,
        mailbox: &str,
        query: &Query,
        since_ms: i64,
    ) -> Result<Vec<Found>, CallError> {
        let criteria = criteria(since_ms)?;
        let mut session = Session::open(self, mailbox).await?;
        let mut found: Vec<Found> = Vec::new();
        for folder in self.visible_folders(&mut session).await? {
            session.examine(&folder.name).await?;
            for uids in session.search(&criteria).await?.chunks(UIDS_PER_COMMAND) {
                if found.len() > query.0.limit {
                    break;
                }
                for (message, headers) in query.select(&mut session, uids, since_ms).await? {
                    let id = Identity::of(&message).to_string();
                    if !folder.may_be_virtual || found.iter().all(|earlier| earlier.id != id) {
                        found.push(Found {
                            id,
                            mailbox: mailbox.to_owned(),
                            folder: folder.name.clone(),
                            subject: headers.subject.unwrap_or_default(),
                            sender: format!("{:.320}", headers.from.unwrap_or_default()),
                            received_at_ms: message.received.as_millisecond(),
                            read: message.flags.iter().any(|flag| flag == "\\seen"),
                        });
                    }
                }
            }
        }
        session.close().await;
        Ok(found)
    }

    pub(super) async fn visible_folders(&self, session: &mut Session) -> Result<Vec<Folder>, CallError> {
        let mut folders = session.folders().await?;
        folders.retain(|folder| folder.name != self.purge_folder);
        Ok(folders)
    }
}

fn criteria(since_ms: i64) -> Result<String, CallError> {
    // The server compares days, in a time zone of its own.
    let since = Timestamp::from_millisecond(since_ms - DAY_MS)
        .map_err(|error| CallError::failed(codes::PARAMETERS, format!("within: {error}")))?;
    Ok(since.strftime("SINCE %d-%b-%Y").to_string())
}

impl Query {
    /// The messages among these that match. Only their headers are fetched whole.
    async fn select(
        &self,
        session: &mut Session,
        uids: &[u32],
        since_ms: i64,
    ) -> Result<Vec<(Fetched, mail::Headers)>, CallError> {
        let mut matching = BTreeMap::new();
        for message in session.fetch(uids, COMPARED, HEADERS_BYTES_MAX).await? {
            let headers = mail::headers(&message.content).unwrap_or_default();
            if message.received.as_millisecond() >= since_ms && self.matches(&headers) {
                matching.insert(message.uid, headers);
            }
        }
        if matching.is_empty() {
            return Ok(Vec::new());
        }
        let uids: Vec<u32> = matching.keys().copied().collect();
        let messages = session.headers(&uids).await?.into_iter();
        Ok(messages
            .filter_map(|message| matching.remove(&message.uid).map(|headers| (message, headers)))
            .collect())
    }

    fn message_id(&self) -> Option<&str> {
        self.0
            .message_id
            .as_deref()
            .map(|id| id.trim_matches(['<', '>', ' ']))
    }

    fn matches(&self, headers: &mail::Headers) -> bool {
        let same = |one: &str, other: &str| {
            one.to_lowercase()
                .split_whitespace()
                .eq(other.to_lowercase().split_whitespace())
        };
        self.0
            .sender
            .as_ref()
            .is_none_or(|sender| headers.from_all.iter().any(|from| same(from, sender)))
            && self
                .0
                .subject
                .as_ref()
                .is_none_or(|subject| same(subject, headers.subject.as_deref().unwrap_or_default()))
            && self
                .message_id()
                .is_none_or(|id| headers.message_uid.as_deref() == Some(id))
    }
}
