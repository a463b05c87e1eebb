//! Reads the audit: who did what to which host, and the filters over that.
//!
//! A record names tasks by run, step and item. The person, the action and the hosts are looked up in the run, so this
//! also works for the records of version 0.1.0.

use std::collections::BTreeSet;

use serde::Deserialize;

use crate::id::{AgentId, ApprovalId, RunId};
use crate::state::{AuditRecord, Run, State};
use crate::time::Timestamp;

/// Who did what to which hosts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary<'a> {
    /// Who did it, or on whose behalf it was done.
    pub person: Option<&'a str>,
    /// The action of the step that the record is about.
    pub action: Option<&'a str>,
    /// The hosts that it is about.
    pub hosts: BTreeSet<&'a AgentId>,
}

/// A search in the audit. A record must pass every filter that is set.
#[derive(Clone, Debug, Default)]
pub struct Search {
    /// The person searching. A person with a scope sees only records within it, and their own.
    pub reader: String,
    /// Only this run.
    pub run: Option<RunId>,
    /// What this person did or had done, and changes to the person.
    pub person: Option<String>,
    /// Only this host.
    pub host: Option<AgentId>,
    /// An action, a verb, or the noun of either.
    pub action: Option<String>,
    /// Not before this time.
    pub since: Option<Timestamp>,
    /// Before this time.
    pub until: Option<Timestamp>,
}

/// The fields of a record's detail that say what it is about.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Detail {
    step: Option<String>,
    items: Vec<(u32, u32)>,
    hosts: Vec<AgentId>,
    agent: Option<AgentId>,
    approval: Option<ApprovalId>,
    /// In a refusal: what was refused.
    verb: Option<String>,
}

/// The detail of a record about a notice.
#[derive(Deserialize)]
struct NoticeDetail {
    host: AgentId,
}

impl Search {
    /// Whether a record passes the filters that need no state.
    pub fn may_find(&self, record: &AuditRecord) -> bool {
        self.since.is_none_or(|since| record.at >= since)
            && self.until.is_none_or(|until| record.at < until)
            && self
                .run
                .is_none_or(|run| record.subject.parse().is_ok_and(|id: RunId| id == run))
    }

    /// Returns the record's summary if it matches the search.
    pub fn find<'a>(&self, state: &'a State, record: &'a AuditRecord) -> Option<Summary<'a>> {
        if !self.may_find(record) {
            return None;
        }
        let id: Option<RunId> = record.subject.parse().ok();
        let run = id.and_then(|id| state.run(&id));
        // A detail of another shape names no step and no host.
        let detail: Detail = serde_json::from_str(&record.detail).unwrap_or_default();
        let verb = detail.verb.as_deref().unwrap_or(&record.verb);
        let mut summary = summarize(state, record, run, verb, &detail);

        let about_person =
            matches!(noun(verb), "role" | "user" | "certificate").then_some(record.subject.as_str());
        let concerns = |person: &str| [summary.person, about_person].contains(&Some(person));
        let view = state.view_of(&self.reader);
        summary.hosts.retain(|host| view.has_host(host));
        let is_visible = match run {
            // This record tells what a trace has found, and people with a scope may not see the stories of notices.
            _ if verb == "notice.explain" => view.is_whole_fleet(),
            Some(run) => view.has_run(run),
            None => view.is_whole_fleet() || concerns(&self.reader) || !summary.hosts.is_empty(),
        };
        let mut names = [verb, &record.verb].into_iter().chain(summary.action);
        let is_wanted = self.person.as_deref().is_none_or(concerns)
            && self.host.as_ref().is_none_or(|host| summary.hosts.contains(host))
            && self.action.as_deref().is_none_or(|wanted| {
                names.any(|name| name.eq_ignore_ascii_case(wanted) || noun(name) == wanted)
            });
        (is_visible && is_wanted).then_some(summary)
    }
}

fn summarize<'a>(
    state: &'a State,
    record: &'a AuditRecord,
    run: Option<&'a Run>,
    verb: &str,
    detail: &Detail,
) -> Summary<'a> {
    let known = |id: &AgentId| state.agent(id).map(|agent| &agent.id);
    let approval = detail.approval.and_then(|id| state.approval(id));
    let mut summary = Summary {
        person: [&record.actor, &record.subject]
            .into_iter()
            .find_map(|name| name.strip_prefix("operator/")),
        action: None,
        hosts: detail
            .hosts
            .iter()
            .chain(&detail.agent)
            .filter_map(known)
            .collect(),
    };
    // The host comes from the record itself, because the notice's trace targets all hosts, and may have been deleted.
    if noun(verb) == "notice" {
        let notice = serde_json::from_str::<NoticeDetail>(&record.detail);
        summary
            .hosts
            .extend(notice.ok().and_then(|notice| known(&notice.host)));
        return summary;
    }
    let Some(run) = run else {
        match (noun(verb), approval) {
            (_, Some(approval)) => summary
                .hosts
                .extend(approval.change.as_ref().and_then(|change| change.host())),
            ("agent", _) => summary
                .hosts
                .extend(record.subject.parse().ok().and_then(|id| known(&id))),
            ("evidence", _) => {
                if let Ok(sha256) = record.subject.parse() {
                    summary
                        .hosts
                        .extend(state.hosts_of_file(&sha256).filter_map(known));
                }
            }
            _ => {}
        }
        return summary;
    };
    let step = detail
        .step
        .as_deref()
        .and_then(|name| run.step_number(name))
        .or(approval
            .filter(|approval| !approval.is_review())
            .map(|approval| approval.step));
    summary
        .person
        .get_or_insert(step.map_or(run.requester.as_str(), |step| run.asked_by(step)));
    match step {
        Some(step) => {
            summary.action = run.kind(step).1;
            if summary.hosts.is_empty() {
                let ranges = approval.map_or(&detail.items, |approval| &approval.items);
                let items = ranges.iter().flat_map(|&(first, last)| first..=last);
                summary
                    .hosts
                    .extend(items.filter_map(|item| run.agent_of(step, item)));
            }
        }
        None => summary.hosts.extend(run.targets.values().flatten()),
    }
    summary
}

/// `run` of `run.start`.
fn noun(name: &str) -> &str {
    name.split_once('.').map_or(name, |(noun, _)| noun)
}
