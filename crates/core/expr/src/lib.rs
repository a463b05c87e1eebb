//! What playbooks, integrations, mappings and the tests of playbooks share: YAML with positions, expressions (CEL), and
//! problems that point into the text.
//!
//! - [`yaml`]: text to a tree with positions, within limits.
//! - [`document`]: reads that tree's fields and expressions, and collects every problem.
//! - [`Expression`], [`Template`]: the compiled form of `${...}`, as manifests store it.
//! - [`Syntax`]: keeps a value a value where `${...}` puts it into JSON or a condition.
//! - [`eval`]: parses, type-checks and evaluates expressions, within limits.
//! - [`Problem`], [`Problems`]: errors and warnings, each with its code, place and fix.
//! - [`schema`]: the parts of the JSON Schemas that editors use.
//! - [`nearest`]: spelling hints.
//! - [`ocsf`]: the classes of events, and the fields that comparisons read as typed values.
//! - [`canonical`]: JSON with sorted keys, for hashes and keys.
//!
//! # Invariants
//! - The crate is pure: it has no clock, no files, no randomness and no hash maps.
//! - Limits are counted, never timed. The same expression over the same values has the same result on every machine.
//! - The serialized form of [`Template`] is part of a manifest's hash.
//!
//! Steps, actions and manifests are in `playbook`, which also explains the codes of problems.

pub mod canonical;
pub mod document;
mod embedded;
pub mod eval;
pub mod nearest;
pub mod ocsf;
mod problem;
pub mod schema;
mod template;
pub mod yaml;

pub use embedded::Syntax;
pub use problem::{Place, Problem, Problems, clean};
pub use template::{Expression, Template, TextPart};
