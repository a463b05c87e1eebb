//! Hides the arguments of commands and requests. Any argument can be a secret, in a form that no redaction knows.
//!
//! This file decides who sees arguments, and what remains of a line. `json` applies that to the results of runs and to
//! events, and `incident` to an incident and its report. Hiding twice gives the same as hiding once.

mod incident;
mod json;
#[cfg(test)]
mod tests;

use std::net::IpAddr;

use catalogue::measure::Kind;
use engine::State;
use engine::access::Permission;

pub use self::json::hide_in_json;

const METHODS: [&str; 7] = ["DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"];

/// Only those who may read evidence see arguments.
pub fn are_hidden_from(state: &State, reader: &str) -> bool {
    state.permits(reader, Permission::Respond).is_err()
}

/// Hides the arguments in a sentence that quotes logs between backticks.
pub fn hide_in_sentence(sentence: &str) -> String {
    let parts = Vec::from_iter(sentence.split('`'));
    // With an odd number of backticks, any of the later parts may be a quotation.
    if parts.len().is_multiple_of(2) {
        return format!("{}`{}` ...", parts[0], hide_in_line(parts[1]));
    }
    let pairs = parts.chunks(2).map(|pair| match pair {
        [words, quoted] => format!("{words}`{}`", hide_in_line(quoted)),
        _ => pair.concat(),
    });
    pairs.collect()
}

/// The subject or the text of a measure. That of a removed line ends with `PATH: LINE`.
pub fn hide_in_measure(kind: Kind, text: &str) -> String {
    match text.split_once(": ") {
        Some((file, line)) if kind == Kind::Service => format!("{file}: {}", hide_in_line(line)),
        _ => text.to_owned(),
    }
}

/// The program of a command line, or the method and the path of a request. `...` stands for the rest.
fn hide_in_line(line: &str) -> String {
    let line = line.trim();
    let start = match line.split_once(' ') {
        Some((method, path)) if METHODS.contains(&method) && path.starts_with('/') => method.len() + 1,
        _ => 0,
    };
    let is_of_name = |letter: char| letter.is_alphanumeric() || "/._-+~@".contains(letter);
    match line[start..].find(|letter| !is_of_name(letter)) {
        Some(end) if line.parse::<IpAddr>().is_err() => {
            format!("{} ...", &line[..start + end]).trim_start().to_owned()
        }
        _ => line.to_owned(),
    }
}
