//! No text makes the compiler panic.

use proptest::prelude::*;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn any_text(text in "\\PC*") {
        let _ = playbook::compile(&text);
    }

    #[test]
    fn a_playbook_with_a_piece_replaced(at in 0usize..4_000, cut in 0usize..40, piece in "[ -~\n]{0,12}") {
        let text = playbook::library::find("ransomware-contain").expect("it is there");
        let (start, end) = (text.floor_char_boundary(at), text.floor_char_boundary(at + cut));
        let _ = playbook::compile(&format!("{}{piece}{}", &text[..start], &text[end..]));
    }
}
