//! Tests a condition on something that has several names, such as a file that links lead to.

use cel::common::ast::{Expr, IdedExpr, operators};

use super::{EvalError, Parsed, Scope, cached, failed, machine, truth};
use crate::Expression;

/// Each test between `&&`, `||` and `!` holds if it holds in any of the scopes. `a != b` counts as `!(a == b)`.
///
/// So a condition can select the thing by one of its names, and exclude it by another.
///
/// # Errors
/// As [`Scope::test`].
pub fn test_alternatives(scopes: &[Scope<'_>], expression: &Expression) -> Result<bool, EvalError> {
    cached(expression)
        .and_then(|parsed| test(&parsed, parsed.program.expression(), scopes))
        .map_err(|reason| failed(expression, reason))
}

fn test(parsed: &Parsed, node: &IdedExpr, scopes: &[Scope<'_>]) -> Result<bool, String> {
    let in_scopes = scopes
        .iter()
        .map(|scope| machine::run_part(parsed, node, scope).and_then(truth));
    let Expr::Call(call) = &node.expr else {
        return decided_by(true, in_scopes);
    };
    let operands = call.args.iter().map(|operand| test(parsed, operand, scopes));
    match call.func_name.as_str() {
        operators::LOGICAL_AND => decided_by(false, operands),
        operators::LOGICAL_OR => decided_by(true, operands),
        operators::LOGICAL_NOT => decided_by(true, operands).map(|holds| !holds),
        operators::NOT_EQUALS => decided_by(false, in_scopes),
        _ => decided_by(true, in_scopes),
    }
}

/// `||` if `decisive` is true, else `&&`. As in CEL, an error counts only if no other result decides.
fn decided_by(decisive: bool, results: impl Iterator<Item = Result<bool, String>>) -> Result<bool, String> {
    let mut undecided = Ok(!decisive);
    for result in results {
        if result == Ok(decisive) {
            return result;
        }
        undecided = undecided.and(result);
    }
    undecided
}
