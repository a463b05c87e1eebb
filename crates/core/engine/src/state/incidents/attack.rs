//! What an incident knows about its attack.

use serde::{Deserialize, Serialize};

use super::Incident;
use crate::command::attack::{AttackCommand, Story};
use crate::command::incidents::{IncidentChange, IncidentId, Observable};
use crate::error::Refusal;
use crate::id::AgentId;
use crate::limits::INCIDENT_BYTES_MAX;
use crate::state::fleet::enrolment::within;
use crate::state::people::access::check_not_person;
use crate::state::{ApplyContext, State};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attack {
    pub story: Option<Story>,
}

impl Attack {
    /// The hosts that the intruder reached, in that order.
    pub fn hosts(&self) -> &[AgentId] {
        self.story.as_ref().map_or(&[], |story| &story.hosts)
    }

    /// Whether a story with these hosts may take the place of the present one. A later trace can find less, because
    /// logs rotate, hosts are away, or the implants were removed.
    pub fn gives_way_to(&self, hosts: &[AgentId]) -> bool {
        self.hosts().iter().all(|host| hosts.contains(host))
    }

    /// For serde.
    pub(super) fn is_unknown(&self) -> bool {
        *self == Attack::default()
    }

    pub(super) fn absorb(&mut self, other: &Attack) {
        if self.story.is_none() || other.hosts().len() > self.hosts().len() {
            self.story.clone_from(&other.story);
        }
    }
}

impl State {
    pub(super) fn apply_attack(
        &mut self,
        id: IncidentId,
        command: &AttackCommand,
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        check_not_person(ctx)?;
        let incident = self.incident_for(None, id)?.clone();
        match command {
            AttackCommand::Traced {
                story,
                summary,
                indicators,
                joins,
            } => {
                self.keep_story(incident, story, summary, indicators, ctx)?;
                for other in joins {
                    self.join_traced(id, *other, ctx);
                }
            }
        }
        Ok(())
    }

    fn keep_story(
        &mut self,
        mut incident: Incident,
        story: &Story,
        summary: &str,
        indicators: &[Observable],
        ctx: &ApplyContext<'_>,
    ) -> Result<(), Refusal> {
        if incident.attack.story.as_ref() == Some(story) || !incident.attack.gives_way_to(&story.hosts) {
            return Ok(());
        }
        incident.add_run(self.known_run(story.run)?.id)?;
        // A trace asks the whole fleet, and must not take the incident away from people with a scope.
        incident.triggered.insert(story.run);
        incident.evidence.insert(story.sha256);
        incident.attack.story = Some(story.clone());
        let mut parts = vec![format!("traced: {}", summary.trim_end_matches('.'))];
        let change = IncidentChange {
            observables: indicators.to_vec(),
            ..IncidentChange::default()
        };
        incident.extend_lists(&change, &mut parts);
        within("bytes of one incident", incident.size_bytes(), INCIDENT_BYTES_MAX)?;
        self.store_noted_by(
            format!("run/{}", story.run),
            incident,
            "incident.update",
            parts.join("; "),
            ctx,
        );
        Ok(())
    }

    /// Merges two open incidents into the older one, unless a person has split them.
    fn join_traced(&mut self, one: IncidentId, other: IncidentId, ctx: &ApplyContext<'_>) {
        let ids = [one, other].map(|id| self.incidents.resolve(id));
        let both = ids.iter().filter_map(|id| self.incidents.get(*id));
        let both = Vec::from_iter(both.filter(|one| one.closure.is_none() && one.has_room_to_join()));
        let is_split = |one: &&Incident| one.alerts.as_ref().is_some_and(|alerts| alerts.group.is_split);
        if ids[0] != ids[1] && both.len() == 2 && !both.iter().all(is_split) {
            self.merge(ids[0].min(ids[1]), ids[0].max(ids[1]), ctx);
            self.incidents.triage.revision += 1;
        }
    }
}
