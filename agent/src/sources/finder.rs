//! Lists the files of a source: those that match its path, the targets of links among them, and their rotated copies.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use globset::{GlobBuilder, GlobMatcher};
use host::confined::Fence;
use host::metadata::modified_ns;
use host::path::bytes_of;
use host::symlinks::target_of;
use proto::v1::host_source::Log;

use super::log_file::LogFile;
use crate::guard::Secrets;
use crate::source_policy::SourcePolicy;

/// Files of one source, and folders that its wildcards match.
const LISTED_MAX: usize = 10_000;
const COMPRESSIONS: [&str; 4] = ["gz", "xz", "zst", "bz2"];
const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// A number with this many digits is taken for a date.
const DATE_DIGITS_MIN: usize = 6;

pub(super) struct Finder {
    /// As in the source.
    pub path: String,
    /// The parts of the path. There is at least one.
    names: Vec<Name>,
    roots: Vec<PathBuf>,
    fence: Fence,
    policy: SourcePolicy,
    /// Nobody signs a source, so it never sends a secret file. None: the host demands no signatures.
    secret_paths: Option<Vec<String>>,
    /// Looked for when the first file of a listing is opened.
    secrets: RefCell<Option<Secrets>>,
}

/// One part of a path.
struct Name {
    text: String,
    glob: Option<GlobMatcher>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// Its name differs only in numbers. It may be another log, so it is read only if it holds a position.
    Sibling,
    Rotated,
    /// It matches the path.
    Live,
}

/// A file that is not empty.
#[derive(Debug)]
pub(super) struct Found {
    /// Without symbolic links.
    pub path: PathBuf,
    /// Stays the same when the file is renamed.
    pub id: u64,
    pub role: Role,
    /// The log of which the name is a rotation.
    pub origin: Option<PathBuf>,
    pub modified_ns: i64,
    /// 0 if the file system does not know.
    pub created_ns: i64,
}

#[derive(Default)]
pub(super) struct Listing {
    /// The oldest first.
    pub files: Vec<Found>,
    /// Whether any file matches, even an empty one.
    pub has_match: bool,
    /// Why some files are left out.
    pub problem: Option<String>,
    has_denied: bool,
}

impl Finder {
    pub fn new(
        path: &str,
        roots: &[PathBuf],
        policy: SourcePolicy,
        secret_paths: Option<Vec<String>>,
    ) -> Result<Finder, String> {
        let parts = path.split('/').filter(|part| !["", "."].contains(part));
        let finder = Finder {
            path: path.to_owned(),
            names: parts.map(Name::pattern).collect::<Result<_, _>>()?,
            roots: roots.to_vec(),
            fence: Fence::new(roots),
            policy,
            secret_paths,
            secrets: RefCell::default(),
        };
        if finder.names.is_empty() || finder.fence.narrow(Path::new(path)).1 == Some("invalid_path") {
            return Err(format!("{path} is an invalid path"));
        }
        if !finder.has_wildcards() || finder.policy.files.is_empty() {
            finder.check(Path::new(path))?;
        }
        Ok(finder)
    }

    pub fn has_wildcards(&self) -> bool {
        self.names.iter().any(|name| name.glob.is_some())
    }

    /// A fence remembers that a network share did not answer.
    pub fn forget_mounts(&mut self) {
        self.fence = Fence::new(&self.roots);
    }

    /// Why nothing matches. The answer does not reveal files outside the policy.
    pub fn why_none(&self) -> String {
        match self.check(Path::new(&self.path)) {
            Err(denied) => denied,
            Ok(()) if self.has_wildcards() => "no file matches".to_owned(),
            Ok(()) => "it does not exist".to_owned(),
        }
    }

    pub fn list(&self) -> io::Result<Listing> {
        self.secrets.take();
        let mut listing = Listing::default();
        let (last, above) = self.names.split_last().expect("the path has a name");
        let mut folders = vec![PathBuf::from("/")];
        for name in above {
            folders = self.descend(&folders, name, &mut listing);
            check_count(folders.len())?;
        }
        let mut targets = BTreeMap::<PathBuf, Vec<Name>>::new();
        for folder in &folders {
            for target in self.scan(folder, std::slice::from_ref(last), false, &mut listing) {
                if let (Some(folder), Some(name)) = (target.parent(), target.file_name()) {
                    let names = targets.entry(folder.to_owned()).or_default();
                    names.push(Name::literal(&name.to_string_lossy()));
                }
            }
            check_count(listing.files.len() + targets.len())?;
        }
        for (folder, names) in &targets {
            self.scan(folder, names, true, &mut listing);
            check_count(listing.files.len())?;
        }
        if listing.has_denied && listing.has_match {
            let problem = "the host's policy does not allow some of the files that match: \
                           narrow the source, or widen `files` under [sources] in agent.toml";
            listing.problem.get_or_insert(problem.to_owned());
        }
        // A file with several names counts once, in its most important role.
        let mut ids = BTreeSet::new();
        listing
            .files
            .sort_by(|a, b| (b.role, &a.path).cmp(&(a.role, &b.path)));
        listing.files.retain(|file| ids.insert(file.id));
        listing.files.sort_by_key(|file| file.modified_ns);
        Ok(listing)
    }

