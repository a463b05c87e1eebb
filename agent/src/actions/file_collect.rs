//! `file.collect`: takes copies of files into the cluster's evidence, within limits.
//!
//! The files are chosen first, and each is opened again when its turn comes, because it may have changed. The smallest
//! go first, so that one large file does not use up the limit.
//!
//! The programs of processes come before the files, because a deleted program is lost when its process ends.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

use catalogue::file::{Collected, CollectedFile};
use catalogue::{Gap, Missing};
use host::confined::{Fence, RegularFile};
use host::files::Stat;
use host::path::{bytes_of, path_of};
use host::threads::blocking;
use host::walk::Step;
use host::{ActionError, ExactPath, MissingTargets, Refusal, process};
use tokio_util::sync::CancellationToken;

use super::filter::Filter;
use super::missing;
use super::output::{ERRORS_BYTES_MAX, LISTS_BYTES_MAX, Listing};
use super::parameters::{self, FilePath};
use super::whole_list::LongList;
use crate::context::Context;
use crate::evidence::content::Content;
use crate::guard::Secrets;

/// The upper limit on `max_files`, because the paths are held in memory.
const FILES_MAX: usize = 10_000;

type Parameters = catalogue::file::Collect<FilePath>;

/// A finished collection, before it is judged.
pub(super) struct Gathered {
    pub output: Collected,
    pub unseen: MissingTargets,
    /// Files that were found and not kept.
    pub left_out: usize,
}

/// Where a file comes from.
#[derive(Clone, Debug)]
enum Source {
    Process(catalogue::file::Process),
    Path { path: PathBuf, is_named: bool },
}

/// The files selected for collection.
#[derive(Debug)]
struct Choice {
    sources: Vec<Source>,
    skipped: Listing<Gap>,
    /// Requested paths that could not be read.
    unseen: MissingTargets,
    truncated: bool,
}

/// Runs the action.
///
/// # Errors
/// `incomplete`, with the partial output, if an explicitly named source was unreadable or none of the selected files
/// was collected. Other unreadable files are skipped. If the cluster cannot store evidence, the action fails with the
/// sink's code.
pub async fn run(context: Context) -> Result<Collected, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    if parameters.paths.is_empty() && parameters.roots.is_empty() && parameters.processes.is_empty() {
        return Err(ActionError::new(
            "invalid_parameters",
            "give `paths`, `roots` or `processes`: there is nothing to collect",
        ));
    }
    let missing = parameters.missing;
    let Gathered {
        output,
        mut unseen,
        left_out,
    } = gather(
        &context,
        parameters,
        "file.collect/files.jsonl",
        LISTS_BYTES_MAX - ERRORS_BYTES_MAX,
    )
    .await?;
    if output.files.is_empty() && left_out > 0 {
        // The files exist, so `missing: allow` does not apply.
        unseen.add(format!(
            "{left_out} file(s) were found, but none was collected: `skipped` says why"
        ));
        return missing::end(Missing::Fail, &unseen, output);
    }
    missing::end(missing, &unseen, output)
}

/// Chooses and uploads the files. A list longer than `shown_bytes_max` becomes evidence under `list_name`.
pub(super) async fn gather(
    context: &Context,
    parameters: Parameters,
    list_name: &str,
    shown_bytes_max: usize,
) -> Result<Gathered, ActionError> {
    let fence = Fence::new(&context.environment.roots);
    let mut left_bytes = parameters.max_bytes.0;
    let (mut choice, secrets) = blocking({
        let (fence, cancel, environment) =
            (fence.clone(), context.cancel.clone(), context.environment.clone());
        move || {
            let secrets = Secrets::find(environment.secret_paths.as_deref(), &fence);
            Ok((choose(&parameters, &fence, &cancel)?, Arc::new(secrets)))
        }
    })
    .await?;

    let mut files = LongList::new(FILES_MAX, shown_bytes_max);
    let (mut total_bytes, mut left_out) = (0u64, 0usize);
    // Deduplicate by path and file, so that an executable still at its original path is not copied twice.
    let mut taken = BTreeSet::new();
    for source in std::mem::take(&mut choice.sources) {
        if context.cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        let opened = blocking({
            let (fence, source, secrets) = (fence.clone(), source.clone(), secrets.clone());
            move || {
                Ok(source
                    .open(&fence)
                    .and_then(|(path, opened)| match secrets.check(&path, opened) {
                        Ok(opened) => Ok((path, opened)),
                        Err(refusal) => Err((path, refusal)),
                    }))
            }
        })
        .await?;
        let (path, result) = match opened {
            Err((path, refusal)) => {
                match source.is_named() {
                    true => choice.unseen.add_path(&path, refusal),
                    false => left_out += 1,
                }
                (path, Err(refusal))
            }
            Ok((path, opened)) => {
                if !taken.insert((path.clone(), opened.stat.st_dev, opened.stat.st_ino)) {
                    continue;
                }
                let result = collect(context, opened, &path, left_bytes).await?;
                left_out += usize::from(result.is_err());
                (path, result)
            }
        };
        match result {
            Err(code) => {
                choice.truncated |= matches!(code, "over_limit" | "too_large");
                choice.skipped.push(Gap::new(&path, code));
            }
            Ok(collected) => {
                left_bytes = left_bytes.saturating_sub(collected.size_bytes);
                total_bytes += collected.size_bytes;
                if !files.push(collected) {
                    break;
                }
            }
        }
    }
    let is_incomplete = choice.truncated || choice.skipped.truncated();
    let files = files.finish(context, list_name, is_incomplete).await?;
    let output = Collected {
        truncated: files.truncated,
        files: files.items,
        whole_list: files.whole,
        skipped: choice.skipped.into_items(),
        total_bytes,
    };
    Ok(Gathered {
        output,
        unseen: choice.unseen,
        left_out,
    })
}

