//! A list that is too long for an answer is read whole, also by a leader that takes over in the middle of the run.

use crate::support::{Deployment, cordon, in_world};
use serde_json::{Value, json};
use testbed::level;

const FILES: usize = 2_000;

/// The gate holds the run while the leader changes.
const PLAYBOOK: &str = r#"playbook: long
version: 1
inputs: {root: {type: path}}
targets: {all: {hosts: [host-1]}}
steps:
  find: {targets: all, do: file.find, with: {roots: ["${inputs.root}"], max_matches: 10000}}
  scan: {targets: all, do: scan.yara, with: {roots: ["${inputs.root}"], rules: "rule any_file {condition: true}", max_matches: 600}}
  hash:
    needs: [find, scan]
    targets: all
    do: file.hash
    with: {paths: "${steps.find.here.output.matches.map(m, m.path).take(1000)}"}
    gate: {approve: {roles: [approver], quorum: 1, expires: 30m}}
outputs:
  sizes: "${(steps.find.ok + steps.scan.ok).map(i, size(i.output.matches)) + steps.hash.ok.map(i, size(i.output.files))}"
  cut: "${(steps.find.ok + steps.scan.ok + steps.hash.ok).map(i, i.output.truncated)}"
"#;

#[test]
fn the_next_leader_reads_the_whole_lists() {
    in_world(async |world| {
        let deployment = Deployment::start(world, 3, 1).await?;
        let (cluster, operator, host) = (&deployment.cluster, &deployment.operator, &deployment.agents[0]);
        for number in 0..FILES {
            std::fs::write(host.disk_outside.join(format!("report-{number}.locked")), "x")?;
        }
        operator.grant("bob", &["approver"]).await?;
        let run = operator
            .start_run(PLAYBOOK, &json!({"root": host.disk}))
            .await?
            .run_id;
        let id = level("the gate", async || {
            let run = operator.run(&run).await?;
            Ok(run
                .waits
                .first()
                .map(|wait| wait.id)
                .ok_or_else(|| format!("{run:?}")))
        })
        .await?;

        let leader = cluster.leader(None).await?;
        leader.kill().await?;
        let bob = cluster.another_operator("bob", cluster.leader(Some(leader.name())).await?)?;
        let request = proto::v1::GetApprovalRequest {
            id,
            from_item: 0,
            limit: 0,
        };
        let approval = bob
            .call("GetApproval", async |mut api| api.get_approval(request).await)
            .await?;
        bob.approve(&approval, "seen").await?;
        operator.ended(&run).await?;
        leader.start().await?;
        leader.ready().await?;

        let config = cluster.operator_home().join("config.toml").display().to_string();
        let shown: Value = serde_json::from_str(&cordon(&config, &["run", "show", &run, "-o", "json"])?)?;
        // The scan stopped at `max_matches`, so its whole list is itself cut.
        assert_eq!(
            shown["outputs"],
            json!({"sizes": [FILES, 600, 1000], "cut": [false, true, false]})
        );
        deployment.end().await
    });
}
