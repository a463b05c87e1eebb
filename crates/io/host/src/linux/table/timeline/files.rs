//! Walks the disks for the files that were created, changed or read, and for private keys and other secrets.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::fd::AsFd;
use std::path::Path;

use approval::secrets::is_secret;
use catalogue::table::timeline::{Event, EventKind, File, Record};
use rustix::fs::{AtFlags, FileType, StatxFlags, statx};

use super::Selection;
use crate::Refusal;
use crate::confined::Fence;
use crate::formats::records::body_file::{self, Inode};
use crate::formats::records::{mentions, private_key};
use crate::formats::{MALFORMED, authorized_keys};
use crate::table::system::disk::{self, Folder, present, required, shown};
use crate::table::system::text_log::{self, Prefilter};
use crate::table::system::{tree, users};
use crate::table::{Gaps, Query, Rows, Stop, text};

/// Their files change all the time, or belong to other systems.
#[rustfmt::skip]
const NOT_ENTERED: [&str; 17] = [
    "/run", "/snap", "/usr/share/doc", "/usr/share/locale", "/usr/share/man", "/var/cache", "/var/lib/apt",
    "/var/lib/containerd", "/var/lib/containers", "/var/lib/cordon", "/var/lib/dnf", "/var/lib/docker", "/var/lib/dpkg",
    "/var/lib/kubelet/pods", "/var/lib/rpm", "/var/lib/systemd", "/var/log",
];
/// Programs and libraries are read all the time, and hold no secrets of the host.
const OF_SOFTWARE: [&str; 2] = ["/usr/", "/.git/"];
/// A file with one of these in its name may be a private key.
const KEY_NAMES: [&str; 6] = ["id_", "key", ".pem", "rsa", "ed25519", "identity"];
/// Files of secrets that the policy does not guard by default.
const SECRET_NAMES: [&str; 5] = [
    ".env",
    "credentials",
    "credentials.json",
    "secrets.yml",
    "wp-config.php",
];
/// Where a collection of UAC lists the files of its host.
const BODY_FILE: &str = "bodyfile/bodyfile.txt";
/// The largest file that is taken for a key.
const KEY_BYTES_MAX: u64 = 16 << 10;
/// A change this soon after a file's creation is a part of it.
const CREATION_MS: i64 = 1_000;

pub(super) fn read(selection: &mut Selection<'_>, rows: &mut Rows<'_, Record>) -> Result<(), Stop> {
    let query = selection.query;
    // A search for an address goes to every host, and must not cost a walk.
    if !selection.wants_any(&[
        EventKind::FileChanged,
        EventKind::FileCreated,
        EventKind::FileRead,
        EventKind::SecretFile,
    ]) || ["mentions", "remote_address", "session"]
        .iter()
        .any(|column| query.equals.contains_key(*column))
    {
        return Ok(());
    }
    // Rows have the numbers where the policy keeps the names away.
    let all = users::users(query, &mut Gaps::default()).into_iter().rev();
    let names = BTreeMap::from_iter(all.map(|user| (user.uid, user.name)));
    if let Some(collection) = selection.collection {
        let read = read_body_file(selection, &names, collection);
        required(read, BODY_FILE.as_ref(), &mut selection.gaps);
        return Ok(());
    }
    if let Some(paths) = query.equals.get("path") {
        for path in paths.iter().filter_map(|path| path.as_str().map(Path::new)) {
            let Some((parent, name)) = path.parent().zip(path.file_name()) else {
                continue;
            };
            if let Some(folder) = present(Folder::open(query, parent), parent, rows.gaps()) {
                add(selection, &names, &folder, name);
            }
        }
        return Ok(());
    }
    for start in tree::starts(query, rows, Path::new("/")) {
        if let Some(top) = present(Folder::open(query, &start), &start, rows.gaps()) {
            tree::walk(query, rows, top, None, &mut |_, folder, name| {
                Ok(add(selection, &names, folder, name))
            })?;
        }
    }
    Ok(())
}

