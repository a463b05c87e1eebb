//! The kernel's mount table. Reading it touches no mounted file system.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use rustix::fs::OFlags;

use super::symlinks::target_beneath;
use crate::error::Refusal;
use crate::threads::FILES;

/// How long a share may take to answer before it counts as gone.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// File system types served by another machine or by a process. All `fuse.*` types count too.
const REMOTE: &[&str] = &[
    "9p", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "fuse", "gpfs", "lustre", "ncpfs", "nfs",
    "nfs4", "ocfs2", "orangefs", "pvfs2", "smb3", "smbfs", "virtiofs",
];

/// File systems that hold no data of this host: views of the kernel, of images, or of files that are found elsewhere.
const VIEWS: &[&str] = &[
    "devpts",
    "devtmpfs",
    "hugetlbfs",
    "mqueue",
    "nsfs",
    "overlay",
    "squashfs",
];

/// One mount.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    /// Where it is.
    pub point: PathBuf,
    /// The type of its file system.
    pub kind: String,
    /// What is mounted: a device, `server:/export`, ...
    pub source: String,
    /// The folder of the file system that is mounted.
    pub root: PathBuf,
    /// The options of the mount.
    pub options: String,
    /// The number of its file system, as `MAJOR:MINOR`.
    pub device: String,
    /// The options of its file system. Those of an overlay name its layers.
    pub super_options: String,
}

/// A snapshot of the mounts visible to this thread.
#[derive(Clone, Debug, Default)]
pub struct Mounts {
    all: Arc<[Mount]>,
    /// Mount points that may never answer.
    remote: Arc<[PathBuf]>,
    /// Whether each remote mount probed so far responded.
    answers: Arc<Mutex<BTreeMap<PathBuf, bool>>>,
}

impl Mount {
    /// Whether the mount holds no data of its own.
    pub fn is_view(&self) -> bool {
        VIEWS.contains(&self.kind.as_str())
            || self.point.starts_with("/proc")
            || self.point.starts_with("/sys")
    }

    /// Whether access can hang because the machine or process that serves the mount is gone.
    pub fn is_remote(&self) -> bool {
        REMOTE.contains(&self.kind.as_str()) || self.kind.starts_with("fuse.")
    }
}

impl Mounts {
    /// Reads the mount table. The result is empty if the table is unreadable.
    pub fn read() -> Mounts {
        let text = std::fs::read("/proc/thread-self/mountinfo").unwrap_or_default();
        Mounts::of(parse(&text))
    }

    /// From the mount table of a container's process. Its root was opened already, so it does not count as remote.
    pub(crate) fn of_container(text: &[u8]) -> Mounts {
        let mounts = Mounts::of(parse(text));
        let remote = mounts.remote.iter().filter(|point| *point != Path::new("/"));
        Mounts {
            remote: remote.cloned().collect(),
            ..mounts
        }
    }

    fn of(all: Vec<Mount>) -> Mounts {
        let remote = all.iter().filter(|mount| mount.is_remote());
        Mounts {
            remote: remote.map(|mount| mount.point.clone()).collect(),
            all: all.into(),
            answers: Arc::default(),
        }
    }

    /// All of them, in the order in which they were mounted.
    pub fn all(&self) -> &[Mount] {
        &self.all
    }

    /// The device of the file system that has a path, and the path within that file system.
    pub(crate) fn place_of(&self, path: &Path) -> Option<(&str, PathBuf)> {
        let above = self.all.iter().filter(|mount| path.starts_with(&mount.point));
        // Of several mounts at one point, the last hides the others.
        let mount = above.max_by_key(|mount| mount.point.as_os_str().len())?;
        let rest = path.strip_prefix(&mount.point).ok()?;
        Some((&mount.device, mount.root.iter().chain(rest).collect()))
    }

    /// The inverse of [`Mounts::place_of`], through the mount that shows most of that file system.
    pub(crate) fn path_to(&self, device: &str, within: &Path) -> Option<PathBuf> {
        let same = self.all.iter().filter(|mount| mount.device == device);
        let showing = same.filter_map(|mount| Some((mount, within.strip_prefix(&mount.root).ok()?)));
        let (mount, rest) = showing.min_by_key(|(mount, _)| mount.root.as_os_str().len())?;
        Some(mount.point.iter().chain(rest).collect())
    }

    /// Mount points that may never answer.
    pub fn remote(&self) -> &[PathBuf] {
        &self.remote
    }

    /// Mount points beneath a folder, as paths from there, and whether each may never answer.
    pub fn beneath(&self, folder: &Path) -> BTreeMap<Vec<u8>, bool> {
        let mut points = BTreeMap::new();
        for mount in &*self.all {
            let below = mount.point.strip_prefix(folder).ok();
            if let Some(below) = below.filter(|below| !below.as_os_str().is_empty()) {
                *points.entry(below.as_os_str().as_bytes().to_vec()).or_default() |= mount.is_remote();
            }
        }
        points
    }

    /// Refuses a path that leads to a share which does not answer, without touching it from this thread.
    ///
    /// # Errors
    /// `not_responding`.
    pub fn check(&self, path: &Path) -> Result<(), Refusal> {
        self.check_beneath(Path::new("/"), path)
    }

