//! The properties. They judge by the models, and by what people can see.

use engine::Timestamp;
use engine::active::{Filter, Observation, active};
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::state::incidents::Containment;

use super::Life;
use super::systems::Thing;

/// Somebody relies on a measure, and has not asked for its end.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Reliance {
    pub thing: Thing,
    pub run: RunId,
    /// Set if an incident relies on it through that run.
    pub incident: Option<IncidentId>,
    pub until: u64,
    /// The log index at which it began.
    pub index: u64,
    /// Later records of the audit can announce its end.
    pub sequence: u64,
}

impl Life {
    /// No incident is contained with a way open.
    pub fn check_containment(&mut self) {
        let (state, now) = (&self.world.state, self.world.now);
        for (id, things) in &self.ways {
            let incident = state.incidents().get(*id).unwrap();
            if incident.watch(Timestamp(now)).is_some()
                && state.containment(incident, Timestamp(now)) == Some(Containment::Contained)
            {
                self.seen.insert("contained");
                for thing in things {
                    assert!(
                        self.systems.is_in_force(*thing, now),
                        "{id} is contained without {thing:?}"
                    );
                }
            }
        }
    }

    /// An undo has ended a measure. Nobody relied on the measure when that undo was handed out.
    pub fn check_undo(&self, thing: Thing, token: u64) {
        // An agent cannot keep a measure for a run whose record the intruder has deleted. That end must still be
        // announced, and an incident must be safe even then.
        let can_be_kept = |one: &Reliance| one.incident.is_some() || !self.systems.has_lost(thing, one.run);
        let mut earlier = self
            .reliances
            .iter()
            .filter(|one| one.thing == thing && one.index < token && can_be_kept(one));
        let broken = earlier.find(|one| one.until > self.world.now && !self.is_announced(one));
        assert_eq!(broken, None, "a rollback has ended what somebody else holds");
    }

    /// No measure ends unannounced while somebody holds it. The cluster must have had time to act.
    pub fn check_announcements(&mut self) {
        let now = self.world.now;
        for one in self.reliances.iter().filter(|one| one.until > now) {
            let can_be_seen = one.thing.host().is_none_or(|host| self.is_online(host));
            assert!(
                !can_be_seen || self.systems.is_in_force(one.thing, now) || self.is_announced(one),
                "ended unannounced: {one:?}"
            );
        }
        // The list of measures shows a loss only until somebody orders the measure anew.
        let has_ended = |one: &Reliance| !self.systems.is_in_force(one.thing, now) && self.is_announced(one);
        self.reliances = Vec::from_iter(self.reliances.iter().copied().filter(|one| !has_ended(one)));
    }

    /// An incident is told in the audit and its timeline. For a run, the list of measures may show the loss instead.
    pub fn is_announced(&self, reliance: &Reliance) -> bool {
        let (state, name) = (&self.world.state, reliance.thing.name());
        let is_audited = state.audit_after(reliance.sequence, usize::MAX).any(|record| {
            matches!(&*record.verb, "measure.end" | "measure.alarm") && record.detail.contains(&name)
        });
        match reliance.incident.and_then(|id| state.incidents().get(id)) {
            Some(incident) => {
                is_audited
                    && incident
                        .timeline
                        .iter()
                        .any(|entry| entry.text.contains(&format!("{}`", reliance.thing.measure().1)))
            }
            None => {
                is_audited
                    || active(state, state.view_of(""), Filter::default(), state.now()).any(
                        |(key, measure)| key.in_words() == name && measure.observed == Observation::Absent,
                    )
            }
        }
    }
}
