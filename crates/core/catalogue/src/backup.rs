//! `backup.*`: restores hosts from backups.

use std::path::PathBuf;

use serde_json::Value;

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Schema, outputs};
use crate::parameters::{choice, parameters};
use crate::placement::connection;
use crate::schema::{duration, found_path, host, list, name, path, some, text, timestamp};

/// The snapshots of one restore on a host.
pub const RESTORE_SNAPSHOTS_MAX: usize = 40;

pub static BACKUP_PLAN: Action = Action {
    name: "backup.plan",
    summary: "Names the snapshots that `backup.restore` would take on a host, with their age.",
    success: "With the same parameters, `backup.restore` takes the snapshots in the output. Nothing was changed.",
    example: r#"{"point": "2026-03-01T00:00:00Z", "paths": ["/srv"]}"#,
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
        platforms: &["linux"],
        consent: Consent::ByDefault,
        runs_in: RunsIn::Agent,
        needs: &[Protection::KeyAccess],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: plan_parameters,
    check: None,
    output: returns::<Planned>(),
    schemas: OnceLock::new(),
};

pub static BACKUP_RESTORE: Action = Action {
    name: "backup.restore",
    summary: "Restores a host from its last backup before a given time. Newer data on the host is lost.",
    success: "The backup named in the output is restored. On a host, the restored files were read again and match it; files that are not in the backup stay.",
    example: r#"{"point": "2026-03-01T00:00:00Z", "paths": ["/srv"]}"#,
    levels: Levels::since(1),
    impact: Impact::Destroy,
    impact_if: None,
    effect: Effect::Changes {
        verb: "restored a backup on",
        keeps_evidence: false,
    },
    reach: Some(Reach::Device("host")),
    inverse: None,
    // A second restore would delete what was written since the first.
    idempotent: false,
    urgent: false,
    default_timeout_ms: 21_600_000,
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
            required: &[],
            refused: &[CONNECTION, "host"],
        },
        over_connection: Placement {
            required: &[CONNECTION, "host"],
            refused: &["repository", "outdated", "snapshots"],
        },
        output_defaults: None,
    }),
    parameters: Restore::schema,
    check: None,
    output: returns::<Restored>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `backup.restore`.
    pub struct Restore<Time> {
        connection: Option<String> = None => connection(),
        /// Over a connection: the host to restore.
        host: Option<String> = None => host(),
        /// On hosts: a `[backup.NAME]` of `agent.toml`. Default: the only one.
        repository: Option<String> = None => name(),
        /// The last backup at or before this time is restored.
        point: Time => timestamp(),
        /// Only these folders and files. Default: the whole host.
        paths: Option<Vec<PathBuf>> = None => some(path()),
        /// On hosts: what happens to a path whose newest snapshot is over 35 days older than the others. Default: `fail`.
        outdated: Outdated = Outdated::Fail => Outdated::schema(),
        /// On hosts: the `snapshots` of `backup.plan`, so that approvers see them. The task fails rather than take others.
        snapshots: Option<Vec<NamedSnapshot<Time>>> = None => snapshots(),
    }
}

outputs! {
    /// The output of `backup.plan`.
    pub struct Planned {
        host: String => host(),
        /// The newest first.
        snapshots: Vec<Snapshot> => snapshots(),
        /// What `outdated: skip` leaves out.
        skipped: Vec<Snapshot> => snapshots(),
    }

    /// The output of `backup.restore`.
    pub struct Restored {
        host: String => host(),
        restored_from: String => timestamp(),
        restored_bytes: Option<u64>,
        restored_files: Option<u64>,
        /// The id of the backup. Of several, this and `restored_from` name the newest.
        snapshot: Option<String> => text(256),
        snapshots: Option<Vec<Snapshot>> => snapshots(),
        /// What `outdated: skip` leaves out.
        skipped: Option<Vec<Snapshot>> => snapshots(),
        /// Over a connection: the other system's id of the order.
        job: Option<String> => text(256),
    }

    /// A snapshot of a backup, with the first of the paths that come from it.
    pub struct Snapshot {
        id: String => text(64),
        time: String => timestamp(),
        /// When the snapshot was chosen.
        age: Option<String> => duration(),
        paths: Option<Vec<String>> => list(found_path(), 10),
        more_paths: Option<u64>,
    }
}

impl Covered for Planned {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::listed(&self.snapshots).with(self.skipped.iter().map(outdated))
    }
}

impl Covered for Restored {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(self.restored_files.unwrap_or(0)).with(self.skipped.iter().flatten().map(outdated))
    }
}

fn outdated(snapshot: &Snapshot) -> coverage::Gap {
    coverage::Gap::at(format!("snapshot {}", snapshot.id), "skipped")
}

choice! {
    /// What a restore does with data of a backup job that has stopped.
    pub enum Outdated { Fail = "fail", Skip = "skip", Restore = "restore" }
}

/// What identifies a snapshot in the parameter `snapshots`.
#[derive(Clone, Debug, serde::Deserialize)]
pub struct NamedSnapshot<Time> {
    /// restic's id.
    pub id: String,
    /// When its backup began.
    pub time: Time,
}

fn snapshots() -> Value {
    list(Snapshot::schema(), RESTORE_SNAPSHOTS_MAX as u64)
}

fn plan_parameters() -> Value {
    let mut schema = Restore::schema();
    if let Some(properties) = schema["properties"].as_object_mut() {
        properties.retain(|name, _| !["connection", "host", "snapshots"].contains(&name.as_str()));
    }
    schema
}
