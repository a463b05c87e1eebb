//! The readings of a row whose fields have several values in another system. An event has one value in each field.

use serde_json::{Value, json};

use super::remote::Comparison;

/// The field in which an integration lists the values of such fields, by their paths.
const ALL_VALUES: &str = "all_values";
/// The combinations of values that are tried for one row.
pub(super) const VARIANTS_MAX: usize = 256;

/// The event with each combination of its values, beginning with the event's own.
pub(super) fn of(mut event: Value, filter: &[Comparison]) -> impl ExactSizeIterator<Item = Value> {
    let all = event
        .as_object_mut()
        .and_then(|fields| fields.shift_remove(ALL_VALUES));
    let mut choices = Vec::new();
    for (field, listed) in all.iter().filter_map(Value::as_object).flatten() {
        let Some(listed) = listed.as_array() else { continue };
        let own = field.split('.').fold(&event, |parent, name| &parent[name]);
        let known = || {
            std::iter::once(own)
                .chain(listed)
                .filter(|value| !value.is_null())
        };
        // The other system may ignore case. Values that were asked for come early, so the limit seldom costs them.
        let asked = filter.iter().filter(|comparison| comparison.field == *field);
        let asked = asked.flat_map(|comparison| &comparison.values);
        let asked = asked.filter(|asked| known().any(|value| is_same_text(value, asked)));
        let mut values = vec![own.clone()];
        for value in asked.chain(known()) {
            if values.len() <= VARIANTS_MAX && !values.contains(value) {
                values.push(value.clone());
            }
        }
        if values.len() > 1 {
            choices.push((field.clone(), values));
        }
    }
    let count = choices
        .iter()
        .map(|(_, values)| values.len())
        .fold(1, usize::saturating_mul);
    (0..count).map(move |mut number| {
        let mut variant = event.clone();
        for (field, values) in &choices {
            if let index @ 1.. = number % values.len() {
                set(&mut variant, field.split('.'), &values[index]);
                set(&mut variant, ["unmapped", "first_values", field], &values[0]);
            }
            number /= values.len();
        }
        variant
    })
}

fn is_same_text(left: &Value, right: &Value) -> bool {
    left.as_str()
        .zip(right.as_str())
        .is_some_and(|(left, right)| left.eq_ignore_ascii_case(right))
}

fn set<'a>(event: &mut Value, path: impl IntoIterator<Item = &'a str>, value: &Value) {
    let place = path.into_iter().fold(event, |parent, name| {
        if !parent.is_object() {
            *parent = json!({});
        }
        &mut parent[name]
    });
    place.clone_from(value);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variants_combine_all_values_and_the_spelling_that_was_asked_for() {
        let all = json!({"user.name": ["ann", "ROOT"], "src_endpoint.ip": [null, "192.0.2.1"]});
        let filter = [Comparison {
            field: "user.name".to_owned(),
            values: vec![json!("root"), json!("bob")],
        }];
        let variants = Vec::from_iter(of(json!({"user": {"name": "ann"}, "all_values": all}), &filter));
        assert_eq!(variants.len(), 6);
        assert_eq!(variants[0], json!({"user": {"name": "ann"}}));
        let first = json!({"user.name": "ann", "src_endpoint.ip": null});
        let both = json!({"user": {"name": "root"}, "src_endpoint": {"ip": "192.0.2.1"}, "unmapped": {"first_values": first}});
        assert!(variants.contains(&both), "{variants:?}");
    }
}
