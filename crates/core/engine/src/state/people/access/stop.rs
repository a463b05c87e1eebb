//! The emergency stop: every run is paused, tasks on hosts are interrupted, and nothing starts until it is lifted.

use std::collections::BTreeSet;

use catalogue::Impact;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{acting_person, check_reason};
use crate::error::Refusal;
use crate::id::RunId;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::fleet::enrolment::within;
use crate::state::outbox::RunContext;
use crate::state::runs::children::Cascade;
use crate::state::runs::task_lifecycle::error;
use crate::state::runs::tasks::{Stop, TaskStatus};
use crate::state::{ApplyContext, Run, RunStatus, State};
use crate::time::Timestamp;

/// The error code of an attempt that the stop interrupted.
const STOPPED: &str = "stopped";

/// A stop that is in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EmergencyStop {
    /// The person who ordered the stop.
    pub by: String,
    /// The reason given.
    pub reason: String,
    /// When the stop began.
    pub at: Timestamp,
    /// The runs that continue when it is lifted. Those that people paused themselves stay paused.
    paused: BTreeSet<RunId>,
}

impl EmergencyStop {
    /// How many runs continue when it is lifted.
    pub fn runs(&self) -> usize {
        self.paused.len()
    }

    /// The answer to a command that would start work.
    pub fn refusal(&self) -> Refusal {
        Refusal::Stopped {
            by: self.by.clone(),
            reason: self.reason.clone(),
        }
    }
}

impl State {
    /// The stop that is in force, if any.
    pub fn emergency_stop(&self) -> Option<&EmergencyStop> {
        self.access.stop.as_ref()
    }

    /// How many tasks of all runs a host or another system is working on.
    pub fn tasks_in_flight(&self) -> u32 {
        let of_run = |run: &Run| -> u32 {
            let steps = (0u16..)
                .zip(&run.steps)
                .filter(|(step, _)| !run.begins_run(*step) && !run.undoes_runs(*step))
                .filter(|(step, _)| run.kind(*step).1 != Some(catalogue::PERSON_ASK.name));
            steps.map(|(_, state)| state.counts.in_flight()).sum()
        };
        self.active_runs().map(of_run).sum()
    }

    pub(super) fn stop_all(&mut self, reason: &str, ctx: &mut ApplyContext<'_>) -> Result<(), Refusal> {
        let by = acting_person(ctx)?;
        check_reason(reason)?;
        self.record(ctx, "cluster.stop", String::new(), &json!({"reason": reason}));
        self.access.shared_requests.end_standing_answers(|_| true);
        if self.access.stop.is_some() {
            return Ok(());
        }
        self.access.stop = Some(EmergencyStop {
            by,
            reason: reason.to_owned(),
            at: self.now,
            paused: BTreeSet::new(),
        });
        for id in self.runs.active().clone() {
            self.with_run(id, ctx, Run::interrupt);
        }
        self.review_repeats(ctx);
        Ok(())
    }

    /// Stops a restored cluster, so that an admin can repeat lost revocations before anything starts.
    pub(in crate::state) fn stop_after_restore(&mut self, backup_at: Timestamp, ctx: &ApplyContext<'_>) {
        self.end_sessions(|_| true, "the cluster was restored", ctx);
        self.access.shared_requests.end_standing_answers(|_| true);
        let reason = format!("every change after {backup_at} is lost: repeat the revocations since then");
        self.record(ctx, "cluster.stop", String::new(), &json!({"reason": reason}));
        self.access.stop = Some(EmergencyStop {
            by: "restore".to_owned(),
            reason,
            at: self.now,
            paused: BTreeSet::new(),
        });
    }

    /// Runs at the end of every apply. During a stop, pauses each active run that the apply changed. A run cancelled
    /// during the stop is thus paused again, and its `finally` neither starts nor times out.
    pub(in crate::state) fn pause_for_stop(&mut self, ctx: &mut ApplyContext<'_>) {
        let Some(stop) = &mut self.access.stop else { return };
        let goes_on = |id: &RunId| {
            self.runs
                .get(id)
                .is_some_and(|run| run.paused_at.is_none() && !run.status.is_end())
        };
        let running: Vec<RunId> = ctx.out.runs.iter().copied().filter(goes_on).collect();
        stop.paused.extend(&running);
        let detail = json!({"reason": format!("emergency stop: {}", stop.reason)});
        for id in running {
            self.with_run(id, ctx, Run::pause);
            self.record(ctx, "run.pause", id.to_string(), &detail);
        }
        // Children were paused with all other runs.
        ctx.out.cascade.clear();
    }

    pub(super) fn lift_stop(&mut self, reason: &str, ctx: &mut ApplyContext<'_>) -> Result<(), Refusal> {
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        let stop = self
            .access
            .stop
            .take()
            .ok_or_else(|| Refusal::State("the cluster is not stopped".into()))?;
        self.record(ctx, "cluster.lift", String::new(), &json!({"reason": reason}));
        for id in stop.paused {
            self.resume_run(id, ctx)?;
        }
        // Each run was resumed by itself. A parent must not resume a child that people keep paused.
        ctx.out
            .cascade
            .retain(|change| !matches!(change, Cascade::Resume(..)));
        Ok(())
    }

    /// Keeps a run and its descendants paused after the stop is lifted, because a person has paused it too. Returns
    /// false if the stop had not paused the run.
    pub(in crate::state) fn keep_paused_after_stop(&mut self, id: RunId) -> bool {
        let Some(mut stop) = self.access.stop.take() else {
            return false;
        };
        let was_paused = stop.paused.contains(&id);
        let is_cancelled = |other| {
            self.run(&other)
                .is_some_and(|run| run.status == RunStatus::Cancelling)
        };
        stop.paused
            .retain(|&other| is_cancelled(other) || !self.is_run_or_descendant(other, id));
        self.access.stop = Some(stop);
        was_paused
    }
}

impl Run {
    /// Asks hosts to stop their tasks. Calls to other systems finish, because breaking one off only hides its outcome.
    fn interrupt(&mut self, ctx: &mut RunContext<'_>) {
        for step in 0..self.steps.len() as u16 {
            for status in [TaskStatus::Assigned, TaskStatus::Started] {
                for item in self.items_with(step, status) {
                    if !self.steps[usize::from(step)].is_call_at(item) {
                        self.ask_to_stop(step, item, Stop::Emergency, ctx);
                    }
                }
            }
        }
        self.touch(ctx);
    }

    /// Ends an attempt that the stop interrupted. A task that only observes or collects is done again after the stop.
    /// Any other ends with `status`, and only a person can have it tried again.
    pub(in crate::state) fn end_interrupted(
        &mut self,
        step: u16,
        item: u32,
        status: TaskStatus,
        ctx: &mut RunContext<'_>,
    ) {
        let why = error(STOPPED, "an emergency stop interrupted it");
        if self.impact_of(step, item) > Impact::Collect {
            return self.end(step, item, status, Some(why), ctx);
        }
        if self.steps[usize::from(step)].stopped {
            return self.end(step, item, TaskStatus::Cancelled, Some(why), ctx);
        }
        self.repeat(step, item, why, ctx);
    }
}
