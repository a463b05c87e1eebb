//! An incident that a person opens, with the runs that the person starts.

use serde_json::{Value, json};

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
        first.ok(&format!("incident attach INC-2 {far}"));
        scoped.check("evidence export --incident 2", 5, "scope");
        scoped.check(&format!("evidence export --run {far}"), 5, "scope");
        scoped.ok("evidence export --incident 1");
        Ok(())
    });
}
