//! Traces one expression bottom-up. A read of an optional field rises in the tree until a condition guards it.

use cel::common::ast::{
    CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, LiteralValue, SelectExpr, operators,
};
use expr::eval::{Shape, name_of};

use super::Flow;
use super::literals::{Invalid, Literals, is_typed, text_of};
use super::origin::{Leaf, Origins, Part};
use super::select::{action_output, output_of};
use crate::compile::bits::Bits;
use crate::compile::template::{Context, Use};
use crate::manifest::{Step, Type};

/// A read of an optional field.
pub(super) struct OptionalRead<'a> {
    field: usize,
    select: &'a SelectExpr,
    pub action: &'a str,
}

impl OptionalRead<'_> {
    /// The read as it is written.
    pub fn text(&self) -> String {
        let operand = name_of(&self.select.operand).unwrap_or_else(|| "(...)".to_owned());
        format!("{operand}.{}", self.select.field)
    }
}

/// What is known about a node.
#[derive(Default)]
pub(super) struct Traced<'a> {
    pub origins: Origins<'a>,
    pub unguarded: Vec<OptionalRead<'a>>,
    /// The optional fields that are present if the node is false, and if it is true.
    present: [Bits; 2],
}

impl<'a> Traced<'a> {
    fn of(origins: impl Into<Origins<'a>>) -> Traced<'a> {
        Traced {
            origins: origins.into(),
            ..Traced::default()
        }
    }

    pub(crate) fn present_if(&self, result: bool) -> &Bits {
        &self.present[usize::from(result)]
    }

    /// Drops the reads of fields that are known to be present.
    pub fn guard(&mut self, present: &Bits) {
        self.unguarded.retain(|read| !present.contains(read.field));
    }

    /// Adds a child whose value is within this node's value.
    fn contain(&mut self, child: Traced<'a>, part: Part<'a>) {
        self.origins.add(child.origins.within(part));
        self.unguarded.extend(child.unguarded);
    }
}

pub(super) struct Walk<'f, 'a> {
    pub flow: &'f mut Flow<'a>,
    pub used: &'a Use,
    pub own: Option<&'a Step>,
    /// The item of `foreach` and the variables of the enclosing comprehensions.
    pub bound: Vec<(&'a str, Origins<'a>)>,
    pub literals: Literals,
    pub unknown_columns: Vec<Invalid>,
}

impl<'a> Walk<'_, 'a> {
    pub fn node(&mut self, node: &'a IdedExpr) -> Traced<'a> {
        match &node.expr {
            Expr::Literal(LiteralValue::String(text)) => {
                Traced::of(Leaf::Texts([text.inner().to_owned()].into()))
            }
            Expr::Literal(LiteralValue::Null) => Traced::default(),
            Expr::Ident(name) => Traced::of(self.variable(name)),
            Expr::Select(select) => self.select(select, select.test),
            Expr::List(list) => {
                let texts = list.elements.iter().filter_map(text_of).map(str::to_owned);
                let mut traced = Traced::default();
                if texts.clone().next().is_some() {
                    traced.contain(Traced::of(Leaf::Texts(texts.collect())), Part::Item);
                }
                for element in list.elements.iter().filter(|element| text_of(element).is_none()) {
                    traced.contain(self.node(element), Part::Item);
                }
                traced
            }
            Expr::Map(map) => {
                let mut traced = Traced::default();
                for entry in &map.entries {
                    let EntryExpr::MapEntry(entry) = &entry.expr else {
                        continue;
                    };
                    let key = text_of(&entry.key);
                    if key.is_none() {
                        traced.unguarded.extend(self.node(&entry.key).unguarded);
                        traced.origins.add(Leaf::Unknown.into());
                    }
                    traced.contain(self.node(&entry.value), Part::Field(key.unwrap_or_default()));
                }
                traced
            }
            Expr::Call(call) => self.call(node.id, call),
            Expr::Comprehension(each) => self.comprehension(each),
            Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => Traced::of(Leaf::Unknown),
        }
    }

    fn variable(&mut self, name: &str) -> Origins<'a> {
        if let Some((_, origins)) = self.bound.iter().rev().find(|(bound, _)| *bound == name) {
            return origins.clone();
        }
        self.flow.reads_coverage |= name == "coverage";
        Origins::from(match (name, self.own) {
            ("inputs", _) => Leaf::Inputs,
            ("steps", _) => Leaf::Steps,
            ("target" | "agent", _) => Leaf::Host,
            ("event", _) => Leaf::Event(""),
            ("group", _) => Leaf::Group,
            ("output", Some(step)) => match (&self.used.at, &step.probe) {
                (Context::Probe(_), Some(probe)) => action_output(step, &probe.action),
                _ => output_of(step),
            },
            _ => Leaf::Unknown,
        })
    }

