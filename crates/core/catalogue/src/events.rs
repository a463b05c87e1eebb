//! `events.*`: searches events, in the cluster and at their sources.

use serde_json::Value;

use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{WholeList, outputs};
use crate::parameters::{Span, parameters};
use crate::schema::{between, condition, duration, list, listing, name, ocsf, text, truncated, whole_list};

pub static EVENTS_SEARCH: Action = Action {
    name: "events.search",
    summary: "Finds the events of an OCSF class for which a condition holds, the newest first.",
    success: "Every event of that time was checked, or `truncated` says that there are more.",
    example: r#"{"class": "authentication", "where": "event.status_id == 2", "within": "1h"}"#,
    levels: Levels::since(1),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Fleet),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Search::schema,
    check: None,
    output: returns::<Found>(),
    schemas: OnceLock::new(),
};

parameters! {
    /// The parameters of `events.search`.
    pub struct Search {
        /// The OCSF class of the events, such as `authentication`.
        class: String => text(100),
        /// A condition over `event`, which may also read `inputs` and `config`.
        r#where: Option<String> = None => condition(),
        /// How far back.
        within: Span => duration(),
        /// The highest number of results. Default: 1000.
        limit: usize = 1000 => between(1, 10_000),
        /// Connections to search. Default: the cluster's own events.
        sources: Vec<String> = Vec::new() => list(name(), 32),
    }
}

outputs! {
    /// The output of `events.search`.
    #[derive(Default)]
    pub struct Found {
        events: Vec<Value> => listing(ocsf()),
        whole_list: Option<WholeList> => whole_list(),
        /// Why some events of that time could not be checked.
        incomplete: Option<String> => text(4096),
        /// How many events were checked.
        searched: Option<u64>,
        truncated: bool => truncated(),
    }
}

impl Covered for Found {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(self.searched.unwrap_or(self.events.len() as u64))
            .with(
                self.incomplete
                    .iter()
                    .map(|why| coverage::Gap::of_all(coverage::INCOMPLETE, why)),
            )
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}
