//! Makes a host of its own of each machine that was started from a copy of an enrolled disk.
//!
//! A copy gets no session as its original. Its agent then renews its certificate, and the answer has a new id. The
//! original's record does not change. `machines` handles the copies that cannot be told from their original.
//!
//! Whoever has stolen an agent's key can pose as a copy. So a copy has no labels, is unconfirmed, and is announced.

use std::collections::BTreeMap;

use playbook::manifest::Change;
use serde_json::json;

use super::agents::Agent;
use super::enrolment::not_found;
use crate::command::{RenewIdentity, ShownMachine};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::id::{AgentId, Digest};
use crate::level::LINEAGE_LEVEL;
use crate::limits::CRITICAL_LABEL;
use crate::state::{ApplyContext, State};
use crate::two_people::is_critical;

/// The hosts that one agent's key can bring into the fleet. Those that a person has revoked do not count.
const COPIES_MAX: usize = 1_000;

impl Agent {
    /// Whether people must look at a copy: it is an unconfirmed one, shares its identity, or its old key was presented.
    pub fn has_copy_to_review(&self) -> bool {
        let is_new_copy = self.copy_of.is_some() && self.unconfirmed;
        self.revoked.is_none() && (is_new_copy || self.machines.is_copied() || !self.former_keys.is_empty())
    }

    /// The addresses from which a key was presented that it no longer uses.
    pub fn former_key_addresses(&self) -> impl Iterator<Item = &str> {
        self.former_keys.iter().map(|former| former.address.as_str())
    }
}

impl State {
    /// Whether a machine may act as this agent: its key is valid, and it is neither a copy nor split off.
    pub fn accepts_machine(&self, id: &AgentId, key: &Digest, shown: &ShownMachine) -> bool {
        self.agents.get(id).is_some_and(|agent| {
            agent.accepts_key(key)
                && agent.machines.leaving(shown, key).is_none()
                && !self.is_copy(agent, shown)
        })
    }

    /// Whether the sender differs from each machine that has had a session as this agent.
    pub(super) fn is_copy(&self, agent: &Agent, shown: &ShownMachine) -> bool {
        let mut known = agent.machines.iter().peekable();
        self.feature_level() >= LINEAGE_LEVEL
            && known.peek().is_some()
            && known.all(|machine| machine.differs_from(shown, agent.is_online()))
    }

    /// Enrols the sender of a renewal as a new agent. The caller has checked its key.
    pub(super) fn enroll_copy(
        &mut self,
        renewal: &RenewIdentity,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let (of, shown, key) = (&renewal.agent, &renewal.machine, renewal.next);
        self.check_unused(&key)?;
        let is_copy = |agent: &&Agent| agent.copy_of.as_ref() == Some(of) && !agent.is_denied();
        let copies = Vec::from_iter(self.agents.iter().filter(is_copy));
        // The answer was lost, and the machine asks again with another key.
        let unanswered = copies.iter().find(|copy| {
            copy.last_attached_at.is_none() && copy.machines.iter().any(|machine| machine.looks_like(shown))
        });
        if let Some((agent, labels)) = unanswered.map(|copy| (copy.id.clone(), copy.labels.clone())) {
            self.agents.replace_key(&agent, key);
            return Ok(Reply::Enrolled { agent, labels });
        }
        if copies.len() >= COPIES_MAX {
            return Ok(Reply::NotRenewed(format!(
                "this machine is a copy of {of}, which has {COPIES_MAX} copies already: prepare the image with the \
                 installer's argument --image"
            )));
        }
        let original = self
            .agents
            .get(of)
            .ok_or_else(|| not_found("agent", of.as_str()))?;
        let (id, labels) = (
            self.unused_id(&shown.hostname, &key),
            self.labels_for_copy(original),
        );
        let mut copy = Agent::enrolled(id.clone(), key, labels.clone(), &original.token, self.now);
        copy.unconfirmed = true;
        copy.enrolled_as.clone_from(&shown.hostname);
        copy.copy_of = Some(of.clone());
        copy.retirement = original.retirement.map(super::retirement::Retirement::anew);
        copy.machines.record_session(shown, key, 0, self.now);
        self.agents.insert(copy);
        let detail = json!({"copy_of": of, "key": key, "address": shown.address});
        self.record(ctx, "agent.enroll", id.to_string(), &detail);
        ctx.out.presence = true;
        self.watch_retirement(&id, ctx);
        self.fire_host_change(Change::HostEnrolled, &id);
        Ok(Reply::Enrolled { agent: id, labels })
    }

    /// Playbooks choose hosts by labels, and nobody has classified a copy yet. But copying must be no way to remove the
    /// critical label.
    pub(super) fn labels_for_copy(&self, original: &Agent) -> BTreeMap<String, String> {
        let stays_critical = self.access.rules().guards_critical_label && is_critical(&original.labels);
        let (name, value) = CRITICAL_LABEL;
        BTreeMap::from_iter(stays_critical.then(|| (name.to_owned(), value.to_owned())))
    }
}
