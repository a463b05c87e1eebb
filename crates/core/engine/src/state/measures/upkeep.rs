//! Compares the measures that watched incidents hold with what a host observes, and decides what it must do again.

use catalogue::measure::Kind;
use serde::{Deserialize, Serialize};

use super::holds::Notice;
use super::repeats::Purpose;
use super::{Key, Measure, MeasureStatus, Order, Progress};
use crate::id::{AgentId, TaskKey};
use crate::limits::{MEASURE_REPEATS_MAX, MEASURE_REPORTED_MS, RENEWAL_MS_MIN};
use crate::state::timers::Timer;
use crate::state::{Agent, ApplyContext, State};
use crate::time::Timestamp;

/// What was tried for a measure since a run last ordered it, or since its last renewal.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Efforts {
    pub repeats: u32,
    pub last_at: Timestamp,
    /// With [`Notice::NotKept`], nothing more is tried.
    pub announced: Option<Notice>,
}

/// What a measure needs, and from when on.
struct Need {
    key: Key,
    purpose: Purpose,
    from: Timestamp,
    /// When the measure runs out without it.
    lapses_at: Option<Timestamp>,
    /// The task of an incident's plan that has ordered the measure.
    task: Option<TaskKey>,
}

impl Efforts {
    /// For serde.
    pub(super) fn is_unused(&self) -> bool {
        *self == Efforts::default()
    }
}

impl State {
    /// Whether an order is delivered late, renewed and put back.
    pub(crate) fn is_kept_up(&self, measure: &Measure, order: &Order) -> bool {
        measure.efforts.announced != Some(Notice::NotKept) && self.holder_through(order.task.run).is_some()
    }

    /// Handles [`Timer::Upkeep`].
    pub(in crate::state) fn keep_up_due_hosts(&mut self, ctx: &mut ApplyContext<'_>) {
        let due = self.measures.due.range(..=self.now).flat_map(|(_, hosts)| hosts);
        for host in Vec::from_iter(due.cloned()) {
            self.keep_up(&host, ctx);
        }
    }

    /// Hands the host the next task that it must repeat, and sets the time of the next look, which is later than now.
    pub(in crate::state) fn keep_up(&mut self, host: &AgentId, ctx: &mut ApplyContext<'_>) {
        self.check_unordered(host, ctx);
        let next = self
            .review_repeat(host, ctx)
            .or_else(|| self.meet_needs(host, ctx));
        self.schedule_upkeep(host, next);
    }

    pub(super) fn schedule_upkeep(&mut self, host: &AgentId, at: Option<Timestamp>) {
        let measures = &mut self.measures;
        if let Some(old) = measures.check_at.remove(host) {
            let hosts = measures.due.entry(old).or_default();
            hosts.remove(host);
            if hosts.is_empty() {
                measures.due.remove(&old);
                self.timers.change(Timer::Upkeep, Some(old), None);
            }
        }
        if let Some(at) = at {
            measures.check_at.insert(host.clone(), at);
            measures.due.entry(at).or_default().insert(host.clone());
            self.timers.change(Timer::Upkeep, None, Some(at));
        }
    }

    /// Tells people that a measure is not kept up any more.
    pub(super) fn give_up(&mut self, key: &Key, purpose: Purpose, why: &str, ctx: &ApplyContext<'_>) {
        let what = format!(
            "cannot be {}: {why}. `cordon incident contain` makes a new plan",
            purpose.in_words()
        );
        self.announce_once(key, Notice::NotKept, &what, ctx);
    }

    fn announce_once(&mut self, key: &Key, notice: Notice, what: &str, ctx: &ApplyContext<'_>) {
        if let Some(measure) = self.measures.get_mut(key)
            && measure.efforts.announced.replace(notice) != Some(notice)
        {
            self.raise_measure_alarm(key, notice, what, ctx);
        }
    }

