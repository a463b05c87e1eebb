//! The constants that a step needs, and that the cluster does not have.

use std::collections::BTreeSet;

use expr::eval::{self, Fact, Facts};
use serde_json::Value;

use crate::manifest::{
    Expression, FanOut, Kind, Manifest, OnFailure, Step, TargetSource, Template, TriggerOn,
};

/// The missing `config` paths, such as `config.firewalls`, that a step reads without a `has` guard.
pub fn missing_constants(step: &Step, config: &Value) -> BTreeSet<String> {
    missing_in(step.when.as_ref(), expressions(step), config)
}

/// The same for what is read outside of steps: by triggers, inputs and target sets.
pub fn missing_constants_at_start(manifest: &Manifest, config: &Value) -> BTreeSet<String> {
    let mut all = Vec::new();
    for trigger in &manifest.triggers {
        all.extend(trigger.dedupe.iter().flat_map(|dedupe| dedupe.key.expressions()));
        all.extend(&trigger.when);
        match &trigger.on {
            TriggerOn::Event { when, .. } => all.extend(when),
            TriggerOn::Threshold { when, by, .. } => all.extend(when.iter().chain([by])),
            TriggerOn::Schedule { .. }
            | TriggerOn::Submission { .. }
            | TriggerOn::Webhook { .. }
            | TriggerOn::Change(_) => {}
        }
    }
    let from = manifest.inputs.values().filter_map(|input| input.from.as_ref());
    all.extend(from.flat_map(Template::expressions));
    for set in manifest.targets.values() {
        match &set.source {
            TargetSource::Hosts(list) => all.extend(list.expressions()),
            TargetSource::Select(condition) => all.push(condition),
        }
    }
    missing_in(None, all, config)
}

fn missing_in(when: Option<&Expression>, expressions: Vec<&Expression>, config: &Value) -> BTreeSet<String> {
    let mut missing = BTreeSet::new();
    let mut look = |expression: &Expression, asked: &Facts| {
        let parsed = eval::parse(&expression.0).ok()?;
        eval::reads(&parsed, &mut |path, known| {
            if let Some(path) = absent(path, config) {
                let there = Fact::There(path.to_vec());
                if !known.contains(&there) && !asked.contains(&there) {
                    missing.insert(path.join("."));
                }
            }
        });
        Some(parsed)
    };
    let reads_any = |expression: &&Expression| expression.0.contains("config");
    // A `has` in the step's condition guards all its other expressions.
    let when = when.filter(reads_any);
    let when = when.and_then(|when| look(when, &Facts::new()));
    let asked = when.map_or(Facts::new(), |when| eval::implied(&when, true));
    for expression in expressions.into_iter().filter(reads_any) {
        look(expression, &asked);
    }
    missing
}

/// The path up to its first missing name.
fn absent<'p>(path: &'p [String], config: &Value) -> Option<&'p [String]> {
    let (_, names) = path.split_first().filter(|(root, _)| *root == "config")?;
    let mut value = config;
    for (at, name) in (1..).zip(names) {
        match value.get(name) {
            Some(inner) => value = inner,
            None => return Some(&path[..=at]),
        }
    }
    None
}

/// All expressions of a step but its `when`.
fn expressions(step: &Step) -> Vec<&Expression> {
    let mut all = Vec::new();
    let mut templates: Vec<&Template> = Vec::new();
    all.extend(&step.strategy.fail_when);
    all.extend(&step.expect);
    all.extend(step.retry.iter().flat_map(|retry| &retry.when));
    all.extend(step.gate.iter().flat_map(|gate| &gate.when));
    all.extend(step.probe.iter().map(|probe| &probe.expect));
    templates.extend(step.probe.iter().flat_map(|probe| probe.with.values()));
    templates.extend(step.compensate.iter().flat_map(|undo| undo.with.values()));
    if let FanOut::ForEach { list, host, .. } = &step.over {
        all.push(list);
        all.extend(host.iter().map(|host| &host.id));
    }
    templates.extend(step.computed_delay.iter().map(|delay| delay.template()));
    templates.extend(step.dedupe.iter().map(|dedupe| &dedupe.key));
    templates.extend(step.narrowing.iter().map(|set| &set.hosts));
    if let OnFailure::Then { notify, .. } = &step.on_failure {
        templates.extend(notify);
    }
    match &step.kind {
        Kind::Do { with, .. } | Kind::Playbook { with, .. } => templates.extend(with.values()),
        Kind::Decide { rules } => {
            all.extend(rules.iter().flat_map(|rule| &rule.when));
            templates.extend(rules.iter().flat_map(|rule| rule.set.values()));
        }
        Kind::Score { rules } => all.extend(rules.iter().map(|rule| &rule.when)),
        Kind::Ask { text, form, .. } => {
            templates.extend(text);
            templates.extend(form.values().flat_map(|field| &field.default));
        }
        Kind::Notify { to, severity, text } => {
            templates.extend(to);
            templates.extend(severity);
            templates.push(text);
        }
        Kind::WaitEvent { when, .. } => all.extend(when),
    }
    for template in templates {
        all.extend(template.expressions());
    }
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_not_asked_for_must_be_there() {
        let config = json!({"allowlist": [], "net": {"dns": "10.0.0.1"}});
        for (step, expected) in [
            (
                "decide: [{when: \"'a' in config.allowlist\", set: {x: 1}}, {else: {x: 2}}]",
                "",
            ),
            (
                "decide: [{when: \"'a' in config.denylist\", set: {x: 1}}, {else: {x: 2}}]",
                "config.denylist",
            ),
            (
                "foreach: {in: config.firewalls, as: f}, do: http.call, with: {connection: \"${f}\", method: GET, path: \"/${config.net.ntp}\"}",
                "config.firewalls config.net.ntp",
            ),
            (
                "foreach: {in: \"has(config.firewalls) ? config.firewalls : []\", as: f}, do: http.call, with: {connection: \"${f}\", method: GET, path: /}",
                "",
            ),
            (
                "when: has(config.hook), do: http.call, with: {connection: \"${config.hook}\", method: GET, path: /}",
                "",
            ),
            (
                "when: config.hook.on, do: http.call, with: {connection: \"${config.hook.name}\", method: GET, path: /}",
                "config.hook",
            ),
        ] {
            let text = format!("playbook: p\nversion: 1\nsteps:\n  a: {{{step}}}\n");
            let compiled = crate::compile(&text).unwrap_or_else(|problems| panic!("{problems}"));
            let missing: Vec<_> = missing_constants(&compiled.manifest.steps[0], &config)
                .into_iter()
                .collect();
            assert_eq!(missing.join(" "), expected, "{step}");
        }
    }
}
