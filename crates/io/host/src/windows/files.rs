//! Sizes, times and identities of files.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::windows::fs::OpenOptionsExt as _;
use std::os::windows::io::AsRawHandle as _;
use std::path::{Path, PathBuf};
use std::ptr::null_mut;

use os::ffi::{check, wide};
use windows_sys::Win32::Storage::FileSystem::*;
use windows_sys::Win32::System::IO::DeviceIoControl;
use windows_sys::Win32::System::Ioctl::FSCTL_SET_REPARSE_POINT;
use windows_sys::Win32::System::SystemServices::IO_REPARSE_TAG_MOUNT_POINT;

use super::confined::Fence;

/// Windows counts time from 1601, in steps of 100 ns.
const STEPS_TO_1970: i64 = 116_444_736_000_000_000;
pub(super) const STEPS_PER_MS: i64 = 10_000;

/// The paths of a folder's entries.
pub fn list(folder: &Path) -> io::Result<impl Iterator<Item = io::Result<PathBuf>>> {
    Ok(fs::read_dir(folder)?.map(|entry| Ok(entry?.path())))
}

/// What Windows says about a file, under the names of POSIX.
#[derive(Clone, Copy, Debug)]
pub struct Stat {
    pub st_dev: u64,
    pub st_ino: u64,
    pub st_nlink: u32,
    /// `0o444` for a read-only file, and otherwise `0o666`. It says nothing about the access list.
    pub st_mode: u32,
    /// The last number of the owner's SID, or `u32::MAX` if that is not known.
    pub st_uid: u32,
    pub st_gid: u32,
    pub st_size: i64,
    pub st_blocks: i64,
    pub st_atime: i64,
    pub st_atime_nsec: u64,
    pub st_mtime: i64,
    pub st_mtime_nsec: u64,
    /// When its record last changed. Unlike on Linux, its owner can set this too.
    pub st_ctime: i64,
    pub st_ctime_nsec: u64,
    pub st_birthtime: i64,
}

/// What the system says about an open file.
pub fn stat(file: &File) -> io::Result<Stat> {
    let (mut about, mut times) = (BY_HANDLE_FILE_INFORMATION::default(), FILE_BASIC_INFO::default());
    // SAFETY: each answer has the type that its call writes.
    unsafe {
        check(GetFileInformationByHandle(file.as_raw_handle(), &mut about))?;
        check(GetFileInformationByHandleEx(
            file.as_raw_handle(),
            FileBasicInfo,
            (&raw mut times).cast(),
            size_of_val(&times) as u32,
        ))?;
    }
    let join = |high: u32, low: u32| (u64::from(high) << 32) | u64::from(low);
    let number = folded_file_id(file).unwrap_or(join(about.nFileIndexHigh, about.nFileIndexLow));
    let seconds = |steps| unix_ms(steps).div_euclid(1000);
    let nanoseconds = |steps: i64| steps.rem_euclid(1000 * STEPS_PER_MS) as u64 * 100;
    let (st_uid, st_gid) = os::owners(file).map_or((u32::MAX, u32::MAX), |(user, group)| {
        (user.relative_id(), group.relative_id())
    });
    let size = join(about.nFileSizeHigh, about.nFileSizeLow);
    Ok(Stat {
        st_dev: about.dwVolumeSerialNumber.into(),
        st_ino: number,
        st_nlink: about.nNumberOfLinks,
        st_mode: if about.dwFileAttributes & FILE_ATTRIBUTE_READONLY == 0 {
            0o666
        } else {
            0o444
        },
        st_uid,
        st_gid,
        st_size: size as i64,
        st_blocks: size.div_ceil(512) as i64,
        st_atime: seconds(times.LastAccessTime),
        st_atime_nsec: nanoseconds(times.LastAccessTime),
        st_mtime: seconds(times.LastWriteTime),
        st_mtime_nsec: nanoseconds(times.LastWriteTime),
        st_ctime: seconds(times.ChangeTime),
        st_ctime_nsec: nanoseconds(times.ChangeTime),
        st_birthtime: seconds(times.CreationTime),
    })
}

