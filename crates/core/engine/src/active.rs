//! The measures in force: what runs asked for, beside what agents observe.
//!
//! Nothing is stored for this. What was asked comes from the tasks of the runs, and what is observed from the last status
//! of each agent. Nobody observes a measure behind a connection.

mod holders;
mod superseded;

use std::cell::OnceCell;
use std::collections::BTreeMap;

use catalogue::custom::Custom;
use catalogue::measure::{DEVICE_LABEL, Kind};
use catalogue::{Action, CONNECTION, Output};
use ipnet::IpNet;
use serde_json::{Value, json};

use crate::id::{AgentId, RunId};
use crate::limits::{MEASURE_ABSENT_SHOWN_MS, MEASURE_REPORTED_MS};
use crate::names::HostNames;
use crate::sources::parsed;
use crate::state::people::access::View;
use crate::state::runs::undo::TaskEffect;
use crate::state::{Agent, Run, State, TaskStatus};
use crate::time::Timestamp;

pub(crate) use holders::Holders;
pub(crate) use superseded::{SUPERSEDED, superseded_items};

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
    /// When its task ended, or began if it is pending.
    pub at: Timestamp,
    /// None: it lasts until it is lifted.
    pub until: Option<Timestamp>,
    /// The task may not have taken effect.
    pub is_in_doubt: bool,
    /// Its call is under way, as while an EDR waits for a device that is switched off. It is in doubt too.
    pub is_pending: bool,
    /// The step and the item of its task.
    task: (u16, u32),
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

/// Measures of different kinds and sites do not affect each other, so each pair is worked out alone. Sorts like
/// [`Place`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Site<'a> {
    Host(&'a AgentId),
    Connections,
}

/// A step that begins or ends measures.
struct MeasureStep<'a> {
    run: &'a Run,
    step: u16,
    action: &'static Action,
    kind: Kind,
    begins: bool,
    /// The parameters that its tasks share.
    shared: OnceCell<Option<Value>>,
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
    /// With [`Measure::inverse`].
    Begins(Order, String),
    EndsOwnOrder,
    EndsAllOrders,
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

impl ConnectionMeasures {
    /// Notes what a run began and ended. The order of the runs does not matter.
    pub fn add(&mut self, run: &Run) {
        for step in steps_of(run).filter(MeasureStep::has_calls) {
            for (item, _) in step.sites().filter(|(_, site)| *site == Site::Connections) {
                step.add_changes(item, &mut self.0);
            }
        }
    }

    /// The measures that were asked for, and have neither been ended nor run out.
    pub fn in_force(self, now: Timestamp) -> impl Iterator<Item = Key> {
        let lasts = move |order: &Order| order.until.is_none_or(|until| until > now);
        let measures = asked(self.0).into_iter();
        measures.filter_map(move |(key, measure)| measure.asked.values().any(lasts).then_some(key))
    }
}

impl Measure {
    /// The custom action that ends it, as the newest run that asked for it has that action.
    pub fn custom_inverse(&self, state: &State) -> Option<Custom> {
        let (run, order) = self.asked.last_key_value()?;
        state.run(run)?.declared(order.task.0).custom_action()?.inverse()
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
    let wants_kind = |kind: &Kind| filter.kinds.is_empty() || filter.kinds.contains(kind);
    let wants_site = |site: &Site<'_>| match (site, filter.host) {
        (Site::Host(id), Some(host)) => **id == host.id,
        _ => true,
    };
    let steps = state.runs_newest_first().flat_map(steps_of);
    let steps = Vec::from_iter(steps.filter(|step| wants_kind(&step.kind)));
    // A lead names a task by its step and item. Without a task, it comes from the agent.
    let mut leads = Vec::new();
    for (at, step) in steps.iter().enumerate() {
        let sites = step.sites().filter(|(_, site)| wants_site(site));
        leads.extend(sites.map(|(item, site)| ((step.kind, site), Some((at, item)))));
    }
    for agent in state.agents().filter(|agent| wants_site(&Site::Host(&agent.id))) {
        let kinds = agent.observed.reported().map(|one| one.kind).filter(wants_kind);
        leads.extend(kinds.map(|kind| ((kind, Site::Host(&agent.id)), None)));
    }
    leads.sort_by_key(|(group, _)| *group);

