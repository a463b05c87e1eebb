//! Detects unquoted text that a comma in a flow map has split. In `{when: xs.exists(x, x > 3)}`, `when` is only
//! `xs.exists(x`.

use super::quotes::in_quotes;
use super::{Raw, Spanned, place_of};
use crate::problem::{Place, Problem};

/// Texts that a hint shows.
const SHOWN_MAX: usize = 8;
/// The most commas followed within one text.
const COMMAS_MAX: usize = 16;

/// Reports all split texts as one problem.
pub(super) fn check(root: &Spanned<Raw>, text: &str) -> Result<(), Box<Problem>> {
    let mut found = Vec::new();
    collect(root, text, &mut found);
    let Some(&(place, _)) = found.first() else {
        return Ok(());
    };
    let shown: Vec<String> = found
        .iter()
        .take(SHOWN_MAX)
        .map(|(_, whole)| in_quotes(whole))
        .collect();
    Err(Box::new(Problem {
        code: "E0001",
        place,
        message: "within braces, a comma ends an unquoted text".to_owned(),
        hint: format!("put quotes around the text: {}", shown.join(", ")),
    }))
}

fn collect<'t>(raw: &Spanned<Raw>, text: &'t str, found: &mut Vec<(Place, &'t str)>) {
    match &raw.value {
        Raw::List(items) => items.iter().for_each(|item| collect(item, text, found)),
        Raw::Map(entries) => {
            for (at, (_, value)) in entries.iter().enumerate() {
                collect(value, text, found);
                found.extend(whole(&entries[at..], text).map(|whole| (place_of(value), whole)));
            }
        }
        Raw::Null | Raw::Bool(_) | Raw::Int(_) | Raw::Float(_) | Raw::Text(_) => {}
    }
}

/// Rebuilds the intended first value from the following keys without values, which close its brackets and quotes.
fn whole<'t>(entries: &[(Spanned<String>, Spanned<Raw>)], text: &'t str) -> Option<&'t str> {
    let ((_, first), behind) = entries.split_first()?;
    let Raw::Text(value) = &first.value else {
        return None;
    };
    let start = offset(first)?;
    // A quoted value differs from its source text, and is skipped.
    if !is_open(value) || !text.get(start..)?.starts_with(value) {
        return None;
    }
    behind
        .iter()
        .take(COMMAS_MAX)
        .take_while(|(_, value)| matches!(value.value, Raw::Null))
        .filter_map(|(name, _)| text.get(start..offset(name)? + name.value.len()))
        .find(|whole| !is_open(whole))
}

fn offset<T>(spanned: &Spanned<T>) -> Option<usize> {
    usize::try_from(spanned.referenced.span().byte_offset()?).ok()
}

/// Whether the text has an unclosed bracket or quote.
fn is_open(text: &str) -> bool {
    let (mut depth, mut quote) = (0, None);
    for c in text.chars() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => quote = Some(c),
            (None, '(') => depth += 1,
            (None, ')') => depth -= 1,
            _ => {}
        }
    }
    depth > 0 || quote.is_some()
}

#[cfg(test)]
mod tests {
    use crate::yaml::read;

    #[test]
    fn a_text_that_a_comma_cuts_is_shown_in_quotes() {
        for (text, whole) in [
            (
                "a: {when: xs.exists(x, x > 3) && y.exists(x,x < 3), set: {b: 1}}",
                r#""xs.exists(x, x > 3) && y.exists(x,x < 3)""#,
            ),
            (r#"a: [{b: x == "1, 2"}]"#, r#"'x == "1, 2"'"#),
            ("{a: f(b, c), d: g(e, f)}", r#""f(b, c)", "g(e, f)""#),
        ] {
            let problem = read(text).expect_err(text);
            assert_eq!(problem.hint, format!("put quotes around the text: {whole}"));
        }
    }

    #[test]
    fn what_no_comma_cuts_is_read_as_it_stands() {
        for text in [
            "a: f(b, c)",
            "{a: 'f(b', 'c)': }",
            "{a: f(b), c: , d: e)}",
            "{a: it's, b: }",
            "[f(a, b)]",
        ] {
            assert!(read(text).is_ok(), "{text}");
        }
    }
}
