//! Steps that open branches.

use std::cell::RefCell;
use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::super::cel::{self, quoted};
use super::super::condition;
use super::super::flow::branches;
use super::super::id::whole_variable;
use super::super::violation::{Path, Violation};
use super::super::yaml::{Read, Yaml};
use super::edges::{DECIDED, Entry, EntryCondition, FailureField, GeneratedSteps, chain, link, opened_by};
use super::shape::kind;
use super::step::Step;
use super::steps::{Mapper, text};

impl<'a> Mapper<'a> {
    /// `parallel`, `if-condition`, `switch-condition`.
    pub(super) fn open(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        way: EntryCondition,
        steps: &mut Vec<Step>,
    ) -> Result<(), Violation> {
        let name = self.name(id, step);
        let is_parallel = kind(step) == "parallel";
        let (what, says) = match is_parallel {
            true => (vec![("decide", anchor())], None),
            false => self.decide(id, step),
        };
        let mut made = self.begin(id, name.clone(), &way, what);
        made.says = says;
        let link = made.link();
        steps.push(made);
        let before = steps.len();
        let opened: Vec<String> = branches(step).map(|branch| branch.case.to_owned()).collect();
        for (at, case) in opened.iter().enumerate() {
            let condition = is_taken(step, &name, case);
            if let Some(region) = self.shape.opened(id, at) {
                self.region(region, &Entry::Opened(name.clone(), condition), steps)?;
            }
        }
        let is_asked = ["on_success", "on_failure"]
            .iter()
            .any(|edge| step.contains_key(*edge));
        let failures = match is_asked {
            true => self.branch_failures(id, steps),
            false => Vec::new(),
        };
        let own = GeneratedSteps {
            chain: vec![link],
            inner: steps[before..].iter().map(|step| step.name.clone()).collect(),
            failures,
            skippable: way.skippable,
        };
        self.record_steps(id, own);
        Ok(())
    }

    /// The condition in CEL, and the tests for its unset variables. The error says why a person must decide.
    fn condition(
        &self,
        id: &'a str,
        condition: &str,
        between_rounds: bool,
    ) -> Result<(String, BTreeSet<String>), String> {
        let unset = RefCell::new(BTreeSet::new());
        let known = |name: &str| {
            let read = self.read(id, name, between_rounds)?;
            let is_sure = !matches!(read, Read::Unsure(_));
            let known = self.variables.known(id, name, read)?;
            if !is_sure {
                // An undecided condition needs a failure edge, and cannot be handled between the rounds of a loop.
                // A comparison with a value that no earlier step sets does not compile.
                if between_rounds || !self.is_caught(id) || known.cel == "null" {
                    return Err(format!("nobody may have set `{name}`"));
                }
                unset.borrow_mut().insert(format!("{} == null", known.cel));
            }
            Ok(known)
        };
        let cel = cel::to_cel(&condition::parse(condition)?, &known)?;
        Ok((cel, unset.into_inner()))
    }

