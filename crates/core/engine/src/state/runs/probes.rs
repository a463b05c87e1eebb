//! Probes: read-only actions, declared by the playbook, that check whether an attempt in doubt took effect.
//!
//! A task that would end `unknown` runs its probe as its next attempt instead. The leader renders the probe's
//! parameters ([`crate::command::Verdict::Probe`]) and evaluates its result. If the action took effect, the task
//! succeeds. If not, it fails as `not_done`, and `retry` may repeat it. In every other case, including a host that
//! stays offline, the task ends `unknown` and a person settles it. An action is never repeated merely because its
//! outcome was lost.
//!
//! This module also records, with or without a probe, that an earlier attempt may have taken effect. A rollback then
//! undoes the task even if its last attempt failed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::task_lifecycle::{cut, error};
use super::tasks::{Stop, TaskStatus};
use super::{Run, RunStatus};
use crate::command::TaskError;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::state::fleet::agents::Agents;
use crate::state::history::audit::TaskEvent;
use crate::state::outbox::RunContext;
use crate::time::Timestamp;

/// A task's probes, and the possible effect of its earlier attempts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Probes {
    /// How many of the task's attempts were probes. They do not count against its retries.
    pub made: u32,
    /// The error of the attempt being probed. None if no probe is in progress.
    pub about: Option<TaskError>,
    /// The probe's settings, once the leader has rendered them.
    pub look: Option<ProbeSettings>,
    /// An earlier attempt took effect, or may have, and nothing has disproved it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub done_before: bool,
    /// How many other attempts were repeated because the agent stopped, or because a limit turned the call back. They do
    /// not count against its retries either.
    #[serde(default, skip_serializing_if = "crate::codec::is_zero")]
    pub restarts: u32,
}

/// A probe's settings. The leader fixes them, as it does [`crate::state::runs::steps::Shared`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeSettings {
    /// The rendered and validated parameters, as JSON.
    pub parameters: Arc<str>,
    /// The impact of the probe's action.
    pub impact: catalogue::Impact,
    /// How long it may run.
    pub attempt_ms: u64,
}

impl Run {
    /// The task's probe state, if a probe is in progress.
    pub(crate) fn probing(&self, step: u16, item: u32) -> Option<&Probes> {
        let probes = self.steps[usize::from(step)].probes.get(&item);
        probes.filter(|probes| probes.about.is_some())
    }

    /// How many of a task's attempts were probes.
    pub(crate) fn probes_made(&self, step: u16, item: u32) -> u32 {
        let probes = self.steps[usize::from(step)].probes.get(&item);
        probes.map_or(0, |probes| probes.made)
    }

    /// Whether the task may be probed. False if it is being stopped, is out of time, or its agent is revoked.
    pub(crate) fn may_probe(&self, step: u16, item: u32, now: Timestamp, agents: &Agents) -> bool {
        let (task, state) = (self.task(step, item), &self.steps[usize::from(step)]);
        // A routed task has no agent to probe it, like one whose agent is revoked.
        let denied = !state.is_call()
            && agents
                .get_of(self, step, item)
                .is_none_or(|agent| agent.revoked.is_some());
        let cancelled = self.status == RunStatus::Cancelling && !self.is_finally(step);
        let total_over = self.total_deadline(step, item).is_some_and(|total| total <= now);
        self.declared(step).probe.is_some()
            && task.token > 0
            && task.stop != Some(Stop::Cancelled)
            && !denied
            && !cancelled
            && !state.stopped
            && !total_over
    }

    /// Starts a probe of an attempt with an unknown outcome. Returns true if it did; the task then stays open.
    pub(super) fn begin_probe(
        &mut self,
        step: u16,
        item: u32,
        why: &TaskError,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        if !self.may_probe(step, item, ctx.now, ctx.agents) {
            return false;
        }
        let task = self.task_mut(step, item);
        task.stop = None;
        task.output = None;
        task.error = Some(Box::new(why.clone()));
        let (attempt, reported) = (task.attempt, task.reported);
        let state = &mut self.steps[usize::from(step)];
        let probes = state.probes.entry(item).or_default();
        (probes.about, probes.look) = (Some(why.clone()), None);
        self.judge_later(step, item, ctx);
        if !reported {
            self.tell_agent(step, item, ctx);
        }
        let code = why.code.clone();
        ctx.events
            .push(self.id, step, item, TaskEvent::Probe { attempt, code });
        true
    }

    /// Queues the probe that the leader has rendered. Returns false if no probe is waiting to be rendered.
    pub(super) fn probe(
        &mut self,
        step: u16,
        item: u32,
        look: &ProbeSettings,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        if !self.may_probe(step, item, ctx.now, ctx.agents) {
            let why = error("probe", "it was not begun");
            self.end(step, item, TaskStatus::Unknown, Some(why), ctx);
            return true;
        }
        match self.steps[usize::from(step)].probes.get_mut(&item) {
            Some(probes) if probes.about.is_some() && probes.look.is_none() => {
                probes.look = Some(look.clone());
            }
            _ => return false,
        }
        self.wait_again(step, item, ctx);
        true
    }

    /// Ends the probe, whose verdict overrides the doubt about earlier attempts. Returns the probed attempt's error.
    pub(super) fn end_probe(&mut self, step: u16, item: u32) -> Option<TaskError> {
        let probes = self.steps[usize::from(step)].probes.get_mut(&item)?;
        probes.look = None;
        let about = probes.about.take()?;
        probes.done_before = false;
        Some(about)
    }

    /// Ends an inconclusive probe, if one is in progress. Returns the original error with the probe's appended.
    pub(super) fn end_inconclusive_probe(
        &mut self,
        step: u16,
        item: u32,
        why: Option<&TaskError>,
    ) -> Option<TaskError> {
        let about = self.end_probe(step, item)?;
        let seen = why.map_or(String::new(), |why| format!(": {}: {}", why.code, why.message));
        let message = format!(
            "{}; its probe did not find out whether it was done{seen}",
            about.message
        );
        debug_assert!(
            about.message.len() <= MESSAGE_BYTES_MAX,
            "it was cut when it came"
        );
        Some(cut(TaskError { message, ..about }))
    }
}
