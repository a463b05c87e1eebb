//! The libraries of applications, and whether their files are as they were installed.
//!
//! pip records a hash of each file. npm and Composer record none, but they write all files of a package at once. So
//! there a file has changed if its ctime, which no program can set, is later than that of its package.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use catalogue::table::TEXT_BYTES_MAX;
use catalogue::table::files::File;
use rustix::fs::FileType;
use sha2::{Digest, Sha256};

use crate::table::system::disk::{self, DATABASE_BYTES_MAX, Folder};
use crate::table::{Gaps, Query, text};

pub const INTACT: &str = "intact";
pub const CHANGED: &str = "changed";
const ADDED: &str = "added";

/// How long an installation may go on writing to a package, in seconds.
const INSTALLATION_SECONDS: i64 = 60;
/// The files that an installer writes last, relative to its folder of packages.
const RECEIPTS: [&str; 4] = [
    ".package-lock.json",
    ".yarn-integrity",
    ".modules.yaml",
    "composer/installed.json",
];
/// Added lines are sought in files up to this size, and in so many places of each. Each place costs one hash of the file.
const COMPARED_BYTES_MAX: usize = 512 << 10;
const PLACES_TRIED_MAX: usize = 500;
/// How many folders of packages are remembered. A search reads them one after the other.
const REMEMBERED_MAX: usize = 8;

/// What installers have recorded.
#[derive(Default)]
pub struct Dependencies {
    sites: HashMap<PathBuf, Site>,
    stores: HashMap<String, Store>,
    /// The last package, and the earliest ctime among the files at its top.
    installed: (String, Option<i64>),
}

/// A `site-packages` of Python.
#[derive(Default)]
struct Site {
    /// By the path as `RECORD` has it. Several packages may ship one file.
    files: HashMap<String, Vec<Recorded>>,
    /// The first parts of these paths.
    tops: HashSet<String>,
    /// Whether all its packages have a `RECORD`.
    is_recorded: bool,
}

/// One line of a `RECORD`.
struct Recorded {
    /// Such as `sha256=...`.
    hash: String,
    size: Option<usize>,
}

/// A `node_modules`, or Composer's `vendor`.
struct Store {
    /// The ctime of its receipt.
    finished: Option<i64>,
    /// npm's list of what it has installed.
    listed: Option<String>,
}

/// The folder of the library that has this file.
pub fn of_path(path: &str) -> Option<&str> {
    let through = |start: usize, parts: usize| {
        let end = path[start..]
            .match_indices('/')
            .nth(parts - 1)
            .map(|(at, _)| start + at);
        end.map(|end| &path[..end])
    };
    let after = |mark: &str| path.rfind(mark).map(|at| at + mark.len());
    if let Some(start) = after("/node_modules/") {
        // Node prefers a file `NAME.js` to the package `NAME`.
        return through(start, if path[start..].starts_with('@') { 2 } else { 1 }).or(Some(path));
    }
    if let Some(start) = after("/site-packages/").or_else(|| after("/dist-packages/")) {
        return through(start, 1).or(Some(path));
    }
    let composer = after("/vendor/").and_then(|start| through(start, 2));
    let runtime = || through(after("/lib/python").or_else(|| after("/lib/ruby"))?, 1);
    composer.or_else(|| through(after("/gems/")?, 1)).or_else(runtime)
}

