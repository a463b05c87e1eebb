//! The pages of an intrusion, from the waiting plan to the closing.

use std::process::{Command, Stdio};

use anyhow::{Result, ensure};

use super::chromium::Chromium;
use super::inspector::Inspector;
use super::stage::Served;
use crate::harness::on_loopback;
use crate::support;

const INCIDENT: &str = "incidents/INC-1";
/// What a laptop shows without scrolling.
const FIRST_SCREEN_PIXELS: u32 = 800;

#[test]
fn console_leads_from_the_story_of_an_intrusion_to_its_closing() {
    on_loopback(async |world| {
        // The story quotes other links before that of the console.
        let script = r#"exec "$0" demo intrusion --ui > >(grep --line-buffered '?token=')"#;
        let mut command = Command::new("bash");
        command
            .args(["-c", script])
            .arg(support::executable())
            .stdin(Stdio::null());
        let demo = Served::start(command)?;
        let (browser, inspector) = (
            &mut Chromium::start(world.folder())?,
            &mut Inspector::new("intrusion")?.with_axe()?,
        );
        browser.open(&demo.link)?;
        browser.sees("INC-1")?;
        read_the_story(browser, inspector)?;
        replace_the_plan(browser, inspector)?;

        browser.open(INCIDENT)?;
        browser.press("Close…")?;
        browser.sees("Still open")?;
        inspector.inspect(browser, "close")?;
        browser.press("Close the incident")?;
        browser.open(&format!("{INCIDENT}/report"))?;
        browser.sees("closed, true positive")?;
        inspector.verdict()
    });
}

fn read_the_story(browser: &mut Chromium, inspector: &mut Inspector) -> Result<()> {
    browser.open(INCIDENT)?;
    for part in ["#next .button", ".story .path", "#ways li"] {
        let bottom = format!("document.querySelector('{part}').getBoundingClientRect().bottom");
        let is_in_sight = browser.eval(&format!("{bottom} <= {FIRST_SCREEN_PIXELS}"))?;
        ensure!(is_in_sight == true, "{part} is below the first screen");
    }
    browser.sees("/tmp/.s.gz")?;
    ensure!(!browser.shows("x-ssh-key")?);
    inspector.inspect(browser, "overview")?;

    browser.press("Timeline")?;
    browser.sees("pg_dumpall")?;
    inspector.inspect(browser, "timeline")?;
    browser.press("app-1")?;
    browser.sees("/etc/shop/app.env")?;
    ensure!(!browser.shows("pg_dumpall")?, "a step on db-1 is shown");
    Ok(())
}

/// The demo's own plan is denied, so that another can start.
fn replace_the_plan(browser: &mut Chromium, inspector: &mut Inspector) -> Result<()> {
    browser.open(INCIDENT)?;
    browser.press("Read and answer the request")?;
    browser.fill("Your reason", "I want to choose the items")?;
    browser.press("Deny")?;
    browser.open(&format!("{INCIDENT}/contain"))?;
    browser.sees("Examine again")?;
    browser.press("Examine again")?;
    browser.sees("Working out the plan")?;
    browser.sees("In the plan")?;
    inspector.inspect(browser, "contain")?;

    browser.press("Start the plan on 3 hosts")?;
    browser.sees("Read and answer the request")
}
