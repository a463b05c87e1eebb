//! What all tables share.

mod folder_texts;
mod overlap;
mod query;
mod rows;
mod sought;

use std::path::{Path, PathBuf};

use base64::Engine as _;
use serde::Serialize;

pub(crate) use overlap::Overlap;
pub use query::{FolderCheck, Query, SecretCheck};
pub use rows::{Gap, Gaps, Rows, Stop};
pub(crate) use sought::LinkedFolders;

use crate::hashing::hash;
use crate::path::{bytes_of, path_of};
use crate::{ActionError, ExactPath, Refusal};

/// The most bytes of a file whose hash is only a column.
pub const HASHED_BYTES_MAX: u64 = 1 << 30;

/// The function that reads a table.
pub type Reader<R> = fn(&Query<'_>, &mut Rows<'_, R>) -> Result<(), Stop>;

/// Takes the rows of any table.
pub trait Sink {
    /// Takes a row. False: it is full.
    fn take(&mut self, row: &impl Serialize) -> bool;
}

/// Passes each row of a table to `take`, until that returns false.
///
/// # Errors
/// `cancelled`, or the table's own.
pub fn each<R: catalogue::table::Row>(
    reader: impl FnOnce(&Query<'_>, &mut Rows<'_, R>) -> Result<(), Stop>,
    query: &Query<'_>,
    mut take: impl FnMut(R) -> bool,
) -> Result<Gaps, ActionError> {
    let mut rows = Rows::new(query, &mut take);
    match reader(query, &mut rows) {
        Err(Stop::Failed(error)) => Err(error),
        _ if query.cancel.is_cancelled() => Err(ActionError::cancelled()),
        Ok(()) | Err(Stop::Full) => Ok(rows.into_gaps()),
    }
}

/// All rows of a table.
///
/// # Errors
/// As [`each`].
pub fn collect<R: catalogue::table::Row>(
    reader: impl FnOnce(&Query<'_>, &mut Rows<'_, R>) -> Result<(), Stop>,
    query: &Query<'_>,
) -> Result<(Vec<R>, Gaps), ActionError> {
    let mut rows = Vec::new();
    let gaps = each(reader, query, |row| {
        rows.push(row);
        true
    })?;
    Ok((rows, gaps))
}

/// Bytes as the text of a cell. Those that are not UTF-8 become `\xHH`.
pub fn text(bytes: &[u8]) -> String {
    ExactPath::new(bytes).path
}

/// The path that a cell names, with the cell that has its bytes if they are not UTF-8.
pub fn exact_path(text: &str, base64: Option<&str>) -> PathBuf {
    let bytes = base64.and_then(|text| base64::engine::general_purpose::STANDARD.decode(text).ok());
    path_of(bytes.as_deref().unwrap_or(text.as_bytes())).into_owned()
}

/// The file's hash, and whether it is secret.
///
/// # Errors
/// Why it cannot be read.
pub fn hash_of(query: &Query<'_>, path: &Path) -> Result<(String, bool), Refusal> {
    let opened = query.fence.open_file(path)?;
    let hashed = hash(&opened.file, &opened.stat, HASHED_BYTES_MAX, &query.cancel)?;
    let is_secret = query
        .secrets
        .is_some_and(|check| check(&bytes_of(path), opened).is_err());
    Ok((hashed.sha256, is_secret))
}
