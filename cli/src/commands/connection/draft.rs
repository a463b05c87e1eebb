//! A new connection in memory: its keys, and the files that they name.

use std::{
    collections::{BTreeMap, HashMap},
    path::{Path, PathBuf},
    sync::Arc,
};

use certs::files::{self, SECRET_MODE};
use connect::{Connection, Connections};
use integration::Integration;
use tempfile::TempDir;
use toml::{Table, Value};

use super::form::Field;
use crate::{
    commands::{confirm::ask_for, hosts::usage},
    error::{CliError, Result},
    output::clean,
};

/// Files that others keep up to date. They stay where they are, while all other files are copied.
const LIVE_FILES: [&str; 3] = ["aws.web_identity_token_file", "file", "mailboxes_file"];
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
const ALTERNATIVES: [(&str, &str); 10] = [
    ("aws.access_key_id", "aws.instance_role"),
    ("aws.access_key_id", "aws.web_identity_token_file"),
    ("jwt.key_file", "token_file"),
    ("token_file", "cert_file"),
    ("url", "url_file"),
    ("url", "file"),
    ("user", "cert_file"),
    ("user", "token_file"),
    ("user", "oauth.client_id"),
    ("password_file", "oauth.client_id"),
];

#[derive(Default)]
pub struct Draft {
    values: BTreeMap<String, Value>,
    /// Each file is named after its key.
    files: BTreeMap<String, Vec<u8>>,
}

impl Draft {
    /// Takes the given keys, and completes them by questions or from the defaults.
    pub fn fill(kind: &str, form: &[Field], given: &HashMap<String, String>, can_ask: bool) -> Result<Draft> {
        let mut draft = Draft::default();
        let is_field = |key: &str| form.iter().any(|field| field.key == key);
        for (key, text) in given {
            // A secret in the command line stays in the shell's history, and other users can see it.
            let mut files = [format!("{key}_file"), format!("secret_files.{key}")].into_iter();
            if let Some(file) = files.find(|file| is_field(file) && is_secret(file)) {
                return Err(usage(format!("`{key}` of {kind} is a secret")).with_hint(format!(
                    "leave it out to be asked for it, or give `--set {file}=FILE`; `-` is standard input"
                )));
            }
            draft.set(key, text, is_field(key))?;
        }
        draft.values.insert("kind".to_owned(), kind.into());
        let mut missing = String::new();
        for field in form {
            if !draft.lacks(field) {
                continue;
            }
            let needs_answer = field.is_required && field.default.is_empty();
            if can_ask && (needs_answer || given.is_empty()) {
                draft.ask(field)?;
            } else if !field.default.is_empty() {
                draft.set(&field.key, &field.default, true)?;
            } else if needs_answer {
                let value = if is_copied(&field.key) { "FILE" } else { "VALUE" };
                missing += &format!("\n  --set {}={value}: {}", field.key, field.about);
                // The fields that depend on this one are missing too.
                draft.values.insert(field.key.clone(), "".into());
            }
        }
        match missing.is_empty() {
            true => Ok(draft),
            false => Err(usage(format!("{kind} needs:{missing}"))
                .with_hint("give these, or run the command in a terminal")),
        }
    }

    /// The keys, as a coordinator reads them.
    pub fn table(&self) -> Result<Table> {
        let mut table = Table::new();
        for (key, value) in &self.values {
            match key.split_once('.') {
                None => table.insert(key.clone(), value.clone()),
                Some((outer, inner)) => table
                    .entry(outer)
                    .or_insert_with(|| Table::new().into())
                    .as_table_mut()
                    .ok_or_else(|| usage(format!("`{outer}` and `{key}` exclude each other")))?
                    .insert(inner.to_owned(), value.clone()),
            };
        }
        Ok(table)
    }

    /// Makes the connection's folder.
    pub fn write(&self, folder: &Path) -> Result<()> {
        let text = self.table()?.to_string().into_bytes();
        let contents = self.files.iter().map(|(name, bytes)| (name.as_str(), bytes));
        files::make_private_folder(folder)
            .and_then(|()| {
                let mut all = contents.chain([(connect::ADDED_FILE, &text)]);
                all.try_for_each(|(name, bytes)| files::create_new(&folder.join(name), bytes, SECRET_MODE))
            })
            .map_err(|error| CliError::invalid(error.to_string()))
    }

    /// Opens the connection as a coordinator does. It works while the returned folder with its secrets exists.
    /// `failure` begins the error about wrong keys.
    pub fn open(
        &self,
        name: &str,
        integration: Option<Arc<Integration>>,
        failure: &str,
    ) -> Result<(Connections, TempDir)> {
        let scratch =
            tempfile::tempdir().map_err(|error| CliError::file("write in", &std::env::temp_dir(), &error))?;
        let folder = scratch.path().join(name);
        self.write(&folder)?;
        let opened = Connection::open(name, &folder, self.table()?).map_err(|problems| {
            let lines = problems
                .iter()
                .map(|problem| format!("\n  {}: {problem}", problem.key));
            CliError::invalid(format!("{failure}:{}", String::from_iter(lines)))
                .with_hint("`--set KEY=VALUE` gives any key; see docs/guides/connections.md")
        })?;
        let published = integration.map(|integration| (integration.name.clone(), Ok(integration)));
        let connections = Connections::from_iter([(name.to_owned(), opened)]);
        Ok((
            connections.with_published(published.into_iter().collect()),
            scratch,
        ))
    }