    let mut leads = leads.into_iter().peekable();
    let groups = std::iter::from_fn(move || {
        let (group, mut changes) = (leads.peek()?.0, Vec::new());
        while let Some((_, task)) = leads.next_if(|(next, _)| *next == group) {
            if let Some((at, item)) = task {
                steps[at].add_changes(item, &mut changes);
            }
        }
        let mut measures = asked(changes);
        measures.retain(|key, measure| keep_visible_orders(view, key, measure, now));
        if let (kind, Site::Host(host)) = group {
            let agent = state.agent(host).filter(|_| view.has_host(host));
            measures = agent.map_or_else(BTreeMap::new, |agent| with_observed(measures, agent, kind, now));
        }
        Some(measures)
    });
    groups
        .flatten()
        .filter(move |(key, _)| filter.host.is_none_or(|host| key.is_on(host)))
}

/// The isolations and blocks that a host's agent has carried out and that still last, the oldest first. Each has its run,
/// its action, and the parameters that give the same order for the time that is left.
pub fn leased_orders<'a>(state: &'a State, host: &AgentId, now: Timestamp) -> Vec<(RunId, &'a str, Value)> {
    let (steps, mut changes) = (state.runs_newest_first().flat_map(steps_of), Vec::new());
    for step in steps.filter(|step| matches!(step.kind, Kind::Isolation | Kind::Block)) {
        for (item, _) in step.sites().filter(|(_, site)| *site == Site::Host(host)) {
            step.add_changes(item, &mut changes);
        }
    }
    let mut orders = Vec::from_iter(asked(changes).into_values().flat_map(|measure| measure.asked));
    orders.sort_by_key(|(_, order)| order.at);
    let repeat = |(id, order): (RunId, Order)| {
        let (run, (step, item)) = (state.run(&id).filter(|_| !order.is_in_doubt)?, order.task);
        let left_s = Some(order.until?.0.saturating_sub(now.0) / 1_000).filter(|left_s| *left_s > 0)?;
        let shared = &run.steps[usize::from(step)].shared.as_ref()?.parameters;
        let mut parameters = parsed(run.task(step, item).parameters.as_ref().or(shared.as_ref())?);
        parameters["ttl"] = format!("{left_s}s").into();
        Some((id, run.kind(step).1?, parameters))
    };
    orders.into_iter().filter_map(repeat).collect()
}

/// Whether the newest task that has succeeded on a resource began its measure, or ended it. None: no such task is known.
///
/// A task that found the measure in force counts too.
pub fn is_resource_contained(state: &State, subject: &str) -> Option<bool> {
    let steps = state
        .runs_newest_first()
        .flat_map(steps_of)
        .filter(|step| step.kind == Kind::Resource);
    let ends = steps.flat_map(
        |MeasureStep {
             run,
             step,
             action,
             kind,
             begins,
             ..
         }| {
            let state = &run.steps[usize::from(step)];
            let succeeded = state
                .tasks
                .iter()
                .filter(|task| task.status == TaskStatus::Succeeded);
            succeeded.filter_map(move |task| {
                let parameters = parsed(
                    task.parameters
                        .as_ref()
                        .or(state.shared.as_ref()?.parameters.as_ref())?,
                );
                (action.subjects_in(kind, &parameters) == [subject]).then_some((
                    task.ended_at,
                    task.token,
                    begins,
                ))
            })
        },
    );
    ends.max().map(|(.., begins)| begins)
}

/// The runs that began measures over a connection, and have lost their tasks. [`active`] lacks those measures.
pub fn forgotten_runs(state: &State, view: View<'_>) -> usize {
    let runs = state.runs_newest_first();
    runs.filter(|run| is_forgotten(run) && view.has_run(run)).count()
}

