//! The tables of `host.query` that Windows has, one in each file.

mod command;
mod files;
mod packages;
mod processes;
mod sockets;
mod startup;
mod tasks;

use std::path::PathBuf;

pub use crate::common::table::*;
use crate::{ActionError, Refusal};

/// Reads tables. No database says which program a file belongs to, so every provenance is `unknown`.
#[derive(Default)]
pub struct Tracer {
    /// Always false: no check for Windows asks which package owns a file.
    pub lacks_owners: bool,
    packages: Option<Vec<String>>,
}

impl Tracer {
    /// The installed programs as `NAME=VERSION`, once a query has included provenance.
    pub fn packages(&self) -> &[String] {
        self.packages.as_deref().unwrap_or_default()
    }

    /// None: no check for Windows follows what a program loads.
    pub fn not_watched(&self) -> std::collections::BTreeSet<String> {
        std::collections::BTreeSet::new()
    }

    /// Reads the table of this name into `sink`.
    ///
    /// # Errors
    /// `cancelled`, `unsupported` for another table, or the table's own.
    pub fn read(
        &mut self,
        table: &str,
        query: &Query<'_>,
        sink: &mut impl Sink,
    ) -> Result<Gaps, ActionError> {
        if query.includes("provenance") && self.packages.is_none() {
            // They only say which hosts are alike, so their gaps hide nothing.
            let (installed, _) = collect(packages::read, &Query::new(query.fence.clone()))?;
            self.packages = Some(
                installed
                    .iter()
                    .map(|one| format!("{}={}", one.name, one.version))
                    .collect(),
            );
        }
        let mut gaps = match table {
            "files" => each(files::read, query, |row| sink.take(&row)),
            "packages" => each(packages::read, query, |row| sink.take(&row)),
            "processes" => each(processes::read, query, |row| sink.take(&row)),
            "sockets" => each(sockets::read, query, |row| sink.take(&row)),
            "startup" => each(startup::read, query, |row| sink.take(&row)),
            _ => Err(ActionError::new(
                "unsupported",
                format!("agents on windows have no table {table:?}: leave such hosts out"),
            )),
        }?;
        for extra in query
            .include
            .iter()
            .filter(|extra| !matches!(extra.as_str(), "hash" | "provenance"))
        {
            gaps.add(format!("column {extra}"), "unsupported");
        }
        Ok(gaps)
    }
}

impl Query<'_> {
    /// Containers are not entered.
    pub fn narrow_to_container(&mut self, _table: &str, _name: &str) -> Result<Option<String>, Refusal> {
        Err("unsupported")
    }

    fn provenance(&self) -> Option<&'static str> {
        self.includes("provenance").then_some("unknown")
    }

    fn is_recent(&self, changed_ms: i64) -> bool {
        self.changed_since_ms
            .is_none_or(|since_ms| changed_ms >= since_ms)
    }
}

/// None: there is no journald.
pub fn journal_files(_: &Query<'_>, _: &mut Gaps) -> Vec<(PathBuf, i64)> {
    Vec::new()
}
