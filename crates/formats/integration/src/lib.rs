//! Integrations: YAML files that describe how actions are carried out over an HTTP API. See docs/reference/integrations.md.
//!
//! - [`compile()`]: text to an [`Integration`], with the expressions and messages of playbooks.
//! - [`schema()`]: the format as JSON Schema, for editors.
//! - [`Contract`]: the parameters and the output of each action that an integration can provide.
//! - [`CustomActions`]: the actions that integrations declare themselves, with the impact that counts for each.
//! - [`Call`]: one action as a state machine. It yields requests and pauses, and takes responses and the time.
//! - [`Integration::test`]: drives that machine with the file's example exchanges.
//! - [`library`]: the integrations that come with Cordon.
//!
//! # Invariants
//! - Every request goes to the origin of one of the connection's URLs. No value can add or remove a segment of a path.
//! - A request carries only evidence that the call got in a parameter of the type `artifact`.
//! - Only requests can read secrets. If a server repeats one, it is removed from messages and outputs.
//! - A call that fails after it may have changed something says so, unless a rule of the step knows better.
//! - The crate is pure. Sockets, TLS, the connection's own credentials and pacing are in the crate `connect`.
//!   The caller also brings the mappings, because a published one replaces a built-in one.

mod call;
mod compile;
mod contract;
mod custom;
mod definition;
mod example;
pub mod library;
pub mod mirrors;
#[cfg(test)]
mod tests;
mod upload;
pub mod xml;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

pub use call::{Call, Context, Failure, Input, Mapper, Next, RESPONSE_BYTES_MAX, Request, Response};
pub use compile::{compile, schema};
pub use contract::{Contract, PREFLIGHT};
pub use custom::CustomActions;
pub use definition::{AlertSource, Integration, Setting};
pub use example::ExampleResult;
pub use upload::{Piece, Upload};
