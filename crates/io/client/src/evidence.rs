//! Lists and uploads evidence. [`Client::download`] fetches it.

use std::time::Duration;

use bytes::Bytes;
use proto::{
    limits::SUBMISSION_CHUNK_BYTES_MAX,
    v1::{EvidenceRecord, ListEvidenceRequest, SubmitChunk, SubmitHeader, SubmitReply},
};

use crate::{Api, Client, Result};

/// The timeout of one try, including replication to another node.
const LONGEST: Duration = Duration::from_secs(300);

/// The records of all pages.
///
/// # Errors
/// A call failed.
pub async fn records(client: &mut Client, mut request: ListEvidenceRequest) -> Result<Vec<EvidenceRecord>> {
    let mut records = Vec::new();
    loop {
        let page = client.call(Api::list_evidence, &request).await?;
        request.skip += page.records.len() as u32;
        records.extend(page.records);
        if !page.more {
            return Ok(records);
        }
    }
}

/// Uploads one file.
///
/// # Errors
/// The cluster refuses it, or cannot be reached.
pub async fn submit(client: &mut Client, header: &SubmitHeader, bytes: &Bytes) -> Result<SubmitReply> {
    let chunks = futures::stream::iter(chunks(header, bytes));
    client.call_within(LONGEST, Api::submit, &chunks).await
}

/// Stores a person's file as evidence, and adds it to an incident.
///
/// # Errors
/// The cluster refuses it, or cannot be reached.
pub async fn attach_file(
    client: &mut Client,
    incident: &str,
    name: &str,
    bytes: &Bytes,
) -> Result<proto::v1::ChangeIncidentReply> {
    let header = SubmitHeader {
        submission: "attachment".to_owned(),
        file: name.to_owned(),
        media: "application/octet-stream".to_owned(),
        size_bytes: bytes.len() as u64,
        request_id: crate::request_id(),
        keep_only: true,
        ..SubmitHeader::default()
    };
    let sha256 = submit(client, &header, bytes).await?.sha256;
    let change = serde_json::json!({"evidence": [sha256], "note": format!("attached the file {name}")});
    let request = proto::v1::ChangeIncidentRequest {
        id: incident.to_owned(),
        change_json: change.to_string(),
        request_id: crate::request_id(),
        ..Default::default()
    };
    client.call(Api::change_incident, &request).await
}

/// The header, then the file piece by piece.
fn chunks(header: &SubmitHeader, bytes: &Bytes) -> Vec<SubmitChunk> {
    let header = SubmitChunk {
        header: Some(header.clone()),
        data: Bytes::new(),
    };
    let pieces = (0..bytes.len())
        .step_by(SUBMISSION_CHUNK_BYTES_MAX)
        .map(|at| SubmitChunk {
            header: None,
            data: bytes.slice(at..bytes.len().min(at + SUBMISSION_CHUNK_BYTES_MAX)),
        });
    std::iter::once(header).chain(pieces).collect()
}
