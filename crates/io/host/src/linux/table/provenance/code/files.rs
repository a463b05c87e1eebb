//! What a file from no package is, and what it does.

use std::io::Read;
use std::os::fd::AsRawFd;
use std::path::Path;

use behaviour::{Behaviour, Language, places, shell};
use catalogue::table::files::File;
use sha2::{Digest, Sha256};

use super::applications::Applications;
use super::{cell, dependencies};
use crate::Refusal;
use crate::layout::is_system_root;
use crate::path::bytes_of;
use crate::table::provenance::origins::{Origins, UNKNOWN};
use crate::table::system::disk::{self, present, shown};
use crate::table::{Query, hash_of, text};

/// A longer file of code is only hashed, and is named as not watched.
const READ_BYTES_MAX: u64 = 16 << 20;
/// A longer picture is not searched for code: sites have millions of them. Icons are searched whatever their size.
const IMAGE_BYTES_MAX: u64 = 8 << 10;
/// A longer file of a library that is as it was installed has only the gravest behaviours.
const SMALL_BYTES_MAX: u64 = 4 << 10;
/// Outside of applications and of the system, only files with at most this many parts in their path are read.
const SHALLOW_PARTS_MAX: usize = 5;
/// Where all code and settings are read.
const SYSTEM: [&str; 7] = [
    "/boot/",
    "/dev/",
    "/etc/",
    "/run/",
    "/usr/",
    "/var/lib/dpkg/",
    "/var/spool/",
];
/// The capabilities that are as good as root: CHOWN, DAC_OVERRIDE, DAC_READ_SEARCH, FOWNER, SETGID, SETUID, SYS_MODULE,
/// SYS_RAWIO, SYS_PTRACE, SYS_ADMIN and SETFCAP.
const ROOT_CAPABILITIES: u32 = 0xf | 1 << 6 | 1 << 7 | 1 << 16 | 1 << 17 | 1 << 19 | 1 << 21 | 1 << 31;

/// Fills the columns of `code`. `is_foreign`: no package vouches for the entry.
pub fn describe(row: &mut File, path: &Path, is_foreign: bool, origins: &mut Origins<'_>) {
    let (query, database) = (origins.query, &mut *origins.database);
    if has_trait(row, "capabilities") {
        row.behaviour = cell(has_root_capabilities(query, path).then_some(Behaviour::GrantsAccess));
    }
    let code = &mut database.code;
    let applications = (code.applications).get_or_insert_with(|| Applications::find(query, &database.owners));
    applications.see(path);
    if row.r#type == "symlink" {
        applications.see_link(query, path);
    }
    if is_foreign && row.r#type == "directory" && is_system_root(&query.fence, path) {
        row.role = Some("system_root");
    }
    if !is_foreign || row.r#type != "regular" {
        return;
    }
    let is_run = applications.is_started(path) || applications.is_passing(path);
    let Some(language) = language_of(query, row, path, is_run) else {
        return;
    };
    row.application = applications.of_file(path).map(shown);
    row.dependency = dependencies::of_path(&row.path).map(str::to_owned);
    row.role = match language {
        Language::Image => None,
        Language::Settings => Some("settings"),
        _ => Some("code"),
    };
    let is_read = match language {
        Language::Image => {
            row.application.is_some()
                && row.dependency.is_none()
                && (row.size <= IMAGE_BYTES_MAX || row.path.ends_with(".ico"))
        }
        _ if row.application.is_some() || is_run => true,
        _ if query.fence.layers().is_some() && row.provenance != Some(UNKNOWN) => true,
        _ if row.path.starts_with("/usr/src/") => false,
        // Without a package database, which is a gap, these would be all the libraries of the system.
        _ if row.provenance == Some(UNKNOWN)
            && row.path.starts_with("/usr/")
            && !row.path.contains("bin/") =>
        {
            false
        }
        _ => {
            SYSTEM.iter().any(|folder| row.path.starts_with(folder))
                || (row.dependency.is_none() && row.path.matches('/').count() <= SHALLOW_PARTS_MAX)
        }
    };
    if !is_read {
        return;
    }
    let content = match language {
        Language::Binary if row.path.contains("-packages/") && row.sha256.is_none() => {
            (row.sha256, row.secret) = present(hash_of(query, path), path, origins.gaps).unzip();
            None
        }
        Language::Binary => None,
        _ => match read(query, row, path) {
            Err("too_large") => {
                applications.skip(path);
                None
            }
            read => present(read, path, origins.gaps),
        },
    };
    if row.role == Some("code") || row.filename == "package.json" {
        row.integrity = code.dependencies.integrity(query, row);
    }
    if row.dependency.is_none()
        && row.integrity.is_none()
        && row.role.is_some()
        && code.times.is_backdated(query, row, path)
    {
        row.integrity = Some("backdated");
    }
    let Some(content) = content else { return };
    if row.integrity == Some(dependencies::CHANGED) {
        match code.dependencies.added_lines(&row.path, &content) {
            // The removal of added lines leaves the empty ones around them.
            Some(added) if added.trim_ascii().is_empty() => row.integrity = Some(dependencies::INTACT),
            added => row.added_block = added.filter(|_| row.secret != Some(true)).map(text),
        }
    }
    if language == Language::Shell && content.len() > shell::SCRIPT_BYTES_MAX {
        applications.skip(path);
    }
    let mut seen = behaviour::of(language, &content);
    seen.retain(|one, _| counts(*one, language, row, applications.is_started(path)));
    if let Some((_, at)) = seen.first_key_value() {
        let lines = content[..content.len().min(*at)].split(|byte| *byte == b'\n');
        row.line = u32::try_from(lines.count()).ok();
        row.behaviour = cell(seen.into_keys());
    }
}

