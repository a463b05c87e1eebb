//! The people of a case. When the engine asks them, they answer as the test file says. The engine judges the answers.

use engine::command::{AnswerContent, GiveAnswer};
use engine::id::ApprovalId;
use engine::state::{Approval, ApprovalStatus};
use engine::{Actor, Command, Reply};
use playbook::Place;
use playbook::manifest::Kind;
use serde_json::Value;

use crate::suite::{AnswerKind, FakeAnswer};
use crate::world::{Event, RUN, World};

/// An answer, command or event whose result differs from the test file's expectation.
pub(crate) struct UnexpectedResult {
    pub code: &'static str,
    pub place: Place,
    pub message: String,
}

impl World<'_> {
    /// Gives people the roles of their answers.
    pub(crate) fn give_roles(&mut self) {
        for says in self.people.values().flatten() {
            self.must(
                Actor::Leader,
                Command::GrantRole {
                    operator: says.operator.clone(),
                    role: says.role.clone(),
                },
            );
        }
    }

    /// Schedules the answers to new requests.
    pub(crate) fn schedule_answers(&mut self) {
        let new: Vec<(ApprovalId, u16)> = self
            .state
            .approvals_waiting(RUN)
            .filter(|approval| !self.heard.contains(&approval.id))
            .map(|approval| (approval.id, approval.step))
            .collect();
        for (id, step) in new {
            self.heard.insert(id);
            let after: Vec<u64> = self.answers_for(step).iter().map(|says| says.after_ms).collect();
            for (number, after_ms) in after.into_iter().enumerate() {
                self.at(self.elapsed_ms() + after_ms, Event::Says(id, number));
            }
        }
    }

    /// The answers to a step's requests.
    fn answers_for(&self, step: u16) -> &[FakeAnswer] {
        let step = self.subject().map(|run| run.declared(step).name.as_str());
        let people = self.people;
        step.and_then(|step| people.get(step)).map_or(&[], Vec::as_slice)
    }

    /// One person answers.
    pub(crate) fn answer(&mut self, id: ApprovalId, number: usize) {
        let Some(approval) = self.state.approval(id).cloned() else {
            return;
        };
        let Some(says) = self.answers_for(approval.step).get(number).cloned() else {
            return;
        };
        if approval.status == ApprovalStatus::Cancelled && says.refused.is_none() {
            // The request was withdrawn, so nobody answers.
            return;
        }
        self.used.insert(says.place);
        let why = match self.build_answer(&approval, &says) {
            Err(why) => Some(why),
            Ok(said) => {
                let given = GiveAnswer {
                    signature: None,
                    approval: id,
                    binding: approval.binding,
                    said,
                    reason: says.reason.clone(),
                };
                let actor = Actor::Operator(says.operator.clone());
                match self.apply(actor, Command::Answer(Box::new(given))) {
                    Reply::Refused(why) => Some(why.to_string()),
                    _ => None,
                }
            }
        };
        let what = format!("the answer of {}", says.operator);
        self.check_refusal(says.place, &what, says.refused.as_deref(), why);
    }

    /// Compares a refusal with what the test file expects.
    pub(crate) fn check_refusal(
        &mut self,
        place: Place,
        what: &str,
        wanted: Option<&str>,
        why: Option<String>,
    ) {
        let message = match (wanted, why) {
            (None, None) => return,
            (Some(wanted), Some(why)) if why.contains(wanted) => return,
            (Some(wanted), Some(why)) => {
                format!("{what} was refused, but the reason does not contain {wanted:?}: {why}")
            }
            (Some(_), None) => format!("{what} was expected to be refused, but was accepted"),
            (None, Some(why)) => format!("{what} was refused: {why}"),
        };
        self.unheard.push(UnexpectedResult {
            code: "T0206",
            place,
            message,
        });
    }

    /// The person's answer. A form gets its defaults, as on a coordinator.
    fn build_answer(&self, approval: &Approval, says: &FakeAnswer) -> Result<AnswerContent, String> {
        let fields = match &says.word {
            AnswerKind::Approve => return Ok(AnswerContent::Approve),
            AnswerKind::Deny => return Ok(AnswerContent::Deny),
            AnswerKind::Fill(fields) => fields,
        };
        let step = self.subject().map(|run| &run.declared(approval.step).kind);
        let (Some(Kind::Ask { form, .. }), Some(question)) = (step, &approval.question) else {
            return Err("it has no form to fill in".to_owned());
        };
        let defaults: Value =
            serde_json::from_str(&question.defaults).map_err(|error| format!("its defaults: {error}"))?;
        playbook::bind_form(form, &defaults, &Value::Object(fields.clone()))
            .map(AnswerContent::Fill)
            .map_err(|problems| {
                let all: Vec<String> = problems.list.into_iter().map(|problem| problem.message).collect();
                all.join("; ")
            })
    }
}
