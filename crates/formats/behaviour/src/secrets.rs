//! Hides the values of variables, except those that show a behaviour.

use std::borrow::Cow;

use values::HIDDEN;

use crate::patterns;
use crate::settings::LOADER;

patterns! {
    OF_SHELL = r"\A(SHELL|PROMPT_COMMAND|HIST[A-Z]+)\z";
    /// The padding of a line of Base64 is no assignment.
    ASSIGNMENT = r"\A[ \t]*(?:export[ \t]+)?([A-Za-z_][A-Z0-9_]*|[a-z_][a-z0-9_.]*)[ \t]*=";
}

/// `NAME=value` without its value, unless the variable loads code or sets up a shell.
pub fn redact_variable(line: &str) -> Cow<'_, str> {
    match ASSIGNMENT.captures(line.as_bytes()) {
        Some(found) if LOADER.is_match(&found[1]) || OF_SHELL.is_match(&found[1]) => Cow::Borrowed(line),
        Some(found) => Cow::Owned(format!("{}{HIDDEN}", &line[..found.get_match().end()])),
        // It continues a value of several lines, such as a key.
        None => Cow::Borrowed(HIDDEN),
    }
}
