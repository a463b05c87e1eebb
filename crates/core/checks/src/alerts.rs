//! Findings as OCSF detection findings, and the memory that keeps an unchanged one from being raised again.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::{Finding, Severity, Signal};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::judge::{finding_id, is_related};
use crate::{Inventory, on_host, remedy};

/// The most findings of one host that are remembered. Beyond it, all may be raised again.
const REMEMBERED_MAX: usize = 5_000;
/// The bytes of the commands in an event, and of its evidences. An event has a limit, and a host chooses these texts.
const PART_BYTES_MAX: usize = 8 << 10;

/// For each host, the ids of the findings that were raised and still stand, each with its check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Raised(BTreeMap<String, BTreeMap<String, String>>);

impl Raised {
    /// Forgets the findings that their checks no longer see, so that one that returns is raised again.
    pub fn forget_gone(&mut self, host: &str, inventory: &Inventory) {
        let Some(raised) = self.0.get_mut(host) else {
            return;
        };
        let present = BTreeSet::from_iter(inventory.matches.iter().map(|found| finding_id(host, found)));
        raised.retain(|id, check| present.contains(id) || !inventory.checks.contains(check));
        if raised.is_empty() || raised.len() > REMEMBERED_MAX {
            self.0.remove(host);
        }
    }

    /// Remembers a finding. Returns whether it is to be raised.
    pub fn insert(&mut self, finding: &Finding) -> bool {
        if is_related(finding) || finding.signals.contains(&Signal::Accepted) {
            return false;
        }
        let raised = self.0.entry(finding.host.clone()).or_default();
        raised
            .insert(finding.id.clone(), finding.r#match.check.clone())
            .is_none()
    }
}

/// The event of a finding of this run.
pub fn event(finding: &Finding, run: &str, time_ms: u64) -> Value {
    let found = &finding.r#match;
    let commands = found
        .remedies
        .iter()
        .map(|remedy| remedy::command(&finding.host, remedy));
    let on_host = on_host::of_group(std::slice::from_ref(finding)).into_iter();
    let commands = commands.chain(on_host.map(|command| format!("On the host: {command}")));
    let steps = Vec::from_iter(within_limit(commands.chain(found.advice.clone())));
    let evidences =
        within_limit(found.links.iter().cloned()).filter_map(|link| match link.split_once(':')? {
            ("file", path) => Some(json!({"file": {"path": path}})),
            ("pid", pid) => Some(json!({"process": {"pid": pid.parse::<u32>().ok()?}})),
            ("user", name) => Some(json!({"user": {"name": name}})),
            _ => None,
        });
    json!({
        "class_uid": 2004,
        "category_uid": 2,
        "activity_id": 1,
        "type_uid": 200_401,
        "time": time_ms,
        "severity_id": match finding.severity {
            Severity::Low => 2,
            Severity::Medium => 3,
            Severity::High => 4,
        },
        "message": format!("{}: {}", found.title, found.place),
        "metadata": {"product": {"name": "Cordon", "feature": {"name": "check"}}, "correlation_uid": finding.group},
        "device": {"hostname": finding.host},
        "finding_info": {
            "uid": finding.id,
            "title": found.title,
            "desc": found.why,
            "analytic": {"type_id": 1, "uid": found.check, "name": found.check},
            "attacks": [{"technique": {"uid": found.technique}}],
        },
        "evidences": Vec::from_iter(evidences),
        "remediation": {"desc": steps.join("\n")},
        "unmapped": {
            "run": run, "place": found.place, "detail": found.detail,
            "signals": finding.signals, "hosts": finding.hosts, "peers": finding.peers,
        },
    })
}

fn within_limit(texts: impl Iterator<Item = String>) -> impl Iterator<Item = String> {
    texts.scan(0, |bytes, text| {
        *bytes += json!(text).to_string().len();
        (*bytes <= PART_BYTES_MAX).then_some(text)
    })
}
