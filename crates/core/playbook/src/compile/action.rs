//! Checks the parameters of an action, as far as they are literal.

use std::collections::BTreeMap;

use expr::Place;
use expr::document::{ReadFields, SCOPE};
use expr::nearest;
use expr::yaml::{Data, Node};
use serde_json::Value;

use super::Compiler;
use super::types::cannot_give;
use crate::manifest::{Kind, Step, TargetSet, TargetSource, Template};

/// The code of a parameter that only a full check finds invalid. Only `validate` refuses it.
pub(super) const INVALID_PARAMETER: &str = "E0331";

impl Compiler {
    /// Checks that the action exists and that its literal parameters are valid.
    pub(super) fn action(
        &mut self,
        name: &str,
        place: Place,
        with: &mut BTreeMap<String, Template>,
        places: &BTreeMap<String, Place>,
    ) {
        let Some(action) = self.actions.action(name) else {
            let hint = nearest::hint(name, self.actions.with_built_in().iter().map(|a| a.name));
            self.problem("E0130", place, format!("there is no action `{name}`"), hint);
            return;
        };
        for (given, template) in with.iter_mut() {
            let schema = &action.parameters_schema()["properties"][given];
            let at = places.get(given).copied().unwrap_or(place);
            self.warn_refanged(at, &respell(template, schema));
            self.warn_pasted(given, template, schema, at);
        }
        let with = &*with;
        let parameters = action.parameters();
        let mut misspelt = Vec::new();
        for (given, at) in places {
            if !parameters.iter().any(|p| p.name == *given) {
                misspelt.extend(nearest::nearest(
                    given,
                    parameters.iter().map(|p| p.name.as_str()),
                ));
                let hint = nearest::hint(given, parameters.iter().map(|p| p.name.as_str()));
                self.problem("E0131", *at, format!("`{name}` has no parameter `{given}`"), hint);
            }
        }
        let required_here = self.check_placement(action, places);
        let is_required = |p: &catalogue::Parameter| p.required || required_here.contains(&p.name.as_str());
        for parameter in parameters.iter().filter(|p| {
            is_required(p) && !places.contains_key(&p.name) && !misspelt.contains(&p.name.as_str())
        }) {
            let message = format!("`{name}` needs `{}`: {}", parameter.name, parameter.description);
            self.problem(
                "E0132",
                place,
                message,
                format!("add `{}:` under `with:` ({})", parameter.name, parameter.kind),
            );
        }
        // Parameters are checked one at a time, so that each finding has its own place.
        for (given, template) in with {
            if let (Some((what, wanted)), Some(at)) =
                (cannot_give(action, given, template), places.get(given))
            {
                self.problem(
                    "E0314",
                    *at,
                    format!("`{name}`: `{given}` must be {wanted}, found {what}"),
                    format!("see `cordon action describe {name}`"),
                );
            }
            let schema = action
                .parameters_schema()
                .get("properties")
                .and_then(|all| all.get(given));
            if let (Some(schema), Some(at)) = (schema, places.get(given)) {
                for finding in field_errors(template, schema, given) {
                    let hint = format!("see `cordon action describe {name}`");
                    self.problem("E0133", *at, format!("`{name}`: {finding}"), hint);
                }
            }
            let (Template::Literal(value), Some(at)) = (template, places.get(given)) else {
                continue;
            };
            if !parameters.iter().any(|p| p.name == *given) {
                continue;
            }
            for finding in findings_of(action, given, value) {
                self.problem(
                    "E0133",
                    *at,
                    format!("`{name}`: {finding}"),
                    format!("see `cordon action describe {name}`"),
                );
            }
        }
        // Rules over several parameters can be judged when all of them are literal.
        let literal: Option<serde_json::Map<String, Value>> = with
            .iter()
            .map(|(given, template)| match template {
                Template::Literal(value) => Some((given.clone(), value.clone())),
                _ => None,
            })
            .collect();
        if let Some(all) = literal.filter(|all| !all.is_empty() && misspelt.is_empty()) {
            for finding in action.check_alternatives(&all.into()) {
                self.problem(
                    "E0133",
                    place,
                    format!("`{name}`: {finding}"),
                    format!("see `cordon action describe {name}`"),
                );
            }
        }
        self.check_known_parts(action, place, with, places);
        if action.name == catalogue::INCIDENT_OPEN.name {
            self.warn_merged_incidents(place, with);
        }
    }

