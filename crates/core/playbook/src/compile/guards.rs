//! Checks reads of outputs that may be missing, because the step was skipped or failed without ending the run.
//!
//! A read is guarded by the facts known when it is evaluated. They come from its step's needs, the `when` of that step
//! and of the steps that it needs, the enclosing rule, and earlier parts of the same expression.

mod abstract_eval;
mod derived;
mod items;
mod outcomes;

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use expr::document::ReadFields;
use expr::eval::{self, Fact, Facts, STATUSES};

use self::abstract_eval::End;
use super::Compiler;
use super::index::Steps;
use super::step::Placed;
use super::template::{Context, Use};
use crate::manifest::{FanOut, Kind, NeedState, OnFailure, Step};

/// A case in which an output is missing.
struct Absence {
    /// The playbook allows this case, so it can occur in a run that succeeds.
    is_planned: bool,
    why: String,
}

impl Absence {
    fn code(&self) -> &'static str {
        match self.is_planned {
            true => "E0311",
            false => "W0405",
        }
    }
}

impl Compiler {
    /// Reports the unguarded reads of outputs in `uses[at]`.
    pub(super) fn check_guards(&mut self, steps: &Steps<'_>, uses: &[Use], at: usize, own: Option<&Placed>) {
        let used = &uses[at];
        let reads_output = |path: &Vec<String>| path.iter().take(4).any(|name| name == "output");
        if used.at.is_before_the_run() || used.repeated || !used.parsed.paths.iter().any(reads_output) {
            return;
        }
        let Some(reader) = Reader::new(steps, uses, at, own) else {
            return;
        };
        let mut reported: BTreeSet<Vec<String>> = BTreeSet::new();
        let mut absences = Vec::new();
        eval::reads(&used.parsed, &mut |path, known| {
            let output = match path {
                [output, _, ..] if output == "output" => &path[..1],
                [steps, _, output, ..] if steps == "steps" && output == "output" => &path[..3],
                [steps, _, here, output, ..] if steps == "steps" && here == "here" && output == "output" => {
                    &path[..4]
                }
                _ => return,
            };
            if reported.contains(output) {
                return;
            }
            let absence = match output.len() {
                1 => reader.undone(&used.at, known),
                _ => reader.missed(used, output, known),
            };
            if let Some(absence) = absence {
                reported.insert(output.to_vec());
                absences.push((output.to_vec(), absence));
            }
        });
        for (output, absence) in absences {
            self.focus_on(used, &output);
            // A step that failed may have an output all the same.
            let after_failure = output.len() > 1 && reader.needs_failure_of(&output[1]);
            let ask = match output.len() {
                length if length == 1 || after_failure => format!("{} != null", output.join(".")),
                length => format!("{}.status == \"succeeded\"", output[..length - 1].join(".")),
            };
            // A step that needs `a.done` must not be advised to need `a`.
            let can_need = output.len() > 1 && reader.at.is_some() && !reader.needs_any_end_of(&output[1]);
            let hint = match absence.is_planned && can_need {
                true => format!("put `{}` itself in `needs`, or check `{ask}` first", output[1]),
                false => format!("check `{ask}` first"),
            };
            self.problem(absence.code(), used.place, absence.why, hint);
        }
        self.source.clear_focus();
    }
}

/// The conditions of the same step that precede an expression, each as its use and its result.
fn own_conditions(uses: &[Use], at: usize, own: Option<&Placed>) -> Vec<(usize, bool)> {
    let used = &uses[at];
    let mut held = used.assumed.clone();
    let Some(own) = own else { return held };
    // Expressions of the whole step are evaluated before a per-task condition.
    let is_whole = matches!(used.at, Context::Step(_) | Context::FailWhen(_));
    let is_before_it = is_whole && own.step.when_per_task;
    if !own.asked.contains(&at) && !is_before_it {
        held.extend(own.asked.iter().map(|&condition| (condition, true)));
    }
    held
}

/// The context of an expression: its step and the conditions before it.
struct Reader<'a> {
    steps: &'a Steps<'a>,
    own: Option<&'a Placed>,
    /// The position of the expression's step. None: it is not in `steps`.
    at: Option<usize>,
    own_conditions: Vec<(usize, bool)>,
    /// These two grow with the steps before. Most reads are settled by `needs` alone, so they are computed on demand.
    held: OnceCell<Vec<(usize, bool)>>,
    facts: OnceCell<Vec<Rc<Facts>>>,
    uses: &'a [Use],
}

