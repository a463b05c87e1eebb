//! A trace of an intrusion across three hosts of a swarm, beside one `host.info` on all of them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Instant;

use agent::context::Context;
use anyhow::{Context as _, anyhow, ensure};
use host::ActionError;
use host::confined::Fence;
use host::table::{Query, collect};
use serde_json::{Value, json};
use testbed::intrusion::{self, Disk, STRANGER};

use crate::deployment::{self, Deployment};
use crate::swarm::{Swarm, address_of};
use crate::{fanout, percentile};

/// The root folders of the three hosts, by their ids. The other hosts have recorded nothing that a trace asks for.
static ROOTS: OnceLock<BTreeMap<String, PathBuf>> = OnceLock::new();

pub async fn run(agents: usize, rounds: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    let hosts = Vec::from_iter(swarm.ids().take(3).map(str::to_owned));
    let disks = [0, 1, 2].map(|at| Disk {
        root: deployment.world.folder().join(&hosts[at]),
        address: address_of(at).into(),
    });
    let alert = intrusion::act_out(disks.each_ref(), &hosts[2]).await?;
    ROOTS.get_or_init(|| (hosts.iter().cloned().zip(disks.map(|disk| disk.root))).collect());
    swarm.attach_in_groups(&deployment).await?;

    let at = jiff::Timestamp::from_millisecond(alert["time"].as_i64().context("the alert has no time")?)?;
    let trace = playbook::library::find("trace").context("the library has no trace")?;
    let start = json!({"host": hosts[2], "address": STRANGER, "at": at});
    let (mut info_us, mut trace_us, mut searches) = (Vec::new(), Vec::new(), 0);
    for round in 0..rounds {
        let mut api = deployment.api(round).await?;
        let mut measure = async |playbook, inputs: &Value, took_us: &mut Vec<u64>| {
            let began = Instant::now();
            let run = deployment::start(&mut api, playbook, inputs).await?;
            let ended = deployment::succeeded(&mut api, &run).await?;
            took_us.push(began.elapsed().as_micros() as u64);
            anyhow::Ok(ended)
        };
        measure(fanout::PLAYBOOK, &json!({}), &mut info_us).await?;
        let traced = measure(trace, &start, &mut trace_us).await?;
        let outputs: Value = serde_json::from_str(&traced.outputs_json)?;
        ensure!(
            outputs["verdict"] == "intrusion" && outputs["hosts"] == json!(hosts),
            "the trace is wrong: {outputs}"
        );
        let of_steps = traced.steps.iter().filter(|step| step.name.ends_with("_search"));
        searches = of_steps.filter(|step| step.status == "succeeded").count();
    }
    let [info_us, trace_us] = [info_us, trace_us].map(|mut took_us| {
        took_us.sort_unstable();
        percentile(&took_us, 50)
    });
    let line = json!({
        "bench": "trace", "agents": agents, "trace_p50_ms": trace_us / 1_000, "host_info_p50_ms": info_us / 1_000,
        "ratio": (10.0 * trace_us as f64 / info_us as f64).round() / 10.0, "searches_of_all_hosts": searches, "n": rounds,
    });
    println!("{line}");
    swarm.stop().await?;
    deployment.stop().await
}

/// Answers a query of `timeline` with the agent's own reader.
pub fn timeline(context: &Context) -> Result<Value, ActionError> {
    let read = |root: &PathBuf| {
        let time_ms = |name: &str| {
            serde_json::from_value(context.parameters[name].clone()).map(jiff::Timestamp::as_millisecond)
        };
        let query = Query {
            changed_since_ms: Some(time_ms("changed_since")?),
            changed_before_ms: Some(time_ms("changed_before")?),
            equals: serde_json::from_value(context.parameters["equals"].clone())?,
            repeats_max: serde_json::from_value(context.parameters["repeats_max"].clone())?,
            ..Query::new(Fence::beneath(root).map_err(|code| anyhow!("{code}"))?)
        };
        anyhow::Ok(collect(host::table::timeline::read, &query)?.0)
    };
    let root = ROOTS
        .get()
        .and_then(|roots| roots.get(&context.environment.agent_id));
    let rows = (root.map(read).transpose()).map_err(|error| ActionError::new("io", error.to_string()))?;
    Ok(
        json!({"table": "timeline", "rows": rows.unwrap_or_default(), "gaps": [], "complete": true, "truncated": false}),
    )
}
