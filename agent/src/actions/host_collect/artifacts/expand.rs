//! Finds the paths that fit a pattern of ForensicArtifacts. It reads only names; the fence opens the files later.
//!
//! Definitions go through links such as `/lib` and `/var/run`, so root's links are followed. A user's link is a gap,
//! because it could draw any file into the collection.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};

use globset::{GlobBuilder, GlobMatcher};
use host::Refusal;
use host::confined::{Fence, code_of_io};
use tokio_util::sync::CancellationToken;

use super::variables::Homes;

/// The levels of a `**` without a number.
const DEFAULT_LEVELS: usize = 10;
/// The most names that are looked at for one pattern.
const VISITED_MAX: usize = 200_000;

pub(super) struct Expander<'a> {
    fence: &'a Fence,
    homes: Homes,
    cancel: &'a CancellationToken,
}

#[derive(Default)]
pub(super) struct Expanded {
    /// Without links.
    pub paths: BTreeSet<PathBuf>,
    /// Why more paths may fit.
    pub problems: BTreeSet<Refusal>,
    visited: usize,
}

/// What stands between two slashes.
enum Step<'a> {
    Name(&'a OsStr),
    Glob(GlobMatcher),
    /// `**`: up to this many levels.
    Descend(usize),
}

/// Paths with their metadata.
type Entries = Vec<(PathBuf, Metadata)>;

impl<'a> Expander<'a> {
    pub fn new(fence: &'a Fence, homes: Homes, cancel: &'a CancellationToken) -> Expander<'a> {
        Expander { fence, homes, cancel }
    }

    /// The regular files that fit, or with `only_files` false, everything that fits.
    pub fn expand(&self, pattern: &str, only_files: bool) -> Expanded {
        let mut found = Expanded::default();
        for (folder, rest) in self.homes.resolve(pattern, &mut found.problems) {
            let is_usable = !rest.contains("%%") && (rest.is_empty() || rest.starts_with('/'));
            let Some(steps) = parse(&rest).filter(|_| is_usable) else {
                found.problems.insert("unsupported");
                return found;
            };
            let top = folder.ancestors().last().unwrap_or(&folder);
            let start = Vec::from_iter(folder.iter().skip(top.iter().count()).map(Step::Name));
            let root = fs::metadata(top).map(|metadata| (top.to_owned(), metadata));
            let mut entries: Entries = found
                .keep(root.map_err(|error| code_of_io(&error)))
                .into_iter()
                .collect();
            let count = start.len() + steps.len();
            for (number, step) in (1..).zip(start.iter().chain(&steps)) {
                entries.retain(|(_, metadata)| metadata.is_dir());
                entries = self.take_step(entries, step, number == count, &mut found);
            }
            for (path, metadata) in entries {
                if !self.fence.holds(&path) {
                    found.problems.insert("outside_policy");
                } else if metadata.is_file() || !only_files {
                    found.paths.insert(path);
                }
            }
        }
        found
    }

    fn take_step(
        &self,
        mut folders: Entries,
        step: &Step<'_>,
        is_last: bool,
        found: &mut Expanded,
    ) -> Entries {
        let mut reached = Entries::new();
        match step {
            Step::Name(name) => {
                for (folder, _) in folders {
                    reached.extend(self.follow(folder.join(name), found));
                }
            }
            Step::Glob(glob) => {
                for (folder, _) in folders {
                    for path in self.list(&folder, found) {
                        if path.file_name().is_some_and(|name| glob.is_match(name)) {
                            reached.extend(self.follow(path, found));
                        }
                    }
                }
            }
            Step::Descend(levels) => {
                if !is_last {
                    reached.clone_from(&folders);
                }
                for _ in 0..*levels {
                    folders = self.descend(&folders, &mut reached, is_last, found);
                }
            }
        }
        reached
    }

    /// Adds one level to `reached`, and returns its folders. It enters neither links nor the kernel's file systems.
    fn descend(
        &self,
        folders: &Entries,
        reached: &mut Entries,
        is_last: bool,
        found: &mut Expanded,
    ) -> Entries {
        let mut deeper = Entries::new();
        for (folder, _) in folders {
            for path in self.list(folder, found) {
                let mut mounts = self.fence.mounts().all().iter();
                if mounts.any(|mount| mount.point == path && mount.is_view()) {
                    continue;
                }
                match self.look(&path, found) {
                    Some(metadata) if metadata.is_dir() => deeper.push((path, metadata)),
                    Some(_) if is_last => reached.extend(self.follow(path, found)),
                    _ => {}
                }
            }
        }
        reached.extend(deeper.iter().cloned());
        deeper
    }

    fn list(&self, folder: &Path, found: &mut Expanded) -> Vec<PathBuf> {
        let entries = found.keep(host::files::list(folder).map_err(|error| code_of_io(&error)));
        let mut paths = Vec::new();
        for entry in entries.into_iter().flatten() {
            found.visited += 1;
            if found.visited > VISITED_MAX || self.cancel.is_cancelled() {
                found.problems.insert("over_limit");
                break;
            }
            paths.extend(found.keep(entry.map_err(|error| code_of_io(&error))));
        }
        paths
    }

    /// What is at a path, or at the end of root's link there.
    fn follow(&self, path: PathBuf, found: &mut Expanded) -> Option<(PathBuf, Metadata)> {
        let metadata = self.look(&path, found)?;
        if !metadata.is_symlink() {
            return Some((path, metadata));
        } else if !host::files::is_trusted_link(&metadata) {
            return found.keep(Err("symlink"));
        }
        let target = self.fence.resolve(&path).ok()?;
        let metadata = self.look(&target, found)?;
        Some((target, metadata))
    }

    /// Looks only within the policy's roots and on the way to them, and not at a share that does not answer.
    fn look(&self, path: &Path, found: &mut Expanded) -> Option<Metadata> {
        if let (_, Some(code @ ("outside_policy" | "invalid_path"))) = self.fence.narrow(path) {
            return found.keep(Err(code));
        }
        found.keep(self.fence.mounts().check(path))?;
        found.keep(fs::symlink_metadata(path).map_err(|error| code_of_io(&error)))
    }
}

