//! Every page with 200 hosts, a month of incidents, and an intrusion that was traced and contained.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use certs::{Identity, IssuingCa, Role, issue::Validity};
use serde_json::{Value, json};
use testbed::intrusion::{self, Disk, HOSTS};
use testbed::{AgentProcess, Cluster, Roles};

use super::chromium::Chromium;
use super::inspector::Inspector;
use super::simulated;
use super::stage::Served;
use crate::harness::eventually;
use crate::support::{desk::Desk, in_real_world};

const HOSTS_TOTAL: usize = 200;
const DAYS: u32 = 30;
const DAY: Duration = Duration::from_secs(86_400);
/// The titles of past alerts, each with the verdict of its incident.
const PAST: [(&str, &str); 7] = [
    ("Many failed logins, then a success", "false-positive"),
    ("A shell was started by the web server", "true-positive"),
    ("New account with the rights of root", "benign"),
    ("Outbound connection to a mining pool", "false-positive"),
    ("The audit log was cleared", "inconclusive"),
    ("Package installed outside the release window", "benign"),
    ("Login from a new country", "false-positive"),
];

#[test]
#[ignore = "it takes minutes: run it with --ignored and CORDON_SCREENSHOTS, and look at the pictures"]
fn console_stays_readable_with_a_crowded_fleet() {
    in_real_world(async |mut world| {
        let cluster = Cluster::prepare_with(&mut world, 1, Roles::On).await?;
        backdate_certificate(&cluster)?;
        cluster.set_clock_behind(DAYS * DAY)?;
        cluster.launch().await?;
        let (admin, operator) = (Desk::of_admin(&world, &cluster), cluster.operator()?);
        admin.ok("alert configure --on");
        let past = live_through((1..DAYS).rev(), 0, &cluster, &admin).await?;
        // Certificates that are issued in the past have expired, so the hosts join today.
        set_day(&cluster, 0).await?;

        let mut agents = Vec::new();
        for name in HOSTS {
            let agent = AgentProcess::prepare(&mut world, &cluster, name, "").await?;
            agent.enroll(&cluster, &operator).await?;
            agents.push(agent);
        }
        let disks = [0, 1, 2].map(|at| Disk::of(&agents[at]));
        let alert = intrusion::act_out(disks.each_ref(), HOSTS[2]).await?;
        for agent in &agents {
            agent.start_in_own_root(&world).await?;
        }
        let simulated = simulated::start(&world, &cluster, HOSTS_TOTAL - HOSTS.len()).await?;
        eventually("the hosts", async || {
            ensure!(operator.status().await?.agents_online as usize == simulated.len() + HOSTS.len());
            Ok(())
        })
        .await?;
        let incident = format!("INC-{}", live_through([0], past, &cluster, &admin).await? + 1);
        respond(&admin, &alert, &incident).await?;

        let console = Served::start(admin.command("ui --no-open"))?;
        look(Chromium::start(world.folder())?, &console, &incident)
    });
}

/// A coordinator dates its own certificate by its clock, and clients would refuse it as expired. This one needs no
/// renewal during the whole month.
fn backdate_certificate(cluster: &Cluster) -> Result<()> {
    let home = cluster.nodes[0].home();
    let (folder, (key, csr)) = (home.join("identity"), certs::new_key_and_csr()?);
    let validity = Validity::lasting_from(SystemTime::now() - (DAYS + 1) * DAY, 3 * DAYS * DAY);
    let issuer = IssuingCa::load(&home.join("issuers"), Role::Coordinator)?;
    let chain = issuer.issue_for_hosts(&csr, Identity::load(&folder)?.spiffe(), &[], validity)?;
    Ok(Identity::new(key, chain)?.save(&folder)?)
}

/// Returns the cluster's time.
async fn set_day(cluster: &Cluster, days_ago: u32) -> Result<u64> {
    cluster.set_clock_behind(days_ago * DAY)?;
    let (operator, now_ms) = (
        cluster.operator()?,
        (UNIX_EPOCH.elapsed()? - days_ago * DAY).as_millis() as u64,
    );
    eventually("the next day", async || {
        ensure!(operator.status().await?.now_ms >= now_ms);
        Ok(now_ms)
    })
    .await
}

