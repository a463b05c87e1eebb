//! Globs for files and programs. `*` does not cross a `/`, and `**` does. On Windows, case does not count.

use globset::{Glob, GlobBuilder};

/// The most globs in one list.
pub const GLOBS_MAX: usize = 64;
/// The most bytes of one glob.
const GLOB_BYTES_MAX: usize = 1024;

/// Reads a glob.
///
/// # Errors
/// The text is too long, is not a glob, or can never match. The error says how to fix it.
pub fn parse(text: &str) -> Result<Glob, String> {
    if text.len() > GLOB_BYTES_MAX {
        return Err(format!(
            "a glob has {} bytes; the limit is {GLOB_BYTES_MAX}",
            text.len()
        ));
    }
    GlobBuilder::new(&plain(text)?)
        .literal_separator(true)
        .case_insensitive(cfg!(windows))
        .backslash_escape(true)
        .build()
        .map_err(|error| format!("{text:?} is not a valid glob: {}", error.kind()))
}

/// Removes redundant path components from a glob and rejects likely typos. A mistyped glob would match nothing, and the
/// host would appear clean.
fn plain(text: &str) -> Result<String, String> {
    let text = &*crate::path::canonical(text.trim());
    let is_quoted = ['"', '\'']
        .iter()
        .any(|quote| text.starts_with(*quote) && text.ends_with(*quote));
    if is_quoted && text.len() > 1 {
        return Err(format!("{text} has quotes around it: leave them out"));
    }
    let after_backslash = text.split('\\').skip(1).filter_map(|rest| rest.chars().next());
    if let Some(next) = after_backslash.into_iter().find(|next| next.is_alphanumeric()) {
        return Err(format!(
            "{text:?} has a `\\` before `{next}`: write `/` between folders"
        ));
    }
    let parts: Vec<&str> = text.split('/').collect();
    if parts.contains(&"..") {
        return Err(format!(
            "{text:?} contains `..` and can never match: write the path without `..`"
        ));
    }
    let said: Vec<&str> = parts
        .iter()
        .copied()
        .filter(|part| !["", "."].contains(part))
        .collect();
    let start = if text.starts_with('/') { "/" } else { "" };
    let plain = format!("{start}{}", said.join("/"));
    let is_folder = parts.len() > 1 && parts.last() == Some(&"");
    Ok(match (is_folder, said.len()) {
        (_, 0) => format!("{start}**"),
        (false, _) => plain,
        (true, 1) if start.is_empty() => format!("**/{plain}/**"),
        (true, _) => format!("{plain}/**"),
    })
}
