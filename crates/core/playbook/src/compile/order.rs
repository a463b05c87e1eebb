//! What the `needs` of the steps guarantee when a step starts.

use super::bits::Bits;
use super::cycles::needs_first;
use super::step::Placed;
use crate::manifest::{Need, NeedState, OnFailure, Step};

/// The guarantees, by the position of the step.
pub(super) struct Order {
    /// All positions, each after those that it needs.
    pub sorted: Vec<usize>,
    /// The steps that have ended.
    pub before: Vec<Bits>,
    /// The steps that have succeeded.
    pub sure: Vec<Bits>,
    /// The steps that have succeeded on the host of the task.
    pub here: Vec<Bits>,
    /// Some of the step's tasks can be skipped, or fail, while the step succeeds.
    pub partly: Vec<bool>,
    /// A condition or an unmet need can skip the step.
    pub skippable: Vec<bool>,
}

impl Order {
    pub fn of(steps: &[Placed], has_circle: bool) -> Order {
        let none = || vec![Bits::default(); steps.len()];
        let all = || steps.iter().map(|placed| &placed.step);
        let mut order = Order {
            sorted: needs_first(steps),
            before: none(),
            sure: none(),
            here: none(),
            partly: all().map(Step::picks_tasks).collect(),
            skippable: all()
                .map(|step| step.when.is_some() || step.narrowing.is_some())
                .collect(),
        };
        loop {
            let mut changed = false;
            for at in order.sorted.clone() {
                for need in &steps[at].step.needs {
                    changed |= order.inherit(steps, at, need);
                }
            }
            // Only a circle needs more than one pass.
            if !(changed && has_circle) {
                return order;
            }
        }
    }

    /// Adds the guarantees of one need to the step at `at`. Returns whether a set grew.
    fn inherit(&mut self, steps: &[Placed], at: usize, need: &Need) -> bool {
        let other = usize::from(need.step);
        let mut before = self.before[other].clone();
        before.insert(other);
        let mut changed = self.before[at].add(&before);
        if need.state == NeedState::Done {
            // The other step may have been skipped, so its own needs guarantee nothing.
            return changed;
        }
        let needed = &steps[other].step;
        let has_failed = need.state == NeedState::Failed;
        let continues = needed.on_failure == OnFailure::Continue;
        let tolerates_failures = needed.strategy.fail_when.is_some();
        let on_all_hosts = !(has_failed || tolerates_failures || self.partly[other]);
        self.partly[at] |= need.by_host && !on_all_hosts;
        self.skippable[at] |= has_failed || continues || self.skippable[other];

        let mut sure = self.sure[other].clone();
        // Success on one host says nothing about the step as a whole.
        if !(has_failed || (need.by_host && (continues || tolerates_failures))) {
            sure.insert(other);
        }
        changed |= self.sure[at].add(&sure);
        if need.by_host || on_all_hosts {
            let mut here = self.here[other].clone();
            if !has_failed {
                here.insert(other);
            }
            changed |= self.here[at].add(&here);
        }
        changed
    }
}
