//! An action's parameters from `KEY=VALUE`, typed by its schema.

use catalogue::Action;
use client::{Error, Result};
use expr::nearest;
use serde_json::{Map, Value};

use crate::invalid;

/// Finds an action of the catalogue.
///
/// # Errors
/// There is none of this name.
pub fn action(name: &str) -> Result<&'static Action> {
    action_among(name, &playbook::CustomActions::default())
}

/// Finds a built-in action, or one of these.
///
/// # Errors
/// There is none of this name.
pub fn action_among(name: &str, custom: &playbook::CustomActions) -> Result<&'static Action> {
    custom.action(name).ok_or_else(|| {
        let hint = nearest::hint(name, custom.with_built_in().iter().map(|action| action.name));
        crate::refusal(
            client::ErrorKind::NotFound,
            format!("there is no action `{name}`"),
            hint,
        )
    })
}

/// Types each value by its parameter. Text stays as it was given. A list is JSON, or its key is repeated.
///
/// # Errors
/// An unknown key, a repeated key that takes no list, or JSON that is not valid.
pub fn parse(action: &Action, pairs: &[(&str, &str)]) -> Result<Map<String, Value>> {
    let known = action.parameters_schema()["properties"].as_object();
    let mut parameters = Map::new();
    for (key, text) in pairs {
        let Some(schema) = known.and_then(|known| known.get(*key)) else {
            let names = known.into_iter().flatten().map(|(name, _)| name.as_str());
            let hint = nearest::hint(key, Vec::from_iter(names));
            return Err(invalid(
                format!("`{}` has no parameter `{key}`", action.name),
                hint,
            ));
        };
        let wrong = |why: String| misfit(action, &format!("`{key}`: {why}"));
        if !takes(schema, "array") {
            if parameters
                .insert((*key).to_owned(), typed(schema, text).map_err(wrong)?)
                .is_some()
            {
                return Err(misfit(
                    action,
                    &format!("`{key}` is given twice, and takes no list"),
                ));
            }
            continue;
        }
        // `[fd00::5]:443` and `[ab]*.php` are items.
        let items = match values::json::parse(text) {
            Ok(Value::Array(items)) => items,
            Err(error) if text.starts_with("[\"") || text.starts_with("[{") => {
                return Err(wrong(error.to_string()));
            }
            _ => vec![typed(&schema["items"], text).map_err(wrong)?],
        };
        if let Value::Array(list) = parameters.entry(*key).or_insert_with(|| Value::Array(Vec::new())) {
            list.extend(items);
        }
    }
    Ok(parameters)
}

/// An error about parameters that do not fit the action.
pub(crate) fn misfit(action: &Action, why: &str) -> Error {
    let name = action.name;
    invalid(
        format!("`{name}`: {why}"),
        format!("see `cordon action describe {name}`"),
    )
}

/// Text that does not spell its type is left for the schema's check.
fn typed(schema: &Value, text: &str) -> std::result::Result<Value, String> {
    if takes(schema, "object") && text.trim_start().starts_with('{') {
        return values::json::parse(text).map_err(|error| error.to_string());
    }
    if takes(schema, "string") || schema["enum"][0].is_string() {
        return Ok(text.into());
    }
    // PowerShell and Python write `True`.
    if let (true, Ok(flag)) = (
        takes(schema, "boolean"),
        text.to_ascii_lowercase().parse::<bool>(),
    ) {
        return Ok(flag.into());
    }
    Ok(values::json::parse(text).unwrap_or_else(|_| text.into()))
}

fn takes(schema: &Value, kind: &str) -> bool {
    match &schema["type"] {
        Value::Array(kinds) => kinds.iter().any(|one| one == kind),
        only => only == kind,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(name: &str, line: &[&str]) -> Result<Value> {
        let pairs: Vec<_> = line.iter().map(|pair| pair.split_once('=').unwrap()).collect();
        parse(action(name)?, &pairs).map(Value::Object)
    }

    #[test]
    fn parameters_get_the_types_of_their_schema() {
        let line = [
            "roots=/a,b",
            "roots=[\"/c\"]",
            "globs=[ab]*",
            "hash=True",
            "max_matches=7",
        ];
        assert_eq!(
            read("file.find", &line).unwrap(),
            json!({"roots": ["/a,b", "/c"], "globs": ["[ab]*"], "hash": true, "max_matches": 7})
        );
        let line = [
            "program=/bin/echo",
            "arguments=007",
            "arguments=${run.id}",
            "stdin={\"a\":1}",
            "accept=3",
        ];
        assert_eq!(
            read("host.run", &line).unwrap(),
            json!({"program": "/bin/echo", "arguments": ["007", "${run.id}"], "stdin": "{\"a\":1}", "accept": [3]})
        );
        assert_eq!(
            read("process.kill", &["processes={\"pid\":4,\"start_ticks\":5}"]).unwrap(),
            json!({"processes": [{"pid": 4, "start_ticks": 5}]})
        );
    }

    #[test]
    fn parameters_that_do_not_fit_are_named() {
        for (name, line, words) in [
            ("file.fnd", &[][..], "did you mean `file.find`"),
            ("file.find", &["root=/a"], "did you mean `roots`"),
            ("file.find", &["hash=true", "hash=false"], "given twice"),
            ("file.find", &["roots=[\"/a\""], "`roots`"),
        ] {
            let error = read(name, line).unwrap_err();
            assert!(format!("{error} {:?}", error.hint).contains(words), "{error:?}");
        }
    }
}
