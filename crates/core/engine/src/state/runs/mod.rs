//! Runs: plans that are carried out, and the manifests that they follow.

mod active;
pub mod assignments;
pub mod batches;
pub mod call_retries;
pub mod call_waits;
pub mod children;
pub(crate) mod chosen;
pub mod claims;
pub mod continuation;
mod deadlines;
mod decisions;
mod duplicates;
mod follow;
pub(crate) mod groups;
mod handover;
pub mod lanes;
mod links;
mod manifests;
pub mod probes;
mod questions;
mod reports;
mod room;
mod rounds;
mod run_commands;
pub(crate) mod running;
mod stages;
pub mod step_states;
pub mod steps;
pub(crate) mod task_lifecycle;
pub mod tasks;
pub mod undo;
pub(crate) mod verdicts;
mod waits;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use active::Active;
use imbl::ordmap::Entry;
use imbl::{OrdMap, OrdSet, Vector};
use playbook::manifest::{Kind, Manifest, OnFailure};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::children::Parent;
use self::claims::Claims;
use self::continuation::Continuation;
use self::rounds::Repeats;
use self::step_states::StepStates;
use self::tasks::Task;
use self::undo::Undo;
use crate::access::Scope;
use crate::command::{LabelRule, TaskError};
use crate::host_set::HostSets;
use crate::id::{AgentId, AttemptKey, Digest, RunId, TaskKey, TriggerId};
use crate::limits::{CALLS_PARALLEL_DEFAULT, CHANGING_TASK_BYTES_MAX, DEPTH_MAX, FINISHED_TASK_BYTES_MAX};
use crate::lists::large_bytes;
use crate::route::Routes;
use crate::time::Timestamp;

/// The status of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunStatus {
    /// Its steps or its `finally` are running.
    Running,
    /// It was cancelled, and some of its work has not ended yet.
    Cancelling,
    /// It had ended, and is now being rolled back.
    RollingBack,
    /// Final: no step failed, except those allowed to.
    Succeeded,
    /// Final: a required step failed.
    Failed,
    /// Final: it was cancelled, or timed out.
    Cancelled,
}

impl RunStatus {
    /// Whether the status is final.
    pub fn is_end(self) -> bool {
        self >= RunStatus::Succeeded
    }

    /// The name in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            RunStatus::Running => "running",
            RunStatus::Cancelling => "cancelling",
            RunStatus::RollingBack => "rolling_back",
            RunStatus::Succeeded => "succeeded",
            RunStatus::Failed => "failed",
            RunStatus::Cancelled => "cancelled",
        }
    }
}

