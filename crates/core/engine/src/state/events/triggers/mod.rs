//! Triggers, which start playbooks automatically. The newest version of each published playbook is armed.
//!
//! Nodes match events against the triggers ([`crate::events`]); this module only compares and counts keys. A pending
//! run is a *firing*. It is kept until the leader plans and starts it, or rejects it with a reason. An acknowledged
//! firing thus survives a change of leader, and starts at most one run. Everything has a limit. At a limit, either the
//! oldest entry is evicted and counted, or nothing is acknowledged and the sender waits.

mod apply;
mod changes;
mod keys;
mod outcomes;
mod queue;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use playbook::manifest::{Expression, TriggerOn};
use serde::{Deserialize, Serialize};

use crate::command::{Hit, NewEvent};
use crate::id::{Digest, RunId, TriggerId};
use crate::limits::{
    FIRINGS_BYTES_MAX, FIRINGS_MAX, GROUP_BYTES_MAX, TRIGGER_SEEN_MAX, WINDOW_BYTES_MAX, WINDOW_KEYS_MAX,
};
use crate::time::Timestamp;

use keys::{DedupKeys, Windows};
use outcomes::Outcomes;
pub use outcomes::{NotStarted, RequestOutcome};
pub use queue::{Claim, Queued};

/// A trigger, armed or disabled.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Trigger {
    /// The trigger's id.
    pub id: TriggerId,
    /// The version of the playbook that it starts.
    pub version: u32,
    /// Its declaration in the playbook.
    pub declared: Arc<playbook::manifest::Trigger>,
    /// Set while the trigger is disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disabled: Option<Disabled>,
    /// Its statistics.
    pub counts: TriggerCounts,
    /// The last problem, and when that was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<(Timestamp, String)>,
    /// The last run that it started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_run: Option<RunId>,
    /// When the schedule is next due. None for other triggers, and until the leader has computed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_at: Option<Timestamp>,
    /// The leader has computed `next_at` for this version.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub scheduled: bool,
    seen: DedupKeys,
    windows: Windows,
    /// The people whose events a threshold may still count, and until when.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    senders: BTreeMap<String, Timestamp>,
}

/// Who disabled a trigger, when and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disabled {
    /// The operator.
    pub by: String,
    /// When the trigger was disabled.
    pub at: Timestamp,
    /// The reason given.
    pub reason: String,
}

/// A trigger's statistics since it was first published.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggerCounts {
    /// Events that met its condition, and scheduled times that were reached.
    pub matched: u64,
    /// Runs that it started.
    pub fired: u64,
    /// Matches, or groups of them, that were suppressed as duplicates.
    pub deduplicated: u64,
    /// Runs dropped by `limits.concurrency`, or because the trigger was disabled.
    pub dropped: u64,
    /// Runs that were refused: see the last problem.
    pub refused: u64,
    /// Events without a key.
    pub broken: u64,
    /// Keys that were forgotten early, to make room.
    pub evicted: u64,
    /// Scheduled times that were missed, because there was no leader or the queue of firings was full.
    pub missed: u64,
}

/// A triggered run that waits to start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Firing {
    /// Its number.
    pub id: u64,
    /// The trigger that fired.
    pub trigger: TriggerId,
    /// The version of the playbook that is started.
    pub version: u32,
    /// When the trigger fired.
    pub at: Timestamp,
    /// The event, JSON; None: a group of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<Arc<str>>,
    /// The group, JSON: `{key, count, first_at, last_at, events}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<Arc<str>>,
    /// SHA-256 of the event as received, or of the group's JSON.
    pub sha256: Digest,
    /// The deduplication key. It keeps suppressing duplicates only if this firing becomes a run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dedupe: Option<Digest>,
    /// The people who may have written its events. They become requesters of its run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub senders: BTreeSet<String>,
    /// Set once it has had to wait for a concurrency slot or a lock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queued: Option<Queued>,
    /// The trigger's condition, if the leader has to evaluate it. The intake has evaluated those on events from outside.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Expression>,
    /// See [`crate::state::runs::TriggerOrigin::depth`].
    #[serde(default, skip_serializing_if = "crate::codec::is_zero")]
    pub depth: u32,
}

impl Triggers {
    /// Clears the due times of schedules, so that the leader recomputes them.
    pub(crate) fn forget_times(&mut self) {
        for trigger in self.by_id.values_mut() {
            (trigger.next_at, trigger.scheduled) = (None, false);
        }
    }

