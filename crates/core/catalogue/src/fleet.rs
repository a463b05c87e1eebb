//! `fleet.summarize`: what the weekly message says.

use serde_json::json;

use crate::declaration::*;
use crate::output::outputs;
use crate::schema::{object, text};

/// The most characters of a summary.
pub const TEXT_CHARS_MAX: usize = 12_000;

pub static FLEET_SUMMARIZE: Action = Action {
    name: "fleet.summarize",
    summary: "Says what was noticed, explained and contained in the last week, what is open, and what is not covered.",
    success: "The summary covers the whole fleet. Its text names what could not be read.",
    example: "{}",
    levels: Levels::since(5),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 120_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: || object(json!({}), &[]),
    check: None,
    output: returns_without_gaps::<Summary>(),
    schemas: OnceLock::new(),
};

outputs! {
    /// The output of `fleet.summarize`.
    pub struct Summary {
        /// The message, as plain text.
        text: String => text(TEXT_CHARS_MAX as u64),
        /// The connection of the first contact that is no pager, unless that contact is a mail address.
        connection: Option<String> => text(320),
        /// That contact's mail address, if it is one.
        mail_address: Option<String> => text(320),
    }
}