/// The cell `behaviour` of a file of which only the path and the content are known.
pub fn of_content(path: &str, language: Language, content: &[u8], is_started: bool) -> Option<Vec<String>> {
    let row = File {
        path: path.to_owned(),
        ..File::default()
    };
    cell(
        behaviour::of(language, content)
            .into_keys()
            .filter(|seen| counts(*seen, language, &row, is_started)),
    )
}

fn language_of(query: &Query<'_>, row: &File, path: &Path, is_run: bool) -> Option<Language> {
    // Python writes these again whenever their source has changed.
    if row.filename.ends_with(".pyc") && row.path.contains("/__pycache__/") {
        return None;
    }
    if row.path.ends_with("/.git/config") {
        return Some(Language::Settings);
    }
    let by_start = || {
        let mut start = Vec::new();
        query
            .fence
            .open_file(path)
            .ok()?
            .file
            .take(128)
            .read_to_end(&mut start)
            .ok()?;
        Language::of_start(&start)
    };
    let may_be_code = is_run || has_trait(row, "executable") || row.filename.starts_with('.');
    match Language::of_name(&row.filename) {
        // A program can have any name.
        Some(Language::Image | Language::Settings)
            if is_run || has_trait(row, "executable") && row.size > IMAGE_BYTES_MAX =>
        {
            by_start().or(Language::of_name(&row.filename))
        }
        // A file without `#!` that is run or sourced is read by a shell.
        None if may_be_code && row.size > 0 => by_start().or(is_run.then_some(Language::Shell)),
        named => named,
    }
}

/// The content. It also fills the hash, which the row needs for its inventory and its `RECORD`.
fn read(query: &Query<'_>, row: &mut File, path: &Path) -> Result<Vec<u8>, Refusal> {
    let opened = query.fence.open_file(path)?;
    let content = disk::content(&opened, READ_BYTES_MAX)?;
    row.sha256 = Some(hex::encode(Sha256::digest(&content)));
    row.secret = Some(
        query
            .secrets
            .is_some_and(|check| check(&bytes_of(path), opened).is_err()),
    );
    Ok(content)
}

/// Whether a behaviour says something about this file.
fn counts(behaviour: Behaviour, language: Language, row: &File, is_started: bool) -> bool {
    use Behaviour::*;
    let is_setup = matches!(
        behaviour,
        GrantsAccess | InstallsStartup | WeakensDefence | CoversTracks | Tunnel
    );
    match language {
        _ if behaviour == Detaches => false,
        // Large libraries have such code for good reasons, and a package that is made to attack is small.
        _ if row.integrity == Some(dependencies::INTACT)
            && (row.size > SMALL_BYTES_MAX || row.path.contains("/test"))
            && (is_setup
                || matches!(
                    behaviour,
                    CallsAddress | HiddenFile | InjectsCode | RunsTemporary | RunsHidden
                )) =>
        {
            false
        }
        // Packages set a host up, and so do the scripts that people run by hand.
        Language::Shell if row.path.starts_with("/var/lib/dpkg/") => !is_setup,
        Language::Shell
            if is_started || row.path.starts_with("/etc/") || row.path.contains("/.git/hooks/") =>
        {
            true
        }
        Language::Shell => {
            let is_in_odd_place =
                places::of_program(&row.path).is_some() || places::poses_as_system(&row.path);
            matches!(
                behaviour,
                RemoteShell | RunsEncoded | Miner | RunsHidden | HiddenFile | StealsSecrets
            ) || is_in_odd_place && !is_setup
        }
        // Pipelines and playbooks have the commands of other hosts.
        Language::Settings if row.filename.ends_with(".yml") || row.filename.ends_with(".yaml") => {
            behaviour != RunsDownload
        }
        _ => true,
    }
}

fn has_trait(row: &File, name: &str) -> bool {
    match name {
        // The mode is there also without `traits`.
        "executable" => row.mode.bytes().skip(1).any(|digit| digit % 2 == 1),
        _ => row.traits.iter().flatten().any(|one| one == name),
    }
}

/// Capabilities that cannot be read count as those of root.
fn has_root_capabilities(query: &Query<'_>, path: &Path) -> bool {
    let mut value = [0_u8; 24];
    let read = (query.fence.open_file(path).ok()).and_then(|opened| {
        // The sandbox allows only the call that takes a path.
        let opened_path = format!("/proc/self/fd/{}", opened.file.as_raw_fd());
        rustix::fs::getxattr(opened_path, "security.capability", &mut value).ok()
    });
    // The permitted set follows the version.
    let [_, _, _, _, a, b, c, d, ..] = value;
    read.is_none() || u32::from_le_bytes([a, b, c, d]) & ROOT_CAPABILITIES != 0
}
