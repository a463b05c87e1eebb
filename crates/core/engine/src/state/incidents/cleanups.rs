//! Finds the alerts that still fire after their incident was closed as a true positive.
//!
//! That verdict claims that the attack is over. The other verdicts do not, so repeats stay quiet after them.

use std::collections::BTreeMap;

use triage::{Alert, Entity, Rule};

use super::{Incident, Incidents};
use crate::command::incidents::{IncidentId, IncidentVerdict};
use crate::time::Timestamp;

/// The rules of the true positives, each with the newest row for each subject.
pub struct Cleanups<'a>(BTreeMap<&'a Rule, BTreeMap<Subject<'a>, NewestRow>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subject<'a> {
    Named(Option<&'a Entity>),
    /// Those for which a crowded incident had no row.
    Others,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct NewestRow {
    last_position: u64,
    cleaned_at: Option<Timestamp>,
}

impl Incidents {
    /// Reads all incidents, so keep the result for a batch of alerts.
    pub fn cleanups(&self) -> Cleanups<'_> {
        let cleaned = self.closed().filter(|incident| incident.cleaned_at().is_some());
        let rows = cleaned.flat_map(Incident::rows);
        let mut rules = BTreeMap::from_iter(rows.map(|row| (&row.rule, BTreeMap::new())));
        for incident in self.before(IncidentId(u64::MAX)) {
            for row in incident.rows() {
                let Some(subjects) = rules.get_mut(&row.rule) else {
                    continue;
                };
                let this = NewestRow {
                    last_position: row.last_position,
                    cleaned_at: incident.cleaned_at(),
                };
                let others = row.has_others.then_some(Subject::Others);
                for subject in others.into_iter().chain([Subject::Named(row.subject.as_ref())]) {
                    let newest: &mut NewestRow = subjects.entry(subject).or_default();
                    *newest = this.max(*newest);
                }
            }
        }
        Cleanups(rules)
    }
}

impl Cleanups<'_> {
    /// Marks an alert if the last incident with its rule and subject was closed as a true positive before it arrived.
    pub fn apply(&self, alert: &mut Alert, received: Timestamp) {
        let cleaned_at = self.0.get(&alert.rule).and_then(|subjects| {
            let own = subjects.get(&Subject::Named(alert.subject.as_ref()));
            own.max(subjects.get(&Subject::Others))?.cleaned_at
        });
        if let Some(at) = cleaned_at.filter(|at| *at < received) {
            alert.follow_cleanup(at.0);
        }
    }
}

impl Incident {
    /// When it was closed, if it is a true positive.
    fn cleaned_at(&self) -> Option<Timestamp> {
        let closure = self.closure.as_ref()?;
        (closure.verdict == IncidentVerdict::TruePositive).then_some(closure.at)
    }
}
