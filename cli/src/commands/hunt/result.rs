//! The end of a hunt: what was searched, what was not, and the verdict.

use adhoc::hunt::{Conclusion, Host, Verdict};
use catalogue::{
    Gap,
    indicators::{Counts, Match, Scanned},
};
use client::view;

use crate::{
    commands::lists::Summary,
    error::Result,
    exit_codes,
    output::{Output, clean},
};

client::view! {
    struct Answer(run: &view::Run, verdict: &'static str, lists: &[Summary], unread: u64, accepted: bool, hosts: &[Host]) {
        run_id: String = run.id.clone(), status: view::RunStatus, verdict: &'static str = verdict,
        lists: Vec<Summary> = lists.to_vec(), unread: u64 = unread, unread_accepted: bool = accepted,
        hosts: Vec<HostAnswer> = view::list(hosts), left_out: Vec<String>,
    }

    /// The values are passed on as the host reported them.
    struct HostAnswer(host: &Host) {
        agent_id: String = host.id.clone(), coverage: &'static str = coverage(host), found: u64 = host.found(),
        not_searched: Vec<String> = host.gaps.clone(),
        searched: Option<Counts> = host.output.as_ref().map(|output| output.searched.clone()),
        record_since_ms: Option<u64> = host.output.as_ref().and_then(|output| output.record_since_ms),
        matches_not_listed: u64 = host.not_listed(), list_error: Option<String>,
        matches: Vec<Match> = host.matches().to_vec(),
        roots: Vec<String> = list(host, |output| &output.roots),
        skipped: Vec<Gap> = list(host, |output| &output.skipped),
        kinds_not_searched: Vec<String> = list(host, |output| &output.kinds_not_searched),
    }
}

pub(super) fn show(
    out: Output,
    run: &view::Run,
    hosts: Vec<Host>,
    lists: &[Summary],
    accept_unread: bool,
) -> Result<u8> {
    let Conclusion {
        verdict,
        sentence,
        coverage: mut lines,
        unread,
        is_unread_accepted: is_accepted,
    } = Conclusion::new(run, &hosts, accept_unread);
    if unread > 0 && !is_accepted {
        lines.push("  Correct the list, name its columns with --column, or give --accept-unread.".to_owned());
    }
    let (verdict, code) = match verdict {
        Verdict::Found => ("found", exit_codes::FOUND),
        Verdict::Incomplete => ("incomplete", exit_codes::INCOMPLETE),
        Verdict::NotFound => ("not_found", exit_codes::OK),
    };
    lines.push(sentence);
    let text = lines.iter().map(|line| clean(line) + "\n").collect::<String>();
    let answer = Answer::new(run, verdict, lists, unread, is_accepted, &hosts);
    out.one(&text, &answer)?;
    Ok(code)
}

fn coverage(host: &Host) -> &'static str {
    match host.output {
        None => "none",
        Some(_) if host.is_complete() => "complete",
        Some(_) => "partial",
    }
}

fn list<T: Clone>(host: &Host, field: fn(&Scanned) -> &Vec<T>) -> Vec<T> {
    host.output.as_ref().map(field).cloned().unwrap_or_default()
}
