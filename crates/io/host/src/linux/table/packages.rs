//! The table `packages`.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use catalogue::table::packages::Package;
use rustix::fs::{FileType, Stat};
use serde::Deserialize;

use super::system::disk::{Folder, TEXT_BYTES_MAX, content, present, shown};
use super::system::installed::{self, Algorithm, Files, Shipped};
use super::system::tree;
use super::{Query, Rows, Stop, text};
use crate::Refusal;
use crate::formats::MALFORMED;
use crate::formats::lines::field;
use crate::times::changed_ms;

/// Folders with the layers of containers. Their packages are not the host's: the parameter `container` lists them.
const OF_CONTAINERS: [&str; 7] = [
    "var/lib/docker",
    "var/lib/containerd",
    "var/lib/containers",
    "run/containerd",
    "run/docker",
    "agent/containerd",
    ".local/share/containers",
];

/// What is needed of a `package.json`.
#[derive(Deserialize)]
struct Manifest {
    name: Option<String>,
    version: Option<String>,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Package>) -> Result<(), Stop> {
    let is_whole_host = query.paths.is_empty();
    if is_whole_host && (query.wants("kind", "deb") || query.wants("kind", "rpm")) {
        let files = if query.includes("hash") {
            Files::With
        } else {
            Files::Without
        };
        installed::each(query, rows, files, &mut |rows, mut package, shipped| {
            package.sha256 = hash_of_digests(&shipped);
            rows.push(package)
        })?;
        installed::name_others(query, rows);
    }
    if !query.wants("kind", "npm") && !query.wants("kind", "python") {
        return Ok(());
    }
    let everywhere = [PathBuf::from("/")];
    for wanted in if is_whole_host {
        &everywhere[..]
    } else {
        &query.paths
    } {
        for start in tree::starts(query, rows, wanted) {
            match Folder::open(query, &start) {
                Ok(top) => tree::walk(query, rows, top, query.depth, &mut |rows, folder, name| {
                    visit(query, rows, folder, name)
                })?,
                Err(refusal) => rows.missing(&start, refusal),
            }
        }
    }
    Ok(())
}

