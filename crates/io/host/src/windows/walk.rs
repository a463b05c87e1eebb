//! Walking a tree with bounded memory, without following anything out of it.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use tokio_util::sync::CancellationToken;

use super::confined::{Fence, Node, RegularFile};
use super::files::Stat;
use super::path::{bytes_of, is_within};
pub use crate::common::walk::*;
use crate::{ActionError, Refusal};

/// A regular file found by the walk.
pub struct Entry<'a> {
    node: &'a Node,
    /// From the root of the walk, without a leading slash.
    pub relative: &'a [u8],
    /// The whole path.
    pub absolute: &'a [u8],
    pub stat: &'a Stat,
}

impl Entry<'_> {
    /// Opens the file for reading.
    pub fn open(&self) -> Result<RegularFile, Refusal> {
        self.node.read()
    }
}

/// Visits `depth` levels of entries, or all. `visit` gets each path with its entry or its problem, and says whether to
/// enter a folder. The error says why `top` itself cannot be listed.
pub(crate) fn each_node<B>(
    top: Node,
    depth: Option<usize>,
    mut visit: impl FnMut(&Path, Result<&Node, Refusal>) -> ControlFlow<B, bool>,
) -> Result<ControlFlow<B>, Refusal> {
    let mut levels = vec![(top.names()?, top)];
    let mut run = || {
        while let Some((names, folder)) = levels.last_mut() {
            let name = match names.next() {
                Some(Ok(name)) => name,
                end => {
                    if let Some(Err(code)) = end {
                        visit(&folder.path, Err(code))?;
                    }
                    levels.pop();
                    continue;
                }
            };
            let (path, node) = (folder.path.join(&name), folder.child(&name));
            if visit(&path, node.as_ref().map_err(|code| *code))?
                && let Ok(node) = node
                && node.metadata.is_dir()
                && depth != Some(levels.len())
            {
                match if levels.len() < DEPTH_MAX {
                    node.names()
                } else {
                    Err("too_deep")
                } {
                    Ok(names) => levels.push((names, node)),
                    Err(code) => _ = visit(&path, Err(code))?,
                }
            }
        }
        ControlFlow::Continue(())
    };
    Ok(run())
}

/// Walks one tree. The inner error means that the root was unreadable; it has already been passed to `visit`.
pub(crate) fn walk_one(
    fence: &Fence,
    root: &Path,
    roots: &[PathBuf],
    selection: Selection<'_>,
    cancel: &CancellationToken,
    visit: &mut impl FnMut(Step<'_>) -> ControlFlow<()>,
    walked: &mut Walked,
) -> Result<Result<(), Refusal>, ActionError> {
    // Windows has many junctions, such as `Application Data`, whose targets the walk visits anyway.
    let is_visited = |link: &Path| match fence.resolve(link) {
        Ok(target) => roots.iter().any(|root| is_within(&target, root)),
        Err(code) => code == "not_found",
    };
    let ended = fence.open_folder(root).and_then(|top| {
        let root_length = bytes_of(&top.path.join("")).len();
        each_node(top, None, |path, node| {
            walked.visited += 1;
            if cancel.is_cancelled() || walked.visited > VISITED_MAX {
                return ControlFlow::Break(());
            }
            let absolute = &*bytes_of(path);
            let relative = absolute.get(root_length..).unwrap_or_default();
            if selection.exclude.matches(relative, absolute) {
                return ControlFlow::Continue(false);
            }
            match node.and_then(|node| Ok((node, node.stat()?))) {
                Err(code) => visit(Step::Problem(absolute, code))?,
                Ok((node, stat)) if node.metadata.is_file() => visit(Step::File(Entry {
                    node,
                    relative,
                    absolute,
                    stat: &stat,
                }))?,
                Ok((node, _))
                    if node.metadata.is_symlink() && walked.links < LINKS_MAX && !is_visited(path) =>
                {
                    walked.links += 1;
                    visit(Step::Problem(absolute, "link_outside"))?;
                }
                Ok(_) => {}
            }
            ControlFlow::Continue(true)
        })
    });
    if cancel.is_cancelled() {
        return Err(ActionError::cancelled());
    }
    walked.stopped = ended
        .unwrap_or_else(|code| visit(Step::Problem(&bytes_of(root), code)))
        .is_break();
    Ok(ended.map(drop))
}
