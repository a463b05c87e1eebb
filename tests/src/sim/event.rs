//! The simulation's events, and the packets between nodes.

use coordinator::control::submission::TryError;
use coordinator::raft::{Input, PeerMessage, SnapshotWanted};
use coordinator::storage::Checkpoint;
use engine::Reply;
use engine::command::Envelope;
use proto::v1;

use super::agents::{Up, Write};
use super::shell::Done;

/// A scheduled event.
#[derive(Clone, Debug)]
pub(super) enum Event {
    NodeTick {
        node: u64,
        life: u64,
    },
    NodeInput {
        node: u64,
        life: u64,
        input: Box<Input>,
    },
    NodeFlush {
        node: u64,
        life: u64,
    },
    NodeBack {
        node: u64,
    },
    NodeDies {
        node: u64,
        life: u64,
        back_us: u64,
    },
    Arrive {
        from: u64,
        to: u64,
        packet: Packet,
    },
    Synced {
        node: u64,
        life: u64,
        number: u64,
    },
    CheckpointDone {
        node: u64,
        life: u64,
        checkpoint: Box<Checkpoint>,
    },
    Fetched {
        node: u64,
        life: u64,
        wanted: SnapshotWanted,
    },
    Leader {
        node: u64,
        life: u64,
        term: u64,
        done: Box<Done>,
    },
    SyncNormal {
        node: u64,
    },
    /// A full disk has room again.
    DiskSpaceFreed {
        node: u64,
    },
    /// After all other faults, the disk of the node that leads fails.
    LeaderDiskFails,
    /// The deadline by which another node must lead.
    LeaderReplaced {
        ill: u64,
    },

    AgentWake {
        agent: usize,
        life: u64,
    },
    AgentBack {
        agent: usize,
    },
    AgentDies {
        agent: usize,
        life: u64,
        back_us: u64,
    },
    AgentLink {
        agent: usize,
        life: u64,
        connection: u64,
        node: u64,
    },
    AgentInput {
        agent: usize,
        life: u64,
        input: Box<agent::session::event::Input>,
    },
    AgentHears {
        agent: usize,
        life: u64,
        connection: u64,
        message: Box<v1::CoordinatorMessage>,
    },
    AgentWrote {
        agent: usize,
        life: u64,
        write: Write,
    },
    AgentEffect {
        agent: usize,
        life: u64,
        run: u64,
    },
    AgentEnds {
        agent: usize,
        life: u64,
        run: u64,
    },
    FromAgent {
        agent: usize,
        connection: u64,
        node: u64,
        life: u64,
        up: Up,
    },

    ClientTry {
        client: usize,
        step: usize,
    },
    ClientAgain {
        client: usize,
        step: usize,
    },
    Fault,
    FaultsEnd,
    Mend {
        pairs: Vec<(u64, u64)>,
    },
    SkewEnds {
        agent: usize,
    },
    Weather,
    Look,
}

/// A packet between nodes.
#[derive(Clone, Debug)]
pub(super) enum Packet {
    Raft {
        message: PeerMessage,
        from_leader: bool,
    },
    Hash {
        index: u64,
        hash: engine::id::Digest,
    },
    Forward {
        id: u64,
        envelope: Box<Envelope>,
    },
    ForwardReply {
        id: u64,
        result: Result<(u64, Reply), TryError>,
    },
}

impl Event {
    /// A code for the world's fingerprint. It identifies the kind of event, regardless of the order in the source.
    pub(super) fn kind(&self) -> u64 {
        match self {
            Event::NodeTick { node, .. } => 100 + node,
            Event::Arrive { from, to, .. } => 200 + from * 10 + to,
            Event::Synced { node, number, .. } => 300 + node + number * 1_000,
            Event::AgentEffect { agent, run, .. } => 400 + *agent as u64 + run * 1_000,
            Event::FromAgent { agent, node, .. } => 500 + *agent as u64 * 10 + node,
            Event::ClientTry { client, step } => 600 + *client as u64 * 10 + *step as u64,
            _ => 700,
        }
    }
}
