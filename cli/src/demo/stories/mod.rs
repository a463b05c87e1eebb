//! `cordon demo intrusion|alerts|logins|phishing|ransomware`: playbooks of the library against real servers.
//!
//! A story changes the cluster only as users do: by configuration files, `cordon` commands, logs, mail and HTTPS. It
//! checks each result at the server, and stops at the first check that fails.

mod alerts;
mod intrusion;
mod logins;
mod phishing;
mod ransomware;
mod runs;
mod stage;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Debug;

use anyhow::{Result, bail};
use serde::Serialize;
use testbed::World;
use testbed::servers::Recipe;

use super::Outcome;
use super::door::Door;
use super::story::Story;

/// A demo with real servers.
#[derive(Debug, Clone, Copy, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Name {
    /// A break-in that Cordon notices by itself, its story across three hosts, and one plan that ends it. It needs no servers.
    Intrusion,
    /// A day of noise with one intrusion: one incident, a finding, and an isolation. It needs no servers.
    Alerts,
    /// Password guessing against sshd, blocked on a gateway.
    Logins,
    /// A reported mail, purged from 50 mailboxes.
    Phishing,
    /// An alert by HTTPS, isolation, and a restore by restic.
    Ransomware,
}

impl Name {
    /// The servers that the story starts.
    pub(super) fn recipes(self) -> &'static [Recipe] {
        match self {
            Name::Intrusion | Name::Alerts => &[],
            Name::Logins => &[Recipe::Sshd, Recipe::Intel],
            Name::Phishing => &[
                Recipe::Mail,
                Recipe::Dns,
                Recipe::Clamd,
                Recipe::Intel,
                Recipe::Haproxy,
            ],
            Name::Ransomware => &[Recipe::Restic],
        }
    }
}

/// Plays a story to its end, or to its first failure.
pub(super) async fn run(name: Name, story: &Story, world: &mut World, door: Option<Door>) -> Result<Outcome> {
    if !matches!(name, Name::Intrusion) {
        story.line(
            "All servers are real, and run in Linux namespaces, apart from this computer's\n\
         network. Local receivers stand in for Slack and PagerDuty, and the demo plays\n\
         all people.",
        );
    }
    let checks = Checks {
        story,
        passed: RefCell::default(),
        timings_ms: RefCell::default(),
    };
    let result = match name {
        Name::Intrusion => Box::pin(intrusion::play(world, &checks, door)).await,
        Name::Alerts => Box::pin(alerts::play(world, &checks)).await,
        Name::Logins => Box::pin(logins::play(world, &checks)).await,
        Name::Phishing => Box::pin(phishing::play(world, &checks)).await,
        Name::Ransomware => Box::pin(ransomware::play(world, &checks)).await,
    };
    let document = DemoReport {
        ok: result.is_ok(),
        story: name,
        checks: checks.passed.take(),
        timings_ms: checks.timings_ms.take(),
        error: result.err().map(|error| format!("{error:#}")),
    };
    match &document.error {
        None => story.verdict(&format!(
            "All {} assertions held. Nothing is left running.",
            document.checks.len()
        )),
        Some(error) => story.problem(error),
    }
    Ok(Outcome {
        ok: document.ok,
        json: serde_json::to_string(&document)?,
    })
}

/// The output of `--json`.
#[derive(Serialize)]
struct DemoReport {
    ok: bool,
    story: Name,
    /// The checks that held.
    checks: Vec<String>,
    timings_ms: BTreeMap<&'static str, u64>,
    error: Option<String>,
}

/// Prints and records what a story finds.
struct Checks<'a> {
    story: &'a Story,
    passed: RefCell<Vec<String>>,
    timings_ms: RefCell<BTreeMap<&'static str, u64>>,
}

impl Checks<'_> {
    /// Fails unless the claim holds. `seen` explains the failure.
    fn that(&self, claim: &str, holds: bool, seen: &dyn Debug) -> Result<()> {
        if !holds {
            bail!("this check failed: {claim}; seen: {seen:?}");
        }
        self.story.assertion(claim, None);
        self.passed.borrow_mut().push(claim.to_owned());
        Ok(())
    }

    fn equal<T: Debug + PartialEq>(&self, claim: &str, seen: T, expected: T) -> Result<()> {
        self.that(
            claim,
            seen == expected,
            &format_args!("{seen:?}, expected: {expected:?}"),
        )
    }

    /// Fails unless `text` contains each of `parts`.
    fn mentions(&self, claim: &str, text: &str, parts: &[&str]) -> Result<()> {
        let missing: Vec<_> = parts.iter().filter(|part| !text.contains(**part)).collect();
        self.that(
            claim,
            missing.is_empty(),
            &format_args!("no {missing:?} in:\n{text}"),
        )
    }

    /// Records a duration. Durations depend on the computer's load, so none of them fails a story.
    fn timing(&self, key: &'static str, what: &str, from_ms: u64, to_ms: u64) {
        let elapsed_ms = to_ms.saturating_sub(from_ms);
        self.story.detail(&format!("{what}: {elapsed_ms} ms"));
        self.timings_ms.borrow_mut().insert(key, elapsed_ms);
    }
}
