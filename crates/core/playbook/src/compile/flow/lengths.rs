//! Finds lists of results that can have more entries than a parameter takes.

use catalogue::schema::LISTING_LENGTH_MAX;
use expr::document::ReadFields;

use super::Flow;
use super::origin::{Leaf, Origins};
use crate::compile::Compiler;
use crate::compile::step::Placed;
use crate::manifest::{Kind, Step, Template};

/// The default of `max_matches` and `max_files`.
const RESULTS_DEFAULT: u64 = 1_000;

impl Compiler {
    /// Warns of each parameter of a traced step that gets such a list.
    pub(super) fn check_lengths(&mut self, flow: &Flow<'_>, placed: &Placed) {
        let Kind::Do { action, with, .. } = &placed.step.kind else {
            return;
        };
        let Some(action) = placed.step.action_named(action) else {
            return;
        };
        for (name, template) in with {
            if let Template::Expression(expression) = template
                && let Some(entries_max) = action.parameters_schema()["properties"][name]["maxItems"].as_u64()
                && entries_max < LISTING_LENGTH_MAX
                && let Some(number) = placed
                    .uses
                    .clone()
                    .find(|&number| flow.uses[number].compiled == *expression)
                && !flow.uses[number].repeated
                && flow.traced[number]
                    .as_ref()
                    .is_some_and(|traced| traced.origins.may_be_long())
            {
                self.problem(
                    "W0408",
                    flow.uses[number].place,
                    format!("this list can have more than the {entries_max} entries that `{name}` takes; the task then fails"),
                    format!("lower `max_matches` or `max_files` to {entries_max}, use a `foreach`, or pass on a part with `.take({entries_max})`"),
                );
            }
        }
    }
}

impl Origins<'_> {
    /// Whether the value is a list that can outgrow a parameter.
    pub(super) fn may_be_long(&self) -> bool {
        self.0.iter().any(|origin| match origin.leaf {
            Leaf::Action { step, schema, .. } if origin.within.is_empty() => {
                schema["maxItems"] == LISTING_LENGTH_MAX && asks_for_many(step)
            }
            _ => origin.long_level == Some(origin.within.len()),
        })
    }

    /// Marks a list that the playbook builds.
    pub(super) fn long_if(mut self, is_long: bool) -> Self {
        if is_long {
            for origin in &mut self.0 {
                origin.long_level = Some(origin.within.len());
            }
        }
        self
    }
}

/// Whether a step may raise the limit of its results above the default.
fn asks_for_many(step: &Step) -> bool {
    let Kind::Do { with, .. } = &step.kind else {
        return false;
    };
    match with.get("max_matches").or(with.get("max_files")) {
        Some(Template::Literal(limit)) => limit.as_u64() > Some(RESULTS_DEFAULT),
        computed => computed.is_some(),
    }
}
