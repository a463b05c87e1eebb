//! An incident that a person opens, with the runs that the person starts.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::harness::{Cordon, on_loopback};
use crate::support::desk::Desk;

const LOOK: &str = r#"
playbook: look
version: 1
inputs: {host: {type: host}}
targets: {one: {hosts: ["${inputs.host}"]}}
steps: {info: {do: host.info, targets: one}}
"#;

fn ids(runs: &Value) -> Vec<&str> {
    let runs = runs.as_array().unwrap().iter();
    runs.map(|run| run["id"].as_str().unwrap()).collect()
}

#[test]
fn incident_by_hand_takes_runs_within_scopes() {
    on_loopback(async |mut world| {
        let (cluster, first) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let _near = cordon.agent(&mut world, "near", "").await?;
        let _far = cordon.agent(&mut world, "far", "").await?;
        first.ok("agent label near site=berlin");
        let scoped = first.appoint("scoped", "responder --scope site=berlin");
        std::fs::write(world.folder().join("look.yaml"), LOOK)?;
        std::fs::write(world.folder().join("iocs.txt"), "192.0.2.1\n")?;
        let look = |desk: &Desk, rest: &str| {
            let run = desk.json(&format!("run start look.yaml --watch -i host={rest}"));
            run["id"].as_str().unwrap().to_owned()
        };
        let (early, far) = (look(&first, "near"), look(&first, "far"));

        first.check(&format!("incident attach {early}"), 2, "no incident is open");
        first.check("incident open intruder --host nobody", 3, "nobody");
        first.check("incident open intruder --category 7", 7, "category");
        first.check(
            "incident open intruder --host near --severity HIGH",
            0,
            "1 other run touched its hosts",
        );
        assert_eq!(ids(&scoped.json("incident show 1")["offered"]), [&early]);
        scoped.check(&format!("incident attach {far}"), 5, "scope");
        scoped.check(&format!("incident attach {early}"), 0, "INC-1 has 1 run now");

        let in_it = first.with("CORDON_INCIDENT", "inc-1");
        let (by_variable, by_flag) = (look(&in_it, "near"), look(&scoped, "near --incident 1"));
        let outside = look(&in_it, "near --incident=");
        let incident = first.json("incident show 1");
        assert_eq!(ids(&incident["runs"]), [&early, &by_variable, &by_flag]);
        assert_eq!(ids(&incident["offered"]), [&outside]);
        in_it.check("incident attach --offered", 0, "INC-1 has 4 runs now");
        in_it.run("hunt iocs.txt --host near --only sockets");
        assert_eq!(first.json("incident show 1")["runs"][4]["playbook"], "hunt");

        let report = first.json("incident report 1");
        assert_eq!(
            report["metrics"]["detected_at_ms"],
            report["trigger"][0]["started_at_ms"]
        );
        assert_eq!(report["findings"][0]["target"], "near");
        assert_eq!(report["offered"], json!([]));

        // A wrong incident starts nothing.
        first.ok("incident open secret");
        let runs = first.json("run list");
        for command in [
            "run start look.yaml -i host=near",
            "agent release near --reason mistaken --confirm",
        ] {
            first.check(&format!("{command} --incident 9"), 3, "CORDON_INCIDENT");
            scoped.check(&format!("{command} --incident 2"), 5, "scope");
        }
        assert_eq!(ids(&first.json("run list")), ids(&runs));
        first.check(&format!("incident attach {far}"), 2, "several incidents are open");
        first.ok(&format!("incident attach 2 {far}"));
        scoped.check("evidence export --incident 2", 5, "scope");
        scoped.check(&format!("evidence export --run {far}"), 5, "scope");
        scoped.ok("evidence export --incident 1");
        Ok(())
    });
}

