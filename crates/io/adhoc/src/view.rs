//! Conditions on rows.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use catalogue::{sought::LINKED_PATHS, table::Table};
use client::Result;
use expr::{
    Expression,
    eval::{self, Read, Scope, SoughtText, TypeError},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    Row,
    columns::Columns,
    invalid,
    unchecked_places::{self, UncheckedPlaces},
};

/// Which rows and columns somebody wants to see.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct View {
    /// Expressions over the columns. A row must fit all.
    pub conditions: Vec<String>,
    pub group_by: Vec<String>,
    /// Empty: the default ones.
    pub columns: Vec<String>,
}

/// A [`View`] that was checked against the columns.
#[derive(Debug)]
pub struct Filter {
    /// Each with the columns that it reads.
    conditions: Vec<(Expression, BTreeSet<String>)>,
    named: BTreeSet<String>,
    required: BTreeMap<String, Vec<Value>>,
    sought: Vec<SoughtText>,
    compared: Vec<(String, Vec<Value>)>,
    /// Only for the table `files`.
    pub(crate) unchecked_places: Option<UncheckedPlaces>,
}

impl Filter {
    /// Checks the names and types in a view.
    ///
    /// # Errors
    /// An unknown column, or a condition that is not valid or can never hold.
    pub fn new(view: &View, columns: &Columns) -> Result<Filter> {
        let mut filter = Filter {
            conditions: Vec::new(),
            named: view.group_by.iter().chain(&view.columns).cloned().collect(),
            required: BTreeMap::new(),
            sought: Vec::new(),
            compared: Vec::new(),
            unchecked_places: None,
        };
        filter.named.iter().try_for_each(|name| columns.check(name))?;
        for source in &view.conditions {
            let parsed = check(source, columns)?;
            filter.required.extend(eval::required_values(&parsed));
            filter.sought.extend(eval::sought_texts(&parsed));
            filter.compared.extend(eval::compared_values(&parsed));
            filter.named.extend(parsed.names.iter().cloned());
            filter.conditions.push((Expression(source.clone()), parsed.names));
        }
        Ok(filter)
    }

    /// Every column that the view names.
    pub fn columns(&self) -> impl Iterator<Item = &str> {
        self.named.iter().map(String::as_str)
    }

    /// The columns that [`Filter::holds`] reads.
    pub(crate) fn tested_columns(&self) -> Vec<String> {
        let mut columns = Vec::from_iter(self.conditions.iter().flat_map(|(_, names)| names).cloned());
        if self.unchecked_places.is_some() {
            columns.extend(unchecked_places::COLUMNS.map(str::to_owned));
        } else if columns.iter().any(|name| name == "path") {
            columns.push(LINKED_PATHS.to_owned());
        }
        columns
    }

    /// Refuses a condition that seeks a value which the table's column never has.
    ///
    /// # Errors
    /// The message lists the right values.
    pub fn check_values(&self, table: &Table) -> Result<()> {
        table
            .check_sought(&self.compared)
            .map_err(|why| invalid(why, "write one of these in the condition"))
    }

    /// The texts that the conditions seek in a column.
    pub(crate) fn sought_in(&self, column: &str) -> impl Iterator<Item = &SoughtText> {
        self.sought.iter().filter(move |sought| sought.name == column)
    }

    /// Columns with the values of which a fitting row must have one.
    pub fn required_values(&self) -> BTreeMap<String, Vec<Value>> {
        self.required.clone()
    }

