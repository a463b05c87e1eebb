//! Walking a tree with bounded memory, without following anything out of it.
//!
//! The walk is depth first and opens each folder relative to its parent's handle. If a race replaces a folder with a
//! symlink, the kernel refuses it and the walk reports it. Each level costs one handle and one buffer of directory
//! entries. Other mounts (`other_mount`) and symlinks that leave the roots (`link_outside`) are reported but not entered;
//! name them as roots to search them. Remote ones are not even inspected, because the kernel blocks if the server is
//! unreachable, as it is from an isolated host.

use std::ffi::OsStr;
use std::ops::ControlFlow;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Dir, FileType, Stat, statat};
use tokio_util::sync::CancellationToken;

use super::confined::{self, Fence, RegularFile};
pub use crate::common::walk::*;
use crate::error::{ActionError, Refusal};
use crate::patterns::Patterns;

/// A regular file found by the walk.
pub struct Entry<'a> {
    folder: BorrowedFd<'a>,
    name: &'a [u8],
    /// From the root of the walk, without a leading slash.
    pub relative: &'a [u8],
    /// The whole path.
    pub absolute: &'a [u8],
    /// The file's metadata.
    pub stat: &'a Stat,
}

struct Level {
    dir: Dir,
    /// Length of the absolute path of this folder.
    path_len: usize,
}

impl Entry<'_> {
    /// Opens the file for reading.
    ///
    /// # Errors
    /// A refusal code. The file may have been replaced or removed since it was listed.
    pub fn open(&self) -> Result<RegularFile, Refusal> {
        confined::open_file_in(self.folder, self.name)
    }
}

/// The type of a symlink's target, if it is wanted and the walk of `roots` does not visit it. `wants` judges a file by
/// its relative and absolute path. A remote target is assumed to be a folder.
fn unvisited_target(
    (relative, link): (&[u8], &[u8]),
    roots: &[PathBuf],
    fence: &Fence,
    globs: Option<&Patterns>,
    wants: impl Fn(&[u8], &[u8], &Stat) -> bool,
) -> Option<FileType> {
    let (target, is_remote) = fence.target_of(Path::new(OsStr::from_bytes(link)))?;
    let beneath_roots = Vec::from_iter(roots.iter().filter_map(|root| target.strip_prefix(root).ok()));
    let is_unvisited_folder = || {
        if beneath_roots.is_empty() {
            // A link to an ancestor of a root does not indicate where data is.
            return !roots.iter().any(|root| root.starts_with(&target));
        }
        globs.is_some_and(|globs| {
            let through_link =
                globs.sought_in(&[relative, link].map(|path| Path::new(OsStr::from_bytes(path))));
            let directly = globs.sought_in(&[&beneath_roots[..], &[target.as_path()]].concat());
            !through_link.is_subset(&directly) && !directly.contains(Path::new("**"))
        })
    };
    if is_remote {
        return is_unvisited_folder().then_some(FileType::Directory);
    }
    let stat = rustix::fs::stat(&*fence.on_host(&target)).ok()?;
    let kind = FileType::from_raw_mode(stat.st_mode);
    let is_unvisited = match kind {
        FileType::Directory => is_unvisited_folder(),
        FileType::RegularFile => {
            let is_visited = |inside: &Path| {
                wants(
                    inside.as_os_str().as_bytes(),
                    target.as_os_str().as_bytes(),
                    &stat,
                )
            };
            wants(relative, link, &stat) && !beneath_roots.iter().copied().any(is_visited)
        }
        _ => false,
    };
    is_unvisited.then_some(kind)
}

