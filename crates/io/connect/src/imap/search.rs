//! `mail.search`. The server selects only by date. It reads malformed headers in its own way, so its search for a
//! sender or a subject misses mails that `email.parse` reports with exactly these.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::Json;
use catalogue::mail::{Found, Message, Unsearched};
use futures::StreamExt as _;
use jiff::Timestamp;
use serde_json::Value;
use values::first_chars;

use super::identity::Identity;
use super::reading::{Fetched, Gap, HEADERS_BYTES_MAX};
use super::session::{Session, UIDS_PER_COMMAND};
use super::{FAILED_LOGINS_MAX, IMAP_SESSIONS_MAX, Imap, require_listed};
use crate::{Call, CallError, codes, parser};

/// The gaps that an output names.
const UNSEARCHED_NAMED_MAX: usize = 20;
const DAY_MS: i64 = 86_400_000;
/// What a query compares. `Content-Type` has the charset of headers that name none.
pub(super) const COMPARED: &str = "HEADER.FIELDS (FROM SUBJECT MESSAGE-ID CONTENT-TYPE)";

struct Query(catalogue::mail::Search);

/// What the search of one mailbox gave.
struct Searched {
    found: Vec<Message>,
    gaps: Vec<Gap>,
    /// The folders that other mailboxes list too.
    public: BTreeSet<String>,
}

/// The sum over all mailboxes.
#[derive(Default)]
struct Results {
    messages: Vec<Message>,
    gaps: Vec<(String, Gap)>,
    /// The public folders that an earlier mailbox has searched to the end.
    public_searched: BTreeSet<String>,
    /// The folders and ids of the messages in public folders.
    public_found: BTreeSet<(String, String)>,
    /// The gaps in public folders. They count only if no mailbox could search the folder.
    public_gaps: BTreeMap<String, (String, Gap)>,
}

impl Imap {
    pub(super) async fn search(&self, call: &Call<'_>) -> Result<Value, CallError> {
        let query = Query(call.parse()?);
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
        let mut searches = futures::stream::iter(mailboxes.clone())
            .map(|mailbox| async move { self.search_mailbox(&mailbox, query, since_ms).await })
            .buffered(IMAP_SESSIONS_MAX);
        let (mut results, mut was_opened, mut stop) = (Results::default(), false, None::<CallError>);
        for mailbox in mailboxes {
            if results.messages.len() > query.0.limit {
                break;
            }
            let searched = match &stop {
                Some(error) => Err(error.clone()),
                None => {
                    let next = async { searches.next().await.expect("each mailbox has a search") };
                    call.read_deadline.limit(next).await
                }
            };
            match searched {
                Ok(searched) => {
                    was_opened = true;
                    results.add(&mailbox, searched);
                }
                Err(error) => {
                    let is_hopeless = !was_opened && results.gaps.len() + 1 == FAILED_LOGINS_MAX;
                    if error.code == codes::TIMEOUT || is_hopeless {
                        stop = Some(error.clone());
                    }
                    results.gaps.push((mailbox, Gap { folder: None, error }));
                }
            }
        }
        results.into_output(query.0.limit)
    }

    /// Fails only if the mailbox cannot be opened.
    async fn search_mailbox(
        &self,
        mailbox: &str,
        query: &Query,
        since_ms: i64,
    ) -> Result<Searched, CallError> {
        let criteria = criteria(since_ms)?;
        let mut session = Session::open(self, mailbox).await?;
        let (mut found, mut ids, mut public) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for folder in self.visible_folders(&mut session).await {
            if session.namespaces.is_public(&folder.name) {
                public.insert(folder.name.clone());
            }
            if !session.visit(&folder.name).await {
                continue;
            }
            for uids in session.search(&criteria).await.chunks(UIDS_PER_COMMAND) {
                if found.len() > query.0.limit {
                    break;
                }
                for (message, headers) in query.select(&mut session, uids, since_ms).await {
                    let id = Identity::of(&message);
                    if ids.insert(id) || !folder.may_be_virtual {
                        found.push(Message {
                            id: id.to_string(),
                            mailbox: mailbox.to_owned(),
                            folder: Some(first_chars(&folder.name, 1_000).to_owned()),
                            subject: Some(headers.subject.unwrap_or_default()),
                            sender: Some(format!("{:.320}", headers.from.unwrap_or_default())),
                            received_at_ms: message.received.as_millisecond().try_into().ok(),
                            read: Some(message.flags.iter().any(|flag| flag == "\\seen")),
                        });
                    }
                }
            }
        }
        let mut gaps = std::mem::take(&mut session.gaps);
        gaps.extend(
            session
                .check_alive()
                .err()
                .map(|error| Gap { folder: None, error }),
        );
        session.close().await;
        Ok(Searched { found, gaps, public })
    }
}

