//! Evaluates which tasks a gate holds back, and renders questions.

use std::collections::BTreeMap;
use std::sync::Arc;

use expr::canonical::canonical_json;
use expr::eval::{Scope, steps_taken};
use playbook::manifest::{FanOut, Field, Gate, Step, Template};
use serde_json::{Map, Value};
use values::first_chars;

use super::run::RunPlanner;
use crate::command::{Decision, Gated, StepMetadata};
use crate::id::AgentId;
use crate::limits::{GATE_STEPS_MAX, OUTPUT_BYTES_MAX};
use crate::plan::untrusted_targeting::HostControlled;
use crate::sources::{Sources, parsed};
use crate::state::people::approvals::push_item;

/// The most characters shown of a condition's first evaluation error.
const PROBLEM_SHOWN: usize = 300;

/// Why all tasks wait, whatever the condition says.
const FACTS_DECIDE: &str = "the gate's condition reads what hosts report of themselves (target.facts, \
    target.os), so a host could bypass the approval: all tasks wait";

/// A task, as far as a gate looks at it: its host, and the JSON text of its item.
pub(super) type GatedTask<'a> = (u32, Option<&'a str>);

impl RunPlanner<'_> {
    /// Selects the tasks that need approval, numbered from `from`. None: the step has no gate. A task whose condition
    /// fails to evaluate needs approval.
    pub(super) fn gated<'a>(
        &self,
        declared: &Step,
        hosts: &[AgentId],
        from: u32,
        tasks: impl ExactSizeIterator<Item = GatedTask<'a>>,
    ) -> Option<Gated> {
        let gate = declared.gate.as_ref()?;
        let mut gated = Gated::default();
        let Some(when) = &gate.when else {
            return Some(gated);
        };
        let total = tasks.len();
        let chosen = HostControlled::by(when, StepMetadata::of(declared).impact);
        if chosen == HostControlled::Facts {
            gated
                .items
                .extend((total > 0).then(|| (from, from + total as u32 - 1)));
            gated.problem = Some(FACTS_DECIDE.to_owned());
            return Some(gated);
        }
        let sources = Sources::of([when]);
        let base = self.scope(&sources);
        let (mut broken, mut first) = (0, None);
        let begun_at = steps_taken();
        for (item, (host, value)) in (from..).zip(tasks) {
            let mut scope = base.child();
            if let Some(agent) = hosts.get(host as usize) {
                self.bind_host(&mut scope, &sources, agent, host);
            }
            if let (FanOut::ForEach { name, .. }, Some(value)) = (&declared.over, value) {
                self.bind_item(&mut scope, &sources, name, &parsed(value));
            }
            let agent = hosts.get(host as usize).and_then(|id| self.state.agent(id));
            if let Some(agent) = agent.filter(|agent| chosen == HostControlled::Ids && agent.unconfirmed) {
                broken += 1;
                first.get_or_insert_with(|| {
                    format!("{} chose its id itself, and nobody has confirmed it", agent.id)
                });
                push_item(&mut gated.items, item);
                continue;
            }
            let holds = match steps_taken() - begun_at < GATE_STEPS_MAX {
                true => holds(&scope, gate),
                false => Err("the condition is too costly for this many tasks".to_owned()),
            };
            match holds {
                Ok(false) => continue,
                Ok(true) => {}
                Err(why) => {
                    broken += 1;
                    first.get_or_insert(why);
                }
            }
            push_item(&mut gated.items, item);
        }
        gated.problem = first.map(|why| {
            let why = first_chars(&why, PROBLEM_SHOWN);
            format!(
                "the gate's condition could not be evaluated for {broken} of {total} tasks, so they wait for approval: {why}"
            )
        });
        Some(gated)
    }

    /// Opens an `ask` step. Returns true if it failed immediately.
    pub(super) fn ask(&mut self, step: u16, text: Option<&Template>, form: &BTreeMap<String, Field>) -> bool {
        match (self.question(text, form)).and_then(|question| Ok((question, self.dedupe_key(step)?))) {
            Ok(((text, defaults), dedupe)) => {
                self.decisions.push(Decision::Ask {
                    run: self.run.id,
                    step,
                    text,
                    defaults,
                    dedupe,
                });
                self.set_running(step);
                false
            }
            Err(why) => self.close(step, crate::state::StepStatus::Failed, &why),
        }
    }

    fn question(
        &self,
        text: Option<&Template>,
        form: &BTreeMap<String, Field>,
    ) -> Result<(String, Arc<str>), String> {
        let mut sources = Sources::default();
        let defaults = || {
            form.iter()
                .filter_map(|(name, field)| Some((name, field, field.default.as_ref()?)))
        };
        text.into_iter().for_each(|t| sources.add_template(t));
        defaults().for_each(|(_, _, default)| sources.add_template(default));
        let scope = self.scope(&sources);
        let text = text
            .map(|text| scope.render_text(text))
            .transpose()
            .map_err(|why| format!("expression: text: {why}"))?
            .unwrap_or_default();
        let mut values = Map::new();
        for (name, field, default) in defaults() {
            let value = scope
                .render(default)
                .map_err(|why| format!("expression: the default of {name}: {why}"))?;
            let value = playbook::check_field(field, &value)
                .map_err(|why| format!("form: the default of {name}: {why}"))?;
            values.insert(name.clone(), value);
        }
        let defaults = canonical_json(&Value::Object(values));
        let size = text.len() + defaults.len();
        if size > OUTPUT_BYTES_MAX {
            return Err(format!(
                "form: the defaults have {size} bytes; the limit is {OUTPUT_BYTES_MAX}"
            ));
        }
        Ok((text, defaults.into()))
    }
}

fn holds(scope: &Scope<'_>, gate: &Gate) -> Result<bool, String> {
    let when = gate.when.as_ref();
    when.map_or(Ok(true), |when| scope.test(when).map_err(|why| why.to_string()))
}
