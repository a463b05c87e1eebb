//! Evidence, as operators list, read, verify and delete it.

use std::cmp::Reverse;

use engine::command::{AccessCommand, Custody, Kept, RetentionCommand, SubmittedEvidence};
use engine::id::{AgentId, Digest, RunId};
use engine::{Command, State, Timestamp};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use proto::v1;
use tonic::Status;

use super::hosts::LookupPurpose;
use super::{Operators, fill, page, parse};
use crate::api::convert;
use crate::error::{ApiError, invalid};
use crate::evidence::EvidenceError;

/// The maximum number of records in one reply.
const RECORDS_MAX: usize = 5_000;

/// A record of either origin. Only those of the page are converted.
#[derive(Clone, Copy)]
enum Record<'a> {
    Collected(&'a Custody),
    HandedIn(&'a SubmittedEvidence),
}

impl Record<'_> {
    fn kept_at(self) -> Timestamp {
        match self {
            Record::Collected(record) => record.collected_at,
            Record::HandedIn(record) => record.received_at,
        }
    }

    /// `text` is in lower case.
    fn fits(self, text: &str) -> bool {
        let (sha256, path): (&Digest, &[u8]) = match self {
            Record::Collected(record) => (&record.sha256, &record.path),
            Record::HandedIn(record) => (&record.sha256, record.file.as_bytes()),
        };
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
        match self {
            Record::Collected(record) => record.path.len() * 5 / 8,
            Record::HandedIn(record) => record.file.len() * 5 / 8,
        }
    }

    fn convert(self, state: &State) -> v1::EvidenceRecord {
        match self {
            Record::Collected(record) => convert::evidence(state, record),
            Record::HandedIn(record) => convert::handed_in(state, record),
        }
    }
}

fn collected<'a>(
    state: &'a State,
    run: Option<RunId>,
    agent: Option<&'a AgentId>,
) -> impl Iterator<Item = &'a Custody> {
    let records: Box<dyn Iterator<Item = _>> = match (run, agent) {
        (Some(run), _) => Box::new(state.evidence_of_run(&run)),
        (None, Some(agent)) => Box::new(state.evidence_of_agent(agent)),
        (None, None) => Box::new(state.evidence()),
    };
    records.filter(move |record| agent.is_none_or(|agent| record.agent == *agent))
}

/// The runs that decide who may see these records. All other records have the scope of their host.
pub(super) fn runs_of_calls<'a>(records: impl Iterator<Item = &'a Custody>) -> Vec<RunId> {
    let leader = Custody::no_host();
    let of_calls = records.filter(|record| record.agent == leader);
    of_calls.map(|record| record.task.run).collect()
}

fn page_of<'a>(
    state: &'a State,
    operator: &'a str,
    asked: &v1::ListEvidenceRequest,
    run: Option<RunId>,
    agent: Option<&'a AgentId>,
) -> (Vec<Record<'a>>, bool) {
    let view = state.view_of(operator);
    let collected = collected(state, run, agent).filter(|record| view.has_custody(record));
    // Submitted files belong to no run or host.
    let all = run.is_none() && agent.is_none();
    let handed_in = state.handed_in().filter(|file| all && view.has_submitted(file));
    let mut all: Box<dyn Iterator<Item = _>> = Box::new(
        handed_in
            .map(Record::HandedIn)
            .chain(collected.map(Record::Collected)),
    );
    let mut limit = RECORDS_MAX;
    if let Some(search) = &asked.search {
        let text = search.text.to_lowercase();
        let mut found = Vec::from_iter(all.filter(|record| record.fits(&text)));
        found.sort_by_cached_key(|record| Reverse(record.kept_at()));
        (all, limit) = (Box::new(found.into_iter()), page(search.limit));
    }
    fill(all.skip(asked.skip as usize), limit, Record::weight)
}

