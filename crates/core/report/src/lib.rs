//! The report of an incident.
//!
//! - [`RunRecord`] copies what a report needs of one run out of the state. Stored as evidence, it outlives the run's
//!   tasks.
//! - [`Report`] turns an incident and its records into one table for each [`Section`].
//! - [`Report::render`] writes the same tables in each [`Format`].
//! - [`Overview`] is the incident alone, for `cordon incident show`.
//!
//! # Invariants
//! - Every text may come from an attacker. None becomes markup, a link or a terminal command.
//! - A report says what it leaves out.
//! - The crate is pure. A report has no time of its own, so the same facts give the same bytes.

mod build;
mod changes;
mod escape;
mod overview;
mod record;
mod render;
mod rows;
mod section;

pub use build::Report;
pub use overview::{OfferedRun, Overview};
pub use record::RunRecord;
pub use render::Format;
pub use section::Section;

/// The rows of one section, in each format. All sections together fit into one answer of the operators' API.
pub(crate) const SECTION_BYTES_MAX: usize = 1 << 20;
/// The runs that an incident offers, and the hosts that are named for each.
pub(crate) const OFFERED_MAX: usize = 100;
pub(crate) const OFFERED_HOSTS_MAX: usize = 10;
/// The tasks of one step, and the collected files of one run, in a record.
pub(crate) const RECORDED_TASKS_MAX: usize = 5_000;
/// The parameters and outputs of one step in a record.
pub(crate) const RECORDED_STEP_BYTES_MAX: usize = 512 << 10;
/// The tasks of one run in a record, estimated.
pub(crate) const RECORDED_RUN_BYTES_MAX: usize = 16 << 20;