/// Opens up to three incidents a day, after the one with this number. Those of the last two days stay open. Returns the
/// last number.
async fn live_through(
    days: impl IntoIterator<Item = u32>,
    mut number: usize,
    cluster: &Cluster,
    admin: &Desk,
) -> Result<usize> {
    let mut shell = admin.shell()?;
    for days_ago in days {
        let now_ms = set_day(cluster, days_ago).await?;
        for _ in 0..[2, 1, 0, 3, 1, 0, 2, 1, 1][days_ago as usize % 9] {
            number += 1;
            let (title, verdict) = PAST[number % PAST.len()];
            let alert = json!({
                "class_uid": 2004, "severity_id": 5, "time": now_ms, "metadata": {"product": {"name": "Wazuh"}},
                "finding_info": {"uid": format!("past-{number}"), "title": title},
                "device": {"hostname": simulated::name(number * 3)},
                "evidences": [{"src_endpoint": {"ip": format!("198.51.100.{number}")}}],
            });
            std::fs::write(admin.folder().join("alert.json"), alert.to_string())?;
            let mut run = |line: &str| {
                let output = shell.run(line)?;
                ensure!(output.status.success(), "{line}: {output:?}");
                Ok(())
            };
            run("event send alert.json")?;
            eventually("the incident", async || {
                run(&format!("incident show INC-{number}"))
            })
            .await?;
            match days_ago {
                0 => {}
                1 => run(&format!("incident ack INC-{number}"))?,
                _ => run(&format!("incident close INC-{number} --verdict {verdict}"))?,
            }
        }
    }
    Ok(number)
}

/// Checks the fleet, and traces and contains the intrusion.
async fn respond(admin: &Desk, alert: &Value, id: &str) -> Result<()> {
    admin.ok("policy sign cluster --approvers 0 --reason alone");
    admin.ok("policy apply policy-change.pem");
    admin.ok("check --all --every 7d");
    admin.check("check --all --wait-offline 10s", 9, simulated::INFECTED);
    std::fs::write(admin.folder().join("alert.json"), alert.to_string())?;
    admin.ok("event send alert.json");
    eventually("the intrusion's incident", async || {
        ensure!(admin.run(&format!("incident show {id}")).status.success());
        Ok(())
    })
    .await?;
    let contained = admin.run(&format!("incident contain {id} --confirm"));
    ensure!(matches!(contained.status.code(), Some(0 | 10)), "{contained:?}");
    // The first plan has left an item out, so there is a second one to look at.
    let shown = admin.run(&format!("incident contain {id} --refresh --dry-run"));
    ensure!(matches!(shown.status.code(), Some(0 | 10)), "{shown:?}");
    admin.ok("block 198.51.100.200 api-01 --ttl 4h --reason it-scans-the-shop --confirm");
    Ok(())
}

fn look(mut browser: Chromium, console: &Served, incident: &str) -> Result<()> {
    let mut inspector = Inspector::new("crowd")?;
    browser.open(&console.link)?;
    browser.sees("Large upload")?;
    browser.sees("A check found signs of an intruder on 1 host")?;
    for (name, address) in [
        ("intrusion", format!("incidents/{incident}")),
        (
            "intrusion-timeline",
            format!("incidents/{incident}?view=timeline"),
        ),
        ("intrusion-contain", format!("incidents/{incident}/contain")),
        ("intrusion-report", format!("incidents/{incident}/report")),
        ("host-breached", format!("hosts/{}", HOSTS[1])),
        ("search-address", format!("search?q={}", intrusion::STRANGER)),
        ("search-account", "search?q=deploy".to_owned()),
        ("incidents-all", "incidents?all=true".to_owned()),
    ] {
        let base = browser.eval("document.baseURI")?;
        browser.open(&address)?;
        inspector.inspect(&mut browser, name)?;
        browser.open(base.as_str().unwrap())?;
    }
    inspector.tour(&mut browser)?;
    // The offline hosts keep a check waiting.
    browser.open("ask?view=check&all=true")?;
    browser.until("probe.focus('button', 'Check')")?;
    browser.leave(|browser| browser.key("Enter", 13, "\r"))?;
    browser.sees("of 200 hosts done")?;
    inspector.inspect(&mut browser, "check-running")?;
    inspector.verdict()
}