    /// Forgets the events that thresholds have counted.
    pub(crate) fn forget_windows(&mut self) {
        for trigger in self.by_id.values_mut() {
            trigger.windows = Windows::default();
        }
    }
}

impl Firing {
    /// Whether the leader may plan its run now.
    fn is_ready(&self) -> bool {
        self.queued.as_ref().is_none_or(|queued| queued.is_released)
    }

    fn bytes(&self) -> usize {
        let text = |text: &Option<Arc<str>>| text.as_ref().map_or(0, |text| text.len());
        128 + text(&self.event) + text(&self.group)
    }
}

/// All triggers and their pending firings.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Triggers {
    by_id: BTreeMap<TriggerId, Trigger>,
    firings: OrdMap<u64, Firing>,
    /// The number of the last firing.
    last: u64,
    /// The log index of the last change to the set of listeners.
    listeners: u64,
    /// Derived.
    firing_bytes: usize,
    /// Derived: the numbers of each playbook's firings that are ready.
    by_playbook: BTreeMap<String, OrdSet<u64>>,
    /// Derived: the numbers of the queued firings, by what they wait for.
    by_claim: OrdSet<(Claim, u64)>,
    /// Derived: how many of those each playbook has.
    queued_by_playbook: BTreeMap<String, usize>,
    /// Derived: the deduplication keys of the firings, with their numbers.
    by_key: OrdSet<(Digest, u64)>,
    outcomes: Outcomes,
}

/// The triggers as a snapshot writes them.
#[derive(Serialize)]
pub(crate) struct TriggersSnapshotRef<'a> {
    triggers: Vec<&'a Trigger>,
    firings: Vec<&'a Firing>,
    last: u64,
    listeners: u64,
}

/// The triggers as a snapshot is read.
#[derive(Default, Deserialize)]
pub(crate) struct TriggersSnapshot {
    triggers: Vec<Trigger>,
    firings: Vec<Firing>,
    last: u64,
    listeners: u64,
}

impl Triggers {
    /// All triggers, by playbook and number.
    pub fn iter(&self) -> impl Iterator<Item = &Trigger> {
        self.by_id.values()
    }

    /// The enabled triggers.
    pub fn armed(&self) -> impl Iterator<Item = &Trigger> {
        self.iter().filter(|trigger| trigger.disabled.is_none())
    }

    /// Looks up a trigger by id.
    pub fn get(&self, id: &TriggerId) -> Option<&Trigger> {
        self.by_id.get(id)
    }

    /// The firings, the oldest first.
    pub fn firings(&self) -> impl Iterator<Item = &Firing> {
        self.firings.values()
    }

    /// A firing by its number.
    pub fn firing(&self, id: u64) -> Option<&Firing> {
        self.firings.get(&id)
    }

    /// The newest of a trigger's firings with this deduplication key.
    pub(crate) fn firing_with_key(&self, trigger: &TriggerId, key: &Digest) -> Option<u64> {
        let with_key = self.by_key.range((*key, 0)..=(*key, u64::MAX));
        with_key
            .map(|(_, id)| *id)
            .rfind(|id| self.firings[id].trigger == *trigger)
    }

    /// The oldest firing of the next playbook. Playbooks take turns in the order of their names.
    pub(crate) fn next_firing(&self, behind: &str) -> Option<&Firing> {
        let later = (Bound::Excluded(behind), Bound::Unbounded);
        let mut turns = self.by_playbook.range::<str, _>(later).chain(&self.by_playbook);
        self.firings.get(turns.next()?.1.get_min()?)
    }

    /// The numbers of a pending firing and of those that directly follow it, for the same version of its playbook.
    pub(crate) fn firings_from(&self, first: u64) -> impl Iterator<Item = u64> {
        let first = self.firing(first).filter(|first| first.is_ready());
        first.into_iter().flat_map(move |first| {
            let later = self.by_playbook[&first.trigger.playbook]
                .range(first.id..)
                .copied();
            later.take_while(move |id| self.firings[id].version == first.version)
        })
    }

    /// The number of a playbook's firings. Those that were released from a queue count twice.
    fn pending_of(&self, playbook: &str) -> usize {
        self.by_playbook.get(playbook).map_or(0, OrdSet::len) + self.queued_of(playbook)
    }

    /// The number of the newest firing.
    pub(crate) fn last_firing(&self) -> u64 {
        self.last
    }

    /// Increases whenever the set of event listeners changes.
    pub fn revision(&self) -> u64 {
        self.listeners
    }

