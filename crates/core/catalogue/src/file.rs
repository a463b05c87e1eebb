//! `file.*`: finds, hashes and collects files of a host, beneath roots, never through a symbolic link; scans a file
//! that is already evidence.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::intel::PROVIDERS_MAX;
use crate::parameters::{Missing, Size, Span, parameters};
use crate::schema::{
    TEXT_LENGTH_MAX, about, any_of, artifact, between, boolean, count, duration, found_path, given_file,
    globs, list, listing, missing, name, object, path_base64, path_errors, pid, ruleset, secrets, sha256,
    size, some, text, whole_list,
};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn find() -> Action {
    Action {
        name: "file.find",
        summary: "Finds files beneath roots by name, size, age or hash.",
        success: "Every root was searched, except the places in `errors` and what `truncated` left out. Without a match there is no such file. The task fails with `incomplete` if a root could not be read, unless `missing: allow`.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 900_000,
        parameters: Find::schema,
        output: find_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn hash() -> Action {
    Action {
        name: "file.hash",
        summary: "Computes the SHA-256 of files.",
        success: "Every file was read and hashed. The task fails with `incomplete` if one could not be read, unless `missing: allow`.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 900_000,
        parameters: Hash::schema,
        output: hash_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn collect() -> Action {
    Action {
        name: "file.collect",
        summary: "Copies files into evidence, and hashes them while reading.",
        success: "Every named path, process and root was read, and all files that fit are evidence, except those in `skipped`. The task fails if files fit and none could be kept. It fails with `incomplete` if something named could not be read, unless `missing: allow`.",
        impact: Impact::Collect,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 3_600_000,
        parameters: || {
            any_of(
                Collect::schema(),
                &[&["paths"], &["processes"], &["roots", "globs"]],
            )
        },
        output: collect_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn scan() -> Action {
    Action {
        name: "file.scan",
        summary: "Scans one piece of evidence with YARA rules and clamd, and asks providers about its hash.",
        success: "The whole file was scanned, and every provider was asked. `unanswered` names those that did not answer.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Coordinator,
        opt_in: false,
        platforms: &[],
        default_timeout_ms: 300_000,
        parameters: || any_of(Scan::schema(), &[&["yara"], &["clamd"], &["hash_lookup"]]),
        output: scan_output,
        schemas: OnceLock::new(),
    }
}

parameters! {
    /// The parameters of `file.find`.
    pub struct Find<File> {
        /// Folders to search.
        roots: Vec<File> => some(given_file()),
        /// A file's path beneath its root, or its name, must match one of these. Default: every file.
        globs: Vec<String> = Vec::new() => globs(),
        /// Files and folders that match one of these are skipped.
        exclude: Vec<String> = Vec::new() => globs(),
        /// Smaller files are skipped.
        size_min: Size = Size(0) => size(),
        /// Larger files are skipped.
        size_max: Size = Size(u64::MAX) => size(),
        /// Only files that changed within this time, by the later of mtime and ctime.
        newer_than: Option<Span> = None => duration(),
        /// Only files that did not change within this time, by the later of mtime and ctime.
        older_than: Option<Span> = None => duration(),
        /// Only files with one of these hashes. Reads every file that fits otherwise.
        sha256: Vec<String> = Vec::new() => some(sha256()),
        /// Also output the SHA-256 of each match. Reads every match.
        hash: bool = false => boolean(),
        /// Stop after this many matches; `truncated` is then true. Default: 1000.
        max_matches: usize = 1000 => between(1, 10_000),
        missing: Missing = Missing::Fail => missing(),
    }

    /// The parameters of `file.hash`.
    pub struct Hash<File> {
        /// The files.
        paths: Vec<File> => some(given_file()),
        missing: Missing = Missing::Fail => missing(),
    }

    /// The parameters of `file.collect`.
    pub struct Collect<File> {
        /// Files to collect: paths, or maps of `path` and `path_base64` as in outputs, for names that are not UTF-8.
        paths: Vec<File> = Vec::new() => some(given_file()),
        /// Processes from `process.list`, whose programs are collected, even if the file was deleted.
        processes: Vec<Process> = Vec::new() => some(Process::schema()),
        /// Folders to collect from, with `globs`.
        roots: Vec<File> = Vec::new() => some(given_file()),
        /// Which files beneath `roots`.
        globs: Vec<String> = Vec::new() => globs(),
        /// The limit for all files together. `skipped` names the others. Programs of `processes` go first, then files,
        /// the smallest first, and holes do not count.
        max_bytes: Size => size(),
        /// Stop after this many files. Default: 1000.
        max_files: usize = 1000 => between(1, 10_000),
        secrets: bool = false => secrets(),
        missing: Missing = Missing::Fail => missing(),
    }

    /// A process, as `process.list` gave it.
    #[derive(Copy)]
    pub struct Process {
        pid: i32 => pid(),
        start_ticks: u64 => count(),
    }

    /// The parameters of `file.scan`.
    pub struct Scan<Digest> {
        /// The evidence, by its SHA-256.
        artifact: Digest => artifact(),
        /// The rules.
        yara: Option<String> = None => ruleset(),
        /// A connection to ClamAV's scanner.
        clamd: Option<String> = None => name(),
        /// Connections to providers, which are asked about its hash.
        hash_lookup: Vec<String> = Vec::new() => list(name(), PROVIDERS_MAX),
    }
}

fn find_output() -> Value {
    let found = object(
        json!({
            "path": found_path(),
            "path_base64": path_base64(),
            "size_bytes": count(),
            "modified_at_ms": {"type": "integer"},
            "mode": between(0, 0o777_7777),
            "uid": count(),
            "gid": count(),
            "sha256": sha256(),
        }),
        &["path", "size_bytes", "modified_at_ms", "mode", "uid", "gid"],
    );
    object(
        json!({
            "matches": listing(found),
            "visited": count(),
            "whole_list": whole_list(),
            "truncated": boolean(),
            "errors": path_errors(),
        }),
        &["matches", "visited", "truncated", "errors"],
    )
}

fn hash_output() -> Value {
    let file = object(
        json!({
            "path": found_path(),
            "path_base64": path_base64(),
            "size_bytes": count(),
            "sha256": sha256(),
            "changed_during_read": boolean(),
        }),
        &["path", "size_bytes", "sha256", "changed_during_read"],
    );
    object(
        json!({"files": listing(file), "whole_list": whole_list(), "errors": path_errors(), "truncated": boolean()}),
        &["files", "errors", "truncated"],
    )
}

fn collect_output() -> Value {
    let file = object(
        json!({
            "path": found_path(),
            "path_base64": path_base64(),
            "sha256": sha256(),
            "size_bytes": count(),
            "copies": between(0, 1_000),
            "changed_during_read": boolean(),
            "unpacked_bytes": about(
                count(),
                "Only for a file with holes: its evidence is a tar archive without the holes, and this is its size after `tar -x`.",
            ),
        }),
        &["path", "sha256", "size_bytes", "copies", "changed_during_read"],
    );
    object(
        json!({
            "files": listing(file),
            "whole_list": whole_list(),
            "skipped": path_errors(),
            "total_bytes": count(),
            "truncated": boolean(),
        }),
        &["files", "skipped", "total_bytes", "truncated"],
    )
}

fn scan_output() -> Value {
    let found = object(
        json!({
            "source": about(text(128), "`yara`, or the name of the connection or list."),
            "name": about(text(TEXT_LENGTH_MAX), "The rule, or the provider's name for the threat."),
            "tags": list(text(128), 64),
        }),
        &["source", "name", "tags"],
    );
    object(
        json!({
            "artifact": artifact(),
            "matches": listing(found),
            "unanswered": about(list(name(), PROVIDERS_MAX), "Providers that did not answer."),
        }),
        &["artifact", "matches", "unanswered"],
    )
}
