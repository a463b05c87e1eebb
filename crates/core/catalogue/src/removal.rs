//! Actions that take an intruder's things out of use, and their inverses: files, units, cron lines, keys and processes.

use serde_json::{Value, json};

use crate::container::Kept;
use crate::coverage::{Coverage, Covered, Ending, Gap};
use crate::declaration::*;
use crate::output::{ExactPath, Schema, outputs};
use crate::parameters::{Span, choice, parameters};
use crate::process::{Gone, Refused, Target};
use crate::schema::{
    LISTING_LENGTH_MAX, PATH_LENGTH_MAX, TEXT_LENGTH_MAX, about, any_of, between, boolean, duration,
    filled_text, given_file, list, pid, sha256, some, text,
};

/// The name of a unit that starts programs. Targets, mounts and slices hold the system together, and are left out.
pub(crate) const UNIT_PATTERN: &str =
    r"^[A-Za-z0-9:_.\\-]{1,200}(@[A-Za-z0-9:_.@\\-]{1,200})?[.](service|timer|socket|path)$";
/// A key's fingerprint, as `ssh-keygen -l` prints it.
pub(crate) const FINGERPRINT_PATTERN: &str = "^SHA256:[A-Za-z0-9+/]{43}$";

/// The files whose lines only start programs, as patterns like those of secret files. In other files, one line less can
/// let anybody in, so `service.disable` takes it only with `secrets: true`, which signatures cover.
pub const COMMAND_FILES: &[&str] = &[
    "/etc/crontab",
    "/etc/anacrontab",
    "/etc/cron.d",
    "/etc/crontabs",
    "/var/spool/cron",
    "/etc/profile",
    "/etc/profile.d",
    "/etc/*bashrc",
    "/etc/bash.bash_logout",
    "/etc/zsh",
    "/etc/rc.local",
    "/etc/rc.d/rc.local",
    ".profile",
    ".bashrc",
    ".bash_profile",
    ".bash_logout",
    ".zshrc",
];

choice! {
    /// What can be taken from a file that must stay. The table `files` has the same names in `traits`.
    pub enum Trait {
        Setuid = "setuid",
        Setgid = "setgid",
        Capabilities = "capabilities",
        WorldWritable = "world_writable",
        Immutable = "immutable",
        AppendOnly = "append_only",
    }
}

/// The `unit` that stands for a service of Windows. As in systemd, `\x20` is a space.
pub fn unit_of_service(name: &str) -> String {
    let spell = |byte: u8| match byte.is_ascii_alphanumeric() || b":_.-".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("\\x{byte:02x}"),
    };
    String::from_iter(name.bytes().map(spell)) + ".service"
}

/// The inverse of [`unit_of_service`].
pub fn service_of_unit(unit: &str) -> Option<String> {
    let mut parts = unit.strip_suffix(".service")?.split("\\x");
    let mut name = Vec::from(parts.next()?);
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        // A zero would end the name early, after it was compared with the protected ones.
        name.push(u8::from_str_radix(digits, 16).ok().filter(|byte| *byte != 0)?);
        name.extend(rest.bytes());
    }
    String::from_utf8(name).ok()
}

pub static FILE_QUARANTINE: Action = Action {
    name: "file.quarantine",
    summary: "Takes a file or a link out of reach, if it is still the same, and keeps it as evidence.",
    success: "The path is gone, or with `only` that trait. With `to`, the file is at that path. The agent keeps the file with its attributes, and its content is evidence. Processes that run it go on.",
    example: r#"{"path": "/tmp/.x", "sha256": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}"#,
    levels: Levels {
        action: 1,
        parameters: &[("only", 3), ("to", 6)],
    },
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "quarantined {}",
        measure: Some(measure::Kind::File),
        restricts: None,
        already_done: None,
        ends_processes: false,
        keeps_evidence: true,
    }),
    reach: None,
    inverse: Some("file.restore"),
    idempotent: true,
    // It uploads evidence, which must not hold up an isolation.
    urgent: false,
    default_timeout_ms: 900_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::IfRemovesSystemFile("path"),
    }),
    connections: Connections::None,
    parameters: || any_of(Quarantine::schema(), &[&["sha256"], &["target"]]),
    check: None,
    output: returns_without_gaps::<Quarantined>(),
    schemas: OnceLock::new(),
};

