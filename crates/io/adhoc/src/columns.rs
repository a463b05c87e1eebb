//! The columns of an action's rows.

use catalogue::{
    Action,
    table::{Kind, Table},
};
use client::{ErrorKind, Result};
use expr::nearest;
use serde_json::{Value, json};

use crate::{Row, invalid, output, refusal};

/// The column that Cordon adds to each row: the id of its host.
pub const AGENT: &str = "agent";

/// The columns that rows may have, in the order in which they are shown.
#[derive(Clone, Debug)]
pub struct Columns(Vec<Column>);

#[derive(Clone, Debug)]
struct Column {
    name: String,
    schema: Value,
    is_default: bool,
}

/// Finds a table of `host.query`.
///
/// # Errors
/// There is none of this name.
pub fn table(name: &str) -> Result<&'static Table> {
    catalogue::table::find(name).ok_or_else(|| {
        let hint = nearest::hint(name, catalogue::table::all().iter().map(|table| table.name));
        refusal(ErrorKind::NotFound, format!("there is no table `{name}`"), hint)
    })
}

/// The spelling of a value in a column's description, if it differs only by case, as osquery's `LISTEN` does.
pub(crate) fn other_spelling(table: &Table, column: &str, value: &str) -> Option<&'static str> {
    let mut quoted = table.column(column)?.about.split('`').skip(1).step_by(2);
    quoted.find(|known| *known != value && known.eq_ignore_ascii_case(value))
}

impl Columns {
    /// The columns of a host's table. Those that were read on request are shown by default.
    pub fn of_table(table: &Table, included: &[Value]) -> Columns {
        Columns::with_agent(table.columns.iter().map(|column| {
            let includes = table.includes_for(column.name);
            Column {
                name: column.name.to_owned(),
                schema: match column.kind {
                    Kind::Text => json!({"type": "string"}),
                    Kind::Int => json!({"type": "integer"}),
                    Kind::Bool => json!({"type": "boolean"}),
                    Kind::List => json!({"type": "array", "items": {"type": "string"}}),
                },
                is_default: column.is_default
                    || included
                        .iter()
                        .any(|one| includes.iter().any(|include| one == include)),
            }
        }))
    }

    /// The fields of an action's list, or of its output if it has no such list.
    pub fn of_action(action: &Action) -> Columns {
        let schema = action.output_schema();
        let row = output::row_list(action).map_or(schema, |list| &schema["properties"][list]["items"]);
        let fields = row["properties"].as_object().into_iter().flatten();
        Columns::with_agent(fields.map(|(name, schema)| Column {
            name: name.clone(),
            schema: schema.clone(),
            is_default: true,
        }))
    }

    /// The columns of rows without a known schema. Rows of a host's table get that table's default columns.
    pub fn of_rows(rows: &[Row]) -> Columns {
        let fits = |table: &&&Table| {
            let is_there = |name| rows.first().is_some_and(|row| row.contains_key(name));
            (table.columns.iter()).all(|column| column.is_optional || is_there(column.name))
        };
        let table = catalogue::table::all().iter().find(fits);
        let mut columns = table.map_or_else(Columns::default, |table| Columns::of_table(table, &[]));
        columns.extend_from(rows);
        columns
    }

    /// Adds the fields that only these rows show, for outputs without a closed schema.
    pub fn extend_from(&mut self, rows: &[Row]) {
        for name in rows.iter().flat_map(Row::keys) {
            if self.schema(name).is_none() {
                self.0.push(Column {
                    name: name.clone(),
                    schema: json!({}),
                    is_default: true,
                });
            }
        }
    }

    /// The columns that some row has: the default ones, or with `is_wide` all.
    pub fn shown(&self, rows: &[Row], is_wide: bool) -> Vec<String> {
        let is_used = |name: &String| rows.is_empty() || rows.iter().any(|row| row.contains_key(name));
        let wanted = self.0.iter().filter(|column| is_wide || column.is_default);
        wanted.map(|column| column.name.clone()).filter(is_used).collect()
    }

    /// The default columns in which rows of different hosts can be equal: without the host, and what it counts itself.
    pub fn comparable(&self, rows: &[Row]) -> Vec<String> {
        let is_own = |name: &str| {
            [AGENT, "pid", "parent", "remote_port", "time"].contains(&name) || name.ends_with("_ms")
        };
        Vec::from_iter(self.shown(rows, false).into_iter().filter(|name| !is_own(name)))
    }

    pub(crate) fn schema(&self, name: &str) -> Option<&Value> {
        let found = self.0.iter().find(|column| column.name == name);
        found.map(|column| &column.schema)
    }

    pub(crate) fn check(&self, name: &str) -> Result<()> {
        if self.schema(name).is_some() {
            return Ok(());
        }
        let hint = nearest::hint(name, self.0.iter().map(|column| column.name.as_str()));
        Err(invalid(format!("there is no column `{name}`"), hint))
    }

    /// Shows the container of each row after its host.
    pub(crate) fn with_container(mut self, table: &Table) -> Columns {
        let name = if table.name == "containers" {
            "pod"
        } else {
            "container_name"
        };
        self.0.retain(|column| column.name != name);
        self.0.insert(
            1,
            Column {
                name: name.to_owned(),
                schema: json!({"type": "string"}),
                is_default: true,
            },
        );
        self
    }

    fn with_agent(columns: impl Iterator<Item = Column>) -> Columns {
        let agent = Column {
            name: AGENT.to_owned(),
            schema: json!({"type": "string"}),
            is_default: true,
        };
        Columns(std::iter::once(agent).chain(columns).collect())
    }
}

impl Default for Columns {
    fn default() -> Columns {
        Columns::with_agent(std::iter::empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_leave_the_name_of_the_added_column_free() {
        assert!(
            catalogue::table::all()
                .iter()
                .all(|table| table.column(AGENT).is_none())
        );
    }

    #[test]
    fn comparable_columns_leave_out_what_differs_on_equal_hosts() {
        let processes = Columns::of_table(table("processes").unwrap(), &[]);
        assert_eq!(processes.comparable(&[]), ["user", "exe", "cmdline"]);
    }

    #[test]
    fn columns_know_the_spelling_of_their_values() {
        let files = table("files").unwrap();
        assert_eq!(other_spelling(files, "type", "SYMLINK"), Some("symlink"));
        assert_eq!(other_spelling(files, "type", "symlink"), None);
    }

    /// Otherwise a condition on such a column would find nothing, because hosts were not asked for it.
    #[test]
    fn every_include_of_a_table_is_known_by_its_column() {
        for table in catalogue::table::all() {
            for include in catalogue::query::INCLUDE
                .iter()
                .filter(|one| table.takes.contains(one))
            {
                let is_its =
                    |column: &catalogue::table::Column| table.includes_for(column.name).contains(include);
                assert!(table.columns.iter().any(is_its), "{}: {include}", table.name);
            }
        }
    }
}
