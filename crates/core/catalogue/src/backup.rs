//! `backup.*`: restores hosts from backups.

use std::path::PathBuf;
use std::sync::OnceLock;

use serde_json::{Value, json};

use crate::parameters::parameters;
use crate::placement::connection;
use crate::schema::{about, count, host, name, object, path, some, text, timestamp};
use crate::{Action, Impact, RunsOn};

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
    }
}

fn output() -> Value {
    object(
        json!({
            "host": host(),
            "restored_from": timestamp(),
            "restored_bytes": count(),
            "restored_files": count(),
            "snapshot": about(text(256), "The id of the backup."),
            "job": text(256),
        }),
        &["host", "restored_from"],
    )
}
