//! Finds the objects that the beginning of an id, or `last`, may mean. Only objects within the caller's scope count.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use archive::CustodyKey;
use engine::access::Permission;
use engine::command::incidents::IncidentId;
use engine::command::{Custody, SubmittedEvidence};
use engine::id::{AgentId, Digest, RunId};
use engine::names::NoHost;
use engine::state::Run;
use engine::{State, Timestamp};
use proto::v1::{self, FoundId};

use super::Operators;
use super::hosts::LookupPurpose;
use crate::api::convert::{self, Detail};
use crate::error::{ApiError, invalid};

/// The most objects in one answer.
const FOUND_MAX: usize = 200;
/// The word for the newest object.
const LAST: &str = "last";

impl Operators {
    pub(super) async fn find_ids(
        &self,
        operator: String,
        asked: v1::FindIdsRequest,
    ) -> Result<v1::FindIdsReply, ApiError> {
        if asked.kind == "host" && !asked.to_complete {
            // A name keeps its meaning. Hosts outside the scope must not change the answer, or it would reveal them.
            let named = match self.agent_named(&asked.text, LookupPurpose::Looking).await {
                Ok(id) => vec![id],
                Err(ApiError::Host(NoHost::Several { hosts, .. })) => {
                    hosts.iter().filter_map(|id| id.parse().ok()).collect()
                }
                Err(ApiError::Host(_)) => Vec::new(),
                Err(error) => return Err(error),
            };
            let is_seen = |state: &State| {
                let view = state.view_of(&operator);
                named.iter().any(|id| view.has_host(id))
            };
            if self.control.query(is_seen).await? {
                return Ok(v1::FindIdsReply::default());
            }
        }
        let text = asked.text.to_ascii_lowercase();
        let prefix = (text != LAST).then_some(text.as_str());
        match (asked.kind.as_str(), prefix) {
            ("run", _) => return Ok(reply(self.find_runs(&operator, prefix).await?)),
            ("evidence", _) => return Ok(reply(self.find_evidence(&operator, prefix).await?)),
            ("incident", None) => return Ok(reply(self.last_incident(&operator).await?)),
            _ => {}
        }
        let now = self.control.raft().now();
        let find = |state: &State| -> Result<Vec<FoundId>, ApiError> {
            Ok(match (asked.kind.as_str(), prefix) {
                ("host", _) => hosts(state, &operator, prefix, asked.to_complete),
                ("token", _) => {
                    state.permits(&operator, Permission::Administer)?;
                    tokens(state, prefix)
                }
                ("approval", None) => {
                    let view = state.view_of(&operator);
                    let newest = state.approvals_newest_first().find(|one| view.has_approval(one));
                    let newest = newest.map(|one| convert::approval(state, one, Detail::Listed, now));
                    Vec::from_iter(newest.map(|one| found(one.id, one.sentence)))
                }
                ("approval" | "incident", Some(_)) => {
                    return Err(invalid(
                        "text",
                        "a number has no short form: give it whole, or `last`",
                    ));
                }
                _ => {
                    return Err(invalid(
                        "kind",
                        "write run, host, evidence, token, approval or incident",
                    ));
                }
            })
        };
        Ok(reply(self.control.query(find).await??))
    }

    /// The newest first. `last` is never a child run, because a person thinks of the run that started the child.
    async fn find_runs(&self, operator: &str, prefix: Option<&str>) -> Result<Vec<FoundId>, ApiError> {
        let digits = prefix.map(|prefix| prefix.replace('-', ""));
        let fits = move |id: RunId, is_root: bool| match &digits {
            Some(digits) => begins_with(id.0.as_bytes(), digits) || begins_with(id.short(), digits),
            None => is_root,
        };
        let (history, header_fits) = (self.history(), fits.clone());
        let state = history.current().await?;
        let mut pages = history.runs(state, None, Timestamp(0), move |run| {
            header_fits(run.id, run.is_root)
        });
        let (mut found, wanted) = (Vec::new(), prefix.map_or(1, |_| FOUND_MAX + 1));
        while found.len() < wanted
            && let Some(page) = pages.next().await?
        {
            let runs = page.runs().filter(|run| fits(run.id, run.parent.is_none()));
            let seen = runs.filter(|run| page.state.view_of(operator).has_run(run));
            found.extend(seen.take(wanted - found.len()).map(|run| describe(run, operator)));
        }
        Ok(found)
    }

    async fn find_evidence(&self, operator: &str, prefix: Option<&str>) -> Result<Vec<FoundId>, ApiError> {
        let state = self.history().current().await?;
        let files = archived_evidence(&state, operator, prefix);
        let state = self.history().with_custody(state, files).await?;
        Ok(evidence(&state, operator, prefix))
    }

    async fn last_incident(&self, operator: &str) -> Result<Vec<FoundId>, ApiError> {
        let (state, mut before) = (self.history().current().await?, IncidentId(u64::MAX));
        while let Some(page) = self.history().incidents(&state, before, operator).await? {
            if let Some(newest) = page.seen_by(operator).next() {
                return Ok(vec![found(newest.id, newest.title.clone())]);
            }
            before = page.end();
        }
        Ok(Vec::new())
    }
}

fn reply(mut found: Vec<FoundId>) -> v1::FindIdsReply {
    let more = found.len() > FOUND_MAX;
    found.truncate(FOUND_MAX);
    v1::FindIdsReply { found, more }
}

fn describe(run: &Run, operator: &str) -> FoundId {
    let by = run
        .trigger
        .as_ref()
        .map_or(run.requester.as_str(), |_| "a trigger");
    let about = format!("{}, {}, by {by}", run.manifest().playbook, run.status_name());
    FoundId {
        is_own: run.requester == operator && run.trigger.is_none() && run.batch.is_none(),
        ..found(run.id, about)
    }
}

