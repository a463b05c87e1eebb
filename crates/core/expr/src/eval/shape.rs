//! Recognises the macro that a comprehension was expanded from.

use cel::common::ast::{ComprehensionExpr, Expr, IdedExpr, operators};

/// The expansions of the macros `map`, `filter`, `exists`, `all` and `exists_one`.
pub enum Shape<'p> {
    /// `@result + [item]`, perhaps under a condition.
    Append {
        guard: Option<&'p IdedExpr>,
        item: &'p IdedExpr,
    },
    /// `@result || x` or `@result && x`.
    Fold {
        absorbing: bool,
        operand: &'p IdedExpr,
    },
    /// `x ? @result + 1 : @result`.
    Count {
        condition: &'p IdedExpr,
    },
    Unknown,
}

impl<'p> Shape<'p> {
    pub fn of(loop_: &'p ComprehensionExpr) -> Shape<'p> {
        let Expr::Call(step) = &loop_.loop_step.expr else {
            return Shape::Unknown;
        };
        match (step.func_name.as_str(), step.args.as_slice()) {
            (operators::LOGICAL_OR, [_, operand]) => Shape::Fold {
                absorbing: true,
                operand,
            },
            (operators::LOGICAL_AND, [_, operand]) => Shape::Fold {
                absorbing: false,
                operand,
            },
            (operators::ADD, _) => Shape::append(None, &loop_.loop_step),
            (operators::CONDITIONAL, [condition, step, _]) => match Shape::append(Some(condition), step) {
                Shape::Unknown => Shape::Count { condition },
                append => append,
            },
            _ => Shape::Unknown,
        }
    }

    fn append(guard: Option<&'p IdedExpr>, step: &'p IdedExpr) -> Shape<'p> {
        if let Expr::Call(call) = &step.expr
            && call.func_name == operators::ADD
            && let [_, added] = call.args.as_slice()
            && let Expr::List(list) = &added.expr
            && let [item] = list.elements.as_slice()
        {
            return Shape::Append { guard, item };
        }
        Shape::Unknown
    }
}
