//! What a replay has done, and where two replays part.

use std::collections::BTreeSet;

use engine::state::{Run, RunStatus, StepStatus};
use playbook::manifest::{Kind, Manifest};
use serde_json::Value;

use super::answers::{Question, question_of};
use super::{Difference, Outcome, Replayed};
use crate::world::World;

/// The most of an output that a difference quotes.
const QUOTE_CHARS_MAX: usize = 120;

/// How a replay went.
pub(super) struct Course {
    pub(super) status: RunStatus,
    pub(super) outputs: Value,
    /// In the order in which they ended.
    pub(super) steps: Vec<StepCourse>,
}

pub(super) struct StepCourse {
    pub(super) name: String,
    pub(super) status: StepStatus,
    tasks_succeeded: u32,
    /// Of a step that decides or scores.
    output: Option<String>,
    questions: BTreeSet<Question>,
    has_asked_people: bool,
    /// It has needed a task's result, a person's answer or an event, and none was given.
    lacks_result: bool,
    lacks_person_or_event: bool,
}

impl Course {
    /// None: the run has not started.
    pub(super) fn of(world: &World<'_>) -> Option<Course> {
        let run = world.subject()?;
        let requests = Vec::from_iter(world.heard.iter().filter_map(|id| world.state.approval(*id)));
        let mut steps = Vec::from_iter((0..run.manifest().step_count()).zip(&run.steps));
        steps.sort_by_key(|(_, step)| step.ended_at);
        let steps = steps.into_iter().map(|(number, step)| {
            let declared = run.declared(number);
            let has_asked_people = requests.iter().any(|request| request.step == number);
            let has_waited_in_vain =
                matches!(declared.kind, Kind::WaitEvent { .. }) && step.status == StepStatus::Failed;
            let attempts = world.asked.iter().filter(|attempt| attempt.step == declared.name);
            StepCourse {
                name: declared.name.clone(),
                status: step.status,
                tasks_succeeded: step.counts.succeeded,
                output: step.output.as_deref().map(str::to_owned),
                questions: attempts.map(question_of).collect(),
                has_asked_people,
                lacks_result: world
                    .unanswered
                    .iter()
                    .any(|unanswered| unanswered.step == declared.name),
                lacks_person_or_event: has_waited_in_vain
                    || (has_asked_people && !world.people.contains_key(&declared.name)),
            }
        });
        Some(Course {
            status: run.status,
            outputs: run.outputs.as_deref().cloned().unwrap_or_default(),
            steps: steps.collect(),
        })
    }

    /// Whether each step has ended as in the real run. Outputs may name the run or the time, so they are not compared.
    pub(super) fn fits(&self, run: &Run) -> bool {
        let mut real = (0..run.manifest().step_count()).zip(&run.steps);
        let verdict = |outputs: Option<&Value>| outputs.and_then(|outputs| outputs.get("verdict")).cloned();
        self.status == run.status
            && verdict(Some(&self.outputs)) == verdict(run.outputs.as_deref())
            && real.all(|(number, real)| {
                self.step(&run.declared(number).name).is_some_and(|step| {
                    (step.status, step.tasks_succeeded) == (real.status, real.counts.succeeded)
                        && !step.lacks_result
                })
            })
    }

    pub(super) fn has_asked_people(&self, step: &str) -> bool {
        self.step(step).is_some_and(|step| step.has_asked_people)
    }

    /// Compares the replay under the text `new` with this one, which was under `old`.
    pub(super) fn compare(&self, after: Course, old: &Manifest, new: &Manifest) -> Replayed {
        let unanswered = after
            .steps
            .iter()
            .find(|step| self.has_no_answer_for(step, old, new));
        let opens_incident = after
            .questions()
            .any(|(action, ..)| action == catalogue::INCIDENT_OPEN.name);
        let ends_alike = self.status == after.status
            && self.outputs == after.outputs
            && BTreeSet::from_iter(self.questions()) == BTreeSet::from_iter(after.questions());
        let unknown = |step: &str, why: &str| Outcome::Unknown {
            step: step.to_owned(),
            why: why.to_owned(),
        };
        let outcome = match (self.first_difference(&after, unanswered), unanswered) {
            (None, Some(step)) => unknown(&step.name, "it needs an answer that was never recorded"),
            (_, None) if ends_alike && old.targets != new.targets => unknown(
                "",
                "its `targets` have changed, and only the run's own hosts have recorded answers",
            ),
            (_, None) if ends_alike => Outcome::Same,
            (first, _) => {
                let (step, before, after) =
                    first.unwrap_or_else(|| (String::new(), self.end_in_words(), after.end_in_words()));
                Outcome::Different(Difference {
                    step,
                    before,
                    after,
                    unanswered_step: unanswered.map(|step| step.name.clone()),
                })
            }
        };
        let is_whole = unanswered.is_none() && !matches!(outcome, Outcome::Unknown { .. });
        // A run that fails before it opens an incident has not decided against one.
        let has_decided = is_whole && after.status == RunStatus::Succeeded;
        Replayed {
            outcome,
            opens_incident: (has_decided || opens_incident).then_some(opens_incident),
            outputs: is_whole.then_some(after.outputs),
            newly_fails: is_whole && !has_decided && self.status == RunStatus::Succeeded,
        }
    }

