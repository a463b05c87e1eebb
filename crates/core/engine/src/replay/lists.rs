//! Long lists in a replay.
//!
//! The log does not say which lists a leader had loaded, but its decisions show it: a reader without a decision was
//! waiting, and a reader whose list was unavailable says so in its error.

use std::cell::{Cell, LazyCell, RefCell};
use std::collections::BTreeMap;

use crate::command::{Decision, NewTasks};
use crate::id::RunId;
use crate::lists::{List, ListError, ListId, ListRequest, unavailable};
use crate::planner::{ListState, Reader, decisions_of};
use crate::state::State;

/// Loads a long list, and blocks meanwhile.
pub type Load<'a> = &'a dyn Fn(&ListRequest) -> Result<List, ListError>;

/// The lists of the replayed run. Each is loaded once.
pub(super) struct Lists<'a> {
    load: Load<'a>,
    loaded: RefCell<BTreeMap<ListId, Result<List, ListError>>>,
}

impl<'a> Lists<'a> {
    pub fn new(load: Load<'a>) -> Lists<'a> {
        Lists {
            load,
            loaded: RefCell::default(),
        }
    }

    /// The decisions that a leader may have made as of this state. Without long lists there is one possibility.
    pub(crate) fn possible_decisions(
        &self,
        state: &State,
        run: RunId,
        recorded: &[&Decision],
    ) -> Vec<Vec<Decision>> {
        let reads_lists = Cell::new(false);
        let text = LazyCell::new(|| format!("{recorded:?}"));
        let loaded = |request: &ListRequest| {
            reads_lists.set(true);
            if text.contains(&unavailable(&request.id.sha256)) {
                return ListState::Unavailable;
            }
            let mut loaded = self.loaded.borrow_mut();
            ListState::from(&*loaded.entry(request.id).or_insert_with(|| (self.load)(request)))
        };
        let mut possible = vec![decisions_of(state, &run, &|request, _| loaded(request))];
        if reads_lists.get() {
            possible.push(decisions_of(state, &run, &|request, reader| match recorded
                .iter()
                .any(|decision| is_for(decision, reader))
            {
                true => loaded(request),
                false => ListState::Loading,
            }));
            // Older leaders read only the start of a list. Their logs have no answer with `whole_list.truncated`.
            possible.push(decisions_of(
                state,
                &run,
                &|request, _| match request.is_from_older_agent() {
                    true => ListState::Cut,
                    false => loaded(request),
                },
            ));
        }
        possible
    }

    /// Names a list that this replay could not fetch.
    pub fn failure(&self) -> Option<String> {
        self.loaded.borrow().iter().find_map(|(id, loaded)| match loaded {
            Err(error @ ListError::Unavailable(_)) => Some(format!(
                "it reads a long list, and {error}; check `cordon evidence verify {}`",
                id.sha256
            )),
            _ => None,
        })
    }
}

/// Whether a decision shows that this reader did not wait.
fn is_for(decision: &Decision, reader: Reader) -> bool {
    match (reader, decision) {
        (Reader::Outputs, Decision::End { .. }) => true,
        (Reader::Verdict(of, item), Decision::Judge { step, verdicts, .. }) => {
            of == *step && verdicts.iter().any(|(judged, ..)| *judged == item)
        }
        (
            Reader::Host(of, host),
            Decision::Open {
                step,
                tasks: NewTasks::Each(tasks),
                ..
            },
        ) => of == *step && tasks.iter().any(|task| task.host == host),
        (Reader::Verdicts(of), Decision::Judge { step, .. })
        | (Reader::Host(of, _), Decision::Stop { step, .. } | Decision::Close { step, .. })
        | (Reader::Tasks(of), Decision::Open { step, .. } | Decision::Stop { step, .. }) => of == *step,
        (Reader::Step(of), _) => decision.step() == Some(of) && !matches!(decision, Decision::Judge { .. }),
        _ => false,
    }
}
