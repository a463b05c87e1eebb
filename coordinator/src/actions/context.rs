//! What actions work with.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use connect::intel::Intel;
use connect::turn::Turn;
use connect::{Call, CallError, Connections, codes};
use engine::command::DocumentKind;
use engine::command::links::Link;
use engine::id::RequestId;
use engine::state::people::access::View;
use engine::state::{Document, Run};
use engine::{Actor, Command, Envelope, Refusal, Reply, State};
use futures::FutureExt as _;
use futures::stream::{FuturesUnordered, StreamExt as _};
use parking_lot::Mutex;
use serde_json::Value;

use super::connection_tests::ConnectionTests;
use super::custom::Versions;
use super::incident::mirrors::Mirrors;
use super::incident::reports::LastReport;
use super::notice::SignalRules;
use super::outbox::Outbox;
use super::task_evidence::TaskEvidence;
use super::{Task, store};
use crate::authorities::LiveAuthorities;
use crate::config::{Config, LiveConfig};
use crate::control::Control;
use crate::events::Events;
use crate::evidence::Evidence;
use crate::history::History;
use crate::intake::Intake;
use crate::stored_connections::MergedConfig;

/// Gives the address at which a person answers a question. None: this node has no listener for that.
type AnswerUrl = Arc<dyn Fn(Link) -> Option<String> + Send + Sync>;

/// The parts of a node that actions use. A clone shares them.
#[derive(Clone)]
pub struct Context {
    pub(crate) control: Control,
    pub(crate) evidence: Evidence,
    pub(crate) events: Events,
    pub(crate) history: History,
    /// With the stored connections. It follows a change of those within a moment.
    pub(crate) config: LiveConfig,
    pub(crate) merged_config: MergedConfig,
    /// A backup takes a second copy of the state: one at a time.
    pub(crate) backing_up: Arc<tokio::sync::Semaphore>,
    pub(crate) outbox: Outbox,
    pub(crate) connection_tests: ConnectionTests,
    pub(crate) signal_rules: SignalRules,
    /// Published playbooks are checked one at a time, apart from plans.
    pub(crate) compiling: Arc<tokio::sync::Semaphore>,
    pub(crate) authorities: LiveAuthorities,
    pub(crate) intake: Intake,
    pub(super) answer_url: AnswerUrl,
    pub(super) versions: Versions,
    pub(super) intel: Intel,
    pub(super) mirrors: Mirrors,
    pub(super) last_report: LastReport,
    /// Held while a run reads and replaces the list of raised findings.
    pub(super) raising_findings: Arc<tokio::sync::Mutex<()>>,
    /// Triage has seen all alerts and runs up to this index of the log.
    pub(crate) triaged_index: tokio::sync::watch::Sender<u64>,
    connections: Arc<Mutex<Option<CachedConnections>>>,
    /// The connections that the person behind this clone may not use, each with the reason.
    denied: Arc<BTreeMap<String, String>>,
    /// How the limits of connections treat the calls of this clone.
    turn: Option<Arc<Turn>>,
}

/// The connections of a configuration, with the integrations of a revision of the documents, and the block lists.
struct CachedConnections {
    config: Arc<Config>,
    revision: u64,
    block_lists: Vec<String>,
    connections: Connections,
}

impl Context {
    pub(crate) fn new(
        control: Control,
        evidence: Evidence,
        config: LiveConfig,
        merged_config: MergedConfig,
        authorities: LiveAuthorities,
        intake: Intake,
        answer_url: AnswerUrl,
    ) -> Context {
        Context {
            events: Events::new(control.clone(), config.clone()),
            history: History::new(control.clone()),
            outbox: Outbox::new(control.clone()),
            control,
            evidence,
            config,
            merged_config,
            backing_up: Arc::new(tokio::sync::Semaphore::new(1)),
            connection_tests: ConnectionTests::default(),
            signal_rules: SignalRules::default(),
            compiling: Arc::new(tokio::sync::Semaphore::new(1)),
            authorities,
            intake,
            answer_url,
            versions: Versions::default(),
            intel: Intel::default(),
            mirrors: Mirrors::default(),
            last_report: LastReport::default(),
            raising_findings: Arc::default(),
            triaged_index: tokio::sync::watch::Sender::new(0),
            connections: Arc::default(),
            denied: Arc::default(),
            turn: None,
        }
    }

    /// The context for somebody who may not use these connections, however an action comes to choose one.
    pub(crate) fn denying(&self, denied: BTreeMap<String, String>) -> Context {
        Context {
            denied: Arc::new(denied),
            ..self.clone()
        }
    }

    /// The context for work whose calls are admitted as `turn` says.
    pub(crate) fn taking(&self, turn: Arc<Turn>) -> Context {
        Context {
            turn: Some(turn),
            ..self.clone()
        }
    }

    /// The connections that a person may use.
    pub(crate) fn connections_for(&self, person: &str) -> Connections {
        let denied = self
            .control
            .local(|state| state.view_of(person).denied_connections());
        self.denying(denied).connections()
    }

    /// The connections that can isolate any host. One that knows only certain devices must be named by a host's label.
    pub(crate) fn edrs(&self) -> Vec<String> {
        let connections = self.all_connections();
        let mut names = connections.providing(engine::access::ISOLATE);
        names.retain(|name| {
            connections
                .integration_of(name)
                .is_none_or(|integration| integration.devices.is_none())
        });
        names
    }