/// When a file was created, if its file system records that. An empty name means `handle` itself.
pub(super) fn born_ms(handle: impl AsFd, name: &OsStr) -> Option<i64> {
    let flags = AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT | AtFlags::EMPTY_PATH;
    let found = statx(handle, name, flags, StatxFlags::BTIME).ok()?;
    let is_known = found.stx_mask & StatxFlags::BTIME.bits() != 0;
    is_known.then(|| to_ms(found.stx_btime.tv_sec, found.stx_btime.tv_nsec.into()))
}

fn to_ms(seconds: i64, nanoseconds: u64) -> i64 {
    seconds
        .saturating_mul(1000)
        .saturating_add((nanoseconds / 1_000_000).cast_signed())
}

/// Adds the rows of one entry. Returns whether to enter it.
fn add(selection: &mut Selection<'_>, names: &BTreeMap<u32, String>, folder: &Folder, name: &OsStr) -> bool {
    let (query, whole) = (selection.query, folder.path.join(name));
    let Some(stat) = present(folder.stat(query, name), &whole, &mut selection.gaps) else {
        return false;
    };
    // A responder often installs the agent during an incident, and must not look like an intruder for it.
    if query
        .is_own
        .is_some_and(|is_own| is_own(&query.fence, &whole, (stat.st_dev, stat.st_ino)))
    {
        return false;
    }
    let kind = FileType::from_raw_mode(stat.st_mode);
    if !matches!(kind, FileType::RegularFile | FileType::Symlink) {
        return !NOT_ENTERED.contains(&shown(&whole).as_str());
    }
    // Only the kernel sets the ctime, so a forged date changes nothing here.
    let changed_ms = to_ms(stat.st_ctime, stat.st_ctime_nsec as _);
    let inode = Inode {
        uid: stat.st_uid,
        permissions: (kind == FileType::RegularFile).then_some(stat.st_mode & 0o7777),
        size_bytes: stat.st_size.unsigned_abs(),
        read_ms: to_ms(stat.st_atime, stat.st_atime_nsec as _),
        mtime: stat.st_mtime,
        changed_ms,
        born_ms: (changed_ms >= selection.since_ms())
            .then(|| born_ms(&folder.handle, name))
            .flatten(),
    };
    add_rows(selection, names, &whole, &inode, || {
        disk::may_read(query, u32::MAX, &whole, &stat)
    });
    false
}

/// The line of a collection's body file about this path.
pub(super) fn listed(query: &Query<'_>, collection: &Fence, path: &str) -> Option<String> {
    let opened = collection.open_file(&Path::new("/").join(BODY_FILE)).ok()?;
    let (filter, mut found) = (Prefilter::any_of([path]), None);
    let read = text_log::lines(query, &opened, |line, _| {
        found = Some(text(line)).filter(|line| body_file::parse(line).is_some_and(|(own, _)| own == path));
        if found.is_some() {
            &Prefilter::Nothing
        } else {
            &filter
        }
    });
    read.ok().and(found)
}

fn read_body_file(
    selection: &mut Selection<'_>,
    names: &BTreeMap<u32, String>,
    collection: &Fence,
) -> Result<(), Refusal> {
    let opened = collection.open_file(&Path::new("/").join(BODY_FILE))?;
    let is_named = selection.query.equals.contains_key("path");
    text_log::lines(selection.query, &opened, |line, _| {
        match body_file::parse(&text(line)) {
            Some((path, Some(inode)))
                if is_named || !NOT_ENTERED.iter().any(|top| Path::new(path).starts_with(top)) =>
            {
                let is_public = inode.permissions.is_some_and(|bits| bits & 0o004 != 0);
                add_rows(selection, names, path.as_ref(), &inode, || is_public);
            }
            Some(_) => {}
            None => selection.gaps.add(BODY_FILE, MALFORMED),
        }
        &Prefilter::All
    })
}

