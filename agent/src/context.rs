//! What an action is given: its attempt, the host's settings, and the cluster's services.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use host::ActionError;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use crate::addresses::Addresses;
use crate::attempt::AttemptKey;
use crate::backup::Repository;
use crate::cluster::enrolment::EnrolmentEndpoints;
use crate::guard::Protected;
use crate::peer::Peer;
use crate::record::Record;
use crate::status::HostStatus;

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
    /// The longest isolation or block that one order can give. `None` allows any.
    pub isolation_ttl_max: Option<Duration>,
    /// The local policy's path roots: actions on files never leave them. Empty: `/`.
    pub roots: Vec<PathBuf>,
    /// The patterns of files whose content the task may not reveal, besides the defaults. `None`: no file is withheld,
    /// because the task is signed or the host demands no signatures.
    pub secret_paths: Option<Vec<String>>,
    /// Users whom no action disables or logs out.
    pub protected_users: Vec<String>,
    /// The programs of custom actions.
    pub programs: Vec<crate::guard::AllowedProgram>,
    /// Files and units that no action removes or disables.
    pub protected: Protected,
    /// The repositories from which this host restores, by name.
    pub backups: BTreeMap<String, Repository>,
    /// The host status that is reported to the cluster.
    pub status: HostStatus,
    /// The host's record.
    pub record: Record,
}

impl Environment {
    /// The folder of the record. None: tasks do not read it.
    pub(crate) fn record_folder(&self) -> Option<PathBuf> {
        self.record.folder(&self.state_dir)
    }

    /// The surroundings of an action outside of the agent's process: no coordinators, no policy, and no firewall.
    pub(crate) fn without_policy(
        state_dir: PathBuf,
        evidence: Arc<dyn EvidenceSink>,
        probe: Arc<dyn CoordinatorProbe>,
    ) -> Environment {
        Environment {
            agent_id: String::new(),
            state_dir,
            coordinators: Vec::new(),
            addresses: Addresses::default(),
            enrolment: EnrolmentEndpoints::in_memory(&[]),
            evidence,
            probe,
            isolation: IsolationMode::Check,
            isolation_allow: None,
            isolation_ttl_max: None,
            roots: Vec::new(),
            secret_paths: None,
            protected_users: Vec::new(),
            programs: Vec::new(),
            protected: Protected::default(),
            backups: BTreeMap::new(),
            status: HostStatus::default(),
            record: Record::default(),
        }
    }
}

/// Whether this agent may change the host's firewall.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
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
