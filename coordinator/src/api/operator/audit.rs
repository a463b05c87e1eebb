//! The audit, filtered and page by page.

use std::sync::Arc;

use archive::{AuditCursor as Cursor, AuditRange};
use engine::access::{Denial, Permission};
use engine::audit::{Search, Summary};
use engine::state::history::audit::{AuditRecord, VERBS};
use engine::{State, Timestamp};
use proto::v1;

use super::hosts::LookupPurpose;
use super::users::name;
use super::{Operators, fill, is_filled, page, parse};
use crate::cpu::run_blocking;
use crate::error::{ApiError, invalid};
use crate::history::EVER;

/// The records of the state that are searched at once. Their runs are recalled together.
const SEARCHED_AT_ONCE: usize = 256;
/// Hosts that one record lists.
const HOSTS_MAX: usize = 1_000;

impl Operators {
    pub(super) async fn list_audit(
        &self,
        reader: String,
        asked: v1::ListAuditRequest,
    ) -> Result<v1::ListAuditReply, ApiError> {
        if asked.whole {
            self.control
                .local(|state| check_sees_whole_audit(state, &reader))?;
        }
        let text = |typed: &str| Some(name(typed)).filter(|text| !text.is_empty());
        let time = |ms: u64| (ms > 0).then_some(Timestamp(ms));
        let search = Search {
            reader,
            run: text(&asked.run_id).map(|id| parse("run_id", &id)).transpose()?,
            person: text(asked.person.trim_start_matches("operator/")),
            host: match asked.host.as_str() {
                "" => None,
                host => Some(self.agent_named(host, LookupPurpose::Looking).await?),
            },
            action: text(&asked.action),
            since: time(asked.since_ms),
            until: time(asked.until_ms),
        };
        let cursor = match asked.before_sequence {
            0 => Cursor::After(asked.after_sequence),
            before => Cursor::Before(before),
        };
        let state = self.history().current().await?;
        let reply = self
            .audit_page(&state, &search, cursor, page(asked.limit))
            .await?;
        // An empty answer for a mistyped name would look like a clean record.
        if let Some(person) = search.person.filter(|_| reply.records.is_empty()) {
            self.check_ever_seen(&state, &person).await?;
        }
        if let Some(action) = search.action.filter(|_| reply.records.is_empty()) {
            check_spelling(&state, &action)?;
        }
        Ok(reply)
    }

    async fn audit_page(
        &self,
        state: &State,
        search: &Search,
        start: Cursor,
        limit: usize,
    ) -> Result<v1::ListAuditReply, ApiError> {
        let range = AuditRange {
            run: search.run,
            since: search.since,
            until: search.until,
        };
        let weigh = |record: &v1::AuditRecord| 256 + record.detail_json.len() + 64 * record.hosts.len();
        let (mut cursor, mut found) = (start, Vec::new());
        while !is_filled(&found, limit, weigh) {
            let mut records = self.next_records(state, cursor, range).await?;
            let Some(last) = records.last() else { break };
            let (Cursor::After(at) | Cursor::Before(at)) = &mut cursor;
            *at = last.sequence;
            records.retain(|record| search.may_find(record));
            let runs = records.iter().filter_map(|record| record.subject.parse().ok());
            let state = self.history().with_runs(state.clone(), runs.collect()).await?;
            let search = search.clone();
            let convert = move |record: &Arc<AuditRecord>| {
                let summary = search.find(&state, record)?;
                let detail_json = state.view_of(&search.reader).show_detail(record);
                Some(to_wire(record, detail_json, &summary, &search))
            };
            found.extend(run_blocking(move || Ok(Vec::from_iter(records.iter().filter_map(convert)))).await?);
        }
        let (mut records, is_more) = fill(found.into_iter(), limit, weigh);
        let next_after = match start {
            Cursor::After(_) => records.last().filter(|_| is_more).map_or(0, |last| last.sequence),
            Cursor::Before(_) => {
                records.reverse();
                0
            }
        };
        let oldest = self
            .next_records(state, Cursor::After(0), AuditRange::default())
            .await?;
        Ok(v1::ListAuditReply {
            records,
            next_after,
            head_hash: state.audit_head().to_string(),
            head: head_for(state, &search.reader),
            first_sequence: oldest.first().map_or(0, |first| first.sequence),
            first_at_ms: oldest.first().map_or(0, |first| first.at.0),
        })
    }

