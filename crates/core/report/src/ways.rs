//! The state of the containment and the ways back, in sentences.

use engine::state::incidents::{Containment, WayBack, WayState};

use crate::Attack;
use crate::text::{Text, count, name, quote, say, say_if_any, words};

impl Attack {
    /// The one state, for people.
    pub fn containment_in_words(&self) -> Option<String> {
        Some(self.containment?.as_str().replace('_', " "))
    }

    /// Begins the answer to "what remains". It ends with a blank, unless it is empty.
    pub(crate) fn describe_containment(&self) -> Text {
        let mut text = words(match self.containment {
            None => return Text::default(),
            Some(Containment::Returned | Containment::NotContained) => "The intrusion is not contained. ",
            Some(Containment::Unconfirmed) => "It is not confirmed that the intruder is out. ",
            Some(Containment::Contained) => "The intrusion is contained. ",
        });
        for (status, one, many) in [
            (WayState::Open, "way back is open. ", "ways back are open. "),
            (
                WayState::Unknown,
                "thing could not be checked. ",
                "things could not be checked. ",
            ),
            (
                WayState::Accepted,
                "way back was accepted by a person. ",
                "ways back were accepted by people. ",
            ),
        ] {
            if let number @ 1.. = self.ways_back.iter().filter(|way| way.status == status).count() {
                text += count(number, one, many);
            }
        }
        self.doubts
            .iter()
            .fold(text, |text, doubt| text + words(format!("{doubt} ")))
    }

    /// A sentence for each doubt, and for each way that needs attention after a plan. Alarms name the broken items.
    pub(crate) fn unsettled_ways(&self) -> Vec<Text> {
        let is_item = |way: &WayBack| way.kind.is_none() && !way.closed_by.is_empty();
        let ways = self
            .ways_back
            .iter()
            .filter(|way| self.response.is_some() && way.status.needs_attention() && !is_item(way));
        let ways = ways.map(|way| match way.status {
            WayState::Open => say("A way back is open: {}.", [describe(way)]),
            _ => say("This could not be checked: {}.", [describe(way)]),
        });
        ways.chain(self.doubts.iter().map(|doubt| words(doubt.clone())))
            .collect()
    }

    /// Who has accepted which way, and why.
    pub(crate) fn accepted_ways(&self) -> impl Iterator<Item = Text> {
        self.ways_back.iter().filter_map(|way| {
            let accepted = way.accepted.as_ref()?;
            Some(say(
                "{} has accepted {}. Reason: {}.",
                [name(&accepted.by), describe(way), quote(&accepted.reason)],
            ))
        })
    }
}

fn describe(way: &WayBack) -> Text {
    quote(way.text.trim_end_matches('.')) + say_if_any(" on {}", &way.places().iter().cloned().collect())
}
