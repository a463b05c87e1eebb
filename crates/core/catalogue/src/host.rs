//! `host.*`: reads what a host is, isolates and releases it, searches all of it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use serde_json::{Value, json};

use crate::parameters::{Size, Span, choice, parameters};
use crate::placement::connection;
use crate::schema::{
    about, any_of, between, boolean, code, count, duration, filled_text, found_path, globs, list, listing,
    name, object, one_of, path, path_base64, path_errors, percent, pid, ruleset, secrets, sha256, size, some,
    text, whole_list,
};
use crate::table::sockets::Socket;
use crate::table::{Row, row_schema};
use crate::{Action, Impact, RunsOn};

pub(crate) const fn info() -> Action {
    Action {
        name: "host.info",
        summary: "Reads what the host is: system, network interfaces, disks.",
        success: "The output was read from the host just now.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 30_000,
        parameters: || object(json!({}), &[]),
        output: info_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn isolate() -> Action {
    Action {
        name: "host.isolate",
        summary: "Isolates the host from the network in one transaction. Only the coordinators stay reachable.",
        success: "The firewall rules are in force, and a new connection to a coordinator succeeded through them. On a host that only checks rules (`isolation.mode = \"check\"`) the task fails with `not_applied`. With `dry_run` nothing is isolated, and `isolated` is false. Over a connection, the other system says that the device is isolated.",
        impact: Impact::Contain,
        inverse: Some("host.release"),
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Either,
        opt_in: false,
        platforms: &["linux"],
        // Waiting for the confirmation alone may take 30 s.
        default_timeout_ms: 90_000,
        parameters: Isolate::schema,
        output: isolate_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn release() -> Action {
    Action {
        name: "host.release",
        summary: "Ends an isolation. Does nothing on a host that is not isolated.",
        success: "Cordon no longer isolates the host, whether it did before or not. As an undo, only the isolation by its own run ends: if other runs isolate the host too, it stays isolated, `released` is false, and `isolated_by` names them. On a host that only checks rules the task fails with `not_applied`. With `dry_run` nothing is released, and `released` is false.",
        impact: Impact::Contain,
        inverse: None,
        idempotent: true,
        urgent: true,
        runs_on: RunsOn::Either,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 60_000,
        parameters: Release::schema,
        output: || {
            object(
                json!({
                    "released": boolean(),
                    "was_isolated": boolean(),
                    "device_id": text(256),
                    "job": text(256),
                    "foreign_edits": list(text(1024), 100),
                    "isolated_by": about(
                        list(text(64), 100),
                        "After an undo: other runs that still isolate the host, the newest first.",
                    ),
                }),
                &["released", "was_isolated", "foreign_edits"],
            )
        },
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn scan() -> Action {
    Action {
        name: "host.scan",
        summary: "Searches for signs of an intrusion: files with YARA rules, processes and logs with Sigma rules.",
        success: "Everything that was named was searched, except what `skipped` names and `truncated` left out. Sigma rules that had nothing to test are in `sigma.not_evaluated`.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 1_800_000,
        parameters: || any_of(Scan::schema(), &[&["yara"], &["sigma"]]),
        output: scan_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn collect() -> Action {
    Action {
        name: "host.collect",
        summary: "Copies a host's files, logs and artifacts into evidence, and hashes them while reading.",
        success: "Everything that was named was read, and all that fits is evidence, except what `skipped` names.",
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
                &[&["files"], &["logs"], &["artifacts", "definitions"]],
            )
        },
        output: collect_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn diagnose() -> Action {
    Action {
        name: "host.diagnose",
        summary: "Runs one of the diagnostic commands that the host's own policy lists.",
        success: "The program ended by itself, with an exit code that `accept` names.",
        // The host's owner vouches that the command only reads.
        impact: Impact::Collect,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 300_000,
        parameters: Diagnose::schema,
        output: run_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn run() -> Action {
    Action {
        name: "host.run",
        summary: "Runs a program on the host, without a shell.",
        success: "The program ended by itself, with an exit code that `accept` names. Cordon does not know what it did.",
        // Nobody can know what it does.
        impact: Impact::Destroy,
        inverse: None,
        idempotent: false,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: true,
        platforms: &["linux"],
        default_timeout_ms: 300_000,
        parameters: Run::schema,
        output: run_output,
        schemas: OnceLock::new(),
    }
}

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
        /// What to isolate. `network`: all packets in, out and forwarded.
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
        /// Text logs, or folders of them, to search with `sigma`. Default: `/var/log` and the journal.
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
        /// Logs by their common names, e.g. `security`, `system`, `audit`, `sysmon`, `journal`. `skipped` names those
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
        /// The agent also signs the hashes. A custody record is always made.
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

fn info_output() -> Value {
    let interface = object(
        json!({"name": text(64), "mac": text(64), "addresses": list(text(64), 256)}),
        &["name", "addresses"],
    );
    let disk = object(
        json!({"mount": text(4096), "total_bytes": count(), "free_bytes": count()}),
        &["mount", "total_bytes", "free_bytes"],
    );
    object(
        json!({
            "hostname": text(253),
            "os": text(128),
            "os_version": text(256),
            "kernel": text(256),
            "arch": text(64),
            "boot_id": text(64),
            "uptime_s": count(),
            "cpus": count(),
            "memory_bytes": count(),
            "users_logged_in": list(text(256), 256),
            "interfaces": list(interface, 1_000),
            "disks": list(disk, 1_000),
            "errors": path_errors(),
            "truncated": boolean(),
        }),
        &[
            "hostname",
            "os",
            "os_version",
            "kernel",
            "arch",
            "boot_id",
            "uptime_s",
            "cpus",
            "memory_bytes",
            "interfaces",
            "disks",
        ],
    )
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

fn isolate_output() -> Value {
    object(
        json!({
            "isolated": boolean(),
            "was_isolated": about(boolean(), "Over a connection: whether it was isolated before."),
            "device_id": text(256),
            "job": text(256),
            "lease_until_ms": about(count(), "0 over a connection: it lasts until it is released."),
            "allowed": listing(text(128)),
            "connections_cut": count(),
            "cut": about(
                object(
                    json!({
                        "connections": listing(row_schema(Socket::TABLE.columns)),
                        "whole_list": whole_list(),
                        "truncated": boolean(),
                    }),
                    &["connections", "truncated"],
                ),
                "On a host: the TCP connections that were cut, with their processes, as rows of the table `sockets`.",
            ),
            "ruleset_sha256": about(
                json!({"type": "string", "title": "sha256", "pattern": "^([0-9a-f]{64})?$"}),
                "Empty over a connection.",
            ),
            "warnings": about(
                list(code(), 32),
                "Codes of limits and differences, e.g. `isolated_by_another_run`: the host stays isolated as long as any run isolates it.",
            ),
        }),
        &[
            "isolated",
            "lease_until_ms",
            "allowed",
            "connections_cut",
            "ruleset_sha256",
        ],
    )
}

fn scan_output() -> Value {
    let found = object(
        json!({
            "by": one_of(&["yara", "sigma"]),
            "rule": text(256),
            "tags": list(text(128), 64),
            "path": about(found_path(), "The file, the log, `log:journal`, or the program of a process."),
            "path_base64": path_base64(),
            "sha256": sha256(),
            "id": about(text(256), "The Sigma rule's id."),
            "level": about(text(256), "The Sigma rule's level, e.g. `high`."),
            "author": about(text(256), "The Sigma rule's author."),
            "pid": about(pid(), "For a running process."),
            "start_ticks": count(),
            "at_ms": about(count(), "The time of the log's record, or the start of the process."),
            "record": about(text(4096), "The log's record, or the command line."),
        }),
        &["by", "rule", "tags", "path"],
    );
    let not_evaluated = object(
        json!({
            "rule": text(256),
            "source": about(text(256), "Its category or service."),
            "code": about(one_of(&["no_log", "no_such_records", "refused"]), "Why it had nothing to test."),
        }),
        &["rule", "code"],
    );
    let sigma = object(
        json!({
            "evaluated": about(count(), "The rules that had something to test."),
            "not_evaluated": listing(not_evaluated),
            "whole_list": whole_list(),
        }),
        &["evaluated", "not_evaluated"],
    );
    object(
        json!({
            "matches": listing(found),
            "whole_list": whole_list(),
            "scanned": about(count(), "Files."),
            "records": about(count(), "Records of logs, and processes."),
            "sigma": sigma,
            "skipped": path_errors(),
            "truncated": boolean(),
        }),
        &["matches", "scanned", "skipped", "truncated"],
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
            "unpacked_bytes": about(count(), "Only for a sparse file, which becomes a tar archive: its size."),
        }),
        &["path", "sha256", "size_bytes", "copies", "changed_during_read"],
    );
    let log = object(
        json!({"name": name(), "sha256": sha256(), "size_bytes": count(), "records": count(), "copies": between(0, 1_000)}),
        &["name", "sha256", "size_bytes", "copies"],
    );
    object(
        json!({
            "files": listing(file),
            "logs": list(log, 64),
            "whole_list": whole_list(),
            "listed_paths": about(
                object(json!({"sha256": sha256(), "size_bytes": count(), "entries": count()}), &["sha256", "size_bytes", "entries"]),
                "As evidence, one JSON object a line: the paths that artifacts of the type `PATH` name.",
            ),
            "signed_hashes": about(
                object(
                    json!({"list": sha256(), "signature": sha256(), "certificate": sha256()}),
                    &["list", "signature", "certificate"],
                ),
                "With `chain_of_custody`, as evidence: the list of hashes, its signature, and the agent's certificate.",
            ),
            "skipped": path_errors(),
            "total_bytes": count(),
            "truncated": boolean(),
        }),
        &["files", "logs", "skipped", "total_bytes", "truncated"],
    )
}

fn run_output() -> Value {
    object(
        json!({
            "exit_code": between(0, 255),
            "stdout": about(text(32 * 1024), "Bytes that are not UTF-8 are escaped."),
            "stderr": about(text(16 * 1024), "Bytes that are not UTF-8 are escaped."),
            "truncated": boolean(),
        }),
        &["exit_code", "stdout", "stderr", "truncated"],
    )
}
