//! No text makes the reader of CACAO documents panic.

use cacao::Mode;
use proptest::prelude::*;
use serde_json::Value;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn any_document(text in "[\\[\\]{}\",:a-z0-9_ -]{0,200}") {
        let _ = cacao::check(&text);
    }

    #[test]
    fn a_document_with_a_piece_replaced(of in 0usize..4, at in 0usize..12_000, cut in 0usize..60, piece in "[ -~\n]{0,12}") {
        let text = DOCUMENTS[of];
        let (start, end) = (text.floor_char_boundary(at), text.floor_char_boundary(at + cut));
        let _ = cacao::import(&format!("{}{piece}{}", &text[..start], &text[end..]), Mode::Lenient);
    }

    /// The document stays JSON, so that more than its reader is reached. Whatever it says, it is refused for a rule that
    /// it breaks, or becomes a playbook that compiles: an import holds that itself, by C0804.
    #[test]
    fn a_document_with_a_value_replaced(
        of in 0usize..4, at in 0usize..400, by in 0usize..400, text in "\\PC{0,40}", lenient in any::<bool>(),
    ) {
        let mut document: Value = serde_json::from_str(DOCUMENTS[of]).expect("a valid case is JSON");
        let others: Vec<Value> = values(&mut document).into_iter().map(|value| value.clone()).collect();
        let by = if by < 40 { Value::String(text) } else { others[by % others.len()].clone() };
        *values(&mut document).swap_remove(at % others.len()) = by;
        let mode = if lenient { Mode::Lenient } else { Mode::Strict };
        if let Err(all) = cacao::import(&document.to_string(), mode) {
            prop_assert!(all.list.iter().all(|violation| violation.code != "C0804"), "{all}");
        }
    }
}

#[test]
fn a_condition_on_a_variable_that_nobody_has_set_goes_to_a_person() {
    let mut document: Value = serde_json::from_str(DOCUMENTS[0]).expect("a valid case is JSON");
    document["workflow"]["start--00000000-0000-4000-8000-000000000060"]["on_completion"] =
        "if-condition--00000000-0000-4000-8000-000000000063".into();
    let imported = cacao::import(&document.to_string(), Mode::Strict).expect("a playbook");
    assert!(format!("{imported:?}").contains("nobody may have set `__count__`"));
}

const DOCUMENTS: [&str; 4] = [
    include_str!("../documents/valid/changing.json"),
    include_str!("../documents/valid/linear.json"),
    include_str!("../documents/valid/branches.json"),
    include_str!("../documents/valid/commands.json"),
];

/// Every value of a document that cannot hold others.
fn values(document: &mut Value) -> Vec<&mut Value> {
    match document {
        Value::Array(items) => items.iter_mut().flat_map(values).collect(),
        Value::Object(entries) => entries.values_mut().flat_map(values).collect(),
        plain => vec![plain],
    }
}
