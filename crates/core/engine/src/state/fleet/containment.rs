//! Alarms about contained hosts: a measure has ended without a task, or the agent has gone.
//!
//! Root on the host can delete the agent's records, so the cluster compares each status with the one before it.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::measure::Kind;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::agents::{Agent, Observed};
use crate::command::Measures;
use crate::id::AgentId;
use crate::level::MEASURES_LEVEL;
use crate::limits::{
    CONTAINED_AWAY_MS, CONTAINED_MS, LIFT_REPORTED_MS, LOST_MEASURE_ALARM_MS, LOST_MEASURES_MAX,
    MEASURE_REPORTED_MS,
};
use crate::sources::parsed;
use crate::state::measures::Key;
use crate::state::outbox::RunContext;
use crate::state::timers::Timer;
use crate::state::{ApplyContext, Run, State, TaskStatus};
use crate::time::Timestamp;

const GONE_CODE: &str = "agent_gone";
const GONE: &str = "its host is contained, and its agent is stopped, removed or cut off: nobody sees whether the \
                    measures hold. Look at the host's console";

/// The state of one host's alarms. Empty below [`MEASURES_LEVEL`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(in crate::state) struct Containment {
    /// When a task last may have lifted a measure. It goes by kind, because one task can end several measures, and can
    /// spell their subjects differently.
    lifted_at: BTreeMap<Kind, Timestamp>,
    /// When a task last disabled, paused or removed something.
    contained_at: Option<Timestamp>,
    /// The last list of measures, while the agent reports none, as it does right after its start.
    last_known: Option<Measures<Timestamp>>,
    lost: Vec<Lost>,
    /// The time of its [`Timer::Absence`]. Hosts share such a timer, so it is never moved.
    check_at: Option<Timestamp>,
    is_gone: bool,
}

/// A measure that has ended without a task.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Lost {
    kind: Kind,
    subject: String,
    at: Timestamp,
}

impl Containment {
    pub(super) fn is_empty(&self) -> bool {
        *self == Containment::default()
    }

    /// Forgets all but its timer, which other hosts may share.
    pub(super) fn clear(&mut self) {
        *self = Containment {
            check_at: self.check_at,
            ..Containment::default()
        };
    }
}

impl Lost {
    fn is_recent(&self, now: Timestamp) -> bool {
        self.at.plus_ms(LOST_MEASURE_ALARM_MS) > now
    }

    fn in_words(&self) -> String {
        let name = format!("{} {}", self.kind.as_str(), self.subject);
        format!(
            "the measure `{}` was ended on the host, not by a run: order it again, or accept that with `cordon lift`",
            name.trim_end()
        )
    }
}

impl Agent {
    pub(super) fn containment_alarms(&self, now: Timestamp) -> impl Iterator<Item = String> {
        let lost = self
            .containment
            .lost
            .iter()
            .filter(move |lost| lost.is_recent(now));
        let gone = self.containment.is_gone.then(|| GONE.to_owned());
        lost.map(Lost::in_words)
            .chain(gone)
            .filter(|_| self.revoked.is_none())
    }

    /// A block does not count, because whole fleets get one. Nor does an old removal, because it has no end.
    pub(super) fn is_contained(&self, at: Timestamp) -> bool {
        let is_recent = self
            .containment
            .contained_at
            .is_some_and(|then| then.plus_ms(CONTAINED_MS) > at);
        self.observed.reported().any(|one| match one.kind {
            Kind::Isolation => one.until > Some(at),
            Kind::Block => false,
            _ => is_recent,
        })
    }
}

