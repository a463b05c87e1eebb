//! Performs the IO for the state machine. One task owns the machine, the connection and the journal.

mod attempts;
mod identity;
mod journal;
mod members;
mod messages;
mod repair;
mod roots;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use certs::tls::ClientTls;
use host::threads::Worker;
use program::now_ms;
use proto::v1;
use proto::v1::agent_message::Body;
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::connection::Event;
use super::event::{DurableRecord, Input, Notice, Now, Output};
use super::last_coordinator::LastCoordinator;
use super::machine::{Machine, Settings};
use super::shared_connection::Current;
use super::wire::{self, Incoming};
use crate::addresses::Addresses;
use crate::attempt::AttemptKey;
use crate::cluster::Cluster;
use crate::context::{Environment, IsolationMode};
use crate::evidence::Uploads;
use crate::facts::Facts;
use crate::guard::{Policy, SignatureGuard};
use crate::journal::{Journal, JournalError, Record};
use crate::killpoint::KillPoint;
use crate::probe::Probe;
use crate::record;
use crate::renew::Renewal;
use crate::runner::Executor;
pub use crate::signals::Departure;
use crate::signals::{self, Signals};
use crate::sources;
use crate::status::HostStatus;

/// The capacity of the event queue. Senders wait when it is full.
const EVENTS_MAX: usize = 64;
/// How often free disk space is checked.
const ROOM_EVERY: Duration = Duration::from_secs(10);
/// How often the renewal time is checked, in case the clock was set.
const CLOCK_EVERY: Duration = Duration::from_secs(30);

/// Everything that makes an agent. A swarm has thousands of these in one process and one runtime.
pub struct Parts {
    /// As in the certificate.
    pub agent_id: String,
    /// As in the certificate.
    pub trust_domain: String,
    /// host:port of the coordinators' agent listeners.
    pub endpoints: Vec<String>,
    /// Where to store the endpoints when the cluster grows. None: they are fixed.
    pub endpoints_file: Option<PathBuf>,
    /// The certificate and the trusted roots for connections.
    pub tls: ClientTls,
    /// Where to store the roots when the cluster rotates its CAs. None: they are kept in memory only.
    pub roots_file: Option<PathBuf>,
    /// The identity; None when `tls` is kept fresh by someone else.
    pub renewal: Option<Renewal>,
    /// The host's local policy.
    pub policy: Policy,
    /// Whether isolation rules are applied or only checked.
    pub isolation: IsolationMode,
    /// The agent's own folder.
    pub state_dir: PathBuf,
    /// The stored cluster state. `tls` uses the same clock.
    pub cluster: Cluster,
    /// The coordinator of the last session.
    pub last: LastCoordinator,
    /// The cache of the coordinators' addresses.
    pub addresses: Addresses,
    /// The state machine's limits. Its `endpoints` and `first` are overwritten from `endpoints` and `last`.
    pub settings: Settings,
    /// In the state folder or in memory.
    pub journal: Journal,
    /// Runs the assigned actions.
    pub executor: Arc<dyn Executor>,
    /// The source of the host's facts.
    pub facts: Facts,
    /// The host status that is reported to the cluster.
    pub status: HostStatus,
    /// The host's record.
    pub record: record::Record,
    /// The seed for all jitter.
    pub seed: u64,
    /// New configurations; `None` for an agent without a file.
    pub reloads: Option<mpsc::Receiver<Reloaded>>,
    /// Why the agent is about to be stopped; `None` for an agent that says no goodbye.
    pub departures: Option<mpsc::Receiver<Departure>>,
}

/// The parts that a running agent can replace.
pub struct Reloaded {
    /// Applies to log sources at once, and to each attempt that has not begun.
    pub policy: Policy,
    /// Sent with the next heartbeat.
    pub facts: Facts,
}

/// Why an agent ended, other than by being stopped.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// Without its journal an agent does nothing.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// The thread that wrote the journal broke down.
    #[error("the journal's thread failed: {0}")]
    JournalThread(String),
}

