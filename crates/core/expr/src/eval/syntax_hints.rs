//! Hints for the syntax of other languages: `a and not b`, `failed > 50%`, `{{ inputs.name }}`.

/// The character offset of the first foreign token, and its hint.
pub(super) fn first(source: &str) -> Option<(usize, &'static str)> {
    // Of `${{ x }}`, the inner braces are left. A map would have a colon.
    if source.starts_with('{') && source.ends_with('}') && !source.contains(':') {
        return Some((
            0,
            "an expression stands in one pair of braces; write `${...}`, not `${{ ... }}`",
        ));
    }
    let chars: Vec<char> = source.chars().collect();
    let mut quote = None;
    let mut at = 0;
    while at < chars.len() {
        match (quote, chars[at]) {
            (Some(_), '\\') => at += 1,
            (Some(open), c) if c == open => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => quote = Some(chars[at]),
            (None, '=' | '!' | '<' | '>') if chars.get(at + 1) == Some(&'=') => at += 1,
            (None, '=') => return Some((at, "`=` is not an operator; write `==`")),
            (None, '|') if chars.get(at + 1) == Some(&'|') => at += 1,
            (None, '|') => return Some((at, FILTER)),
            (None, '%') if !is_before_value(&chars[at + 1..]) => return Some((at, SHARE)),
            (None, c) if is_of_name(c) => {
                let length = chars[at..].iter().take_while(|c| is_of_name(**c)).count();
                let word: String = chars[at..at + length].iter().collect();
                // `x.and` is a field.
                let is_field = at > 0 && chars[at - 1] == '.';
                if let Some(sign) = keyword(&word).filter(|_| !is_field) {
                    return Some((at, sign));
                }
                at += length - 1;
            }
            _ => {}
        }
        at += 1;
    }
    None
}

const SHARE: &str = "`%` is the remainder, not a percentage; for more than half write `failed * 2 > total`";
const FILTER: &str =
    "there are no filters; call a function, as in `size(x)` or `coalesce(x, 0)`, or write `||` for \"or\"";

/// The hint for a foreign function. `not (x)` is parsed as one too.
pub(super) fn instead_of(function: &str) -> Option<&'static str> {
    Some(match function {
        "always" => "for `always()` write `needs: [STEP.done]`, or move the step to `finally`",
        "failure" => {
            "for `failure()` write `needs: [STEP.failed]`, and give that step `on_failure: continue`"
        }
        "success" => "for `success()` write `needs: [STEP]`",
        "len" | "length" => "for the length write `size(x)`",
        other => return keyword(other),
    })
}

/// The hint for a foreign keyword.
fn keyword(word: &str) -> Option<&'static str> {
    Some(match word {
        "and" | "AND" => "for `and` write `&&`",
        "or" | "OR" => "for `or` write `||`",
        "not" | "NOT" => "for `not` write `!`, as in `!(a in b)`",
        "is" => "there is no `is`; compare with `==`, or for `is defined` write `has(a.b)`",
        _ => return None,
    })
}

/// The refusal for an unbound name that is a type in CEL.
pub fn type_as_value(name: &str) -> Option<String> {
    let types = [
        "bool",
        "bytes",
        "double",
        "int",
        "list",
        "map",
        "null_type",
        "string",
        "type",
        "uint",
    ];
    types
        .contains(&name)
        .then(|| format!("there is no `{name}`: types as values are not supported"))
}

fn is_of_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

fn is_before_value(rest: &[char]) -> bool {
    let next = rest.iter().find(|c| !c.is_whitespace());
    next.is_some_and(|c| is_of_name(*c) || "([{\"'-!.".contains(*c))
}

/// A chain of names between double braces, as other tools write a value into a text.
pub struct Braced<'t> {
    /// Where the braces begin, in bytes.
    pub at: usize,
    /// The first of the names.
    pub name: &'t str,
    /// The path without filters: `inputs.name`.
    pub read: &'t str,
}

/// Every `{{ name.field }}` of a text, except `${{`.
pub fn braced(text: &str) -> impl Iterator<Item = Braced<'_>> {
    text.match_indices("{{").filter_map(|(at, _)| {
        let (inner, _) = text[at + 2..].split_once("}}")?;
        let read = inner.split('|').next()?.trim().trim_matches('-').trim();
        let (name, _) = read.split_once(['.', '['])?;
        let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(is_of_name);
        let is_whole = !inner.contains('{') && !text[..at].ends_with('$');
        (is_name && is_whole).then_some(Braced { at, name, read })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_of_other_languages_are_found_outside_of_texts() {
        for (source, at) in [
            ("a and b", Some(2)),
            ("x.and == 'a or b' OR c", Some(18)),
            ("a == 'it\\'s not' && not b", Some(20)),
            ("failed > 50%", Some(11)),
            ("failed > 50 % && true", Some(12)),
            ("failed % 2 > a %(b)", None),
            ("a = 1", Some(2)),
            ("{ a.b }", Some(0)),
            ("a || b | length", Some(7)),
            ("a.b is defined", Some(4)),
            ("a == 1 && b != 2 && android && nothing", None),
        ] {
            assert_eq!(first(source).map(|(at, _)| at), at, "{source}");
        }
    }

    #[test]
    fn names_in_double_braces_are_found() {
        let read = |text| braced(text).map(|found| found.read).collect::<Vec<_>>();
        assert_eq!(
            read("a {{inputs.ip}} {{- steps.a.ok | length }} {{ inputs['x'] }}"),
            ["inputs.ip", "steps.a.ok", "inputs['x']"]
        );
        assert_eq!(
            read("{{ name }} {{ .State.Pid }} {{ a.b ${{ inputs.x }} {{}}"),
            [""; 0]
        );
    }
}
