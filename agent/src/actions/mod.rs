//! The agent's actions, one per file.
//!
//! An action takes a [`Context`] and returns a JSON object that matches the catalogue's schema, or an [`ActionError`].
//! It first parses its parameters into a typed struct ([`parameters`]). It opens files only through [`confined_open`] and
//! walks trees only through [`walk`], so it cannot leave the local policy's roots or follow a symlink. It fails if a
//! requested target could not be examined ([`missing`]): success means that the work the catalogue describes was done.
//! Lists are bounded ([`mod@output`]) and report truncation.
//!
//! Deliberately absent: a shell. A playbook chooses a program only where the host's own policy names `host.run`.

#[cfg(target_os = "linux")]
mod account;
#[cfg(target_os = "linux")]
mod backup_restore;
#[cfg(target_os = "linux")]
pub(crate) mod confined_open;
#[cfg(target_os = "linux")]
mod descendants;
mod file_collect;
#[cfg(target_os = "linux")]
mod file_find;
#[cfg(target_os = "linux")]
mod file_hash;
#[cfg(target_os = "linux")]
mod filter;
#[cfg(target_os = "linux")]
mod hashing;
#[cfg(target_os = "linux")]
mod host_collect;
#[cfg(target_os = "linux")]
mod host_info;
#[cfg(target_os = "linux")]
mod host_isolate;
#[cfg(target_os = "linux")]
mod host_release;
#[cfg(target_os = "linux")]
mod host_run;
#[cfg(target_os = "linux")]
mod links;
#[cfg(target_os = "linux")]
mod missing;
#[cfg(target_os = "linux")]
mod mount_roots;
#[cfg(target_os = "linux")]
mod mounts;
#[cfg(target_os = "linux")]
mod net;
mod output;
mod parameters;
mod patterns;
#[cfg(target_os = "linux")]
mod process;
#[cfg(target_os = "linux")]
mod process_kill;
#[cfg(target_os = "linux")]
mod process_list;
#[cfg(target_os = "linux")]
mod resolve;
#[cfg(target_os = "linux")]
pub(crate) mod scan_indicators;
#[cfg(all(target_os = "linux", feature = "yara"))]
mod scan_yara;
#[cfg(target_os = "linux")]
mod sessions;
#[cfg(target_os = "linux")]
mod support;
#[cfg(target_os = "linux")]
mod tool;
#[cfg(target_os = "linux")]
mod walk;
#[cfg(target_os = "linux")]
mod whole_list;

#[cfg(target_os = "linux")]
pub use support::{can_kill, can_read_files, can_scan};

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use catalogue::{NOT_IMPLEMENTED, RunsOn};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use crate::addresses::Addresses;
use crate::backup::Repository;
use crate::cluster::enrolment::EnrolmentEndpoints;
use crate::peer::Peer;
use crate::status::HostStatus;
use crate::threads::{FILES, ThreadError};

/// One attempt of one task, as the coordinator named it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AttemptKey {
    /// UUID of the run.
    pub run_id: String,
    /// The step's name.
    pub step: String,
    /// Index within the step's fan-out.
    pub item: u32,
    /// From 1.
    pub attempt: u32,
    /// The log index that assigned it.
    pub token: u64,
}

/// The input to an action.
#[derive(Clone)]
pub struct Context {
    /// Which attempt this is.
    pub key: AttemptKey,
    /// Checked against the catalogue's schema already.
    pub parameters: serde_json::Value,
    /// Fires on cancel and at the deadline; the action stops as soon as it can.
    pub cancel: CancellationToken,
    /// How long the attempt may run.
    pub timeout: Duration,
    /// Whether this is an undo, which reverses only the effects of its own run.
    pub is_undo: bool,
    /// The agent's settings and services.
    pub environment: Arc<Environment>,
}

