//! The audit, filtered and page by page.

use engine::access::{Denial, Permission};
use engine::audit::{Search, Summary};
use engine::state::audit::{AuditRecord, VERBS};
use engine::{State, Timestamp};
use proto::v1;

use super::hosts::LookupPurpose;
use super::plans::run_blocking;
use super::users::name;
use super::{Operators, fill, page, parse};
use crate::control::Control;
use crate::error::{ApiError, invalid};

/// The number of records searched per hold of the state lock. The log is applied in between.
const SEARCHED_AT_ONCE: usize = 256;
/// Hosts that one record lists.
const HOSTS_MAX: usize = 1_000;

/// Where a search continues.
#[derive(Clone, Copy)]
enum Cursor {
    After(u64),
    Before(u64),
}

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
        let control = self.control.clone();
        run_blocking(move || {
            let reply = read_page(&control, &search, cursor, page(asked.limit));
            // An empty answer for a mistyped name would look like a clean record.
            if let Some(person) = search.person.filter(|_| reply.records.is_empty()) {
                control.local(|state| check_ever_seen(state, &person))?;
            }
            if let Some(action) = search.action.filter(|_| reply.records.is_empty()) {
                control.local(|state| check_spelling(state, &action))?;
            }
            Ok(reply)
        })
        .await
    }
}

fn read_page(control: &Control, search: &Search, start: Cursor, limit: usize) -> v1::ListAuditReply {
    let (head, last, first) = control.local(|state| {
        let first = state
            .audit_after(0, 1)
            .next()
            .map(|first| (first.sequence, first.at.0));
        (
            state.audit_head(),
            state.audit_sequence(),
            first.unwrap_or_default(),
        )
    });
    let mut cursor = start;
    let found = std::iter::from_fn(|| control.local(|state| search_part(state, search, &mut cursor, last)));
    let weigh = |record: &v1::AuditRecord| 256 + record.detail_json.len() + 64 * record.hosts.len();
    let (mut records, is_more) = fill(found.flatten(), limit, weigh);
    let next_after = match start {
        Cursor::After(_) => records.last().filter(|_| is_more).map_or(0, |last| last.sequence),
        Cursor::Before(_) => {
            records.reverse();
            0
        }
    };
    v1::ListAuditReply {
        records,
        next_after,
        head_hash: head.to_string(),
        head: control.local(|state| head_for(state, &search.reader)),
        first_sequence: first.0,
        first_at_ms: first.1,
    }
}

/// Searches the next records up to `last`, and moves the cursor past them. None: there are no more.
fn search_part(
    state: &State,
    search: &Search,
    cursor: &mut Cursor,
    last: u64,
) -> Option<Vec<v1::AuditRecord>> {
    let records: Vec<&AuditRecord> = match *cursor {
        Cursor::After(at) => state
            .audit_after(at.min(last), SEARCHED_AT_ONCE)
            .filter(|record| record.sequence <= last)
            .collect(),
        Cursor::Before(at) => state
            .audit_before(at.min(last + 1), None)
            .take(SEARCHED_AT_ONCE)
            .collect(),
    };
    let (Cursor::After(at) | Cursor::Before(at)) = cursor;
    *at = records.last()?.sequence;
    let found = |record: &AuditRecord| {
        let summary = search.find(state, record)?;
        let detail_json = state.view_of(&search.reader).show_detail(record);
        Some(to_wire(record, detail_json, &summary, search))
    };
    Some(records.into_iter().filter_map(found).collect())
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
    let actions = catalogue::all().iter().map(|action| action.name);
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

/// With roles off, people act without being known by name.
fn check_ever_seen(state: &State, person: &str) -> Result<(), engine::Refusal> {
    let actor = format!("operator/{person}");
    match state
        .audit_after(0, usize::MAX)
        .any(|record| record.actor == actor)
    {
        true => Ok(()),
        false => state.check_known(person),
    }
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
