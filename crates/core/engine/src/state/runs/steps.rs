//! One step of a run: what its tasks share, and the tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::call_retries::CallRetry;
use super::chosen::ChosenHosts;
use super::probes::Probes;
use super::tasks::{Task, TaskCounts, TaskStatus};
use crate::state::people::access::TwoPersonState;
use crate::state::people::gates::signing::Signing;
use crate::time::Timestamp;

/// The status of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    /// Its needs do not hold yet, or it waits for its delay.
    Waiting,
    /// It has tasks that have not ended, or is still being opened.
    Running,
    /// Final: it succeeded.
    Succeeded,
    /// Final: its failure condition was met.
    Failed,
    /// Final: its condition was false, or one of its needs was never met.
    Skipped,
    /// Final: the run was cancelled before the step finished.
    Cancelled,
    /// Final: the outcome of a task is unknown.
    Unknown,
}

impl StepStatus {
    /// Whether the status is final.
    pub fn is_end(self) -> bool {
        self >= StepStatus::Succeeded
    }

    /// The name in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            StepStatus::Waiting => "waiting",
            StepStatus::Running => "running",
            StepStatus::Succeeded => "succeeded",
            StepStatus::Failed => "failed",
            StepStatus::Skipped => "skipped",
            StepStatus::Cancelled => "cancelled",
            StepStatus::Unknown => "unknown",
        }
    }
}

/// The settings that a step's tasks share, fixed by the leader when it opens the step. `apply` never reads the
/// catalogue, because it may differ between builds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Shared {
    /// How many tasks there will be, if it is not stopped before.
    pub total: u32,
    /// The target set that the tasks' `host` positions refer to. Empty for calls, which the leader makes itself.
    pub set: String,
    /// The action's impact.
    pub impact: catalogue::Impact,
    /// Takes priority over collection and scans.
    pub urgent: bool,
    /// How long an attempt may run.
    pub attempt_ms: u64,
    /// The parameters, JSON, of every task that has none of its own.
    #[serde(default)]
    pub parameters: Option<Arc<str>>,
    /// The positions in `set` of the hosts whose tasks are calls to their EDR: see [`crate::route`].
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub routed: BTreeSet<u32>,
    /// Over a narrowed target set: the hosts of `set` that get a task.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chosen: Option<ChosenHosts>,
    /// The hash of the step's `dedupe.key`, in a triggered run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dedupe: Option<crate::id::Digest>,
}

impl Shared {
    /// The tasks are carried out by the leader, on no host.
    pub fn is_call(&self) -> bool {
        self.set.is_empty()
    }
}

/// A step of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StepState {
    /// The current status.
    pub status: StepStatus,
    /// The reason for its final status; empty on success.
    pub reason: String,
    /// When the first task was made, or it ended without one.
    pub started_at: Option<Timestamp>,
    /// When it ended.
    pub ended_at: Option<Timestamp>,
    /// For a waiting step, the end of its delay; set once its needs are met. For a running step, the end of the `soak`
    /// before its next group; set once the previous group has ended.
    pub due_at: Option<Timestamp>,
    /// `due_at` has passed.
    pub due: bool,
    /// The step was stopped early, by its failure condition or with its run. Nothing more is assigned.
    pub stopped: bool,
    /// The highest attempt number before the step was restarted. New tasks count on from it, and get all the attempts
    /// that the playbook allows.
    #[serde(default)]
    pub attempts_before: u32,
    /// A `decide`'s output, JSON.
    pub output: Option<Arc<str>>,
    /// Set when it is opened.
    pub shared: Option<Shared>,
    /// Why the gate's condition could not be evaluated for some tasks, which are therefore gated. May be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub gate_problem: String,
    /// What the cluster's policy has decided about its tasks.
    #[serde(default, skip_serializing_if = "TwoPersonState::is_unused")]
    pub oversight: TwoPersonState,
    /// The signatures of its tasks, until it ends.
    #[serde(default, skip_serializing_if = "Signing::is_unused")]
    pub signing: Signing,
    /// The tasks, indexed by item.
    pub tasks: Vec<Task>,
    /// The probe state of tasks whose effect was ever in doubt, by item.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub probes: BTreeMap<u32, Probes>,
    /// The constraints on the next attempts of calls, by item.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub call_retries: BTreeMap<u32, CallRetry>,
    /// When its tasks were last retried manually. Earlier failures do not count against the retried tasks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retried_at: Option<Timestamp>,
    /// The items of skipped tasks to recreate, because the cause of the skip is being retried.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub anew: BTreeSet<u32>,
    /// The number of tasks per status. Kept when the tasks of an old run are dropped.
    pub counts: TaskCounts,
    /// Derived: waiting tasks whose agents have a session.
    #[serde(skip)]
    pub ready: BTreeSet<u32>,
    /// Derived: calls that the leader has to carry out.
    #[serde(skip)]
    pub calls: BTreeSet<u32>,
    /// Derived: tasks that await the planner's verdict.
    #[serde(skip)]
    pub judging: BTreeSet<u32>,
    /// Derived: in a step that follows others, the hosts that may advance to it and have no task yet.
    #[serde(skip)]
    pub free: BTreeSet<u32>,
    /// Derived: the item for each host position, where the two differ.
    #[serde(skip)]
    pub items: BTreeMap<u32, u32>,
}

