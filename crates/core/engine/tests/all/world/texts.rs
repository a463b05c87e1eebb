//! Playbooks, and what runs of them are given.

use std::collections::BTreeMap;

use engine::Command;
use engine::command::Publish;
use playbook::manifest::{Limits, Manifest, TargetSet, TargetSource, Template};
use serde_json::{Value, json};

use super::step::{step, template};
use super::{Words, World};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn texts(&mut self, words: &Words<'_>) -> bool {
        let &Words {
            verb,
            rest,
            ref plain,
            ref named,
        } = words;
        match verb {
            "playbook" => {
                self.playbooks.insert(
                    plain[0].into(),
                    Manifest {
                        integrations: BTreeMap::new(),
                        format: 1,
                        playbook: plain[0].into(),
                        version: 1,
                        info: Value::Null,
                        triggers: Vec::new(),
                        inputs: BTreeMap::new(),
                        limits: Limits {
                            timeout_ms: named.get("timeout").map(|t| t.parse().expect("ms")),
                            ..Limits::default()
                        },
                        targets: [(
                            "all".to_owned(),
                            TargetSet {
                                source: TargetSource::Hosts(Template::Literal(json!([]))),
                                max: None,
                                allow_empty: named.contains_key("empty"),
                            },
                        )]
                        .into(),
                        named: vec![],
                        steps: vec![],
                        finally: vec![],
                        outputs: BTreeMap::new(),
                    },
                );
            }
            // | LINE: a line of a playbook; yaml NAME: compiles the lines.
            "|" => {
                self.text.push_str(rest);
                self.text.push('\n');
            }
            // publish [note]: the lines that were written.
            "publish" => {
                let text = std::mem::take(&mut self.text);
                let manifest = playbook::compile(&text).expect("a playbook").manifest;
                let publish = Publish {
                    name: manifest.playbook.clone(),
                    version: manifest.version,
                    text: text.into(),
                    manifest_hash: manifest.sha256().parse().expect("a hash"),
                    note: rest.into(),
                    reads_coverage: manifest.reads_coverage(),
                    needs_level_4: manifest.needs_level_4(),
                    needs_level_5: manifest.needs_level_5(),
                    needs_level_6: manifest.needs_level_6(),
                    triggers: manifest.triggers,
                };
                self.ask(self.actor.clone(), Command::Publish(Box::new(publish)));
            }
            "yaml" => {
                let text = std::mem::take(&mut self.text);
                let manifest = match playbook::compile(&text) {
                    Ok(compiled) => compiled.manifest,
                    Err(problems) => panic!("{problems}"),
                };
                self.playbooks.insert(plain[0].into(), manifest);
            }
            // inputs JSON: of the runs that follow.
            "inputs" => self.inputs = serde_json::from_str(rest).expect("JSON"),
            "event" => self.event = serde_json::from_str(rest).expect("JSON"),
            "group" => self.group = serde_json::from_str(rest).expect("JSON"),
            // library NAME INPUTS: a playbook of the library, compiled.
            "library" => {
                let (name, inputs) = rest.split_once(' ').expect("library NAME INPUTS");
                let text = playbook::library::find(name).expect("a playbook of the library");
                let manifest = playbook::compile(text).expect("the library compiles").manifest;
                let inputs = serde_json::from_str(inputs).expect("JSON");
                self.inputs = playbook::bind_inputs(&manifest, &inputs).expect("good inputs");
                self.playbooks.insert(name.into(), manifest);
            }
            "output" => {
                let (name, text) = rest.split_once(' ').expect("output NAME JSON or = EXPRESSION");
                let manifest = self.playbooks.values_mut().next_back().expect("a playbook first");
                manifest.outputs.insert(name.into(), template(text));
            }
            "step" | "finally" => {
                let manifest = self.playbooks.values_mut().next_back().expect("a playbook first");
                let step = step(manifest, rest);
                if verb == "step" {
                    manifest.steps.push(step);
                } else {
                    manifest.finally.push(step);
                }
            }
            _ => return false,
        }
        true
    }
}
