//! Lists custody records: the archived ones, then those in the state.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::Arc;

use archive::{CustodyKey, Store};
use engine::command::{Custody, CustodyRecord, SubmittedEvidence};
use engine::id::{AgentId, Digest, RunId};
use engine::{State, Timestamp};
use proto::v1;

use super::hosts::LookupPurpose;
use super::{Operators, fill, page, parse};
use crate::api::convert;
use crate::error::ApiError;
use crate::history::EVER;

/// The maximum number of records in one reply.
const RECORDS_MAX: usize = 5_000;

/// A record of either origin. Only those of the page are converted.
enum Record<'a> {
    Collected(Cow<'a, Custody>),
    HandedIn(Cow<'a, SubmittedEvidence>),
}

impl From<CustodyRecord> for Record<'_> {
    fn from(record: CustodyRecord) -> Self {
        match record {
            CustodyRecord::Collected(record) => Record::Collected(Cow::Owned(Arc::unwrap_or_clone(record))),
            CustodyRecord::Submitted(record) => Record::HandedIn(Cow::Owned(Arc::unwrap_or_clone(record))),
        }
    }
}

impl Record<'_> {
    fn kept_at(&self) -> Timestamp {
        match self {
            Record::Collected(record) => record.collected_at,
            Record::HandedIn(record) => record.received_at,
        }
    }

    fn hash_and_path(&self) -> (&Digest, &[u8]) {
        match self {
            Record::Collected(record) => (&record.sha256, &record.path),
            Record::HandedIn(record) => (&record.sha256, record.file.as_bytes()),
        }
    }

    /// `text` is in lower case.
    fn fits(&self, text: &str) -> bool {
        let (sha256, path) = self.hash_and_path();
        let may_be_hash = text.bytes().all(|byte| byte.is_ascii_hexdigit());
        text.is_empty()
            || may_be_hash && sha256.to_string().starts_with(text)
            || convert::path_for_people(path).to_lowercase().contains(text)
    }

    fn run(&self) -> Option<RunId> {
        match self {
            Record::Collected(record) => Some(record.task.run),
            Record::HandedIn(_) => None,
        }
    }

    /// A page of the longest paths must fit into an answer.
    fn weight(&self) -> usize {
        self.hash_and_path().1.len() * 5 / 8
    }

    fn into_owned(self) -> Record<'static> {
        match self {
            Record::Collected(record) => Record::Collected(Cow::Owned(record.into_owned())),
            Record::HandedIn(record) => Record::HandedIn(Cow::Owned(record.into_owned())),
        }
    }

    fn convert(&self, state: &State) -> v1::EvidenceRecord {
        match self {
            Record::Collected(record) => convert::evidence(state, record),
            Record::HandedIn(record) => convert::handed_in(state, record),
        }
    }
}

/// The runs that decide who may see these records. All other records have the scope of their host.
pub(super) fn runs_of_calls<'a>(records: impl Iterator<Item = &'a Custody>) -> Vec<RunId> {
    let leader = Custody::no_host();
    let of_calls = records.filter(|record| record.agent == leader);
    of_calls.map(|record| record.task.run).collect()
}

/// A request, with its names resolved.
struct Listing {
    operator: String,
    run: Option<RunId>,
    agent: Option<AgentId>,
    search: Option<(String, usize)>,
    skip: usize,
}

impl Listing {
    /// None: it is about all runs and hosts.
    fn key(&self) -> Option<CustodyKey> {
        let host = || self.agent.clone().map(CustodyKey::Host);
        self.run.map(CustodyKey::Run).or_else(host)
    }

    fn fits(&self, record: &Custody) -> bool {
        self.run.is_none_or(|run| record.task.run == run)
            && self.agent.as_ref().is_none_or(|agent| record.agent == *agent)
    }

    fn in_state<'a>(&'a self, state: &'a State) -> impl Iterator<Item = &'a Custody> {
        let records: Box<dyn Iterator<Item = _>> = match (&self.run, &self.agent) {
            (Some(run), _) => Box::new(state.evidence_of_run(run)),
            (None, Some(agent)) => Box::new(state.evidence_of_agent(agent)),
            (None, None) => Box::new(state.evidence()),
        };
        records.filter(|record| self.fits(record))
    }