pub static FILE_RESTORE: Action = Action {
    name: "file.restore",
    summary: "Puts a quarantined file back. Never replaces another file.",
    success: "The file is back with its bytes, owner, mode, times and attributes. As an undo, only its own run's order ends: if the file stays in quarantine, `restored` is false, and `held_by` names the other runs.",
    example: r#"{"path": "/tmp/.x", "sha256": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}"#,
    levels: Levels {
        action: 1,
        parameters: &[("only", 3), ("to", 6)],
    },
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "put back {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 900_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: || any_of(Restore::schema(), &[&["sha256"], &["target"]]),
    check: None,
    output: returns_without_gaps::<Restored>(),
    schemas: OnceLock::new(),
};

pub static SERVICE_DISABLE: Action = Action {
    name: "service.disable",
    summary: "Stops and masks a systemd unit, disables a service of Windows, or takes a line out of a file, such as a crontab.",
    success: "The unit does not run and cannot be started, or the file no longer has the line. A cron job that runs goes on.",
    example: r#"{"unit": "updater.service"}"#,
    levels: Levels {
        action: 1,
        parameters: &[("secrets", 3)],
    },
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "disabled {}",
        measure: Some(measure::Kind::Service),
        restricts: None,
        already_done: None,
        ends_processes: true,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: Some("service.enable"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: 180_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: || any_of(Service::schema(), &[&["unit"], &["path", "text"]]),
    check: None,
    output: returns_without_gaps::<ServiceDisabled>(),
    schemas: OnceLock::new(),
};

pub static SERVICE_ENABLE: Action = Action {
    name: "service.enable",
    summary: "Puts back a unit or a line that Cordon disabled.",
    success: "The unit is unmasked, and runs if it ran before; or the line is in its file. As an undo, only its own run's order ends: `restored` is false if `held_by` names other runs.",
    example: r#"{"unit": "updater.service"}"#,
    levels: Levels {
        action: 1,
        parameters: &[("secrets", 3)],
    },
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "enabled {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 180_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: || any_of(Service::schema(), &[&["unit"], &["path", "text"]]),
    check: None,
    output: returns_without_gaps::<Restored>(),
    schemas: OnceLock::new(),
};

pub static SSH_KEY_REMOVE: Action = Action {
    name: "ssh_key.remove",
    summary: "Removes a key from an account's authorised keys. Open sessions go on.",
    success: "None of the account's files of authorised keys has the key.",
    example: r#"{"user": "deploy", "fingerprint": "SHA256:n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg"}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "removed an SSH key of {}",
        measure: Some(measure::Kind::Key),
        restricts: Some(Asset::Account),
        already_done: None,
        ends_processes: false,
        keeps_evidence: false,
    }),
    reach: None,
    inverse: Some("ssh_key.restore"),
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Key::schema,
    check: None,
    output: returns_without_gaps::<KeyRemoved>(),
    schemas: OnceLock::new(),
};

pub static SSH_KEY_RESTORE: Action = Action {
    name: "ssh_key.restore",
    summary: "Puts back a key that Cordon removed, with its options.",
    success: "The key's lines are in their files. As an undo, only its own run's order ends: `restored` is false if `held_by` names other runs.",
    example: r#"{"user": "deploy", "fingerprint": "SHA256:n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg"}"#,
    levels: Levels::since(1),
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "put back an SSH key of {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Key::schema,
    check: None,
    output: returns_without_gaps::<Restored>(),
    schemas: OnceLock::new(),
};

pub static PROCESS_PAUSE: Action = Action {
    name: "process.pause",
    summary: "Stops processes without ending them, if they are still the same. Their memory stays.",
    success: "The processes in `paused` are stopped; those in `gone` had ended before, and those in `spared` were left running on request. The task does not succeed if another one runs on, and `refused` says why.",
    example: r#"{"processes": [{"pid": 4711, "start_ticks": 982211}]}"#,
    levels: Levels {
        action: 1,
        parameters: &[("ttl", 6), ("spare_listeners", 6), ("hostile", 6)],
    },
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Contains(Containment {
        verb: "paused the process {}",
        measure: Some(measure::Kind::Process),
        restricts: None,
        already_done: None,
        ends_processes: false,
        keeps_evidence: true,
    }),
    reach: None,
    inverse: Some("process.resume"),
    idempotent: true,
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
    parameters: Pause::schema,
    check: None,
    output: returns::<Paused>(),
    schemas: OnceLock::new(),
};

