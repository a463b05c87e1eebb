//! `playbook backtest`: what the triggers of a playbook would have started.

use std::time::Duration;

use client::{Api, Client, view};
use proto::v1;

use super::published;
use crate::{
    error::Result,
    exit_codes,
    output::{Output, clean, column, moment},
};

/// The coordinator ends a backtest sooner.
const TIMEOUT: Duration = Duration::from_secs(180);

pub async fn run(out: Output, client: &mut Client, playbook: &str, since_ms: u64) -> Result<u8> {
    let request = v1::BacktestPlaybookRequest {
        playbook_yaml: published::text(client, playbook).await?,
        since_ms,
    };
    let reply = client
        .call_within(TIMEOUT, Api::backtest_playbook, &request)
        .await?;
    let test = view::Backtest::new(&reply);
    let columns = [
        column::time("time"),
        column::text("started by"),
        column::name("trigger"),
        column::text("events"),
        column::text("key"),
        column::text("inputs"),
    ];
    let runs = out.rows(&test.runs, columns, |run| {
        [
            moment(run.at_ms),
            run.started_by.clone(),
            run.trigger.clone(),
            run.events.to_string(),
            run.key.value().as_str().unwrap_or(&run.key.text).to_owned(),
            run.inputs.text.clone(),
        ]
    });
    let mut notes = String::new();
    if test.runs_unlisted > 0 {
        notes += &format!("{} more runs are not listed.\n", test.runs_unlisted);
    }
    notes.extend(
        test.left_out
            .iter()
            .map(|line| format!("INCOMPLETE: {}\n", clean(line))),
    );
    let head = format!("{}\n{}\n", result(&test), triggers(out, &test));
    out.list_within(&head, &runs, &notes, &test)?;
    Ok(if test.complete {
        exit_codes::OK
    } else {
        exit_codes::INCOMPLETE
    })
}

fn result(test: &view::Backtest) -> String {
    let count = |count: u64, one: &str| format!("{count} {one}{}", if count == 1 { "" } else { "s" });
    let comparison = match &test.published {
        Some(old) => format!(
            "The published version {} would have started {}: the file adds {} and drops {}.",
            old.version, old.runs, test.runs_added, test.runs_removed
        ),
        None => "No version is published.".to_owned(),
    };
    format!(
        "{}: {} from {} to {}.\nThe file would have started {}. {comparison}\n",
        test.playbook,
        count(test.events, "stored event"),
        moment(test.since_ms),
        moment(test.until_ms),
        count(test.file.runs, "run"),
    )
}

fn triggers(out: Output, test: &view::Backtest) -> String {
    let file = test.file.triggers.iter().map(|trigger| ("file", trigger));
    let published = test.published.iter().flat_map(|old| &old.triggers);
    let rows = Vec::from_iter(file.chain(published.map(|trigger| ("published", trigger))));
    let columns = [
        "version",
        "trigger",
        "matched",
        "runs",
        "duplicates",
        "refused",
        "errors",
    ];
    let table = out.rows(&rows, columns, |(version, one)| {
        let [matched, runs, duplicates, refused, errors] =
            [one.matched, one.runs, one.deduplicated, one.refused, one.errors].map(|count| count.to_string());
        [
            (*version).to_owned(),
            one.trigger.clone(),
            matched,
            runs,
            duplicates,
            refused,
            errors,
        ]
    });
    let problems = rows.iter().filter_map(|(version, one)| {
        let problem = clean(one.problem.as_ref()?);
        Some(format!(
            "The last problem of {} ({version}): {problem}\n",
            one.trigger
        ))
    });
    table + &problems.collect::<String>()
}
