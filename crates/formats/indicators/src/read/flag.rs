//! Flags such as `to_ids` and `revoked`, as programs, spreadsheets and people write them.

use serde_json::Value;

use crate::collector::Collector;

const UNCLEAR: &str = "a flag such as `to_ids` or `revoked` is neither true nor false, so its entry is taken";

/// None: it is empty, or unclear. The report names unclear flags.
pub(super) fn of_text(text: &str, out: &mut Collector<'_>) -> Option<bool> {
    match text.trim().to_lowercase().as_str() {
        "1" | "1.0" | "true" | "t" | "yes" | "y" | "on" | "wahr" | "vrai" => Some(true),
        "0" | "0.0" | "false" | "f" | "no" | "n" | "off" | "falsch" | "faux" => Some(false),
        "" | "-" | "null" | "n/a" => None,
        _ => {
            out.note(UNCLEAR);
            None
        }
    }
}

/// As [`of_text`], for a field in JSON.
pub(super) fn of_json(value: &Value, out: &mut Collector<'_>) -> Option<bool> {
    match value {
        Value::Null => None,
        Value::Bool(flag) => Some(*flag),
        // MISP writes false as empty text.
        Value::String(text) if text.is_empty() => Some(false),
        Value::String(text) => of_text(text, out),
        other => of_text(&other.to_string(), out),
    }
}