fn is_forgotten(run: &Run) -> bool {
    run.trimmed && steps_of(run).any(|step| step.begins && step.has_calls())
}

/// Drops the orders that have run out, or that the person may not see. Returns whether any is left.
fn keep_visible_orders(view: View<'_>, key: &Key, measure: &mut Measure, now: Timestamp) -> bool {
    measure.asked.retain(|run, order| {
        let is_visible = match &key.place {
            Place::Host(host) => view.has_host(host),
            Place::Connection(_) => {
                view.check_run(*run).is_ok() || (key.kind == Kind::Isolation && view.has_device(&key.subject))
            }
        };
        is_visible && order.until.is_none_or(|until| until > now)
    });
    !measure.asked.is_empty()
}

/// Joins the measures of one kind that were asked for on a host with what its agent says.
fn with_observed(
    mut measures: BTreeMap<Key, Measure>,
    agent: &Agent,
    kind: Kind,
    now: Timestamp,
) -> BTreeMap<Key, Measure> {
    let mut reported = observed(agent, now);
    reported.retain(|key, _| key.kind == kind && agent.revoked.is_none());
    measures.retain(|key, measure| reported.contains_key(key) || judge_unlisted(agent, kind, measure, now));
    for (key, mut observed) in reported {
        let Measure { asked, inverse, .. } = measures.remove(&key).unwrap_or_default();
        if observed.inverse.is_empty() {
            observed.inverse = inverse;
        }
        measures.insert(key, Measure { asked, ..observed });
    }
    measures
}

/// Replays the tasks that began and ended measures.
fn asked(changes: Vec<Change>) -> BTreeMap<Key, Measure> {
    replay(changes, |_, _| {})
}

/// Like [`asked`]. It calls `ended` with each run that ends the orders of a measure, and with those orders.
fn replay(mut changes: Vec<Change>, mut ended: impl FnMut(RunId, &Measure)) -> BTreeMap<Key, Measure> {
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
            Effect::Begins(mut order, inverse) => {
                if let Some(by_id) = by_id {
                    spellings.entry(by_id).or_default().push(key.clone());
                }
                let measure = measures.entry(key).or_default();
                measure.inverse = inverse;
                let orders = &mut measure.asked;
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
                let others = by_id.and_then(|by_id| spellings.remove(&by_id));
                for same in others.iter().flatten().chain([&key]) {
                    measures.remove(same).inspect(|measure| ended(run, measure));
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
                        .for_each(|(_, measure)| ended(run, &std::mem::take(measure)));
                }
            }
        }
    }
    measures
}

fn steps_of(run: &Run) -> impl Iterator<Item = MeasureStep<'_>> {
    (0..run.steps.len() as u16).filter_map(move |step| measure_step(run, step))
}

fn measure_step(run: &Run, step: u16) -> Option<MeasureStep<'_>> {
    let action = run.steps[usize::from(step)]
        .shared
        .as_ref()
        .and_then(|_| run.action(step))?;
    let (kind, begins) = action.measure()?;
    Some(MeasureStep {
        run,
        step,
        action,
        kind,
        begins,
        shared: OnceCell::new(),
    })
}

impl<'a> MeasureStep<'a> {
    fn has_calls(&self) -> bool {
        self.run.steps[usize::from(self.step)].has_calls()
    }

