//! Translates CACAO's edges to needs and conditions.

use std::collections::BTreeSet;

use super::super::yaml::{Yaml, comment};
use super::branch::is_taken;
use super::shape::Follows;
use super::step::{OUTCOME, ROUNDS, Step};
use super::steps::Mapper;

/// The length of the cases in one condition. Twice this length still fits into an expression.
const CASES_BYTES_MAX: usize = 1_500;

/// The output field in which a successful step reports a failure of its subject.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailureField {
    field: &'static str,
    failed: &'static str,
    done: &'static str,
}

/// A person may have answered that it failed.
pub(super) const ANSWERED: FailureField = FailureField {
    field: OUTCOME,
    failed: "== \"failed\"",
    done: "== \"done\"",
};

/// A condition may be undecided because one of its variables is unset.
pub(super) const DECIDED: FailureField = FailureField {
    field: "branch",
    failed: "== null",
    done: "!= null",
};

/// A generated step whose outcome other steps test.
#[derive(Clone, Debug)]
pub(super) struct Link {
    pub name: String,
    pub says: Option<FailureField>,
    /// Whether the run continues if the step fails.
    pub may_fail: bool,
}

impl Link {
    /// The condition that the step failed. None: its failure ends the run.
    fn failed(&self) -> Option<String> {
        let name = &self.name;
        let ended = || format!("!(steps.{name}.status in [\"succeeded\", \"skipped\"])");
        let said = |FailureField { field, failed, .. }| {
            format!("steps.{name}.status == \"succeeded\" && steps.{name}.output.{field} {failed}")
        };
        match (self.may_fail, self.says) {
            (true, Some(says)) => Some(format!("{} || ({})", ended(), said(says))),
            (true, None) => Some(ended()),
            (false, says) => says.map(said),
        }
    }

    /// The condition for success, in addition to the step's status.
    pub fn done(&self) -> Option<String> {
        self.says
            .map(|says| format!("steps.{}.output.{} {}", self.name, says.field, says.done))
    }
}

/// A condition, and the steps that must end before it is evaluated.
#[derive(Clone, Debug)]
pub(super) struct Case {
    holds: String,
    needs: Vec<String>,
}

/// The steps generated for one CACAO step.
#[derive(Clone, Debug)]
pub(super) struct GeneratedSteps {
    /// Its own steps, one after the other; never empty.
    pub chain: Vec<Link>,
    /// The steps of its branches, and the helper steps that report their outcome.
    pub inner: Vec<String>,
    /// The conditions under which a branch failed.
    pub failures: Vec<Case>,
    /// Whether the step may be skipped.
    pub skippable: bool,
}

impl GeneratedSteps {
    fn last(&self) -> &Link {
        &self.chain[self.chain.len() - 1]
    }

    fn done(&self) -> Vec<String> {
        let own = self.chain.iter().map(|link| &link.name);
        own.chain(&self.inner)
            .map(|name| format!("{name}.done"))
            .collect()
    }

    /// The condition that the step failed. None: it cannot fail, or its failure ends the run.
    fn failed(&self) -> Option<String> {
        let own = self.chain.iter().filter_map(Link::failed);
        let all: Vec<String> = own
            .chain(self.failures.iter().map(|case| case.holds.clone()))
            .collect();
        (!all.is_empty()).then(|| all.join(" || "))
    }

    fn ran(&self) -> String {
        format!("steps.{}.status != \"skipped\"", self.chain[0].name)
    }

    fn succeeded(&self) -> String {
        let mut all = vec![format!("steps.{}.status == \"succeeded\"", self.last().name)];
        all.extend(self.last().done());
        if !self.failures.is_empty() {
            let failures: Vec<&str> = self.failures.iter().map(|case| case.holds.as_str()).collect();
            all.push(format!("!({})", failures.join(" || ")));
        }
        all.join(" && ")
    }
}

/// How a step is reached.
#[derive(Clone, Debug, Default)]
pub(super) struct EntryCondition {
    pub needs: Vec<String>,
    pub when: Option<String>,
    pub skippable: bool,
}

