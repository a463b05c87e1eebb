//! Repairs identifiers that have the right UUID and the wrong prefix.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::super::id::Id;
use super::super::violation::Path;
use super::{Repairs, text};

pub(super) fn repair(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    if let Some(start) = misnamed_start(root) {
        repairs.add(
            &Path::Root.name("workflow_start"),
            format!("written as `{start}`, which has the same UUID"),
        );
        root.insert("workflow_start".to_owned(), start.into());
    }
    let names = renames(root, repairs);
    if !names.is_empty() {
        root.values_mut().for_each(|value| rename(value, &names));
    }
}

/// The end of an identifier, where its UUID is.
pub(super) fn uuid_in(id: &str) -> Option<&str> {
    id.get(id.len().checked_sub(uuid::fmt::Hyphenated::LENGTH)?..)
}

/// The start step, if `workflow_start` names it with another prefix, such as the `step--` of CACAO 1.
fn misnamed_start(root: &Map<String, Value>) -> Option<String> {
    let (given, steps) = (text(root, "workflow_start")?, root.get("workflow")?);
    let start = format!("start--{}", uuid_in(given)?);
    (steps.get(given).is_none() && steps.get(&start).is_some()).then_some(start)
}

/// New identifiers for agents, targets and logins whose identifier does not begin with their type.
fn renames(root: &Map<String, Value>, repairs: &mut Repairs) -> BTreeMap<String, String> {
    let mut renamed = BTreeMap::new();
    let path = Path::Root;
    for dictionary in [
        "agent_definitions",
        "target_definitions",
        "authentication_info_definitions",
    ] {
        let path = path.name(dictionary);
        let mut taken = BTreeSet::new();
        for (id, definition) in root
            .get(dictionary)
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
        {
            let kind = definition.get("type").and_then(Value::as_str).unwrap_or_default();
            let Some(uuid) = uuid_in(id) else { continue };
            let name = format!("{kind}--{uuid}");
            // A name that is taken would replace another definition.
            let is_free = root[dictionary].get(&name).is_none() && taken.insert(name.clone());
            if is_free && Id::parse(&name).is_some() {
                repairs.add(
                    &path.name(id),
                    format!("named `{name}` after its type, here and where it is referred to"),
                );
                renamed.insert(id.clone(), name);
            }
        }
    }
    renamed
}

pub(super) fn rename(value: &mut Value, names: &BTreeMap<String, String>) {
    match value {
        Value::String(text) => {
            if let Some(name) = names.get(text) {
                text.clone_from(name);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| rename(item, names)),
        Value::Object(entries) => {
            let renamed: Vec<String> = entries
                .keys()
                .filter(|id| names.contains_key(*id))
                .cloned()
                .collect();
            for id in renamed {
                if let Some(value) = entries.remove(&id) {
                    entries.insert(names[&id].clone(), value);
                }
            }
            entries.values_mut().for_each(|value| rename(value, names));
        }
        _ => {}
    }
}
