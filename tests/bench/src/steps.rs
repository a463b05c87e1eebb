//! Dependent steps: five on each of many hosts at once, the same in thousands of active runs, and a long chain of
//! them one at a time.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::json;
use testbed::Api;
use tokio::task::JoinSet;

use crate::deployment::{self, Deployment, Usage};
use crate::fanout::ATTACH_MAX;
use crate::swarm::Swarm;
use crate::{door, percentile};

/// The steps per run in the many-host benchmark.
pub const STEPS: usize = 5;
/// Clients per connection. This stays below a node's limit on streams per connection.
const CLIENTS_PER_CONNECTION: usize = 20;
/// The hosts that a crowd of runs is spread over.
const CROWD_HOSTS: usize = 1_000;
/// A smaller crowd is repeated up to this many runs, because processor time is counted in ticks of 10 ms.
const CROWD_RUNS_MIN: usize = 1_000;
/// Runs of a crowd that are being started at once.
const STARTING: usize = 48;
/// How long a crowd may take to end.
const CROWD_MAX: Duration = Duration::from_secs(600);

/// Builds a playbook with a chain of `steps` dependent steps over the input hosts.
pub fn playbook(steps: usize) -> String {
    let mut text = "
playbook: bench-steps
version: 1
inputs:
  hosts: {type: list<host>}
targets:
  hosts: {hosts: \"${inputs.hosts}\"}
steps:
  s1: {do: host.info, targets: hosts, timeout: {queue: 10m, attempt: 10m}}
"
    .to_owned();
    for step in 2..=steps {
        // Writing to a String does not fail.
        let _ = writeln!(
            text,
            "  s{step}: {{do: host.info, targets: hosts, needs: [s{}]}}",
            step - 1
        );
    }
    text
}

/// Five dependent steps on each of `hosts` hosts: as one run over all of them, again and again, and as a run
/// for each host, all at once. One line for each shape.
pub async fn many(hosts: usize, seconds: u64) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, hosts).await?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    door::publish(&deployment, &playbook(STEPS)).await?;
    let ids: Vec<String> = swarm.ids().map(str::to_owned).collect();
    let lasting = Duration::from_secs(seconds);
    let one = vec![ids.clone()];
    let each = ids.into_iter().map(|id| vec![id]).collect();
    measure(&deployment, &swarm, "one run over all hosts", one, lasting).await?;
    measure(&deployment, &swarm, "a run for each host", each, lasting).await?;
    swarm.stop().await?;
    deployment.stop().await
}

/// Starts one client per set of hosts. Each client runs the playbook repeatedly on its set.
async fn measure(
    deployment: &Deployment,
    swarm: &Swarm,
    shape: &str,
    sets: Vec<Vec<String>>,
    lasting: Duration,
) -> anyhow::Result<()> {
    let text: std::sync::Arc<str> = playbook(STEPS).into();
    let mut clients = JoinSet::new();
    let mut shared: Option<Api> = None;
    let before = Usage::of(deployment).await?;
    let began = Instant::now();
    let until = began + lasting;
    let count = sets.len();
    for (number, hosts) in sets.into_iter().enumerate() {
        let api = match shared.take().filter(|_| number % CLIENTS_PER_CONNECTION != 0) {
            Some(api) => api,
            None => deployment.api(number / CLIENTS_PER_CONNECTION).await?,
        };
        shared = Some(api.clone());
        clients.spawn(client(api, text.clone(), hosts, until));
    }
    let (mut took_us, mut runs, mut steps) = (Vec::new(), Vec::new(), 0);
    while let Some(client) = clients.join_next().await {
        for (run, hosts, us) in client?? {
            runs.push(run);
            took_us.push(us);
            steps += hosts * STEPS;
        }
    }
    let lasted = began.elapsed().as_secs_f64();
    let used = Usage::of(deployment).await?.since(before);
    let verdict = swarm.log().check(&deployment.operator, &runs).await?;
    anyhow::ensure!(
        verdict.tasks == steps as u64,
        "{} tasks are recorded of {steps} that ended",
        verdict.tasks
    );
    took_us.sort_unstable();
    let line = json!({
        "bench": "steps",
        "shape": shape,
        "runs_at_once": count,
        "steps_per_run": STEPS,
        "per_s": (steps as f64 / lasted).round(),
        "processor_us": used.processor_us / steps as u64,
        "entries_per_100": 100 * used.entries / steps as u64,
        "run_p50_us": percentile(&took_us, 50),
        "run_p99_us": percentile(&took_us, 99),
        "n": steps,
        "duplicates": verdict.duplicates,
        "lost": verdict.lost,
    });
    println!("{line}");
    Ok(())
}

