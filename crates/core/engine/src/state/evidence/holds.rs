//! Legal holds. A hold lists all that it covers, so it works after its incident and its runs have left the state.

use std::collections::BTreeSet;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::expiry::hashes_named_by;
use crate::command::Kept;
use crate::command::incidents::IncidentId;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::{Digest, RunId};
use crate::level::SAFEKEEPING_LEVEL;
use crate::limits::HOLDS_MAX;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::people::access::{Change, acting_person, check_reason};
use crate::state::{ApplyContext, Run, State};
use crate::time::Timestamp;

/// A legal hold.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Hold {
    /// What a person has put under hold. It has at most one hold of its own.
    pub on: Kept,
    /// All that the hold keeps, including `on`. It only grows.
    pub covers: OrdSet<Kept>,
    /// The reason given.
    pub reason: String,
    /// The person who added the hold.
    pub added_by: String,
    /// When it was added.
    pub added_at: Timestamp,
}

/// All legal holds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Vec<Hold>", into = "Vec<Hold>")]
pub(crate) struct Holds {
    by_subject: OrdMap<Kept, Hold>,
    /// Derived: the holds that cover each thing. No set is empty.
    covering: OrdMap<Kept, BTreeSet<Kept>>,
}

impl From<Vec<Hold>> for Holds {
    fn from(all: Vec<Hold>) -> Holds {
        let mut holds = Holds::default();
        all.into_iter().for_each(|hold| holds.insert(hold));
        holds
    }
}

impl From<Holds> for Vec<Hold> {
    fn from(holds: Holds) -> Vec<Hold> {
        holds.by_subject.values().cloned().collect()
    }
}

impl Holds {
    pub(crate) fn is_empty(&self) -> bool {
        self.by_subject.is_empty()
    }

    pub(in crate::state) fn covers(&self, kept: Kept) -> bool {
        self.covering.contains_key(&kept)
    }

    fn insert(&mut self, hold: Hold) {
        for kept in &hold.covers {
            self.covering.entry(*kept).or_default().insert(hold.on);
        }
        self.by_subject.insert(hold.on, hold);
    }

    fn remove(&mut self, on: Kept) -> Option<Hold> {
        let hold = self.by_subject.remove(&on)?;
        for kept in &hold.covers {
            let mut others = self.covering.remove(kept).unwrap_or_default();
            others.remove(&on);
            if !others.is_empty() {
                self.covering.insert(*kept, others);
            }
        }
        Some(hold)
    }

    /// Lets each hold that covers `whole` also cover `part`. Returns whether that is new for any.
    pub(in crate::state) fn extend(&mut self, whole: Kept, part: Kept) -> bool {
        let mut is_new = false;
        for on in self.covering.get(&whole).cloned().unwrap_or_default() {
            is_new |= self.covering.entry(part).or_default().insert(on);
            if let Some(hold) = self.by_subject.get_mut(&on) {
                hold.covers.insert(part);
            }
        }
        is_new
    }
}

impl State {
    /// Whether anything is under legal hold.
    pub fn has_holds(&self) -> bool {
        !self.holds.is_empty()
    }

    /// Whether a hold covers this run: its own, that of a run above it, or that of an incident.
    pub fn is_run_held(&self, run: &RunId) -> bool {
        self.hold_over(Kept::Run(*run)).is_some()
    }

    /// Whether this incident is under legal hold.
    pub fn is_incident_held(&self, id: IncidentId) -> bool {
        self.hold_over(Kept::Incident(id)).is_some()
    }

    /// All legal holds: incidents, then runs, then files.
    pub fn holds(&self) -> impl Iterator<Item = &Hold> {
        self.holds.by_subject.values()
    }

    /// The hold that a person has put on exactly this.
    pub fn hold_on(&self, on: Kept) -> Option<&Hold> {
        self.holds.by_subject.get(&on)
    }

    /// One of the holds that cover this.
    pub fn hold_over(&self, kept: Kept) -> Option<&Hold> {
        self.hold_on(*self.holds.covering.get(&kept)?.first()?)
    }

    /// The files that belong to a run besides those that it collected: its stored record, and those that it names.
    pub fn files_of_run(&self, run: &Run) -> BTreeSet<Digest> {
        let mut files = hashes_named_by(run);
        files.extend(self.incidents.record_of(run.id).map(|record| record.sha256));
        files.retain(|sha256| self.file(sha256).is_some());
        files
    }

