//! Explains why a step is waiting, or ended as it did, by following its needs to the root cause.

use playbook::manifest::NeedState;

use super::Explainer;
use super::format::{ago, escape_for_terminal, plural, span, within};
use super::left_out::{LeftOut, left_out};
use crate::lists::{is_list_name, refusals};
use crate::state::RunStatus;
use crate::state::runs::steps::StepStatus;
use crate::state::runs::tasks::TaskStatus;
use crate::stored_reasons::{ALL_RULED_OUT, OUT_OF_TIME, RULED_OUT, is_unmet_needs};

/// Steps that are named on the way to a cause; longer chains say how many they leave out.
const CHAIN_SHOWN: usize = 6;

/// The most hosts named per reason for being left out.
const HOSTS_SHOWN: usize = 10;

impl Explainer<'_> {
    pub(super) fn name(&self, step: u16) -> &str {
        &self.run.declared(step).name
    }

    fn status(&self, step: u16) -> StepStatus {
        self.run.steps[usize::from(step)].status
    }

    /// `step isolate waits: ...`.
    pub(super) fn step(&self, step: u16) -> String {
        format!("step {}", self.named_step(step))
    }

    /// The hosts to which the step does not come, with the reasons; empty: none.
    pub(super) fn left_out(&self, step: u16) -> String {
        let all = left_out(self.run, step).into_iter();
        let said = all.map(|LeftOut { reason, hosts }| {
            let named: Vec<&str> = hosts.iter().take(HOSTS_SHOWN).map(|host| host.as_str()).collect();
            let more = if hosts.len() > HOSTS_SHOWN { ", ..." } else { "" };
            format!(
                "; {} left out: {reason} ({}{more})",
                hosts.len(),
                named.join(", ")
            )
        });
        said.collect()
    }

    /// The long lists of the run, or of one step, that exceed a limit; empty: none.
    pub(super) fn cut_lists(&self, step: Option<u16>) -> String {
        refusals(self.state, self.run, step).map_or(String::new(), |text| format!("; {text}"))
    }

    /// The outputs of the run that are incomplete; empty: none.
    pub(super) fn cut_outputs(&self) -> String {
        let outputs = self.run.outputs.as_deref().into_iter();
        let names: Vec<_> = outputs.flat_map(crate::lists::truncated_outputs).collect();
        match names.is_empty() {
            true => String::new(),
            false => format!(
                "; its outputs were too large, so these cover only the start of long lists: {}",
                names.join(", ")
            ),
        }
    }

    fn has_long_lists(&self) -> bool {
        let mut evidence = self.state.evidence_of_run(&self.run.id);
        evidence.any(|record| is_list_name(&record.path))
    }

    /// `isolate waits: ...`.
    pub(super) fn named_step(&self, step: u16) -> String {
        let name = self.name(step);
        match self.status(step) {
            StepStatus::Waiting => format!("{name} waits: {}", self.step_waits(step)),
            StepStatus::Running => {
                let begun = self.run.steps[usize::from(step)].counts.in_flight() > 0;
                let word = if begun { "goes on" } else { "waits" };
                format!("{name} {word}: {}", self.step_runs(step))
            }
            _ => format!("{name} {}", self.step_ended(step)),
        }
    }

    /// Why a step has not begun: from need to need, down to one that waits for something else. Needs have no cycles
    /// (the compiler refuses them); should a stored manifest have one, the walk ends with its steps.
    fn step_waits(&self, step: u16) -> String {
        let (mut at, mut chain) = (step, Vec::new());
        while chain.len() <= self.run.steps.len()
            && self.status(at) == StepStatus::Waiting
            && let Some((next, how)) = self.waits_for(at)
        {
            let which = if chain.is_empty() { "it" } else { "which" };
            chain.push(format!("{which} {how}"));
            at = next;
        }
        if chain.len() > CHAIN_SHOWN {
            let left_out = chain.len() - CHAIN_SHOWN;
            chain.truncate(CHAIN_SHOWN);
            chain.push(format!(
                "which waits through {left_out} more steps for {}",
                self.name(at)
            ));
        }
        let root = match self.status(at) {
            StepStatus::Waiting => self.own_reason(at),
            StepStatus::Running => self.step_runs(at),
            _ => format!("{} {}", self.name(at), self.step_ended(at)),
        };
        if chain.is_empty() {
            return root;
        }
        let word = match self.run.steps[usize::from(at)].counts.in_flight() {
            0 => "which waits",
            _ => "which goes on",
        };
        format!("{}, {word}: {root}", chain.join(", "))
    }

    /// The step that this one waits for, and a phrase for the dependency.
    fn waits_for(&self, step: u16) -> Option<(u16, String)> {
        let open = |other: &u16| *other != step && !self.status(*other).is_end();
        if self.run.is_finally(step) {
            let (main, all) = (
                self.run.manifest().steps.len() as u16,
                self.run.manifest().step_count(),
            );
            let mut before = (0..main)
                .chain(all..self.run.steps.len() as u16)
                .chain(main..all)
                .take_while(|&other| other != step);
            let next = before.find(open)?;
            let how = if self.run.undoes(step).is_some() {
                "is an undo step and runs last, after"
            } else {
                "is a `finally` step and runs last, after"
            };
            return Some((next, format!("{how} {}", self.name(next))));
        }
        let mut needs = self.run.declared(step).needs.iter();
        let Some(need) = needs.find(|need| open(&need.step)) else {
            // An indirect predecessor may be running a retry.
            let mut before = self.run.before(step).into_iter().map(|(other, _)| other);
            let next = before.find(open)?;
            return Some((next, format!("comes after {}", self.name(next))));
        };
        let on_a_host = need.by_host && !self.run.declared(step).strategy.barrier;
        let to = match (need.state, on_a_host) {
            (NeedState::Succeeded, false) => "to succeed",
            (NeedState::Succeeded, true) => "to succeed on a host",
            (NeedState::Done, false) => "to end",
            (NeedState::Done, true) => "to end on a host",
            (NeedState::Failed, false) => "to fail",
            (NeedState::Failed, true) => "to fail on a host",
        };
        Some((need.step, format!("needs {} {to}", self.name(need.step))))
    }

    /// Why a step has not begun although no other step blocks it.
    fn own_reason(&self, step: u16) -> String {
        let state = &self.run.steps[usize::from(step)];
        if self.run.paused_at.is_some() {
            return self.paused();
        }
        match state.due_at.filter(|_| !state.due) {
            Some(at) if self.run.declared(step).computed_delay.is_some() => {
                format!("its delay is over {}, at {at}", within(self.now, at))
            }
            Some(at) => format!(
                "its delay of {} is over {}",
                span(self.run.declared(step).delay_ms),
                within(self.now, at)
            ),
            None if self.has_long_lists() => {
                "the leader begins it once the long lists that it reads are loaded".to_owned()
            }
            None => "nothing holds it back, and the leader begins it next".to_owned(),
        }
    }

    /// Explains an open step by the task that most needs attention.
    fn step_runs(&self, step: u16) -> String {
        let state = &self.run.steps[usize::from(step)];
        if self.run.is_question(step) {
            let mut asked = self.state.approvals_waiting(self.run.id);
            return match asked.find(|approval| approval.step == step) {
                Some(approval) => format!("it {}", self.needs_approval(approval)),
                None => "the leader sends its question next".to_owned(),
            };
        }
        if self.run.is_wait(step) {
            return match state.due_at {
                _ if self.run.paused_at.is_some() => self.paused(),
                Some(at) => format!(
                    "no matching event has arrived; if none does, it fails {}",
                    within(self.now, at)
                ),
                None => "the leader begins to wait next".to_owned(),
            };
        }
        let open = (0u32..)
            .zip(&state.tasks)
            .filter(|(_, task)| !task.status.is_end());
        let rank = |item: u32, status: TaskStatus| match status {
            TaskStatus::Gated => 0,
            TaskStatus::Waiting if !self.is_there(step, item) => 1,
            TaskStatus::Started => 2,
            TaskStatus::Assigned => 3,
            TaskStatus::Backoff => 4,
            TaskStatus::Judging => 5,
            _ => 6,
        };
        let Some((item, first)) = open.min_by_key(|(item, task)| (rank(*item, task.status), *item)) else {
            return self.between_groups(step);
        };
        let (status, counts) = (first.status, &state.counts);
        let others = counts.open() - 1;
        let clause = match (status, counts.gated) {
            (TaskStatus::Gated, 2..) => {
                let clause = self.task(step, item);
                let place = self.place(step, item);
                let rest = clause.strip_prefix(&place).unwrap_or(&clause).trim_start();
                let rest = rest.strip_prefix("needs").unwrap_or(rest);
                format!("{place} and {} need{rest}", plural(counts.gated - 1, "other"))
            }
            _ => self.task(step, item),
        };
        let more = match (status, others) {
            (TaskStatus::Gated, _) => counts.open() - counts.gated,
            (_, others) => others,
        };
        let total = state.shared.as_ref().map_or(0, |shared| shared.total);
        let rest = match more {
            0 => String::new(),
            more => format!(
                " ({} more of its {} not ended)",
                more,
                plural(total, "task") + if more == 1 { " has" } else { " have" }
            ),
        };
        let stopped = match (state.stopped, state.reason.as_str()) {
            (false, _) => String::new(),
            (true, "" | OUT_OF_TIME) => "it starts no more tasks; ".to_owned(),
            (true, reason) => format!(
                "it starts no more tasks because {}; ",
                escape_for_terminal(reason)
            ),
        };
        format!("{stopped}{clause}{rest}")
    }

    fn is_there(&self, step: u16, item: u32) -> bool {
        let agent = self
            .run
            .acting_agent(step, item)
            .and_then(|id| self.state.agent(id));
        agent.is_none_or(crate::state::Agent::is_online)
    }

    /// Explains an open step whose existing tasks have all ended.
    fn between_groups(&self, step: u16) -> String {
        let state = &self.run.steps[usize::from(step)];
        let total = self.run.groups_of(step).total;
        let done = state.counts.total();
        if self.run.paused_at.is_some() {
            return self.paused();
        }
        let mut followed = self.run.followed(step).map(|need| need.step);
        if let Some(other) = followed.find(|&other| !self.status(other).is_end()) {
            if state.stopped {
                let (why, other) = (escape_for_terminal(&state.reason), self.name(other));
                return format!("it has failed ({why}), and ends when the earlier step {other} has ended");
            }
            return format!(
                "{done} of {} have ended, and the other hosts follow when they finish {}: {}",
                plural(total, "task"),
                self.name(other),
                self.step_runs(other)
            );
        }
        match state.due_at.filter(|_| !state.due) {
            Some(at) => format!(
                "{done} of {} have ended, and the next wave begins {} (soak)",
                plural(total, "task"),
                within(self.now, at)
            ),
            None if done < total => format!(
                "{done} of {} have ended, and the leader begins the next wave",
                plural(total, "task")
            ),
            None => "all of its tasks have ended, and the leader closes it next".to_owned(),
        }
    }

    /// How a step ended, and what made it end so: the rest of a clause.
    fn step_ended(&self, step: u16) -> String {
        let (mut at, mut said) = (step, Vec::new());
        // Follow each skip to the step that caused it. The number of steps bounds the chain.
        loop {
            let (clause, next) = self.one_ended(at);
            said.push(clause);
            match next {
                Some(next) if said.len() <= self.run.steps.len() => at = next,
                _ => break,
            }
        }
        if said.len() > CHAIN_SHOWN {
            let last = said.pop().unwrap_or_default();
            let left_out = said.len() + 1 - CHAIN_SHOWN;
            said.truncate(CHAIN_SHOWN - 1);
            said.push(format!(
                "and so on through {left_out} steps to {}, which {last}",
                self.name(at)
            ));
        }
        said.join(", which ")
    }

    fn one_ended(&self, step: u16) -> (String, Option<u16>) {
        let state = &self.run.steps[usize::from(step)];
        let when = state
            .ended_at
            .map_or(String::new(), |at| format!(" {}", ago(self.now, at)));
        let counts = &state.counts;
        match state.status {
            StepStatus::Succeeded => {
                let not = counts.total() - counts.succeeded - counts.skipped;
                let but = match (not, &self.run.declared(step).strategy.fail_when) {
                    (0, _) | (_, None) => String::new(),
                    (n, Some(rule)) => format!(
                        ", though {n} of {} did not, because its rule `{}` did not hold",
                        plural(counts.total(), "task"),
                        escape_for_terminal(&rule.to_string())
                    ),
                };
                (format!("succeeded{when}{but}"), None)
            }
            StepStatus::Skipped => self.skipped(step),
            StepStatus::Cancelled => (format!("was cancelled{when}: {}", self.cancelled()), None),
            StepStatus::Failed if state.reason == OUT_OF_TIME => {
                (format!("failed{when}: {}", self.out_of_time()), None)
            }
            StepStatus::Unknown if self.run.was_interrupted() => {
                (format!("has an unknown outcome: {}", self.run.reason), None)
            }
            StepStatus::Unknown if counts.unknown == 0 => {
                let so_far = format!(
                    "ended{when} with an unknown outcome; it is now known that {} of {} succeeded",
                    counts.succeeded,
                    plural(counts.total(), "task")
                );
                let next = match self.is_tried_again(step) {
                    true => format!(", and `cordon run retry {}` continues from there", self.run.id),
                    false => String::new(),
                };
                (so_far + &next, None)
            }
            StepStatus::Unknown => (
                format!("ended{when} with an unknown outcome: {}", self.failure(step)),
                None,
            ),
            StepStatus::Failed => (format!("failed{when}: {}", self.failure(step)), None),
            StepStatus::Waiting | StepStatus::Running => ("has not ended".to_owned(), None),
        }
    }

    /// A retry of the run acts on how this step ended.
    fn is_tried_again(&self, step: u16) -> bool {
        let stopped = matches!(self.run.status, RunStatus::Cancelling | RunStatus::Cancelled);
        match self.run.undoes_something() {
            _ if self.run.trimmed => false,
            true => self.run.undoes(step).is_some(),
            false => !stopped && !self.run.is_finally(step),
        }
    }

    /// Explains a failure by the step's first failed task and first unknown task, or else by the leader's reason.
    fn failure(&self, step: u16) -> String {
        let state = &self.run.steps[usize::from(step)];
        let all = |is: fn(TaskStatus) -> bool| -> Vec<u32> {
            let tasks = (0u32..).zip(&state.tasks);
            tasks
                .filter(|(_, task)| is(task.status))
                .map(|(item, _)| item)
                .collect()
        };
        let unknown = all(|status| status == TaskStatus::Unknown);
        let failed = match state.status {
            StepStatus::Unknown => Vec::new(),
            _ => all(|status| {
                matches!(
                    status,
                    TaskStatus::Failed | TaskStatus::Expired | TaskStatus::Cancelled
                )
            }),
        };
        // Prefer the task that failed to those cancelled because of it.
        let began = |item: &&u32| state.tasks[**item as usize].status != TaskStatus::Cancelled;
        let first_failed = failed
            .iter()
            .find(began)
            .or(failed.first().filter(|_| unknown.is_empty()));
        let total = state.counts.total();
        let said = |items: &[u32], first: Option<&u32>, how: &str| -> Option<String> {
            let cause = self.task(step, *first?);
            Some(match (items.len(), total) {
                (1, 1) => cause,
                (some, _) => format!("{some} of {} {how}, the first: {cause}", plural(total, "task")),
            })
        };
        let said: Vec<String> = [
            said(&failed, first_failed, "did not succeed"),
            said(&unknown, unknown.first(), "ended unknown"),
        ]
        .into_iter()
        .flatten()
        .collect();
        match (&self.run.declared(step).strategy.fail_when, state.status) {
            _ if said.is_empty() => escape_for_terminal(&state.reason),
            (Some(rule), StepStatus::Failed) => {
                format!(
                    "its rule `{}` held: {}",
                    escape_for_terminal(&rule.to_string()),
                    said.join("; ")
                )
            }
            _ => said.join("; "),
        }
    }

    /// Why a step was skipped, and the step that it comes from, if one does.
    fn skipped(&self, step: u16) -> (String, Option<u16>) {
        let declared = self.run.declared(step);
        let reason = self.run.steps[usize::from(step)].reason.as_str();
        if matches!(reason, RULED_OUT | ALL_RULED_OUT) {
            let of = if reason == ALL_RULED_OUT {
                " for every task"
            } else {
                ""
            };
            let when = declared.when.as_ref().map_or(String::new(), |when| {
                format!(" `{}`", escape_for_terminal(&when.to_string()))
            });
            return (format!("was skipped: its condition{when} was false{of}"), None);
        }
        let unmet = declared.needs.iter().find(|need| {
            let status = self.status(need.step);
            status.is_end()
                && match need.state {
                    NeedState::Done => false,
                    NeedState::Succeeded => status != StepStatus::Succeeded,
                    NeedState::Failed => status != StepStatus::Failed,
                }
        });
        if let Some(need) = unmet.filter(|_| is_unmet_needs(reason)) {
            let to = match need.state {
                NeedState::Failed => " to fail",
                _ => "",
            };
            let what = format!("was skipped: it needs {}{to}", self.name(need.step));
            return (what, Some(need.step));
        }
        match self.failed_first() {
            Some(failed) if self.run.failed => (
                format!("was skipped: the run failed at step {}", self.name(failed)),
                Some(failed),
            ),
            _ => (format!("was skipped: {}", escape_for_terminal(reason)), None),
        }
    }

    /// The step that failed the run: of those that must not fail, the first that did.
    pub(super) fn failed_first(&self) -> Option<u16> {
        (0..self.run.manifest().steps.len() as u16)
            .filter(|&step| {
                let bad = matches!(self.status(step), StepStatus::Failed | StepStatus::Unknown);
                bad && self.run.must_not_fail(step)
            })
            .min_by_key(|&step| (self.run.steps[usize::from(step)].ended_at, step))
    }
}
