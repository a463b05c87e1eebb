//! `host.query`: reads one [table] of a host.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use crate::coverage::{Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Gap, WholeList, outputs};
use crate::parameters::{Missing, parameters};
use crate::schema::{
    between, boolean, container, given_file, list, listing, map, missing, one_of, secrets, some, text,
    truncated, whole_list,
};
use crate::sought::{LINK_BYTES_MAX, SOUGHT, SOUGHT_LEVEL, Sought, UNFOLLOWED_LINKS_MAX};
use crate::table::{self, TEXT_BYTES_MAX};

/// The values of `include`: columns that are costly or private.
pub const INCLUDE: &[&str] = &[
    "hash",
    "environment",
    "open_files",
    "libraries",
    "provenance",
    "traits",
    "code",
];

/// The parameter that asks for packed rows.
pub const PACK: &str = "pack";
/// The feature level from which a cluster has packs.
pub const PACK_LEVEL: u32 = 3;
/// The name of the evidence with the rows of a task that has [`PACK`].
pub const PACKED_ROWS: &str = "host.query/packed.jsonl";

/// The arguments that make the agent's program read `timeline` from a disk. Its folder and the parameters follow.
pub const READ_DISK: [&str; 2] = ["__agent-child", "timeline"];

/// A process's environment may hold secrets.
const WITH_ENVIRONMENT: Condition = Condition::Contains("include", "environment");

/// The parameters that only some tables take.
const OF_SOME_TABLES: [&str; 7] = [
    "paths",
    "depth",
    SOUGHT,
    "changed_since",
    "changed_before",
    "repeats_max",
    "container",
];

pub static HOST_QUERY: Action = Action {
    name: "host.query",
    summary: "Reads a table of the host, such as its sockets or processes. Runs no program of the host.",
    success: "The table was read. If `complete` is false, `gaps` names what could not be read, or the table was too long. The task fails with `incomplete` if one of `paths` or the `container` could not be read, unless `missing: allow`.",
    example: r#"{"table": "mounts"}"#,
    levels: Levels {
        action: 1,
        parameters: &[
            ("pack", 3),
            ("changed_before", 4),
            ("repeats_max", 4),
            (SOUGHT, SOUGHT_LEVEL),
        ],
    },
    impact: Impact::Observe,
    impact_if: Some((WITH_ENVIRONMENT, Impact::Collect)),
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 900_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Child(Reuse::WithinRun),
        needs: &[Protection::KeyAccess, Protection::Links],
        sensitive: Sensitive::If(WITH_ENVIRONMENT),
    }),
    connections: Connections::None,
    parameters: Query::schema,
    check: Some(check),
    output: returns::<Rows>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `host.query`.
    pub struct Query<File> {
        /// Which table.
        table: String => table_name(),
        /// Columns that are costly or private, and so only read on request. With `environment` the impact is `collect`, and
        /// a host that demands signatures waits for them.
        include: Vec<String> = Vec::new() => list(one_of(INCLUDE), INCLUDE.len() as u64),
        /// Where to look, for tables of files.
        paths: Vec<File> = Vec::new() => some(given_file()),
        /// How many levels of folders are read beneath `paths`. Default: 1 for `files` without `changed_since`, else all.
        depth: Option<usize> = None => between(0, 128),
        /// Only files whose mtime or ctime is later than this: a time, or a duration before now.
        changed_since: Option<Since> = None => json!({"type": "string", "title": SINCE, "maxLength": 64}),
        /// For `timeline`: only what happened before this time, or this long before now.
        changed_before: Option<Since> = None => json!({"type": "string", "title": SINCE, "maxLength": 64}),
        /// For `timeline`: of rows that differ only in their time, the first and the latest are kept, so many in all.
        /// Default: all.
        repeats_max: Option<usize> = None => between(2, 10_000),
        container: Option<String> = None => container(),
        /// Only rows in which each of these columns has one of its values, such as `{state: [listen]}`.
        equals: BTreeMap<String, Vec<Value>> = BTreeMap::new() => map(some(cell())),
        /// For `files`: the `paths`, `prefixes` and `substrings` that the caller will look for in `path`. It leaves out no
        /// row. Files that they name through a link get `linked_paths`, and a place that is not searched is a gap.
        /// To find the links, the host reads the folders twice.
        sought: Option<Sought> = None => Sought::schema(),
        /// For many hosts: rows that hosts share travel and are stored once. All but a short list is then only in
        /// `whole_list`. Default: false.
        pack: bool = false => boolean(),
        secrets: bool = false => secrets(),
        missing: Missing = Missing::Fail => missing(),
    }
}

