//! Converts only those fields of a large value that some expressions read.

use std::collections::BTreeSet;
use std::sync::Arc;

use cel::common::ast::{EntryExpr, Expr, operators};
use serde_json::Value;

use super::value::Cel;
use super::{Shared, cached};
use crate::Expression;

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

/// A field that an expression reads.
#[derive(Debug)]
pub struct FieldUse {
    /// The last name of its path.
    pub name: String,
    /// It is only selected and joined with other values, not tested or taken apart.
    pub is_whole: bool,
}

/// The fields that an expression reads. An invalid expression reads none.
pub fn field_uses(expression: &Expression) -> Vec<FieldUse> {
    const JOINING: [&str; 7] = [
        operators::ADD,
        operators::CONDITIONAL,
        operators::INDEX,
        "coalesce",
        "join",
        "lowerAscii",
        "string",
    ];
    let Ok(parsed) = cached(expression) else {
        return Vec::new();
    };
    let (mut uses, mut nodes) = (Vec::new(), vec![(parsed.program.expression(), true)]);
    while let Some((node, is_whole)) = nodes.pop() {
        match &node.expr {
            Expr::Select(select) => {
                let name = select.field.clone();
                uses.push(FieldUse { name, is_whole });
                nodes.push((&select.operand, is_whole));
            }
            Expr::List(list) => nodes.extend(list.elements.iter().map(|item| (item, is_whole))),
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
            Expr::Comprehension(each) => nodes.extend([(&each.iter_range, false), (&each.loop_step, false)]),
            Expr::Ident(_) | Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => {}
        }
    }
    uses
}
