//! Which hosts are critical, and when a playbook's own gate needs two people whatever its quorum says.
//!
//! While roles are on, the cluster's policy ([`crate::access::Policy`]) replaces [`two_person_reason`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::limits::{CRITICAL_LABEL, FLEET_PERCENT_MAX};

/// How labels are compared with [`CRITICAL_LABEL`]. A run keeps to the rule with which it began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LabelRule {
    /// Exactly as written. Runs of the first release have this rule.
    #[default]
    Exact,
    /// Ignoring case and surrounding whitespace.
    AnyCase,
}

impl LabelRule {
    /// The default is not stored, so runs of the first release keep their bytes.
    pub(crate) fn is_exact(&self) -> bool {
        *self == LabelRule::Exact
    }

    /// Whether these labels mark a critical host.
    pub(crate) fn is_critical(self, labels: &BTreeMap<String, String>) -> bool {
        let (name, value) = CRITICAL_LABEL;
        match self {
            LabelRule::Exact => labels.get(name).is_some_and(|label| label == value),
            LabelRule::AnyCase => crate::labels::has(labels, name, value),
        }
    }
}

/// Whether these labels mark a critical host, by the rule of new runs.
pub(crate) fn is_critical(labels: &BTreeMap<String, String>) -> bool {
    LabelRule::AnyCase.is_critical(labels)
}

/// Why starting a playbook of this impact needs two people. Its hosts are not known yet.
pub(crate) fn two_person_reason_for_run(impact: catalogue::Impact) -> Option<String> {
    (impact > catalogue::Impact::Collect).then(|| {
        format!(
            "what it starts may be {}, on hosts that are not known yet, so two people must agree",
            impact.as_str()
        )
    })
}

/// Why rolling back child runs of this impact needs two people.
pub(crate) fn two_person_reason_for_rollback(impact: catalogue::Impact) -> Option<String> {
    (impact > catalogue::Impact::Collect)
        .then(|| "what it undoes took two people to begin, so two people must agree".to_owned())
}

/// Why tasks on this many hosts need two people. None: one is enough.
pub(crate) fn two_person_reason(
    impact: catalogue::Impact,
    hosts: usize,
    fleet: usize,
    any_critical: impl FnOnce() -> bool,
) -> Option<String> {
    if impact <= catalogue::Impact::Collect {
        return None;
    }
    if impact == catalogue::Impact::Destroy {
        return Some("what it does destroys, so two people must agree".into());
    }
    if any_critical() {
        let (name, value) = CRITICAL_LABEL;
        return Some(format!(
            "a host is labelled {name}={value}, so two people must agree"
        ));
    }
    (hosts > 1 && hosts * 100 > fleet * FLEET_PERCENT_MAX).then(|| {
        format!(
            "{hosts} of {fleet} hosts are more than {FLEET_PERCENT_MAX} % of the fleet, so two people must agree"
        )
    })
}
