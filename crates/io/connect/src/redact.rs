//! Removes secrets from the result of a call. Some servers echo requests, and results are stored in the log.

use std::collections::BTreeSet;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use crate::CallError;

/// Shorter secrets are not redacted from responses, because they would match by chance.
const SECRET_LENGTH_MIN: usize = 6;
/// The replacement for a redacted secret.
const HIDDEN: &str = "[secret]";

/// The secrets that one call has used.
#[derive(Default)]
pub(crate) struct Redactor {
    /// Each secret in each encoding that a response may use.
    secrets: BTreeSet<String>,
}

impl Redactor {
    pub(crate) fn add(&mut self, secret: &str) {
        if secret.len() >= SECRET_LENGTH_MIN && !self.secrets.contains(secret) {
            self.secrets.extend(encodings(secret));
        }
    }

    pub(crate) fn hide_in(&self, result: Result<Value, CallError>) -> Result<Value, CallError> {
        result
            .map(|output| self.hide(output))
            .map_err(|error| self.hide_in_error(error))
    }

    pub(crate) fn hide_in_error(&self, error: CallError) -> CallError {
        CallError {
            message: self.hide_text(error.message),
            output: error.output.map(|output| Box::new(self.hide(*output))),
            ..error
        }
    }

    fn hide(&self, value: Value) -> Value {
        match value {
            Value::String(text) => self.hide_text(text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.hide(item)).collect(),
            Value::Object(entries) => entries
                .into_iter()
                .map(|(name, value)| (self.hide_text(name), self.hide(value)))
                .collect(),
            other => other,
        }
    }

    fn hide_text(&self, mut text: String) -> String {
        for secret in &self.secrets {
            if text.contains(secret) {
                text = text.replace(secret, HIDDEN);
            }
            // A truncated response may end in the middle of a secret.
            let ends = |end: &usize| secret.is_char_boundary(*end) && text.ends_with(&secret[..*end]);
            if let Some(end) = (SECRET_LENGTH_MIN..secret.len().min(text.len() + 1))
                .rev()
                .find(ends)
            {
                text.truncate(text.len() - end);
                text.push_str(HIDDEN);
            }
        }
        text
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
            redactor.hide(output),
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
            let hidden = redactor.hide_text(format!("Bearer {text}"));
            assert_eq!(hidden, "Bearer [secret]", "{text}");
        }
        assert_eq!(redactor.hide_text("a to".to_owned()), "a to");
    }
}