    /// Whether a row fits. An empty cell is null, and a condition that cannot use null does not hold, as in SQL.
    ///
    /// # Errors
    /// Why a condition could not be evaluated.
    pub fn holds(&self, row: &Row) -> std::result::Result<bool, String> {
        if let Some(places) = &self.unchecked_places {
            places.observe(row);
        }
        // Links only ever add rows. Otherwise an intruder could hide a file by linking to it from an excluded folder.
        let linked_paths = row
            .get(LINKED_PATHS)
            .and_then(Value::as_array)
            .map_or(&[][..], Vec::as_slice);
        for (condition, names) in &self.conditions {
            let cell = |name: &String| row.get(name).unwrap_or(&Value::Null);
            let mut scope = Scope::new();
            // It says how `version` is compared.
            scope.bind("kind", row.get("kind").unwrap_or(&Value::Null));
            for name in names {
                scope.bind(name, cell(name));
            }
            match scope.test_with_alternatives(condition, "path", linked_paths) {
                Ok(true) => {}
                Err(error) if error.kind == eval::ErrorKind::VersionInDoubt => {
                    return Err(error.to_string());
                }
                Err(error) if !names.iter().any(|name| cell(name).is_null()) => return Err(error.to_string()),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }
}

fn check(source: &str, columns: &Columns) -> Result<eval::Parsed> {
    let example = "write a condition such as `state == \"listen\" && port < 1024`";
    let wrong = |why: &str, hint: &str| invalid(format!("the condition `{source}`: {why}"), hint);
    let parsed = eval::parse(source).map_err(|error| wrong(&error.message, example))?;
    for name in &parsed.names {
        columns.check(name).map_err(|error| {
            let hint = error.hint.unwrap_or_default();
            wrong(
                &error.message,
                &format!("put text in quotes; for a column: {hint}"),
            )
        })?;
    }
    let schema_of = |path: &[String]| eval::follow(columns.schema(&path[0]).map(Cow::Borrowed), path, 1);
    for path in &parsed.paths {
        if let Read::Missing(at, fields) = schema_of(path) {
            let (why, hint) = eval::missing(path, at, &fields);
            return Err(wrong(&why, &hint));
        }
    }
    let (gives, mistakes) = eval::form_of(&parsed, &|path| match schema_of(path) {
        Read::Known(schema) => schema,
        Read::Missing(..) => None,
    });
    if let Some(
        TypeError::Field { message, hint }
        | TypeError::Comparison { message, hint }
        | TypeError::UnknownText { message, hint, .. }
        | TypeError::Operand { message, hint }
        | TypeError::Share { message, hint },
    ) = mistakes.first()
    {
        return Err(wrong(message, hint));
    }
    match gives.as_deref().and_then(eval::types) {
        Some(types) if !types.contains("boolean") => Err(wrong("it must be true or false", example)),
        _ => Ok(parsed),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn filter(condition: &str) -> Result<Filter> {
        let view = View {
            conditions: vec![condition.to_owned()],
            ..View::default()
        };
        Filter::new(
            &view,
            &Columns::of_action(catalogue::find("process.list").unwrap()),
        )
    }

    fn row(value: Value) -> Row {
        value.as_object().unwrap().clone()
    }

    #[test]
    fn filter_refuses_what_could_never_find_a_row() {
        for (condition, words) in [
            ("nme == 'sh'", "did you mean `name`"),
            ("name == sh", "put text in quotes"),
            ("pid == '1'", "never equal"),
            ("name.first == 'a'", "first"),
            ("pid", "true or false"),
            ("pid = 1", "the condition"),
        ] {
            let error = filter(condition).unwrap_err();
            assert!(format!("{error} {:?}", error.hint).contains(words), "{error:?}");
        }
    }

    #[test]
    fn filter_reads_an_empty_cell_as_null_and_reports_other_failures() {
        let row = row(json!({"agent": "a", "pid": 7, "name": "${x}"}));
        for (condition, expected) in [
            ("name == '${x}' && agent == 'a'", true),
            ("exe == null", true),
            ("exe != '/bin/sh'", true),
            ("exe.startsWith('/tmp')", false),
            ("uid > 0 || pid == 7", true),
        ] {
            assert_eq!(
                filter(condition).unwrap().holds(&row),
                Ok(expected),
                "{condition}"
            );
        }
        filter("int(name) > 1").unwrap().holds(&row).unwrap_err();
    }

    #[test]
    fn filter_requires_only_values_that_every_fitting_row_has() {
        for (condition, expected) in [
            (
                "name == 'sh' && (7 == pid && uid in [0, 1])",
                json!({"name": ["sh"], "pid": [7], "uid": [0, 1]}),
            ),
            ("name == 'sh' || pid == 7", json!({})),
            (
                "!(name == 'sh') && pid != 7 && uid == ppid && uid in [0, pid] && uid in []",
                json!({}),
            ),
            (&format!("exe_sha256 == '{}'", "AB".repeat(32)), json!({})),
        ] {
            assert_eq!(
                json!(filter(condition).unwrap().required_values()),
                expected,
                "{condition}"
            );
        }
    }

    fn of_table(name: &str, condition: &str) -> Result<Filter> {
        let table = crate::columns::table(name)?;
        let view = View {
            conditions: vec![condition.to_owned()],
            ..View::default()
        };
        let filter = Filter::new(&view, &Columns::of_table(table, &[]))?;
        filter.check_values(table).map(|()| filter)
    }

    #[test]
    fn filter_lists_the_values_of_a_column_for_one_that_it_never_has() {
        for (table, condition, listed) in [
            ("sockets", "port == 1 || state == 'LISTEN'", "\"listen\""),
            ("startup", "kind in ['cron', 'service']", "systemd_unit"),
            ("package_changes", "!('md5' in changes)", "content"),
        ] {
            let error = of_table(table, condition).unwrap_err();
            assert!(error.message.contains(listed), "{error}");
        }
    }

    #[test]
    fn filter_finds_a_file_through_a_link_and_never_hides_it_by_one() {
        let row = row(json!({"path": "/usr/bin/sh", "linked_paths": ["/bin/sh"], "size": 1}));
        for (condition, expected) in [
            ("path.startsWith('/bin/') && size == 1", Some(true)),
            ("path.startsWith('/bin/') && path != '/bin/ls'", Some(true)),
            ("path.startsWith('/bin/') && path != '/usr/bin/sh'", Some(false)),
            ("path.contains('/bin/') && !(path in ['/bin/sh'])", Some(true)),
            ("int(path) > 0 || path == '/bin/sh'", Some(true)),
            ("int(path) > 0 || path == '/bin/ls'", None),
        ] {
            assert_eq!(
                of_table("files", condition).unwrap().holds(&row).ok(),
                expected,
                "{condition}"
            );
        }
    }

    #[test]
    fn filter_takes_impossible_values_that_lose_no_row() {
        for condition in ["state != ''", "state == 'LISTEN' || state == 'listen'"] {
            let filter = of_table("sockets", condition).unwrap();
            assert_eq!(filter.holds(&row(json!({"state": "listen"}))), Ok(true));
        }
    }

    #[test]
    fn filter_compares_versions_itself_by_the_kind_of_package() {
        let filter = of_table("packages", "version < '3.0.14' && version == '3.0.9'").unwrap();
        assert_eq!(
            filter.holds(&row(json!({"kind": "rpm", "version": "3.0.9-1"}))),
            Ok(true)
        );
        assert!(filter.required_values().is_empty());
        let filter = of_table("packages", "source == null && version < '9.8'").unwrap();
        filter
            .holds(&row(json!({"kind": "deb", "version": "1:9.2"})))
            .unwrap_err();
    }
}
