//! What the plan of a run takes from the failed run that it continues.

use std::sync::Arc;

use engine::command::Continues;
use engine::command::incidents::IncidentId;
use engine::plan::{Plan, Warning};
use engine::{Refusal, State};
use playbook::manifest::Manifest;
use proto::v1;
use serde_json::Value;

use super::scope::Object;
use super::{Operators, not_found, parse};
use crate::error::{ApiError, invalid};

/// What had started the failed run.
#[derive(Clone)]
pub(super) struct FailedRun {
    pub continues: Continues,
    playbook: String,
    inputs: Arc<Value>,
    pub event: Arc<Value>,
    pub group: Arc<Value>,
    /// Its incident, unless that is closed.
    pub incident: Option<IncidentId>,
}

impl Operators {
    pub(super) async fn failed_run(
        &self,
        operator: &str,
        asked: Option<&v1::ContinuedRun>,
    ) -> Result<Option<FailedRun>, ApiError> {
        let Some(asked) = asked else { return Ok(None) };
        let id = parse("continues.run_id", &asked.run_id)?;
        self.check_scope(operator, Object::Run(asked.run_id.clone()))
            .await?;
        self.refuse_archived_run(id, "continued").await?;
        self.control.local(|state| {
            if state.feature_level() < engine::level::LEARNING_LEVEL {
                let problem = "it needs feature level 6: finish the upgrade of all coordinators first";
                return Err(invalid("continues", problem));
            }
            // A preview could spell out what the run's view hides from this person.
            if report::arguments::are_hidden_from(state, operator) {
                return Err(invalid("continues", "it needs the role responder"));
            }
            let run = state.run(&id).ok_or_else(|| not_found("run", id))?;
            let open = state
                .incidents()
                .of_run(id)
                .find(|incident| incident.closure.is_none());
            Ok(Some(FailedRun {
                continues: Continues {
                    run: id,
                    repeats_unknown: asked.unknown,
                },
                playbook: run.manifest().playbook.clone(),
                inputs: run.inputs.clone(),
                event: run.event.clone(),
                group: run.group.clone(),
                incident: open.map(|incident| incident.id),
            }))
        })
    }
}

impl FailedRun {
    /// Adds its inputs that the new version still has, and that are not given.
    pub fn complete_inputs(&self, given: &mut Value, manifest: &Manifest) -> Result<(), ApiError> {
        if manifest.playbook != self.playbook {
            let (old, new) = (&self.playbook, &manifest.playbook);
            return Err(invalid(
                "the playbook",
                format!("it is {new}, but the failed run is one of {old}"),
            ));
        }
        let Some(given) = given.as_object_mut() else {
            return Ok(());
        };
        for (name, value) in self.inputs.as_object().into_iter().flatten() {
            if manifest.inputs.contains_key(name) && !value.is_null() {
                given.entry(name).or_insert_with(|| value.clone());
            }
        }
        Ok(())
    }

    /// The lines of the preview that say what is not repeated.
    pub fn warnings(&self, state: &State, plan: &Plan) -> Result<Vec<Warning>, Refusal> {
        let continuation = state.continuation(self.continues, &plan.manifest.playbook)?;
        let kept = continuation
            .kept_by(&plan.manifest)
            .map(|(step, count)| format!("{step} ({count} done)"));
        let (kept, run) = (Vec::from_iter(kept).join(", "), self.continues.run);
        let mut texts = vec![if kept.is_empty() {
            format!("no step of this name has succeeded in run {run}, so all steps run")
        } else {
            format!(
                "run {run} has done tasks of these steps, and they are not repeated: {kept}. If their parameters differ \
                 now, a read runs again, and a change fails with `done_before`. A step with a new name runs again"
            )
        }];
        texts.extend(state.steps_no_longer_in_force(run).into_iter().map(|step| {
            format!(
                "what step {step} did was lifted or has run out, and is not done again: rename the step if it should be"
            )
        }));
        Ok(texts.into_iter().map(Warning::of_run).collect())
    }
}
