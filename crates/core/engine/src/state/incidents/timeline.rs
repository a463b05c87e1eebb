//! An entry of an incident's timeline: a text for people, and facts for programs.

use std::ops::Not;

use serde::{Deserialize, Serialize};

use super::old_sentences;
use crate::level::FACTS_LEVEL;
use crate::state::State;
use crate::time::Timestamp;

/// A change of an incident.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimelineEntry {
    pub at: Timestamp,
    /// `operator/NAME`, `run/ID`, `triage`, `watch`, `mirror` or `restore`.
    pub by: String,
    pub text: String,
    /// None: it was written below feature level 5, or by a restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub facts: Option<EntryFacts>,
}

/// What scopes and reports need to know about an entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct EntryFacts {
    pub kind: EntryKind,
    /// The length of the note with which the text ends, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note_bytes: Option<usize>,
    #[serde(skip_serializing_if = "Not::not")]
    pub adds_observables: bool,
    /// The text may repeat the texts of tasks.
    #[serde(skip_serializing_if = "Not::not")]
    pub quotes_tasks: bool,
    /// It repeats only the texts of tasks that it adds itself. Stored from feature level 6 on.
    #[serde(skip_serializing_if = "Not::not")]
    pub quotes_only_own_tasks: bool,
    /// It corrects the story or reports a return, so only people who may see the story may see it.
    #[serde(skip_serializing_if = "Not::not")]
    pub quotes_story: bool,
    /// The connection that it came from. That system does not get it back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntryKind {
    Opened,
    RunsAttached,
    /// A note, and no other change.
    Noted,
    /// The first verdict with its reason, and no other change.
    Closed,
    /// A message reached this contact.
    Notified(String),
    /// A message to this contact failed.
    NotDelivered(String),
    /// Any other change, and each entry that a merge has copied.
    #[default]
    Updated,
}

impl TimelineEntry {
    pub fn facts(&self) -> EntryFacts {
        self.facts
            .clone()
            .unwrap_or_else(|| old_sentences::facts(&self.by, &self.text))
    }
}

impl From<EntryKind> for EntryFacts {
    fn from(kind: EntryKind) -> EntryFacts {
        EntryFacts {
            kind,
            ..EntryFacts::default()
        }
    }
}

impl State {
    /// Older coordinators store no facts, and must reach the same state.
    pub(super) fn stores_facts(&self) -> bool {
        self.feature_level() >= FACTS_LEVEL
    }

    pub(super) fn new_entry(&self, by: String, text: String, facts: EntryFacts) -> TimelineEntry {
        TimelineEntry {
            at: self.now,
            by,
            text,
            facts: self.stores_facts().then_some(facts),
        }
    }
}
