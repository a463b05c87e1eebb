//! Identity: cluster members, join tokens and the enrolment of agents.

use std::collections::BTreeMap;

use playbook::manifest::Change;
use serde_json::json;
use values::first_chars;

use super::agents::Agent;
use super::retirement::Retirement;
use super::tokens::Token;
use crate::access::{Party, Policy, PolicyChange};
use crate::command::{JoinRule, NodeInfo};
use crate::effect::{Effect, Reply};
use crate::error::Refusal;
use crate::id::{AgentId, Digest, NodeId, id_from_hostname};
use crate::level::ROUTES_LEVEL;
use crate::limits::{LABEL_BYTES_MAX, LABELS_MAX, MESSAGE_BYTES_MAX, NODES_MAX, TOKEN_USES_MAX, TOKENS_MAX};
use crate::state::cluster::nodes::Cluster;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;
use crate::two_people::{drops_device_uid, is_critical};

impl State {
    pub(in crate::state) fn bootstrap(
        &mut self,
        id: uuid::Uuid,
        trust_domain: &str,
        nodes: &[NodeInfo],
        admin: Option<&str>,
        policy: Option<&PolicyChange>,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if let Some(cluster) = &self.cluster {
            return if cluster.id == id && cluster.trust_domain == trust_domain {
                Ok(Reply::Done)
            } else {
                Err(Refusal::OtherCluster(cluster.id.to_string()))
            };
        }
        within("members", nodes.len(), NODES_MAX)?;
        self.cluster = Some(Cluster {
            id,
            trust_domain: trust_domain.to_owned(),
        });
        for node in nodes {
            self.nodes.by_id.insert(node.node, node.clone());
        }
        let names: Vec<_> = nodes.iter().map(|node| &node.name).collect();
        self.record(
            ctx,
            "cluster.bootstrap",
            id.to_string(),
            &json!({"trust_domain": trust_domain, "nodes": names}),
        );
        if let Some(admin) = admin {
            let policy = policy.map_or_else(Policy::default, |change| Policy::default().with(change));
            self.turn_roles_on(admin, policy, ctx);
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn put_node(
        &mut self,
        node: &NodeInfo,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if self.nodes.removed.contains(&node.node) {
            return Err(Refusal::State(format!(
                "raft id {} was a member's that was removed: give the node a new one",
                node.node.0
            )));
        }
        if self.is_revoked_for_good(Party::Coordinator, &node.name) && self.node(node.node).is_none() {
            return Err(Refusal::State(format!(
                "the name {} was revoked for good: give the node a new one",
                node.name
            )));
        }
        // A node keeps its name and its raft id together; only its addresses may change.
        if let Some(other) = self
            .nodes
            .by_id
            .values()
            .find(|n| (n.name == node.name) != (n.node == node.node))
        {
            return Err(Refusal::Exists {
                what: "node".into(),
                name: format!("{} (raft id {})", other.name, other.node.0),
            });
        }
        if !self.nodes.by_id.contains_key(&node.node) {
            within("members", self.nodes.by_id.len() + 1, NODES_MAX)?;
        }
        self.nodes.leaving.remove(&node.node);
        if self.nodes.by_id.insert(node.node, node.clone()).as_ref() != Some(node) {
            self.record(
                ctx,
                "node.put",
                node.name.clone(),
                &json!({"raft_id": node.node.0, "peer": node.peer_endpoint}),
            );
        }
        Ok(Reply::Done)
    }

    /// Marks a member as leaving. The check that a remaining member holds its evidence runs here, in log order, so that
    /// two members leaving at once cannot each rely on the other.
    pub(in crate::state) fn node_leaves(
        &mut self,
        node: NodeId,
        lose_evidence: bool,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let Some(info) = self.nodes.by_id.get(&node) else {
            return Err(not_found("node", &node.0.to_string()));
        };
        let name = info.name.clone();
        if !lose_evidence {
            let stays =
                |other: &NodeId| *other == NodeId::BUCKET || *other != node && self.is_staying_member(*other);
            let groups = self.files_by_holders();
            let only_here =
                groups.filter(|(holders, _)| holders.contains(&node) && !holders.iter().any(stays));
            let only_here = Vec::from_iter(only_here.map(|(_, files)| files));
            if let Some(first) = only_here.iter().filter_map(|files| files.get_min()).min() {
                return Err(Refusal::State(format!(
                    "no other member holds {} pieces of evidence that {name} holds, {first} among them: while both run, a second \
                     copy is made within a minute, try again then; if its disk is gone, --lose-evidence goes on",
                    only_here.iter().map(|files| files.len()).sum::<usize>()
                )));
            }
        }
        if self.nodes.leaving.insert(node) {
            let detail = json!({"raft_id": node.0, "lose_evidence": lose_evidence});
            self.record(ctx, "node.leave", name, &detail);
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn remove_node(
        &mut self,
        node: NodeId,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let Some(info) = self.nodes.by_id.remove(&node) else {
            return Err(not_found("node", &node.0.to_string()));
        };
        self.nodes.leaving.remove(&node);
        self.nodes.removed.insert(node);
        self.remember_former_member(&info);
        self.evidence.removals.release(node);
        let lost: Vec<_> = self.sessions_of(node).map(|(id, _)| id.clone()).collect();
        for agent in &lost {
            self.close_session(agent, "its node was removed", ctx);
        }
        self.record(
            ctx,
            "node.remove",
            info.name,
            &json!({"raft_id": node.0, "sessions": lost.len()}),
        );
        Ok(Reply::Done)
    }

    #[expect(clippy::too_many_arguments, reason = "the fields of one command")]
    pub(in crate::state) fn create_token(
        &mut self,
        id: &str,
        hash: Digest,
        uses: u32,
        expires_at: Timestamp,
        labels: &BTreeMap<String, String>,
        agent: Option<&AgentId>,
        rule: &JoinRule,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        check_labels(labels)?;
        within("uses", uses as usize, TOKEN_USES_MAX as usize)?;
        if uses == 0 {
            return Err(Refusal::Invalid("a join token has at least one use".into()));
        }
        self.check_new_token(id, &hash, expires_at)?;
        if let Some(agent) = agent {
            if uses != 1 {
                return Err(Refusal::Invalid(
                    "a join token that fixes the agent's id has one use".into(),
                ));
            }
            if self.agents.get(agent).is_some() {
                return Err(Refusal::Exists {
                    what: "agent".into(),
                    name: agent.to_string(),
                });
            }
        }
        self.insert_token(Token {
            id: id.to_owned(),
            hash,
            uses,
            used_by: imbl::OrdMap::new(),
            expires_at,
            labels: labels.clone(),
            agent: agent.cloned(),
            revoked: false,
            created_by: match ctx.actor {
                crate::command::Actor::Operator(id) => id.clone(),
                other => other.to_string(),
            },
            created_at: self.now,
            replaces: false,
            rule: rule.clone(),
        })?;
        let mut detail =
            json!({"uses": uses, "expires_at_ms": expires_at.0, "labels": labels, "agent": agent});
        if !rule.is_unused() {
            detail["rule"] = json!(rule);
        }
        self.record(ctx, "token.create", id.to_owned(), &detail);
        Ok(Reply::Done)
    }

    pub(super) fn check_new_token(
        &self,
        id: &str,
        hash: &Digest,
        expires_at: Timestamp,
    ) -> Result<(), Refusal> {
        if expires_at <= self.now {
            return Err(Refusal::Invalid(
                "the join token would have expired already".into(),
            ));
        }
        if self.tokens.get(id).is_some() || self.tokens.by_hash(hash).is_some() {
            return Err(Refusal::Exists {
                what: "join token".into(),
                name: id.to_owned(),
            });
        }
        Ok(())
    }

    pub(super) fn insert_token(&mut self, token: Token) -> Result<(), Refusal> {
        if self.tokens.len() >= TOKENS_MAX {
            self.tokens.make_room(self.now);
            within("join tokens", self.tokens.len() + 1, TOKENS_MAX)?;
        }
        self.tokens.insert(token);
        Ok(())
    }

    pub(in crate::state) fn revoke_token(
        &mut self,
        id: &str,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let token = self
            .tokens
            .get_mut(id)
            .ok_or_else(|| not_found("join token", id))?;
        if !std::mem::replace(&mut token.revoked, true) {
            self.record(ctx, "token.revoke", id.to_owned(), &json!({}));
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn enroll(
        &mut self,
        hash: Digest,
        key: Digest,
        hostname: &str,
        names_itself: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let token = self
            .tokens
            .by_hash(&hash)
            .ok_or_else(|| Refusal::Token("it is not known here".into()))?;
        // The reply may have been lost, so a retry with the same key gets the same reply.
        if let Some(agent) = token.used_by.get(&key).and_then(|id| self.agents.get(id)) {
            return match &agent.revoked {
                None if !token.revoked && agent.accepts_key(&key) => Ok(Reply::Enrolled {
                    agent: agent.id.clone(),
                    labels: agent.labels.clone(),
                }),
                None if !token.revoked => Err(Refusal::Token(format!(
                    "it was used, and {} has another key by now",
                    agent.id
                ))),
                _ => Err(Refusal::Token("it was revoked".into())),
            };
        }
        if let Some(problem) = token.problem(self.now) {
            return Err(Refusal::Token(problem.into()));
        }
        if let Some(other) = self.agents.by_key(&key) {
            return Err(Refusal::Invalid(format!(
                "the key is agent {}'s: make a new one",
                other.id
            )));
        }
        let predecessor = self.predecessor_by_token(token, hostname);
        if let Some(gone) = predecessor.as_ref().filter(|id| self.is_gone(id)) {
            return Ok(self.enroll_successor(gone, key, &token.clone(), ctx));
        }
        let id = match &token.agent {
            Some(fixed) if token.replaces => {
                let (fixed, token) = (fixed.clone(), token.id.clone());
                return self.replace_machine(&fixed, key, &token, ctx);
            }
            Some(fixed) if self.agents.get(fixed).is_some() => {
                return Err(Refusal::Exists {
                    what: "agent".into(),
                    name: fixed.to_string(),
                });
            }
            Some(fixed) => fixed.clone(),
            None => self.unused_id(hostname, &key),
        };
        let is_expected =
            (token.rule.confirm_prefix.as_ref()).is_some_and(|prefix| id.as_str().starts_with(prefix));
        let unconfirmed = names_itself && token.agent.is_none() && !is_expected;
        let retirement = token.rule.retire_after_ms.map(Retirement::after);
        let (token_id, labels) = (token.id.clone(), token.labels.clone());
        if let Some(token) = self.tokens.get_mut(&token_id) {
            token.used_by.insert(key, id.clone());
        }
        let mut agent = Agent::enrolled(id.clone(), key, labels.clone(), &token_id, self.now);
        agent.unconfirmed = unconfirmed;
        agent.retirement = retirement;
        if names_itself {
            agent.enrolled_as = hostname.to_owned();
        }
        self.agents.insert(agent);
        self.record(
            ctx,
            "agent.enroll",
            id.to_string(),
            &json!({"token": token_id, "key": key, "labels": labels}),
        );
        if let Some(predecessor) = predecessor {
            self.await_succession(&id, predecessor);
        }
        self.watch_retirement(&id, ctx);
        self.fire_host_change(Change::HostEnrolled, &id);
        Ok(Reply::Enrolled { agent: id, labels })
    }

    /// An unused id based on the host name, with a prefix of the key's hash appended if needed.
    pub(super) fn unused_id(&self, hostname: &str, key: &Digest) -> AgentId {
        let wish = id_from_hostname(hostname);
        let digits = key.to_string();
        let candidates = std::iter::once(wish.clone())
            .chain([6, 12].iter().map(|&n| format!("{}-{}", wish, &digits[..n])))
            .chain((0u64..).map(|n| format!("agent-{}-{n}", &digits[..32])));
        candidates
            .filter_map(|id| id.parse::<AgentId>().ok())
            .find(|id| self.agents.get(id).is_none())
            .expect("the last kind of candidate is endless")
    }

    pub(in crate::state) fn renew_key(
        &mut self,
        id: &AgentId,
        current: Digest,
        next: Digest,
        ctx: &ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let agent = self
            .agents
            .get(id)
            .ok_or_else(|| not_found("agent", id.as_str()))?;
        if agent.revoked.is_some() {
            return Err(Refusal::State(format!("agent {id} is denied")));
        }
        // The reply may have been lost, so repeating the same renewal succeeds.
        if (agent.key == next && agent.previous_key == Some(current))
            || (agent.accepts_key(&next) && agent.machines.has_pending_renewal(&current, &next))
        {
            return Ok(Reply::Done);
        }
        // Until the new key is presented, the session still uses the previous one and may renew to a different key.
        if !agent.accepts_key(&current) {
            return Err(Refusal::Invalid(format!(
                "the key of the session is not agent {id}'s"
            )));
        }
        self.check_unused(&next)?;
        self.agents.renew_key(id, current, next);
        self.record(ctx, "agent.renew", id.to_string(), &json!({"key": next}));
        Ok(Reply::Done)
    }

    pub(in crate::state) fn set_labels(
        &mut self,
        id: &AgentId,
        labels: &BTreeMap<String, String>,
        guards_device_uid: bool,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        check_labels(labels)?;
        let agent = self
            .agents
            .get(id)
            .ok_or_else(|| not_found("agent", id.as_str()))?;
        let reroutes =
            self.feature_level() >= ROUTES_LEVEL && crate::route::is_changed_by(&agent.labels, labels);
        let weakens = !is_critical(labels)
            || reroutes
            || (guards_device_uid && drops_device_uid(&agent.labels, labels));
        if self.access.rules().guards_critical_label && is_critical(&agent.labels) && weakens {
            return self.ask_to_relabel(id, labels, ctx);
        }
        if agent.labels != *labels {
            self.note_labels(id, ctx.actor);
        }
        self.relabel(id, labels, ctx);
        Ok(Reply::Done)
    }

    /// Replaces a host's labels, and re-evaluates the approvals that depend on them.
    pub(in crate::state) fn relabel(
        &mut self,
        id: &AgentId,
        labels: &BTreeMap<String, String>,
        ctx: &mut ApplyContext<'_>,
    ) {
        let Some(agent) = self.agents.get(id) else {
            return;
        };
        let changed = agent.labels != *labels;
        let becomes_critical = is_critical(labels) && !is_critical(&agent.labels);
        self.agents.set_labels(id, labels);
        ctx.out.presence = true;
        self.record(ctx, "agent.labels", id.to_string(), &json!({"labels": labels}));
        if changed {
            self.cancel_changes(|change| change.host() == Some(id), ctx);
            self.judge_approvals(id, ctx);
        }
        if becomes_critical {
            self.void_agreements_on(id, ctx);
        }
    }

    /// Records an admin's confirmation that an agent's id matches its host.
    pub(in crate::state) fn confirm_agent(
        &mut self,
        id: &AgentId,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let agent = self
            .agents
            .get_mut(id)
            .ok_or_else(|| not_found("agent", id.as_str()))?;
        if std::mem::take(&mut agent.unconfirmed) {
            self.record(ctx, "agent.confirm", id.to_string(), &json!({}));
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn revoke_agent(
        &mut self,
        id: &AgentId,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        within("reason", reason.len(), MESSAGE_BYTES_MAX)?;
        let agent = self
            .agents
            .get_mut(id)
            .ok_or_else(|| not_found("agent", id.as_str()))?;
        if !agent.is_denied() {
            self.cancel_retirement(id);
            self.remove_from_fleet(id, "agent.revoke", reason, ctx);
        }
        Ok(Reply::Done)
    }

    /// Revokes an agent, and ends its session and its tasks.
    pub(super) fn remove_from_fleet(
        &mut self,
        id: &AgentId,
        verb: &'static str,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        let open = self
            .agents
            .get(id)
            .map(|agent| agent.open.clone())
            .unwrap_or_default();
        self.agents.set_revoked(id, Some(reason));
        self.record(ctx, verb, id.to_string(), &json!({"reason": reason}));
        self.fire_host_change(Change::HostRemoved, id);
        self.close_session(id, "the agent is denied", ctx);
        for key in open {
            self.with_run(key.run, ctx, |run, ctx| {
                run.agent_is_gone(key.step, key.item, ctx);
                run.touch(ctx);
            });
        }
    }

    /// Ends an agent's session, if it has one.
    pub(super) fn close_session(&mut self, id: &AgentId, reason: &str, ctx: &mut ApplyContext<'_>) {
        if let Some(session) = self.agents.set_session(id, None, self.now) {
            ctx.out.others.push(Effect::CloseSession {
                agent: id.clone(),
                node: session.node,
                session: session.session,
                reason: reason.to_owned(),
            });
            self.presence_changed(id, false, ctx);
        }
    }
}

pub(in crate::state) fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), Refusal> {
    within("labels", labels.len(), LABELS_MAX)?;
    for (name, value) in labels {
        if name.is_empty() {
            return Err(Refusal::Invalid("a label has a name".into()));
        }
        within("bytes of a label's name", name.len(), LABEL_BYTES_MAX)?;
        within("bytes of a label's value", value.len(), LABEL_BYTES_MAX)?;
    }
    Ok(())
}

pub(in crate::state) fn within(what: &str, value: usize, limit: usize) -> Result<(), Refusal> {
    if value <= limit {
        return Ok(());
    }
    Err(Refusal::Limit {
        what: what.into(),
        value: value as u64,
        limit: limit as u64,
    })
}

pub(in crate::state) fn not_found(what: &str, name: &str) -> Refusal {
    Refusal::NotFound {
        what: what.into(),
        name: first_chars(name, 80).to_owned(),
    }
}
