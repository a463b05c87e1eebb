//! `run timeline`: who did what to a run, and when, in words.

use client::{
    Client,
    audit::records_after,
    timeline::{Entry, places},
    view,
};
use proto::v1::{ListAuditReply, ListAuditRequest};

use super::run::get;
use crate::{
    error::Result,
    exit_codes,
    output::{Output, column, moment, print_stderr},
};

pub async fn timeline(out: Output, client: &mut Client, id: String, after: u64, limit: u32) -> Result<u8> {
    // This fails for an unknown run, and returns the id as the audit spells it.
    let run = get(client, id).await?;
    let filter = ListAuditRequest {
        run_id: run.id.clone(),
        ..ListAuditRequest::default()
    };
    let ListAuditReply {
        records, next_after, ..
    } = records_after(client, after, limit, &filter).await?;
    if after == 0 && records.first().is_none_or(|first| first.verb != "run.start") {
        print_stderr(
            "note: the cluster no longer has the oldest records of this run; it keeps the newest of all runs",
        );
    }
    let places = places(client, &run.id).await?;
    let entry = |record: view::AuditRecord| Entry::new(&record, record.detail.value(), &places);
    let entries: Vec<Entry> = records.iter().map(view::AuditRecord::new).map(entry).collect();
    out.list(
        &entries,
        [
            column::text("sequence").extra(),
            column::time("at"),
            column::text("who"),
            column::text("step"),
            column::text("what"),
        ],
        |entry| {
            [
                entry.sequence.to_string(),
                moment(entry.at_ms),
                entry.who.clone(),
                entry.step.clone(),
                entry.what.clone(),
            ]
        },
    )?;
    if next_after > 0 {
        print_stderr(format_args!("there is more: go on with --after {next_after}"));
    }
    Ok(exit_codes::OK)
}
