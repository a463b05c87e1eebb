//! Changes of identity: a host that returns with an expired certificate, a reinstalled host, and a copied host. A
//! revoked agent stays revoked in each case.

use std::collections::BTreeMap;

use serde_json::json;
use values::first_chars;

use super::agents::{Agent, LOST_ISOLATION};
use super::enrolment::not_found;
use super::machines::{Machine, Machines};
use super::tokens::Token;
use crate::command::{RenewIdentity, ShownMachine};
use crate::effect::{Effect, Reply};
use crate::error::Refusal;
use crate::id::{AgentId, Digest};
use crate::level::LINEAGE_LEVEL;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

impl State {
    /// Creates a join token for a machine that replaces an agent's current one.
    pub(in crate::state) fn create_replacement(
        &mut self,
        id: &str,
        hash: Digest,
        expires_at: Timestamp,
        agent: &AgentId,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        self.check_new_token(id, &hash, expires_at)?;
        self.replaceable(agent)?;
        let token = Token {
            id: id.to_owned(),
            hash,
            uses: 1,
            used_by: imbl::OrdMap::new(),
            expires_at,
            labels: BTreeMap::new(),
            agent: Some(agent.clone()),
            revoked: false,
            created_by: match ctx.actor {
                crate::command::Actor::Operator(id) => id.clone(),
                other => other.to_string(),
            },
            created_at: self.now,
            replaces: true,
            rule: Default::default(),
        };
        self.insert_token(token)?;
        let detail = json!({"agent": agent, "expires_at_ms": expires_at.0, "replace": true});
        self.record(ctx, "token.create", id.to_owned(), &detail);
        Ok(Reply::Done)
    }

    pub(super) fn replaceable(&self, id: &AgentId) -> Result<&Agent, Refusal> {
        let agent = self
            .agents
            .get(id)
            .ok_or_else(|| not_found("agent", id.as_str()))?;
        match agent.revoked.as_ref().filter(|_| agent.is_denied()) {
            None => Ok(agent),
            Some(reason) => Err(Refusal::State(format!(
                "agent {id} is denied ({reason}), and stays so: enrol the machine under another id"
            ))),
        }
    }

    /// Gives a reinstalled machine its agent's id, labels and waiting tasks. The previous keys are denied.
    pub(super) fn replace_machine(
        &mut self,
        id: &AgentId,
        key: Digest,
        token: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let labels = self.replaceable(id)?.labels.clone();
        if let Some(token) = self.tokens.get_mut(token) {
            token.used_by.insert(key, id.clone());
        }
        self.close_session(id, "another machine takes the place of this one", ctx);
        let before = self.agents.replace_key(id, key);
        let now = self.now;
        let Some(agent) = self.agents.get_mut(id) else {
            return Err(not_found("agent", id.as_str()));
        };
        agent.machines = Machines::default();
        agent.platform.clear();
        agent.alarm = None;
        agent.former_keys.clear();
        token.clone_into(&mut agent.token);
        let isolation = agent.observed.isolation.as_ref();
        let lost_until = isolation
            .map(|isolation| isolation.until)
            .filter(|until| *until > now);
        agent.lost_isolation_until = lost_until.or(agent.lost_isolation_until);
        let open: Vec<_> = agent.open.iter().copied().collect();
        self.record(
            ctx,
            "agent.replace",
            id.to_string(),
            &json!({"token": token, "key": key, "denied": before}),
        );
        if lost_until.is_some() {
            ctx.out
                .others
                .push(Effect::Alarm(format!("agent {id}: {LOST_ISOLATION}")));
            self.record(
                ctx,
                "agent.alarm",
                id.to_string(),
                &json!({"alarm": LOST_ISOLATION}),
            );
        }
        for key in open {
            self.with_run(key.run, ctx, |run, ctx| {
                run.machine_is_gone(key.step, key.item, ctx);
                run.touch(ctx);
            });
        }
        Ok(Reply::Enrolled {
            agent: id.clone(),
            labels,
        })
    }

