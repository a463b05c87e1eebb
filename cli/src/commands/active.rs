//! `active`: the measures in force.

use client::{Api, Client, view};
use proto::v1::{ListActiveReply, ListActiveRequest};

use crate::{
    args::Active,
    error::Result,
    exit_codes,
    output::{Output, column, plural},
};

pub async fn run(out: Output, client: &mut Client, args: Active) -> Result<u8> {
    // A list of all hosts would hide the accounts and blocks behind connections.
    let hosts = match args.chosen.all && args.chosen.select.is_empty() {
        true => None,
        false => super::hosts::filter(client, &args.chosen).await?,
    };
    let mut all = ListActiveReply::default();
    for host in hosts.unwrap_or_else(|| vec![String::new()]) {
        let request = ListActiveRequest {
            host,
            run_id: args.run.clone(),
            kinds: args.kind.clone(),
            limit: 0,
            lost_first: false,
        };
        let mut reply = client.call(Api::list_active, &request).await?;
        all.measures.append(&mut reply.measures);
        all = ListActiveReply {
            measures: all.measures,
            left_out: all.left_out + reply.left_out,
            ..reply
        };
    }
    let active = view::Active::new(&all);
    let columns = [
        column::name("kind"),
        column::name("where"),
        column::text("what"),
        column::name("left"),
        column::status("asked"),
        column::status("observed"),
        column::id("run"),
        column::text("other runs").extra(),
        column::text("incidents").extra(),
    ];
    out.list(&active.measures, columns, |measure| {
        let mut runs = measure.run_ids().into_iter();
        [
            measure.kind.clone(),
            place(measure),
            measure.subject.clone(),
            left(measure),
            measure.asked_text().to_owned(),
            measure.observed_text().to_owned(),
            runs.next().unwrap_or_default().to_owned(),
            Vec::from_iter(runs).join(","),
            measure.incidents.join(","),
        ]
    })?;
    if active.left_out > 0 {
        super::warn(&[format!(
            "{} more are not shown: narrow the list with --host, --run or --kind",
            active.left_out
        )]);
    }
    if active.forgotten_runs > 0 {
        super::warn(&[format!(
            "what {} did over connections is missing, because old tasks were dropped: see `cordon audit list`",
            plural(active.forgotten_runs, "run")
        )]);
    }
    Ok(exit_codes::OK)
}

fn place(measure: &view::Measure) -> String {
    match &measure.connection {
        Some(connection) => format!("via {connection}"),
        None => measure.host.clone().unwrap_or_default(),
    }
}

fn left(measure: &view::Measure) -> String {
    match measure.left_ms {
        None => "-".to_owned(),
        Some(_) if measure.is_host_away() => "?".to_owned(),
        Some(left_ms) => super::agent::time_left(left_ms),
    }
}
