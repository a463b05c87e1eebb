//! Undo: reverses a run step by step, starting with the step that ended last.
//!
//! An undo is a step too. [`UndoStep`]s belong to the run and are numbered after the manifest's steps, so all rules for
//! tasks (keys, fencing, gates, deadlines, retries, the audit, resuming on another leader) apply to theirs. The leader
//! chooses the undo steps, because `apply` does not read the catalogue; `apply` chooses the tasks that each one covers.
//! They run after the main steps and before `finally`, in order on each host. They cannot themselves be undone.
//!
//! An older coordinator halts at log entries about undo ([`crate::codec`]), and refuses a snapshot with undo state
//! ([`crate::snapshot`]). A run written before undo existed is read as having nothing undone.

mod order;

use std::collections::{BTreeMap, BTreeSet};

use playbook::manifest::{Kind, Step};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::children::{Cascade, TOO_MANY};
use super::run_commands::may_be_tried_again;
use super::steps::StepStatus;
use super::tasks::{Task, TaskStatus};
use super::{Run, RunStatus};
use crate::codes::{EXPECTATION, INPUTS, NO_SUCH_PLAYBOOK, REFUSED, TARGETS, TOO_DEEP};
use crate::command::NewUndo;
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::RunId;
use crate::limits::{ACTIVE_RUNS_MAX, MESSAGE_BYTES_MAX, RUN_STEPS_MAX};
use crate::state::fleet::enrolment::within;
use crate::state::outbox::RunContext;
use crate::state::people::approvals::push_item;
use crate::state::{ApplyContext, State};

/// The undo state of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Undo {
    /// A rollback was requested, and the leader has not yet planned its steps.
    pub wanted: bool,
    /// The person who last requested a rollback, if any.
    pub asked_by: Option<String>,
    /// The run's final status before the rollback. It is restored afterwards.
    pub then: Option<RunStatus>,
    /// The undo steps in execution order. Each has a state after those of the manifest.
    pub steps: Vec<UndoStep>,
}

/// A step that undoes another step, or sends a notification of its failure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UndoStep {
    /// The number of the original step.
    pub of: u16,
    /// The original tasks to undo, as sorted inclusive ranges. Each gets one undo task, in the same order.
    pub items: Vec<(u32, u32)>,
    /// The step's declaration. Its name contains a dash, which no step name in a playbook does.
    pub declared: Step,
}

impl Undo {
    /// Whether no undo was planned or requested. The field is then omitted when the run is encoded.
    pub(crate) fn is_nothing(&self) -> bool {
        *self == Undo::default()
    }
}

impl UndoStep {
    /// Whether the step undoes tasks. Otherwise it sends a notification.
    pub(crate) fn undoes(&self) -> bool {
        matches!(self.declared.kind, Kind::Do { .. } | Kind::Playbook { .. })
    }

    /// The items of the tasks that it undoes.
    pub(crate) fn each_item(&self) -> impl Iterator<Item = u32> {
        self.items.iter().flat_map(|&(first, last)| first..=last)
    }

    fn has(&self, item: u32) -> bool {
        let after = self.items.partition_point(|&(first, _)| first <= item);
        after > 0 && self.items[after - 1].1 >= item
    }

    /// Whether it undoes tasks of the step `of`.
    fn is_of(&self, of: u16) -> bool {
        self.of == of && self.undoes()
    }
}

impl State {
    /// Rolls back a finished run, provided that it is still at `revision`.
    pub(in crate::state) fn rollback_run(
        &mut self,
        id: RunId,
        reason: &str,
        revision: u64,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        let run = self.known_run(id)?;
        if run.trimmed {
            return Err(Refusal::State(format!(
                "the tasks of run {id} were dropped to make room: what it did is no longer known"
            )));
        }
        if !run.status.is_end() {
            return Err(Refusal::State(format!(
                "run {id} is {}: only what is over is rolled back, `run cancel --rollback` does both",
                run.status_name()
            )));
        }
        run.check_rollback_after_restore()?;
        if run.revision != revision {
            return Err(Refusal::State(format!(
                "run {id} has changed since its rollback was looked at: look again"
            )));
        }
        within("active runs", self.runs.active().len() + 1, ACTIVE_RUNS_MAX)?;
        self.runs.reopen(id);
        let by = ctx.actor.person();
        self.with_run(id, ctx, |run, ctx| {
            run.request_rollback(by);
            run.roll_back(ctx);
        });
        self.record(ctx, "run.rollback", id.to_string(), &json!({"reason": reason}));
        Ok(Reply::Done)
    }

