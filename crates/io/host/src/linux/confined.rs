//! Opening files and folders without ever leaving the roots that the local policy allows.
//!
//! Every path is opened beneath the handle of its root and through no link (`resolve`), so the kernel itself
//! refuses a path that a race has turned into something else; there is no check that is separate from the use. A file is first taken with `O_PATH`, which
//! opens no device and wakes no writer of a FIFO, looked at, and only then, being regular, opened for
//! reading through that very handle.

mod entering;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{FileType, Mode, OFlags, Stat, fstat, fstatfs};
use rustix::io::Errno;

use super::mounts;
use super::resolve::{self, Mounts};
use super::symlinks::target_beneath;
use crate::error::Refusal;

/// The folders that actions on files may look into.
#[derive(Clone, Debug)]
pub struct Fence {
    roots: Vec<PathBuf>,
    mounts: mounts::Mounts,
    /// The folder that `/` stands for, if that is not the host's root. `roots` is then only `/`.
    top: Option<Arc<OwnedFd>>,
    entered: Arc<entering::Entered>,
    /// Set by [`Fence::examine`].
    examined: Option<Arc<entering::Examined>>,
}

/// An open regular file, and what `fstat` said when it was opened.
#[derive(Debug)]
pub struct RegularFile {
    /// For reading.
    pub file: File,
    /// At the time of opening.
    pub stat: Stat,
}

impl RegularFile {
    /// A file that this program has written.
    ///
    /// # Errors
    /// Those of `fstat`.
    pub fn of(file: File) -> std::io::Result<RegularFile> {
        Ok(RegularFile {
            stat: fstat(&file)?,
            file,
        })
    }

    /// The file's path without links, as the kernel knows it.
    ///
    /// # Errors
    /// A code, see [`code`].
    pub fn real_path(&self) -> Result<PathBuf, Refusal> {
        std::fs::read_link(format!("/proc/self/fd/{}", self.file.as_raw_fd()))
            .map_err(|error| code_of_io(&error))
    }
}

impl Fence {
    /// A fence around these folders; none means the whole system.
    pub fn new(roots: &[PathBuf]) -> Self {
        let roots = if roots.is_empty() {
            vec![PathBuf::from("/")]
        } else {
            roots.to_vec()
        };
        Fence {
            roots,
            mounts: mounts::Mounts::read(),
            top: None,
            entered: Arc::default(),
            examined: None,
        }
    }

    /// A fence around another system, whose root is this folder. No path and no link leads out of it.
    ///
    /// # Errors
    /// A code, see [`code`].
    pub fn beneath(folder: &Path) -> Result<Self, Refusal> {
        Ok(Fence {
            roots: vec![PathBuf::from("/")],
            mounts: mounts::Mounts::default(),
            top: Some(Fence::open_top(folder)?),
            entered: Arc::default(),
            examined: None,
        })
    }

    /// Whether these are the files of the system on which the agent runs.
    pub fn is_of_host(&self) -> bool {
        self.top.is_none()
    }

    fn open_top(folder: &Path) -> Result<Arc<OwnedFd>, Refusal> {
        let flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC;
        rustix::fs::open(folder, flags, Mode::empty())
            .map(Arc::new)
            .map_err(code)
    }

    /// The path that is left when all links are followed. Opening it checks it against the roots.
    ///
    /// # Errors
    /// `not_found`, also for a loop of links.
    pub fn resolve(&self, path: &Path) -> Result<PathBuf, Refusal> {
        self.target_of(path).map(|(real, _)| real).ok_or("not_found")
    }

    /// See [`super::symlinks::target_of`].
    pub(crate) fn target_of(&self, path: &Path) -> Option<(PathBuf, bool)> {
        let Some(inside) = self.inside(path) else {
            return target_beneath(&self.on_host(Path::new("/")), path, self.mounts.remote());
        };
        let inside = inside.ok()?;
        let (real, is_remote) = inside.fence.target_of(&inside.path)?;
        Some((
            inside
                .root
                .components()
                .chain(real.components().skip(1))
                .collect(),
            is_remote,
        ))
    }

    /// See [`mounts::Mounts::check`].
    pub(crate) fn check_answers(&self, path: &Path) -> Result<(), Refusal> {
        self.mounts.check_beneath(&self.on_host(Path::new("/")), path)
    }

