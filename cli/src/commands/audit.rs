//! `audit list`.

use client::{Api, Client, view};
use proto::v1::{ListAuditReply, ListAuditRequest};

use crate::{
    args::Audit,
    compat,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, column, moment, print_stderr},
};

/// Records per page.
const PAGE: u32 = 500;
/// Hosts that a row names; `-o json` has more.
const HOSTS_SHOWN: usize = 3;

pub async fn run(out: Output, client: &mut Client, command: Audit) -> Result<u8> {
    let Audit::List {
        after,
        newest,
        limit,
        run,
        person,
        chosen,
        action,
        since,
        until,
    } = command;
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
            true => newest_of(client, limit, &filter).await?,
            false => records_after(client, after.unwrap_or(0), limit, &filter).await?,
        };
        found = merge(found, more, limit as usize, newest);
    }
    if is_filtered && compat::ignores_audit_filters(&found) {
        let what = format!("{} can filter the audit only by --run", client.endpoint());
        return Err(CliError::new(exit_codes::REFUSED, what).with_hint("upgrade that coordinator"));
    }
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

/// Fetches up to `limit` records that match the filter, oldest first, as one page.
pub(crate) async fn records_after(
    client: &mut Client,
    mut after: u64,
    limit: u32,
    filter: &ListAuditRequest,
) -> Result<ListAuditReply> {
    let mut found = ListAuditReply::default();
    while (found.records.len() as u32) < limit {
        let request = ListAuditRequest {
            after_sequence: after,
            limit: PAGE.min(limit - found.records.len() as u32),
            ..filter.clone()
        };
        let mut page = client.call(Api::list_audit, &request).await?;
        found.records.append(&mut page.records);
        found = ListAuditReply {
            records: found.records,
            ..page
        };
        // A page may be empty and yet not be the last, where records are filtered.
        if found.next_after <= after {
            found.next_after = 0;
            break;
        }
        after = found.next_after;
    }
    Ok(found)
}

/// The newest records that pass the filter, in their order, as one page.
async fn newest_of(client: &mut Client, limit: u32, filter: &ListAuditRequest) -> Result<ListAuditReply> {
    let mut found = ListAuditReply::default();
    while (found.records.len() as u32) < limit {
        let before_sequence = found.records.first().map_or(u64::MAX, |oldest| oldest.sequence);
        let request = ListAuditRequest {
            limit: PAGE.min(limit - found.records.len() as u32),
            before_sequence,
            ..filter.clone()
        };
        let page = client.call(Api::list_audit, &request).await?;
        (found.first_sequence, found.first_at_ms) = (page.first_sequence, page.first_at_ms);
        if page.records.is_empty() || compat::repeats_audit_page(&page, before_sequence) {
            break;
        }
        found.records.splice(0..0, page.records);
    }
    Ok(found)
}

fn row(record: &view::AuditRecord, wanted_hosts: &[String]) -> [String; 8] {
    let (actor, person) = (&record.actor, record.person.as_str());
    let who = match person.is_empty() || actor.strip_prefix("operator/") == Some(person) {
        true => actor.clone(),
        false => format!("{actor} for {person}"),
    };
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
        who,
        record.verb.clone(),
        record.action.clone(),
        hosts,
        record.subject.clone(),
        record.detail.text.clone(),
    ]
}