    /// No trigger was ever armed, so snapshots leave this part out.
    pub(crate) fn is_nothing(&self) -> bool {
        self.by_id.is_empty() && self.last == 0 && self.listeners == 0
    }

    pub(crate) fn writing(&self) -> TriggersSnapshotRef<'_> {
        TriggersSnapshotRef {
            triggers: self.by_id.values().collect(),
            firings: self.firings.values().collect(),
            last: self.last,
            listeners: self.listeners,
        }
    }

    pub(crate) fn read(written: TriggersSnapshot) -> Triggers {
        let mut triggers = Triggers {
            last: written.last,
            listeners: written.listeners,
            ..Triggers::default()
        };
        for trigger in written.triggers {
            triggers.by_id.insert(trigger.id.clone(), trigger);
        }
        for firing in written.firings {
            triggers.push(firing);
        }
        triggers
    }

    fn push(&mut self, firing: Firing) {
        self.firing_bytes += firing.bytes();
        let playbook = &firing.trigger.playbook;
        if firing.is_ready() {
            self.by_playbook
                .entry(playbook.clone())
                .or_default()
                .insert(firing.id);
        }
        if let Some(queued) = &firing.queued {
            self.by_claim.insert((queued.claim.clone(), firing.id));
            *self.queued_by_playbook.entry(playbook.clone()).or_default() += 1;
        }
        self.by_key.extend(firing.dedupe.map(|key| (key, firing.id)));
        self.firings.insert(firing.id, firing);
    }

    fn take(&mut self, id: u64) -> Option<Firing> {
        let firing = self.firings.remove(&id)?;
        self.firing_bytes -= firing.bytes();
        if let Some(key) = firing.dedupe {
            self.by_key.remove(&(key, id));
        }
        let playbook = &firing.trigger.playbook;
        if let (Some(queued), Some(count)) = (&firing.queued, self.queued_by_playbook.get_mut(playbook)) {
            self.by_claim.remove(&(queued.claim.clone(), id));
            *count -= 1;
            if *count == 0 {
                self.queued_by_playbook.remove(playbook);
            }
        }
        if let Some(turns) = self.by_playbook.get_mut(playbook) {
            turns.remove(&id);
            if turns.is_empty() {
                self.by_playbook.remove(playbook);
            }
        }
        Some(firing)
    }

    /// Queues a run.
    fn fire(
        &mut self,
        id: &TriggerId,
        at: Timestamp,
        event: Option<Arc<str>>,
        group: Option<Arc<str>>,
        (sha256, dedupe): (Digest, Option<Digest>),
    ) {
        let Some(trigger) = self.by_id.get(id) else { return };
        self.last += 1;
        self.push(Firing {
            id: self.last,
            trigger: id.clone(),
            version: trigger.version,
            at,
            event,
            group,
            sha256,
            dedupe,
            senders: BTreeSet::new(),
            queued: None,
            when: match trigger.declared.on {
                TriggerOn::Event { .. } | TriggerOn::Submission { .. } | TriggerOn::Webhook { .. } => None,
                TriggerOn::Threshold { .. } | TriggerOn::Schedule { .. } | TriggerOn::Change(_) => {
                    trigger.declared.when.clone()
                }
            },
            depth: 0,
        });
    }

    /// Notes who sent an event that hit a trigger. `next` was the number of the next firing before that hit.
    fn note_senders(&mut self, id: &TriggerId, senders: &BTreeSet<String>, next: u64, now: Timestamp) {
        let Some(trigger) = self.by_id.get_mut(id) else {
            return;
        };
        if let TriggerOn::Threshold { within_ms, .. } = trigger.declared.on {
            trigger.senders.retain(|_, until| *until > now);
            let until = now.plus_ms(within_ms);
            trigger
                .senders
                .extend(senders.iter().map(|person| (person.clone(), until)));
        }
        if let Some(firing) = self.firings.get_mut(&next) {
            firing.senders = senders.iter().chain(trigger.senders.keys()).cloned().collect();
        }
    }

    /// How many firings these events give each playbook, and at most how many bytes those take.
    fn to_fire<'a>(&self, events: &'a [NewEvent], now: Timestamp) -> (BTreeMap<&'a str, usize>, usize) {
        let (mut firings, mut bytes) = (BTreeMap::new(), 0);
        let mut seen: BTreeSet<(&TriggerId, Digest)> = BTreeSet::new();
        let mut counted: BTreeMap<(&TriggerId, &str), (usize, usize)> = BTreeMap::new();
        for event in events {
            for hit in &event.hits {
                let Hit::Trigger { of, by, dedupe } = hit else {
                    continue;
                };
                let Some(trigger) = self.by_id.get(of) else {
                    continue;
                };
                if dedupe.is_some_and(|key| trigger.has_seen(&key, now) || seen.contains(&(of, key))) {
                    continue;
                }
                let size = match trigger.declared.on {
                    TriggerOn::Threshold {
                        at_least, within_ms, ..
                    } => {
                        let key = by.as_deref().unwrap_or("null");
                        let window = counted
                            .entry((of, key))
                            .or_insert_with(|| trigger.windows.window_usage(key, now, within_ms));
                        *window = (window.0 + 1, window.1 + event.text.len());
                        if window.0 < at_least as usize {
                            continue;
                        }
                        let (_, bytes) = std::mem::take(window);
                        bytes.min(GROUP_BYTES_MAX) + key.len() + 256
                    }
                    _ => event.text.len() + 128,
                };
                *firings.entry(of.playbook.as_str()).or_default() += 1;
                bytes += size;
                seen.extend(dedupe.map(|key| (of, key)));
            }
        }
        (firings, bytes)
    }

    /// Walks everything, for [`crate::State::check`].
    ///
    /// # Panics
    /// With the broken invariant, if any.
    pub(crate) fn check(&self) {
        for trigger in self.iter() {
            let at = format!("trigger {}", trigger.id);
            assert!(
                trigger.seen.until.len() <= TRIGGER_SEEN_MAX,
                "{at}: what it has seen is bounded"
            );
            assert!(
                trigger.windows.by_key.len() <= WINDOW_KEYS_MAX,
                "{at}: its keys are bounded"
            );
            assert!(
                trigger.windows.bytes <= WINDOW_BYTES_MAX,
                "{at}: what it counts is bounded"
            );
        }
        assert!(
            self.firings.len() <= FIRINGS_MAX && self.firing_bytes <= FIRINGS_BYTES_MAX,
            "what is to become runs is bounded"
        );
        for firing in self.firings() {
            assert!(firing.id <= self.last, "firing {}: it was counted", firing.id);
            assert!(
                firing.event.is_some() != firing.group.is_some(),
                "firing {}: it is for an event, or for a group of them",
                firing.id
            );
        }
    }
}

