//! Reads lists of indicators for `hunt` and `--input NAME=@FILE`, and says what was read.

use std::{fs::File, io, path::Path};

pub(super) use adhoc::lists::Summary;
use indicators::List;

use super::submission::bounded;
use crate::{
    error::{CliError, Result},
    output::{clean, print_stderr},
};

const FILE_BYTES_MAX: u64 = 512 << 20;

/// The content of a file, or for `-` of standard input.
pub(super) fn content(path: &Path) -> Result<Vec<u8>> {
    if path == Path::new("-") {
        return bounded(io::stdin(), path, FILE_BYTES_MAX, "list file");
    }
    let file = File::open(path).map_err(|error| CliError::file("read", path, &error))?;
    bounded(file, path, FILE_BYTES_MAX, "list file")
}

/// Adds the content of a file to the list, and its summary to `notes`.
///
/// # Errors
/// The content cannot be read, or has no indicator.
pub(super) fn add(
    list: &mut List,
    name: &str,
    content: &[u8],
    columns: &[String],
    notes: &mut Vec<String>,
) -> Result<Summary> {
    let before = notes.len();
    let summary = adhoc::lists::add(list, name, content, columns, notes);
    // The notes say why a list has no indicator.
    if summary.is_err() && notes.len() > before {
        show(notes);
    }
    Ok(summary?)
}

/// Writes notes to standard error.
pub(super) fn show(notes: &[String]) {
    notes.iter().for_each(|note| print_stderr(clean(note)));
}
