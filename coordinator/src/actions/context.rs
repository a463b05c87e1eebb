//! What actions work with.

use std::sync::Arc;

use connect::intel::Intel;
use connect::{Call, CallError, Connections, codes};
use engine::command::DocumentKind;
use engine::state::Document;
use engine::{Actor, Command, Envelope, Reply};
use parking_lot::Mutex;
use serde_json::Value;

use super::Task;
use super::incident::tickets::Tickets;
use super::outbox::Outbox;
use crate::config::Config;
use crate::control::Control;
use crate::events::Events;
use crate::evidence::Evidence;

/// The parts of a node that actions use. A clone shares them.
#[derive(Clone)]
pub struct Context {
    pub(crate) control: Control,
    pub(crate) evidence: Evidence,
    pub(crate) events: Events,
    pub(crate) config: Arc<Config>,
    pub(crate) outbox: Outbox,
    pub(super) intel: Intel,
    pub(super) tickets: Tickets,
    /// The connections, and the revision of the documents whose integrations they know.
    connections: Arc<Mutex<(Connections, u64)>>,
}

impl Context {
    pub(crate) fn new(
        control: Control,
        evidence: Evidence,
        config: Arc<Config>,
        connections: Connections,
    ) -> Context {
        Context {
            events: Events::new(control.clone(), config.clone()),
            outbox: Outbox::new(control.clone()),
            control,
            evidence,
            config,
            intel: Intel::default(),
            tickets: Tickets::default(),
            connections: Arc::new(Mutex::new((connections, 0))),
        }
    }

    /// This node's connections, with the integrations that are published now.
    pub(crate) fn connections(&self) -> Connections {
        let mut cached = self.connections.lock();
        let (connections, revision) = &mut *cached;
        let changed: Option<Vec<Document>> = self.control.local(|state| {
            let is_outdated = std::mem::replace(revision, state.documents_revision()) != *revision;
            is_outdated.then(|| state.documents(DocumentKind::Integration).cloned().collect())
        });
        if let Some(documents) = changed {
            let in_use = documents
                .into_iter()
                .filter(|document| !connections.of_kind(&document.name).is_empty());
            let compiled = in_use.map(|Document { name, text, .. }| {
                let integration = integration::compile(&text).map(Arc::new);
                (
                    name,
                    integration.map_err(|problems| {
                        format!("this version cannot compile its integration: {problems}")
                    }),
                )
            });
            *connections = connections.with_published(compiled.collect());
        }
        connections.clone()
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
        };
        self.connections().call(connection, &call).await
    }

    /// Hands a task to the connection that it names, or else to the only one that provides its action.
    pub(crate) async fn forward(&self, task: &Task<'_>) -> Result<Value, CallError> {
        let action = &task.assignment.action;
        let connection = self
            .connections()
            .choose(task.parameters["connection"].as_str(), action)?;
        self.call(&connection, action, &task.parameters, task).await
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
