//! The starting points of a search of the whole host. A walk stays on one mount, so each mount is a root.

use std::collections::BTreeSet;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use host::confined::Fence;

use super::output::FileProblem;
use super::parameters::FilePath;

/// Beyond this many containers, one entry of `skipped` stands for all.
const NAMED_CONTAINERS_MAX: usize = 20;

/// The policy's roots, and the local file systems that are mounted within them.
pub(super) fn local_roots(policy_roots: &[PathBuf]) -> Vec<FilePath> {
    let fence = Fence::new(policy_roots);
    let mut roots: BTreeSet<PathBuf> = fence.narrow(Path::new("/")).0.into_iter().collect();
    for mount in fence.mounts().all() {
        if !mount.is_view() && !mount.is_remote() && fence.holds(&mount.point) {
            roots.insert(mount.point.clone());
        }
    }
    roots.into_iter().map(FilePath).collect()
}

/// The file systems of all running containers if they are `entered`. Otherwise the entries of `skipped` that name them.
pub(super) fn container_roots(policy_roots: &[PathBuf], entered: bool) -> (Vec<FilePath>, Vec<FileProblem>) {
    let fence = Fence::new(policy_roots);
    let (mut roots, mut skipped) = (Vec::new(), Vec::new());
    for root in fence.container_roots() {
        if entered {
            roots.extend(fence.volumes(&root).into_iter().map(FilePath));
            roots.push(FilePath(root));
        } else {
            skipped.push(FileProblem::new(
                root.as_os_str().as_bytes(),
                "container_not_entered",
            ));
        }
    }
    if skipped.len() > NAMED_CONTAINERS_MAX {
        skipped = vec![FileProblem::new(
            host::containers::FOLDER.as_bytes(),
            "container_not_entered",
        )];
    }
    (roots, skipped)
}

/// A mount that one walk passed over is not skipped if it was the root of another.
pub(super) fn drop_searched_mounts(skipped: &mut Vec<FileProblem>, roots: &[FilePath]) {
    skipped.retain(|problem| {
        problem.code != "other_mount" || !roots.iter().any(|root| root.0 == Path::new(&problem.path.path))
    });
}
