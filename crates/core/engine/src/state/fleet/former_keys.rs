//! Sightings of keys that an agent no longer uses.
//!
//! Such a key opens no session, so no task can reach its holder, and the real agent is unaffected. An alarm reports
//! where the key was presented, because somebody there has a copy of the agent's files.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::agents::Agent;
use crate::command::ShownMachine;
use crate::id::{AgentId, Digest};
use crate::limits::{FORMER_KEY_GONE_MS, FORMER_KEYS_MAX};
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// A sighting of a former key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FormerKey {
    /// The source address, as the coordinator saw it.
    pub(super) address: String,
    /// The host name that the sender claimed.
    hostname: String,
    /// When the key was last presented.
    shown_at: Timestamp,
}

impl FormerKey {
    pub(in crate::state) fn in_words(&self, agent: &AgentId) -> String {
        let hostname = match self.hostname.as_str() {
            "" => String::new(),
            hostname => format!(" (it calls itself {hostname})"),
        };
        format!(
            "the host at {}{hostname} showed a key that {agent} no longer uses, and was refused. {agent} is not affected: revoke \
             nothing, and look at that host. If it is yours, enrol it with a token of its own",
            self.address
        )
    }
}

impl Agent {
    /// Whether a refused key should be logged: it is a former key, with no recent sighting from this address.
    pub fn should_record_refusal(&self, key: &Digest, shown: &ShownMachine, now: Timestamp) -> bool {
        let is_known = |former: &FormerKey| {
            former.address == shown.address && former.shown_at.plus_ms(FORMER_KEY_GONE_MS / 4) > now
        };
        self.revoked.is_none()
            // After a restore, every agent is refused once.
            && self.rejoin.is_none()
            && !self.accepts_key(key)
            && self.machines.leaving(shown, key).is_none()
            && !self.former_keys.iter().any(is_known)
    }
}

impl State {
    /// Records a sighting of a former key. The first one from an address raises an alarm.
    pub(super) fn record_former_key(
        &mut self,
        id: &AgentId,
        shown: &ShownMachine,
        ctx: &mut ApplyContext<'_>,
    ) {
        self.forget_former_keys(id, ctx);
        let now = self.now;
        let Some(agent) = self.agents.get_mut(id) else {
            return;
        };
        if agent.machines.may_be_late(shown, now) {
            return;
        }
        let known = agent
            .former_keys
            .iter_mut()
            .find(|former| former.address == shown.address);
        if let Some(known) = known {
            known.shown_at = now;
            return;
        }
        let former = FormerKey {
            address: shown.address.clone(),
            hostname: shown.hostname.clone(),
            shown_at: now,
        };
        let alarm = former.in_words(id);
        if agent.former_keys.len() >= FORMER_KEYS_MAX {
            agent.former_keys.remove(0);
        }
        agent.former_keys.push(former);
        self.announce_alarm(id, "former_key", &alarm, ctx);
    }

    /// Drops expired sightings, and ends the alarm when none are left.
    pub(super) fn forget_former_keys(&mut self, id: &AgentId, ctx: &mut ApplyContext<'_>) {
        let now = self.now;
        let Some(agent) = self.agents.get_mut(id) else {
            return;
        };
        let before = agent.former_keys.len();
        agent
            .former_keys
            .retain(|former| former.shown_at.plus_ms(FORMER_KEY_GONE_MS) > now);
        if agent.former_keys.is_empty() && before > 0 {
            let detail = json!({"code": "former_key"});
            self.record(ctx, "agent.alarm_over", id.to_string(), &detail);
        }
    }
}