    /// Cancels and rolls back a run, unless a step has begun that the rollback plan did not show.
    pub(in crate::state) fn cancel_as_shown(
        &mut self,
        id: RunId,
        reason: &str,
        shown: &[u16],
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let run = self.cancellable(id, reason)?;
        let steps = 0..run.manifest().steps.len() as u16;
        let begun = steps
            .filter(|&step| run.may_have_to_undo(step))
            .find(|step| !shown.contains(step));
        if let Some(step) = begun.filter(|_| run.undo.asked_by.is_none()) {
            return Err(Refusal::State(format!(
                "step {} of run {id} has begun since its rollback was looked at: look again (`cordon run pause` holds it meanwhile)",
                run.declared(step).name
            )));
        }
        self.cancel_and_roll_back(id, reason, ctx)
    }

    /// Cancels an active run, unless it is already cancelled, and rolls it back before its `finally`.
    pub(in crate::state) fn cancel_and_roll_back(
        &mut self,
        id: RunId,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let run = self.cancellable(id, reason)?;
        if run.status == RunStatus::Cancelling && run.undo.asked_by.is_some() {
            return Ok(Reply::Done);
        }
        let by = ctx.actor.person();
        self.with_run(id, ctx, |run, ctx| {
            run.request_rollback(by);
            run.cancel(reason, ctx);
            // If the run was already cancelled, `cancel` did nothing, but the children still need the rollback.
            ctx.out.cascade.push(Cascade::Cancel(id));
            run.touch(ctx);
        });
        let detail = json!({"reason": reason, "rollback": true});
        self.record(ctx, "run.cancel", id.to_string(), &detail);
        Ok(Reply::Done)
    }

    /// Audits the planned undo steps, and the steps that cannot be undone.
    pub(super) fn record_undo(&mut self, id: RunId, new: &[NewUndo], ctx: &ApplyContext<'_>) {
        let Some(run) = self.runs.get(&id) else { return };
        let first = run.steps.len() - new.len();
        let steps: Vec<Value> = run.undo.steps[first - usize::from(run.manifest().step_count())..]
            .iter()
            .map(|undo| {
                let about = &run.declared(undo.of).name;
                json!({"step": undo.declared.name, "about": about, "tasks": undo.each_item().count()})
            })
            .collect();
        let detail = json!({"steps": steps, "not_undone": run.not_undone()});
        self.record(ctx, "run.undo", id.to_string(), &detail);
    }
}

impl Run {
    /// The step that this step undoes, if any.
    pub fn undoes(&self, step: u16) -> Option<u16> {
        self.undo_step(step)
            .filter(|undo| undo.undoes())
            .map(|undo| undo.of)
    }

    /// The step that this step undoes or notifies about. None for a step of the manifest.
    pub fn about(&self, step: u16) -> Option<u16> {
        self.undo_step(step).map(|undo| undo.of)
    }

    /// Whether the run has an undo step.
    pub(crate) fn undoes_something(&self) -> bool {
        self.undo.steps.iter().any(UndoStep::undoes)
    }

    pub(crate) fn undo_step(&self, step: u16) -> Option<&UndoStep> {
        let behind = usize::from(step).checked_sub(usize::from(self.manifest().step_count()))?;
        self.undo.steps.get(behind)
    }

    /// Looks up a step's number by its name, including undo steps.
    pub fn step_number(&self, name: &str) -> Option<u16> {
        let own = self.manifest().step_number(name);
        let own = own.filter(|&step| self.repeats.renamed(step).is_none());
        own.or_else(|| self.repeats.step_number(name)).or_else(|| {
            let mut undo = self.undo.steps.iter();
            let behind = undo.position(|undo| undo.declared.name == name)?;
            Some(self.manifest().step_count() + behind as u16)
        })
    }

    /// The requester of a step, whom its gate may exclude from approving.
    pub(crate) fn asked_by(&self, step: u16) -> &str {
        let by = self.undo.asked_by.as_ref();
        by.filter(|_| self.undoes(step).is_some())
            .unwrap_or(&self.requester)
    }

