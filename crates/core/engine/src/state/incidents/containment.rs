//! Whether the intruder is out. The exit code, the lists, the console and the report all show this one state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Attack, Incident, WayState};
use crate::command::attack::Blindness;
use crate::id::AgentId;
use crate::level::WAYS_LEVEL;
use crate::state::State;
use crate::time::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Containment {
    /// Since the last plan, the watch has seen more of the intruder than a refused login.
    Returned,
    /// A way back is open, or no plan has run.
    NotContained,
    /// No way back is known to be open, but one is unknown, or there is a [`Doubt`].
    Unconfirmed,
    /// Each way back is closed or accepted, and the hosts answer.
    Contained,
}

/// Why the list of ways back may be wrong. Nobody can accept a doubt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The hosts were not traced and checked after the last plan, or after the last change of the story.
    NotExamined,
    Blind(BTreeMap<AgentId, Blindness>),
    /// The watch cannot read the logs behind these connections.
    UnreadProviders(Vec<String>),
}

impl Containment {
    /// As in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Containment::Returned => "returned",
            Containment::NotContained => "not_contained",
            Containment::Unconfirmed => "unconfirmed",
            Containment::Contained => "contained",
        }
    }
}

impl Attack {
    /// Whether the list of ways back is newer than the last plan and the story.
    pub fn is_examined(&self) -> bool {
        let acted_at = self.response.as_ref().map(|response| response.at);
        self.examination
            .as_ref()
            .is_some_and(|last| !last.is_outdated && Some(last.at) >= acted_at)
    }
}

impl State {
    /// None: no intrusion is known, the incident is closed and not watched, or the feature level is below 5.
    pub fn containment(&self, incident: &Incident, now: Timestamp) -> Option<Containment> {
        let attack = &incident.attack;
        let is_over = incident.closure.is_some() && incident.watch(now).is_none();
        if is_over || self.feature_level() < WAYS_LEVEL {
            return None;
        }
        if attack.response.is_none() {
            return (!attack.hosts().is_empty() || !attack.accounts().is_empty())
                .then_some(Containment::NotContained);
        }
        Some(
            match self.ways_back(incident, now).first().map(|way| way.status) {
                _ if attack.sightings.shows_return() => Containment::Returned,
                Some(WayState::Open) => Containment::NotContained,
                Some(WayState::Unknown) => Containment::Unconfirmed,
                _ if !self.doubts(incident, now).is_empty() => Containment::Unconfirmed,
                _ => Containment::Contained,
            },
        )
    }

    /// Empty until a plan has run.
    pub fn doubts(&self, incident: &Incident, now: Timestamp) -> Vec<Doubt> {
        let (attack, mut blind) = (&incident.attack, BTreeMap::new());
        if attack.response.is_none() {
            return Vec::new();
        }
        if incident.watch(now).is_some() {
            // Only the leader knows that its looks fail.
            blind.clone_from(&attack.sightings.blind);
            blind.retain(|_, why| *why == Blindness::LooksFail);
            blind.extend(self.blind_spots(incident, now));
        }
        // A page waits for a host to come back, but the state does not.
        let agents = attack
            .exposed_hosts()
            .into_iter()
            .filter_map(|host| self.agent(host));
        let offline = agents.filter(|agent| agent.revoked.is_none() && !agent.is_online());
        blind.extend(offline.map(|agent| (agent.id.clone(), Blindness::Offline)));
        let unread = attack.sightings.unread_providers();
        let doubts = [
            (!attack.is_examined()).then_some(Doubt::NotExamined),
            (!blind.is_empty()).then_some(Doubt::Blind(blind)),
            (!unread.is_empty() && incident.watch(now).is_some()).then_some(Doubt::UnreadProviders(unread)),
        ];
        doubts.into_iter().flatten().collect()
    }
}
