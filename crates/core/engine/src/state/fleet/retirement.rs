//! Takes hosts out of the fleet that an autoscaler has removed, so that they do not make every answer incomplete.
//!
//! Nobody tells the cluster that a machine is gone for good. So a retired agent counts as revoked, except that it may come
//! back: a long outage of the network must not lock a fleet out.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::agents::Agent;
use crate::id::AgentId;
use crate::names::Presence;
use crate::state::timers::Timer;
use crate::state::{ApplyContext, State};
use crate::time::Timestamp;

/// The rule of an agent's join token, and its state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Retirement {
    after_ms: u64,
    /// The time of its [`Timer::Absence`]. Hosts share such a timer, so it is never moved.
    pub check_at: Option<Timestamp>,
    is_retired: bool,
}

impl Retirement {
    pub fn after(after_ms: u64) -> Retirement {
        Retirement {
            after_ms,
            ..Retirement::default()
        }
    }

    /// The same rule, for another agent.
    pub fn anew(self) -> Retirement {
        Retirement::after(self.after_ms)
    }
}

impl Agent {
    /// Whether its host is meant to come and go.
    pub fn may_retire(&self) -> bool {
        self.retirement.is_some()
    }

    /// Whether it has left the fleet because it was away for too long.
    pub fn is_retired(&self) -> bool {
        self.retirement.is_some_and(|retirement| retirement.is_retired)
    }

    pub(crate) fn presence(&self) -> Presence {
        match self.retirement {
            _ if self.is_online() => Presence::Online,
            // An intruder may have stopped the agent of a contained host, so that one keeps its alarm and its name.
            Some(_) if !self.is_contained(self.detached_at.unwrap_or(self.enrolled_at)) => Presence::Leaving,
            _ => Presence::Offline,
        }
    }

    /// Whether a person has revoked it, which is for good.
    pub(crate) fn is_denied(&self) -> bool {
        self.revoked.is_some() && !self.is_retired()
    }
}

impl State {
    /// If an agent that can retire is away, sets the time by which it must be back, or retires it.
    pub(super) fn watch_retirement(&mut self, id: &AgentId, ctx: &mut ApplyContext<'_>) {
        let now = self.now;
        let Some((agent, mut retirement)) = self
            .agents
            .get(id)
            .and_then(|agent| Some((agent, agent.retirement?)))
        else {
            return;
        };
        let left_at = agent.detached_at.unwrap_or(agent.enrolled_at);
        let is_leaving = agent.revoked.is_none() && agent.presence() == Presence::Leaving;
        let due = left_at.plus_ms(retirement.after_ms);
        let retires = is_leaving && due <= now;
        retirement.is_retired |= retires;
        if is_leaving && !retires && retirement.check_at.is_none() {
            retirement.check_at = Some(due);
            self.timers.change(Timer::Absence, None, Some(due));
        }
        if let Some(agent) = self.agents.get_mut(id) {
            agent.retirement = Some(retirement);
        }
        if retires {
            let reason = format!(
                "it was away for {}",
                catalogue::format_duration(retirement.after_ms)
            );
            self.remove_from_fleet(id, "agent.retire", &reason, ctx);
            ctx.out.presence = true;
        }
    }

    /// Handles [`Timer::Absence`].
    pub(super) fn check_retirements(&mut self, ctx: &mut ApplyContext<'_>) {
        let is_due = |agent: &&Agent| {
            agent
                .retirement
                .and_then(|own| own.check_at)
                .is_some_and(|at| at <= self.now)
        };
        for id in Vec::from_iter(self.agents.iter().filter(is_due).map(|agent| agent.id.clone())) {
            if let Some(retirement) = self.retirement_of(&id) {
                retirement.check_at = None;
            }
            self.watch_retirement(&id, ctx);
        }
    }

    /// Takes a retired agent back into the fleet.
    pub(super) fn reinstate(&mut self, id: &AgentId, ctx: &ApplyContext<'_>) {
        if self.agents.get(id).is_some_and(Agent::is_retired) {
            self.cancel_retirement(id);
            self.agents.set_revoked(id, None);
            self.record(ctx, "agent.reinstate", id.to_string(), &json!({}));
        }
    }

    pub(super) fn cancel_retirement(&mut self, id: &AgentId) {
        if let Some(retirement) = self.retirement_of(id) {
            retirement.is_retired = false;
        }
    }

    fn retirement_of(&mut self, id: &AgentId) -> Option<&mut Retirement> {
        self.agents.get_mut(id)?.retirement.as_mut()
    }
}
