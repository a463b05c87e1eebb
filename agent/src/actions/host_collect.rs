//! `host.collect`: copies logs, files and artifacts into evidence, and signs their hashes on request.

mod artifacts;
mod logs;
mod signing;

use std::fs::File;
use std::sync::Arc;

use catalogue::Json;
use catalogue::host::Collected;
use host::ActionError;
use serde_json::json;

use self::logs::Logs;
use self::signing::HashList;
use super::file_collect;
use super::mount_roots::Roots;
use super::parameters::{self, FilePath};
use crate::context::{Context, Receipt};

/// The part of the answer for the list of files. The lists of logs and problems need the rest.
const FILES_SHOWN_BYTES_MAX: usize = 32 * 1024;

type Parameters = catalogue::host::Collect<FilePath>;

/// # Errors
/// `incomplete` if nothing was collected and something that the task names could not be read.
pub(super) async fn run(mut context: Context) -> Result<Collected, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.take())?;
    let hashes = Arc::new(HashList::new(&context));
    Arc::make_mut(&mut context.environment).evidence = hashes.clone();
    let bytes_max = parameters.max_bytes.0;
    // A wrong name fails the task before anything is copied.
    let mut artifacts = None;
    if !parameters.artifacts.is_empty() {
        let definitions = parameters.definitions.ok_or_else(|| {
            ActionError::new(
                "invalid_parameters",
                "`artifacts` needs `definitions`, such as `ruleset://artifacts`",
            )
        })?;
        artifacts = Some(artifacts::find(&context, definitions, parameters.artifacts).await?);
    }
    let wants_files = parameters.files.is_some() || artifacts.is_some();

    // Each log gets an equal share of what is left, and the files count as one more. So none crowds out the others.
    let mut logs = Logs::default();
    let shares = parameters.logs.len() as u64 + u64::from(wants_files);
    for (done, name) in (0..).zip(&parameters.logs) {
        let share = bytes_max.saturating_sub(logs.total_bytes) / (shares - done);
        logs.collect(&context, name, parameters.within.0, share).await?;
    }

    let mut is_partial = !logs.skipped.is_empty();
    let mut files = catalogue::file::Collected::default();
    let mut listed_paths = None;
    if wants_files {
        let are_roots_named = parameters.roots.is_some();
        let mut wanted = catalogue::file::Collect {
            max_bytes: catalogue::Size(bytes_max.saturating_sub(logs.total_bytes)),
            ..parameters::parse(json!({"max_bytes": 0}))?
        };
        let mut roots;
        if let Some(globs) = parameters.files {
            wanted.globs = globs;
            roots = Roots::choose(&context, parameters.roots, parameters.containers).await?;
            wanted.roots.clone_from(&roots.paths);
            roots.note_globs(&host::patterns::Patterns::new("files", &wanted.globs)?);
        } else {
            // Artifacts are the host's own files.
            roots = Roots::default();
            roots.leave_containers_out(&context).await?;
        }
        if let Some(found) = &artifacts {
            wanted.paths = found.files.iter().cloned().map(FilePath).collect();
            wanted.max_files = artifacts::FILES_MAX;
            listed_paths = found.keep_names(&context).await?;
        }
        let are_sources_named = are_roots_named || !wanted.paths.is_empty();
        let gathered = file_collect::gather(
            &context,
            wanted,
            "host.collect/files.jsonl",
            FILES_SHOWN_BYTES_MAX,
        )
        .await?;
        is_partial |= gathered.left_out > 0 || (are_sources_named && !gathered.unseen.is_empty());
        files = gathered.output;
        roots.correct(&mut files.skipped);
    }
    let mut is_cut = logs.skipped.iter().any(|problem| problem.code == "over_limit");
    if let Some(found) = artifacts {
        is_cut |= found.is_cut;
        is_partial |= !found.gaps.items().is_empty();
        files.skipped.splice(..0, found.gaps.into_items());
    }
    if is_cut {
        files.truncated = true;
        files
            .whole_list
            .iter_mut()
            .for_each(|list| list.truncated = Some(true));
    }
    files.total_bytes += logs.total_bytes;
    files.skipped.splice(..0, logs.skipped);
    let mut result = Collected {
        files: files.files,
        whole_list: files.whole_list,
        skipped: files.skipped,
        total_bytes: files.total_bytes,
        truncated: files.truncated,
        logs: logs.collected,
        listed_paths,
        signed_hashes: None,
    };
    if is_partial && result.files.is_empty() && result.logs.is_empty() && result.listed_paths.is_none() {
        return Err(
            ActionError::new("incomplete", "nothing was collected: `skipped` says why")
                .with_output(result.to_json()),
        );
    }
    if parameters.chain_of_custody {
        match hashes.sign(&context).await {
            Ok(signed) => result.signed_hashes = Some(signed),
            Err(error) => return Err(error.with_output(result.to_json())),
        }
    }
    Ok(result)
}

pub(super) fn memory_file() -> Result<File, ActionError> {
    os::memory_file("cordon-collect").map_err(|error| ActionError::io("making a file in memory", &error))
}

pub(super) async fn upload(
    context: &Context,
    file: File,
    name: &str,
    bytes_max: u64,
) -> Result<Receipt, ActionError> {
    let (key, cancel) = (context.key.clone(), context.cancel.clone());
    context
        .environment
        .evidence
        .put(key, file, name.into(), bytes_max, cancel)
        .await
}
