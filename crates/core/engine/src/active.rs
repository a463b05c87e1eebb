//! The measures in force: what runs asked for, beside what agents observe.
//!
//! It joins [the stored measures](crate::state::measures) with the last status of each agent.

pub mod consequences;
mod holders;

use std::collections::{BTreeMap, BTreeSet};

use catalogue::custom::Custom;
use catalogue::measure::{DEVICE_LABEL, Kind, Reading};
use serde_json::Value;

use crate::command::incidents::IncidentId;
use crate::id::{AgentId, RunId};
use crate::limits::MEASURE_ABSENT_SHOWN_MS;
use crate::names::HostNames;
use crate::sources::parsed;
use crate::state::measures::{self, Order, Progress};
use crate::state::people::access::View;
use crate::state::{Agent, State};
use crate::time::Timestamp;

pub use crate::state::measures::{Key, Place};
pub(crate) use holders::Holders;

/// What an agent or an integration last said about a measure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Observation {
    /// It is in force.
    InForce,
    /// It is not in force, although no run has ended it.
    Absent,
    /// Nobody says.
    #[default]
    Unknown,
}

/// Both sides of one measure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measure {
    /// See [`measures::Measure::id`]. 0 if only the agent knows of it, and below feature level 5.
    pub id: u64,
    /// The incidents that hold it. A person with a scope sees none.
    pub incidents: BTreeSet<IncidentId>,
    /// The longest order of each run. Empty if only the agent knows of it.
    pub asked: BTreeMap<RunId, Order>,
    /// What the agent says.
    pub observed: Observation,
    /// When it ends, by the agent.
    pub observed_until: Option<Timestamp>,
    /// The runs that hold it, by the agent.
    pub observed_runs: Vec<String>,
    /// The parameters of its inverse as JSON, by the agent or else by a task. Empty if the subject has them all, or if
    /// nobody knows them.
    pub inverse: String,
}

/// Narrows a list of measures before they are worked out.
#[derive(Clone, Copy, Debug, Default)]
pub struct Filter<'a> {
    /// Empty: all.
    pub kinds: &'a [Kind],
    /// Only the measures on this host: see [`Key::is_on`].
    pub host: Option<&'a Agent>,
}

impl Key {
    /// Whether the measure is on this host. Another system's isolation is, if it names the host.
    pub fn is_on(&self, agent: &Agent) -> bool {
        match &self.place {
            Place::Host(host) => *host == agent.id,
            Place::Connection(_) => {
                let is_device = |name: &String| name.eq_ignore_ascii_case(&self.subject);
                self.kind == Kind::Isolation
                    && (agent.labels.get(DEVICE_LABEL).is_some_and(is_device)
                        || HostNames::of(agent).bears(&self.subject))
            }
        }
    }
}

impl Measure {
    /// The custom action that ends it, as the newest run that asked for it has that action.
    pub fn custom_inverse(&self, state: &State) -> Option<Custom> {
        let (run, order) = self.asked.last_key_value()?;
        state
            .run(run)?
            .declared(order.task.step)
            .custom_action()?
            .inverse()
    }
}

impl Observation {
    /// The name in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            Observation::InForce => "in_force",
            Observation::Absent => "absent",
            Observation::Unknown => "unknown",
        }
    }
}

/// The measures within a person's scope, by kind, place and subject.
///
/// It notes where measures may be, which is cheap, and works out only those that are read.
pub fn active<'a>(
    state: &'a State,
    view: View<'a>,
    filter: Filter<'a>,
    now: Timestamp,
) -> impl Iterator<Item = (Key, Measure)> {
    let stored = state.measures();
    // None stands for all connections, which come after the hosts.
    let mut sites = Vec::new();
    for kind in Kind::ALL
        .into_iter()
        .filter(|kind| filter.kinds.is_empty() || filter.kinds.contains(kind))
    {
        let hosts = filter.host.map_or_else(
            || hosts_with(state, &stored, kind),
            |host| [host.id.clone()].into(),
        );
        sites.extend(hosts.into_iter().map(Some).chain([None]).map(|host| (kind, host)));
    }
    let of_site = move |(kind, host): (Kind, Option<AgentId>)| {
        let listed = |(key, measure): (&Key, &measures::Measure)| {
            Some((key.clone(), as_listed(state, view, key, measure, now)?))
        };
        match host {
            None => stored.behind_connections(kind).filter_map(listed).collect(),
            Some(host) => match state
                .agent(&host)
                .filter(|agent| agent.revoked.is_none() && view.has_host(&host))
            {
                Some(agent) => with_observed(
                    stored.on_host(&host, kind).filter_map(listed).collect(),
                    agent,
                    kind,
                    now,
                ),
                None => BTreeMap::new(),
            },
        }
    };
    sites
        .into_iter()
        .flat_map(of_site)
        .filter(move |(key, _)| filter.host.is_none_or(|host| key.is_on(host)))
}

/// The isolations and blocks that a host's agent has carried out and that still last, the oldest first. Each has its run,
/// its action, and the parameters that give the same order for the time that is left.
pub fn leased_orders<'a>(state: &'a State, host: &AgentId, now: Timestamp) -> Vec<(RunId, &'a str, Value)> {
    let stored = state.measures();
    let measures = [Kind::Isolation, Kind::Block]
        .into_iter()
        .flat_map(|kind| stored.on_host(host, kind));
    let mut orders = Vec::from_iter(measures.flat_map(|(_, measure)| &measure.orders));
    orders.sort_by_key(|order| order.at);
    let repeat = |order: &Order| {
        let run = state
            .run(&order.task.run)
            .filter(|_| order.progress == Progress::Done)?;
        let left_s = Some(order.until?.0.saturating_sub(now.0) / 1_000).filter(|left_s| *left_s > 0)?;
        let mut parameters = parsed(run.task_parameters(order.task.step, order.task.item)?);
        parameters["ttl"] = format!("{left_s}s").into();
        Some((run.id, run.kind(order.task.step).1?, parameters))
    };
    orders.into_iter().filter_map(repeat).collect()
}

