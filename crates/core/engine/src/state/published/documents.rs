//! Published documents. The state keeps the latest text of each, and never parses it.

use std::collections::BTreeMap;
use std::sync::Arc;

use catalogue::custom::Custom;
use playbook::CustomActions;
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use values::first_chars;

use crate::command::{Actor, DocumentKind, SetDocument};
use crate::effect::{Effect, Reply};
use crate::error::Refusal;
use crate::id::Digest;
use crate::level::VERSIONS_LEVEL;
use crate::limits::{DOCUMENT_BYTES_MAX, DOCUMENT_NAMES_MAX, DOCUMENTS_BYTES_MAX};
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::Change;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The latest version of a document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    /// What the document describes.
    pub kind: DocumentKind,
    /// Unique within its kind.
    pub name: String,
    /// It only rises. A number is not reused after a removal, so it can be a cache key.
    pub version: u64,
    /// The text as it was published.
    pub text: Arc<str>,
    /// See [`SetDocument::actions`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub actions: Vec<Custom>,
    /// The operator's id.
    pub published_by: String,
    /// When this version took effect.
    pub published_at: Timestamp,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Documents {
    revision: u64,
    slots: BTreeMap<DocumentKind, BTreeMap<String, Slot>>,
    /// The highest version of the removed names that have made room. New names count on from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    forgotten_version: Option<u64>,
}

/// A name that was published.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Slot {
    last_version: u64,
    current: Option<Document>,
}

impl Documents {
    pub(crate) fn is_unused(&self) -> bool {
        self.revision == 0
    }

    /// Forgets the removed names, once half of all places are taken.
    fn forget_removed(&mut self) {
        if self.slots.values().map(BTreeMap::len).sum::<usize>() < DOCUMENT_NAMES_MAX / 2 {
            return;
        }
        for slots in self.slots.values_mut() {
            for (_, slot) in slots.extract_if(.., |_, slot| slot.current.is_none()) {
                self.forgotten_version = self.forgotten_version.max(Some(slot.last_version));
            }
        }
    }

    /// `waiting` has the sizes of the texts that wait for approvers, and so have their room reserved.
    fn check_room(
        &self,
        kind: DocumentKind,
        name: &str,
        text: &str,
        waiting: &[usize],
    ) -> Result<(), Refusal> {
        within("bytes of a document", text.len(), DOCUMENT_BYTES_MAX)?;
        let (mut names, mut bytes) = (1 + waiting.len(), text.len() + waiting.iter().sum::<usize>());
        for (other_kind, slots) in &self.slots {
            for (_, slot) in slots
                .iter()
                .filter(|(other, _)| (*other_kind, other.as_str()) != (kind, name))
            {
                names += 1;
                bytes += slot.current.as_ref().map_or(0, |document| document.text.len());
            }
        }
        within("names of documents", names, DOCUMENT_NAMES_MAX)?;
        within("bytes of all documents", bytes, DOCUMENTS_BYTES_MAX)
    }
}

impl State {
    /// A published document.
    pub fn document(&self, kind: DocumentKind, name: &str) -> Option<&Document> {
        self.documents.slots.get(&kind)?.get(name)?.current.as_ref()
    }

    /// The published documents of a kind, sorted by name.
    pub fn documents(&self, kind: DocumentKind) -> impl Iterator<Item = &Document> {
        let slots = self.documents.slots.get(&kind).into_iter().flatten();
        slots.filter_map(|(_, slot)| slot.current.as_ref())
    }

    /// The custom actions that new runs get.
    pub fn custom_actions(&self) -> CustomActions {
        let all = self.documents(DocumentKind::Integration);
        all.flat_map(|document| {
            document
                .actions
                .iter()
                .map(|action| (*action, document.text.clone()))
        })
        .collect()
    }

    /// A playbook names an action without its integration, so only one integration may declare a name.
    pub(in crate::state) fn check_actions_are_free(&self, set: &SetDocument) -> Result<(), Refusal> {
        let others = self
            .documents(DocumentKind::Integration)
            .filter(|other| other.name != set.name);
        let mut taken = others
            .flat_map(|other| &other.actions)
            .map(|action| action.declaration());
        match taken.find(|taken| set.actions.iter().any(|own| own.action().name == taken.name)) {
            Some(taken) => Err(Refusal::Invalid(format!(
                "the integration {} already declares {}: give this action another name",
                taken.integration, taken.name
            ))),
            None => Ok(()),
        }
    }

    /// Grows whenever a document is published or removed.
    pub fn documents_revision(&self) -> u64 {
        self.documents.revision
    }

