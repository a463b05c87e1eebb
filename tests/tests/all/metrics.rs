//! Metrics and probes while leaders change, members restart and runs end more than once.

use std::net::TcpListener;

use anyhow::{Result, ensure};
use serde_json::json;
use testbed::Node;

use crate::harness::metrics::{LISTENER, Scrape, endpoint, get};
use crate::harness::{Cordon, eventually, on_loopback};

const TELL: &str = "playbook: tell\nversion: 1\nsteps:\n  tell: {notify: {to: ['log:soc'], text: hello}}\n";
const TOLD: &str = "runs_ended_total{playbook=tell,outcome=succeeded}";

/// Waits until the sums over these nodes have the values.
async fn expect(nodes: &[&Node], values: &[(&str, u32)]) -> Result<()> {
    eventually("the metrics", async || {
        Scrape::of(nodes.iter().copied()).await?.check(values)
    })
    .await
}

async fn expect_probe(node: &Node, path: &str, expected: u16) -> Result<String> {
    eventually(path, async || {
        let (status, body) = get(&endpoint(node), path).await?;
        ensure!(status == expected, "{status}: {body}");
        Ok(body)
    })
    .await
}

/// The leader has begun to count when its census is there.
const COUNTS: &[(&str, u32)] = &[("raft_is_leader", 1), ("agents{state=online}", 0)];

#[test]
fn metrics_count_a_run_once_over_members_and_restarts() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start_with(&mut world, 3, LISTENER).await?;
        let all = Vec::from_iter(&cordon.cluster.nodes);
        expect(&all, COUNTS).await?;
        cordon.playbook(TELL, json!({})).await?;
        expect(&all, &[(TOLD, 1), ("raft_has_leader", 3)]).await?;

        let first = cordon.cluster.leader(None).await?;
        let others = Vec::from_iter(all.iter().copied().filter(|node| node.name() != first.name()));
        cordon.cli(&["cluster", "transfer", &others[0].member.raft_id.to_string()])?;
        expect(&others[..1], COUNTS).await?;
        cordon.playbook(TELL, json!({})).await?;
        expect(&others[..1], &[(TOLD, 1)]).await?;
        expect(&all, &[(TOLD, 2)]).await?;
        assert_eq!(Scrape::of([first]).await?.get("agents{state=online}"), None);

        // Without a majority a member lives, and is not ready.
        for node in &all {
            expect_probe(node, "/readyz", 200).await?;
        }
        for node in &others {
            node.kill().await?;
        }
        let why = expect_probe(first, "/readyz", 503).await?;
        assert!(why.contains("no leader"), "{why}");
        expect_probe(first, "/livez", 200).await?;
        expect(&[first], &[("raft_has_leader", 0)]).await?;

        // All three replay both runs from their logs.
        first.kill().await?;
        cordon.cluster.launch().await?;
        expect(&all, COUNTS).await?;
        cordon.playbook(TELL, json!({})).await?;
        let steps = "steps_ended_total{playbook=tell,outcome=succeeded}";
        expect(&all, &[(TOLD, 1), (steps, 1)]).await?;
        expect_probe(first, "/readyz", 200).await.map(drop)
    });
}

#[test]
fn metrics_count_only_what_a_retry_ends_again() {
    on_loopback(async |mut world| {
        // Once it is dropped, calls are refused.
        let tool = TcpListener::bind("127.0.0.1:0")?;
        let toml = format!(
            "{LISTENER}[connections.tool]\nurl = 'http://{}'\n",
            tool.local_addr()?
        );
        let cordon = Cordon::start(&mut world, &toml).await?;
        let node = [&cordon.cluster.nodes[0]];
        expect(&node, COUNTS).await?;
        expect(&node, &[("calls_total{connection=tool,outcome=failed}", 0)]).await?;
        drop(tool);

        let call = "  read: {needs: [tell], do: http.call, with: {connection: tool, method: GET, path: /}}";
        let run = cordon.playbook(&format!("{TELL}{call}\n"), json!({})).await?.run;
        for failures in [1, 2] {
            let expected = [
                ("runs_ended_total{playbook=tell,outcome=failed}", failures),
                ("run_duration_seconds_count{playbook=tell}", failures),
                ("steps_ended_total{playbook=tell,outcome=failed}", failures),
                ("steps_ended_total{playbook=tell,outcome=succeeded}", 1),
                ("calls_total{connection=tool,outcome=failed}", failures),
                (TOLD, 0),
            ];
            expect(&node, &expected).await?;
            cordon.cli(&["run", "retry", &run.id])?;
            cordon.operator.ended(&run.id).await?;
        }
        Ok(())
    });
}
