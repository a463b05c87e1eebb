//! Reads untrusted JSON, with limits on size, depth and number of values. Duplicate names are refused, because
//! readers differ in which value they take.

use serde_json::Value;
use values::json::{Fault, Limits, Refusal, Segment};

use super::violation::{Path, Violation};

/// The longest document: a playbook of a thousand steps has about 1 MiB.
pub const DOCUMENT_BYTES_MAX: usize = 4 << 20;
/// Nesting of one document; CACAO's own objects nest to a dozen levels.
const DEPTH_MAX: usize = 48;
/// Parts of a path that are shown.
const SHOWN_MAX: usize = 8;
/// The most values in one document.
const VALUES_MAX: usize = 200_000;

/// Reads one document.
pub(super) fn read(text: &str) -> Result<Value, Box<Violation>> {
    if text.len() > DOCUMENT_BYTES_MAX {
        return Err(Box::new(Violation {
            code: "C0002",
            missing: None,
            path: "$".to_owned(),
            message: format!(
                "the document has {} bytes; the limit is {DOCUMENT_BYTES_MAX}",
                text.len()
            ),
            hint: "split it into playbooks that use each other".to_owned(),
        }));
    }
    let limits = Limits {
        depth_max: DEPTH_MAX,
        values_max: VALUES_MAX,
    };
    match values::json::parse_within(text, limits) {
        // Sort the keys, so that the result does not depend on the map type that serde_json was built with.
        Ok(value) => Ok(expr::canonical::sorted(&value)),
        Err(refusal) => Err(Box::new(violation(refusal))),
    }
}

fn violation(Refusal { cause, path, error }: Refusal) -> Violation {
    let (code, message, hint) = match cause {
        Fault::Syntax => (
            "C0001",
            format!("invalid JSON: {error}"),
            "save it as one JSON document in UTF-8",
        ),
        Fault::TooLarge => (
            "C0003",
            error.to_string(),
            "no CACAO playbook is this large; check where the file comes from",
        ),
        Fault::DuplicateName => ("C0004", error.to_string(), "remove one of the two"),
    };
    let shown = path.iter().take(SHOWN_MAX).map(|segment| match segment {
        Segment::Name(name) => Path::name_part(name),
        Segment::Index(at) => Path::item_part(*at),
    });
    let rest = if path.len() > SHOWN_MAX { "…" } else { "" };
    Violation {
        code,
        missing: None,
        path: format!("${}{rest}", shown.collect::<String>()),
        message,
        hint: hint.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(text: &str) -> &'static str {
        read(text).expect_err("refused").code
    }

    #[test]
    fn documents_are_bounded_and_names_are_unique() {
        assert_eq!(
            read(r#" {"a": [1, -2, 2.5, true, null, "x"]} "#).unwrap(),
            serde_json::json!({"a": [1, -2, 2.5, true, null, "x"]})
        );
        assert_eq!(code("{"), "C0001");
        assert_eq!(code("{} {}"), "C0001");
        assert_eq!(code("1e999"), "C0001");
        assert_eq!(code(&"[".repeat(1 << 20)), "C0003");
        assert_eq!(code(&format!("[{}0]", "0,".repeat(VALUES_MAX))), "C0003");
        assert_eq!(code(&" ".repeat(DOCUMENT_BYTES_MAX + 1)), "C0002");
        let twice = read(r#"{"a": [0, {"b c": 1, "b c": 2}]}"#).expect_err("refused");
        assert_eq!((twice.code, twice.path.as_str()), ("C0004", "$.a[1]['b c']"));
        assert_eq!(code(r#"{"a": 1, "\u0061": 2}"#), "C0004");
    }
}
