//! Measures the backtest of a changed threshold over 30 days of runs, and checks it against really running them again.

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result, ensure};
use proto::v1;
use serde_json::json;
use testbed::{Api, Cluster, Receiver, request_id};

use crate::deployment;

const DAYS: usize = 30;
const DAY: Duration = Duration::from_secs(86_400);
const EVENTS_PER_REQUEST: usize = 100;
const ROUNDS: usize = 3;

/// The verdict rests on the event and on a recorded answer.
fn playbook(name: &str, threshold: u32) -> String {
    let playbook = json!({
        "playbook": name, "version": 1, "triggers": [{"webhook": name}],
        "steps": {
            "look": {"do": "http.call", "with": {"connection": "risk", "method": "GET", "path": "/users/${event.message}"}},
            "judge": {"needs": ["look"], "decide": [
                {"when": format!("event.score + steps.look.output.json.risk >= {threshold}"), "set": {"verdict": "malicious"}},
                {"else": {"verdict": "benign"}},
            ]},
        },
        "outputs": {"verdict": "${steps.judge.output.verdict}"},
    });
    format!("{playbook:#}")
}

/// Prints one line.
pub async fn run(runs: usize) -> Result<()> {
    let mut world = deployment::new_world(deployment::loopback()).await?;
    let risk = Receiver::start(world.address(), 200, r#"{"risk": 5}"#).await?;
    // Only a single coordinator follows the leaps of its clock.
    let cluster = Cluster::prepare(&mut world, 1).await?;
    cluster.configure(&format!("[connections.risk]\nurl = {:?}\n", risk.url()))?;
    cluster.set_clock_behind(DAY * DAYS as u32)?;
    cluster.launch().await?;
    let api = &mut cluster.operator()?.api().await.map_err(anyhow::Error::msg)?;
    let numbers = Vec::from_iter(0..runs);
    publish(api, playbook("past", 70)).await?;
    for (day, numbers) in (1..).zip(numbers.chunks(runs.div_ceil(DAYS))) {
        cluster.set_clock_behind(DAY * (DAYS as u32 - day))?;
        send(api, "past", numbers).await?;
    }

    let (mut reading, mut testing, mut replay) = (Duration::MAX, Duration::MAX, v1::Replay::default());
    let since_ms = (SystemTime::now() - DAY * DAYS as u32)
        .duration_since(UNIX_EPOCH)?
        .as_millis() as u64;
    for _ in 0..ROUNDS {
        let began = Instant::now();
        let request = v1::GetPlaybookFiguresRequest {
            since_ms,
            playbook: "past".to_owned(),
        };
        api.get_playbook_figures(request).await?;
        reading = reading.min(began.elapsed());
        let began = Instant::now();
        let request = v1::BacktestPlaybookRequest {
            playbook_yaml: playbook("past", 73),
            since_ms,
            runs_since_ms: Some(since_ms),
            ..Default::default()
        };
        replay = api
            .backtest_playbook(request)
            .await?
            .into_inner()
            .replays
            .pop()
            .context("nothing was replayed")?;
        testing = testing.min(began.elapsed());
    }
    ensure!(risk.requests().len() == runs, "the backtest has made a call");

    publish(api, playbook("again", 73)).await?;
    send(api, "again", &numbers).await?;
    let (past, again) = (runs_of(api, "past").await?, runs_of(api, "again").await?);
    ensure!((past.len(), again.len()) == (runs, runs), "runs are missing");
    let changed = past
        .iter()
        .filter(|(subject, run)| run.verdict != again[*subject].verdict);
    let changed = Vec::from_iter(changed.map(|(_, run)| &run.id));
    let counts = [replay.different, replay.same, replay.unknown];
    ensure!(
        counts == [changed.len(), runs - changed.len(), 0].map(|count| count as u64)
            && replay.runs.iter().all(|run| changed.contains(&&run.run_id)),
        "{} runs have really changed, but the backtest counts {counts:?} as different, same and unknown",
        changed.len()
    );
    let line = json!({
        "bench": "backtest", "runs": runs, "different": replay.different, "reading_ms": reading.as_millis(),
        "backtest_ms": testing.as_millis(), "ratio": testing.div_duration_f64(reading),
    });
    println!("{line}");
    Ok(())
}

async fn publish(api: &mut Api, playbook_yaml: String) -> Result<()> {
    let request = v1::PublishPlaybookRequest {
        playbook_yaml,
        note: String::new(),
        request_id: request_id(),
    };
    api.publish_playbook(request).await?;
    Ok(())
}

/// Sends an event for each number, and waits until their runs have ended.
async fn send(api: &mut Api, webhook: &str, numbers: &[usize]) -> Result<()> {
    for numbers in numbers.chunks(EVENTS_PER_REQUEST) {
        let event = |number: &usize| {
            json!({"message": format!("user-{number}"), "score": number * 37 % 100}).to_string()
        };
        let request = v1::SendEventsRequest {
            events: numbers.iter().map(event).collect(),
            webhook: webhook.to_owned(),
            request_id: request_id(),
            wait_ms: Some(5_000),
            ..Default::default()
        };
        api.send_events(request).await?;
        let active = v1::ListRunsRequest {
            active_only: true,
            limit: 1,
            ..Default::default()
        };
        while !api.list_runs(active.clone()).await?.into_inner().runs.is_empty() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    Ok(())
}

/// The runs of a playbook, by their subjects.
async fn runs_of(api: &mut Api, playbook: &str) -> Result<BTreeMap<String, v1::Run>> {
    let mut all = BTreeMap::new();
    let mut request = v1::ListRunsRequest {
        playbook: playbook.to_owned(),
        limit: 500,
        ..Default::default()
    };
    loop {
        let page = api.list_runs(request.clone()).await?.into_inner();
        all.extend(page.runs.into_iter().map(|run| (run.subject.clone(), run)));
        if page.next_before_id.is_empty() {
            return Ok(all);
        }
        request.before_id = page.next_before_id;
    }
}
