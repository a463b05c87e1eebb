//! The messages and recipients of a `notify`.

use std::sync::Arc;

use expr::canonical::canonical_json;
use expr::eval::Scope;
use playbook::manifest::{FanOut, Step, Template};
use serde_json::{Value, json};

use super::open::{Items, Opening, take_within_budget};
use super::run::RunPlanner;
use crate::command::{NewTask, NewTasks, TaskError};
use crate::limits::{NOTIFY_MS_DEFAULT, PARAMETERS_BYTES_MAX, STEP_TASKS_MAX};
use crate::sources::Sources;
use crate::state::runs::steps::Shared;

/// A `notify`, as it was written.
#[derive(Clone, Copy)]
pub(super) struct Message<'a> {
    pub to: &'a [Template],
    pub severity: Option<&'a Template>,
    pub text: &'a Template,
}

impl Message<'_> {
    /// One recipient, and the parameters of its message as JSON text.
    fn render(self, scope: &Scope<'_>, to: &Template) -> Result<(String, Arc<str>), TaskError> {
        let error = |code: &str, message: String| TaskError {
            code: code.into(),
            message,
        };
        let render = |what: &str, template: &Template| {
            let text = scope.render_text(template);
            text.map_err(|why| error("expression", format!("{what}: {why}")))
        };
        let severity = self.severity.map(|one| render("severity", one)).transpose()?;
        let text = render("text", self.text)?;
        let to = render("to", to)?;
        let parameters = canonical_json(&json!({"to": to, "severity": severity, "text": text}));
        if parameters.len() > PARAMETERS_BYTES_MAX {
            let size = parameters.len();
            return Err(error(
                "parameters",
                super::too_large("the parameters of a task", size, PARAMETERS_BYTES_MAX),
            ));
        }
        Ok((to, parameters.into()))
    }
}

impl RunPlanner<'_> {
    /// One call for each recipient and item, so that a retry repeats only the failed message.
    pub(super) fn messages(
        &self,
        step: u16,
        declared: &Step,
        message: Message<'_>,
        from: u32,
    ) -> Result<Opening, String> {
        let mut sources = Sources::default();
        let templates = message.to.iter().chain(message.severity).chain([message.text]);
        templates.for_each(|template| sources.add_template(template));
        let (total, tasks) = match &declared.over {
            FanOut::ForEach { list, .. } => {
                sources.add(Some(list));
                sources.add(declared.when.as_ref().filter(|_| declared.when_per_task));
                self.item_messages(step, declared, message, &sources, from)?
            }
            _ => {
                let scope = self.scope(&sources);
                let mut messages = Vec::new();
                for to in message.to {
                    let rendered = message
                        .render(&scope, to)
                        .map_err(|e| format!("{}: {}", e.code, e.message))?;
                    // Two settings may name one recipient, such as the pager and the chat of a small team.
                    if !messages.contains(&rendered) {
                        messages.push(rendered);
                    }
                }
                let tasks = messages
                    .iter()
                    .skip(from as usize)
                    .map(|(to, parameters)| NewTask {
                        host: 0,
                        item: Some(canonical_json(&json!(to)).into()),
                        parameters: Some(parameters.clone()),
                        born: None,
                    });
                (messages.len(), tasks.collect())
            }
        };
        let shared = Shared {
            total: total as u32,
            set: String::new(),
            impact: catalogue::Impact::Observe,
            urgent: true,
            attempt_ms: declared.timeout.attempt_ms.unwrap_or(NOTIFY_MS_DEFAULT),
            parameters: None,
            routed: Default::default(),
            chosen: None,
            dedupe: self.dedupe_key(step)?,
        };
        Ok(Opening {
            shared,
            tasks: NewTasks::Each(tasks),
            gated: None,
        })
    }

    /// How many messages there are in all, and the next of them.
    fn item_messages(
        &self,
        step: u16,
        declared: &Step,
        message: Message<'_>,
        sources: &Sources<'_>,
        from: u32,
    ) -> Result<(usize, Vec<NewTask>), String> {
        let scope = self.scope(sources);
        let (_, Items::Values(items)) = self.items(declared, &scope)? else {
            return Err("a `notify` runs on no host".into());
        };
        let each = |(item, _): (Value, u32)| (0..message.to.len() as u32).map(move |to| (item.clone(), to));
        let (gone, to_notify) = self.without_task(step, items.into_iter().flat_map(each).collect(), from);
        let total = self.kept(step, from) + gone.len() + to_notify.len();
        if total > STEP_TASKS_MAX {
            return Err(format!(
                "the step has {total} tasks; the limit is {STEP_TASKS_MAX}"
            ));
        }
        let tasks = to_notify.iter().map(|(item, to)| {
            let render = |scope: &Scope<'_>| Ok(message.render(scope, &message.to[*to as usize])?.1);
            self.new_task(declared, &scope, sources, Some(&render), (&[], 0, Some(item)))
        });
        let groups = self.run.groups(step, total as u32);
        let tasks = groups.fill(gone.into_iter().chain(tasks));
        Ok((total, take_within_budget(tasks, total)?))
    }
}
