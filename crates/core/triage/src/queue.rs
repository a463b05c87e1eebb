//! Puts each alert into a group.

mod scopes;
mod suspects;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use crate::group::Rarity;
use crate::habits::{Habits, SUBJECTS_MAX};
use crate::score::FREQUENT_HOURS;
use crate::{Alert, Assessment, CRITICAL, Entity, Group, GroupId, HIGH, HOUR_MS, Row, key_of};

pub use suspects::Suspect;

/// The score from which a group is an incident.
pub const THRESHOLD_DEFAULT: u32 = 60;
/// How near in time an alert must be to a row that it shares something with.
const REACH_MS: u64 = HOUR_MS;
/// An intruder may pause, so an incident stays open to later alerts for longer.
const INCIDENT_REACH_MS: u64 = 4 * HOUR_MS;
/// What was seen in so many hours and with so many subjects is a hub, and ties nothing together.
const HUB_HOURS: u32 = 6;
const HUB_SUBJECTS: usize = 3;
/// The rows of one group. A change of all of them must fit into one entry of the log.
const ROWS_MAX: usize = 300;
/// From this many rows on, only a new rule gets a row.
const ROWS_CROWDED: usize = 250;
/// The rows of all groups below the threshold.
const LOWER_ROWS_MAX: usize = if cfg!(test) { 400 } else { 40_000 };
/// A repetition is recognised among at least this many alerts.
const FINGERPRINTS_MAX: usize = if cfg!(test) { 1_000 } else { 250_000 };

/// The groups, and what is usual. A clone is cheap, so a caller can go back if the cluster refuses a change.
#[derive(Clone, Debug, Default)]
pub struct Triage {
    /// A new value applies to a group when it next changes.
    pub threshold: u32,
    /// Of rules and hosts.
    habits: Habits,
    /// Of all else. Outsiders choose these names, so they get room of their own.
    foreign_habits: Habits,
    /// The newer half first.
    fingerprints: [OrdSet<u64>; 2],
    groups: OrdMap<GroupId, Arc<Group>>,
    incidents: OrdSet<GroupId>,
    /// The groups whose hosts are [suspects](Triage::suspects).
    near_threshold: OrdSet<GroupId>,
    /// Has each tie of each row.
    by_tie: OrdSet<(u64, GroupId)>,
    /// Of all rows so far. With only one, no scope keeps groups apart.
    audiences: OrdSet<u64>,
    lower_rows: usize,
    forgotten: u64,
    /// The changed incidents, each with the ids under which the caller knows its parts.
    changed: OrdMap<GroupId, BTreeSet<GroupId>>,
    changed_rows: OrdSet<u64>,
}

/// What became of an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// The row with this id counts it.
    Row(u64),
    /// Its rule fires on its subject all the time.
    Routine,
    /// It was delivered before.
    Repeated,
}

/// An incident that is new or has changed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// With only the rows that changed.
    pub group: Group,
    /// The incidents that it continues. None: it is new. Several: they merge.
    pub continues: BTreeSet<GroupId>,
    pub assessment: Assessment,
}

/// What the habits say about an alert.
struct Sighting {
    rarity: Rarity,
    /// The strongest first.
    ties: Vec<u64>,
}

impl Triage {
    pub fn new(threshold: u32) -> Triage {
        Triage {
            threshold,
            ..Triage::default()
        }
    }

    /// Takes the next alert. Positions must rise.
    pub fn add(&mut self, alert: &Alert) -> Placement {
        match self.sight(alert) {
            Ok(sighting) => Placement::Row(self.place(alert, &sighting)),
            Err(placement) => placement,
        }
    }

    /// Learns from an alert that must join no group: it is muted, or an incident has it already.
    pub fn learn(&mut self, alert: &Alert) {
        self.sight(alert).ok();
    }

