//! `host.collect`: copies logs and files into evidence, and signs their hashes on request.

mod logs;
mod signing;

use std::fs::File;
use std::sync::Arc;

use host::ActionError;
use rustix::fs::{MemfdFlags, memfd_create};
use serde::Serialize;
use serde_json::{Value, json};

use self::logs::{Log, Logs};
use self::signing::{HashList, SignedHashes};
use super::mount_roots::{drop_searched_mounts, local_roots};
use super::parameters::{self, FilePath};
use super::{file_collect, output};
use crate::context::{Context, Receipt};

/// The part of the answer for the list of files. The lists of logs and problems need the rest.
const FILES_SHOWN_BYTES_MAX: usize = 32 * 1024;

type Parameters = catalogue::host::Collect<FilePath>;

#[derive(Serialize)]
struct Output {
    #[serde(flatten)]
    files: file_collect::Output,
    logs: Vec<Log>,
    #[serde(skip_serializing_if = "Option::is_none")]
    signed_hashes: Option<SignedHashes>,
}

/// # Errors
/// `incomplete` if nothing was collected and something that the task names could not be read.
pub(super) async fn run(mut context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.take())?;
    let hashes = Arc::new(HashList::new(&context));
    Arc::make_mut(&mut context.environment).evidence = hashes.clone();
    let bytes_max = parameters.max_bytes.0;

    // Each log gets an equal share of what is left, and the files count as one more. So none crowds out the others.
    let mut logs = Logs::default();
    let shares = parameters.logs.len() as u64 + u64::from(parameters.files.is_some());
    for (done, name) in (0..).zip(&parameters.logs) {
        let share = bytes_max.saturating_sub(logs.total_bytes) / (shares - done);
        logs.collect(&context, name, parameters.within.0, share).await?;
    }

    let mut is_partial = !logs.skipped.is_empty();
    let mut files = file_collect::Output::default();
    if let Some(globs) = parameters.files {
        let are_roots_named = parameters.roots.is_some();
        let roots = parameters
            .roots
            .unwrap_or_else(|| local_roots(&context.environment.roots));
        let wanted = catalogue::file::Collect {
            roots: roots.clone(),
            globs,
            max_bytes: catalogue::Size(bytes_max.saturating_sub(logs.total_bytes)),
            ..parameters::parse(json!({"max_bytes": 0}))?
        };
        let gathered = file_collect::gather(
            &context,
            wanted,
            "host.collect/files.jsonl",
            FILES_SHOWN_BYTES_MAX,
        )
        .await?;
        is_partial |= gathered.left_out > 0 || (are_roots_named && !gathered.unseen.is_empty());
        files = gathered.output;
        drop_searched_mounts(&mut files.skipped, &roots);
    }
    if logs.skipped.iter().any(|problem| problem.code == "over_limit") {
        files.truncated = true;
        files.whole_list.iter_mut().for_each(|list| list.truncated = true);
    }
    files.total_bytes += logs.total_bytes;
    files.skipped.splice(..0, logs.skipped);
    let mut result = Output {
        files,
        logs: logs.collected,
        signed_hashes: None,
    };
    if is_partial && result.files.files.is_empty() && result.logs.is_empty() {
        return Err(
            ActionError::new("incomplete", "nothing was collected: `skipped` says why")
                .with_output(output::to_json(result)?),
        );
    }
    if parameters.chain_of_custody {
        match hashes.sign(&context).await {
            Ok(signed) => result.signed_hashes = Some(signed),
            Err(error) => return Err(error.with_output(output::to_json(result)?)),
        }
    }
    output::to_json(result)
}

fn memory_file() -> Result<File, ActionError> {
    memfd_create("cordon-collect", MemfdFlags::CLOEXEC)
        .map(File::from)
        .map_err(|error| ActionError::io("making a file in memory", &error.into()))
}

async fn upload(context: &Context, file: File, name: &str, bytes_max: u64) -> Result<Receipt, ActionError> {
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    context
        .environment
        .evidence
        .put(key, file, name.into(), bytes_max, cancel)
        .await
}
