//! The tables of `host.query`, one in each file. `catalogue::table` declares their rows.
//!
//! A table is a function `read(&Query, &mut Rows<ITS_ROW>) -> Result<(), Stop>`, with a line in [`Tracer::read`]. It runs no
//! program. It opens the host's files only through the [`Query`], so it also works on a container or on a folder of a
//! test. Whatever it cannot read or parse is a gap.

pub mod accounts;
pub mod containers;
pub mod files;
pub mod kernel;
pub mod logins;
pub mod mounts;
pub mod network;
pub mod package_changes;
pub mod packages;
pub mod processes;
mod provenance;
mod query;
mod rows;
pub mod sockets;
pub mod ssh_keys;
pub mod startup;
mod sudoers;
mod system;

use std::path::PathBuf;

use base64::Engine as _;
use serde::Serialize;

pub use provenance::Tracer;
pub use query::{FolderCheck, Query, SecretCheck};
pub use rows::{Gap, Gaps, Rows, Stop};
pub use system::journals::journal_files;
pub use system::users::{Home, other_homes};

use crate::{ActionError, ExactPath};

/// The function that reads a table.
pub type Reader<R> = fn(&Query<'_>, &mut Rows<'_, R>) -> Result<(), Stop>;

/// Takes the rows of any table.
pub trait Sink {
    /// Takes a row. False: it is full.
    fn take(&mut self, row: &impl Serialize) -> bool;
}

impl Tracer {
    /// Reads the table of this name into `sink`.
    ///
    /// # Errors
    /// `cancelled`, `unsupported` for an unknown table, or the table's own.
    pub fn read(
        &mut self,
        table: &str,
        query: &Query<'_>,
        sink: &mut impl Sink,
    ) -> Result<Gaps, ActionError> {
        match table {
            "accounts" => self.each(accounts::read, query, sink),
            "containers" => each(containers::read, query, |row| sink.take(&row)),
            "files" => self.each(files::read, query, sink),
            "kernel" => self.each(kernel::read, query, sink),
            "logins" => each(logins::read, query, |row| sink.take(&row)),
            "mounts" => each(mounts::read, query, |row| sink.take(&row)),
            "network" => each(network::read, query, |row| sink.take(&row)),
            "package_changes" => each(package_changes::read, query, |row| sink.take(&row)),
            "packages" => each(packages::read, query, |row| sink.take(&row)),
            "processes" => self.each(processes::read, query, sink),
            "sockets" => self.each(sockets::read, query, sink),
            "ssh_keys" => each(ssh_keys::read, query, |row| sink.take(&row)),
            "startup" => self.each(startup::read, query, sink),
            _ => Err(ActionError::new(
                "unsupported",
                format!("this agent has no table {table:?}: upgrade it"),
            )),
        }
    }
}

/// Passes each row of a table to `take`, until that returns false.
///
/// # Errors
/// `cancelled`, or the table's own.
pub fn each<R: catalogue::table::Row>(
    reader: Reader<R>,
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
    reader: Reader<R>,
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
    system::disk::path_of(bytes.as_deref().unwrap_or(text.as_bytes())).to_owned()
}