    /// Fails with `Interrupted` if the name has passed to another file since the listing.
    pub fn open(&self, found: &Found) -> io::Result<LogFile> {
        let mut secrets = self.secrets.borrow_mut();
        let secrets = secrets.get_or_insert_with(|| Secrets::find(self.secret_paths.as_deref(), &self.fence));
        let opened = self.fence.open_file(&found.path);
        match opened.and_then(|opened| secrets.check(&bytes_of(&found.path), opened)) {
            Ok(opened) if self.id(&opened.file.metadata()?) == found.id => {
                Ok(LogFile::new(opened.file, found.compression().is_some()))
            }
            Ok(_) | Err("not_found" | "symlink") => Err(ErrorKind::Interrupted.into()),
            Err("secret") => Err(io::Error::other(
                "it is a secret file on this host: narrow the source",
            )),
            Err(code) => Err(io::Error::other(code.replace('_', " "))),
        }
    }

    fn check(&self, path: &Path) -> Result<(), String> {
        self.policy
            .check(&Log::File(path.to_string_lossy().into_owned()))?;
        match self.fence.holds(path) {
            true => Ok(()),
            false => Err(format!(
                "{} is outside `policy.roots` in agent.toml",
                path.display()
            )),
        }
    }

    fn id(&self, metadata: &Metadata) -> u64 {
        let (device, inode) = host::metadata::id(metadata);
        match self.has_wildcards() {
            true => inode ^ device.rotate_left(40),
            // Device numbers can change at a boot, and one path stays on one device.
            false => inode,
        }
    }

    fn descend(&self, folders: &[PathBuf], name: &Name, listing: &mut Listing) -> Vec<PathBuf> {
        let mut below = Vec::new();
        for folder in folders {
            match name.glob {
                None => below.push(folder.join(&name.text)),
                Some(_) => below.extend(
                    self.entries(folder, listing)
                        .into_iter()
                        .filter(|(own, _)| name.matches(own))
                        .map(|(_, path)| path),
                ),
            }
        }
        below
    }

    /// The names and paths in a folder. A missing folder has none.
    fn entries(&self, folder: &Path, listing: &mut Listing) -> Vec<(String, PathBuf)> {
        let read = || -> io::Result<Vec<_>> {
            let responds = self.fence.mounts().check(folder);
            responds.map_err(|code| io::Error::other(code.replace('_', " ")))?;
            let named = |path: PathBuf| {
                (
                    path.file_name()
                        .unwrap_or_default()
                        .to_string_lossy()
                        .into_owned(),
                    path,
                )
            };
            host::files::list(folder)?.map(|entry| entry.map(named)).collect()
        };
        read().unwrap_or_else(|error| {
            if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) {
                listing.problem = Some(format!("{}: {error}", folder.display()));
            }
            Vec::new()
        })
    }

    /// Adds the logs of these names in a folder, with their copies. Returns the allowed targets of the links among them.
    fn scan(&self, folder: &Path, names: &[Name], are_targets: bool, listing: &mut Listing) -> Vec<PathBuf> {
        let is_behind_link = matches!(self.fence.open_folder(folder), Err("symlink" | "not_a_folder"));
        let resolve = |path: &Path| Some(target_of(path, self.fence.mounts().remote())?.0);
        let allows = |path: &Path| self.policy.allows_file(path) && self.fence.holds(path);
        let is_named = |own: &str| names.iter().any(|name| name.matches(own));
        let mut targets = Vec::new();
        for (own, path) in self.entries(folder, listing) {
            let bases = bases_of(&own);
            let origin = bases.iter().find(|base| is_named(base));
            let origin = origin.map(|base| folder.join(base)).filter(|base| allows(base));
            // A link such as `current` moves on from one dated name to the next.
            let is_earlier_target = |name: &Name| {
                are_targets
                    && bases_of(&name.text)
                        .first()
                        .is_some_and(|base| bases.contains(base))
            };
            let is_archive = self.has_wildcards() && split_compression(&own).1.is_some();
            let role = if is_named(&own) && !is_archive {
                Role::Live
            } else if origin.is_some() || (names.iter().any(is_earlier_target) && allows(&path)) {
                Role::Rotated
            } else if names
                .iter()
                .any(|name| name.is_sibling(&own) && allows(&folder.join(&name.text)))
            {
                Role::Sibling
            } else {
                continue;
            };
            // The file was renamed a moment ago. The next listing has its new name.
            let Ok(metadata) = path.symlink_metadata() else {
                continue;
            };
            if role == Role::Live && !metadata.is_dir() && !allows(&path) {
                listing.has_denied = true;
            } else if metadata.is_symlink() || is_behind_link {
                let Some(target) = resolve(&path).filter(|_| role == Role::Live && !metadata.is_dir()) else {
                    continue;
                };
                match self.check(&target) {
                    Ok(()) => targets.push(target),
                    Err(why) => {
                        listing.problem =
                            Some(format!("{} is behind a symbolic link, and {why}", path.display()));
                    }
                }
            } else if metadata.is_file() {
                listing.has_match |= role == Role::Live;
                // A compressed file is incomplete while its original exists.
                let is_partial = split_compression(&own).1.is_some() && path.with_extension("").exists();
                if metadata.len() > 0 && !is_partial {
                    listing.files.push(self.found(path, role, origin, &metadata));
                }
            } else if role == Role::Live && !self.has_wildcards() {
                listing.problem = Some("it is not a regular file".to_owned());
            }
        }
        targets
    }

    fn found(&self, path: PathBuf, role: Role, origin: Option<PathBuf>, metadata: &Metadata) -> Found {
        let created = metadata.created().ok();
        let created = created.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        Found {
            path,
            id: self.id(metadata),
            role,
            origin,
            modified_ns: modified_ns(metadata),
            created_ns: created.map_or(0, |since| since.as_nanos() as i64),
        }
    }
}