    /// See [`mounts::Mounts::beneath`].
    pub fn mounts_beneath(&self, folder: &Path) -> BTreeMap<Vec<u8>, bool> {
        match self.inside(folder) {
            Some(inside) => inside
                .map(|inside| inside.fence.mounts_beneath(&inside.path))
                .unwrap_or_default(),
            None => self
                .target_of(folder)
                .map(|(real, _)| self.mounts.beneath(&real))
                .unwrap_or_default(),
        }
    }

    /// A name by which this process reaches a path that has no links.
    pub(crate) fn on_host(&self, path: &Path) -> PathBuf {
        if let Some(Ok(inside)) = self.inside(path) {
            return inside.fence.on_host(&inside.path);
        }
        match &self.top {
            Some(top) => PathBuf::from(format!("/proc/self/fd/{}", top.as_raw_fd()))
                .join(path.strip_prefix("/").unwrap_or(path)),
            None => path.to_owned(),
        }
    }

    /// The mounts at the time the fence was created.
    pub fn mounts(&self) -> &mounts::Mounts {
        &self.mounts
    }

    /// Returns the starting points for a walk of `wanted`: `wanted` itself if it is inside the fence, otherwise the
    /// fence's roots inside `wanted`. If they do not cover `wanted`, a code gives the reason: `partly_outside_policy`,
    /// `outside_policy` (no overlap), or `invalid_path` (the path is relative or contains `..`).
    pub fn narrow(&self, wanted: &Path) -> (Vec<PathBuf>, Option<Refusal>) {
        let wanted = match plain(wanted) {
            Ok(wanted) => wanted,
            Err(refusal) => return (Vec::new(), Some(refusal)),
        };
        if self.roots.iter().any(|root| wanted.starts_with(root)) {
            return (self.expand(wanted), None);
        }
        let inside: Vec<PathBuf> = self
            .roots
            .iter()
            .filter(|root| root.starts_with(&wanted))
            .cloned()
            .collect();
        let refusal = if inside.is_empty() {
            "outside_policy"
        } else {
            "partly_outside_policy"
        };
        (
            inside.into_iter().flat_map(|root| self.expand(root)).collect(),
            Some(refusal),
        )
    }

    /// Whether the policy lets a file be read that is, or was, at this path.
    pub fn holds(&self, path: &Path) -> bool {
        plain(path).is_ok_and(|path| self.roots.iter().any(|root| path.starts_with(root)))
    }

    /// Opens a folder for reading its entries.
    ///
    /// # Errors
    /// A code, see [`code`]; `pseudo_filesystem` for `/proc` and its like.
    pub fn open_folder(&self, path: &Path) -> Result<OwnedFd, Refusal> {
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let folder = self.open(path, flags)?;
        refuse_pseudo(folder.as_fd())?;
        Ok(folder)
    }

    /// The names in a folder.
    ///
    /// # Errors
    /// As [`Fence::open_folder`].
    pub fn list(&self, folder: &Path) -> Result<impl Iterator<Item = Result<OsString, Refusal>>, Refusal> {
        let entries = rustix::fs::Dir::new(self.open_folder(folder)?).map_err(code)?;
        let names = entries
            .map(|entry| Ok(OsStr::from_bytes(entry.map_err(code)?.file_name().to_bytes()).to_owned()));
        Ok(names.filter(|name| !name.as_ref().is_ok_and(|name| name == "." || name == "..")))
    }

    /// Looks at an entry of any type. No link is followed.
    ///
    /// # Errors
    /// A code, see [`code`].
    pub fn stat(&self, path: &Path) -> Result<Stat, Refusal> {
        fstat(self.open(path, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC)?).map_err(code)
    }

    /// What a link says.
    ///
    /// # Errors
    /// A code, see [`code`].
    pub fn read_link(&self, path: &Path) -> Result<PathBuf, Refusal> {
        let link = self.open(path, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC)?;
        let target = rustix::fs::readlinkat(link, "", Vec::new()).map_err(code)?;
        Ok(OsStr::from_bytes(target.as_bytes()).into())
    }

    /// Opens a regular file for reading.
    ///
    /// # Errors
    /// A code, see [`code`]; `not_regular` for everything that is no regular file.
    pub fn open_file(&self, path: &Path) -> Result<RegularFile, Refusal> {
        let handle = self.open(path, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC)?;
        regular(handle)
    }

