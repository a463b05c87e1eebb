//! Finds the fake that answers an attempt, and compares values with expectations.

use playbook::Place;
use serde_json::Value;

use crate::suite::{Answer, Fake};

/// What a step requests from a host or a system.
pub(crate) struct Question<'a> {
    pub host: Option<&'a str>,
    pub item: Option<&'a Value>,
    pub parameters: &'a Value,
    /// From 1.
    pub attempt: u32,
}

/// The answer of the first fake that fits, and the fake's place.
pub(crate) fn answer<'a>(fakes: &'a [Fake], question: &Question<'_>) -> Option<(Place, &'a Answer)> {
    let fake = fakes.iter().find(|fake| fits(fake, question))?;
    let at = (question.attempt.max(1) as usize - 1).min(fake.attempts.len() - 1);
    fake.attempts.get(at).map(|answer| (fake.place, answer))
}

fn fits(fake: &Fake, question: &Question<'_>) -> bool {
    let host = fake.hosts.is_empty()
        || question
            .host
            .is_some_and(|host| fake.hosts.iter().any(|known| known == host));
    let item = fake
        .item
        .as_ref()
        .is_none_or(|wanted| question.item.is_some_and(|item| holds(wanted, item)));
    let with = fake
        .with
        .as_ref()
        .is_none_or(|wanted| holds(wanted, question.parameters));
    host && item && with
}

/// Whether a value is as expected. A map must contain every named entry. A list must have the same length, and each
/// item must be as expected. Other values must be equal; numbers are compared by value.
pub(crate) fn holds(wanted: &Value, found: &Value) -> bool {
    match (wanted, found) {
        (Value::Object(wanted), Value::Object(found)) => wanted.iter().all(|(name, value)| {
            found
                .get(name)
                .is_some_and(|found| holds(value, found) || holds_in_event(name, value, found))
        }),
        (Value::Array(wanted), Value::Array(found)) => {
            wanted.len() == found.len()
                && wanted
                    .iter()
                    .zip(found)
                    .all(|(wanted, found)| holds(wanted, found))
        }
        (Value::Number(wanted), Value::Number(found)) => {
            wanted == found
                || wanted
                    .as_f64()
                    .is_some_and(|wanted| found.as_f64() == Some(wanted))
        }
        // Typed values are canonical in a run, and a test may spell them in another way.
        (Value::String(wanted), Value::String(found)) if wanted != found => {
            use values::Kind::{Cidr, Duration, Email, Ip, Sha256, Timestamp, Url};
            let kinds = [Sha256, Ip, Cidr, Url, Email, Duration, Timestamp];
            let parsed = kinds
                .into_iter()
                .find_map(|kind| values::parse(kind, wanted).ok());
            parsed.is_some_and(|parsed| !parsed.was_defanged && parsed.text == *found)
        }
        (wanted, found) => wanted == found,
    }
}

/// Whether a field holds in the canonical spelling that it has in an event, such as a `hostname` in lower case.
fn holds_in_event(name: &str, wanted: &Value, found: &Value) -> bool {
    let mut field = serde_json::json!({name: wanted});
    expr::ocsf::canonicalize(&mut field).is_changed && holds(&field[name], found)
}

/// Parses JSON text from the engine. Null if there is none.
pub(crate) fn parsed(text: Option<&str>) -> Value {
    text.and_then(|text| serde_json::from_str(text).ok())
        .unwrap_or(Value::Null)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::holds;

    #[test]
    fn a_map_may_have_more_and_a_list_may_not() {
        let found = json!({"a": 1, "b": [{"c": 2.0, "d": 3}], "e": null});
        for wanted in [
            json!({}),
            json!({"a": 1.0}),
            json!({"b": [{"c": 2}]}),
            json!({"e": null}),
        ] {
            assert!(holds(&wanted, &found), "{wanted}");
        }
        for wanted in [
            json!({"a": 2}),
            json!({"b": []}),
            json!({"b": [{"c": 2}, {}]}),
            json!({"f": null}),
            json!({"a": "1"}),
            json!([]),
        ] {
            assert!(!holds(&wanted, &found), "{wanted}");
        }
    }
}
