//! `file.hash`: the SHA-256 of files by their paths.

use std::path::Path;

use catalogue::Gap;
use catalogue::file::{self, HashedFile};
use host::confined::Fence;
use host::hashing::{HASH_BYTES_MAX, Hashed, hash};
use host::path::bytes_of;
use host::threads::blocking;
use host::{ActionError, ExactPath, MissingTargets, Refusal};
use tokio_util::sync::CancellationToken;

use super::missing;
use super::output::{ERRORS_BYTES_MAX, LISTS_BYTES_MAX, Listing};
use super::parameters::{self, FilePath};
use super::whole_list::LongList;
use crate::context::Context;

type Parameters = file::Hash<FilePath>;

/// Runs the action.
///
/// # Errors
/// `incomplete`, with the hashes of the others, when a file could not be read.
pub async fn run(context: Context) -> Result<file::Hashed, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let fence = Fence::new(&context.environment.roots);
    let cancel = context.cancel.clone();
    let Parameters { paths, missing } = parameters;
    let (files, errors, unseen) = blocking(move || hash_all(&paths, &fence, &cancel)).await?;
    let files = files
        .finish(&context, "file.hash/files.jsonl", errors.truncated())
        .await?;
    let output = file::Hashed {
        files: files.items,
        whole_list: files.whole,
        errors: errors.into_items(),
        truncated: files.truncated,
    };
    missing::end(missing, &unseen, output)
}

fn hash_all(
    paths: &[FilePath],
    fence: &Fence,
    cancel: &CancellationToken,
) -> Result<(LongList<HashedFile>, Listing<Gap>, MissingTargets), ActionError> {
    let mut files = LongList::new(paths.len(), LISTS_BYTES_MAX - ERRORS_BYTES_MAX);
    let mut errors = Listing::of_problems();
    let mut unseen = MissingTargets::default();
    for FilePath(path) in paths {
        let bytes = &bytes_of(path);
        match hash_one(path, fence, cancel) {
            Err("cancelled") => return Err(ActionError::cancelled()),
            Err(refusal) => {
                errors.push(Gap::new(bytes, refusal));
                unseen.add_path(bytes, refusal);
            }
            Ok(Hashed {
                sha256,
                size_bytes,
                changed_during_read,
            }) => {
                let path = ExactPath::new(bytes);
                if !files.push(HashedFile {
                    path,
                    size_bytes,
                    sha256,
                    changed_during_read,
                }) {
                    break;
                }
            }
        }
    }
    Ok((files, errors, unseen))
}

fn hash_one(path: &Path, fence: &Fence, cancel: &CancellationToken) -> Result<Hashed, Refusal> {
    let opened = fence.open_file(path)?;
    hash(&opened.file, &opened.stat, HASH_BYTES_MAX, cancel)
}
