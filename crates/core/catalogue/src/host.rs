//! `host.*`: reads what a host is, isolates and releases it, searches all of it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};

use crate::container::Kept;
use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::file::CollectedFile;
use crate::output::{ExactPath, Gap, Schema, WholeList, outputs};
use crate::parameters::{Size, Span, choice, parameters};
use crate::placement::connection;
use crate::schema::{
    about, any_of, between, boolean, code, copies, duration, filled_text, globs, list, listing, name, object,
    path, percent, pid, ruleset, secrets, sha256, size, some, text, truncated, whole_list,
};
use crate::table::sockets::Socket;
use crate::table::{Row, row_schema};

pub static HOST_INFO: Action = Action {
    name: "host.info",
    summary: "Reads what the host is: system, network interfaces, disks.",
    success: "The output was read from the host just now.",
    example: "{}",
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 30_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Child(Reuse::AcrossRuns),
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: || object(json!({}), &[]),
    check: None,
    output: returns::<Info>(),
    schemas: OnceLock::new(),
};

pub static HOST_ISOLATE: Action = Action {
    name: "host.isolate",
    summary: "Isolates the host from the network in one transaction. Only the coordinators and what `allow` names stay reachable.",
    success: "The firewall rules are in force, and a new connection to a coordinator succeeded through them. On a host that only checks rules (`isolation.mode = \"check\"`) the task fails with `not_applied`. With `dry_run` nothing is isolated, and `isolated` is false. Over a connection, the other system says that the device is isolated.",
    example: r#"{"ttl": "4h", "allow": ["coordinator", "10.0.9.7:22"]}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "isolated",
        measure: Some(measure::Kind::Isolation),
        restricts: None,
        already_done: Some("was_isolated"),
        ends_processes: false,
        keeps_evidence: true,
    }),
    reach: Some(Reach::Device("device")),
    inverse: Some("host.release"),
    idempotent: true,
    urgent: true,
    // Waiting for the confirmation alone may take 30 s.
    default_timeout_ms: 90_000,
    runs_on: RunsOn::Either,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::Forwarded(Forwarding {
        on_hosts: Placement {
            required: &["ttl"],
            refused: &[CONNECTION, "device", "reason"],
        },
        over_connection: Placement {
            required: &[CONNECTION, "device"],
            refused: &["ttl", "allow", "confirm_within", "dry_run"],
        },
        output_defaults: Some(
            r#"{"lease_until_ms": 0, "allowed": [], "connections_cut": 0, "ruleset_sha256": ""}"#,
        ),
    }),
    parameters: Isolate::schema,
    check: None,
    output: returns::<Isolated>(),
    schemas: OnceLock::new(),
};

pub static HOST_RELEASE: Action = Action {
    name: "host.release",
    summary: "Ends an isolation. Does nothing on a host that is not isolated.",
    success: "Cordon no longer isolates the host, whether it did before or not. As an undo, only the isolation by its own run ends: if other runs isolate the host too, it stays isolated, `released` is false, and `isolated_by` names them. On a host that only checks rules the task fails with `not_applied`. With `dry_run` nothing is released, and `released` is false.",
    example: r#"{"reason": "cleaned and patched"}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "ended the isolation of",
        keeps_evidence: true,
    },
    reach: Some(Reach::Device("device")),
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Either,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::Forwarded(Forwarding {
        on_hosts: Placement {
            required: &[],
            refused: &[CONNECTION, "device"],
        },
        over_connection: Placement {
            required: &[CONNECTION, "device"],
            refused: &["dry_run"],
        },
        output_defaults: Some(r#"{"foreign_edits": []}"#),
    }),
    parameters: Release::schema,
    check: None,
    output: returns::<Released>(),
    schemas: OnceLock::new(),
};

pub static HOST_SCAN: Action = Action {
    name: "host.scan",
    summary: "Searches for signs of an intrusion: files with YARA rules, processes and logs with Sigma rules.",
    success: "Everything that was named was searched, except what `skipped` names and `truncated` left out. Sigma rules that could not be judged are in `sigma.not_evaluated`.",
    example: r#"{"yara": "ruleset://webshells", "paths": ["/var/www"]}"#,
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
    parameters: || any_of(Scan::schema(), &[&["yara"], &["sigma"]]),
    check: None,
    output: Returns {
        promise: Some(Promise {
            fields: &["sigma", "records"],
            if_any: &["sigma"],
            unless: &["yara"],
        }),
        ..returns::<Scanned>()
    },
    schemas: OnceLock::new(),
};

