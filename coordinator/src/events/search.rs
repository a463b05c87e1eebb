//! Searches for playbooks and for people.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use connect::{CallError, Connections, codes};
use engine::access::Scope;
use engine::names::add_aliases;
use engine::{State, Timestamp};
use eventstore::{Filter, Head, Query};
use expr::eval::{Condition, HostAliases, Requirement};
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::{Events, head_of, remote};

/// Events in one result, and their bytes.
pub(super) const FOUND_EVENTS_MAX: usize = 10_000;
pub(super) const FOUND_BYTES_MAX: usize = 12 << 20;
/// Host names that are looked up while the state is held.
const NAMES_AT_ONCE: usize = 256;
const CONNECTIONS_MAX: usize = 32;
/// How long a search waits for peers to fill a gap.
pub(super) const REPAIR_WAIT: Duration = Duration::from_secs(10);

/// A search as it was asked for.
pub(crate) struct Search {
    /// The name or number of an OCSF class.
    pub class: String,
    pub condition: Option<String>,
    pub inputs: Arc<Value>,
    pub config: Arc<Value>,
    pub within_ms: u64,
    pub limit: usize,
    /// Empty: the cluster's own events.
    pub connections: Vec<String>,
    /// The scope of the person who asks.
    pub scope: Scope,
}

/// A search that was checked.
pub(super) struct Criteria {
    pub class: u64,
    pub condition: Condition,
    pub since: Timestamp,
    pub until: Timestamp,
    pub limit: usize,
    /// The first error of the condition. Such an event neither matches nor is ruled out.
    failure: OnceLock<String>,
}

/// The result of a search, for the action and for the API.
#[derive(Default)]
pub(crate) struct Findings {
    /// The newest first.
    pub events: Vec<Value>,
    pub searched: u64,
    /// More events match, or may match.
    pub truncated: bool,
    /// Why some events could not be checked.
    pub incomplete: Option<String>,
}

impl Events {
    /// Sees every event that was acknowledged before the call. Dropping the future ends the search.
    pub(crate) async fn search(
        &self,
        search: Search,
        connections: &Connections,
    ) -> Result<Findings, CallError> {
        let mut criteria = Criteria::of(&search, self.control.raft().now())?;
        criteria
            .condition
            .add_aliases(&self.aliases_for(&criteria.condition).into());
        let criteria = Arc::new(criteria);
        let mut findings = if search.connections.is_empty() {
            self.search_store(&criteria, &search.scope).await?
        } else if search.scope.is_whole_fleet() {
            remote::search(&criteria, &search.connections, connections).await?
        } else {
            let message = format!(
                "a search in another system cannot be limited to the scope {}",
                search.scope
            );
            return Err(CallError::failed(codes::DENIED, message));
        };
        let failure = criteria
            .failure
            .get()
            .map(|why| format!("the condition fails for some events: {why}"));
        findings.incomplete = findings.incomplete.or(failure);
        findings.truncated |= findings.incomplete.is_some();
        Ok(findings)
    }

    /// The names of the agents that a condition may compare devices with.
    fn aliases_for(&self, condition: &Condition) -> HostAliases {
        let all_ids = |state: &State| state.agents().map(|agent| agent.id.to_string()).collect();
        let names = Vec::from_iter(
            condition
                .host_names()
                .unwrap_or_else(|| self.control.local(all_ids)),
        );
        let mut aliases = HostAliases::default();
        for names in names.chunks(NAMES_AT_ONCE) {
            self.control.local(|state| {
                for name in names {
                    add_aliases(&mut aliases, state, name);
                }
            });
        }
        aliases
    }

    async fn search_store(&self, criteria: &Arc<Criteria>, scope: &Scope) -> Result<Findings, CallError> {
        let read = self.control.query(|state| {
            let hosts = state
                .agents()
                .filter(|agent| scope.covers(&agent.labels))
                .map(|agent| agent.id.to_string());
            (
                head_of(state),
                (!scope.is_whole_fleet()).then(|| hosts.collect::<BTreeSet<_>>()),
            )
        });
        let (head, hosts) = read.await.map_err(unavailable)?;
        let findings = self.read_store(criteria.clone(), head, hosts.clone()).await?;
        if findings.incomplete.is_none() {
            return Ok(findings);
        }
        // The state shows a block just before the store has it. A second read waits for that.
        self.control.query(|_| ()).await.map_err(unavailable)?;
        let repaired = tokio::time::timeout(REPAIR_WAIT, self.repair(head, criteria.since.0)).await;
        tracing::debug!(?repaired, "a search found a gap in the stored events");
        self.read_store(criteria.clone(), head, hosts).await
    }

