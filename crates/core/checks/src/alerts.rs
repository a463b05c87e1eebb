//! Findings as OCSF detection findings, and the memory that keeps an unchanged one from being raised again.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::container::Described;
use catalogue::findings::{Finding, Severity, Signal};
use catalogue::signal;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::judge::{TREE_CHECK, finding_id, is_related};
use crate::{Baseline, Inventory, containers, on_host, remedy};

/// The most findings of one host that are remembered. Beyond it, all may be raised again.
const REMEMBERED_MAX: usize = 5_000;
/// The bytes of the commands in an event, and of its evidences. An event has a limit, and a host chooses these texts.
const PART_BYTES_MAX: usize = 8 << 10;

/// The findings that need no further alert while they stand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Raised {
    /// For each host, the ids of findings, each with its check.
    raised: BTreeMap<String, BTreeMap<String, String>>,
    /// When each of those was raised, by its id. Older versions kept no time.
    #[serde(default)]
    raised_at_ms: BTreeMap<String, u64>,
    /// By host, the accepted signs that have gone since. Nobody has accepted their return.
    #[serde(default)]
    lapsed: BTreeMap<String, Lapsed>,
}

/// Accepted signs of one host that have gone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lapsed {
    /// The version of the baseline that had accepted them.
    version: u64,
    digests: BTreeSet<String>,
}

/// What a check of one host no longer sees.
#[derive(Default)]
pub struct Gone {
    /// The ids of findings that were raised.
    raised: Vec<String>,
    /// None: no further accepted sign has gone.
    accepted: Option<Lapsed>,
}

impl Gone {
    pub fn is_empty(&self) -> bool {
        self.raised.is_empty() && self.accepted.is_none()
    }
}

impl Raised {
    /// Compares what a host has now with what was raised and accepted.
    pub fn gone(&self, host: &str, inventory: &Inventory, baseline: &Baseline) -> Gone {
        let (standing, accepted) = (self.raised.get(host), baseline.severe(host));
        if inventory.is_partial || (standing.is_none() && accepted.is_none()) {
            return Gone::default();
        }
        let present = BTreeSet::from_iter(inventory.matches.iter().map(|found| finding_id(host, found)));
        let is_crowded = standing.is_some_and(|all| all.len() > REMEMBERED_MAX);
        let raised = (standing.into_iter().flatten()).filter(|(id, check)| {
            is_crowded || (!present.contains(*id) && inventory.checks.contains(*check))
        });
        let lapsed = accepted.map(|accepted| {
            let present = BTreeSet::from_iter(inventory.matches.iter().map(|found| &found.digest));
            let known = BTreeSet::from_iter(self.lapsed(host, baseline));
            let gone = (accepted.checks.iter()).filter(|(digest, check)| {
                !present.contains(digest) && !known.contains(digest) && inventory.checks.contains(*check)
            });
            Lapsed {
                version: accepted.version,
                digests: gone.map(|(digest, _)| digest.clone()).collect(),
            }
        });
        Gone {
            raised: raised.map(|(id, _)| id.clone()).collect(),
            accepted: lapsed.filter(|lapsed| !lapsed.digests.is_empty()),
        }
    }

    /// Forgets what is [gone](Raised::gone), so that it is a finding and an alert again if it returns.
    pub fn forget(&mut self, host: &str, gone: &Gone) {
        for id in &gone.raised {
            self.raised.get_mut(host).and_then(|own| own.remove(id));
            self.raised_at_ms.remove(id);
        }
        if self.raised.get(host).is_some_and(BTreeMap::is_empty) {
            self.raised.remove(host);
        }
        if let Some(more) = &gone.accepted {
            let lapsed = self.lapsed.entry(host.to_owned()).or_default();
            if lapsed.version != more.version {
                *lapsed = more.clone();
            }
            lapsed.digests.extend(more.digests.iter().cloned());
        }
    }

    /// Takes the signs that have gone since their acceptance out of a baseline that is in memory.
    pub fn withdraw_lapsed(&self, baseline: &mut Baseline) {
        for host in self.lapsed.keys() {
            for digest in Vec::from_iter(self.lapsed(host, baseline)) {
                baseline.withdraw(host, digest);
            }
        }
    }

