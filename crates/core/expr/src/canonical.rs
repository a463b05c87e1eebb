//! JSON with sorted keys and no spaces: the same value gives the same bytes, in whatever order its keys came
//! and however `serde_json` was built (its maps keep that order where a dependency asks for it).

use serde::{Serialize, Serializer};
use serde_json::Value;

/// The canonical text of a value.
pub fn canonical_json(value: &Value) -> String {
    serde_json::to_string(&Sorted(value)).expect("a value has only text as keys")
}

/// A copy of the value with sorted keys, for builds whose maps keep insertion order.
pub fn sorted(value: &Value) -> Value {
    let mut value = value.clone();
    value.sort_all_objects();
    value
}

struct Sorted<'a>(&'a Value);

impl Serialize for Sorted<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Object(entries) => {
                let mut entries = Vec::from_iter(entries.iter().map(|(name, value)| (name, Sorted(value))));
                entries.sort_by_key(|(name, _)| *name);
                serializer.collect_map(entries)
            }
            Value::Array(items) => serializer.collect_seq(items.iter().map(Sorted)),
            plain => plain.serialize(serializer),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn keys_are_sorted_at_every_depth() {
        let value = json!({"b": [{"z": 1, "a": "x\"y"}], "a": null});
        assert_eq!(
            super::canonical_json(&value),
            r#"{"a":null,"b":[{"a":"x\"y","z":1}]}"#
        );
    }
}
