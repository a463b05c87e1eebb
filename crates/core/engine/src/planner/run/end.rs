//! The end of a run, with its outputs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use expr::canonical::canonical_json;
use expr::eval::EvalError;
use playbook::manifest::Template;
use serde_json::{Map, Value};

use super::RunPlanner;
use crate::command::Decision;
use crate::limits::DECISION_BYTES_MAX;
use crate::lists::TRUNCATED_OUTPUTS;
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
        let render = |template| scope.render(template).or_else(|_| self.render_alone(template));
        let mut outputs = Map::new();
        let mut errors = BTreeMap::new();
        for (name, template) in templates {
            let value = render(template).unwrap_or_else(|why| {
                errors.insert(name.as_str(), why);
                Value::Null
            });
            outputs.insert(name.clone(), value);
        }
        let mut outputs = Value::Object(outputs);
        let mut text = canonical_json(&outputs);
        if text.len() > DECISION_BYTES_MAX || errors.values().any(EvalError::is_too_large) {
            self.shorten(&mut outputs, &mut errors);
            text = canonical_json(&outputs);
        }
        let mut problem = errors
            .pop_first()
            .map(|(name, why)| format!("output {name}: {why}"));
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

    /// Evaluates the largest outputs over the start of long lists, until all fit. The others, such as counts and verdicts,
    /// keep their values from the whole lists.
    fn shorten(&self, outputs: &mut Value, errors: &mut BTreeMap<&str, EvalError>) {
        let mut templates: Vec<_> = self.run.manifest().outputs.iter().collect();
        templates.retain(|(name, _)| errors.get(name.as_str()).is_none_or(EvalError::is_too_large));
        templates.sort_by_cached_key(|(name, _)| {
            Reverse((
                errors.contains_key(name.as_str()),
                canonical_json(&outputs[name.as_str()]).len(),
            ))
        });
        let mut shortened = BTreeSet::new();
        let mut size_bytes = canonical_json(outputs).len();
        for (name, template) in templates {
            let name = name.as_str();
            // No output may say `truncated: false` beside a cut list.
            let sources = Sources::of(template.expressions());
            let is_affected = size_bytes > DECISION_BYTES_MAX
                || errors.contains_key(name)
                || sources.has("truncated")
                || self.reads_coverage(&sources);
            if is_affected
                && let Ok(value) = self.lists.cut(|| self.render_alone(template))
                && value != outputs[name]
            {
                errors.remove(name);
                shortened.insert(name);
                outputs[name] = value;
                outputs[TRUNCATED_OUTPUTS] = shortened.iter().copied().collect();
                size_bytes = canonical_json(outputs).len();
            }
        }
    }

    fn render_alone(&self, template: &Template) -> Result<Value, EvalError> {
        self.scope(&Sources::of(template.expressions())).render(template)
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