/// A run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// The run's id.
    pub id: RunId,
    /// The compiled playbook. Encoded once per hash, not per run.
    #[serde(skip, default = "no_manifest")]
    pub(crate) manifest: Arc<Manifest>,
    /// SHA-256 of the manifest.
    pub manifest_hash: Digest,
    /// The hash of everything fixed at the start; approvals are bound to it. None for runs that predate plan hashes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan_hash: Option<Digest>,
    /// Who asked for it.
    pub requester: String,
    /// The bound and validated inputs, as an object.
    pub inputs: Arc<Value>,
    /// The target sets by name, each sorted and frozen at the start.
    #[serde(serialize_with = "crate::host_set::serialize_own")]
    pub targets: HostSets,
    /// The targets that an EDR isolates and releases, frozen at the start.
    #[serde(default, skip_serializing_if = "Routes::is_empty")]
    pub routes: Arc<Routes>,
    /// The cluster's named constants at planning time.
    pub config: Arc<Value>,
    /// The event that triggered it; null: a person started it.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub event: Arc<Value>,
    /// The group of events that a threshold counted. Null unless a threshold triggered the run.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub group: Arc<Value>,
    /// The trigger that set it off; None: a person started it, or another run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<Box<TriggerOrigin>>,
    /// The current status.
    pub status: RunStatus,
    /// A required step failed, so no further step starts.
    pub failed: bool,
    /// Why it failed or was cancelled; empty otherwise.
    pub reason: String,
    /// When it was started.
    pub created_at: Timestamp,
    /// When it ended.
    pub ended_at: Option<Timestamp>,
    /// When its timeout cancels it.
    pub deadline: Option<Timestamp>,
    /// Its outputs, evaluated when it ended: an object.
    pub outputs: Option<Arc<Value>>,
    /// The log index of its last change: grows with every one.
    pub revision: u64,
    /// The steps by number: first the main steps, then `finally`, then the undo steps.
    pub steps: StepStates,
    /// The state of its rollback and its undo steps.
    #[serde(default, skip_serializing_if = "Undo::is_nothing")]
    pub undo: Undo,
    /// Views and the audit leave out the rounds of its loops that never ran. False if it has no loop, or began below
    /// feature level 6.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) hides_unreached_rounds: bool,
    /// It is a trace that has explained its notice, so the policy may have it deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_routine: bool,
    /// The rounds and the collected values of its long loops.
    #[serde(default, skip_serializing_if = "Repeats::is_empty")]
    pub(crate) repeats: Repeats,
    /// The tasks were dropped to make room; counts and outputs stay.
    pub trimmed: bool,
    /// Since when it is paused; one that is being cancelled is only paused by an emergency stop.
    #[serde(default)]
    pub paused_at: Option<Timestamp>,
    /// The log index of the last retry, settlement or rollback. Decisions made before it are stale.
    #[serde(default)]
    pub(crate) reopened_at: u64,
    /// A task was settled, and no retry has fully acted on that yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) settled: bool,
    /// The link to the parent run. None if a person or an event started this run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<Parent>,
    /// The tasks of other runs that share this one. It then has no parent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<Arc<batches::Batch>>,
    /// The planned versions of the playbooks that its steps start, by step number. Later publications do not affect the
    /// run. An entry is missing if the playbook did not exist yet, or the run predates this field.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) begins: BTreeMap<u16, u32>,
    /// What no other run may hold while this one is active.
    #[serde(default, skip_serializing_if = "Claims::is_nothing")]
    pub claims: Claims,
    /// The rule that decides which of its hosts are critical.
    #[serde(default, skip_serializing_if = "LabelRule::is_exact")]
    pub(crate) label_rule: LabelRule,
    /// The scope in which it started. None: it predates [`crate::command::StartRun::guards_reach`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) scope: Option<Scope>,
    /// For display: the hosts whose membership in its targets could not be determined. The run does not cover them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// See [`crate::command::StartRun::undecided`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) undecided: BTreeMap<String, Vec<AgentId>>,
    /// The failed run that it continues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continuation: Option<Box<Continuation>>,
    /// The run that continues it. It can then no longer be retried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continued_by: Option<RunId>,
}

/// The trigger firing that started a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggerOrigin {
    /// The trigger that fired.
    pub by: TriggerId,
    /// When it fired.
    pub at: Timestamp,
    /// SHA-256 of the event as received, or of the group's JSON.
    pub sha256: Digest,
    /// The event as received. None for a submitted file or a group, and once the run's tasks were dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<Arc<str>>,
    /// How many changes in Cordon itself have led to the run, each caused by the run before it. 0 for any other trigger.
    #[serde(default, skip_serializing_if = "crate::codec::is_zero")]
    pub depth: u32,
}

static NO_MANIFEST: LazyLock<Arc<Manifest>> = LazyLock::new(|| {
    Arc::new(Manifest {
        integrations: BTreeMap::new(),
        format: 0,
        playbook: String::new(),
        version: 0,
        info: Value::Null,
        triggers: Vec::new(),
        inputs: BTreeMap::new(),
        limits: Default::default(),
        targets: BTreeMap::new(),
        named: Vec::new(),
        steps: Vec::new(),
        finally: Vec::new(),
        outputs: BTreeMap::new(),
    })
});