    /// Reads the state as the person behind a task sees it.
    pub(super) fn view_for<R>(
        &self,
        task: &Task<'_>,
        read: impl FnOnce(&State, &Run, View<'_>) -> R,
    ) -> Result<R, CallError> {
        let key = task.assignment.key.task;
        let found = self.control.local(|state| {
            let run = state.run(&key.run)?;
            Some(read(state, run, state.view_of_step(run, key.step)))
        });
        found.ok_or_else(|| CallError::failed(codes::NOT_FOUND, "the run no longer exists"))
    }

    /// This node's connections, with the integrations that are published now.
    pub(crate) fn connections(&self) -> Connections {
        self.all_connections()
            .denying(self.denied.clone())
            .taking(self.turn.clone())
    }

    fn all_connections(&self) -> Connections {
        let mut cached = self.connections.lock();
        let config = self.merged_config.get();
        let revision = self.control.local(State::documents_revision);
        let block_lists = self
            .control
            .local(|state| Vec::from_iter(state.stores().block_lists().cloned()));
        if let Some(cached) = &*cached
            && Arc::ptr_eq(&cached.config, &config)
            && cached.revision == revision
            && cached.block_lists == block_lists
        {
            return cached.connections.clone();
        }
        let in_use: Vec<Document> = self.control.local(|state| {
            let is_used = |document: &&Document| !config.connections.of_kind(&document.name).is_empty();
            state
                .documents(DocumentKind::Integration)
                .filter(is_used)
                .cloned()
                .collect()
        });
        let compiled = in_use.into_iter().map(|Document { name, text, .. }| {
            let failed = |problems| format!("this version cannot compile its integration: {problems}");
            (name, integration::compile(&text).map(Arc::new).map_err(failed))
        });
        // Examples run without a cluster, so an integration can name only a built-in mapping.
        let mappings: Vec<Document> = self.control.local(|state| {
            let replaces = |document: &&Document| mapping::library::text(&document.name).is_some();
            state
                .documents(DocumentKind::Mapping)
                .filter(replaces)
                .cloned()
                .collect()
        });
        let texts = mappings
            .iter()
            .map(|document| (document.name.as_str(), &*document.text));
        let connections = config
            .connections
            .with_published(compiled.collect())
            .with_mappings(texts)
            .with_own(&block_lists, store::BLOCK_LIST_KIND, Arc::new(store::BlockList))
            .metered(crate::metrics::count_call);
        cached
            .insert(CachedConnections {
                config,
                revision,
                block_lists,
                connections,
            })
            .connections
            .clone()
    }

    /// Runs a loop for each name that the configuration has now or gains by a reload. A loop must end by itself when
    /// its name is gone, so that a reload never cuts a call short. Never returns.
    pub(crate) async fn for_each_configured<F: Future<Output = ()>>(
        &self,
        names: fn(&Config) -> Vec<String>,
        run: impl Fn(String) -> F,
    ) {
        let mut config = self.config.clone();
        let (mut running, mut loops) = (BTreeSet::new(), FuturesUnordered::new());
        loop {
            for name in names(&config.borrow_and_update()) {
                if running.insert(name.clone()) {
                    loops.push(run(name.clone()).map(|()| name));
                }
            }
            tokio::select! {
                Some(name) = loops.next() => {
                    running.remove(&name);
                }
                Ok(()) = config.changed() => {}
                else => std::future::pending().await,
            }
        }
    }

    /// Calls an action on a connection of any kind, as a part of `task`.
    pub(crate) async fn call(
        &self,
        connection: &str,
        action: &str,
        parameters: &Value,
        task: &Task<'_>,
    ) -> Result<Value, CallError> {
        let call = Call {
            action,
            parameters,
            idempotency_key: &task.idempotency_key,
            read_deadline: task.read_deadline,
            evidence: None,
        };
        let evidence = TaskEvidence {
            context: self,
            task,
            has_secret_values: false,
        };
        self.connections().call(connection, &evidence.lend_to(call)).await
    }

    /// Hands a task to the connection that it names, or else to the only one that provides its action.
    pub(crate) async fn forward(&self, task: &Task<'_>) -> Result<Value, CallError> {
        let action = &task.assignment.action;
        let connection = self
            .connections()
            .choose(task.parameters["connection"].as_str(), action)?;
        self.call(&connection, action, &task.parameters, task).await
    }

    /// Commits a command for a person whose linked account has asked for it. `apply` checks that person's roles.
    pub(crate) async fn submit_as(
        &self,
        person: String,
        request: Option<RequestId>,
        command: Command,
    ) -> Result<Result<(), Refusal>, CallError> {
        let actor = Actor::Operator(person);
        match self
            .control
            .submit(Envelope {
                request,
                actor,
                command,
            })
            .await
        {
            Ok((_, Reply::Refused(refusal))) => Ok(Err(refusal)),
            Ok(_) => Ok(Ok(())),
            Err(error) => Err(CallError::failed(codes::UNAVAILABLE, error.to_string())),
        }
    }

    /// Commits a command in the leader's name. It must be idempotent, because an error can leave its fate open.
    pub(crate) async fn submit(&self, command: Command) -> Result<Reply, CallError> {
        let envelope = Envelope {
            request: None,
            actor: Actor::Leader,
            command,
        };
        match self.control.submit(envelope).await {
            Ok((_, Reply::Refused(refusal))) => Err(CallError::failed(codes::REFUSED, refusal.to_string())),
            Ok((_, reply)) => Ok(reply),
            Err(error) => Err(CallError::failed(codes::UNAVAILABLE, error.to_string())),
        }
    }
}
