//! Checks reads of task lists. A list may be empty, and skipped or failed tasks have no output.

use std::collections::{BTreeMap, BTreeSet};

use cel::common::ast::Expr;
use expr::document::ReadFields;
use expr::eval::{self, Facts, Scope};

use super::abstract_eval::{End, Item, path_of};
use super::{Absence, Reader, goes_on};
use crate::compile::Compiler;
use crate::compile::index::Steps;
use crate::compile::step::{Placed, set_of};
use crate::compile::template::Use;
use crate::manifest::{Expression, FanOut, Manifest, Step, TargetSource, Template};

/// The lists of its tasks that a step offers.
const LISTS: [&str; 4] = ["items", "ok", "failed", "unknown"];

impl Compiler {
    /// Reports the unguarded reads of task lists in `uses[at]`.
    pub(in crate::compile) fn check_items(
        &mut self,
        manifest: &Manifest,
        steps: &Steps<'_>,
        uses: &[Use],
        at: usize,
        own: Option<&Placed>,
    ) {
        let used = &uses[at];
        if used.at.is_before_the_run() || used.repeated {
            return;
        }
        let item = own.and_then(|own| item_of(uses, own));
        let item: Item<'_> = item.filter(|(name, _)| used.parsed.names.contains(*name));
        let of_item = item.iter().flat_map(|(_, list)| &list.paths);
        let names: BTreeSet<&String> = of_item
            .chain(&used.parsed.paths)
            .filter_map(|path| list_of(path))
            .collect();
        if names.is_empty() {
            return;
        }
        let Some(reader) = Reader::new(steps, uses, at, own) else {
            return;
        };
        // For each step, the facts that hold at every read of its tasks.
        let mut known: BTreeMap<String, Facts> = BTreeMap::new();
        eval::reads(&used.parsed, &mut |path, now| {
            let Some(name) = list_of(path) else { return };
            match known.get_mut(name) {
                Some(known) => known.retain(|fact| now.contains(fact)),
                None => {
                    known.insert(name.clone(), now.clone());
                }
            }
        });
        for name in names {
            let Some(number) = steps.position(name) else {
                continue;
            };
            let known = known.remove(name).unwrap_or_default();
            let ends = reader.ends(manifest, uses, number, &known).into_iter();
            let mut ends = ends.filter(|(end, _)| end.breaks(&used.parsed, item));
            let found = ends.find(|(end, _)| {
                !reader.rules_out(end, uses, number, item) && !reader.has_no_tasks_after(end, used)
            });
            let Some((end, absence)) = found else { continue };
            let mut paths = used.parsed.paths.iter();
            let path = paths
                .find(|path| list_of(path) == Some(name) || item.is_some_and(|(item, _)| path[0] == item));
            let list = path.filter(|path| list_of(path).is_some());
            let list = list.map_or("items", |path| path[2].as_str());
            let hint = match end.task {
                Some("succeeded") if !["failed", "unknown"].contains(&list) => {
                    "check each item first, as in `i.error != null`".to_owned()
                }
                // A filtered list may be empty.
                None | Some("succeeded") if reads_filtered_list(&used.source) => {
                    "check first that the filtered list is not empty, as in `size(x.filter(...)) > 0`"
                        .to_owned()
                }
                None | Some("succeeded") => format!("check `size(steps.{name}.{list}) > 0` first"),
                Some(_) if end.all_alike && ["failed", "unknown"].contains(&list) => {
                    format!("check `size(steps.{name}.{list}) > 0` first")
                }
                Some(_) if end.all_alike => format!("check `size(steps.{name}.ok) > 0` first"),
                Some(_) if end.never_began => {
                    format!(
                        "iterate over `steps.{name}.failed`, or check each item first, as in `i.error != null`"
                    )
                }
                Some(_) => {
                    format!(
                        "iterate over `steps.{name}.ok`, or check each item first, as in `i.status == \"succeeded\"`"
                    )
                }
            };
            self.focus_on(used, path.map_or(&[], Vec::as_slice));
            self.problem(absence.code(), used.place, absence.why, hint);
        }
        self.source.clear_focus();
    }
}

