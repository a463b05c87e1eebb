//! The states of a run's steps, shared between the copies of that run.
//!
//! A run is copied whenever it changes while somebody holds a snapshot of the state. Only the steps that change are
//! copied with it, and the steps that have not begun share one state.

use std::iter::Map;
use std::ops::{Index, IndexMut, Range};
use std::slice;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::steps::StepState;

/// Indexed by the number of the step. It is stored as a plain list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StepStates(Vec<Arc<StepState>>);

impl StepStates {
    /// So many steps that wait.
    pub(super) fn waiting(count: usize) -> StepStates {
        let mut steps = StepStates(Vec::new());
        steps.add_waiting(count);
        steps
    }

    pub(super) fn add_waiting(&mut self, count: usize) {
        self.0.extend(std::iter::repeat_n(Arc::default(), count));
    }

    /// Drops the first `count` states of a range, moves the others to its start, and fills its end with waiting ones.
    pub(super) fn shift(&mut self, range: Range<usize>, count: usize) {
        let states = &mut self.0[range];
        states[..count].fill(Arc::default());
        states.rotate_left(count);
    }

    /// The number of steps.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no steps.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// None: there is no step with this number.
    pub fn get(&self, number: usize) -> Option<&StepState> {
        self.0.get(number).map(Arc::as_ref)
    }

    /// In the order of their numbers.
    pub fn iter(&self) -> <&StepStates as IntoIterator>::IntoIter {
        self.into_iter()
    }

    /// Copies every state that is shared.
    pub(super) fn each_mut(&mut self) -> impl Iterator<Item = &mut StepState> {
        self.0.iter_mut().map(Arc::make_mut)
    }
}

impl<'a> IntoIterator for &'a StepStates {
    type Item = &'a StepState;
    type IntoIter = Map<slice::Iter<'a, Arc<StepState>>, fn(&Arc<StepState>) -> &StepState>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter().map(Arc::as_ref)
    }
}

impl Index<usize> for StepStates {
    type Output = StepState;

    fn index(&self, number: usize) -> &StepState {
        &self.0[number]
    }
}

impl IndexMut<usize> for StepStates {
    fn index_mut(&mut self, number: usize) -> &mut StepState {
        Arc::make_mut(&mut self.0[number])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_one_step_reaches_neither_another_step_nor_a_copy() {
        let mut steps = StepStates::waiting(2);
        let copy = steps.clone();
        steps[1].stopped = true;
        let stopped = |steps: &StepStates| Vec::from_iter(steps.iter().map(|step| step.stopped));
        assert_eq!(
            (stopped(&steps), stopped(&copy)),
            (vec![false, true], vec![false; 2])
        );
    }
}
