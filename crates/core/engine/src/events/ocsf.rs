//! Reads an event: a JSON object of a known OCSF class with consistent base attributes. Other attributes are not checked.

use std::sync::Arc;

use expr::ocsf::{canonicalize, category_uid, class_name, class_uid, restore_integers};
use serde_json::{Map, Value, json};
use sha2::Digest as _;
use values::first_chars;

use super::{Event, Source};
use crate::id::Digest;
use crate::limits::{EVENT_BYTES_MAX, EVENT_DEPTH_MAX};

/// Attributes that every class has, and that are whole numbers where they are given.
const NUMBERS: &[&str] = &[
    "activity_id",
    "category_uid",
    "class_uid",
    "count",
    "severity_id",
    "status_id",
    "time",
    "timezone_offset",
    "type_uid",
];
/// Common attributes that must be objects.
const OBJECTS: &[&str] = &[
    "metadata",
    "unmapped",
    "device",
    "actor",
    "user",
    "src_endpoint",
    "dst_endpoint",
    "finding_info",
];

/// Why an event is not taken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EventProblem {
    /// It is too long.
    #[error("it has {0} bytes, and the limit is {EVENT_BYTES_MAX}: send only the fields that playbooks read")]
    TooLong(usize),
    /// It is not JSON.
    #[error("it is not JSON: {0}")]
    NotJson(String),
    /// It is nested too deep.
    #[error("it is nested more than {EVENT_DEPTH_MAX} levels deep: flatten it")]
    TooDeep,
    /// It is JSON, but not an object.
    #[error("it is {0}, expected an object such as {{\"class_uid\": 2004, ...}}")]
    NoObject(&'static str),
    /// It has no class.
    #[error(
        "it has no `class_uid`: an OCSF event has one, such as 2004; read a product's alert with `--mapping NAME`, or keep it in `event.unmapped` with `--class detection_finding`"
    )]
    NoClass,
    /// Its class is unknown.
    #[error(
        "{0} is not an OCSF 1 class: see https://schema.ocsf.io/classes, or give the nearest class with `--class`"
    )]
    UnknownClass(String),
    /// An attribute has a wrong type or value.
    #[error("`{name}` is {found}, but {wanted}")]
    Attribute {
        /// The attribute.
        name: &'static str,
        /// What it is.
        found: String,
        /// What it should be.
        wanted: String,
    },
}

/// Reads any JSON object as the event of a webhook or a submission.
///
/// # Errors
/// The text is not a JSON object within the limits.
pub fn read_any(text: &str, source: Source) -> Result<Event, EventProblem> {
    finish(source, Some(text), object(text)?, false)
}

/// Reads an OCSF event. An object without `class_uid` gets `class`, and its fields move to `unmapped`.
///
/// # Errors
/// The text is not a valid event, or its class is missing or unknown.
pub fn read(text: &str, class: Option<&str>) -> Result<Event, EventProblem> {
    let mut event = object(text)?;
    let given = class
        .map(|class| class_uid(class).ok_or_else(|| EventProblem::UnknownClass(class.to_owned())))
        .transpose()?;
    let is_changed = match given {
        Some(uid) if event.get("class_uid").is_none_or(Value::is_null) => {
            event = wrap(uid, event);
            true
        }
        _ => normalize_attributes(&mut event),
    };
    finish(checked_class(&event)?, Some(text), event, is_changed)
}

/// As [`read`], for an event that a mapping has made.
///
/// # Errors
/// The value is not a valid event.
pub fn from_value(value: Value) -> Result<Event, EventProblem> {
    let mut event = fields_of(value)?;
    normalize_attributes(&mut event);
    finish(checked_class(&event)?, None, event, true)
}

impl Event {
    /// Whether it is an alert that does not say when it happened.
    pub fn is_alert_without_time(&self) -> bool {
        let class = self.value["class_uid"].as_u64();
        matches!(self.source, Source::Class(_))
            && class.is_some_and(|class| triage::CLASSES.contains(&class))
            && self.value.get("time").is_none()
    }