    /// As [`Fence::open_file`], but links are followed. Their target must be within the roots.
    ///
    /// # Errors
    /// As [`Fence::open_file`].
    pub fn open_through_links(&self, path: &Path) -> Result<RegularFile, Refusal> {
        match self.open_file(path) {
            Err("symlink" | "invalid_path") => self.open_file(&self.resolve(path)?),
            // The path may lead into the roots. If it does not, the error must not tell whether the file exists.
            Err("outside_policy") => self.open_file(&self.resolve(path).map_err(|_| "outside_policy")?),
            opened => opened,
        }
    }

    fn open(&self, path: &Path, flags: OFlags) -> Result<OwnedFd, Refusal> {
        let path = plain(path)?;
        // Use the longest root that contains the path. The host's owner chose the root, so it may contain symlinks. The
        // rest of the path may not.
        let root = self
            .roots
            .iter()
            .filter(|root| path.starts_with(root))
            .max_by_key(|root| root.as_os_str().len())
            .ok_or("outside_policy")?;
        if let Some(inside) = self.inside(&path) {
            return inside.and_then(|inside| inside.fence.open(&inside.path, flags));
        }
        self.check_answers(&path)?;
        let opened;
        let start = match &self.top {
            Some(top) => top.as_fd(),
            None => {
                opened = resolve::open_root(root).map_err(code)?;
                opened.as_fd()
            }
        };
        let below = path.strip_prefix(root).map_err(|_| "outside_policy")?;
        let below = if below.as_os_str().is_empty() {
            Path::new(".")
        } else {
            below
        };
        resolve::open_beneath(start, below, flags, Mounts::Cross).map_err(code)
    }
}

/// Opens a folder by its name in an open folder, on the same mount.
///
/// # Errors
/// `symlink` when a race put a link there, `other_mount` for a mount point.
pub fn open_folder_in(folder: BorrowedFd<'_>, name: &[u8]) -> Result<OwnedFd, Refusal> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    resolve::open_beneath(folder, Path::new(OsStr::from_bytes(name)), flags, Mounts::Stay).map_err(code)
}

/// Opens a regular file by its name in an open folder, on the same mount.
///
/// # Errors
/// As [`Fence::open_file`].
pub fn open_file_in(folder: BorrowedFd<'_>, name: &[u8]) -> Result<RegularFile, Refusal> {
    let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let name = Path::new(OsStr::from_bytes(name));
    let handle = resolve::open_beneath(folder, name, flags, Mounts::Stay).map_err(code)?;
    regular(handle)
}

/// The stable code of a system error, as outputs carry it.
pub fn code(error: Errno) -> Refusal {
    match error {
        Errno::NOENT => "not_found",
        Errno::NOTDIR => "not_a_folder",
        Errno::ISDIR | Errno::NXIO => "not_regular",
        Errno::LOOP => "symlink",
        Errno::XDEV => "other_mount",
        Errno::ACCESS | Errno::PERM => "denied",
        Errno::NAMETOOLONG => "name_too_long",
        Errno::AGAIN | Errno::TXTBSY | Errno::BUSY => "busy",
        Errno::MFILE | Errno::NFILE | Errno::NOMEM => "limit",
        Errno::STALE => "gone",
        Errno::NOSYS => "unsupported",
        _ => "io",
    }
}

/// The code of an error of the standard library.
pub fn code_of_io(error: &std::io::Error) -> Refusal {
    Errno::from_io_error(error).map_or("io", code)
}

/// Reopens an `O_PATH` handle of a regular file for reading.
pub(super) fn regular(handle: OwnedFd) -> Result<RegularFile, Refusal> {
    let stat = fstat(&handle).map_err(code)?;
    match FileType::from_raw_mode(stat.st_mode) {
        FileType::RegularFile => {}
        FileType::Symlink => return Err("symlink"),
        _ => return Err("not_regular"),
    }
    refuse_pseudo(handle.as_fd())?;
    // The kernel's own name of the handle: no path is walked again, so nothing can be swapped in between.
    let link = format!("/proc/self/fd/{}", handle.as_raw_fd());
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    let opened = resolve::keeping_access_time(flags, |flags| rustix::fs::open(&link, flags, Mode::empty()));
    let file = File::from(opened.map_err(code)?);
    Ok(RegularFile { file, stat })
}

