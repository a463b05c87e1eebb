//! A query of every agent of a swarm, beside a fan-out of `host.info`. The swarm makes its rows up, so this measures
//! the cluster; `tables` measures the host.

use std::time::Instant;

use anyhow::ensure;
use catalogue::table::sockets::Socket;
use serde_json::{Value, json};

use crate::deployment::{self, Deployment};
use crate::fanout::ATTACH_MAX;
use crate::percentile;
use crate::swarm::Swarm;

/// Prints one line for each number of rows that a host answers with.
pub async fn run(agents: usize, rows: &[u16], rounds: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    for &rows in rows {
        let ports = Vec::from_iter(1..=rows);
        let steps = [
            json!({"do": "host.info", "targets": "all"}),
            json!({"do": "host.query", "targets": "all", "with": {"table": "sockets", "equals": {"port": ports}}}),
        ];
        let (mut runs, mut took_us) = (Vec::new(), [Vec::new(), Vec::new()]);
        // The two take turns, so that both meet the same noise.
        for round in 0..rounds {
            for (step, took_us) in steps.iter().zip(&mut took_us) {
                let playbook = format!(
                    "playbook: bench-query\nversion: 1\ntargets:\n  all: {{select: agent.online}}\nsteps:\n  ask: {step}\n"
                );
                let mut api = deployment.api(round).await?;
                let began = Instant::now();
                let run = deployment::start(&mut api, &playbook, &json!({})).await?;
                deployment::succeeded(&mut api, &run).await?;
                took_us.push(began.elapsed().as_micros() as u64);
                runs.push(run);
            }
        }
        let tasks = swarm.log().check(&deployment.operator, &runs).await?.tasks;
        ensure!(
            tasks as usize == agents * runs.len(),
            "only {tasks} tasks succeeded"
        );
        let [info_us, query_us] = took_us.map(|mut took_us| {
            took_us.sort_unstable();
            percentile(&took_us, 50)
        });
        let line = json!({
            "bench": "query", "agents": agents, "rows_each": rows, "n": rounds,
            "query_p50_ms": query_us / 1_000, "info_p50_ms": info_us / 1_000,
            "ratio": (100.0 * query_us as f64 / info_us as f64).round() / 100.0,
        });
        println!("{line}");
    }
    swarm.stop().await?;
    deployment.stop().await
}

/// What an agent of the swarm answers: a listener for each port that the query names.
pub fn answer(parameters: &Value) -> Value {
    let listener = |port: u16| Socket {
        protocol: "tcp".to_owned(),
        state: "listen",
        address: "0.0.0.0".to_owned(),
        port,
        pid: Some(1_000 + i32::from(port)),
        start_ticks: Some(123_456),
        name: "nginx".to_owned(),
        exe: "/usr/sbin/nginx".to_owned(),
        uid: Some(33),
        user: "www-data".to_owned(),
        fd: Some(6),
        socket: 4_000_000 + u64::from(port),
        net_namespace: Some(4_026_531_840),
        ..Socket::default()
    };
    let rows = parameters["equals"]["port"].as_array().map_or(0, Vec::len) as u16;
    let rows = Vec::from_iter((1..=rows).map(listener));
    json!({"table": "sockets", "rows": rows, "gaps": [], "complete": true, "truncated": false})
}