impl Dependencies {
    /// The lines without which a file of pip is as it was installed. Ask [`Dependencies::integrity`] first.
    pub fn added_lines<'a>(&self, path: &str, content: &'a [u8]) -> Option<&'a [u8]> {
        let (site, relative) = path.split_at(end_of_site(path)?);
        let all = self.sites.get(Path::new(site))?.files.get(relative)?;
        all.iter().find_map(|recorded| recorded.find_added_lines(content))
    }

    /// The cell `integrity` of a row that has its `dependency`, and its hash if the file was read.
    pub fn integrity(&mut self, query: &Query<'_>, row: &File) -> Option<&'static str> {
        let path = row.path.as_str();
        match (end_of_site(path), row.dependency.as_deref()) {
            (Some(start), _) if !path[start..].contains("/node_modules/") => {
                self.of_python(query, path[..start].as_ref(), &path[start..], row)
            }
            (_, Some(package)) => self.of_package(query, package, row),
            (_, None) => {
                // pip also records the commands that it puts into a virtual environment.
                let (environment, name) = path
                    .rsplit_once("/bin/")
                    .filter(|(_, name)| !name.contains('/'))?;
                query
                    .fence
                    .open_file(&Path::new(environment).join("pyvenv.cfg"))
                    .ok()?;
                let found = disk::find(
                    query,
                    environment.as_ref(),
                    "lib/python*/site-packages/*.dist-info/RECORD",
                    &mut Gaps::default(),
                );
                let site = found.first()?.path.ancestors().nth(2)?;
                self.of_python(query, site, &format!("../../../bin/{name}"), row)
                    .filter(|state| *state != ADDED)
            }
        }
    }

    fn of_python(
        &mut self,
        query: &Query<'_>,
        site: &Path,
        relative: &str,
        row: &File,
    ) -> Option<&'static str> {
        if !self.sites.contains_key(site) {
            if self.sites.len() == REMEMBERED_MAX {
                self.sites.clear();
            }
            self.sites.insert(site.to_owned(), Site::read(query, site));
        }
        let site = &self.sites[site];
        let Some(all) = site.files.get(relative) else {
            let top = relative.split('/').next()?;
            let is_of_tool = top.starts_with("_virtualenv.") || top == "easy-install.pth";
            let is_hook = top.ends_with(".pth") || matches!(top, "sitecustomize.py" | "usercustomize.py");
            let is_stranger =
                site.is_recorded || site.tops.contains(top) || (is_hook && !site.tops.is_empty());
            return (is_stranger && !is_of_tool).then_some(ADDED);
        };
        let own = hex::decode(row.sha256.as_ref()?).ok()?;
        let is_intact = all.iter().any(|recorded| recorded.has_sha256(&own));
        (all.iter().any(|recorded| recorded.hash.starts_with("sha256="))).then_some(if is_intact {
            INTACT
        } else {
            CHANGED
        })
    }

    fn of_package(&mut self, query: &Query<'_>, package: &str, row: &File) -> Option<&'static str> {
        let mark = if package.contains("/node_modules/") {
            "/node_modules/"
        } else {
            "/vendor/"
        };
        let (folder, name) = package.split_at(package.find(mark)? + mark.len());
        // pnpm links files to a store, and each further link changes the ctime. Tools keep their caches in hidden folders.
        if row.hard_links > 1
            || name.starts_with('.')
            || row.path[package.len()..].starts_with("/build/Release/")
        {
            return None;
        }
        if !self.stores.contains_key(folder) {
            if self.stores.len() == REMEMBERED_MAX {
                self.stores.clear();
            }
            self.stores
                .insert(folder.to_owned(), Store::read(query, folder.as_ref()));
        }
        let store = &self.stores[folder];
        if mark == "/vendor/" && store.finished.is_none() {
            return None;
        }
        if self.installed.0 != package {
            let is_listed = (store.listed.as_ref())
                .is_none_or(|listed| listed.contains(&format!("node_modules/{name}\"")));
            // A package that npm does not know is older than any of its files.
            let earliest = if is_listed {
                earliest_ctime(query, package)
            } else {
                Some(i64::MIN)
            };
            self.installed = (package.to_owned(), earliest);
        }
        let is_later = |time: i64| row.ctime > time.saturating_add(INSTALLATION_SECONDS);
        let earliest = self.installed.1?;
        Some(match is_later(earliest) && store.finished.is_none_or(is_later) {
            false => INTACT,
            true if earliest == i64::MIN => ADDED,
            true => CHANGED,
        })
    }
}

