//! Connections on a running cluster: testing them, messages, published integrations, and tools that fail.

use anyhow::ensure;
use serde_json::json;
use testbed::Receiver;

use crate::harness::{Cordon, eventually, on_loopback};

#[test]
fn a_run_goes_on_as_its_playbook_says_when_tools_fail() {
    on_loopback(async |mut world| {
        let busy = Receiver::start(world.address(), 503, "<html>").await?;
        let silent = std::net::TcpListener::bind((world.address(), 0))?;
        let chat = Receiver::start(world.address(), 200, "ok").await?;
        let pager =
            Receiver::start(world.address(), 202, r#"{"status": "success", "dedup_key": "k"}"#).await?;
        let toml = format!(
            "[connections.busy]\nurl = '{}'\n[connections.silent]\nurl = 'http://{}'\n\
             [connections.chat]\nkind = 'slack'\nurl_file = {:?}\n\
             [connections.soc]\nkind = 'pagerduty'\nurl = '{}'\nsecret_files = {{routing_key = {:?}}}",
            busy.url(),
            silent.local_addr()?,
            world.write("hook", &format!("{}/hook", chat.url()))?,
            pager.url(),
            world.write("key", "routing-key")?,
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        let playbook = "playbook: p
version: 1
steps:
  busy: {do: http.call, with: {connection: busy, method: POST, path: /}, retry: {max: 2, initial: 10ms}, on_failure: continue}
  silent: {do: http.call, with: {connection: silent, method: POST, path: /}, timeout: {attempt: 1s}, retry: {max: 2}, on_failure: continue}
  tell: {needs: [busy.done, silent.done], notify: {to: ['slack:#soc', 'pagerduty:soc'], text: 'silent is ${steps.silent.status}'}}";
        let finished = cordon.playbook(playbook, json!({})).await?;
        assert_eq!(finished.run.status, "succeeded", "{finished:?}");
        assert_eq!(finished.task("busy")?.error_code, "unavailable");
        let keys: Vec<_> = busy
            .requests()
            .iter()
            .map(|request| request.headers["idempotency-key"].replace(&finished.run.id, ""))
            .collect();
        assert_eq!(keys, ["/busy/0", "/busy/0/retry-1", "/busy/0/retry-2"]);
        assert_eq!(chat.requests()[0].path, "/hook");
        assert!(chat.requests()[0].body.contains("silent is unknown"));
        assert!(pager.requests()[0].body.contains("routing-key"));

        for (name, exit_code, text) in [
            ("soc", 0, ": ok: "),
            ("busy", 1, "unavailable: the answer was 503"),
            ("none", 3, ""),
        ] {
            let output = cordon.try_cli(&["connection", "test", name])?;
            assert_eq!(output.status.code(), Some(exit_code), "{output:?}");
            assert!(
                String::from_utf8_lossy(&output.stdout).contains(text),
                "{output:?}"
            );
        }
        Ok(())
    });
}

#[test]
fn status_shows_a_connection_that_fails_the_test_of_any_leader() {
    on_loopback(async |mut world| {
        let tool = Receiver::answering(world.address(), |request| {
            let is_valid = request.headers["authorization"] == "Bearer renewed";
            (if is_valid { 200 } else { 401 }, String::new())
        })
        .await?;
        let toml = format!(
            "[leader]\ntest_connections_after_ms = 0\n[connections.tool]\nurl = '{}'\ntest_path = '/me'\ntoken_file = {:?}",
            tool.url(),
            world.write("token", "expired")?,
        );
        let cordon = Cordon::start_with(&mut world, 3, &toml).await?;
        let all_report = async |expected: &[&str]| {
            for node in &cordon.cluster.nodes {
                let operator = cordon.cluster.operator_at(node)?;
                let failing = operator.cluster_status().await?.failing_connections;
                ensure!(
                    failing
                        .iter()
                        .map(|failing| failing.error_code.as_str())
                        .eq(expected.iter().copied())
                );
            }
            Ok(())
        };
        eventually("the failure", async || all_report(&["unauthorized"]).await).await?;
        let former = cordon.cluster.leader(None).await?;
        former.kill().await?;
        cordon.cluster.leader(Some(former.name())).await?;
        former.start().await?;
        eventually("the next leader's test", async || {
            all_report(&["unauthorized"]).await
        })
        .await?;
        let status = cordon.cli(&["status"])?;
        assert!(
            status.contains("the connection tool fails its test (unauthorized)"),
            "{status}"
        );

        world.write("token", "renewed")?;
        cordon.cli(&["connection", "test", "tool"])?;
        eventually("the recovery", async || all_report(&[]).await).await
    });
}

#[test]
fn an_approval_request_is_announced_once_across_leaders() {
    on_loopback(async |mut world| {
        let chat = Receiver::start(world.address(), 200, "ok").await?;
        let toml = format!(
            "[approvals]\nnotify = ['teams:missing', 'slack:#soc']\n[connections.chat]\nkind = 'slack'\nurl = '{}'",
            chat.url()
        );
        let cordon = Cordon::start_with(&mut world, 3, &toml).await?;
        let playbook = "playbook: p
version: 1
steps:
  block: {do: http.call, with: {connection: x, method: PUT, path: /}, gate: {approve: {roles: [approver], expires: 10m}}}";
        let ask = async |count| {
            cordon.operator.start_run(playbook, &json!({})).await?;
            eventually("the announcement", async || {
                ensure!(
                    cordon
                        .cli(&["audit", "list"])?
                        .matches("approval.announce")
                        .count()
                        == count
                );
                Ok(())
            })
            .await
        };
        ask(1).await?;
        cordon.cluster.leader(None).await?.kill().await?;
        ask(2).await?;
        let messages = chat.requests();
        assert_eq!(messages.len(), 2, "{messages:?}");
        assert!(
            messages[1].body.contains("cordon approval show 2"),
            "{messages:?}"
        );
        Ok(())
    });
}

#[test]
fn a_published_integration_serves_at_once_and_its_long_list_is_read_whole() {
    on_loopback(async |mut world| {
        let copies: Vec<_> = (0..3_000)
            .map(|n| json!({"id": n.to_string(), "mailbox": "someone@corp.example"}))
            .collect();
        let tool = Receiver::start(world.address(), 200, &json!(copies).to_string()).await?;
        let cordon = Cordon::start(
            &mut world,
            &format!("[connections.tool]\nkind = 'own'\nurl = '{}'", tool.url()),
        )
        .await?;
        assert!(cordon.cli(&["connection", "list"])?.contains("no integration"));
        let integration = "integration: own
summary: A tool for tests
actions:
  mail.search:
    steps: {all: {method: GET}}
    output: {messages: '${steps.all}', truncated: false}
examples:
  nothing:
    action: mail.search
    with: {subject: x, within: 1d}
    exchanges: [{request: {method: GET}, response: {json: []}}]";
        cordon.cli(&[
            "integration",
            "publish",
            &world.write("own.yaml", integration)?.to_string_lossy(),
        ])?;
        let playbook = "playbook: p
version: 1
steps: {find: {do: mail.search, with: {connection: tool, subject: x, within: 1d, limit: 5000}}}
outputs: {found: ['${size(steps.find.output.messages)}', '${steps.find.output.truncated}']}";
        let finished = cordon.playbook(playbook, json!({})).await?;
        assert_eq!(finished.output("find")?["whole_list"]["entries"], 3_000);
        assert_eq!(finished.run.outputs_json, r#"{"found":[3000,false]}"#);

        cordon.cli(&["integration", "remove", "own"])?;
        assert_eq!(
            cordon
                .playbook(playbook, json!({}))
                .await?
                .task("find")?
                .error_code,
            "no_connection"
        );
        Ok(())
    });
}
