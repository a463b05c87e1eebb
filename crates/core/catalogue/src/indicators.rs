//! `scan.indicators`: searches a host for a set of indicators.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::{Missing, Size, choice, parameters};
use crate::schema::{
    about, between, boolean, count, found_path, given_file, list, listing, missing, object, one_of,
    path_base64, path_errors, pid, size, text, whole_list,
};
use crate::{Action, Impact, RunsOn};

const KINDS: &[&str] = &[
    "sha256", "sha1", "md5", "ip", "cidr", "domain", "url", "email", "path", "filename",
];
const FOLDERS_MAX: u64 = 64;

pub(crate) const fn scan() -> Action {
    Action {
        name: "scan.indicators",
        summary: "Searches files, processes, sockets and logs for a set of indicators.",
        success: "Every place was searched for every kind of indicator that can occur there. Otherwise `complete` is false, `skipped` and `kinds_not_searched` say why, and the task fails with `incomplete`, unless `missing: allow`.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 3_600_000,
        parameters: Scan::schema,
        output,
        schemas: OnceLock::new(),
    }
}

choice! {
    /// Where indicators are searched for.
    pub enum Place { Files = "files", Processes = "processes", Sockets = "sockets", Logs = "logs" }
}

parameters! {
    /// The parameters of `scan.indicators`.
    pub struct Scan<File> {
        /// `sha256:HEX` of the set in evidence. Pass an input here: `cordon` makes the set from `--input NAME=@FILE`.
        indicators: String => json!({"type": "string", "pattern": "^sha256:[0-9a-f]{64}$"}),
        /// What is searched. Default, and if empty: all four.
        search: Vec<Place> = Vec::new() => list(Place::schema(), 4),
        /// Folders whose files are compared by hash and name. Default, and if empty: the usual folders of users,
        /// services and programs, also in containers, and the roots of the host's policy.
        roots: Vec<File> = Vec::new() => list(given_file(), FOLDERS_MAX),
        /// Logs, or folders of logs. Default, and if empty: `/var/log`, also in containers.
        logs: Vec<File> = Vec::new() => list(given_file(), FOLDERS_MAX),
        /// Larger files are skipped, and logs are read up to this size. Default: `1GiB`.
        max_file_bytes: Size = Size(1 << 30) => size(),
        /// Stop after this many listed matches. Repeats of an indicator take at most half, and further ones are only
        /// counted. Default: 10000.
        max_matches: usize = 10_000 => between(1, 10_000),
        missing: Missing = Missing::Fail => missing(),
    }
}

fn output() -> Value {
    let found = object(
        json!({
            "kind": one_of(KINDS),
            "indicator": text(4096),
            "found_in": one_of(&["file", "process", "command_line", "socket", "log"]),
            "path": about(found_path(), "The file, the log, or the program of the process. Empty if it is not known."),
            "path_base64": path_base64(),
            "pid": pid(),
            "start_ticks": count(),
            "socket": about(text(256), "The protocol, and the local and the remote address."),
            "line": about(count(), "The first line of the log that has the indicator."),
            "times": about(count(), "How often the log has the indicator."),
        }),
        &["kind", "indicator", "found_in", "path"],
    );
    let searched = object(
        json!({"files": count(), "processes": count(), "sockets": count(), "logs": count()}),
        &["files", "processes", "sockets", "logs"],
    );
    object(
        json!({
            "matches": listing(found),
            "whole_list": whole_list(),
            "found": about(count(), "The number of matches."),
            "complete": about(boolean(), "Nothing was skipped, and no limit ended the search."),
            "searched": searched,
            "roots": about(listing(found_path()), "The folders and logs that were searched."),
            "skipped": path_errors(),
            "skipped_total": about(count(), "The number of skipped places. `skipped` names the first."),
            "kinds_not_searched": about(list(one_of(KINDS), KINDS.len() as u64), "Kinds of the set that were compared with nothing."),
            "stopped": about(boolean(), "A limit on matches or files ended the search."),
            "truncated": boolean(),
        }),
        &[
            "matches",
            "found",
            "complete",
            "searched",
            "roots",
            "skipped",
            "skipped_total",
            "kinds_not_searched",
            "stopped",
            "truncated",
        ],
    )
}
