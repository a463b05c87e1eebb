//! The effects and audit events that one apply collects, without duplicates.

use std::collections::BTreeSet;

use super::fleet::agents::Agents;
use super::history::audit::TaskEvents;
use super::incidents::Incidents;
use super::measures::{MeasureEvent, Measures};
use super::people::access::Access;
use super::people::approvals::Approvals;
use super::published::allowlist::Allowlist;
use super::runs::children::Cascade;
use super::timers::Timers;
use crate::effect::Effect;
use crate::id::{AgentId, RunId};
use crate::time::Timestamp;

/// Effects, without repeats, in an order that is the same on every node.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    /// What has left the state.
    pub archived: Option<crate::state::history::archive::Batch>,
    pub runs: BTreeSet<RunId>,
    pub decided: BTreeSet<RunId>,
    pub agents: BTreeSet<AgentId>,
    pub approvals: bool,
    pub triggers: bool,
    pub presence: bool,
    pub others: Vec<Effect>,
    /// Changes still to be propagated to child runs. Empty by the end of the apply.
    pub cascade: Vec<Cascade>,
    /// Empty by the end of the apply.
    pub measures: Vec<MeasureEvent>,
}

impl Outbox {
    pub(crate) fn into_effects(self) -> Vec<Effect> {
        let approvals = self.approvals.then_some(Effect::Approvals);
        let triggers = self.triggers.then_some(Effect::Triggers);
        let presence = self.presence.then_some(Effect::Presence);
        self.others
            .into_iter()
            .chain(self.agents.into_iter().map(Effect::Assignments))
            .chain(approvals)
            .chain(triggers)
            .chain(presence)
            .chain(self.runs.into_iter().map(Effect::Run))
            .chain(self.decided.into_iter().map(Effect::Decided))
            .collect()
    }
}

/// The rest of the state that is needed while one run is changed.
pub(crate) struct RunContext<'a> {
    pub index: u64,
    pub now: Timestamp,
    /// The cluster's feature level.
    pub level: u32,
    /// The root of the changed run's tree.
    pub root: RunId,
    pub access: &'a mut Access,
    pub allowlist: &'a Allowlist,
    pub incidents: &'a Incidents,
    pub measures: &'a mut Measures,
    pub agents: &'a mut Agents,
    pub approvals: &'a mut Approvals,
    pub timers: &'a mut Timers,
    pub out: &'a mut Outbox,
    pub events: &'a mut TaskEvents,
}
