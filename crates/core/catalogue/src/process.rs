//! `process.*`: lists, dumps and ends processes.

use serde_json::Value;

use crate::container::Restart;
use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Gap, Schema, WholeList, outputs};
use crate::parameters::{Missing, Size, choice, parameters};
use crate::schema::{
    boolean, code, copies, count, found_path, given_file, glob, list, missing, path_base64, pid, sha256,
    size, some, text, truncated, whole_list,
};

pub static PROCESS_LIST: Action = Action {
    name: "process.list",
    summary: "Lists processes, with the start time and program that identify each.",
    success: "Every process was checked, except those in `unseen` and what `truncated` left out. Without a process in the output, none fits. If the agent does not run as root and cannot see which programs run, a search by `exe` fails with `incomplete`, unless `missing: allow`.",
    example: r#"{"exe": "/tmp/**", "with_hash": true}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Child(Reuse::WithinRun),
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: List::schema,
    check: None,
    output: returns::<Listed>(),
    schemas: OnceLock::new(),
};

pub static PROCESS_DUMP: Action = Action {
    name: "process.dump",
    summary: "Copies the memory of a process into evidence, as an ELF core file.",
    success: "The process was the one that was seen, and its memory is evidence, except the mappings that `skipped` names. It ran on meanwhile. Memory holds secrets, so on a host that demands signatures the task waits for them.",
    example: r#"{"pid": 4711, "start_ticks": 982211}"#,
    levels: Levels::since(1),
    impact: Impact::Collect,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 1_800_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::Always,
    }),
    connections: Connections::None,
    parameters: Dump::schema,
    check: None,
    output: returns::<Dumped>(),
    schemas: OnceLock::new(),
};

pub static PROCESS_KILL: Action = Action {
    name: "process.kill",
    summary: "Ends processes if they are still the same: same start time and same program.",
    success: "None of the processes runs any more. The signal ended those in `killed`; those in `gone` had ended before. The task fails if a process survives, and `refused` says why.",
    example: r#"{"processes": [{"pid": 4711, "start_ticks": 982211}], "signal": "KILL"}"#,
    levels: Levels::since(1),
    impact: Impact::Destroy,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "ended the process {}",
        measure: None,
        restricts: None,
        already_done: None,
        ends_processes: true,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: None,
    idempotent: false,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Kill::schema,
    check: None,
    output: returns_without_gaps::<Killed>(),
    schemas: OnceLock::new(),
};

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
        /// Also output the SHA-256 of each executable. Default: false.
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
        /// Also end what these started, and what that started in turn: `killed` lists them too. Default: false.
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

outputs! {
    /// The output of `process.list`.
    pub struct Listed {
        processes: Vec<ListedProcess>,
        whole_list: Option<WholeList> => whole_list(),
        /// How many processes run a program that the agent may not see, for example without root. No `exe` fits them.
        unseen: Option<u64>,
        truncated: bool => truncated(),
    }

    /// A running process.
    pub struct ListedProcess {
        pid: i32 => pid(),
        ppid: i32 => pid(),
        name: String => text(256),
        /// Its program. Empty if the agent may not see it.
        exe: String => found_path(),
        /// Only if `exe` is not UTF-8: its bytes, for use as `path_base64`.
        exe_base64: Option<String> => path_base64(),
        /// Only with `with_hash`, if the program could be read.
        exe_sha256: Option<String> => sha256(),
        cmdline: Vec<String> => list(text(4096), 1_024),
        /// The effective user id.
        uid: u64,
        /// When it started, in ticks since boot. With `pid` it identifies the process.
        start_ticks: u64,
        started_at_ms: u64,
    }

    /// The output of `process.dump`.
    pub struct Dumped {
        pid: i32 => pid(),
        name: String => text(256),
        exe: String => found_path(),
        /// The core file.
        sha256: String => sha256(),
        size_bytes: u64,
        copies: u32 => copies(),
        /// Mappings that are missing in whole or in part, by their addresses and names.
        skipped: Vec<Gap>,
        truncated: bool => truncated(),
    }

    /// The output of `process.kill`.
    #[derive(Default)]
    pub struct Killed {
        killed: Vec<KilledProcess>,
        /// Processes that had ended before.
        gone: Vec<Gone>,
        /// Processes that may still run.
        refused: Vec<Refused>,
        /// Only if a list is too long for an answer, and was cut: the true lengths.
        counts: Option<KillCounts>,
        /// Programs in containers that were started again, or whose container has ended with them.
        restarts: Option<Vec<Restart>>,
    }

    /// A process that the signal has ended.
    pub struct KilledProcess {
        pid: i32 => pid(),
        name: String => text(256),
        exe: String => found_path(),
    }

    /// A process that had ended before the signal.
    pub struct Gone {
        pid: i32 => pid(),
    }

    /// A process that got no signal, or did not obey it.
    pub struct Refused {
        pid: i32 => pid(),
        /// Such as `protected`, `other_program` or `still_running`.
        code: String => code(),
        reason: String => text(1024),
    }

    /// The true lengths of the lists of [`Killed`].
    pub struct KillCounts {
        killed: u64,
        gone: u64,
        refused: u64,
    }
}

impl Covered for Dumped {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(1).paths(&self.skipped).cut(self.truncated)
    }
}

impl Covered for Listed {
    fn coverage(&self, _: Ending) -> Coverage {
        let unseen = self.unseen.filter(|count| *count > 0);
        let why = unseen.map(|count| format!("the programs of {count} processes could not be seen"));
        Coverage::listed(&self.processes)
            .with(why.map(|why| coverage::Gap::of_all("unseen", why)))
            .lists(self.truncated, &[self.whole_list.as_ref()])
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
