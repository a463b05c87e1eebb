//! A phishing campaign of real size in Microsoft 365.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use anyhow::ensure;
use serde_json::{Value, json};
use testbed::Receiver;

use crate::harness::{Cordon, eventually, on_loopback};

const COPIES: usize = 5_000;
/// The copies that their owners delete between the search and the purge: more than an output names.
const DELETED: usize = 300;

const PLAYBOOK: &str = "playbook: p
version: 1
steps:
  find: {do: mail.search, with: {connection: mail, sender: it-support@helpdesk.evil.example, within: 7d}}
  purge: {needs: [find], do: mail.purge, with: {connection: mail, messages: '${steps.find.output.messages}'}}
outputs: {counts: ['${size(steps.find.output.messages)}', '${steps.purge.output.purged}']}";

/// Each mailbox is a number, and has one copy.
#[derive(Default)]
struct Tenant {
    purged: BTreeSet<usize>,
    moves: usize,
    /// After this many moves, every mailbox is busy.
    moves_max: Option<usize>,
    has_throttled: bool,
}

impl Tenant {
    fn answer(&mut self, request: &Value) -> Value {
        let url = request["url"].as_str().unwrap_or_default();
        let number = url.trim_start_matches("/users/").split('.').next();
        let number: usize = number.and_then(|text| text.parse().ok()).expect("a mailbox");
        let (folder, to) = (format!("{number:F>120}"), &request["body"]["destinationId"]);
        let mut response = json!({"id": request["id"], "status": 201});
        if to.is_null() {
            let copy = json!({
                "id": format!("{number:A>68}"), "parentFolderId": folder, "isRead": false,
                "subject": "Action required: your password expires today", "receivedDateTime": "2026-01-01T10:00:00Z",
                "from": {"emailAddress": {"address": "it-support@helpdesk.evil.example"}},
            });
            return json!({"id": request["id"], "status": 200, "body": {"value": [copy]}});
        } else if number < DELETED {
            response["status"] = 404.into();
        } else if self.moves_max.is_some_and(|max| self.moves >= max) {
            self.has_throttled = true;
            return json!({"id": request["id"], "status": 429, "headers": {"Retry-After": "120"}});
        } else {
            self.moves += 1;
            match *to == folder {
                true => self.purged.remove(&number),
                false => self.purged.insert(number),
            };
        }
        response
    }
}

#[test]
fn a_campaign_is_found_purged_across_leaders_and_restored() {
    on_loopback(async |mut world| {
        let tenant = Arc::new(Mutex::new(Tenant {
            moves_max: Some(2_500),
            ..Tenant::default()
        }));
        let served = tenant.clone();
        let graph = Receiver::answering(world.address(), move |request| {
            let Ok(batch) = serde_json::from_str::<Value>(&request.body) else {
                let names = (0..COPIES).map(|number| format!("{number}.lastname@corp.example"));
                let users = names.map(|name| json!({"userPrincipalName": name, "mail": name}));
                return (200, json!({"value": Vec::from_iter(users)}).to_string());
            };
            let requests = batch["requests"].as_array().into_iter().flatten();
            let responses = requests.map(|request| served.lock().unwrap().answer(request));
            (200, json!({"responses": Vec::from_iter(responses)}).to_string())
        })
        .await?;
        let toml = format!(
            "[connections.mail]\nkind = 'microsoft-365'\nurl = '{}'",
            graph.url()
        );
        let cordon = Cordon::start_with(&mut world, 3, &toml).await?;
        let run = cordon.operator.start_run(PLAYBOOK, &json!({})).await?.run_id;
        eventually("the middle of the purge", async || {
            ensure!(tenant.lock().unwrap().has_throttled);
            Ok(())
        })
        .await?;
        let leader = cordon.cluster.leader(None).await?;
        leader.kill().await?;
        tenant.lock().unwrap().moves_max = None;

        let ended = cordon.operator.ended(&run).await?;
        assert_eq!(
            (&*ended.status, &*ended.outputs_json),
            ("succeeded", r#"{"counts":[5000,4700]}"#),
            "{}",
            ended.reason
        );
        let moves = tenant.lock().unwrap().moves;
        assert_eq!(tenant.lock().unwrap().purged.len(), COPIES - DELETED);
        assert!(
            moves <= COPIES - DELETED + 500,
            "more than one piece was repeated: {moves}"
        );

        cordon.cli(&["run", "rollback", &run, "--confirm", "--reason", "false alarm"])?;
        eventually("the restore", async || {
            ensure!(tenant.lock().unwrap().purged.is_empty());
            Ok(())
        })
        .await?;
        let tasks = cordon.operator.tasks(&cordon.operator.ended(&run).await?).await?;
        let restore = tasks
            .iter()
            .find(|task| task.step == "undo-purge")
            .expect("the undo");
        assert_eq!(restore.status, "succeeded", "{}", restore.error_message);
        assert_eq!(
            serde_json::from_str::<Value>(&restore.output_json)?["restored"],
            4_700
        );
        Ok(())
    });
}

#[test]
fn a_host_hashes_all_files_that_it_found() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let agent = cordon.agent(&mut world, "web-1", "").await?;
        for number in 0..COPIES {
            std::fs::write(agent.disk_outside.join(format!("{number:0>200}.locked")), "x")?;
        }
        let playbook = "playbook: p
version: 1
inputs: {root: {type: string}}
targets: {all: {select: 'true', max: 1}}
steps:
  find: {targets: all, do: file.find, with: {roots: ['${inputs.root}'], globs: ['*.locked'], max_matches: 1e4, size_max: 64Mi}}
  hash: {targets: all, needs: [find], do: file.hash, with: {paths: '${steps.find.here.output.matches.map(m, m.path)}'}}
outputs: {hashed: '${size(steps.hash.ok[0].output.files)}'}";
        let finished = cordon.playbook(playbook, json!({"root": agent.disk})).await?;
        assert_eq!(
            finished.run.outputs_json, r#"{"hashed":5000}"#,
            "{}",
            finished.run.reason
        );
        Ok(())
    });
}
