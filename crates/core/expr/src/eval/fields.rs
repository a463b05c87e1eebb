//! Converts only those fields of a large value that some expressions read.

use std::collections::BTreeSet;
use std::sync::Arc;

use cel::common::ast::{CallExpr, EntryExpr, Expr, operators};
use serde_json::Value;

use super::shape::Shape;
use super::value::Cel;
use super::{Shared, cached};
use crate::Expression;
use crate::ocsf::is_mail_field;

/// The fields of one name that expressions read. None: they read the value as a whole.
#[derive(Debug)]
pub struct FieldsRead(Option<BTreeSet<String>>);

impl FieldsRead {
    /// Collects the reads of `name`.
    pub fn of(name: &str, expressions: &[&Expression]) -> FieldsRead {
        let fields = || {
            let mut fields = BTreeSet::new();
            for expression in expressions {
                for path in cached(expression)
                    .ok()?
                    .paths
                    .iter()
                    .filter(|path| path[0] == name)
                {
                    fields.insert(path.get(1)?.clone());
                }
            }
            Some(fields)
        };
        FieldsRead(fields())
    }

    /// The value as those expressions see it.
    pub fn convert(&self, value: &Value) -> Shared {
        let select = |name: &String| Some((Arc::from(name.as_str()), Cel::from_json(value.get(name)?)));
        let selected = self
            .0
            .as_ref()
            .and_then(|names| names.iter().map(select).collect());
        // If a field is missing, the error names the fields that are there, so all are needed.
        selected.map_or_else(|| Shared::new(value), |fields| Shared(Cel::Map(Arc::new(fields))))
    }
}

/// Whether an expression reads host names or mail addresses, and only selects and joins them. An invalid one reads none.
pub fn reads_whole_names(expression: &Expression) -> bool {
    const JOINING: [&str; 9] = [
        operators::ADD,
        operators::CONDITIONAL,
        operators::INDEX,
        "coalesce",
        "distinct",
        "join",
        "lowerAscii",
        "sort",
        "string",
    ];
    let Ok(parsed) = cached(expression) else {
        return false;
    };
    let (mut reads_names, mut nodes) = (false, vec![(parsed.program.expression(), true)]);
    while let Some((node, is_whole)) = nodes.pop() {
        match &node.expr {
            Expr::Select(select) => {
                let is_name = select.field == "hostname" || is_mail_field(&select.field);
                if is_name && !is_whole {
                    return false;
                }
                reads_names |= is_name;
                nodes.push((&select.operand, is_whole));
            }
            Expr::List(list) => nodes.extend(list.elements.iter().map(|item| (item, is_whole))),
            // A name equals a literal in all its spellings or in none.
            Expr::Call(call) if compares_field_with_literal(call) => {}
            Expr::Call(call) => {
                let is_whole = is_whole && JOINING.contains(&call.func_name.as_str());
                let operands = call.target.as_deref().into_iter().chain(&call.args);
                // A constant that is looked up by a field may have the name as it is sent.
                let is_index = |position| call.func_name == operators::INDEX && position == 1;
                nodes.extend(
                    operands
                        .enumerate()
                        .map(|(position, node)| (node, is_whole && !is_index(position))),
                );
            }
            Expr::Map(map) => nodes.extend(map.entries.iter().filter_map(|entry| match &entry.expr {
                EntryExpr::MapEntry(entry) => Some((&entry.value, is_whole)),
                EntryExpr::StructField(_) => None,
            })),
            Expr::Comprehension(each) => match Shape::of(each) {
                Shape::Append { guard, item } => {
                    // The items may be names themselves, which the loop then takes apart.
                    let selects = super::program::path_of(item).is_some();
                    nodes.extend([(&each.iter_range, is_whole && selects), (item, is_whole)]);
                    nodes.extend(guard.map(|guard| (guard, false)));
                }
                _ => nodes.extend([(&each.iter_range, false), (&each.loop_step, false)]),
            },
            Expr::Ident(_) | Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => {}
        }
    }
    reads_names
}

fn compares_field_with_literal(call: &CallExpr) -> bool {
    matches!(call.func_name.as_str(), operators::EQUALS | operators::NOT_EQUALS)
        && call
            .args
            .iter()
            .any(|operand| matches!(operand.expr, Expr::Literal(_)))
        && call
            .args
            .iter()
            .any(|operand| super::program::path_of(operand).is_some())
}