/// The parameter with which `process.resume` ends only the order of its own run.
pub const ONLY_OWN: &str = "only_own";

pub static PROCESS_RESUME: Action = Action {
    name: "process.resume",
    summary: "Lets processes that Cordon paused go on, and the children that it paused with them.",
    success: "The processes are as before the pause, or have ended. As an undo, only its own run's order ends: `restored` is false if `held_by` names other runs.",
    example: r#"{"processes": [{"pid": 4711, "start_ticks": 982211}]}"#,
    levels: Levels {
        action: 1,
        parameters: &[(ONLY_OWN, 6)],
    },
    impact: Impact::Contain,
    impact_if: None,
    effect: Effect::Changes {
        verb: "resumed the process {}",
        keeps_evidence: false,
    },
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: true,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Resume::schema,
    check: None,
    output: returns_without_gaps::<Restored>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `file.quarantine`.
    pub struct Quarantine<File> {
        path: File => file(),
        sha256: Option<String> = None => content(),
        target: Option<String> = None => target(),
        /// Leave the file in its place, and take only this from it.
        only: Option<Trait> = None => Trait::schema(),
        /// Move the file back to this free path, and not into quarantine. The host's record must show that it was renamed from
        /// there. It needs `secrets: true`.
        to: Option<File> = None => given_file(),
        /// Also take a secret file, such as a key. On a host that demands signatures, the task then waits for them.
        /// Default: false.
        secrets: bool = false => boolean(),
    }

    /// The parameters of `file.restore`.
    pub struct Restore<File> {
        path: File => file(),
        sha256: Option<String> = None => content(),
        target: Option<String> = None => target(),
        /// The trait, if only that was taken.
        only: Option<Trait> = None => Trait::schema(),
        /// Where the file is now, if it was only moved.
        to: Option<File> = None => given_file(),
    }

    /// The parameters of `service.disable` and `service.enable`.
    pub struct Service<File> {
        /// A service, timer, socket or path unit of the system, such as `miner.service`. On Windows, the name of a service
        /// with `.service`, and `\x20` for a space.
        unit: Option<String> = None => json!({"type": "string", "pattern": UNIT_PATTERN}),
        /// With `unit`: the SHA-256 that its file must still have.
        sha256: Option<String> = None => sha256(),
        /// Instead of `unit`: a crontab, `rc.local`, or a shell's profile such as `.bashrc`.
        path: Option<File> = None => given_file(),
        /// With `path`: the line, as it is written there. Several lines count only where they follow each other.
        text: Option<String> = None => filled_text(64 * TEXT_LENGTH_MAX),
        /// Let `path` be any other file, such as a file of PAM, `sudoers` or an application's code. On a host that demands
        /// signatures, the task then waits for them. Default: false.
        secrets: bool = false => boolean(),
    }

    /// The parameters of `ssh_key.remove` and `ssh_key.restore`.
    pub struct Key {
        /// The account's name.
        user: String => filled_text(256),
        /// The key, as `ssh-keygen -l` prints it: `SHA256:...`.
        fingerprint: String => json!({"type": "string", "pattern": FINGERPRINT_PATTERN}),
    }

    /// The parameters of `process.pause`.
    pub struct Pause<Program> {
        processes: Vec<Target<Program>> => processes(),
        /// Also pause what these started, and what that started in turn. Default: false.
        with_children: bool = false => boolean(),
        /// The host lets the processes go on after this time, also without a cluster. Default: they stay paused until
        /// they are resumed.
        ttl: Option<Span> = None => duration(),
        /// Leave each process running that listens on a TCP port, and its children. Default: false.
        spare_listeners: bool = false => boolean(),
        /// With `spare_listeners`: the ids of those `processes` that are known to be an intruder's. They and their
        /// children are paused even if they listen. Only sshd on port 22 is still spared.
        hostile: Vec<i32> = Vec::new() => list(pid(), LISTING_LENGTH_MAX),
    }

    /// The parameters of `process.resume`.
    pub struct Resume<Program> {
        processes: Vec<Target<Program>> => processes(),
        /// End only the pause that this run has ordered, as an undo does. Default: false.
        only_own: bool = false => boolean(),
    }
}

