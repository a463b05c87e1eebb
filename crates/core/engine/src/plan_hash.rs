//! The plan hash that people approve. Planning and `apply` compute it with the same code.

use std::collections::BTreeMap;

use expr::canonical::canonical_json;
use playbook::manifest::{FanOut, Kind, Manifest, Step};
use serde_json::Value;

use crate::command::{LabelRule, StepMetadata};
use crate::compat::two_person_reason;
use crate::hash::FieldHasher;
use crate::id::{AgentId, Digest};
use crate::two_people::two_person_reason_for_run;

/// The frozen content of a plan.
pub(crate) struct PlanContent<'a> {
    pub manifest: &'a Manifest,
    pub manifest_hash: Digest,
    pub inputs: &'a Value,
    pub config: &'a Value,
    /// The target sets, each sorted.
    pub targets: &'a BTreeMap<String, Vec<AgentId>>,
    /// Indexed by step number.
    pub steps: &'a [StepMetadata],
    /// The triggering event, or null.
    pub event: &'a Value,
    /// The triggering group of events, or null.
    pub group: &'a Value,
    /// Which hosts are critical.
    pub label_rule: LabelRule,
}

impl PlanContent<'_> {
    /// Hashes everything that determines a run before it starts: the manifest, inputs, constants, frozen targets with
    /// their labels, and each step's impact, undo action, and whether its gate needs a second person.
    ///
    /// Self-reported facts, online status and roles are excluded. A flapping host could otherwise make every plan
    /// stale, and roles are checked when somebody answers.
    pub fn hash<'l>(
        &self,
        labels: impl Fn(&AgentId) -> Option<&'l BTreeMap<String, String>>,
        fleet: usize,
    ) -> Digest {
        let mut hash = FieldHasher::new("cordon plan 1");
        hash.text(&self.manifest_hash.to_string());
        hash.text(&canonical_json(self.inputs));
        hash.text(&canonical_json(self.config));
        hash.number(self.targets.len() as u64);
        for (name, hosts) in self.targets {
            hash.text(name);
            hash.number(hosts.len() as u64);
            for host in hosts {
                hash.text(host.as_str());
                let labels = labels(host);
                hash.number(labels.map_or(0, BTreeMap::len) as u64);
                for (name, value) in labels.into_iter().flatten() {
                    hash.text(name);
                    hash.text(value);
                }
            }
        }
        let declared = self.manifest.steps.iter().chain(&self.manifest.finally);
        for (declared, foreseen) in declared.zip(self.steps) {
            hash.text(foreseen.impact.as_str());
            hash.text(foreseen.undo.as_deref().unwrap_or(""));
            if let Some(version) = foreseen.starts {
                hash.text("starts");
                hash.number(u64::from(version));
            }
            let two = declared.gate.is_some() && {
                let hosts = set_of(declared)
                    .and_then(|set| self.targets.get(set))
                    .map_or(&[][..], Vec::as_slice);
                match declared.kind {
                    Kind::Playbook { .. } => two_person_reason_for_run(foreseen.impact),
                    _ => two_person_reason(foreseen.impact, hosts.len(), fleet, || {
                        hosts
                            .iter()
                            .filter_map(&labels)
                            .any(|labels| self.label_rule.is_critical(labels))
                    }),
                }
                .is_some()
            };
            hash.number(u64::from(two));
        }
        for (what, value) in [("event", self.event), ("group", self.group)] {
            if !value.is_null() {
                hash.text(what);
                hash.text(&canonical_json(value));
            }
        }
        hash.finish()
    }
}

/// The target set on whose hosts a step's tasks run.
pub(crate) fn set_of(step: &Step) -> Option<&str> {
    match &step.over {
        FanOut::Targets(set) => Some(set),
        FanOut::ForEach { host, .. } => host.as_ref().map(|host| host.within.as_str()),
        FanOut::Once => None,
    }
}
