//! Whether the people who exist can meet the policy.

use crate::access::{ADMIN, Permission, RESPONDER};
use crate::state::State;

/// A warning names at most this many requesters.
const NAMED_MAX: usize = 5;

impl State {
    /// Says whose requests can never be approved, and how to change that. None: everybody's can.
    pub fn team_warning(&self) -> Option<String> {
        let policy = self.policy()?;
        let holders = |roles: &[String]| {
            let mut holders = self.roles.holders(roles, None);
            // This leaves out revoked people, and programs.
            holders.retain(|person| self.permits(person, Permission::Answer).is_ok());
            holders
        };
        let (approvers, needed) = (holders(&policy.approver_roles), policy.approvers as usize);
        let mut stuck = holders(&[RESPONDER.to_owned(), ADMIN.to_owned()]);
        stuck.retain(|requester| {
            // An approver counts if every host of the requester is within the approver's scope.
            let counts = |approver: &&String| {
                *approver != requester && self.scope_of(approver).covers(&self.scope_of(requester).0)
            };
            approvers.iter().filter(counts).take(needed).count() < needed
        });
        if stuck.is_empty() {
            return None;
        }
        let mut names = stuck[..stuck.len().min(NAMED_MAX)].join(", ");
        if stuck.len() > NAMED_MAX {
            names += &format!(" and {} more", stuck.len() - NAMED_MAX);
        }
        Some(format!(
            "the policy cannot be met for what {names} may ask: {}, and too few others have the role {} for all \
             hosts concerned; appoint approvers with `cordon user grant`, or ask for fewer with `cordon policy sign`",
            policy.who_must_agree(),
            policy.approver_roles.join(" or "),
        ))
    }
}