/// Paths are left out, because other packages divert them.
fn hash_of_digests(shipped: &[Shipped<'_>]) -> Option<String> {
    let mut digests = Vec::from_iter(
        shipped
            .iter()
            .filter(|file| !file.is_config)
            .filter_map(|file| Some(file.digest?.1)),
    );
    digests.sort_unstable();
    let mut hasher = Algorithm::Sha256.hasher();
    hasher.update(&digests.concat());
    (!digests.is_empty()).then(|| hasher.finish())
}

fn visit(
    query: &Query<'_>,
    rows: &mut Rows<'_, Package>,
    folder: &Folder,
    name: &OsStr,
) -> Result<bool, Stop> {
    let bytes = name.as_bytes();
    let holder = folder.path.file_name().unwrap_or_default().as_bytes();
    let (path, found) = if bytes == b"package.json" && is_npm_package(&folder.path) {
        let path = folder.path.join(name);
        let found = npm(query, &path, &folder.path);
        (path, found)
    } else if let Some(real) = linked_npm_package(query, folder, name) {
        let path = real.join("package.json");
        let found = npm(query, &path, &folder.path.join(name));
        (path, found)
    } else if bytes.ends_with(b".dist-info") {
        // The walk finds the file next. Without it the package would be missed in silence.
        let path = folder.path.join(name).join("METADATA");
        if let Err(refusal @ ("not_found" | "symlink")) = query.fence.open_file(&path) {
            rows.gap(&path, refusal);
        }
        return Ok(true);
    } else if bytes.ends_with(b".egg") {
        let path = folder.path.join(name);
        match zipped_egg(query, folder, name) {
            Err("not_regular") => return Ok(true),
            found => (path, found),
        }
    } else if (bytes == b"METADATA" && holder.ends_with(b".dist-info"))
        || (bytes == b"PKG-INFO" && (holder.ends_with(b".egg-info") || holder == b"EGG-INFO"))
    {
        let path = folder.path.join(name);
        let found = python(query, &path, &folder.path);
        (path, found)
    } else if bytes.ends_with(b".egg-info") {
        let path = folder.path.join(name);
        match python(query, &path, &path) {
            // Usually it is a folder.
            Err("not_regular" | "symlink") => return Ok(true),
            found => (path, found),
        }
    } else if leads_out_of_paths(query, folder, name) {
        rows.gap(folder.path.join(name), "link_outside");
        return Ok(false);
    } else {
        let is_layers =
            |known: &&str| known.as_bytes().ends_with(bytes) && folder.path.join(name).ends_with(known);
        return Ok(!OF_CONTAINERS.iter().any(is_layers));
    };
    if let Some(package) = present(found, &path, rows.gaps()) {
        rows.push(package)?;
    }
    Ok(true)
}

/// Whether an entry is a link to a folder that the named `paths` leave out, such as an application's `current` release.
fn leads_out_of_paths(query: &Query<'_>, folder: &Folder, name: &OsStr) -> bool {
    let is_link = |stat: Stat| FileType::from_raw_mode(stat.st_mode) == FileType::Symlink;
    if query.paths.is_empty() || !folder.stat(query, name).is_ok_and(is_link) {
        return false;
    }
    match Folder::open(query, &folder.path.join(name)) {
        Ok(target) => {
            let starts = query.paths.iter().flat_map(|path| query.fence.narrow(path).0);
            let mut searched = starts.filter_map(|start| query.fence.resolve(&start).ok());
            // A link to an ancestor does not indicate where packages are.
            !searched.any(|top| target.path.starts_with(&top) || top.starts_with(&target.path))
        }
        Err(refusal) => !matches!(refusal, "not_found" | "not_a_folder" | "pseudo_filesystem"),
    }
}

/// Whether a folder is `node_modules/NAME` or `node_modules/@SCOPE/NAME`. Debian calls that folder `nodejs`.
fn is_npm_package(folder: &Path) -> bool {
    let mut above = folder.iter().rev().skip(1).map(OsStr::as_bytes);
    let holder = above.next().and_then(|name| {
        if name.starts_with(b"@") {
            above.next()
        } else {
            Some(name)
        }
    });
    holder == Some(b"node_modules") || (holder == Some(b"nodejs") && above.next() == Some(b"share"))
}

/// Where an entry of `node_modules` leads, if it is a link as `npm link` and workspaces make them. pnpm's links lead to
/// packages that have rows of their own.
fn linked_npm_package(query: &Query<'_>, folder: &Folder, name: &OsStr) -> Option<PathBuf> {
    let holder = folder.path.file_name()?.as_bytes();
    let may_hold = holder == b"node_modules" || holder.starts_with(b"@");
    let path = may_hold.then(|| folder.path.join(name))?;
    let stat = is_npm_package(&path).then(|| folder.stat(query, name))?.ok()?;
    let is_link = FileType::from_raw_mode(stat.st_mode) == FileType::Symlink;
    let real = is_link.then(|| query.fence.resolve(&path))?.ok()?;
    (!is_npm_package(&real)).then_some(real)
}

/// The name of such a file is `NAME-VERSION-pyX.Y.egg`. An egg that is a folder has its `PKG-INFO`.
fn zipped_egg(query: &Query<'_>, folder: &Folder, name: &OsStr) -> Result<Package, Refusal> {
    let stat = folder.stat(query, name)?;
    if FileType::from_raw_mode(stat.st_mode) != FileType::RegularFile {
        return Err("not_regular");
    }
    let file_name = shown(name);
    let mut parts = file_name.trim_end_matches(".egg").split('-');
    Ok(Package {
        kind: "python",
        name: parts.next().unwrap_or_default().to_owned(),
        version: parts.next().unwrap_or_default().to_owned(),
        installed_ms: Some(changed_ms(&stat)),
        path: shown(folder.path.join(name)),
        ..Package::default()
    })
}

/// The content of a file and its time. Links are not followed: anybody may have made one.
fn load(query: &Query<'_>, path: &Path) -> Result<(Vec<u8>, i64), Refusal> {
    let opened = query.fence.open_file(path)?;
    let opened = match query.secrets {
        Some(check) => check(path.as_os_str().as_bytes(), opened)?,
        None => opened,
    };
    Ok((content(&opened, TEXT_BYTES_MAX)?, changed_ms(&opened.stat)))
}

fn npm(query: &Query<'_>, path: &Path, folder: &Path) -> Result<Package, Refusal> {
    let (bytes, changed_ms) = load(query, path)?;
    let json = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    let manifest: Manifest = serde_json::from_slice(json).map_err(|_| MALFORMED)?;
    Ok(Package {
        kind: "npm",
        name: manifest.name.or(folder.file_name().map(shown)).ok_or(MALFORMED)?,
        version: manifest.version.unwrap_or_default(),
        installed_ms: Some(changed_ms),
        path: shown(folder),
        ..Package::default()
    })
}

fn python(query: &Query<'_>, path: &Path, place: &Path) -> Result<Package, Refusal> {
    let (bytes, changed_ms) = load(query, path)?;
    let metadata = text(&bytes);
    let cell = |name| field(&metadata, name).map(str::to_owned).ok_or(MALFORMED);
    Ok(Package {
        kind: "python",
        name: cell("Name")?,
        version: cell("Version")?,
        installed_ms: Some(changed_ms),
        path: shown(place),
        ..Package::default()
    })
}
