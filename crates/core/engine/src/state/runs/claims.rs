//! The claims of an active run: one of its playbook's concurrency slots (`limits.concurrency`), and values that no
//! other active run may hold (`limits.lock`).
//!
//! The proposer of a run evaluates its claims ([`crate::plan`]). `apply` only compares them with those of the runs
//! active at that index. Claims are stored in the run, so they are released however it ends. A rollback ignores claims:
//! it never waits for the run that holds them now.

use std::collections::BTreeSet;

use playbook::manifest::Manifest;
use serde::{Deserialize, Serialize};

use super::Run;
use crate::error::Refusal;
use crate::id::RunId;
use crate::limits::{MESSAGE_BYTES_MAX, RUN_TARGETS_MAX};
use crate::state::State;
use crate::state::fleet::enrolment::within;

/// The claims of one run. Each value is canonical JSON, as people see it in the playbook's list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    /// Runs of the same playbook with the same key count together; None: all of them do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The locked values. No two active runs hold the same value.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub locked: BTreeSet<String>,
}

impl Claims {
    /// Whether there is neither a key nor a locked value.
    pub(crate) fn is_nothing(&self) -> bool {
        *self == Claims::default()
    }
}

impl State {
    /// The active runs that count against the concurrency limit of this playbook and key, oldest first.
    pub(crate) fn competing_runs<'a>(
        &'a self,
        playbook: &'a str,
        claims: &'a Claims,
    ) -> impl Iterator<Item = &'a Run> {
        self.runs
            .active_of(playbook)
            .filter(move |run| run.claims.key == claims.key)
    }

    /// Checks that a run may become active with these claims. Ignores the runs in `line`, such as its ancestors.
    ///
    /// # Errors
    /// The refusal names the conflicting run.
    pub(in crate::state) fn check_claims(
        &self,
        manifest: &Manifest,
        claims: &Claims,
        line: &BTreeSet<RunId>,
    ) -> Result<(), Refusal> {
        within(
            "bytes of the key of limits.concurrency",
            claims.key.as_ref().map_or(0, String::len),
            MESSAGE_BYTES_MAX,
        )?;
        within("values of limits.lock", claims.locked.len(), RUN_TARGETS_MAX)?;
        if let Some(limit) = &manifest.limits.concurrency {
            let mut rivals = self
                .competing_runs(&manifest.playbook, claims)
                .filter(|run| !line.contains(&run.id));
            let first = rivals.next();
            let count = rivals.count() + usize::from(first.is_some());
            if let Some(first) = first.filter(|_| count >= limit.max as usize) {
                let with = claims.key.as_ref().map(|key| format!(" with the key {key}"));
                return Err(Refusal::State(format!(
                    "limits.concurrency of playbook {} allows {} at once, and {count} of its runs{} go on, run {} among them: wait for one to end, or cancel it",
                    manifest.playbook,
                    limit.max,
                    with.unwrap_or_default(),
                    first.id
                )));
            }
        }
        for value in &claims.locked {
            if let Some(run) = self.runs.holders(value).find(|run| !line.contains(&run.id)) {
                return Err(Refusal::State(format!(
                    "{value} is locked by run {} of playbook {}: wait for its end, or leave it out",
                    run.id,
                    run.manifest().playbook
                )));
            }
        }
        Ok(())
    }

    /// Checks that a finished run can take its claims again.
    pub(super) fn check_claims_again(&self, id: RunId) -> Result<(), Refusal> {
        match self.runs.get(&id) {
            Some(run) => {
                // Its descendants may still be active, or may have been retried separately.
                let below = |other: &&Run| self.line_of(other.id).contains(&id);
                let mut line = self.line_of(id);
                line.extend(self.active_runs().filter(below).map(|other| other.id));
                self.check_claims(run.manifest(), &run.claims, &line)
            }
            None => Ok(()),
        }
    }
}
