//! Finds the tasks that other runs have already, for a step with `dedupe`.
//!
//! `apply` decides this, because the leader plans many runs before it sees the tasks of any of them.

use std::collections::BTreeMap;

use imbl::OrdSet;

use super::task_lifecycle::error;
use super::tasks::{Task, TaskStatus};
use super::{Run, Runs};
use crate::codes::DUPLICATE;
use crate::command::Decision;
use crate::hash::FieldHasher;
use crate::id::{Digest, RunId};
use crate::time::Timestamp;

/// Derived: the runs that may have done work under each key.
#[derive(Clone, Debug, Default)]
pub(super) struct DedupeIndex(OrdSet<(Digest, RunId)>);

/// A retry can leave an entry that a replica from a snapshot lacks. Such an entry has no effect.
impl PartialEq for DedupeIndex {
    fn eq(&self, _: &DedupeIndex) -> bool {
        true
    }
}

impl DedupeIndex {
    pub(super) fn add(&mut self, run: &Run) {
        self.0.extend(entries(run));
    }

    pub(super) fn remove(&mut self, run: &Run) {
        for entry in entries(run) {
            self.0.remove(&entry);
        }
    }
}

fn entries(run: &Run) -> impl Iterator<Item = (Digest, RunId)> {
    run.steps.iter().filter_map(|step| {
        let key = step.shared.as_ref()?.dedupe?;
        let has_work = step.tasks.iter().any(|task| task.status != TaskStatus::Skipped);
        has_work.then_some((key, run.id))
    })
}

/// The hosts or recipients that other runs take care of, each with its run.
#[derive(Default)]
pub(super) struct Duplicates(BTreeMap<String, RunId>);

impl Duplicates {
    /// Skips a new task if it is one of them.
    pub(super) fn skip(&self, run: &Run, step: u16, mut task: Task) -> Task {
        if !self.0.is_empty()
            && !task.status.is_end()
            && let Some(other) = subject(run, step, &task).and_then(|subject| self.0.get(subject))
        {
            task.status = TaskStatus::Skipped;
            task.error = Some(Box::new(error(DUPLICATE, format!("run {other} has this task"))));
        }
        task
    }
}

/// The recipient of a message, or else the task's host.
pub(super) fn subject<'a>(run: &'a Run, step: u16, task: &'a Task) -> Option<&'a str> {
    let host = || {
        let set = &run.steps[usize::from(step)].shared.as_ref()?.set;
        Some(run.targets.get(set)?.get(task.host as usize)?.as_str())
    };
    task.item.as_deref().or_else(host)
}

impl Runs {
    /// The duplicates among the tasks that a decision opens. A task that has failed does not count, so the next run tries
    /// again. None: the decision opens no step with a key.
    pub(super) fn duplicates(&self, decision: &Decision, now: Timestamp) -> Option<Duplicates> {
        let Decision::Open {
            run, step, shared, ..
        } = decision
        else {
            return None;
        };
        let (run, step) = (self.get(run)?, *step);
        let key = run
            .steps
            .get(usize::from(step))?
            .shared
            .as_ref()
            .or(shared.as_ref())?
            .dedupe?;
        let window_ms = run.declared(step).dedupe.as_ref()?.window_ms;
        let with_key = (key, RunId(uuid::Uuid::nil()))..=(key, RunId(uuid::Uuid::max()));
        let mut found = BTreeMap::new();
        for other in self.deduping.0.range(with_key).filter_map(|(_, id)| self.get(id)) {
            let state = &other.steps[usize::from(step)];
            let is_same = state
                .shared
                .as_ref()
                .is_some_and(|shared| shared.dedupe == Some(key));
            if other.id == run.id
                || !is_same
                || state.started_at.is_none_or(|at| at.plus_ms(window_ms) <= now)
            {
                continue;
            }
            let goes_on = other.paused_at.is_none() && !state.stopped;
            let counts =
                |task: &&Task| task.status == TaskStatus::Succeeded || (goes_on && !task.status.is_end());
            let subjects = state
                .tasks
                .iter()
                .filter(counts)
                .filter_map(|task| subject(other, step, task));
            found.extend(subjects.map(|subject| (subject.to_owned(), other.id)));
        }
        Some(Duplicates(found))
    }

    /// Notes that a run has opened tasks under a key.
    pub(super) fn index_duplicates(&mut self, id: RunId) {
        if let Some(run) = self.by_id.get(&id) {
            self.deduping.add(run);
        }
    }
}

impl Run {
    /// Begins the key of something that runs share. They must follow the same text, in the name of the same person.
    pub(crate) fn sharing_key(&self, step: u16) -> FieldHasher {
        let mut hash = FieldHasher::new("cordon shared step");
        hash.encoded(&self.manifest_hash.0);
        hash.number(step.into());
        hash.text(&self.requester);
        hash
    }
}
