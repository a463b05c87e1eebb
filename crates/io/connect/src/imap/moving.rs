//! `mail.purge` and `mail.restore`. Both look where each message is, move it, and look again, because servers answer OK
//! to the move of a message that is gone. A repeated call therefore changes nothing and gives the same answer.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::Json;
use catalogue::mail::{Message, Move, Moved, NotMoved};
use futures::StreamExt as _;
use serde_json::Value;

use super::identity::Identity;
use super::reading::Folder;
use super::session::{Session, UIDS_PER_COMMAND};
use super::{FAILED_LOGINS_MAX, IMAP_SESSIONS_MAX, Imap, require_listed};
use crate::{Call, CallError, codes};

/// The keyword on a purged message is this prefix and the id of the run.
const KEYWORD_PREFIX: &str = "cordon-";
/// Servers limit the depth of a search.
const SIZES_PER_SEARCH: usize = 10;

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

/// What became of one wanted message.
#[derive(Clone)]
enum Outcome {
    Moved,
    PurgedByAnotherRun,
    /// With the code for the output.
    Failed(String),
}

/// What became of the wanted messages of one mailbox.
struct Outcomes {
    each: Vec<Outcome>,
    /// This run holds a copy in the purge folder, even if no message counts as moved.
    has_purged: bool,
}

/// One mailbox in which messages are moved.
struct Mover<'a> {
    imap: &'a Imap,
    session: Session<'a>,
    wanted: &'a [MessageLocation],
    keyword: Option<&'a str>,
    purge_folder: String,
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
        let mut moves = futures::stream::iter(mailboxes.clone())
            .map(|(mailbox, wanted)| async move { self.move_in(&mailbox, &wanted, keyword, direction).await })
            .buffered(IMAP_SESSIONS_MAX);
        let (mut moved, mut held, mut failed) = (0, 0, Vec::new());
        let (mut errors, mut has_purged) = (Vec::<CallError>::new(), false);
        for (index, (mailbox, wanted)) in mailboxes.into_iter().enumerate() {
            let is_hopeless = index >= FAILED_LOGINS_MAX && errors.len() == index;
            let outcomes = match errors
                .last()
                .filter(|error| error.code == codes::TIMEOUT || is_hopeless)
            {
                // Some of the next mailboxes are already at work.
                Some(error) => Err(CallError::unknown(&error.code, &error.message)),
                // Stopping just before the caller does saves the counts. Some mailboxes are then half done.
                None => {
                    let next = async { Ok(moves.next().await.expect("each mailbox has a move")) };
                    let late = |error: CallError| Err(CallError::unknown(&error.code, error.message));
                    call.read_deadline.limit(next).await.unwrap_or_else(late)
                }
            };
            let each = match outcomes {
                Ok(outcomes) => {
                    has_purged |= outcomes.has_purged;
                    outcomes.each
                }
                Err(error) => {
                    let each = vec![Outcome::Failed(error.code.clone()); wanted.len()];
                    errors.push(error);
                    each
                }
            };
            for ((identity, _), outcome) in wanted.iter().zip(each) {
                match outcome {
                    Outcome::Moved => moved += 1,
                    Outcome::PurgedByAnotherRun => held += 1,
                    Outcome::Failed(code) => {
                        failed.push(NotMoved {
                            id: identity.to_string(),
                            mailbox: mailbox.clone(),
                            code,
                        });
                    }
                }
            }
        }
        let (purged, restored) = match direction {
            Direction::Purge => (Some(moved), None),
            Direction::Restore => (None, Some(moved)),
        };
        let output = Moved {
            purged,
            restored,
            failed,
            purged_by_other_runs: Some(held),
            ..Moved::default()
        };
        if has_purged && moved == 0 && output.failed.iter().any(|failed| failed.code != codes::NOT_FOUND) {
            // A rollback skips a failed task, but must bring that copy back.
            errors.push(CallError::unknown(
                "incomplete",
                "some copies are purged, and others are left",
            ));
        }
        let Some(first) = errors.first() else {
            return Ok(output.to_json());
        };
        let message = format!(
            "{moved} messages were moved and {} were not: {first}",
            output.failed.len()
        );
        Err(CallError {
            message,
            effect_unknown: has_purged || moved > 0 || errors.iter().any(|error| error.effect_unknown),
            ..first.clone()
        }
        .with_output(output.to_json()))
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

    async fn move_in(
        &self,
        mailbox: &str,
        wanted: &[MessageLocation],
        keyword: Option<&str>,
        direction: Direction,
    ) -> Result<Outcomes, CallError> {
        let mut session = Session::open(self, mailbox).await?;
        session.require_move().await?;
        let mut mover = Mover {
            imap: self,
            purge_folder: session.ensure(&self.purge_folder).await?,
            session,
            wanted,
            keyword,
        };
        let outcomes = match direction {
            Direction::Purge => mover.purge().await,
            Direction::Restore => mover.restore().await,
        };
        let outcomes = mover.session.check_alive().and(outcomes);
        mover.session.close().await;
        outcomes.map_err(|error| CallError::unknown(&error.code, format!("{mailbox}: {error}")))
    }
}

