//! A secret that one call makes and another stores.

use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use testbed::{Receiver, World};

use crate::harness::{Cordon, eventually, on_loopback};
use crate::support::replay_all;

const SECRET: &str = "made-up-5f1c";

const ROTATE: &str = r#"
playbook: rotate
version: 1
steps:
  rotate: {do: http.call, with: {connection: keys, method: POST, path: /rotate, seal: [key.secret]}}
  store:
    needs: [rotate]
    do: http.call
    with: {connection: keys, method: PUT, path: /store, json: {password: "${steps.rotate.output.json.key.secret}"}, unseal: [password]}
  tell: {needs: [rotate, store], notify: {to: ["log:soc"], text: "${toJson(steps.rotate.output)}"}}
outputs: {secret: "${steps.rotate.output.json.key.secret}"}
"#;

const INTEGRATION: &str = r#"
integration: keys
summary: Keys
error_message: ${response.text}
actions:
  key.rotate:
    summary: Makes a key.
    impact: observe
    returns: {keys: {type: list<object>, fields: {value: {type: secret}}}, note: {type: string}}
    steps: {made: {method: GET, path: /rotate}}
    output: {keys: [{value: "${steps.made.key.secret}"}], note: "${steps.made.note}"}
  key.check:
    summary: Uses a key.
    impact: observe
    parameters: {key: {type: secret}, at: {type: string}}
    steps: {used: {method: GET, path: "/${with.at}", headers: {X-Key: "${base64(with.key)}"}}}
"#;

/// A service that repeats the secret wherever it can.
async fn start(world: &mut World, coordinators: usize) -> Result<(Receiver, Cordon)> {
    let service = Receiver::answering(world.address(), |request| {
        let answer = json!({"key": {"secret": SECRET, "id": 7}, "note": format!("use {SECRET}"), SECRET: 1});
        match request.path.as_str() {
            "/refuse" => (400, answer.to_string()),
            "/large" => (
                200,
                json!({"key": {"secret": SECRET}, "rest": "x".repeat(60_000)}).to_string(),
            ),
            _ => (200, answer.to_string()),
        }
    })
    .await?;
    let config = format!(
        "[connections.keys]\nkind = 'keys'\nallow_http_call = true\nurl = '{}'",
        service.url()
    );
    let cordon = Cordon::start_with(world, coordinators, &config).await?;
    let file = world.write("keys.yaml", INTEGRATION)?;
    cordon.cli(&["integration", "publish", file.to_str().unwrap()])?;
    Ok((service, cordon))
}

/// Whether a file of the coordinators, or a log, has this text.
fn is_on_disk(folder: &Path, text: &str) -> Result<bool> {
    let mut grep = std::process::Command::new("grep");
    let status = grep
        .args(["-rqsF", text, "cluster", "logs"])
        .current_dir(folder)
        .status()?;
    Ok(status.success())
}

fn assert_nowhere(world: &World) -> Result<()> {
    assert!(
        is_on_disk(world.folder(), "\"sealed\"")?,
        "the search does not reach the log"
    );
    assert!(!is_on_disk(world.folder(), SECRET)?);
    Ok(())
}

#[test]
fn secret_value_reaches_the_next_request_and_nothing_else() {
    on_loopback(async |mut world| {
        let (service, cordon) = start(&mut world, 1).await?;
        let finished = cordon.playbook(ROTATE, json!({})).await?;
        assert_eq!(finished.run.status, "succeeded", "{:?}", finished.run);
        assert_eq!(
            service.requests()[1].body,
            json!({"password": SECRET}).to_string()
        );
        let output = finished.output("rotate")?;
        assert_eq!(
            (&output["json"]["note"], &output["json"]["key"]["id"]),
            (&json!("use [secret]"), &json!(7))
        );
        assert_eq!(output.get("sha256"), None);

        // Whoever sees the sealed form cannot use it in a run of their own, even with that run's id in it.
        let sealed = &serde_json::from_str::<Value>(&finished.run.outputs_json)?["secret"];
        let (_, encrypted) = sealed["sealed"].as_str().unwrap().rsplit_once(':').unwrap();
        let forged = json!({"sealed": format!("secret:${{run.id}}:{encrypted}")});
        for (value, problem) in [
            (sealed, "another run"),
            (&forged, "was changed"),
            (&json!("x"), "is not a secret"),
        ] {
            let with = json!({"connection": "keys", "method": "PUT", "path": "/store", "json": {"p": value}, "unseal": ["p"]});
            let refused = cordon.failure("http.call", with).await?;
            assert!(refused.error_message.contains(problem), "{refused:?}");
        }
        assert_eq!(service.requests().len(), 2);
        replay_all(&cordon.cluster)?;
        assert_nowhere(&world)
    });
}

#[test]
fn secret_value_is_not_shown_or_sent_after_a_mistake() {
    on_loopback(async |mut world| {
        let (service, cordon) = start(&mut world, 1).await?;
        for (old, new, step, status, problem) in [
            (
                ", unseal: [password]",
                "",
                "store",
                "failed",
                "in its sealed form",
            ),
            (
                "password: \"${",
                "password: \"Bearer ${",
                "store",
                "failed",
                "is not a secret value",
            ),
            (
                "seal: [key.secret]",
                "seal: [key.secert]",
                "rotate",
                "unknown",
                "`json.key.secert`",
            ),
            ("/rotate", "/large", "rotate", "unknown", "so it is not kept"),
            ("/rotate", "/refuse", "rotate", "failed", "the answer was 400"),
        ] {
            let finished = cordon.playbook(&ROTATE.replacen(old, new, 1), json!({})).await?;
            let task = finished.task(step)?;
            assert!(
                task.status == status && task.error_message.contains(problem),
                "{task:?}"
            );
        }
        assert!(service.requests().iter().all(|request| request.path != "/store"));
        assert_nowhere(&world)
    });
}

#[test]
fn secret_value_of_an_integration_is_opened_by_the_next_leader() {
    on_loopback(async |mut world| {
        let (service, cordon) = start(&mut world, 3).await?;
        let playbook = r#"
playbook: typed
version: 1
steps:
  make: {do: key.rotate}
  good: {needs: [make], do: key.check, with: {key: "${steps.make.output.keys[0].value}", at: check}}
  bad: {needs: [make, good], do: key.check, with: {key: "${steps.make.output.keys[0].value}", at: refuse}}
"#;
        let finished = cordon.playbook(playbook, json!({})).await?;
        assert_eq!(finished.output("make")?["note"], "use [secret]");
        assert_eq!(finished.task("bad")?.error_code, "refused");
        cordon.replace_leader().await?;
        cordon.cli(&["run", "retry", &finished.run.id])?;
        eventually("the retry", async || {
            anyhow::ensure!(service.requests().len() >= 4);
            Ok(())
        })
        .await?;
        for request in &service.requests()[1..] {
            assert_eq!(request.headers["x-key"], "bWFkZS11cC01ZjFj");
        }
        let plain = cordon
            .action("key.check", json!({"key": "typed-in", "at": "check"}))
            .await;
        assert!(format!("{:#}", plain.unwrap_err()).contains("`key`"));
        assert_nowhere(&world)
    });
}