impl<'a> Reader<'a> {
    /// None: an earlier condition or step did not compile.
    fn new(steps: &'a Steps<'a>, uses: &'a [Use], at: usize, own: Option<&'a Placed>) -> Option<Reader<'a>> {
        let own_conditions = own_conditions(uses, at, own);
        let position = own.and_then(|own| steps.position(&own.step.name));
        let follows_error = |at: usize| {
            steps.is_unknown_before(at) || steps.broken_conditions.intersects(&steps.order.sure[at])
        };
        if own_conditions
            .iter()
            .any(|&(condition, _)| condition >= uses.len())
            || position.is_some_and(follows_error)
        {
            return None;
        }
        Some(Reader {
            steps,
            own,
            at: position,
            own_conditions,
            held: OnceCell::new(),
            facts: OnceCell::new(),
            uses,
        })
    }

    /// All conditions that were evaluated before the expression, each as its use and its result.
    fn held(&self) -> &[(usize, bool)] {
        self.held.get_or_init(|| {
            let sure = self.at.iter().flat_map(|&at| self.steps.order.sure[at].iter());
            let whole = sure
                .map(|at| &self.steps.steps[at])
                .filter(|other| !other.step.when_per_task);
            let inherited = whole
                .flat_map(|other| &other.asked)
                .map(|&condition| (condition, true));
            self.own_conditions.iter().copied().chain(inherited).collect()
        })
    }

    /// The facts that those conditions imply.
    fn facts(&self) -> &[Rc<Facts>] {
        self.facts.get_or_init(|| {
            let mut cache = self.steps.implied.borrow_mut();
            let implied = self.held().iter().map(|&(condition, gave)| {
                let compute = || Rc::new(eval::implied(&self.uses[condition].parsed, gave));
                cache.entry((condition, gave)).or_insert_with(compute).clone()
            });
            implied.filter(|facts| !facts.is_empty()).collect()
        })
    }

    /// `compensate` also runs for a task that returned no output.
    fn undone(&self, at: &Context, known: &Facts) -> Option<Absence> {
        let is_there = Fact::There(vec!["output".to_owned()]);
        if !matches!(at, Context::Compensate(_)) || known.contains(&is_there) {
            return None;
        }
        let name = &self.own?.step.name;
        Some(Absence {
            is_planned: false,
            why: format!("`{name}` is also undone if its outcome is unknown, and then its `output` is null"),
        })
    }

    /// Why the output may be missing, if the expression then fails and no condition rules it out.
    fn missed(&self, used: &Use, output: &[String], known: &Facts) -> Option<Absence> {
        self.absence(output, known)?;
        let mut known = known.clone();
        for &(condition, gave) in self.held() {
            let Some(condition) = self.uses.get(condition) else {
                continue;
            };
            let left = eval::left_over(&condition.parsed, gave, &|fact| {
                known.contains(fact) || self.holds(fact)
            });
            known.extend(left);
        }
        known.extend(self.derived(&known));
        let (absence, ended) = self.absence(output, &known)?;
        let is_missed = ended.iter().any(|&ended| {
            let end = End::without_output(&output[1], ended, output.len() == 4);
            end.breaks(&used.parsed, None) && !self.contradicts(&end) && !self.has_no_tasks_after(&end, used)
        });
        is_missed.then_some(absence)
    }

    fn contradicts(&self, end: &End<'_>) -> bool {
        let mut held = self.held().iter();
        held.any(|&(condition, gave)| {
            let condition = self.uses.get(condition);
            condition.is_some_and(|condition| end.contradicts(&condition.parsed, gave, None))
        })
    }

    /// Whether the reading step has no tasks after this end, so that the read never happens.
    fn has_no_tasks_after(&self, end: &End<'_>, used: &Use) -> bool {
        let own = self.own.filter(|_| matches!(used.at, Context::Task(_)));
        let list = own.and_then(|own| own.list(self.uses));
        list.is_some_and(|list| end.empties(&list.parsed))
    }

    /// Why the output may be missing, and the statuses of the step or task in that case.
    fn absence(&self, output: &[String], known: &Facts) -> Option<(Absence, &'static [&'static str])> {
        let (name, is_here) = (&output[1], output.len() == 4);
        let number = self.steps.position(name)?;
        let step = &self.steps.steps[number].step;
        if !is_here && !matches!(step.over, FanOut::Once) {
            return None;
        }
        let order = &self.steps.order;
        if let Some(reader) = self.at {
            // E0310 reports reads of steps that may not have ended.
            let sure = if is_here { &order.here } else { &order.sure };
            if sure[reader].contains(number) || !order.before[reader].contains(number) {
                return None;
            }
        }
        let is_known = |fact: &Fact| known.contains(fact) || self.holds(fact);
        if is_known(&Fact::There(output.to_vec())) {
            return None;
        }
        let mut status = output[..output.len() - 1].to_vec();
        status.push("status".to_owned());
        let is_ruled_out = |other: &'static str| is_known(&Fact::Not(status.clone(), other));
        // Which hosts were chosen, and how other steps ended there, is up to the step that named them.
        let are_chosen =
            is_known(&Fact::HostsChosen) || self.own.is_some_and(|own| own.step.narrowing.is_some());
        if (is_here && are_chosen) || (!is_here && self.has_succeeded(number, known)) {
            return None;
        }
        let where_ = if is_here { " on a host" } else { "" };
        let skipped =
            self.may_be_skipped(number, known, &mut BTreeSet::new()) || (is_here && order.partly[number]);
        if skipped && !is_ruled_out("skipped") {
            let absence = Absence {
                is_planned: true,
                why: format!("`{name}` can be skipped{where_}, and then has no output"),
            };
            return Some((absence, &["skipped"]));
        }
        let all = |statuses: &[&'static str]| statuses.iter().all(|status| is_ruled_out(status));
        let is_finally = self.own.is_some() && self.at.is_none();
        if is_finally {
            let ends = &["skipped", "failed", "cancelled", "unknown"];
            let absence = || Absence {
                is_planned: false,
                why: format!(
                    "`{name}` has no output if the run fails before that step, and `finally` still runs"
                ),
            };
            return (!all(ends)).then(|| (absence(), &ends[..]));
        }
        // A failure that ends the run is ignored: a failed run does not need its outputs.
        let may_fail = goes_on(step) || (is_here && step.strategy.fail_when.is_some());
        // Only steps with side effects can end `unknown`.
        let does = matches!(
            step.kind,
            Kind::Do { .. } | Kind::Notify { .. } | Kind::Playbook { .. }
        );
        let ends: &[&str] = match (is_here, does) {
            (true, _) => &["failed", "unknown", "expired"],
            (false, true) => &["failed", "unknown"],
            (false, false) => &["failed"],
        };
        let absence = || Absence {
            is_planned: true,
            why: format!("`{name}` can fail{where_} and the run goes on: then it has no output"),
        };
        (may_fail && !all(ends)).then(|| (absence(), ends))
    }

    /// Whether the reading step needs `name.done` or `name.failed`.
    fn needs_any_end_of(&self, name: &str) -> bool {
        let needs = self.own.map_or(&[][..], |own| &own.step.needs);
        needs.iter().any(|need| {
            need.state != NeedState::Succeeded && self.steps.steps[usize::from(need.step)].step.name == name
        })
    }

    fn needs_failure_of(&self, name: &str) -> bool {
        let needs = self.own.map_or(&[][..], |own| &own.step.needs);
        needs.iter().any(|need| {
            need.state == NeedState::Failed && self.steps.steps[usize::from(need.step)].step.name == name
        })
    }

    fn holds(&self, fact: &Fact) -> bool {
        self.facts().iter().any(|facts| facts.contains(fact))
    }

    /// Whether the needs or the conditions prove that the other step succeeded.
    fn has_succeeded(&self, other: usize, known: &Facts) -> bool {
        let sure = &self.steps.order.sure;
        self.at.is_some_and(|at| sure[at].contains(other))
            || self.status_is_succeeded(other, known)
            || self
                .with_known_status(known)
                .any(|behind| sure[behind].contains(other) && self.status_is_succeeded(behind, known))
    }

    /// The steps that are known not to have been skipped. Only these can be known to have succeeded.
    fn with_known_status<'s>(&'s self, known: &'s Facts) -> impl Iterator<Item = usize> + 's {
        let steps: &'s Steps<'s> = self.steps;
        let inherited = self.facts().iter().flat_map(|facts| facts.iter());
        known.iter().chain(inherited).filter_map(move |fact| match fact {
            Fact::Not(path, "skipped") => steps.position(path.get(1)?),
            _ => None,
        })
    }

    /// Whether the conditions rule out every status but `succeeded`.
    fn status_is_succeeded(&self, other: usize, known: &Facts) -> bool {
        succeeded(&self.steps.steps[other].step.name).all(|fact| known.contains(&fact) || self.holds(&fact))
    }

    /// Whether the known facts imply all these conditions.
    fn are_implied(&self, conditions: &[usize], known: &Facts) -> bool {
        let is_known = |fact: &Fact| known.contains(fact) || self.holds(fact);
        !conditions.is_empty()
            && conditions.iter().all(|&condition| {
                let condition = self.uses.get(condition);
                condition.is_some_and(|condition| eval::follows(&condition.parsed, true, &is_known))
            })
    }

    /// Whether a false condition or an unmet need can skip the step.
    fn may_be_skipped(&self, number: usize, known: &Facts, seen: &mut BTreeSet<usize>) -> bool {
        let placed = &self.steps.steps[number];
        if !self.steps.order.skippable[number] || !seen.insert(number) || self.has_succeeded(number, known) {
            return false;
        }
        let has_condition = placed.step.when.is_some() && !placed.step.when_per_task;
        (has_condition && !self.are_implied(&placed.asked, known))
            || placed.step.narrowing.is_some()
            || placed.step.needs.iter().any(|need| {
                let other = usize::from(need.step);
                match need.state {
                    NeedState::Succeeded => {
                        let needed = &self.steps.steps[other].step;
                        // A step counts as skipped if all its tasks were skipped.
                        !self.has_succeeded(other, known)
                            && (goes_on(needed)
                                || needed.picks_tasks()
                                || self.may_be_skipped(other, known, seen))
                    }
                    NeedState::Failed => true,
                    NeedState::Done => false,
                }
            })
    }
}

/// The facts that together mean that a step succeeded.
fn succeeded(step: &str) -> impl Iterator<Item = Fact> {
    let path = ["steps", step, "status"].map(str::to_owned).to_vec();
    let others = STATUSES.iter().filter(|status| **status != "succeeded");
    others.map(move |status| Fact::Not(path.clone(), status))
}

/// Whether the run continues if the step fails.
fn goes_on(step: &Step) -> bool {
    step.on_failure == OnFailure::Continue
}
