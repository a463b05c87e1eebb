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
pub mod sockets;
pub mod ssh_keys;
pub mod startup;
mod sudoers;
mod system;
pub mod timeline;

pub use provenance::Tracer;
pub use system::journals::journal_files;
pub use system::users::{Home, other_homes};

use crate::ActionError;
pub use crate::common::table::*;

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
            "startup" => self.each_with_owners(startup::read_with_owners, query, sink),
            "timeline" => each(timeline::read, query, |row| sink.take(&row)),
            _ => Err(ActionError::new(
                "unsupported",
                format!("this agent has no table {table:?}: upgrade it"),
            )),
        }
    }
}