outputs! {
    /// The output of `host.query`.
    pub struct Rows {
        table: String => table_name(),
        /// Each row has columns of its table.
        rows: Vec<Value> => listing(table::row_schema(table::all().iter().flat_map(|table| table.columns))),
        whole_list: Option<WholeList> => whole_list(),
        /// What could not be read or parsed, and why.
        gaps: Vec<Gap>,
        /// Whether there is no gap, and every row is in `rows` or in `whole_list`.
        complete: bool,
        truncated: bool => truncated(),
        /// With `sought`: the first five links to folders that were not followed, and that may lead to more of what is
        /// sought. Absent if the agent is too old for `sought`.
        unfollowed_links: Option<Vec<String>> => list(text(LINK_BYTES_MAX as u64), UNFOLLOWED_LINKS_MAX as u64),
    }
}

impl Covered for Rows {
    fn coverage(&self, ending: Ending) -> Coverage {
        let packed = self.whole_list.as_ref().filter(|_| self.rows.is_empty());
        let coverage = Coverage::new(packed.map_or(self.rows.len() as u64, |list| list.entries))
            .paths(&self.gaps)
            .lists(self.truncated, &[self.whole_list.as_ref()])
            .claimed(self.complete);
        // In other tables the missing file is a source of rows, such as the history of logins.
        match self.table == "files" {
            true => coverage.without_empty_places(ending),
            false => coverage,
        }
    }
}

/// The title of the schema of a [`Since`].
pub(crate) const SINCE: &str = "time or duration";

/// A moment in the past.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Since {
    /// This long before now.
    Ago(Duration),
    /// A time in RFC 3339.
    At(String),
}

impl Since {
    pub(crate) fn parse(text: &str) -> Result<Since, String> {
        match crate::parse_duration(text) {
            Ok(ms) => Ok(Since::Ago(Duration::from_millis(ms))),
            Err(_) => values::parse(values::Kind::Timestamp, text)
                .map(|time| Since::At(time.text))
                .map_err(|_| {
                    "must be a duration such as `7d`, or a time such as `2026-01-31T12:00:00Z`".to_owned()
                }),
        }
    }
}

impl<'de> Deserialize<'de> for Since {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Since::parse(&String::deserialize(from)?).map_err(Error::custom)
    }
}

/// Whether this value of `include` copies what may be secret. The task's impact is then `collect`.
pub fn copies_secrets(include: &Value) -> bool {
    WITH_ENVIRONMENT.holds_for(include)
}

/// Finds parameters that do not fit the chosen table. The schema has accepted them.
fn check(parameters: &Value) -> Vec<String> {
    let Some(table) = parameters["table"].as_str().and_then(table::find) else {
        return Vec::new();
    };
    let name = table.name;
    let mut findings = Vec::new();
    if parameters.get(PACK).is_some()
        && (parameters["secrets"] == true || copies_secrets(&parameters["include"]))
    {
        findings.push("`pack`: hosts share no rows that may hold secrets; leave it out".to_owned());
    }
    for parameter in OF_SOME_TABLES {
        if parameters.get(parameter).is_some() && !table.takes.contains(&parameter) {
            findings.push(format!("`{parameter}`: the table `{name}` does not take it"));
        }
    }
    let included = parameters["include"].as_array().into_iter().flatten();
    for extra in included.filter_map(Value::as_str) {
        if !table.takes.contains(&extra) {
            findings.push(format!("`include`: the table `{name}` has no `{extra}`"));
        }
    }
    for (given, values) in parameters["equals"].as_object().into_iter().flatten() {
        let values = values.as_array().into_iter().flatten();
        match table.column(given) {
            Some(column)
                if values
                    .clone()
                    .all(|value| value.is_null() || column.kind.takes(value)) =>
            {
                // One value that can match is enough: the others may be for agents of a later version.
                let wrong: Option<Vec<_>> = values
                    .map(|value| column.check_value(value.as_str()?).err())
                    .collect();
                findings.extend(
                    wrong
                        .iter()
                        .flatten()
                        .take(1)
                        .map(|why| format!("`equals`: {why}")),
                );
            }
            Some(column) => findings.push(format!(
                "`equals.{given}`: the column has the type {}",
                column.kind.as_str()
            )),
            None => findings.push(format!("`equals`: {}", table.no_column(given))),
        }
    }
    findings
}

/// The schema of a row in the output. It has the columns of all tables.
pub fn any_row() -> &'static Value {
    &HOST_QUERY.output_schema()["properties"]["rows"]["items"]
}

pub(crate) fn table_name() -> Value {
    one_of(&Vec::from_iter(table::all().iter().map(|table| table.name)))
}

fn cell() -> Value {
    json!({"title": "cell", "type": ["string", "integer", "boolean"], "maxLength": TEXT_BYTES_MAX})
}
