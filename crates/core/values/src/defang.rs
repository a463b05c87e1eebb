//! Indicators that a report has made unclickable.

use std::borrow::Cow;

use serde_json::Value;

use crate::strip_prefix_ignore_case;

/// A message names at most this many refanged values.
const NAMED_MAX: usize = 3;

const SCHEMES: [(&str, &str); 6] = [
    ("hxxp:", "http:"),
    ("hxxps:", "https:"),
    ("hxtp:", "http:"),
    ("hxtps:", "https:"),
    ("fxp:", "ftp:"),
    ("fxps:", "ftps:"),
];

/// Text between brackets, and its meaning.
const MARKS: [(&str, &str); 7] = [
    (".", "."),
    ("dot", "."),
    ("@", "@"),
    ("at", "@"),
    (":", ":"),
    ("://", "://"),
    ("/", "/"),
];

/// The texts of `canonical` that were defanged in `given`. Both values have the same structure.
pub fn refanged_texts(given: &Value, canonical: &Value) -> Vec<String> {
    match (given, canonical) {
        (Value::String(given), Value::String(canonical)) => {
            let is_refanged = refang(given) != *given && refang(canonical) == *canonical;
            Vec::from_iter(is_refanged.then(|| canonical.clone()))
        }
        (Value::Array(given), Value::Array(canonical)) => {
            let items = given.iter().zip(canonical);
            items
                .flat_map(|(given, item)| refanged_texts(given, item))
                .collect()
        }
        (Value::Object(given), Value::Object(_)) => {
            let fields = given.iter();
            fields
                .flat_map(|(name, given)| refanged_texts(given, &canonical[name]))
                .collect()
        }
        _ => Vec::new(),
    }
}

/// `refanged to A, B, C and 2 more`, for a warning. None: there are no values.
pub fn summarize_refanged(values: &[String]) -> Option<String> {
    let (named, others) = values.split_at(values.len().min(NAMED_MAX));
    let more = match others.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    (!values.is_empty()).then(|| format!("refanged to {}{more}", named.join(", ")))
}

/// Undoes defanging: `hxxps://evil[.]example` becomes `https://evil.example`. Other text is returned borrowed.
pub fn refang(text: &str) -> Cow<'_, str> {
    let text = replace_marks(text);
    for (defanged, scheme) in SCHEMES {
        if let Some(rest) = strip_prefix_ignore_case(&text, defanged) {
            return Cow::Owned(format!("{scheme}{rest}"));
        }
    }
    text
}

fn replace_marks(text: &str) -> Cow<'_, str> {
    if !text.bytes().any(|b| matches!(b, b']' | b')' | b'}')) {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len());
    let mut follows_mark = false;
    for c in text.chars() {
        if follows_mark && c == ' ' {
            continue;
        }
        // Looking back at the output also undoes text that was defanged twice: `[[.]]`.
        let mark = mark_closed_by(c, &plain);
        follows_mark = mark.is_some();
        match mark {
            Some((start, meaning)) => {
                plain.truncate(start);
                plain.push_str(meaning);
            }
            None => plain.push(c),
        }
    }
    if plain == text {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(plain)
    }
}

/// The start and the meaning of the mark that this bracket closes. Spaces before a mark belong to it.
fn mark_closed_by(bracket: char, before: &str) -> Option<(usize, &'static str)> {
    let open = match bracket {
        ']' => '[',
        ')' => '(',
        '}' => '{',
        _ => return None,
    };
    MARKS.into_iter().find_map(|(mark, meaning)| {
        let (head, tail) = before.split_at_checked(before.len().checked_sub(mark.len())?)?;
        let head = head
            .strip_suffix(open)
            .filter(|_| tail.eq_ignore_ascii_case(mark))?;
        Some((head.trim_end_matches(' ').len(), meaning))
    })
}