    /// The next records from the cursor on, out of the archive or the state. Empty: there are no more.
    async fn next_records(
        &self,
        state: &State,
        cursor: Cursor,
        range: AuditRange,
    ) -> Result<Vec<Arc<AuditRecord>>, ApiError> {
        let own_from = state
            .audit_after(0, 1)
            .next()
            .map_or(u64::MAX, |first| first.sequence);
        let is_before_own = match cursor {
            Cursor::After(at) => at.saturating_add(1) < own_from,
            Cursor::Before(at) => at <= own_from,
        };
        if is_before_own && !state.archive().is_empty() {
            let find = move |store: &archive::Store| store.find_audit(cursor, range);
            let mut records = self.history().search(state.archive().last, find).await?;
            // More may have left the state since it was cloned.
            records.retain(|record| record.sequence < own_from);
            // Only a gap in the sequence can hide lost records.
            let next = match cursor {
                Cursor::After(at) => at + 1,
                Cursor::Before(at) => at.saturating_sub(1),
            };
            if records.first().map_or(0, |first| first.sequence) != next {
                let started = range.run.and_then(|id| Some(state.run(&id)?.created_at));
                self.history().depend_on(started.max(range.since).unwrap_or(EVER));
            }
            if !records.is_empty() {
                return Ok(records);
            }
        }
        let own: Vec<&AuditRecord> = match cursor {
            Cursor::After(at) => state.audit_after(at, SEARCHED_AT_ONCE).collect(),
            Cursor::Before(at) => state.audit_before(at, None).take(SEARCHED_AT_ONCE).collect(),
        };
        Ok(own.into_iter().cloned().map(Arc::new).collect())
    }

    /// With roles off, people act without being known by name.
    async fn check_ever_seen(&self, state: &State, person: &str) -> Result<(), ApiError> {
        let actor = format!("operator/{person}");
        let Err(unknown) = state.check_known(person) else {
            return Ok(());
        };
        let has_acted = state
            .audit_after(0, usize::MAX)
            .any(|record| record.actor == actor);
        let in_archive = self
            .history()
            .search(state.archive().last, move |store| store.has_actor(&actor));
        match has_acted || in_archive.await? {
            true => Ok(()),
            false => {
                self.history().depend_on(EVER);
                Err(unknown.into())
            }
        }
    }
}

/// The newest record, for a person who may read the audit.
pub(super) fn head_for(state: &State, operator: &str) -> Option<v1::AuditHead> {
    state.permits(operator, Permission::View).ok()?;
    Some(v1::AuditHead {
        cluster_id: state.cluster()?.id.to_string(),
        sequence: state.audit_sequence(),
        hash: state.audit_head().to_string(),
    })
}

/// A part of the audit has gaps in its chain, so nobody could verify its export.
pub(super) fn check_sees_whole_audit(state: &State, operator: &str) -> Result<(), Denial> {
    let view = state.view_of(operator);
    match view.is_whole_fleet() {
        true => Ok(()),
        false => Err(view.deny("the whole audit".to_owned(), None)),
    }
}

/// Refuses a name that no record can have, and suggests those that end in the same word.
fn check_spelling(state: &State, name: &str) -> Result<(), ApiError> {
    let actions = state
        .custom_actions()
        .with_built_in()
        .into_iter()
        .map(|action| action.name);
    let known: Vec<&str> = actions
        .chain(VERBS.iter().copied())
        .chain([engine::NOTIFY])
        .collect();
    let is_known = known
        .iter()
        .any(|known| *known == name || known.split('.').next() == Some(name));
    let is_rpc = proto::RPCS
        .iter()
        .any(|path| path.to_ascii_lowercase().ends_with(&format!("/{name}")));
    if is_known || is_rpc || state.playbooks().get(name, None).is_some() {
        return Ok(());
    }
    let mut alike = known.clone();
    alike.retain(|known| known.rsplit('.').next() == name.rsplit('.').next());
    let hint = expr::nearest::hint(name, if alike.is_empty() { known } else { alike });
    Err(invalid(
        "action",
        format!("no action or verb is called {name:.80}; {hint}"),
    ))
}

fn to_wire(
    record: &AuditRecord,
    detail_json: String,
    summary: &Summary<'_>,
    search: &Search,
) -> v1::AuditRecord {
    let others = summary
        .hosts
        .iter()
        .copied()
        .filter(|host| search.host.as_ref() != Some(host));
    v1::AuditRecord {
        sequence: record.sequence,
        index: record.index,
        at_ms: record.at.0,
        actor: record.actor.clone(),
        verb: record.verb.clone(),
        subject: record.subject.clone(),
        detail_json,
        hash: record.hash.to_string(),
        person: summary.person.unwrap_or_default().to_owned(),
        action: summary.action.unwrap_or_default().to_owned(),
        hosts: search
            .host
            .iter()
            .chain(others)
            .take(HOSTS_MAX)
            .map(ToString::to_string)
            .collect(),
        hosts_total: summary.hosts.len() as u32,
    }
}
