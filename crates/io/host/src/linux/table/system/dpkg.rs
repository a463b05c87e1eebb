//! dpkg's database: `status`, `diversions`, `statoverride`, and each package's `.list` and `.md5sums`.

use std::collections::HashMap;
use std::ffi::OsStr;
use std::path::Path;

use catalogue::table::Row;
use catalogue::table::packages::Package;

use super::disk::{self, DATABASE_BYTES_MAX, Folder, present, required, shown};
use super::installed::{Algorithm, Files, Shipped, Visit};
use crate::formats::MALFORMED;
use crate::formats::lines::{field, first_word};
use crate::table::{Query, Rows, Stop};
use crate::times::changed_ms;

const STATUS: &str = "/var/lib/dpkg/status";
const DIVERSIONS: &str = "/var/lib/dpkg/diversions";
const OVERRIDES: &str = "/var/lib/dpkg/statoverride";
const INFO: &str = "/var/lib/dpkg/info";
/// Images without dpkg have a file for each package here.
const STATUS_PARTS: &str = "var/lib/dpkg/status.d/*";
/// dpkg's journal. Its records replace those of `status` until a run of dpkg ends well.
const UPDATES: &str = "var/lib/dpkg/updates/0*";
const MD5_LETTERS: usize = 32;

/// For each diverted path: where it is now, and the package that is exempt.
type Diversions<'a> = HashMap<&'a [u8], (&'a [u8], &'a [u8])>;

/// Visits each package that has files on the system.
pub fn each<R: Row>(
    query: &Query<'_>,
    rows: &mut Rows<'_, R>,
    files: Files,
    visit: Visit<'_, R>,
) -> Result<(), Stop> {
    let read = |path: &Path| disk::read(query, path, DATABASE_BYTES_MAX);
    let diversions = present(read(DIVERSIONS.as_ref()), DIVERSIONS.as_ref(), rows.gaps()).unwrap_or_default();
    let diversions: Vec<&[u8]> = diversions.split(|byte| *byte == b'\n').collect();
    let diversions = diversions
        .as_chunks()
        .0
        .iter()
        .map(|[from, to, by]| (*from, (*to, *by)));
    let diversions: Diversions<'_> = diversions.collect();
    let overrides = match files {
        Files::With => present(
            disk::read_text(query, OVERRIDES.as_ref(), DATABASE_BYTES_MAX),
            OVERRIDES.as_ref(),
            rows.gaps(),
        ),
        Files::Without => None,
    };
    let overrides = overridden_modes(overrides.as_deref().unwrap_or_default());
    let info = Folder::open(query, INFO.as_ref()).ok();

    if let Some(update) = disk::find(query, Path::new("/"), UPDATES, rows.gaps()).first() {
        rows.gap(&update.path, "unfinished");
    }
    let parts = disk::find(query, Path::new("/"), STATUS_PARTS, rows.gaps());
    let parts = parts.iter().map(|node| node.path.as_path());
    let parts = parts.filter(|path| path.extension() != Some(OsStr::new("md5sums")));
    for path in std::iter::once(Path::new(STATUS)).chain(parts) {
        let is_part = path != Path::new(STATUS);
        let status = disk::read_text(query, path, DATABASE_BYTES_MAX);
        let status = present(status, path, rows.gaps()).unwrap_or_default();
        // dpkg refuses such a file too: it was cut short.
        if !is_part && !status.is_empty() && !status.ends_with('\n') {
            rows.gap(path, MALFORMED);
        }
        for paragraph in status
            .split("\n\n")
            .filter(|paragraph| !paragraph.trim_ascii().is_empty())
        {
            let cell = |name| field(paragraph, name).map(str::to_owned);
            let status = cell("Status");
            if status
                .as_ref()
                .is_some_and(|status| status.ends_with(" not-installed"))
            {
                continue;
            }
            let (Some(name), Some(version)) = (cell("Package"), cell("Version")) else {
                rows.gap(path, MALFORMED);
                continue;
            };
            // A lost empty line would hide the next package.
            if paragraph.matches("\nVersion:").count() > 1 {
                rows.gap(path, MALFORMED);
            }
            let arch = cell("Architecture");
            let stem = match (&arch, field(paragraph, "Multi-Arch")) {
                _ if is_part => shown(path),
                (Some(arch), Some("same")) => format!("{INFO}/{name}:{arch}"),
                _ => format!("{INFO}/{name}"),
            };
            let list_path = format!("{stem}.list");
            let list_stat = info.as_ref().zip(Path::new(&list_path).file_name());
            let list_stat = list_stat.and_then(|(info, name)| info.stat(query, name).ok());
            let is_removed = status
                .as_ref()
                .is_some_and(|status| status.ends_with(" config-files"));
            // `NAME`, or `NAME (VERSION)` if the source has another version than the package.
            let source = field(paragraph, "Source").map(first_word);
            let source_version =
                source.and_then(|(_, rest)| rest.trim().strip_prefix('(')?.strip_suffix(')'));
            let package = Package {
                kind: "deb",
                source: source.map(|(name, _)| name.to_owned()),
                source_version: source_version.map(str::to_owned),
                module: None,
                vendor: cell("Maintainer"),
                installed_ms: list_stat.as_ref().map(changed_ms),
                path: shown(path),
                sha256: None,
                name,
                version,
                arch,
                status,
            };
            if files == Files::Without {
                visit(rows, package, Vec::new())?;
                continue;
            }
            let mut load = |path: &str, is_required: bool| {
                let keep = if is_required { required } else { present };
                keep(read(path.as_ref()), path.as_ref(), rows.gaps())
            };
            let list = load(&list_path, !is_removed && !is_part);
            let sums_path = format!("{stem}.md5sums");
            let sums = load(&sums_path, !is_removed);
            // A list that was cut short would leave files unchecked.
            let is_cut = list.as_ref().is_some_and(|list| match list.last() {
                Some(last) => *last != b'\n',
                None => sums.as_ref().is_some_and(|sums| !sums.is_empty()),
            });
            if is_cut {
                rows.gap(&list_path, MALFORMED);
            }
            let needs_digest = sums.is_some();
            let (list, sums) = (list.unwrap_or_default(), sums.unwrap_or_default());
            let configs = field(paragraph, "Conffiles").unwrap_or_default();
            let (mut shipped, is_whole) = shipped((!is_part).then_some(&list), &sums, configs);
            if !is_whole {
                rows.gap(&sums_path, MALFORMED);
            }
            for file in &mut shipped {
                file.needs_digest = needs_digest && !file.is_config;
                file.overridden_mode = overrides.get(&*file.path).copied();
                if let Some((to, by)) = diversions.get(&*file.path)
                    && *by != package.name.as_bytes()
                {
                    file.diverted_from = Some(std::mem::replace(&mut file.path, (*to).into()));
                }
            }
            visit(rows, package, shipped)?;
        }
    }
    Ok(())
}

