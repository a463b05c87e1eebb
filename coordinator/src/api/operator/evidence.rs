//! Evidence, as operators read, verify and delete it.

use archive::{CustodyKey, Store, first_custody};
use catalogue::Json as _;
use engine::command::{AccessCommand, Kept, RetentionCommand};
use engine::id::Digest;
use engine::limits::DELETED_AT_ONCE_MAX;
use engine::{Command, Refusal, State};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use proto::v1;
use tonic::Status;

use super::{Operators, parse};
use crate::error::{ApiError, invalid};
use crate::evidence::EvidenceError;
use crate::history::EVER;

impl Operators {
    pub(super) async fn get_evidence(
        &self,
        operator: String,
        asked: v1::GetEvidenceRequest,
    ) -> Result<BoxStream<'static, Result<v1::EvidenceData, Status>>, ApiError> {
        let digest: Digest = parse("sha256", &asked.sha256)?;
        let content = self.evidence.read(digest, asked.offset_bytes).await?;
        // The read above has brought this node's state up to date.
        // A pack would give its lists without their checks and audit records.
        if self.control.local(|state| state.is_pack(&digest)) {
            return Err(EvidenceError::NotFound(digest).into());
        }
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

    pub(super) async fn get_mail(
        &self,
        operator: String,
        asked: v1::GetMailRequest,
    ) -> Result<v1::GetMailReply, ApiError> {
        let sha256: Digest = parse("sha256", &asked.sha256)?;
        // This makes the same checks and the same record as any other look at the file.
        let look = v1::GetEvidenceRequest {
            sha256: asked.sha256,
            ..Default::default()
        };
        drop(self.get_evidence(operator, look).await?);
        let read = Box::pin(crate::actions::email::read(&self.actions, sha256)).await;
        let (parsed, text) =
            read.map_err(|error| Refusal::State(format!("the mail cannot be shown: {error}")))?;
        Ok(v1::GetMailReply {
            parsed_json: parsed.to_json().to_string(),
            text,
        })
    }

    pub(super) async fn delete_evidence(
        &self,
        operator: String,
        asked: v1::DeleteEvidenceRequest,
    ) -> Result<v1::DeleteEvidenceReply, ApiError> {
        let (of, key) = match (asked.sha256.as_str(), asked.run_id.as_str()) {
            (sha256, "") => parse("sha256", sha256).map(|file| (Kept::File(file), CustodyKey::File(file)))?,
            ("", run) => parse("run_id", run).map(|run| (Kept::Run(run), CustodyKey::Run(run)))?,
            _ => return Err(invalid("run_id", "name a file or a run, not both")),
        };
        self.bring_back(of, key.clone()).await?;
        let reason = asked.reason;
        let command = Command::Retention(Box::new(RetentionCommand::Delete { of, reason }));
        self.submit(operator, &asked.request_id, command).await?;
        let state = Box::new(self.history().current().await?);
        let last = state.archive().last;
        let count = move |store: &Store| -> Result<usize, archive::Error> {
            let mut parts = store.custody_of(&state, &key)?;
            parts.try_fold(state.custody_count(of), |sum, part| Ok(sum + part?.records.len()))
        };
        let records_left = self.history().search(last, count).await? as u64;
        Ok(v1::DeleteEvidenceReply { records_left })
    }

    /// Returns as many records from the archive as one deletion takes. One more tells the approvers that some will be left.
    /// Refuses a file that would stay, because some of its records are lost.
    async fn bring_back(&self, of: Kept, key: CustodyKey) -> Result<(), ApiError> {
        let state = Box::new(self.history().current().await?);
        let (last, wanted) = (
            state.archive().last,
            (DELETED_AT_ONCE_MAX + 1).saturating_sub(state.custody_count(of)),
        );
        let is_archived_run = matches!(of, Kept::Run(id) if state.run(&id).is_none());
        let find = move |store: &Store| first_custody(store.custody_of(&state, &key)?, wanted);
        let parts = self.history().search(last, find).await?;
        if is_archived_run {
            self.history().depend_on(EVER);
        }
        let is_all = parts.iter().map(|part| part.records.len()).sum::<usize>() < wanted;
        self.evidence.bring_back(parts).await?;
        let Kept::File(sha256) = of else {
            return Ok(());
        };
        let has_archived = |state: &State| state.has_archived_custody(&sha256);
        match is_all && self.control.query(has_archived).await? {
            true => Err(ApiError::Refused(Refusal::State(format!(
                "some custody records of {of} cannot be read from the archive, so a legal hold may cover it: \
                 `cordon status` says what is wrong"
            )))),
            false => Ok(()),
        }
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
