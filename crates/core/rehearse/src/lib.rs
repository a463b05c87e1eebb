//! Tests of playbooks: the real engine runs in virtual time, with hosts, systems and people that answer as a test
//! file says.
//!
//! - [`Suite::read`] reads the YAML file beside a playbook and checks it. It reports every problem at once, with its
//!   place.
//! - [`Suite::run`] runs one case with [`engine::State`] and [`engine::leader::Leader`].
//!   Time jumps to the next event, so a case of hours takes milliseconds, and always goes the same way.
//! - [`Coverage`] counts which branches of the playbook the cases took.
//! - [`PastRun`] replays a real run under another text, with the answers that it has recorded.
//! - [`schema()`] is the format of test files as JSON Schema, for editors.
//! - [`codes`] explains the codes of problems.
//!
//! It is a separate crate because it needs the engine, which itself needs the playbook language.
//!
//! Deliberately absent: clocks, files, randomness. The caller reads the files and measures the time.

pub mod codes;
mod compare;
mod coverage;
mod events;
mod fakes;
mod fleet;
mod operator_commands;
mod past;
mod people;
mod places;
mod read;
mod start;
mod stores;
mod suite;
mod trace;
mod world;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

pub use coverage::{Branch, Coverage};
pub use past::{Difference, NotReplayed, Outcome, PastRun, Replayed};
pub use read::schema;
pub use suite::Suite;
pub use trace::{CaseReport, RecordedAttempt, StepEnd};