impl Expanded {
    /// Notes a problem. Definitions name many places, so it is none that one of them does not exist.
    fn keep<T>(&mut self, result: Result<T, Refusal>) -> Option<T> {
        let problem = result.as_ref().err().filter(|code| **code != "not_found");
        self.problems.extend(problem.copied());
        result.ok()
    }
}

/// None: a glob is wrong.
fn parse(pattern: &str) -> Option<Vec<Step<'_>>> {
    let glob = |name: &str| {
        // As in Python's fnmatch, a backslash is a plain character.
        let glob = GlobBuilder::new(name)
            .backslash_escape(false)
            .case_insensitive(cfg!(windows))
            .empty_alternates(true)
            .build();
        Some(Step::Glob(glob.ok()?.compile_matcher()))
    };
    let mut steps = Vec::new();
    for name in pattern.split('/').filter(|name| !name.is_empty()) {
        let Some((before, rest)) = name.split_once("**") else {
            let is_glob = name.contains(['*', '?', '[']) || (name.contains('{') && name.contains(','));
            steps.push(if is_glob {
                glob(name)?
            } else {
                Step::Name(OsStr::new(name))
            });
            continue;
        };
        let after = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let levels = match &rest[..rest.len() - after.len()] {
            "" => DEFAULT_LEVELS,
            digits => digits.parse::<u8>().ok()?.into(),
        };
        match (before, after) {
            ("", "") => steps.push(Step::Descend(levels)),
            // `**.log` is `*.log` on each of the levels.
            _ => steps.extend([
                Step::Descend(levels.saturating_sub(1)),
                glob(&format!("{before}*{after}"))?,
            ]),
        }
    }
    Some(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expand_knows_alternatives_and_recursion_within_a_name() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        fs::create_dir_all(root.join("x/y")).unwrap();
        for name in ["a.log", "a", r"a\x2d", "x/b.log", "x/y/c.log"] {
            fs::write(root.join(name), "").unwrap();
        }
        let (fence, cancel) = (Fence::new(&[root.to_owned()]), CancellationToken::new());
        let expander = Expander::new(&fence, Homes::find(&fence), &cancel);
        for (pattern, count) in [("**.log", 3), ("**2.log", 2), ("a{,.log}", 2), (r"a\x*", 1)] {
            let found = expander.expand(&format!("{}/{pattern}", root.display()), true);
            assert_eq!((found.paths.len(), found.problems.len()), (count, 0), "{pattern}");
        }
    }
}
