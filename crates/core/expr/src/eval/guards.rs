//! Finds the parts of a condition that can rule a row out without the evaluator, which is many times slower.

use cel::common::ast::{Expr, IdedExpr, LiteralValue, operators};
use regex::Regex;
use serde_json::Value;

use super::program::Parsed;
use super::required_values;

/// A test of one name, without which a condition does not hold.
#[derive(Debug)]
pub struct Guard {
    name: String,
    test: Test,
}

#[derive(Debug)]
enum Test {
    OneOf(Vec<Value>),
    NotNull,
    Contains(String),
    Matches(Regex),
}

impl Guard {
    /// The guards of a condition, from the parts that `&&` joins at its top.
    pub fn all(parsed: &Parsed) -> Vec<Guard> {
        // Numbers of different types can be equal.
        let required = required_values(parsed).into_iter();
        let required = required.filter(|(_, values)| !values.iter().any(Value::is_number));
        let mut all = Vec::from_iter(required.map(|(name, values)| Guard {
            name,
            test: Test::OneOf(values),
        }));
        let mut nodes = vec![parsed.program.expression()];
        while let Some(node) = nodes.pop() {
            // A typed value also equals its other spellings.
            let (Expr::Call(call), false) = (&node.expr, parsed.typed.contains_key(&node.id)) else {
                continue;
            };
            if call.func_name == operators::LOGICAL_AND {
                nodes.extend(call.args.iter().rev());
                continue;
            }
            let operands: Vec<&IdedExpr> = call.target.as_deref().into_iter().chain(&call.args).collect();
            let [
                IdedExpr {
                    expr: Expr::Ident(name),
                    ..
                },
                IdedExpr {
                    expr: Expr::Literal(value),
                    ..
                },
            ] = operands[..]
            else {
                continue;
            };
            let test = match (call.func_name.as_str(), value) {
                (operators::NOT_EQUALS, LiteralValue::Null) => Some(Test::NotNull),
                ("contains" | "startsWith" | "endsWith", LiteralValue::String(part)) => {
                    Some(Test::Contains(part.inner().to_owned()))
                }
                ("matches", _) => parsed.patterns.get(&node.id).cloned().map(Test::Matches),
                _ => None,
            };
            all.extend(test.map(|test| Guard {
                name: name.clone(),
                test,
            }));
        }
        all
    }

    /// Whether the condition is false for a row, which is an object with the values of the names.
    pub fn rules_out(&self, row: &Value) -> bool {
        match (&self.test, &row[&self.name]) {
            (Test::OneOf(values), cell) => !values.contains(cell),
            (Test::NotNull, cell) => cell.is_null(),
            (Test::Contains(part), Value::String(text)) => !text.contains(part),
            (Test::Matches(pattern), Value::String(text)) => !pattern.is_match(text),
            // The evaluator says what is wrong with a value of another type.
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn guards_rule_out_only_rows_for_which_the_condition_is_false() {
        for (condition, row, is_ruled_out) in [
            ("a == 'x' && b != null", json!({"a": "x"}), true),
            ("a == 'x' && b != null", json!({"a": "x", "b": 1}), false),
            ("b > 1 && a.matches('^x')", json!({"a": "yx"}), true),
            ("a.endsWith('x')", json!({"a": "y"}), true),
            ("a.endsWith('x') || b != null", json!({"a": "y"}), false),
            ("!a.contains('x')", json!({"a": "y"}), false),
            ("a == 1", json!({"a": 1.0}), false),
        ] {
            let guards = Guard::all(&super::super::parse(condition).unwrap());
            assert_eq!(
                guards.iter().any(|guard| guard.rules_out(&row)),
                is_ruled_out,
                "{condition}"
            );
        }
    }
}
