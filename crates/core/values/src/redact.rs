//! Removes secrets from what other programs say. Some echo their input, and results are stored in the log.

use std::collections::BTreeSet;
use std::ops::Range;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

/// Shorter text would match by chance.
const SECRET_BYTES_MIN: usize = 6;
/// The replacement for a secret.
pub const HIDDEN: &str = "[secret]";

/// Known secrets, which it replaces by `[secret]` in every usual encoding.
#[derive(Default)]
pub struct Redactor {
    /// Each secret in each encoding. None is empty.
    secrets: BTreeSet<String>,
}

impl Redactor {
    /// Adds a secret, unless it is so short that it would match by chance and spoil data.
    pub fn add(&mut self, secret: &str) {
        if secret.len() >= SECRET_BYTES_MIN {
            self.add_any_length(secret);
        }
    }

    /// Adds a secret however short it is: for messages, where a chance match does no harm.
    pub fn add_any_length(&mut self, secret: &str) {
        if !secret.is_empty() {
            self.secrets.extend(encodings(secret));
        }
    }

    /// The text without the secrets.
    pub fn hide(&self, text: &str) -> String {
        // All places are found before any is replaced, because secrets may overlap.
        let mut places: Vec<Range<usize>> = Vec::new();
        for secret in &self.secrets {
            places.extend(
                text.match_indices(secret)
                    .map(|(start, _)| start..start + secret.len()),
            );
            // A truncated text may end in the middle of a secret.
            let ends = |end: &usize| secret.get(..*end).is_some_and(|start| text.ends_with(start));
            let cut = (SECRET_BYTES_MIN..secret.len().min(text.len() + 1)).rfind(ends);
            places.extend(cut.map(|end| text.len() - end..text.len()));
        }
        places.sort_by_key(|place| place.start);
        let (mut hidden, mut done) = (String::new(), 0);
        for place in places {
            if place.start >= done {
                hidden.extend([&text[done..place.start], HIDDEN]);
            }
            done = done.max(place.end);
        }
        hidden + &text[done..]
    }

    /// The value without the secrets in its strings and names.
    pub fn hide_in_json(&self, value: Value) -> Value {
        match value {
            Value::String(text) => self.hide(&text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.hide_in_json(item)).collect(),
            Value::Object(entries) => entries
                .into_iter()
                .map(|(name, value)| (self.hide(&name), self.hide_in_json(value)))
                .collect(),
            other => other,
        }
    }
}

/// Percent-encodes everything except a URL's unreserved characters.
const UNRESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// Like `UNRESERVED`, but also keeps `/`.
const IN_PATH: &AsciiSet = &UNRESERVED.remove(b'/');

/// The encodings of a secret: literal, JSON-escaped (with `/` escaped or not), and percent-encoded.
fn encodings(secret: &str) -> BTreeSet<String> {
    let quoted = Value::from(secret).to_string();
    let json = &quoted[1..quoted.len() - 1];
    let mut all = BTreeSet::from([secret.to_owned(), json.to_owned(), json.replace('/', "\\/")]);
    for set in [NON_ALPHANUMERIC, UNRESERVED, IN_PATH] {
        let parts = || utf8_percent_encode(secret, set);
        all.insert(parts().collect());
        let small = |part: &str| match part.starts_with('%') {
            true => part.to_ascii_lowercase(),
            false => part.to_owned(),
        };
        all.insert(parts().map(small).collect());
    }
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn secrets_are_hidden_and_all_else_stays() {
        let redactor = Redactor {
            secrets: ["123456", "a\"quoted\""]
                .into_iter()
                .flat_map(encodings)
                .collect(),
        };
        let output =
            json!({"status": 200, "json": {"count": 123456, "123456": ["it is 123456", "a\"quoted\""]}});
        assert_eq!(
            redactor.hide_in_json(output),
            json!({"status": 200, "json": {"count": 123456, "[secret]": ["it is [secret]", "[secret]"]}})
        );
    }

    #[test]
    fn secrets_are_hidden_however_they_are_written() {
        let redactor = Redactor {
            secrets: encodings("tok/en+with/slashes=="),
        };
        for text in [
            "tok/en+with/slashes==",
            "tok\\/en+with\\/slashes==",
            "tok%2Fen%2Bwith%2Fslashes%3D%3D",
            "tok%2fen%2bwith%2fslashes%3d%3d",
            "tok/en%2Bwith/slashes%3D%3D",
            "tok/en+with/s",
        ] {
            let hidden = redactor.hide(&format!("Bearer {text}"));
            assert_eq!(hidden, "Bearer [secret]", "{text}");
        }
        assert_eq!(redactor.hide("a to"), "a to");
    }

    #[test]
    fn secrets_that_overlap_leave_no_rest() {
        let mut redactor = Redactor::default();
        for secret in ["hunter", "hunter2-long", "long-tail", "e"] {
            redactor.add(secret);
        }
        assert_eq!(redactor.hide("see hunter2-long-tail."), "see [secret].");
        redactor.add_any_length("e");
        assert_eq!(redactor.hide("be hunter"), "b[secret] [secret]");
    }
}