/// The permissions of each path, from lines of the form `USER GROUP MODE PATH`.
fn overridden_modes(text: &str) -> HashMap<&[u8], u32> {
    let modes = text.lines().filter_map(|line| {
        let mut fields = line.splitn(4, ' ').skip(2);
        let mode = u32::from_str_radix(fields.next()?, 8).ok()?;
        Some((fields.next()?.as_bytes(), mode))
    });
    modes.collect()
}

/// The files of a package, and whether every line of `sums` was understood. The list decides which files there are,
/// because `sums` still has those that another package took over.
fn shipped<'a>(list: Option<&'a [u8]>, sums: &'a [u8], configs: &'a str) -> (Vec<Shipped<'a>>, bool) {
    let lines = |bytes: &'a [u8]| bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    let mut is_whole = true;
    // By the path without its first slash: the digest, and whether it is a configuration file.
    let mut known: HashMap<&[u8], (&[u8], bool)> = HashMap::new();
    for line in configs.lines() {
        let line = line
            .trim_ascii()
            .trim_end_matches(" remove-on-upgrade")
            .trim_end_matches(" obsolete");
        if let Some((path, digest)) = line.trim_start_matches('/').rsplit_once(' ') {
            known.insert(path.as_bytes(), (digest.as_bytes(), true));
        }
    }
    for line in lines(sums) {
        match line.split_at_checked(MD5_LETTERS) {
            Some((digest, [b' ', b' ' | b'*', path @ ..])) => {
                let path = path
                    .strip_prefix(b"./")
                    .or(path.strip_prefix(b"/"))
                    .unwrap_or(path);
                known.entry(path).or_insert((digest, false)).0 = digest;
            }
            _ => is_whole = false,
        }
    }
    let file = |path: std::borrow::Cow<'a, [u8]>| {
        let (digest, is_config) = known.get(&path[1..]).copied().unwrap_or_default();
        Shipped {
            path,
            is_config,
            digest: (digest.len() == MD5_LETTERS).then_some((Algorithm::Md5, digest)),
            ..Shipped::default()
        }
    };
    let files = match list {
        Some(list) => lines(list)
            .filter(|path| *path != b"/.")
            .map(|path| file(path.into()))
            .collect(),
        None => known
            .keys()
            .map(|path| file([b"/", *path].concat().into()))
            .collect(),
    };
    (files, is_whole)
}