/// Runs the playbook repeatedly. Returns each run's id, host count and duration in microseconds.
async fn client(
    mut api: Api,
    text: std::sync::Arc<str>,
    hosts: Vec<String>,
    until: Instant,
) -> anyhow::Result<Vec<(String, usize, u64)>> {
    let mut runs = Vec::new();
    while Instant::now() < until {
        let began = Instant::now();
        let run = deployment::start(&mut api, &text, &json!({ "hosts": hosts })).await?;
        deployment::succeeded(&mut api, &run).await?;
        runs.push((run, hosts.len(), began.elapsed().as_micros() as u64));
    }
    Ok(runs)
}

/// Prints the processor time of a step for each number of active runs. The agents wait until all runs have started.
pub async fn crowd(sizes: &[u16]) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, CROWD_HOSTS).await?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    let text = playbook(STEPS);
    door::publish(&deployment, &text).await?;
    let hosts: Vec<&str> = swarm.ids().collect();
    let mut apis = Vec::new();
    for node in 0..deployment.cluster.nodes.len() {
        apis.push(deployment.api(node).await?);
    }
    for size in sizes.iter().copied().map(usize::from) {
        let before = Usage::of(&deployment).await?;
        let began = Instant::now();
        let mut runs = Vec::new();
        while runs.len() < CROWD_RUNS_MIN {
            swarm.hold(true);
            let starts = stream::iter(runs.len()..runs.len() + size).map(async |number| {
                let inputs = json!({ "hosts": [hosts[number % hosts.len()]] });
                deployment::start(&mut apis[number % apis.len()].clone(), &text, &inputs).await
            });
            runs.extend(starts.buffer_unordered(STARTING).try_collect::<Vec<_>>().await?);
            deployment.active(size, CROWD_MAX).await?;
            swarm.hold(false);
            deployment.active(0, CROWD_MAX).await?;
        }
        let lasted = began.elapsed().as_secs_f64();
        let used = Usage::of(&deployment).await?.since(before);
        let steps = (runs.len() * STEPS) as u64;
        let verdict = swarm.log().check(&deployment.operator, &runs).await?;
        anyhow::ensure!(
            verdict.tasks == steps,
            "{} of {steps} tasks succeeded",
            verdict.tasks
        );
        let line = json!({
            "bench": "runs",
            "runs_at_once": size,
            "per_s": (steps as f64 / lasted).round(),
            "processor_us": used.processor_us / steps,
            "n": steps,
            "duplicates": verdict.duplicates,
            "lost": verdict.lost,
        });
        println!("{line}");
    }
    swarm.stop().await?;
    deployment.stop().await
}

/// Measures the time between consecutive steps of a chain on one host. It covers assignment, execution, report and
/// decision, with their durable commits.
pub async fn chain(steps: usize) -> anyhow::Result<()> {
    let deployment = Deployment::start().await?;
    let mut swarm = Swarm::enroll(&deployment, 1).await?;
    swarm.attach(&deployment, ATTACH_MAX).await?;
    let hosts: Vec<&str> = swarm.ids().collect();
    let mut api = deployment.api(0).await?;
    let before = Usage::of(&deployment).await?;
    let run = deployment::start(&mut api, &playbook(steps), &json!({ "hosts": hosts })).await?;
    deployment::succeeded(&mut api, &run).await?;
    let used = Usage::of(&deployment).await?.since(before);
    let verdict = swarm
        .log()
        .check(&deployment.operator, std::slice::from_ref(&run))
        .await?;
    let done = swarm.log().of(&run);
    let mut took_us: Vec<u64> = done
        .windows(2)
        .map(|pair| (pair[1].at - pair[0].at).as_micros() as u64)
        .collect();
    took_us.sort_unstable();
    swarm.stop().await?;
    deployment.stop().await?;
    let line = json!({
        "bench": "step",
        "p50_us": percentile(&took_us, 50),
        "p99_us": percentile(&took_us, 99),
        "processor_us": used.processor_us / steps as u64,
        "entries_per_100": 100 * used.entries / steps as u64,
        "n": took_us.len(),
        "duplicates": verdict.duplicates,
        "lost": verdict.lost,
    });
    println!("{line}");
    Ok(())
}
