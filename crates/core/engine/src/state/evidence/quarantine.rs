//! Evidence that runs have marked as dangerous.

use std::collections::BTreeSet;

use imbl::OrdMap;
use serde_json::json;

use crate::command::QuarantineChange;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::{Digest, RunId};
use crate::state::fleet::enrolment::not_found;
use crate::state::{ApplyContext, State};

/// The runs that hold each file in quarantine. No set is empty.
pub(crate) type Quarantine = OrdMap<Digest, BTreeSet<RunId>>;

impl State {
    /// Whether this evidence is in quarantine.
    pub fn is_quarantined(&self, sha256: &Digest) -> bool {
        self.evidence.quarantine.contains_key(sha256)
    }

    /// The runs that hold this evidence in quarantine.
    pub fn quarantined_by(&self, sha256: &Digest) -> impl Iterator<Item = RunId> {
        self.evidence
            .quarantine
            .get(sha256)
            .into_iter()
            .flatten()
            .copied()
    }

    pub(in crate::state) fn change_quarantine(
        &mut self,
        sha256: Digest,
        run: RunId,
        change: QuarantineChange,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if self.file(&sha256).is_none() {
            return Err(not_found("evidence", &sha256.to_string()));
        }
        let mut holders = self.evidence.quarantine.remove(&sha256).unwrap_or_default();
        let (verb, changed) = match change {
            QuarantineChange::Hold => ("evidence.quarantine", holders.insert(run)),
            QuarantineChange::Withdraw => ("evidence.release", holders.remove(&run)),
            QuarantineChange::Release => ("evidence.release", !std::mem::take(&mut holders).is_empty()),
        };
        // Forgotten runs cannot be rolled back, so one of them stands for all. This bounds the set.
        let forgotten = holders.iter().copied().find(|holder| self.run(holder).is_none());
        holders.retain(|holder| self.run(holder).is_some() || Some(*holder) == forgotten);
        if changed {
            let detail = json!({"run": run, "quarantined": !holders.is_empty()});
            self.record(ctx, verb, sha256.to_string(), &detail);
        }
        if !holders.is_empty() {
            self.evidence.quarantine.insert(sha256, holders);
        }
        Ok(Reply::Done)
    }
}
