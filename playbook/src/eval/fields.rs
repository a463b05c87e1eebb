//! Converts only those fields of a large value that some expressions read.

use std::collections::BTreeSet;
use std::sync::Arc;

use cel::common::ast::{EntryExpr, Expr, operators};
use serde_json::Value;

use super::value::Cel;
use super::{Shared, cached};
use crate::manifest::Expression;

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

/// The last names of the fields that an expression reads, if it only selects and joins them. None: it does more.
pub fn whole_fields(expression: &Expression) -> Option<Vec<String>> {
    const JOINING: [&str; 7] = [
        operators::ADD,
        operators::CONDITIONAL,
        operators::INDEX,
        "coalesce",
        "join",
        "lowerAscii",
        "string",
    ];
    let parsed = cached(expression).ok()?;
    let (mut fields, mut nodes) = (Vec::new(), vec![parsed.program.expression()]);
    while let Some(node) = nodes.pop() {
        match &node.expr {
            Expr::Ident(_) | Expr::Literal(_) => {}
            Expr::Select(select) => {
                fields.push(select.field.clone());
                nodes.push(&select.operand);
            }
            Expr::List(list) => nodes.extend(&list.elements),
            // A constant that is looked up by the field may have the name as it is sent.
            Expr::Call(call)
                if call.func_name == operators::INDEX && !matches!(call.args[1].expr, Expr::Literal(_)) =>
            {
                return None;
            }
            Expr::Call(call) if JOINING.contains(&call.func_name.as_str()) => {
                nodes.extend(call.target.as_deref().into_iter().chain(&call.args));
            }
            Expr::Map(map) => nodes.extend(map.entries.iter().filter_map(|entry| match &entry.expr {
                EntryExpr::MapEntry(entry) => Some(&entry.value),
                EntryExpr::StructField(_) => None,
            })),
            _ => return None,
        }
    }
    Some(fields)
}