    /// The items whose tasks may have had an effect, and have no undo task yet.
    pub(crate) fn to_undo(&self, of: u16) -> Vec<u32> {
        let taken: BTreeSet<u32> = self
            .covered_by_undo()
            .filter(|(step, _)| *step == of)
            .map(|(_, item)| item)
            .collect();
        let items = 0..self.steps[usize::from(of)].tasks.len() as u32;
        items
            .filter(|item| !taken.contains(item) && self.may_have_taken_effect(of, *item))
            .collect()
    }

    /// Whether a task took effect, or may have.
    fn may_have_taken_effect(&self, of: u16, item: u32) -> bool {
        let task = self.task(of, item);
        match self.begins_run(of) {
            // The child runs track their own effects, so the task counts unless it never started a run.
            true => task.token > 0 && !(task.attempt == 1 && ended_without_run(task)),
            false => self.has_done(of, item) != TaskEffect::Nothing,
        }
    }

    /// Whether a task took effect, in its last attempt or an earlier one.
    pub(crate) fn has_done(&self, step: u16, item: u32) -> TaskEffect {
        let task = self.task(step, item);
        let code = task.error.as_ref().map_or("", |error| error.code.as_str());
        let before = self.steps[usize::from(step)].probes.get(&item);
        match effect_of(task.status, code) {
            _ if task.token == 0 => TaskEffect::Nothing,
            TaskEffect::Nothing if before.is_some_and(|before| before.done_before) => TaskEffect::Perhaps,
            _ if before.is_none_or(|before| !before.done_before) && self.found_already_done(step, item) => {
                TaskEffect::Nothing
            }
            did => did,
        }
    }

    /// Whether a call changed nothing, so that its inverse would undo somebody else's work. Agents track this themselves.
    fn found_already_done(&self, step: u16, item: u32) -> bool {
        let task = self.task(step, item);
        if self.steps[usize::from(step)].is_call_at(item)
            && task.status == TaskStatus::Succeeded
            && let Some(action) = self.action(step)
            && let Some((field, output)) = action.found_already_done().zip(task.output.as_ref())
        {
            let compensate = self.declared(step).compensate.as_ref();
            return compensate.is_none_or(|by| action.inverse == Some(by.action.as_str()))
                && crate::sources::parsed(output)[field] == true;
        }
        false
    }

    /// Whether a step begins measures, and its undo is the inverse of its action.
    pub(crate) fn is_undone_by_inverse(&self, step: u16) -> bool {
        let inverse = || self.action(step)?.inverse;
        let compensate = self.declared(step).compensate.as_ref();
        self.measure_of(step).is_some_and(|(_, begins)| begins)
            && compensate.is_none_or(|by| inverse() == Some(by.action.as_str()))
    }

    /// Whether a repeated call found the change already made, possibly by someone else.
    pub(crate) fn may_have_found_others_work(&self, step: u16, item: u32) -> bool {
        let error = self.task(step, item).error.as_ref();
        error.is_some_and(|error| error.code == crate::command::FOUND_DONE)
    }

    /// Records an effect that the task's outcome will not show: that of an earlier attempt, or a measure that it has joined.
    pub(in crate::state) fn remember_effect(&mut self, step: u16, item: u32, did: TaskEffect) {
        if did != TaskEffect::Nothing {
            let probes = &mut self.steps[usize::from(step)].probes;
            probes.entry(item).or_default().done_before = true;
        }
    }

    /// The tasks, as (step, item), that an undo task covers, whether it is open, done or retryable. An undo task that
    /// can never start (its parameters could not be rendered) covers nothing, so another may take its place.
    fn covered_by_undo(&self) -> impl Iterator<Item = (u16, u32)> {
        let first = usize::from(self.manifest.step_count());
        let steps = self.undo.steps.iter().zip(self.steps.iter().skip(first));
        steps.filter(|(undo, _)| undo.undoes()).flat_map(|(undo, state)| {
            let never = move |at: usize| state.tasks.get(at).is_some_and(never_begins);
            let items = undo.each_item().enumerate();
            items
                .filter(move |(at, _)| !never(*at))
                .map(move |(_, item)| (undo.of, item))
        })
    }

    /// The items of a step's tasks that were undone.
    pub(crate) fn undone(&self, of: u16) -> BTreeSet<u32> {
        let first = usize::from(self.manifest.step_count());
        let steps = self.undo.steps.iter().zip(self.steps.iter().skip(first));
        let tasks = steps
            .filter(|(undo, _)| undo.is_of(of))
            .flat_map(|(undo, state)| undo.each_item().zip(&state.tasks));
        tasks
            .filter(|(_, task)| leaves_nothing_to_undo(task))
            .map(|(item, _)| item)
            .collect()
    }

