use serde_json::json;

use super::*;

#[test]
fn sentence_keeps_only_programs_methods_and_paths() {
    for (sentence, expected) in [
        (
            "ran `/bin/mysql -pSECRET` as root",
            "ran `/bin/mysql ...` as root",
        ),
        ("typed `KEY='a SECRET' aws`", "typed `KEY ...`"),
        (
            "`GET /a.php?k=SECRET`, `POST /b;SECRET`",
            "`GET /a.php ...`, `POST /b ...`",
        ),
        ("`GET http://ann:SECRET@shop/`", "`GET ...`"),
        ("was cut: `curl -u SECR", "was cut: `curl ...` ..."),
        ("a`b ran `curl -u SECRET`", "a`b ...` ..."),
        (
            "`2001:db8::1` read `/etc/shadow`",
            "`2001:db8::1` read `/etc/shadow`",
        ),
    ] {
        assert_eq!(hide_in_sentence(sentence), expected);
        assert_eq!(hide_in_sentence(expected), expected);
    }
}

#[test]
fn json_loses_arguments_at_any_depth() {
    let line = "mysql -pSECRET";
    for part in [
        json!({"kind": "sudo", "time_ms": 1, "text": line}),
        json!({"path": "/etc/crontab", "text": line, "command": line}),
        json!({"cmdline": ["mysql", "SECRET"], "environment": ["KEY=SECRET"]}),
        json!({"certainty": "recorded", "text": format!("ran `{line}`"), "record": format!("sudo: {line}")}),
        json!({"check": "a", "detail": line}),
        json!({"step": "lines", "why": format!("Remove {line} from /a"), "parameters": {"path": "/a", "text": line}}),
        json!({"class_uid": 2004, "message": line, "unmapped": {"a1": "SECRET"}, "url": {"path": "/?SECRET"}}),
    ] {
        let hidden = hide_in_json(&json!({"copied": [part]}).to_string());
        assert!(hidden.contains("mysql") && !hidden.contains("SECRET"), "{hidden}");
    }
}
