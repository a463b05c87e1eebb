//! What the tasks of a step do: an action of the catalogue, or a run of another playbook.

use std::collections::BTreeMap;

use catalogue::schema::{LISTING_LENGTH_MAX, is_condition};
use catalogue::{Action, Impact};
use expr::eval::{EntryParameter, EvalError, Scope};
use playbook::manifest::{Kind, Step, Template};
use serde_json::Value;

use super::SHORTEN;
use crate::limits::{
    ATTEMPT_MS_DEFAULT, CALL_PARAMETERS_BYTES_MAX, CHILD_MS_DEFAULT, HOST_PARAMETERS_BYTES_MAX,
    PARAMETERS_BYTES_MAX,
};
use crate::plan::child::impact_of;
use crate::state::{Run, State};

/// What a task does.
#[derive(Clone, Copy)]
pub(super) enum TaskWork {
    /// An action, on a host or by the leader.
    Action(&'static Action),
    /// A child run, with its worst-case impact.
    Run(Impact),
}

impl TaskWork {
    /// The work of a `do` or `playbook` step.
    ///
    /// # Errors
    /// When this build does not know the action.
    pub fn of(state: &State, run: &Run, step: u16) -> Result<TaskWork, String> {
        match &run.declared(step).kind {
            Kind::Do { action, .. } => TaskWork::action(run.declared(step), action),
            Kind::Playbook { name, .. } => Ok(TaskWork::Run(impact_of(
                state,
                run,
                name,
                run.version_begun(step),
            ))),
            other => Err(format!("a `{}` has no tasks", other.name())),
        }
    }

    /// An action by its name.
    ///
    /// # Errors
    /// When this build does not know it.
    pub fn action(step: &Step, name: &str) -> Result<TaskWork, String> {
        let action = step
            .action_named(name)
            .ok_or_else(|| format!("action: the leader has no action {name}"))?;
        Ok(TaskWork::Action(action))
    }

    /// The problems with these parameters, if any. A child run's inputs are checked when it is planned.
    pub fn problems(self, parameters: &Value) -> Option<String> {
        match self {
            TaskWork::Action(action) => {
                let problems = action.check_parameters(parameters);
                if problems.is_empty() {
                    return None;
                }
                let mut text = format!("{}: {}", action.name, problems.join("; "));
                let values = parameters.as_object().into_iter().flat_map(|all| all.values());
                let longest = values.filter_map(Value::as_array).map(Vec::len).max();
                if let Some(entries) = longest.filter(|&entries| entries as u64 > LISTING_LENGTH_MAX) {
                    text +=
                        &format!(". {entries} entries are too many for the parameters of a task: {SHORTEN}");
                }
                Some(text)
            }
            TaskWork::Run(_) => None,
        }
    }

    /// The limit for these parameters, as JSON.
    pub fn parameters_bytes_max(self, parameters: &Value) -> usize {
        let has_connection = parameters.get(catalogue::CONNECTION).is_some();
        match self {
            TaskWork::Action(action) if action.is_call(has_connection) => CALL_PARAMETERS_BYTES_MAX,
            TaskWork::Action(_) => HOST_PARAMETERS_BYTES_MAX,
            TaskWork::Run(_) => PARAMETERS_BYTES_MAX,
        }
    }

    /// Renders a parameter. Values are escaped for the path of a request and for the condition of a search.
    pub fn render(self, scope: &Scope<'_>, parameter: &str, template: &Template) -> Result<Value, EvalError> {
        let TaskWork::Action(action) = self else {
            return scope.render(template);
        };
        match &action.parameters_schema()["properties"][parameter] {
            schema if schema["pattern"] == catalogue::REQUEST_PATH_PATTERN => scope.render_path(template),
            schema if is_condition(schema) => scope.render_condition(template),
            schema if let Some(entries) = EntryParameter::of(schema) => {
                scope.render_entries(template, entries)
            }
            _ => scope.render(template),
        }
    }

    /// The worst-case impact. `scope` has the values that all tasks of the step share.
    pub fn impact(self, scope: &Scope<'_>, with: &BTreeMap<String, Template>) -> Impact {
        match self {
            TaskWork::Action(action) => action.impact_with(|name| scope.render(with.get(name)?).ok()),
            TaskWork::Run(impact) => impact,
        }
    }

    /// Whether the work has priority over collection and scans.
    pub(crate) fn is_urgent(self) -> bool {
        matches!(self, TaskWork::Action(action) if action.urgent)
    }

    /// The default attempt timeout.
    pub fn attempt_ms(self) -> u64 {
        match self {
            TaskWork::Action(action) if action.default_timeout_ms > 0 => action.default_timeout_ms,
            TaskWork::Action(_) => ATTEMPT_MS_DEFAULT,
            TaskWork::Run(_) => CHILD_MS_DEFAULT,
        }
    }
}
