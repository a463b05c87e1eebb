//! Lets `lift` end the measure of a custom action with the version of the inverse that its run was planned with.
//!
//! That version may have been withdrawn, or given a higher impact. So it serves only a run that does what a rollback would.

use std::sync::Arc;

use catalogue::custom::{Custom, LIFTED_INPUT};
use catalogue::measure::Kind as MeasureKind;
use engine::State;
use engine::active::{Filter, active};
use engine::plan::Draft;
use playbook::manifest::{Kind, Step, Template};
use serde_json::{Map, Value};

use crate::error::{ApiError, invalid};

/// The measures with one subject that one run holds. There are several if it has used several connections.
pub(super) struct Lift {
    inverse: Custom,
    text: Arc<str>,
    /// For each, the parameters that end it.
    parameters: Vec<Map<String, Value>>,
}

impl Lift {
    /// The measures that the inputs of a run name, if they are in force and the person may see them.
    pub fn find(state: &State, operator: &str, inputs_json: &str) -> Option<Lift> {
        // Inputs can be large, and few have this one.
        let inputs: Value =
            serde_json::from_str(inputs_json.contains(LIFTED_INPUT).then_some(inputs_json)?).ok()?;
        let lifted = &inputs[LIFTED_INPUT];
        let run = state.run(&lifted["run"].as_str()?.parse().ok()?)?;
        let filter = Filter {
            kinds: &[MeasureKind::Resource],
            host: None,
        };
        let measures = Vec::from_iter(
            active(state, state.view_of(operator), filter, state.now()).filter(|(key, measure)| {
                lifted["subject"] == key.subject && measure.asked.keys().next_back() == Some(&run.id)
            }),
        );
        let inverse = measures.first()?.1.custom_inverse(state)?;
        Some(Lift {
            inverse,
            text: run
                .manifest()
                .integrations
                .get(&inverse.declaration().text_sha256)?
                .clone(),
            parameters: measures
                .iter()
                .filter_map(|(_, measure)| serde_json::from_str(&measure.inverse).ok())
                .collect(),
        })
    }

    /// The inverse, with the text of its integration.
    pub fn inverse(&self) -> (Custom, Arc<str>) {
        (self.inverse, self.text.clone())
    }

    /// Refuses a playbook that does anything else than to end one of the measures.
    pub fn check(&self, draft: &Draft) -> Result<(), ApiError> {
        let manifest = draft.manifest();
        let is_lift = match (&manifest.steps[..], &manifest.finally[..]) {
            ([step], []) => self.is_ended_by(step, draft.inputs()),
            _ => false,
        };
        let problem = || {
            invalid(
                "inputs_json",
                format!("a run with the input {LIFTED_INPUT} may only end the measure that it names"),
            )
        };
        is_lift.then_some(()).ok_or_else(problem)
    }

    fn is_ended_by(&self, step: &Step, inputs: &Value) -> bool {
        let Kind::Do { with, .. } = &step.kind else {
            return false;
        };
        // Any other expression could give another value in the run.
        let value_of = |name: &String, template: &Template| match template {
            Template::Literal(value) => Some(value.clone()),
            Template::Expression(source) if source.0 == format!("inputs.{name}") => inputs.get(name).cloned(),
            _ => None,
        };
        let given: Option<Map<_, _>> = with
            .iter()
            .map(|(name, template)| Some((name.clone(), value_of(name, template)?)))
            .collect();
        let with_defaults = |own: &Map<String, Value>| {
            let defaults = self
                .inverse
                .action()
                .defaults()
                .map(|(name, value)| (name.to_owned(), value.clone()));
            Some(Map::from_iter(defaults.chain(own.clone())))
        };
        step.compensate.is_none() && self.parameters.iter().any(|own| given == with_defaults(own))
    }
}