/// The runs that began measures over a connection, and lost their tasks below feature level 5. [`active`] lacks those
/// measures.
pub fn forgotten_runs(state: &State, view: View<'_>) -> usize {
    let stored = state.measures();
    stored
        .forgotten
        .iter()
        .filter(|run| view.check_run(**run).is_ok())
        .count()
}

/// The hosts that have an order of this kind, or report such a measure.
fn hosts_with(state: &State, stored: &measures::Measures, kind: Kind) -> BTreeSet<AgentId> {
    let ordered = stored.of_kind(kind).filter_map(|(key, _)| match &key.place {
        Place::Host(host) => Some(host),
        Place::Connection(_) => None,
    });
    let reporting = state
        .agents()
        .filter(|agent| agent.observed.reported().any(|one| one.kind == kind));
    ordered.chain(reporting.map(|agent| &agent.id)).cloned().collect()
}

/// None: it has ended, or the person may see none of its orders.
fn as_listed(
    state: &State,
    view: View<'_>,
    key: &Key,
    stored: &measures::Measure,
    now: Timestamp,
) -> Option<Measure> {
    let is_visible = |order: &&Order| {
        matches!(key.place, Place::Host(_))
            || view.check_run(order.task.run).is_ok()
            || (key.kind == Kind::Isolation && view.has_device(&key.subject))
    };
    let counts = |order: &&Order| match order.progress {
        Progress::Owed => state.is_kept_up(stored, order),
        Progress::Pending | Progress::InDoubt | Progress::Done => order.lasts(now),
        Progress::Foreign => false,
    };
    let mut orders = Vec::from_iter(stored.orders.iter().filter(counts).filter(is_visible));
    orders.sort_by_key(|order| order.until);
    let holds = state
        .measures
        .live_holds(key, &state.incidents, now)
        .filter(|_| view.is_whole_fleet());
    let observed = match stored.reading {
        Some(Reading::Gone) => return None,
        Some(Reading::InForce) => Observation::InForce,
        Some(Reading::Absent) => Observation::Absent,
        Some(Reading::Failed) | None => Observation::Unknown,
    };
    (!orders.is_empty()).then(|| Measure {
        id: state.measures.get(key).map_or(0, |stored| stored.id),
        incidents: holds.map(|(_, incident)| incident.id).collect(),
        asked: orders.iter().map(|order| (order.task.run, **order)).collect(),
        observed,
        inverse: stored.inverse.clone(),
        ..Measure::default()
    })
}

/// Joins the measures of one kind that were asked for on a host with what its agent says.
fn with_observed(
    mut measures: BTreeMap<Key, Measure>,
    agent: &Agent,
    kind: Kind,
    now: Timestamp,
) -> BTreeMap<Key, Measure> {
    let mut reported = observed(agent, now);
    reported.retain(|key, _| key.kind == kind);
    measures.retain(|key, measure| reported.contains_key(key) || judge_unlisted(agent, kind, measure, now));
    for (key, mut observed) in reported {
        let Measure {
            id,
            incidents,
            asked,
            inverse,
            ..
        } = measures.remove(&key).unwrap_or_default();
        if observed.inverse.is_empty() {
            observed.inverse = inverse;
        }
        measures.insert(
            key,
            Measure {
                id,
                incidents,
                asked,
                ..observed
            },
        );
    }
    measures
}

/// What one agent last said about the measures on its host.
pub fn observed(agent: &Agent, now: Timestamp) -> BTreeMap<Key, Measure> {
    let mut measures = BTreeMap::<Key, Measure>::new();
    for one in agent
        .observed
        .reported()
        .filter(|one| !agent.observed.is_container_gone(one))
    {
        // No time counts while a host is off, so its last word stands.
        if agent.is_online() && one.until.is_some_and(|until| until <= now) {
            continue;
        }
        let key = Key {
            kind: one.kind,
            place: Place::Host(agent.id.clone()),
            subject: one.subject.to_owned(),
        };
        // One key can be in several files. It is removed only while none has it.
        let measure = measures.entry(key).or_default();
        measure.observed = match one.is_in_force && measure.observed != Observation::Absent {
            true => Observation::InForce,
            false => Observation::Absent,
        };
        measure.observed_until = one.until;
        if measure.inverse.is_empty() {
            one.inverse.clone_into(&mut measure.inverse);
        }
        measure.observed_runs.extend(one.runs.iter().cloned());
        measure.observed_runs.sort();
        measure.observed_runs.dedup();
    }
    measures
}

/// Judges a measure that was asked for, and that the agent does not list. Returns whether it is still shown.
fn judge_unlisted(agent: &Agent, kind: Kind, measure: &mut Measure, now: Timestamp) -> bool {
    let newest = measure
        .asked
        .values()
        .filter(|order| order.holds(now))
        .map(|order| order.at)
        .max();
    let Some(at) = newest.filter(|at| agent.would_list(kind, *at, now)) else {
        return true;
    };
    // It was ended on the host, or the thing itself is gone. For a paused process that is the usual end.
    measure.observed = Observation::Absent;
    kind != Kind::Process && (at.plus_ms(MEASURE_ABSENT_SHOWN_MS) > now || !measure.incidents.is_empty())
}
