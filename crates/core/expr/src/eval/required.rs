//! Finds the values that a condition requires of its names, so that a sender can leave out what cannot fit.

use std::collections::BTreeMap;

use cel::common::ast::{Expr, IdedExpr, LiteralValue, operators};
use serde_json::Value;

use super::condition::push_children;
use super::program::Parsed;

/// The names of which each must have one of its values for the condition to hold. It may require more than this.
pub fn required_values(parsed: &Parsed) -> BTreeMap<String, Vec<Value>> {
    let (mut required, mut nodes) = (BTreeMap::new(), vec![parsed.program.expression()]);
    while let Some(node) = nodes.pop() {
        // A typed value also equals its other spellings.
        let (Expr::Call(call), false) = (&node.expr, parsed.typed.contains_key(&node.id)) else {
            continue;
        };
        match (call.func_name.as_str(), call.args.as_slice()) {
            (operators::LOGICAL_AND, parts) => nodes.extend(parts),
            (operators::EQUALS, [left, right]) => {
                required.extend(one_of(left, std::slice::from_ref(right)));
                required.extend(one_of(right, std::slice::from_ref(left)));
            }
            (operators::IN, [name, list]) => {
                if let Expr::List(list) = &list.expr {
                    required.extend(one_of(name, &list.elements));
                }
            }
            _ => {}
        }
    }
    // A package's version equals other spellings too.
    required.remove("version");
    required
}

/// The values that a condition seeks in each of its names, with `==`, `!=` or `in`.
pub fn compared_values(parsed: &Parsed) -> Vec<(String, Vec<Value>)> {
    let (mut compared, mut nodes) = (Vec::new(), vec![parsed.program.expression()]);
    while let Some(node) = nodes.pop() {
        if let Expr::Call(call) = &node.expr
            && let (operators::EQUALS | operators::NOT_EQUALS | operators::IN, [left, right]) =
                (call.func_name.as_str(), call.args.as_slice())
        {
            for (name, other) in [(left, right), (right, left)] {
                compared.extend(match &other.expr {
                    Expr::List(list) => one_of(name, &list.elements),
                    _ => one_of(name, std::slice::from_ref(other)),
                });
            }
        }
        push_children(node, &mut nodes);
    }
    compared.retain(|(name, _)| parsed.names.contains(name));
    compared
}

/// How a condition tests a name against a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextTest {
    /// `==` or `in`.
    Equals,
    /// `startsWith`.
    StartsWith,
    /// `endsWith`.
    EndsWith,
    /// `contains`.
    Contains,
    /// `matches`. The text is a regular expression.
    Matches,
}

/// A text that a condition seeks in one of its names.
#[derive(Clone, Debug)]
pub struct SoughtText {
    /// The name that is tested.
    pub name: String,
    /// How it is tested.
    pub test: TextTest,
    /// The literal in the condition.
    pub text: String,
}

/// The texts that a condition seeks. Those that it excludes are left out.
pub fn sought_texts(parsed: &Parsed) -> Vec<SoughtText> {
    let (mut sought, mut nodes) = (Vec::new(), vec![(parsed.program.expression(), false)]);
    // In `["/a/", "/b/"].exists(p, path.startsWith(p))`, the variable stands for each text of its list.
    let mut lists: BTreeMap<&str, &[IdedExpr]> = BTreeMap::new();
    while let Some((node, is_negated)) = nodes.pop() {
        if let Expr::Comprehension(each) = &node.expr
            && let Expr::List(list) = &each.iter_range.expr
        {
            lists.insert(&each.iter_var, &list.elements);
            nodes.push((&each.loop_step, is_negated));
        }
        let Expr::Call(call) = &node.expr else { continue };
        let function = call.func_name.as_str();
        let is_negated = is_negated ^ matches!(function, operators::LOGICAL_NOT | operators::NOT_EQUALS);
        let mut add = |test, name: &IdedExpr, literals: &[IdedExpr]| {
            let literals = match literals {
                [
                    IdedExpr {
                        expr: Expr::Ident(variable),
                        ..
                    },
                ] => lists.get(variable.as_str()).copied().unwrap_or_default(),
                _ => literals,
            };
            let name = match &name.expr {
                Expr::Call(call) if call.func_name == "lowerAscii" => call.target.as_deref().unwrap_or(name),
                _ => name,
            };
            let (name, values) = one_of(name, literals).unwrap_or_default();
            sought.extend(values.iter().filter_map(Value::as_str).map(|text| SoughtText {
                name: name.clone(),
                test,
                text: text.to_owned(),
            }));
        };
        match (function, &call.target, call.args.as_slice()) {
            (operators::LOGICAL_AND | operators::LOGICAL_OR | operators::LOGICAL_NOT, _, parts) => {
                nodes.extend(parts.iter().map(|part| (part, is_negated)));
            }
            (operators::CONDITIONAL, _, [_, then, otherwise]) => {
                nodes.extend([(otherwise, is_negated), (then, is_negated)]);
            }
            _ if is_negated => {}
            (operators::EQUALS | operators::NOT_EQUALS, _, [left, right]) => {
                add(TextTest::Equals, left, std::slice::from_ref(right));
                add(TextTest::Equals, right, std::slice::from_ref(left));
            }
            (operators::IN, _, [name, list]) => {
                if let Expr::List(list) = &list.expr {
                    add(TextTest::Equals, name, &list.elements);
                }
            }
            ("startsWith", Some(name), text) => add(TextTest::StartsWith, name, text),
            ("endsWith", Some(name), text) => add(TextTest::EndsWith, name, text),
            ("contains", Some(name), text) => add(TextTest::Contains, name, text),
            ("matches", Some(name), pattern) => add(TextTest::Matches, name, pattern),
            _ => {}
        }
    }
    sought
}

fn one_of(name: &IdedExpr, values: &[IdedExpr]) -> Option<(String, Vec<Value>)> {
    let Expr::Ident(name) = &name.expr else {
        return None;
    };
    let literal = |node: &IdedExpr| match &node.expr {
        Expr::Literal(LiteralValue::String(text)) => Some(Value::from(text.inner())),
        Expr::Literal(LiteralValue::Int(number)) => Some(Value::from(*number.inner())),
        Expr::Literal(LiteralValue::Boolean(flag)) => Some(Value::from(*flag.inner())),
        _ => None,
    };
    let values: Vec<Value> = values.iter().map(literal).collect::<Option<_>>()?;
    (!values.is_empty()).then(|| (name.clone(), values))
}