    /// Gives an alert without a time that of its arrival, because actions and playbooks rely on one. The hash stays
    /// that of the event as received.
    pub fn with_arrival_time(&self, now: crate::Timestamp) -> Event {
        let mut event = self.clone();
        if self.is_alert_without_time() {
            event.value["time"] = now.0.into();
            event.text = event.value.to_string().into();
        }
        if event.text.len() > EVENT_BYTES_MAX {
            self.clone()
        } else {
            event
        }
    }
}

/// Drops base attributes that are null. Other nulls stay, because released playbooks read them; `has` takes them as absent.
fn normalize_attributes(event: &mut Map<String, Value>) -> bool {
    let mut is_changed = false;
    event.retain(|name, value| {
        let is_dropped = value.is_null() && NUMBERS.iter().chain(OBJECTS).any(|base| base == name);
        is_changed |= is_dropped || (name != "unmapped" && restore_integers(value));
        !is_dropped
    });
    is_changed
}

fn checked_class(event: &Map<String, Value>) -> Result<Source, EventProblem> {
    let uid = event.get("class_uid").ok_or(EventProblem::NoClass)?;
    let uid = uid
        .as_u64()
        .ok_or_else(|| attribute("class_uid", uid, "it must be an integer, such as 2004".to_owned()))?;
    let name = class_name(uid).ok_or_else(|| EventProblem::UnknownClass(uid.to_string()))?;
    check(event, uid)?;
    Ok(Source::Class(name.into_owned()))
}

/// Gives typed fields their canonical spelling, before any condition or key reads them.
fn finish(
    source: Source,
    sent: Option<&str>,
    fields: Map<String, Value>,
    is_changed: bool,
) -> Result<Event, EventProblem> {
    let mut value = Value::Object(fields);
    let respelled = canonicalize(&mut value);
    let is_changed = is_changed || respelled.is_changed;
    let text: Arc<str> = match sent {
        // Later readers of the text must find the same numbers as `value` has.
        Some(sent) if !is_changed => values::json::quote_long_integers(values::text::skip_bom(sent)).into(),
        _ => serde_json::to_string(&value)
            .expect("a JSON value can be written")
            .into(),
    };
    if text.len() > EVENT_BYTES_MAX {
        return Err(EventProblem::TooLong(text.len()));
    }
    let refanged = values::summarize_refanged(&respelled.refanged)
        .map(|summary| format!("defanged values were {summary}"));
    Ok(Event {
        remarks: (refanged.into_iter().chain(unknown_severity(&value)))
            .chain(unread_parts(&value, &text))
            .collect(),
        source,
        sha256: Digest(sha2::Sha256::digest(sent.unwrap_or(&text)).into()),
        text,
        value,
    })
}

/// A remark if the event has a word for its severity, but no number. Triggers on `severity_id` miss such an event.
fn unknown_severity(event: &Value) -> Option<String> {
    let word = event["severity"]
        .as_str()
        .filter(|word| !word.eq_ignore_ascii_case("unknown"))?;
    let word = first_chars(word, 60);
    (event["severity_id"] == 0).then(|| format!("the severity {word:?} is not known, so `severity_id` is 0"))
}

/// Remarks on what the event lacks of its original. OCSF lists such issues in `metadata.debug`.
fn unread_parts(event: &Value, text: &str) -> Vec<String> {
    let metadata = &event["metadata"];
    let issues = metadata["debug"].as_array().into_iter().flatten();
    let shortened = (metadata["is_truncated"] == true).then_some("the event was too long, and is shortened");
    let replaced = text
        .contains(char::REPLACEMENT_CHARACTER)
        .then_some("bytes that are not UTF-8 are replaced by U+FFFD");
    (issues
        .filter_map(Value::as_str)
        .take(5)
        .chain(shortened)
        .chain(replaced))
    .map(|remark| first_chars(remark, 200).to_owned())
    .collect()
}