pub static HOST_COLLECT: Action = Action {
    name: "host.collect",
    summary: "Copies a host's files, logs and artifacts into evidence, and hashes them while reading.",
    success: "Everything that was named was read, and all that fits is evidence, except what `skipped` names.",
    example: r#"{"files": ["**/*.php"], "roots": ["/var/www"], "max_bytes": "200MiB"}"#,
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
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: || {
        any_of(
            Collect::schema(),
            &[&["files"], &["logs"], &["artifacts", "definitions"]],
        )
    },
    check: None,
    output: returns::<Collected>(),
    schemas: OnceLock::new(),
};

pub static HOST_DIAGNOSE: Action = Action {
    name: "host.diagnose",
    summary: "Runs one of the diagnostic commands that the host's own policy lists.",
    success: "The program ended by itself, with an exit code that `accept` names.",
    example: r#"{"program": "/usr/bin/ss", "arguments": ["-anp"]}"#,
    levels: Levels::since(1),
    // The host's owner vouches that the command only reads.
    impact: Impact::Collect,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 300_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByCommand,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Diagnose::schema,
    check: None,
    output: returns::<Exited>(),
    schemas: OnceLock::new(),
};

pub static HOST_RUN: Action = Action {
    name: "host.run",
    summary: "Runs a program on the host, without a shell.",
    success: "The program ended by itself, with an exit code that `accept` names. Cordon does not know what it did.",
    example: r#"{"program": "/usr/bin/systemctl", "arguments": ["restart", "nginx"]}"#,
    levels: Levels::since(1),
    // Nobody can know what it does.
    impact: Impact::Destroy,
    impact_if: None,
    effect: Effect::Changes {
        verb: "ran the program {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: false,
    urgent: false,
    default_timeout_ms: 300_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByName,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Run::schema,
    check: None,
    output: returns::<Exited>(),
    schemas: OnceLock::new(),
};

choice! {
    /// What `host.isolate` cuts off.
    pub enum Mode { Network = "network" }
}

parameters! {
    /// The parameters of `host.isolate`.
    pub struct Isolate<Allowed> {
        connection: Option<String> = None => connection(),
        device: Option<String> = None => device(),
        /// Over a connection: why, for the other system's log.
        reason: Option<String> = None => text(1024),
        /// What to isolate. `network` (default): all packets in, out and forwarded.
        mode: Mode = Mode::Network => mode(),
        /// What stays reachable. `coordinator`: always, also if it is not named. `dns`: the host's resolvers. Addresses
        /// and networks, with all ports or one: `10.0.0.5`, `10.0.0.0/24:22`, `[fd00::5]:443`, `10.0.0.5:123/udp`; the
        /// host's `agent.toml` limits these. `programs`: packets that tc and XDP programs carry past the host's
        /// firewall (pods under Cilium); without it the task fails on such a host.
        allow: Vec<Allowed> = Vec::new() => list(allowed(), 35),
        /// On hosts, where it is required: how long the isolation lasts. Then the kernel ends it, even if the agent
        /// does not run. The host's `ttl_max` may shorten it.
        ttl: Option<Span> = None => duration(),
        /// A new connection to a coordinator must succeed within this time, otherwise the isolation is taken back.
        /// Default: `30s`.
        confirm_within: Span = Span(Duration::from_secs(30)) => duration(),
        /// Only build and check the firewall rules. Nothing is isolated, and `isolated` is false. Default: false.
        dry_run: bool = false => boolean(),
    }

    /// The parameters of `host.release`.
    pub struct Release {
        connection: Option<String> = None => connection(),
        device: Option<String> = None => device(),
        /// Why, for the audit record and the host's own log.
        reason: Option<String> = None => text(1024),
        /// Release nothing; `released` is false. Default: false.
        dry_run: bool = false => boolean(),
    }

    /// The parameters of `host.scan`.
    pub struct Scan<File> {
        /// Rules for files.
        yara: Option<String> = None => ruleset(),
        /// Rules for the running processes and the logs.
        sigma: Option<String> = None => ruleset(),
        /// Folders to scan with `yara`. Default: every local file system.
        paths: Option<Vec<File>> = None => some(path()),
        /// Text logs, or folders of them, to search with `sigma`. Default: `/var/log`, the journal and the host's record.
        logs: Option<Vec<File>> = None => some(path()),
        /// How far back in the logs. Default: `7d`.
        within: Span = Span(Duration::from_hours(7 * 24)) => duration(),
        /// Also scan the files of running containers, unless `paths` is given. Otherwise `skipped` names them. Default:
        /// false.
        containers: bool = false => boolean(),
        /// How much of one processor it may use. Default: `50%`.
        max_cpu: String = "50%".to_owned() => percent(),
        /// `yara` skips larger files. Default: `64MiB`.
        max_file_bytes: Size = Size(64 << 20) => size(),
        secrets: bool = false => secrets(),
        /// Stop after this many matches. Default: 1000.
        max_matches: usize = 1000 => between(1, 10_000),
    }

    /// The parameters of `host.collect`.
    pub struct Collect<File> {
        /// Which files beneath `roots`.
        files: Option<Vec<String>> = None => globs(),
        /// Folders to collect from. Default: every local file system.
        roots: Option<Vec<File>> = None => some(path()),
        /// Also collect from running containers, unless `roots` is given. Otherwise `skipped` names them. Default: false.
        containers: bool = false => boolean(),
        /// Logs by their common names, e.g. `security`, `system`, `audit`, `sysmon`, `journal`, `record`. `skipped` names those
        /// that the host does not have.
        logs: BTreeSet<String> = BTreeSet::new() => list(name(), 64),
        /// Artifacts by their names in `definitions`, e.g. `LinuxScheduleFiles`. `skipped` names the sources that are
        /// not carried out, such as commands.
        artifacts: BTreeSet<String> = BTreeSet::new() => artifact_names(),
        /// The published definitions of ForensicArtifacts.
        definitions: Option<String> = None => ruleset(),
        /// How far back in the logs. Default: `7d`.
        within: Span = Span(Duration::from_hours(7 * 24)) => duration(),
        /// The limit for all files together. `skipped` names the others.
        max_bytes: Size => size(),
        secrets: bool = false => secrets(),
        /// The agent also signs the hashes. A custody record is always made. Default: false.
        chain_of_custody: bool = false => boolean(),
    }

    /// The parameters of `host.diagnose`: those of `host.run`, without an input.
    pub struct Diagnose {
        /// The program, as in `[policy] diagnostics` of the host's `agent.toml`.
        program: PathBuf => path(),
        /// Its arguments, exactly as they are listed there.
        arguments: Vec<String> = Vec::new() => list(text(64 * 1024), 256),
        /// Exit codes that mean success. Default: 0.
        accept: Vec<i32> = vec![0] => list(between(0, 255), 64),
    }

    /// The parameters of `host.run`.
    pub struct Run {
        /// The program.
        program: PathBuf => path(),
        /// Its arguments, passed unchanged.
        arguments: Vec<String> = Vec::new() => list(text(64 * 1024), 256),
        /// Its standard input. Default: empty.
        stdin: String = String::new() => text(64 * 1024),
        /// Exit codes that mean success. Default: 0.
        accept: Vec<i32> = vec![0] => list(between(0, 255), 64),
    }
}

outputs! {
    /// The output of `host.info`.
    pub struct Info {
        hostname: String => text(253),
        /// The distribution, such as `debian`.
        os: String => text(128),
        os_version: String => text(256),
        kernel: String => text(256),
        arch: String => text(64),
        /// It changes whenever the host starts.
        boot_id: String => text(64),
        uptime_s: u64,
        cpus: u64,
        memory_bytes: u64,
        /// Agents leave it out: read the table `logins`.
        users_logged_in: Option<Vec<String>> => list(text(256), 256),
        interfaces: Vec<Interface> => list(Interface::schema(), 1_000),
        disks: Vec<Disk> => list(Disk::schema(), 1_000),
        /// Mounts that are remote, or did not report their size.
        errors: Option<Vec<Gap>>,
        truncated: Option<bool> => truncated(),
    }

    /// A network interface.
    pub struct Interface {
        name: String => text(64),
        mac: Option<String> => text(64),
        /// Each with its prefix length.
        addresses: Vec<String> => list(text(64), 256),
    }

    /// A mounted file system.
    pub struct Disk {
        mount: String => text(4096),
        total_bytes: u64,
        free_bytes: u64,
    }

    /// The output of `host.isolate`.
    #[derive(Default)]
    pub struct Isolated {
        isolated: bool,
        /// Over a connection: whether it was isolated before.
        was_isolated: Option<bool>,
        /// Over a connection: the host's id in the other system.
        device_id: Option<String> => text(256),
        /// Over a connection: the other system's id of the order.
        job: Option<String> => text(256),
        /// 0 over a connection: it lasts until it is released.
        lease_until_ms: u64,
        /// What stays reachable.
        allowed: Vec<String> => listing(text(128)),
        connections_cut: u64,
        /// On a host: the TCP connections that were cut, with their processes, as rows of the table `sockets`.
        cut: Option<Cut>,
        /// Empty over a connection.
        ruleset_sha256: String => json!({"type": "string", "title": "sha256", "pattern": "^([0-9a-f]{64})?$"}),
        /// Codes of limits and differences, e.g. `isolated_by_another_run`: the host stays isolated as long as any run
        /// isolates it.
        warnings: Option<Vec<String>> => list(code(), 32),
        /// On a node of Kubernetes: the evidence of its pods.
        kept: Option<Kept>,
    }

    /// The connections that an isolation has cut.
    pub struct Cut {
        connections: Vec<Value> => listing(row_schema(Socket::TABLE.columns)),
        whole_list: Option<WholeList> => whole_list(),
        truncated: bool => truncated(),
    }

    /// The output of `host.release`.
    #[derive(Default)]
    pub struct Released {
        released: bool,
        was_isolated: bool,
        /// Over a connection: the host's id in the other system.
        device_id: Option<String> => text(256),
        /// Over a connection: the other system's id of the order.
        job: Option<String> => text(256),
        /// Changes that others made to Cordon's firewall rules.
        foreign_edits: Vec<String> => list(text(1024), 100),
        /// After an undo: other runs that still isolate the host, the newest first.
        isolated_by: Option<Vec<String>> => list(text(64), 100),
        /// On a node of Kubernetes: the evidence of its pods.
        kept: Option<Kept>,
    }

    /// The output of `host.scan`.
    pub struct Scanned {
        matches: Vec<Match>,
        whole_list: Option<WholeList> => whole_list(),
        /// Files.
        scanned: u64,
        /// Records of logs, and processes.
        records: Option<u64>,
        /// If Sigma rules searched the host's record: from when on.
        record_since_ms: Option<u64>,
        /// Only if Sigma rules were loaded.
        sigma: Option<SigmaRules>,
        /// What was not searched, and why.
        skipped: Vec<Gap>,
        truncated: bool => truncated(),
    }

    /// A rule that matched a file, a process or a record of a log.
    pub struct Match {
        by: Scanner,
        rule: String => text(256),
        tags: Vec<String> => list(text(128), 64),
        /// The file, the log, `log:journal`, `log:record`, or the program of a process.
        path: ExactPath,
        /// Of the file that a YARA rule matched.
        sha256: Option<String> => sha256(),
        /// The Sigma rule's id.
        id: Option<String> => text(256),
        /// The Sigma rule's level, e.g. `high`.
        level: Option<String> => text(256),
        /// The Sigma rule's author.
        author: Option<String> => text(256),
        /// For a running process.
        pid: Option<i32> => pid(),
        start_ticks: Option<u64>,
        /// The time of the log's record, or the start of the process.
        at_ms: Option<u64>,
        /// The log's record, or the command line.
        record: Option<String> => text(4096),
    }

    /// Which Sigma rules had something to test.
    pub struct SigmaRules {
        /// The rules that matched, or that had records to test and could judge them all.
        evaluated: u64,
        not_evaluated: Vec<NotEvaluated>,
        whole_list: Option<WholeList> => whole_list(),
    }

    /// A Sigma rule that could not be judged.
    pub struct NotEvaluated {
        rule: String => text(256),
        /// Its category or service.
        source: Option<String> => text(256),
        /// Why it could not be judged.
        code: Untested,
    }

    /// The output of `host.collect`.
    pub struct Collected {
        files: Vec<CollectedFile>,
        logs: Vec<CollectedLog> => list(CollectedLog::schema(), 64),
        whole_list: Option<WholeList> => whole_list(),
        /// As evidence, one JSON object a line: the paths that artifacts of the type `PATH` name.
        listed_paths: Option<ListedPaths>,
        /// With `chain_of_custody`, as evidence: the list of hashes, its signature, and the agent's certificate.
        signed_hashes: Option<SignedHashes>,
        /// What was not collected, and why.
        skipped: Vec<Gap>,
        total_bytes: u64,
        truncated: bool => truncated(),
    }

    /// A log that is now evidence.
    pub struct CollectedLog {
        name: String => name(),
        /// The evidence.
        sha256: String => sha256(),
        size_bytes: u64,
        /// Only for a log from the journal.
        records: Option<u64>,
        copies: u32 => copies(),
    }

    /// The evidence with the paths that artifacts of the type `PATH` name.
    pub struct ListedPaths {
        sha256: String => sha256(),
        size_bytes: u64,
        entries: u64,
    }

    /// The three pieces of evidence that prove what an agent has collected.
    pub struct SignedHashes {
        list: String => sha256(),
        signature: String => sha256(),
        certificate: String => sha256(),
    }

    /// The output of `host.run` and `host.diagnose`.
    pub struct Exited {
        exit_code: i32 => between(0, 255),
        /// Bytes that are not UTF-8 are escaped.
        stdout: String => text(32 * 1024),
        /// Bytes that are not UTF-8 are escaped.
        stderr: String => text(16 * 1024),
        truncated: bool => truncated(),
    }
}

impl Covered for Collected {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new((self.files.len() + self.logs.len()) as u64)
            .paths(&self.skipped)
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

impl Covered for Info {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(1)
            .paths(self.errors.as_deref().unwrap_or_default())
            .cut(self.truncated == Some(true))
    }
}

impl Cut {
    pub(crate) fn coverage(cut: Option<&Cut>) -> Coverage {
        cut.map_or(Coverage::new(0), |cut| {
            Coverage::listed(&cut.connections).lists(cut.truncated, &[cut.whole_list.as_ref()])
        })
    }
}

impl Covered for Isolated {
    fn coverage(&self, _: Ending) -> Coverage {
        Cut::coverage(self.cut.as_ref()).kept(self.kept.as_ref())
    }
}

impl Covered for Released {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(0).kept(self.kept.as_ref())
    }
}

