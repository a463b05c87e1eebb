//! Plans one run: makes every decision that is possible without waiting for the log.
//!
//! A [`RunPlanner`] overlays its own decisions on the applied state. One command can therefore close a step, open its
//! dependants and assign their tasks.

mod end;
mod outcome;
mod tentative;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use expr::eval::{HostAliases, steps_taken};
use playbook::manifest::{FanOut, Kind, NeedState};

use super::lists::{ListState, Lists, Lookup, Reader};
use crate::command::{Decision, TaskError, Verdict};
use crate::host_set::HostSet;
use crate::limits::PASS_EVAL_STEPS_MAX;
use crate::state::runs::tasks::{TaskCounts, TaskStatus};
use crate::state::{Run, State, StepStatus};
use crate::stored_reasons::{WAIT_EXPIRED, unmet_needs};

/// A run with the decisions made in this planning pass.
pub(super) struct RunPlanner<'a> {
    pub state: &'a State,
    pub run: &'a Run,
    pub lists: Lists<'a>,
    /// The names of the devices in the events that started the run, looked up once in a pass.
    pub aliases: OnceCell<Arc<HostAliases>>,
    pub decisions: Vec<Decision>,
    /// The steps' statuses, as decided.
    statuses: Vec<StepStatus>,
    /// The outputs of `decide` and `score` steps evaluated in this pass.
    pub outputs: BTreeMap<u16, Arc<str>>,
    /// The verdicts of this pass, by step and item.
    pub verdicts: BTreeMap<(u16, u32), Verdict>,
    /// Steps that wait for the log or for a long list. This pass decides no more about them.
    held: BTreeSet<u16>,
    /// This thread's evaluation step count at the start of the pass ([`steps_taken`]).
    begun_at: u64,
    failed: bool,
    /// The undo steps are not in the log yet, so the run cannot end.
    undoing: bool,
    /// Per step, whether predecessors are unfinished. Computed only after an operator's retry.
    open_before: Vec<OpenBefore>,
}

/// Whether a step has unfinished predecessors, direct or indirect.
#[derive(Clone, Copy, Default, PartialEq)]
struct OpenBefore {
    /// Some predecessor is unfinished.
    any: bool,
    /// Some predecessor that the step does not follow host by host is unfinished.
    whole: bool,
}

/// The index of the rule that matched in a finished `decide`, if any. The steps that it reads ended before it, so
/// evaluating it again gives the same result.
pub(super) fn decided_by(state: &State, run: &Run, step: u16) -> Option<usize> {
    let Kind::Decide { rules } = &run.manifest().step(step)?.kind else {
        return None;
    };
    if run.steps.get(usize::from(step))?.status != StepStatus::Succeeded || run.is_past(step) {
        return None;
    }
    RunPlanner::new(state, run, &|_, _| ListState::Loading)
        .decided(rules)
        .ok()
        .map(|(number, _)| number)
}

/// The run's next decisions.
pub(super) fn plan_run(state: &State, run: &Run, lists: Lookup<'_>) -> Vec<Decision> {
    let mut plan = RunPlanner::new(state, run, lists);
    if run.paused_at.is_some() {
        // While paused, outcomes are judged so that they are visible, but the run does not advance.
        for step in 0..run.steps.len() as u16 {
            if plan.is_budget_spent() {
                break;
            }
            plan.judge(step);
        }
        return plan.decisions;
    }
    // This terminates, because every repeated pass has ended at least one more step.
    while plan.pass() {}
    plan.end();
    // A new round makes the other decisions of this pass stale, so it comes last.
    plan.decisions
        .sort_by_key(|decision| matches!(decision, Decision::Repeat { .. }));
    plan.decisions
}

