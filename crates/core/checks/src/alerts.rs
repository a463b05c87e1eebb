//! Findings as OCSF detection findings, and the memory that keeps an unchanged one from being raised again.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::{Finding, Severity, Signal};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::judge::{TREE_CHECK, finding_id, is_related};
use crate::{Inventory, on_host, remedy};

/// The most findings of one host that are remembered. Beyond it, all may be raised again.
const REMEMBERED_MAX: usize = 5_000;
/// The bytes of the commands in an event, and of its evidences. An event has a limit, and a host chooses these texts.
const PART_BYTES_MAX: usize = 8 << 10;

/// For each host, the ids of findings, each with its check.
type ByHost = BTreeMap<String, BTreeMap<String, String>>;

/// The findings that need no further alert while they stand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Raised {
    raised: ByHost,
    /// When each of those was raised, by its id. Older versions kept no time.
    #[serde(default)]
    raised_at_ms: BTreeMap<String, u64>,
    /// The findings that only the baseline keeps from being raised.
    #[serde(default)]
    accepted: ByHost,
    /// By host, the accepted findings that have gone since. Nobody has accepted their return.
    #[serde(default)]
    lapsed: BTreeMap<String, BTreeSet<String>>,
}

impl Raised {
    /// The ids of the host's standing findings that their checks no longer see.
    pub fn gone(&self, host: &str, inventory: &Inventory) -> Vec<String> {
        let standing = Vec::from_iter(
            self.raised
                .get(host)
                .into_iter()
                .chain(self.accepted.get(host))
                .flatten(),
        );
        if standing.is_empty() {
            return Vec::new();
        }
        let present = BTreeSet::from_iter(inventory.matches.iter().map(|found| finding_id(host, found)));
        let is_crowded = standing.len() > REMEMBERED_MAX;
        let gone = (standing.into_iter()).filter(|(id, check)| {
            is_crowded || (!present.contains(*id) && inventory.checks.contains(*check))
        });
        gone.map(|(id, _)| id.clone()).collect()
    }

    /// Forgets findings that are [gone](Raised::gone), so that one that returns is raised again.
    pub fn forget(&mut self, host: &str, gone: &[String]) {
        for id in gone {
            remove(&mut self.raised, host, id);
            self.raised_at_ms.remove(id);
            if remove(&mut self.accepted, host, id) {
                let lapsed = self.lapsed.entry(host.to_owned()).or_default();
                lapsed.extend((lapsed.len() < REMEMBERED_MAX).then(|| id.clone()));
            }
        }
    }

    /// Forgets the host's findings about whole trees that are not among these. No inventory shows that one is gone.
    pub fn forget_trees_except(&mut self, host: &str, findings: &[Finding]) {
        let standing = self.raised.get(host).into_iter().flatten();
        let gone =
            standing.filter(|(id, check)| *check == TREE_CHECK && findings.iter().all(|one| one.id != **id));
        self.forget(host, &Vec::from_iter(gone.map(|(id, _)| id.clone())));
    }

    /// Remembers a finding, and returns whether it is to be raised. One that was raised before is raised again if
    /// `is_outdated` holds for the time of that alert.
    pub fn insert(&mut self, finding: &Finding, now_ms: u64, is_outdated: impl FnOnce(u64) -> bool) -> bool {
        let Finding { host, id, .. } = finding;
        if is_related(finding) {
            return false;
        }
        let has_returned = self.lapsed.get_mut(host).is_some_and(|lapsed| lapsed.remove(id));
        let is_accepted = finding.signals.contains(&Signal::Accepted) && !has_returned;
        if has_returned {
            // It stays in the baseline, and its next return must count too.
            let accepted = self.accepted.entry(host.clone()).or_default();
            accepted.insert(id.clone(), finding.r#match.check.clone());
        }
        let list = if is_accepted {
            &mut self.accepted
        } else {
            &mut self.raised
        };
        let before =
            (list.entry(host.clone()).or_default()).insert(id.clone(), finding.r#match.check.clone());
        let is_due = !is_accepted
            && (before.is_none() || is_outdated(self.raised_at_ms.get(id).copied().unwrap_or(0)));
        if is_due {
            self.raised_at_ms.insert(id.clone(), now_ms);
        }
        is_due
    }
}

/// Returns whether the list had the finding.
fn remove(list: &mut ByHost, host: &str, id: &str) -> bool {
    let was_listed = list.get_mut(host).is_some_and(|own| own.remove(id).is_some());
    if list.get(host).is_some_and(BTreeMap::is_empty) {
        list.remove(host);
    }
    was_listed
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
