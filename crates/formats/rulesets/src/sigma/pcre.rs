//! Sigma's regular expressions are PCRE's. This rewrites what the crate `regex` would read in another way.
//!
//! What that crate does not know, such as look-around, stays as it is and is refused there.

use std::str::Chars;

/// # Errors
/// The pattern has a part that `regex` accepts, but cannot give its meaning.
pub(super) fn translate(pattern: &str) -> Result<String, &'static str> {
    let (mut rest, mut out, mut follows_count) = (pattern.chars(), String::new(), false);
    while let Some(letter) = rest.next() {
        let mut is_count = matches!(letter, '*' | '+' | '?');
        match letter {
            '+' if follows_count => return Err("possessive quantifiers are not supported"),
            '(' if rest.as_str().starts_with("?R") => return Err("recursion is not supported"),
            '\\' => escape(&mut rest, &mut out),
            '[' => class(&mut rest, &mut out),
            // It also matches before a last line break.
            '$' => out.push_str(r"(?:\n?$)"),
            '{' => match rest
                .as_str()
                .split_once('}')
                .filter(|(inner, _)| is_repetition(inner))
            {
                Some((inner, after)) => {
                    out.extend(["{", if inner.starts_with(',') { "0" } else { "" }, inner, "}"]);
                    (rest, is_count) = (after.chars(), true);
                }
                None => out.push_str(r"\{"),
            },
            _ => out.push(letter),
        }
        follows_count = is_count;
    }
    Ok(out)
}

fn is_repetition(inner: &str) -> bool {
    let digits = inner.replacen(',', "", 1);
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Copies what follows a backslash.
fn escape(rest: &mut Chars<'_>, out: &mut String) {
    match rest.next() {
        // For `regex`, `\<` and `\>` are the ends of a word.
        Some(letter) if matches!(letter, '<' | '>') || !letter.is_ascii() => out.push(letter),
        Some(letter @ ('p' | 'P' | 'x')) if rest.as_str().starts_with('{') => {
            out.extend(['\\', letter]);
            out.extend(rest.take_while(|letter| *letter != '}').chain(['}']));
        }
        letter => out.extend(std::iter::once('\\').chain(letter)),
    }
}

/// Copies a class. `regex` nests classes, and has the operators `&&`, `--` and `~~` in them.
fn class(rest: &mut Chars<'_>, out: &mut String) {
    out.push('[');
    if rest.as_str().starts_with('^') {
        out.extend(rest.next());
    }
    let start = out.len();
    let (mut may_begin_range, mut is_in_range) = (false, false);
    while let Some(letter) = rest.next() {
        let ahead = rest.as_str();
        let named = ahead.strip_prefix(':').and_then(|ahead| ahead.split_once(":]"));
        let named = named.filter(|(name, _)| {
            letter == '['
                && name
                    .chars()
                    .all(|letter| letter.is_ascii_lowercase() || letter == '^')
        });
        let is_set = named.is_some()
            || (letter == '\\' && ahead.starts_with(['d', 'D', 's', 'S', 'w', 'W', 'p', 'P']));
        let is_range = letter == '-' && may_begin_range && !ahead.starts_with(']');
        match (letter, named) {
            (']', _) if out.len() > start => return out.push(']'),
            (_, Some((name, after))) => {
                out.extend(["[:", name, ":]"]);
                *rest = after.chars();
            }
            ('\\', _) => escape(rest, out),
            ('[' | ']' | '&' | '~' | '-' | ' ' | '#', _) if !is_range => out.extend(['\\', letter]),
            _ => out.push(letter),
        }
        (may_begin_range, is_in_range) = (!is_set && !is_range && !is_in_range, is_range);
    }
}
