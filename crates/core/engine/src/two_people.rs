//! Which hosts are critical, and when a playbook's own gate needs more or fewer people than its quorum says.
//!
//! It needs more on steps that start or undo runs. For tasks on hosts, the cluster's [`Policy`] asks by itself.

use std::collections::BTreeMap;

use catalogue::container::Summary;
use playbook::manifest::Gate;

use crate::access::{APPROVERS_DEFAULT, Policy};
use crate::limits::CRITICAL_LABEL;
use crate::names::{DEVICE_LABEL, is_equal};

/// Who must approve at a gate. Plans and `apply` compute it the same way.
pub(crate) struct GateRule {
    pub roles: Vec<String>,
    pub quorum: u32,
    pub bars_requester: bool,
    /// Why the quorum is higher than the playbook's.
    pub why: Option<String>,
}

impl GateRule {
    /// `two`: why the step needs two people, if it does. The policy may ask for fewer.
    pub fn of(gate: &Gate, two: Option<String>, policy: Option<&Policy>) -> GateRule {
        let approvers = policy.map_or(APPROVERS_DEFAULT, |policy| policy.approvers);
        let mut rule = GateRule {
            roles: gate.roles.clone(),
            quorum: gate.quorum,
            bars_requester: gate.not_requester,
            why: None,
        };
        // A shared playbook cannot know how large the team is.
        if let Some(policy) =
            policy.filter(|policy| approvers < APPROVERS_DEFAULT && asks_approvers(gate, policy))
        {
            rule.roles = policy.with_confirming_role(&gate.roles);
            rule.quorum = policy.answers_needed();
            rule.bars_requester &= approvers > 0;
        }
        if two.is_some() && approvers > 0 {
            rule.bars_requester = true;
            rule.why = two.filter(|_| rule.quorum < approvers);
            rule.quorum = rule.quorum.max(approvers);
        }
        rule
    }
}

/// Whether a gate asks the policy's approvers. A gate for other roles only is always taken as written.
pub(crate) fn asks_approvers(gate: &Gate, policy: &Policy) -> bool {
    gate.roles.iter().any(|role| policy.approver_roles.contains(role))
}

/// Whether these labels mark a critical host. Case and surrounding whitespace are ignored.
pub(crate) fn is_critical(labels: &BTreeMap<String, String>) -> bool {
    let (name, value) = CRITICAL_LABEL;
    crate::labels::has(labels, name, value)
}

/// Whether a task on a host with these containers may change a critical one. It may, unless it names another.
pub(crate) fn has_critical_container(containers: &[Summary], name: Option<&str>) -> bool {
    let name = name.filter(|name| containers.iter().any(|one| one.is_called(name)));
    containers
        .iter()
        .any(|one| one.is_critical && name.is_none_or(|name| one.is_called(name)))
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
