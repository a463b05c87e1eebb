//! The report of an incident, and the figures of playbooks.
//!
//! - [`RunRecord`] copies what a report needs of one run out of the state. Stored as evidence, it outlives the run's
//!   tasks.
//! - [`Report`] turns an incident and its records into one table for each [`Section`].
//! - [`Report::render`] writes those tables as JSON. For people, `page` puts the sentences of `brief` and the drawn
//!   `timeline` before them. `story` and `deeds` collect the facts for both.
//! - [`Overview`] is the incident alone, for `cordon incident show`. `summary`, `loot`, `stages` and `drawing` tell its
//!   attack, in the same way for the command, the console and the report.
//! - [`arguments`] hides the arguments of commands from those who may not read evidence.
//! - [`figures::Figures`] sums up [`RunSummary`]s, wherever they come from.
//!
//! # Invariants
//! - Every text may come from an attacker. None becomes markup, a link or a terminal command.
//! - The summary of an attack has no arguments, whoever reads it. The one exception is the paths of the data that was
//!   taken, which only those get who may see arguments.
//! - A report says what it leaves out.
//! - The crate is pure. A report has no time of its own, so the same facts give the same bytes.

mod accounts;
pub mod accuracy;
pub mod advice;
mod alerts;
pub mod arguments;
mod attack;
mod brief;
mod build;
mod changes;
mod damage;
mod deeds;
mod drawing;
mod escape;
pub mod figures;
mod findings;
mod loot;
mod markup;
mod measures;
mod observables;
mod overview;
mod page;
pub mod plan;
mod record;
mod render;
mod repeats;
mod rows;
mod run_summary;
mod section;
mod stages;
mod story;
mod subject;
mod summary;
#[cfg(test)]
mod tests;
mod text;
mod time;
mod timeline;
mod ways;

pub use attack::{Attack, Response, WayLine};
pub use build::Report;
pub use findings::FindingLine;
pub use measures::{MeasureLine, MeasureStatus};
pub use observables::observable_in_words;
pub use overview::{HiddenDrill, OfferedRun, Overview, RunLine};
pub use page::STYLE;
pub use record::{Interventions, RunRecord};
pub use render::Format;
pub use run_summary::{HostCost, RunSummary, StepSummary, is_one_line, verdict_of_person};
pub use section::Section;
pub use stages::{Stage, StagedStep};
pub use subject::subject_of;
pub use text::Text;
pub use time::short_duration;

/// The rows of one section, in each format. All sections together fit into one answer of the operators' API.
pub(crate) const SECTION_BYTES_MAX: usize = 1 << 20;
/// The lines of each list on the first page, and the names of a list within a sentence.
pub(crate) const BRIEF_LINES_MAX: usize = 8;
pub(crate) const NAMED_MAX: usize = 5;
/// The hosts, and the accounts, in the summary in JSON.
pub(crate) const SUMMARY_NAMES_MAX: usize = 100;
/// The rows of the drawn timeline.
pub(crate) const MILESTONES_MAX: usize = 100;
/// The runs that an incident offers, and the hosts that are named for each.
pub(crate) const OFFERED_MAX: usize = 100;
pub(crate) const OFFERED_HOSTS_MAX: usize = 10;
/// The slowest steps, the failing steps and the pairs of verdicts in the figures of one playbook.
pub(crate) const LISTED_FIGURES_MAX: usize = 10;
/// The tasks of one step, and the collected files of one run, in a record.
pub(crate) const RECORDED_TASKS_MAX: usize = 5_000;
/// The parameters and outputs of one step in a record.
pub(crate) const RECORDED_STEP_BYTES_MAX: usize = 512 << 10;
/// The tasks of one run in a record, estimated.
pub(crate) const RECORDED_RUN_BYTES_MAX: usize = 16 << 20;
