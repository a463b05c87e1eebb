//! The plan hash that people approve. Planning and `apply` compute it with the same code.

use std::collections::BTreeMap;

use expr::canonical::canonical_json;
use playbook::manifest::{FanOut, Kind, Manifest, Step};
use serde_json::Value;

use crate::command::{LabelRule, StepMetadata};
use crate::compat::two_person_reason;
use crate::hash::FieldHasher;
use crate::host_set::{HostSet, HostSets};
use crate::id::{AgentId, Digest};
use crate::route::Routes;
use crate::state::fleet::roster::Roster;
use crate::two_people::two_person_reason_for_run;

/// The frozen content of a plan.
pub(crate) struct PlanContent<'a> {
    pub manifest: &'a Manifest,
    pub manifest_hash: Digest,
    pub inputs: &'a Value,
    pub config: &'a Value,
    /// The target sets, each sorted.
    pub targets: &'a HostSets,
    /// The origin of the shared sets. It only saves looking their labels up.
    pub roster: Option<&'a Roster>,
    /// Indexed by step number.
    pub steps: &'a [StepMetadata],
    pub routes: &'a Routes,
    /// The triggering event, or null.
    pub event: &'a Value,
    /// The triggering group of events, or null.
    pub group: &'a Value,
    /// Which hosts are critical.
    pub label_rule: LabelRule,
}

impl PlanContent<'_> {
    /// Hashes everything that determines a run before it starts: the manifest, inputs, constants, frozen targets with
    /// their labels and routes, and each step's impact, undo action, and whether its gate needs a second person.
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
            if let Some(roster) = self.roster.filter(|_| hosts.is_shared()) {
                roster.encoded(hosts).for_each(|fields| hash.encoded(fields));
            } else {
                let mut fields = Vec::new();
                for host in hosts {
                    encode_host(host, labels(host), &mut fields);
                }
                hash.encoded(&fields);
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
                let hosts = set_of(declared).and_then(|set| self.targets.get(set));
                match declared.kind {
                    Kind::Playbook { .. } => two_person_reason_for_run(foreseen.impact),
                    _ => two_person_reason(foreseen.impact, hosts.map_or(0, HostSet::len), fleet, || {
                        hosts
                            .into_iter()
                            .flatten()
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
        for (host, route) in self.routes {
            for field in ["route", host.as_str(), &route.connection, &route.device] {
                hash.text(field);
            }
        }
        hash.finish()
    }
}

/// Appends a host and its labels, in the encoding of [`FieldHasher`].
pub(crate) fn encode_host(host: &AgentId, labels: Option<&BTreeMap<String, String>>, to: &mut Vec<u8>) {
    let text = |text: &str, to: &mut Vec<u8>| {
        to.extend((text.len() as u64).to_be_bytes());
        to.extend(text.as_bytes());
    };
    text(host.as_str(), to);
    to.extend((labels.map_or(0, BTreeMap::len) as u64).to_be_bytes());
    for (name, value) in labels.into_iter().flatten() {
        text(name, to);
        text(value, to);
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
