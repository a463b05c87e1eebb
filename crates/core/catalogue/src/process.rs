//! `process.*`: lists, dumps and ends processes.

use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::{Missing, Size, choice, parameters};
use crate::schema::{
    about, between, boolean, code, count, found_path, given_file, glob, list, listing, missing, object,
    path_base64, path_errors, pid, sha256, size, some, text, whole_list,
};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn list_processes() -> Action {
    Action {
        name: "process.list",
        summary: "Lists processes, with the start time and program that identify each.",
        success: "Every process was checked, except those in `unseen` and what `truncated` left out. Without a process in the output, none fits. If the agent does not run as root and cannot see which programs run, a search by `exe` fails with `incomplete`, unless `missing: allow`.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 60_000,
        parameters: List::schema,
        output: list_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn dump() -> Action {
    Action {
        name: "process.dump",
        summary: "Copies the memory of a process into evidence, as an ELF core file.",
        success: "The process was the one that was seen, and its memory is evidence, except the mappings that `skipped` names. It ran on meanwhile. Memory holds secrets, so on a host that demands signatures the task waits for them.",
        impact: Impact::Collect,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 1_800_000,
        parameters: Dump::schema,
        output: dump_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn kill() -> Action {
    Action {
        name: "process.kill",
        summary: "Ends processes if they are still the same: same start time and same program.",
        success: "None of the processes runs any more. The signal ended those in `killed`; those in `gone` had ended before. The task fails if a process survives, and `refused` says why.",
        impact: Impact::Destroy,
        inverse: None,
        idempotent: false,
        urgent: true,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 60_000,
        parameters: Kill::schema,
        output: kill_output,
        schemas: OnceLock::new(),
    }
}

choice! {
    /// How `process.kill` ends a process.
    pub enum Signal { Kill = "KILL", Term = "TERM" }
}

parameters! {
    /// The parameters of `process.list`.
    pub struct List<Program> {
        /// Only processes whose name matches.
        name: Option<String> = None => glob(),
        /// Only processes whose executable's path matches. A map of `path` and `path_base64` names exactly one file.
        exe: Option<Program> = None => or_found_file(glob()),
        /// Also output the SHA-256 of each executable.
        with_hash: bool = false => boolean(),
        missing: Missing = Missing::Fail => missing(),
    }

    /// The parameters of `process.dump`.
    pub struct Dump {
        /// The process.
        pid: i32 => pid(),
        /// Its start time from `process.list`, which tells it from a later process with the same id.
        start_ticks: u64 => count(),
        /// The most memory that is copied, and never more than half of what the host has free. Default: `1GiB`.
        max_bytes: Size = Size(1 << 30) => size(),
    }

    /// The parameters of `process.kill`.
    pub struct Kill<Program> {
        /// The processes: `pid` and `start_ticks` from `process.list`. `exe` or `exe_sha256` are checked too, if given.
        processes: Vec<Target<Program>> => some(Target::schema()),
        /// Which signal.
        signal: Signal => Signal::schema(),
        /// Also end what these started, and what that started in turn: `killed` lists them too.
        with_children: bool = false => boolean(),
    }

    /// A process as observed earlier. Every given field must still match.
    pub struct Target<Program> {
        pid: i32 => pid(),
        start_ticks: u64 => count(),
        exe: Option<Program> = None => or_found_file(found_path()),
        exe_sha256: Option<String> = None => sha256(),
    }
}

/// Extends the schema of a text, so that it also takes a file as outputs name it.
fn or_found_file(mut schema: Value) -> Value {
    let file = given_file();
    for keyword in ["type", "properties", "required", "additionalProperties"] {
        schema[keyword] = file[keyword].clone();
    }
    schema
}

fn dump_output() -> Value {
    object(
        json!({
            "pid": pid(),
            "name": text(256),
            "exe": found_path(),
            "sha256": about(sha256(), "The core file."),
            "size_bytes": count(),
            "copies": between(0, 1_000),
            "skipped": about(path_errors(), "Mappings that are missing in whole or in part, by their addresses and names."),
            "truncated": boolean(),
        }),
        &[
            "pid",
            "name",
            "exe",
            "sha256",
            "size_bytes",
            "copies",
            "skipped",
            "truncated",
        ],
    )
}

fn list_output() -> Value {
    let process = object(
        json!({
            "pid": pid(),
            "ppid": pid(),
            "name": text(256),
            "exe": found_path(),
            "exe_base64": about(path_base64(), "Only if `exe` is not UTF-8: its bytes, for use as `path_base64`."),
            "exe_sha256": sha256(),
            "cmdline": list(text(4096), 1_024),
            "uid": count(),
            "start_ticks": count(),
            "started_at_ms": count(),
        }),
        &[
            "pid",
            "ppid",
            "name",
            "exe",
            "cmdline",
            "uid",
            "start_ticks",
            "started_at_ms",
        ],
    );
    object(
        json!({
            "processes": listing(process),
            "whole_list": whole_list(),
            "unseen": about(count(), "How many processes run a program that the agent may not see, for example without root. No `exe` fits them."),
            "truncated": boolean(),
        }),
        &["processes", "truncated"],
    )
}

fn kill_output() -> Value {
    object(
        json!({
            "killed": listing(object(
                json!({"pid": pid(), "name": text(256), "exe": found_path()}),
                &["pid", "name", "exe"],
            )),
            "gone": listing(object(json!({"pid": pid()}), &["pid"])),
            "refused": listing(object(
                json!({"pid": pid(), "code": code(), "reason": text(1024)}),
                &["pid", "code", "reason"],
            )),
            "counts": about(
                object(json!({"killed": count(), "gone": count(), "refused": count()}), &["killed", "gone", "refused"]),
                "Only if a list is too long for an answer, and was cut: the true lengths.",
            ),
        }),
        &["killed", "gone", "refused"],
    )
}
