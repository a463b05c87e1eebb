//! Holds a process still with the freezer of cgroup v2, which SIGCONT does not end. SIGKILL still works.
//!
//! The frozen group is beneath the process's own, so the process stays in its unit or container, with their limits.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::mounts::Mounts;

const GROUP: &str = "cordon-paused";

/// Freezes a process.
///
/// # Errors
/// The host has no cgroup v2 with a freezer (Linux 5.2), or the agent may not change it.
pub fn freeze(pid: i32) -> io::Result<()> {
    let group = group_of(pid).and_then(|group| folder_of(&group));
    let mut group =
        group.ok_or_else(|| io::Error::new(ErrorKind::Unsupported, "cgroup v2 is not mounted"))?;
    if !group.ends_with(GROUP) {
        group.push(GROUP);
        std::fs::create_dir_all(&group)?;
    }
    std::fs::write(group.join("cgroup.freeze"), "1")
        .and_then(|()| std::fs::write(group.join("cgroup.procs"), pid.to_string()))
        .or_else(|error| remove_if_empty(&group).and(Err(error)))
}

/// Moves a process back to its own group, if [`freeze`] has frozen it.
///
/// # Errors
/// The agent may not change the groups.
pub fn thaw(pid: i32) -> io::Result<()> {
    let Some(group) = frozen_group(pid) else {
        return Ok(());
    };
    std::fs::write(group.with_file_name("cgroup.procs"), pid.to_string())?;
    remove_if_empty(&group)
}

/// Whether [`freeze`] has taken effect.
pub fn is_frozen(pid: i32) -> bool {
    let events =
        frozen_group(pid).and_then(|group| std::fs::read_to_string(group.join("cgroup.events")).ok());
    events.is_some_and(|events| events.lines().any(|line| line == "frozen 1"))
}

fn frozen_group(pid: i32) -> Option<PathBuf> {
    folder_of(&group_of(pid).filter(|group| group.ends_with(GROUP))?)
}

fn group_of(pid: i32) -> Option<PathBuf> {
    let groups = std::fs::read_to_string(format!("/proc/{pid}/cgroup")).ok()?;
    let group = groups.lines().find_map(|line| line.strip_prefix("0::"))?;
    // Such a group is outside of the agent's cgroup namespace.
    (!group.starts_with("/..")).then(|| group.into())
}

fn folder_of(group: &Path) -> Option<PathBuf> {
    let mounts = Mounts::read();
    let mut unified = mounts.all().iter().filter(|mount| mount.kind == "cgroup2");
    unified.find_map(|mount| Some(mount.point.join(group.strip_prefix(&mount.root).ok()?)))
}

fn remove_if_empty(group: &Path) -> io::Result<()> {
    match std::fs::remove_dir(group) {
        Err(error) if matches!(error.kind(), ErrorKind::ResourceBusy | ErrorKind::NotFound) => Ok(()),
        removed => removed,
    }
}