/// How a region is entered.
#[derive(Clone)]
pub(super) enum Entry {
    /// The region begins at once.
    Begin,
    /// The region follows this generated step, under an optional condition on its result.
    Opened(String, Option<String>),
}

impl<'a> Mapper<'a> {
    /// How a step is reached, from its incoming edges and its region's entry. None: it is unreachable.
    pub(super) fn way(
        &mut self,
        id: &'a str,
        is_entry: bool,
        entry: &Entry,
        steps: &mut Vec<Step>,
    ) -> Option<EntryCondition> {
        let mut edges: Vec<(GeneratedSteps, &str)> = Vec::new();
        let mut begins = is_entry && matches!(entry, Entry::Begin);
        for (from, property) in self.shape.into(id) {
            match self.own.get(from) {
                Some(own) => edges.push((own.clone(), property)),
                None if self.left_out.contains(from) => {}
                // A start step that generated nothing is passed through.
                None => begins = true,
            }
        }
        if self.shape.exception == Some(id) {
            let failures = self.failures.remove(&None).unwrap_or_default();
            edges.extend(
                failures
                    .into_iter()
                    .map(|link| (chain(vec![link], true), "on_failure")),
            );
        }
        let mut opened = match entry {
            Entry::Opened(step, condition) if is_entry => vec![(step.clone(), condition.clone())],
            _ => Vec::new(),
        };
        for (from, case) in self.shape.branches_into(id) {
            if let Some(own) = self.own.get(from) {
                let name = &own.last().name;
                opened.push((name.clone(), is_taken(self.shape.steps[from], name, case)));
            }
        }
        match (edges.as_slice(), opened.as_slice()) {
            ([], []) => begins.then(EntryCondition::default),
            ([], [(step, condition)]) if !begins => Some(EntryCondition {
                needs: vec![step.clone()],
                when: condition.clone(),
                skippable: true,
            }),
            ([(own, property)], []) if !begins => single(own, property),
            _ => {
                // With several incoming edges, each contributes a condition.
                let mut cases = Vec::new();
                for (own, property) in &edges {
                    let holds = match *property {
                        "on_success" => Some(own.succeeded()),
                        "on_failure" => own.failed(),
                        _ => Some(own.ran()),
                    };
                    let needs = own.done();
                    cases.extend(holds.map(|holds| Case { holds, needs }));
                }
                for (step, condition) in &opened {
                    let ran = format!("steps.{step}.status == \"succeeded\"");
                    cases.push(Case {
                        holds: match condition {
                            Some(condition) => format!("{ran} && {condition}"),
                            None => ran,
                        },
                        needs: vec![format!("{step}.done")],
                    });
                }
                if !begins {
                    cases = self.reduce_cases(cases, steps);
                }
                let needs: BTreeSet<&String> = cases.iter().flat_map(|case| &case.needs).collect();
                (begins || !cases.is_empty()).then(|| EntryCondition {
                    needs: needs.into_iter().cloned().collect(),
                    when: (!begins).then(|| any(&cases)),
                    skippable: !begins,
                })
            }
        }
    }

    /// Records the steps generated for a CACAO step.
    pub(super) fn record_steps(&mut self, id: &'a str, own: GeneratedSteps) {
        let (follows, with) = self.shape.failure(id);
        let exception = (follows == Follows::Exception).then_some(None);
        for failed in with.into_iter().map(Some).chain(exception) {
            let links = own.chain.iter().filter(|link| link.failed().is_some());
            self.failures.entry(failed).or_default().extend(links.cloned());
        }
        self.own.insert(id, own);
    }

    /// The conditions under which a branch of this step failed.
    pub(super) fn branch_failures(&mut self, id: &'a str, steps: &mut Vec<Step>) -> Vec<Case> {
        let links = self.failures.remove(&Some(id)).unwrap_or_default();
        let cases = links.iter().filter_map(|link| {
            Some(Case {
                holds: link.failed()?,
                needs: vec![format!("{}.done", link.name)],
            })
        });
        self.reduce_cases(cases.collect(), steps)
    }

