//! `scan.indicators`: searches a host for a set of indicators.

use serde_json::json;

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{ExactPath, Gap, Schema, WholeList, outputs};
use crate::parameters::{Missing, Size, choice, parameters};
use crate::schema::{
    between, found_path, given_file, list, listing, missing, one_of, pid, size, text, truncated, whole_list,
};

const KINDS: &[&str] = &[
    "sha256", "sha1", "md5", "ip", "cidr", "domain", "url", "email", "path", "filename",
];
const FOLDERS_MAX: u64 = 64;

pub static SCAN_INDICATORS: Action = Action {
    name: "scan.indicators",
    summary: "Searches files, processes, sockets and logs for a set of indicators.",
    success: "Every place was searched for every kind of indicator that can occur there. Otherwise `complete` is false, `skipped` and `kinds_not_searched` say why, and the task fails with `incomplete`, unless `missing: allow`.",
    example: r#"{"indicators": "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08", "roots": ["/home"]}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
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
        runs_in: RunsIn::Child(Reuse::Never),
        needs: &[Protection::KeyAccess, Protection::Links],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Scan::schema,
    check: None,
    output: returns::<Scanned>(),
    schemas: OnceLock::new(),
};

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
        /// Logs, or folders of logs. Default, and if empty: `/var/log`, also in containers, and the host's record.
        logs: Vec<File> = Vec::new() => list(given_file(), FOLDERS_MAX),
        /// Larger files are skipped, and logs are read up to this size. Default: `1GiB`.
        max_file_bytes: Size = Size(1 << 30) => size(),
        /// Stop after this many listed matches. Repeats of an indicator take at most half, and further ones are only
        /// counted. Default: 10000.
        max_matches: usize = 10_000 => between(1, 10_000),
        missing: Missing = Missing::Fail => missing(),
    }
}

outputs! {
    /// The output of `scan.indicators`.
    pub struct Scanned {
        matches: Vec<Match>,
        whole_list: Option<WholeList> => whole_list(),
        /// The number of matches.
        found: u64,
        /// Nothing was skipped, and no limit ended the search.
        complete: bool,
        /// How many places of each kind were searched.
        searched: Counts,
        /// The folders and logs that were searched.
        roots: Vec<String> => listing(found_path()),
        /// What was not searched, and why.
        skipped: Vec<Gap>,
        /// The number of skipped places. `skipped` names the first.
        skipped_total: u64,
        /// Kinds of the set that were compared with nothing.
        kinds_not_searched: Vec<String> => list(one_of(KINDS), KINDS.len() as u64),
        /// A limit on matches or files ended the search.
        stopped: bool,
        /// If the host's record was searched: how far back it reaches.
        record_since_ms: Option<u64>,
        truncated: bool => truncated(),
    }

    /// An indicator, and where it was found.
    pub struct Match {
        kind: String => one_of(KINDS),
        indicator: String => text(4096),
        found_in: FoundIn,
        /// The file, the log, `log:record`, or the program of the process. Empty if it is not known.
        path: ExactPath,
        pid: Option<i32> => pid(),
        start_ticks: Option<u64>,
        /// The protocol, and the local and the remote address.
        socket: Option<String> => text(256),
        /// The first line of the log that has the indicator.
        line: Option<u64>,
        /// How often the log has the indicator.
        times: Option<u64>,
        /// In the record: when it last happened.
        at_ms: Option<u64>,
        /// In the record: the command line of the process that did it last.
        command: Option<String> => text(4096),
    }

    /// How many places of each kind were searched.
    #[derive(Default)]
    pub struct Counts {
        files: u64,
        processes: u64,
        sockets: u64,
        logs: u64,
    }
}

impl Covered for Scanned {
    fn coverage(&self, _: Ending) -> Coverage {
        let unlisted = !self.stopped && coverage::is_cut(self.truncated, &[self.whole_list.as_ref()]);
        let counts = &self.searched;
        let counts = [counts.files, counts.processes, counts.sockets, counts.logs];
        Coverage::new(counts.into_iter().fold(0, u64::saturating_add))
            .paths(&self.skipped)
            .out_of(self.skipped_total)
            .with(
                self.kinds_not_searched
                    .iter()
                    .map(|kind| coverage::Gap::at(kind, coverage::KIND_NOT_SEARCHED)),
            )
            .cut(self.stopped)
            .claimed(self.complete)
            .with(unlisted.then(|| {
                coverage::Gap::of_all(
                    coverage::NOT_LISTED,
                    "some matches were only counted; ask for less",
                )
            }))
    }
}

choice! {
    /// The kind of place that has an indicator.
    pub enum FoundIn {
        File = "file",
        Process = "process",
        CommandLine = "command_line",
        Socket = "socket",
        Log = "log",
    }
}
