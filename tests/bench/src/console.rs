//! The console's pages and their live updates, while a run over the whole swarm goes on.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use reqwest::header::{COOKIE, LOCATION, SET_COOKIE};
use serde_json::json;

use crate::deployment::{self, Deployment};
use crate::fanout::ATTACH_MAX;
use crate::percentile;
use crate::swarm::{ENDLESS, Swarm};

/// No page or update may be larger, whatever the size of the fleet.
const PAGE_BYTES_MAX: usize = 100_000;
/// How long the swarm may take to reach the run's last step.
const SPREAD_MAX: Duration = Duration::from_secs(300);
/// `RUN` stands for the run's id.
const PAGES: [&str; 18] = [
    "",
    "approvals/1",
    "runs",
    "runs/RUN",
    "runs/RUN/steps/info",
    "hosts",
    "hosts?select=role%3Dnone",
    "hosts?name=none",
    "hosts/swarm-00001",
    "ask",
    "runs/RUN/data",
    "active",
    "alerts",
    "incidents",
    "playbooks",
    "evidence",
    "audit",
    "cluster",
];

/// It leaves one measure in force on each host.
const DISABLE: &str = "{playbook: bench-disable, version: 1, targets: {all: {select: agent.online}}, \
    steps: {disable: {do: account.disable, targets: all, with: {user: guest}}}}";
/// The pages that show measures, and the grouped answers of the run that began them.
const PAGES_OF_MEASURES: [&str; 4] = ["", "active", "hosts/swarm-00001", "ask/RUN"];

/// A browser's session.
struct Browser {
    http: reqwest::Client,
    base: String,
    cookie: String,
}

/// Prints, for each size of the swarm, one line for the updates of the run's page and one for each page.
pub async fn run(agents: &[usize], rounds: usize) -> anyhow::Result<()> {
    let playbook = format!(
        "playbook: bench-console\nversion: 1\ntargets: {{all: {{select: agent.online}}}}\nsteps:\n  \
         info: {{do: host.info, targets: all}}\n  \
         held: {{do: host.info, targets: all, gate: {{approve: {{roles: [lead], expires: 1h}}}}}}\n  \
         work: {{do: {ENDLESS}, targets: all, needs: [info], timeout: {{attempt: 30m}}}}\n"
    );
    let mut largest = 0;
    for &agents in agents {
        let deployment = Deployment::start().await?;
        let mut swarm = Swarm::enroll(&deployment, agents).await?;
        swarm.attach(&deployment, ATTACH_MAX).await?;
        let config = deployment.cluster.operator_home().join("config.toml");
        let client = client::Client::new(&client::context::load(Some(&config), None)?)?;
        let server = console::Server::bind(client, 0, &[]).await?;
        let link = server.links().issue();
        let serving = tokio::spawn(server.serve());
        let browser = Browser::sign_in(&link).await?;

        let run = deployment::start(&mut deployment.api(0).await?, &playbook, &json!({})).await?;
        let is_spread = || swarm.log().len() >= 2 * agents;
        let updates = tokio::time::timeout(SPREAD_MAX, browser.follow(&run, agents, is_spread));
        largest = largest.max(updates.await.context("the run did not reach every agent")??);
        for page in PAGES {
            largest = largest.max(browser.measure(page, &run, agents, 0, rounds).await?);
        }
        let mut api = deployment.api(0).await?;
        let disabling = deployment::start(&mut api, DISABLE, &json!({})).await?;
        deployment::succeeded(&mut api, &disabling).await?;
        for page in PAGES_OF_MEASURES {
            largest = largest.max(browser.measure(page, &disabling, agents, agents, rounds).await?);
        }
        let status = deployment.operator.run(&run).await?.status;
        ensure!(
            status == "running",
            "the run is {status}, so its pages were not live"
        );
        serving.abort();
        swarm.stop().await?;
        deployment.stop().await?;
    }
    ensure!(
        largest < PAGE_BYTES_MAX,
        "a page or an update has {largest} bytes"
    );
    Ok(())
}

impl Browser {
    async fn sign_in(link: &str) -> anyhow::Result<Browser> {
        let http = reqwest::Client::builder().no_proxy();
        let http = http.redirect(reqwest::redirect::Policy::none()).build()?;
        let answer = http.get(link).send().await?;
        let header = |name| {
            anyhow::Ok(
                answer
                    .headers()
                    .get(name)
                    .context("the link was refused")?
                    .to_str()?,
            )
        };
        Ok(Browser {
            base: answer.url().join(header(LOCATION)?)?.into(),
            cookie: header(SET_COOKIE)?.split(';').take(1).collect(),
            http,
        })
    }

    async fn get(&self, address: &str) -> anyhow::Result<reqwest::Response> {
        let request = self.http.get(format!("{}{address}", self.base));
        Ok(request
            .header(COOKIE, &self.cookie)
            .send()
            .await?
            .error_for_status()?)
    }

    /// Returns the size of the page.
    async fn measure(
        &self,
        page: &str,
        run: &str,
        agents: usize,
        measures: usize,
        rounds: usize,
    ) -> anyhow::Result<usize> {
        let (mut bytes, mut took_us) = (0, Vec::new());
        for _ in 0..rounds {
            let began = Instant::now();
            bytes = bytes.max(self.get(&page.replace("RUN", run)).await?.bytes().await?.len());
            took_us.push(began.elapsed().as_micros() as u64);
        }
        took_us.sort_unstable();
        let line = json!({
            "bench": "console", "agents": agents, "measures": measures, "page": format!("/{page}"),
            "bytes": bytes, "n": rounds,
            "p50_ms": percentile(&took_us, 50) as f64 / 1e3, "max_ms": percentile(&took_us, 100) as f64 / 1e3,
        });
        println!("{line}");
        Ok(bytes)
    }

    /// Reads the updates of the run's page until `is_done`. Returns the size of the largest.
    async fn follow(&self, run: &str, agents: usize, is_done: impl Fn() -> bool) -> anyhow::Result<usize> {
        let mut last = Instant::now();
        let mut stream = self.get(&format!("live/runs/{run}")).await?;
        let (mut pending, mut gaps_us, mut bytes, mut lost) = (Vec::new(), Vec::new(), 0, 0);
        while gaps_us.len() < 3 || !is_done() {
            pending.extend(stream.chunk().await?.context("the updates have ended")?);
            while let Some(end) = pending.windows(2).position(|pair| pair == b"\n\n") {
                let event: Vec<u8> = pending.drain(..end + 2).collect();
                if event.starts_with(b"event: lost") {
                    lost += 1;
                    continue;
                }
                bytes = bytes.max(event.len());
                gaps_us.push(last.elapsed().as_micros() as u64);
                last = Instant::now();
            }
        }
        gaps_us.sort_unstable();
        let line = json!({
            "bench": "console", "agents": agents, "updates": gaps_us.len(), "bytes": bytes, "lost": lost,
            "gap_p50_ms": percentile(&gaps_us, 50) / 1_000, "gap_max_ms": percentile(&gaps_us, 100) / 1_000,
        });
        println!("{line}");
        Ok(bytes)
    }
}
