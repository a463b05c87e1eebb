//! Hosts: their agents, identities and sessions, and the tokens with which they enrol.

pub(crate) mod absences;
pub mod agents;
mod containment;
mod copies;
pub(super) mod enrolment;
pub(crate) mod former_keys;
mod identities;
mod lowered_demand;
pub mod machines;
mod retirement;
pub(crate) mod roster;
mod sessions;
mod succession;
pub mod tokens;
