//! Tells which texts in a list can change the result of a condition.
//!
//! If a condition only searches some lists with `in`, their items matter only when an evaluation looks for them. So one
//! evaluation with empty lists holds for all lists that lack the texts that it sought.

use std::collections::BTreeSet;
use std::sync::Arc;

use cel::common::ast::{Expr, operators};

use super::condition::push_children;
use super::value::Cel;
use super::{Scope, cached, machine};
use crate::Expression;

/// The fields of `name` that a condition searches with `in`. None: it also reads `name` in another way.
pub fn searched_lists(condition: &Expression, name: &str) -> Option<BTreeSet<String>> {
    let parsed = cached(condition).ok()?;
    let is_name = |node: &Expr| matches!(node, Expr::Ident(read) if read == name);
    let (mut lists, mut nodes) = (BTreeSet::new(), vec![parsed.program.expression()]);
    while let Some(node) = nodes.pop() {
        if let Expr::Call(call) = &node.expr
            && let (operators::IN, [item, list]) = (call.func_name.as_str(), call.args.as_slice())
            && let Expr::Select(list) = &list.expr
            && is_name(&list.operand.expr)
            // A typed value is also found in its other spellings.
            && !parsed.typed.contains_key(&node.id)
        {
            lists.insert(list.field.clone());
            nodes.push(item);
        } else if is_name(&node.expr) {
            return None;
        } else {
            push_children(node, &mut nodes);
        }
    }
    Some(lists)
}

impl Scope<'_> {
    /// As [`Scope::test`], in a scope without aliases. `sought` gets each text that an `in` looks for. None: it fails.
    pub fn test_noting(&self, condition: &Expression, sought: &mut Vec<Arc<str>>) -> Option<bool> {
        let parsed = cached(condition).ok()?;
        match machine::run_noting(&parsed, parsed.program.expression(), self, Some(sought)) {
            Ok(Cel::Bool(holds)) => Some(holds),
            _ => None,
        }
    }
}
