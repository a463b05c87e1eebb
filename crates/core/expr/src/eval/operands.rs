//! Finds operands whose type [`super::machine`] and [`super::functions`] always refuse.

use std::collections::BTreeSet;

use cel::common::ast::{IdedExpr, operators};
use serde_json::Value;

use super::form::{TypeError, TypedOperand, convert, describe_operand, described, in_words, name_of, types};
use super::{signatures, time};

type Types = BTreeSet<String>;

/// Checks that a condition is a bool.
pub(super) fn condition((node, of): TypedOperand<'_>) -> Option<TypeError> {
    let types = of.and_then(types)?;
    if types.contains("boolean") {
        return None;
    }
    let name = name_of(node).unwrap_or_else(|| "x".to_owned());
    let hint = match types.first()?.as_str() {
        "string" => format!("compare it with something, as in `{name} != \"\"`"),
        "integer" | "number" => format!("compare it with something, as in `{name} > 0`"),
        _ => format!("compare it with something, as in `size({name}) > 0`"),
    };
    Some(TypeError::Operand {
        message: format!(
            "a condition must be true or false, but {}",
            describe_operand(node, &types)
        ),
        hint,
    })
}

/// Checks that a comprehension goes over a list. E0305 reports maps.
pub(super) fn range((node, of): TypedOperand<'_>) -> Option<TypeError> {
    let types = of.and_then(types)?;
    (!types.contains("array") && !types.contains("object")).then(|| TypeError::Operand {
        message: format!(
            "cannot iterate over {}: expected a list, found {}",
            name_of(node).map_or("this value".to_owned(), |name| format!("`{name}`")),
            in_words(&types)
        ),
        hint:
            "search a text with `text.contains(\"part\")`, or split it into a list with `text.split(\",\")`"
                .to_owned(),
    })
}

/// Checks the operands of an operator or a function.
pub(super) fn mistake(name: &str, given: &[TypedOperand<'_>]) -> Option<TypeError> {
    match (name, given) {
        (operators::LOGICAL_AND | operators::LOGICAL_OR | operators::LOGICAL_NOT, _) => {
            given.iter().find_map(|side| condition(*side))
        }
        (operators::CONDITIONAL, [asked, ..]) => condition(*asked),
        (operators::NEGATE, [(node, of)]) => {
            let types = of.and_then(types)?;
            let holds = ["integer", "number", "duration"]
                .iter()
                .any(|of| types.contains(*of));
            (!holds).then(|| TypeError::Operand {
                message: format!("`-` cannot be applied to {}", described(node, &types)),
                hint: "pass a number".to_owned(),
            })
        }
        (_, [left, right]) if signatures::is_operator(name) => of_two(name, *left, *right),
        _ => of_function(name, given),
    }
}

/// The types that `+ - * / %` can give; none, where they fail.
pub(super) fn result(operator: &str, left: &Types, right: &Types) -> Types {
    let pairs = left
        .iter()
        .flat_map(|one| right.iter().map(move |other| (one, other)));
    pairs
        .filter_map(|(one, other)| of_pair(operator, one, other))
        .map(str::to_owned)
        .collect()
}

fn of_pair(operator: &str, left: &str, right: &str) -> Option<&'static str> {
    let is_number = |of: &str| matches!(of, "integer" | "number");
    match (operator, left, right) {
        (operators::INDEX, "array", of) => is_number(of).then_some("item"),
        (operators::INDEX, "object" | "null", "string") => Some("item"),
        (operators::INDEX, ..) => None,
        (_, "integer", "integer") => Some("integer"),
        (_, one, other) if is_number(one) && is_number(other) => Some("number"),
        (operators::ADD, "string", "string") => Some("string"),
        (operators::ADD, "array", "array") => Some("array"),
        (operators::ADD | operators::SUBSTRACT, "timestamp", "duration")
        | (operators::ADD, "duration", "timestamp") => Some("timestamp"),
        (operators::ADD | operators::SUBSTRACT, "duration", "duration")
        | (operators::SUBSTRACT, "timestamp", "timestamp") => Some("duration"),
        _ => None,
    }
}