    async fn read_store(
        &self,
        criteria: Arc<Criteria>,
        head: Head,
        hosts: Option<BTreeSet<String>>,
    ) -> Result<Findings, CallError> {
        let permit = self
            .searching
            .clone()
            .acquire_owned()
            .await
            .map_err(unavailable)?;
        let cancelled = CancellationToken::new();
        let _cancel_on_drop = cancelled.clone().drop_guard();
        let findings = self.with_store(move |store| {
            let _permit = permit;
            let found = store.search(&Query {
                class: criteria.class,
                since_ms: criteria.since.0,
                head,
                hosts: hosts.as_ref(),
                filter: filter_of(criteria.condition.requirement()),
                // Text that does not parse passes here, and fails below.
                matches: &|json| serde_json::from_str(json).map_or(true, |event| criteria.matches(&event)),
                limit: criteria.limit,
                bytes_max: FOUND_BYTES_MAX,
                is_cancelled: &|| cancelled.is_cancelled(),
            })?;
            let events = found.events.iter().map(|(time_ms, json)| {
                let mut event: serde_json::Map<String, Value> = serde_json::from_str(json).ok()?;
                event.entry("time").or_insert((*time_ms).into());
                Some(event.into())
            });
            Ok(Findings {
                events: events.collect::<Option<_>>().ok_or(eventstore::Error::Damaged)?,
                searched: found.searched,
                truncated: found.has_more,
                incomplete: found.missing_until_ms.map(|until_ms| format!(
                    "events up to {} are missing: they are beyond the limits under [events] in coordinator.toml, or no coordinator that answers has them",
                    Timestamp(until_ms)
                )),
            })
        });
        findings.await.map_err(unavailable)
    }
}

impl Criteria {
    pub fn of(search: &Search, now: Timestamp) -> Result<Criteria, CallError> {
        let invalid = |message| CallError::failed(codes::PARAMETERS, message);
        let class = expr::ocsf::class_uid(&search.class).ok_or_else(|| {
            let name = values::first_chars(&search.class, 100).to_owned();
            let hint = expr::nearest::hint(&name, expr::ocsf::CLASSES.iter().map(|(_, name)| *name));
            invalid(format!("`{name}` is not an OCSF class; {hint}"))
        })?;
        if !(1..=FOUND_EVENTS_MAX).contains(&search.limit) || search.connections.len() > CONNECTIONS_MAX {
            return Err(invalid(format!(
                "a search must ask for 1 to {FOUND_EVENTS_MAX} events, from at most {CONNECTIONS_MAX} connections"
            )));
        }
        let condition = Condition::new(
            search.condition.as_deref().unwrap_or("true"),
            &search.inputs,
            &search.config,
        );
        Ok(Criteria {
            class,
            condition: condition.map_err(|problem| invalid(format!("`where`: {problem}")))?,
            since: Timestamp(now.0.saturating_sub(search.within_ms)),
            until: now,
            limit: search.limit,
            failure: OnceLock::new(),
        })
    }

    pub fn matches(&self, event: &Value) -> bool {
        self.condition.holds(event).unwrap_or_else(|why| {
            self.failure
                .get_or_init(|| values::first_chars(&why, 500).to_owned());
            false
        })
    }
}

/// The store's filter for a condition.
pub fn filter_of(requirement: Requirement<'_>) -> Filter<'_> {
    match requirement {
        Requirement::All(parts) => Filter::All(parts.into_iter().map(filter_of).collect()),
        Requirement::Any(parts) => Filter::Any(parts.into_iter().map(filter_of).collect()),
        Requirement::Field(test) => {
            let texts = test.texts.clone().map(Filter::HasText);
            let field = Filter::Field(test.path.clone(), Box::new(move |json| test.may_hold(json)));
            Filter::All(texts.into_iter().chain([field]).collect())
        }
    }
}

pub(super) fn unavailable(error: impl ToString) -> CallError {
    CallError::failed(codes::UNAVAILABLE, error.to_string())
}
