//! The schemas of test files and of integrations agree with their readers.
//!
//! The names of fields come from one table for both. These tests compare the rest: types, required fields, and which
//! table belongs where.

use std::collections::BTreeSet;

use jsonschema::Validator;
use serde_json::{Value, json};

#[test]
fn schema_of_tests_agrees_with_their_reader() {
    let files = playbook::library::all().iter().map(|(name, text)| {
        let compiled = playbook::compile(text).unwrap();
        let reads = move |tests: &str| rehearse::Suite::read(&compiled, text, tests).is_ok();
        (*name, playbook::library::tests(name).unwrap(), reads)
    });
    check(&rehearse::schema(), "cases", files);
}

#[test]
fn schema_of_integrations_agrees_with_their_compiler() {
    let reads = |text: &str| integration::compile(text).is_ok();
    let files =
        integration::library::names().map(|name| (name, integration::library::text(name).unwrap(), reads));
    check(&integration::schema(), "examples", files);
}

/// Every file must fit the schema. Then each field that the files use is changed in several ways, in the first place
/// where it occurs. `cases` is the section of independent entries.
fn check<'a, R: Fn(&str) -> bool>(
    schema: &Value,
    cases: &str,
    files: impl Iterator<Item = (&'a str, &'a str, R)>,
) {
    jsonschema::draft202012::meta::validate(schema).expect("it is a schema");
    let validator = jsonschema::draft202012::new(schema).expect("it compiles");
    let (mut files, mut tried) = (Vec::from_iter(files), BTreeSet::new());
    // Small files are read fastest.
    files.sort_by_key(|(_, text, _)| text.len());
    for (name, text, reads) in files {
        let file = expr::yaml::read(text).unwrap().to_json();
        let errors = validator.iter_errors(&file);
        let errors = Vec::from_iter(errors.map(|error| format!("{}: {error}", error.instance_path())));
        assert!(errors.is_empty(), "{name}:\n{}", errors.join("\n"));

        let mut fields = Vec::new();
        find_fields(schema, schema, &file, "", &mut fields);
        for (pointer, field) in fields {
            if tried.insert(std::ptr::from_ref(field)) {
                let file = without_other_cases(&file, cases, &pointer);
                compare(&validator, &reads, &file, &pointer);
            }
        }
    }
    assert!(tried.len() > 60, "only {} fields were tried", tried.len());
}

/// The schema must take all that the reader takes, and must refuse an unknown field as the reader does.
fn compare(validator: &Validator, reads: &impl Fn(&str) -> bool, file: &Value, pointer: &str) {
    let (parent, name) = pointer.rsplit_once('/').unwrap();
    let verdicts = |name: &str, value: Option<Value>| {
        let mut changed = file.clone();
        let map = changed.pointer_mut(parent).unwrap().as_object_mut().unwrap();
        match value {
            Some(value) => map.insert(name.to_owned(), value),
            None => map.shift_remove(name),
        };
        (validator.is_valid(&changed), changed.to_string())
    };
    for value in [
        json!(null),
        json!(true),
        json!(7),
        json!("text"),
        json!([]),
        json!({}),
    ]
    .map(Some)
    .into_iter()
    .chain([None])
    {
        let (is_valid, text) = verdicts(name, value.clone());
        assert!(
            is_valid || !reads(&text),
            "only the schema refuses {value:?} at {pointer}"
        );
    }
    let (is_valid, text) = verdicts("tagrets", Some(json!("all")));
    assert!(
        !is_valid && !reads(&text),
        "an unknown field is taken beside {pointer}"
    );
}

/// Collects the declared fields that a value uses, each with its JSON pointer and its schema.
fn find_fields<'a>(
    root: &'a Value,
    schema: &'a Value,
    value: &Value,
    at: &str,
    found: &mut Vec<(String, &'a Value)>,
) {
    if let Some(target) = schema["$ref"].as_str() {
        find_fields(root, root.pointer(&target[1..]).unwrap(), value, at, found);
    }
    for choice in schema["anyOf"].as_array().into_iter().flatten() {
        find_fields(root, choice, value, at, found);
    }
    for (number, item) in value.as_array().into_iter().flatten().enumerate() {
        find_fields(root, &schema["items"], item, &format!("{at}/{number}"), found);
    }
    for (name, inner) in value.as_object().into_iter().flatten() {
        let at = format!("{at}/{}", escaped(name));
        let declared = schema["properties"].get(name);
        found.extend(declared.map(|declared| (at.clone(), declared)));
        find_fields(
            root,
            declared.unwrap_or(&schema["additionalProperties"]),
            inner,
            &at,
            found,
        );
    }
}

/// Keeps only the case that `pointer` leads into, or the first one, because each case takes time to read.
fn without_other_cases(file: &Value, cases: &str, pointer: &str) -> Value {
    let mut file = file.clone();
    let all = file[cases].as_object_mut().unwrap();
    let is_meant = |name: &&String| pointer.starts_with(&format!("/{cases}/{}/", escaped(name)));
    let kept = all.keys().find(is_meant).or(all.keys().next()).cloned();
    all.retain(|name, _| Some(name) == kept.as_ref());
    file
}

fn escaped(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}