    /// The item of each task, and where it acts.
    fn sites(&self) -> impl Iterator<Item = (u32, Site<'a>)> + use<'a> {
        let (run, step) = (self.run, self.step);
        let items = 0..run.steps[usize::from(step)].tasks.len() as u32;
        items.map(move |item| {
            (
                item,
                run.acting_agent(step, item).map_or(Site::Connections, Site::Host),
            )
        })
    }

    /// Notes what one task began or ended.
    fn add_changes(&self, item: u32, changes: &mut Vec<Change>) {
        let (run, step, kind) = (self.run, self.step, self.kind);
        let done = run.has_done(step, item);
        let Some(view) = run.tasks(step, item).next() else {
            return;
        };
        let (task, agent) = (view.task, run.acting_agent(step, item));
        let is_pending = agent.is_none() && task.status == TaskStatus::Started;
        let shared = self.shared.get_or_init(|| {
            let shared = run.steps[usize::from(step)].shared.as_ref();
            shared.and_then(|shared| shared.parameters.as_deref()).map(parsed)
        });
        let own = task.parameters.as_deref().map(parsed);
        let Some(parameters) = own.as_ref().or(shared.as_ref()) else {
            return;
        };
        if (done == TaskEffect::Nothing && !is_pending) || parameters["dry_run"] == true {
            return;
        }
        let at = task.ended_at.unwrap_or(task.queued_at);
        let place = match agent {
            Some(host) => Place::Host(host.clone()),
            None => Place::Connection(parameters[CONNECTION].as_str().unwrap_or_default().to_owned()),
        };
        // Hosts report their measures themselves.
        let answer = view.output().filter(|_| agent.is_none()).map(parsed);
        let output = answer
            .as_ref()
            .and_then(|answer| Output::read(view.action, answer).ok());
        let custom_inverse = self.action.custom().and_then(|_| self.action.undone_by());
        let to_undo =
            custom_inverse.map(|inverse| inverse.parameters_to_undo(parameters, &answer.unwrap_or_default()));
        let parameters = to_undo.as_ref().unwrap_or(parameters);
        for (number, subject) in self.action.subjects_in(kind, parameters).into_iter().enumerate() {
            let effect = match (self.begins, &place) {
                (true, _) => Effect::Begins(
                    Order {
                        at,
                        until: end_of(&place, parameters, output.as_ref(), at),
                        is_in_doubt: done != TaskEffect::Surely,
                        is_pending,
                        task: (step, item),
                    },
                    inverse_of(kind, parameters, number, &subject),
                ),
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
                foreign_id: output.as_ref().and_then(foreign_id),
                run: run.id,
                effect,
            });
        }
    }
}

/// The [`Measure::inverse`] of a task's subject with this number.
fn inverse_of(kind: Kind, parameters: &Value, number: usize, subject: &str) -> String {
    match kind {
        Kind::Resource => parameters.to_string(),
        Kind::Process => json!({"processes": [parameters["processes"][number]]}).to_string(),
        _ if kind.parameters_in(subject).is_some() => String::new(),
        _ => kind.inverse_parameters(parameters).to_string(),
    }
}

/// An agent keeps the `ttl`. Another system does so only if it names the end.
fn end_of(place: &Place, parameters: &Value, output: Option<&Output>, at: Timestamp) -> Option<Timestamp> {
    match place {
        Place::Host(_) => Some(at.plus_ms(catalogue::parse_duration(parameters["ttl"].as_str()?).ok()?)),
        Place::Connection(_) => match output? {
            Output::NetBlock(block) => block.until_ms.filter(|ms| *ms > 0).map(Timestamp),
            _ => None,
        },
    }
}

fn foreign_id(output: &Output) -> Option<String> {
    let id = match output {
        Output::AccountDisable(output) => &output.user_id,
        Output::AccountEnable(output) => &output.user_id,
        Output::HostIsolate(output) => &output.device_id,
        Output::HostRelease(output) => &output.device_id,
        _ => return None,
    };
    id.clone().filter(|id| !id.is_empty())
}

fn is_within(subject: &str, network: IpNet) -> bool {
    let other = subject
        .parse()
        .or_else(|_| subject.parse::<std::net::IpAddr>().map(IpNet::from));
    other.is_ok_and(|other: IpNet| network.contains(&other))
}

/// What one agent last said about the measures on its host.
pub fn observed(agent: &Agent, now: Timestamp) -> BTreeMap<Key, Measure> {
    let mut measures = BTreeMap::<Key, Measure>::new();
    for one in agent.observed.reported() {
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
