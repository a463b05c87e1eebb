//! Events that come in during the run of a case, for steps that wait for them.

use engine::command::Hit;
use engine::events::match_triggers;
use engine::{Actor, Command};

use crate::people::UnexpectedResult;
use crate::suite::Incoming;
use crate::world::{NODE, World};

impl World<'_> {
    /// Evaluates an event as a coordinator does.
    pub(crate) fn comes_in(&mut self, incoming: &Incoming) {
        let matched_events = match_triggers(&self.state, self.now(), std::slice::from_ref(&incoming.event));
        for message in matched_events
            .matched
            .into_iter()
            .flat_map(|matched| matched.problems)
        {
            self.unheard.push(UnexpectedResult {
                code: "T0208",
                place: incoming.place,
                message,
            });
        }
        let taken = matched_events.command;
        let mut hits = taken
            .iter()
            .flat_map(|taken| &taken.events)
            .flat_map(|event| &event.hits);
        let goes_on = hits.any(|hit| matches!(hit, Hit::Wait { .. }));
        if goes_on || incoming.ignored {
            self.used.insert(incoming.place);
        }
        if goes_on && incoming.ignored {
            self.unheard.push(UnexpectedResult {
                code: "T0201",
                place: incoming.place,
                message: "this event should be ignored, but a step continued with it".to_owned(),
            });
        }
        if let Some(taken) = taken {
            self.must(Actor::Node(NODE), Command::Events(Box::new(taken)));
        }
    }
}
