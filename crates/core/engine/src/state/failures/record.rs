//! Notices that unattended work fails, waits too long, or works again.

use std::collections::BTreeMap;

use playbook::manifest::{Kind, TriggerOn};
use values::first_bytes;

use super::{Failure, FailureKind};
use crate::command::Actor;
use crate::command::failures::News;
use crate::id::{RunId, TriggerId};
use crate::level::QUEUES_LEVEL;
use crate::limits::{FAILED_RUNS_MAX, FAILURES_MAX, MESSAGE_BYTES_MAX, WAIT_ALARM_MS};
use crate::state::timers::Timer;
use crate::state::{Run, RunStatus, State, StepStatus, TaskStatus};

/// How often the queues are searched for work that waits too long.
const CHECK_EVERY_MS: u64 = 10 * 60_000;

impl State {
    /// Counts the end of a run as a failure or as a recovery, if nobody watches the run.
    pub(in crate::state) fn note_run_end(&mut self, id: RunId) {
        self.note_corrected_run(id);
        let Some(run) = self.runs.get(&id) else { return };
        if self.feature_level() < QUEUES_LEVEL || !self.is_unwatched(run) {
            return;
        }
        let playbook = run.manifest().playbook.clone();
        let is_recurring = match &run.trigger {
            Some(origin) => self.is_schedule(&origin.by),
            None => run.parent.is_none(),
        };
        // The end of a later rollback says nothing new about the run's work.
        let is_rollback = run.was_tried_again() && !run.rollback_status().is_empty();
        let kind = match run.status {
            _ if is_rollback => return,
            RunStatus::Succeeded => return self.note_success(&playbook, id, is_recurring),
            RunStatus::Failed => failure_kind(run),
            RunStatus::Cancelled if !run.was_cancelled() => FailureKind::TimedOut,
            _ => return,
        };
        let reason = run.reason.clone();
        if !self.all_failures().any(|failure| failure.runs.contains(&id)) {
            let failure = self.add_failure(&playbook, kind, &reason, is_recurring);
            if failure.runs.len() < FAILED_RUNS_MAX {
                failure.runs.push(id);
            }
        }
    }

    /// A run that succeeds makes up for the failed one that it continues, as a retry of that one would.
    fn note_corrected_run(&mut self, id: RunId) {
        let is_correction = |run: &&Run| run.status == RunStatus::Succeeded && run.continuation.is_some();
        let run = self.runs.get(&id).filter(is_correction);
        let first = run.and_then(|run| self.with_continued(run).last());
        if let Some(first) = first.filter(|first| self.is_unwatched(first)) {
            let (playbook, first) = (first.manifest().playbook.clone(), first.id);
            self.note_success(&playbook, first, false);
        }
    }

    /// Counts a run that a trigger should have started, and has not.
    pub(in crate::state) fn note_no_run(&mut self, trigger: &TriggerId, kind: FailureKind, reason: &str) {
        if self.feature_level() >= QUEUES_LEVEL {
            let is_recurring = self.is_schedule(trigger);
            self.add_failure(&trigger.playbook, kind, reason, is_recurring);
        }
    }

    /// Keeps the timer of [`State::check_waits`] running while anything waits. Each apply ends with this.
    pub(in crate::state) fn watch_waits(&mut self) {
        match (self.failures.check_at, self.has_waiting_work()) {
            (None, true) if self.feature_level() >= QUEUES_LEVEL => self.plan_check(),
            (Some(_), false) => self.check_waits(),
            _ => {}
        }
    }

    fn has_waiting_work(&self) -> bool {
        self.triggers.firings().next().is_some() || self.quotas.next_due().is_some()
    }

    fn plan_check(&mut self) {
        let next = self.has_waiting_work().then(|| self.now.plus_ms(CHECK_EVERY_MS));
        let before = std::mem::replace(&mut self.failures.check_at, next);
        self.timers.change(Timer::Waits, before, next);
    }

    /// Brings the failures of the kind `Waiting` up to date.
    pub(in crate::state) fn check_waits(&mut self) {
        self.plan_check();
        let (now, overdue) = (self.now, self.overdue_work());
        self.change_failures(|failure| {
            if failure.kind == FailureKind::Waiting && !overdue.contains_key(&failure.playbook) {
                failure.count = 0;
                failure.recovered_at.get_or_insert(now);
            }
        });
        for (playbook, (count, reason)) in overdue {
            self.add_failure(&playbook, FailureKind::Waiting, &reason, false)
                .count = count;
        }
    }

