//! The rights and the mounts that a container has on its host. The kernel is asked, so this holds for every runtime.

use std::path::{Path, PathBuf};

use super::Container;
use crate::mounts::{Mount, Mounts};
use crate::running::Running;

/// The capabilities that no runtime gives by default, and that reach beyond a container (linux/capability.h).
const CAPABILITIES: [(&str, u32); 7] = [
    ("DAC_READ_SEARCH", 2),
    ("NET_ADMIN", 12),
    ("SYS_MODULE", 16),
    ("SYS_RAWIO", 17),
    ("SYS_PTRACE", 19),
    ("SYS_ADMIN", 21),
    ("BPF", 39),
];
/// Where containerd keeps the folders that an image declares with `VOLUME`. It deletes them with their container.
const IMAGE_VOLUMES: &str = "/io.containerd.grpc.v1.cri/containers/";
/// The files that a runtime mounts into every container.
const RUNTIME_FILES: [&str; 7] = [
    "/dev/termination-log",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/resolv.conf",
    "/run/.containerenv",
    "/sbin/docker-init",
    "/usr/sbin/docker-init",
];

/// What a container has beyond its image. Empty if it has ended, or may not be looked at.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// As in the table `containers`.
    pub privileges: Vec<&'static str>,
    /// In the order in which they were mounted.
    pub volumes: Vec<Volume>,
    /// Whether it sees other files than the host does.
    pub has_own_files: bool,
}

/// Something that is mounted in a container.
#[derive(Clone, Debug)]
pub struct Volume {
    /// Where the container has it.
    pub point: PathBuf,
    /// Where the host has it.
    pub on_host: Option<PathBuf>,
    /// Whose it is.
    pub kind: VolumeKind,
}

/// Whose a [`Volume`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VolumeKind {
    /// A view of the kernel, or a file that the runtime writes.
    Runtime,
    /// A Secret, or the token of a service account.
    Secret,
    /// It is deleted with the container or its pod.
    Scratch,
    /// A persistent volume or a ConfigMap.
    Lasting,
    /// A file or a folder of the host itself.
    Host,
}

impl Access {
    /// `of_host` are the mounts of the host.
    pub fn of(container: &Container, of_host: &Mounts) -> Access {
        let Ok(first) = container.open() else {
            return Access::default();
        };
        let has_own_files = !shares_namespace(&first, "mnt");
        let table = std::fs::read(format!("{}/mountinfo", first.path()))
            .ok()
            .filter(|_| has_own_files);
        let mounts = Mounts::of_container(&table.unwrap_or_default());
        let volumes = mounts.all().iter().filter(|mount| mount.point != Path::new("/"));
        Access {
            privileges: privileges(&first),
            volumes: volumes.map(|mount| Volume::of(mount, of_host)).collect(),
            has_own_files,
        }
    }

    /// The outermost files and folders of the host that it has.
    pub fn host_mounts(&self) -> impl Iterator<Item = &Path> {
        let outermost = |volume: &&Volume| {
            self.volume_of(&volume.point)
                .is_some_and(|outer| outer.point == volume.point)
        };
        let own = self
            .volumes
            .iter()
            .filter(|volume| volume.kind == VolumeKind::Host);
        own.filter(outermost)
            .filter_map(|volume| volume.on_host.as_deref())
    }

    /// The volume that has a path. A folder of the host brings all that is mounted beneath it.
    pub fn volume_of(&self, path: &Path) -> Option<&Volume> {
        let mut above = self
            .volumes
            .iter()
            .filter(|volume| path.starts_with(&volume.point));
        let of_host = above.clone().find(|volume| volume.kind == VolumeKind::Host);
        of_host.or_else(|| above.next_back())
    }

    pub(super) fn can_evade_isolation(&self) -> bool {
        let leads_out =
            |path: &Path| path.iter().count() <= 2 || path.extension().is_some_and(|end| end == "sock");
        self.privileges.iter().any(|one| *one != "host_network") || self.host_mounts().any(leads_out)
    }
}

impl Volume {
    pub(super) fn is_config_map(&self) -> bool {
        self.on_host
            .iter()
            .flatten()
            .any(|part| part == "kubernetes.io~configmap")
    }

    fn of(mount: &Mount, of_host: &Mounts) -> Volume {
        let on_host = of_host.path_to(&mount.device, &mount.root);
        let source = on_host.as_deref().unwrap_or(&mount.root).to_string_lossy();
        let has = |parts: &[&str]| parts.iter().any(|part| source.contains(part));
        let is_of_kernel = mount.point.starts_with("/proc")
            || mount.point.starts_with("/sys")
            || (mount.is_view() && mount.point.parent() == Some(Path::new("/dev")));
        let kind = if is_of_kernel || RUNTIME_FILES.iter().any(|file| mount.point == Path::new(file)) {
            VolumeKind::Runtime
        } else if has(&[
            "/kubernetes.io~secret/",
            "/kubernetes.io~projected/",
            "/mounts/secrets",
        ]) {
            VolumeKind::Secret
        } else if has(&["/kubernetes.io~empty-dir/", IMAGE_VOLUMES])
            || (mount.kind == "tmpfs"
                && (on_host.is_none() || (source.ends_with("/shm") && source != "/dev/shm")))
        {
            VolumeKind::Scratch
        } else if on_host.is_none() || has(&["/volumes/", "/kubelet/plugins/", "/pvc-"]) {
            VolumeKind::Lasting
        } else {
            VolumeKind::Host
        };
        Volume {
            point: mount.point.clone(),
            on_host,
            kind,
        }
    }
}

/// Whether this program sees the files of an application's container, and so not those of its host.
///
/// A container that boots systemd is a host of its own, as the nodes of kind are.
pub fn is_confined_to_one() -> bool {
    let is_of_runtime = |mount: &Mount| {
        let source = mount.root.to_string_lossy();
        mount.point == Path::new("/etc/hosts")
            && ["containers/", "/pods/", "/etchosts/"]
                .iter()
                .any(|part| source.contains(part))
    };
    Mounts::read().all().iter().any(is_of_runtime) && !Path::new("/run/systemd/system").exists()
}

/// Whether a process is in this thread's namespace of a kind.
pub(crate) fn shares_namespace(process: &Running, kind: &str) -> bool {
    let own = rustix::fs::readlink(format!("/proc/thread-self/ns/{kind}"), Vec::new());
    own.is_ok_and(|own| {
        process
            .link(&format!("ns/{kind}"))
            .is_ok_and(|theirs| theirs == own.as_bytes())
    })
}

fn privileges(first: &Running) -> Vec<&'static str> {
    // Capabilities in a user namespace of its own mean nothing to the host.
    let status = first
        .read("status", 32 << 10)
        .ok()
        .filter(|_| shares_namespace(first, "user"));
    let status = String::from_utf8_lossy(status.as_deref().unwrap_or_default());
    let bounding = status
        .lines()
        .find_map(|line| u64::from_str_radix(line.strip_prefix("CapBnd:")?.trim(), 16).ok());
    let held = CAPABILITIES
        .iter()
        .filter(|(_, bit)| bounding.is_some_and(|set| set & (1 << bit) != 0));
    let mut all = Vec::from_iter(held.map(|(name, _)| *name));
    // Old kernels lack the last.
    if all.len() >= CAPABILITIES.len() - 1 {
        all = vec!["privileged"];
    }
    let shared = [("pid", "host_pid"), ("net", "host_network"), ("ipc", "host_ipc")].into_iter();
    all.extend(
        shared
            .filter(|(kind, _)| shares_namespace(first, kind))
            .map(|(_, name)| name),
    );
    all
}