    /// Renews a key outside a session, authenticated by the previous key.
    pub(in crate::state) fn renew_identity(
        &mut self,
        renewal: &RenewIdentity,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let RenewIdentity {
            agent: id,
            current,
            next,
            machine,
            ..
        } = renewal;
        self.rejoin(renewal, ctx);
        if let Some(name) = self.name_taken_over(renewal) {
            return self.hand_over_name(name, *next);
        }
        let agent = self.replaceable(id)?;
        if let Some(split) = agent.machines.leaving(machine, current).cloned() {
            return self.take_own_identity(id, split, renewal, ctx);
        }
        if agent.accepts_key(current) && self.is_copy(agent, machine) {
            return self.enroll_copy(renewal, ctx);
        }
        if agent.accepts_key(current) {
            self.record_machine(id, machine, *current, ctx);
            self.renew_key(id, *current, *next, ctx)?;
            let labels = self.replaceable(id)?.labels.clone();
            return Ok(Reply::Enrolled {
                agent: id.clone(),
                labels,
            });
        }
        let why = match agent.denied_keys.contains(current) {
            true => format!("another machine has taken the place of this one as {id}"),
            false => format!("{id} has another key by now"),
        };
        self.record_former_key(id, machine, ctx);
        // Do not reveal where the agent is: the caller may have stolen the key.
        Ok(Reply::NotRenewed(format!(
            "{why}: remove `identity` from the state folder of this machine's agent, and enrol it with a token of its own"
        )))
    }

    /// An administrator gives one of an agent's machines an identity of its own.
    pub(in crate::state) fn split_agent(
        &mut self,
        id: &AgentId,
        number: Option<u32>,
        becomes: Option<&AgentId>,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let agent = self.replaceable(id)?;
        if !agent.machines.is_copied() {
            return Err(Refusal::State(format!(
                "one machine has the identity of {id}: there is nothing to split"
            )));
        }
        let newest = agent.machines.iter().map(|machine| machine.number).max();
        let number = number.or(newest).unwrap_or_default();
        let Some(machine) = agent.machines.iter().find(|machine| machine.number == number) else {
            let known: Vec<_> = agent.machines.iter().map(Machine::in_words).collect();
            return Err(Refusal::Invalid(format!(
                "{id} has no machine {number}: it has {}",
                known.join(" and ")
            )));
        };
        let becomes = match becomes {
            Some(wish) if self.is_taken(wish) => {
                return Err(Refusal::Exists {
                    what: "agent".into(),
                    name: wish.to_string(),
                });
            }
            Some(wish) => wish.clone(),
            None => self.free_id_beside(id),
        };
        let words = machine.in_words();
        self.agents.split(id, number, &becomes);
        self.record(
            ctx,
            "agent.split",
            id.to_string(),
            &json!({"machine": words, "becomes": becomes}),
        );
        // The attached machine will reconnect, and is identified then.
        self.close_session(id, "an administrator told two machines apart: attach again", ctx);
        self.update_copy_alarm(id, ctx);
        Ok(Reply::Enrolled {
            agent: becomes,
            labels: BTreeMap::new(),
        })
    }

    /// Notes which machine shows an agent's identity, and raises or ends the alarm about copies.
    pub(super) fn record_machine(
        &mut self,
        id: &AgentId,
        shown: &ShownMachine,
        key: Digest,
        ctx: &mut ApplyContext<'_>,
    ) {
        let (now, mut shown) = (self.now, shown.clone());
        if self.feature_level() < LINEAGE_LEVEL {
            shown.system_id.clear();
        }
        self.forget_former_keys(id, ctx);
        if let Some(agent) = self.agents.get_mut(id) {
            let was_copied = agent.machines.is_copied();
            agent
                .machines
                .record_session(&shown, key, agent.superseded.0, now);
            if agent.machines.is_copied() {
                let good: Vec<_> = agent.good_keys().collect();
                agent.machines.retain_keys(|key| good.contains(key));
            }
            if was_copied || agent.machines.is_copied() {
                self.agents.drop_former_keys(id);
            }
        }
        self.update_copy_alarm(id, ctx);
    }

