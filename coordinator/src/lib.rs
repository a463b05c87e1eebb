//! A member of the coordinator cluster: the shell around the engine.
//!
//! ```text
//! api, hub --Envelope--> control --> raft (fsync, majority) --> engine::State --effects--> hub, leader, watchers
//! ```
//! - `cli`, `app`, `config`, `identity`, `authorities`: the process. Config -> App -> run; SIGHUP reloads the Config.
//! - `control`: proposals, reads and watches. `peers`: clients for other nodes. `attempt`, `clock`,
//!   `protocol`: shared types and limits. `cpu`: heavy work. `expiry`: when certificates end. `compat`: what older versions need.
//! - `stored_connections`: adds the connections of the state to the Config. `sealing`: encrypts their secrets, and those of hooks.
//! - `api`: operators, agents, enrolment, peers; who may call (`api::auth`); conversion at the edge.
//! - `intake`: the one way in for events. `hooks`: the HTTPS listener for other products.
//! - `host_facts`: what a host says about itself. `doubt`: who must not answer the question of a notice.
//! - `hub`: the sessions of this node's agents. `leader`: the IO of [`engine::leader::Leader`], on the leader only.
//! - `actions`: what the leader does for a task without a host, by itself or over a connection of [`connect`].
//! - `evidence`: content-addressed bytes, on two nodes before they are acknowledged.
//! - `history`: reads the state together with the archive, and keeps the archive complete.
//! - `events`: the event store and searches. `sources`: the logs that hosts send.
//! - `metrics`: the counters, for all layers. `monitor`: serves them with the probes, and sends traces.
//! - `raft`, `storage`: replication and the disk.
//!
//! Invariants: only `raft` names raft's types; only `api`, `hub` and `raft` name the wire's; only `storage`
//! and `evidence` write files. Nothing here decides what the state should become: that is the engine's.
//! Absent on purpose: any state of runs or agents outside the engine, reads by lease, and queues without a bound.

mod actions;
mod api;
mod app;
mod attempt;
mod authorities;
pub mod cli;
mod clock;
mod compat;
pub mod config;
pub mod control;
mod cpu;
mod doubt;
pub mod error;
pub mod events;
mod evidence;
mod expiry;
mod history;
mod hooks;
mod host_facts;
pub mod hub;
mod identity;
mod intake;
mod leader;
mod membership_change;
mod metrics;
mod monitor;
mod opaque;
mod peers;
mod protocol;
pub mod raft;
mod sealing;
mod sources;
pub mod storage;
mod stored_connections;

#[cfg(test)]
#[path = "../../library/embed/mod.rs"]
mod embedded_library;

pub use clock::WALL_CLOCK_AHEAD_MS;

/// Does the work of a confined child, if this process was started as one. Every `main` that can be a coordinator calls
/// this first, while it has one thread.
pub fn run_if_child() -> Option<std::process::ExitCode> {
    connect::parser::run_if_child().or_else(yara::child::run_if_child)
}
