//! Tracks unanswered proposals and their purposes.

use std::collections::BTreeMap;

use super::{Now, Output, ProposalId};
use crate::command::failures::Announced;
use crate::command::{CallEnded, Command};
use crate::id::{AttemptKey, NodeId, RunId};
use crate::state::State;

/// What a proposal is for.
#[derive(Debug)]
pub(super) enum Purpose {
    /// The cluster's first entry.
    Found(Box<Command>),
    /// Decisions about these runs.
    Decide(Vec<RunId>),
    /// Deadlines that have come.
    Tick,
    /// How calls ended.
    Calls(Vec<CallEnded>),
    /// The run that an attempt asks for.
    Child(AttemptKey),
    /// The runs of firings, or that there are none.
    Firing,
    /// A message about a failure was delivered.
    Announced(Announced),
    /// Times of a schedule.
    Schedule,
    /// Sessions of a node that is gone.
    Sessions(NodeId),
    /// A correction of cluster time by this many milliseconds.
    SetTimeBack(u64),
}

impl Purpose {
    /// Whether a refusal indicates a bug. Other proposals may be refused because the state has changed.
    pub(crate) fn is_never_refused(&self) -> bool {
        match self {
            Purpose::Found(_)
            | Purpose::Decide(_)
            | Purpose::Tick
            | Purpose::Calls(_)
            | Purpose::Announced(_)
            | Purpose::Sessions(_)
            | Purpose::SetTimeBack(_) => true,
            Purpose::Child(_) | Purpose::Firing | Purpose::Schedule => false,
        }
    }
}

/// Proposals under way.
#[derive(Debug, Default)]
pub(super) struct Proposals {
    last: u64,
    open: BTreeMap<ProposalId, Purpose>,
}

impl Proposals {
    pub fn take(&mut self, proposal: ProposalId) -> Option<Purpose> {
        self.open.remove(&proposal)
    }
}

/// The context that the leader's components share during one step.
pub(super) struct StepContext<'a> {
    pub state: &'a State,
    pub now: Now,
    pub has_room: bool,
    pub proposals: &'a mut Proposals,
    pub outputs: &'a mut Vec<Output>,
}

impl StepContext<'_> {
    pub fn propose(&mut self, purpose: Purpose, command: Command) {
        self.proposals.last += 1;
        let id = ProposalId(self.proposals.last);
        self.proposals.open.insert(id, purpose);
        self.outputs.push(Output::Propose(id, command));
    }
}