impl Run {
    /// Notes the end of a task that begins or lifts measures on a host.
    pub(in crate::state) fn note_measures(&self, step: u16, item: u32, ctx: &mut RunContext<'_>) {
        let task = self.task(step, item);
        if ctx.level < MEASURES_LEVEL || task.token == 0 || self.impact(step) != catalogue::Impact::Contain {
            return;
        }
        let agent = self
            .acting_agent(step, item)
            .and_then(|id| ctx.agents.get_mut(id));
        let (Some(agent), Some((kind, begins))) = (agent, self.kind(step).1.and_then(Kind::of_action)) else {
            return;
        };
        let containment = &mut agent.containment;
        let has_succeeded = task.status == TaskStatus::Succeeded;
        if begins && !matches!(kind, Kind::Isolation | Kind::Block) {
            containment.contained_at = Some(ctx.now);
        }
        // A task that fails may take back what the agent has reported meanwhile.
        if !begins || !has_succeeded {
            containment.lifted_at.insert(kind, ctx.now);
        } else if kind == Kind::Isolation {
            containment.lifted_at.remove(&kind);
        }
        if !begins && has_succeeded && !containment.lost.is_empty() {
            let shared = self.steps[usize::from(step)].shared.as_ref();
            let parameters = task
                .parameters
                .as_deref()
                .or_else(|| shared?.parameters.as_deref());
            let subjects = kind.subjects(&parameters.map(parsed).unwrap_or_default());
            containment
                .lost
                .retain(|lost| lost.kind != kind || !subjects.contains(&lost.subject));
        }
    }
}

impl State {
    /// Raises an alarm for each measure that was in force, and is not in the new status, unless its end is expected.
    pub(super) fn compare_measures(&mut self, id: &AgentId, new: &Observed, ctx: &mut ApplyContext<'_>) {
        let Some(agent) = self
            .agents
            .get(id)
            .filter(|_| self.feature_level() >= MEASURES_LEVEL)
        else {
            return;
        };
        let (now, mut containment, mut old) = (self.now, agent.containment.clone(), agent.observed.clone());
        old.measures = old.measures.or(containment.last_known.take());
        let (before, after) = (in_force(&old), in_force(new));
        containment
            .lifted_at
            .retain(|_, at| at.plus_ms(LIFT_REPORTED_MS) > now);
        containment.lost.retain(|lost| {
            lost.is_recent(now) && after.get(&(lost.kind, lost.subject.as_str())) != Some(&true)
        });
        let is_complete = new.measures.as_ref().is_some_and(|all| all.left_out == 0);
        let unlisted = before
            .keys()
            .filter(|name| is_complete && !after.contains_key(*name));
        let timed = Vec::from_iter(
            new.reported()
                .filter_map(|one| Some(((one.kind, one.subject), one.until?))),
        );
        for ((kind, subject), end) in unlisted.map(|name| (*name, now)).chain(timed.iter().copied()) {
            self.measures.limit_orders(&Key::on_host(id, kind, subject), end);
        }
        let mut ended = BTreeSet::new();
        for one in old.reported() {
            let name = (one.kind, one.subject);
            let has_ended = match (after.get(&name), one.kind) {
                (Some(is_in_force), _) => !is_in_force,
                // A replaced machine has an alarm of its own.
                (None, Kind::Isolation) => agent.lost_isolation_until.is_none(),
                // The process is gone.
                (None, Kind::Process) => false,
                (None, _) => is_complete,
            };
            let has_run_out = one
                .until
                .is_some_and(|until| until <= now.plus_ms(MEASURE_REPORTED_MS));
            if before[&name] && has_ended && !has_run_out && !containment.lifted_at.contains_key(&one.kind) {
                ended.insert(name);
            }
        }
        let is_gone = |name: &&(Kind, &str)| {
            name.0 == Kind::Process
                && is_complete
                && !after.contains_key(name)
                && !self.is_changing(agent, name.0)
        };
        let containers = new
            .reported()
            .filter(|one| new.is_container_gone(one))
            .map(|one| (one.kind, one.subject));
        for (kind, subject) in Vec::from_iter(before.keys().filter(is_gone).copied().chain(containers)) {
            self.measures
                .end_as_gone(&Key::on_host(id, kind, subject), &mut ctx.out.measures);
        }
        // Copies of a machine take turns in reporting, and have an alarm of their own.
        ended.retain(|(kind, _)| !agent.machines.is_copied() && !self.is_changing(agent, *kind));
        for (kind, subject) in ended.into_iter().take(LOST_MEASURES_MAX) {
            let lost = Lost {
                kind,
                subject: subject.to_owned(),
                at: now,
            };
            self.announce_alarm(id, "measure_lost", &lost.in_words(), ctx);
            self.note_lost_measure(id, kind, subject, ctx);
            containment.lost.insert(0, lost);
        }
        for ((kind, subject), end) in timed {
            self.note_reported_end(&Key::on_host(id, kind, subject), end);
        }
        containment.lost.truncate(LOST_MEASURES_MAX);
        containment.last_known = old.measures.filter(|_| new.measures.is_none());
        if let Some(agent) = self.agents.get_mut(id) {
            agent.containment = containment;
        }
    }

