//! Regroups the first alerts of a sweep, which were grouped by their hosts before the sweep was recognised.

use std::collections::BTreeSet;

use super::Triage;
use crate::group::target_key;
use crate::memory::Sighting;
use crate::sweeps::Sweep;
use crate::{Alert, CRITICAL, Group, GroupId, Row};

impl Triage {
    /// Cuts the ties of a new sweep's rows to their hosts, and ties these rows to the sweep.
    pub(super) fn set_apart(&mut self, alert: &Alert, sweep: &Sweep, sighting: &Sighting) {
        let Some(start) = &sweep.start else {
            return;
        };
        let keys = start
            .rows
            .clone()
            .unwrap_or_else(|| Vec::from_iter(sighting.actor));
        let is_from_scanner = |row: &Row| {
            alert.is_probe
                && !row.is_success()
                && (row.is_attempt() || row.tactics.is_empty())
                && sighting.actor.is_some_and(|actor| row.ties.contains(&actor))
        };
        let is_swept = |row: &Row| {
            !row.is_sweep()
                && !row.is_answer
                && row.last_ms >= start.first_ms
                && row.first_ms <= alert.time_ms
                && keys.iter().any(|key| row.ties.contains(key))
                && (start.rows.is_some() || is_from_scanner(row))
        };
        let ids = BTreeSet::from_iter(keys.iter().flat_map(|key| self.groups_with(*key)));
        for id in ids {
            if !self.groups[&id].rows.iter().any(is_swept) {
                continue;
            }
            let is_incident = self.incidents.contains(&id);
            let group = self.remove(id).expect("it has the tie");
            let (mut swept, mut rest): (Vec<_>, Vec<_>) = group.rows.into_iter().partition(is_swept);
            let mut tie = Some(sweep.tie);
            if is_incident {
                // An incident cannot give rows away. If it shows an attack of its own, the sweep goes on elsewhere.
                // An outbreak stays with the attack that began it.
                let own = rest
                    .iter()
                    .filter(|row| !row.is_sweep() && !row.is_answer && !is_from_scanner(row));
                if !self.shows_attack(own.cloned().collect()) {
                    for row in rest.iter_mut().filter(|row| !row.is_sweep() && !row.is_answer) {
                        retie(row, is_from_scanner(row), tie);
                        self.changed_rows.insert(row.id);
                    }
                } else if alert.is_probe || alert.severity < CRITICAL {
                    tie = None;
                    for row in rest
                        .iter_mut()
                        .filter(|row| !row.is_sweep() && is_from_scanner(row))
                    {
                        retie(row, true, None);
                        self.changed_rows.insert(row.id);
                    }
                }
                self.changed_rows.extend(swept.iter().map(|row| row.id));
                self.changed.entry(id).or_insert_with(|| BTreeSet::from([id]));
            }
            for row in &mut swept {
                retie(row, alert.is_probe, tie);
            }
            if is_incident {
                let mut whole = Group { rows: rest, ..group };
                whole.put(swept);
                self.insert(whole, true);
            } else {
                self.insert_lower(swept);
                self.insert_lower(rest);
            }
        }
    }

    fn shows_attack(&self, rows: Vec<Row>) -> bool {
        let group = Group {
            rows,
            ..Group::default()
        };
        group.rows.iter().any(Row::is_strong) || group.assess().score >= self.threshold / 2
    }

    fn insert_lower(&mut self, rows: Vec<Row>) {
        let Some(first) = rows.first() else {
            return;
        };
        let group = Group {
            id: GroupId(first.id),
            rows,
            is_split: false,
        };
        self.note_lower_score(group.id, group.assess().score);
        self.insert(group, false);
    }
}

/// Makes a row part of a sweep.
fn retie(row: &mut Row, is_probe: bool, tie: Option<u64>) {
    if !row.is_destructive() {
        row.ties = row.targets().map(target_key).collect();
    }
    row.ties.extend(tie);
    row.mark_as_sweep(is_probe);
}
