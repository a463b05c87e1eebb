//! Follows values from their origins through expressions, `foreach` and `decide`.
//!
//! It finds reads of optional output fields that no `has` guards, literals that are compared with typed values, columns
//! that a table lacks, and lists that can outgrow a parameter.
//! Its findings never keep a playbook from running, so it can follow values further than the type checks do.

mod columns;
mod lengths;
mod literals;
mod origin;
mod select;
mod walk;

use std::collections::BTreeMap;
use std::rc::Rc;

use expr::document::{ExpectedType, ReadFields};
use serde_json::Value;

pub(super) use self::columns::UNKNOWN_COLUMN;
use self::origin::{Leaf, Origins, Part};
use self::walk::{Traced, Walk};
use super::Compiler;
use super::bits::Bits;
use super::index::Steps;
use super::step::Placed;
use super::template::{Context, Use};
use crate::manifest::{Expression, Kind, Manifest, NeedState, Template};

/// The code of a literal that is not a value of its type. Only `validate` refuses it.
pub(super) const INVALID_LITERAL: &str = "E0320";

/// What is known from the expressions that were traced so far.
struct Flow<'a> {
    manifest: &'a Manifest,
    steps: &'a Steps<'a>,
    uses: &'a [Use],
    /// The result for each use.
    traced: Vec<Option<Traced<'a>>>,
    /// The values that each `decide` sets, by step and name.
    decided: BTreeMap<&'a str, BTreeMap<&'a str, Origins<'a>>>,
    /// A number for each optional field, by step and schema. The items of a list share one number.
    optional: BTreeMap<(&'a str, *const Value), usize>,
    /// Literals of variables that were checked against a type. The value keeps the address in use.
    checked: BTreeMap<(*const String, values::Kind), Rc<[String]>>,
    /// An expression reads the `coverage` of a task.
    reads_coverage: bool,
    /// An expression reads the `labels` of an earlier task's host.
    reads_labels_of_task: bool,
}

impl Compiler {
    /// Reports the findings, and fills `respelled`.
    pub(super) fn check_flow<'a>(&mut self, manifest: &'a Manifest, steps: &'a Steps<'a>, uses: &'a [Use]) {
        let mut flow = Flow {
            manifest,
            steps,
            uses,
            traced: uses.iter().map(|_| None).collect(),
            decided: BTreeMap::new(),
            optional: BTreeMap::new(),
            checked: BTreeMap::new(),
            reads_coverage: false,
            reads_labels_of_task: false,
        };
        // The optional fields that are present once each step has succeeded.
        let mut present = vec![Bits::default(); steps.steps.len()];
        let mut expected = Bits::default();
        for &at in &steps.order.sorted {
            let placed = &steps.steps[at];
            let needs = placed
                .step
                .needs
                .iter()
                .filter(|need| need.state != NeedState::Done);
            let inherited = needs.fold(expected.clone(), |all, need| {
                all.union(&present[usize::from(need.step)])
            });
            present[at] = self.trace_step(&mut flow, placed, inherited);
            // No task succeeds without the fields that its `expect` asks for, whoever reads them.
            for number in placed
                .uses
                .clone()
                .filter(|&number| matches!(uses[number].at, Context::Expect(_)))
            {
                expected.add(&flow.implied(number, true));
            }
        }
        for placed in steps.finally {
            self.trace_step(&mut flow, placed, expected.clone());
        }
        for number in 0..uses.len() {
            self.trace(&mut flow, number, None, None, &expected);
        }
        self.reads_coverage = flow.reads_coverage;
        self.needs_level_4 |= flow.reads_labels_of_task;
    }

    /// Traces the expressions of a step. Returns `present` with the fields that its conditions ask for.
    fn trace_step<'a>(&mut self, flow: &mut Flow<'a>, placed: &'a Placed, mut present: Bits) -> Bits {
        let list = placed
            .uses
            .clone()
            .find(|&number| flow.uses[number].wanted == Some(ExpectedType::List));
        let first = list.filter(|_| placed.step.when_per_task);
        let conditions = placed
            .asked
            .iter()
            .copied()
            .filter(|number| placed.uses.contains(number));
        let mut item = None;
        // The order of evaluation. A use that comes twice is traced once.
        for number in first
            .into_iter()
            .chain(conditions)
            .chain(list)
            .chain(placed.uses.clone())
        {
            self.trace(flow, number, Some(placed), item.as_ref(), &present);
            if placed.asked.contains(&number) {
                present.add(&flow.implied(number, true));
            } else if list == Some(number) {
                item = flow.traced[number].as_ref().map(|list| list.origins.items());
            }
        }
        self.check_lengths(flow, placed);
        flow.record_decision(placed);
        present
    }

    fn trace<'a>(
        &mut self,
        flow: &mut Flow<'a>,
        number: usize,
        own: Option<&'a Placed>,
        item: Option<&Origins<'a>>,
        present: &Bits,
    ) {
        if flow.traced[number].is_some() {
            return;
        }
        let uses = flow.uses;
        let used = &uses[number];
        let item = own.and_then(|own| own.item.as_deref()).zip(item.cloned());
        let mut walk = Walk {
            flow,
            used,
            own: own.map(|own| &own.step),
            bound: item.into_iter().collect(),
            literals: literals::Literals::default(),
            unknown_columns: Vec::new(),
        };
        let mut traced = walk.node(used.parsed.program.expression());
        let (literals, mut unknown_columns) = (walk.literals, walk.unknown_columns);
        traced.guard(present);
        if !traced.unguarded.is_empty() {
            for &(condition, result) in &used.assumed {
                traced.guard(&flow.implied(condition, result));
            }
        }

        self.repeated = used.repeated;
        unknown_columns.dedup_by(|a, b| a.part == b.part);
        for read in &traced.unguarded {
            let name = read.text();
            if unknown_columns
                .iter()
                .any(|column| name.ends_with(&format!(".{}", column.part)))
            {
                continue;
            }
            self.focus_on(used, std::slice::from_ref(&name));
            self.problem(
                "W0407",
                used.place,
                format!(
                    "`{name}` is optional in the output of `{}`, and the expression fails without it",
                    read.action
                ),
                format!("check `has({name})` first, and decide what a missing value means"),
            );
        }
        self.source.clear_focus();
        for column in unknown_columns {
            self.problem(UNKNOWN_COLUMN, used.place, column.message, column.hint);
        }
        self.warn_refanged(used.place, &literals.refanged);
        if let Some(source) = literals.respelled(&used.parsed) {
            self.respelled.insert(number, source);
        }
        for invalid in literals.invalid {
            self.focus_on(used, &[invalid.part]);
            self.problem(INVALID_LITERAL, used.place, invalid.message, invalid.hint);
        }
        self.repeated = false;
        self.source.clear_focus();
        flow.traced[number] = Some(traced);
    }
}

