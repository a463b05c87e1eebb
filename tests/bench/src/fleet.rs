//! A state with agents in this process: the engine alone, without the network and the log.

use anyhow::Context;
use engine::command::{Envelope, SessionClosed, SessionOpened};
use engine::id::{AgentId, NodeId, RequestId};
use engine::state::Agent;
use engine::{Actor, Applied, Command, Reply, State, Timestamp};

/// The member that has all sessions.
pub const NODE: NodeId = NodeId(1);
/// The number of each agent's session.
const SESSION: u64 = 1;

/// Typical facts of a small host.
const FACTS: &str = r#"{"os":"linux","kernel":"6.8.0-45-generic","arch":"x86_64","hostname":"host.example.org","distribution":"Debian GNU/Linux 12 (bookworm)","cpus":8,"memory_bytes":33554432000,"boot_at_ms":1764000000000}"#;

/// An engine state in which every agent has a session.
pub struct Fleet {
    pub state: State,
    pub agents: Vec<AgentId>,
}

impl Fleet {
    /// Gives each agent of a state a session.
    pub fn attached(state: State) -> anyhow::Result<Fleet> {
        let open = |agent: &Agent| SessionOpened {
            agent: agent.id.clone(),
            session: SESSION,
            key: agent.key,
            version: "1".into(),
            boot_id: "b".into(),
            facts: FACTS.into(),
            running: Vec::new(),
            status: None,
            machine: None,
        };
        let opened = state.agents().map(open).collect();
        let agents = state.agents().map(|agent| agent.id.clone()).collect();
        let mut fleet = Fleet { state, agents };
        fleet.change_sessions(opened, Vec::new())?;
        Ok(fleet)
    }

    /// Ends all sessions.
    pub fn detached(mut self) -> anyhow::Result<State> {
        let agents = std::mem::take(&mut self.agents).into_iter();
        let closed = agents.map(|agent| SessionClosed {
            agent,
            session: SESSION,
        });
        self.change_sessions(Vec::new(), closed.collect())?;
        Ok(self.state)
    }

    fn change_sessions(
        &mut self,
        opened: Vec<SessionOpened>,
        closed: Vec<SessionClosed>,
    ) -> anyhow::Result<()> {
        let command = Command::Sessions {
            node: NODE,
            opened,
            closed,
            facts: Vec::new(),
            statuses: Vec::new(),
        };
        self.apply(Actor::Node(NODE), command).map(drop)
    }

    /// Applies a command that must not be refused.
    pub fn apply(&mut self, actor: Actor, command: Command) -> anyhow::Result<Applied> {
        let index = self.state.applied_index() + 1;
        // The state remembers the requests of people.
        let request =
            matches!(actor, Actor::Operator(_)).then(|| RequestId(uuid::Uuid::from_u128(index.into())));
        let envelope = Envelope {
            request,
            actor,
            command,
        };
        let applied = self.state.apply(index, Timestamp(1), &envelope);
        match applied.reply {
            Reply::Refused(why) => Err(why).context("the state refuses what the benchmark asks"),
            _ => Ok(applied),
        }
    }
}
