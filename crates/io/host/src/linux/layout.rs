//! Where Linux keeps things.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::confined::Fence;
use crate::table::Gaps;

/// For each name: its files on Debian and Red Hat within [`logs`], and its matches for `journalctl`.
pub const NAMED_LOGS: [(&str, &[&str], &[&str]); 6] = [
    ("audit", &["audit/audit.log"], &["_TRANSPORT=audit"]),
    ("journal", &[], &[]),
    ("kernel", &["kern.log"], &["_TRANSPORT=kernel"]),
    (
        "security",
        &["auth.log", "secure"],
        &["SYSLOG_FACILITY=4", "SYSLOG_FACILITY=10"],
    ),
    ("sysmon", &[], &["SYSLOG_IDENTIFIER=sysmon"]),
    ("system", &["syslog", "messages"], &["--system"]),
];

/// The agent's configuration.
pub fn agent_config() -> PathBuf {
    "/etc/cordon/agent.toml".into()
}

/// The folder of the logs.
pub fn logs() -> PathBuf {
    "/var/log".into()
}

/// The places in which logs are searched by default.
pub fn log_roots(_: &Fence, _: &mut Gaps) -> Vec<PathBuf> {
    vec![logs()]
}

/// The path of the log with this name within [`logs`].
pub fn paths_of_log(name: &str, _: &Fence, _: &mut Gaps) -> BTreeSet<PathBuf> {
    [logs().join(name)].into()
}

/// The folders in which intruders usually leave files.
pub fn hiding_places() -> Vec<PathBuf> {
    [
        "/tmp",
        "/var/tmp",
        "/dev/shm",
        "/home",
        "/root",
        "/opt",
        "/srv",
        "/var/www",
        "/usr/local",
        "/usr/bin",
        "/usr/sbin",
    ]
    .map(PathBuf::from)
    .into()
}

/// Patterns of the folders that usually have secret files.
pub fn secret_places() -> Vec<String> {
    ["/", "/root", "/home/*"].map(str::to_owned).into()
}

/// None: only Windows has profiles.
pub fn user_profiles(_: &Fence, _: &mut Gaps) -> BTreeSet<PathBuf> {
    BTreeSet::new()
}

/// The folders of container runtimes.
pub fn container_stores(fence: &Fence) -> Vec<PathBuf> {
    super::containers::StateFiles::new(fence).into_folders()
}

/// Whether a folder has the files of another system: it has an `os-release` and programs, or is a store of containerd.
///
/// An account cannot make such a folder under its own number, and none counts among the system's or a site's files.
pub fn is_system_root(fence: &Fence, folder: &Path) -> bool {
    let owner = |path: &Path| Some(rustix::fs::fstat(fence.open_folder(path).ok()?).ok()?.st_uid);
    // Containers without privileges have owners beyond the range of accounts.
    let is_of_root = |path: &Path| owner(path).is_some_and(|uid| uid == 0 || uid >= 100_000);
    let has = |name: &str| fence.open_file(&folder.join(name)).is_ok();
    let name = folder.file_name().unwrap_or_default().as_encoded_bytes();
    let is_root = match name.starts_with(b"io.containerd.") {
        true => is_of_root(folder),
        false => {
            is_of_root(&folder.join("etc"))
                && (has("etc/os-release") || has("usr/lib/os-release"))
                && ["usr/bin", "bin"]
                    .iter()
                    .any(|name| is_of_root(&folder.join(name)))
        }
    };
    let own = ["/boot", "/dev", "/etc", "/tmp", "/usr", "/var/tmp", "/var/www"];
    is_root && folder.parent().is_some() && !own.iter().any(|place| folder.starts_with(place))
}
