//! Which finished runs the list of measures still needs. The list is worked out from runs, so these stay in the state.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use super::{Filter, active, is_forgotten, replay, steps_of};
use crate::id::RunId;
use crate::state::{Run, State};
use crate::time::Timestamp;

/// Answers for one state. It reads all runs only when a run with measures is asked about.
pub(crate) struct Holders<'a> {
    state: &'a State,
    now: Timestamp,
    found: OnceCell<Found>,
}

struct Found {
    /// The runs that asked for a measure that is listed.
    listed: BTreeSet<RunId>,
    /// For each run, the runs whose measures it has ended.
    ended: BTreeMap<RunId, BTreeSet<RunId>>,
}

impl<'a> Holders<'a> {
    pub fn new(state: &'a State, now: Timestamp) -> Holders<'a> {
        Holders {
            state,
            now,
            found: OnceCell::new(),
        }
    }

    /// Whether the list stays the same if this tree leaves together with the runs in `leaving`.
    pub fn can_do_without(&self, tree: &[&Run], leaving: &BTreeSet<RunId>) -> bool {
        let leaves = |id: &RunId| leaving.contains(id) || tree.iter().any(|run| run.id == *id);
        let mut with_measures = tree.iter().filter(|run| steps_of(run).next().is_some());
        with_measures.all(|run| {
            let Found { listed, ended } = self.found.get_or_init(|| self.find());
            // Without the run that ended it, a measure would seem to be in force again.
            let is_last = ended.get(&run.id).into_iter().flatten().all(leaves);
            is_last && !listed.contains(&run.id) && !is_forgotten(run)
        })
    }

    fn find(&self) -> Found {
        let mut changes = Vec::new();
        for step in self.state.runs_newest_first().flat_map(steps_of) {
            step.sites()
                .for_each(|(item, _)| step.add_changes(item, &mut changes));
        }
        let mut ended = BTreeMap::<RunId, BTreeSet<RunId>>::new();
        replay(changes, |run, measure| {
            let lasting = measure
                .asked
                .iter()
                .filter(|(_, order)| order.until.is_none_or(|until| until > self.now));
            ended.entry(run).or_default().extend(lasting.map(|(id, _)| *id));
        });
        // No person has an empty name, so this view has the whole fleet.
        let measures = active(self.state, self.state.view_of(""), Filter::default(), self.now);
        Found {
            listed: measures
                .flat_map(|(_, measure)| measure.asked.into_keys())
                .collect(),
            ended,
        }
    }
}