fn object(text: &str) -> Result<Map<String, Value>, EventProblem> {
    if text.len() > EVENT_BYTES_MAX {
        return Err(EventProblem::TooLong(text.len()));
    }
    fields_of(values::json::parse(text).map_err(|error| EventProblem::NotJson(error.to_string()))?)
}

fn fields_of(value: Value) -> Result<Map<String, Value>, EventProblem> {
    if is_deeper(&value, EVENT_DEPTH_MAX) {
        return Err(EventProblem::TooDeep);
    }
    match value {
        Value::Object(event) => Ok(event),
        other => Err(EventProblem::NoObject(kind_of(&other))),
    }
}

/// Wraps an object that is not OCSF in an event of this class.
fn wrap(uid: u64, fields: Map<String, Value>) -> Map<String, Value> {
    let mut event = Map::new();
    event.insert("category_uid".into(), json!(category_uid(uid)));
    event.insert("class_name".into(), json!(class_name(uid)));
    event.insert("class_uid".into(), json!(uid));
    event.insert("unmapped".into(), Value::Object(fields));
    event
}

/// Checks that the base attributes have their types and agree with each other.
fn check(event: &Map<String, Value>, class: u64) -> Result<(), EventProblem> {
    for name in NUMBERS {
        if let Some(value) = event.get(*name).filter(|value| value.as_i64().is_none()) {
            return Err(attribute(name, value, "it must be an integer".to_owned()));
        }
    }
    for name in OBJECTS {
        if let Some(value) = event.get(*name).filter(|value| !value.is_object()) {
            return Err(attribute(name, value, "it must be an object".to_owned()));
        }
    }
    let number = |name: &str| event.get(name).and_then(Value::as_u64);
    let category = category_uid(class);
    if let Some(found) = number("category_uid").filter(|found| ![category, class / 1000].contains(found)) {
        return Err(attribute(
            "category_uid",
            &json!(found),
            format!("class {class} is of category {category}"),
        ));
    }
    if let (Some(found), Some(activity)) = (number("type_uid"), number("activity_id"))
        && found != class * 100 + activity
    {
        let wanted = format!(
            "class {class} with activity {activity} is type {}",
            class * 100 + activity
        );
        return Err(attribute("type_uid", &json!(found), wanted));
    }
    Ok(())
}

fn attribute(name: &'static str, found: &Value, wanted: String) -> EventProblem {
    let found = first_chars(&found.to_string(), 60).to_owned();
    EventProblem::Attribute { name, found, wanted }
}

fn is_deeper(value: &Value, than: usize) -> bool {
    match value {
        Value::Array(items) => than == 0 || items.iter().any(|item| is_deeper(item, than - 1)),
        Value::Object(entries) => than == 0 || entries.values().any(|item| is_deeper(item, than - 1)),
        _ => false,
    }
}

