//! What a row of each table is about.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use catalogue::findings::PARTS_MAX;
use catalogue::table::Table;
use regex::Regex;
use serde_json::{Value, json};

use crate::short;

const FILE_COLUMNS: [&str; 4] = ["path", "mode", "target", "sha256"];

/// The digest of a thing with these cells.
pub fn digest(table: &str, identity: &BTreeMap<&str, Value>) -> String {
    crate::digest(&json!([table, identity]).to_string())
}

/// The digest by which the inventory knows a regular file.
pub fn file_digest(row: &Value) -> String {
    digest(
        "files",
        &FILE_COLUMNS.map(|column| (column, row[column].clone())).into(),
    )
}

/// The columns that are the same on every host and every day, while the thing is unchanged.
pub fn stable_columns(table: &Table) -> Vec<String> {
    let names: &[&str] = match table.name {
        "accounts" => &[
            "kind",
            "username",
            "groupname",
            "uid",
            "shell",
            "members",
            "password_status",
            "header",
            "rule_details",
        ],
        "containers" => &["image"],
        "files" => &FILE_COLUMNS,
        "kernel" => &["kind", "name"],
        "package_changes" => &["path", "changes", "sha256"],
        "processes" => &["exe", "user", "cmdline"],
        "sockets" => &["protocol", "state", "port", "exe"],
        "ssh_keys" => &["user", "fingerprint", "options"],
        "startup" => &["path", "target", "sha256"],
        _ => &Vec::from_iter(shown_columns(table)),
    };
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// A cell of a host with Windows, without the ids and user names that make the same entry differ between hosts.
pub fn without_host_parts(column: &str, cell: &Value) -> Value {
    static PARTS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
        [
            r"S-1-(5-21|12-1)(-[0-9]+)+|\{[0-9A-Fa-f-]{36}\}",
            r#":\\[Uu]sers\\[^\\/:"&|]+\\"#,
        ]
        .map(|pattern| Regex::new(pattern).expect("the pattern is valid"))
    });
    let [ids, profiles] = &*PARTS;
    match (column, cell.as_str()) {
        ("name", Some(name)) => ids.replace_all(name, "*").into(),
        // An id in a command may name the code that runs.
        ("text", Some(text)) => profiles.replace_all(text, r":\Users\*\").into(),
        _ => cell.clone(),
    }
}

/// Where a person finds the thing. Matches in one place become one finding.
pub fn place(table: &Table, row: &Value, identity: &[String]) -> String {
    let cell = |column| cells(row, [column]);
    let within = row["container_name"]
        .as_str()
        .map(|name| format!(" in {name}"))
        .unwrap_or_default();
    match table.name {
        "processes" => format!("process {} {}{within}", cell("pid"), cell("exe")),
        "sockets" => format!(
            "{} {}:{} of process {}{within}",
            cell("protocol"),
            cell("address"),
            cell("port"),
            cell("pid")
        ),
        "kernel" | "containers" | "packages" => cells(row, ["kind", "name", "pid"]),
        "network" => cells(row, ["path", "kind", "interface", "address", "hostnames"]),
        "startup" if !is_line(identity) => cell("path"),
        _ if row["line"].is_number() && table.name != "files" => format!("{}:{}", cell("path"), cell("line")),
        "files" | "mounts" | "package_changes" | "startup" => cell("path"),
        _ => cells(row, shown_columns(table)),
    }
}

/// What stands in that place.
///
/// `is_compared`: the match counts only if it is new or rare.
pub fn detail(table: &Table, row: &Value, identity: &[String], is_compared: bool) -> String {
    let columns: &[&str] = match table.name {
        "accounts" if row["kind"] == "sudo" => &["header", "rule_details"],
        "accounts" if row["kind"] == "group" => &["groupname", "members"],
        "accounts" => &["username", "uid", "shell"],
        "containers" if identity.iter().any(|column| column == "privileges") => {
            &["privileges", "host_mounts"]
        }
        "files" => &["mode", "user", "traits", "target"],
        "kernel" => &["detail", "exe"],
        "package_changes" => &["package_name", "changes"],
        "processes" => &["user", "cmdline", "foreign_libraries"],
        "sockets" => &["exe", "state", "remote_address"],
        "ssh_keys" => &["user", "options", "fingerprint", "comment"],
        "startup" if is_line(identity) => &["text"],
        "startup" if row["target"].is_string() => &["target"],
        // The first line of a changed file need not be the changed one.
        "startup" if is_compared || row["provenance"] != "unowned" || row["added"] == false => &["package"],
        "startup" => &["text"],
        _ => return cells(row, shown_columns(table)),
    };
    cells(row, columns.iter().copied())
}

