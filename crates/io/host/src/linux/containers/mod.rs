//! The containers that run, found by the control groups of processes. No runtime is asked.
//!
//! A [`Fence`](crate::confined::Fence) reaches the files of each beneath [`FOLDER`].
//!
//! | module | question |
//! |---|---|
//! | `state`, `bolt` | What do the runtime's files say about a container? |
//! | `access` | Which rights and mounts does it have on its host? |
//! | `known` | All of that together, and which container a name means |
//! | `layers` | Which of its files are not from its image? |
//! | `copies` | Which folders of its image has it copied when it started? |
//! | `environment` | Which of its variables hold secrets? |
//! | `network` | How is its network namespace entered? |

mod access;
mod bolt;
mod copies;
mod environment;
mod known;
mod layers;
mod network;
mod state;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub(crate) use access::shares_namespace;
pub use access::{Access, Volume, VolumeKind, is_confined_to_one};
pub use copies::Likeness;
pub use environment::SecretVariables;
pub use known::{Known, find, has_runtime, survey};
pub use layers::Layers;
pub use network::Network;
pub use state::{Description, StateFiles};

use super::process::Process;
use super::running::{self, Running};
use super::table::Gaps;
pub use crate::CONTAINERS as FOLDER;
use crate::{ActionError, Refusal};

/// As many characters of an id as `docker ps` shows.
const SHORT_ID_CHARS: usize = 12;
const ID_CHARS: usize = 64;

/// How the name of a container's control group ends before the id, and the runtime. Their helpers are no containers:
/// `libpod-conmon-` fits none of these.
const MARKS: [(&str, &str); 8] = [
    ("docker-", "docker"),
    ("cri-containerd-", "containerd"),
    ("cri-containerd:", "containerd"),
    ("nerdctl-", "containerd"),
    ("libpod-", "podman"),
    ("libpod-payload-", "podman"),
    ("crio-", "cri-o"),
    ("crio:", "cri-o"),
];

/// A container that has a process.
#[derive(Clone, Debug)]
pub struct Container {
    /// 64 hex digits, or a name for LXC and `ctr`.
    pub id: String,
    /// The runtime, if the control group names it.
    pub runtime: &'static str,
    /// Its oldest process.
    pub first: Process,
    /// Its processes.
    pub pids: Vec<i32>,
    /// The user whose own runtime runs it, if that is not the system's.
    user: Option<u32>,
}

/// The containers that have a process, sorted by id.
///
/// # Errors
/// `/proc` cannot be listed.
pub fn running(gaps: &mut Gaps) -> Result<Vec<Container>, ActionError> {
    // A user can name a group of their own like a real container. It must not stand in for that one.
    let mut containers = BTreeMap::<(String, Option<u32>), Container>::new();
    for running in running::all()? {
        let running = running.map_err(|(pid, code)| gaps.add_of_process(pid, "stat", code));
        let Some(running) = running.ok().filter(Running::runs_a_program) else {
            continue;
        };
        let cgroups = running
            .cgroups()
            .inspect_err(|code| gaps.add_of_process(running.process.pid, "cgroup", code));
        let cgroups = cgroups.unwrap_or_default();
        let Some((id, runtime)) = identify(&cgroups) else {
            continue;
        };
        let found = Container {
            id: id.to_owned(),
            runtime,
            first: running.process,
            pids: Vec::new(),
            user: user_of(&cgroups),
        };
        let known = containers
            .entry((id.to_owned(), found.user))
            .or_insert_with(|| found.clone());
        known.pids.push(found.first.pid);
        if found.first.start_ticks < known.first.start_ticks {
            (known.first, known.runtime) = (found.first, found.runtime);
        }
    }
    Ok(containers.into_values().collect())
}

impl Container {
    /// The beginning of its id, as tables have it.
    pub fn short_id(&self) -> &str {
        shorten(&self.id)
    }

    /// The path under which a fence reaches its files.
    pub fn root(&self) -> PathBuf {
        Path::new(FOLDER).join(self.short_id())
    }

    /// Its oldest process.
    ///
    /// # Errors
    /// `not_found` if that has ended, or a code as for files.
    pub fn open(&self) -> Result<Running, Refusal> {
        match Running::open(self.first.pid) {
            Ok(running) if running.process.start_ticks == self.first.start_ticks => Ok(running),
            Ok(_) | Err(running::GONE) => Err("not_found"),
            Err(code) => Err(code),
        }
    }
}

/// The short id of the container of a process with these control groups. Empty on the host.
pub fn short_id(cgroups: &str) -> &str {
    identify(cgroups).map_or("", |(id, _)| shorten(id))
}

