//! The pages for those who automate: runs, a sample to judge, and the editor.

use anyhow::ensure;
use serde_json::json;
use testbed::Receiver;

use super::chromium::Chromium;
use super::inspector::Inspector;
use super::stage::Served;
use crate::harness::{eventually, on_loopback};
use crate::support::desk::Desk;

const RISKY: &str = r#"playbook: risky
version: 1
triggers: [{webhook: scores}]
steps:
  owner: {do: http.call, with: {connection: directory, method: GET, path: "/owners/${event.score}"}}
  open:
    needs: [owner]
    when: event.score >= 70
    do: incident.open
    with: {title: "${event.message}", category: test, dedupe_key: "${run.id}"}
"#;

#[test]
fn console_judges_a_run_and_edits_backtests_and_publishes_its_playbook() {
    on_loopback(async |mut world| {
        let directory = Receiver::start(world.address(), 200, "{}").await?;
        let toml = format!("[connections.directory]\nurl = {:?}\n", directory.url());
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, &toml).await?;
        std::fs::write(desk.folder().join("risky.yaml"), RISKY)?;
        desk.ok("playbook publish risky.yaml");
        for score in [60, 90] {
            let event = json!({"score": score, "message": format!("A login with the score {score}")});
            std::fs::write(desk.folder().join("score.json"), event.to_string())?;
            desk.ok("event send score.json --webhook scores");
        }
        eventually("the runs", async || {
            ensure!(desk.json("report playbooks")["playbooks"][0]["total"]["succeeded"] == 2);
            Ok(())
        })
        .await?;
        let console = Served::start(desk.command("ui --no-open"))?;
        let (browser, inspector) = (
            &mut Chromium::start(world.folder())?,
            &mut Inspector::new("editor")?.with_axe()?,
        );
        browser.open(&console.link)?;
        browser.press("Playbooks")?;
        ensure!(!browser.shows("contain-propose")?);
        inspector.inspect(browser, "playbooks")?;
        browser.press("2")?;
        browser.sees("A login with the score 60")?;
        inspector.inspect(browser, "runs")?;
        let run = desk.json("run list")[0]["id"].take();
        let step = json!(format!("runs/{}/steps/owner", run.as_str().unwrap_or_default()));
        browser.leave(|browser| browser.eval(&format!("location.assign({step})")).map(drop))?;
        browser.sees("/owners/90")?;
        inspector.inspect(browser, "step")?;

        for link in ["Playbooks", "risky", "Figures"] {
            browser.press(link)?;
        }
        inspector.inspect(browser, "figures")?;
        browser.press("An attack")?;
        browser.sees("of 1 judged case")?;
        browser.press("Edit")?;
        let next = RISKY.replace("version: 1", "version: 2");
        browser.fill("Text", &next.replace("needs:", "neds:"))?;
        browser.press("Check")?;
        browser.sees("neds")?;
        inspector.inspect(browser, "problems")?;
        browser.fill("Text", &next.replace(">= 70", ">= 50"))?;
        browser.press("Backtest")?;
        browser.sees("1 would end differently")?;
        inspector.inspect(browser, "backtest")?;
        browser.press("Publish")?;
        browser.sees("Version 2 is published")?;
        let published = desk.json("playbook show published:risky");
        assert_eq!(published["playbook_yaml"], next.replace(">= 70", ">= 50"));
        inspector.verdict()
    });
}