fn of_two(operator: &str, left: TypedOperand<'_>, right: TypedOperand<'_>) -> Option<TypeError> {
    let is_checked = [
        operators::ADD,
        operators::SUBSTRACT,
        operators::MULTIPLY,
        operators::DIVIDE,
        operators::MODULO,
        operators::INDEX,
    ]
    .contains(&operator);
    let (one, other) = (left.1.and_then(types)?, right.1.and_then(types)?);
    if !is_checked || !result(operator, &one, &other).is_empty() {
        return None;
    }
    if operator == operators::INDEX && one.iter().eq(["object"]) {
        return Some(TypeError::Operand {
            message: format!(
                "the keys of a map must be text, but {}",
                describe_operand(right.0, &other)
            ),
            hint: "index a list with a number, and a map with a name".to_owned(),
        });
    }
    let read = match (read_as(left), read_as(right)) {
        (Some(one), Some(other)) => Some(format!("write {one} and {other}")),
        (one, other) => one.or(other).map(|read| format!("write {read}")),
    };
    let (one, other) = ((left.0, &one), (right.0, &other));
    let hint = match operator {
        operators::INDEX => Some("index a list with a number, and a map with a name".to_owned()),
        operators::ADD => added(one, other).or_else(|| added(other, one)),
        _ => None,
    };
    Some(TypeError::Operand {
        message: format!(
            "`{}` cannot be applied to {} and {}",
            match operator {
                operators::INDEX => "[]",
                _ => operator.trim_matches('_'),
            },
            described(one.0, one.1),
            described(other.0, other.1)
        ),
        hint: hint
            .or(read)
            .or_else(|| convert(one, other))
            .or_else(|| convert(other, one))
            .unwrap_or_else(|| "use two values of the same type".to_owned()),
    })
}

/// A hint on how to convert a textual duration or timestamp input.
fn read_as((node, of): TypedOperand<'_>) -> Option<String> {
    let by = of?.get("format")?.as_str()?;
    Some(format!("`{by}({})`", name_of(node)?))
}

/// A hint on how to append a value to a text or a list.
fn added((_, to): (&IdedExpr, &Types), (node, types): (&IdedExpr, &Types)) -> Option<String> {
    let name = name_of(node)?;
    match to.first()?.as_str() {
        "array" => Some(format!("to add one item, write `[{name}]`")),
        "string" if is_plain(types) => Some(format!("write `string({name})`")),
        _ => None,
    }
}

/// Whether `string` can convert these types.
fn is_plain(types: &Types) -> bool {
    let plain = ["boolean", "integer", "number"];
    types.iter().all(|of| plain.contains(&of.as_str()))
}

fn of_function(name: &str, given: &[TypedOperand<'_>]) -> Option<TypeError> {
    let takes = signatures::takes(name);
    // Timestamps and durations are distinct, although both are text.
    let moments = ["timestamp", "duration"];
    let format = |of: &Value| Some(of.get("format")?.as_str()?.to_owned());
    if let (true, [(node, Some(of))]) = (moments.contains(&name), given)
        && let Some(by) = format(of).filter(|by| by != name && moments.contains(&by.as_str()))
    {
        let read = name_of(node).unwrap_or_else(|| "...".to_owned());
        return Some(TypeError::Operand {
            message: format!("`{name}({read})` is given a {by}"),
            hint: format!("write `{by}({read})`"),
        });
    }
    for (&(node, of), wanted) in given.iter().zip(takes) {
        let Some(types) = of.and_then(types) else { continue };
        if !wanted.iter().any(|wanted| types.contains(*wanted)) {
            return Some(TypeError::Operand {
                message: format!(
                    "`{}` cannot be applied to {}",
                    signatures::usage(name),
                    described(node, &types)
                ),
                hint: instead(name, given, node, &types).unwrap_or_else(|| {
                    format!(
                        "pass {}",
                        in_words(&wanted.iter().map(|of| (*of).to_owned()).collect())
                    )
                }),
            });
        }
    }
    // `join` accepts only strings.
    let (list, of) = given.first().filter(|_| name == "join")?;
    let items = types((*of)?.get("items")?)?;
    let list = name_of(list)?;
    (!items.contains("string")).then(|| TypeError::Operand {
        message: format!(
            "`join` expects a list of texts, but an item of `{list}` is {}",
            in_words(&items)
        ),
        hint: format!("write `{list}.map(i, string(i))`"),
    })
}

/// A specific hint for an argument of the wrong type.
fn instead(name: &str, given: &[TypedOperand<'_>], node: &IdedExpr, types: &Types) -> Option<String> {
    let value = name_of(node)?;
    match (name, types.first()?.as_str()) {
        (_, "string") if time::is_accessor(name) => {
            let converted = read_as(*given.first()?).unwrap_or_else(|| format!("`timestamp({value})`"));
            Some(format!("convert it first: {converted}"))
        }
        _ if time::is_accessor(name) => None,
        ("contains", "array") => {
            let part = given.get(1).and_then(|(part, _)| name_of(part))?;
            Some(format!("write `{part} in {value}`"))
        }
        ("startsWith" | "endsWith" | "matches", "array") => Some(format!(
            "apply it to each item: `{value}.exists(i, i.{name}(...))`"
        )),
        ("size" | "join" | "distinct" | "sort" | "take" | "flatten" | "min" | "max", _) => None,
        _ if is_plain(types) => Some(format!("write `string({value})`")),
        _ => None,
    }
}
