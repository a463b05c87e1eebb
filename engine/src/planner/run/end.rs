//! The end of a run, with its outputs.

use playbook::canonical::canonical_json;
use playbook::manifest::Template;
use serde_json::{Map, Value};

use super::RunPlanner;
use crate::command::Decision;
use crate::limits::DECISION_BYTES_MAX;
use crate::planner::lists::Reader;
use crate::planner::too_large;
use crate::sources::Sources;

impl RunPlanner<'_> {
    /// Ends the run, once every step has ended and the lists for its outputs are loaded.
    pub(super) fn end(&mut self) {
        if self.undoing || !self.statuses.iter().all(|status| status.is_end()) {
            return;
        }
        let templates = &self.run.manifest().outputs;
        let mut sources = Sources::default();
        templates.values().for_each(|t| sources.add_template(t));
        let Some(scope) = self.lists.read(Reader::Outputs, || self.scope(&sources)) else {
            return;
        };
        // An unavailable list withholds all of `steps`. Outputs that do not read the list are still wanted.
        let alone = |template: &Template| {
            let mut sources = Sources::default();
            sources.add_template(template);
            self.scope(&sources).render(template)
        };
        let mut outputs = Map::new();
        let mut problem = None;
        for (name, template) in templates {
            let value = scope
                .render(template)
                .or_else(|_| alone(template))
                .unwrap_or_else(|why| {
                    problem.get_or_insert(format!("output {name}: {why}"));
                    Value::Null
                });
            outputs.insert(name.clone(), value);
        }
        let mut outputs = Value::Object(outputs);
        let mut text = canonical_json(&outputs);
        while text.len() > DECISION_BYTES_MAX
            && let Some(name) = drop_largest(&mut outputs)
        {
            let why = too_large("the outputs of a run", text.len(), DECISION_BYTES_MAX);
            problem.get_or_insert(format!("output {name}: {why}"));
            text = canonical_json(&outputs);
        }
        self.decisions.push(Decision::End {
            run: self.run.id,
            outputs: text.into(),
            problem,
        });
    }
}

/// Sets the largest output to null, and returns its name.
fn drop_largest(outputs: &mut Value) -> Option<String> {
    let present = outputs
        .as_object_mut()?
        .iter_mut()
        .filter(|(_, value)| !value.is_null());
    let (name, value) = present.max_by_key(|(_, value)| canonical_json(value).len())?;
    *value = Value::Null;
    Some(name.clone())
}