/// Runs an agent until it is stopped, then gives the work that changes the host time to end.
///
/// # Errors
/// When the journal fails.
pub async fn run(parts: Parts, stop: CancellationToken) -> Result<(), AgentError> {
    Box::pin(Driver::new(parts)?.run(stop)).await
}

/// The writer thread's result: the journal, the records, and whether they were written.
type Batch = (Journal, Vec<Record>, Result<(), JournalError>);

struct Driver {
    agent_id: String,
    trust_domain: String,
    endpoints: Vec<String>,
    endpoints_file: Option<PathBuf>,
    last: LastCoordinator,
    addresses: Addresses,
    tls: ClientTls,
    roots_file: Option<PathBuf>,
    /// The call that asks for the coordinators' roots.
    syncing_roots: Option<AbortOnDropHandle<()>>,
    /// The task that lets the coordinators through the firewall's rules.
    admitting: Option<AbortOnDropHandle<()>>,
    /// The task that rebuilds lost records from those of the cluster.
    repairing: Option<AbortOnDropHandle<()>>,
    /// Whether a rotation of CAs waits for a session with the next certificate.
    reconnects_when_renewed: bool,
    renewal: Option<Renewal>,
    /// Whether a coordinator rejected the identity.
    is_identity_refused: bool,
    cluster: Cluster,
    policy: Policy,
    /// None: the host demands no signatures.
    signatures: Option<SignatureGuard>,
    executor: Arc<dyn Executor>,
    facts: Facts,
    facts_sent: String,
    /// When the facts were read; `None` if they must be read again.
    facts_read: Option<Instant>,
    /// The recorder's status when the facts were read.
    recorder_read: Option<catalogue::recorder::Status>,
    status: HostStatus,
    /// The version of the status that was sent last.
    status_sent: u64,
    environment: Arc<Environment>,
    current: Current,
    /// The same connection, once the cluster has recorded the session. A refused copy of this machine sends no logs.
    recorded: Current,
    /// The task that follows the log sources.
    sources: AbortOnDropHandle<()>,
    /// The task that raises signals. None: the policy allows none.
    signals: Option<Signals>,
    /// The task that reports the pieces of the record.
    _piece_reports: AbortOnDropHandle<()>,
    reloads: Option<mpsc::Receiver<Reloaded>>,
    departures: Option<mpsc::Receiver<Departure>>,

    machine: Machine,
    began: Instant,
    events: mpsc::Receiver<Event>,
    events_in: mpsc::Sender<Event>,
    connection: Option<Connection>,
    /// The reasons for having no session that were logged lately.
    logged: BTreeMap<String, Instant>,
    running: BTreeMap<AttemptKey, CancellationToken>,

    /// None while a batch is being written.
    journal: Option<Journal>,
    /// The journal's dedicated thread, or `None` for an in-memory journal. Other work cannot delay it or be delayed by
    /// it.
    writer: Option<Worker>,
    writing: Option<oneshot::Receiver<Batch>>,
    /// When to retry a write that failed on a full disk.
    write_from: Option<Instant>,
    to_write: Vec<Record>,
    /// The confirmations owed for `to_write` and, in `confirming`, for the batch being written.
    to_confirm: Vec<DurableRecord>,
    confirming: Vec<DurableRecord>,
    to_recall: Vec<AttemptKey>,
    /// When free space was last checked, and the check that is in progress.
    room_looked: Option<Instant>,
    looking: Option<oneshot::Receiver<()>>,
    kill_point: Option<KillPoint>,
    stopped: bool,
}

struct Connection {
    number: u64,
    outgoing: Option<mpsc::Sender<Box<v1::AgentMessage>>>,
    task: AbortHandle,
}

