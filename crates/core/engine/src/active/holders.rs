//! Which finished runs hold a measure. They stay in the state, so that they can be rolled back.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use super::{Filter, active};
use crate::id::RunId;
use crate::state::{Run, State};
use crate::time::Timestamp;

/// Answers for one state. It reads all measures only when a run with measures is asked about.
pub(crate) struct Holders<'a> {
    state: &'a State,
    now: Timestamp,
    found: OnceCell<Found>,
}

struct Found {
    /// The runs that hold a listed measure, or may hold one.
    holding: BTreeSet<RunId>,
    /// See [`crate::compat::measures::lifted_by`].
    lifted: BTreeMap<RunId, BTreeSet<RunId>>,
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
        let has_measures =
            |run: &&&Run| (0..run.steps.len() as u16).any(|step| run.measure_of(step).is_some());
        tree.iter().filter(has_measures).all(|run| {
            let Found { holding, lifted } = self.found.get_or_init(|| self.find());
            !holding.contains(&run.id) && lifted.get(&run.id).into_iter().flatten().all(leaves)
        })
    }

    fn find(&self) -> Found {
        // No person has an empty name, so this view has the whole fleet.
        let measures = active(self.state, self.state.view_of(""), Filter::default(), self.now);
        let holders = measures.flat_map(|(_, measure)| measure.asked.into_keys());
        Found {
            holding: holders.chain(self.state.measures().forgotten.clone()).collect(),
            lifted: crate::compat::measures::lifted_by(self.state, self.now),
        }
    }
}
