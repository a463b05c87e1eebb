//! A coordinator whose disk is full says so and takes nothing that it cannot keep; the others go on, and it
//! comes back when there is room again.

use std::time::Duration;

use serde_json::json;
use testbed::{AgentProcess, Cluster, Launch, all_online, level};

use crate::needs::{Test, tests};
use crate::support::{cordon, one_step};

pub const TESTS: &[Test] = tests![
    a_node_with_a_full_disk_loses_nothing_and_comes_back,
    a_disk_that_fills_warns_first_and_never_stops_an_isolation,
    a_full_disk_leaves_the_log_its_reserve_for_an_isolation,
];

/// The small disk: some segments of the log fit, the filler takes the rest.
const DISK_BYTES: u64 = 320 << 20;
/// Writes while the disk is full: more than a segment's worth.
const WRITES: usize = 200;

fn a_node_with_a_full_disk_loses_nothing_and_comes_back() {
    crate::support::in_real_world(async |mut world| {
        let mut cluster = Cluster::prepare(&mut world, 3).await?;
        let small = &cluster.nodes[2];
        let data = small.home().join("data");
        std::fs::create_dir_all(&data)?;
        small.machine.mount_tmpfs(&data, DISK_BYTES).await?;
        for node in &cluster.nodes {
            node.start().await?;
        }
        for node in &cluster.nodes {
            node.ready().await?;
        }
        cluster.leader(None).await?;
        let operator = cluster.operator()?;
        for _ in 0..20 {
            operator.create_token("").await?;
        }

        let filler = data.join("filler");
        let fill = format!("cat /dev/zero > {0} 2>/dev/null; sync {0}", filler.display());
        let shell = |script: &str| Launch::program("/bin/sh", ["-c", script]);
        cluster.nodes[2].machine.run(shell(&fill)).await?;
        let mut acknowledged = Vec::new();
        for _ in 0..WRITES {
            acknowledged.push(operator.create_token("").await?.id);
        }

        let empty = format!("rm {}", filler.display());
        let small = &cluster.nodes[2];
        small.machine.run(shell(&empty)).await?;
        if small
            .machine
            .exit_within(small.name(), Duration::ZERO)
            .await?
            .is_some()
        {
            eprintln!("the node ended when its disk was full, as it may; it is started again");
            small.start().await?;
            small.ready().await?;
        }
        crate::support::same_state_everywhere(&cluster).await?;
        let list = cluster.operator_at(&cluster.nodes[2])?;
        let list = list.call("ListEnrollTokens", async |mut api| {
            api.list_enroll_tokens(proto::v1::ListEnrollTokensRequest {})
                .await
        });
        let held: Vec<String> = list.await?.tokens.into_iter().map(|token| token.id).collect();
        assert!(
            acknowledged.iter().all(|id| held.contains(id)),
            "an acknowledged write is lost"
        );
        cluster.nodes.clear();
        Ok(())
    });
}

fn a_disk_that_fills_warns_first_and_never_stops_an_isolation() {
    crate::support::in_real_world(async |mut world| {
        let cluster = Cluster::prepare(&mut world, 1).await?;
        let node = &cluster.nodes[0];
        let (data, file) = (node.home().join("data"), node.home().join("coordinator.toml"));
        let with_defaults = std::fs::read_to_string(&file)?
            .replace("evidence_free_percent_min = 0", "")
            .replace("runs_free_percent_min = 0", "");
        std::fs::write(&file, with_defaults)?;
        std::fs::create_dir_all(&data)?;
        node.machine.mount_tmpfs(&data, DISK_BYTES).await?;
        cluster.launch().await?;
        let operator = cluster.operator()?;
        let agents = [AgentProcess::prepare(&mut world, &cluster, "host-1", "").await?];
        agents[0].enroll(&cluster, &operator).await?;
        agents[0].start().await?;
        all_online(&operator, &agents).await?;

        let config = cluster.operator_home().join("config.toml").display().to_string();
        let fill_until = async |free_percent: u64, words: &str| {
            let (folder, kept) = (data.display(), DISK_BYTES * free_percent / 100);
            // If the coordinator writes between `stat` and `fallocate`, the measured size no longer fits.
            let fill = format!(
                "until fallocate -l $(($(stat -f -c '%a * %S' {folder}) - {kept})) {folder}/filler-{free_percent}; \
                 do sleep 0.1; done"
            );
            let filled = node
                .machine
                .run(Launch::program("/bin/sh", ["-c", &fill]))
                .await?;
            assert_eq!(filled.exit.code, Some(0), "{}", filled.stderr);
            level(words, async || {
                let status = cordon(&config, &["status", "-o", "json"]).unwrap();
                Ok(if status.contains(words) {
                    Ok(status)
                } else {
                    Err(status)
                })
            })
            .await
        };
        let start =
            async |action: &str, with| operator.start_run(&one_step("p", action, with), &json!({})).await;
        let status = fill_until(17, "c1: its disk is filling").await?;
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&status)?["problems"],
            json!([])
        );
        fill_until(8, "it refuses evidence").await?;
        start("host.info", json!({})).await?;
        fill_until(0, "its disk is nearly full").await?;
        let refused = start("host.info", json!({})).await.unwrap_err().to_string();
        assert!(refused.contains("the disk of c1 is nearly full"), "{refused}");
        for (action, with) in [
            ("host.isolate", json!({"ttl": "1h"})),
            ("host.release", json!({})),
        ] {
            let run = operator.ended(&start(action, with).await?.run_id).await?;
            assert_eq!(run.status, "succeeded", "{}", testbed::run_summary_line(&run));
        }
        Ok(())
    });
}

