//! The roots of a walk, its limits, and what its visitor gets.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use tokio_util::sync::CancellationToken;

use crate::confined::Fence;
use crate::path::bytes_of;
use crate::patterns::Patterns;
use crate::walk::{Entry, walk_one};
use crate::{ActionError, MissingTargets, Refusal};

/// Folders nested deeper than this are listed as `too_deep`.
pub(crate) const DEPTH_MAX: usize = 128;

/// A walk ends, truncated, after this many entries.
pub(crate) const VISITED_MAX: u64 = 20_000_000;

/// The maximum number of `link_outside` reports. One is enough to show that there is more to search. Container images
/// have thousands, which would crowd out other problems.
pub(crate) const LINKS_MAX: usize = 20;

/// What a walk looks for.
#[derive(Clone, Copy)]
pub struct Selection<'a> {
    /// The globs by which the visitor chooses files. If one leads through a link to a folder, that is a problem, because
    /// the walk finds those files only under their other path.
    pub globs: Option<&'a Patterns>,
    /// Files and whole folders that are skipped.
    pub exclude: &'a Patterns,
    /// Whether the visitor would want the target of a link under this path. If the walk does not reach it, that is a problem.
    pub wants_linked: &'a dyn Fn(&Entry<'_>) -> bool,
    /// The visitor opens those targets itself, so it gets every such link, not only the first ones.
    pub opens_linked: bool,
}

/// An event that a walk passes to its visitor.
pub enum Step<'a> {
    /// A regular file.
    File(Entry<'a>),
    /// Something could not be looked at.
    Problem(&'a [u8], Refusal),
}

/// How a walk ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Walked {
    /// Entries looked at, folders included.
    pub visited: u64,
    /// The visitor, or the limit on entries, ended it early.
    pub stopped: bool,
    /// Roots that could not be read at all.
    pub unseen: MissingTargets,
    /// How many links were reported.
    pub(crate) links: usize,
}

/// Walks `roots` within the fence and passes every regular file to `visit`.
///
/// # Errors
/// `cancelled`. All other errors are passed to `visit` as problems.
pub fn walk(
    fence: &Fence,
    roots: &[impl AsRef<Path>],
    selection: Selection<'_>,
    cancel: &CancellationToken,
    mut visit: impl FnMut(Step<'_>) -> ControlFlow<()>,
) -> Result<Walked, ActionError> {
    let mut walked = Walked::default();
    let mut narrowed = Vec::new();
    for wanted in roots {
        // Normalized like all reported paths: without a last `/` and the like.
        let wanted: PathBuf = wanted.as_ref().components().collect();
        let (starts, refusal) = fence.narrow(&wanted);
        narrowed.push((wanted.clone(), starts, refusal));
        if let Some(refusal) = refusal
            && visit(Step::Problem(&bytes_of(&wanted), refusal)).is_break()
        {
            walked.stopped = true;
            return Ok(walked);
        }
    }
    // The roots are resolved, because a root may lie behind links that the host's owner chose.
    let real: Vec<PathBuf> = narrowed
        .iter()
        .flat_map(|(_, starts, _)| starts)
        .filter_map(|start| Some(fence.target_of(start)?.0))
        .collect();
    for (wanted, starts, mut refusal) in narrowed {
        let mut is_seen = false;
        for start in starts {
            let opened = walk_one(fence, &start, &real, selection, cancel, &mut visit, &mut walked)?;
            match opened {
                Ok(()) => is_seen = true,
                Err(reason) => refusal = Some(reason),
            }
            if walked.stopped {
                return Ok(walked);
            }
        }
        if let Some(refusal) = refusal.filter(|_| !is_seen) {
            walked.unseen.add_path(&bytes_of(&wanted), refusal);
        }
    }
    Ok(walked)
}
