//! Submitted files: stored as evidence, then evaluated as an event.

use std::sync::Arc;

use bytes::Bytes;
use connect::{codes, parser};
use engine::access::Permission;
use engine::command::SubmittedEvidence;
use engine::events::{Event, Source, read_any};
use engine::id::{Digest, RequestId};
use playbook::YaraRules;
use proto::limits::{INSTALLER_SUBMISSION, SUBMISSION_BYTES_MAX, SUBMISSION_CHUNK_BYTES_MAX};
use proto::v1;
use serde_json::{Map, Value, json};
use tokio::sync::Semaphore;
use tonic::{Status, Streaming};

use super::{Operators, parse_json, request};
use crate::cpu::CpuPermit;
use crate::error::{ApiError, invalid};
use crate::evidence::submitted::{PendingSubmission, ReceivedFile};

/// The media type of a file about which nothing is known.
const UNKNOWN_MEDIA: &str = "application/octet-stream";

/// What it takes to store a file that starts nothing. Admins publish rule sets, so they may store rules.
pub(super) fn permission_to_store(submission: &str) -> Permission {
    match submission {
        YaraRules::SUBMISSION => Permission::Store,
        INSTALLER_SUBMISSION => Permission::Administer,
        _ => Permission::Respond,
    }
}

impl Operators {
    pub(super) async fn take_submission(
        &self,
        operator: String,
        leaf: &certs::Leaf,
        mut chunks: Streaming<v1::SubmitChunk>,
    ) -> Result<v1::SubmitReply, Status> {
        let first = chunks.message().await?;
        let first = first.ok_or_else(|| invalid("header", "nothing was sent"))?;
        let mut header = first
            .header
            .ok_or_else(|| invalid("header", "the first message has no header"))?;
        let needed = match header.keep_only || header.submission == INSTALLER_SUBMISSION {
            true => permission_to_store(&header.submission),
            false => Permission::Automate,
        };
        let check_role = || {
            let checked = self.authorizer.check_person(leaf, needed);
            checked.map_err(|error| self.audited(&operator, "Submit", error))
        };
        check_role()?;
        let fields = fields(&header.json)?;
        let id = request(&header.request_id)?.unwrap_or_else(|| RequestId(uuid::Uuid::now_v7()));
        if header.size_bytes > SUBMISSION_BYTES_MAX {
            return Err(invalid(
                "file",
                format!(
                    "it has {} bytes; the limit `submitted file` is {SUBMISSION_BYTES_MAX}",
                    header.size_bytes
                ),
            )
            .into());
        }
        let mut handing = self
            .evidence
            .begin_submission(SUBMISSION_BYTES_MAX)
            .await
            .map_err(ApiError::from)?;
        if let Err(error) = receive(&mut handing, first.data, &mut chunks).await {
            if let Err(left) = handing.give_up().await {
                tracing::warn!(error = %left, "cannot remove an incomplete submitted file");
            }
            return Err(error);
        }
        let handed = handing.finish().await.map_err(ApiError::from)?;
        // An upload can take long, and the role may be gone by its end.
        let event = event_of(&mut header, fields, &handed, &self.reading_mails).await;
        let (event, notes) = match check_role().and(event) {
            Ok(event) => event,
            Err(error) => {
                if let Err(left) = handed.give_up().await {
                    tracing::warn!(error = %left, "cannot remove a refused file");
                }
                return Err(error.into());
            }
        };
        let (sha256, size_bytes) = (handed.sha256, handed.size_bytes);
        let record = SubmittedEvidence {
            sha256,
            size_bytes,
            operator: operator.clone(),
            submission: header.submission,
            media: header.media,
            file: header.file,
            received_at: self.control.raft().now(),
            nodes: Vec::new(),
            stored_at: None,
        };
        let copies = handed.keep(record).await.map_err(ApiError::from)?;
        if header.keep_only {
            return Ok(v1::SubmitReply {
                sha256: sha256.to_string(),
                size_bytes,
                copies,
                event: None,
            });
        }
        let (mut matched, reply) = self.take(operator, id, vec![event], None).await?;
        let mut taken = super::events::taken(matched.pop().unwrap_or_default());
        taken.notes.extend(notes);
        Ok(v1::SubmitReply {
            sha256: sha256.to_string(),
            size_bytes,
            copies,
            event: Some(v1::SendEventsReply {
                events: vec![taken],
                ..reply
            }),
        })
    }
}

