//! `playbook eval` on real runs, as docs/guides/playbooks.md#try-an-expression-on-a-run describes it.

use std::fs;
use std::time::Duration;

use serde_json::{Value, json};
use testbed::level;

use crate::harness::Cordon;
use crate::support::desk::Desk;
use crate::support::in_world;

/// More than an answer holds, so the list is evidence.
const FILES: usize = 2_000;

const PLAYBOOK: &str = r#"playbook: find
version: 1
inputs: {root: {type: path}, address: {type: ip, default: "2001:db8::1"}}
targets: {one: {hosts: [web-2]}, both: {hosts: [web-1, web-2]}}
let: {files: steps.find.all.matches}
steps:
  info: {targets: both, do: host.info}
  find: {targets: one, do: file.find, with: {roots: ["${inputs.root}"], max_matches: 10000}}
  never: {when: inputs.root == "/", decide: [{else: {seen: true}}]}
outputs:
  found: ${steps.find.ok.map(task, size(task.output.matches))}
  hosts: ${files.hosts()}
"#;

#[test]
fn eval_sees_what_the_run_sees_within_the_callers_rights() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        let _other = cordon.agent(&mut world, "web-1", "").await?;
        let host = cordon.agent(&mut world, "web-2", "").await?;
        for number in 0..FILES {
            fs::write(host.disk_outside.join(format!("report-{number}.locked")), "x")?;
        }
        admin.ok("constant set site berlin");
        fs::write(admin.folder().join("find.yaml"), PLAYBOOK)?;
        admin.ok(&format!(
            "run start find.yaml --watch -i root={}",
            host.disk.display()
        ));
        let run = admin.json("run show last");
        let id = run["id"].as_str().unwrap();

        let eval = format!("playbook eval --run {id}");
        let value = |rest: &str| -> Value { admin.json(&format!("{eval} {rest}"))["value"].take() };
        let found = "steps.find.ok.map(task,size(task.output.matches))";
        assert_eq!(run["outputs"]["found"], json!([FILES]));
        assert_eq!(value(found), run["outputs"]["found"]);
        admin.check("audit list --action evidence.read", 0, "evidence.read");
        assert_eq!(value("[run.id,steps.never.status]"), json!([id, "skipped"]));
        assert_eq!(value("inputs.address=='2001:DB8:0::1'"), true);
        assert_eq!(
            value("steps.info.ok.map(task,task.coverage.complete)"),
            json!([true, true])
        );
        assert_eq!(value("config.site"), "berlin");
        assert_eq!(value("[size(files),steps.find.missed()]"), json!([FILES, []]));
        // The host has another position in each target set.
        assert_eq!(
            value("--host WEB-2 [target.id,steps.info.here.target.id]"),
            json!(["web-2", "web-2"])
        );
        assert_eq!(value("--host web-2 size(steps.find.here.output.matches)"), FILES);

        for (rest, words) in [
            ("steps.fnd.ok", "did you mean `find`?"),
            (
                "steps.find.ok.map(task,task.output.maches)",
                "did you mean `matches`?",
            ),
            ("size(", "E0204"),
            ("steps.find", "write `steps.find.items`"),
            ("steps.never.output.seen", "the expression failed"),
            ("steps.find.here.output", "choose a host with `--host`"),
            ("target.id", "choose a host with `--host`"),
            (
                "--host web-1 steps.find.here.status",
                "web-1 is not in the target set `one`",
            ),
        ] {
            admin.check(&format!("{eval} {rest}"), 7, words);
        }
        let line = format!("{eval} {found}");
        admin.appoint("vic", "viewer").check(&line, 5, "responder");
        admin
            .appoint("tom", "responder --scope site=paris")
            .check(&line, 5, "scope");

        // The archive has the run, and the custody of its list.
        let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        admin.approved_by(&approvers, "policy set --rollback-window 1m --reason test");
        cordon.cluster.skip_time(Duration::from_secs(60)).await?;
        level("the run is archived", async || {
            let said = admin.run(&format!("run pause {id} --reason x")).stderr;
            let said = String::from_utf8_lossy(&said).into_owned();
            Ok(said
                .contains("has moved to the archive")
                .then_some(())
                .ok_or(said))
        })
        .await?;
        assert_eq!(value(found), json!([FILES]));

        // The playbook of `playbook new` runs, and the command that it prints works.
        let advice = admin.ok("playbook new first");
        admin.ok("run start first.yaml --host web-1 --watch");
        let printed = advice
            .lines()
            .find(|line| line.contains("playbook eval"))
            .unwrap();
        admin.check(
            printed.trim().trim_start_matches("cordon "),
            0,
            "\"processes\": []",
        );
        Ok(())
    });
}
