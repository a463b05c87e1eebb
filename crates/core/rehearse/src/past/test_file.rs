//! Writes a past run as a file for `cordon playbook test`.

use serde_json::{Map, Value, json};

use super::PastRun;
use crate::suite::{Answer, AnswerKind, FakeAnswer, FakeOutcome};
use crate::trace::RecordedAttempt;

impl PastRun<'_> {
    /// A test file with one case, which expects the run's real end. `constants` are the names that the playbook reads.
    pub fn as_test(&self, constants: impl Fn(&str) -> bool) -> Value {
        let (run, given) = (self.run, &self.given);
        let manifest = run.manifest();
        let is_given = |(name, value): &(&String, &Value)| {
            manifest.inputs.get(*name).is_some_and(|input| {
                input.default.as_ref() != Some(value) && (input.from.is_none() || run.trigger.is_none())
            })
        };
        let inputs = run.inputs.as_object().into_iter().flatten().filter(is_given);
        let config = given.config.iter().filter(|(name, _)| constants(name));
        let hosts = given.fleet.iter().map(|host| {
            (
                host.id.to_string(),
                json!({"labels": host.labels, "facts": host.facts, "online": host.away.is_empty()}),
            )
        });
        let mut fakes = Map::new();
        for (attempt, answer) in self.answers.iter() {
            if let Value::Array(of_step) = fakes.entry(&attempt.step).or_insert(json!([])) {
                of_step.push(fake(attempt, answer));
            }
        }
        let asked = given
            .people
            .iter()
            .filter(|(step, _)| self.course.has_asked_people(step));
        let people = asked.map(|(step, answers)| (step, Value::from_iter(answers.iter().map(person))));
        let awaited = (0..manifest.step_count())
            .zip(&run.steps)
            .filter(|(number, _)| run.kind(*number).0 == "wait_event");
        let events = awaited.filter_map(|(_, step)| {
            let at = values::format_duration(step.ended_at?.0.saturating_sub(run.created_at.0));
            Some(json!({"at": at, "event": serde_json::from_str::<Value>(step.output.as_deref()?).ok()?}))
        });
        let steps = self
            .course
            .steps
            .iter()
            .map(|step| (&step.name, step.status.as_str()));
        let verdict = self
            .course
            .outputs
            .get("verdict")
            .map(|verdict| json!({"verdict": verdict}));
        let expect =
            json!({"run": self.course.status.as_str(), "steps": Value::from_iter(steps), "outputs": verdict});
        let case = json!({
            "at": given.begins_at.to_string(),
            "event": Some(&*run.event).filter(|_| run.group.is_null()),
            "group": *run.group,
            "inputs": Value::from_iter(inputs.map(|(name, value)| (name, value.clone()))),
            "config": Value::from_iter(config.map(|(name, value)| (name, value.clone()))),
            "fleet": Value::from_iter(hosts),
            "fakes": fakes,
            "people": Value::from_iter(people),
            "events": Value::from_iter(events),
            "expect": without_empty(expect),
        });
        json!({"playbook": manifest.playbook, "cases": {format!("run {}", run.id): without_empty(case)}})
    }
}

fn fake(attempt: &RecordedAttempt, answer: &Answer) -> Value {
    let mut fake = without_empty(json!({"host": attempt.host, "item": attempt.item}));
    match &answer.ends {
        FakeOutcome::Output(output) => fake["output"] = output.clone(),
        FakeOutcome::Error { code, message } => {
            (fake["error"], fake["message"]) = (json!(code), json!(message));
        }
        FakeOutcome::Lost => fake["fault"] = json!("lost"),
        FakeOutcome::Hangs | FakeOutcome::Silent => fake["fault"] = json!("timeout"),
    }
    fake
}

fn person(answer: &FakeAnswer) -> Value {
    match &answer.word {
        AnswerKind::Approve => json!({"by": answer.operator, "approve": answer.reason}),
        AnswerKind::Deny => json!({"by": answer.operator, "deny": answer.reason}),
        AnswerKind::Fill(fields) => json!({"by": answer.operator, "fill": fields}),
    }
}

fn without_empty(mut map: Value) -> Value {
    if let Value::Object(fields) = &mut map {
        fields.retain(|_, value| ![Value::Null, json!({}), json!([])].contains(value));
    }
    map
}