/// The file's id of 128 bits, folded into 64. On ReFS, the usual index of 64 bits is not unique. FAT has no such id.
fn folded_file_id(file: &File) -> Option<u64> {
    let mut id = FILE_ID_INFO::default();
    // SAFETY: the answer has the type that its call writes.
    check(unsafe {
        GetFileInformationByHandleEx(
            file.as_raw_handle(),
            FileIdInfo,
            (&raw mut id).cast(),
            size_of_val(&id) as u32,
        )
    })
    .ok()?;
    let number = u128::from_le_bytes(id.FileId.Identifier);
    Some(number as u64 ^ ((number >> 64) as u64).rotate_left(32))
}

/// Whether the file is like those of [`os::memory_file`]. A pipe, whose reads can hang, is not.
pub fn is_in_memory(file: &File) -> bool {
    // SAFETY: the file is open.
    unsafe { GetFileType(file.as_raw_handle()) == FILE_TYPE_DISK }
}

/// A time of Windows in milliseconds since 1970.
pub(super) fn unix_ms(steps: i64) -> i64 {
    steps.saturating_sub(STEPS_TO_1970).div_euclid(STEPS_PER_MS)
}

/// The ranges with data. Holes count as data.
pub fn extents(_: &File, length: u64) -> Vec<Range<u64>> {
    Vec::from_iter((length > 0).then_some(0..length))
}

/// Windows takes this hint when the file is opened.
pub(crate) fn read_ahead(_: &File) {}

/// False: a folder may be compressed, so only written data is sure to take room.
pub fn allocate(_: &File, _bytes: u64) -> io::Result<bool> {
    Ok(false)
}

/// Reserves room beyond the end of a file, whose size stays.
pub fn reserve(file: &File, end: u64, bytes: u64) -> io::Result<()> {
    // Less room than its size would cut the file.
    let room = FILE_ALLOCATION_INFO {
        AllocationSize: (end + bytes).max(file.metadata()?.len()) as i64,
    };
    // SAFETY: the request has the given size.
    check(unsafe {
        SetFileInformationByHandle(
            file.as_raw_handle(),
            FileAllocationInfo,
            (&raw const room).cast(),
            size_of_val(&room) as u32,
        )
    })
}

/// The type of what is at a local path without links, and its volume and number. Identify its folder first.
pub fn identify(path: &Path, fence: &Fence) -> Option<(fs::FileType, (u64, u64))> {
    fence.mounts().check(path).ok()?;
    // Most of these paths do not exist, which one call shows.
    path.symlink_metadata().ok()?;
    let node = fence.reach(path).ok()?;
    let stat = node.stat().ok()?;
    Some((node.metadata.file_type(), (stat.st_dev, stat.st_ino)))
}

/// No link is trusted: every user can make a junction.
pub fn is_trusted_link(_: &fs::Metadata) -> bool {
    false
}

/// Makes a junction to a folder.
pub fn link(target: &Path, link: &Path) -> io::Result<()> {
    let name = wide(format!(r"\??\{}", target.display()));
    let name_bytes = u16::try_from(2 * name.len()).map_err(io::Error::other)?;
    // The tag and the size of the data; the place and the length of the target, and of an empty name for people.
    let head = [
        IO_REPARSE_TAG_MOUNT_POINT as u16,
        (IO_REPARSE_TAG_MOUNT_POINT >> 16) as u16,
        name_bytes + 10,
        0,
        0,
        name_bytes - 2,
        name_bytes,
        0,
    ];
    let request = [&head[..], &name, &[0]].concat();
    fs::create_dir(link)?;
    let folder = File::options()
        .write(true)
        .custom_flags(FILE_FLAG_BACKUP_SEMANTICS | FILE_FLAG_OPEN_REPARSE_POINT)
        .open(link)?;
    // SAFETY: the request has the given size, and there is no answer.
    check(unsafe {
        DeviceIoControl(
            folder.as_raw_handle(),
            FSCTL_SET_REPARSE_POINT,
            request.as_ptr().cast(),
            2 * request.len() as u32,
            null_mut(),
            0,
            &mut 0,
            null_mut(),
        )
    })
}

/// None: Windows has no auditd.
pub fn audit_id(_: &Path, _: &Fence) -> Option<rulesets::logs::FileId> {
    None
}
