//! Scores together the groups that only scopes keep apart. Otherwise a scope would hide an attack that crosses it.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Near, ROWS_MAX, Triage};
use crate::memory::{Sighting, Strength, Tie};
use crate::{Alert, GroupId};

impl Triage {
    /// Gives the alert's group, and those of other audiences that it shares something with, their joint score.
    pub(super) fn score_across_scopes(&mut self, own: GroupId, alert: &Alert, sighting: &Sighting) {
        let mut whole = (*self.groups[&own]).clone();
        // The alert's own ties keep their strength. Those of the other rows have lost it, so they reach least far.
        let mut ties = sighting.ties.clone();
        let keys = BTreeSet::from_iter(whole.rows.iter().flat_map(|row| &row.ties).copied());
        let further = keys
            .into_iter()
            .filter(|key| sighting.ties.iter().all(|tie| tie.key != *key));
        ties.extend(further.map(|key| Tie::new(key, Strength::Brief)));
        let mut parts = vec![own];
        for Near { id, .. } in self.groups_near(alert, sighting, &ties, |row| row.audience != alert.audience)
        {
            let other = &self.groups[&id];
            if id != own && whole.rows.len() + other.rows.len() <= ROWS_MAX {
                whole.put(other.rows.iter().cloned());
                parts.push(id);
            }
        }
        if parts.len() == 1 {
            return;
        }
        let score = whole.assess().score;
        for id in parts {
            // A part without points of its own is not worth a call.
            if (1..score).contains(&self.groups[&id].assess().score) {
                self.set_joint_score(id, score);
            }
        }
    }

    /// Gives a group the score that it has together with groups that are listed apart.
    pub(super) fn set_joint_score(&mut self, id: GroupId, score: u32) {
        let row = &mut Arc::make_mut(&mut self.groups[&id]).rows[0];
        row.joint_score = score;
        if self.incidents.contains(&id) {
            self.changed_rows.insert(row.id);
            self.changed.entry(id).or_insert_with(|| BTreeSet::from([id]));
        } else if score >= self.threshold {
            self.combine(&[id], true);
        }
    }
}