    /// Ends the alarm about an agent's absence. It comes before the new session is stored.
    pub(super) fn note_return(&mut self, id: &AgentId, ctx: &ApplyContext<'_>) {
        let (now, level) = (self.now, self.feature_level());
        let restored_at = self.nodes.restored.as_ref().map(|restored| restored.at);
        let Some(agent) = self.agents.get_mut(id).filter(|_| level >= MEASURES_LEVEL) else {
            return;
        };
        let lifted_at = &mut agent.containment.lifted_at;
        // The agent may have left before it could report a lift.
        if let Some(left_at) = agent.detached_at {
            let unreported = lifted_at
                .values_mut()
                .filter(|at| at.plus_ms(LIFT_REPORTED_MS) > left_at);
            unreported.for_each(|at| *at = now);
        }
        // A restored cluster does not know what was lifted after its backup.
        if agent.last_attached_at < restored_at {
            lifted_at.extend(agent.observed.reported().map(|one| (one.kind, now)));
        }
        if std::mem::take(&mut agent.containment.is_gone) {
            self.record(
                ctx,
                "agent.alarm_over",
                id.to_string(),
                &json!({"code": GONE_CODE}),
            );
        }
    }

    /// If the agent of a contained host is away, sets the time by which it must be back, or raises the alarm.
    pub(super) fn watch_absence(&mut self, id: &AgentId, ctx: &mut ApplyContext<'_>) {
        let level = self.feature_level();
        let Some(agent) = self.agents.get_mut(id).filter(|_| level >= MEASURES_LEVEL) else {
            return;
        };
        let is_new =
            agent.revoked.is_none() && !agent.containment.is_gone && agent.containment.check_at.is_none();
        let Some(left_at) = agent.detached_at.filter(|at| is_new && agent.is_contained(*at)) else {
            return;
        };
        let due = left_at.plus_ms(CONTAINED_AWAY_MS);
        if due > self.now {
            agent.containment.check_at = Some(due);
            self.timers.change(Timer::Absence, None, Some(due));
        } else {
            agent.containment.is_gone = true;
            ctx.out.presence = true;
            self.announce_alarm(id, GONE_CODE, GONE, ctx);
        }
    }

    /// Handles [`Timer::Absence`].
    pub(in crate::state) fn check_absences(&mut self, ctx: &mut ApplyContext<'_>) {
        let is_due = |agent: &&Agent| agent.containment.check_at.is_some_and(|at| at <= self.now);
        let due = Vec::from_iter(self.agents.iter().filter(is_due).map(|agent| agent.id.clone()));
        for id in due {
            if let Some(agent) = self.agents.get_mut(&id) {
                agent.containment.check_at = None;
            }
            self.watch_absence(&id, ctx);
        }
        self.check_retirements(ctx);
    }

    /// Sets the timers of this module again, after a snapshot was read.
    pub(crate) fn index_absences(&mut self) {
        for agent in self.agents.iter() {
            self.timers
                .change(Timer::Absence, None, agent.containment.check_at);
            self.timers.change(
                Timer::Absence,
                None,
                agent.retirement.and_then(|own| own.check_at),
            );
        }
    }

    /// Whether the agent has been handed a task for measures of this kind that has not ended.
    pub(in crate::state) fn is_changing(&self, agent: &Agent, kind: Kind) -> bool {
        agent.open.iter().any(|key| {
            self.runs.get(&key.run).is_some_and(|run| {
                let of_task = run.kind(key.step).1.and_then(Kind::of_action);
                run.task(key.step, key.item).token > 0 && of_task.is_some_and(|(its, _)| its == kind)
            })
        })
    }
}

/// Whether each measure is in force. A key can be listed once for each of its files.
fn in_force(observed: &Observed) -> BTreeMap<(Kind, &str), bool> {
    let mut all = BTreeMap::new();
    for one in observed.reported() {
        *all.entry((one.kind, one.subject)).or_insert(true) &= one.is_in_force;
    }
    all
}