async fn receive(
    handing: &mut PendingSubmission,
    first: Bytes,
    chunks: &mut Streaming<v1::SubmitChunk>,
) -> Result<(), Status> {
    let mut next = Some(first);
    while let Some(data) = next {
        if data.len() > SUBMISSION_CHUNK_BYTES_MAX {
            return Err(invalid(
                "data",
                format!("a chunk has more than {SUBMISSION_CHUNK_BYTES_MAX} bytes"),
            )
            .into());
        }
        handing.append(data).await.map_err(ApiError::from)?;
        next = chunks.message().await?.map(|chunk| chunk.data);
    }
    Ok(())
}

/// The sender's own fields of the event. They cannot replace those that describe the file.
fn fields(text: &str) -> Result<Map<String, Value>, ApiError> {
    if text.is_empty() {
        return Ok(Map::new());
    }
    let Value::Object(fields) = parse_json("json", text)? else {
        return Err(invalid("json", "it is not a JSON object"));
    };
    match ["raw", "email"].iter().find(|name| fields.contains_key(**name)) {
        Some(name) => Err(invalid(
            "json",
            format!("`{name}` is read from the file itself: leave it out"),
        )),
        None => Ok(fields),
    }
}

/// The event for a file, and notes for its sender.
async fn event_of(
    header: &mut v1::SubmitHeader,
    mut fields: Map<String, Value>,
    handed: &ReceivedFile,
    permits: &Arc<Semaphore>,
) -> Result<(Event, Vec<String>), ApiError> {
    if handed.size_bytes != header.size_bytes {
        return Err(invalid(
            "file",
            format!(
                "{} bytes arrived, but {} were announced: send the file again",
                handed.size_bytes, header.size_bytes
            ),
        ));
    }
    if header.submission.is_empty() {
        return Err(invalid(
            "submission",
            "the name is missing: use the name in the trigger's `submission`",
        ));
    }
    let mut notes = Vec::new();
    if let Some(headers) = read_mail(&mut header.media, handed, permits).await? {
        fields.insert("email".to_owned(), json!(headers));
        notes = headers.notes;
    }
    let raw = json!({
        "sha256": handed.sha256, "size_bytes": handed.size_bytes, "media": header.media, "name": header.file,
    });
    fields.insert("raw".to_owned(), raw);
    let text = Value::Object(fields).to_string();
    let source = Source::Submission(header.submission.clone());
    let event = read_any(&text, source).map_err(|problem| invalid("json", problem))?;
    // The file's hash identifies the event.
    let sha256: Digest = handed.sha256;
    Ok((Event { sha256, ..event }, notes))
}

/// The headers, if the file is a mail. Sets `media` by the content if it is empty, or names the other kind of mail.
async fn read_mail(
    media: &mut String,
    handed: &ReceivedFile,
    permits: &Arc<Semaphore>,
) -> Result<Option<mail::Headers>, ApiError> {
    let declared = [mail::RFC822, mail::OUTLOOK]
        .into_iter()
        .find(|kind| media.eq_ignore_ascii_case(kind));
    if declared.is_none() && !media.is_empty() {
        return Ok(None);
    }
    // The permit also limits the number of files in memory.
    let _permit = CpuPermit::acquire(permits).await?;
    let file = handed.beginning(SUBMISSION_BYTES_MAX).await?;
    let identified = parser::mail::identify(&file)
        .await
        .map_err(|error| match error.code.as_str() {
            codes::UNAVAILABLE => ApiError::Internal(error.message),
            _ => invalid(
                "file",
                format!("{error}; to submit it as it is, give --media {UNKNOWN_MEDIA}"),
            ),
        })?;
    let Some(kind) = identified.media.as_deref().or(declared) else {
        UNKNOWN_MEDIA.clone_into(media);
        return Ok(None);
    };
    kind.clone_into(media);
    identified.headers.map(Some).map_err(|why| invalid("file", why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_cannot_say_what_the_file_is() {
        assert!(fields("{\"reporter\": \"a@example.org\"}").is_ok());
        for (text, why) in [
            ("[]", "not a JSON object"),
            ("{\"raw\": 1}", "`raw`"),
            ("{\"email\": 1}", "`email`"),
        ] {
            let said = fields(text).expect_err("it is refused").to_string();
            assert!(said.contains(why), "{said}");
        }
    }
}
