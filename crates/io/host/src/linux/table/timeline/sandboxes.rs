//! The services that see other files than their host, as with `RootDirectory=`, `BindPaths=` or `PrivateTmp=`.
//!
//! The recorder has paths as a process sees them. The mounts of the service's oldest process say where the host has them.
//! A service that no longer runs cannot be asked, so its paths stay as they are.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::processes::is_opener;
use crate::containers::{self, shares_namespace};
use crate::mounts::Mounts;
use crate::running::{self, Running};
use crate::table::Query;
use crate::table::system::disk::{self, DATABASE_BYTES_MAX, path_of, shown};

/// The sandboxes of a host, by the path of their cgroup.
#[derive(Default)]
pub(super) struct Sandboxes(BTreeMap<String, Sandbox>);

pub(super) struct Sandbox {
    view: View,
    /// The accounts of its own `/etc/passwd`. Empty if that is the host's file.
    accounts: BTreeMap<u32, String>,
}

/// How a process sees the files of its host.
enum View {
    /// It has the host's mounts, and this folder as its root.
    Folder(PathBuf),
    /// It has mounts of its own. `root` leads to its root through `/proc`.
    Mounts {
        own: Mounts,
        of_host: Mounts,
        root: PathBuf,
    },
}

impl Sandboxes {
    /// A process that cannot be read is left out here. The table `processes` names it as a gap.
    pub fn read(query: &Query<'_>) -> Sandboxes {
        if !query.fence.is_of_host() {
            return Sandboxes::default();
        }
        let mut oldest = BTreeMap::<String, Running>::new();
        for process in running::all().into_iter().flatten().flatten() {
            let Some(cgroup) = cgroup_of_service(&process) else {
                continue;
            };
            let is_older = |known: &Running| process.process.start_ticks < known.process.start_ticks;
            if oldest.get(&cgroup).is_none_or(is_older) {
                oldest.insert(cgroup, process);
            }
        }
        let of_host = Mounts::read();
        let sandboxes = oldest.into_iter().filter_map(|(cgroup, process)| {
            let view = View::of(&process, &of_host)?;
            let accounts = read_accounts(query, &view);
            Some((cgroup, Sandbox { view, accounts }))
        });
        Sandboxes(sandboxes.collect())
    }

    pub fn get(&self, cgroup: &str) -> Option<&Sandbox> {
        self.0.get(cgroup)
    }
}

impl Sandbox {
    /// Where the host has a file of the sandbox. None: at the same path.
    pub fn host_path(&self, path: &str) -> Option<String> {
        self.view.host_path(path.as_ref()).map(shown)
    }

    /// The name of an account that only the sandbox knows in this way. None: the host's name holds.
    ///
    /// Whoever controls the sandbox can choose its names, so the name of another account of the host becomes the number.
    pub fn account(&self, uid: u32, of_host: &BTreeMap<u32, String>) -> Option<String> {
        let own = self.accounts.get(&uid)?;
        let is_taken = of_host.iter().any(|(other, name)| *other != uid && name == own);
        Some(if is_taken { uid.to_string() } else { own.clone() })
    }
}

impl View {
    /// None: the process sees the files as its host does.
    fn of(process: &Running, of_host: &Mounts) -> Option<View> {
        if shares_namespace(process, "mnt") {
            let root = process.link("root").ok().filter(|root| root != b"/")?;
            return Some(View::Folder(path_of(&root).to_owned()));
        }
        let table = std::fs::read(format!("{}/mountinfo", process.path())).ok()?;
        Some(View::Mounts {
            own: Mounts::of_container(&table),
            of_host: of_host.clone(),
            root: format!("/proc/{}/root", process.process.pid).into(),
        })
    }

    /// None: the host has the file at the same path.
    fn host_path(&self, path: &Path) -> Option<PathBuf> {
        let beneath = |folder: &Path| Some(folder.join(path.strip_prefix("/").ok()?));
        let (own, of_host, root) = match self {
            View::Folder(root) => return beneath(root),
            View::Mounts { own, of_host, root } => (own, of_host, root),
        };
        let place = own.place_of(path);
        if place.is_some() && place == of_host.place_of(path) {
            return None;
        }
        // A file system that only the sandbox has is reached through its process alone.
        place
            .and_then(|(device, within)| of_host.path_to(device, &within))
            .or_else(|| beneath(root))
    }
}

/// None: the process belongs to a login or a container. The first process of sshd or cron says nothing about their sessions.
fn cgroup_of_service(process: &Running) -> Option<String> {
    let cgroups = process.cgroups().ok()?;
    let cgroup = cgroups.lines().find_map(|line| line.strip_prefix("0::"))?;
    let unit = cgroup.rsplit('/').next()?;
    let is_service =
        unit.ends_with(".service") && !is_opener(unit) && containers::short_id(&cgroups).is_empty();
    is_service.then(|| cgroup.to_owned())
}

fn read_accounts(query: &Query<'_>, view: &View) -> BTreeMap<u32, String> {
    let path = view.host_path("/etc/passwd".as_ref());
    // The sandbox may have put a link there, so none is followed.
    let opened = path.and_then(|path| query.fence.open_file(&path).ok());
    let content = opened.and_then(|opened| disk::content(&opened, DATABASE_BYTES_MAX).ok());
    let text = String::from_utf8_lossy(content.as_deref().unwrap_or_default());
    let accounts = text.lines().rev().filter_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next().filter(|name| is_account_name(name))?;
        Some((fields.nth(1)?.parse().ok()?, name.to_owned()))
    });
    accounts.collect()
}

fn is_account_name(name: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    (1..=32).contains(&name.len()) && name.chars().all(is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OF_HOST: &str = "\
1 0 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:2 / /var rw - ext4 /dev/sda2 rw
";

    #[test]
    fn host_path_follows_the_mounts_of_the_sandbox() {
        let own = "\
5 0 8:2 /lib/machines/app / rw - ext4 /dev/sda2 rw
6 5 8:1 /usr /usr ro - ext4 /dev/sda1 rw
7 5 8:1 /tmp/systemd-private-app/tmp /tmp rw - ext4 /dev/sda1 rw
8 5 0:77 / /run rw - tmpfs tmpfs rw
";
        let view = View::Mounts {
            own: Mounts::of_container(own.as_bytes()),
            of_host: Mounts::of_container(OF_HOST.as_bytes()),
            root: "/proc/7/root".into(),
        };
        for (path, expected) in [
            ("/etc/rc.local", Some("/var/lib/machines/app/etc/rc.local")),
            ("/usr/bin/sh", None),
            ("/tmp/x", Some("/tmp/systemd-private-app/tmp/x")),
            ("/run/x", Some("/proc/7/root/run/x")),
        ] {
            assert_eq!(view.host_path(path.as_ref()), expected.map(PathBuf::from));
        }
    }

    #[test]
    fn account_of_a_sandbox_never_has_the_name_of_another_account_of_the_host() {
        let named = |all: &[(u32, &str)]| all.iter().map(|(uid, name)| (*uid, (*name).to_owned())).collect();
        let sandbox = Sandbox {
            view: View::Folder("/srv/jail".into()),
            accounts: named(&[(1000, "node"), (1001, "sam")]),
        };
        let names = [1000, 1001, 900].map(|uid| sandbox.account(uid, &named(&[(1000, "sam"), (900, "app")])));
        assert_eq!(names, [Some("node".to_owned()), Some("1001".to_owned()), None]);
    }
}