/// A placeholder manifest, used while a snapshot is read.
fn no_manifest() -> Arc<Manifest> {
    NO_MANIFEST.clone()
}

/// A task with its context, for display.
#[derive(Clone, Debug, PartialEq)]
pub struct TaskView<'a> {
    /// The step's number.
    pub step: u16,
    /// The step's name.
    pub step_name: &'a str,
    /// The action's name.
    pub action: &'a str,
    /// The action's impact.
    pub impact: catalogue::Impact,
    /// Index within the fan-out.
    pub item: u32,
    /// Where it runs.
    pub agent: Option<&'a AgentId>,
    /// The task itself.
    pub task: &'a Task,
}

impl TaskView<'_> {
    /// The name of the task's status in the operators' API.
    pub fn status(&self) -> &'static str {
        self.task.status.as_str()
    }

    /// How many times it was assigned.
    pub fn attempts(&self) -> u32 {
        self.task.attempt
    }

    /// The task's output, as JSON.
    pub fn output(&self) -> Option<&str> {
        self.task.output.as_deref()
    }

    /// Why it did not succeed.
    pub fn error(&self) -> Option<&TaskError> {
        self.task.error.as_deref()
    }

    /// The `foreach` item, JSON.
    pub fn item_json(&self) -> Option<&str> {
        self.task.item.as_deref()
    }
}

/// The action name of a `notify` step's tasks, one per recipient.
pub const NOTIFY: &str = "notify";

impl Run {
    /// Whether it has ended because somebody cancelled it. A run that takes too long has the same status.
    pub fn was_cancelled(&self) -> bool {
        self.status == RunStatus::Cancelled && self.reason != crate::stored_reasons::RUN_TIMED_OUT
    }

    /// The run's compiled playbook.
    pub fn manifest(&self) -> &Arc<Manifest> {
        &self.manifest
    }

    /// The declaration of a step.
    ///
    /// # Panics
    /// If there is no such step.
    pub fn declared(&self, step: u16) -> &playbook::manifest::Step {
        self.repeats
            .renamed(step)
            .or_else(|| self.manifest.step(step))
            .or_else(|| self.undo_step(step).map(|undo| &undo.declared))
            .expect("a run has the steps of its manifest, and what undoes them")
    }

    /// How many of a step's tasks may be in flight. Calls have a default limit, to protect the single leader and the
    /// external systems.
    pub(crate) fn parallel_max(&self, step: u16) -> u32 {
        let default = match self.steps[usize::from(step)].is_call() {
            true => CALLS_PARALLEL_DEFAULT,
            false => u32::MAX,
        };
        self.declared(step).strategy.max_parallel.unwrap_or(default)
    }

    /// Whether a step runs after the main steps: a `finally` step or an undo step.
    pub fn is_finally(&self, step: u16) -> bool {
        usize::from(step) >= self.manifest.steps.len()
    }

    /// The step's keyword in the playbook language, and the name of its action or playbook, if any.
    pub fn kind(&self, step: u16) -> (&'static str, Option<&str>) {
        let kind = &self.declared(step).kind;
        match kind {
            Kind::Do { action, .. } => (kind.name(), Some(action)),
            Kind::Notify { .. } => (kind.name(), Some(NOTIFY)),
            Kind::Playbook { name, .. } => (kind.name(), Some(name)),
            _ => (kind.name(), None),
        }
    }