impl StepState {
    /// A step that waits.
    pub fn new() -> StepState {
        StepState {
            status: StepStatus::Waiting,
            reason: String::new(),
            started_at: None,
            ended_at: None,
            due_at: None,
            due: false,
            stopped: false,
            attempts_before: 0,
            output: None,
            shared: None,
            gate_problem: String::new(),
            oversight: TwoPersonState::default(),
            signing: Signing::default(),
            tasks: Vec::new(),
            probes: BTreeMap::new(),
            call_retries: BTreeMap::new(),
            retried_at: None,
            anew: BTreeSet::new(),
            counts: TaskCounts::default(),
            ready: BTreeSet::new(),
            calls: BTreeSet::new(),
            judging: BTreeSet::new(),
            free: BTreeSet::new(),
            items: BTreeMap::new(),
        }
    }

    /// Its tasks are carried out by the leader, on no host.
    pub fn is_call(&self) -> bool {
        self.shared.as_ref().is_some_and(Shared::is_call)
    }

    /// Whether the leader carries out this task, because the step is a call or the task's host is routed.
    pub fn is_call_at(&self, item: u32) -> bool {
        let is_routed = |shared: &Shared| {
            self.tasks
                .get(item as usize)
                .is_some_and(|task| shared.routed.contains(&task.host))
        };
        self.is_call() || self.shared.as_ref().is_some_and(is_routed)
    }

    /// Whether the leader may carry out some of its tasks.
    pub fn has_calls(&self) -> bool {
        self.is_call()
            || self
                .shared
                .as_ref()
                .is_some_and(|shared| !shared.routed.is_empty())
    }

    /// The hosts of its narrowed target set, once it is opened.
    pub fn chosen(&self) -> Option<&ChosenHosts> {
        self.shared.as_ref()?.chosen.as_ref()
    }

    /// Whether it is certain that its narrowed target set lacks this host.
    pub(crate) fn excludes(&self, host: u32) -> bool {
        self.chosen()
            .is_some_and(|chosen| !chosen.is_stale && !chosen.contains(host))
    }

    /// Whether the leader must choose the hosts of its narrowed target set again.
    pub(crate) fn must_choose_again(&self) -> bool {
        self.chosen().is_some_and(|chosen| chosen.is_stale)
    }

    /// Whether all of its tasks have been created.
    pub fn is_complete(&self) -> bool {
        let all = |shared: &Shared| self.counts.total() - self.anew.len() as u32 >= shared.total;
        self.shared
            .as_ref()
            .is_some_and(|shared| self.stopped || all(shared))
    }

    /// Whether its timer is running, as during a delay or a soak.
    pub(crate) fn is_timed(&self) -> bool {
        !self.status.is_end() && self.due_at.is_some() && !self.due
    }

    /// The greatest number of an attempt that any of its tasks, past ones included, has had.
    pub(crate) fn attempts_max(&self) -> u32 {
        let attempts = self.tasks.iter().map(|task| task.attempt);
        attempts.max().unwrap_or(0).max(self.attempts_before)
    }

    /// Resets the step to waiting. It keeps only the highest attempt number and the used idempotency keys.
    pub(crate) fn begin_again(&mut self) {
        *self = StepState {
            attempts_before: self.attempts_max(),
            call_retries: std::mem::take(&mut self.call_retries),
            ..StepState::new()
        };
    }

    /// Marks the step as incomplete, so that its list or its narrowed set is evaluated again to give the real number of tasks.
    pub(crate) fn may_grow(&mut self) {
        if let Some(chosen) = self.shared.as_mut().and_then(|shared| shared.chosen.as_mut()) {
            chosen.is_stale = true;
        }
        if self.is_complete()
            && let Some(shared) = &mut self.shared
        {
            shared.total = self.tasks.len() as u32 + 1;
        }
    }

    /// Reopens a step that has ended or was stopped.
    pub(crate) fn reopen(&mut self) {
        self.status = StepStatus::Running;
        self.ended_at = None;
        self.reason.clear();
        self.stopped = false;
        (self.due_at, self.due) = (None, false);
    }

    /// Moves a task from one status to another in the counts and indexes; the only way to do it.
    pub(crate) fn set_status(&mut self, item: u32, to: TaskStatus) {
        let task = &mut self.tasks[item as usize];
        let from = std::mem::replace(&mut task.status, to);
        *self.counts.of_mut(from) -= 1;
        *self.counts.of_mut(to) += 1;
        if self.is_call_at(item) {
            match (from, to) {
                (_, TaskStatus::Started) => self.calls.insert(item),
                (TaskStatus::Started, _) => self.calls.remove(&item),
                _ => false,
            };
        }
        if from == TaskStatus::Judging {
            self.judging.remove(&item);
        }
        if to == TaskStatus::Judging {
            self.judging.insert(item);
        }
        if from == TaskStatus::Gated {
            self.signing.held.remove(&item);
        }
        if from == TaskStatus::Waiting {
            self.ready.remove(&item);
        }
    }

    /// Appends a task.
    pub(crate) fn push(&mut self, task: Task) {
        *self.counts.of_mut(task.status) += 1;
        self.tasks.push(task);
    }
}

impl Default for StepState {
    fn default() -> Self {
        StepState::new()
    }
}
