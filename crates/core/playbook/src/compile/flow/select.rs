//! The origins of a field, and whether the field is optional.

use std::collections::BTreeMap;

use serde_json::Value;

use super::Flow;
use super::origin::{Leaf, Origins, Part};
use crate::manifest::{Kind, Manifest, Step, Template, TriggerOn, Type};

/// The result of `value.name`.
#[derive(Default)]
pub(super) struct Selected<'a> {
    pub origins: Origins<'a>,
    /// The optional fields that it reads: the number of each, and its action.
    pub optional: Vec<(usize, &'a str)>,
}

impl<'a> Flow<'a> {
    pub(super) fn select(&mut self, value: &Origins<'a>, name: &'a str) -> Selected<'a> {
        let mut selected = Selected::default();
        for origin in &value.0 {
            if let Some(part) = origin.within.last() {
                if *part == Part::Field(name) {
                    selected.origins.add(origin.unwrapped());
                }
                continue;
            }
            self.reads_coverage |= name == "coverage" && matches!(origin.leaf, Leaf::Step(_) | Leaf::Task(_));
            self.reads_labels_of_task |= name == "labels" && matches!(origin.leaf, Leaf::HostOfTask);
            if let Leaf::Action { step, action, schema } = origin.leaf
                && let Some(field) = schema["properties"].get(name)
                && is_optional(schema, name)
                && !is_promised(step, action, name)
            {
                let next = self.optional.len();
                let number = *self
                    .optional
                    .entry((&step.name, std::ptr::from_ref(field)))
                    .or_insert(next);
                if !origin.present.contains(number) {
                    selected.optional.push((number, action));
                }
            }
            let field = self
                .field(&origin.leaf, name)
                .unwrap_or_else(|| Leaf::Unknown.into());
            selected.origins.add(field.with_present(&origin.present));
        }
        selected
    }

    fn field(&self, leaf: &Leaf<'a>, name: &'a str) -> Option<Origins<'a>> {
        let field = match (leaf, name) {
            (Leaf::Inputs, _) => Leaf::Declared(&self.manifest.inputs.get(name)?.kind),
            (Leaf::Declared(Type::Map(value)), _) => Leaf::Declared(value),
            (Leaf::Host | Leaf::HostOfTask, "id") => Leaf::Declared(&Type::Host),
            (Leaf::Group, "key") if groups_by_host_name(self.manifest) => Leaf::Declared(&Type::Host),
            (Leaf::Group, "events") | (Leaf::Event(_), _) => Leaf::Event(name),
            (Leaf::Steps, _) => Leaf::Step(&self.steps.find(name)?.step),
            (Leaf::Step(step), "here") => Leaf::Task(step),
            (Leaf::Step(step), "items" | "ok" | "failed" | "unknown") => {
                return Some(Origins::from(Leaf::Task(step)).within(Part::Item));
            }
            (Leaf::Step(step) | Leaf::Task(step), "output") => output_of(step),
            (Leaf::Step(step), "all") => output_of(step),
            (Leaf::Task(_), "target") => Leaf::HostOfTask,
            (Leaf::Output(step), _) => match &step.kind {
                Kind::Ask { form, .. } => Leaf::Declared(&form.get(name)?.input.kind),
                _ => return self.decided.get(step.name.as_str())?.get(name).cloned(),
            },
            (&Leaf::Action { step, action, schema }, _) => Leaf::Action {
                step,
                action,
                schema: schema["properties"].get(name)?,
            },
            _ => return None,
        };
        Some(field.into())
    }
}

pub(super) fn output_of(step: &Step) -> Leaf<'_> {
    match &step.kind {
        Kind::Do { action, .. } => action_output(step, action),
        Kind::WaitEvent { .. } => Leaf::Event(""),
        _ => Leaf::Output(step),
    }
}

pub(super) fn action_output<'a>(step: &'a Step, action: &'a str) -> Leaf<'a> {
    step.action_named(action)
        .map_or(Leaf::Unknown, |declared| Leaf::Action {
            step,
            action,
            schema: declared.output_schema(),
        })
}

/// Open objects are another system's data. Their schemas do not say which fields are always there.
fn is_optional(object: &Value, field: &str) -> bool {
    let mut required = object["required"].as_array().into_iter().flatten();
    object["additionalProperties"] == false && !required.any(|name| name == field)
}

/// The parameters with which a step, or else its probe, calls an action.
pub(super) fn parameters_of<'a>(step: &'a Step, action: &str) -> Option<&'a BTreeMap<String, Template>> {
    match (&step.kind, &step.probe) {
        (Kind::Do { action: own, with }, _) if own == action => Some(with),
        (_, probe) => Some(&probe.as_ref()?.with),
    }
}

/// Whether the way that an action is called makes an optional field certain.
fn is_promised(step: &Step, action: &str, field: &str) -> bool {
    let Some(with) = parameters_of(step, action) else {
        return false;
    };
    let is_set = |parameter: &str| match with.get(parameter) {
        None | Some(Template::Literal(Value::Bool(false))) => false,
        Some(Template::Literal(Value::Array(items))) => !items.is_empty(),
        Some(_) => true,
    };
    let promise = catalogue::find(action).and_then(catalogue::Action::promise);
    promise.is_some_and(|promise| promise.covers(field, is_set))
}

/// Whether every threshold groups by a `hostname`. Other typed keys are recognised by their form when they are compared.
fn groups_by_host_name(manifest: &Manifest) -> bool {
    let is_path = |text: &str| {
        text.chars()
            .all(|c| c.is_ascii_alphanumeric() || "._".contains(c))
    };
    manifest.triggers.iter().all(|trigger| match &trigger.on {
        TriggerOn::Threshold { by, .. } => by.0.strip_suffix(".hostname").is_some_and(is_path),
        _ => true,
    })
}
