//! `mail.purge` and `mail.restore`. Both look where each message is, move it, and look again, because servers answer OK
//! to the move of a message that is gone. A repeated call therefore changes nothing and gives the same answer.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::mail::{Message, Move};
use futures::StreamExt as _;
use serde_json::{Value, json};

use super::identity::Identity;
use super::session::{Folder, Session, UIDS_PER_COMMAND};
use super::{IMAP_SESSIONS_MAX, Imap, require_listed};
use crate::{Call, CallError, codes};

/// The keyword on a purged message is this prefix and the id of the run.
const KEYWORD_PREFIX: &str = "cordon-";

#[derive(Clone, Copy)]
pub(super) enum Direction {
    Purge,
    Restore,
}

/// A message and the folder in which the search found it. Copies that the owner made share their identity.
type MessageLocation = (Identity, String);

/// A wanted message in the open folder.
struct Located {
    identity: Identity,
    uid: u32,
    /// One for each run that purged it.
    keywords: Vec<String>,
}

#[derive(Clone, Copy)]
enum Outcome {
    Moved,
    PurgedByAnotherRun,
    Missing,
    NotMoved,
}

impl Imap {
    pub(super) async fn move_all(&self, call: &Call<'_>, direction: Direction) -> Result<Value, CallError> {
        let Move { messages } = call.parse()?;
        // A purge marks messages with this run. A restore leaves those that other runs have marked too.
        let keyword = call.parameters["run"]
            .as_str()
            .map(|run| format!("{KEYWORD_PREFIX}{run}"));
        let keyword = keyword.as_deref();
        let mailboxes = self.by_mailbox(messages).await?;
        let mut moves = futures::stream::iter(mailboxes)
            .map(|(mailbox, wanted)| async move {
                (
                    self.move_in(&mailbox, &wanted, keyword, direction).await,
                    mailbox,
                    wanted,
                )
            })
            .buffered(IMAP_SESSIONS_MAX);
        let (mut moved, mut failed, mut errors, mut was_opened) = (0, Vec::new(), Vec::new(), false);
        while let Some((outcomes, mailbox, wanted)) = moves.next().await {
            for (index, (identity, _)) in wanted.iter().enumerate() {
                let mut fail = |code: &str| {
                    failed.push(json!({"id": identity.to_string(), "mailbox": mailbox, "code": code}));
                };
                match outcomes.as_ref().map(|outcomes| outcomes[index]) {
                    Ok(Outcome::Moved) => moved += 1,
                    Ok(Outcome::PurgedByAnotherRun) => {}
                    Ok(Outcome::Missing) => fail(codes::NOT_FOUND),
                    Ok(Outcome::NotMoved) => fail("not_moved"),
                    Err(error) => fail(&error.code),
                }
            }
            was_opened |= outcomes.as_ref().err().is_none_or(|error| error.effect_unknown);
            errors.extend(outcomes.err());
        }
        let output = match direction {
            Direction::Purge => json!({"purged": moved, "failed": failed}),
            Direction::Restore => json!({"restored": moved, "failed": failed}),
        };
        let Some(first) = errors.first() else {
            return Ok(output);
        };
        let message = format!(
            "{moved} messages were moved and {} were not: {first}",
            failed.len()
        );
        Err(CallError {
            message,
            effect_unknown: was_opened,
            ..first.clone()
        }
        .with_output(output))
    }

    /// Checks all messages before any is moved.
    async fn by_mailbox(
        &self,
        messages: Vec<Message>,
    ) -> Result<BTreeMap<String, Vec<MessageLocation>>, CallError> {
        let listed = self.mailboxes().await?;
        let mut mailboxes: BTreeMap<String, Vec<MessageLocation>> = BTreeMap::new();
        for Message {
            id, mailbox, folder, ..
        } in messages
        {
            let mailbox = mailbox.to_lowercase();
            require_listed(&listed, &mailbox)?;
            let invalid = || {
                CallError::failed(
                    codes::PARAMETERS,
                    format!("{id:?} is not a message id from `mail.search` over IMAP"),
                )
            };
            let wanted = (
                Identity::parse(&id).ok_or_else(invalid)?,
                folder.unwrap_or_else(|| "INBOX".to_owned()),
            );
            mailboxes.entry(mailbox).or_default().push(wanted);
        }
        Ok(mailboxes)
    }

    /// One outcome for each wanted message.
    async fn move_in(
        &self,
        mailbox: &str,
        wanted: &[MessageLocation],
        keyword: Option<&str>,
        direction: Direction,
    ) -> Result<Vec<Outcome>, CallError> {
        let mut session = Session::open(self, mailbox).await?;
        session.require_move().await?;
        session.ensure(&self.purge_folder).await?;
        let outcomes = match direction {
            Direction::Purge => self.purge(&mut session, wanted, keyword).await,
            Direction::Restore => self.restore(&mut session, wanted, keyword).await,
        };
        let outcomes =
            outcomes.map_err(|error| CallError::unknown(&error.code, format!("{mailbox}: {error}")))?;
        session.close().await;
        Ok(outcomes)
    }