    /// Reduces alternative cases until they fit one condition. Helper steps evaluate groups of them.
    fn reduce_cases(&mut self, mut cases: Vec<Case>, steps: &mut Vec<Step>) -> Vec<Case> {
        while cases.len() > 1 && length(&cases) > CASES_BYTES_MAX {
            let mut groups: Vec<Vec<Case>> = Vec::new();
            for case in cases {
                match groups.last_mut() {
                    // A group has at least two cases, so each pass makes progress.
                    Some(group) if group.len() < 2 || length(group) + case.holds.len() <= CASES_BYTES_MAX => {
                        group.push(case);
                    }
                    _ => groups.push(vec![case]),
                }
            }
            cases = groups
                .into_iter()
                .map(|group| self.either(group, steps))
                .collect();
        }
        cases
    }

    /// Adds a helper step that evaluates whether any of the cases holds.
    fn either(&mut self, cases: Vec<Case>, steps: &mut Vec<Step>) -> Case {
        let name = self.names.step("either", "either");
        let says = |holds: bool| Yaml::map([("holds", Yaml::plain(&holds.into()))]);
        let needs: BTreeSet<&str> = cases
            .iter()
            .flat_map(|case| &case.needs)
            .map(String::as_str)
            .collect();
        steps.push(Step {
            name: name.clone(),
            comments: vec![comment(
                "Whether one of these holds: all are too many for one condition",
            )],
            fields: vec![
                ("needs", Yaml::words(needs)),
                (
                    "decide",
                    Yaml::List(vec![
                        Yaml::map([("when", Yaml::bare(&any(&cases))), ("set", says(true))]),
                        Yaml::map([("else", says(false))]),
                    ]),
                ),
            ],
            says: None,
            repeat: None,
            rounds: ROUNDS,
        });
        Case {
            holds: format!("steps.{name}.output.holds"),
            needs: vec![format!("{name}.done")],
        }
    }

    /// Whether the document handles a failure of this step.
    pub(super) fn is_caught(&self, id: &'a str) -> bool {
        self.shape.failure(id).0 != Follows::Nothing
    }
}

fn length(cases: &[Case]) -> usize {
    cases.iter().map(|case| case.holds.len()).sum()
}

fn any(cases: &[Case]) -> String {
    let cases: Vec<String> = cases.iter().map(|case| format!("({})", case.holds)).collect();
    cases.join(" || ")
}

pub(super) fn chain(chain: Vec<Link>, skippable: bool) -> GeneratedSteps {
    GeneratedSteps {
        chain,
        inner: Vec::new(),
        failures: Vec::new(),
        skippable,
    }
}

/// A step that cannot fail, unless the run does.
pub(super) fn link(name: &str) -> Link {
    Link {
        name: name.to_owned(),
        says: None,
        may_fail: false,
    }
}

pub(super) fn opened_by(step: &str) -> EntryCondition {
    EntryCondition {
        needs: vec![step.to_owned()],
        when: None,
        skippable: true,
    }
}

/// How a step with one incoming edge is reached. None: the edge needs a failure that cannot occur.
fn single(own: &GeneratedSteps, property: &str) -> Option<EntryCondition> {
    let is_one = own.chain.len() == 1 && own.inner.is_empty();
    let (needs, when) = match property {
        "on_success" if own.inner.is_empty() => (vec![own.last().name.clone()], own.last().done()),
        "on_success" => (own.done(), Some(own.succeeded())),
        "on_failure" => match own.failed()? {
            _ if is_one && own.last().says.is_none() => (vec![format!("{}.failed", own.last().name)], None),
            failed => (own.done(), Some(failed)),
        },
        _ => (own.done(), own.skippable.then(|| own.ran())),
    };
    Some(EntryCondition {
        needs,
        when,
        skippable: own.skippable || property != "on_completion",
    })
}