/// The one of a process's control groups that names its service.
pub fn cgroup_path(cgroups: &str) -> &str {
    let of = |hierarchy: &str| paths(cgroups).find(|(name, path)| *name == hierarchy && *path != "/");
    of("")
        .or_else(|| of("name=systemd"))
        .map_or("/", |(_, path)| path)
}

fn shorten(id: &str) -> &str {
    if is_id(id) { &id[..SHORT_ID_CHARS] } else { id }
}

fn is_id(text: &str) -> bool {
    text.len() == ID_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// A line is `number:controllers:path`.
fn paths(cgroups: &str) -> impl Iterator<Item = (&str, &str)> {
    cgroups
        .lines()
        .filter_map(|line| line.split_once(':')?.1.split_once(':'))
}

/// The id and the runtime of the innermost container.
fn identify(cgroups: &str) -> Option<(&str, &'static str)> {
    paths(cgroups).find_map(|(_, path)| {
        // `ctr` takes any name as the id. LXC before 4.0 and Proxmox name groups in the same way.
        let named = || {
            let mut groups = path.split('/').skip(1);
            let runtime = match groups.next()? {
                "default" | "k8s.io" | "moby" => "containerd",
                "lxc" | "lxc.payload" => "lxc",
                _ => return None,
            };
            Some((groups.next()?, runtime))
        };
        path.rsplit('/').find_map(identify_group).or_else(named)
    })
}

fn identify_group(group: &str) -> Option<(&str, &'static str)> {
    if let Some(name) = group.strip_prefix("lxc.payload.") {
        return Some((name, "lxc")).filter(|_| !matches!(name, "" | "." | ".."));
    }
    let group = group.strip_suffix(".scope").unwrap_or(group);
    let (mark, id) = group.split_at_checked(group.len().checked_sub(ID_CHARS)?)?;
    let known = MARKS.iter().find(|(known, _)| mark.ends_with(known));
    let runtime = known
        .map(|(_, runtime)| *runtime)
        .or(mark.is_empty().then_some(""))?;
    is_id(id).then_some((id, runtime))
}

/// systemd puts all that a user starts beneath `user-UID.slice`.
fn user_of(cgroups: &str) -> Option<u32> {
    let mut groups = paths(cgroups).flat_map(|(_, path)| path.split('/'));
    groups.find_map(|group| group.strip_prefix("user-")?.strip_suffix(".slice")?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn containers_are_identified_by_the_groups_of_each_runtime() {
        let (id, outer) = ("0a".repeat(32), "ff".repeat(32));
        for (path, runtime) in [
            ("/system.slice/docker-ID.scope", Some("docker")),
            ("/docker/ID", Some("")),
            ("/kubepods/burstable/pod1/ID", Some("")),
            (
                "/kubepods.slice/kubepods-pod1.slice/cri-containerd-ID.scope",
                Some("containerd"),
            ),
            (
                "/system.slice/containerd.service/kubepods-pod1.slice:cri-containerd:ID",
                Some("containerd"),
            ),
            (
                "/kubepods.slice/kubepods-pod1.slice/crio-ID.scope/container",
                Some("cri-o"),
            ),
            ("/machine.slice/libpod-ID.scope/container", Some("podman")),
            ("/system.slice/web.service/libpod-payload-ID", Some("podman")),
            ("/docker/OUTER/system.slice/docker-ID.scope", Some("docker")),
            ("/machine.slice/libpod-conmon-ID.scope", None),
            ("/kubepods.slice/crio-conmon-ID.scope", None),
            ("/system.slice/docker.service", None),
        ] {
            let cgroups = format!(
                "1:cpu:/\n0::{}\n",
                path.replace("ID", &id).replace("OUTER", &outer)
            );
            assert_eq!(
                identify(&cgroups),
                runtime.map(|runtime| (&*id, runtime)),
                "{path}"
            );
        }
        assert_eq!(
            short_id("0::/lxc.payload.a-long-name-of-a-guest/init.scope"),
            "a-long-name-of-a-guest"
        );
        assert_eq!(short_id("0::/default/redis"), "redis");
        assert_eq!(identify("0::/lxc/101/ns/init.scope"), Some(("101", "lxc")));
        assert_eq!(identify("1:cpu:/lxc.payload/web"), Some(("web", "lxc")));
        assert_eq!(identify("0::/lxc.monitor/web"), None);
        assert_eq!(short_id(&format!("0::/{}", "é".repeat(40))), "");
        assert_eq!(cgroup_path("1:name=systemd:/a.service\n0::/\n"), "/a.service");
        assert_eq!(
            user_of("0::/user.slice/user-1000.slice/user@1000.service"),
            Some(1000)
        );
    }
}