    /// The digests of the host's accepted signs that have gone. A later acceptance replaces what is known about them.
    fn lapsed<'a>(&'a self, host: &str, baseline: &Baseline) -> impl Iterator<Item = &'a String> + use<'a> {
        let version = baseline.severe(host).map(|accepted| accepted.version);
        let lapsed = self
            .lapsed
            .get(host)
            .filter(|lapsed| Some(lapsed.version) == version);
        lapsed.into_iter().flat_map(|lapsed| &lapsed.digests)
    }

    /// Forgets the host's findings about whole trees that are not among these. No inventory shows that one is gone.
    pub fn forget_trees_except(&mut self, host: &str, findings: &[Finding]) {
        let standing = self.raised.get(host).into_iter().flatten();
        let gone =
            standing.filter(|(id, check)| *check == TREE_CHECK && findings.iter().all(|one| one.id != **id));
        let gone = Gone {
            raised: gone.map(|(id, _)| id.clone()).collect(),
            accepted: None,
        };
        self.forget(host, &gone);
    }

    /// Remembers a finding, and returns whether it is to be raised. One that was raised before is raised again if
    /// `is_outdated` holds for the time of that alert.
    pub fn insert(&mut self, finding: &Finding, now_ms: u64, is_outdated: impl FnOnce(u64) -> bool) -> bool {
        let Finding { host, id, .. } = finding;
        if is_related(finding) || finding.signals.contains(&Signal::Accepted) {
            return false;
        }
        let own = self.raised.entry(host.clone()).or_default();
        let is_due = own.insert(id.clone(), finding.r#match.check.clone()).is_none()
            || is_outdated(self.raised_at_ms.get(id).copied().unwrap_or(0));
        if is_due {
            self.raised_at_ms.insert(id.clone(), now_ms);
        }
        is_due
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
    let steps = Vec::from_iter(within_limit(
        commands
            .chain(found.advice.clone())
            .chain(containers::isolate_command(&finding.host, found)),
    ));
    let evidences =
        within_limit(found.links.iter().cloned()).filter_map(|link| match link.split_once(':')? {
            ("file", path) => Some(json!({"file": {"path": path}})),
            ("pid", pid) => Some(json!({"process": {"pid": pid.parse::<u32>().ok()?}})),
            ("user", name) => Some(json!({"user": {"name": name}})),
            _ => None,
        });
    let container = found.container.iter().map(|one| {
        json!({"container": {"uid": one.id, "name": one.name, "image": {"name": one.image, "uid": one.image_id}}})
    });
    let mut event = json!({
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
        "evidences": Vec::from_iter(evidences.chain(container)),
        "remediation": {"desc": steps.join("\n")},
        "unmapped": {
            "run": run, "place": found.place, "detail": found.detail,
            "signals": finding.signals, "hosts": finding.hosts, "peers": finding.peers,
        },
    });
    if let Some((namespace, name)) = found.container.as_ref().and_then(Described::pod) {
        event["resources"] = json!([{"type": "Pod", "namespace": namespace, "name": name}]);
    }
    event
}

/// A finding as the start of a trace.
pub fn signal(finding: &Finding) -> signal::Signal {
    let found = &finding.r#match;
    let link = |kind: &str| {
        found
            .links
            .iter()
            .find_map(|link| link.strip_prefix(kind))
            .map(str::to_owned)
    };
    let signal = signal::Signal {
        rule: found.check.clone(),
        title: found.title.clone(),
        level: match finding.severity {
            Severity::Low => signal::Level::Low,
            Severity::Medium => signal::Level::Medium,
            Severity::High => signal::Level::High,
        },
        time_ms: None,
        account: link("user:"),
        address: None,
        path: link("file:"),
        pid: link("pid:").and_then(|pid| pid.parse().ok()),
        container: found.container.as_ref().map(|container| container.name.clone()),
        // The digest is the same on all hosts that have the same thing.
        likeness: u64::from_str_radix(values::first_chars(&found.digest, 16), 16).unwrap_or_default(),
    };
    signal.shortened()
}

fn within_limit(texts: impl Iterator<Item = String>) -> impl Iterator<Item = String> {
    texts.scan(0, |bytes, text| {
        *bytes += json!(text).to_string().len();
        (*bytes <= PART_BYTES_MAX).then_some(text)
    })
}
