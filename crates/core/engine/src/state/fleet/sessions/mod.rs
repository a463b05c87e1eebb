//! Agents' sessions, and the nodes that hold them.
//!
//! Only an agent's newest session counts, on whichever node. A new session closes the live one. `machines` determines
//! whether both come from the same machine.

pub(in crate::state) mod continuity;

use serde_json::json;
use values::first_chars;

use super::agents::{Observed, Session};
use crate::command::{HostStatus, SessionClosed, SessionOpened};
use crate::compat::session_alarm;
use crate::effect::{Effect, Reply};
use crate::id::{AgentId, NodeId};
use crate::limits::{FACTS_BYTES_MAX, SUPERSEDED_WITHIN_MS};
use crate::state::runs::tasks::TaskStatus;
use crate::state::{ApplyContext, State};

impl State {
    pub(in crate::state) fn sessions(
        &mut self,
        node: NodeId,
        opened: &[SessionOpened],
        closed: &[SessionClosed],
        facts: &[(AgentId, String)],
        statuses: &[(AgentId, HostStatus)],
        ctx: &mut ApplyContext<'_>,
    ) -> Reply {
        let answers = opened
            .iter()
            .map(|session| self.open_session(node, session, ctx).err())
            .collect();
        for gone in closed {
            let current = self
                .agents
                .get(&gone.agent)
                .and_then(|agent| agent.session.as_ref());
            if current.is_some_and(|s| s.node == node && s.session == gone.session) {
                self.agents.set_session(&gone.agent, None, self.now);
                self.presence_changed(&gone.agent, false, ctx);
            }
        }
        for (id, facts) in facts {
            self.forget_copies(id, ctx);
            self.forget_former_keys(id, ctx);
            if facts.len() <= FACTS_BYTES_MAX
                && let Some(agent) = self.agents.get(id)
                && agent.session.as_ref().is_some_and(|session| session.node == node)
            {
                self.agents.set_facts(id, facts, self.feature_level());
            }
        }
        for (id, status) in statuses {
            let is_attached = self
                .agents
                .get(id)
                .is_some_and(|agent| agent.session.as_ref().is_some_and(|session| session.node == node));
            if is_attached {
                self.observe_host(id, status, ctx);
            }
        }
        Reply::Sessions(answers)
    }

