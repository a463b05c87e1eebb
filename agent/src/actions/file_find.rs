//! `file.find`: the files beneath some roots that fit globs, size, age and hash.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use catalogue::Gap;
use catalogue::file::{Found, FoundFile};
use host::confined::Fence;
use host::files::Stat;
use host::hashing::{HASH_BYTES_MAX, hash};
use host::threads::blocking;
use host::walk::{Entry, Step};
use host::{ActionError, ExactPath, MissingTargets};
use tokio_util::sync::CancellationToken;

use super::filter::Filter;
use super::missing;
use super::output::{ERRORS_BYTES_MAX, LISTS_BYTES_MAX, Listing};
use super::parameters;
use super::whole_list::LongList;
use crate::context::Context;

type Parameters = catalogue::file::Find<parameters::FilePath>;

/// The result of the search.
struct Searched {
    matches: LongList<FoundFile>,
    errors: Listing<Gap>,
    unseen: MissingTargets,
    visited: u64,
    stopped: bool,
}

/// Runs the action.
///
/// # Errors
/// `incomplete`, with the partial output, if a root could not be read.
pub async fn run(context: Context) -> Result<Found, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let missing = parameters.missing;
    let fence = Fence::new(&context.environment.roots);
    let cancel = context.cancel.clone();
    let found = blocking(move || find(&parameters, &fence, &cancel)).await?;
    let is_incomplete = found.stopped || found.errors.truncated();
    let matches = found
        .matches
        .finish(&context, "file.find/matches.jsonl", is_incomplete)
        .await?;
    let output = Found {
        truncated: matches.truncated,
        matches: matches.items,
        whole_list: matches.whole,
        visited: found.visited,
        errors: found.errors.into_items(),
    };
    missing::end(missing, &found.unseen, output)
}

fn find(parameters: &Parameters, fence: &Fence, cancel: &CancellationToken) -> Result<Searched, ActionError> {
    let filter = Filter::new(parameters)?;
    let wanted: BTreeSet<String> = parameters
        .sha256
        .iter()
        .map(|hash| hash.to_ascii_lowercase())
        .collect();
    let must_hash = parameters.hash || !wanted.is_empty();
    let mut matches = LongList::new(parameters.max_matches, LISTS_BYTES_MAX - ERRORS_BYTES_MAX);
    let mut errors = Listing::of_problems();

    let walked = filter.walk(fence, &parameters.roots, cancel, |step| {
        let entry = match step {
            Step::File(entry) => entry,
            Step::Problem(path, refusal) => {
                errors.push(Gap::new(path, refusal));
                return ControlFlow::Continue(());
            }
        };
        let (stat, sha256) = if must_hash {
            match hash_entry(&entry, cancel) {
                Ok((_, sha256)) if !wanted.is_empty() && !wanted.contains(&sha256) => {
                    return ControlFlow::Continue(());
                }
                Ok((stat, sha256)) => (stat, Some(sha256)),
                // The walk itself notices the cancel at its next entry.
                Err("cancelled") => return ControlFlow::Continue(()),
                Err(refusal) => {
                    errors.push(Gap::new(entry.absolute, refusal));
                    return ControlFlow::Continue(());
                }
            }
        } else {
            (*entry.stat, None)
        };
        if matches.push(describe(entry.absolute, &stat, sha256)) {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    if cancel.is_cancelled() {
        return Err(ActionError::cancelled());
    }
    Ok(Searched {
        matches,
        errors,
        unseen: walked.unseen,
        visited: walked.visited,
        stopped: walked.stopped,
    })
}

fn hash_entry(entry: &Entry<'_>, cancel: &CancellationToken) -> Result<(Stat, String), &'static str> {
    let opened = entry.open()?;
    let hashed = hash(&opened.file, &opened.stat, HASH_BYTES_MAX, cancel)?;
    Ok((opened.stat, hashed.sha256))
}

fn describe(path: &[u8], stat: &Stat, sha256: Option<String>) -> FoundFile {
    FoundFile {
        path: ExactPath::new(path),
        size_bytes: u64::try_from(stat.st_size).unwrap_or(0),
        modified_at_ms: stat.st_mtime.saturating_mul(1000) + stat.st_mtime_nsec as i64 / 1_000_000,
        mode: stat.st_mode & 0o7777,
        uid: stat.st_uid.into(),
        gid: stat.st_gid.into(),
        sha256,
    }
}
