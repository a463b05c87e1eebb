//! Says what a record lacks to fit a rule.

use expr::Expression;
use expr::eval::Scope;

use crate::Rule;

/// The rules that one refusal explains.
const RULES_MAX: usize = 4;

/// The unmet conditions of each rule that makes events, as a sentence without a full stop.
pub(crate) fn explain(rules: &[Rule], scope: &Scope<'_>) -> String {
    let conditions = rules
        .iter()
        .filter(|rule| rule.output.is_some())
        .filter_map(|rule| rule.when.as_ref());
    let reasons = Vec::from_iter(conditions.take(RULES_MAX).map(|when| unmet(&when.0, scope)));
    match reasons.is_empty() {
        true => "the mapping only has rules that ignore records".to_owned(),
        false => reasons.join("; for another rule, "),
    }
}

fn unmet(condition: &str, scope: &Scope<'_>) -> String {
    let (mut fields, mut others) = (Vec::new(), Vec::new());
    for part in split(condition, "&&") {
        // A part can fail where an earlier one, which is named already, guards it.
        if scope.test(&Expression(part.to_owned())) != Ok(false) {
            continue;
        }
        match split(part, "||")
            .into_iter()
            .map(tested_field)
            .collect::<Option<Vec<_>>>()
        {
            Some(names) if names.len() == 1 => fields.extend(names),
            Some(names) => fields.push(format!("one of {}", names.join(", "))),
            None => others.push(format!("`{part}` is false")),
        }
    }
    let lacks = (!fields.is_empty()).then(|| format!("it lacks {}", fields.join(" and ")));
    Vec::from_iter(lacks.into_iter().chain(others)).join(", and ")
}

/// Gives `a.b` in backticks for `has(record.a.b)`. The variable's name means nothing to the sender of the record.
fn tested_field(test: &str) -> Option<String> {
    let path = test.strip_prefix("has(")?.strip_suffix(')')?;
    let (_variable, field) = path.split_once('.').filter(|_| !path.contains('('))?;
    Some(format!("`{field}`"))
}

/// The operands of `&&` or `||`. The text stays whole if an operator that binds less tightly is outside of brackets.
fn split<'a>(text: &'a str, operator: &str) -> Vec<&'a str> {
    let text = text.trim();
    let outer = outside_of_brackets(text);
    if let ([0], Some(inner)) = (
        &outer[..],
        text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')),
    ) {
        return split(inner, operator);
    }
    let places =
        |token: &'_ str| Vec::from_iter(outer.iter().copied().filter(|at| text[*at..].starts_with(token)));
    if !places("?").is_empty() || (operator == "&&" && !places("||").is_empty()) {
        return vec![text];
    }
    let (mut parts, mut start) = (Vec::new(), 0);
    for at in places(operator) {
        parts.push(text[start..at].trim());
        start = at + operator.len();
    }
    parts.push(text[start..].trim());
    parts
}

/// The offsets of the characters that are in no string and in no brackets, with those of the opening brackets.
fn outside_of_brackets(text: &str) -> Vec<usize> {
    let (mut offsets, mut depth, mut quote, mut is_escaped) = (Vec::new(), 0_usize, None, false);
    for (at, c) in text.char_indices() {
        offsets.extend((depth == 0 && quote.is_none()).then_some(at));
        match (quote, c) {
            (Some(_), _) if is_escaped => is_escaped = false,
            (Some(_), '\\') => is_escaped = true,
            (Some(open), _) if c == open => quote = None,
            (None, '\'' | '"') => quote = Some(c),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    offsets
}