impl<'a> RunPlanner<'a> {
    pub(super) fn new(state: &'a State, run: &'a Run, lists: Lookup<'a>) -> RunPlanner<'a> {
        let mut plan = RunPlanner {
            state,
            run,
            lists: Lists::new(lists),
            aliases: OnceCell::new(),
            decisions: Vec::new(),
            statuses: run.steps.iter().map(|step| step.status).collect(),
            outputs: BTreeMap::new(),
            verdicts: BTreeMap::new(),
            held: BTreeSet::new(),
            begun_at: steps_taken(),
            failed: run.failed,
            undoing: false,
            open_before: Vec::new(),
        };
        plan.find_open_before();
        plan
    }

    /// Computes `open_before`. Only an operator's retry can reopen a step's predecessors.
    fn find_open_before(&mut self) {
        if self.run.reopened_at == 0 {
            return;
        }
        let steps = &self.run.manifest().steps;
        let mut open = vec![OpenBefore::default(); steps.len()];
        // Iterate to a fixed point. Most steps are declared after their needs, so few rounds are needed.
        loop {
            let before = open.clone();
            for (step, declared) in steps.iter().enumerate() {
                for need in &declared.needs {
                    let other = open[usize::from(need.step)];
                    let any = other.any || !self.status(need.step).is_end();
                    open[step].any |= any;
                    open[step].whole |= if need.by_host { other.whole } else { any };
                }
            }
            if open == before {
                break;
            }
        }
        self.open_before = open;
    }

    /// Whether a retry has reopened a predecessor that the step does not follow host by host.
    fn has_reopened_predecessor(&self, step: u16) -> bool {
        let open = self.open_before.get(usize::from(step));
        open.is_some_and(|open| open.whole)
    }

    pub(super) fn status(&self, step: u16) -> StepStatus {
        self.statuses[usize::from(step)]
    }

    /// Why a step ended, including this pass's decisions.
    pub(super) fn reason(&self, step: u16) -> &str {
        let decided = self.decisions.iter().find_map(|decision| match decision {
            Decision::Close {
                step: closed, reason, ..
            } if *closed == step => Some(reason),
            _ => None,
        });
        decided.unwrap_or(&self.run.steps[usize::from(step)].reason)
    }

    /// Looks at every step once; true: one ended, so that others may be ready.
    fn pass(&mut self) -> bool {
        self.find_open_before();
        let steps = self.run.manifest().steps.len() as u16;
        let mut ended = false;
        for step in 0..steps {
            ended |= self.advance(step);
        }
        if !ended && (0..steps).all(|step| self.status(step).is_end()) {
            if self.may_undo() {
                // Undo is planned from the applied state, so wait until the steps closed in this pass are in the log.
                let known = self
                    .run
                    .steps
                    .iter()
                    .take(usize::from(steps))
                    .all(|step| step.status.is_end());
                self.undoing = !known || self.plan_undo();
                if self.undoing {
                    return false;
                }
            }
            return self.look_at_last_steps();
        }
        ended
    }

    /// Looks at the undo steps and then at `finally`, in order; true: one ended.
    fn look_at_last_steps(&mut self) -> bool {
        let manifest = self.run.manifest();
        let (finally, undo) = (manifest.steps.len() as u16, manifest.step_count());
        let mut open = Vec::new();
        for step in (undo..self.statuses.len() as u16).chain(finally..undo) {
            if self.status(step).is_end() {
                continue;
            }
            if !open.iter().all(|&earlier| self.run.may_overtake(step, earlier)) {
                break;
            }
            if self.advance(step) {
                return true;
            }
            open.push(step);
        }
        false
    }

    /// Decides what can be decided about a step; true: it ended.
    fn advance(&mut self, step: u16) -> bool {
        if self.held.contains(&step) || self.is_budget_spent() {
            return false;
        }
        let decide = match self.status(step) {
            StepStatus::Waiting => Self::look_at_waiting,
            StepStatus::Running => Self::look_at_running,
            _ => return false,
        };
        let ended = self.tentatively(step, Reader::Step(step), |plan| decide(plan, step));
        if ended.is_none() {
            self.hold(step);
        }
        ended.unwrap_or(false)
    }

    /// Whether this pass has spent its budget and decided something. The next pass decides the rest.
    fn is_budget_spent(&self) -> bool {
        !self.decisions.is_empty() && steps_taken() - self.begun_at >= PASS_EVAL_STEPS_MAX
    }

    fn look_at_waiting(&mut self, step: u16) -> bool {
        let declared = self.run.declared(step);
        if !self.run.is_finally(step) {
            if self.failed {
                return self.close(step, StepStatus::Skipped, "the run has failed");
            }
            match self.needs(step) {
                Needs::Open => return false,
                Needs::Never(why) => return self.close(step, StepStatus::Skipped, &why),
                Needs::Hold if self.is_about_to_fail(step) => return false,
                Needs::Hold => {}
            }
        }
        let state = &self.run.steps[usize::from(step)];
        if declared.has_delay() && !state.due {
            if state.due_at.is_none() {
                // A step that will be skipped needs no delay.
                if self.is_ruled_out(step) {
                    return true;
                }
                if self.has_nothing_to_do(step) {
                    return self.begin(step);
                }
                let end = match self.end_of_delay(step) {
                    Ok(end) => end,
                    Err(why) => return self.close(step, StepStatus::Failed, &format!("delay: {why}")),
                };
                self.decisions.push(Decision::Delay {
                    run: self.run.id,
                    step,
                    end,
                });
            }
            self.hold(step);
            return false;
        }
        self.begin(step)
    }

    pub(super) fn needs(&self, step: u16) -> Needs {
        let mut all = Needs::Hold;
        let declared = self.run.declared(step);
        // With an empty target set, the step depends on its needs as a whole.
        let by_host = declared.follows() && !self.has_empty_target_set(step);
        if by_host && self.run.steps[usize::from(step)].free.is_empty() {
            all = match self.run.has_followed(step) {
                true => return Needs::Never(self.no_host_reason(step)),
                false => Needs::Open,
            };
        } else if by_host && declared.strategy.barrier && !self.run.has_all_hosts(step) {
            all = Needs::Open;
        }
        // After a retry, the results that narrow the step's set may still change.
        if self.has_reopened_predecessor(step)
            || (declared.narrowing.is_some() && !self.run.predecessors_ended(step))
        {
            all = Needs::Open;
        }
        for need in declared.needs.iter().filter(|need| !(by_host && need.by_host)) {
            let name = &self.run.declared(need.step).name;
            let status = self.status(need.step);
            if !status.is_end() {
                // Keep checking, because another need may already be unsatisfiable.
                all = Needs::Open;
                continue;
            }
            let holds = match need.state {
                NeedState::Done => true,
                NeedState::Succeeded => status == StepStatus::Succeeded,
                NeedState::Failed => status == StepStatus::Failed,
            };
            if !holds {
                return Needs::Never(unmet_needs(&format!("{name}, which {}", how_it_ended(status))));
            }
        }
        all
    }

    /// The target set that the step goes over has no hosts.
    fn has_empty_target_set(&self, step: u16) -> bool {
        match &self.run.declared(step).over {
            FanOut::Targets(set) => self.run.targets.get(set).is_none_or(HostSet::is_empty),
            _ => false,
        }
    }

    /// Why a step that follows others host by host got no host.
    fn no_host_reason(&self, step: u16) -> String {
        let needs = self.run.followed(step).map(|need| {
            let name = &self.run.declared(need.step).name;
            let other = &self.run.steps[usize::from(need.step)];
            match (need.state, other.tasks.is_empty()) {
                (_, true) => format!("{name}, which {}", how_it_ended(other.status)),
                (NeedState::Succeeded, false) => format!("{name}, which has succeeded on no host"),
                (NeedState::Failed, false) => format!("{name}, which has failed on no host"),
                (NeedState::Done, false) => format!("{name}, which has ended"),
            }
        });
        unmet_needs(&needs.collect::<Vec<_>>().join(", and "))
    }

    fn look_at_running(&mut self, step: u16) -> bool {
        if self.run.is_question(step) {
            // An answer or the expiry ends a question.
            return false;
        }
        if self.run.is_wait(step) {
            // An event or the timeout ends a wait.
            let due = self.run.steps[usize::from(step)].due;
            return due && self.close(step, StepStatus::Failed, WAIT_EXPIRED);
        }
        let state = &self.run.steps[usize::from(step)];
        self.judge(step);
        let counts = self.counts(step);
        let opened = state.tasks.len() as u32;
        let declared = self.run.declared(step);
        let (follows, barrier) = (declared.follows(), declared.strategy.barrier);
        let complete = self.is_complete(step);
        // A host-by-host step takes each host as it arrives. With a barrier it waits for all, then uses groups like any
        // other step.
        let at_once = !follows && !self.has_reopened_predecessor(step);
        let in_groups = at_once || (barrier && !state.free.is_empty() && self.run.has_all_hosts(step));
        let waits = match in_groups {
            true => self.run.groups_of(step).is_between(),
            false => state.free.is_empty() || barrier || self.is_about_to_fail(step),
        } || (state.must_choose_again() && !self.run.predecessors_ended(step));
        let open_more = |plan: &mut Self| {
            plan.open_more(step, opened);
            false
        };
        // While further tasks wait for a list, the existing ones go on.
        if !complete && !waits && self.tentatively(step, Reader::Tasks(step), open_more).is_some() {
            return false;
        }
        if complete && counts.open() == 0 {
            let (status, reason) = self.outcome(step, &counts);
            return self.close(step, status, &reason);
        }
        if state.stopped {
            return false;
        }
        if let Some(reason) = self.stop_reason(step, &counts) {
            self.decisions.push(Decision::Stop {
                run: self.run.id,
                step,
                reason,
            });
            self.hold(step);
            return false;
        }
        if counts.open() == 0 {
            if in_groups && waits {
                self.next_group(step, opened);
            }
            return false;
        }
        let max = self.run.parallel_max(step);
        if counts.in_flight() < max && self.run.ready(step).next().is_some() {
            self.decisions.push(Decision::Assign {
                run: self.run.id,
                step,
            });
            self.hold(step);
        }
        false
    }

    /// No further task of the step will be made.
    fn is_complete(&self, step: u16) -> bool {
        let declared = self.run.declared(step);
        let left_alone = self.failed && declared.follows() && !declared.strategy.barrier;
        left_alone || self.run.steps[usize::from(step)].is_complete() || self.run.has_followed(step)
    }

    /// Whether a step that this one follows, directly or not, is certain to fail the run. No further host starts then,
    /// although the run fails only when that step's last task ends.
    fn is_about_to_fail(&mut self, step: u16) -> bool {
        let (mut seen, mut next) = (BTreeSet::new(), vec![step]);
        while let Some(step) = next.pop() {
            let followed: Vec<u16> = self.run.followed(step).map(|need| need.step).collect();
            for other in followed.into_iter().filter(|&other| seen.insert(other)) {
                if self.run.must_not_fail(other) && self.is_certain_to_fail(other) {
                    return true;
                }
                next.push(other);
            }
        }
        false
    }

    /// Whether a running step will fail however its open tasks end.
    fn is_certain_to_fail(&mut self, step: u16) -> bool {
        if self.status(step) != StepStatus::Running {
            return false;
        }
        self.judge(step);
        let counts = self.counts(step);
        let stops =
            |decision: &Decision| matches!(decision, Decision::Stop { step: other, .. } if *other == step);
        self.is_in_doubt(&counts, step, |counts| self.must_fail(step, counts))
            || self.run.steps[usize::from(step)].stopped
            || self.decisions.iter().any(stops)
            || self.stop_reason(step, &counts).is_some()
            || !matches!(self.must_fail(step, &counts), Ok(false))
    }

    /// Opens the step's next group of tasks, after the soak time if it has one.
    fn next_group(&mut self, step: u16, opened: u32) {
        let state = &self.run.steps[usize::from(step)];
        if self.run.declared(step).strategy.soak_ms == 0 || state.due {
            self.open_more(step, opened);
            return;
        }
        if state.due_at.is_none() {
            self.decisions.push(Decision::Soak {
                run: self.run.id,
                step,
            });
        }
        self.hold(step);
    }

    /// The step's task counts, including this pass's verdicts.
    fn counts(&self, step: u16) -> TaskCounts {
        let mut counts = self.run.steps[usize::from(step)].counts;
        for (&(_, item), verdict) in self.verdicts.range((step, 0)..=(step, u32::MAX)) {
            counts.running -= 1;
            *counts.of_mut(self.status_after(step, item, verdict)) += 1;
        }
        counts
    }

    fn status_after(&self, step: u16, item: u32, verdict: &Verdict) -> TaskStatus {
        match verdict {
            Verdict::Probe(_) => TaskStatus::Waiting,
            Verdict::Unknown { .. } => TaskStatus::Unknown,
            Verdict::Succeeded => TaskStatus::Succeeded,
            Verdict::Failed { again: true, .. } if self.run.has_retries(step, item, &self.state.agents) => {
                TaskStatus::Backoff
            }
            Verdict::Failed { .. } => TaskStatus::Failed,
        }
    }

    /// A task's status and error, including this pass's verdicts.
    pub(super) fn task_result(&self, step: u16, item: u32) -> (TaskStatus, Option<&TaskError>) {
        let task = self.run.task(step, item);
        let reported = task.error.as_deref();
        match self.verdicts.get(&(step, item)) {
            None => (task.status, reported),
            Some(verdict) => {
                let error = match verdict {
                    Verdict::Failed { error, .. } => error.as_ref().or(reported),
                    Verdict::Unknown { error } => Some(error),
                    Verdict::Probe(_) => reported,
                    Verdict::Succeeded => None,
                };
                (self.status_after(step, item, verdict), error)
            }
        }
    }

    /// Closes the step. Unless the run is failing, it holds the step instead while any of its needs is unfinished:
    /// dependants read the lists of all earlier steps, and must see complete ones. Always returns true, for `advance` to
    /// return.
    pub(super) fn close(&mut self, step: u16, status: StepStatus, reason: &str) -> bool {
        let fails =
            matches!(status, StepStatus::Failed | StepStatus::Unknown) && self.run.must_not_fail(step);
        let mut needs = self.run.declared(step).needs.iter();
        if !fails && !self.failed && needs.any(|need| !self.status(need.step).is_end()) {
            self.hold(step);
            return true;
        }
        let output = self.outputs.get(&step).cloned();
        self.decisions.push(Decision::Close {
            run: self.run.id,
            step,
            status,
            reason: reason.to_owned(),
            output,
        });
        self.statuses[usize::from(step)] = status;
        self.failed |= fails;
        true
    }

    pub(super) fn hold(&mut self, step: u16) {
        self.held.insert(step);
    }

    pub(super) fn set_running(&mut self, step: u16) {
        self.statuses[usize::from(step)] = StepStatus::Running;
        self.hold(step);
    }
}

/// As in "which has failed".
fn how_it_ended(status: StepStatus) -> String {
    let word = match status {
        StepStatus::Unknown => "is",
        StepStatus::Skipped | StepStatus::Cancelled => "was",
        _ => "has",
    };
    format!("{word} {}", status.as_str())
}

/// Whether a step's needs are pending, met or unsatisfiable.
pub(super) enum Needs {
    Open,
    Hold,
    Never(String),
}