    /// Replaces the incidents by those of the cluster, where people close, merge and split them. An incident whose
    /// assessment is out of date becomes a change.
    pub fn set_incidents<'a>(&mut self, open: impl Iterator<Item = (&'a Group, &'a Assessment)>) {
        for id in self.incidents.clone() {
            self.remove(id);
        }
        self.changed.clear();
        self.changed_rows.clear();
        for (group, assessment) in open {
            self.remove(group.id);
            self.audiences.extend(group.rows.iter().map(|row| row.audience));
            self.insert(group.clone(), true);
            if group.assess() != *assessment {
                self.changed.insert(group.id, BTreeSet::from([group.id]));
            }
        }
    }

    /// The number of rows that [`Triage::take_changes`] would give.
    pub fn changed_rows(&self) -> usize {
        self.changed_rows.len()
    }

    /// The changes since the last call.
    pub fn take_changes(&mut self) -> Vec<Change> {
        let changed_rows = std::mem::take(&mut self.changed_rows);
        let changes = std::mem::take(&mut self.changed)
            .into_iter()
            .map(|(id, continues)| {
                let whole = &self.groups[&id];
                let rows = whole
                    .rows
                    .iter()
                    .filter(|row| changed_rows.contains(&row.id))
                    .cloned()
                    .collect();
                Change {
                    group: Group { rows, ..**whole },
                    continues,
                    assessment: whole.assess(),
                }
            });
        changes.collect()
    }

    /// All groups, the oldest first, each with whether it is an incident.
    pub fn groups(&self) -> impl Iterator<Item = (&Group, bool)> {
        self.groups
            .values()
            .map(|group| (&**group, self.incidents.contains(&group.id)))
    }

    /// The incident that has alerts like this one at its time.
    pub fn incident_of(&self, alert: &Alert) -> Option<GroupId> {
        let mut newest_first = self.incidents.iter().rev().copied();
        newest_first.find(|id| self.groups[id].rows.iter().any(|row| row.fits(alert, 0)))
    }

    /// The number of groups below the threshold that were dropped to make room.
    pub fn forgotten(&self) -> u64 {
        self.forgotten
    }

    /// The number of things that it remembers.
    pub fn entries(&self) -> usize {
        let fingerprints: usize = self.fingerprints.iter().map(OrdSet::len).sum();
        self.habits.len() + self.foreign_habits.len() + fingerprints + self.by_tie.len() + self.lower_rows
    }

    /// Updates the habits. The error says why the alert joins no group.
    fn sight(&mut self, alert: &Alert) -> Result<Sighting, Placement> {
        if alert
            .fingerprint
            .is_some_and(|fingerprint| self.is_repeated(fingerprint))
        {
            return Err(Placement::Repeated);
        }
        let (time_ms, subject) = (alert.time_ms, alert.subject.as_ref().map_or(0, Entity::key));
        let (rule, row) = (key_of(&[&alert.rule.product, &alert.rule.id]), alert.row_key());
        let rarity = Rarity {
            hours: self.habits.see(rule, time_ms, 0).hours,
            of_hours: self.habits.see(0, time_ms, 0).hours,
            subjects: self
                .foreign_habits
                .see(rule ^ (time_ms / HOUR_MS), time_ms, subject)
                .subjects as u32,
        };
        let here = match alert.subject {
            Some(Entity::Host(_)) => self.habits.see(row, time_ms, 0),
            _ => self.foreign_habits.see(row, time_ms, 0),
        };
        let mut ties = vec![row];
        ties.extend(
            alert
                .subject
                .iter()
                .filter(|one| !alert.shared.contains(one) || one.kind() == "host")
                .map(Entity::key),
        );
        // The same critical rule on several hosts is one outbreak.
        ties.extend((alert.severity >= CRITICAL).then_some(rule));
        ties.extend(self.entity_ties(alert, subject));
        let may_be_routine = match alert.severity {
            CRITICAL.. => false,
            HIGH => here.age_hours >= 24,
            _ => true,
        };
        if may_be_routine
            && here.hours > FREQUENT_HOURS
            && alert.indicator.is_none()
            && alert.answers.is_none()
        {
            return Err(Placement::Routine);
        }
        Ok(Sighting { rarity, ties })
    }

    fn entity_ties(&mut self, alert: &Alert, subject: u64) -> Vec<u64> {
        let mut ties = Vec::new();
        for entity in alert
            .entities
            .iter()
            .filter(|entity| !alert.shared.contains(entity))
        {
            let key = entity.key();
            let usage = self.foreign_habits.see(key, alert.time_ms, subject);
            // Something new that many grave alerts name is an outbreak, and not a hub.
            let is_hub = (usage.hours >= HUB_HOURS && usage.subjects >= HUB_SUBJECTS)
                || (usage.subjects >= SUBJECTS_MAX
                    && (alert.severity < HIGH || usage.hours > FREQUENT_HOURS));
            ties.extend((!is_hub).then_some(key));
        }
        // Hosts behind one NAT all claim its address.
        let own = alert.own_address.as_ref().map(Entity::key);
        ties.extend(own.filter(|key| self.habits.see(*key, alert.time_ms, subject).subjects == 1));
        ties
    }

    fn is_repeated(&mut self, fingerprint: u64) -> bool {
        let [newer, older] = &mut self.fingerprints;
        if newer.len() >= FINGERPRINTS_MAX {
            *older = std::mem::take(newer);
        }
        older.contains(&fingerprint) || newer.insert(fingerprint).is_some()
    }

    /// Returns the id of the alert's row.
    fn place(&mut self, alert: &Alert, sighting: &Sighting) -> u64 {
        let near = self.groups_near(alert, &sighting.ties, |row| row.audience == alert.audience);
        let home = near
            .iter()
            .find_map(|id| Some((*id, row_for(&self.groups[id], alert)?)));
        let (mut id, at) = home.unwrap_or((GroupId(alert.position), 0));
        let is_incident = self.incidents.contains(&id);
        let new = || {
            Arc::new(Group {
                id,
                rows: Vec::with_capacity(1),
                is_split: false,
            })
        };
        let group = Arc::make_mut(self.groups.entry(id).or_insert_with(new));
        if at == group.rows.len() {
            group.rows.push(Row::new(alert, sighting.rarity));
            self.lower_rows += usize::from(!is_incident);
            self.audiences.insert(alert.audience);
        }
        let row = &mut group.rows[at];
        let (row_id, ties_before) = (row.id, row.ties.len());
        let mut may_open = row.add(alert, &sighting.ties);
        let has_new_ties = row.ties.len() > ties_before;
        self.by_tie
            .extend(row.ties[ties_before..].iter().map(|tie| (*tie, id)));
        if is_incident {
            self.changed.entry(id).or_insert_with(|| BTreeSet::from([id]));
            self.changed_rows.insert(row_id);
        }
        let home = id;
        for other in near.into_iter().filter(|other| *other != home) {
            let (ours, theirs) = (&self.groups[&id], &self.groups[&other]);
            if ours.rows.len() + theirs.rows.len() <= ROWS_MAX && !(ours.is_split && theirs.is_split) {
                id = self.combine(&[id, other], false);
                may_open = true;
            }
        }
        if may_open && !self.incidents.contains(&id) {
            let score = self.groups[&id].assess().score;
            if alert.severity >= CRITICAL || score >= self.threshold {
                self.combine(&[id], true);
            } else {
                self.note_lower_score(id, score);
            }
        }
        if (may_open || has_new_ties) && self.audiences.len() > 1 {
            self.score_across_scopes(id, alert);
        }
        if self.lower_rows > LOWER_ROWS_MAX {
            self.forget_half();
        }
        row_id
    }

    /// The groups that the alert belongs with by one of the rows that `count`, by the strongest tie first.
    fn groups_near(&self, alert: &Alert, ties: &[u64], count: impl Fn(&Row) -> bool) -> Vec<GroupId> {
        let may_answer = |group: &Arc<Group>| group.rows.iter().any(&count);
        let mut near = Vec::from_iter(
            alert
                .answers
                .filter(|id| self.groups.get(id).is_some_and(may_answer)),
        );
        for tie in ties {
            for (_, id) in self.by_tie.range((*tie, GroupId(0))..=(*tie, GroupId(u64::MAX))) {
                let is_in_reach = |row: &Row| {
                    row.is_near(alert.time_ms, REACH_MS)
                        || (row.is_near(alert.time_ms, INCIDENT_REACH_MS)
                            && alert.time_ms > row.last_ms
                            && self.incidents.contains(id))
                };
                if !near.contains(id)
                    && self.groups[id]
                        .rows
                        .iter()
                        .any(|row| count(row) && is_in_reach(row) && row.ties.contains(tie))
                {
                    near.push(*id);
                }
            }
        }
        near
    }

    /// Makes one group of these. It is an incident if one of them was, or if it `opens`.
    fn combine(&mut self, ids: &[GroupId], opens: bool) -> GroupId {
        let is_incident = opens || ids.iter().any(|id| self.incidents.contains(id));
        let (mut all, mut continues) = (
            Group {
                id: ids[0],
                ..Group::default()
            },
            BTreeSet::new(),
        );
        for id in ids {
            if self.incidents.contains(id) {
                continues.extend(self.changed.remove(id).unwrap_or_else(|| BTreeSet::from([*id])));
            } else if is_incident {
                self.changed_rows
                    .extend(self.groups[id].rows.iter().map(|row| row.id));
            }
            all.absorb(self.remove(*id).expect("the caller has found the group"));
        }
        let id = all.id;
        self.insert(all, is_incident);
        self.changed.extend(is_incident.then_some((id, continues)));
        id
    }

    fn insert(&mut self, group: Group, is_incident: bool) {
        self.by_tie.extend(
            group
                .rows
                .iter()
                .flat_map(|row| &row.ties)
                .map(|tie| (*tie, group.id)),
        );
        if is_incident {
            self.incidents.insert(group.id);
        } else {
            self.lower_rows += group.rows.len();
        }
        self.groups.insert(group.id, Arc::new(group));
    }

    fn remove(&mut self, id: GroupId) -> Option<Group> {
        let group = Arc::unwrap_or_clone(self.groups.remove(&id)?);
        for tie in group.rows.iter().flat_map(|row| &row.ties) {
            self.by_tie.remove(&(*tie, id));
        }
        self.near_threshold.remove(&id);
        if self.incidents.remove(&id).is_none() {
            self.lower_rows -= group.rows.len();
        }
        Some(group)
    }

    /// Groups with the same rules compete with each other, so a flood pushes out only its own, the oldest first.
    fn forget_half(&mut self) {
        let lower = self.groups().filter(|(_, is_incident)| !is_incident);
        let mut lower =
            Vec::from_iter(lower.map(|(group, _)| (Reverse((group.period_ms().1, group.id)), group)));
        lower.sort_unstable_by_key(|(age, _)| *age);
        let mut rows_by_rules = BTreeMap::<_, usize>::new();
        let mut ranked = Vec::from_iter(lower.into_iter().map(|(age, group)| {
            let rows = rows_by_rules
                .entry(BTreeSet::from_iter(group.rows.iter().map(|row| &row.rule)))
                .or_default();
            let newer_rows = *rows;
            *rows += group.rows.len();
            (newer_rows, age, group.id)
        }));
        ranked.sort_unstable();
        while self.lower_rows > LOWER_ROWS_MAX / 2
            && let Some((.., id)) = ranked.pop()
        {
            self.remove(id);
            self.forgotten += 1;
        }
    }
}

/// The place of the alert's row in a group, which is past the end for a new row. None: the group is full.
fn row_for(group: &Group, alert: &Alert) -> Option<usize> {
    let rows = &group.rows;
    let own = rows
        .iter()
        .rposition(|row| row.subject == alert.subject && row.rule == alert.rule);
    own.or_else(|| {
        rows.iter()
            .rposition(|row| rows.len() >= ROWS_CROWDED && row.rule == alert.rule)
    })
    .or((rows.len() < ROWS_MAX).then_some(rows.len()))
}