impl Operators {
    pub(super) async fn list_evidence(
        &self,
        operator: String,
        asked: v1::ListEvidenceRequest,
    ) -> Result<v1::ListEvidenceReply, ApiError> {
        let run: Option<RunId> = match asked.run_id.as_str() {
            "" => None,
            id => Some(parse("run_id", id)?),
        };
        let agent: Option<AgentId> = match asked.agent_id.as_str() {
            "" => None,
            name => Some(self.agent_named(name, LookupPurpose::Looking).await?),
        };
        let mut state = self.history().current().await?;
        if self.has_scope(&operator) {
            let runs = runs_of_calls(collected(&state, run, agent.as_ref()));
            state = self.history().with_runs(state, runs).await?;
        }
        let (records, more) = page_of(&state, &operator, &asked, run, agent.as_ref());
        // Only a run knows the names of its steps.
        let runs = records.iter().filter_map(|record| record.run()).collect();
        let with_runs = self.history().with_runs(state.clone(), runs).await?;
        let records = records
            .into_iter()
            .map(|record| record.convert(&with_runs))
            .collect();
        Ok(v1::ListEvidenceReply { records, more })
    }

    pub(super) async fn get_evidence(
        &self,
        operator: String,
        asked: v1::GetEvidenceRequest,
    ) -> Result<BoxStream<'static, Result<v1::EvidenceData, Status>>, ApiError> {
        let digest: Digest = parse("sha256", &asked.sha256)?;
        let content = self.evidence.read(digest, asked.offset_bytes).await?;
        // The read above has brought this node's state up to date.
        if !asked.into_archive && self.control.local(|state| state.is_quarantined(&digest)) {
            return Err(EvidenceError::Quarantined(digest).into());
        }
        self.submit_access(operator, "", AccessCommand::ReadEvidence { sha256: digest })
            .await?;
        let size_bytes = content.size_bytes;
        let first = v1::EvidenceData {
            data: bytes::Bytes::new(),
            size_bytes,
        };
        let data = content
            .data
            .map_ok(move |data| v1::EvidenceData { data, size_bytes });
        let data = data.map_err(|error| Status::from(ApiError::from(error)));
        // The first message carries the size, even for an empty file.
        Ok(futures::stream::once(async { Ok(first) }).chain(data).boxed())
    }

    pub(super) async fn delete_evidence(
        &self,
        operator: String,
        asked: v1::DeleteEvidenceRequest,
    ) -> Result<v1::DeleteEvidenceReply, ApiError> {
        let of = match (asked.sha256.as_str(), asked.run_id.as_str()) {
            (sha256, "") => Kept::File(parse("sha256", sha256)?),
            ("", run) => Kept::Run(parse("run_id", run)?),
            _ => return Err(invalid("run_id", "name a file or a run, not both")),
        };
        let reason = asked.reason;
        let command = Command::Retention(Box::new(RetentionCommand::Delete { of, reason }));
        self.submit(operator, &asked.request_id, command).await?;
        let records_left = self.control.query(|state| state.custody_count(of)).await? as u64;
        Ok(v1::DeleteEvidenceReply { records_left })
    }

    pub(super) async fn verify_evidence(
        &self,
        _: String,
        asked: v1::VerifyEvidenceRequest,
    ) -> Result<v1::VerifyEvidenceReply, ApiError> {
        let found = self.evidence.verify(parse("sha256", &asked.sha256)?).await?;
        let (ok, copies_wanted) = (found.is_ok(), found.copies_wanted as u32);
        let copies = self.control.local(|state| {
            let copy = |check: crate::evidence::read::CopyCheck| v1::EvidenceCopy {
                node_id: state.holder_name(check.node),
                present: check.present,
                verified: check.verified,
                problem: check.problem.unwrap_or_default(),
            };
            found.copies.into_iter().map(copy).collect()
        });
        Ok(v1::VerifyEvidenceReply {
            copies,
            ok,
            copies_wanted,
        })
    }
}
