//! What `playbook publish` and `status` say about the playbooks that have triggers.

use serde_json::json;

use crate::harness::{Cordon, on_loopback};
use crate::support::desk::Desk;

const CONNECTIONS: &str = "[connections.bad]\nkind = \"list\"\nfile = \"/dev/null\"\n\
    [connections.on-call]\nkind = \"slack\"\nurl = \"http://127.0.0.1:9\"\nallow_plain = true\n";

#[test]
fn armed_story_names_what_it_lacks_until_settings_give_it() {
    on_loopback(async |mut world| {
        let (cluster, first) = Desk::with_cluster(&mut world, 1, CONNECTIONS).await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let _edge = cordon.agent(&mut world, "edge-1", "").await?;
        let scoped = first.appoint("scoped", "viewer --scope site=elsewhere");

        let lacks = [
            "pagerduty",
            "identity-admin",
            "`gateways` has no host",
            "servers has no host",
            "nothing sends events of the class authentication",
        ];
        let published = first.ok("playbook publish library:login-response");
        for said in [published, first.ok("status")] {
            assert!(said.contains("NOT READY: login-response"), "{said}");
            assert!(lacks.iter().all(|lack| said.contains(lack)), "{said}");
            assert!(!said.contains("intel_providers"), "it is optional: {said}");
            // Without partners, nobody needs this role.
            assert!(!said.contains("network-oncall"), "{said}");
        }
        assert!(
            !scoped
                .check("status", 0, "not shown to people with a scope")
                .contains("gateways")
        );
        for number in 1..=5 {
            first.ok(&format!("trigger disable login-response/{number} --reason later"));
        }
        assert_eq!(first.json("status")["unready_playbooks"], json!([]));
        first.ok("trigger enable login-response/1");

        first.ok("constant set mailboxes our-mailboxes");
        let said = first.ok("playbook publish library:phishing-response");
        let lacks = [
            "mailboxes",
            "ruleset://maldoc",
            "email.authenticate",
            "smtp",
            "slack",
            "soc-lead",
            "nothing sends the submission phishing-report",
        ];
        assert!(lacks.iter().all(|lack| said.contains(lack)), "{said}");
        first.ok("trigger disable phishing-response/1 --reason later");
        std::fs::write(
            first.folder().join("login.json"),
            r#"{"class_uid": 3002, "activity_id": 1, "status_id": 1}"#,
        )?;
        first.ok("event send login.json");

        first.ok(r#"constant set intel_providers ["bad","misspelt"]"#);
        first.check("status", 0, "misspelt");
        first.ok("constant set intel_providers bad");
        first.check("status", 0, "`providers`: expected a list");
        first.ok(r#"constant set intel_providers ["bad"]"#);
        first.ok("constant set block_ttl fortnight");
        first.check("status", 0, "step block would fail");
        first.ok("constant unset block_ttl");
        first.ok("constant set ssh_servers edge-1");
        first.ok("constant set pager on-call");
        first.ok("agent label edge-1 tier=edge");
        first.ok("agent confirm edge-1");
        for person in ["ann", "ben"] {
            first.appoint(person, "approver");
            first.ok(&format!("role grant {person} identity-admin"));
        }
        for gateways in ["tier=Edge", r#"["EDGE-1"]"#] {
            first.ok(&format!("constant set gateways {gateways}"));
            assert_eq!(first.json("status")["unready_playbooks"], json!([]));
        }

        first.ok("constant set backup_server 192.0.2.5:8000");
        let said = first.ok("playbook publish library:ransomware-response");
        assert!(
            said.contains("data_paths") && said.contains("backup-admin"),
            "{said}"
        );
        assert!(
            !said.contains("switch") && !said.contains("incident-commander"),
            "{said}"
        );
        Ok(())
    });
}

#[test]
fn armed_playbook_names_why_it_cannot_fire() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let write = |name: &str, value: serde_json::Value| {
            std::fs::write(desk.folder().join(name), value.to_string())
        };
        let when = "config.mode == 'on' && has(event.user) && coalesce(event.status_id, 0) == 2";
        let playbook = json!({
            "playbook": "p", "version": 1, "triggers": [{"event": "authentication", "when": when}],
            "inputs": {"ip": {"type": "ip", "from": "${event.user.name}"}},
            "steps": {"note": {"decide": [{"else": {"ip": "${inputs.ip}"}}]}},
        });
        write("p.yaml", playbook)?;
        desk.ok("constant set mode paused");
        desk.check("playbook publish p.yaml", 0, "is false for every event");
        desk.ok("constant set mode on");
        let source = json!({"source": "ssh", "hosts": "all", "file": "/var/log/auth.log", "mapping": "sshd"});
        write("ssh.yaml", source)?;
        desk.ok("source publish ssh.yaml");
        desk.check("status", 0, "the log source ssh has no host");
        write(
            "login.json",
            json!({"class_uid": 3002, "status_id": 2, "user": {"name": "ann"}}),
        )?;
        desk.check("event send login.json", 6, "ann");
        desk.check("status", 0, "trigger p/1 has never started a run");
        Ok(())
    });
}