impl Results {
    /// What is in a public folder counts once, for the first mailbox that lists it.
    fn add(&mut self, mailbox: &str, Searched { found, gaps, public }: Searched) {
        let has_gap = |folder: &String| {
            gaps.iter()
                .any(|gap| gap.folder.as_ref().is_none_or(|name| name == folder))
        };
        self.public_searched
            .extend(public.iter().filter(|folder| !has_gap(folder)).cloned());
        self.messages.extend(found.into_iter().filter(|message| {
            let public_folder = message.folder.clone().filter(|folder| public.contains(folder));
            public_folder.is_none_or(|folder| self.public_found.insert((folder, message.id.clone())))
        }));
        for gap in gaps {
            match gap.folder.clone().filter(|folder| public.contains(folder)) {
                Some(folder) => {
                    self.public_gaps
                        .entry(folder)
                        .or_insert((mailbox.to_owned(), gap));
                }
                None => self.gaps.push((mailbox.to_owned(), gap)),
            }
        }
    }

    fn into_output(mut self, limit: usize) -> Result<Value, CallError> {
        self.public_gaps
            .retain(|folder, _| !self.public_searched.contains(folder));
        self.gaps.extend(self.public_gaps.into_values());
        let truncated = self.messages.len() > limit || !self.gaps.is_empty();
        self.messages.truncate(limit);
        let describe = |(mailbox, Gap { folder, error }): &(String, Gap)| Unsearched {
            mailbox: mailbox.clone(),
            folder: folder.as_ref().map(|folder| first_chars(folder, 200).to_owned()),
            code: error.code.clone(),
            reason: Some(first_chars(&error.message, 300).to_owned()),
        };
        let unsearched: Vec<_> = self
            .gaps
            .iter()
            .take(UNSEARCHED_NAMED_MAX)
            .map(describe)
            .collect();
        let output = Found {
            messages: self.messages,
            truncated,
            whole_list: None,
            unsearched: Some(unsearched),
            unsearched_count: Some(self.gaps.len() as u64),
        };
        // An empty list would read as "nobody got it".
        match self.gaps.first().filter(|_| output.messages.is_empty()) {
            Some((mailbox, Gap { error, .. })) => {
                let message = format!("nothing was found, but not all of {mailbox} was searched: {error}");
                Err(CallError::failed(&error.code, message).with_output(output.to_json()))
            }
            None => Ok(output.to_json()),
        }
    }
}

pub(super) fn criteria(since_ms: i64) -> Result<String, CallError> {
    // The server compares days, in a time zone of its own.
    let since = Timestamp::from_millisecond(since_ms - DAY_MS)
        .map_err(|error| CallError::failed(codes::PARAMETERS, format!("within: {error}")))?;
    Ok(since.strftime("SINCE %d-%b-%Y").to_string())
}

impl Query {
    /// The messages among these that match. Only their headers are fetched whole.
    async fn select(
        &self,
        session: &mut Session<'_>,
        uids: &[u32],
        since_ms: i64,
    ) -> Vec<(Fetched, mail::Headers)> {
        let mut matching = BTreeMap::new();
        let messages = session.headers(uids, COMPARED).await;
        let contents: Vec<&[u8]> = messages.iter().map(|message| &message.content[..]).collect();
        for (message, headers) in messages
            .iter()
            .zip(parser::mail::headers_of_each(&contents).await)
        {
            let Some(headers) = session.pass_message(message.uid, headers) else {
                continue;
            };
            if message.received.as_millisecond() >= since_ms && self.matches(&headers) {
                matching.insert(message.uid, headers);
            } else if message.content.len() as u64 >= HEADERS_BYTES_MAX {
                let error = CallError::failed(codes::TOO_LARGE, "its headers are too long to compare");
                session.pass_message::<()>(message.uid, Err(error));
            }
        }
        if matching.is_empty() {
            return Vec::new();
        }
        let uids: Vec<u32> = matching.keys().copied().collect();
        let messages = session.headers(&uids, "HEADER").await.into_iter();
        messages
            .filter_map(|message| matching.remove(&message.uid).map(|headers| (message, headers)))
            .collect()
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