/// Walks one tree. The inner error means that the root was unreadable; it has already been passed to `visit`.
pub(crate) fn walk_one(
    fence: &Fence,
    root: &Path,
    roots: &[PathBuf],
    selection: Selection<'_>,
    cancel: &CancellationToken,
    visit: &mut impl FnMut(Step<'_>) -> ControlFlow<()>,
    walked: &mut Walked,
) -> Result<Result<(), Refusal>, ActionError> {
    let mut path = root.as_os_str().as_bytes().to_vec();
    let opened = fence
        .open_folder(root)
        .and_then(|folder| Dir::new(folder).map_err(confined::code));
    let dir = match opened {
        Ok(dir) => dir,
        Err(refusal) => {
            walked.stopped = visit(Step::Problem(&path, refusal)).is_break();
            return Ok(Err(refusal));
        }
    };
    if path == b"/" {
        path.clear();
    }
    let root_len = path.len() + 1;
    let visited_before = walked.visited;
    // Use the mount table: probing a folder could trigger an automount and block on its server.
    let mounted = fence.mounts_beneath(root);
    let has_own_walk =
        |mount: &Path| roots.iter().any(|root| root == mount) && fence.open_folder(mount).is_ok();
    let mut levels = vec![Level {
        dir,
        path_len: path.len(),
    }];

    loop {
        let depth = levels.len();
        let Some(level) = levels.last_mut() else {
            return Ok(Ok(()));
        };
        path.truncate(level.path_len);
        let entry = match level.dir.read() {
            None => {
                levels.pop();
                continue;
            }
            Some(Err(error)) => {
                let refusal = confined::code(error);
                walked.stopped = visit(Step::Problem(&path, refusal)).is_break();
                levels.pop();
                if walked.visited == visited_before {
                    return Ok(Err(refusal));
                }
                if walked.stopped {
                    return Ok(Ok(()));
                }
                continue;
            }
            Some(Ok(entry)) => entry,
        };
        let name = entry.file_name().to_bytes();
        if name == b"." || name == b".." {
            continue;
        }
        if cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        walked.visited += 1;
        if walked.visited > VISITED_MAX {
            walked.stopped = true;
            return Ok(Ok(()));
        }
        path.push(b'/');
        path.extend_from_slice(name);
        let relative = &path[root_len..];
        if selection.exclude.matches(relative, &path) {
            continue;
        }
        let folder = level
            .dir
            .fd()
            .map_err(|error| ActionError::io("reading a folder", &error.into()))?;
        // The directory entry has the file type, so most entries need no `stat`.
        let kind = entry.file_type();
        if !matches!(
            kind,
            FileType::RegularFile | FileType::Directory | FileType::Symlink | FileType::Unknown
        ) {
            continue;
        }
        let opened = match kind {
            // A file can be a mount point too, and is only looked at where that cannot hang.
            kind if mounted
                .get(relative)
                .is_some_and(|is_remote| *is_remote || kind == FileType::Directory) =>
            {
                Err("other_mount")
            }
            FileType::Directory | FileType::Unknown => confined::open_folder_in(folder, name),
            _ => Err("not_a_folder"),
        };
        let step = match opened {
            Ok(_) if depth >= DEPTH_MAX => visit(Step::Problem(&path, "too_deep")),
            Ok(opened) => match Dir::new(opened) {
                Err(error) => visit(Step::Problem(&path, confined::code(error))),
                Ok(dir) => {
                    levels.push(Level {
                        dir,
                        path_len: path.len(),
                    });
                    ControlFlow::Continue(())
                }
            },
            Err(refusal @ ("not_a_folder" | "symlink")) => {
                let wants = |relative: &[u8], absolute: &[u8], stat: &Stat| {
                    (selection.wants_linked)(&Entry {
                        folder,
                        name,
                        relative,
                        absolute,
                        stat,
                    })
                };
                match statat(folder, entry.file_name(), AtFlags::SYMLINK_NOFOLLOW) {
                    Err(error) => visit(Step::Problem(&path, confined::code(error))),
                    Ok(stat) => match FileType::from_raw_mode(stat.st_mode) {
                        FileType::RegularFile => visit(Step::File(Entry {
                            folder: folder.as_fd(),
                            name,
                            relative,
                            absolute: &path,
                            stat: &stat,
                        })),
                        FileType::Symlink if walked.links < LINKS_MAX || selection.opens_linked => {
                            let link = Step::Problem(&path, "link_outside");
                            match unvisited_target((relative, &path), roots, fence, selection.globs, wants) {
                                Some(FileType::RegularFile) if selection.opens_linked => visit(link),
                                Some(_) if walked.links < LINKS_MAX => {
                                    walked.links += 1;
                                    visit(link)
                                }
                                _ => ControlFlow::Continue(()),
                            }
                        }
                        // The entry became a folder after it was listed.
                        FileType::Directory => visit(Step::Problem(&path, refusal)),
                        _ => ControlFlow::Continue(()),
                    },
                }
            }
            Err("other_mount") if has_own_walk(Path::new(OsStr::from_bytes(&path))) => {
                ControlFlow::Continue(())
            }
            Err(refusal) => visit(Step::Problem(&path, refusal)),
        };
        if step.is_break() {
            walked.stopped = true;
            return Ok(Ok(()));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::os::unix::fs::symlink;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    fn nothing() -> Patterns {
        Patterns::new("exclude", &[]).expect("no globs")
    }

    fn all_but(exclude: &Patterns) -> Selection<'_> {
        Selection {
            globs: None,
            exclude,
            wants_linked: &|_| false,
            opens_linked: false,
        }
    }

    fn look(fence: &Fence, root: &Path, exclude: &Patterns) -> (Vec<String>, BTreeMap<String, Refusal>) {
        let (mut files, mut problems) = (Vec::new(), BTreeMap::new());
        walk(
            fence,
            &[root.to_owned()],
            all_but(exclude),
            &CancellationToken::new(),
            |step| {
                match step {
                    Step::File(entry) => files.push(String::from_utf8_lossy(entry.relative).into_owned()),
                    Step::Problem(path, refusal) => {
                        problems.insert(String::from_utf8_lossy(path).into_owned(), refusal);
                    }
                }
                ControlFlow::Continue(())
            },
        )
        .expect("walks");
        files.sort();
        (files, problems)
    }

    #[test]
    fn files_are_found_and_links_are_not_followed() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path();
        std::fs::create_dir_all(root.join("a/b")).expect("made");
        std::fs::create_dir_all(root.join("skip/me")).expect("made");
        for name in ["one", "a/two", "a/b/three", "skip/me/four"] {
            std::fs::write(root.join(name), name).expect("written");
        }
        symlink("one", root.join("link")).expect("linked");
        symlink("../a", root.join("a/inside")).expect("linked");
        symlink("/", root.join("a/up")).expect("linked");
        symlink("/etc/passwd", root.join("a/file")).expect("linked");
        let exclude = Patterns::new("exclude", &["skip".to_owned()]).expect("a glob");
        let (files, problems) = look(&Fence::new(&[]), root, &exclude);
        assert_eq!(files, ["a/b/three", "a/two", "one"]);
        assert_eq!(problems, BTreeMap::new());
    }

    #[test]
    fn what_was_asked_for_and_lies_elsewhere_is_listed() {
        let folder = tempfile::tempdir().expect("a folder");
        let (srv, big) = (folder.path().join("srv"), folder.path().join("big"));
        for made in [srv.join("data"), srv.join("hr"), big.clone()] {
            std::fs::create_dir_all(&made).expect("made");
            std::fs::write(made.join("note"), b"x").expect("written");
        }
        let link = srv.join("data/html");
        symlink(&big, &link).expect("linked");

        let (files, problems) = look(&Fence::new(&[srv.join("data")]), &srv.join("./"), &nothing());
        assert_eq!(files, ["note"]);
        let expected = [(&srv, "partly_outside_policy"), (&link, "link_outside")];
        let expected = expected.map(|(path, code)| (path.display().to_string(), code));
        assert_eq!(problems, BTreeMap::from(expected));

        for index in 0..2 * LINKS_MAX {
            symlink(&big, srv.join(format!("link{index}"))).expect("linked");
        }
        let (_, problems) = look(&Fence::new(&[]), &srv, &nothing());
        assert_eq!(problems.len(), LINKS_MAX);
        // The folder that the links lead to is looked at as well.
        let (files, problems) = look(&Fence::new(&[]), folder.path(), &nothing());
        assert_eq!((files.len(), problems.len()), (3, 0));
    }

    #[test]
    fn other_mounts_are_listed_and_not_entered() {
        let exclude: Vec<String> = ["/[!dp]*", "/dev/[!p]*"].map(str::to_owned).to_vec();
        let (_, problems) = look(
            &Fence::new(&[]),
            Path::new("/"),
            &Patterns::new("exclude", &exclude).expect("globs"),
        );
        assert_eq!(problems.get("/proc"), Some(&"other_mount"));
        let (_, problems) = look(&Fence::new(&[]), Path::new("/proc"), &nothing());
        assert_eq!(problems.get("/proc"), Some(&"pseudo_filesystem"));
    }

    #[test]
    fn what_lies_too_deep_is_listed() {
        let folder = tempfile::tempdir().expect("a folder");
        let deep = vec!["d"; DEPTH_MAX + 3].join("/");
        std::fs::create_dir_all(folder.path().join(&deep)).expect("made");
        std::fs::write(folder.path().join(&deep).join("file"), b"x").expect("written");
        let (files, problems) = look(&Fence::new(&[]), folder.path(), &nothing());
        assert_eq!(files.len(), 0);
        assert_eq!(problems.values().collect::<Vec<_>>(), [&"too_deep"]);
    }

    /// A folder inside the root and a link to a folder outside of it swap places all the time; nothing of
    /// the outside may ever be read.
    #[test]
    fn a_folder_that_turns_into_a_link_leads_nowhere() {
        let outside = tempfile::tempdir().expect("a folder");
        std::fs::write(outside.path().join("secret"), b"secret").expect("written");
        let folder = tempfile::tempdir().expect("a folder");
        let root = folder.path().to_owned();
        std::fs::create_dir(root.join("swap")).expect("made");
        std::fs::write(root.join("swap/harmless"), b"harmless").expect("written");
        symlink(outside.path(), root.join("link")).expect("linked");

        let stop = Arc::new(AtomicBool::new(false));
        let swapper = std::thread::spawn({
            let (root, stop) = (root.clone(), stop.clone());
            move || {
                while !stop.load(Ordering::Relaxed) {
                    let flags = rustix::fs::RenameFlags::EXCHANGE;
                    let cwd = rustix::fs::CWD;
                    rustix::fs::renameat_with(cwd, root.join("swap"), cwd, root.join("link"), flags)
                        .expect("swaps");
                }
            }
        });
        let mut seen = BTreeMap::<String, usize>::new();
        for _ in 0..3000 {
            let fence = Fence::new(std::slice::from_ref(&root));
            walk(
                &fence,
                std::slice::from_ref(&root),
                all_but(&nothing()),
                &CancellationToken::new(),
                |step| {
                    let said = match step {
                        Step::Problem(_, refusal) => refusal.to_owned(),
                        Step::File(entry) => match entry.open() {
                            Ok(opened) => std::io::read_to_string(opened.file).expect("reads"),
                            Err(refusal) => refusal.to_owned(),
                        },
                    };
                    *seen.entry(said).or_default() += 1;
                    ControlFlow::Continue(())
                },
            )
            .expect("walks");
        }
        stop.store(true, Ordering::Relaxed);
        swapper.join().expect("ends");
        assert!(seen.contains_key("harmless"), "{seen:?}");
        assert!(!seen.contains_key("secret"), "{seen:?}");
    }

    #[test]
    fn a_cancelled_walk_ends() {
        let cancel = CancellationToken::new();
        cancel.cancel();
        let walked = walk(
            &Fence::new(&[]),
            &[PathBuf::from("/etc")],
            all_but(&nothing()),
            &cancel,
            |_| ControlFlow::Continue(()),
        );
        assert_eq!(walked.map_err(|error| error.code), Err("cancelled"));
    }
}