impl Reader<'_> {
    /// The ends of a step that leave a value missing, each with its message.
    fn ends<'a>(
        &'a self,
        manifest: &'a Manifest,
        uses: &'a [Use],
        number: usize,
        known: &Facts,
    ) -> Vec<(End<'a>, Absence)> {
        let (step, order) = (&self.steps.steps[number].step, &self.steps.order);
        let is_sure = self.has_succeeded(number, known);
        let has_failed = self.needs_failure_of(&step.name);
        if self.at.is_some_and(|at| !order.before[at].contains(number)) {
            // E0310 reports reads of steps that may not have ended.
            return Vec::new();
        }
        let each = match (&step.over, set_of(&step.over)) {
            (FanOut::Once, _) => "",
            (_, Some(_)) => " on a host",
            (_, None) => " for an item",
        };
        let (goes_on, in_part) = (goes_on(step), step.strategy.fail_when.is_some());
        let is_finally = self.own.is_some() && self.at.is_none();
        // `is_planned`, the task's status, the step's possible statuses, and the message.
        let mut ways: Vec<(bool, Option<&'static str>, &[&'static str], String)> = Vec::new();
        if self.may_be_skipped(number, known, &mut BTreeSet::new()) {
            let why = "can be skipped, and then has no items".to_owned();
            ways.push((true, None, &["skipped"], why));
        }
        if may_be_empty(manifest, uses, &self.steps.steps[number]) {
            let why = "may iterate over an empty list, and then has no items".to_owned();
            ways.push((true, None, &["succeeded"], why));
        }
        if step.when_per_task {
            let why = format!("can be skipped{each}, and then has no output");
            let statuses = &["succeeded", "skipped", "failed", "unknown"];
            ways.push((true, Some("skipped"), statuses, why));
        }
        let statuses: &[&'static str] = match (in_part, goes_on || is_finally) {
            (true, true) => &["succeeded", "failed", "unknown"],
            (true, false) => &["succeeded"],
            (false, true) => &["failed", "unknown"],
            (false, false) => &[],
        };
        if !has_failed {
            let why =
                "may end without a failed task: then `failed` and `unknown` are empty, and no item has an `error`".to_owned();
            ways.push((true, Some("succeeded"), &["succeeded"], why));
        }
        // A failed run does not need its outputs.
        let is_lost = self.own.is_some() || step.over != FanOut::Once || goes_on;
        for task in ["failed", "expired", "unknown"].into_iter().filter(|_| is_lost) {
            let why = match goes_on || in_part {
                true => format!("can fail{each} and the run goes on: then it has no output"),
                false => format!("can fail{each}: then it has no output, and `finally` runs all the same"),
            };
            ways.push((goes_on || in_part, Some(task), statuses, why));
        }
        if is_finally {
            let why = "has no items if the run fails before that step, and `finally` still runs".to_owned();
            ways.push((false, None, &["skipped", "cancelled"], why));
        }
        let over = path_over(manifest, uses, &self.steps.steps[number]);
        let (mut ends, mut mute) = (Vec::new(), Vec::new());
        for (is_planned, task, statuses, why_so) in ways {
            for &status in statuses
                .iter()
                .filter(|status| !is_sure || **status == "succeeded")
                .filter(|status| !has_failed || **status == "failed")
            {
                let end = |all_alike| End {
                    step: &step.name,
                    status,
                    task,
                    all_alike: all_alike || task == Some("succeeded"),
                    over: over.clone(),
                    is_empty: task.is_none() && status == "succeeded",
                    output: None,
                    is_lost: false,
                    never_began: false,
                    is_clean: task == Some("succeeded"),
                };
                let why = |why: &str| Absence {
                    is_planned,
                    why: format!("`{}` {why}", step.name),
                };
                ends.push((end(false), why(&why_so)));
                if task == Some("skipped") {
                    let end = End {
                        never_began: true,
                        ..end(false)
                    };
                    let absence = Absence {
                        is_planned: false,
                        ..why(&format!("can be skipped{each}, and then has no `error`"))
                    };
                    mute.push((end, absence));
                }
                if task.is_some_and(|task| task != "succeeded")
                    && (status != "succeeded" || tolerates_all_failures(step))
                {
                    ends.push((
                        end(true),
                        why("can end without any task that succeeded: then `ok` is empty"),
                    ));
                }
            }
        }
        ends.extend(mute);
        ends
    }

    /// Whether an earlier condition rules out this end of the step.
    fn rules_out(&self, end: &End<'_>, uses: &[Use], number: usize, item: Item<'_>) -> bool {
        let ended = &self.steps.steps[number];
        // If it began, its own conditions held as well.
        let began = (end.task.is_some() || end.status == "succeeded") && !ended.step.when_per_task;
        let asked = ended
            .asked
            .iter()
            .filter(|_| began)
            .map(|&condition| (condition, true));
        let mut held = self.held().iter().copied().chain(asked);
        held.any(|(condition, gave)| {
            let ask = || {
                let condition = uses.get(condition);
                condition.is_some_and(|condition| end.contradicts(&condition.parsed, gave, item))
            };
            if item.is_some() {
                return ask();
            }
            let asked = (
                condition,
                gave,
                number,
                end.status,
                end.task,
                end.all_alike,
                end.never_began,
            );
            let known = self.steps.contradicted.borrow().get(&asked).copied();
            known.unwrap_or_else(|| {
                let contradicts = ask();
                self.steps.contradicted.borrow_mut().insert(asked, contradicts);
                contradicts
            })
        })
    }
}

