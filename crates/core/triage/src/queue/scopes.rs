//! Scores together the groups that only scopes keep apart. Otherwise a scope would hide an attack that crosses it.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{ROWS_MAX, Triage};
use crate::{Alert, GroupId};

impl Triage {
    /// Gives the alert's group, and those of other audiences that it shares something with, their joint score.
    pub(super) fn score_across_scopes(&mut self, own: GroupId, alert: &Alert) {
        let mut whole = (*self.groups[&own]).clone();
        let ties = BTreeSet::from_iter(whole.rows.iter().flat_map(|row| &row.ties).copied());
        let mut parts = vec![own];
        for id in self.groups_near(alert, &Vec::from_iter(ties), |row| row.audience != alert.audience) {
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
            if !(1..score).contains(&self.groups[&id].assess().score) {
                continue;
            }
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
}