    pub(super) fn add_hold(
        &mut self,
        on: Kept,
        covers: &[Kept],
        reason: &str,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let added_by = acting_person(ctx)?;
        check_reason(reason)?;
        if let Some(hold) = self.hold_on(on) {
            return Err(Refusal::State(format!(
                "{on} is under legal hold already: {} added it ({})",
                hold.added_by, hold.reason
            )));
        }
        within("legal holds", self.holds.by_subject.len() + 1, HOLDS_MAX)?;
        self.holds.insert(Hold {
            on,
            covers: covers.iter().copied().chain([on]).collect(),
            reason: reason.to_owned(),
            added_by,
            added_at: self.now,
        });
        // The state may have changed since the coordinator looked.
        match on {
            Kept::Incident(id) => self.cover_incident(id),
            Kept::Run(id) => self.cover_runs(on, &[id]),
            Kept::File(_) => {}
        }
        let detail = json!({"kind": on.kind(), "reason": reason});
        self.record(ctx, "hold.add", on.id(), &detail);
        Ok(Reply::Done)
    }

    pub(super) fn ask_to_remove_hold(
        &mut self,
        on: Kept,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        check_reason(reason)?;
        let hold = self.hold_on(on);
        let hold = hold.ok_or_else(|| not_found("legal hold on", &on.to_string()))?;
        let text = format!(
            "remove the legal hold on {on} ({reason}); {} added it ({})",
            hold.added_by, hold.reason
        );
        self.ask_for_destruction(Change::RemoveHold(on, reason.to_owned()), text, ctx)
    }

    pub(in crate::state) fn remove_hold(
        &mut self,
        on: Kept,
        reason: &str,
        requester: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        let Some(hold) = self.holds.remove(on) else {
            return;
        };
        let detail = json!({
            "kind": on.kind(), "reason": reason, "by": requester, "added_by": hold.added_by, "added_for": hold.reason,
        });
        self.record(ctx, "hold.remove", on.id(), &detail);
        // Another request for the same must not end a later hold.
        self.cancel_changes(
            |request| matches!(request.change, Change::RemoveHold(other, _) if other == on),
            ctx,
        );
    }

    /// Lets the hold of an incident cover the runs and files that the incident has now.
    pub(in crate::state) fn cover_incident(&mut self, id: IncidentId) {
        let Some(incident) = self.incidents.get(id).filter(|_| self.is_incident_held(id)) else {
            return;
        };
        let (runs, files) = (incident.runs.clone(), incident.evidence.clone());
        for sha256 in files {
            self.holds.extend(Kept::Incident(id), Kept::File(sha256));
        }
        self.cover_runs(Kept::Incident(id), &runs);
    }

    /// Lets the holds of their parents cover these runs.
    pub(in crate::state) fn cover_children(&mut self, changed: &BTreeSet<RunId>) {
        if self.holds.is_empty() {
            return;
        }
        for &id in changed {
            if let Some(parent) = self.runs.get(&id).and_then(|run| run.parent) {
                self.holds
                    .extend(Kept::Run(parent.attempt.task.run), Kept::Run(id));
            }
        }
    }

    /// Lets the holds of a run cover its files. Once the run has left the state, nothing else links them.
    pub(in crate::state) fn cover_files_of(&mut self, id: RunId) {
        if self.feature_level() >= SAFEKEEPING_LEVEL
            && self.is_run_held(&id)
            && let Some(run) = self.run(&id)
        {
            for sha256 in self.files_of_run(run) {
                self.holds.extend(Kept::Run(id), Kept::File(sha256));
            }
        }
    }

    fn cover_runs(&mut self, whole: Kept, runs: &[RunId]) {
        for run in self
            .ids_with_descendants(runs)
            .into_iter()
            .chain(runs.iter().copied())
        {
            // Reading a large run takes time, so it is not repeated for each change of its incident.
            if self.holds.extend(whole, Kept::Run(run)) || whole == Kept::Run(run) {
                self.cover_files_of(run);
            }
            if let Some(record) = self.incidents.record_of(run) {
                self.holds.extend(whole, Kept::File(record.sha256));
            }
        }
    }
}