    /// Forgets copies that have not been seen for a long time.
    pub(super) fn forget_copies(&mut self, id: &AgentId, ctx: &mut ApplyContext<'_>) {
        let now = self.now;
        let forgot = self
            .agents
            .get_mut(id)
            .is_some_and(|agent| agent.machines.is_copied() && agent.machines.forget(now));
        if forgot {
            self.agents.drop_former_keys(id);
            self.update_copy_alarm(id, ctx);
        }
    }

    /// Raises or clears the alarm about copies, and updates the readiness of the agent's tasks.
    fn update_copy_alarm(&mut self, id: &AgentId, ctx: &mut ApplyContext<'_>) {
        let Some(agent) = self.agents.get_mut(id) else {
            return;
        };
        let copied = agent.copied();
        let changed = agent.alarm.is_some() != copied.is_some();
        agent.alarm.clone_from(&copied);
        if !changed {
            return;
        }
        match copied {
            Some(copied) => {
                ctx.out
                    .others
                    .push(Effect::Alarm(format!("agent {id}: {copied}")));
                self.record(ctx, "agent.alarm", id.to_string(), &json!({"alarm": copied}));
            }
            None => self.record(ctx, "agent.alarm_over", id.to_string(), &json!({})),
        }
        let online = self.agents.get(id).is_some_and(Agent::is_online);
        self.presence_changed(id, online, ctx);
    }

    /// Enrols a split machine as its own agent, when it presents its key for the old identity.
    fn take_own_identity(
        &mut self,
        id: &AgentId,
        machine: Machine,
        renewal: &RenewIdentity,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let next = renewal.next;
        let Some(becomes) = machine.becomes else {
            return Err(Refusal::State(format!("this machine is {id}")));
        };
        if let Some(own) = self.agents.get(&becomes) {
            let (key, labels, attached) = (own.key, own.labels.clone(), own.last_attached_at.is_some());
            let denied = own.revoked.is_some();
            if denied {
                return Err(Refusal::State(format!(
                    "this machine is agent {becomes}, which is denied"
                )));
            }
            // The machine already uses its new identity, so the previous key is no longer valid.
            if attached && key != next {
                self.record_former_key(&becomes, &renewal.machine, ctx);
                return Ok(Reply::NotRenewed(format!(
                    "this machine is agent {becomes} already, with another key: install it anew with `cordon enroll-token \
                     create --agent-id {becomes} --replace`"
                )));
            }
            // The answer was lost, and the machine asks again, with the same key or another one.
            if key != next {
                self.check_unused(&next)?;
                self.agents.replace_key(&becomes, next);
            }
            return Ok(Reply::Enrolled {
                agent: becomes,
                labels,
            });
        }
        self.check_unused(&next)?;
        let from = self.replaceable(id)?;
        let labels = self.labels_for_copy(from);
        let own = Agent::enrolled(becomes.clone(), next, labels.clone(), &from.token, self.now);
        self.agents.insert(own);
        let detail = json!({"split_from": id, "key": next});
        self.record(ctx, "agent.enroll", becomes.to_string(), &detail);
        ctx.out.presence = true;
        Ok(Reply::Enrolled {
            agent: becomes,
            labels,
        })
    }

    pub(super) fn check_unused(&self, key: &Digest) -> Result<(), Refusal> {
        match self.agents.by_key(key) {
            None => Ok(()),
            Some(_) => Err(Refusal::Invalid(
                "the new key is or was in use: make another one".into(),
            )),
        }
    }

    /// Whether the id belongs to an agent or is reserved for a split machine.
    fn is_taken(&self, id: &AgentId) -> bool {
        self.agents.get(id).is_some() || self.agents.is_promised(id)
    }

    /// An unused id with a numeric suffix, such as `web-3-2` for `web-3`.
    fn free_id_beside(&self, id: &AgentId) -> AgentId {
        // Room for the number: an id has 63 characters at most.
        let stem = first_chars(id.as_str(), 50);
        (2u64..)
            .filter_map(|number| format!("{stem}-{number}").parse().ok())
            .find(|id| !self.is_taken(id))
            .expect("there are more numbers than agents")
    }
}
