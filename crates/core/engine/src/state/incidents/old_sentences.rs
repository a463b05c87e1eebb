//! Reads the facts of incidents that were stored below feature level 5, which kept only sentences.
//!
//! The wording here is that of the released versions, and never changes. Where a quoted text makes a sentence ambiguous,
//! the answer is the one that hides more from a person with a scope.

use super::{EntryFacts, EntryKind};

/// The facts of a timeline entry with this author and text.
pub fn facts(by: &str, text: &str) -> EntryFacts {
    let mut original = text;
    // Each merge has put `in INC-7: ` before the text.
    while let Some((_, rest)) = original
        .strip_prefix("in ")
        .and_then(|rest| rest.split_once(": "))
    {
        original = rest;
    }
    let note = original
        .strip_prefix("note: ")
        .or_else(|| Some(original.split_once("; note: ")?.1));
    let adds_tasks = text.contains("new task: ") || text.contains("new tasks: ");
    let marks_tasks = text.contains("task done: ") || text.contains("task open again: ");
    EntryFacts {
        origin: None,
        kind: kind(text),
        note_bytes: note.map(str::len),
        adds_observables: text.contains("new observables"),
        quotes_tasks: adds_tasks || marks_tasks,
        quotes_only_own_tasks: adds_tasks && !marks_tasks,
        quotes_story: by == "watch" || original.starts_with("step "),
    }
}

/// Whether a sign of a return says that the intruder did not get in.
pub fn is_refused_login(sign: &str) -> bool {
    // The name of an account, which the intruder may have chosen, comes after the first ` as `.
    sign.split_once(" as ")
        .is_some_and(|(start, _)| start.ends_with(" tried to log in"))
}

fn kind(text: &str) -> EntryKind {
    let start = text.split_once(": ").map_or(text, |(start, _)| start);
    match start {
        "opened" => EntryKind::Opened,
        "attached" => EntryKind::RunsAttached,
        "note" => EntryKind::Noted,
        _ if start.starts_with("closed as ") => EntryKind::Closed,
        _ if let Some(to) = text.strip_prefix("told ") => EntryKind::Notified(to.to_owned()),
        _ if let Some(to) = start.strip_prefix("could not tell ") => EntryKind::NotDelivered(to.to_owned()),
        _ => EntryKind::Updated,
    }
}
