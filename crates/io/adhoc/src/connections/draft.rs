//! A new connection in memory: its keys, and the contents of the files that they name.

use std::collections::BTreeMap;

use client::Result;
use toml::{Table, Value};

use super::form::{Field, Input, LIVE_FILES};
use crate::bare_invalid;

/// Keys whose lists may be written with commas.
const LISTS: [&str; 9] = [
    "alerts",
    "block_lists",
    "columns",
    "domain_block_lists",
    "mailboxes",
    "reporter_domains",
    "skip_folders",
    "trusted_relays",
    "user_attributes",
];
/// A field, and a key that takes its place.
const ALTERNATIVES: [(&str, &str); 11] = [
    ("aws.access_key_id", "aws.instance_role"),
    ("aws.access_key_id", "aws.web_identity_token_file"),
    ("folder", "url"),
    ("jwt.key_file", "token_file"),
    ("token_file", "cert_file"),
    ("url", "url_file"),
    ("url", "file"),
    ("user", "cert_file"),
    ("user", "token_file"),
    ("user", "oauth.client_id"),
    ("password_file", "oauth.client_id"),
];

/// It has secrets, so it has no `Debug`.
#[derive(Default)]
pub struct Draft {
    values: BTreeMap<String, Value>,
    /// Each file is named after its key.
    files: BTreeMap<String, Vec<u8>>,
}

impl Draft {
    /// A connection that has only its kind.
    pub fn new(kind: &str) -> Draft {
        let mut draft = Draft::default();
        draft.values.insert("kind".to_owned(), kind.into());
        draft
    }

    /// From a whole form. `answer` gives what was typed or pasted for a key, which is empty if nothing was.
    ///
    /// # Errors
    /// A required field has no answer.
    pub fn from_answers<'a>(kind: &str, fields: &[Field], answer: impl Fn(&str) -> &'a str) -> Result<Draft> {
        let mut draft = Draft::new(kind);
        for field in fields {
            let (key, given) = (&field.key, answer(&field.key));
            let is_unanswered = given.trim().is_empty() || given == field.default;
            if is_unanswered && !draft.lacks(field) {
                continue;
            }
            match (
                if is_unanswered {
                    field.default.as_str()
                } else {
                    given
                },
                Input::of(key),
            ) {
                ("", _) if field.is_required => {
                    return Err(bare_invalid(format!("`{key}` is required: {}", field.about)));
                }
                ("", _) => {}
                (text, Input::Text) => draft.set_value(key, text.trim(), true),
                (text, Input::Secret | Input::File) => draft.set_file(key, text.as_bytes().to_vec())?,
            }
        }
        Ok(draft)
    }

    /// Whether the field still needs a value, given the keys so far.
    pub fn lacks(&self, field: &Field) -> bool {
        let has = |key: &str| self.values.contains_key(key);
        let is_replaced = ALTERNATIVES
            .iter()
            .any(|(key, other)| *key == field.key && has(other));
        !has(&field.key) && !is_replaced && field.only_with.is_none_or(has)
    }

    /// Whether it reads a coordinator's disk or uses its machine's identity. The cluster cannot store such a connection.
    pub fn needs_coordinator_files(&self) -> bool {
        self.values.get("aws.instance_role") == Some(&Value::Boolean(true))
            || LIVE_FILES.iter().any(|key| self.values.contains_key(*key))
    }

    /// Reads a value as people type it. `is_text`: a value such as `007` is not a number.
    pub fn set_value(&mut self, key: &str, text: &str, is_text: bool) {
        let value = match text.parse::<Value>() {
            _ if LIVE_FILES.contains(&key) => text.into(),
            Ok(value @ (Value::Array(_) | Value::Table(_) | Value::String(_))) => value,
            _ if LISTS.contains(&key) => {
                Vec::from_iter(text.split(',').map(str::trim).filter(|item| !item.is_empty())).into()
            }
            Ok(value @ (Value::Boolean(_) | Value::Integer(_))) if !is_text => value,
            _ => text.into(),
        };
        self.values.insert(key.to_owned(), value);
    }

    /// Gives a key a file with this content.
    ///
    /// # Errors
    /// The key cannot be the name of a file.
    pub fn set_file(&mut self, key: &str, content: Vec<u8>) -> Result<()> {
        if key.contains('/') {
            return Err(bare_invalid(format!("`{key}` is not a valid key")));
        }
        self.values.insert(key.to_owned(), key.into());
        self.files.insert(key.to_owned(), content);
        Ok(())
    }

    /// Forgets a key.
    pub fn unset(&mut self, key: &str) {
        self.values.remove(key);
        self.files.remove(key);
    }

    /// The contents of its files, by name.
    pub fn files(&self) -> &BTreeMap<String, Vec<u8>> {
        &self.files
    }

    /// The keys, as a coordinator reads them.
    ///
    /// # Errors
    /// A key has both a value and inner keys.
    pub fn table(&self) -> Result<Table> {
        let mut table = Table::new();
        for (key, value) in &self.values {
            match key.split_once('.') {
                None => table.insert(key.clone(), value.clone()),
                Some((outer, inner)) => table
                    .entry(outer)
                    .or_insert_with(|| Table::new().into())
                    .as_table_mut()
                    .ok_or_else(|| bare_invalid(format!("`{outer}` and `{key}` exclude each other")))?
                    .insert(inner.to_owned(), value.clone()),
            };
        }
        Ok(table)
    }
}

#[cfg(test)]
mod tests {
    use super::super::form;
    use super::*;

    #[test]
    fn answers_to_a_form_choose_between_its_alternatives() {
        let keys = |answers: &[(&str, &'static str)]| {
            let answer = |key: &str| {
                answers
                    .iter()
                    .find(|(own, _)| *own == key)
                    .map_or("", |(_, text)| *text)
            };
            let draft = Draft::from_answers("backup", &form::of_module("backup"), answer)
                .map_err(|error| error.message)?;
            Ok::<_, String>(Vec::from_iter(draft.values.into_keys()).join(" "))
        };
        let passphrase = ("passphrase_file", "a passphrase");
        assert_eq!(
            keys(&[passphrase, ("region", "us-east-1")]).unwrap(),
            "folder kind passphrase_file"
        );
        assert!(
            keys(&[passphrase, ("url", "https://s3.test")])
                .unwrap_err()
                .starts_with("`bucket` is required")
        );
        let bucket = [
            passphrase,
            ("url", "https://s3.test"),
            ("bucket", "b"),
            ("access_key_id", "a"),
            ("secret_access_key_file", "s"),
        ];
        assert_eq!(
            keys(&bucket).unwrap(),
            "access_key_id bucket kind passphrase_file region secret_access_key_file url"
        );
    }
}
