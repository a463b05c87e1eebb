//! The measures in force: what runs asked for, beside what agents observe.
//!
//! Nothing is stored for this. What was asked comes from the tasks of the runs, and what is observed from the last status
//! of each agent. Nobody observes a measure behind a connection.

use std::collections::BTreeMap;

use catalogue::CONNECTION;
use catalogue::measure::Kind;
use ipnet::IpNet;
use serde_json::Value;

use crate::id::{AgentId, RunId};
use crate::limits::{MEASURE_ABSENT_SHOWN_MS, MEASURE_REPORTED_MS};
use crate::names::HostNames;
use crate::sources::parsed;
use crate::state::access::View;
use crate::state::undo::TaskEffect;
use crate::state::{Agent, Run, State, TaskStatus};
use crate::time::Timestamp;

/// Where a measure is in force.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// On this host, by its agent.
    Host(AgentId),
    /// In the system behind this connection.
    Connection(String),
}

/// What names one measure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// What was done.
    pub kind: Kind,
    /// Where.
    pub place: Place,
    /// To what: see [`Kind::subjects`].
    pub subject: String,
}

/// One run's order, which no later task has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    /// When its task ended.
    pub at: Timestamp,
    /// None: it lasts until it is lifted.
    pub until: Option<Timestamp>,
    /// The task may not have taken effect.
    pub is_in_doubt: bool,
}

/// What an agent last said about a measure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Observation {
    /// It is in force.
    InForce,
    /// It is not in force, although no run has ended it.
    Absent,
    /// No agent says.
    #[default]
    Unknown,
}

/// Both sides of one measure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Measure {
    /// Empty if only the agent knows of it.
    pub asked: BTreeMap<RunId, Order>,
    /// What the agent says.
    pub observed: Observation,
    /// When it ends, by the agent.
    pub observed_until: Option<Timestamp>,
    /// The runs that hold it, by the agent.
    pub observed_runs: Vec<String>,
}

/// The measures that one person may see.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Active {
    /// By kind, place and subject.
    pub measures: BTreeMap<Key, Measure>,
    /// Runs that began measures over a connection, and have lost their tasks. Those measures are missing.
    pub forgotten_runs: usize,
}

/// The measures behind connections. They are gathered run by run, so the caller need not hold the state throughout.
#[derive(Default)]
pub struct ConnectionMeasures(Vec<Change>);

/// A task that began or ended a measure.
struct Change {
    /// The order of changes: the task's end and its token.
    when: (Timestamp, u64),
    key: Key,
    /// What the other system calls the account or the device. Tasks may spell its name differently.
    foreign_id: Option<String>,
    run: RunId,
    effect: Effect,
}

enum Effect {
    Begins(Order),
    EndsOwnOrder,
    EndsAllOrders,
}

impl Key {
    /// Whether the measure is on this host. Another system's isolation is, if it names the host.
    pub fn is_on(&self, agent: &Agent) -> bool {
        match &self.place {
            Place::Host(host) => *host == agent.id,
            Place::Connection(_) => self.kind == Kind::Isolation && HostNames::of(agent).bears(&self.subject),
        }
    }
}

impl ConnectionMeasures {
    /// Notes what a run began and ended. The order of the runs does not matter.
    pub fn add(&mut self, run: &Run) {
        if steps_of(run).any(|(step, ..)| run.steps[usize::from(step)].is_call()) {
            let is_remote = |change: &Change| matches!(change.key.place, Place::Connection(_));
            self.0.extend(changes_of(run).into_iter().filter(is_remote));
        }
    }