/// The agent's settings and services that actions can use.
#[derive(Clone)]
pub struct Environment {
    /// The agent's id.
    pub agent_id: String,
    /// The agent's own folder (0700).
    pub state_dir: PathBuf,
    /// host:port of every coordinator's agent listener: what stays reachable under isolation.
    pub coordinators: Vec<String>,
    /// The coordinators' addresses, cached in case DNS fails.
    pub addresses: Addresses,
    /// The coordinators' enrolment listeners: they stay reachable too, so that an isolated host can renew its identity.
    pub enrolment: EnrolmentEndpoints,
    /// Takes evidence to the cluster.
    pub evidence: Arc<dyn EvidenceSink>,
    /// Tests that a coordinator is reachable over a new mutually authenticated connection.
    pub probe: Arc<dyn CoordinatorProbe>,
    /// Whether isolation is carried out here.
    pub isolation: IsolationMode,
    /// The peers that playbooks may exempt from isolation, besides the coordinators and DNS. `None` allows any.
    pub isolation_allow: Option<Vec<Peer>>,
    /// The local policy's path roots: actions on files never leave them. Empty: `/`.
    pub roots: Vec<PathBuf>,
    /// Users whom no action disables or logs out.
    pub protected_users: Vec<String>,
    /// The repositories from which this host restores, by name.
    pub backups: BTreeMap<String, Repository>,
    /// The host status that is reported to the cluster.
    pub status: HostStatus,
}

/// Whether this agent may change the host's firewall.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IsolationMode {
    /// Isolation is real.
    #[default]
    Enforce,
    /// Rules are built and checked, and nothing is applied: for trials on a machine that must stay
    /// reachable. The output says `isolated: false`.
    Check,
}

/// Takes evidence to the cluster and fetches it; an upload resumes on the node that holds the part, also after this agent died.
pub trait EvidenceSink: Send + Sync {
    /// Uploads the file's content as of this call, hashing it on the way. Returns when two coordinators hold it and the
    /// custody record is committed. A sparse file is sent as a tar archive. `path` goes into the record.
    fn put(
        &self,
        key: AttemptKey,
        file: std::fs::File,
        path: Vec<u8>,
        size_bytes_max: u64,
        cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>>;

    /// Fetches evidence that the parameters of this attempt name, and checks its hash.
    fn get(
        &self,
        _key: AttemptKey,
        sha256: String,
        _size_bytes_max: u64,
        _cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Vec<u8>, ActionError>> {
        let message = format!("cannot fetch the evidence {sha256} without a cluster");
        Box::pin(async { Err(ActionError::new("unsupported", message)) })
    }
}

/// Evidence that the cluster holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Lower-case hex.
    pub sha256: String,
    /// The size of the stored content.
    pub size_bytes: u64,
    /// The number of coordinators that hold a copy.
    pub copies: u32,
    /// Size or modification time differed before and after.
    pub changed_during_read: bool,
    /// The file has holes, and the evidence is a tar archive that unpacks to this size.
    pub unpacked_bytes: Option<u64>,
}

/// Tests that a coordinator is reachable over a new connection.
pub trait CoordinatorProbe: Send + Sync {
    /// A full TLS handshake and one answered call, within the time given.
    fn probe(&self, within: Duration) -> BoxFuture<'_, Result<(), String>>;
}

/// Why an action did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {message}")]
pub struct ActionError {
    /// Stable, `[a-z_]+`: `not_found`, `timeout`, `cancelled`, `unsupported`, `denied`, `limit`, `io`, ...
    pub code: &'static str,
    /// A human-readable description.
    pub message: String,
    /// The effect may have happened all the same: the task ends `unknown`, not `failed`.
    pub uncertain: bool,
    /// The action's partial output, or null if there is none.
    pub output: serde_json::Value,
}

impl ActionError {
    /// Creates an error for an action that had no effect.
    pub fn new(code: &'static str, message: impl Into<String>) -> Self {
        ActionError {
            code,
            message: message.into(),
            uncertain: false,
            output: serde_json::Value::Null,
        }
    }

    /// The task was cancelled, or its time is over, before anything was changed.
    pub fn cancelled() -> Self {
        Self::new("cancelled", "the task was cancelled or timed out")
    }

    /// Wraps an unexpected IO error.
    pub fn io(doing: &str, error: &std::io::Error) -> Self {
        Self::new("io", format!("{doing}: {error}"))
    }

    /// Marks that the action may have taken effect.
    pub fn uncertain(mut self) -> Self {
        self.uncertain = true;
        self
    }

