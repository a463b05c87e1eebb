//! The answers that hosts and systems have given to a past run.

use std::collections::BTreeMap;

use engine::state::{Run, Task, TaskStatus};
use expr::canonical::canonical_json;

use crate::fakes::parsed;
use crate::suite::{Answer, FakeOutcome};
use crate::trace::RecordedAttempt;

/// What a task asks for: its action, its host and its parameters.
pub(super) type Question = (String, Option<String>, String);

/// By the step's name and the task's number.
pub(crate) struct ByTask(BTreeMap<(String, u32), Answer>);

/// Each answer has the attempt that has got it. Several steps may ask the same, and get different answers.
#[derive(Default)]
pub(crate) struct ByQuestion(BTreeMap<Question, Vec<(RecordedAttempt, Answer)>>);

/// How a replay finds the answer to an attempt.
pub(crate) enum RecordedAnswers<'a> {
    /// Under the run's own text. It notes what each task asks for.
    Learning(&'a ByTask, ByQuestion),
    Repeating(&'a ByQuestion),
}

impl RecordedAnswers<'_> {
    pub(crate) fn answer(&mut self, attempt: &RecordedAttempt, item: u32) -> Option<Answer> {
        match self {
            RecordedAnswers::Learning(by_task, learnt) => {
                let answer = by_task.0.get(&(attempt.step.clone(), item))?;
                let known = learnt.0.entry(question_of(attempt)).or_default();
                if known.iter().all(|(earlier, _)| earlier.step != attempt.step) {
                    known.push((attempt.clone(), answer.clone()));
                }
                Some(answer.clone())
            }
            RecordedAnswers::Repeating(learnt) => {
                let known = learnt.0.get(&question_of(attempt))?;
                let of_step = known.iter().find(|(earlier, _)| earlier.step == attempt.step);
                // A step may have been renamed.
                let only = known.first().filter(|_| known.len() == 1);
                of_step.or(only).map(|(_, answer)| answer.clone())
            }
        }
    }
}

impl ByTask {
    pub(super) fn of(run: &Run) -> ByTask {
        let tasks = (0..run.manifest().step_count()).flat_map(|step| run.tasks(step, 0));
        let answered =
            tasks.filter_map(|view| Some(((view.step_name.to_owned(), view.item), answer_of(view.task)?)));
        ByTask(answered.collect())
    }
}

impl ByQuestion {
    pub(super) fn iter(&self) -> impl Iterator<Item = &(RecordedAttempt, Answer)> {
        self.0.values().flatten()
    }
}

pub(super) fn question_of(attempt: &RecordedAttempt) -> Question {
    (
        attempt.action.clone(),
        attempt.host.clone(),
        canonical_json(&attempt.parameters),
    )
}

/// How the task's last attempt has ended. None: it had none.
fn answer_of(task: &Task) -> Option<Answer> {
    let output = parsed(task.output.as_deref());
    // A task that has failed its `expect` has an output, which another condition may accept.
    let has_missed_expectation = task
        .error
        .as_ref()
        .is_some_and(|error| error.code == engine::codes::EXPECTATION);
    let ends = match (task.status, &task.error) {
        _ if task.attempt == 0 => return None,
        _ if has_missed_expectation => FakeOutcome::Output(output),
        (TaskStatus::Succeeded, _) => FakeOutcome::Output(output),
        (TaskStatus::Unknown, _) => FakeOutcome::Lost,
        (TaskStatus::Failed | TaskStatus::Expired, Some(error)) => FakeOutcome::Error {
            code: error.code.clone(),
            message: error.message.clone(),
        },
        _ => FakeOutcome::Hangs,
    };
    let times = task
        .started_at
        .zip(task.ended_at)
        .filter(|_| task.reported || task.status == TaskStatus::Succeeded);
    Some(Answer {
        ends,
        after_ms: times.map_or(0, |(start, end)| end.0.saturating_sub(start.0)),
    })
}
