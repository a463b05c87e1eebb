//! `backup.*`: restores hosts from backups.

use std::path::PathBuf;
use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::{choice, parameters};
use crate::placement::connection;
use crate::schema::{
    about, count, duration, found_path, host, list, name, object, path, some, text, timestamp,
};
use crate::{Action, Impact, RunsOn};

/// The snapshots of one restore on a host.
pub const RESTORE_SNAPSHOTS_MAX: usize = 40;

pub(crate) const fn plan() -> Action {
    Action {
        name: "backup.plan",
        summary: "Names the snapshots that `backup.restore` would take on a host, with their age.",
        success: "With the same parameters, `backup.restore` takes the snapshots in the output. Nothing was changed.",
        impact: Impact::Observe,
        inverse: None,
        idempotent: true,
        urgent: false,
        runs_on: RunsOn::Agent,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 900_000,
        parameters: plan_parameters,
        output: plan_output,
        schemas: OnceLock::new(),
    }
}

pub(crate) const fn restore() -> Action {
    Action {
        name: "backup.restore",
        summary: "Restores a host from its last backup before a given time. Newer data on the host is lost.",
        success: "The backup named in the output is restored. On a host, the restored files were read again and match it; files that are not in the backup stay.",
        impact: Impact::Destroy,
        inverse: None,
        // A second restore would delete what was written since the first.
        idempotent: false,
        urgent: false,
        runs_on: RunsOn::Either,
        opt_in: false,
        platforms: &["linux"],
        default_timeout_ms: 21_600_000,
        parameters: Restore::schema,
        output,
        schemas: OnceLock::new(),
    }
}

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
    let snapshot = json!({
        "id": text(64),
        "time": timestamp(),
        "age": about(duration(), "When the snapshot was chosen."),
        "paths": list(found_path(), 10),
        "more_paths": count(),
    });
    list(object(snapshot, &["id", "time"]), RESTORE_SNAPSHOTS_MAX as u64)
}

fn skipped() -> Value {
    about(snapshots(), "What `outdated: skip` leaves out.")
}

fn plan_parameters() -> Value {
    let mut schema = Restore::schema();
    if let Some(properties) = schema["properties"].as_object_mut() {
        properties.retain(|name, _| !["connection", "host", "snapshots"].contains(&name.as_str()));
    }
    schema
}

fn plan_output() -> Value {
    object(
        json!({"host": host(), "snapshots": snapshots(), "skipped": skipped()}),
        &["host", "snapshots", "skipped"],
    )
}

fn output() -> Value {
    object(
        json!({
            "host": host(),
            "restored_from": timestamp(),
            "restored_bytes": count(),
            "restored_files": count(),
            "snapshot": about(text(256), "The id of the backup. Of several, this and `restored_from` name the newest."),
            "snapshots": snapshots(),
            "skipped": skipped(),
            "job": text(256),
        }),
        &["host", "restored_from"],
    )
}
