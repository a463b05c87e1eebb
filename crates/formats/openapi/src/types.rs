//! Turns the names, types and texts of a description into those of an integration.

use serde_json::{Map, Value, json};

use crate::description::{Description, items};

const SENTENCE_CHARS_MAX: usize = 160;
/// A longer list of choices makes the file hard to read, and the server checks the value anyway.
const CHOICES_MAX: usize = 12;
/// Cordon adds the parameter `connection`, `truncated` marks a partial output, and expressions reserve the others.
const RESERVED: [&str; 6] = ["connection", "truncated", "in", "true", "false", "null"];

/// A name in lower case with underscores, such as `repo_get_by_id` for `repoGetByID`.
pub(crate) fn identifier(text: &str) -> String {
    let (mut name, mut previous) = (String::new(), ' ');
    for sign in text.chars() {
        let begins_word = !previous.is_ascii_alphanumeric()
            || (sign.is_ascii_uppercase() && !previous.is_ascii_uppercase());
        if sign.is_ascii_alphanumeric() {
            name.extend((begins_word && !name.is_empty()).then_some('_'));
            name.push(sign.to_ascii_lowercase());
        }
        previous = sign;
    }
    if name.starts_with(|first: char| first.is_ascii_alphabetic()) {
        name
    } else {
        format!("n{name}")
    }
}

/// `name`, with a number if it is taken or reserved.
pub(crate) fn unused(name: &str, taken: &Map<String, Value>) -> String {
    let (mut candidate, mut number) = (name.to_owned(), 1);
    while taken.contains_key(&candidate) || RESERVED.contains(&candidate.as_str()) {
        number += 1;
        candidate = format!("{name}{number}");
    }
    candidate
}

/// The first sentence of a text.
pub(crate) fn sentence(text: &Value) -> Option<String> {
    let words = Vec::from_iter(text.as_str()?.trim().split("\n\n").next()?.split_whitespace()).join(" ");
    let first = words.split_inclusive(". ").next()?.trim();
    Some(values::shorten(first, SENTENCE_CHARS_MAX).into_owned())
}

/// The schema's `type`. In OpenAPI 3.1 it may be a list with `null`.
pub(crate) fn kind(schema: &Value) -> &str {
    match Vec::from_iter(items(&schema["type"]).filter(|kind| *kind != "null"))[..] {
        [only] => only.as_str().unwrap_or_default(),
        _ => schema["type"].as_str().unwrap_or_default(),
    }
}

/// The integration's type for a schema. None: it is no text, whole number or bool.
pub(crate) fn scalar(schema: &Value) -> Option<&'static str> {
    match kind(schema) {
        "string" => Some("string"),
        "integer" => Some("int"),
        "boolean" => Some("bool"),
        _ => None,
    }
}

/// The declaration of a parameter. `described` has its `description`.
pub(crate) fn parameter(
    description: &Description,
    schema: &Value,
    described: &Value,
    is_required: bool,
) -> Result<Value, String> {
    let kind = match (scalar(schema), kind(schema)) {
        (Some(scalar), _) => scalar.to_owned(),
        (None, "array") => format!(
            "list<{}>",
            scalar(description.resolve(&schema["items"])?).unwrap_or("json")
        ),
        (None, _) => "json".to_owned(),
    };
    let mut declared = json!({"type": kind});
    let choices = Vec::from_iter(items(&schema["enum"]).filter_map(Value::as_str));
    if kind == "string" && (1..=CHOICES_MAX).contains(&choices.len()) {
        declared["one_of"] = json!(choices);
    }
    if !is_required {
        declared["optional"] = json!(true);
    }
    if let Some(about) = sentence(&described["description"]) {
        declared["about"] = json!(about);
    }
    Ok(declared)
}

/// The expression that reads a field of a JSON object, whatever its name is.
pub(crate) fn field(object: &str, name: &str) -> String {
    if identifier(name) == name && !RESERVED.contains(&name) {
        format!("{object}.{name}")
    } else {
        format!("{object}[{}]", json!(name))
    }
}