    /// Accepts a session, or returns why it must be closed.
    fn open_session(
        &mut self,
        node: NodeId,
        opened: &SessionOpened,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<(), String> {
        if !self.nodes.by_id.contains_key(&node) {
            return Err("its node is no member of this cluster".into());
        }
        let Some(agent) = self.agents.get(&opened.agent) else {
            return Err("there is no such agent".into());
        };
        if let Some(reason) = agent.revoked.as_ref().filter(|_| agent.is_denied()) {
            return Err(format!("the agent is denied: {reason}"));
        }
        let shown = opened.machine.as_ref();
        if let Some(own) = shown.and_then(|shown| agent.machines.leaving(shown, &opened.key)) {
            let becomes = own.becomes.as_ref().map_or("", AgentId::as_str);
            return Err(format!("this machine has an identity of its own now: {becomes}"));
        }
        if !agent.accepts_key(&opened.key) {
            if let Some(shown) = shown {
                self.record_former_key(&opened.agent, shown, ctx);
            }
            return Err("its key is not the recorded one".into());
        }
        if shown.is_some_and(|shown| self.is_copy(agent, shown)) {
            return Err("this machine is a copy, and gets an identity of its own".into());
        }
        let alarm = match &agent.session {
            Some(live) if live.node == node && live.session == opened.session => return Ok(()),
            Some(live) if live.node == node && live.session > opened.session => {
                return Err("a newer session took its place".into());
            }
            Some(live) => {
                ctx.out.others.push(Effect::CloseSession {
                    agent: opened.agent.clone(),
                    node: live.node,
                    session: live.session,
                    reason: "a newer session took its place".into(),
                });
                let (count, since) = agent.superseded;
                let fresh = self.now.0 > since.0.saturating_add(SUPERSEDED_WITHIN_MS);
                let (count, since) = if fresh { (1, self.now) } else { (count + 1, since) };
                let alarm = session_alarm(live, opened, count);
                if let Some(agent) = self.agents.get_mut(&opened.agent) {
                    agent.superseded = (count, since);
                }
                alarm
            }
            None => None,
        };
        self.reinstate(&opened.agent, ctx);
        self.note_return(&opened.agent, ctx);
        self.end_absence(&opened.agent);
        self.agents.set_session(
            &opened.agent,
            Some(Session {
                node,
                session: opened.session,
                since: self.now,
                boot_id: first_chars(&opened.boot_id, 64).to_owned(),
                key: opened.key,
            }),
            self.now,
        );
        if let Some(agent) = self.agents.get_mut(&opened.agent) {
            agent.version = first_chars(&opened.version, 64).to_owned();
            if opened.facts.len() <= FACTS_BYTES_MAX && !opened.facts.is_empty() {
                self.agents
                    .set_facts(&opened.agent, &opened.facts, self.feature_level());
            }
        }
        if let Some(what) = alarm {
            self.raise_alarm(&opened.agent, what, ctx);
        }
        if let Some(shown) = shown {
            self.record_machine(&opened.agent, shown, opened.key, ctx);
        }
        // If the agent turns out to be copied, the other machine's key stays valid.
        if self
            .agents
            .get(&opened.agent)
            .is_some_and(|agent| agent.key == opened.key)
        {
            self.agents.confirm_key(&opened.agent);
        }
        if let Some(status) = &opened.status {
            self.observe_host(&opened.agent, status, ctx);
        }
        if self.continue_series(&opened.agent, shown, self.applied_index()) {
            ctx.out.agents.insert(opened.agent.clone());
        }
        self.presence_changed(&opened.agent, true, ctx);
        self.note_running(opened, ctx);
        Ok(())
    }

    /// Marks the attempts that Hello lists as started.
    fn note_running(&mut self, opened: &SessionOpened, ctx: &mut ApplyContext<'_>) {
        for key in &opened.running {
            self.with_run(key.task.run, ctx, |run, ctx| {
                let (step, item) = (key.task.step, key.task.item);
                let current = run.acting_agent(step, item) == Some(&opened.agent) && {
                    let task = run.task(step, item);
                    task.status == TaskStatus::Assigned
                        && (task.attempt, task.token) == (key.attempt, key.token)
                };
                if current {
                    run.start(step, item, ctx);
                    run.touch(ctx);
                }
            });
        }
    }

    /// Updates the agent's open tasks after it connected or disconnected.
    pub(in crate::state) fn presence_changed(
        &mut self,
        id: &AgentId,
        online: bool,
        ctx: &mut ApplyContext<'_>,
    ) {
        ctx.out.presence = true;
        self.watch_absence(id, ctx);
        self.watch_retirement(id, ctx);
        self.begin_absence(id);
        self.keep_up(id, ctx);
        let Some(agent) = self.agents.get(id) else { return };
        if online && !agent.open.is_empty() {
            ctx.out.agents.insert(id.clone());
        }
        let open: Vec<_> = agent.open.iter().copied().collect();
        for key in open {
            self.with_run(key.run, ctx, |run, ctx| {
                let impact = run.impact_of(key.step, key.item);
                let takes = online && ctx.agents.get(id).is_some_and(|agent| agent.takes(impact));
                run.presence_changed(key.step, key.item, takes, ctx);
            });
        }
    }

    /// Stores an agent's host status. Each new problem raises an alarm.
    fn observe_host(&mut self, id: &AgentId, status: &HostStatus, ctx: &mut ApplyContext<'_>) {
        let observed = Observed::new(status, self.now, self.feature_level());
        self.compare_demand(id, observed.signatures, ctx);
        self.compare_measures(id, &observed, ctx);
        let Some(before) = self.agents.set_observed(id, observed.clone()) else {
            return;
        };
        if observed.isolation.is_some()
            && let Some(agent) = self.agents.get_mut(id)
        {
            agent.lost_isolation_until = None;
        }
        for problem in &observed.problems {
            if before.problems.iter().all(|known| known.code != problem.code) {
                self.announce_alarm(id, &problem.code, &problem.message, ctx);
            }
        }
        self.keep_up(id, ctx);
    }

    /// Writes a new alarm about a host to the leader's log and to the audit.
    pub(super) fn announce_alarm(
        &mut self,
        id: &AgentId,
        code: &str,
        alarm: &str,
        ctx: &mut ApplyContext<'_>,
    ) {
        ctx.out.others.push(Effect::Alarm(format!("agent {id}: {alarm}")));
        self.record(
            ctx,
            "agent.alarm",
            id.to_string(),
            &json!({"alarm": alarm, "code": code}),
        );
    }

    fn raise_alarm(&mut self, id: &AgentId, what: &str, ctx: &mut ApplyContext<'_>) {
        if let Some(agent) = self.agents.get_mut(id) {
            if agent.alarm.as_deref() == Some(what) {
                return;
            }
            agent.alarm = Some(what.to_owned());
        }
        ctx.out.others.push(Effect::Alarm(format!("agent {id}: {what}")));
        self.record(ctx, "agent.alarm", id.to_string(), &json!({"alarm": what}));
    }
}
