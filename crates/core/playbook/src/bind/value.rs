//! Checks a value against its declared type and bounds, and gives it its canonical spelling.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::{hosts, type_name};
use crate::manifest::{Input, Type};

/// The most items in one input list.
const ITEMS_MAX: usize = 200_000;

/// A message quotes at most this many characters of a value.
const QUOTED_CHARS_MAX: usize = 60;

/// The memory that one compiled pattern may take.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// A regular expression that the whole text must match. Matching takes linear time.
pub(crate) fn pattern(pattern: &str) -> Result<regex::Regex, String> {
    let pattern = expr::eval::from_re2(pattern);
    regex::RegexBuilder::new(&format!("^(?:{pattern})$"))
        .size_limit(PATTERN_BYTES_MAX)
        .build()
        .map_err(|error| {
            error
                .to_string()
                .lines()
                .last()
                .unwrap_or("not a regular expression")
                .to_owned()
        })
}

/// The value that is bound to an input or a field.
///
/// # Errors
/// Why it is not of its type, or not within its bounds.
pub fn check(input: &Input, given: &Value) -> Result<Value, String> {
    let mut value = match (&input.kind, given) {
        (Type::Artifact, Value::Object(about)) => artifact(input, about)?,
        _ => canonical_value(&input.kind, given)?,
    };
    if let (true, Value::Array(items)) = (input.distinct, &mut value) {
        let mut seen = BTreeSet::new();
        items.retain(|item| seen.insert(item.to_string()));
    }
    match check_bounds(input, &value) {
        Ok(()) => Ok(value),
        // A playbook may state its pattern for another spelling, such as `[0-9]+m` for a duration.
        Err(_) if is_respelled(input, given) && check_bounds(input, given).is_ok() => Ok(value),
        Err(why) => Err(why),
    }
}

/// Whether the given text has nothing but the value. A display name or defanging could satisfy a pattern that the value
/// does not.
fn is_respelled(input: &Input, given: &Value) -> bool {
    let is_bare = |text: &str| {
        text.bytes()
            .all(|b| b.is_ascii_graphic() && !b"<>\"'`".contains(&b))
    };
    input.kind != Type::Size && given.as_str().is_some_and(is_bare) && refanged(&input.kind, given).is_empty()
}

fn check_bounds(input: &Input, value: &Value) -> Result<(), String> {
    let (size, unit) = match value {
        Value::Array(items) => (Some(items.len() as f64), " item"),
        Value::Object(entries) => (Some(entries.len() as f64), " field"),
        Value::String(text) => (Some(text.chars().count() as f64), " character"),
        other => (other.as_f64(), ""),
    };
    let refuse = |side: &str, bound: f64, size: f64| {
        let plural = if unit.is_empty() || bound == 1.0 { "" } else { "s" };
        let verb = if unit.is_empty() { "be" } else { "have" };
        Err(format!("must {verb} at {side} {bound}{unit}{plural}, not {size}"))
    };
    match (size, input.min, input.max) {
        (Some(size), Some(min), _) if size < min => return refuse("least", min, size),
        (Some(size), _, Some(max)) if size > max => return refuse("most", max, size),
        _ => {}
    }
    if let (Some(pattern), Value::String(text)) = (&input.pattern, value)
        && !self::pattern(pattern)?.is_match(text)
    {
        return Err(format!("{text:?} does not match {pattern}"));
    }
    Ok(())
}

/// Checks a submitted file as `event.raw` describes it, and returns its SHA-256.
fn artifact(input: &Input, about: &Map<String, Value>) -> Result<Value, String> {
    let sha256 = about
        .get("sha256")
        .ok_or("an artifact must have a `sha256`, as `event.raw` does")?;
    let sha256 = canonical_value(&Type::Sha256, sha256)?;
    if let Some(wanted) = &input.media {
        match about.get("media").and_then(Value::as_str) {
            Some(media) if is_media(media, wanted) => {}
            Some(media) => return Err(format!("the artifact is {media:?}, not {wanted}")),
            None => return Err(format!("the artifact has no media type, expected {wanted}")),
        }
    }
    if let Some(most) = input.bytes_max {
        match about.get("size_bytes").and_then(Value::as_u64) {
            Some(size) if size <= most => {}
            Some(size) => return Err(format!("the artifact has {size} bytes; the limit is {most}")),
            None => return Err("the artifact does not state its size".to_owned()),
        }
    }
    Ok(sha256)
}

