//! The tables of a host, which `host.query` reads. One file declares each table with `table!`.
//!
//! The declaration gives the struct of a row, which the crate `host` fills, and the table's [`Column`]s, from which the
//! output's schema and `docs/reference/tables.md` are made. A column's name has one type in all tables.

pub mod accounts;
mod cell;
pub mod containers;
pub mod files;
pub mod kernel;
pub mod logins;
pub mod mounts;
pub mod network;
pub mod package_changes;
pub mod packages;
pub mod processes;
pub mod sockets;
pub mod ssh_keys;
pub mod startup;
pub mod timeline;

use serde::Serialize;
use serde_json::Value;

pub use cell::{Cell, Kind, LIST_BYTES_MAX, LIST_LENGTH_MAX, TEXT_BYTES_MAX};

/// Sorted by name.
static ALL: &[&Table] = &[
    accounts::Account::TABLE,
    containers::Container::TABLE,
    files::File::TABLE,
    kernel::KernelItem::TABLE,
    logins::Login::TABLE,
    mounts::Mount::TABLE,
    network::NetworkItem::TABLE,
    package_changes::PackageChange::TABLE,
    packages::Package::TABLE,
    processes::Process::TABLE,
    sockets::Socket::TABLE,
    ssh_keys::SshKey::TABLE,
    startup::Startup::TABLE,
    timeline::Record::TABLE,
];

/// The values of the column `behaviour`. docs/reference/table-sources.md explains them.
#[rustfmt::skip]
const BEHAVIOURS: [&str; 22] = [
    "alters_pages", "calls_address", "covers_tracks", "detaches", "exposes_files", "grants_access",
    "hidden_file", "injects_code", "installs_startup", "miner", "obfuscated", "remote_shell", "runs_data",
    "runs_download", "runs_encoded", "runs_hidden", "runs_impostor", "runs_request", "runs_temporary",
    "steals_secrets", "tunnel", "weakens_defence",
];

/// A table of a host.
#[derive(Debug)]
pub struct Table {
    /// The value of the parameter `table`.
    pub name: &'static str,
    /// What a row is, for people.
    pub summary: &'static str,
    /// Which parameters it takes of those that only some tables take, such as `paths`, and which values of `include`.
    pub takes: &'static [&'static str],
    /// In the order in which they are shown.
    pub columns: &'static [Column],
}

/// A column of a table.
#[derive(Debug)]
pub struct Column {
    /// As in osquery, where that has the column.
    pub name: &'static str,
    /// The type of its cells.
    pub kind: Kind,
    /// Its meaning, for people.
    pub about: &'static str,
    /// Whether a narrow list shows it.
    pub is_default: bool,
    /// Whether a row may lack it.
    pub is_optional: bool,
    /// All texts that its cells can have. Empty: any.
    pub values: &'static [&'static str],
}

/// A row of one table. `table!` implements it.
pub trait Row: Serialize {
    /// The table.
    const TABLE: &'static Table;

    /// Reads a row that has travelled as JSON. A cell that is missing, or is not what its column has, is empty.
    fn from_json(cells: &Value) -> Self;

    /// Whether the cell of this column has this value.
    fn has(&self, column: &str, value: &Value) -> bool;

    /// Shortens the cells that exceed their limit, and passes the name of each to `shortened`.
    fn shorten(&mut self, shortened: &mut dyn FnMut(&'static str));
}

/// All tables, sorted by name.
pub fn all() -> &'static [&'static Table] {
    ALL
}

/// Finds a table by its name.
pub fn find(name: &str) -> Option<&'static Table> {
    ALL.iter().copied().find(|table| table.name == name)
}