    /// Whether an undo step has ended and left a task that no later undo step covers.
    pub(crate) fn has_failed_to_undo(&self, step: u16) -> bool {
        let Some(undo) = self.undo_step(step).filter(|undo| undo.undoes()) else {
            return false;
        };
        let state = &self.steps[usize::from(step)];
        let is_superseded = state.status == StepStatus::Skipped && state.counts.skipped > 0;
        if !state.status.is_end() || state.status == StepStatus::Succeeded || is_superseded {
            return false;
        }
        let behind = usize::from(step - self.manifest.step_count());
        let mut later = self.undo.steps[behind + 1..]
            .iter()
            .filter(|later| later.is_of(undo.of));
        if self.trimmed {
            return later.next().is_none();
        }
        let later: Vec<_> = later.collect();
        undo.each_item().enumerate().any(|(at, item)| {
            let undone = state.tasks.get(at).is_some_and(leaves_nothing_to_undo);
            !undone && !later.iter().any(|undo| undo.has(item)) && self.may_have_taken_effect(undo.of, item)
        })
    }

    /// The steps that undo others.
    fn undoing_steps(&self) -> impl Iterator<Item = u16> + Clone {
        let all = self.manifest.step_count()..self.steps.len() as u16;
        all.filter(move |&step| self.undoes(step).is_some())
    }

    /// The items of a step's tasks in progress, which may have taken effect by the time they are stopped. Empty for a
    /// step that starts runs, because [`Run::to_undo`] already includes those.
    pub(crate) fn going_on(&self, of: u16) -> Vec<u32> {
        let tasks = (0u32..).zip(&self.steps[usize::from(of)].tasks);
        let under_way = |task: &Task| {
            task.token > 0 && !task.status.is_end() && !matches!(task.status, TaskStatus::Gated)
        };
        tasks
            .filter(|(_, task)| !self.begins_run(of) && under_way(task))
            .map(|(item, _)| item)
            .collect()
    }

    /// How many tasks of a step have not begun, and may still.
    pub(crate) fn to_come(&self, of: u16) -> u32 {
        let state = &self.steps[usize::from(of)];
        let going =
            state.status == StepStatus::Running && !state.stopped && self.status == RunStatus::Running;
        let not_begun = state
            .tasks
            .iter()
            .filter(|task| task.token == 0 && !task.status.is_end());
        let to_be_made = self.groups_of(of).total.saturating_sub(state.counts.total());
        if going {
            not_begun.count() as u32 + to_be_made
        } else {
            0
        }
    }

    /// Whether the step has started work that a rollback must undo, or report as not undone.
    fn may_have_to_undo(&self, step: u16) -> bool {
        let changes = self.begins_run(step)
            || self.declared(step).compensate.is_some()
            || self.has_changed_something(step);
        changes && !(self.to_undo(step).is_empty() && self.going_on(step).is_empty())
    }

    /// The names of the steps whose changes remain, because the run's rollback did not cover them or their undo failed.
    pub fn not_undone(&self) -> Vec<String> {
        if self.undo.wanted || self.trimmed {
            return Vec::new();
        }
        let asked = self.undo.asked_by.is_some();
        let failed: BTreeSet<u16> = self
            .undoing_steps()
            .filter(|&step| self.has_failed_to_undo(step))
            .filter_map(|step| self.undoes(step))
            .collect();
        let steps = (0..self.manifest().steps.len() as u16).filter(|&step| {
            failed.contains(&step)
                || (asked && self.has_changed_something(step) && !self.to_undo(step).is_empty())
        });
        steps.map(|step| self.declared(step).name.clone()).collect()
    }

    /// Whether the step has a lasting effect: its impact is above `collect`.
    pub(crate) fn has_changed_something(&self, step: u16) -> bool {
        let shared = self.steps[usize::from(step)].shared.as_ref();
        shared.is_some_and(|shared| shared.impact > catalogue::Impact::Collect)
    }

