//! Normalises the spelling of expressions, so that they can be compared as text.

use cel::common::ast::{Expr, IdedExpr, LiteralValue, operators};

use super::signatures::is_operator;

/// The longest condition that is compared with others, in bytes.
const WRITTEN_MAX: usize = 400;

/// Writes an expression in a normalised form that parses again. None: it is too long, iterates a list or builds a map.
pub(super) fn write(node: &IdedExpr, to: &mut String) -> Option<()> {
    match &node.expr {
        Expr::Ident(name) => to.push_str(name),
        Expr::Select(select) => {
            to.push_str(if select.test { "has(" } else { "" });
            write(&select.operand, to)?;
            to.push('.');
            to.push_str(&select.field);
            to.push_str(if select.test { ")" } else { "" });
        }
        Expr::Literal(literal) => to.push_str(&match literal {
            LiteralValue::Null => "null".to_owned(),
            LiteralValue::Boolean(value) => value.inner().to_string(),
            LiteralValue::Int(number) => number.inner().to_string(),
            LiteralValue::String(text) => serde_json::Value::from(text.inner()).to_string(),
            _ => return None,
        }),
        Expr::List(list) => {
            to.push('[');
            write_all(&list.elements, ", ", to)?;
            to.push(']');
        }
        Expr::Call(call) => write_call(&call.func_name, call.target.as_deref(), &call.args, to)?,
        Expr::Comprehension(_) | Expr::Map(_) | Expr::Struct(_) | Expr::Unspecified => return None,
    }
    (to.len() <= WRITTEN_MAX).then_some(())
}

pub(super) fn write_call(
    name: &str,
    target: Option<&IdedExpr>,
    arguments: &[IdedExpr],
    to: &mut String,
) -> Option<()> {
    if let Some(target) = target {
        write(target, to)?;
        to.push('.');
    }
    let (before, between, after) = match (name, arguments) {
        (operators::INDEX, [operand, index]) => {
            write(operand, to)?;
            to.push('[');
            write(index, to)?;
            to.push(']');
            return Some(());
        }
        (operators::CONDITIONAL, [asked, yes, no]) => {
            to.push('(');
            write(asked, to)?;
            to.push_str(" ? ");
            write(yes, to)?;
            to.push_str(" : ");
            write(no, to)?;
            to.push(')');
            return Some(());
        }
        (operators::IN, _) => ("(", " in ".to_owned(), ")"),
        (operators::LOGICAL_NOT, _) => ("!(", String::new(), ")"),
        (operators::NEGATE, _) => ("-(", String::new(), ")"),
        _ if is_operator(name) => ("(", format!(" {} ", name.trim_matches('_')), ")"),
        _ => {
            to.push_str(name);
            ("(", ", ".to_owned(), ")")
        }
    };
    to.push_str(before);
    write_all(arguments, &between, to)?;
    to.push_str(after);
    Some(())
}

fn write_all(nodes: &[IdedExpr], between: &str, to: &mut String) -> Option<()> {
    for (at, node) in nodes.iter().enumerate() {
        to.push_str(if at > 0 { between } else { "" });
        write(node, to)?;
    }
    Some(())
}
