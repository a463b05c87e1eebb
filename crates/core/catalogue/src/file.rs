//! `file.*`: finds, hashes and collects files of a host, beneath roots, never through a symbolic link; scans a file
//! that is already evidence.

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::intel::PROVIDERS_MAX;
use crate::output::{ExactPath, Gap, WholeList, outputs};
use crate::parameters::{Missing, Size, Span, parameters};
use crate::schema::{
    TEXT_LENGTH_MAX, any_of, artifact, between, boolean, copies, count, duration, given_file, globs, list,
    missing, name, pid, ruleset, secrets, sha256, size, some, text, truncated, whole_list,
};

pub static FILE_FIND: Action = Action {
    name: "file.find",
    summary: "Finds files beneath roots by name, size, age or hash.",
    success: "Every root was searched, except the places in `errors` and what `truncated` left out. Without a match there is no such file. The task fails with `incomplete` if a root could not be read, unless `missing: allow`.",
    example: r#"{"roots": ["/tmp", "/dev/shm"], "newer_than": "24h", "hash": true}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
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
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Find::schema,
    check: None,
    output: Returns {
        promise: Some(Promise {
            fields: &["sha256"],
            if_any: &["hash", "sha256"],
            unless: &[],
        }),
        ..returns::<Found>()
    },
    schemas: OnceLock::new(),
};

pub static FILE_HASH: Action = Action {
    name: "file.hash",
    summary: "Computes the SHA-256 of files.",
    success: "Every file was read and hashed. The task fails with `incomplete` if one could not be read, unless `missing: allow`.",
    example: r#"{"paths": ["/usr/sbin/sshd"]}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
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
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Hash::schema,
    check: None,
    output: returns::<Hashed>(),
    schemas: OnceLock::new(),
};

pub static FILE_COLLECT: Action = Action {
    name: "file.collect",
    summary: "Copies files into evidence, and hashes them while reading.",
    success: "Every named path, process and root was read, and all files that fit are evidence, except those in `skipped`. The task fails if files fit and none could be kept. It fails with `incomplete` if something named could not be read, unless `missing: allow`.",
    example: r#"{"paths": ["/etc/crontab"], "max_bytes": "10MiB"}"#,
    levels: Levels::since(1),
    impact: Impact::Collect,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 3_600_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess, Protection::Links],
        sensitive: Sensitive::IfReadsSecretFile("paths"),
    }),
    connections: Connections::None,
    parameters: || {
        any_of(
            Collect::schema(),
            &[&["paths"], &["processes"], &["roots", "globs"]],
        )
    },
    check: None,
    output: returns::<Collected>(),
    schemas: OnceLock::new(),
};

pub static FILE_SCAN: Action = Action {
    name: "file.scan",
    summary: "Scans one piece of evidence with YARA rules and clamd, and asks providers about its hash.",
    success: "The whole file was scanned, and every provider was asked. `unanswered` names those that did not answer.",
    example: r#"{"artifact": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08", "yara": "ruleset://maldoc"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Evidence("artifact")),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 300_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::Named(&["clamd", "hash_lookup"]),
    parameters: || any_of(Scan::schema(), &[&["yara"], &["clamd"], &["hash_lookup"]]),
    check: None,
    output: returns::<Scanned>(),
    schemas: OnceLock::new(),
};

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
        /// Also output the SHA-256 of each match. Reads every match. Default: false.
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

outputs! {
    /// The output of `file.find`.
    pub struct Found {
        matches: Vec<FoundFile>,
        /// How many entries of folders were looked at.
        visited: u64,
        whole_list: Option<WholeList> => whole_list(),
        truncated: bool => truncated(),
        /// What was not searched, and why.
        errors: Vec<Gap>,
    }

    /// A file that fits a search.
    pub struct FoundFile {
        path: ExactPath,
        size_bytes: u64,
        modified_at_ms: i64,
        /// The permission bits, as a number.
        mode: u32 => between(0, 0o777_7777),
        uid: u64,
        gid: u64,
        /// Only with the parameter `hash` or `sha256`.
        sha256: Option<String> => sha256(),
    }

    /// The output of `file.hash`.
    pub struct Hashed {
        files: Vec<HashedFile>,
        whole_list: Option<WholeList> => whole_list(),
        /// What was not read, and why.
        errors: Vec<Gap>,
        truncated: bool => truncated(),
    }

    /// A file with its hash.
    pub struct HashedFile {
        path: ExactPath,
        size_bytes: u64,
        sha256: String => sha256(),
        changed_during_read: bool,
    }

    /// The output of `file.collect`.
    #[derive(Default)]
    pub struct Collected {
        files: Vec<CollectedFile>,
        whole_list: Option<WholeList> => whole_list(),
        /// What was not collected, and why.
        skipped: Vec<Gap>,
        total_bytes: u64,
        truncated: bool => truncated(),
    }

    /// A file that is now evidence.
    pub struct CollectedFile {
        path: ExactPath,
        /// The evidence.
        sha256: String => sha256(),
        size_bytes: u64,
        copies: u32 => copies(),
        changed_during_read: bool,
        /// Only for a file with holes: its evidence is a tar archive without the holes, and this is its size after `tar
        /// -x`.
        unpacked_bytes: Option<u64>,
    }

    /// The output of `file.scan`.
    pub struct Scanned {
        artifact: String => artifact(),
        matches: Vec<Match>,
        /// Providers that did not answer.
        unanswered: Vec<String> => list(name(), PROVIDERS_MAX),
    }

    /// A threat that a scanner or a provider has recognised.
    pub struct Match {
        /// `yara`, or the name of the connection or list.
        source: String => text(128),
        /// The rule, or the provider's name for the threat.
        name: String => text(TEXT_LENGTH_MAX),
        tags: Vec<String> => list(text(128), 64),
    }
}

impl Covered for Collected {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::listed(&self.files)
            .paths(&self.skipped)
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

impl Covered for Found {
    fn coverage(&self, ending: Ending) -> Coverage {
        Coverage::new(self.visited)
            .paths(&self.errors)
            .lists(self.truncated, &[self.whole_list.as_ref()])
            .of_search(ending)
    }
}

impl Covered for Hashed {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::listed(&self.files)
            .paths(&self.errors)
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

impl Covered for Scanned {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(1).with(
            self.unanswered
                .iter()
                .map(|name| coverage::Gap::at(name, coverage::UNANSWERED)),
        )
    }
}
