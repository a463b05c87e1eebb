//! `audit export`.

use std::io::{self, BufWriter, Write};
use std::path::Path;

use client::{Api, Client};
use proto::v1::ListAuditRequest;
use serde::{Deserialize, Serialize};

use super::{heads, verify};
use crate::{
    args::Global,
    commands::interruption,
    error::{CliError, Result},
    exit_codes,
    output::Output,
};

/// Records per call.
const PAGE: u32 = 1_000;

/// A line of an export: the cluster, a record's hash, and exactly what that hash covers.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    pub sequence: u64,
    pub index: u64,
    pub at_ms: u64,
    pub actor: String,
    pub verb: String,
    pub subject: String,
    /// JSON as a text, because the hash is over its bytes.
    pub detail_json: String,
    pub hash: String,
    pub cluster_id: String,
}

pub async fn run(out: Output, global: &Global, client: &mut Client, to: &Path) -> Result<u8> {
    if to.exists() {
        let what = format!("{} exists; nothing is overwritten", to.display());
        return Err(CliError::new(exit_codes::REFUSED, what));
    }
    let failed = |error: io::Error| CliError::file("write", to, &error);
    let folder = std::path::absolute(to).map_err(failed)?.with_file_name("");
    let mut file = BufWriter::new(tempfile::NamedTempFile::new_in(folder).map_err(failed)?);
    let mut request = ListAuditRequest {
        limit: PAGE,
        whole: true,
        ..ListAuditRequest::default()
    };
    let mut page = client.call(Api::list_audit, &request).await?;
    // The export ends at this head, however busy the cluster is.
    let head = page.head.take().ok_or_else(|| {
        let what = format!("{} cannot export the audit", client.endpoint());
        CliError::new(exit_codes::REFUSED, what).with_hint("upgrade that coordinator")
    })?;
    heads::remember(global, Some(&head));
    let mut interrupted = std::pin::pin!(interruption::listen("the export")?);
    while !page.records.is_empty() {
        let before = request.after_sequence;
        for record in page
            .records
            .into_iter()
            .filter(|record| record.sequence <= head.sequence)
        {
            request.after_sequence = record.sequence;
            let line = Line {
                sequence: record.sequence,
                index: record.index,
                at_ms: record.at_ms,
                actor: record.actor,
                verb: record.verb,
                subject: record.subject,
                detail_json: record.detail_json,
                hash: record.hash,
                cluster_id: head.cluster_id.clone(),
            };
            serde_json::to_writer(&mut file, &line).map_err(|error| failed(error.into()))?;
            file.write_all(b"\n").map_err(failed)?;
        }
        if request.after_sequence <= before || request.after_sequence == head.sequence {
            break;
        }
        page = tokio::select! {
            page = client.call(Api::list_audit, &request) => page?,
            // Returning removes the partial file.
            error = &mut interrupted => return Err(error),
        };
    }
    let file = file.into_inner().map_err(|error| failed(error.into_error()))?;
    file.as_file().sync_all().map_err(failed)?;
    file.persist_noclobber(to).map_err(|error| failed(error.error))?;
    verify::run(out, global, to)
}
