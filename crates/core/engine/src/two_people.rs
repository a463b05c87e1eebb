//! Which hosts are critical, and when a playbook's own gate needs two people whatever its quorum says.
//!
//! This covers steps that start or undo runs. For tasks on hosts, the cluster's [`crate::access::Policy`] decides.

use std::collections::BTreeMap;

use crate::limits::CRITICAL_LABEL;

/// Whether these labels mark a critical host. Case and surrounding whitespace are ignored.
pub(crate) fn is_critical(labels: &BTreeMap<String, String>) -> bool {
    let (name, value) = CRITICAL_LABEL;
    crate::labels::has(labels, name, value)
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
