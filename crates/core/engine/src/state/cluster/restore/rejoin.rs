//! How hosts come back to a restored cluster.
//!
//! An agent renews its key twice a day, so the backup may not have its key, or the agent at all. Its certificate then
//! stands in for the record, once. Every agent must renew its key before it gets a session. The lost cluster does not
//! know the new key, so it can give the host no task if it comes back to life.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::command::RenewIdentity;
use crate::limits::{REJOIN_CLOCK_SKEW_MS, REJOIN_UNKNOWN_MS};
use crate::state::fleet::agents::Agent;
use crate::state::fleet::machines::Machines;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The record of an agent that has not come back since a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rejoin {
    /// A certificate from this time on may be for a key that the backup lacks.
    since: Timestamp,
    /// False for an agent of version 0.1.0, which renews only within a session.
    pub needs_new_key: bool,
}

impl Agent {
    pub(super) fn await_rejoin(&mut self, backup_at: Timestamp) {
        // The journal is ahead of the backup, so it proves nothing about the attempts that the backup has.
        let keeps_marks = self.continuity.take().is_some();
        // An agent that missed an earlier restore may hold a key from that time.
        self.rejoin.get_or_insert(Rejoin {
            since: backup_at,
            needs_new_key: keeps_marks,
        });
        // Its marks are ahead too, which would look like a copy. A known copy stays known.
        if !self.machines.is_copied() && self.machines.promised().next().is_none() {
            self.machines = Machines::default();
        }
    }
}

impl State {
    /// Accepts the key that a renewal proves, if the lost cluster knew it. The renewal then goes on as any other.
    pub(in crate::state) fn rejoin(&mut self, renewal: &RenewIdentity, ctx: &mut ApplyContext<'_>) {
        let (id, key) = (&renewal.agent, renewal.current);
        let is_new_since = |since: Timestamp| {
            let is_late_enough = |at: Timestamp| at.plus_ms(REJOIN_CLOCK_SKEW_MS) >= since;
            self.agents.by_key(&key).is_none() && renewal.issued_at.is_some_and(is_late_enough)
        };
        let Some(agent) = self.agents.get(id) else {
            let was_enrolled = self.restored().is_some_and(|restored| {
                is_new_since(restored.backup_at)
                    && renewal.issued_at <= Some(restored.at.plus_ms(REJOIN_CLOCK_SKEW_MS))
                    && self.now < restored.at.plus_ms(REJOIN_UNKNOWN_MS)
            });
            if was_enrolled {
                self.enroll_again(renewal, ctx);
            }
            return;
        };
        let Some(rejoin) = agent.rejoin.filter(|_| agent.revoked.is_none()) else {
            return;
        };
        let is_recorded = agent.good_keys().any(|good| good == key);
        if is_recorded || is_new_since(rejoin.since) {
            self.agents.rejoin(id, key);
            let detail = json!({"key": key, "in_backup": is_recorded});
            self.record(ctx, "agent.rejoin", id.to_string(), &detail);
        }
    }

    /// Adds a host that was enrolled after the backup. Its labels are lost, so an admin must confirm it.
    fn enroll_again(&mut self, renewal: &RenewIdentity, ctx: &mut ApplyContext<'_>) {
        let (id, key) = (&renewal.agent, renewal.current);
        let mut agent = Agent::enrolled(id.clone(), key, BTreeMap::new(), "", self.now);
        agent.unconfirmed = true;
        self.agents.insert(agent);
        ctx.out.presence = true;
        let detail = json!({"key": key, "after_backup": true});
        self.record(ctx, "agent.enroll", id.to_string(), &detail);
    }
}
