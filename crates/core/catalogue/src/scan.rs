//! `scan.*`: scans the contents of files and the memory of processes.

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{ExactPath, Gap, WholeList, outputs};
use crate::parameters::{Missing, Size, parameters};
use crate::schema::{
    RULES_LENGTH_MAX, any_of, between, code, count, filled_text, found_path, given_file, glob, globs, list,
    missing, pid, secrets, sha256, size, some, text, truncated, whole_list,
};

pub static SCAN_YARA: Action = Action {
    name: "scan.yara",
    summary: "Scans files and the memory of processes with YARA rules, in a child process with limits.",
    success: "Every root was searched. At least one file was scanned, unless the roots are empty folders, and at least one process if `processes` is given. `skipped` and `truncated` say what was left out. Otherwise the task fails with `incomplete`, unless `missing: allow`.",
    example: r#"{"rules": "rule miner { strings: $a = \"stratum+tcp\" condition: $a }", "roots": ["/tmp"]}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 1_800_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[
            Protection::KeyAccess,
            Protection::Links,
            Protection::ScannerLimits,
        ],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: || any_of(Yara::schema(), &[&["roots"], &["processes"]]),
    check: None,
    output: Returns {
        promise: Some(Promise {
            fields: &["processes"],
            if_any: &["processes"],
            unless: &[],
        }),
        ..returns::<Scanned>()
    },
    schemas: OnceLock::new(),
};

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

outputs! {
    /// The output of `scan.yara`.
    pub struct Scanned {
        matches: Vec<FileMatch>,
        whole_list: Option<WholeList> => whole_list(),
        /// Files.
        scanned: u64,
        /// What was not scanned, and why.
        skipped: Vec<Gap>,
        /// Only if `processes` was given.
        processes: Option<ScannedProcesses>,
        truncated: bool => truncated(),
    }

    /// A rule that matched a file.
    pub struct FileMatch {
        path: ExactPath,
        rule: String => text(128),
        namespace: String => text(128),
        tags: Vec<String> => list(text(128), 64),
        /// Of the file.
        sha256: String => sha256(),
        /// Where the rule's strings were found.
        strings: Vec<StringMatch> => list(StringMatch::schema(), 256),
    }

    /// The part of a scan that read memory.
    pub struct ScannedProcesses {
        matches: Vec<ProcessMatch>,
        whole_list: Option<WholeList> => whole_list(),
        scanned: u64,
        skipped: Vec<SkippedProcess>,
    }

    /// A rule that matched the memory of a process.
    pub struct ProcessMatch {
        pid: i32 => pid(),
        start_ticks: u64,
        name: String => text(256),
        exe: String => found_path(),
        rule: String => text(128),
        namespace: String => text(128),
        tags: Vec<String> => list(text(128), 64),
        /// `offset` is a memory address.
        strings: Vec<StringMatch> => list(StringMatch::schema(), 256),
    }

    /// One occurrence of a rule's string.
    pub struct StringMatch {
        identifier: String => text(128),
        offset: u64,
        length: u64,
    }

    /// A process whose memory was not scanned.
    pub struct SkippedProcess {
        pid: i32 => pid(),
        name: String => text(256),
        /// Why it was not scanned.
        code: String => code(),
    }
}

impl Covered for Scanned {
    fn coverage(&self, ending: Ending) -> Coverage {
        let processes = self.processes.as_ref();
        let skipped = processes.into_iter().flat_map(|processes| &processes.skipped);
        let in_memory = processes.and_then(|processes| processes.whole_list.as_ref());
        Coverage::new(
            self.scanned
                .saturating_add(processes.map_or(0, |processes| processes.scanned)),
        )
        .paths(&self.skipped)
        .with(skipped.map(|one| coverage::Gap::at(format!("process {} ({})", one.pid, one.name), &one.code)))
        .lists(self.truncated, &[self.whole_list.as_ref(), in_memory])
        .of_search(ending)
    }
}
