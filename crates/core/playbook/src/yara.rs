//! The YARA rules that a playbook scans with, as far as they are known before a run.
//!
//! This module finds the rules and locates their errors in the playbook. The caller compiles them.

use std::collections::BTreeSet;

use expr::eval::Scope;
use expr::yaml::{self, Data, Node};
use expr::{Place, Problem};
use serde_json::{Map, Value};

use crate::loops::Loops;
use crate::manifest::{Kind, Manifest, Template};

/// The action that scans with YARA rules, and its parameter that has them.
const SCAN: (&str, &str) = ("scan.yara", "rules");

/// The prefix of a parameter that names evidence.
const EVIDENCE: &str = "sha256:";

/// Rules that a step scans with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct YaraRules {
    /// The step's `rules` parameter: the text, or `sha256:HEX` of evidence that contains it.
    pub text: String,
    /// The step, as it is written.
    pub step: String,
}

impl YaraRules {
    /// The submission under which `cordon` stores long YARA rules, and rule sets of every kind.
    pub const SUBMISSION: &str = "yara-rules";

    /// The distinct rule texts that can be rendered from these values. Steps that the values skip are ignored. `config`
    /// has the cluster's constants, if they are known.
    pub fn of(manifest: &Manifest, loops: &Loops, inputs: &Value, config: Option<&Value>) -> Vec<YaraRules> {
        let mut scope = Scope::new();
        scope.bind("inputs", inputs);
        if let Some(config) = config {
            scope.bind("config", config);
        }
        let mut seen = BTreeSet::new();
        let mut found = Vec::new();
        for step in manifest.steps.iter().chain(&manifest.finally) {
            let Kind::Do { action, with } = &step.kind else {
                continue;
            };
            let Some(rules) = with.get(SCAN.1).filter(|_| action == SCAN.0) else {
                continue;
            };
            let skipped = step
                .when
                .as_ref()
                .is_some_and(|when| scope.test(when) == Ok(false));
            // Rules that cannot be rendered yet depend on the run.
            let Ok(Value::String(text)) = scope.render(rules) else {
                continue;
            };
            // A rule set was compiled when it was published.
            if skipped || text.is_empty() || text.starts_with("ruleset://") || !seen.insert(text.clone()) {
                continue;
            }
            let step = loops
                .find(&step.name)
                .map_or_else(|| step.name.clone(), |unrolled| unrolled.whole_name());
            found.push(YaraRules { text, step });
        }
        found
    }

    /// The rules that are known from the playbook and the defaults of its inputs.
    pub fn written(manifest: &Manifest, loops: &Loops) -> Vec<YaraRules> {
        let defaults = manifest
            .inputs
            .iter()
            .filter_map(|(name, input)| Some((name.clone(), input.default.clone()?)));
        let defaults = Value::Object(defaults.collect::<Map<_, _>>());
        let mut rules = YaraRules::of(manifest, loops, &defaults, None);
        // A default may be a placeholder. Only a plan that scans with it is refused.
        rules.retain(|rules| !has_only_comments(&rules.text));
        rules
    }

    /// The inputs that are passed unchanged as rules. A long text may be replaced by a reference to evidence.
    pub fn inputs(manifest: &Manifest) -> BTreeSet<&str> {
        manifest.inputs_passed_to(SCAN.0, SCAN.1)
    }

    /// The parameter value that names this evidence.
    pub fn named(sha256: &str) -> String {
        format!("{EVIDENCE}{sha256}")
    }

    /// The SHA-256 of the evidence that has the text, where it is named.
    pub fn evidence(&self) -> Option<&str> {
        self.text.strip_prefix(EVIDENCE)
    }

    /// Converts an error in these rules to a playbook problem, at its position if the rules are inline. `line` and
    /// `column` count from 1 within the rules.
    pub fn problem(&self, playbook: &str, line: u32, column: u32, message: &str) -> Problem {
        let place = yaml::read(playbook)
            .ok()
            .and_then(|root| find(&root, &self.text))
            .map(|start| place_within(playbook, start, &self.text, Place { line, column }));
        let within = match place {
            Some(_) => String::new(),
            None => format!("line {line}, column {column}: "),
        };
        Problem {
            code: "E0149",
            place: place.unwrap_or_default(),
            message: format!(
                "step `{}` scans with YARA rules that cannot be used: {within}{message}",
                self.step
            ),
            hint: String::new(),
        }
    }
}

fn has_only_comments(mut text: &str) -> bool {
    loop {
        text = text.trim_start();
        if let Some(comment) = text.strip_prefix("//") {
            text = comment.trim_start_matches(|c| c != '\n' && c != '\r');
        } else if let Some((_, rest)) = text
            .strip_prefix("/*")
            .and_then(|comment| comment.split_once("*/"))
        {
            text = rest;
        } else {
            return text.is_empty();
        }
    }
}

