//! A member of the coordinator cluster: the shell around the engine.
//!
//! ```text
//! api, hub --Envelope--> control --> raft (fsync, majority) --> engine::State --effects--> hub, leader, watchers
//! ```
//! - `cli`, `app`, `config`, `identity`: the process. Config -> App -> run, with the listeners injected.
//! - `control`: proposals, reads and watches. `peers`: clients for other nodes. `attempt`, `clock`,
//!   `protocol`: shared types and limits.
//! - `api`: operators, agents, enrolment, peers; who may call (`api::auth`); conversion at the edge.
//! - `hub`: the sessions of this node's agents. `leader`: the IO of [`engine::leader::Leader`], on the leader only.
//! - `evidence`: content-addressed bytes, on two nodes before they are acknowledged.
//! - `raft`, `storage`: replication and the disk.
//!
//! Invariants: only `raft` names raft's types; only `api`, `hub` and `raft` name the wire's; only `storage`
//! and `evidence` write files. Nothing here decides what the state should become: that is the engine's.
//! Absent on purpose: any state of runs or agents outside the engine, reads by lease, and queues without a bound.

mod api;
mod app;
mod attempt;
pub mod cli;
mod clock;
pub mod config;
mod connect;
pub mod control;
mod evidence;
pub mod hub;
mod identity;
mod leader;
mod peers;
mod protocol;
pub mod raft;
mod reshape;
pub mod storage;
