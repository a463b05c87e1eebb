//! Where checks of files look unless they name paths: everywhere, within a limit.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use approval::secrets::covers;

/// After this many entries, a search reads only the first levels of each place.
const ENTRIES_MAX: u64 = 1_000_000;

/// The places in the order of the search, each with the levels that are always read. So a flood of files in one place
/// hides little in another.
const PLACES: [(&str, usize); 17] = [
    ("/boot", 8),
    ("/dev", 8),
    ("/etc", 8),
    ("/usr", 8),
    ("/opt", 8),
    ("/root", 4),
    ("/run", 3),
    ("/dev/shm", 8),
    ("/tmp", 8),
    ("/var/tmp", 8),
    ("/var/www", 8),
    ("/var", 4),
    ("/home", 5),
    ("/srv", 5),
    ("/mnt", 3),
    ("/media", 3),
    ("/", 2),
];

/// The usual stores of containers and snapshots. Their layers and volumes do not look like the root folder of a system.
const OTHER_SYSTEMS: &[&str] = &[
    "/.snapshots/*/snapshot",
    "/run/containerd/io.containerd.*",
    "/run/k3s/containerd/io.containerd.*",
    "/snap/*/*",
    "/sysroot/ostree",
    "/var/lib/containerd/io.containerd.*",
    "/var/lib/flatpak/*/*",
    "/var/lib/incus/storage-pools",
    "/var/lib/kubelet/pods",
    "/var/lib/lxc/*/rootfs",
    "/var/lib/lxd/storage-pools",
    "/var/lib/machines/*",
    "/var/lib/rancher/*/agent/containerd",
    "/var/lib/snapd/snap/*/*",
    "/var/snap/lxd/common/lxd/storage-pools",
    "/var/snap/microk8s/common/run/containerd",
    "/var/snap/microk8s/common/var/lib",
];
/// The same, within the folder of Docker or Podman.
const OF_A_RUNTIME: &[&str] = &[
    "btrfs",
    "containerd",
    "fuse-overlayfs",
    "overlay",
    "overlay2",
    "rootfs",
    "vfs",
    "volumes",
    "zfs",
];
/// Any user can make these folders and hide something there, so they are gaps.
const OF_A_USER: &[&str] = &[".local/share/containers/storage", ".local/share/docker"];

/// One search of a whole host.
#[derive(Debug, Default)]
pub struct Search {
    runtimes: Vec<PathBuf>,
    entries: u64,
    /// The folders that were not read whole, each with the code of its gap.
    pub gaps: BTreeSet<(PathBuf, &'static str)>,
    /// The folders of other systems that were left out. A pattern stands for all that fit it.
    pub not_searched: BTreeSet<String>,
}

impl Search {
    /// `runtimes` are the folders of Docker and Podman.
    pub fn new(runtimes: Vec<PathBuf>) -> Search {
        Search {
            runtimes,
            ..Search::default()
        }
    }

    /// Where it starts.
    pub fn paths() -> Vec<PathBuf> {
        PLACES.iter().map(|(place, _)| place.into()).collect()
    }

    /// Whether to read a folder. `entries` were read since the last call. `is_system_root` looks into the folder.
    pub fn enters(&mut self, folder: &Path, entries: u64, is_system_root: impl FnOnce() -> bool) -> bool {
        self.entries += entries;
        let path = folder.as_os_str().as_encoded_bytes();
        let is_of_runtime = self
            .runtimes
            .iter()
            .any(|runtime| folder.parent() == Some(runtime))
            && OF_A_RUNTIME.iter().any(|name| folder.ends_with(name));
        let within = |(place, levels): &(&str, usize)| {
            Some((folder.strip_prefix(place).ok()?.iter().count(), *levels))
        };
        let (depth, levels) = PLACES.iter().filter_map(within).min().unwrap_or_default();
        // A place has its own turn.
        if depth == 0 {
            return false;
        }
        let other_system = match is_of_runtime {
            true => Some(folder.display().to_string()),
            false => OTHER_SYSTEMS
                .iter()
                .find(|pattern| depth >= levels && covers(pattern, path))
                .map(|pattern| (*pattern).to_owned()),
        };
        if let Some(place) = other_system.or_else(|| is_system_root().then(|| folder.display().to_string())) {
            self.not_searched.insert(place);
            return false;
        }
        let gap = if OF_A_USER.iter().any(|end| folder.ends_with(end)) {
            (folder.to_owned(), "unsupported")
        } else if depth >= levels && self.entries > ENTRIES_MAX {
            // One gap stands for all of a home or the like.
            (
                folder.ancestors().nth(depth - 1).unwrap_or(folder).to_owned(),
                "too_many",
            )
        } else {
            return true;
        };
        self.gaps.insert(gap);
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_reads_a_folder_of_the_host_or_names_it() {
        for (folder, entries, enters, gap) in [
            ("/home/ann/a/b/c/d/e/f", 9, true, ""),
            ("/home/ann/a/b/c", ENTRIES_MAX + 1, true, ""),
            ("/home/ann/a/b/c/d", ENTRIES_MAX + 1, false, "/home/ann too_many"),
            ("/data/a", ENTRIES_MAX + 1, false, "/data too_many"),
            ("/var/www", 9, false, ""),
            ("/var/lib/machines/a", 9, true, ""),
            ("/var/lib/machines/a/usr", 9, false, ""),
            ("/data/docker/overlay2", 9, false, ""),
            ("/data/docker/other", 9, true, ""),
            ("/tmp/docker/overlay2", 9, true, ""),
            (
                "/tmp/.local/share/docker",
                9,
                false,
                "/tmp/.local/share/docker unsupported",
            ),
        ] {
            let mut search = Search::new(vec!["/data/docker".into()]);
            assert_eq!(
                search.enters(folder.as_ref(), entries, || false),
                enters,
                "{folder}"
            );
            let gaps = search
                .gaps
                .iter()
                .map(|(path, code)| format!("{} {code}", path.display()));
            assert_eq!(String::from_iter(gaps), gap);
        }
    }

    #[test]
    fn search_names_the_other_systems_that_it_meets() {
        let mut search = Search::new(vec!["/data/docker".into()]);
        for folder in ["/data/docker/volumes", "/snap/core/1", "/snap/lxd/2", "/var/www"] {
            assert!(!search.enters(folder.as_ref(), 9, || false), "{folder}");
        }
        assert!(!search.enters("/pool/guest".as_ref(), 9, || true));
        assert_eq!(
            Vec::from_iter(search.not_searched),
            ["/data/docker/volumes", "/pool/guest", "/snap/*/*"]
        );
    }
}