impl Manifest {
    /// The inputs that steps pass unchanged to this parameter of this action.
    pub fn inputs_passed_to(&self, action_name: &str, parameter: &str) -> BTreeSet<&str> {
        let steps = self.steps.iter().chain(&self.finally);
        let templates = steps.filter_map(|step| match &step.kind {
            Kind::Do { action, with } if action == action_name => with.get(parameter),
            _ => None,
        });
        let input = |template: &Template| match template {
            Template::Expression(expression) => {
                let name = expression.0.trim().strip_prefix("inputs.")?;
                self.inputs.get_key_value(name).map(|(name, _)| name.as_str())
            }
            _ => None,
        };
        templates.filter_map(input).collect()
    }
}

/// The place of the node that is this text.
fn find(node: &Node, wanted: &str) -> Option<Place> {
    match &node.data {
        Data::Text(text) => (text == wanted).then_some(node.place),
        Data::List(items) => items.iter().find_map(|item| find(item, wanted)),
        Data::Map(entries) => entries.iter().find_map(|(_, value)| find(value, wanted)),
        Data::Null | Data::Bool(_) | Data::Int(_) | Data::Float(_) => None,
    }
}

/// Maps a position within a text that begins at `start` to the playbook. This needs text that appears line by line, as
/// in a `|` block or on one line. Otherwise the result is `start`.
fn place_within(playbook: &str, start: Place, text: &str, within: Place) -> Place {
    let rows: Vec<&str> = playbook.lines().collect();
    // A block begins on the line below its `|`.
    for first in [start.line as usize, (start.line as usize).saturating_sub(1)] {
        let mut indent = None;
        let mut stands = text
            .lines()
            .take(within.line as usize)
            .enumerate()
            .all(|(at, line)| {
                indent = rows
                    .get(first + at)
                    .and_then(|row| row.find(line).map(|bytes| row[..bytes].chars().count()));
                indent.is_some()
            });
        // An error at the very end may lie behind the last line.
        stands &= text.lines().count() >= within.line as usize;
        if let Some(indent) = indent.filter(|_| stands) {
            return Place {
                line: (first as u32) + within.line,
                column: indent as u32 + within.column,
            };
        }
    }
    start
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::compile;

    const PLAYBOOK: &str = r#"playbook: p
version: 1
inputs:
  given: {type: string, default: "rule from_input { condition: true }"}
  ip: {type: ip}
targets: {all: {hosts: [a]}}
steps:
  block:
    targets: all
    do: scan.yara
    with:
      roots: [/srv]
      rules: |
        rule one { condition: true }
        rule two { condition: oops }
  given: {targets: all, do: scan.yara, with: {roots: [/srv], rules: "${inputs.given}"}}
  later: {targets: all, do: scan.yara, with: {roots: [/srv], rules: "rule r { strings: $a = \"${inputs.ip}\" condition: $a }"}}
  never: {targets: all, do: scan.yara, when: 'inputs.given == ""', with: {roots: [/srv], rules: "${inputs.given + config.more}"}}
"#;

    #[test]
    fn rules_are_found_as_far_as_they_are_known() {
        let compiled = compile(PLAYBOOK).expect("a playbook");
        let steps = |rules: Vec<YaraRules>| rules.into_iter().map(|rules| rules.step).collect::<Vec<_>>();
        assert_eq!(
            steps(YaraRules::written(&compiled.manifest, &compiled.loops)),
            ["block", "given"]
        );
        let inputs = json!({"given": "", "ip": "192.0.2.1"});
        let config = json!({"more": "rule more { condition: true }"});
        let known = YaraRules::of(&compiled.manifest, &compiled.loops, &inputs, Some(&config));
        assert!(known[1].text.contains("\"192.0.2.1\""), "{known:?}");
        assert_eq!(steps(known), ["block", "later", "never"]);
        assert_eq!(YaraRules::inputs(&compiled.manifest), BTreeSet::from(["given"]));
    }

    #[test]
    fn a_problem_has_its_place_in_the_playbook() {
        let compiled = compile(PLAYBOOK).expect("a playbook");
        let written = YaraRules::written(&compiled.manifest, &compiled.loops);
        let place = |rules: &YaraRules, line, column| {
            let Place { line, column } = rules.problem(PLAYBOOK, line, column, "").place;
            (line, column)
        };
        assert_eq!(place(&written[0], 2, 23), (15, 31));
        assert_eq!(place(&written[1], 1, 1), (4, 35));
        let elsewhere = YaraRules {
            text: "rule x {".to_owned(),
            step: "given".to_owned(),
        };
        let problem = elsewhere.problem(PLAYBOOK, 1, 9, "it ends");
        assert_eq!(problem.place, Place::default());
        assert!(
            problem.message.ends_with("line 1, column 9: it ends"),
            "{}",
            problem.message
        );
    }
}