fn a_full_disk_leaves_the_log_its_reserve_for_an_isolation() {
    crate::support::in_real_world(async |mut world| {
        let cluster = Cluster::prepare(&mut world, 1).await?;
        let node = &cluster.nodes[0];
        let (data, file) = (node.home().join("data"), node.home().join("coordinator.toml"));
        // Ten spare segments.
        let toml = std::fs::read_to_string(&file)?
            .replace("runs_free_percent_min = 0", "runs_free_percent_min = 52");
        std::fs::write(&file, toml)?;
        std::fs::create_dir_all(&data)?;
        node.machine.mount_tmpfs(&data, DISK_BYTES).await?;
        cluster.launch().await?;
        let operator = cluster.operator()?;
        let agents = [AgentProcess::prepare(&mut world, &cluster, "host-1", "").await?];
        agents[0].enroll(&cluster, &operator).await?;
        agents[0].start().await?;
        all_online(&operator, &agents).await?;

        let shell = async |script: &str| {
            let script = format!("cd {} && {script}", data.display());
            let output = node
                .machine
                .run(Launch::program("/bin/sh", ["-c", &script]))
                .await?;
            anyhow::ensure!(output.exit.code == Some(0), "{script}: {}", output.stderr);
            Ok(())
        };
        let (fill, is_reserve_whole) = (
            "! cat /dev/zero >>filler",
            "until [ $(ls raft | grep -c spare-ready) = 10 ]; do sleep 0.1; done",
        );
        let run = async |action: &str, with| {
            let started = operator
                .start_run(&one_step("p", action, with), &json!({}))
                .await?;
            let run = operator.ended(&started.run_id).await?;
            anyhow::ensure!(run.status == "succeeded", "{}", testbed::run_summary_line(&run));
            Ok(())
        };
        let send_these = async |events: Vec<String>| {
            let request = proto::v1::SendEventsRequest {
                events,
                request_id: testbed::request_id(),
                ..Default::default()
            };
            let mut api = operator.api().await.map_err(tonic::Status::unknown)?;
            api.send_events(request).await
        };
        let send = async |count: usize| send_these((0..count).map(|_| noisy_event()).collect()).await;
        shell(is_reserve_whole).await?;
        shell(fill).await?;
        let config = cluster.operator_home().join("config.toml").display().to_string();
        let status = || cordon(&config, &["status", "-o", "json"]).unwrap();
        assert!(
            status().contains("its log has 160 MiB of reserve left"),
            "{}",
            status()
        );

        // Events use the reserve, well past the size at which a checkpoint is due, until they are refused.
        let refusal = loop {
            if let Err(refusal) = send(16).await {
                break refusal;
            }
        };
        assert!(refusal.message().contains("refuses events"), "{refusal}");
        let alert = |severity: u8| {
            let alert =
                json!({"class_uid": 2004, "severity_id": severity, "finding_info": {"title": "Ransomware"}});
            vec![alert.to_string()]
        };
        send_these(alert(4)).await.unwrap_err();
        send_these(alert(5)).await?;
        run("host.isolate", json!({"ttl": "1h"})).await?;

        node.kill().await?;
        shell(fill).await?;
        cluster.launch().await?;
        shell(fill).await?;
        run("host.release", json!({})).await?;

        // With space, the checkpoint is written.
        shell("touch freed && mount -o remount,size=1g .").await?;
        shell("until find raft/checkpoint.redb -newer freed | grep -q .; do sleep 0.1; done").await?;
        level("room for events", async || {
            Ok(send(1).await.map_err(|refusal| refusal.to_string()))
        })
        .await?;
        level("the incident of the critical alert", async || {
            let incidents = cordon(&config, &["incident", "list"]).unwrap();
            Ok(if incidents.contains("Ransomware") {
                Ok(())
            } else {
                Err(incidents)
            })
        })
        .await?;
        level("a status without the full disk", async || {
            let status = status();
            Ok(if status.contains("its disk is full") {
                Err(status)
            } else {
                Ok(())
            })
        })
        .await?;
        Ok(cluster.shut_down().await?)
    });
}

/// An event of 60 KB that does not compress.
fn noisy_event() -> String {
    let mut noise = vec![0; 30_000];
    rand::fill(&mut noise[..]);
    json!({"class_uid": 3002, "message": hex::encode(noise)}).to_string()
}