    /// As [`Mounts::check`], for a system whose root is the folder `top`.
    pub(crate) fn check_beneath(&self, top: &Path, path: &Path) -> Result<(), Refusal> {
        if self.remote.is_empty() {
            return Ok(());
        }
        let Some((target, true)) = target_beneath(top, path, &self.remote) else {
            return Ok(());
        };
        // Path resolution crosses each of these mounts.
        let passed = self.remote.iter().filter(|point| target.starts_with(point));
        for point in passed {
            let mut answers = self.answers.lock().unwrap_or_else(PoisonError::into_inner);
            let known = answers.get(point).copied();
            if !known.unwrap_or_else(|| {
                let answers_now = responds(&top.join(point.strip_prefix("/").unwrap_or(point)));
                answers.insert(point.clone(), answers_now);
                answers_now
            }) {
                return Err("not_responding");
            }
        }
        Ok(())
    }
}

/// The size of each file system and its free room, in bytes. None: it does not answer.
pub fn sizes(points: impl IntoIterator<Item = PathBuf>) -> Vec<Option<(u64, u64)>> {
    let points = Arc::from_iter(points);
    let sizes = FILES.each_within(ANSWER_WITHIN, &points, |point| os::disk_bytes(point).ok());
    sizes.into_iter().map(Option::flatten).collect()
}

/// Whether opening and listing the mount point returns in time. An error counts as a response.
fn responds(point: &Path) -> bool {
    let point = point.to_owned();
    let look = move || {
        if let Ok(folder) = super::files::open(&point, OFlags::DIRECTORY) {
            let _ = rustix::fs::fstatfs(&folder);
            let _ = rustix::fs::Dir::new(folder).map(|mut folder| folder.next());
        }
    };
    FILES.run_within(ANSWER_WITHIN, look).is_some()
}

/// `36 35 98:0 /root /point options [optional ...] - type source options` (proc_pid_mountinfo(5)).
fn parse(text: &[u8]) -> Vec<Mount> {
    let parse_line = |line: &[u8]| {
        let mut fields = line.split(|byte| *byte == b' ');
        let (device, root, point, options) = (fields.nth(2)?, fields.next()?, fields.next()?, fields.next()?);
        let mut rest = fields.skip_while(|field| *field != b"-").skip(1);
        Some(Mount {
            point: PathBuf::from(OsString::from_vec(unescape(point))),
            root: PathBuf::from(OsString::from_vec(unescape(root))),
            options: String::from_utf8_lossy(options).into_owned(),
            kind: String::from_utf8_lossy(rest.next()?).into_owned(),
            source: String::from_utf8_lossy(&unescape(rest.next().unwrap_or_default())).into_owned(),
            super_options: String::from_utf8_lossy(&unescape(rest.next().unwrap_or_default())).into_owned(),
            device: String::from_utf8_lossy(device).into_owned(),
        })
    };
    text.split(|byte| *byte == b'\n').filter_map(parse_line).collect()
}

/// Space, tab, newline and backslash are written as `\` and three octal digits.
fn unescape(field: &[u8]) -> Vec<u8> {
    let mut plain = Vec::with_capacity(field.len());
    let mut rest = field;
    while let Some((first, behind)) = rest.split_first() {
        let code = behind.get(..3).filter(|_| *first == b'\\');
        let byte = code
            .and_then(|code| std::str::from_utf8(code).ok())
            .and_then(|code| u8::from_str_radix(code, 8).ok());
        plain.push(byte.unwrap_or(*first));
        rest = if byte.is_some() { &behind[3..] } else { behind };
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_of_the_kernel_is_understood() {
        let text = b"22 1 0:20 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n\
            30 22 0:40 / /srv/our\\040share rw shared:5 master:2 - fuse.sshfs files:/export rw\n\
            31 22 0:41 / /srv/cold rw - nfs4 files:/cold rw,hard\n\
            32 31 0:42 / /srv/cold/tmp rw - tmpfs tmpfs rw\n";
        let mounts = Mounts::of(parse(text));
        let seen: Vec<_> = mounts
            .all()
            .iter()
            .map(|mount| {
                (
                    mount.point.to_str().unwrap_or(""),
                    mount.kind.as_str(),
                    mount.is_remote(),
                )
            })
            .collect();
        let expected = [
            ("/", "ext4", false),
            ("/srv/our share", "fuse.sshfs", true),
            ("/srv/cold", "nfs4", true),
            ("/srv/cold/tmp", "tmpfs", false),
        ];
        assert_eq!(seen, expected);
        assert_eq!(mounts.all()[1].source, "files:/export");
        let beneath = mounts.beneath(Path::new("/srv"));
        let expected = [("cold", true), ("cold/tmp", false), ("our share", true)];
        let expected = expected.map(|(path, is_remote)| (path.as_bytes().to_vec(), is_remote));
        assert_eq!(beneath, BTreeMap::from(expected));
    }

    #[test]
    fn what_is_local_is_not_asked() {
        let mounts = Mounts::read();
        assert!(mounts.all().iter().any(|mount| mount.point == Path::new("/")));
        assert_eq!(mounts.check(Path::new("/proc/self")), Ok(()));
        assert!(matches!(
            sizes(["/nonexistent".into(), "/".into()])[..],
            [None, Some(_)]
        ));
    }
}