impl Driver {
    fn new(parts: Parts) -> Result<Driver, AgentError> {
        let Parts {
            mut journal,
            mut settings,
            endpoints,
            tls,
            ..
        } = parts;
        settings.endpoints = endpoints.len();
        settings.first = parts.last.among(&endpoints);
        let (current, recorded) = (Current::default(), Current::default());
        let sources = sources::start(recorded.clone(), parts.policy.clone());
        let signatures = SignatureGuard::new(
            parts.policy.signatures.as_ref(),
            (&parts.trust_domain, &parts.agent_id),
            parts.state_dir.clone(),
            &parts.status,
        );
        let environment = Environment {
            agent_id: parts.agent_id.clone(),
            state_dir: parts.state_dir,
            coordinators: endpoints.clone(),
            addresses: parts.addresses.clone(),
            enrolment: parts.cluster.enrolment.clone(),
            evidence: Arc::new(Uploads::new(current.clone())),
            probe: Arc::new(Probe::new(
                endpoints.clone(),
                parts.addresses.clone(),
                tls.clone(),
            )),
            isolation: parts.isolation,
            isolation_allow: parts.policy.isolation_allow.clone(),
            roots: parts.policy.roots.clone(),
            isolation_ttl_max: parts.policy.isolation_ttl_max,
            secret_paths: parts.policy.secret_paths(),
            protected_users: parts.policy.protected_users.clone(),
            programs: parts.policy.programs.clone(),
            protected: parts.policy.protected.clone(),
            backups: parts.policy.backups.clone(),
            status: parts.status.clone(),
            record: parts.record.clone(),
        };
        let environment = Arc::new(environment);
        let signals = signals::start(
            recorded.clone(),
            parts.executor.clone(),
            environment.clone(),
            &parts.policy,
        );
        let recovered = journal.recovered()?;
        let writer = match journal.is_slow() {
            true => {
                Some(Worker::start("journal").map_err(|error| AgentError::JournalThread(error.to_string()))?)
            }
            false => None,
        };
        let now = Now {
            monotonic_ms: 0,
            wall_ms: now_ms(),
        };
        let (events_in, events) = mpsc::channel(EVENTS_MAX);
        Ok(Driver {
            agent_id: parts.agent_id,
            trust_domain: parts.trust_domain,
            endpoints,
            endpoints_file: parts.endpoints_file,
            last: parts.last,
            addresses: parts.addresses,
            tls,
            roots_file: parts.roots_file,
            syncing_roots: None,
            admitting: None,
            repairing: None,
            reconnects_when_renewed: false,
            renewal: parts.renewal,
            is_identity_refused: false,
            cluster: parts.cluster,
            policy: parts.policy,
            signatures,
            executor: parts.executor,
            facts: parts.facts,
            facts_sent: String::new(),
            facts_read: None,
            recorder_read: None,
            status: parts.status,
            status_sent: 0,
            environment,
            current,
            _piece_reports: AbortOnDropHandle::new(tokio::spawn(
                parts.record.report_pieces(recorded.clone()),
            )),
            recorded,
            sources,
            signals,
            reloads: parts.reloads,
            departures: parts.departures,
            machine: Machine::new(settings, recovered, parts.seed, now),
            began: Instant::now(),
            events,
            events_in,
            connection: None,
            logged: BTreeMap::new(),
            running: BTreeMap::new(),
            journal: Some(journal),
            writer,
            writing: None,
            write_from: None,
            to_write: Vec::new(),
            to_confirm: Vec::new(),
            confirming: Vec::new(),
            to_recall: Vec::new(),
            room_looked: None,
            looking: None,
            kill_point: KillPoint::from_environment(),
            stopped: false,
        })
    }

    async fn run(mut self, stop: CancellationToken) -> Result<(), AgentError> {
        let mut stopping = false;
        self.admit_members();
        crate::trial::resume(&self.environment);
        self.input(Input::Wake);
        self.check_free_space();
        loop {
            self.carry_out()?;
            if self.stopped && self.writing.is_none() && self.to_write.is_empty() {
                return Ok(());
            }
            let wake = self.next_wake();
            tokio::select! {
                written = finished(&mut self.writing) => self.written(written)?,
                Some(event) = self.events.recv() => self.event(event),
                Some(reloaded) = next(&mut self.reloads) => self.reload(reloaded),
                Some(departure) = next(&mut self.departures) => {
                    tokio::spawn(signals::depart(self.signals.as_ref(), self.recorded.clone(), departure));
                }
                () = stop.cancelled(), if !stopping => {
                    stopping = true;
                    self.input(Input::Shutdown);
                }
                () = sleep_until(wake) => self.wake(),
            }
        }
    }