/// Refuses pseudo file systems. Their files can be endless, can block, and are meaningless as evidence.
fn refuse_pseudo(handle: BorrowedFd<'_>) -> Result<(), Refusal> {
    /// `f_type` of procfs, sysfs, cgroup, cgroup2, debugfs, tracefs, securityfs, bpf, pstore, configfs,
    /// efivarfs, mqueue, devpts, selinuxfs, smackfs, binfmt_misc, fusectl, nsfs (linux/magic.h).
    const PSEUDO: [u32; 18] = [
        0x9fa0,
        0x6265_6572,
        0x0027_e0eb,
        0x6367_7270,
        0x6462_6720,
        0x7472_6163,
        0x7363_6673,
        0xcafe_4a11,
        0x6165_676c,
        0x6265_6570,
        0xde5e_81e4,
        0x1980_0202,
        0x1cd1,
        0xf97c_ff8c,
        0x4341_5d53,
        0x4249_4e4d,
        0x6573_5543,
        0x6e73_6673,
    ];
    let kind = fstatfs(handle).map_err(code)?.f_type;
    // The type's width and sign differ between architectures; the magic numbers are 32 bits.
    if PSEUDO.contains(&(kind as u32)) {
        Err("pseudo_filesystem")
    } else {
        Ok(())
    }
}

/// An absolute path without `.` and `..`.
fn plain(path: &Path) -> Result<PathBuf, Refusal> {
    if !path.is_absolute() || path.as_os_str().as_bytes().contains(&0) {
        return Err("invalid_path");
    }
    let mut plain = PathBuf::from("/");
    for component in path.components() {
        match component {
            Component::RootDir | Component::CurDir => {}
            Component::Normal(name) => plain.push(name),
            Component::ParentDir | Component::Prefix(_) => return Err("invalid_path"),
        }
    }
    Ok(plain)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_what_lies_inside_the_fence_opens() {
        let folder = tempfile::tempdir().expect("a folder");
        let inside = folder.path().join("inside");
        std::fs::create_dir(&inside).expect("made");
        std::fs::write(inside.join("file"), b"x").expect("written");
        std::fs::write(folder.path().join("secret"), b"x").expect("written");
        symlink("../secret", inside.join("link")).expect("linked");
        symlink(folder.path(), inside.join("up")).expect("linked");
        let fence = Fence::new(std::slice::from_ref(&inside));

        assert!(fence.open_file(&inside.join("file")).is_ok());
        assert!(fence.open_file(&inside.join("./file")).is_ok());
        let refusals = [
            (inside.join("link"), "symlink"),
            (inside.join("up/secret"), "symlink"),
            (folder.path().join("secret"), "outside_policy"),
            (inside.join("../secret"), "invalid_path"),
            (PathBuf::from("relative"), "invalid_path"),
            (inside.clone(), "not_regular"),
            (inside.join("absent"), "not_found"),
            (inside.join("file/below"), "not_a_folder"),
        ];
        for (path, refusal) in refusals {
            assert_eq!(
                fence.open_file(&path).map(|_| ()),
                Err(refusal),
                "{}",
                path.display()
            );
        }
    }

    #[test]
    fn fifos_devices_and_made_up_files_are_refused_without_being_opened() {
        let folder = tempfile::tempdir().expect("a folder");
        let fifo = folder.path().join("fifo");
        let made = rustix::fs::mknodat(
            rustix::fs::CWD,
            &fifo,
            FileType::Fifo,
            Mode::from_raw_mode(0o600),
            0,
        );
        made.expect("a FIFO");
        let fence = Fence::new(&[]);
        assert_eq!(fence.open_file(&fifo).map(|_| ()), Err("not_regular"));
        assert_eq!(
            fence.open_file(Path::new("/dev/zero")).map(|_| ()),
            Err("not_regular")
        );
        assert_eq!(
            fence.open_file(Path::new("/proc/kmsg")).map(|_| ()),
            Err("pseudo_filesystem")
        );
        assert_eq!(
            fence.open_folder(Path::new("/proc")).map(|_| ()),
            Err("pseudo_filesystem")
        );
    }

    #[test]
    fn a_wish_wider_than_the_policy_is_narrowed_to_it_and_that_is_reported() {
        let fence = Fence::new(&[PathBuf::from("/home"), PathBuf::from("/srv/data")]);
        let narrowed = |wanted: &str| fence.narrow(Path::new(wanted));
        assert_eq!(narrowed("/home/a"), (vec![PathBuf::from("/home/a")], None));
        assert_eq!(
            narrowed("/srv"),
            (vec![PathBuf::from("/srv/data")], Some("partly_outside_policy"))
        );
        assert_eq!(narrowed("/etc"), (Vec::new(), Some("outside_policy")));
        // Prefixes are compared by path component, not by character.
        assert_eq!(narrowed("/homestead"), (Vec::new(), Some("outside_policy")));
    }
}