impl Site {
    /// A `RECORD` that cannot be read leaves its files without an `integrity`.
    fn read(query: &Query<'_>, path: &Path) -> Site {
        let mut site = Site::default();
        // conda changes files after pip has recorded them.
        let is_of_conda =
            (path.ancestors().nth(3)).is_some_and(|top| Folder::open(query, &top.join("conda-meta")).is_ok());
        let Some(folder) = Folder::open(query, path).ok().filter(|_| !is_of_conda) else {
            return site;
        };
        let mut lacks_record = false;
        for (name, _) in folder.entries(&mut Gaps::default()) {
            match Path::new(&name)
                .extension()
                .and_then(|extension| extension.to_str())
            {
                Some("dist-info") => match read(query, &path.join(name).join("RECORD")) {
                    Some(record) => site.add(&record),
                    None => lacks_record = true,
                },
                Some("egg-info" | "egg" | "egg-link") => lacks_record = true,
                _ => {}
            }
        }
        site.is_recorded = !lacks_record && !site.tops.is_empty();
        site
    }

    /// Each line is `PATH,ALGORITHM=HASH,SIZE`. A path with a comma has quotes.
    fn add(&mut self, record: &str) {
        for line in record.lines() {
            let mut cells = line.rsplitn(3, ',');
            let size = cells.next().and_then(|size| size.parse().ok());
            if let Some((hash, path)) = cells.next().zip(cells.next()) {
                let path = path.trim_matches('"');
                self.tops.extend(path.split('/').next().map(str::to_owned));
                let hash = hash.to_owned();
                self.files
                    .entry(path.to_owned())
                    .or_default()
                    .push(Recorded { hash, size });
            }
        }
    }
}

impl Recorded {
    fn has_sha256(&self, sha256: &[u8]) -> bool {
        // Some tools write the hash in hex.
        (self.hash.strip_prefix("sha256=")).is_some_and(|hash| {
            hash.trim_end_matches('=') == URL_SAFE_NO_PAD.encode(sha256) || hash == hex::encode(sha256)
        })
    }

    /// The recorded size says how long an insertion would be, and the hash says where it is.
    fn find_added_lines<'a>(&self, content: &'a [u8]) -> Option<&'a [u8]> {
        let length = content.len().checked_sub(self.size?)?;
        if length > TEXT_BYTES_MAX || content.len() > COMPARED_BYTES_MAX {
            return None;
        }
        let is_between_lines = |at: usize| at == 0 || at == content.len() || content[at - 1] == b'\n';
        let starts =
            (0..=content.len() - length).filter(|at| is_between_lines(*at) && is_between_lines(at + length));
        let start = starts.take(PLACES_TRIED_MAX).find(|at| {
            let rest = Sha256::new()
                .chain_update(&content[..*at])
                .chain_update(&content[at + length..]);
            self.has_sha256(&rest.finalize())
        })?;
        Some(&content[start..start + length])
    }
}

impl Store {
    fn read(query: &Query<'_>, folder: &Path) -> Store {
        let receipts = RECEIPTS
            .iter()
            .filter_map(|name| query.fence.open_file(&folder.join(name)).ok());
        Store {
            finished: receipts.map(|receipt| receipt.stat.st_ctime).max(),
            listed: read(query, &folder.join(RECEIPTS[0])),
        }
    }
}

/// The length of the part of a path that is a `site-packages`.
fn end_of_site(path: &str) -> Option<usize> {
    let marks = ["/site-packages/", "/dist-packages/"];
    marks.iter().find_map(|mark| Some(path.rfind(mark)? + mark.len()))
}

fn earliest_ctime(query: &Query<'_>, package: &str) -> Option<i64> {
    let folder = Folder::open(query, package.as_ref()).ok()?;
    let files = folder.entries(&mut Gaps::default()).into_iter();
    let files = files.filter(|(_, kind)| *kind != FileType::Directory);
    files
        .filter_map(|(name, _)| Some(folder.stat(query, &name).ok()?.st_ctime))
        .min()
}

fn read(query: &Query<'_>, path: &Path) -> Option<String> {
    Some(text(
        &disk::content(&query.fence.open_file(path).ok()?, DATABASE_BYTES_MAX).ok()?,
    ))
}
