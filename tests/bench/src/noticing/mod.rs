//! What noticing costs the coordinators of a large fleet, and what it leaves on their disks.
//!
//! A day of such a fleet has too many traces to wait for. So hosts raise their signals as fast as the cluster follows
//! them, and the figures for a day and a year are computed from the cost of one trace.

pub mod scene;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use catalogue::signal::Signal;
use proto::v1;
use serde_json::json;

use crate::compare::rows::stored_bytes;
use crate::deployment::Deployment;
use crate::swarm::Swarm;
use crate::{memory, processor};

const SIGNALS_OF_HOST_IN_DAY: f64 = 5.0;
/// A notice with a doubt, such as a new address, is traced again three times.
const TRACES_OF_NOTICE_MAX: f64 = 4.0;
/// The hosts that raise their signals together.
const WAVE: usize = 20;
/// Besides its texts, an audit record has three numbers and a hash.
const RECORD_FIXED_BYTES: usize = 3 * 8 + 32;
const IDLE: Duration = Duration::from_secs(10);

#[derive(clap::Args)]
pub struct Options {
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(100..))]
    agents: u32,
    /// The hosts that raise signals in each phase. The first phases fill the coordinators' memory.
    #[arg(long, default_value_t = 500)]
    notices: usize,
    #[arg(long, default_value_t = 4)]
    phases: usize,
    /// The chore of the corpus that each of them has seen. Its trace must explain it.
    #[arg(long, default_value = "hotel-on-call")]
    scene: String,
}

/// Prints one line for each phase.
pub async fn run(options: Options) -> anyhow::Result<()> {
    let agents = options.agents as usize;
    ensure!(
        options.notices * options.phases <= agents,
        "each host raises its signals once: lower --notices or --phases"
    );
    let deployment = Deployment::start_with_policy("").await?;
    let mut swarm = Swarm::enroll(&deployment, agents).await?;
    swarm.attach_in_groups(&deployment).await?;
    let signals = scene::load(&options.scene)?;
    ensure!(!signals.is_empty(), "{} raises no signal", options.scene);

    let before_us = processor_us(&deployment)?;
    tokio::time::sleep(IDLE).await;
    let idle_cores = busiest_us(&before_us, &processor_us(&deployment)?) / IDLE.as_micros() as f64;
    let mut audited = audit_since(&deployment, 0)
        .await?
        .last()
        .map_or(0, |record| record.sequence);
    for phase in 0..options.phases {
        let (before_us, began) = (processor_us(&deployment)?, Instant::now());
        let traces_before = notices(&deployment).await?.tally.unwrap_or_default().explained;
        let hosts = Vec::from_iter(phase * options.notices..(phase + 1) * options.notices);
        for wave in hosts.chunks(WAVE) {
            futures::future::try_join_all(
                wave.iter()
                    .map(|host| swarm.raise(*host, to_wire(&signals, *host))),
            )
            .await?;
            await_queue(&deployment).await?;
        }
        let used_us = busiest_us(&before_us, &processor_us(&deployment)?)
            - idle_cores * began.elapsed().as_micros() as f64;

        let tally = notices(&deployment).await?.tally.unwrap_or_default();
        ensure!(
            tally.not_followed + tally.alike + tally.unknown + tally.intrusions == 0,
            "not every signal was traced and explained: {tally:?}"
        );
        let records = audit_since(&deployment, audited).await?;
        audited = records.last().map_or(audited, |record| record.sequence);
        let audit_bytes = records.iter().map(size_of_record).sum::<usize>() as f64 / options.notices as f64;
        let mut records_by_verb = BTreeMap::<&str, usize>::new();
        for record in &records {
            *records_by_verb.entry(&record.verb).or_default() += 1;
        }
        let traces = tally.explained - traces_before;
        let trace_s = used_us / traces as f64 / 1e6;
        let notices_in_day = agents as f64 * SIGNALS_OF_HOST_IN_DAY;
        let nodes = &deployment.cluster.nodes;
        let resident_kib = nodes.iter().map(|node| Ok(memory::status_of(node.pid())?.vmrss));
        let resident_kib = resident_kib.collect::<anyhow::Result<Vec<_>>>()?;
        let line = json!({
            "bench": "noticing", "agents": agents, "phase": phase, "notices": options.notices, "traces": traces,
            "busiest_coordinator": {
                "idle_cores": idle_cores,
                "trace_ms": trace_s * 1e3,
                "cores_at_most": idle_cores + trace_s * TRACES_OF_NOTICE_MAX * notices_in_day / 86_400.0,
                "resident_mib": resident_kib.into_iter().flatten().max().context("no coordinator runs")? / 1024,
            },
            "disk_bytes": stored_bytes(&deployment)? / nodes.len() as u64,
            "audit_records": records_by_verb,
            "audit_bytes_of_notice": audit_bytes,
            "audit_gb_in_year": audit_bytes * notices_in_day * 365.0 / 1e9,
        });
        println!("{line}");
    }
    swarm.stop().await?;
    deployment.stop().await
}

/// Equal signals would share one trace, so each host's differ.
fn to_wire(signals: &[Signal], host: usize) -> Vec<v1::Signal> {
    let own = signals.iter().map(|signal| Signal {
        likeness: signal.likeness.wrapping_add(host as u64),
        ..signal.clone()
    });
    own.map(agent::signals::to_wire).collect()
}

/// Waits until no signal waits for a trace, and no first trace is under way.
async fn await_queue(deployment: &Deployment) -> anyhow::Result<()> {
    loop {
        let reply = notices(deployment).await?;
        if reply.waiting_hosts == 0 && reply.notices.iter().all(|notice| notice.status != "tracing") {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

async fn notices(deployment: &Deployment) -> anyhow::Result<v1::ListNoticesReply> {
    let request = v1::ListNoticesRequest {
        all: true,
        limit: WAVE as u32,
        ..Default::default()
    };
    let list = async |mut api: testbed::Api| api.list_notices(request).await;
    Ok(deployment.operator.call("ListNotices", list).await?)
}

async fn audit_since(deployment: &Deployment, mut after: u64) -> anyhow::Result<Vec<v1::AuditRecord>> {
    let mut all = Vec::new();
    loop {
        let request = v1::ListAuditRequest {
            after_sequence: after,
            limit: u32::MAX,
            ..Default::default()
        };
        let list = async |mut api: testbed::Api| api.list_audit(request.clone()).await;
        let page = deployment.operator.call("ListAudit", list).await?.records;
        let Some(last) = page.last() else {
            return Ok(all);
        };
        after = last.sequence;
        all.extend(page);
    }
}

/// Before the archive compresses it.
fn size_of_record(record: &v1::AuditRecord) -> usize {
    RECORD_FIXED_BYTES
        + record.actor.len()
        + record.verb.len()
        + record.subject.len()
        + record.detail_json.len()
}

fn processor_us(deployment: &Deployment) -> anyhow::Result<Vec<u64>> {
    let nodes = deployment.cluster.nodes.iter();
    nodes
        .map(|node| processor::used_by_others_us(std::iter::once(node.pid())))
        .collect()
}

fn busiest_us(before_us: &[u64], after_us: &[u64]) -> f64 {
    let used_us = after_us
        .iter()
        .zip(before_us)
        .map(|(after, before)| after - before);
    used_us.max().unwrap_or(0) as f64
}