    /// The action of a step, built in or custom.
    pub fn action(&self, step: u16) -> Option<&'static catalogue::Action> {
        self.declared(step).action()
    }

    /// The impact of a step's action; `observe` until the step is opened.
    pub(crate) fn impact(&self, step: u16) -> catalogue::Impact {
        let shared = self.steps[usize::from(step)].shared.as_ref();
        shared.map_or(catalogue::Impact::Observe, |shared| shared.impact)
    }

    /// The agent that carries a task out. None: the leader does.
    pub fn acting_agent(&self, step: u16, item: u32) -> Option<&AgentId> {
        self.agent_of(step, item)
            .filter(|_| !self.steps[usize::from(step)].is_call_at(item))
    }

    /// The host of a task, also of a routed one.
    pub fn agent_of(&self, step: u16, item: u32) -> Option<&AgentId> {
        let step = self.steps.get(usize::from(step))?;
        let host = step.tasks.get(item as usize)?.host;
        self.targets.get(&step.shared.as_ref()?.set)?.get(host as usize)
    }

    /// The tasks of a step from this item on.
    pub fn tasks(&self, step: u16, from: u32) -> impl Iterator<Item = TaskView<'_>> {
        let state = self.steps.get(usize::from(step));
        let tasks = state.map_or(&[][..], |state| &state.tasks[..]);
        tasks
            .iter()
            .enumerate()
            .skip(from as usize)
            .map(move |(item, task)| TaskView {
                step,
                step_name: &self.declared(step).name,
                action: self.kind(step).1.unwrap_or(""),
                impact: self.impact(step),
                item: item as u32,
                agent: self.agent_of(step, item as u32),
                task,
            })
    }

    /// Whether a failure of this step fails the run.
    pub(crate) fn must_not_fail(&self, step: u16) -> bool {
        !self.is_finally(step) && self.declared(step).on_failure != OnFailure::Continue
    }

    /// Whether a rollback would have nothing to do.
    pub(crate) fn changed_nothing(&self) -> bool {
        (0..self.steps.len() as u16).all(|step| {
            self.impact(step) <= catalogue::Impact::Collect && self.declared(step).compensate.is_none()
        })
    }

    /// The estimated memory of its tasks, in bytes.
    pub(crate) fn task_bytes(&self) -> usize {
        let text = self.trigger.as_ref().and_then(|trigger| trigger.text.as_ref());
        let tasks = self.steps.iter().flat_map(|step| &step.tasks);
        let shared = self.steps.iter().filter_map(|step| step.shared.as_ref());
        let lists_bytes: usize = shared
            .map(|shared| large_bytes(shared.parameters.as_deref()))
            .sum();
        text.map_or(0, |text| text.len())
            + tasks.map(Task::size_bytes).sum::<usize>()
            + lists_bytes
            + self.repeats.collected_bytes()
            + self.continuation.as_ref().map_or(0, |kept| kept.size_bytes())
    }
}

/// All runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Runs {
    by_id: OrdMap<RunId, Arc<Run>>,
    manifests: OrdMap<Digest, Arc<Manifest>>,
    /// Derived: how many runs follow each manifest.
    manifest_uses: OrdMap<Digest, usize>,
    active: Active,
    /// Runs that ended and still have their tasks, in the order in which they ended.
    pub(crate) finished: Vector<RunId>,
    /// Derived: the memory of the tasks of `finished`, in bytes.
    pub(crate) finished_bytes: usize,
    /// Derived: the child run of each attempt.
    pub(crate) children: OrdMap<AttemptKey, RunId>,
    /// Derived: the shared run of each attempt that is part of a batch.
    batched: OrdMap<AttemptKey, RunId>,
    deduping: duplicates::DedupeIndex,
    /// Derived: the number of active descendants of each root run that has any.
    active_below: OrdMap<RunId, usize>,
}

impl Runs {
    /// Looks up a run by id.
    pub fn get(&self, id: &RunId) -> Option<&Run> {
        self.by_id.get(id).map(Arc::as_ref)
    }

    pub(crate) fn get_mut(&mut self, id: &RunId) -> Option<&mut Run> {
        self.by_id.get_mut(id).map(Arc::make_mut)
    }

