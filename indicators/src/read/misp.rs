//! MISP events and the answers of its `restSearch`.

use std::fmt::Display;

use serde_json::Value;

use super::NAME_BESIDE_HASH;
use super::classify::{Hint, PORT_IGNORED};
use crate::list::Collector;

/// Whether it is an event, an object or an attribute.
pub(super) fn is_misp(value: &Value) -> bool {
    value["Attribute"].is_array()
        || value["Object"].is_array()
        || (is_attribute(value) && !value["to_ids"].is_null())
}

/// Reads only the event's own attributes: related events, proposals and galaxies are context.
pub(super) fn read(place: &str, value: &Value, out: &mut Collector<'_>) {
    out.report.format = "misp";
    visit(place, value, false, out);
}

fn visit(place: &str, value: &Value, is_deleted: bool, out: &mut Collector<'_>) {
    let is_deleted = is_deleted || flag(&value["deleted"]) == Some(true);
    match (value["type"].as_str(), value["value"].as_str()) {
        (Some(_), Some(text)) if is_deleted => out.leave_out(&place, text, "deleted"),
        (Some(_), Some(text)) if out.obeys_to_ids && flag(&value["to_ids"]) == Some(false) => {
            out.leave_out_unflagged(&place, text);
        }
        (Some("url"), Some(text))
            if value["category"] == "External analysis" && flag(&value["to_ids"]) != Some(true) =>
        {
            out.leave_out(&place, text, "a reference");
        }
        (Some(kind), Some(text)) => take(&place, kind, text, out),
        _ if !is_misp(value) => out.leave_out(&place, &value.to_string(), "it has no type and value"),
        _ => {
            for list in ["Attribute", "Object"] {
                for (index, item) in value[list].as_array().into_iter().flatten().enumerate() {
                    visit(&format!("{place}.{list}[{index}]"), item, is_deleted, out);
                }
            }
        }
    }
}

/// Takes a value of one of MISP's types, which may be composite like `domain|ip`.
pub(super) fn take(place: &dyn Display, kind: &str, text: &str, out: &mut Collector<'_>) {
    let kind = if kind == "malware-sample" {
        "filename|md5"
    } else {
        kind
    };
    if let (Some((first_kind, second_kind)), Some((first, second))) =
        (kind.split_once('|'), text.rsplit_once('|'))
    {
        match first_kind {
            "filename" => out.note(NAME_BESIDE_HASH),
            _ => take(place, first_kind, first, out),
        }
        return match second_kind {
            "port" => out.note(PORT_IGNORED),
            _ => take(place, second_kind, second, out),
        };
    }
    let hint = match kind {
        "md5" | "sha1" | "sha256" => Hint::Hash,
        "ip" | "ip-src" | "ip-dst" | "domain" | "hostname" | "url" | "uri" | "onion-address" | "email"
        | "email-src" | "email-dst" | "email-reply-to" => Hint::Network,
        "filename" | "email-attachment" => Hint::File,
        _ => {
            return out.leave_out(
                place,
                text,
                format_args!("the type `{kind}` cannot be searched for"),
            );
        }
    };
    out.take(place, text, hint);
}

fn is_attribute(value: &Value) -> bool {
    value["type"].is_string() && value["value"].is_string()
}

/// MISP writes flags as booleans, numbers or texts.
fn flag(value: &Value) -> Option<bool> {
    match value {
        Value::Bool(flag) => Some(*flag),
        Value::Number(number) => Some(number.as_u64() != Some(0)),
        Value::String(text) => Some(!matches!(text.to_lowercase().as_str(), "" | "0" | "false")),
        _ => None,
    }
}
