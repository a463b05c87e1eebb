//! Where Windows keeps things.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::confined::Fence;
pub use super::event_logs::{log_roots, paths_of_log};
use super::owners::profiles;
use super::path::bytes_of;
use crate::table::Gaps;

/// For each name: its files within [`logs`]. There is no journal to match.
pub const NAMED_LOGS: [(&str, &[&str], &[&str]); 3] = [
    ("security", &["Security.evtx"], &[]),
    ("sysmon", &["Microsoft-Windows-Sysmon%4Operational.evtx"], &[]),
    ("system", &["System.evtx"], &[]),
];

/// The agent's configuration. It is beside the program, because any user can create folders in `ProgramData`.
pub fn agent_config() -> PathBuf {
    folder(r"%ProgramFiles%\Cordon\agent.toml")
}

/// The folder of the logs.
pub fn logs() -> PathBuf {
    folder(r"%SystemRoot%\System32\winevt\Logs")
}

/// The folders in which intruders usually leave files.
pub fn hiding_places() -> Vec<PathBuf> {
    [
        r"%SystemDrive%\Users",
        "%ProgramData%",
        r"%SystemRoot%\Temp",
        r"%SystemRoot%\SystemTemp",
        r"%SystemRoot%\Tasks",
        r"%SystemRoot%\System32\Tasks",
        r"%SystemDrive%\Temp",
        r"%SystemDrive%\PerfLogs",
        r"%SystemDrive%\inetpub",
        r"%SystemDrive%\$Recycle.Bin",
    ]
    .map(folder)
    .into()
}

/// Patterns of the folders that usually have secret files.
pub fn secret_places() -> Vec<String> {
    let of_users = [
        "",
        r"AppData\*",
        r"AppData\Local\*\*\User Data",
        r"AppData\Local\*\*\User Data\*",
        r"AppData\Roaming\Mozilla\Firefox\Profiles\*",
    ]
    .map(|rest| folder(r"%SystemDrive%\Users\*").join(rest));
    let places = [
        r"%SystemDrive%\",
        "%SystemRoot%",
        r"%SystemRoot%\System32",
        "%ProgramData%",
    ]
    .map(folder)
    .into_iter()
    .chain(of_users);
    places
        .map(|place| String::from_utf8_lossy(&bytes_of(&place)).into_owned())
        .collect()
}

/// The folders of the profiles that the registry names, and of those that deleted accounts have left.
pub fn user_profiles(fence: &Fence, gaps: &mut Gaps) -> BTreeSet<PathBuf> {
    let users = folder(r"%SystemDrive%\Users");
    let mut folders = Vec::from_iter(profiles(gaps).into_iter().map(|profile| profile.folder));
    // The system's programs of 32 bits have a profile that the registry does not name.
    folders.extend(
        ["System32", "SysWOW64"]
            .map(|system| folder(&format!(r"%SystemRoot%\{system}\config\systemprofile"))),
    );
    let listed = fence
        .list(&users)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>);
    match listed {
        // `All Users` is a link to `ProgramData`.
        Ok(names) => folders.extend(
            names
                .iter()
                .map(|name| users.join(name))
                .filter(|path| !matches!(fence.open_folder(path), Err("symlink" | "not_a_folder"))),
        ),
        Err(code) => gaps.add(&users, code),
    }
    // The registry may spell a folder in another way.
    folders
        .into_iter()
        .map(|path| fence.resolve(&path).unwrap_or(path))
        .collect()
}

/// None: containers are not entered.
pub fn container_stores(_: &Fence) -> Vec<PathBuf> {
    Vec::new()
}

/// The folders that a variable of ForensicArtifacts stands for. None: it is not known.
pub fn of_artifact_variable(name: &str, gaps: &mut Gaps) -> Option<Vec<PathBuf>> {
    let of_host = |text| Some(vec![folder(text)]);
    let mut of_users = |rest| {
        Some(
            profiles(gaps)
                .into_iter()
                .map(|profile| profile.folder.join(rest))
                .collect(),
        )
    };
    match name {
        "environ_systemroot" | "environ_windir" => of_host("%SystemRoot%"),
        "environ_systemdrive" => of_host(r"%SystemDrive%\"),
        "environ_allusersappdata" | "environ_allusersprofile" | "environ_programdata" => {
            of_host("%ProgramData%")
        }
        "environ_programfiles" => of_host("%ProgramFiles%"),
        "environ_programfilesx86" => of_host("%ProgramFiles(x86)%"),
        "users.homedir" | "users.userprofile" => of_users(""),
        "users.appdata" => of_users(r"AppData\Roaming"),
        "users.localappdata" => of_users(r"AppData\Local"),
        "users.temp" => of_users(r"AppData\Local\Temp"),
        _ => None,
    }
}

/// A path with variables such as `%SystemRoot%`.
pub(crate) fn folder(text: &str) -> PathBuf {
    expand(text, None).into()
}

/// Replaces the variables that name folders. Those of a user need the user's `home`. Others stay as they are.
pub(crate) fn expand(text: &str, home: Option<&Path>) -> String {
    let of_user = |rest: &str| Some(format!("{}{rest}", home?.display()));
    let value = |name: &str| match name.to_ascii_lowercase().as_str() {
        "userprofile" => of_user(""),
        "appdata" => of_user(r"\AppData\Roaming"),
        "localappdata" => of_user(r"\AppData\Local"),
        "temp" | "tmp" => of_user(r"\AppData\Local\Temp"),
        "public" => Some(expand(r"%SystemDrive%\Users\Public", None)),
        "allusersprofile" | "programdata" | "programfiles" | "programfiles(x86)" | "systemdrive"
        | "systemroot" | "windir" => std::env::var(name).ok(),
        _ => None,
    };
    let (mut expanded, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once('%') {
        let known = after
            .split_once('%')
            .and_then(|(name, behind)| Some((value(name)?, behind)));
        let (value, behind) = known.unwrap_or_else(|| ("%".to_owned(), after));
        expanded.extend([before, &value]);
        rest = behind;
    }
    expanded + rest
}

/// False: checks of files on Windows name their folders.
pub fn is_system_root(_: &Fence, _: &Path) -> bool {
    false
}
