//! Routine work: the traces that have explained their notice (design/adr/0252-routine-work.md).
//!
//! Such a notice leaves one record in the audit. If the policy says so, a trace is deleted when other runs would move to the archive.

use std::collections::BTreeSet;

use catalogue::trace::Attribution;
use serde_json::{Value, json};

use super::{Notice, Status};
use crate::command::Kept;
use crate::id::RunId;
use crate::level::ROUTINE_LEVEL;
use crate::state::{ApplyContext, State};

impl State {
    pub(super) fn defer_audit_of_trace(&mut self, run: RunId) {
        if self.feature_level() >= ROUTINE_LEVEL {
            self.audit.defer(run);
        }
    }

    /// Writes the deferred records of a trace that has ended, or one record in their place. `before` is its
    /// notice as it was during the trace. A trace that only confirms the explanation of an earlier one adds no record.
    pub(super) fn settle_audit_of_trace(&mut self, run: RunId, before: &Notice, ctx: &mut ApplyContext<'_>) {
        let explained = self.notices().all().rfind(|notice| {
            notice.traced.as_ref().is_some_and(|(own, _)| *own == run)
                && matches!(notice.status, Status::Explained | Status::Attributed)
        });
        let Some(notice) = explained.filter(|_| self.feature_level() >= ROUTINE_LEVEL) else {
            return self
                .audit
                .write_deferred((self.applied_index, self.now), &run.to_string());
        };
        let detail = detail_of_explanation(notice);
        self.audit.discard_deferred(run);
        if !self.has_record_of_explanation(before) {
            self.record(ctx, "notice.explain", run.to_string(), &detail);
        }
        self.set_routine(run, true, ctx);
    }

    /// An answer can also explain a notice. Its last trace is then no routine work, and has left no such record.
    fn has_record_of_explanation(&self, notice: &Notice) -> bool {
        let last_trace = notice.traced.as_ref().and_then(|(run, _)| self.run(run));
        notice.status == Status::Attributed && last_trace.is_none_or(|run| run.is_routine)
    }

    pub(super) fn set_routine(&mut self, run: RunId, is_routine: bool, ctx: &mut ApplyContext<'_>) {
        if self.run(&run).is_some_and(|own| own.is_routine != is_routine) {
            self.with_run(run, ctx, |own, _| own.is_routine = is_routine);
        }
    }

    /// Those of these finished runs that are deleted, instead of archived.
    pub(in crate::state) fn routine_to_delete(&self, runs: impl Iterator<Item = RunId>) -> BTreeSet<RunId> {
        let may_delete = self.retention().deletes_routine
            && self.emergency_stop().is_none()
            && self.check_removals_owed().is_ok();
        if !may_delete {
            return BTreeSet::new();
        }
        // The age of an earlier run may be due to a wrong clock, and a restore may have lost its legal hold.
        let trusted_after = self.retention_pause().map_or(0, |pause| pause.index);
        let needed = std::cell::LazyCell::new(|| self.files_needed_by_others());
        let is_deleted = |id: &RunId| {
            self.run(id)
                .is_some_and(|run| run.is_routine && run.revision > trusted_after)
                && self.incidents.of_run(*id).next().is_none()
                && self.hold_over(Kept::Run(*id)).is_none()
                && self.may_delete_evidence_of(*id, &needed)
        };
        runs.filter(is_deleted).collect()
    }

    /// Deletes runs that [`State::routine_to_delete`] has chosen, with their evidence.
    pub(in crate::state) fn delete_routine(&mut self, runs: &BTreeSet<RunId>, ctx: &ApplyContext<'_>) {
        let (Some(first), Some(last)) = (runs.first(), runs.last()) else {
            return;
        };
        let records: usize = runs.iter().map(|run| self.delete_routine_evidence(*run)).sum();
        self.runs.take_finished(runs);
        for run in runs {
            self.measures.forget_run(*run);
            self.access.forget_run(*run);
        }
        let notices = &mut self.incidents.notices;
        let affected = notices
            .all()
            .filter(|notice| notice.traced.as_ref().is_some_and(|(run, _)| runs.contains(run)));
        for id in Vec::from_iter(affected.map(|notice| notice.id)) {
            notices.by_id[&id].is_trace_deleted = true;
        }
        let detail = json!({"runs": runs.len(), "first": first, "last": last, "custody_records": records});
        self.record(ctx, "routine.delete", String::new(), &detail);
    }
}

/// The story of a trace tells only the first origin, so `others` names the rest.
fn detail_of_explanation(notice: &Notice) -> Value {
    let owner_and_address = |attribution: Option<&Attribution>| {
        let owner = attribution.and_then(|one| one.owner.as_ref());
        let address = attribution.and_then(|one| one.origin.as_ref()?.address.as_ref());
        json!({"owner": owner, "address": address})
    };
    let mut detail = owner_and_address(notice.attributions.first());
    detail["notice"] = json!(notice.id);
    detail["host"] = json!(notice.host);
    if notice.attributions.len() > 1 {
        let others = notice.attributions.iter().skip(1);
        detail["others"] = others.map(Some).map(owner_and_address).collect();
    }
    detail
}
