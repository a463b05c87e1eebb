//! The way of a [`Fence`] into containers.
//!
//! A path beneath [`FOLDER`] names a container and a path in it. That path is opened beneath the root of the
//! container's oldest process, so it leads where it leads for the container, and never out to the host.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::{Fence, code_of_io};
use crate::Refusal;
use crate::containers::{self, Container, FOLDER, Known, Layers};
use crate::mounts::Mounts;
use crate::process::ANSWER_WITHIN;
use crate::threads::FILES;

/// The containers of a fence. They are looked for when a path first needs them.
#[derive(Debug, Default)]
pub(super) struct Entered {
    running: OnceLock<Result<Vec<Known>, Refusal>>,
    /// By the name in the path. Each holds a descriptor, so a search of all containers keeps only the last few.
    fences: Mutex<BTreeMap<PathBuf, Result<Fence, Refusal>>>,
}

/// The container that a fence shows as a system of its own.
#[derive(Debug)]
pub(super) struct Examined {
    known: Known,
    layers: Option<Layers>,
}

const OPEN_MAX: usize = 16;

/// A path in a container.
pub(super) struct Inside {
    /// The container's fence.
    pub fence: Fence,
    /// The container's root, as the host's fence names it.
    pub root: PathBuf,
    /// The path as the container sees it.
    pub path: PathBuf,
}

impl Fence {
    /// The containers that ran when this fence first needed them.
    ///
    /// # Errors
    /// `/proc` cannot be listed.
    pub fn containers(&self) -> Result<&[Known], Refusal> {
        self.entered
            .running
            .get_or_init(|| containers::survey(&[]))
            .as_deref()
            .map_err(|code| *code)
    }

    /// The container with this short id. None for the empty id of the host.
    pub(crate) fn container_with_id(&self, id: &str) -> Option<&Known> {
        Some(id).filter(|id| !id.is_empty())?;
        self.containers()
            .ok()?
            .iter()
            .find(|known| known.summary.id == id)
    }

    /// The one container that [`containers::find`] gives.
    ///
    /// # Errors
    /// `not_found`, `ambiguous`, `io`.
    pub fn container(&self, name: &str) -> Result<&Known, Refusal> {
        match containers::find(self.containers()?, name)[..] {
            [] => Err("not_found"),
            [only] => Ok(only),
            _ => Err("ambiguous"),
        }
    }

    /// As [`Fence::enter`]. Tables then list only the container's processes, and compare its files with its image.
    ///
    /// # Errors
    /// As [`Fence::enter`].
    pub fn examine(&self, known: &Known) -> Result<Fence, Refusal> {
        if !self.holds(&known.container.root()) && !self.holds(&known.path_of(Path::new("/"))) {
            return Err("outside_policy");
        }
        let fence = open(&known.container)?;
        let examined = Examined {
            known: known.clone(),
            layers: Layers::of(known, &fence),
        };
        Ok(Fence {
            entered: self.entered.clone(),
            examined: Some(Arc::new(examined)),
            ..fence
        })
    }

    /// The container of [`Fence::examine`].
    pub fn examined(&self) -> Option<&Known> {
        Some(&self.examined.as_ref()?.known)
    }

    /// The layers of that container, if it has any.
    pub fn layers(&self) -> Option<&Layers> {
        self.examined.as_ref()?.layers.as_ref()
    }

    /// The root of the container that a path leads into, however the path names that container.
    pub(crate) fn container_root_of(&self, path: &Path) -> Result<Option<PathBuf>, Refusal> {
        let rest = path.strip_prefix(FOLDER).ok().filter(|_| self.top.is_none());
        let name = rest.and_then(|rest| rest.iter().next());
        name.map(|name| {
            self.container(&name.to_string_lossy())
                .map(|known| known.container.root())
        })
        .transpose()
    }

    /// The roots of the containers whose files a search of the host does not see.
    pub fn container_roots(&self) -> Vec<PathBuf> {
        match self.containers() {
            Ok(containers) => containers
                .iter()
                .filter(|known| known.access.has_own_files)
                .map(|known| known.container.root())
                .collect(),
            // Opening it gives the error.
            Err(_) => vec![FOLDER.into()],
        }
    }

    /// A fence around a container's files, if the policy allows all of them.
    ///
    /// # Errors
    /// `outside_policy`, `not_found`, `ambiguous`, or a code as for files.
    pub fn enter(&self, name: &str) -> Result<Fence, Refusal> {
        match self.holds(catalogue::container::root_of(name).as_ref()) {
            true => self.fence_of(name.as_ref()),
            false => Err("outside_policy"),
        }
    }

    /// The local folders that are mounted in the container with this root. A walk of the root passes them over.
    pub fn volumes(&self, root: &Path) -> Vec<PathBuf> {
        let Some(Ok(inside)) = self.inside(root).filter(|_| self.holds(root)) else {
            return Vec::new();
        };
        let mounts = inside.fence.mounts().all().iter();
        let local =
            mounts.filter(|mount| !mount.is_view() && !mount.is_remote() && mount.point != Path::new("/"));
        let folders = local.filter(|mount| inside.fence.open_folder(&mount.point).is_ok());
        let paths = folders.map(|mount| {
            root.components()
                .chain(mount.point.components().skip(1))
                .collect()
        });
        paths.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Replaces `*` in the place of a container's name by each container. [`FOLDER`] alone stands for all their roots.
    pub(super) fn expand(&self, path: PathBuf) -> Vec<PathBuf> {
        let rest = match path.strip_prefix(FOLDER) {
            Ok(rest) if rest.as_os_str().is_empty() => Some(rest),
            Ok(rest) => rest.strip_prefix("*").ok(),
            Err(_) => None,
        };
        match rest.filter(|_| self.top.is_none()) {
            Some(rest) => {
                let roots = self.container_roots().into_iter();
                roots
                    .map(|root| root.components().chain(rest.components()).collect())
                    .collect()
            }
            None => vec![path],
        }
    }

    /// None: the path is not in a container. The policy is not asked.
    pub(super) fn inside(&self, path: &Path) -> Option<Result<Inside, Refusal>> {
        let mut names = path
            .strip_prefix(FOLDER)
            .ok()
            .filter(|_| self.top.is_none())?
            .iter();
        let name = names.next()?;
        Some(self.fence_of(name).map(|fence| Inside {
            fence,
            root: Path::new(FOLDER).join(name),
            path: Path::new("/").join(names.as_path()),
        }))
    }

    fn fence_of(&self, name: &OsStr) -> Result<Fence, Refusal> {
        let fences = || self.entered.fences.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = fences().get(Path::new(name)) {
            return known.clone();
        }
        let fence = self
            .container(&name.to_string_lossy())
            .and_then(|known| open(&known.container));
        let mut fences = fences();
        if fences.len() == OPEN_MAX {
            fences.clear();
        }
        fences.insert(name.into(), fence.clone());
        fence
    }
}

fn open(container: &Container) -> Result<Fence, Refusal> {
    let folder = container.open()?.path();
    let mounts = std::fs::read(format!("{folder}/mountinfo")).map_err(|error| code_of_io(&error))?;
    // The root can be served by a process that does not answer.
    let top = FILES.run_within(ANSWER_WITHIN, move || {
        Fence::beneath(Path::new(&format!("{folder}/root")))
    });
    let fence = top.unwrap_or(Err("not_responding"))?;
    // The id may have been reused meanwhile.
    container.open()?;
    Ok(Fence {
        mounts: Mounts::of_container(&mounts),
        ..fence
    })
}
