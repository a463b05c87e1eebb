//! A state with agents in this process: the engine alone, without the network and the log.

use anyhow::Context;
use engine::command::{Envelope, NodeInfo, SessionClosed, SessionOpened};
use engine::id::{AgentId, Digest, NodeId, RequestId};
use engine::state::Agent;
use engine::{Actor, Applied, Command, Reply, State, Timestamp};
use sha2::Digest as _;

/// Agents that one join token can admit.
const TOKEN_USES: usize = engine::limits::TOKEN_USES_MAX as usize;
/// One in this many agents is labelled critical. Half of all agents are in the west.
const CRITICAL_EVERY: usize = 100;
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
    pub fn new(agents: usize) -> anyhow::Result<Fleet> {
        let mut fleet = Fleet {
            state: State::default(),
            agents: Vec::new(),
        };
        let at = |port: u16| format!("c1:{port}");
        let member = NodeInfo {
            node: NODE,
            name: "c1".into(),
            peer_endpoint: at(7402),
            agent_endpoint: at(7401),
            operator_endpoint: at(7400),
            enroll_endpoint: at(7403),
        };
        fleet.apply(
            Actor::Leader,
            Command::Bootstrap {
                policy: None,
                admin: None,
                cluster: uuid::Uuid::from_u128(1),
                trust_domain: "cordon.bench".into(),
                nodes: vec![member],
            },
        )?;
        for (role, labels) in [
            ("west", &[("site", "west")][..]),
            ("east", &[("site", "east")]),
            ("critical", &[("site", "west"), ("criticality", "critical")]),
        ] {
            fleet.apply(
                Actor::Operator("ada".into()),
                Command::CreateToken {
                    id: role.into(),
                    hash: digest(role),
                    uses: TOKEN_USES as u32,
                    expires_at: Timestamp(u64::MAX / 2),
                    labels: labels
                        .iter()
                        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                        .collect(),
                    agent: None,
                },
            )?;
        }
        for n in 0..agents {
            let token = match n {
                n if n % CRITICAL_EVERY == 0 => "critical",
                n if n % 2 == 0 => "west",
                _ => "east",
            };
            let key = digest(&format!("key {n}"));
            let command = Command::Enroll {
                token: digest(token),
                key,
                hostname: format!("host-{n:06}"),
                names_itself: false,
            };
            fleet.apply(Actor::Node(NODE), command)?;
        }
        Fleet::attached(fleet.state)
    }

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

fn digest(text: &str) -> Digest {
    Digest(sha2::Sha256::digest(text).into())
}