fn kind_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "true or false",
        Value::Number(_) => "a number",
        Value::String(_) => "text",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_severity_without_a_number_gets_a_remark() {
        let remarks = |word: &str| {
            from_value(json!({"class_uid": 2004, "severity_id": 0, "severity": word}))
                .unwrap()
                .remarks
        };
        assert_eq!(
            remarks("Severe"),
            ["the severity \"Severe\" is not known, so `severity_id` is 0"]
        );
        assert!(remarks("Unknown").is_empty());
    }

    #[test]
    fn an_event_is_taken_as_it_came() {
        let text = r#" {"class_uid": 3002, "type_uid": 300201, "activity_id":1, "category_uid": 3, "user": {"name": "eve"}} "#;
        let event = read(text, None).expect("an event");
        assert_eq!(event.source, Source::Class("authentication".to_owned()));
        assert_eq!(&*event.text, text);
        assert_eq!(event.sha256, Digest(sha2::Sha256::digest(text).into()));
        assert_eq!(event.value["user"]["name"], "eve");
        assert_eq!(
            read(text, Some("4009")).expect("its own word counts").source,
            event.source
        );
    }

    #[test]
    fn what_another_source_says_is_taken_with_a_class() {
        let text = r#"{"alert": "x"}"#;
        let event = read(text, Some("detection_finding")).expect("an event");
        assert_eq!(event.value["class_uid"], 2004);
        assert_eq!(event.value["unmapped"]["alert"], "x");
        assert_eq!(
            event.sha256,
            Digest(sha2::Sha256::digest(text).into()),
            "of what came in"
        );
    }

    #[test]
    fn a_null_base_attribute_is_absent_and_a_whole_float_is_an_integer() {
        let text = r#"{"class_uid": 2004.0, "severity_id": 5.0, "time": 1.7e12, "user": null, "status_id": null,
            "device": {"ip": null, "risk": 0.5, "groups": [null, {"uid": 1.0}]}, "unmapped": {"a": null}}"#;
        let expected = json!({"class_uid": 2004, "severity_id": 5, "time": 1_700_000_000_000_u64,
            "device": {"ip": null, "risk": 0.5, "groups": [null, {"uid": 1}]}, "unmapped": {"a": null}});
        assert_eq!(*read(text, None).expect("an event").text, expected.to_string());
        assert!(read(r#"{"class_uid": 2004, "severity_id": 5.5}"#, None).is_err());
    }

    #[test]
    fn extensions_number_their_classes_from_their_uid() {
        assert!(expr::ocsf::CLASSES.is_sorted());
        for (class, category, name) in [
            (0, 0, "base_event"),
            (201_001, 1, "registry_key_activity"),
            (99_602_001, 2, "class_99602001"),
            (99_937_001, 99_937, "class_99937001"),
        ] {
            let event = from_value(json!({"class_uid": class, "category_uid": category}));
            assert_eq!(event.expect(name).source, Source::Class(name.to_owned()));
            assert_eq!(class_uid(name), Some(class));
        }
    }

    #[test]
    fn what_is_no_event_says_why() {
        let deep = format!(
            "{{\"class_uid\": 2004, \"a\": {}1{}}}",
            "[".repeat(40),
            "]".repeat(40)
        );
        let long = format!(
            "{{\"class_uid\": 2004, \"a\": \"{}\"}}",
            "x".repeat(EVENT_BYTES_MAX)
        );
        for (text, why) in [
            ("", "not JSON"),
            ("{", "not JSON"),
            ("[]", "it is a list"),
            ("{}", "no `class_uid`"),
            (
                r#"{"class_uid": "2004"}"#,
                "`class_uid` is \"2004\", but it must be an integer",
            ),
            (r#"{"class_uid": 7}"#, "7 is not an OCSF 1 class"),
            (
                r#"{"class_uid": 2004, "severity_id": "high"}"#,
                "`severity_id` is \"high\"",
            ),
            (
                r#"{"class_uid": 2004, "device": "web-1"}"#,
                "`device` is \"web-1\", but it must be an object",
            ),
            (
                r#"{"class_uid": 2004, "category_uid": 3}"#,
                "class 2004 is of category 2",
            ),
            (
                r#"{"class_uid": 2004, "activity_id": 1, "type_uid": 300201}"#,
                "is type 200401",
            ),
            (deep.as_str(), "nested more than"),
            (long.as_str(), "bytes, and the limit is"),
        ] {
            let said = read(text, None).expect_err(text).to_string();
            assert!(said.contains(why), "{said}");
        }
    }

    #[test]
    fn event_text_keeps_long_integers_for_any_reader() {
        let sent = r#"{"a": 18446744073709551615, "b": 340282366920938463463374607431768211455}"#;
        let event = read_any(sent, Source::Webhook("w".into())).unwrap();
        assert_eq!(event.value, json!({"a": u64::MAX, "b": u128::MAX.to_string()}));
        assert_eq!(crate::sources::parsed(&event.text), event.value);
    }
}