    pub(in crate::state) fn set_document(
        &mut self,
        set: &SetDocument,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let Actor::Operator(operator) = ctx.actor else {
            return Err(Refusal::Invalid("only people publish documents".into()));
        };
        let SetDocument {
            kind,
            name,
            text,
            actions,
        } = set;
        check_name(name)?;
        match (text, self.document(*kind, name)) {
            (None, None) => return Err(not_found(kind.as_str(), name)),
            (None, Some(_)) => {}
            (Some(text), Some(current)) if (text, actions) == (&current.text, &current.actions) => {
                return Ok(Reply::Done);
            }
            // The coordinator adds a line to the list that it has read, and must read it again.
            (Some(text), Some(current))
                if *kind == DocumentKind::Ruleset
                    && self.feature_level() >= VERSIONS_LEVEL
                    && !text.starts_with(&*current.text) =>
            {
                return Err(Refusal::Stale);
            }
            (Some(text), _) => {
                self.documents
                    .check_room(*kind, name, text, &self.waiting_document_sizes())?;
                self.check_actions_are_free(set)?;
                // An integration decides what an action does, so it could make a lookup destroy something.
                if *kind == DocumentKind::Integration && self.access.rules().guards_integrations {
                    let mut summary =
                        format!("publish the integration {name} with the SHA-256 {}", sha256(text));
                    if !actions.is_empty() {
                        let declared =
                            Vec::from_iter(actions.iter().map(|action| action.declaration().in_words()));
                        summary += &format!(", which declares {}", declared.join("; "));
                    }
                    let before = self
                        .document(*kind, name)
                        .into_iter()
                        .flat_map(|current| &current.actions);
                    for gone in
                        before.filter(|old| actions.iter().all(|new| new.action().name != old.action().name))
                    {
                        summary += &format!(
                            "; it withdraws {}, and playbooks with that action will no longer start",
                            gone.action().name
                        );
                    }
                    return self.ask_for_change(Change::Document(set.clone()), summary, ctx);
                }
            }
        }
        self.store_document(set, operator, ctx);
        Ok(Reply::Done)
    }

    /// Applies a change that was checked, and approved if necessary.
    pub(in crate::state) fn store_document(
        &mut self,
        set: &SetDocument,
        operator: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        let slots = self.documents.slots.entry(set.kind).or_default();
        let slot = slots.entry(set.name.clone()).or_insert(Slot {
            last_version: self.documents.forgotten_version.unwrap_or(0),
            current: None,
        });
        slot.last_version += u64::from(set.text.is_some());
        let version = slot.last_version;
        slot.current = set.text.clone().map(|text| Document {
            kind: set.kind,
            name: set.name.clone(),
            version,
            text,
            actions: set.actions.clone(),
            published_by: operator.to_owned(),
            published_at: self.now,
        });
        self.documents.revision += 1;
        if set.text.is_none() && self.feature_level() >= 2 {
            self.documents.forget_removed();
        }
        if set.kind == DocumentKind::Source && set.text.is_none() {
            self.event_log.cursors.remove(&set.name);
        }
        let (verb, subject) = set.name_and_subject();
        let mut detail =
            json!({"version": version, "sha256": set.text.as_deref().map(sha256), "by": operator});
        if !set.actions.is_empty() {
            detail["actions"] = set
                .actions
                .iter()
                .map(|action| action.declaration().in_words())
                .collect();
        }
        self.cancel_changes(|request| request.subject() == subject, ctx);
        self.record(ctx, verb, subject, &detail);
        ctx.out.others.push(Effect::Documents);
    }
}

fn sha256(text: &str) -> Digest {
    Digest(Sha256::digest(text).into())
}

fn check_name(name: &str) -> Result<(), Refusal> {
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_allowed = |c: char| is_alphanumeric(c) || "-_.".contains(c);
    if name.len() <= 63 && name.starts_with(is_alphanumeric) && name.chars().all(is_allowed) {
        return Ok(());
    }
    let name = first_chars(name, 80);
    Err(Refusal::Invalid(format!(
        "{name:?} is not the name of a document: 1 to 63 of a-z, 0-9, -, _ and ., beginning with a letter or digit"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_that_wait_for_approvers_take_room() {
        let check =
            |waiting| Documents::default().check_room(DocumentKind::Integration, "a", "x", &[waiting]);
        assert!(check(DOCUMENTS_BYTES_MAX - 1).is_ok());
        assert!(check(DOCUMENTS_BYTES_MAX).is_err());
    }
}
