//! Pure computation steps: `decide` and `score` end as soon as they begin.

use std::sync::Arc;

use expr::canonical::canonical_json;
use playbook::manifest::{Rule, ScoreRule};
use serde_json::json;

use super::open::rendered;
use super::run::RunPlanner;
use crate::sources::Sources;
use crate::state::StepStatus;

impl RunPlanner<'_> {
    /// Closes a `decide` or `score` step with its output or error.
    pub(super) fn close_computed_step(&mut self, step: u16, output: Result<Arc<str>, String>) -> bool {
        match output {
            Ok(output) => {
                self.outputs.insert(step, output);
                self.close(step, StepStatus::Succeeded, "")
            }
            Err(why) => self.close(step, StepStatus::Failed, &why),
        }
    }

    /// The output of a `score`: `{value, fired: [{rule, add, note}]}`; rules count from 1.
    pub(super) fn scored(&self, rules: &[ScoreRule]) -> Result<Arc<str>, String> {
        let scope = self.scope(&Sources::of(rules.iter().map(|rule| &rule.when)));
        let mut value = 0;
        let mut fired = Vec::new();
        for (number, rule) in rules.iter().enumerate() {
            if scope.test(&rule.when).map_err(|e| format!("expression: {e}"))? {
                value += rule.add;
                let note = rule.note.clone().unwrap_or_else(|| rule.when.to_string());
                fired.push(json!({"rule": number + 1, "add": rule.add, "note": note}));
            }
        }
        Ok(canonical_json(&json!({"value": value, "fired": fired})).into())
    }

    /// The first rule of a `decide` that holds, counted from 0, and the output that it gives.
    pub(super) fn decided(&self, rules: &[Rule]) -> Result<(usize, Arc<str>), String> {
        let mut sources = Sources::default();
        for rule in rules {
            sources.add(rule.when.as_ref());
            rule.set.values().for_each(|t| sources.add_template(t));
        }
        let scope = self.scope(&sources);
        for (number, rule) in rules.iter().enumerate() {
            let holds = match &rule.when {
                None => true,
                Some(when) => scope.test(when).map_err(|e| format!("expression: {e}"))?,
            };
            if holds {
                return Ok((
                    number,
                    canonical_json(&rendered(&rule.set, |_, template| scope.render(template))?).into(),
                ));
            }
        }
        Err("no rule of the `decide` matches: add an `else` rule".into())
    }
}