    /// The measures that were asked for, and have neither been ended nor run out.
    pub fn in_force(self, now: Timestamp) -> impl Iterator<Item = Key> {
        let lasts = move |order: &Order| order.until.is_none_or(|until| until > now);
        let measures = asked(self.0).into_iter();
        measures.filter_map(move |(key, measure)| measure.asked.values().any(lasts).then_some(key))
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

/// The measures within a person's scope. It walks all runs and agents.
pub fn active(state: &State, view: View<'_>, now: Timestamp) -> Active {
    let mut measures = asked(state.runs_newest_first().flat_map(changes_of).collect());
    measures.retain(|key, measure| {
        measure.asked.retain(|run, order| {
            let is_visible = match &key.place {
                Place::Host(host) => view.has_host(host),
                Place::Connection(_) => {
                    view.check_run(*run).is_ok()
                        || (key.kind == Kind::Isolation && view.has_device(&key.subject))
                }
            };
            is_visible && order.until.is_none_or(|until| until > now)
        });
        !measure.asked.is_empty()
    });
    let mut reported = BTreeMap::new();
    for agent in state
        .agents()
        .filter(|agent| agent.revoked.is_none() && view.has_host(&agent.id))
    {
        add_observed(agent, now, &mut reported);
    }
    measures.retain(|key, measure| match &key.place {
        Place::Host(host) if !reported.contains_key(key) => state
            .agent(host)
            .is_some_and(|agent| judge_unlisted(agent, key.kind, measure, now)),
        _ => true,
    });
    for (key, observed) in reported {
        let asked = measures.remove(&key).unwrap_or_default().asked;
        measures.insert(key, Measure { asked, ..observed });
    }
    let is_forgotten = |run: &&Run| {
        let is_call = |step: u16| run.steps[usize::from(step)].is_call();
        run.trimmed && steps_of(run).any(|(step, _, begins)| begins && is_call(step)) && view.has_run(run)
    };
    Active {
        measures,
        forgotten_runs: state.runs_newest_first().filter(is_forgotten).count(),
    }
}

/// What one agent last said about the measures on its host.
pub fn observed(agent: &Agent, now: Timestamp) -> BTreeMap<Key, Measure> {
    let mut measures = BTreeMap::new();
    add_observed(agent, now, &mut measures);
    measures
}

/// Replays the tasks that began and ended measures.
fn asked(mut changes: Vec<Change>) -> BTreeMap<Key, Measure> {
    changes.sort_by_key(|change| change.when);
    let mut measures = BTreeMap::<Key, Measure>::new();
    let mut spellings = BTreeMap::<Key, Vec<Key>>::new();
    for change in changes {
        let Change { key, run, effect, .. } = change;
        let by_id = change.foreign_id.map(|subject| Key {
            subject,
            ..key.clone()
        });
        match effect {
            Effect::Begins(mut order) => {
                if let Some(by_id) = by_id {
                    spellings.entry(by_id).or_default().push(key.clone());
                }
                let orders = &mut measures.entry(key).or_default().asked;
                // A repeat never shortens a block.
                if let Some(earlier) = orders.get(&run) {
                    order.until = order.until.max(earlier.until);
                }
                orders.insert(run, order);
            }
            Effect::EndsOwnOrder => {
                measures.entry(key).or_default().asked.remove(&run);
            }
            Effect::EndsAllOrders => {
                measures.remove(&key);
                for same in by_id
                    .and_then(|by_id| spellings.remove(&by_id))
                    .unwrap_or_default()
                {
                    measures.remove(&same);
                }
                // On a host, the end of a network's block also ends those within it.
                if let (Kind::Block, Place::Host(_), Ok(network)) =
                    (key.kind, &key.place, key.subject.parse::<IpNet>())
                {
                    let first = Key {
                        subject: String::new(),
                        ..key.clone()
                    };
                    let of_host = measures
                        .range_mut(first..)
                        .take_while(|(other, _)| other.place == key.place);
                    of_host
                        .filter(|(other, _)| is_within(&other.subject, network))
                        .for_each(|(_, measure)| measure.asked.clear());
                }
            }
        }
    }
    measures
}

/// The steps that begin (true) or end measures.
fn steps_of(run: &Run) -> impl Iterator<Item = (u16, Kind, bool)> {
    (0..run.steps.len() as u16).filter_map(|step| match run.kind(step) {
        ("do", Some(action)) if run.steps[usize::from(step)].shared.is_some() => {
            Kind::of_action(action).map(|(kind, begins)| (step, kind, begins))
        }
        _ => None,
    })
}

fn changes_of(run: &Run) -> Vec<Change> {
    let mut changes = Vec::new();
    for (step, kind, begins) in steps_of(run) {
        let shared = run.steps[usize::from(step)].shared.as_ref();
        let shared = shared.and_then(|shared| shared.parameters.as_deref()).map(parsed);
        for view in run.tasks(step, 0) {
            let (task, done) = (view.task, run.has_done(step, view.item));
            let own = task.parameters.as_deref().map(parsed);
            let Some(parameters) = own.as_ref().or(shared.as_ref()) else {
                continue;
            };
            if done == TaskEffect::Nothing || parameters["dry_run"] == true {
                continue;
            }
            let at = task.ended_at.unwrap_or(task.queued_at);
            let place = match view.agent {
                Some(host) => Place::Host(host.clone()),
                None => Place::Connection(parameters[CONNECTION].as_str().unwrap_or_default().to_owned()),
            };
            for subject in kind.subjects(parameters) {
                let effect = match (begins, &place) {
                    (true, _) => Effect::Begins(Order {
                        at,
                        until: end_of(&place, parameters, view.output(), at),
                        is_in_doubt: done == TaskEffect::Perhaps,
                    }),
                    (false, _) if task.status != TaskStatus::Succeeded => continue,
                    // Only agents know which runs hold a measure.
                    (false, Place::Host(_)) if run.undoes(step).is_some() => Effect::EndsOwnOrder,
                    (false, _) => Effect::EndsAllOrders,
                };
                changes.push(Change {
                    when: (at, task.token),
                    key: Key {
                        kind,
                        place: place.clone(),
                        subject,
                    },
                    foreign_id: foreign_id(kind, &place, view.output()),
                    run: run.id,
                    effect,
                });
            }
        }
    }
    changes
}

/// An agent keeps the `ttl`. Another system does so only if it names the end.
fn end_of(place: &Place, parameters: &Value, output: Option<&str>, at: Timestamp) -> Option<Timestamp> {
    match place {
        Place::Host(_) => Some(at.plus_ms(catalogue::parse_duration(parameters["ttl"].as_str()?).ok()?)),
        Place::Connection(_) => parsed(output?)["until_ms"]
            .as_u64()
            .filter(|ms| *ms > 0)
            .map(Timestamp),
    }
}

fn foreign_id(kind: Kind, place: &Place, output: Option<&str>) -> Option<String> {
    let field = match (kind, place) {
        (Kind::Account, Place::Connection(_)) => "user_id",
        (Kind::Isolation, Place::Connection(_)) => "device_id",
        _ => return None,
    };
    let output = parsed(output?);
    let id = output[field].as_str().filter(|id| !id.is_empty());
    id.map(str::to_owned)
}

fn is_within(subject: &str, network: IpNet) -> bool {
    let other = subject
        .parse()
        .or_else(|_| subject.parse::<std::net::IpAddr>().map(IpNet::from));
    other.is_ok_and(|other: IpNet| network.contains(&other))
}

fn add_observed(agent: &Agent, now: Timestamp, measures: &mut BTreeMap<Key, Measure>) {
    let isolation = agent.observed.isolation.iter();
    let isolation = isolation.map(|one| (Kind::Isolation, "", &one.runs, Some(one.until), true));
    let others = agent
        .observed
        .measures
        .iter()
        .flat_map(|listed| &listed.measures)
        .filter_map(|one| {
            Some((
                Kind::named(&one.kind)?,
                one.subject.as_str(),
                &one.runs,
                one.until,
                one.is_in_force,
            ))
        });
    for (kind, subject, runs, until, is_in_force) in isolation.chain(others) {
        // No time counts while a host is off, so its last word stands.
        if agent.is_online() && until.is_some_and(|until| until <= now) {
            continue;
        }
        let key = Key {
            kind,
            place: Place::Host(agent.id.clone()),
            subject: subject.to_owned(),
        };
        // One key can be in several files. It is removed only while none has it.
        let measure = measures.entry(key).or_default();
        measure.observed = match is_in_force && measure.observed != Observation::Absent {
            true => Observation::InForce,
            false => Observation::Absent,
        };
        measure.observed_until = until;
        measure.observed_runs.extend(runs.iter().cloned());
        measure.observed_runs.sort();
        measure.observed_runs.dedup();
    }
}

/// Judges a measure that was asked for, and that the agent does not list. Returns whether it is still shown.
fn judge_unlisted(agent: &Agent, kind: Kind, measure: &mut Measure, now: Timestamp) -> bool {
    let listed = agent.observed.measures.as_ref();
    let is_complete = listed.is_some_and(|listed| kind == Kind::Isolation || listed.left_out == 0);
    // An agent that is away can only have reported what was asked well before it left.
    let heard_at = if agent.is_online() {
        now
    } else {
        agent.detached_at.unwrap_or_default()
    };
    let is_newer = |age_ms, than| {
        measure
            .asked
            .values()
            .any(|order| order.at.plus_ms(age_ms) > than)
    };
    if !is_complete || is_newer(MEASURE_REPORTED_MS, heard_at) {
        return agent.revoked.is_none();
    }
    // It was ended on the host, or the thing itself is gone. For a paused process that is the usual end.
    let is_shown = kind != Kind::Process && is_newer(MEASURE_ABSENT_SHOWN_MS, now);
    measure.observed = Observation::Absent;
    is_shown && agent.revoked.is_none()
}
