//! `audit list|export|verify`.

mod export;
pub mod heads;
mod verify;

use client::{Client, audit, view};
use proto::v1::{ListAuditReply, ListAuditRequest};

use crate::{
    args::{Audit, Global, ListAudit},
    error::Result,
    exit_codes,
    output::{Format, Output, column, moment, print_stderr},
};

/// Hosts that a row names; `-o json` has more.
const HOSTS_SHOWN: usize = 3;

pub fn run(out: Output, global: &Global, command: Audit) -> Result<u8> {
    match command {
        Audit::List(args) => super::with_client(global, async |client| list(out, global, client, args).await),
        Audit::Export { to } => {
            super::with_client(global, async |client| export::run(out, global, client, &to).await)
        }
        Audit::Verify { file } => verify::run(out, global, &file),
    }
}

async fn list(out: Output, global: &Global, client: &mut Client, args: ListAudit) -> Result<u8> {
    let ListAudit {
        after,
        newest,
        limit,
        mut run,
        person,
        chosen,
        action,
        since,
        until,
    } = args;
    super::ids::run(client, &mut run).await?;
    super::check_span(since, until)?;
    let is_filtered = person.is_some() || chosen.is_given() || action.is_some() || since.or(until).is_some();
    let filter = ListAuditRequest {
        run_id: run,
        person: person.unwrap_or_default(),
        action: action.unwrap_or_default(),
        since_ms: since.unwrap_or(0),
        until_ms: until.unwrap_or(0),
        ..ListAuditRequest::default()
    };
    // Scripts page forward from the oldest record, so only tables default to the newest.
    let newest = newest || (after.is_none() && out.format == Format::Table);
    let hosts = super::hosts::filter(client, &chosen).await?;
    let hosts = hosts.unwrap_or_else(|| vec![String::new()]);
    let mut found = ListAuditReply::default();
    for host in &hosts {
        let filter = ListAuditRequest {
            host: host.clone(),
            ..filter.clone()
        };
        let more = match newest {
            true => audit::newest(client, limit, &filter).await?,
            false => audit::records_after(client, after.unwrap_or(0), limit, &filter).await?,
        };
        found = merge(found, more, limit as usize, newest);
    }
    heads::remember(global, found.head.as_ref());
    let records: Vec<view::AuditRecord> = view::list(&found.records);
    let columns = [
        column::name("sequence"),
        column::time("at"),
        column::text("who"),
        column::name("what"),
        column::text("action").extra(),
        column::text("hosts"),
        column::id("whom").extra(),
        column::text("detail").extra(),
    ];
    out.list(&records, columns, |record| row(record, &hosts))?;
    if newest && found.records.len() as u32 == limit {
        print_stderr(format_args!(
            "these are the newest {limit}; --limit shows more, --after 0 begins with the oldest"
        ));
    } else if is_filtered && found.next_after > 0 {
        print_stderr(format_args!(
            "there may be more: go on with --after {}",
            found.next_after
        ));
    }
    let begins = format!(
        "the audit begins with record {} at {}",
        found.first_sequence,
        moment(found.first_at_ms)
    );
    match found.first_sequence {
        1 if out.format == Format::Table => print_stderr(begins),
        0 | 1 => {}
        _ => print_stderr(format_args!("{begins}; the cluster no longer has older ones")),
    }
    Ok(exit_codes::OK)
}

/// Joins the records of two hosts, and keeps the newest or the oldest `limit` of them.
fn merge(before: ListAuditReply, mut all: ListAuditReply, limit: usize, newest: bool) -> ListAuditReply {
    if before.records.is_empty() {
        return all;
    }
    all.records.extend(before.records);
    all.records.sort_by_key(|record| record.sequence);
    all.records.dedup_by_key(|record| record.sequence);
    let surplus = all.records.len().saturating_sub(limit);
    if newest {
        all.records.drain(..surplus);
    } else if surplus > 0 || before.next_after > 0 || all.next_after > 0 {
        all.records.truncate(limit);
        all.next_after = all.records.last().map_or(0, |last| last.sequence);
    }
    all
}

fn row(record: &view::AuditRecord, wanted_hosts: &[String]) -> [String; 8] {
    let mut named: Vec<&str> = record.hosts.iter().map(String::as_str).collect();
    named.sort_by_key(|host| {
        !wanted_hosts
            .iter()
            .any(|wanted| host.eq_ignore_ascii_case(wanted))
    });
    named.truncate(HOSTS_SHOWN);
    let hosts = match (record.hosts_total as usize).saturating_sub(named.len()) {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    };
    [
        record.sequence.to_string(),
        moment(record.at_ms),
        record.who(),
        record.verb.clone(),
        record.action.clone(),
        hosts,
        record.subject.clone(),
        record.detail.text.clone(),
    ]
}