    /// For each playbook, the number of its unattended runs that wait too long, and why one of them does.
    fn overdue_work(&self) -> BTreeMap<String, (u32, String)> {
        let is_overdue = |since: crate::Timestamp| since.plus_ms(WAIT_ALARM_MS) <= self.now;
        let mut overdue = BTreeMap::<String, (u32, String)>::new();
        let mut add = |playbook: &str, reason: String| {
            overdue.entry(playbook.to_owned()).or_insert((0, reason)).0 += 1;
        };
        for firing in self.triggers.firings().take_while(|firing| is_overdue(firing.at)) {
            add(
                &firing.trigger.playbook,
                "the start is held back by a limit or an emergency stop".to_owned(),
            );
        }
        let calls = self.queued_calls().filter(|call| is_overdue(call.since));
        for (id, connection) in BTreeMap::from_iter(calls.map(|call| (call.run, call.connection))) {
            if let Some(run) = self.run(&id).filter(|run| self.is_unattended(run) || is_own(run)) {
                add(
                    &run.manifest().playbook,
                    format!("the connection {connection} has reached a limit"),
                );
            }
        }
        overdue
    }

    /// Whether neither a person nor another run learns how this run ends.
    fn is_unwatched(&self, run: &Run) -> bool {
        let Some(parent) = &run.parent else {
            return run.batch.is_none() && (run.trigger.is_some() || is_own(run));
        };
        let task = parent.attempt.task;
        let is_detached =
            |above: &Run| matches!(above.declared(task.step).kind, Kind::Playbook { wait: false, .. });
        self.is_unattended(run) && self.run(&task.run).is_some_and(is_detached)
    }

    fn is_schedule(&self, trigger: &TriggerId) -> bool {
        let trigger = self.triggers.get(trigger);
        trigger.is_some_and(|trigger| matches!(trigger.declared.on, TriggerOn::Schedule { .. }))
    }

    /// A success shows that the playbook works again. It makes up only for the same run, or for runs that recur: one
    /// leaver's account stays open although the next one's was closed.
    fn note_success(&mut self, playbook: &str, run: RunId, is_recurring: bool) {
        let now = self.now;
        self.change_failures(|failure| {
            if failure.playbook != playbook || failure.kind == FailureKind::Waiting {
                return;
            }
            failure.recovered_at.get_or_insert(now);
            if is_recurring && failure.is_recurring {
                failure.count = 0;
                failure.runs.clear();
            } else if let Some(at) = failure.runs.iter().position(|failed| *failed == run) {
                failure.runs.remove(at);
                failure.count -= 1;
            }
        });
    }

    /// Changes each failure, and removes those that are then over.
    fn change_failures(&mut self, change: impl Fn(&mut Failure)) {
        for id in Vec::from_iter(self.failures.by_id.keys().copied()) {
            let failure = &mut self.failures.by_id[&id];
            change(failure);
            if failure.is_over() {
                self.failures.by_id.remove(&id);
            }
        }
    }

    fn add_failure(
        &mut self,
        playbook: &str,
        kind: FailureKind,
        reason: &str,
        is_recurring: bool,
    ) -> &mut Failure {
        let (now, all) = (self.now, &mut self.failures);
        let is_equal = |failure: &&Failure| failure.playbook == playbook && failure.kind == kind;
        let known = all.by_id.values().find(is_equal).map(|failure| failure.id);
        if known.is_none() {
            all.last_id += 1;
            let stalest = all.by_id.values().min_by_key(|failure| failure.last_at);
            if let Some(id) = stalest
                .map(|failure| failure.id)
                .filter(|_| all.by_id.len() >= FAILURES_MAX)
            {
                all.by_id.remove(&id);
            }
        }
        let id = known.unwrap_or(all.last_id);
        let failure = all.by_id.entry(id).or_insert_with(|| Failure {
            id,
            playbook: playbook.to_owned(),
            kind,
            count: 0,
            first_at: now,
            last_at: now,
            reason: String::new(),
            runs: Vec::new(),
            recovered_at: None,
            is_recurring,
            news_since: now,
            announced: None,
        });
        if failure.count == 0 {
            (failure.first_at, failure.is_recurring) = (now, is_recurring);
        }
        if failure
            .announced
            .is_some_and(|(last, _)| last.news == News::Recovered)
        {
            (failure.announced, failure.news_since) = (None, now);
        }
        failure.count = failure.count.saturating_add(1);
        failure.is_recurring &= is_recurring;
        (failure.last_at, failure.recovered_at) = (now, None);
        first_bytes(reason, MESSAGE_BYTES_MAX).clone_into(&mut failure.reason);
        failure
    }
}

/// Whether the leader has started the run by itself, as it does for a trace or a watch.
fn is_own(run: &Run) -> bool {
    run.requester == Actor::Leader.to_string()
}

fn failure_kind(run: &Run) -> FailureKind {
    let has_failed = |status| matches!(status, StepStatus::Failed | StepStatus::Unknown);
    let mut steps = (0u16..).zip(&run.steps);
    let failed = steps.find(|(number, step)| has_failed(step.status) && run.must_not_fail(*number));
    let tasks = failed.iter().flat_map(|(_, step)| &step.tasks);
    let error = tasks
        .filter(|task| {
            matches!(
                task.status,
                TaskStatus::Failed | TaskStatus::Expired | TaskStatus::Unknown
            )
        })
        .find_map(|task| task.error.as_ref());
    FailureKind::Failed {
        step: failed.map(|(number, _)| run.declared(number).name.clone()),
        code: error.map(|error| error.code.clone()),
    }
}