impl Source {
    /// Whether the playbook names this source explicitly, as opposed to a walk finding it.
    fn is_named(&self) -> bool {
        matches!(self, Source::Process(_) | Source::Path { is_named: true, .. })
    }

    /// Opens the source. Both success and failure include the path to report.
    fn open(&self, fence: &Fence) -> Result<(Vec<u8>, RegularFile), (Vec<u8>, Refusal)> {
        match self {
            Source::Path { path, .. } => {
                let bytes = bytes_of(path).into_owned();
                match fence.open_file(path) {
                    Ok(opened) => Ok((bytes, opened)),
                    Err(refusal) => Err((bytes, refusal)),
                }
            }
            Source::Process(seen) => {
                let is_it = || process::read(seen.pid).is_some_and(|now| now.start_ticks == seen.start_ticks);
                let nameless = format!("{}/exe", process::place(seen.pid)).into_bytes();
                let Some(exe) = process::executable(seen.pid).filter(|_| is_it()) else {
                    let is_denied = process::is_hidden(seen.pid) && is_it();
                    return Err((nameless, if is_denied { "denied" } else { "gone" }));
                };
                if !fence.holds(&path_of(&exe.path)) {
                    return Err((exe.path, "outside_policy"));
                }
                match process::open_executable(seen.pid) {
                    // The PID may have been reused while the file was being opened.
                    Ok(_) if !is_it() => Err((nameless, "gone")),
                    Ok(opened) => Ok((exe.path, opened)),
                    Err(refusal) => Err((exe.path, refusal)),
                }
            }
        }
    }
}

/// Uploads one file. The inner error affects only this file; the outer error fails the action.
pub(super) async fn collect(
    context: &Context,
    opened: RegularFile,
    path: &[u8],
    left_bytes: u64,
) -> Result<Result<CollectedFile, &'static str>, ActionError> {
    let RegularFile { file, stat } = opened;
    let size_bytes = u64::try_from(stat.st_size).unwrap_or(0);
    if size_bytes > left_bytes && Content::measure(&file, size_bytes, left_bytes).is_none() {
        return Ok(Err("over_limit"));
    }
    let sent = context.environment.evidence.put(
        context.key.clone(),
        file,
        path.to_vec(),
        left_bytes,
        context.cancel.clone(),
    );
    match sent.await {
        Ok(receipt) => Ok(Ok(CollectedFile {
            path: ExactPath::new(path),
            sha256: receipt.sha256,
            size_bytes: receipt.size_bytes,
            copies: receipt.copies,
            changed_during_read: receipt.changed_during_read,
            unpacked_bytes: receipt.unpacked_bytes,
        })),
        // A problem of one file does not stop the others.
        Err(error) if matches!(error.code, "io" | "not_found" | "denied" | "too_large") => {
            Ok(Err(error.code))
        }
        Err(error) => Err(error),
    }
}

fn choose(parameters: &Parameters, fence: &Fence, cancel: &CancellationToken) -> Result<Choice, ActionError> {
    let filter = Filter::matching(&parameters.globs)?;
    // Executables are collected first and count towards the limit.
    let files_max = parameters.max_files.min(FILES_MAX);
    let files_max = files_max.saturating_sub(parameters.processes.len());
    let mut skipped = Listing::of_problems();
    let mut seen = BTreeSet::new();
    let mut sized = Vec::new();
    let mut truncated = false;
    for FilePath(path) in &parameters.paths {
        if !seen.contains(path) {
            if sized.len() == files_max {
                truncated = true;
                break;
            }
            seen.insert(path.clone());
            // A failure to open the file is reported later, during collection.
            let bytes = fence
                .open_file(path)
                .map_or(0, |opened| stored_bytes(&opened.stat));
            sized.push((bytes, path.clone(), true));
        }
    }
    let walked = filter.walk(fence, &parameters.roots, cancel, |step| {
        match step {
            Step::Problem(path, refusal) => {
                skipped.push(Gap::new(path, refusal));
            }
            Step::File(entry) => {
                let path = path_of(entry.absolute).into_owned();
                if !seen.contains(&path) {
                    if sized.len() == files_max {
                        return ControlFlow::Break(());
                    }
                    seen.insert(path.clone());
                    sized.push((stored_bytes(entry.stat), path, false));
                }
            }
        }
        ControlFlow::Continue(())
    })?;
    sized.sort_by_key(|(bytes, ..)| *bytes);
    let mut processes: Vec<_> = parameters
        .processes
        .iter()
        .copied()
        .map(Source::Process)
        .collect();
    processes.sort_by_cached_key(|source| {
        source
            .open(fence)
            .map_or(0, |(_, opened)| stored_bytes(&opened.stat))
    });
    let paths = sized
        .into_iter()
        .map(|(_, path, is_named)| Source::Path { path, is_named });
    Ok(Choice {
        sources: processes.into_iter().chain(paths).collect(),
        skipped,
        unseen: walked.unseen,
        truncated: truncated || walked.stopped,
    })
}

/// Estimates a file's size as evidence, which excludes holes.
fn stored_bytes(stat: &Stat) -> u64 {
    let on_disk = u64::try_from(stat.st_blocks).unwrap_or(0).saturating_mul(512);
    u64::try_from(stat.st_size).unwrap_or(0).min(on_disk)
}