impl Found {
    pub fn compression(&self) -> Option<&str> {
        split_compression(self.path.to_str()?).1
    }
}

impl Listing {
    pub fn get(&self, id: u64) -> Option<&Found> {
        self.files.iter().find(|file| file.id == id)
    }

    /// Whether no file was added, removed or renamed.
    pub fn has_files_of(&self, other: &Listing) -> bool {
        let names = |listing: &Listing| -> BTreeSet<_> {
            listing
                .files
                .iter()
                .map(|file| (file.id, file.path.clone()))
                .collect()
        };
        names(self) == names(other)
    }
}

impl Name {
    fn literal(text: &str) -> Name {
        Name {
            text: text.to_owned(),
            glob: None,
        }
    }

    /// Only `*` and `?` are special.
    fn pattern(text: &str) -> Result<Name, String> {
        let mut name = Name::literal(text);
        if text.contains(['*', '?']) {
            let escape = |character: char| match character {
                '*' | '?' => character.to_string(),
                _ => globset::escape(&character.to_string()),
            };
            let escaped: String = text.chars().map(escape).collect();
            let glob = GlobBuilder::new(&escaped).backslash_escape(false).build();
            name.glob = Some(glob.map_err(|error| error.to_string())?.compile_matcher());
        }
        Ok(name)
    }

    /// As in a shell, a wildcard does not match hidden files. Editors and rsync write their copies there.
    fn matches(&self, name: &str) -> bool {
        match &self.glob {
            None => name == self.text,
            Some(glob) => glob.is_match(name) && (!name.starts_with('.') || self.text.starts_with('.')),
        }
    }

    fn is_sibling(&self, name: &str) -> bool {
        let is_letter = |character: &char| !character.is_ascii_digit() && !SEPARATORS.contains(character);
        let letters = split_compression(name).0.chars().filter(is_letter);
        letters.eq(self.text.chars().filter(is_letter))
    }
}

fn split_compression(name: &str) -> (&str, Option<&str>) {
    match name.rsplit_once('.') {
        Some((plain, extension)) if COMPRESSIONS.contains(&extension) => (plain, Some(extension)),
        _ => (name, None),
    }
}

/// The logs of which this name can be a rotation: `app.log` for `app.log.1.gz`, `app.1.log` or `app-2026-01-31.log`.
///
/// The policy names only the log itself, so nothing but a number or a date may be added to its name. `app-2.log` is
/// more often the log of another instance.
fn bases_of(name: &str) -> Vec<String> {
    let (plain, compression) = split_compression(name);
    let mut bases: Vec<String> = stamps_of(plain).map(|(base, _)| base.to_owned()).collect();
    if let Some((stem, extension)) = plain.rsplit_once('.') {
        let is_rotation = |(_, stamp): &(&str, &str)| {
            stamp.starts_with('.') || stamp.bytes().filter(u8::is_ascii_digit).count() >= DATE_DIGITS_MIN
        };
        let before_extension = stamps_of(stem).filter(is_rotation);
        bases.extend(before_extension.map(|(base, _)| format!("{base}.{extension}")));
    }
    bases.extend(compression.map(|_| plain.to_owned()));
    bases
}

/// The ways to split a number or a time off the end of a name, the longest first.
fn stamps_of(name: &str) -> impl Iterator<Item = (&str, &str)> {
    let is_stamp = |stamp: &str| {
        stamp[1..].starts_with(|first: char| first.is_ascii_digit())
            && stamp.chars().all(|c| c.is_ascii_digit() || ".-_:TZ".contains(c))
    };
    name.match_indices(SEPARATORS)
        .map(|(at, _)| name.split_at(at))
        .filter(move |(_, stamp)| is_stamp(stamp))
}

fn check_count(count: usize) -> io::Result<()> {
    match count <= LISTED_MAX {
        true => Ok(()),
        false => Err(io::Error::other(format!(
            "it has more than {LISTED_MAX} files or folders: narrow the path, or remove old files"
        ))),
    }
}