/// Whether the source indexes a computed list, or takes the minimum or maximum of a filtered one.
fn reads_filtered_list(source: &str) -> bool {
    let reads_one = [".max()", ".min()"].iter().any(|of| source.contains(of));
    source.contains(")[") || (source.contains(".filter(") && reads_one)
}

/// Whether the step can succeed although all tasks failed. `fail_when` is tested with one to three tasks.
fn tolerates_all_failures(step: &Step) -> bool {
    let Some(rule) = &step.strategy.fail_when else {
        return false;
    };
    (1..=3).any(|total| {
        let mut counts = Scope::new();
        for (name, count) in [("failed", total), ("ok", 0), ("unknown", 0), ("total", total)] {
            counts.bind(name, &count.into());
        }
        matches!(counts.test(rule), Ok(false))
    })
}

/// The step whose task list a path reads.
fn list_of(path: &[String]) -> Option<&String> {
    match path {
        [steps, name, list, ..] if steps == "steps" && LISTS.contains(&list.as_str()) => Some(name),
        _ => None,
    }
}

/// The path of the list that provides a step's items or hosts, if the list is a plain reference.
fn path_over<'a>(manifest: &'a Manifest, uses: &'a [Use], placed: &Placed) -> Option<Vec<&'a str>> {
    if let Some(list) = placed.list(uses) {
        return path_of(list.parsed.program.expression());
    }
    match &manifest.targets.get(set_of(&placed.step.over)?)?.source {
        TargetSource::Hosts(Template::Expression(Expression(list))) => {
            let list: Vec<&str> = list.split('.').map(str::trim).collect();
            (list.first() == Some(&"inputs")).then_some(list)
        }
        _ => None,
    }
}

fn item_of<'a>(uses: &'a [Use], placed: &'a Placed) -> Item<'a> {
    match &placed.step.over {
        FanOut::ForEach { name, .. } => Some((name, &placed.list(uses)?.parsed)),
        _ => None,
    }
}

/// Whether a step can start with no hosts or items.
fn may_be_empty(manifest: &Manifest, uses: &[Use], placed: &Placed) -> bool {
    match &placed.step.over {
        FanOut::Once => false,
        FanOut::Targets(set) => manifest.targets.get(set).is_some_and(|set| set.allow_empty),
        FanOut::ForEach { .. } => placed.list(uses).is_some_and(|list| {
            let list = list.parsed.program.expression();
            match path_of(list).as_deref() {
                Some(["inputs", name]) => {
                    let least = manifest.inputs.get(*name).and_then(|input| input.min);
                    least.is_none_or(|least| least < 1.0)
                }
                _ => !matches!(&list.expr, Expr::List(list) if !list.elements.is_empty()),
            }
        }),
    }
}
