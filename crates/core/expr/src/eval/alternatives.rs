//! Tests a condition on something that has several names, such as a file that links lead to.

use cel::common::ast::{Expr, IdedExpr, operators};
use serde_json::Value;

use super::{EvalError, Failure, Parsed, Scope, cached, failed, machine, truth};
use crate::Expression;

impl Scope<'_> {
    /// As [`Scope::test`], but the condition may also hold by one of the `alternatives` to the value of `name`.
    ///
    /// It does not hold by an alternative if it excludes the value itself, with `!` or `!=`.
    pub fn test_with_alternatives(
        &self,
        expression: &Expression,
        name: &str,
        alternatives: &[Value],
    ) -> Result<bool, EvalError> {
        let by_alternatives = alternatives.iter().map(|alternative| {
            let mut other = self.child();
            other.bind(name, alternative);
            cached(expression)
                .map_err(Failure::from)
                .and_then(|parsed| test(&parsed, parsed.program.expression(), &[self.child(), other]))
                .map_err(|reason| failed(expression, reason))
        });
        decided_by(
            true,
            std::iter::once(self.test(expression)).chain(by_alternatives),
        )
    }
}

/// Each test between `&&`, `||` and `!` holds if it holds in any of the scopes. `a != b` counts as `!(a == b)`.
fn test(parsed: &Parsed, node: &IdedExpr, scopes: &[Scope<'_>]) -> Result<bool, Failure> {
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
fn decided_by<E: PartialEq>(
    decisive: bool,
    results: impl Iterator<Item = Result<bool, E>>,
) -> Result<bool, E> {
    let mut undecided = Ok(!decisive);
    for result in results {
        if result == Ok(decisive) {
            return result;
        }
        undecided = undecided.and(result);
    }
    undecided
}
