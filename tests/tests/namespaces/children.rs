//! The rollback of a run undoes what its children did.

use serde_json::json;
use testbed::{level, run_summary_line};

use crate::needs::{Test, tests};
use crate::support::{Deployment, in_real_world, same_state_everywhere};

pub const TESTS: &[Test] = tests![what_children_did_is_undone_by_the_rollback_of_the_run_above,];

const CUT: &str = "playbook: cut-one
version: 1
inputs:
  host: {type: host}
targets:
  one: {hosts: [\"${inputs.host}\"]}
steps:
  cut: {targets: one, do: host.isolate, with: {mode: network, ttl: 1h, confirm_within: 10s}}
";

const CUT_MANY: &str = "playbook: cut-many
version: 1
steps:
  each:
    foreach: {in: '[\"host-1\", \"host-2\"]', as: host}
    playbook: {name: cut-one, version: 1}
    with: {host: \"${host}\"}
";

fn what_children_did_is_undone_by_the_rollback_of_the_run_above() {
    in_real_world(async |world| {
        let deployment = Deployment::start(world, 3, 2).await?;
        let (cluster, operator) = (&deployment.cluster, &deployment.operator);
        let home = cluster.operator_home();
        let config = home.join("config.toml").display().to_string();
        let cordon = |arguments: &[&str]| crate::support::cordon(&config, arguments);
        let file = home.join("cut-one.yaml").display().to_string();
        std::fs::write(&file, CUT)?;
        cordon(&["playbook", "publish", &file])?;
        let id = operator.start_run(CUT_MANY, &json!({})).await?.run_id;
        let run = operator.ended(&id).await?;
        assert_eq!(run.status, "succeeded", "{}", run_summary_line(&run));
        let said = cordon(&[
            "run",
            "rollback",
            &id,
            "--reason",
            "mistaken",
            "--confirm",
            "-o",
            "json",
        ])?;
        for child in &run.children {
            assert!(
                said.contains(&child.run_id),
                "what is undone is shown before: {said}"
            );
        }
        let leader = cluster.leader(None).await?;
        leader.kill().await?;
        cluster.leader(Some(leader.name())).await?;
        leader.start().await?;
        leader.ready().await?;
        level("the rollback", async || {
            let run = operator.run(&id).await?;
            Ok(match (run.rollback.as_str(), run.status.as_str()) {
                ("succeeded", "succeeded") => Ok(()),
                other => Err(format!("{other:?}")),
            })
        })
        .await?;
        assert_eq!(run.children.len(), 2);
        for child in &run.children {
            let child = operator.run(&child.run_id).await?;
            assert_eq!(child.rollback, "succeeded", "{}", run_summary_line(&child));
            let tasks = operator.tasks(&child).await?;
            let undone: Vec<_> = tasks.iter().filter(|task| task.step == "undo-cut").collect();
            assert_eq!(undone.len(), 1, "each host is released once");
            assert_eq!(
                (undone[0].action.as_str(), undone[0].status.as_str()),
                ("host.release", "succeeded")
            );
            assert_eq!(undone[0].attempts, 1);
        }
        same_state_everywhere(cluster).await?;
        deployment.end().await
    });
}