    fn lacks(&self, field: &Field) -> bool {
        let has = |key: &str| self.values.contains_key(key);
        let is_replaced = ALTERNATIVES
            .iter()
            .any(|(key, other)| *key == field.key && has(other));
        !has(&field.key) && !is_replaced && field.only_with.is_none_or(has)
    }

    /// Asks until the answer is usable. It replaces an earlier one.
    pub fn ask(&mut self, field: &Field) -> Result<()> {
        let Field { key, default, .. } = field;
        self.values.remove(key);
        self.files.remove(key);
        let is_optional = !field.is_required && default.is_empty();
        let about = format!("{}{}", field.about, if is_optional { " (optional)" } else { "" });
        loop {
            let answer = match is_secret(key) {
                true => {
                    let name = key.trim_start_matches("secret_files.").trim_end_matches("_file");
                    rpassword::prompt_password(clean(&format!("{name}: {about}")) + "\n  (not shown)> ")
                        .map_err(|error| usage(format!("cannot ask for `{key}`: {error}")))?
                }
                false => ask_for(key, &about, default)?,
            };
            let taken = match answer.is_empty() {
                true if is_optional => Ok(()),
                true => Err(usage("this is required")),
                false if is_secret(key) => return self.add_file(key, answer.into_bytes()),
                false => self.set(key, &answer, true),
            };
            match taken {
                Ok(()) => return Ok(()),
                Err(error) => crate::commands::warn(&[error.what]),
            }
        }
    }

    /// `is_text`: a value such as `007` is not a number.
    fn set(&mut self, key: &str, text: &str, is_text: bool) -> Result<()> {
        if is_copied(key) {
            let path = &expand_home(if text == "-" { "/dev/stdin" } else { text });
            // The text may be the secret itself, which no message must repeat.
            if !path.exists() {
                return Err(CliError::invalid(format!(
                    "`{key}` must name a file, and there is none with that name"
                )));
            }
            return self.add_file(key, CliError::read_bytes("read", path)?);
        }
        let value = match text.parse::<Value>() {
            _ if LIVE_FILES.contains(&key) => {
                let path = std::path::absolute(expand_home(text))
                    .map_err(|error| CliError::file("find", text.as_ref(), &error))?;
                path.display().to_string().into()
            }
            Ok(value @ (Value::Array(_) | Value::Table(_) | Value::String(_))) => value,
            _ if LISTS.contains(&key) => {
                Vec::from_iter(text.split(',').map(str::trim).filter(|item| !item.is_empty())).into()
            }
            Ok(value @ (Value::Boolean(_) | Value::Integer(_))) if !is_text => value,
            _ => text.into(),
        };
        self.values.insert(key.to_owned(), value);
        Ok(())
    }

    fn add_file(&mut self, key: &str, bytes: Vec<u8>) -> Result<()> {
        if key.contains('/') {
            return Err(usage(format!("`{key}` is not a valid key")));
        }
        self.values.insert(key.to_owned(), key.into());
        self.files.insert(key.to_owned(), bytes);
        Ok(())
    }
}

/// No shell has expanded the `~` of an answer, and not every shell does so after `KEY=`.
fn expand_home(path: &str) -> PathBuf {
    let in_home = path.strip_prefix("~/").zip(std::env::home_dir());
    in_home.map_or_else(|| path.into(), |(rest, home)| home.join(rest))
}

fn is_copied(key: &str) -> bool {
    let is_file = key.ends_with("_file") && !key.starts_with("settings.");
    (is_file && !LIVE_FILES.contains(&key)) || key.starts_with("secret_files.")
}

/// Whether people type the file's content, and not its path.
fn is_secret(key: &str) -> bool {
    is_copied(key) && !["ca_file", "cert_file", "jwt.key_file", "key_file"].contains(&key)
}

#[cfg(test)]
mod tests {
    use super::{super::form, *};

    #[test]
    fn form_of_each_integration_gives_a_usable_connection() {
        let folder = tempfile::tempdir().unwrap();
        let (answer, secret) = ("https://127.0.0.1", folder.path().join("secret"));
        std::fs::write(&secret, answer).unwrap();
        let (key_file, pem) = (
            folder.path().join("key"),
            rcgen::KeyPair::generate().unwrap().serialize_pem(),
        );
        std::fs::write(
            &key_file,
            serde_json::json!({"private_key": pem, "client_email": "a"}).to_string(),
        )
        .unwrap();
        for kind in integration::library::names() {
            let integration = integration::library::find(kind).unwrap();
            assert!(!integration.connection.is_empty(), "{kind}");
            let form = form::of_integration(&integration);
            let asked = form
                .iter()
                .filter(|field| field.is_required || field.key == "user");
            let given = asked.map(|Field { key, .. }| {
                let value = match key.as_str() {
                    "user" | "aws.region" => "007",
                    "jwt.key_file" => key_file.to_str().unwrap(),
                    key if is_secret(key) => secret.to_str().unwrap(),
                    _ => answer,
                };
                (key.clone(), value.to_owned())
            });
            let draft = Draft::fill(kind, &form, &given.collect(), false).unwrap();
            let home = folder.path().join(kind);
            draft.write(&home).unwrap();
            let opened = Connection::open(kind, &home, draft.table().unwrap()).unwrap();
            let connections = Connections::from_iter([(kind.to_owned(), opened)]);
            assert_eq!(connections.get(kind).err().map(|error| error.message), None);
        }
    }
}
