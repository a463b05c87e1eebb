//! Exports of the audit, as docs/guides/access.md#audit describes them.

use std::fs;

use serde_json::json;

use crate::support::desk::Desk;
use crate::support::in_world;

#[test]
fn audit_export_is_verified_offline_against_the_heads_that_were_seen() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let scoped = admin.appoint("sam", "responder --scope site=berlin");
        // More records than one page has.
        let mut shell = admin.shell()?;
        for third in 0..3 {
            let values = Vec::from_iter((0..400).map(|number| format!("h{number}-{third}.example.org")));
            let added = shell.run(&format!("allowlist add {} --reason ours", values.join(" ")))?;
            assert!(added.status.success(), "{added:?}");
        }
        admin.run("status");
        admin.ok("constant set a 1");
        let export = admin.json("audit export --to audit.jsonl");
        assert_eq!(
            (&export["first_sequence"], &export["heads_matched"]),
            (&json!(1), &json!(2))
        );
        assert_eq!(export["records"], export["last_sequence"]);
        assert!(export["records"].as_u64() > Some(1_200), "{export}");
        admin.check("audit export --to audit.jsonl", 6, "nothing is overwritten");
        scoped.check(
            "audit export --to part.jsonl",
            5,
            "the whole audit is not within the scope",
        );
        assert!(!scoped.folder().join("part.jsonl").exists());
        cluster.shut_down().await?;

        admin.check("audit verify audit.jsonl", 0, "unbroken from record 1");
        let text = fs::read_to_string(admin.folder().join("audit.jsonl"))?;
        let lines = Vec::from_iter(text.lines());
        for (changed, code, words) in [
            (text.replace("operator/", "operator/x"), 1, "WAS CHANGED"),
            (lines[1..].join("\n"), 10, "begins with record 2"),
            (lines[..5].join("\n"), 10, "ends with record 5"),
            (
                text[..text.len() - 9].to_owned(),
                7,
                "is not a record of the audit",
            ),
            (String::new(), 7, "has no records"),
        ] {
            fs::write(admin.folder().join("changed.jsonl"), changed)?;
            admin.check("audit verify changed.jsonl", code, words);
        }
        let elsewhere = admin.with("CORDON_CONFIG", "elsewhere/config.toml");
        elsewhere.check("audit verify audit.jsonl", 10, "no head of this cluster is known");
        Ok(())
    });
}
