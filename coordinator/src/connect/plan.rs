//! Finds steps that are certain to fail because of a missing connection or an unsupported message destination.

use std::collections::BTreeMap;

use engine::plan::Plan;
use playbook::eval::Scope;
use playbook::manifest::{Kind, OnFailure, Step, Template};
use serde_json::Value;

use super::{Connections, notify};

impl Connections {
    /// Returns warnings about a plan's calls and messages. Values known only at run time are not checked.
    pub(crate) fn warnings(&self, plan: &Plan) -> Vec<String> {
        let mut scope = Scope::new();
        scope.bind("inputs", &plan.inputs);
        scope.bind("config", &plan.config);
        let known = |template: &Template| match scope.preview(template) {
            Value::String(text) if !text.contains("${") => Some(text),
            _ => None,
        };
        let is_skipped = |step: &&Step| {
            let when = step.when.clone().map(Template::Expression);
            when.is_some_and(|when| scope.preview(&when) == Value::Bool(false))
        };
        let steps = plan.manifest.steps.iter().chain(&plan.manifest.finally);
        let mut all = Vec::new();
        for step in steps.filter(|step| !is_skipped(step)) {
            let names = calls(step).filter_map(|with| known(with.get("connection")?));
            let calls = names.filter_map(|name| self.lack(&name));
            let messages = messages(step).filter_map(|to| notify::lack(self, &known(to)?));
            all.extend(
                calls
                    .chain(messages)
                    .map(|what| format!("step {}: {what}", step.name)),
            );
        }
        all
    }

    /// Returns a warning if this node has no connection with this name.
    pub(super) fn lack(&self, name: &str) -> Option<String> {
        let lacks = !self.by_name.contains_key(name);
        lacks.then(|| {
            format!("this coordinator has no connection {name:?}: what goes over it fails with no_connection")
        })
    }
}

/// The parameters of the calls that a step may make.
fn calls(step: &Step) -> impl Iterator<Item = &BTreeMap<String, Template>> {
    let does = match &step.kind {
        Kind::Do { action, with } => Some((action, with)),
        _ => None,
    };
    let undoes = step.compensate.as_ref().map(|undo| (&undo.action, &undo.with));
    let looks = step.probe.as_ref().map(|probe| (&probe.action, &probe.with));
    let all = does.into_iter().chain(undoes).chain(looks);
    all.filter(|(action, _)| *action == "http.call")
        .map(|(_, with)| with)
}

/// The recipients of a step's messages, including its failure notifications.
fn messages(step: &Step) -> impl Iterator<Item = &Template> {
    let told = match &step.kind {
        Kind::Notify { to, .. } => to.as_slice(),
        _ => &[],
    };
    let told_of_failure = match &step.on_failure {
        OnFailure::Then { notify, .. } => notify.as_slice(),
        _ => &[],
    };
    told.iter().chain(told_of_failure)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use engine::State;
    use engine::plan::{ClusterView, draw};
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_bound_to_fail_is_told() {
        let yaml = r#"
playbook: doomed
version: 1
inputs: {where: {type: string}}
steps:
  tell: {notify: {to: ["log:soc", "webhook:none", "email:a@example.org"], text: x}}
  call:
    needs: [tell]
    do: http.call
    with: {connection: "${inputs.where}", method: PUT, path: /a}
    compensate: {do: http.call, with: {connection: undo, method: DELETE, path: /a}}
    on_failure: {notify: ["pagerduty:soc"]}
  skipped: {when: inputs.where == "", notify: {to: ["webhook:${inputs.where}"], text: x}}
"#;
        let manifest = playbook::compile(yaml).unwrap().manifest;
        let ground = ClusterView::of(&State::default(), None, &BTreeSet::new());
        let plan = draw(manifest, json!({"where": "cmdb"}), json!({}), &ground, "ada").unwrap();
        let warnings = Connections::default().warnings(&plan);
        let about = |step: &str, what: &str| {
            let said =
                |warning: &&String| warning.starts_with(&format!("step {step}: ")) && warning.contains(what);
            warnings.iter().filter(said).count()
        };
        let told = [
            ("tell", "\"none\""),
            ("tell", "\"email\""),
            ("call", "\"cmdb\""),
            ("call", "\"undo\""),
            ("call", "\"pagerduty\""),
        ];
        assert!(
            told.iter().all(|(step, what)| about(step, what) == 1),
            "{warnings:?}"
        );
        assert_eq!(warnings.len(), told.len());
    }
}
