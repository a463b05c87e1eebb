//! `event test`: how alerts are read, which triggers match, and what would run.

use std::io::Read as _;
use std::path::Path;

use client::{
    Api, Client,
    view::{self, TestedEvent, TestedTrigger},
};
use proto::limits::REQUEST_BYTES_MAX;
use proto::v1::TestEventsRequest;

use super::input;
use crate::{
    args::TestEvents,
    commands::mapping,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, plural},
};

client::view! {
    struct Tested(runs: usize, events: &[TestedEvent]) {
        runs: usize = runs, events: Vec<TestedEvent> = events.to_vec(),
    }
}

pub(crate) async fn run(out: Output, client: &mut Client, args: TestEvents) -> Result<u8> {
    let request = TestEventsRequest {
        mapping_text: match &args.mapping {
            Some(name) => mapping::text(client, name).await?,
            None => String::new(),
        },
        class: args.class.unwrap_or_default(),
        webhook: args.webhook.unwrap_or_default(),
        utc_offset_seconds: input::received_now().utc_offset_seconds,
        ..Default::default()
    };
    explain(out, client, &args.file, request).await
}

/// Tests the content of `file` as the body of the request.
pub(crate) async fn explain(
    out: Output,
    client: &mut Client,
    file: &Path,
    mut request: TestEventsRequest,
) -> Result<u8> {
    let mut body = Vec::new();
    let read = input::open(file)?
        .take(REQUEST_BYTES_MAX as u64)
        .read_to_end(&mut body);
    if read.map_err(|error| CliError::file("read", file, &error))? == REQUEST_BYTES_MAX {
        return Err(CliError::invalid(format!(
            "the input is over the limit `request size` of {REQUEST_BYTES_MAX} bytes"
        ))
        .with_hint("test a part of it"));
    }
    request.body = body.into();
    let events: Vec<TestedEvent> = view::list(&client.call(Api::test_events, &request).await?.events);
    if events.is_empty() {
        return Err(CliError::invalid("the input has no events"));
    }
    let runs = |outcome| {
        events
            .iter()
            .flat_map(|event| &event.triggers)
            .filter(|trigger| trigger.outcome == outcome)
            .count()
    };
    let mut text: String = events
        .iter()
        .flat_map(describe)
        .map(|line| clean(&line) + "\n")
        .collect();
    text += &format!(
        "{} would start. Nothing was stored or started.\n",
        plural(runs("runs") as u32, "run")
    );
    out.one(&text, &Tested::new(runs("runs"), &events))?;
    Ok(if events.iter().any(|event| !event.problem.is_empty()) {
        exit_codes::INVALID
    } else if runs("refused") > 0 {
        exit_codes::REFUSED
    } else {
        exit_codes::OK
    })
}

fn describe(event: &TestedEvent) -> Vec<String> {
    let TestedEvent {
        line, kind, problem, ..
    } = event;
    if !problem.is_empty() {
        return vec![format!("line {line}: refused: {problem}")];
    }
    if event.event.text.is_empty() {
        return vec![format!("line {line}: ignored by the mapping")];
    }
    let mut lines = vec![
        format!("line {line}: {kind}"),
        format!("  {}", event.event.value()),
    ];
    if event.triggers.is_empty() {
        lines.push(format!("  no published playbook has a trigger for {kind}"));
    }
    lines.extend(event.triggers.iter().flat_map(describe_trigger));
    if event.waits > 0 {
        lines.push(format!("  {} would go on", plural(event.waits, "waiting step")));
    }
    lines.extend(event.notes.iter().map(|note| format!("  note: {note}")));
    lines
}

fn describe_trigger(tested: &TestedTrigger) -> Vec<String> {
    let verdict = match tested.outcome.as_str() {
        "runs" => return describe_run(tested),
        "refused" => "matches, but the run would be refused",
        "dropped" => "matches, but the run would be dropped",
        "waits" => "matches, but the run would wait",
        "deduplicated" => "matches, but starts nothing",
        "counted" => "counts it",
        "no_match" => "does not match",
        "disabled" => "is disabled",
        newer => newer,
    };
    vec![format!("  {} {verdict}: {}", tested.trigger, tested.reason)]
}

fn describe_run(tested: &TestedTrigger) -> Vec<String> {
    let hosts = match (tested.host_count as usize).saturating_sub(tested.hosts.len()) {
        0 if tested.hosts.is_empty() => "none".to_owned(),
        0 => tested.hosts.join(", "),
        more => format!("{} and {more} more", tested.hosts.join(", ")),
    };
    vec![
        format!("  {} would start a run", tested.trigger),
        format!("    inputs  {}", tested.inputs.text),
        format!("    hosts   {hosts}"),
        format!("    steps   {}", tested.steps.join(", ")),
    ]
}