    /// All runs, ordered by id. Ids are UUIDv7, so the oldest comes first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Run> {
        self.by_id.values().map(Arc::as_ref)
    }

    /// The runs before this id, newest first.
    pub fn before(&self, id: &RunId) -> impl Iterator<Item = &Run> {
        self.by_id.range(..*id).rev().map(|(_, run)| &**run)
    }

    /// The ids of the active runs.
    pub fn active(&self) -> &OrdSet<RunId> {
        self.active.all()
    }

    /// The active runs of this playbook, oldest first.
    pub(crate) fn active_of(&self, playbook: &str) -> impl Iterator<Item = &Run> {
        self.active.of_playbook(playbook).filter_map(|id| self.get(id))
    }

    pub(crate) fn count_active_of(&self, playbook: &str) -> usize {
        self.active.count_of(playbook)
    }

    /// The active runs that have locked this value (canonical JSON).
    pub(crate) fn holders(&self, value: &str) -> impl Iterator<Item = &Run> {
        self.active.holders(value).filter_map(|id| self.get(id))
    }

    /// The active runs that hold each locked value.
    pub(crate) fn locks(&self) -> &OrdMap<String, OrdSet<RunId>> {
        self.active.locks()
    }

    /// The root of this run's tree.
    pub(crate) fn root_of(&self, run: RunId) -> RunId {
        let above = |id: &RunId| Some(self.by_id.get(id)?.parent?.attempt.task.run);
        let line = std::iter::successors(Some(run), above);
        line.take(DEPTH_MAX as usize + 1).last().unwrap_or(run)
    }

    /// The number of active descendants of a root run.
    pub(crate) fn active_below(&self, root: RunId) -> usize {
        self.active_below.get(&root).copied().unwrap_or(0)
    }

    /// The number of runs.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there are no runs.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// The manifests, by hash.
    pub fn manifests(&self) -> &OrdMap<Digest, Arc<Manifest>> {
        &self.manifests
    }

    /// The stored manifest of this hash; stores it if there is none.
    pub(crate) fn store_manifest(&mut self, hash: Digest, manifest: &Manifest) -> Arc<Manifest> {
        self.manifests
            .entry(hash)
            .or_insert_with(|| Arc::new(manifest.clone()))
            .clone()
    }

    /// Adds a newly started run.
    pub(crate) fn begin(&mut self, run: Run) {
        let id = run.id;
        self.insert(run);
        self.count_below(id);
    }

    /// Adds a run from a snapshot, active or finished. Call [`Runs::recount`] after the last one.
    pub(crate) fn insert(&mut self, run: Run) {
        if !run.status.is_end() {
            self.active.add(&run);
        }
        if let Some(parent) = &run.parent {
            self.children.insert(parent.attempt, run.id);
        }
        self.batched
            .extend(run.batched_attempts().iter().map(|attempt| (*attempt, run.id)));
        self.deduping.add(&run);
        *self.manifest_uses.entry(run.manifest_hash).or_default() += 1;
        self.by_id.insert(run.id, Arc::new(run));
    }

    /// Removes finished runs, and the manifests that only they follow.
    pub(crate) fn take_finished(&mut self, ids: &BTreeSet<RunId>) -> BTreeMap<RunId, Arc<Run>> {
        let taken = ids.iter().filter_map(|id| self.by_id.remove_with_key(id));
        let taken = BTreeMap::from_iter(taken);
        for run in taken.values() {
            if let Some(parent) = &run.parent {
                self.children.remove(&parent.attempt);
            }
            for attempt in run.batched_attempts() {
                self.batched.remove(attempt);
            }
            self.deduping.remove(run);
            if let Entry::Occupied(mut uses) = self.manifest_uses.entry(run.manifest_hash) {
                *uses.get_mut() -= 1;
                if *uses.get() == 0 {
                    uses.remove_entry();
                    self.manifests.remove(&run.manifest_hash);
                }
            }
        }
        // The oldest leave first, so the search ends early. A trimmed run is not in the list.
        let mut listed = taken.values().filter(|run| !run.trimmed).count();
        let mut passed = Vec::new();
        while listed > 0
            && let Some(id) = self.finished.pop_front()
        {
            match taken.get(&id) {
                Some(run) => {
                    self.finished_bytes -= run.task_bytes();
                    listed -= 1;
                }
                None => passed.push(id),
            }
        }
        passed
            .into_iter()
            .rev()
            .for_each(|id| self.finished.push_front(id));
        taken
    }

    /// Marks a run as finished. Drops the tasks of the runs that finished first while the memory limit is exceeded,
    /// unless they are held. With `spares_changes`, a run that a rollback could undo keeps them up to a higher limit.
    /// Returns the runs that have lost their tasks.
    pub(crate) fn finish(
        &mut self,
        id: RunId,
        spares_changes: bool,
        is_held: impl Fn(RunId) -> bool,
    ) -> Vec<RunId> {
        let mut trimmed = Vec::new();
        if let Some(run) = self.by_id.get(&id) {
            self.active.remove(run);
        }
        let root = self.root_of(id);
        if root != id
            && let Entry::Occupied(mut below) = self.active_below.entry(root)
        {
            *below.get_mut() -= 1;
            if *below.get() == 0 {
                below.remove_entry();
            }
        }
        self.finished.push_back(id);
        self.finished_bytes += self.get(&id).map_or(0, Run::task_bytes);
        while self.finished_bytes > FINISHED_TASK_BYTES_MAX {
            let first = |spares_changes: bool| {
                let is_spared = |run: &Run| {
                    spares_changes && !run.changed_nothing() && run.rollback_status() != "succeeded"
                };
                (self.finished.iter())
                    .position(|run| *run != id && !self.get(run).is_some_and(is_spared) && !is_held(*run))
            };
            let is_full = self.finished_bytes > CHANGING_TASK_BYTES_MAX;
            let Some(at) = first(spares_changes).or_else(|| is_full.then(|| first(false))?) else {
                break;
            };
            let oldest = self.finished.remove(at);
            if let Some(run) = self.by_id.get_mut(&oldest).map(Arc::make_mut) {
                self.finished_bytes -= run.task_bytes();
                run.trimmed = true;
                run.repeats.trim();
                if let Some(kept) = &mut run.continuation {
                    kept.trim();
                }
                trimmed.push(oldest);
                if let Some(trigger) = &mut run.trigger {
                    trigger.text = None;
                }
                for step in run.steps.each_mut() {
                    if let Some(shared) = &mut step.shared {
                        shared.parameters.take_if(|text| large_bytes(Some(&**text)) > 0);
                    }
                    step.tasks = Vec::new();
                    step.probes = BTreeMap::new();
                    step.call_retries = BTreeMap::new();
                    step.items = BTreeMap::new();
                }
            }
        }
        trimmed
    }

    /// Makes a finished run active again.
    pub(crate) fn reopen(&mut self, id: RunId) {
        if let Some(at) = self.finished.iter().rposition(|finished| *finished == id) {
            self.finished.remove(at);
        }
        self.finished_bytes -= self.get(&id).map_or(0, Run::task_bytes);
        if let Some(run) = self.by_id.get(&id) {
            self.active.add(run);
        }
        self.count_below(id);
    }

    /// Counts a child run as an active descendant of its root.
    fn count_below(&mut self, id: RunId) {
        let root = self.root_of(id);
        if root != id {
            *self.active_below.entry(root).or_default() += 1;
        }
    }

    /// Updates the memory total after a task of a finished run changed. `before` is its previous size in bytes.
    pub(crate) fn update_finished_bytes(&mut self, key: TaskKey, before: usize) {
        if let Some(run) = self.by_id.get(&key.run) {
            self.finished_bytes += run.task(key.step, key.item).size_bytes();
            self.finished_bytes -= before;
        }
    }

    /// Recomputes the memory of finished runs and the counts of active descendants, after a snapshot was read.
    pub(crate) fn recount(&mut self) {
        for id in self.active.all().clone() {
            self.count_below(id);
        }
        self.finished_bytes = self
            .finished
            .iter()
            .filter_map(|id| self.get(id))
            .map(Run::task_bytes)
            .sum();
    }
}
