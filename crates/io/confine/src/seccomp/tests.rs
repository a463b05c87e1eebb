//! The filter alone, as on a kernel without Landlock.

use std::ffi::CString;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::{Profile, apply};

/// Calls that change files. [`make`] explains the words for their arguments.
const CHANGES: &[(i64, &str)] = &[
    (libc::SYS_openat, "0 new CREAT"),
    (libc::SYS_openat, "0 file TRUNC"),
    (libc::SYS_openat2, "0 file how 24"),
    (libc::SYS_renameat2, "0 file 0 new"),
    (libc::SYS_linkat, "0 file 0 new"),
    (libc::SYS_symlinkat, "file 0 new"),
    (libc::SYS_unlinkat, "0 file"),
    (libc::SYS_mkdirat, "0 new 448"),
    (libc::SYS_mknodat, "0 new"),
    (libc::SYS_truncate, "file"),
    (libc::SYS_fchmod, "fd"),
    (libc::SYS_fchmodat, "0 file"),
    (libc::SYS_utimensat, "0 file"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, "file TRUNC"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_creat, "new"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_rename, "file new"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_renameat, "0 file 0 new"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_link, "file new"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_symlink, "file new"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_unlink, "file"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_rmdir, "folder"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_chmod, "file"),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_utimes, "file"),
];

fn on_thread<T: Send>(profile: Option<Profile>, work: impl FnOnce() -> T + Send) -> T {
    let filtered = || {
        profile.map(apply).transpose().unwrap();
        work()
    };
    std::thread::scope(|scope| scope.spawn(filtered).join().unwrap())
}

fn listing(root: &Path) -> Vec<impl PartialEq + use<>> {
    let describe = |entry: io::Result<fs::DirEntry>| {
        let entry = entry.unwrap();
        let found = entry.metadata().unwrap();
        (entry.file_name(), found.mode(), found.len(), found.mtime())
    };
    fs::read_dir(root).unwrap().map(describe).collect()
}

/// Makes a call in a new folder. Returns whether the folder changed.
#[expect(unsafe_code, reason = "libraries choose among the calls that do the same")]
fn make(profile: Option<Profile>, call: i64, words: &str) -> bool {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    fs::create_dir(root.join("folder")).unwrap();
    fs::write(root.join("file"), "evidence").unwrap();
    let opened = File::open(root.join("file")).unwrap();
    opened.set_modified(std::time::UNIX_EPOCH).unwrap();
    let [file, folder, new] =
        ["file", "folder", "new"].map(|name| CString::new(root.join(name).to_str().unwrap()).unwrap());
    let how = [libc::O_TRUNC as u64, 0, 0];
    let mut words = words.split(' ');
    let [a, b, c, d, e] = std::array::from_fn(|_| match words.next().unwrap_or("0") {
        "file" => file.as_ptr() as usize,
        "folder" => folder.as_ptr() as usize,
        "new" => new.as_ptr() as usize,
        "how" => how.as_ptr() as usize,
        "fd" => opened.as_raw_fd() as usize,
        "CREAT" => libc::O_CREAT as usize,
        "TRUNC" => libc::O_TRUNC as usize,
        number => number.parse().unwrap(),
    });
    let before = listing(root);
    // SAFETY: these calls only read from their addresses, which stay valid.
    on_thread(profile, || unsafe { libc::syscall(call, a, b, c, d, e) });
    listing(root) != before
}

#[test]
fn seccomp_stops_each_call_that_changes_a_file() {
    for (call, words) in CHANGES {
        let profiles = [None, Some(Profile::Sealed), Some(Profile::ReadOnly)];
        let changed = profiles.map(|profile| make(profile, *call, words));
        assert_eq!(changed, [true, false, false], "call {call}: {words}");
    }
}

#[test]
fn seccomp_lets_a_reader_read_and_nothing_else() {
    let own = tempfile::NamedTempFile::new().unwrap();
    let (path, file) = (own.path(), own.as_file());
    for profile in [Profile::Sealed, Profile::ReadOnly] {
        on_thread(Some(profile), || {
            assert_eq!(fs::read(path).is_ok(), profile == Profile::ReadOnly);
            assert_eq!(std::thread::spawn(|| 7).join().unwrap(), 7);
            let flags = rustix::fs::XattrFlags::empty();
            let attempts = [
                File::options().append(true).open(path).map(drop),
                File::options().read(true).write(true).open(path).map(drop),
                file.lock(),
                std::os::unix::fs::lchown(path, None, None),
                rustix::fs::setxattr(path, "user.a", b"b", flags).map_err(Into::into),
                rustix::fs::fremovexattr(file, "user.a").map_err(Into::into),
                rustix::fs::ioctl_setflags(file, rustix::fs::IFlags::NODUMP).map_err(Into::into),
                rustix::process::test_kill_process(rustix::process::getpid()).map_err(Into::into),
                std::net::UdpSocket::bind("127.0.0.1:0").map(drop),
                std::os::unix::net::UnixDatagram::unbound().map(drop),
                std::process::Command::new("true").status().map(drop),
            ];
            let kinds = attempts.map(|attempt| attempt.map_err(|error| error.kind()));
            assert_eq!(kinds, [Err(ErrorKind::PermissionDenied); 11], "{profile:?}");
        });
    }
}
