//! A node's session registry. It routes effects and decides which sessions must end. `S` is a session handle.

use std::collections::BTreeMap;

use engine::State;
use engine::command::SessionClosed;
use engine::effect::Effect;
use engine::id::{AgentId, NodeId};

use super::updates::{Close, Update};

/// A session younger than this may not have reached the record yet.
const RECORDED_AFTER_MS: u64 = 30_000;

/// The sessions that are attached, by number. An agent may for a moment have two.
#[derive(Debug)]
pub struct Sessions<S> {
    node: NodeId,
    next: u64,
    by_number: BTreeMap<u64, Attached<S>>,
    newest_of: BTreeMap<AgentId, u64>,
}

#[derive(Debug)]
struct Attached<S> {
    session: S,
    since_ms: u64,
}

impl<S: Clone> Sessions<S> {
    /// Creates an empty registry. `first` must exceed every session number from earlier runs of this node.
    pub fn new(node: NodeId, first: u64) -> Sessions<S> {
        Sessions {
            node,
            next: first,
            by_number: BTreeMap::new(),
            newest_of: BTreeMap::new(),
        }
    }

    /// The number of attached sessions.
    pub fn count(&self) -> usize {
        self.by_number.len()
    }

    /// All attached sessions.
    pub fn all(&self) -> Vec<S> {
        let attached = self.by_number.values();
        attached.map(|attached| attached.session.clone()).collect()
    }

    /// Numbers and registers a new session. If the agent reconnected before its old stream was detected as dead, also
    /// returns the update that closes the old session.
    pub fn attach(
        &mut self,
        agent: &AgentId,
        now_ms: u64,
        session: impl FnOnce(u64) -> S,
    ) -> (S, Option<(S, Update)>) {
        let number = self.next;
        self.next += 1;
        let session = session(number);
        let attached = Attached {
            session: session.clone(),
            since_ms: now_ms,
        };
        self.by_number.insert(number, attached);
        let earlier = self.newest_of.insert(agent.clone(), number);
        let earlier = earlier.and_then(|earlier| self.by_number.get(&earlier));
        let close = Close::here("a newer session of this agent took over");
        let replaced = earlier.map(|earlier| (earlier.session.clone(), Update::Close(close)));
        (session, replaced)
    }

    /// Forgets a session, however its stream ended.
    pub fn detach(&mut self, agent: &AgentId, number: u64) {
        self.by_number.remove(&number);
        if self.newest_of.get(agent) == Some(&number) {
            self.newest_of.remove(agent);
        }
    }

    /// Maps an effect to the affected session and its update.
    pub fn recipient(&self, effect: &Effect) -> Option<(&S, Update)> {
        let (number, update) = match effect {
            Effect::Assignments(agent) => (self.newest_of.get(agent)?, Update::Assignments),
            // Session numbers are unique only per node.
            Effect::CloseSession {
                node,
                session,
                reason,
                ..
            } if *node == self.node => (session, Update::Close(Close::here(reason.clone()))),
            Effect::CloseSession { .. }
            | Effect::Run(_)
            | Effect::Decided(_)
            | Effect::Approvals
            | Effect::Triggers
            | Effect::Documents
            | Effect::Presence
            | Effect::Replaced
            | Effect::Alarm(_) => return None,
        };
        Some((&self.by_number.get(number)?.session, update))
    }

    /// Compares recorded and live sessions to recover from lost changes. Returns recorded sessions that no longer exist
    /// (all of them after a restart), and unrecorded ones whose agents must reconnect.
    pub(super) fn reconcile(&self, state: &State, now_ms: u64) -> Differences<S> {
        let recorded: BTreeMap<u64, &AgentId> = state
            .sessions_of(self.node)
            .map(|(agent, session)| (session, agent))
            .collect();
        let gone = recorded
            .iter()
            .filter(|(session, _)| !self.by_number.contains_key(*session));
        let is_unknown = |(number, attached): &(&u64, &Attached<S>)| {
            now_ms - attached.since_ms > RECORDED_AFTER_MS && !recorded.contains_key(*number)
        };
        let unknown = self.by_number.iter().filter(is_unknown);
        let close = Close::here("this session is not recorded: attach again");
        Differences {
            gone: gone
                .map(|(&session, &agent)| SessionClosed {
                    agent: agent.clone(),
                    session,
                })
                .collect(),
            unknown: unknown
                .map(|(_, attached)| (attached.session.clone(), Update::Close(close.clone())))
                .collect(),
        }
    }
}

/// The differences between recorded and live sessions.
#[derive(Debug)]
pub(super) struct Differences<S> {
    /// Ended sessions that must still be recorded as closed.
    pub gone: Vec<SessionClosed>,
    /// Live but unrecorded sessions, with the updates that close them.
    pub unknown: Vec<(S, Update)>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent() -> AgentId {
        "a".parse().unwrap()
    }

    #[test]
    fn the_older_session_of_an_agent_ends_and_its_end_leaves_the_newer_one() {
        let mut sessions = Sessions::new(NodeId(1), 5);
        assert!(sessions.attach(&agent(), 0, |number| number).1.is_none());
        let (newer, replaced) = sessions.attach(&agent(), 0, |number| number);
        assert!(matches!(replaced, Some((5, Update::Close(_)))));
        sessions.detach(&agent(), 5);
        let recipient = sessions.recipient(&Effect::Assignments(agent()));
        assert!(matches!(recipient, Some((6, Update::Assignments))));
        assert_eq!((newer, sessions.count()), (6, 1));
    }

    #[test]
    fn a_session_of_another_node_may_have_the_same_number() {
        let mut sessions = Sessions::new(NodeId(1), 5);
        sessions.attach(&agent(), 0, |number| number);
        let close = |node| Effect::CloseSession {
            agent: agent(),
            node: NodeId(node),
            session: 5,
            reason: String::new(),
        };
        assert!(sessions.recipient(&close(2)).is_none());
        assert!(matches!(
            sessions.recipient(&close(1)),
            Some((5, Update::Close(_)))
        ));
    }
}