    /// The name of a target set with the hosts that the step's action declares, if that is a program.
    pub(super) fn hosts_of_program(&mut self, step: &BTreeMap<&str, &Node>) -> Option<(Place, String)> {
        let node = step.get("do").filter(|_| !step.contains_key("targets"))?;
        let Data::Text(action) = &node.data else {
            return None;
        };
        let declaration = self
            .actions
            .action(action)?
            .custom()
            .filter(|custom| custom.is_program())?;
        let set = TargetSet {
            source: TargetSource::Hosts(Template::Literal(declaration.hosts.clone().into())),
            max: None,
            allow_empty: false,
        };
        let name = format!("hosts_of_{}", action.replace('.', "_"));
        self.sets_of_programs.insert(name.clone(), set);
        Some((node.place, name))
    }

    /// Gives a step the declarations of its custom actions, and keeps the texts of their integrations for the manifest.
    pub(super) fn pin_custom_actions(&mut self, step: &mut Step) {
        let own = match &step.kind {
            Kind::Do { action, .. } => Some(action),
            _ => None,
        };
        let names = [
            own,
            step.compensate.as_ref().map(|undo| &undo.action),
            step.probe.as_ref().map(|probe| &probe.action),
        ];
        let custom = names
            .into_iter()
            .flatten()
            .filter(|name| catalogue::find(name).is_none());
        for (custom, text) in custom.filter_map(|name| self.actions.find(name)) {
            self.integrations
                .insert(custom.declaration().text_sha256.clone(), text.clone());
            step.custom_actions.push(*custom);
        }
    }

    /// Checks the literals as the executor will, also those beside expressions. Each parameter gets one error at most.
    fn check_known_parts(
        &mut self,
        action: &catalogue::Action,
        place: Place,
        with: &BTreeMap<String, Template>,
        places: &BTreeMap<String, Place>,
    ) {
        let known = with.iter().map(|(name, template)| (name, known_parts(template)));
        let has_error = places.values().any(|at| self.has_error_at(*at));
        for finding in action.check_known_parameters(&known.collect()) {
            let parameter = finding
                .strip_prefix('`')
                .and_then(|rest| rest.split(['`', '.', '[']).next());
            let at = match parameter {
                Some(name) => places.get(name).copied(),
                // It is about the parameters as a whole, so any other error may be its cause.
                None => Some(place).filter(|_| !has_error),
            };
            if let Some(at) = at.filter(|at| !self.has_error_at(*at)) {
                let hint = format!("see `cordon action describe {}`", action.name);
                self.problem(
                    INVALID_PARAMETER,
                    at,
                    format!("`{}`: {finding}", action.name),
                    hint,
                );
            }
        }
    }

    /// Warns if all items of a `foreach` open the same incident.
    fn warn_merged_incidents(&mut self, place: Place, with: &BTreeMap<String, Template>) {
        let Some(item) = self.item.clone() else { return };
        // A name that Cordon does not bind is the item, or a value that may be computed from it.
        let varies = |parameter: &str| {
            let expressions = with.get(parameter).into_iter().flat_map(Template::expressions);
            let mut parsed = expressions.filter_map(|expression| expr::eval::cached(expression).ok());
            parsed.any(|parsed| parsed.names.iter().any(|name| !SCOPE.contains(&name.as_str())))
        };
        let is_meant = with.contains_key("dedupe_key") && !varies("title");
        if !is_meant && !varies("dedupe_key") && !varies("category") {
            self.problem(
                "W0420",
                place,
                "all items have the same `category` and `dedupe_key`, so the first opens an incident and the others join it",
                format!("for one incident each, give a `dedupe_key` that reads `{item}`, such as \"${{run.id}}-${{{item}}}\""),
            );
        }
    }

    /// Refuses parameters that do not apply where the action runs. Returns those that this place requires.
    fn check_placement(
        &mut self,
        action: &catalogue::Action,
        places: &BTreeMap<String, Place>,
    ) -> &'static [&'static str] {
        if action.runs_on != catalogue::RunsOn::Either {
            return &[];
        }
        let (placement, elsewhere, hint) = match places.contains_key(catalogue::CONNECTION) {
            true => (
                action.over_connection(),
                "on hosts",
                "leave it out, or use `targets` in place of `connection`",
            ),
            false => (
                action.on_hosts(),
                "over a connection",
                "leave it out, or use `connection` in place of `targets`",
            ),
        };
        for (given, at) in places {
            if placement.refused.contains(&given.as_str()) {
                let message = format!("`{}` takes `{given}` only {elsewhere}", action.name);
                self.problem("E0131", *at, message, hint);
            }
        }
        placement.required
    }
}

