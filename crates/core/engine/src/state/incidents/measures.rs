//! Which measures an incident relies on, and how it is told what has become of them.

use catalogue::measure::Kind;

use super::{Attack, EntryFacts};
use crate::command::incidents::IncidentId;
use crate::id::AgentId;
use crate::state::{ApplyContext, State};

impl Attack {
    /// The measures of other runs that had closed a way back before the plan was made.
    pub(super) fn measures_of_others(&self) -> Vec<(AgentId, Kind, String)> {
        let mut all = Vec::new();
        for way in self.found_ways() {
            let Some((kind, subject)) = &way.measure else {
                continue;
            };
            all.extend(
                way.hosts
                    .iter()
                    .filter_map(|host| Some((host.parse().ok()?, *kind, subject.clone()))),
            );
        }
        all
    }
}

impl State {
    /// Adds the text to the timeline. With `pages`, it also reopens the incident and calls its contacts.
    pub(in crate::state) fn note_measure(
        &mut self,
        id: IncidentId,
        text: String,
        pages: bool,
        ctx: &ApplyContext<'_>,
    ) {
        let Some(incident) = self.incidents.get(id).cloned() else {
            return;
        };
        if pages {
            return self.page_about_watch(incident, text, ctx);
        }
        let facts = EntryFacts {
            quotes_story: true,
            ..EntryFacts::default()
        };
        self.store_noted_by("watch".to_owned(), incident, "incident.update", text, facts, ctx);
    }
}