fn hosts(state: &State, operator: &str, prefix: Option<&str>, to_complete: bool) -> Vec<FoundId> {
    let view = state.view_of(operator);
    let agents = state.agents().filter(|agent| {
        let fits = |prefix| match to_complete {
            true => agent.id.as_str().starts_with(prefix),
            false => is_short_for(prefix, &agent.id),
        };
        prefix.is_none_or(fits) && agent.revoked.is_none() && view.has_host(&agent.id)
    });
    let agents = match prefix {
        Some(_) => agents.take(FOUND_MAX + 1).collect(),
        None => Vec::from_iter(agents.max_by_key(|agent| agent.enrolled_at)),
    };
    let about = |is_online| if is_online { "online" } else { "offline" }.to_owned();
    let agents = agents.into_iter();
    agents
        .map(|agent| found(&agent.id, about(agent.is_online())))
        .collect()
}

/// A prefix must not end within a number: `web-1` is another host than `web-10`, also if there is no `web-1`.
fn is_short_for(prefix: &str, id: &AgentId) -> bool {
    let is_digit = |character: char| character.is_ascii_digit();
    let rest = id.as_str().strip_prefix(prefix);
    !prefix.is_empty() && rest.is_some_and(|rest| !(prefix.ends_with(is_digit) && rest.starts_with(is_digit)))
}

/// The files whose archived custody records [`evidence`] needs.
fn archived_evidence(state: &State, operator: &str, prefix: Option<&str>) -> Vec<CustodyKey> {
    let view = state.view_of(operator);
    let files = state.files_with_archived_custody().filter(|(sha256, _)| {
        prefix.is_none_or(|prefix| begins_with(&sha256.0, prefix)) && view.check_evidence(sha256).is_ok()
    });
    let key = |(sha256, _): (&Digest, Timestamp)| CustodyKey::File(*sha256);
    match prefix {
        Some(_) => files.take(FOUND_MAX + 1).map(key).collect(),
        None => Vec::from_iter(files.max_by_key(|(_, newest)| *newest).map(key)),
    }
}

/// Content that came from several places counts once.
fn evidence(state: &State, operator: &str, prefix: Option<&str>) -> Vec<FoundId> {
    let view = state.view_of(operator);
    let fits = |sha256: &Digest| prefix.is_none_or(|prefix| begins_with(&sha256.0, prefix));
    let collected = state.evidence().rev();
    let collected = collected.filter(|record| fits(&record.sha256) && view.has_custody(record));
    let of_collected = |record: &Custody| {
        let about = format!("{}:{}", record.agent, String::from_utf8_lossy(&record.path));
        found(record.sha256, about)
    };
    let submitted = state.handed_in().rev();
    let submitted = submitted.filter(|file| fits(&file.sha256) && view.has_submitted(file));
    let of_submitted = |file: &SubmittedEvidence| found(file.sha256, file.file.clone());
    if prefix.is_none() {
        // The order of arrival does not tell, because recalled records come last.
        let collected = collected.min_by_key(|record| Reverse(record.kept_since()));
        let submitted = submitted.min_by_key(|file| Reverse(file.received_at));
        let collected = collected.map(|record| (record.kept_since(), of_collected(record)));
        let submitted = submitted.map(|file| (file.received_at, of_submitted(file)));
        let newest = collected.into_iter().chain(submitted).max_by_key(|(at, _)| *at);
        return Vec::from_iter(newest.map(|(_, found)| found));
    }
    let mut seen = BTreeSet::new();
    let all = collected.map(of_collected).chain(submitted.map(of_submitted));
    all.filter(|found| seen.insert(found.id.clone()))
        .take(FOUND_MAX + 1)
        .collect()
}

fn tokens(state: &State, prefix: Option<&str>) -> Vec<FoundId> {
    let tokens = match prefix {
        Some(prefix) => {
            let fitting = state.tokens().filter(|token| token.id.starts_with(prefix));
            fitting.take(FOUND_MAX + 1).collect()
        }
        None => Vec::from_iter(state.tokens().max_by_key(|token| token.created_at)),
    };
    let tokens = tokens.into_iter();
    tokens
        .map(|token| found(&token.id, format!("made by {}", token.created_by)))
        .collect()
}

/// Whether the bytes, written in hexadecimal, begin with these digits.
fn begins_with(bytes: &[u8], digits: &str) -> bool {
    let mut nibbles = bytes.iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
    let mut digits = digits.chars().map(|digit| digit.to_digit(16));
    digits.all(|digit| digit.is_some() && digit == nibbles.next().map(u32::from))
}

fn found(id: impl ToString, about: String) -> FoundId {
    FoundId {
        id: id.to_string(),
        about,
        is_own: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_of_a_host_never_ends_within_a_number() {
        let id: AgentId = "web-10-berlin".parse().unwrap();
        for (prefix, fits) in [
            ("w", true),
            ("web-", true),
            ("web-10", true),
            ("web-1", false),
            ("", false),
        ] {
            assert_eq!(is_short_for(prefix, &id), fits, "{prefix}");
        }
    }

    #[test]
    fn begins_with_compares_half_bytes() {
        for (digits, fits) in [
            ("", true),
            ("a", true),
            ("ab0", true),
            ("ab1", false),
            ("ab0c0", false),
            ("ab0cx", false),
        ] {
            assert_eq!(begins_with(&[0xab, 0x0c], digits), fits, "{digits}");
        }
    }
}