    /// The status of its rollback: empty, `running`, `nothing` (there was nothing to undo), `succeeded`, `failed` or
    /// `incomplete` (only irreversible changes remain).
    pub fn rollback_status(&self) -> &'static str {
        let mut all = self.undoing_steps();
        let status = |step: u16| self.steps[usize::from(step)].status;
        if self.undo.wanted || all.clone().any(|step| !status(step).is_end()) {
            return "running";
        }
        let (some, asked) = (all.clone().next().is_some(), self.undo.asked_by.is_some());
        match all.any(|step| self.has_failed_to_undo(step)) {
            true => "failed",
            false if !self.not_undone().is_empty() => "incomplete",
            false if some => "succeeded",
            false if asked => "nothing",
            false => "",
        }
    }

    /// The invariant that undo steps refer to existing steps and tasks, and cover each task at most once. Tasks are not
    /// checked in a trimmed run.
    pub(crate) fn undo_is_consistent(&self) -> bool {
        let there = |undo: &UndoStep| {
            let of = usize::from(undo.of);
            let mut ranges = undo.items.iter();
            of < self.manifest.steps.len()
                && ranges.all(|&(first, last)| {
                    first <= last && (self.trimmed || (last as usize) < self.steps[of].tasks.len())
                })
        };
        let mut taken = BTreeSet::new();
        self.undo.steps.iter().all(there)
            && (self.trimmed || self.covered_by_undo().all(|undone| taken.insert(undone)))
    }

    pub(super) fn request_rollback(&mut self, by: Option<String>) {
        self.undo.wanted = true;
        self.undo.asked_by = by.or_else(|| Some(self.requester.clone()));
    }

    /// Reopens a finished run for its rollback.
    pub(super) fn roll_back(&mut self, ctx: &mut RunContext<'_>) {
        self.reopened_at = ctx.index;
        self.undo.then = Some(self.status);
        self.status = RunStatus::RollingBack;
        self.ended_at = None;
        self.touch(ctx);
    }

    /// Appends the undo and notification steps that the leader planned. Returns false if the decision is stale.
    pub(super) fn append_undo(&mut self, new: &[NewUndo]) -> bool {
        let mut main = self.steps.iter().take(self.manifest.steps.len());
        if main.any(|step| !step.status.is_end()) || self.steps.len() + new.len() > RUN_STEPS_MAX {
            return false;
        }
        let mut names = BTreeMap::new();
        let mut steps = Vec::with_capacity(new.len());
        for NewUndo { of, declared } in new {
            let name = &declared.name;
            let twice = names.insert(name, *of).is_some() || self.step_number(name).is_some();
            if usize::from(*of) >= self.manifest.steps.len() || twice {
                return false;
            }
            let mut step = UndoStep {
                of: *of,
                items: Vec::new(),
                declared: declared.clone(),
            };
            if step.undoes() {
                let items = self.to_undo(*of);
                items
                    .into_iter()
                    .for_each(|item| push_item(&mut step.items, item));
                if step.items.is_empty() {
                    return false;
                }
            }
            steps.push(step);
        }
        self.undo.wanted = false;
        self.steps.add_waiting(steps.len());
        self.undo.steps.extend(steps);
        true
    }
}

/// Whether an undo task ended before it started, and cannot be retried.
fn never_begins(task: &Task) -> bool {
    let ended = task.status.is_end() && !leaves_nothing_to_undo(task);
    ended && task.token == 0 && !may_be_tried_again(task, true)
}

/// An undo task is skipped only if its measure has ended, or stays for other holders.
fn leaves_nothing_to_undo(undo: &Task) -> bool {
    matches!(undo.status, TaskStatus::Succeeded | TaskStatus::Skipped)
}

/// Whether a task took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TaskEffect {
    Nothing,
    Perhaps,
    Surely,
}

/// The effect of an attempt with this end. An attempt that failed only its `expect` had its full effect.
pub(super) fn effect_of(status: TaskStatus, code: &str) -> TaskEffect {
    match (status, code) {
        (TaskStatus::Succeeded, _) | (TaskStatus::Failed, EXPECTATION) => TaskEffect::Surely,
        (TaskStatus::Failed, "expression") | (TaskStatus::Unknown, _) => TaskEffect::Perhaps,
        _ => TaskEffect::Nothing,
    }
}

/// Whether the task failed because its child run could not be started.
fn ended_without_run(task: &Task) -> bool {
    let code = task.error.as_ref().map_or("", |error| error.code.as_str());
    task.status == TaskStatus::Failed
        && [NO_SUCH_PLAYBOOK, TOO_DEEP, INPUTS, TARGETS, REFUSED, TOO_MANY].contains(&code)
}
