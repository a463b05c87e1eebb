//! Compares a measure with what its agent or its integration observes.

use catalogue::measure::{Kind, Reading};
use serde::{Deserialize, Serialize};

use super::holds::Notice;
use super::{Key, Measure, Measures, Order, Place, Progress};
use crate::effect::{Effect, Reply};
use crate::error::Refusal;
use crate::id::AgentId;
use crate::limits::MEASURE_REPORTED_MS;
use crate::state::people::access::check_not_person;
use crate::state::{Agent, ApplyContext, State};
use crate::time::Timestamp;

/// How a measure stands. The worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MeasureStatus {
    /// Something outside Cordon has undone it.
    Lost,
    /// It was never made, or was lifted or rolled back.
    Absent,
    /// Its time has run out.
    Expired,
    /// It is approved, and waits for its host.
    Owed,
    /// It was ordered, and nobody says whether it holds.
    Unconfirmed,
    /// Its subject no longer exists.
    Gone,
    InForce,
}

/// What an integration has found out about a measure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReadBack {
    pub key: Key,
    /// See [`Measure::id`].
    pub id: u64,
    /// The time before the first request. An order from then on makes the reading stale.
    pub began: Timestamp,
    pub reading: Reading,
}

impl State {
    /// How a measure on a host stands. For a [`Kind::Resource`], the worst status behind any connection counts instead.
    pub fn measure_status(&self, host: &AgentId, kind: Kind, subject: &str, now: Timestamp) -> MeasureStatus {
        if kind == Kind::Resource {
            let measures = self.measures();
            let all = measures
                .resources(subject)
                .map(|(_, measure)| measure.status_by_reading(now));
            return all.min().unwrap_or(MeasureStatus::Absent);
        }
        let Some(agent) = self.agent(host) else {
            return MeasureStatus::Unconfirmed;
        };
        let own = agent
            .observed
            .reported()
            .filter(|one| (one.kind, one.subject) == (kind, subject));
        // A key is listed once for each of its files.
        let reported = own.map(|one| match one.is_in_force {
            false => MeasureStatus::Lost,
            true if one.until.is_none_or(|until| until > now) => MeasureStatus::InForce,
            true if agent.is_online() => MeasureStatus::Expired,
            // No time counts while a host is off, but it may only be cut off.
            true => MeasureStatus::Unconfirmed,
        });
        match (
            reported.min(),
            self.measures.get(&Key::on_host(host, kind, subject)),
        ) {
            (Some(status), _) => status,
            (None, Some(measure)) => self.status_of_unlisted(agent, kind, measure, now),
            (None, None) if agent.lists_all(kind) => MeasureStatus::Absent,
            (None, None) => MeasureStatus::Unconfirmed,
        }
    }

    /// How a measure in another system stands.
    pub(in crate::state) fn measure_status_behind(
        &self,
        connection: &str,
        kind: Kind,
        subject: &str,
        now: Timestamp,
    ) -> MeasureStatus {
        let key = Key {
            kind,
            place: Place::Connection(connection.to_owned()),
            subject: subject.to_owned(),
        };
        self.measures
            .get(&key)
            .map_or(MeasureStatus::Absent, |measure| measure.status_by_reading(now))
    }

    fn status_of_unlisted(
        &self,
        agent: &Agent,
        kind: Kind,
        measure: &Measure,
        now: Timestamp,
    ) -> MeasureStatus {
        let is_owed = |order: &Order| order.progress == Progress::Owed;
        let is_to_come = |order: &Order| is_owed(order) && self.is_kept_up(measure, order);
        match measure.holders(now).map(|order| order.at).max() {
            _ if measure.is_gone() => MeasureStatus::Gone,
            Some(at) if agent.would_list(kind, at, now) => MeasureStatus::Lost,
            Some(_) => MeasureStatus::Unconfirmed,
            None if measure.orders.iter().any(is_to_come) => MeasureStatus::Owed,
            None if measure.orders.iter().all(is_owed) => MeasureStatus::Absent,
            None => MeasureStatus::Expired,
        }
    }

    /// Stores a reading, and raises the alarm if the measure was undone.
    pub(in crate::state) fn take_reading(
        &mut self,
        read: &ReadBack,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        check_not_person(ctx)?;
        let measure = self.measures.get_mut(&read.key).filter(|measure| {
            matches!(read.key.place, Place::Connection(_))
                && measure.id == read.id
                && measure.is_changed_by(read.reading)
                && measure.orders.iter().all(|order| order.at < read.began)
        });
        match (measure, read.reading) {
            (None, _) => {}
            (Some(_), Reading::Gone) => {
                self.measures.end_as_gone(&read.key, &mut ctx.out.measures);
            }
            (Some(measure), Reading::InForce | Reading::Failed) => measure.reading = Some(read.reading),
            (Some(measure), Reading::Absent) => {
                measure.reading = Some(Reading::Absent);
                let what = "was undone in that system: order it again, or accept that with `cordon lift`";
                ctx.out.others.push(Effect::Alarm(format!(
                    "the measure `{}` {what}",
                    read.key.in_words()
                )));
                self.raise_measure_alarm(&read.key, Notice::NotKept, what, ctx);
            }
        }
        Ok(Reply::Done)
    }
}

impl Agent {
    /// Whether its last status would list a measure that was ordered at this time, if the measure were in force.
    pub(crate) fn would_list(&self, kind: Kind, ordered_at: Timestamp, now: Timestamp) -> bool {
        // An agent that is away can only have reported what was ordered well before it left.
        let heard_at = if self.is_online() {
            now
        } else {
            self.detached_at.unwrap_or_default()
        };
        self.lists_all(kind) && ordered_at.plus_ms(MEASURE_REPORTED_MS) <= heard_at
    }

    fn lists_all(&self, kind: Kind) -> bool {
        let listed = self.observed.measures.as_ref();
        listed.is_some_and(|listed| kind == Kind::Isolation || listed.left_out == 0)
    }
}

impl Measure {
    /// Whether this reading is news. A read that fails does not hide a loss.
    pub fn is_changed_by(&self, reading: Reading) -> bool {
        !self.is_gone()
            && self.reading != Some(reading)
            && (self.reading, reading) != (Some(Reading::Absent), Reading::Failed)
    }

    /// Whether the other system has confirmed it, and it has not ended.
    pub fn is_confirmed(&self, now: Timestamp) -> bool {
        let confirms =
            |order: &Order| matches!(order.progress, Progress::Done | Progress::Foreign) && order.lasts(now);
        !self.is_gone() && self.orders.iter().any(confirms)
    }

    fn status_by_reading(&self, now: Timestamp) -> MeasureStatus {
        match self.reading {
            Some(Reading::Gone) => MeasureStatus::Gone,
            Some(Reading::Absent) => MeasureStatus::Lost,
            Some(Reading::InForce) | None if self.is_confirmed(now) => MeasureStatus::InForce,
            _ => MeasureStatus::Unconfirmed,
        }
    }
}

impl Measures {
    /// The measures of custom actions with this subject. Each connection can have one.
    pub(super) fn resources<'a>(&'a self, subject: &'a str) -> impl Iterator<Item = (&'a Key, &'a Measure)> {
        self.behind_connections(Kind::Resource)
            .filter(move |(key, _)| key.subject == subject)
    }
}
