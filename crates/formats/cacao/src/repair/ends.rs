//! Gives an end step to each step that leads nowhere, and to each branch that shares its end.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::super::flow::{SEQUENCE, branches};
use super::super::id::uuid_of;
use super::super::violation::Path;
use super::super::vocabulary::STEP_TYPES;
use super::{Repairs, text};

pub(super) fn repair(root: &mut Map<String, Value>, repairs: &mut Repairs) {
    let Some(Value::Object(steps)) = root.get("workflow") else {
        return;
    };
    let path = Path::Root;
    let path = path.name("workflow");
    let is = |id: &str, kind: &str| {
        steps
            .get(id)
            .and_then(|step| step.get("type"))
            .is_some_and(|own| own == kind)
    };
    // The edges that get a new end: step, property and case.
    let mut own_end: Vec<(String, &'static str, Option<String>)> = Vec::new();
    let mut used: BTreeSet<&str> = BTreeSet::new();
    for (id, step) in steps {
        let Some(step) = step.as_object() else { continue };
        let known = text(step, "type").is_some_and(|kind| STEP_TYPES.contains(&kind) && kind != "end");
        if known && SEQUENCE.iter().all(|name| !step.contains_key(*name)) {
            own_end.push((id.clone(), "on_completion", None));
            repairs.add(&path.name(id), "leads to a new end step");
        }
        // A branch that is nothing but an end, or whose steps lead to an end that others use.
        for branch in branches(step) {
            let case = (branch.property == "cases").then(|| branch.case.to_owned());
            if is(branch.to, "end") && !used.insert(branch.to) && branch.property != "next_steps" {
                repairs.add(
                    &path.name(id).name(branch.property),
                    "this branch has an end of its own now",
                );
                own_end.push((id.clone(), branch.property, case));
            }
        }
    }
    let regions = regions(root, steps);
    let mut taken: BTreeMap<&str, &BTreeSet<usize>> = BTreeMap::new();
    for (id, step) in steps {
        let Some(step) = step.as_object() else { continue };
        for name in SEQUENCE {
            let Some(to) = text(step, name).filter(|to| is(to, "end")) else {
                continue;
            };
            let (Some(region), false) = (
                regions.get(id.as_str()),
                own_end.iter().any(|(own, ..)| own == id),
            ) else {
                continue;
            };
            // The first region keeps the end.
            let keeps = taken.entry(to).or_insert(region);
            if *keeps != region || used.contains(to) {
                repairs.add(&path.name(id).name(name), "leads to an end of its own branch now");
                own_end.push((id.clone(), name, None));
            }
        }
    }
    let Some(Value::Object(steps)) = root.get_mut("workflow") else {
        return;
    };
    for (id, property, case) in own_end {
        let seed = format!("{id} {property} {}", case.as_deref().unwrap_or_default());
        let end = format!("end--{}", uuid_of(&seed));
        steps.insert(end.clone(), serde_json::json!({"type": "end"}));
        let Some(Value::Object(step)) = steps.get_mut(&id) else {
            continue;
        };
        match case {
            Some(case) => {
                if let Some(Value::Object(cases)) = step.get_mut(property) {
                    cases.insert(case, Value::String(end));
                }
            }
            None => {
                step.insert(property.to_owned(), Value::String(end));
            }
        }
    }
}

/// For each step the branches from which it is reached in sequence; 0 is the workflow.
fn regions<'a>(
    root: &'a Map<String, Value>,
    steps: &'a Map<String, Value>,
) -> BTreeMap<&'a str, BTreeSet<usize>> {
    let mut entries: Vec<&str> = vec![text(root, "workflow_start").unwrap_or_default()];
    entries.extend(
        steps
            .values()
            .filter_map(Value::as_object)
            .flat_map(branches)
            .map(|branch| branch.to),
    );
    let mut regions: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
    for (number, entry) in entries.into_iter().enumerate() {
        let mut open = vec![entry];
        while let Some(id) = open.pop() {
            let Some((id, step)) = steps
                .get_key_value(id)
                .and_then(|(id, step)| Some((id, step.as_object()?)))
            else {
                continue;
            };
            if regions.entry(id).or_default().insert(number) {
                open.extend(SEQUENCE.iter().filter_map(|name| text(step, name)));
            }
        }
    }
    regions
}
