//! Closes the sessions of unreachable nodes on their behalf, so that their agents count as offline.

use std::collections::{BTreeMap, BTreeSet};

use super::proposals::{Purpose, StepContext};
use super::{Notice, Now, Output, ProposalResult};
use crate::command::{Command, SessionClosed};
use crate::effect::Reply;
use crate::id::NodeId;

/// Sessions that one command closes.
const CLOSED_AT_ONCE_MAX: usize = 1_000;

/// Tracks unresponsive members.
#[derive(Debug)]
pub(super) struct Members {
    lost_ms: u64,
    /// When each member fell silent.
    silent: BTreeMap<NodeId, u64>,
    /// Those whose sessions are being closed.
    closing: BTreeSet<NodeId>,
    may_be_lost: bool,
}

impl Members {
    pub fn new(lost_ms: u64) -> Members {
        Members {
            lost_ms,
            silent: BTreeMap::new(),
            closing: BTreeSet::new(),
            may_be_lost: false,
        }
    }

    pub fn silent(&mut self, now: Now, nodes: BTreeSet<NodeId>) {
        self.silent.retain(|node, _| nodes.contains(node));
        for node in nodes {
            self.silent.entry(node).or_insert(now.monotonic_ms);
        }
        self.may_be_lost = !self.silent.is_empty();
    }

    pub fn step(&mut self, ctx: &mut StepContext<'_>) {
        if !std::mem::take(&mut self.may_be_lost) {
            return;
        }
        let now_ms = ctx.now.monotonic_ms;
        for (&node, &since) in &self.silent {
            if now_ms.saturating_sub(since) < self.lost_ms || self.closing.contains(&node) {
                continue;
            }
            let sessions = ctx.state.sessions_of(node).take(CLOSED_AT_ONCE_MAX);
            let closed: Vec<SessionClosed> = sessions
                .map(|(agent, session)| SessionClosed {
                    agent: agent.clone(),
                    session,
                })
                .collect();
            if closed.is_empty() {
                continue;
            }
            let sessions = closed.len();
            ctx.outputs
                .push(Output::Notice(Notice::NodeLost { node, sessions }));
            self.closing.insert(node);
            let command = Command::Sessions {
                node,
                opened: Vec::new(),
                closed,
                facts: Vec::new(),
                statuses: Vec::new(),
            };
            ctx.propose(Purpose::Sessions(node), command);
        }
    }

    pub fn closed(&mut self, node: NodeId, answer: &ProposalResult) {
        self.closing.remove(&node);
        // More sessions may remain. A failed proposal is retried on the next report of silent members.
        self.may_be_lost |=
            matches!(answer, ProposalResult::Reply(reply) if !matches!(reply, Reply::Refused(_)));
    }
}