/// The package that vouches for the row's content, as `NAME=VERSION`.
pub fn package(table: &Table, row: &Value, identity: &[String]) -> Option<String> {
    if table.name == "packages" && identity.iter().any(|column| column == "sha256") {
        return Some(short(&format!(
            "{}={}",
            text(&row["name"]),
            text(&row["version"])
        )));
    }
    row["package"]
        .as_str()
        .filter(|_| row["provenance"] != "modified")
        .map(short)
}

/// The things that tie the row to others. What a package ships ties nothing: many implants use the same shell.
///
/// `is_removed`: the row's process is to be ended.
pub fn links(table: &Table, row: &Value, identity: &[String], is_removed: bool) -> Vec<String> {
    let mut links = BTreeSet::new();
    let mut link = |kind: &str, column: &str| {
        let items = row[column]
            .as_array()
            .map_or(std::slice::from_ref(&row[column]), Vec::as_slice);
        let names = items
            .iter()
            .map(text)
            .filter(|name| !matches!(name.as_str(), "" | "root" | "/dev/null"));
        links.extend(names.map(|name| short(&format!("{kind}:{name}"))));
    };
    match table.name {
        "accounts" => link("user", "username"),
        "ssh_keys" => link("user", "user"),
        "files" | "mounts" | "package_changes" | "startup" => link("file", "path"),
        _ => {}
    }
    // The program of a container that was not entered is unknown, and is not the host's file of that name.
    let is_here = row["container"].as_str().is_none_or(str::is_empty) || row["provenance"] != "unknown";
    if row["provenance"] != "packaged" && is_here {
        link("file", "exe");
    }
    if row["kind"] == "sudo" || row["kind"] == "authority" {
        link("file", "path");
    }
    if row["copy_of"].is_null() {
        link("file", "real_path");
    }
    if is_removed && row["pid"] != 1 {
        link("pid", "pid");
    }
    link("file", "foreign_program");
    // A preloaded library is in every process, and would tie all implants together.
    if identity.iter().any(|column| column == "foreign_libraries") {
        link("file", "foreign_libraries");
    }
    let covered = row["path"]
        .as_str()
        .and_then(|path| path.strip_prefix("/proc/")?.parse::<u32>().ok());
    links.extend(covered.map(|pid| format!("pid:{pid}")));
    // A timer, its service and the links to them share a name.
    let unit = row["name"].as_str().filter(|_| row["per_user"].is_boolean());
    // A unit no longer starts once one that it needs is disabled.
    let needed = (row["text"]
        .as_str()
        .filter(|_| unit.is_some() && is_line(identity)))
    .and_then(|text| text.split_once('='))
    .filter(|(key, _)| matches!(key.trim(), "Requires" | "Requisite" | "BindsTo"));
    let units = unit
        .into_iter()
        .chain(needed.into_iter().flat_map(|(_, names)| names.split_whitespace()));
    links.extend(units.filter_map(|name| Some(short(&format!("unit:{}", name.rsplit_once('.')?.0)))));
    links.into_iter().take(PARTS_MAX).collect()
}

/// Whether a check of `startup` is about single lines, and not about their file.
pub fn is_line(identity: &[String]) -> bool {
    identity.iter().any(|column| column == "text")
}

fn shown_columns(table: &Table) -> impl Iterator<Item = &'static str> {
    table
        .columns
        .iter()
        .filter(|column| column.is_default)
        .map(|column| column.name)
}

fn cells<'a>(row: &Value, columns: impl IntoIterator<Item = &'a str>) -> String {
    let cells = columns.into_iter().map(|column| text(&row[column]));
    Vec::from_iter(cells.filter(|cell| !cell.is_empty())).join(" ")
}

fn text(cell: &Value) -> String {
    match cell {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(text)).join(","),
        other => other.to_string(),
    }
}