/// A template's value, with null for each part that has an expression.
fn known_parts(template: &Template) -> Value {
    match template {
        Template::Literal(value) => value.clone(),
        Template::List(items) => items.iter().map(known_parts).collect(),
        Template::Map(fields) => fields
            .iter()
            .map(|(name, field)| (name, known_parts(field)))
            .collect(),
        Template::Expression(_) | Template::Text(_) => Value::Null,
    }
}

/// The schema's findings about one literal parameter, without those about other parameters that are missing.
fn findings_of(action: &catalogue::Action, name: &str, value: &Value) -> Vec<String> {
    let mut findings = action.check_parameter(name, value);
    if findings.is_empty() && action.name == catalogue::EVENTS_SEARCH.name {
        findings.extend(value.as_str().and_then(|text| search_finding(name, text)));
    }
    findings
}

/// The catalogue knows neither expressions nor the classes of OCSF.
fn search_finding(parameter: &str, text: &str) -> Option<String> {
    let problem = match parameter {
        "where" => expr::eval::Condition::check(text).err()?,
        "class" if expr::ocsf::class_uid(text).is_none() => {
            let hint = nearest::hint(text, expr::ocsf::CLASSES.iter().map(|(_, name)| *name));
            format!("`{text}` is not an OCSF class; {hint}")
        }
        _ => return None,
    };
    Some(format!("`{parameter}`: {problem}"))
}

/// Gives typed literals the spelling that agents read. Returns those that were defanged.
fn respell(template: &mut Template, schema: &Value) -> Vec<String> {
    match template {
        Template::Literal(value) => {
            let written = value.clone();
            catalogue::canonical(schema, value);
            values::refanged_texts(&written, value)
        }
        Template::List(items) => items
            .iter_mut()
            .flat_map(|item| respell(item, &schema["items"]))
            .collect(),
        Template::Map(fields) => {
            let schema_of = |name: &str| {
                schema["properties"]
                    .get(name)
                    .unwrap_or(&schema["additionalProperties"])
            };
            fields
                .iter_mut()
                .flat_map(|(name, field)| respell(field, schema_of(name)))
                .collect()
        }
        Template::Text(_) | Template::Expression(_) => Vec::new(),
    }
}

/// Adds the catalogue's defaults, so that plans show them and agents of any version get them.
pub(super) fn with_defaults(
    action: Option<&catalogue::Action>,
    mut with: BTreeMap<String, Template>,
) -> BTreeMap<String, Template> {
    for (name, value) in action.into_iter().flat_map(|action| action.defaults()) {
        with.entry(name.to_owned())
            .or_insert_with(|| Template::Literal(value.clone()));
    }
    with
}

/// The unknown and the missing fields of a template that contains expressions. The schema checks literals.
fn field_errors(template: &Template, schema: &Value, path: &str) -> Vec<String> {
    match template {
        Template::Map(fields) => {
            let known = schema.get("properties").and_then(Value::as_object);
            let mut found = Vec::new();
            if schema.get("additionalProperties") == Some(&Value::Bool(false))
                && let Some(known) = known
            {
                let strange = fields.keys().filter(|field| !known.contains_key(*field));
                found.extend(strange.map(|field| format!("`{path}`: unknown field `{field}`")));
            }
            let required = schema.get("required").and_then(Value::as_array);
            let required = required.into_iter().flatten().filter_map(Value::as_str);
            let missing = required.filter(|field| !fields.contains_key(*field));
            found.extend(missing.map(|field| format!("`{path}`: `{field}` is missing")));
            for (field, template) in fields {
                if let Some(schema) = known.and_then(|known| known.get(field)) {
                    found.extend(field_errors(template, schema, &format!("{path}.{field}")));
                }
            }
            found
        }
        Template::List(items) => {
            let schema = schema.get("items").unwrap_or(&Value::Null);
            let each = (0..).zip(items);
            each.flat_map(|(at, item)| field_errors(item, schema, &format!("{path}[{at}]")))
                .collect()
        }
        Template::Literal(_) | Template::Text(_) | Template::Expression(_) => Vec::new(),
    }
}