    /// Returns the time of the next look.
    fn meet_needs(&mut self, host: &AgentId, ctx: &mut ApplyContext<'_>) -> Option<Timestamp> {
        let (now, mut next) = (self.now, Vec::new());
        for need in self.needs_of(host) {
            let agent = self.agent(host)?;
            let is_away = !agent.takes(catalogue::Impact::Contain);
            // A person may be lifting the measure, or trying its task again.
            let is_changing = !is_away && self.is_changing(agent, need.key.kind);
            if need.from > now {
                next.push(need.from);
            } else if is_away || is_changing || self.emergency_stop().is_some() {
                next.extend((!is_away).then(|| now.plus_ms(MEASURE_REPORTED_MS)));
                next.extend(need.lapses_at.filter(|at| *at > now));
                if !is_changing && need.lapses_at.is_some_and(|at| at <= now) {
                    let what = "may have run out, and is renewed as soon as its host takes tasks";
                    self.announce_once(&need.key, Notice::Lapsed, what, ctx);
                }
            } else {
                match self.meet(host, &need, ctx) {
                    Ok(answer_by) => return Some(answer_by),
                    Err(why) => self.give_up(&need.key, need.purpose, &why, ctx),
                }
            }
        }
        next.into_iter().min()
    }

    fn meet(&mut self, host: &AgentId, need: &Need, ctx: &mut ApplyContext<'_>) -> Result<Timestamp, String> {
        let task = need
            .task
            .ok_or("it was not approved as a part of this incident's plan")?;
        if self
            .measures
            .get(&need.key)
            .is_some_and(|measure| measure.efforts.repeats >= MEASURE_REPEATS_MAX)
        {
            return Err(format!(
                "it was ordered again {MEASURE_REPEATS_MAX} times, and has not lasted"
            ));
        }
        self.begin_repeat(host, &need.key, task, need.purpose, ctx)
    }

    /// In the order of the plan's stages.
    fn needs_of(&self, host: &AgentId) -> Vec<Need> {
        let Some(agent) = self.agent(host).filter(|_| !self.measures.holds.is_empty()) else {
            return Vec::new();
        };
        let measures = Kind::ALL
            .into_iter()
            .flat_map(|kind| self.measures.on_host(host, kind));
        let mut needs =
            Vec::from_iter(measures.filter_map(|(key, measure)| self.need_of(agent, key, measure)));
        let stage = |task: TaskKey| self.run(&task.run)?.declared(task.step).strategy.stage;
        needs.sort_by_key(|need| (need.task.and_then(stage), need.task));
        needs
    }

    fn need_of(&self, agent: &Agent, key: &Key, measure: &Measure) -> Option<Need> {
        let now = self.now;
        let holds = self.measures.live_holds(key, &self.incidents, now);
        let wanted_until = holds
            .filter_map(|(_, incident)| Some(incident.watch(now)?.until))
            .max()?;
        if measure.is_gone() || measure.efforts.announced == Some(Notice::NotKept) {
            return None;
        }
        let own = measure
            .orders
            .iter()
            .filter(|order| self.is_kept_up(measure, order));
        let own = own.max_by_key(|order| (order.progress == Progress::Owed, order.task));
        let need = |purpose, from, lapses_at| Need {
            key: key.clone(),
            purpose,
            from,
            lapses_at,
            task: own.map(|order| order.task),
        };
        if own.is_some_and(|order| order.progress == Progress::Owed) {
            return Some(need(Purpose::Deliver, now, None));
        }
        let changed_at = measure
            .orders
            .iter()
            .map(|order| order.at)
            .fold(measure.efforts.last_at, Timestamp::max);
        // Until then, the agent's status may be from before the change.
        let reported_by = changed_at.plus_ms(MEASURE_REPORTED_MS);
        let status = self.measure_status(&agent.id, key.kind, &key.subject, now);
        let reported = agent
            .observed
            .reported()
            .find(|one| (one.kind, one.subject) == (key.kind, &key.subject));
        // A host's policy may have shortened the order.
        let until = reported.and_then(|one| one.until).or(measure
            .orders
            .iter()
            .filter_map(|order| order.until)
            .max());
        if status == MeasureStatus::Lost || (status == MeasureStatus::Unconfirmed && reported_by > now) {
            return Some(need(Purpose::PutBack, reported_by, until.map(|_| now)));
        }
        let until = until.filter(|_| status != MeasureStatus::Absent)?;
        let renew_at = changed_at
            .plus_ms(until.0.saturating_sub(changed_at.0) / 3 * 2)
            .max(reported_by);
        match until.plus_ms(RENEWAL_MS_MIN) < wanted_until {
            true => Some(need(Purpose::Renew, renew_at, Some(until))),
            // People may still extend the watch.
            false => (until > now).then(|| need(Purpose::Renew, until, None)),
        }
    }
}
