//! The part of `status` and `setup` that says whether a break-in would be noticed, traced and stopped.

use adhoc::readiness::{
    Readiness, Survey,
    logs::{self, Logs},
};
use client::Client;

use super::{hosts, warn, watch};
use crate::{
    args::Status,
    error::Result,
    output::{Output, clean, plural},
};

/// Reads the inventory and asks the hosts, if the flags say so.
pub(super) async fn survey(out: Output, client: &mut Client, args: &Status) -> Result<Survey> {
    let file = args
        .inventory
        .as_deref()
        .map(|file| file.strip_prefix('@').unwrap_or(file));
    Ok(Survey {
        inventory: file.map(hosts::read).transpose()?,
        logs: match args.ask_hosts {
            true => Some(Box::pin(ask_hosts(out, client)).await?),
            false => None,
        },
    })
}

async fn ask_hosts(out: Output, client: &mut Client) -> Result<Logs> {
    let mut online = adhoc::hosts::agents(client, true, false).await?;
    online.retain(|agent| !agent.revoked && agent.facts.value()["os"] != "windows");
    if online.is_empty() {
        return Ok(Logs::default());
    }
    let mut job = logs::job()?;
    job.set_hosts(online.iter().map(|agent| agent.id.clone()).collect());
    job.pack_rows(online.len());
    let run = watch::start_and_wait(out, client, job.source(), job.inputs.into()).await?;
    let id = run.id.clone();
    let logs = Logs::load(client, run).await?;
    if logs.hosts_read() < online.len() {
        let hosts = plural((online.len() - logs.hosts_read()) as u32, "host");
        warn(&[format!(
            "{hosts} could not read all logs: `cordon results {id}` says why"
        )]);
    }
    Ok(logs)
}

pub(super) fn in_words(out: Output, readiness: &Readiness) -> String {
    let mut text = out.fields(
        &readiness
            .answers()
            .map(|(question, answer)| (question.in_words(), answer.as_str().to_owned())),
    );
    for gap in &readiness.gaps {
        text += &format!("\n[{}] {}\n", gap.questions_in_words(), clean(&gap.in_words()));
        if !gap.advice.is_empty() {
            text += &format!("  {}\n", clean(&gap.advice));
        }
        text.extend(
            gap.commands
                .iter()
                .map(|command| format!("    {}\n", clean(command))),
        );
    }
    if !readiness.not_examined.is_empty() {
        text += &format!(
            "\nNot examined:\n  {}\n",
            Vec::from_iter(readiness.not_examined.iter().map(|line| clean(line))).join("\n  ")
        );
    }
    text
}
