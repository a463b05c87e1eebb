//! Facts about a step that follow from conditions on later steps.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use expr::eval::{self, Fact, Facts, Parsed};

use super::abstract_eval::{End, given};
use super::{Reader, goes_on, succeeded};
use crate::manifest::{Kind, NeedState};

/// No facts are derived from a `decide` with more rules.
const RULES_MAX: usize = 50;

impl Reader<'_> {
    /// Derives further facts. A step that began had its needs and its condition met. The output of a `decide` shows
    /// which rules may have fired.
    pub(super) fn derived(&self, known: &Facts) -> Facts {
        // The conditions with their results, by the step that they read.
        let mut gave: BTreeMap<String, Vec<(Rc<Parsed>, bool)>> = BTreeMap::new();
        for fact in known
            .iter()
            .chain(self.facts().iter().flat_map(|facts| facts.iter()))
        {
            let Fact::Gave(text, gives) = fact else { continue };
            let Some(condition) = self.condition(text) else {
                continue;
            };
            let paths = condition.paths.iter();
            let names = paths.filter(|path| path.len() > 2 && path[0] == "steps");
            for name in names.map(|path| &path[1]).collect::<BTreeSet<_>>() {
                let of_step = gave.entry(name.clone()).or_default();
                of_step.push((condition.clone(), *gives));
            }
        }
        let mut derived = Facts::new();
        for (name, gave) in &gave {
            let all = &self.steps.steps;
            let Some(number) = self.steps.position(name) else {
                continue;
            };
            let contradict = |end: &End<'_>| {
                let mut gave = gave.iter();
                gave.any(|(condition, gives)| end.contradicts(condition, *gives, None))
            };
            if contradict(&End::without_output(name, "skipped", false)) {
                // The step began, so its condition held.
                let asked = all[number]
                    .asked
                    .iter()
                    .filter(|_| !all[number].step.when_per_task);
                for condition in asked.filter_map(|&condition| self.uses.get(condition)) {
                    derived.extend(eval::implied(&condition.parsed, true));
                }
                let needed = self.steps.order.sure[number].iter();
                derived.extend(needed.flat_map(|other| succeeded(&all[other].step.name)));
            }
            // The assumed end says nothing about tasks.
            let is_of_tasks = |path: &Vec<String>| {
                path[0] == "steps"
                    && path.get(1) == Some(name)
                    && !["status", "output"].contains(&path[2].as_str())
            };
            let succeeded = End::of(name, None);
            let has_not = gave.iter().any(|(condition, gives)| {
                !condition
                    .paths
                    .iter()
                    .filter(|path| path.len() > 2)
                    .any(is_of_tasks)
                    && succeeded.contradicts(condition, *gives, None)
            });
            if has_not {
                derived.extend(self.facts_of_skip(number, known));
            }
            let rules = match &all[number].step.kind {
                Kind::Decide { rules } if rules.len() <= RULES_MAX => rules,
                _ => continue,
            };
            let (mut common, mut others): (Option<Facts>, Facts) = (None, Facts::new());
            for rule in rules {
                let when = rule.when.as_ref().and_then(|when| eval::parse(&when.0).ok());
                let set = rule.set.iter().map(|(name, value)| (name.as_str(), given(value)));
                let end = End::of(name, Some(set.collect()));
                if !gave
                    .iter()
                    .any(|(condition, gives)| end.contradicts(condition, *gives, None))
                {
                    let mut facts = others.clone();
                    facts.extend(when.iter().flat_map(|when| eval::implied(when, true)));
                    common = Some(match common {
                        None => facts,
                        Some(common) => common.intersection(&facts).cloned().collect(),
                    });
                }
                others.extend(when.iter().flat_map(|when| eval::implied(when, false)));
            }
            derived.extend(common.unwrap_or_default());
        }
        derived
    }

    /// The facts that follow if only its own false condition can have kept a step from succeeding.
    fn facts_of_skip(&self, number: usize, known: &Facts) -> Facts {
        let placed = &self.steps.steps[number];
        let only_by_itself = placed.step.needs.iter().all(|need| match need.state {
            NeedState::Succeeded => {
                let other = usize::from(need.step);
                let needed = &self.steps.steps[other].step;
                self.has_succeeded(other, known)
                    || !(goes_on(needed)
                        || needed.picks_tasks()
                        || self.may_be_skipped(other, known, &mut BTreeSet::new()))
            }
            NeedState::Failed => false,
            NeedState::Done => true,
        });
        match placed.asked.as_slice() {
            [condition]
                if only_by_itself
                    && self.at.is_some()
                    && !goes_on(&placed.step)
                    && !placed.step.picks_tasks() =>
            {
                let condition = self.uses.get(*condition);
                condition.map_or_else(Facts::new, |condition| eval::implied(&condition.parsed, false))
            }
            _ => Facts::new(),
        }
    }

    /// Parses the condition of a fact, if it reads a step.
    fn condition(&self, text: &str) -> Option<Rc<Parsed>> {
        if !text.contains("steps.") {
            return None;
        }
        let mut read = self.steps.read.borrow_mut();
        let parse = || eval::parse(text).ok().map(Rc::new);
        read.entry(text.to_owned()).or_insert_with(parse).clone()
    }
}
