//! Finds steps that can never start.

use std::collections::BTreeSet;

use expr::document::ReadFields;
use expr::eval::Scope;

use super::Compiler;
use super::bits::Bits;
use super::step::Placed;
use crate::manifest::{Need, NeedState, OnFailure, Step};

/// The steps that must have succeeded, and those that must have failed, before a step begins.
#[derive(Clone, Default)]
struct Required {
    succeeded: Bits,
    failed: Bits,
}

impl Required {
    fn inherit(&mut self, other: &Required) {
        self.succeeded.add(&other.succeeded);
        self.failed.add(&other.failed);
    }

    fn conflict(&self) -> Option<usize> {
        self.succeeded.intersection(&self.failed).iter().next()
    }
}

impl Compiler {
    /// Warns of steps that never begin, except those that W0402 reports.
    pub(super) fn check_reach(&mut self, steps: &[Placed], sorted: &[usize]) {
        let both = conflicts(steps, sorted);
        let is_false: Vec<bool> = steps.iter().map(|placed| is_false(&placed.step)).collect();
        let needs_fatal_failure = |at: usize| {
            let mut needs = steps[at].step.needs.iter();
            needs.any(|need| {
                need.state == NeedState::Failed
                    && needs_fatal_failure(need, &steps[usize::from(need.step)].step)
            })
        };
        let mut never: Vec<bool> = (0..steps.len())
            .map(|at| is_false[at] || both[at].is_some() || needs_fatal_failure(at))
            .collect();
        let dead_need = |never: &[bool], at: usize| {
            let mut needs = steps[at].step.needs.iter();
            needs.find(|need| need.state != NeedState::Done && never[usize::from(need.step)])
        };
        for &at in sorted {
            never[at] = never[at] || dead_need(&never, at).is_some();
        }
        let mut reported = BTreeSet::new();
        for (at, placed) in steps.iter().enumerate().filter(|&(at, _)| never[at]) {
            let name = &placed.step.name;
            // It is normal for a loop to end before its last round.
            if needs_fatal_failure(at) || self.written.is_later_round(name) || !reported.insert(placed.place)
            {
                continue;
            }
            let (why, hint) = if is_false[at] {
                (
                    "its condition is always false".to_owned(),
                    "compare something that can change, or remove the step".to_owned(),
                )
            } else if let Some(need) = dead_need(&never, at) {
                let other = &steps[usize::from(need.step)].step.name;
                (
                    format!("it needs `{other}`, which never begins"),
                    format!("fix `{other}`, or put `{other}.done` in `needs`"),
                )
            } else {
                let other = both[at].map_or("", |other| steps[other].step.name.as_str());
                (
                    format!("its needs require `{other}` both to succeed and to fail"),
                    "add `.done` to its needs, to begin after whichever of them ran".to_owned(),
                )
            };
            self.problem(
                "W0404",
                placed.place,
                format!("`{name}` never begins: {why}"),
                hint,
            );
        }
    }
}

/// Whether the needed failure ends the run, so that the need can never start a step.
pub(super) fn needs_fatal_failure(need: &Need, other: &Step) -> bool {
    // Some hosts may fail without failing the step.
    let in_part = need.by_host && other.strategy.fail_when.is_some();
    other.on_failure != OnFailure::Continue && !in_part
}

/// Whether the condition is constant and false. Method calls could be slow, so they are not evaluated.
fn is_false(step: &Step) -> bool {
    let scope = Scope::new();
    step.when
        .as_ref()
        .is_some_and(|when| !when.0.contains('.') && scope.knows(when) && scope.test(when) == Ok(false))
}

/// For each step, another step that would have to both succeed and fail before it.
fn conflicts(steps: &[Placed], sorted: &[usize]) -> Vec<Option<usize>> {
    // A step may fail on one host and succeed on another, so needs by host are kept apart.
    let mut all = vec![(Required::default(), Required::default()); steps.len()];
    for &at in sorted {
        let (mut whole, mut by_host) = (Required::default(), Required::default());
        for need in steps[at]
            .step
            .needs
            .iter()
            .filter(|need| need.state != NeedState::Done)
        {
            let other = usize::from(need.step);
            // The other step began, so its own needs were met.
            whole.inherit(&all[other].0);
            if need.by_host {
                by_host.inherit(&all[other].1);
            }
            let required = if need.by_host { &mut by_host } else { &mut whole };
            match need.state {
                NeedState::Failed => required.failed.insert(other),
                _ => required.succeeded.insert(other),
            }
        }
        all[at] = (whole, by_host);
    }
    all.iter()
        .map(|(whole, by_host)| whole.conflict().into_iter().chain(by_host.conflict()).min())
        .collect()
}