/// A mail that Outlook has saved counts as a mail.
fn is_media(media: &str, wanted: &str) -> bool {
    media.eq_ignore_ascii_case(wanted)
        || (wanted.eq_ignore_ascii_case("message/rfc822")
            && media.eq_ignore_ascii_case("application/vnd.ms-outlook"))
}

/// The value in the canonical spelling of its type.
///
/// # Errors
/// Why it is not of this type.
pub fn canonical_value(kind: &Type, value: &Value) -> Result<Value, String> {
    let canonical = match (kind, value) {
        (Type::Json, _)
        | (Type::String, Value::String(_))
        | (Type::Bool, Value::Bool(_))
        | (Type::Float, Value::Number(_)) => Some(value.clone()),
        (Type::Int, _) => {
            // Spreadsheets and data frames write `1500.0`.
            let mut number = value.clone();
            expr::ocsf::restore_integers(&mut number);
            number.as_i64().map(Value::from)
        }
        (Type::Size, _) => Some(
            catalogue::parse_size(value)
                .map_err(|error| error.to_string())?
                .into(),
        ),
        (Type::Host, Value::Object(device)) => hosts::is_named(device).then(|| value.clone()),
        (Type::Path, Value::String(path)) => is_path(path).then(|| value.clone()),
        (Type::Enum(options), Value::String(text)) => option_named(options, text).map(Value::from),
        (Type::List(inner), Value::Array(items)) => {
            if items.len() > ITEMS_MAX {
                return Err(format!(
                    "the list has {} items; the limit is {ITEMS_MAX}",
                    items.len()
                ));
            }
            return items.iter().map(|item| canonical_value(inner, item)).collect();
        }
        (Type::Map(inner), Value::Object(entries)) => {
            let mut map = Map::new();
            for (name, item) in entries {
                map.insert(name.clone(), canonical_value(inner, item)?);
            }
            Some(Value::Object(map))
        }
        (Type::Host, Value::String(text)) if is_pod(text.trim()) => Some(text.trim().into()),
        (_, Value::String(text)) if let Some(kind) = kind.value_kind() => Some(
            values::parse(kind, text)
                .map_err(|error| error.to_string())?
                .text
                .into(),
        ),
        _ => None,
    };
    canonical.ok_or_else(|| {
        format!(
            "{} is not a valid {}",
            values::shorten(&value.to_string(), QUOTED_CHARS_MAX),
            type_name(kind)
        )
    })
}

/// Whether it has the form `NAMESPACE/POD`, which stands for the pod's node. Unlike a network or a URL, a namespace has no dot.
fn is_pod(text: &str) -> bool {
    let is_name = |name: &str, marks: &str| {
        !name.is_empty()
            && name
                .chars()
                .all(|one| one.is_ascii_lowercase() || one.is_ascii_digit() || marks.contains(one))
    };
    text.len() <= catalogue::container::NAME_CHARS_MAX
        && text
            .split_once('/')
            .is_some_and(|(namespace, rest)| is_name(namespace, "-") && is_name(rest, "-./"))
}

/// The canonical spellings of the values that are given defanged.
pub(crate) fn refanged(kind: &Type, value: &Value) -> Vec<String> {
    match (kind, value) {
        (Type::List(inner), Value::Array(items)) => {
            items.iter().flat_map(|item| refanged(inner, item)).collect()
        }
        (Type::Map(inner), Value::Object(entries)) => {
            entries.values().flat_map(|item| refanged(inner, item)).collect()
        }
        (_, Value::String(text)) => match kind.value_kind().map(|kind| values::parse(kind, text)) {
            Some(Ok(parsed)) if parsed.was_defanged => vec![parsed.text],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// The option that is spelled like the text, or else the only one that differs in case and surrounding spaces.
fn option_named<'o>(options: &'o [String], text: &str) -> Option<&'o str> {
    if let Some(exact) = options.iter().find(|option| *option == text) {
        return Some(exact);
    }
    let mut alike = options
        .iter()
        .filter(|option| option.eq_ignore_ascii_case(text.trim()));
    match (alike.next(), alike.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

fn is_path(text: &str) -> bool {
    let text = values::path::canonical(text);
    text.starts_with('/') && !text.contains('\0') && !text.split('/').any(|part| part == "..")
}