    /// The parts of the archive to read, and how many records are still to skip.
    fn parts(&self, state: &State, store: &Store) -> Result<(Vec<u64>, usize), archive::Error> {
        if let Some(key) = self.key() {
            return Ok((store.custody_parts(&key)?, self.skip));
        }
        let (mut parts, mut skip) = (state.custody_parts().peekable(), self.skip);
        if self.search.is_none() && state.scope_of(&self.operator).is_whole_fleet() {
            // All records count, so the parts of earlier pages need not be read.
            while let Some((_, count)) = parts.next_if(|(_, count)| *count <= skip) {
                skip -= count;
            }
        }
        Ok((parts.map(|(number, _)| number).collect(), skip))
    }

    fn page(&self, state: &State, store: &Store) -> Result<(Vec<Record<'static>>, bool), archive::Error> {
        let (view, (parts, skip)) = (state.view_of(&self.operator), self.parts(state, store)?);
        // Submitted files belong to no run or host.
        let is_about_all = self.key().is_none();
        let is_wanted = |record: &CustodyRecord| {
            record
                .collected()
                .map_or(is_about_all, |record| self.fits(record))
        };
        let mut failure = None;
        let archived = store
            .custody(state, parts, is_wanted)?
            .map_while(|part| part.map_err(|error| failure = Some(error)).ok())
            .flat_map(|part| part.records)
            .map(|(_, record)| Record::from(record));
        let handed_in = state.handed_in().take_while(|_| is_about_all);
        let all = archived
            .chain(handed_in.map(Cow::Borrowed).map(Record::HandedIn))
            .chain(self.in_state(state).map(Cow::Borrowed).map(Record::Collected))
            .filter(|record| match record {
                Record::Collected(record) => view.has_custody(record),
                Record::HandedIn(record) => view.has_submitted(record),
            });
        let (records, more) = match &self.search {
            Some((text, limit)) => {
                let found = newest(all.filter(|record| record.fits(text)), skip + limit + 1);
                fill(found.into_iter().skip(skip), *limit, Record::weight)
            }
            None => fill(all.skip(skip), RECORDS_MAX, Record::weight),
        };
        let records = records.into_iter().map(Record::into_owned).collect();
        failure.map_or(Ok((records, more)), Err)
    }
}

/// The newest first. No more than twice their number are in memory at once.
fn newest<'a>(mut records: impl Iterator<Item = Record<'a>>, count: usize) -> Vec<Record<'a>> {
    let mut kept = Vec::new();
    loop {
        let before = kept.len();
        kept.extend(records.by_ref().take(count));
        if kept.len() == before {
            return kept;
        }
        kept.sort_by_key(|record| Reverse(record.kept_at()));
        kept.truncate(count);
    }
}

impl Operators {
    pub(super) async fn list_evidence(
        &self,
        operator: String,
        asked: v1::ListEvidenceRequest,
    ) -> Result<v1::ListEvidenceReply, ApiError> {
        let listing = Listing {
            run: match asked.run_id.as_str() {
                "" => None,
                id => Some(parse("run_id", id)?),
            },
            agent: match asked.agent_id.as_str() {
                "" => None,
                name => Some(self.agent_named(name, LookupPurpose::Looking).await?),
            },
            search: asked
                .search
                .map(|search| (search.text.to_lowercase(), page(search.limit))),
            skip: asked.skip as usize,
            operator,
        };
        let history = self.history();
        let mut state = history.current().await?;
        // Custody records stay in the state for as long as their run does.
        let (run, is_live) = (
            listing.run,
            listing.run.is_some_and(|id| state.run(&id).is_some()),
        );
        if self.has_scope(&listing.operator) {
            let of_calls = listing
                .run
                .map_or(CustodyKey::Host(Custody::no_host()), CustodyKey::Run);
            state = history.with_custody(state, vec![of_calls]).await?;
            let runs = runs_of_calls(listing.in_state(&state));
            state = history.with_runs(state, runs).await?;
        }
        let state = Arc::new(state);
        let listed = Arc::clone(&state);
        let list = move |store: &Store| listing.page(&listed, store);
        let (records, more) = history.search(state.archive().last, list).await?;
        // Only a run knows the names of its steps.
        let runs = records.iter().filter_map(Record::run).collect();
        let state = history.with_runs(Arc::unwrap_or_clone(state), runs).await?;
        if !is_live {
            history.depend_on(
                run.and_then(|id| state.run(&id))
                    .map_or(EVER, |run| run.created_at),
            );
        }
        let records = records.iter().map(|record| record.convert(&state)).collect();
        Ok(v1::ListEvidenceReply { records, more })
    }
}