    /// Attempts that run keep the environment with which they began.
    fn reload(&mut self, Reloaded { policy, facts }: Reloaded) {
        let environment = Arc::make_mut(&mut self.environment);
        environment.isolation_allow.clone_from(&policy.isolation_allow);
        environment.roots.clone_from(&policy.roots);
        environment.protected_users.clone_from(&policy.protected_users);
        environment.programs.clone_from(&policy.programs);
        environment.protected.clone_from(&policy.protected);
        environment.backups.clone_from(&policy.backups);
        environment.isolation_ttl_max = policy.isolation_ttl_max;
        environment.secret_paths = policy.secret_paths();
        self.signatures = SignatureGuard::new(
            policy.signatures.as_ref(),
            (&self.trust_domain, &self.agent_id),
            environment.state_dir.clone(),
            &self.status,
        );
        // The new followers read on from the committed cursors.
        self.sources = sources::start(self.recorded.clone(), policy.clone());
        self.signals = signals::start(
            self.recorded.clone(),
            self.executor.clone(),
            self.environment.clone(),
            &policy,
        );
        (self.policy, self.facts, self.facts_read) = (policy, facts, None);
        tracing::info!("configuration reloaded");
    }

    fn now(&self) -> Now {
        Now {
            monotonic_ms: self.began.elapsed().as_millis() as u64,
            wall_ms: now_ms(),
        }
    }

    fn input(&mut self, input: Input) {
        let now = self.now();
        self.machine.handle(now, input);
    }

    /// The machine's deadline, or the renewal's while there is a session to renew over.
    fn next_wake(&self) -> Option<Instant> {
        let deadline = self
            .machine
            .next_deadline_ms()
            .map(|ms| self.began + Duration::from_millis(ms));
        let renewal = self
            .renewal
            .as_ref()
            .filter(|_| self.machine.is_attached())
            .map(|renewal| {
                let until = renewal
                    .due()
                    .duration_since(self.cluster.clock.now())
                    .unwrap_or_default();
                // Recheck regularly: the clock may be set during a session, and an expired certificate cannot
                // reconnect.
                Instant::now() + until.min(CLOCK_EVERY)
            });
        let looks = self.writer.is_some();
        let room = self
            .room_looked
            .filter(|_| looks)
            .map(|looked| looked + ROOM_EVERY);
        [deadline, renewal, room, self.write_from]
            .into_iter()
            .flatten()
            .min()
    }

    fn wake(&mut self) {
        self.input(Input::Wake);
        self.check_free_space();
        let now = self.cluster.clock.now();
        if self.machine.is_attached()
            && let Some(renewal) = self.renewal.as_mut().filter(|renewal| renewal.due() <= now)
        {
            match renewal.request(now) {
                Ok(request) => self.say(Body::Renew(request)),
                Err(error) => tracing::error!(%error, "cannot renew the certificate"),
            }
        }
    }

    fn event(&mut self, event: Event) {
        match event {
            Event::Connected {
                connection,
                endpoint,
                outgoing,
                channel,
            } => {
                if let Some(own) = self.connection.as_mut().filter(|own| own.number == connection) {
                    own.outgoing = Some(outgoing);
                    self.current.set(Some(channel));
                    self.input(Input::Reached { connection, endpoint });
                    self.input(Input::Connected { connection });
                }
            }
            Event::Renewed { reply, kept } => {
                // The connection that asked may have been given up meanwhile. The identity is kept all the same.
                let _given_up = kept.send(self.renewed_without_session(reply));
            }
            Event::Roots { connection, reply } => self.roots_received(connection, &reply),
            Event::Lost { connection, ended } => {
                self.is_identity_refused |= ended.is_identity_refused;
                self.lost(connection, ended);
            }
            Event::Received { connection, message } => {
                self.learn(&message);
                match wire::incoming(*message, &self.policy) {
                    Incoming::Machine(message) => self.input(Input::Received { connection, message }),
                    Incoming::Renewed(reply) => self.renewed(reply),
                }
            }
            Event::Ended { key, outcome } => {
                self.running.remove(&key);
                self.input(Input::Ended { key, outcome });
            }
        }
    }