    /// Attaches the action's partial output.
    pub fn with_output(mut self, output: serde_json::Value) -> Self {
        self.output = output;
        self
    }
}

/// The actions of this build on this platform, sorted.
pub fn supported() -> Vec<&'static str> {
    if cfg!(target_os = "linux") {
        SUPPORTED.to_vec()
    } else {
        Vec::new()
    }
}

const SUPPORTED: &[&str] = &[
    "account.disable",
    "account.enable",
    "backup.restore",
    "file.collect",
    "file.find",
    "file.hash",
    "host.collect",
    "host.info",
    "host.isolate",
    "host.release",
    "host.run",
    #[cfg(feature = "yara")]
    "host.scan",
    "identity.revoke_sessions",
    "net.block",
    "net.unblock",
    "process.kill",
    "process.list",
    "scan.indicators",
    #[cfg(feature = "yara")]
    "scan.yara",
];

/// Runs an action of the catalogue. The output is a JSON object of at most 64 KiB.
///
/// # Errors
/// `not_implemented` for an action that no agent of this version has, `unsupported` for one that this build or
/// platform lacks; else the action's own.
#[cfg(target_os = "linux")]
pub async fn run(action: &str, context: Context) -> Result<serde_json::Value, ActionError> {
    match action {
        "account.disable" => account::disable(context).await,
        "account.enable" => account::enable(context).await,
        "backup.restore" => backup_restore::run(context).await,
        "file.collect" => file_collect::run(context).await,
        "file.find" => file_find::run(context).await,
        "file.hash" => file_hash::run(context).await,
        "host.collect" => host_collect::run(context).await,
        "host.info" => host_info::run(context).await,
        "host.isolate" => host_isolate::run(context).await,
        "host.release" => host_release::run(context).await,
        "host.run" => host_run::run(context).await,
        #[cfg(feature = "yara")]
        "host.scan" => scan_yara::host::run(context).await,
        "identity.revoke_sessions" => sessions::revoke(context).await,
        "net.block" => net::block(context).await,
        "net.unblock" => net::unblock(context).await,
        "process.kill" => process_kill::run(context).await,
        "process.list" => process_list::run(context).await,
        "scan.indicators" => scan_indicators::run(context).await,
        #[cfg(feature = "yara")]
        "scan.yara" => scan_yara::run(context).await,
        _ => Err(no_such_action(action)),
    }
}

/// Runs an action of the catalogue: on this platform there is none yet.
///
/// # Errors
/// Always `not_implemented` or `unsupported`.
#[cfg(not(target_os = "linux"))]
pub async fn run(action: &str, _context: Context) -> Result<serde_json::Value, ActionError> {
    Err(no_such_action(action))
}

fn no_such_action(action: &str) -> ActionError {
    let is_for_agents = catalogue::find(action).is_some_and(|known| known.runs_on != RunsOn::Coordinator);
    let message = format!(
        "this agent ({}, version {}) has no action {action:?}; it has: {}. Upgrade the agent, or leave this host out",
        std::env::consts::OS,
        env!("CORDON_VERSION"),
        supported().join(", "),
    );
    ActionError::new(
        if is_for_agents {
            "unsupported"
        } else {
            NOT_IMPLEMENTED
        },
        message,
    )
}

/// Runs blocking work (files, hashing) off the async threads. The work must check for cancellation itself.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ActionError> + Send + 'static,
) -> Result<T, ActionError> {
    FILES.run(work).await.unwrap_or_else(|error| Err(error.into()))
}

impl From<ThreadError> for ActionError {
    fn from(error: ThreadError) -> Self {
        let message = error.to_string();
        match error {
            ThreadError::Busy(_) => ActionError::new("not_responding", message),
            ThreadError::Refused(_) => ActionError::new("limit", message),
            ThreadError::Panicked => ActionError::new("internal", message).uncertain(),
        }
    }
}

/// The output as JSON.
fn output(output: impl serde::Serialize) -> Result<serde_json::Value, ActionError> {
    serde_json::to_value(output).map_err(|error| {
        ActionError::new(
            "internal",
            format!("an output could not be written as JSON: {error}"),
        )
    })
}