impl Mover<'_> {
    async fn purge(&mut self) -> Result<Outcomes, CallError> {
        // The owner may have filed or copied the message since the search.
        for Folder { name: folder, .. } in self.imap.visible_folders(&mut self.session).await {
            let uids: Vec<u32> = self
                .locate_in(&folder)
                .await
                .iter()
                .map(|copy| copy.uid)
                .collect();
            if !uids.is_empty() {
                let moved = async {
                    self.session.select(&folder).await?;
                    self.session.move_to(&uids, &self.purge_folder).await
                };
                log_refusal(moved.await);
            }
        }
        self.session.gaps.clear();
        let visible = self.visible().await;
        self.session.select(&self.purge_folder).await?;
        let purged = self.locate().await;
        if let Some(keyword) = self.keyword {
            let unmarked = purged.iter().filter(|copy| !copy.has(keyword));
            let uids: Vec<u32> = unmarked.map(|copy| copy.uid).collect();
            match self.session.set_keyword(&uids, keyword, true).await {
                Err(error) if error.code == codes::REFUSED => {
                    tracing::info!(%error, "a purged message has no keyword, so the rollback of any run that names it restores it");
                }
                other => other?,
            }
        }
        let (own, others) = self.split(&purged);
        Ok(Outcomes {
            has_purged: !purged.is_empty(),
            each: self.outcomes(identities(&visible), own, others),
        })
    }

    async fn restore(&mut self) -> Result<Outcomes, CallError> {
        let mut vacant: BTreeMap<Identity, Vec<&str>> = BTreeMap::new();
        for (identity, folder) in self.wanted.iter().rev() {
            vacant.entry(*identity).or_default().push(folder);
        }
        for (identity, folder) in self.visible().await {
            let folders = vacant.entry(identity).or_default();
            if let Some(index) = folders.iter().position(|vacant| *vacant == folder) {
                folders.remove(index);
            }
        }
        self.session.select(&self.purge_folder).await?;
        let (mut by_folder, mut by_keyword) =
            (BTreeMap::<_, Vec<u32>>::new(), BTreeMap::<_, Vec<u32>>::new());
        for copy in self.locate().await {
            let is_free = copy.is_only_of(self.keyword);
            if is_free {
                // A copy that the owner made after the search has no recorded folder.
                let folder = vacant.get_mut(&copy.identity).and_then(Vec::pop);
                by_folder
                    .entry(folder.unwrap_or("INBOX"))
                    .or_default()
                    .push(copy.uid);
            }
            for keyword in copy.keywords {
                if is_free || Some(keyword.as_str()) == self.keyword {
                    by_keyword.entry(keyword).or_default().push(copy.uid);
                }
            }
        }
        for (keyword, uids) in by_keyword {
            self.session.set_keyword(&uids, &keyword, false).await?;
        }
        for (folder, uids) in by_folder {
            let moved = async {
                let folder = self.session.ensure(folder).await?;
                self.session.move_to(&uids, &folder).await
            };
            log_refusal(moved.await);
        }
        self.session.gaps.clear();
        let purged = self.locate().await;
        let (own, others) = self.split(&purged);
        let visible = self.visible().await;
        Ok(Outcomes {
            has_purged: false,
            each: self.outcomes(own, identities(&visible), others),
        })
    }

    /// Gives each wanted message one of the copies that were seen, so that no copy counts twice.
    fn outcomes(&self, left: Vec<Identity>, moved: Vec<Identity>, of_others: Vec<Identity>) -> Vec<Outcome> {
        let mut copies: BTreeMap<Identity, Vec<Outcome>> = BTreeMap::new();
        for (identities, outcome) in [
            (of_others, Outcome::PurgedByAnotherRun),
            (moved, Outcome::Moved),
            (left, Outcome::Failed("not_moved".to_owned())),
        ] {
            for identity in identities {
                copies.entry(identity).or_default().push(outcome.clone());
            }
        }
        // A message that was not seen may be in a gap.
        let missing = self
            .session
            .gaps
            .first()
            .map_or(codes::NOT_FOUND, |gap| &gap.error.code);
        let outcome = |(identity, _): &MessageLocation| {
            let copy = copies.get_mut(identity).and_then(Vec::pop);
            copy.unwrap_or_else(|| Outcome::Failed(missing.to_owned()))
        };
        self.wanted.iter().map(outcome).collect()
    }

    /// The copies that only this run has purged, and the others.
    fn split(&self, purged: &[Located]) -> (Vec<Identity>, Vec<Identity>) {
        let select = |is_own: bool| {
            let copies = purged
                .iter()
                .filter(|copy| copy.is_only_of(self.keyword) == is_own);
            copies.map(|copy| copy.identity).collect()
        };
        (select(true), select(false))
    }

    /// Where the owner sees the wanted messages now.
    async fn visible(&mut self) -> Vec<MessageLocation> {
        let (mut visible, mut seen) = (Vec::new(), BTreeSet::new());
        for folder in self.imap.visible_folders(&mut self.session).await {
            for copy in self.locate_in(&folder.name).await {
                if seen.insert(copy.identity) || !folder.may_be_virtual {
                    visible.push((copy.identity, folder.name.clone()));
                }
            }
        }
        visible
    }

    async fn locate_in(&mut self, folder: &str) -> Vec<Located> {
        match self.session.visit(folder).await {
            true => self.locate().await,
            false => Vec::new(),
        }
    }

    /// The wanted messages in the open folder.
    async fn locate(&mut self) -> Vec<Located> {
        let wanted: BTreeSet<Identity> = self.wanted.iter().map(|(identity, _)| *identity).collect();
        let mut sizes: Vec<u32> = wanted.iter().map(Identity::size_bytes).collect();
        sizes.dedup();
        let mut located = Vec::new();
        for sizes in sizes.chunks(SIZES_PER_SEARCH) {
            for uids in self
                .session
                .search(&any_size(sizes))
                .await
                .chunks(UIDS_PER_COMMAND)
            {
                for message in self.session.headers(uids, "HEADER").await {
                    let identity = Identity::of(&message);
                    if wanted.contains(&identity) {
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
        located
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

/// The criteria of a search for messages with one of these sizes.
fn any_size(sizes: &[u32]) -> String {
    let exactly = |size: &u32| {
        format!(
            "(LARGER {} SMALLER {})",
            size.saturating_sub(1),
            size.saturating_add(1)
        )
    };
    let each: Vec<String> = sizes.iter().map(exactly).collect();
    "OR ".repeat(sizes.len() - 1) + &each.join(" ")
}

fn identities(locations: &[MessageLocation]) -> Vec<Identity> {
    locations.iter().map(|(identity, _)| *identity).collect()
}

/// The look after the move decides the outcome. Only the log has the server's reason.
fn log_refusal(moved: Result<(), CallError>) {
    if let Err(error) = moved {
        tracing::info!(%error, "a message was not moved");
    }
}