impl Trigger {
    /// Whether this key is still within its deduplication window.
    pub(crate) fn has_seen(&self, key: &Digest, now: Timestamp) -> bool {
        self.seen.until.get(key).is_some_and(|until| *until > now)
    }

    /// The number of deduplication keys, and the number of keys with a threshold window.
    pub fn keys(&self) -> (usize, usize) {
        (self.seen.until.len(), self.windows.by_key.len())
    }

    /// Records a deduplication key. Returns false for a duplicate.
    fn insert_key(&mut self, key: Digest, now: Timestamp) -> bool {
        let Some(dedupe) = &self.declared.dedupe else {
            return true;
        };
        if self.has_seen(&key, now) {
            self.counts.deduplicated += 1;
            return false;
        }
        let until = now.plus_ms(dedupe.window_ms);
        self.counts.evicted += self.seen.insert(key, until, now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn playbooks_take_turns() {
        let firing = |id: u64, playbook: &str| Firing {
            id,
            trigger: TriggerId {
                playbook: playbook.to_owned(),
                number: 0,
            },
            version: 1,
            at: Timestamp(0),
            event: None,
            group: None,
            sha256: Digest([0; 32]),
            dedupe: None,
            senders: BTreeSet::new(),
            queued: None,
            when: None,
            depth: 0,
        };
        let mut triggers = Triggers::default();
        for (id, playbook) in [(1, "storm"), (2, "storm"), (3, "storm"), (4, "calm")] {
            triggers.push(firing(id, playbook));
        }
        let (mut last, mut order) = (String::new(), Vec::new());
        while let Some(next) = triggers.next_firing(&last) {
            let id = next.id;
            last = triggers.take(id).expect("it is there").trigger.playbook;
            order.push(id);
        }
        assert_eq!(order, [4, 1, 2, 3]);
        assert_eq!(triggers, Triggers::default());
        triggers.push(firing(5, "a"));
        triggers.push(firing(6, "b"));
        assert_eq!(triggers.next_firing("a").map(|next| next.id), Some(6));
    }
}