fn add_rows(
    selection: &mut Selection<'_>,
    names: &BTreeMap<u32, String>,
    whole: &Path,
    inode: &Inode,
    is_public: impl Fn() -> bool,
) {
    let (path, changed_ms, read_ms) = (shown(whole), inode.changed_ms, inode.read_ms);
    let file = || File {
        path: path.clone(),
        mode: inode.permissions,
        mtime: Some(inode.mtime),
    };
    let row = |event, time_ms| Record {
        user: Some(
            names
                .get(&inode.uid)
                .cloned()
                .unwrap_or_else(|| inode.uid.to_string()),
        ),
        text: path.clone(),
        source: path.clone(),
        ..Record::new(time_ms, event)
    };
    if changed_ms >= selection.since_ms() {
        if let Some(born_ms) = inode.born_ms {
            selection.add(row(Event::FileCreated(file()), born_ms));
        }
        if inode
            .born_ms
            .is_none_or(|born_ms| changed_ms > born_ms.saturating_add(CREATION_MS))
        {
            selection.add(row(Event::FileChanged(file()), changed_ms));
        }
    }
    let is_software =
        OF_SOFTWARE.iter().any(|part| path.contains(part)) || values::roles::is_dependency(&path);
    if inode.permissions.is_some() && !is_software {
        let was_read = read_ms > changed_ms.saturating_add(CREATION_MS);
        if was_read && selection.has_time(read_ms) {
            selection.add(row(Event::FileRead(file()), read_ms));
        }
        if selection.wants(EventKind::SecretFile)
            && let Some(fingerprint) = secret(selection.query, whole, inode.size_bytes)
        {
            let access_keys = fingerprint.is_none().then(|| access_keys(selection.query, whole));
            let event = Event::SecretFile {
                file: file(),
                fingerprint,
                service_account: None,
                is_world_readable: is_public(),
                was_read,
            };
            selection.add(Record {
                mentions: access_keys.flatten().unwrap_or_default(),
                ..row(event, read_ms.max(changed_ms))
            });
        }
    }
}

/// The ids of the AWS access keys in a file of secrets. An id is no secret, and nothing else leaves the host.
fn access_keys(query: &Query<'_>, path: &Path) -> Option<Vec<String>> {
    let content = disk::content(&query.open_unshown(path).ok()?, 4 * KEY_BYTES_MAX).ok()?;
    Some(mentions::access_keys(&content))
}

/// None: the file holds no credential. Otherwise the fingerprint, if it is a key that has one.
fn secret(query: &Query<'_>, path: &Path, size_bytes: u64) -> Option<Option<String>> {
    let (whole, name) = (shown(path), shown(path.file_name()?));
    let is_copy = name.contains("gshadow") || name.ends_with('-');
    if is_copy || name.ends_with(".pub") || !(1..=4 * KEY_BYTES_MAX).contains(&size_bytes) {
        return None;
    }
    let is_of_system = ["/etc/", "/var/lib/", "/boot/"]
        .iter()
        .any(|top| whole.starts_with(top));
    let may_be_key = whole.contains("/.ssh/")
        || KEY_NAMES.iter().any(|part| name.contains(part))
        || (!is_of_system && !name.contains('.') && (380..3_500).contains(&size_bytes));
    // Only the public part leaves the host, so the guard for secret files does not apply.
    let read = |path: &Path| {
        let content = disk::content(&query.open_unshown(path).ok()?, KEY_BYTES_MAX).ok()?;
        String::from_utf8(content).ok()
    };
    if let Some(content) = may_be_key
        .then(|| read(path))
        .flatten()
        .filter(|content| private_key::is_one(content))
    {
        let beside =
            || Some(authorized_keys::parse(read(format!("{whole}.pub").as_ref())?.trim())?.fingerprint);
        return Some(private_key::fingerprint(&content).or_else(beside));
    }
    let is_named = SECRET_NAMES.iter().any(|end| name.ends_with(end));
    // The patterns cost much, and nearly all of them are for hidden files and for `/etc`.
    let is_guarded = (whole.starts_with("/etc/") || whole.contains("/.")) && is_secret(whole.as_bytes(), &[]);
    (is_named || (is_guarded && !whole.contains("/.ssh/"))).then_some(None)
}
