//! Playbooks of the library as they are, on real coordinators and agents: what was planted on one host is found there and
//! nowhere else, that host is cut off and let go, and people let it go where the playbook asks them.

use proto::v1;
use serde_json::{Value, json};
use sha2::Digest as _;
use testbed::{OperatorClient, WorldError, level, request_id, run_summary_line};

use crate::needs::{Test, tests};
use crate::support::{Deployment, in_real_world, one_step};

pub const TESTS: &[Test] = tests![what_is_planted_on_one_host_is_found_there_cut_off_and_let_go,];

/// With an address out of the documents of Bitcoin, which nobody is paid at.
const PLANTED: &[u8] = b"All your files have been encrypted. Pay in bitcoin to decrypt them: \
    bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4";
/// A note in each folder, as ransomware leaves them.
const NOTES: [&str; 2] = ["note.txt", "hr/note.txt"];

/// A playbook of the library.
fn library(name: &str) -> &'static str {
    playbook::library::find(name).expect("it is in the library")
}

/// What a run of it gives.
async fn outputs(operator: &OperatorClient, text: &str, inputs: &Value) -> anyhow::Result<Value> {
    let id = operator.start_run(text, inputs).await?.run_id;
    ended(operator, &id).await
}

async fn ended(operator: &OperatorClient, id: &str) -> anyhow::Result<Value> {
    let run = operator.ended(id).await?;
    anyhow::ensure!(run.status == "succeeded", "{}", run_summary_line(&run));
    let mut outputs: serde_json::Map<String, Value> = serde_json::from_str(&run.outputs_json)?;
    // What the checks see depends on the computer that runs the test.
    outputs.retain(|name, _| name != "findings" && name != "not_checked");
    Ok(outputs.into())
}

/// Those people approve whatever the run waits for.
async fn approved(people: &[&OperatorClient], id: &str) -> Result<(), WorldError> {
    let seen = level("an approval that waits", async || {
        let waits = people[0].run(id).await?.waits;
        let Some(first) = waits.first() else {
            return Ok(Err("nothing waits".to_owned()));
        };
        let request = v1::GetApprovalRequest {
            id: first.id,
            from_item: 0,
            limit: 0,
        };
        people[0]
            .call("GetApproval", async |mut api| api.get_approval(request).await)
            .await
            .map(Ok)
    })
    .await?;
    for by in people.iter().take(seen.missing as usize) {
        let request = v1::AnswerApprovalRequest {
            signature: None,
            id: seen.id,
            binding: seen.binding.clone(),
            verdict: "approve".to_owned(),
            reason: "it is clean".to_owned(),
            output_json: String::new(),
            request_id: request_id(),
        };
        by.call("AnswerApproval", async |mut api| {
            api.answer_approval(request.clone()).await
        })
        .await?;
    }
    Ok(())
}

fn what_is_planted_on_one_host_is_found_there_cut_off_and_let_go() {
    in_real_world(async |world| {
        let deployment = Deployment::start(world, 1, 2).await?;
        let (cluster, operator) = (&deployment.cluster, &deployment.operator);
        let roots = [deployment.world.disk()];
        let hosts = ["host-1", "host-2"];
        let notes = NOTES.map(|note| deployment.agents[0].disk_outside.join(note));
        std::fs::create_dir_all(deployment.agents[0].disk_outside.join("hr"))?;
        for note in &notes {
            std::fs::write(note, PLANTED)?;
        }
        // Where there is no file, nothing is searched.
        let ledger = deployment.agents[1].disk_outside.join("ledger.csv");
        std::fs::write(ledger, "4711,1200\n")?;
        let sha256 = hex::encode(sha2::Sha256::digest(PLANTED));

        let inputs = json!({
            "hosts": hosts, "roots": roots, "sha256": [sha256],
            "rules": "rule note { strings: $a = \"files have been encrypted\" condition: $a }",
        });
        let found = outputs(operator, library("ioc-sweep"), &inputs).await?;
        let expected = json!({
            "verdict": "found", "found_on": ["host-1"], "by_hash": ["host-1"], "by_rule": ["host-1"],
            "cut_short": [], "in_part": [], "not_asked": 0, "not_searched": [], "nowhere": [],
            "collected_in_part": [],
        });
        assert_eq!(found, expected);

        // With the rules that the playbook brings, and no process to end.
        let inputs = json!({"hosts": hosts, "roots": roots, "process_exe": "/nowhere/**", "release": true});
        let contained = outputs(operator, library("ransomware-contain"), &inputs).await?;
        let expected = json!({
            "verdict": "infected", "infected": ["host-1"], "not_scanned": [], "nowhere": [], "isolated": ["host-1"],
            "not_isolated": [], "killed": [], "not_killed": [], "not_kept": [], "also_present": [], "not_swept": [],
            "still_isolated": [], "collected_in_part": [],
        });
        assert_eq!(contained, expected);

        // Cut off for long, and let back by people, once what was planted is gone.
        let parameters = json!({"mode": "network", "ttl": "1h"});
        let id = operator
            .start_run(&one_step("cut", "host.isolate", parameters), &json!({}))
            .await?;
        let cut = operator.ended(&id.run_id).await?;
        assert_eq!(cut.status, "succeeded", "{}", run_summary_line(&cut));
        let node = &cluster.nodes[0];
        let (bob, carol) = (
            cluster.another_operator("bob", node)?,
            cluster.another_operator("carol", node)?,
        );
        for name in ["bob", "carol"] {
            let request = v1::GrantRoleRequest {
                operator_id: name.to_owned(),
                role: "incident-commander".to_owned(),
                request_id: request_id(),
            };
            operator
                .call("GrantRole", async |mut api| api.grant_role(request.clone()).await)
                .await?;
        }
        let inputs =
            json!({"hosts": ["host-1"], "reason": "it was cleaned", "sha256": [sha256], "roots": roots});
        let kept = outputs(operator, library("un-isolate"), &inputs).await?;
        assert_eq!(
            (&kept["still_infected"], &kept["not_released"], &kept["released"]),
            (&json!(["host-1"]), &json!(["host-1"]), &json!([]))
        );
        for note in &notes {
            std::fs::remove_file(note)?;
        }
        let id = operator.start_run(library("un-isolate"), &inputs).await?.run_id;
        approved(&[&bob, &carol], &id).await?;
        let freed = ended(operator, &id).await?;
        let expected = json!({
            "released": ["host-1"], "was_not_isolated": [], "foreign_edits": [], "still_infected": [], "not_released": [],
            "nowhere": [],
        });
        assert_eq!(freed, expected);
        deployment.end().await
    });
}