    /// `if-condition`, `switch-condition`: a rule for each branch, the last one for all else.
    fn decide(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
    ) -> (Vec<(&'static str, Yaml)>, Option<FailureField>) {
        let is_switch = kind(step) == "switch-condition";
        let (asked, cases, last) = match is_switch {
            true => (
                "switch",
                branches(step).map(|branch| branch.case).collect(),
                "default",
            ),
            false => ("condition", vec!["on_true", "on_false"], "on_false"),
        };
        let asked = text(step, asked).unwrap_or_default();
        if is_switch && whole_variable(asked).is_none() {
            return (
                self.decide_by_people(id, step, asked, "it names no variable", cases),
                None,
            );
        }
        let (mut rules, mut unset) = (Vec::new(), BTreeSet::new());
        for case in cases.iter().filter(|case| **case != last) {
            let condition = match is_switch {
                true => format!("{asked} = '{}'", case.replace('\\', r"\\").replace('\'', r"\'")),
                false => asked.to_owned(),
            };
            match self.condition(id, &condition, false) {
                Ok((cel, none)) => {
                    rules.push(rule(&cel, Yaml::text(case)));
                    unset.extend(none);
                }
                Err(why) => return (self.decide_by_people(id, step, asked, &why, cases), None),
            }
        }
        rules.push(otherwise(last));
        if unset.is_empty() {
            return (vec![("decide", Yaml::List(rules))], None);
        }
        self.note(
            id,
            "where nobody has set a value that it compares it takes no branch, and counts as failed",
        );
        let unset: Vec<String> = unset.into_iter().collect();
        rules.insert(0, rule(&unset.join(" || "), Yaml::plain(&Value::Null)));
        (vec![("decide", Yaml::List(rules))], Some(DECIDED))
    }

    fn decide_by_people(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        condition: &str,
        why: &str,
        mut cases: Vec<&str>,
    ) -> Vec<(&'static str, Yaml)> {
        self.note(
            id,
            format!("a person decides, the condition has no exact translation: {why}"),
        );
        let is_switch = kind(step) == "switch-condition";
        if is_switch && !cases.contains(&"default") {
            cases.push("default");
        }
        let cases = Yaml::List(cases.into_iter().map(Yaml::text).collect());
        let answer = Yaml::map([("type", Yaml::map([("enum", cases)]))]);
        let asked = if is_switch {
            "Which case is it?"
        } else {
            "Does it hold?"
        };
        let question = self.question(id, &format!("{asked} {condition}"), false);
        self.ask_on(id, question, ("branch", answer))
    }

    /// A question that chooses a branch. Without an answer, the failure edges apply.
    fn ask_on(
        &mut self,
        id: &'a str,
        question: Yaml,
        (field, answer): (&str, Yaml),
    ) -> Vec<(&'static str, Yaml)> {
        let form = Yaml::Map(vec![(field.to_owned(), answer)]);
        let mut what = vec![("ask", self.asking(id, question, form))];
        what.extend(self.is_caught(id).then(|| ("on_failure", Yaml::word("continue"))));
        what
    }

    /// `while-condition`: a loop with a bound.
    pub(super) fn repeat(
        &mut self,
        id: &'a str,
        step: &'a Map<String, Value>,
        mut way: EntryCondition,
        steps: &mut Vec<Step>,
    ) -> Result<(), Violation> {
        let is_loop = |outer: &'a str| kind(self.shape.steps[outer]) == "while-condition";
        if self.shape.enclosing(id).any(is_loop) {
            let (root, message) = (Path::Root, "a loop within a loop cannot be imported");
            return Err(Violation {
                code: "C0803",
                missing: None,
                path: root.name("workflow").name(id).to_string(),
                message: message.to_owned(),
                hint: "make the inner one a playbook of its own, and start it with a `playbook-action`"
                    .to_owned(),
            });
        }
        let name = self.name(id, step);
        let mut chain = Vec::new();
        if step.get("delay").and_then(Value::as_u64).is_some_and(|ms| ms > 0) {
            // A loop itself does not wait.
            let wait = self.name(id, step);
            let made = self.begin(id, wait.clone(), &way, vec![("decide", anchor())]);
            steps.push(made);
            way = opened_by(&wait);
            chain.push(link(&wait));
        }
        let mut body = Vec::new();
        if let Some(region) = self.shape.opened(id, 0) {
            self.region(region, &Entry::Begin, &mut body)?;
        }
        let condition = text(step, "condition").unwrap_or_default();
        let repeat = match self.condition(id, condition, true) {
            Ok((cel, _)) => cel,
            Err(why) => {
                // Asked before the first round, and at the end of each.
                self.note(
                    id,
                    format!(
                        "a person decides whether to go on, the condition has no exact translation: {why}"
                    ),
                );
                let ask = |mapper: &mut Self, between_rounds| {
                    let question = mapper.question(id, &format!("Does it hold? {condition}"), between_rounds);
                    mapper.ask_on(id, question, ("again", Yaml::map([("type", Yaml::word("bool"))])))
                };
                let first = self.name(id, step);
                let what = ask(self, false);
                let made = self.begin(id, first.clone(), &way, what);
                chain.push(made.link());
                steps.push(made);
                way = opened_by(&first);
                let next = self.name(id, step);
                let what = ask(self, true);
                let behind = EntryCondition {
                    needs: body.iter().map(|step| format!("{}.done", step.name)).collect(),
                    when: None,
                    skippable: false,
                };
                let made = self.begin(id, next.clone(), &behind, what);
                body.push(made);
                // An unanswered question ends the loop.
                format!(
                    "round.index == 0 ? steps.{first}.output.again : steps.{next}.status == \"succeeded\" && \
                     steps.{next}.output.again"
                )
            }
        };
        if body.is_empty() {
            self.note(id, "the loop does nothing, and is left out");
            let made = self.begin(id, name.clone(), &way, vec![("decide", anchor())]);
            steps.push(made);
        } else {
            self.note(
                id,
                "CACAO has no bound for loops: this one ends after `max` rounds",
            );
            let mut made = self.begin(id, name.clone(), &way, Vec::new());
            made.fields.retain(|(field, _)| ["needs", "when"].contains(field));
            if step.contains_key("timeout") {
                self.note(id, "the loop's own timeout is not carried over");
            }
            made.repeat = Some((repeat, body));
            steps.push(made);
            self.variables.asked.insert(id, name.clone());
        }
        chain.push(link(&name));
        let mut own = self::chain(chain, way.skippable);
        own.skippable |= own.chain.len() > 1;
        self.record_steps(id, own);
        Ok(())
    }
}

/// The condition that the step called `name` took this branch. None: it takes all its branches.
pub(super) fn is_taken(step: &Map<String, Value>, name: &str, case: &str) -> Option<String> {
    (kind(step) != "parallel").then(|| format!("steps.{name}.output.branch == {}", quoted(case)))
}

/// A constant `decide` that serves as the starting point of branches.
pub(super) fn anchor() -> Yaml {
    Yaml::List(vec![otherwise("all")])
}

fn rule(cel: &str, branch: Yaml) -> Yaml {
    Yaml::map([
        ("when", Yaml::bare(cel)),
        ("set", Yaml::map([("branch", branch)])),
    ])
}

fn otherwise(branch: &str) -> Yaml {
    Yaml::map([("else", Yaml::map([("branch", Yaml::text(branch))]))])
}
