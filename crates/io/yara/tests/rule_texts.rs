//! Texts that would otherwise scan for nothing.

#[test]
fn a_text_without_a_rule_is_refused() {
    for text in [
        "",
        "\u{feff}\n",
        "// rule a",
        "import \"pe\"",
        "private rule a { condition: true }",
    ] {
        let error = yara::compile(text).expect_err(text).to_string();
        assert!(error.contains("no rule"), "{error}");
    }
}

#[test]
fn a_carriage_return_ends_a_comment() {
    for end in ["", "\n"] {
        let text = format!("rule a {{ condition: true }} // a\rrule b {{ condition: true }}{end}");
        assert_eq!(yara::compile(&text).expect("rules").rules().count(), 2);
    }
    assert_eq!(
        yara::compile("// a\rrule b { condition: x }")
            .expect_err("x")
            .place()
            .0,
        2
    );
}
