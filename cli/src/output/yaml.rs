//! Writes a value as YAML in the style of the library: short maps and lists stand on one line.

use serde_json::Value;

/// A map or a list that would end after this column gets a line for each entry.
const COLUMNS_MAX: usize = 130;

/// `value` must be a map.
pub fn document(value: &Value) -> String {
    let mut text = String::new();
    write_block(value, 0, &mut text);
    text
}

fn write_block(value: &Value, indent: usize, text: &mut String) {
    let entries: Vec<(String, &Value)> = match value {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| (format!("{}:", scalar(name)), value))
            .collect(),
        Value::Array(items) => items.iter().map(|item| ("-".to_owned(), item)).collect(),
        _ => Vec::new(),
    };
    for (head, value) in entries {
        let line = format!("{:indent$}{head} {}\n", "", flow(value));
        if line.len() <= COLUMNS_MAX || !(value.is_object() || value.is_array()) {
            *text += &line;
        } else {
            *text += &format!("{:indent$}{head}\n", "");
            write_block(value, indent + 2, text);
        }
    }
}

fn flow(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let fields = fields
                .iter()
                .map(|(name, value)| format!("{}: {}", scalar(name), flow(value)));
            format!("{{{}}}", Vec::from_iter(fields).join(", "))
        }
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(flow)).join(", ")),
        Value::String(text) => scalar(text),
        other => other.to_string(),
    }
}

/// A text goes without quotes only if no reader can take it for anything else.
fn scalar(text: &str) -> String {
    const KEYWORDS: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
        && text
            .chars()
            .all(|sign| sign.is_ascii_alphanumeric() || " ._-/<>()'".contains(sign))
        && !text.ends_with(' ')
        && !KEYWORDS.contains(&text.to_ascii_lowercase().as_str());
    if is_plain {
        return text.to_owned();
    }
    // JSON's quotes are valid YAML, but JSON leaves some characters that YAML forbids or that terminals act on.
    let escape = |sign: char| {
        let is_hidden = sign.is_control()
            || matches!(sign, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}');
        if is_hidden {
            format!("\\u{:04x}", u32::from(sign))
        } else {
            sign.to_string()
        }
    };
    Value::from(text).to_string().chars().map(escape).collect()
}
