//! Hides the arguments of commands and requests. Any argument can be a secret, in a form that no redaction knows.
//!
//! This file decides who sees arguments. `json` applies that to the results of runs and to
//! events, and `incident` to an incident and its report. Hiding twice gives the same as hiding once.

mod incident;
mod json;
#[cfg(test)]
mod tests;

use catalogue::contain::{Change, Item};
use catalogue::measure::{Kind, Subject};
use catalogue::trace::arguments::hide_in_line;
pub use catalogue::trace::arguments::hide_in_sentence;
use engine::State;
use engine::access::Permission;

pub use self::json::hide_in_json;

/// Only those who may read evidence see arguments.
pub fn are_hidden_from(state: &State, reader: &str) -> bool {
    state.permits(reader, Permission::Respond).is_err()
}

/// Replaces the text of an item that removes a line, because that text quotes the line.
pub(crate) fn describe_line_removal(path: &str, line: &str) -> String {
    format!("Take the line out of {path}: {}", hide_in_line(line))
}

/// The text of an item of a plan.
pub fn hide_in_item(item: &Item) -> String {
    match &item.change {
        Change::Lines { path, text, .. } => describe_line_removal(path.as_text(), text),
        _ => item.text.clone(),
    }
}

/// The subject of a measure.
pub fn hide_in_measure(kind: Kind, text: &str) -> String {
    match kind.parse_subject(text) {
        Subject::Line { path, text } => format!("{path}: {}", hide_in_line(text)),
        _ => text.to_owned(),
    }
}
