//! Outputs of child runs that are too large for the parent's task. A reader gets them whole, or fails.

use expr::eval::Shared;
use serde_json::{Value, json};

use super::SHORTEN;
use super::run::RunPlanner;
use crate::limits::{LARGE_CHILD_OUTPUTS_MAX, OUTPUT_BYTES_MAX};
use crate::lists::{TRUNCATED_OUTPUTS, truncated_outputs};
use crate::sources::Sources;
use crate::state::Run;

impl RunPlanner<'_> {
    /// The output of a task that holds none: the outputs of its child run, or null.
    pub(super) fn child_outputs(
        &self,
        step: u16,
        item: u32,
        sources: &Sources<'_>,
    ) -> Result<Shared, String> {
        let Some(child) = self.child_with_large_outputs(step, item) else {
            return Ok(Shared::new(&Value::Null));
        };
        if !self.reads_outputs(step, sources) {
            // A copy of the task may go into the log. The marker makes a later reader of the copy fail.
            let names: Vec<_> = child.manifest().outputs.keys().collect();
            return Ok(Shared::new(&json!({TRUNCATED_OUTPUTS: names})));
        }
        let outputs = child.outputs.as_deref().ok_or_else(|| {
            format!(
                "output_too_large: only run {} had its outputs, and it runs again: retry when it has ended",
                child.id
            )
        })?;
        refuse_truncated(outputs, sources)?;
        Ok(Shared::new(outputs))
    }

    /// Limits the memory of one scope over the tasks of a step.
    pub(super) fn limit_child_outputs(&self, step: u16, sources: &Sources<'_>) -> Result<(), String> {
        let state = &self.run.steps[usize::from(step)];
        if !state.is_call() || !self.reads_outputs(step, sources) {
            return Ok(());
        }
        let items = 0..state.tasks.len() as u32;
        match items
            .filter_map(|item| self.child_with_large_outputs(step, item))
            .count()
        {
            ..=LARGE_CHILD_OUTPUTS_MAX => Ok(()),
            count => Err(format!(
                "output_too_large: {count} child runs have outputs above {OUTPUT_BYTES_MAX} bytes; the limit is \
                 {LARGE_CHILD_OUTPUTS_MAX} such runs for one step: in their playbook, {SHORTEN}"
            )),
        }
    }

    fn reads_outputs(&self, step: u16, sources: &Sources<'_>) -> bool {
        sources.may_read_field("output")
            || sources
                .read_beneath(&self.run.declared(step).name, "all")
                .is_some()
    }

    /// A child run always reports an object. If its task holds none, the object was too large.
    fn child_with_large_outputs(&self, step: u16, item: u32) -> Option<&Run> {
        let task = self.run.task(step, item);
        if !task.reported || task.output.is_some() {
            return None;
        }
        self.state.child_of(&self.run.attempt(step, item))
    }
}

/// Fails if `sources` read an incomplete output of a child run.
pub(super) fn refuse_truncated(outputs: &Value, sources: &Sources<'_>) -> Result<(), String> {
    match truncated_outputs(outputs).find(|name| sources.may_read_field(name)) {
        Some(name) => Err(format!(
            "output_too_large: the outputs of a child run were too large to pass `{name}` on: in its playbook, {SHORTEN}"
        )),
        None => Ok(()),
    }
}
