//! CACAO's conditions: comparisons of STIX's pattern grammar over variables.

use values::stix::{self, Pattern, Syntax};

use super::id::is_variable;

/// The longest condition, in bytes.
const LENGTH_MAX: usize = 4_096;

/// A condition.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Condition {
    All(Vec<Condition>),
    Any(Vec<Condition>),
    Not(Box<Condition>),
    Compare(Operand, Operator, Operand),
    /// Valid in the grammar, but not supported by Cordon.
    Foreign,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Operand {
    /// `__name__`.
    Variable(String),
    Text(String),
    Int(i64),
    Float(f64),
    Bool(bool),
    List(Vec<Operand>),
    /// A path into an observation, a timestamp, bytes.
    Foreign,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Equal,
    Unequal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    In,
    Like,
    /// `MATCHES`, `ISSUBSET`, `ISSUPERSET`: their meaning is not CEL's.
    Foreign,
}

/// Parses a condition, or returns the syntax error.
pub(super) fn parse(text: &str) -> Result<Condition, String> {
    if text.len() > LENGTH_MAX {
        return Err(format!("it is longer than {LENGTH_MAX} bytes"));
    }
    condition(stix::parse(text, Syntax::Strict)?)
}

fn condition(pattern: Pattern) -> Result<Condition, String> {
    let each = |parts: Vec<Pattern>| parts.into_iter().map(condition).collect::<Result<Vec<_>, _>>();
    match pattern {
        Pattern::Any(parts) => each(parts).map(Condition::Any),
        Pattern::All(parts) => each(parts).map(Condition::All),
        Pattern::Not(inner) => Ok(Condition::Not(Box::new(condition(*inner)?))),
        Pattern::Compare(comparison) => compare(comparison),
        // The operands of these are checked all the same.
        Pattern::Sequence(parts) => each(parts).map(|_| Condition::Foreign),
        Pattern::Observation(inner) | Pattern::Qualified(inner) => {
            condition(*inner).map(|_| Condition::Foreign)
        }
        Pattern::Exists(path) => match operand(path)? {
            Operand::Foreign | Operand::Variable(_) => Ok(Condition::Foreign),
            _ => Err("expected a path after `EXISTS`, found a value".to_owned()),
        },
    }
}

fn compare(comparison: stix::Comparison) -> Result<Condition, String> {
    let operator = match comparison.operator.as_str() {
        "=" => Operator::Equal,
        "!=" => Operator::Unequal,
        "<" => Operator::Less,
        "<=" => Operator::LessOrEqual,
        ">" => Operator::Greater,
        ">=" => Operator::GreaterOrEqual,
        "IN" => Operator::In,
        "LIKE" => Operator::Like,
        _ => Operator::Foreign,
    };
    let left = operand(comparison.left)?;
    let mut items = comparison
        .right
        .into_iter()
        .map(operand)
        .collect::<Result<Vec<_>, _>>()?;
    let right = match operator {
        Operator::In => Operand::List(items),
        _ => items.remove(0),
    };
    let compare = Condition::Compare(left, operator, right);
    Ok(match comparison.is_negated {
        true => Condition::Not(Box::new(compare)),
        false => compare,
    })
}

fn operand(operand: stix::Operand) -> Result<Operand, String> {
    let word = match operand {
        stix::Operand::Word(word) => word,
        stix::Operand::Text(text) => return Ok(Operand::Text(text)),
        stix::Operand::Typed(_) => return Ok(Operand::Foreign),
    };
    let is_type = |name: &str| {
        name.starts_with(|c: char| !c.is_ascii_digit())
            && name.chars().all(|c| c.is_alphanumeric() || "_-".contains(c))
    };
    match word.split_once(':') {
        Some((name, "value")) if is_variable(name) => Ok(Operand::Variable(name.to_owned())),
        Some(_) if word.starts_with("__") => {
            Err(format!("`{word}` is not a variable: write `__name__:value`"))
        }
        Some((object, path)) if is_type(object) && !path.is_empty() && !path.starts_with('/') => {
            Ok(Operand::Foreign)
        }
        None if is_variable(&word) => Err(format!(
            "`{word}` is only the variable's name: write `{word}:value`"
        )),
        _ => (word.parse().ok().map(Operand::Bool))
            .or_else(|| word.parse().ok().map(Operand::Int))
            .or_else(|| {
                word.parse()
                    .ok()
                    .filter(|float: &f64| float.is_finite())
                    .map(Operand::Float)
            })
            .ok_or_else(|| format!("`{word}` is not a number or a variable; put strings in single quotes")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_refuses_invalid_conditions() {
        for text in [
            "",
            "  ",
            "__b__:value",
            "__n__ = 1",
            "__n__:value = ",
            "__n__:value = ten",
            "__n__:value ~ 1",
            "__n__:value = 1 AND",
            "__n__:value = 1 __n__:value = 2",
            "(__n__:value = 1",
            "[__n__:value = 1",
            "__s__:value = 'a",
            "__s__:value IN 'a'",
            "__s__:value = 'a\\n'",
            "__1__:value = 1",
            "system('x')",
        ] {
            assert!(parse(text).is_err(), "{text}: {:?}", parse(text));
        }
        assert!(parse(&"(".repeat(4_000)).is_err());
        assert!(parse(&"NOT ".repeat(1_000)).is_err());
    }
}
