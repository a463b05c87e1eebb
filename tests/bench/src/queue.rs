//! What triage costs: the rate of intake with and without it, and its memory under a flood of new addresses.

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use proto::v1;
use serde_json::json;
use triage::{Alert, NoInventory, THRESHOLD_DEFAULT, Triage};

use crate::deployment::Deployment;
use crate::door::{BATCH_SENDERS, hook, send};
use crate::memory::resident_kib;

const BATCH: usize = 500;
const CATCH_UP_MAX: Duration = Duration::from_secs(300);

/// Prints one line for the rates, and one after each tenth of the flood.
pub async fn run(seconds: u64, flood: u32) -> anyhow::Result<()> {
    let (without, _) = Box::pin(rates(false, seconds)).await?;
    let (with, decided) = Box::pin(rates(true, seconds)).await?;
    let line = json!({
        "bench": "triage", "without_per_s": without.round(), "with_per_s": with.round(), "decided_per_s": decided.round(),
        "kept": (100.0 * with / without).round() / 100.0,
    });
    println!("{line}");
    let mut triage = Triage::new(THRESHOLD_DEFAULT);
    for number in 1..=flood {
        let event = json!({
            "class_uid": 2004, "severity_id": 3, "finding_info": {"uid": number, "title": "A probe"},
            "src_endpoint": {"ip": Ipv4Addr::from(number.wrapping_add(11 << 24))},
        });
        let mut alert = Alert::read(&event, number.into(), &NoInventory).context("it is no alert")?;
        alert.position = number.into();
        triage.add(&alert);
        if number.is_multiple_of(flood.div_ceil(10)) {
            let (rss_kib, _) = resident_kib(Some(std::process::id()))?;
            println!(
                "{}",
                json!({"bench": "triage", "alerts": number, "entries": triage.entries(), "rss_kib": rss_kib})
            );
        }
    }
    Ok(())
}

/// Alerts a second until they are committed, and until triage has seen them all.
async fn rates(is_on: bool, seconds: u64) -> anyhow::Result<(f64, f64)> {
    let deployment = Deployment::start().await?;
    let mut api = deployment.api(0).await?;
    api.set_triage(v1::SetTriageRequest {
        on: Some(is_on),
        ..Default::default()
    })
    .await?;
    let clients = hook(&deployment, "alerts", "").await?;
    let began = Instant::now();
    let until = began + Duration::from_secs(seconds);
    let sending = (0..BATCH_SENDERS).map(|sender| send(&clients, sender, sample, BATCH, until));
    let alerts = (futures::future::try_join_all(sending).await?.concat().len() * BATCH) as f64;
    let committed = began.elapsed();
    clients[0]
        .post(json!({"class_uid": 2004, "severity_id": 5, "message": "The last"}).to_string())
        .await?;
    while is_on
        && api
            .list_incidents(v1::ListIncidentsRequest::default())
            .await?
            .get_ref()
            .incidents
            .iter()
            .all(|one| one.title != "The last")
    {
        ensure!(
            began.elapsed() < committed + CATCH_UP_MAX,
            "triage has not caught up"
        );
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let decided = began.elapsed();
    deployment.stop().await?;
    Ok((alerts / committed.as_secs_f64(), alerts / decided.as_secs_f64()))
}

/// Six rules on 500 hosts, each alert with a new account. None is routine, so each joins a group.
fn sample(id: &str) -> String {
    let (rule, host) = (&id[..1], id.rsplit('.').next().unwrap_or(id));
    crate::door::ocsf_event(id)
        .replace("web-1", &format!("web-{host}"))
        .replace("failed logins", &format!("failed logins {rule}"))
        .replace(r#""severity_id":4"#, r#""severity_id":3"#)
}
