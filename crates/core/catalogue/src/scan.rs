//! `scan.*`: scans the contents of files and the memory of processes.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::{Missing, Size, parameters};
use crate::schema::{
    RULES_LENGTH_MAX, about, any_of, between, boolean, code, count, filled_text, found_path, given_file,
    glob, globs, list, listing, missing, object, path_base64, path_errors, pid, secrets, sha256, size, some,
    text, whole_list,
};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn yara() -> Action {
    Action {
        name: "scan.yara",
        summary: "Scans files and the memory of processes with YARA rules, in a child process with limits.",
        success: "Every root was searched. At least one file was scanned, unless the roots are empty folders, and at least one process if `processes` is given. `skipped` and `truncated` say what was left out. Otherwise the task fails with `incomplete`, unless `missing: allow`.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 1_800_000,
        parameters: || any_of(Yara::schema(), &[&["roots"], &["processes"]]),
        output: yara_output,
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `scan.yara`.
    pub struct Yara<File> {
        /// The text of the rules, `ruleset://NAME` for published rules, or `sha256:HEX` for rules in evidence. `cordon`
        /// stores a long text as evidence by itself.
        rules: String => filled_text(RULES_LENGTH_MAX),
        /// Folders to scan.
        roots: Vec<File> = Vec::new() => some(given_file()),
        /// Processes whose memory is scanned: `{pid, start_ticks}` from `process.list`, or all that fit the patterns
        /// `{name, exe}`, as in `process.list`.
        processes: Vec<ProcessSelector> = Vec::new() => some(any_of(ProcessSelector::schema(), &[&["pid"], &["name"], &["exe"]])),
        /// Only files that match one of these. Default: every file.
        globs: Vec<String> = Vec::new() => globs(),
        /// Larger files are skipped. Default: `64MiB`.
        max_file_bytes: Size = Size(64 << 20) => size(),
        secrets: bool = false => secrets(),
        /// Stop after this many matches. Default: 1000.
        max_matches: usize = 1000 => between(1, 10_000),
        /// Memory that the scanner may use, at least `32MiB`. Default: `512MiB`.
        memory_max: Size = Size(512 << 20) => size(),
        /// Processor time that the scanner may use, in seconds. Default: 600.
        cpu_seconds_max: u64 = 600 => between(1, 86_400),
        missing: Missing = Missing::Fail => missing(),
    }

    /// Selects one process by `pid`, or all that fit the globs `name` and `exe`. Every given field must match.
    pub struct ProcessSelector {
        pid: Option<i32> = None => pid(),
        start_ticks: Option<u64> = None => count(),
        exe: Option<String> = None => found_path(),
        exe_sha256: Option<String> = None => sha256(),
        name: Option<String> = None => glob(),
    }
}

fn yara_output() -> Value {
    let strings = || {
        let string = object(
            json!({"identifier": text(128), "offset": count(), "length": count()}),
            &["identifier", "offset", "length"],
        );
        list(string, 256)
    };
    let in_file = object(
        json!({
            "path": found_path(),
            "path_base64": path_base64(),
            "rule": text(128),
            "namespace": text(128),
            "tags": list(text(128), 64),
            "sha256": sha256(),
            "strings": strings(),
        }),
        &["path", "rule", "namespace", "tags", "sha256", "strings"],
    );
    let in_process = object(
        json!({
            "pid": pid(),
            "start_ticks": count(),
            "name": text(256),
            "exe": found_path(),
            "rule": text(128),
            "namespace": text(128),
            "tags": list(text(128), 64),
            "strings": about(strings(), "`offset` is a memory address."),
        }),
        &[
            "pid",
            "start_ticks",
            "name",
            "exe",
            "rule",
            "namespace",
            "tags",
            "strings",
        ],
    );
    let skipped = object(
        json!({"pid": pid(), "name": text(256), "code": code()}),
        &["pid", "name", "code"],
    );
    let processes = object(
        json!({"matches": listing(in_process), "whole_list": whole_list(), "scanned": count(), "skipped": listing(skipped)}),
        &["matches", "scanned", "skipped"],
    );
    object(
        json!({
            "matches": listing(in_file),
            "whole_list": whole_list(),
            "scanned": count(),
            "skipped": path_errors(),
            "processes": about(processes, "Only if `processes` was given."),
            "truncated": boolean(),
        }),
        &["matches", "scanned", "skipped", "truncated"],
    )
}
