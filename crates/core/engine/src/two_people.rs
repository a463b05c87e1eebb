//! Which hosts are critical, and when a playbook's own gate needs two people whatever its quorum says.
//!
//! This covers steps that start or undo runs. For tasks on hosts, the cluster's [`crate::access::Policy`] decides.

use std::collections::BTreeMap;

use crate::limits::CRITICAL_LABEL;
use crate::names::{DEVICE_LABEL, is_equal};

/// Whether these labels mark a critical host. Case and surrounding whitespace are ignored.
pub(crate) fn is_critical(labels: &BTreeMap<String, String>) -> bool {
    let (name, value) = CRITICAL_LABEL;
    crate::labels::has(labels, name, value)
}

/// Whether new labels take away the name by which another system knows a host.
pub(crate) fn drops_device_uid(old: &BTreeMap<String, String>, new: &BTreeMap<String, String>) -> bool {
    let is_kept = |uid: &String| {
        new.get(DEVICE_LABEL)
            .is_some_and(|new| new == uid || is_equal(new, uid))
    };
    old.get(DEVICE_LABEL).is_some_and(|uid| !is_kept(uid))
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