    /// `is_test`: within `has`, which asks for each field of its path.
    fn select(&mut self, select: &'a SelectExpr, is_test: bool) -> Traced<'a> {
        let mut traced = match &select.operand.expr {
            Expr::Select(inner) if is_test => self.select(inner, true),
            _ => self.node(&select.operand),
        };
        self.check_column(&traced.origins, &select.field);
        let selected = self.flow.select(&traced.origins, &select.field);
        for (field, action) in selected.optional {
            match is_test {
                true => traced.present[1].insert(field),
                false => traced.unguarded.push(OptionalRead {
                    field,
                    select,
                    action,
                }),
            }
        }
        traced.origins = if select.test {
            Leaf::Unknown.into()
        } else {
            selected.origins
        };
        traced
    }

    fn call(&mut self, id: u64, call: &'a CallExpr) -> Traced<'a> {
        let nodes: Vec<&'a IdedExpr> = call.target.as_deref().into_iter().chain(&call.args).collect();
        let mut arguments: Vec<Traced<'a>> = nodes.iter().map(|node| self.node(node)).collect();
        self.check_literals(id, &call.func_name, &nodes, &arguments);
        let mut traced = Traced::of(Leaf::Unknown);
        match (call.func_name.as_str(), arguments.as_mut_slice()) {
            (operators::LOGICAL_NOT, [operand]) => {
                traced.present = [true, false].map(|result| operand.present_if(result).clone());
            }
            (operator @ (operators::LOGICAL_AND | operators::LOGICAL_OR), [left, right]) => {
                // The deciding side absorbs an error of the other, in either order.
                let both = operator == operators::LOGICAL_AND;
                left.guard(right.present_if(both));
                right.guard(left.present_if(both));
                traced.present = [false, true].map(|result| match result == both {
                    true => left.present_if(result).union(right.present_if(result)),
                    false => left.present_if(result).intersection(right.present_if(result)),
                });
            }
            (operators::CONDITIONAL, [condition, yes, no]) => {
                traced.origins = Origins::default();
                for (branch, result) in [(yes, true), (no, false)] {
                    branch.guard(condition.present_if(result));
                    traced
                        .origins
                        .add(branch.origins.clone().with_present(condition.present_if(result)));
                }
            }
            (operators::IN, [_, map]) if let Some(name) = text_of(nodes[0]) => {
                self.check_column(&map.origins, name);
                let optional = self.flow.select(&map.origins, name).optional;
                traced.present[1] = optional.into_iter().map(|(field, _)| field).collect();
            }
            (operators::ADD, [left, right]) => {
                let both: Origins<'a> = [left.origins.clone(), right.origins.clone()]
                    .into_iter()
                    .collect();
                if both.0.iter().any(|origin| origin.is_list()) {
                    traced.origins = both;
                }
            }
            (operators::INDEX | "min" | "max", [list, ..]) => traced.origins = list.origins.items(),
            ("distinct" | "except" | "sort" | "string", [value, ..]) => {
                traced.origins = value.origins.clone();
            }
            ("hosts" | "missed", _) => {
                traced.origins = Origins::from(Leaf::Declared(&Type::Host)).within(Part::Item);
            }
            ("groupBy", [list, keys]) => {
                let key = keys.origins.items().within(Part::Field("key"));
                let items = list.origins.clone().within(Part::Field("items"));
                traced.origins = Origins::from_iter([key, items]).within(Part::Item);
            }
            ("trim", [text]) if is_typed(&text.origins) => traced.origins = text.origins.clone(),
            ("take", [list, ..]) => traced.origins = list.origins.items().within(Part::Item),
            ("coalesce", arguments) => {
                let all: Origins<'a> = arguments
                    .iter()
                    .map(|argument| argument.origins.clone())
                    .collect();
                if is_typed(&all) || is_typed(&all.items()) {
                    traced.origins = all;
                }
                let paths = arguments
                    .iter_mut()
                    .zip(&nodes)
                    .filter(|(_, node)| is_plain_path(node));
                paths.for_each(|(argument, _)| argument.unguarded.clear());
            }
            ("flatten", [list]) => traced.origins = list.origins.flattened(),
            _ => {}
        }
        traced.unguarded = arguments
            .into_iter()
            .flat_map(|argument| argument.unguarded)
            .collect();
        traced
    }

    fn comprehension(&mut self, each: &'a ComprehensionExpr) -> Traced<'a> {
        let list = self.node(&each.iter_range);
        self.bound.push((&each.iter_var, list.origins.items()));
        let mut traced = Traced {
            unguarded: list.unguarded,
            ..Traced::of(Leaf::Unknown)
        };
        match Shape::of(each) {
            Shape::Append { guard, item } => {
                let guard = guard.map(|guard| self.node(guard)).unwrap_or_default();
                let mut item = self.node(item);
                item.guard(guard.present_if(true));
                traced.origins = item
                    .origins
                    .with_present(guard.present_if(true))
                    .within(Part::Item)
                    .long_if(list.origins.may_be_long());
                traced
                    .unguarded
                    .extend(guard.unguarded.into_iter().chain(item.unguarded));
            }
            Shape::Fold { absorbing, operand } => {
                // Only a true `all` and a false `exists` say something about every item.
                let operand = self.node(operand);
                traced.present[usize::from(!absorbing)] = operand.present_if(!absorbing).clone();
                traced.unguarded.extend(operand.unguarded);
            }
            Shape::Count { condition } => traced.unguarded.extend(self.node(condition).unguarded),
            Shape::Unknown => {}
        }
        self.bound.pop();
        traced
    }
}

/// Whether a node is a name with fields and indexes, such as `a.b[0].c`. `coalesce` takes a missing field of it for null.
fn is_plain_path(node: &IdedExpr) -> bool {
    match &node.expr {
        Expr::Select(select) => is_plain_path(&select.operand),
        Expr::Call(call) if call.func_name == operators::INDEX => call.args.iter().all(is_plain_path),
        other => matches!(other, Expr::Ident(_) | Expr::Literal(_)),
    }
}
