//! Rewrites the workflow of a CACAO 1 document in the terms of CACAO 2.0.
//!
//! Variables and targets changed their meaning between the versions, so a document that has them stays refused.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::super::violation::Path;
use super::identifiers::{rename, uuid_in};
use super::{Repairs, steps_mut, text};

pub(super) fn repair(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    if !matches!(text(root, "spec_version"), Some("1.0" | "1.1"))
        || root.contains_key("targets")
        || root.values().any(|value| value.to_string().contains("$$"))
    {
        return;
    }
    root.insert("spec_version".to_owned(), "cacao-2.0".into());
    repairs.add(
        &Path::Root.name("spec_version"),
        "CACAO 1: its steps get the types and identifiers of CACAO 2.0",
    );
    let ids: Vec<String> = steps_mut(root).map(|(id, _)| id.clone()).collect();
    let mut names = BTreeMap::new();
    for (id, step) in steps_mut(root) {
        let kind = match text(step, "type") {
            Some("single") => "action",
            Some("playbook") => "playbook-action",
            Some(kind) => kind,
            None => continue,
        };
        // Steps that share a UUID would replace each other.
        let is_unique = |uuid: &&str| ids.iter().filter(|id| id.ends_with(uuid)).count() == 1;
        if let Some(uuid) = uuid_in(id).filter(is_unique) {
            names.insert(id.clone(), format!("{kind}--{uuid}"));
        }
        step.insert("type".to_owned(), kind.into());
        for (name, value) in step {
            match (name.as_str(), value) {
                ("on_true" | "on_false", edge) => unwrap_single(edge),
                ("cases", Value::Object(cases)) => cases.values_mut().for_each(unwrap_single),
                _ => {}
            }
        }
    }
    root.values_mut().for_each(|value| rename(value, &names));
}

/// A branch of CACAO 1 is a list of steps.
fn unwrap_single(edge: &mut Value) {
    if let Some([step]) = edge.as_array().map(Vec::as_slice) {
        *edge = step.clone();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::{Mode, id::uuid_of, import};

    fn document(instruction: &str) -> String {
        let [start, choose, act, end] = ["a", "b", "c", "d"].map(|name| format!("step--{}", uuid_of(name)));
        let time = "2022-01-01T00:00:00.000Z";
        let commands = json!([{"type": "manual", "command": instruction}]);
        json!({
            "type": "playbook", "spec_version": "1.0", "name": "Old", "created": time, "modified": time,
            "id": format!("playbook--{}", uuid_of("e")), "created_by": format!("identity--{}", uuid_of("f")),
            "workflow_start": start,
            "workflow": {
                &start: {"type": "start", "on_completion": choose},
                &choose: {"type": "if-condition", "name": "Infected?", "on_true": [act], "on_false": [end]},
                &act: {"type": "single", "commands": commands, "on_completion": end},
                &end: {"type": "end"},
            },
        })
        .to_string()
    }

    #[test]
    fn a_lenient_import_takes_a_workflow_without_variables() {
        let plain = document("Pull the cable");
        let imported = import(&plain, Mode::Lenient).expect("imported");
        assert!(imported.mapped.text.contains("Pull the cable"));
        import(&plain, Mode::Strict).expect_err("another version");
        import(&document("Unplug $$host$$"), Mode::Lenient).expect_err("a variable");
    }
}