impl<'a> Flow<'a> {
    /// The optional fields that are present if a condition had this result.
    fn implied(&self, condition: usize, result: bool) -> Bits {
        let traced = self.traced.get(condition).and_then(Option::as_ref);
        traced
            .map(|traced| traced.present_if(result).clone())
            .unwrap_or_default()
    }

    fn record_decision(&mut self, placed: &'a Placed) {
        let Kind::Decide { rules } = &placed.step.kind else {
            return;
        };
        let uses = self.uses;
        let numbers = placed
            .uses
            .clone()
            .map(|number| (&uses[number].compiled, number))
            .collect();
        let mut values: BTreeMap<&str, Origins<'a>> = BTreeMap::new();
        for (name, template) in rules.iter().flat_map(|rule| &rule.set) {
            values
                .entry(name)
                .or_default()
                .add(self.template(template, &numbers));
        }
        self.decided.insert(&placed.step.name, values);
    }

    /// The origins of a template. `numbers` has the use of each expression of its step.
    fn template(&mut self, template: &'a Template, numbers: &BTreeMap<&Expression, usize>) -> Origins<'a> {
        match template {
            Template::Literal(value) => Origins::of_literal(value),
            Template::Text(_) => Leaf::Unknown.into(),
            Template::List(items) => {
                let items: Origins<'a> = items.iter().map(|item| self.template(item, numbers)).collect();
                items.within(Part::Item)
            }
            Template::Map(fields) => fields
                .iter()
                .map(|(name, field)| self.template(field, numbers).within(Part::Field(name)))
                .collect(),
            Template::Expression(expression) => {
                match numbers
                    .get(expression)
                    .and_then(|&number| self.traced[number].as_ref())
                {
                    Some(traced) => traced.origins.clone(),
                    // The compiler wrote it for the output of a loop, as `steps.NAME.FIELD`.
                    None => {
                        let names = expression.0.split('.').skip(1);
                        names.fold(Leaf::Steps.into(), |origins, name| {
                            self.select(&origins, name).origins
                        })
                    }
                }
            }
        }
    }
}
