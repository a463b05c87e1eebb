//! Checks the control flow: one start, end steps, a separate end for each branch, and no cycle except `while`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Map, Value};

use super::super::flow::{SEQUENCE, branches};
use super::super::violation::Path;
use super::Checker;
use super::objects::text;

impl<'a> Checker<'a> {
    pub(super) fn flow(&mut self) {
        let steps: BTreeMap<&'a str, &'a Map<String, Value>> = self
            .dictionary("workflow")
            .filter_map(|(id, step)| Some((id.as_str(), step.as_object()?)))
            .collect();
        self.kinds(&steps);
        for (id, step) in &steps {
            self.edges(id, step, &steps);
        }
        if self.cycles(&steps) {
            return;
        }
        self.branches(&steps);
    }

    fn kinds(&mut self, steps: &BTreeMap<&str, &Map<String, Value>>) {
        let path = Path::Root;
        let path = path.name("workflow");
        let of = |kind: &str| {
            steps
                .iter()
                .filter(|(_, step)| text(step, "type") == Some(kind))
                .count()
        };
        let starts = of("start");
        if starts != 1 {
            self.violation(
                "C0301",
                &path,
                format!("there are {starts} start steps"),
                "a workflow has exactly one step of the type `start`",
            );
        }
        if of("end") == 0 {
            self.violation(
                "C0302",
                &path,
                "there is no end step",
                "add a step of the type `end`",
            );
        }
        if of("action") + of("playbook-action") == 0 {
            self.violation(
                "C0304",
                &path,
                "the workflow has no action",
                "a workflow has at least one `action` or `playbook-action`",
            );
        }
        let is_start = |id: &str| steps.get(id).map(|step| text(step, "type") == Some("start"));
        let path = Path::Root;
        if let Some(start) = text(self.root, "workflow_start")
            && is_start(start) == Some(false)
        {
            self.violation(
                "C0303",
                &path.name("workflow_start"),
                format!("`{start}` is not a start step"),
                "name the step of the type `start`",
            );
        }
        if text(self.root, "workflow_exception").and_then(is_start) == Some(true) {
            self.violation(
                "C0312",
                &path.name("workflow_exception"),
                "a failure leads back to the start",
                "name the step that follows a failure, or leave it out",
            );
        }
    }

    fn edges(&mut self, id: &str, step: &Map<String, Value>, steps: &BTreeMap<&str, &Map<String, Value>>) {
        let path = Path::Root;
        let path = path.name("workflow");
        let path = path.name(id);
        let kind = text(step, "type").unwrap_or_default();
        let has = |name: &str| step.contains_key(name);
        let forbidden: &[&str] = match kind {
            "start" => &["on_success", "on_failure"],
            "end" => &["on_completion", "on_success", "on_failure"],
            _ => &[],
        };
        for name in forbidden.iter().filter(|name| has(name)) {
            self.violation(
                "C0306",
                &path.name(name),
                format!("`{name}` cannot be used on a step of the type `{kind}`"),
                if kind == "start" {
                    "use `on_completion`"
                } else {
                    "an end step has no successor"
                },
            );
        }
        if has("on_completion") && (has("on_success") || has("on_failure")) {
            self.violation(
                "C0305",
                &path.name("on_completion"),
                "`on_completion` cannot be combined with `on_success` or `on_failure`",
                "remove one of them",
            );
        }
        if kind != "end" && !has("on_completion") && !has("on_success") {
            self.violation(
                "C0307",
                &path,
                "the step has no successor",
                "add `on_completion`, or `on_success` and `on_failure`; the last one leads to an end step",
            );
        }
        if kind == "parallel"
            && step
                .get("next_steps")
                .and_then(Value::as_array)
                .is_some_and(|next| next.len() == 1)
        {
            self.violation(
                "C0311",
                &path.name("next_steps"),
                "a parallel step needs at least two branches",
                "add a branch, or link to the one step directly",
            );
        }
        let sequence = SEQUENCE
            .iter()
            .filter_map(|name| Some((*name, text(step, name)?)));
        for (place, to) in sequence.chain(branches(step).map(|branch| (branch.property, branch.to))) {
            if steps
                .get(to)
                .is_some_and(|step| text(step, "type") == Some("start"))
            {
                self.violation(
                    "C0312",
                    &path.name(place),
                    "a step leads back to the start",
                    "repeat with a `while-condition`",
                );
            }
        }
    }

    /// Steps that lead back to themselves. Only a `while` repeats.
    fn cycles(&mut self, steps: &BTreeMap<&'a str, &'a Map<String, Value>>) -> bool {
        // Kahn's algorithm: removes steps without incoming edges until there is none.
        let layout = self.layout;
        let next = |id: &str| {
            let step = steps.get(id).copied();
            step.into_iter()
                .flat_map(move |step| layout.successors(step))
                .filter(|to| steps.contains_key(to))
        };
        let mut incoming: BTreeMap<&str, usize> = steps.keys().map(|id| (*id, 0)).collect();
        for to in steps.keys().flat_map(|id| next(id)) {
            *incoming.entry(to).or_default() += 1;
        }
        let mut free: Vec<&str> = incoming
            .iter()
            .filter(|(_, n)| **n == 0)
            .map(|(id, _)| *id)
            .collect();
        while let Some(id) = free.pop() {
            incoming.remove(id);
            for to in next(id) {
                let left = incoming.entry(to).or_insert(1);
                *left -= 1;
                if *left == 0 {
                    free.push(to);
                }
            }
        }
        // The remaining steps are in a circle or behind one.
        let Some(first) = incoming.keys().next() else {
            return false;
        };
        let path = Path::Root;
        let path = path.name("workflow");
        let names: Vec<&str> = incoming.keys().copied().take(6).collect();
        self.violation(
            "C0310",
            &path.name(first),
            format!(
                "these steps form a cycle, or are reached through one: {}",
                names.join(", ")
            ),
            "repeat with a `while-condition`, whose branch ends by itself",
        );
        true
    }

    /// Each branch is a sequence of its own, up to an end of its own.
    fn branches(&mut self, steps: &BTreeMap<&'a str, &'a Map<String, Value>>) {
        // The region of a step: 0 is the workflow itself, each branch has another.
        let mut region_of: BTreeMap<&str, usize> = BTreeMap::new();
        let mut shared: BTreeSet<&str> = BTreeSet::new();
        let entries = ["workflow_start", "workflow_exception"]
            .iter()
            .filter_map(|name| text(self.root, name));
        let mut open: VecDeque<(usize, Vec<&str>)> = VecDeque::from([(0, entries.collect())]);
        let mut regions = 1;
        while let Some((region, mut reached)) = open.pop_front() {
            while let Some(id) = reached.pop() {
                let Some(step) = steps.get(id) else { continue };
                match region_of.get(id) {
                    Some(known) if *known == region => continue,
                    Some(_) => {
                        shared.insert(id);
                        continue;
                    }
                    None => region_of.insert(id, region),
                };
                reached.extend(self.layout.successors(step));
                for branch in self.layout.nested_branches(step) {
                    open.push_back((regions, vec![branch.to]));
                    regions += 1;
                }
            }
        }
        let path = Path::Root;
        let path = path.name("workflow");
        for id in shared {
            self.violation(
                "C0308",
                &path.name(id),
                "two branches lead to this step",
                "give each branch its own steps and its own end; continue after all branches with `on_completion` of the step that opens them",
            );
        }
        for id in steps.keys().filter(|id| !region_of.contains_key(*id)) {
            self.violation(
                "C0902",
                &path.name(id),
                "this step is unreachable",
                "link to it, or remove it",
            );
        }
    }
}
