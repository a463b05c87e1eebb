//! MISP events and the answers of its `restSearch`.

use std::fmt::Display;

use serde_json::Value;
use values::json::unfold;

use super::NAME_BESIDE_HASH;
use super::classify::{Hint, PORT_IGNORED};
use super::flag;
use super::record::skip_type;
use crate::collector::Collector;

pub(super) const HASH_TYPES: &[&str] = &["md5", "sha1", "sha256"];

/// Whether it is an event, an object or an attribute.
pub(super) fn is_misp(value: &Value) -> bool {
    // Other XML has elements of this name too.
    let has_attributes = |value: &Value| {
        let items = value["Attribute"].as_array();
        items.is_some_and(|items| items.is_empty() || items.iter().any(|item| item.get("value").is_some()))
    };
    has_attributes(value)
        || has_attributes(&value["Object"][0])
        || (value["Object"].is_array() && value["info"].is_string())
        || (is_attribute(value) && !value["to_ids"].is_null())
}

/// Reads only the event's own attributes: related events, proposals and galaxies are context.
pub(super) fn read(place: &str, value: &Value, out: &mut Collector<'_>) {
    out.report.format = "misp";
    visit(place, value, false, out);
}

fn visit(place: &str, value: &Value, is_deleted: bool, out: &mut Collector<'_>) {
    let is_deleted = is_deleted || flag::of_json(&value["deleted"], out) == Some(true);
    let to_ids = flag::of_json(&value["to_ids"], out);
    match (value["type"].as_str(), value["value"].as_str()) {
        (Some(_), Some(text)) if is_deleted => out.leave_out(&place, text, "deleted"),
        (Some(_), Some(text)) if out.obeys_to_ids && to_ids == Some(false) => {
            out.leave_out_unflagged(&place, text);
        }
        (Some("url"), Some(text)) if value["category"] == "External analysis" && to_ids != Some(true) => {
            out.leave_out(&place, text, "a reference");
        }
        (Some(kind), Some(text)) => take(&place, &kind.trim().to_lowercase(), text, out),
        _ if !is_misp(value) => {
            if !is_deleted && !value["value"].is_null() {
                let reason = "it has no type, or its value is not a text";
                out.mark_unread(&place, &value.to_string(), reason);
            }
        }
        _ => {
            // The hashes of an object are of one file, so any of them finds it.
            let mut attributes = value["Attribute"].as_array().into_iter().flatten();
            let is_hashed_file = value["name"].is_string()
                && attributes.any(|item| HASH_TYPES.iter().any(|kind| item["type"] == *kind));
            for list in ["Attribute", "Object"] {
                let items = value[list].as_array().map_or(&[][..], Vec::as_slice);
                for (index, item) in unfold(items).enumerate() {
                    let kind = item["type"].as_str().unwrap_or_default();
                    if is_hashed_file && kind.starts_with("sha") && !HASH_TYPES.contains(&kind) {
                        out.note(
                            "a file is searched for by its SHA-256, SHA-1 or MD5, not by its other hashes",
                        );
                        continue;
                    }
                    visit(&format!("{place}.{list}[{index}]"), &item, is_deleted, out);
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
            "filename" if HASH_TYPES.contains(&second_kind) => out.note(NAME_BESIDE_HASH),
            _ => take(place, first_kind, first, out),
        }
        return match second_kind {
            "port" => out.note(PORT_IGNORED),
            _ => take(place, second_kind, second, out),
        };
    }
    let hint = match kind {
        _ if HASH_TYPES.contains(&kind) => Hint::Hash,
        "ip" | "ip-src" | "ip-dst" | "domain" | "hostname" | "url" | "uri" | "onion-address" | "email"
        | "email-src" | "email-dst" | "email-reply-to" => Hint::Network,
        "filename" | "email-attachment" => Hint::File,
        _ => return skip_type(place, kind, text, out),
    };
    out.take(place, text, hint);
}

fn is_attribute(value: &Value) -> bool {
    value["type"].is_string() && value["value"].is_string()
}