    /// That nobody has answered, or that no event has come, is a recorded answer too, but only to the same step.
    fn has_no_answer_for(&self, step: &StepCourse, old: &Manifest, new: &Manifest) -> bool {
        let declared = |manifest: &Manifest| {
            let mut all = manifest.steps.iter().chain(&manifest.finally);
            all.find(|declared| declared.name == step.name)
                .map(|declared| (declared.kind.clone(), declared.gate.clone()))
        };
        let was_unanswered = self
            .step(&step.name)
            .is_some_and(|before| before.lacks_person_or_event);
        step.lacks_result
            || (step.lacks_person_or_event && !(was_unanswered && declared(old) == declared(new)))
    }

    /// The step, and what it did before and after. Steps from `unanswered` on count only if they have not run before.
    fn first_difference(
        &self,
        after: &Course,
        unanswered: Option<&StepCourse>,
    ) -> Option<(String, String, String)> {
        for step in &after.steps {
            let before = self
                .step(&step.name)
                .filter(|before| before.status != StepStatus::Skipped);
            let difference = |before: String, after: String| Some((step.name.clone(), before, after));
            let is_unanswered = unanswered.is_some_and(|unanswered| unanswered.name == step.name);
            match before {
                None if step.status == StepStatus::Skipped => {}
                None if self.step(&step.name).is_none()
                    && !is_unanswered
                    && self.has_all(&step.questions) => {}
                None => return difference("did not run".to_owned(), "runs".to_owned()),
                Some(before) if is_unanswered && step.has_asked_people && !before.has_asked_people => {
                    return difference("asked nobody".to_owned(), "waits for people".to_owned());
                }
                Some(_) if is_unanswered => return None,
                Some(before) if (before.status, &before.output) != (step.status, &step.output) => {
                    return difference(before.in_words(), step.in_words());
                }
                Some(before) if before.questions != step.questions => {
                    let counts = [before, step].map(|one| one.questions.len());
                    let sends = if counts[0] == counts[1] {
                        "sends something else".to_owned()
                    } else {
                        format!("has {} tasks", counts[1])
                    };
                    return difference(format!("had {} tasks", counts[0]), sends);
                }
                Some(_) => {}
            }
        }
        let is_removed =
            |step: &&StepCourse| after.step(&step.name).is_none() && !after.has_all(&step.questions);
        let removed = self.steps.iter().find(is_removed)?;
        Some((removed.name.clone(), removed.in_words(), "is removed".to_owned()))
    }

    fn step(&self, name: &str) -> Option<&StepCourse> {
        self.steps.iter().find(|step| step.name == name)
    }

    fn questions(&self) -> impl Iterator<Item = &Question> {
        self.steps.iter().flat_map(|step| &step.questions)
    }

    fn has_all(&self, questions: &BTreeSet<Question>) -> bool {
        questions
            .iter()
            .all(|question| self.steps.iter().any(|step| step.questions.contains(question)))
    }

    fn end_in_words(&self) -> String {
        format!(
            "{} {}",
            self.status.as_str(),
            values::shorten(&self.outputs.to_string(), QUOTE_CHARS_MAX)
        )
    }
}

impl StepCourse {
    fn in_words(&self) -> String {
        match &self.output {
            Some(output) => values::shorten(output, QUOTE_CHARS_MAX).into_owned(),
            None => self.status.as_str().to_owned(),
        }
    }
}
