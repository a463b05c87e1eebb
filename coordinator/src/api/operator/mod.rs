//! The operator API, with one module per resource. `service` dispatches the calls.

mod active;
mod agent_search;
mod agents;
mod alerts;
mod allowlist;
mod approvals;
mod archived;
mod audit;
mod backtest;
mod backup;
mod board;
mod cluster;
mod connections;
mod constants;
mod containment;
mod continuation;
mod credentials;
mod custody;
mod documents;
mod evaluate;
mod event_search;
mod event_test;
mod events;
mod evidence;
mod explain;
mod export;
mod failures;
mod figures;
mod guards;
mod holds;
mod hooks;
mod hosts;
mod ids;
mod incident_rollback;
mod incidents;
mod library;
mod lift;
mod lists;
mod live;
mod notices;
mod plans;
mod playbooks;
mod policy;
mod queue;
mod readiness;
mod replay;
mod replays;
mod retention;
mod revocations;
mod roles;
mod rollback;
mod rotation;
mod rules;
mod run_commands;
mod runs;
mod scope;
mod service;
mod sessions;
mod signatures;
mod sources;
mod stop;
mod store_rows;
mod stored_connections;
mod stores;
mod submissions;
mod team;
mod tokens;
mod triggered_runs;
mod triggers;
mod users;
mod watch;
mod watchers;

use std::sync::Arc;

use engine::command::AccessCommand;
use engine::id::RequestId;
use engine::{Actor, Command, Envelope, Reply};
use tokio::sync::Semaphore;

use super::auth::Authorizer;
use super::health::Health;
use crate::actions;
use crate::authorities::LiveAuthorities;
use crate::control::Control;
use crate::error::{ApiError, invalid};
use crate::evidence::Evidence;
use crate::hooks::Hooks;
use crate::intake::Intake;

/// The size limit of a page, regardless of the requested limit.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// The default number of items per page.
const PAGE_DEFAULT: usize = 100;
/// The maximum number of items per page.
const PAGE_MAX: usize = 1_000;

/// The maximum number of plans that one node builds concurrently.
const CONCURRENT_PLANS_MAX: usize = 2;
/// The maximum number of submitted mails that one node reads concurrently.
const CONCURRENT_EVALUATIONS_MAX: usize = 2;

/// The operators' service.
pub(crate) struct Operators {
    control: Control,
    evidence: Evidence,
    health: Health,
    actions: actions::Context,
    intake: Intake,
    hooks: Arc<Hooks>,
    authorizer: Authorizer,
    about: NodeMetadata,
    /// Limits concurrent planning, which takes seconds of CPU on a large fleet.
    planning: Arc<Semaphore>,
    /// Limits the submitted mails that are read at once.
    reading_mails: Arc<Semaphore>,
    pub watchers: watchers::Watchers,
    compiled: engine::plan::CompiledPlaybooks,
    /// Sets of YARA rules that were checked before.
    rules: rules::Checked,
    /// A replay takes a second copy of the state: one at a time.
    replaying: Arc<Semaphore>,
    /// A large report takes much memory: one at a time.
    reporting: Semaphore,
}

/// What this node knows without the state.
pub(crate) struct NodeMetadata {
    /// The cluster's id.
    pub cluster: uuid::Uuid,
    /// The trust domain.
    pub trust_domain: String,
    /// This node's name.
    pub node_name: String,
    /// The CAs.
    pub authorities: LiveAuthorities,
}

impl Operators {
    /// Creates the service.
    pub fn new(
        control: Control,
        evidence: Evidence,
        health: Health,
        actions: actions::Context,
        hooks: Arc<Hooks>,
        authorizer: Authorizer,
        about: NodeMetadata,
    ) -> Operators {
        Operators {
            control,
            evidence,
            health,
            actions,
            intake: hooks.intake.clone(),
            hooks,
            authorizer,
            about,
            planning: Arc::new(Semaphore::new(CONCURRENT_PLANS_MAX)),
            reading_mails: Arc::new(Semaphore::new(CONCURRENT_EVALUATIONS_MAX)),
            watchers: watchers::Watchers::default(),
            compiled: engine::plan::CompiledPlaybooks::default(),
            rules: rules::Checked::default(),
            replaying: Arc::new(Semaphore::new(1)),
            reporting: Semaphore::new(1),
        }
    }

    fn history(&self) -> &crate::history::History {
        &self.actions.history
    }

    /// Commits a command of a person. A refusal is an error, and so is a change that only waits for approvers.
    async fn submit(&self, operator: String, request_id: &str, command: Command) -> Result<Reply, ApiError> {
        let envelope = Envelope {
            request: request(request_id)?,
            actor: Actor::Operator(operator),
            command,
        };
        match self.control.submit(envelope).await?.1 {
            Reply::Refused(refusal) => Err(refusal.into()),
            Reply::AwaitsApproval(id) => Err(ApiError::ApprovalNeeded {
                id,
                who: self
                    .control
                    .query(|state| team::who_can_answer(state, id))
                    .await?,
            }),
            reply => Ok(reply),
        }
    }

    async fn submit_access(
        &self,
        operator: String,
        request_id: &str,
        command: AccessCommand,
    ) -> Result<Reply, ApiError> {
        self.submit(operator, request_id, Command::Access(Box::new(command)))
            .await
    }
}

/// The page size for a requested limit.
fn page(limit: u32) -> usize {
    match limit {
        0 => PAGE_DEFAULT,
        limit => (limit as usize).min(PAGE_MAX),
    }
}

/// Fills a page up to its count or size limit. The flag is true if items remain.
fn fill<T>(things: impl Iterator<Item = T>, limit: usize, weigh: impl Fn(&T) -> usize) -> (Vec<T>, bool) {
    let mut page = Vec::new();
    let mut weight = 0;
    for thing in things {
        weight += weigh(&thing);
        if page.len() == limit || (weight > PAGE_BYTES_MAX && !page.is_empty()) {
            return (page, true);
        }
        page.push(thing);
    }
    (page, false)
}

/// Whether [`fill`] needs no more items than these.
fn is_filled<T>(things: &[T], limit: usize, weigh: impl Fn(&T) -> usize) -> bool {
    fill(things.iter(), limit, |thing| weigh(thing)).1
}

/// Parses a client's request id. None is generated here, so a repeat without an id is a new request.
fn request(id: &str) -> Result<Option<RequestId>, ApiError> {
    if id.is_empty() {
        return Ok(None);
    }
    parse("request_id", id).map(Some)
}

/// Parses a name.
fn parse<T: std::str::FromStr<Err = engine::id::InvalidId>>(
    field: &'static str,
    text: &str,
) -> Result<T, ApiError> {
    text.parse()
        .map_err(|error: engine::id::InvalidId| invalid(field, error))
}

/// Parses the JSON of a request's field. A name that is given twice is refused.
fn parse_json(field: &'static str, text: &str) -> Result<serde_json::Value, ApiError> {
    values::json::parse(text).map_err(|error| invalid(field, error))
}

fn not_found(what: &'static str, name: impl ToString) -> ApiError {
    ApiError::NotFound {
        what,
        name: name.to_string(),
    }
}
