//! The manual's custom action, from its publication to its undo.

use std::collections::BTreeSet;
use std::sync::Mutex;

use anyhow::Result;
use serde_json::json;
use testbed::{Receiver, World};

use crate::harness::{Cordon, eventually, on_loopback};

fn publish(
    world: &World,
    cordon: &Cordon,
    changes: &[(&str, &str)],
    flags: &str,
    said: &str,
) -> Result<String> {
    let page = include_str!("../../../../docs/reference/integrations.md");
    let text = page[page.find("integration: tokens").unwrap()..]
        .split("```")
        .next()
        .unwrap();
    let text = changes
        .iter()
        .fold(text.to_owned(), |text, (old, new)| text.replace(old, new));
    cordon.says(
        &format!(
            "integration publish {}{flags}",
            world.write("tokens.yaml", &text)?.display()
        ),
        &[said],
    )
}

#[test]
fn custom_action_is_planned_listed_and_undone_in_its_own_version() {
    on_loopback(async |mut world| {
        let revoked = Mutex::new(BTreeSet::new());
        let platform = Receiver::answering(world.address(), move |request| {
            let mut revoked = revoked.lock().unwrap();
            if request.body.contains("false") {
                revoked.insert(request.path.clone());
            } else if request.body.contains("true") {
                revoked.remove(&request.path);
            }
            (
                200,
                json!({"active": !revoked.contains(&request.path)}).to_string(),
            )
        })
        .await?;
        let cordon = Cordon::start(
            &mut world,
            &format!(
                "[connections.tokens]\nkind = 'tokens'\nurl = '{}'",
                platform.url()
            ),
        )
        .await?;
        publish(&world, &cordon, &[], "", "version 1")?;
        publish(
            &world,
            &cordon,
            &[("integration: tokens", "integration: other")],
            "",
            "tokens already declares token.revoke",
        )?;
        cordon.says("action list", &["token.revoke", "aws.disable_key"])?;
        cordon.says("do token.revoke -- user=deploy id=0", &["`id`"])?;
        cordon.says(
            "do token.revoke --dry-run -- user=deploy id=7",
            &["contain", "token.restore"],
        )?;
        cordon.cli(&["incident", "open", "A token has leaked"])?;
        for _ in 0..2 {
            cordon.says(
                "do token.revoke --incident INC-1 --confirm -- user=deploy id=7",
                &["Done"],
            )?;
        }
        let lift_by_user = "lift resource via tokens token.revoke deploy --dry-run";
        cordon.says(lift_by_user, &["token.restore"])?;
        let report = cordon.cli(&["incident", "report", "INC-1"])?;
        assert!(
            report.contains("Cordon has not lifted it") && !report.contains("no measure is left to lift"),
            "{report}"
        );
        let playbook =
            "{playbook: p, version: 1, steps: {s: {do: token.revoke, with: {user: deploy, id: 8}}}}";
        cordon.cli(&[
            "playbook",
            "validate",
            world.write("p.yaml", playbook)?.to_str().unwrap(),
        ])?;
        let run = cordon.playbook(playbook, json!({})).await?.run.id;
        cordon.says("active", &["token.revoke deploy/7", "token.revoke deploy/8"])?;
        cordon.says(lift_by_user, &["name one"])?;

        let one_way = [
            ("/v1/", "/v2/"),
            ("inverse: token.restore", ""),
            (
                "parameters: *of_token",
                "parameters: *of_token\n    acts_on: {account: user}",
            ),
        ];
        publish(
            &world,
            &cordon,
            &one_way,
            " --accept token.restore",
            "`token.revoke` counts as `destroy`",
        )?;
        for (action, impact) in [("token.revoke", "destroy"), ("token.restore", "contain")] {
            assert_eq!(cordon.json(&["action", "describe", action])?["impact"], impact);
        }
        cordon.says(
            "lift resource via tokens token.revoke deploy/7 --confirm",
            &["Done: 1 of 1 task succeeded"],
        )?;
        let other = "{playbook: p, version: 1, inputs: {lifted_measure: {type: json}}, steps: {s: {do: token.restore, with: {user: root, id: 1}}}}";
        let lifted = json!({"lifted_measure": {"run": run, "subject": "token.revoke deploy/8"}});
        assert!(
            cordon
                .playbook(other, lifted)
                .await
                .unwrap_err()
                .to_string()
                .contains("may only end the measure")
        );
        cordon.cli(&["integration", "remove", "tokens"])?;
        cordon.cluster.nodes[0].stop().await?;
        cordon.cluster.launch().await?;
        cordon.cli(&["run", "rollback", &run, "--reason", "test", "--confirm"])?;
        eventually("the undo", async || {
            anyhow::ensure!(!cordon.cli(&["active"])?.contains("deploy"));
            Ok(())
        })
        .await?;
        let writes = platform
            .requests()
            .into_iter()
            .filter(|request| request.method == "PATCH");
        assert_eq!(
            Vec::from_iter(writes.map(|request| request.path)),
            [7, 8, 7, 8].map(|id| format!("/v1/users/deploy/tokens/{id}"))
        );
        Ok(())
    });
}

#[test]
fn measure_is_read_back_until_its_subject_is_gone() {
    on_loopback(async |mut world| {
        // Whether the token is active. None: it was deleted.
        let token = std::sync::Arc::new(Mutex::new(Some(true)));
        let served = token.clone();
        let platform = Receiver::answering(world.address(), move |request| {
            let mut token = served.lock().unwrap();
            if request.method == "PATCH" {
                *token = Some(false);
            }
            (token.map_or(404, |_| 200), json!({"active": *token}).to_string())
        })
        .await?;
        let connection = format!(
            "[connections.tokens]\nkind = 'tokens'\nurl = '{}'",
            platform.url()
        );
        let cordon = Cordon::start(&mut world, &connection).await?;
        let page = include_str!("../../../../docs/reference/integrations.md");
        let read_back = page[page.find("read_back:\n").unwrap()..]
            .split("```")
            .next()
            .unwrap()
            .to_owned()
            + "examples:";
        let of_inverse = read_back.replace("token.revoke", "token.restore");
        publish(
            &world,
            &cordon,
            &[("examples:", &of_inverse)],
            "",
            "leaves no measure",
        )?;
        publish(&world, &cordon, &[("examples:", &read_back)], "", "version 1")?;
        cordon.says("do token.revoke --confirm -- user=deploy id=7", &["Done"])?;
        for (is_active, expected) in [
            (Some(false), json!("in_force")),
            (Some(true), json!("absent")),
            (None, json!(null)),
        ] {
            *token.lock().unwrap() = is_active;
            cordon
                .cluster
                .skip_time(std::time::Duration::from_secs(301))
                .await?;
            eventually("the reading", async || {
                let listed = cordon.json(&["active"])?;
                anyhow::ensure!(listed[0]["observed"]["state"] == expected, "{listed}");
                Ok(())
            })
            .await?;
        }
        cordon.says("audit list", &["measure.alarm", "measure.end"])?;
        Ok(())
    });
}