#[test]
fn incident_by_hand_reports_what_was_found_removed_and_restored() {
    on_loopback(async |mut world| {
        let (cluster, first) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let agent = cordon.agent(&mut world, "web-1", "").await?;
        first.ok("policy sign cluster --approvers 0 --reason alone");
        first.ok("policy apply policy-change.pem");
        let file_action = |desk: &Desk, action: &str, name: &str| {
            let (path, sha256) = (agent.disk.join(name), hex::encode(Sha256::digest(name)));
            let parameters = format!("path={} sha256={sha256}", path.display());
            desk.ok(&format!("do {action} web-1 --confirm -- {parameters}"));
        };
        for name in ["implant", "dropper", "harmless"] {
            std::fs::write(agent.disk_outside.join(name), name)?;
        }
        first.ok("incident open implant --host web-1");
        let in_it = first.with("CORDON_INCIDENT", "INC-1");
        in_it.ok(&format!("ls web-1:{}", agent.disk.display()));
        let metrics = || first.json("incident report 1")["metrics"].clone();
        assert!(metrics()["time_to_first_containment_ms"].is_null());

        // This run is only offered, and its time counts.
        file_action(&first, "file.quarantine", "implant");
        let contained_ms = metrics()["time_to_first_containment_ms"].as_u64().unwrap();
        first.ok("incident attach last");
        file_action(&in_it, "file.quarantine", "harmless");
        file_action(&in_it, "file.restore", "harmless");
        file_action(&in_it, "file.quarantine", "dropper");
        first.ok("run rollback last --reason mistaken --confirm");
        first.ok("run watch last");

        assert_eq!(first.json("report playbooks")["playbooks"], json!([]));
        let figures = first.json("report playbooks do-file-quarantine");
        let cost = &figures["playbooks"][0]["total"]["host_cost"];
        assert_eq!(
            json!([cost["tasks"], cost["changes"]]),
            json!([4, 4]),
            "with the rollback"
        );

        let report = first.json("incident report 1");
        assert_eq!(report["metrics"]["time_to_first_containment_ms"], contained_ms);
        assert!(report["findings"][0]["output"].to_string().contains("dropper"));
        let changes = report["changes"].as_array().unwrap().iter().map(|row| {
            let name = row["object"]["path"].as_str().unwrap().rsplit('/').next();
            json!([row["host"], row["action"], name, row["restored_by"]])
        });
        assert_eq!(
            Value::from_iter(changes),
            json!([
                ["web-1", "file.quarantine", "implant", null],
                ["web-1", "file.quarantine", "harmless", "file.restore in run 4"],
                ["web-1", "file.quarantine", "dropper", "file.restore in run 5"],
            ])
        );
        let disk = agent.disk.display();
        for sentence in [
            "Changes were made on web-1.".to_owned(),
            format!("put back {disk}/dropper on web-1. Reason: “mistaken”."),
            format!("The quarantine of {disk}/implant on web-1 is in force."),
        ] {
            // An agent reports its measures a moment after the result of a task.
            testbed::level(&sentence, async || {
                let page = first.ok("incident report 1 --sections summary").replace('`', "");
                Ok(page.contains(&sentence).then_some(()).ok_or(page))
            })
            .await?;
        }
        in_it.ok("evidence export");
        let archive = std::fs::read(world.folder().join("INC-1.tar"))?;
        assert!(String::from_utf8_lossy(&archive).contains("/implant"));
        Ok(())
    });
}

#[test]
fn incident_flag_is_on_every_command_that_starts_a_run() {
    let root = cordon::command();
    // There, --break-glass is a setting of the policy.
    let commands = root.get_subcommands().filter(|noun| noun.get_name() != "policy");
    let commands = commands.flat_map(|command| command.get_subcommands().chain([command]));
    let mut seen = 0;
    for command in commands {
        let flag = |id: &str| command.get_arguments().find(|flag| flag.get_id() == id);
        if flag("break_glass").is_some() || ["hunt", "release"].contains(&command.get_name()) {
            let variable = flag("incident").and_then(|flag| flag.get_env());
            assert_eq!(variable, Some("CORDON_INCIDENT".as_ref()), "{command}");
            seen += 1;
        }
    }
    assert!(seen >= 14, "{seen}");
}
