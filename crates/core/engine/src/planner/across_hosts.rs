//! What expressions read across the hosts of a step: `steps.NAME.all`, and the `gaps` behind `missed`.

use std::collections::BTreeSet;

use catalogue::coverage::{Coverage, NO_ANSWER};
use expr::eval::Shared;
use playbook::manifest::{FanOut, NeedState};

use super::lists::collect_all;
use super::run::RunPlanner;
use crate::plan_hash::set_of;
use crate::sources::{Sources, parsed};
use crate::state::{StepStatus, TaskStatus};
use crate::stored_reasons::{ALL_RULED_OUT, DONE_BY_OTHERS, NO_HOSTS, RULED_OUT};

/// The code for a host that the frozen set lacks, although a narrowed set names it or `select` could not judge it.
const OUTSIDE_PLAN: &str = "outside_plan";

impl RunPlanner<'_> {
    /// For each name, the entries of that list in the outputs of all tasks that succeeded.
    pub(super) fn joined_lists(
        &self,
        step: u16,
        names: &BTreeSet<String>,
        sources: &Sources<'_>,
    ) -> Result<Shared, String> {
        self.limit_child_outputs(step, sources)?;
        let items = 0..self.run.steps[usize::from(step)].tasks.len() as u32;
        let succeeded = items.filter(|&item| self.task_result(step, item).0 == TaskStatus::Succeeded);
        let outputs = collect_all(succeeded.map(|item| {
            let mut origin = Vec::new();
            if let Some(host) = self.run.agent_of(step, item) {
                origin.push(("host", Shared::text(host.as_str())));
                origin.push(("labels", Shared::new(&self.labels_of(host))));
            }
            let own_item = self.run.task(step, item).item.as_ref();
            origin.extend(own_item.map(|own_item| ("item", Shared::new(&parsed(own_item)))));
            Ok((self.output_value(step, item, sources, None)?, origin))
        }))?;
        let joined = |name: &str| {
            Shared::list(outputs.iter().flat_map(|(output, origin)| {
                // These replace fields of the same names, so that no host can speak for another.
                let add = |entry: Shared, (field, value): &(&str, Shared)| entry.with(field, value.clone());
                output
                    .entries(name)
                    .map(move |entry| origin.iter().fold(entry, add))
            }))
        };
        Ok(Shared::map(
            names.iter().map(|name| (name.as_str(), joined(name))),
        ))
    }

    /// One `{host, code}` for each kind of gap on each host. A host that the step should have examined, and that has no
    /// task, has the gap [`NO_ANSWER`].
    pub(super) fn gaps(&self, step: u16, sources: &Sources<'_>) -> Result<Shared, String> {
        let (declared, state) = (self.run.declared(step), &self.run.steps[usize::from(step)]);
        let Some(set) = set_of(declared).and_then(|set| self.run.targets.get(set)) else {
            return Ok(Shared::list([]));
        };
        let hosts = set.to_slice();
        let of_tasks = collect_all((0..state.tasks.len() as u32).map(|item| {
            Ok(match self.task_result(step, item).0 {
                TaskStatus::Skipped => BTreeSet::new(),
                TaskStatus::Succeeded => {
                    let coverage = self.result_value(step, item, sources, None)?.1;
                    coverage.unwrap_or_else(Coverage::unanswered).codes()
                }
                _ => Coverage::unanswered().codes(),
            })
        }))?;
        let mut gaps = BTreeSet::new();
        for (task, codes) in state.tasks.iter().zip(&of_tasks) {
            gaps.extend(
                codes
                    .iter()
                    .map(|code| (&hosts[task.host as usize], code.as_str())),
            );
        }
        // The items of a `foreach` choose their hosts. Only if the step has all its tasks is it known which.
        let has_all_items = matches!(declared.over, FanOut::ForEach { .. })
            && (self.status(step) == StepStatus::Succeeded || (state.is_complete() && !state.stopped));
        if !has_all_items {
            let without_task = self.run.hosts_without_item(step, hosts.len());
            let missed = without_task.filter(|&host| !self.is_left_out_on_purpose(step, Some(host)));
            gaps.extend(missed.map(|host| (&hosts[host as usize], NO_ANSWER)));
        }
        // A narrowed set names its hosts. One that the frozen set lacks is outside of the plan, whatever the reason.
        if state.chosen().is_none() && !self.is_left_out_on_purpose(step, None) {
            let undecided = set_of(declared).and_then(|set| self.run.undecided.get(set));
            gaps.extend(undecided.into_iter().flatten().map(|host| (host, OUTSIDE_PLAN)));
        }
        let outside = state.chosen().into_iter().flat_map(|chosen| &chosen.outside);
        gaps.extend(outside.map(|host| (host, OUTSIDE_PLAN)));
        Ok(Shared::list(gaps.into_iter().map(|(host, code)| {
            Shared::map([
                ("host", Shared::text(host.as_str())),
                ("code", Shared::text(code)),
            ])
        })))
    }

    /// Whether a condition or a narrowed set kept the step from a host, in this step or in one that it needs. Any other
    /// reason, such as a failure, leaves the host unexamined. Without a host, the step counts as a whole.
    fn is_left_out_on_purpose(&self, step: u16, host: Option<u32>) -> bool {
        let (mut seen, mut next) = (BTreeSet::new(), vec![(step, host)]);
        while let Some((step, host)) = next.pop() {
            let state = &self.run.steps[usize::from(step)];
            let is_skipped = self.status(step) == StepStatus::Skipped;
            let is_meant = match (host, host.and_then(|host| self.run.item_on(step, host))) {
                (_, Some(item)) if self.task_result(step, item).0 != TaskStatus::Skipped => continue,
                (None, _) if !is_skipped => continue,
                (_, Some(_)) => true,
                (Some(host), None) if state.chosen().is_some_and(|chosen| !chosen.contains(host)) => true,
                (Some(_), None) => is_skipped && [RULED_OUT, NO_HOSTS].contains(&self.reason(step)),
                (None, _) => {
                    [RULED_OUT, ALL_RULED_OUT, DONE_BY_OTHERS, NO_HOSTS].contains(&self.reason(step))
                }
            };
            if is_meant {
                return true;
            }
            for need in &self.run.declared(step).needs {
                let host = host.filter(|_| need.by_host);
                let has_succeeded = match host.and_then(|host| self.run.item_on(need.step, host)) {
                    Some(item) => self.task_result(need.step, item).0 == TaskStatus::Succeeded,
                    None => host.is_none() && self.status(need.step) == StepStatus::Succeeded,
                };
                if need.state == NeedState::Failed && has_succeeded {
                    return true;
                }
                if need.state != NeedState::Done && seen.insert((need.step, host)) {
                    next.push((need.step, host));
                }
            }
        }
        false
    }
}
