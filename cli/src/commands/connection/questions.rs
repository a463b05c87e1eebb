//! Fills a new connection from flags, files and questions.

use std::{collections::HashMap, path::PathBuf};

use adhoc::connections::{
    Draft,
    form::{ALLOW_PLAIN, Field, Input, LIVE_FILES},
};

use crate::{
    commands::{confirm::ask_for, hosts::usage, warn},
    error::{CliError, Result},
    exit_codes,
    output::clean,
};

/// No test shows a mistake in this secret, and it would make every backup useless.
const TYPED_TWICE: &str = "passphrase_file";

/// Takes the given keys, and completes them by questions or from the defaults.
pub fn fill(kind: &str, form: &[Field], given: &HashMap<String, String>, can_ask: bool) -> Result<Draft> {
    let mut draft = Draft::new(kind);
    let is_field = |key: &str| form.iter().any(|field| field.key == key);
    for (key, text) in given.iter().filter(|(key, _)| *key != "kind") {
        // A secret in the command line stays in the shell's history, and other users can see it.
        let mut files = [format!("{key}_file"), format!("secret_files.{key}")].into_iter();
        if let Some(file) = files.find(|file| is_field(file) && Input::of(file) == Input::Secret) {
            return Err(usage(format!("`{key}` of {kind} is a secret")).with_hint(format!(
                "leave it out to be asked for it, or give `--set {file}=FILE`; `-` is standard input"
            )));
        }
        set(&mut draft, key, text, is_field(key))?;
    }
    let mut missing = String::new();
    for field in form {
        if !draft.lacks(field) {
            continue;
        }
        let needs_answer = field.is_required && field.default.is_empty();
        if can_ask && (needs_answer || given.is_empty()) {
            ask(&mut draft, field)?;
        } else if !field.default.is_empty() {
            set(&mut draft, &field.key, &field.default, true)?;
        } else if needs_answer {
            let value = if Input::of(&field.key) == Input::Text {
                "VALUE"
            } else {
                "FILE"
            };
            missing += &format!("\n  --set {}={value}: {}", field.key, field.about);
            // The fields that depend on this one are missing too.
            draft.set_value(&field.key, "", true);
        }
    }
    if missing.is_empty() {
        return Ok(draft);
    }
    Err(usage(format!("{kind} needs:{missing}")).with_hint("give these, or run the command in a terminal"))
}

/// Asks how to go on after a failed test. True: the connection is kept without a test.
pub fn correct(name: &str, draft: &mut Draft, form: &[Field]) -> Result<bool> {
    let keys = Vec::from_iter(form.iter().map(|field| field.key.as_str())).join(", ");
    let about = format!("`test` again, `keep` it untested, `stop`, or change one of {keys}, {ALLOW_PLAIN}");
    loop {
        match ask_for("next", &about, "test")?.as_str() {
            "test" => return Ok(false),
            "keep" => return Ok(true),
            // No form asks for it, but the refusal of an address without TLS names it.
            ALLOW_PLAIN => {
                let allows = ask_for(ALLOW_PLAIN, "allow unencrypted traffic? true or false", "false")?;
                draft.set_value(ALLOW_PLAIN, &(allows == "true").to_string(), false);
                return Ok(false);
            }
            "stop" => return Err(CliError::new(exit_codes::FAILED, format!("{name} was not added"))),
            key => {
                if let Some(field) = form.iter().find(|field| field.key == key) {
                    return ask(draft, field).map(|()| false);
                }
            }
        }
    }
}

/// Asks until the answer is usable. It replaces an earlier one.
fn ask(draft: &mut Draft, field: &Field) -> Result<()> {
    let Field { key, default, .. } = field;
    draft.unset(key);
    let is_optional = !field.is_required && default.is_empty();
    let is_secret = Input::of(key) == Input::Secret;
    let about = format!("{}{}", field.about, if is_optional { " (optional)" } else { "" });
    loop {
        let answer = if is_secret {
            ask_for_secret(key, &about)?
        } else {
            ask_for(key, &about, default)?
        };
        let taken = if answer.is_empty() {
            if is_optional {
                Ok(())
            } else {
                Err(usage("this is required"))
            }
        } else if key == TYPED_TWICE && ask_for_secret(key, "type it again")? != answer {
            Err(usage("the two differ"))
        } else if is_secret {
            return Ok(draft.set_file(key, answer.into_bytes())?);
        } else {
            set(draft, key, &answer, true)
        };
        match taken {
            Ok(()) => return Ok(()),
            Err(error) => warn(&[error.what]),
        }
    }
}

fn ask_for_secret(key: &str, about: &str) -> Result<String> {
    let name = key.trim_start_matches("secret_files.").trim_end_matches("_file");
    rpassword::prompt_password(clean(&format!("{name}: {about}")) + "\n  (not shown)> ")
        .map_err(|error| usage(format!("cannot ask for `{key}`: {error}")))
}

/// `is_text`: a value such as `007` is not a number.
fn set(draft: &mut Draft, key: &str, text: &str, is_text: bool) -> Result<()> {
    if Input::of(key) != Input::Text {
        let path = &expand_home(if text == "-" { "/dev/stdin" } else { text });
        // The text may be the secret itself, which no message must repeat.
        if !path.exists() {
            return Err(CliError::invalid(format!(
                "`{key}` must name a file, and there is none with that name"
            )));
        }
        draft.set_file(key, CliError::read_bytes("read", path)?)?;
    } else if LIVE_FILES.contains(&key) {
        let path = std::path::absolute(expand_home(text))
            .map_err(|error| CliError::file("find", text.as_ref(), &error))?;
        draft.set_value(key, &path.display().to_string(), true);
    } else {
        draft.set_value(key, text, is_text);
    }
    Ok(())
}

/// No shell has expanded the `~` of an answer, and not every shell does so after `KEY=`.
fn expand_home(path: &str) -> PathBuf {
    let in_home = path.strip_prefix("~/").zip(std::env::home_dir());
    in_home.map_or_else(|| path.into(), |(rest, home)| home.join(rest))
}

#[cfg(test)]
mod tests {
    use adhoc::connections::form;

    use super::{super::in_files, *};

    #[test]
    fn forms_exist_for_exactly_the_kinds_that_are_written_in_rust() {
        let mut modules = Vec::from_iter(connect::module_kinds());
        modules.sort_unstable();
        assert_eq!(modules, form::MODULES);
    }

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
                    key if Input::of(key) == Input::Secret => secret.to_str().unwrap(),
                    _ => answer,
                };
                (key.clone(), value.to_owned())
            });
            let draft = fill(kind, &form, &given.collect(), false).unwrap();
            let (connections, _folder) = in_files::open(&draft, kind, None, kind).unwrap();
            assert_eq!(connections.get(kind).err().map(|error| error.message), None);
        }
    }
}
