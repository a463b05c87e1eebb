//! The core of Cordon: a pure, deterministic state machine, and the planner that proposes commands to it.
//!
//! - [`State::apply`] is the only way to change the state. Every node calls it with committed commands in log order,
//!   and gets the same state, reply and effects. [`command`] defines the inputs, [`effect`] the outputs, and [`error`]
//!   the refusals.
//! - [`access`] has the rules of roles, scopes and the two-person policy; [`audit`] searches the audit.
//! - [`active::active`] lists the isolations, blocks and removals in force.
//! - [`archive::select`] chooses the history that leaves the state.
//! - [`events::match_triggers`] matches external events against triggers and waiting steps.
//! - [`explain::explain`] explains why a run, step or task is waiting, or ended as it did.
//! - [`labels::typo_warnings`] finds labels that may be mistyped.
//! - [`level`] says which commands an older coordinator can apply.
//! - [`lists`] lets expressions read lists that agents stored as evidence.
//! - [`names::Names`] resolves names to hosts.
//! - [`paging::Pager`] decides which contacts to call about incidents.
//! - [`plan::Draft`] previews a run, and identifies the plan by a hash.
//! - [`plan::child`] plans the child run of a `playbook` step.
//! - [`leader::Leader`] is the leader's logic, without IO.
//! - [`planner`] is the part of the leader that evaluates expressions and proposes decisions. `apply` checks each
//!   against the run's current state.
//! - [`planner::evaluate()`] evaluates an operator's expression in the scope of a run.
//! - [`replay::replay`] recomputes a run's decisions and compares them with the log.
//! - [`stored_reasons`] has the reasons of runs and steps whose wording is a stored format.
//! - `compat` holds what only older versions and their data need.
//! - [`state`] is split by noun; [`limits`] has every limit; [`snapshot`] serialises the whole state.
//!
//! Deliberately absent: clocks (time is stamped into the entry), randomness (ids and jitter come with the
//! command or are hashes of names), hash maps (their order differs between processes), files, the network,
//! logging, and async. A clippy configuration beside this crate bans what could bring them in.
//!
//! [`State::check`] checks these invariants:
//! - Every task has a deadline, unless it is being judged or has ended.
//! - A task is assigned only as an attempt, fenced by the token of its log entry.
//! - Only a person's retry or settlement replaces a final outcome.
//! - Every change gets its audit record in the same apply.

pub mod access;
pub mod active;
pub mod archive;
pub mod audit;
pub mod codec;
pub mod codes;
pub mod command;
mod compat;
pub mod effect;
pub mod error;
pub mod events;
pub mod explain;
mod hash;
pub mod host_set;
pub mod id;
pub mod labels;
pub mod leader;
pub mod level;
pub mod limits;
pub mod lists;
pub mod names;
pub mod paging;
pub mod plan;
mod plan_hash;
pub mod planner;
pub mod replay;
pub mod route;
pub mod snapshot;
mod sources;
pub mod state;
pub mod stored_reasons;
pub mod time;
mod two_people;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

pub use command::{Actor, Command, Entry, Envelope};
pub use effect::{Applied, Effect, Reply};
pub use error::Refusal;
pub use state::runs::NOTIFY;
pub use state::{Assignment, State};
pub use time::Timestamp;