    async fn purge(
        &self,
        session: &mut Session,
        wanted: &[MessageLocation],
        keyword: Option<&str>,
    ) -> Result<Vec<Outcome>, CallError> {
        // The owner may have filed or copied the message since the search.
        for Folder { name: folder, .. } in self.visible_folders(session).await? {
            session.examine(&folder).await?;
            let uids: Vec<u32> = locate(session, wanted)
                .await?
                .iter()
                .map(|copy| copy.uid)
                .collect();
            if !uids.is_empty() {
                session.select(&folder).await?;
                session.move_to(&uids, &self.purge_folder).await?;
            }
        }
        let visible = self.visible(session, wanted).await?;
        session.select(&self.purge_folder).await?;
        let purged = locate(session, wanted).await?;
        for copy in &purged {
            if let Some(keyword) = keyword.filter(|keyword| !copy.has(keyword)) {
                match session.set_keyword(copy.uid, keyword, true).await {
                    Err(error) if error.code == codes::REFUSED => {
                        tracing::info!(%error, "a purged message has no keyword, so the rollback of any run that names it restores it");
                    }
                    other => other?,
                }
            }
        }
        let outcome =
            |(identity, _): &MessageLocation| match purged.iter().find(|copy| copy.identity == *identity) {
                _ if visible.iter().any(|(found, _)| found == identity) => Outcome::NotMoved,
                Some(copy) if copy.is_only_of(keyword) => Outcome::Moved,
                Some(_) => Outcome::PurgedByAnotherRun,
                None => Outcome::Missing,
            };
        Ok(wanted.iter().map(outcome).collect())
    }

    async fn restore(
        &self,
        session: &mut Session,
        wanted: &[MessageLocation],
        keyword: Option<&str>,
    ) -> Result<Vec<Outcome>, CallError> {
        let mut vacant = wanted.to_vec();
        for present in self.visible(session, wanted).await? {
            if let Some(index) = vacant.iter().position(|place| *place == present) {
                vacant.remove(index);
            }
        }
        session.select(&self.purge_folder).await?;
        for copy in locate(session, wanted).await? {
            if !copy.is_only_of(keyword) {
                if let Some(keyword) = keyword.filter(|keyword| copy.has(keyword)) {
                    session.set_keyword(copy.uid, keyword, false).await?;
                }
                continue;
            }
            // A copy that the owner made after the search has no recorded folder.
            let place = vacant.iter().position(|(identity, _)| *identity == copy.identity);
            let folder = place.map_or_else(|| "INBOX".to_owned(), |index| vacant.remove(index).1);
            session.ensure(&folder).await?;
            for keyword in &copy.keywords {
                session.set_keyword(copy.uid, keyword, false).await?;
            }
            session.move_to(&[copy.uid], &folder).await?;
        }
        let purged = locate(session, wanted).await?;
        let visible = self.visible(session, wanted).await?;
        let outcome =
            |(identity, _): &MessageLocation| match purged.iter().find(|copy| copy.identity == *identity) {
                Some(copy) if copy.is_only_of(keyword) => Outcome::NotMoved,
                _ if visible.iter().any(|(found, _)| found == identity) => Outcome::Moved,
                Some(_) => Outcome::PurgedByAnotherRun,
                None => Outcome::Missing,
            };
        Ok(wanted.iter().map(outcome).collect())
    }

    /// Where the owner sees these messages now.
    async fn visible(
        &self,
        session: &mut Session,
        wanted: &[MessageLocation],
    ) -> Result<Vec<MessageLocation>, CallError> {
        let mut visible = Vec::new();
        for Folder { name: folder, .. } in self.visible_folders(session).await? {
            session.examine(&folder).await?;
            visible.extend(
                locate(session, wanted)
                    .await?
                    .iter()
                    .map(|copy| (copy.identity, folder.clone())),
            );
        }
        Ok(visible)
    }
}

impl Located {
    fn has(&self, keyword: &str) -> bool {
        self.keywords.iter().any(|found| found == keyword)
    }

    /// Whether no other run has purged it. Without a keyword, other runs do not count.
    fn is_only_of(&self, keyword: Option<&str>) -> bool {
        keyword.is_none_or(|own| self.keywords.iter().all(|found| found == own))
    }
}

async fn locate(session: &mut Session, wanted: &[MessageLocation]) -> Result<Vec<Located>, CallError> {
    let searches: BTreeSet<String> = wanted.iter().map(|(identity, _)| identity.criteria()).collect();
    let mut located = Vec::new();
    for criteria in searches {
        for uids in session.search(&criteria).await?.chunks(UIDS_PER_COMMAND) {
            for message in session.headers(uids).await? {
                let identity = Identity::of(&message);
                if wanted.iter().any(|(wanted, _)| *wanted == identity) {
                    let mut keywords = message.flags;
                    keywords.retain(|flag| flag.starts_with(KEYWORD_PREFIX));
                    located.push(Located {
                        identity,
                        uid: message.uid,
                        keywords,
                    });
                }
            }
        }
    }
    Ok(located)
}
