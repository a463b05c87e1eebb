//! The starting points of a search of the whole host. A walk stays on one mount, so each mount is a root.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use catalogue::Gap;
use host::ActionError;
use host::confined::Fence;
use host::path::{bytes_of, path_of};
use host::patterns::Patterns;
use host::threads::blocking;

use super::parameters::FilePath;
use crate::context::Context;

/// Beyond this many containers, one entry of `skipped` stands for all.
const NAMED_CONTAINERS_MAX: usize = 20;

/// The folders of a search.
#[derive(Debug, Default)]
pub(super) struct Roots {
    pub paths: Vec<FilePath>,
    /// The roots of the containers that a search of the whole host leaves out.
    not_entered: Vec<PathBuf>,
    /// Mounts such as `/proc`. They hold no files of the host, so a search of the whole host lacks nothing without them.
    of_kernel: BTreeSet<PathBuf>,
    /// The task has named no folders, so `paths` are all that the host's policy allows.
    is_whole_host: bool,
}

impl Roots {
    /// The `named` folders. Without any: the policy's roots, the local file systems that are mounted within them, and
    /// on request those of the running containers.
    pub async fn choose(
        context: &Context,
        named: Option<Vec<FilePath>>,
        with_containers: bool,
    ) -> Result<Roots, ActionError> {
        if let Some(paths) = named {
            return Ok(Roots {
                paths,
                ..Roots::default()
            });
        }
        let fence = Fence::new(&context.environment.roots);
        blocking(move || Ok(Roots::of_host(&fence, with_containers))).await
    }

    fn of_host(fence: &Fence, with_containers: bool) -> Roots {
        let mut paths: BTreeSet<PathBuf> = fence.narrow(Path::new("/")).0.into_iter().collect();
        for mount in fence.mounts().all() {
            // Root can hide ordinary files in `/dev`.
            let has_files = !mount.is_view() || mount.kind == "devtmpfs";
            if has_files && !mount.is_remote() && fence.holds(&mount.point) {
                paths.insert(mount.point.clone());
            }
        }
        let (mut not_entered, mut tops) = (Vec::new(), vec![PathBuf::from("/")]);
        for root in fence.container_roots() {
            // The policy's roots can name a container.
            if with_containers || paths.contains(&root) {
                paths.extend(fence.volumes(&root));
                paths.insert(root.clone());
                tops.push(root);
            } else {
                not_entered.push(root);
            }
        }
        if not_entered.len() > NAMED_CONTAINERS_MAX {
            not_entered = vec![host::CONTAINERS.into()];
        }
        let mut of_kernel = BTreeSet::new();
        for top in tops {
            let local = fence
                .mounts_beneath(&top)
                .into_iter()
                .filter(|(_, is_remote)| !is_remote);
            let points = local.map(|(point, _)| top.join(path_of(&point)));
            of_kernel
                .extend(points.filter(|point| matches!(fence.open_folder(point), Err("pseudo_filesystem"))));
        }
        Roots {
            paths: paths.into_iter().map(FilePath).collect(),
            not_entered,
            of_kernel,
            is_whole_host: true,
        }
    }

    /// A mount with the kernel's own files becomes a gap if one of these globs asks for it.
    pub fn note_globs(&mut self, globs: &Patterns) {
        self.of_kernel
            .retain(|mount| !globs.absolute().any(|glob| Path::new(glob).starts_with(mount)));
    }

    /// Notes that a part of the task enters no container.
    pub async fn leave_containers_out(&mut self, context: &Context) -> Result<(), ActionError> {
        self.not_entered = Roots::choose(context, None, false).await?.not_entered;
        Ok(())
    }

    /// Names the containers that were left out. A mount that one walk passed over is not skipped if it was the root of
    /// another.
    pub fn correct(&self, skipped: &mut Vec<Gap>) {
        let is_root = |path: &str| self.paths.iter().any(|root| root.0 == Path::new(path));
        let is_covered = |path: &str| is_root(path) || self.of_kernel.contains(Path::new(path));
        skipped.retain(|problem| problem.code != "other_mount" || !is_covered(&problem.path.path));
        for gap in skipped.iter_mut() {
            if self.is_whole_host && gap.code == "partly_outside_roots" {
                gap.code = "partly_outside_policy".into();
            }
        }
        let problem = |root: &PathBuf| Gap::new(&bytes_of(root), "container_not_entered");
        skipped.splice(..0, self.not_entered.iter().map(problem));
    }
}
