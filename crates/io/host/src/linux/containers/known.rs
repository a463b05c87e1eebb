//! All that is known about the running containers, and the one that a name means.

use std::path::{Path, PathBuf};

use catalogue::container::{Described, NAME_CHARS_MAX, Summary, root_of};

use super::{Access, Container, Description, StateFiles, running, short_id};
use crate::Refusal;
use crate::confined::Fence;
use crate::mounts::Mounts;
use crate::running::Running;
use crate::table::Gaps;

/// One of these exists where a runtime is installed.
const RUNTIME_FOLDERS: [&str; 8] = [
    "/run/containerd",
    "/run/crio",
    "/run/k0s",
    "/run/k3s",
    "/var/lib/containers",
    "/var/lib/docker",
    "/var/lib/kubelet",
    "/var/snap/microk8s",
];

/// A running container.
#[derive(Clone, Debug)]
pub struct Known {
    /// Its processes.
    pub container: Container,
    /// What its runtime says.
    pub about: Description,
    /// What the kernel says.
    pub access: Access,
    /// Its names.
    pub summary: Summary,
    /// This program was started in it.
    pub is_own: bool,
}

/// Whether containers are to be expected here. It costs much less than a [`survey`].
pub fn has_runtime() -> bool {
    RUNTIME_FOLDERS.iter().any(|folder| Path::new(folder).exists())
}

/// The running containers. The files of runtimes are not read again for those of an `earlier` survey.
///
/// Only names come from these files, so the policy's roots do not apply.
///
/// # Errors
/// `/proc` cannot be listed.
pub fn survey(earlier: &[Known]) -> Result<Vec<Known>, Refusal> {
    let mut all = running(&mut Gaps::default()).map_err(|error| error.code)?;
    if all.is_empty() {
        return Ok(Vec::new());
    }
    // A user's group with the id of a real container comes after that one, and must not get its name.
    all.dedup_by(|next, first| next.id == first.id && first.user.is_none());
    let (host, mounts) = (Fence::beneath(Path::new("/"))?, Mounts::read());
    let (files, own) = (
        StateFiles::new(&host),
        Running::open(crate::process::own_pid())?.cgroups()?,
    );
    let know = |container: Container| {
        let known = earlier
            .iter()
            .find(|known| known.container.id == container.id && !known.about.image_id.is_empty());
        let about = known.map_or_else(
            || files.describe(&container, &mut Gaps::default()),
            |known| known.about.clone(),
        );
        let access = Access::of(&container, &mounts);
        let name = |text: &str| values::first_chars(text, NAME_CHARS_MAX).to_owned();
        let summary = Summary {
            id: name(container.short_id()),
            name: name(&about.name),
            pod: name(&about.pod),
            owner: name(&about.owner),
            is_critical: about.is_critical,
            has_host_network: access.privileges.contains(&"host_network"),
            is_privileged: access.can_evade_isolation(),
        };
        Known {
            is_own: short_id(&own) == container.short_id(),
            container,
            about,
            access,
            summary,
        }
    };
    Ok(all.into_iter().map(know).collect())
}

/// The containers with this id, or else with this name or of this pod, or else whose id begins so.
pub fn find<'a>(all: &'a [Known], name: &str) -> Vec<&'a Known> {
    let tests: [&dyn Fn(&Known) -> bool; 4] = [
        &|one| one.container.id == name || one.summary.id == name,
        &|one| one.summary.is_called(name) && !one.about.is_sandbox(),
        &|one| one.about.name == name,
        &|one| one.container.id.starts_with(name),
    ];
    let mut found = tests
        .iter()
        .map(|fits| Vec::from_iter(all.iter().filter(|one| fits(one))));
    found.find(|found| !found.is_empty()).unwrap_or_default()
}

impl Known {
    /// See [`Summary::full_name`].
    pub fn name(&self) -> String {
        self.summary.full_name()
    }

    /// The path under which actions reach one of its files. Unlike its id, its name tells people something later.
    pub fn path_of(&self, within: &Path) -> PathBuf {
        Path::new(&root_of(&self.name()))
            .components()
            .chain(within.components().skip(1))
            .collect()
    }

    /// As outputs name it.
    pub fn described(&self) -> Described {
        let text = |text: &str| values::first_chars(text, NAME_CHARS_MAX).to_owned();
        Described {
            name: text(&self.name()),
            id: self.summary.id.clone(),
            owner: self.summary.owner.clone(),
            image: text(&self.about.image),
            image_id: text(&self.about.image_id),
        }
    }

    /// Tells this run of the container from one after a restart. Docker keeps the id then.
    pub fn instance(&self) -> String {
        format!("{} {}", self.summary.id, self.container.first.start_ticks)
    }

    /// Whether one of its processes now has the host's files as its own.
    pub(crate) fn has_lost(&self, process: &Running) -> bool {
        let is_host_root = |root: Vec<u8>| {
            let mut volumes = self.access.volumes.iter();
            volumes.any(|volume| {
                volume.on_host.as_deref() == Some(Path::new("/"))
                    && volume.point == crate::path::path_of(&root)
            })
        };
        // A runtime is on the host for a moment when it starts a process in a container.
        let is_runtime = process.process.name.starts_with("runc:[");
        let is_out = || {
            super::access::shares_namespace(process, "mnt") || process.link("root").is_ok_and(is_host_root)
        };
        !self.is_own && !self.about.image.is_empty() && !is_runtime && is_out()
    }
}