outputs! {
    /// The output of `file.quarantine`.
    pub struct Quarantined {
        path: ExactPath,
        /// Of the file, or of the text of a link's target.
        sha256: String => sha256(),
        /// It differs from `sha256` for a sparse file, which becomes a tar archive.
        evidence: String => sha256(),
        size_bytes: u64,
        mode: Option<u64>,
        uid: Option<u64>,
        gid: Option<u64>,
        modified_at_ms: Option<i64>,
        /// How many other names (hard links) the file had. They stay.
        other_links: u64,
        /// Whether it was out of reach before.
        was_quarantined: bool,
    }

    /// The output of `service.disable`.
    #[derive(Default)]
    pub struct ServiceDisabled {
        /// The unit's own name, if an alias was given.
        unit: Option<String> => text(512),
        /// Only for a unit.
        was_running: Option<bool>,
        lines: Option<Vec<RemovedLine>> => lines(),
        /// Whether Cordon had disabled it before.
        was_disabled: bool,
    }

    /// The output of `ssh_key.remove`.
    pub struct KeyRemoved {
        lines: Vec<RemovedLine> => lines(),
        /// Whether Cordon had removed it before.
        was_removed: bool,
    }

    /// A line that was taken out of a file.
    pub struct RemovedLine {
        path: ExactPath,
        /// Its number.
        line: u64,
        modified_at_ms: i64,
    }

    /// The output of `process.pause`.
    #[derive(Default)]
    pub struct Paused {
        paused: Vec<PausedProcess>,
        /// Processes that had ended before.
        gone: Vec<Gone>,
        /// Processes that may still run.
        refused: Vec<Refused>,
        /// With `spare_listeners`: the listeners that were left running.
        spared: Option<Vec<Listener>>,
        /// Only if a list is too long for an answer, and was cut: the true lengths.
        counts: Option<PauseCounts>,
        /// The evidence of the pods in which processes were paused. Kubernetes restarts one whose probe then fails.
        kept: Option<Kept>,
    }

    /// A process that is now stopped.
    pub struct PausedProcess {
        pid: i32 => pid(),
        name: String => text(256),
    }

    /// A process that waits for connections.
    pub struct Listener {
        pid: i32 => pid(),
        name: String => text(256),
        /// The lowest TCP port on which it listens.
        port: u16 => between(0, 65_535),
    }

    /// The true lengths of the lists of [`Paused`].
    pub struct PauseCounts {
        paused: u64,
        gone: u64,
        refused: u64,
        spared: Option<u64>,
    }

    /// The output of `file.restore`, `service.enable`, `ssh_key.restore` and `process.resume`.
    pub struct Restored {
        restored: bool,
        /// After an undo: the runs whose orders still hold.
        held_by: Vec<String> => list(text(64), 100),
    }
}

fn file() -> Value {
    about(given_file(), "The file, or the symbolic link.")
}

fn content() -> Value {
    about(sha256(), "The SHA-256 of the file, as it was seen.")
}

fn target() -> Value {
    about(
        filled_text(4 * PATH_LENGTH_MAX),
        "Instead of `sha256`, for a symbolic link: its target, as it was seen. The target itself is left alone.",
    )
}

fn processes() -> Value {
    about(
        some(Target::schema()),
        "The processes, by `pid` and `start_ticks`. A pause checks `exe` or `exe_sha256` too, if given.",
    )
}

fn lines() -> Value {
    about(
        list(RemovedLine::schema(), 100),
        "The first lines that were taken out, each with the time at which its file had last been changed.",
    )
}

impl Covered for Paused {
    fn coverage(&self, _: Ending) -> Coverage {
        let spared = self.spared.iter().flatten().map(|Listener { pid, name, port }| {
            Gap::at(format!("{name} ({pid}), which listens on port {port}"), "spared")
        });
        Coverage::new(0).kept(self.kept.as_ref()).with(spared)
    }
}
