//! Finds reads of columns that the queried table lacks. The schema of `host.query` has the columns of all tables.

use catalogue::table::{self, Table};
use expr::nearest::nearest;

use super::literals::Invalid;
use super::origin::{Leaf, Origin, Origins};
use super::select::parameters_of;
use super::walk::Walk;
use crate::manifest::Template;

/// The code of such a read. Only `validate` refuses it.
pub(in crate::compile) const UNKNOWN_COLUMN: &str = "E0330";

impl Walk<'_, '_> {
    /// Reports a read of `name` if the value is always a row of a table without this column.
    pub(super) fn check_column(&mut self, value: &Origins<'_>, name: &str) {
        let tables: Option<Vec<_>> = value.0.iter().map(table_of).collect();
        // E0313 reports a name that no table has.
        if let Some(tables @ [table, ..]) = tables.as_deref()
            && catalogue::query::any_row()["properties"][name].is_object()
            && tables.iter().all(|table| table.column(name).is_none())
        {
            let mut columns = table.columns.iter().map(|column| column.name);
            let meant =
                nearest(name, columns.clone()).or_else(|| columns.find(|column| column.contains(name)));
            self.unknown_columns.push(Invalid {
                part: name.to_owned(),
                message: table.no_column(name),
                hint: meant.map_or_else(
                    || "see docs/reference/tables.md".to_owned(),
                    |column| format!("did you mean `{column}`?"),
                ),
            });
        }
    }
}

/// The table, if the value is a row of a query that names its table as a literal.
fn table_of(origin: &Origin<'_>) -> Option<&'static Table> {
    let Leaf::Action { step, action, schema } = origin.leaf else {
        return None;
    };
    let is_row = origin.within.is_empty()
        && action == catalogue::HOST_QUERY.name
        && std::ptr::eq(schema, catalogue::query::any_row());
    match parameters_of(step, action).filter(|_| is_row)?.get("table")? {
        Template::Literal(name) => table::find(name.as_str()?),
        _ => None,
    }
}