impl Covered for Exited {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(1).cut(self.truncated)
    }
}

impl Covered for Scanned {
    fn coverage(&self, _: Ending) -> Coverage {
        let rules = self.sigma.as_ref().and_then(|sigma| sigma.whole_list.as_ref());
        let unjudged = self.sigma.iter().flat_map(|sigma| &sigma.not_evaluated);
        Coverage::new(self.scanned.saturating_add(self.records.unwrap_or(0)))
            .paths(&self.skipped)
            .with(unjudged.map(|one| coverage::Gap::at(format!("rule {}", one.rule), "not_evaluated")))
            .lists(self.truncated, &[self.whole_list.as_ref(), rules])
    }
}

choice! {
    /// The kind of rule that matched.
    pub enum Scanner { Yara = "yara", Sigma = "sigma" }
}

choice! {
    /// Why a Sigma rule had nothing to test.
    pub enum Untested { NoLog = "no_log", NoSuchRecords = "no_such_records", Refused = "refused" }
}

fn mode() -> Value {
    let mut mode = Mode::schema();
    mode["default"] = "network".into();
    mode
}

fn artifact_names() -> Value {
    let mut names = list(filled_text(200), 64);
    names["minItems"] = 1.into();
    names
}

fn device() -> Value {
    about(
        filled_text(253),
        "Over a connection: the host's name or id in the other system.",
    )
}

/// The form of an entry of `allow`. `values::peer` parses the addresses.
pub(crate) const ALLOWED_PATTERN: &str = r"^(coordinator|dns|programs|([0-9]{1,3}(\.[0-9]{1,3}){3}(/[0-9]{1,2})?(:[0-9]{1,5}(/(tcp|udp))?)?)|([0-9a-fA-F:.]*:[0-9a-fA-F:.]*(/[0-9]{1,3})?)|(\[[0-9a-fA-F:.]+(/[0-9]{1,3})?\]:[0-9]{1,5}(/(tcp|udp))?))$";

fn allowed() -> Value {
    json!({
        "type": "string",
        "maxLength": 64,
        "pattern": ALLOWED_PATTERN,
    })
}