impl Table {
    /// The values of `include` without which a column stays empty.
    pub fn includes_for(&self, column: &str) -> Vec<&'static str> {
        let needed: &[&str] = match column {
            "sha256" | "secret" => &["hash"],
            "line" | "added_block" if self.name == "files" => &["provenance", "code"],
            "package" | "package_mode" | "after_install_ms" | "copy_of" | "added" | "added_block"
            | "foreign_program" => &["provenance"],
            "foreign_libraries" => &["provenance", "libraries"],
            "behaviour" | "application" | "role" | "dependency" | "integrity" | "replaces" => {
                &["provenance", "code"]
            }
            other => &[other],
        };
        let offered = crate::query::INCLUDE.iter().copied();
        offered
            .filter(|include| needed.contains(include) && self.takes.contains(include))
            .collect()
    }

    /// Checks the values that a condition seeks, each list with its column's name.
    ///
    /// A condition loses no row by a test for an empty cell, or by a second spelling beside the right one.
    ///
    /// # Errors
    /// See [`Column::check_value`].
    pub fn check_sought(&self, sought: &[(String, Vec<Value>)]) -> Result<(), String> {
        for column in self.columns {
            let lists = sought.iter().filter(|(name, _)| name == column.name);
            let texts = Vec::from_iter(lists.flat_map(|(_, values)| values).filter_map(Value::as_str));
            for text in texts.iter().filter(|text| !text.is_empty()) {
                let is_meant = |right: &&str| right.eq_ignore_ascii_case(text) && texts.contains(right);
                if !column.values.iter().any(is_meant) {
                    column.check_value(text)?;
                }
            }
        }
        Ok(())
    }

    /// Says that it lacks a column, and lists those that it has.
    pub fn no_column(&self, name: &str) -> String {
        let columns = Vec::from_iter(self.columns.iter().map(|column| column.name));
        let name = values::first_chars(name, 64);
        format!(
            "the table `{}` has no column `{name}`; it has {}",
            self.name,
            columns.join(", ")
        )
    }

    /// Finds a column by its name.
    pub fn column(&self, name: &str) -> Option<&'static Column> {
        self.columns.iter().find(|column| column.name == name)
    }
}

impl Column {
    /// Checks that a cell can have this text.
    ///
    /// # Errors
    /// A sentence that lists the right values.
    pub fn check_value(&self, text: &str) -> Result<(), String> {
        if self.values.is_empty() || self.values.contains(&text) {
            return Ok(());
        }
        let (name, text) = (self.name, values::first_chars(text, 64));
        Err(format!(
            "`{name}` is never {text:?}; its values are \"{}\"",
            self.values.join("\", \"")
        ))
    }
}

/// The schema of a row that may have these columns.
pub(crate) fn row_schema(columns: impl IntoIterator<Item = &'static Column>) -> Value {
    let columns = columns
        .into_iter()
        .map(|column| (column.name, column.kind.schema()));
    crate::schema::object(columns.collect(), &[])
}

/// Declares a table: see `mounts.rs`. A field is `NAME: TYPE`, with `= shown` if a narrow list shows it, and then
/// `=> ["a", "b"]` if it has only these values.
///
/// Doc comments are the texts that users see. A type is a [`Cell`]. A row leaves out the cells that are `None`.
macro_rules! table {
    (
        $(#[doc = $summary:literal])+
        pub struct $row:ident in $name:literal takes [$($takes:literal),*] {
            $($(#[doc = $about:literal])+ $field:ident: $type:ty $(= $shown:ident)? $(=> $values:expr)?,)+
        }
    ) => {
        $(#[doc = $summary])+
        #[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
        pub struct $row {
            $(
                $(#[doc = $about])+
                #[serde(skip_serializing_if = "crate::table::Cell::is_absent")]
                pub $field: $type,
            )+
        }

        impl $crate::table::Row for $row {
            const TABLE: &'static $crate::table::Table = &$crate::table::Table {
                name: $name,
                summary: concat!($($summary),+).trim_ascii(),
                takes: &[$($takes),*],
                columns: &[$($crate::table::Column {
                    name: $crate::output::declare::key(stringify!($field)),
                    kind: <$type as $crate::table::Cell>::KIND,
                    about: concat!($($about),+).trim_ascii(),
                    is_default: matches!(stringify!($($shown)?).as_bytes(), b"shown"),
                    values: *[&[] as &[&str] $(, &$values)?].last().unwrap(),
                    is_optional: <$type as $crate::table::Cell>::IS_OPTIONAL,
                }),+],
            };

            fn from_json(cells: &serde_json::Value) -> Self {
                let mut row = $row::default();
                let mut columns = Self::TABLE.columns.iter();
                $(if let Some(column) = columns.next() {
                    row.$field = $crate::table::Cell::read(&cells[column.name], column.values).unwrap_or_default();
                })+
                row
            }

            fn has(&self, column: &str, value: &serde_json::Value) -> bool {
                $(if column == $crate::output::declare::key(stringify!($field)) {
                    return $crate::table::Cell::has(&self.$field, value);
                })+
                false
            }

            fn shorten(&mut self, shortened: &mut dyn FnMut(&'static str)) {
                $(if $crate::table::Cell::shorten(&mut self.$field) {
                    shortened($crate::output::declare::key(stringify!($field)));
                })+
            }
        }
    };
}

use table;