    /// Does everything that the machine has asked for.
    fn carry_out(&mut self) -> Result<(), AgentError> {
        loop {
            while let Some(output) = self.machine.poll_output() {
                self.output(output);
            }
            self.recall()?;
            // In memory a write is done at once, and may bring new outputs.
            if !self.write()? {
                return Ok(());
            }
        }
    }

    fn output(&mut self, output: Output) {
        match output {
            Output::Connect { connection, .. } => self.connect(connection),
            Output::Disconnect { connection, .. } => {
                if self
                    .connection
                    .as_ref()
                    .is_some_and(|own| own.number == connection)
                {
                    self.disconnect();
                }
            }
            Output::Send { connection, message } => {
                if self
                    .connection
                    .as_ref()
                    .is_some_and(|own| own.number == connection)
                {
                    self.send(message);
                }
            }
            Output::WriteIntent(intent) => {
                self.to_confirm.push(DurableRecord::Intent(intent.key.clone()));
                self.to_write.push(Record::intent(&intent));
            }
            Output::WriteOutcome { key, outcome } => {
                self.to_write.push(Record::outcome(&key, &outcome));
                self.to_confirm.push(DurableRecord::Outcome(key));
            }
            Output::Acknowledge(key) => self.to_write.push(Record::Acknowledged { key: (&key).into() }),
            Output::Forget { keys, floor } => {
                let keys = keys.iter().map(Into::into).collect();
                self.to_write.push(Record::Forget { keys, floor });
            }
            Output::Recall(key) => self.to_recall.push(key),
            Output::Run(assignment) => self.begin(*assignment),
            Output::CancelRun { key, reason } => {
                tracing::debug!(?key, reason, "an attempt is told to stop");
                if let Some(cancel) = self.running.get(&key) {
                    cancel.cancel();
                }
            }
            Output::Notice(notice) => self.notice(notice),
            Output::Stopped => self.stopped = true,
        }
    }

    fn notice(&mut self, notice: Notice) {
        match notice {
            Notice::Attached { endpoint } => {
                if let Some(endpoint) = self.endpoints.get(endpoint) {
                    tracing::info!(coordinator = endpoint, "attached");
                    self.last.attached(endpoint);
                }
                self.logged.clear();
                // Cache the other coordinators' addresses too, in case DNS fails later.
                self.addresses.refresh(&self.endpoints);
            }
            Notice::Detached { reason, retry_in_ms } => self.log_detached(reason, retry_in_ms),
            Notice::Fenced { key, newest } => tracing::warn!(?key, newest, "an old assignment was dropped"),
            Notice::ReportRefused { key, reason } => tracing::warn!(?key, reason, "a report was refused"),
            Notice::Interrupted { key, status } => {
                tracing::warn!(
                    ?key,
                    status = status.as_str(),
                    "the agent stopped during this attempt"
                );
            }
        }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.disconnect();
        for cancel in self.running.values() {
            cancel.cancel();
        }
    }
}

async fn finished<T>(written: &mut Option<oneshot::Receiver<T>>) -> Result<T, oneshot::error::RecvError> {
    match written {
        Some(written) => written.await,
        None => std::future::pending().await,
    }
}

async fn next<T>(queue: &mut Option<mpsc::Receiver<T>>) -> Option<T> {
    queue.as_mut()?.recv().await
}

async fn sleep_until(wake: Option<Instant>) {
    match wake {
        Some(wake) => tokio::time::sleep_until(wake.into()).await,
        None => std::future::pending().await,
    }
}
