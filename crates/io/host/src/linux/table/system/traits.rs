//! The column `traits` of the table `files`.

use std::ffi::OsStr;
use std::os::fd::AsRawFd;
use std::path::Path;

use rustix::fs::{FileType, Stat, Statx, StatxAttributes, getxattr};
use rustix::io::Errno;

use super::disk::{Folder, present};
use crate::confined::code;
use crate::table::Gaps;

/// The traits of an entry. `extended` is None on a kernel without `statx`.
pub fn of(
    folder: &Folder,
    name: &OsStr,
    stat: &Stat,
    extended: Option<&Statx>,
    gaps: &mut Gaps,
) -> Vec<String> {
    let kind = FileType::from_raw_mode(stat.st_mode);
    let has_mode = |bits: u32| kind == FileType::RegularFile && stat.st_mode & bits != 0;
    let has_flag = |flag| extended.is_some_and(|extended| extended.stx_attributes.contains(flag));
    let has_capabilities = has_mode(0o111) && {
        let path = Path::new(&format!("/proc/self/fd/{}", folder.handle.as_raw_fd())).join(name);
        match getxattr(path, "security.capability", &mut [0_u8; 0]) {
            Err(Errno::NODATA | Errno::NOTSUP) => false,
            read => present(read.map_err(code), &folder.path.join(name), gaps).is_some(),
        }
    };
    let is_open_folder = kind == FileType::Directory && stat.st_mode & 0o002 != 0;
    let all = [
        ("executable", has_mode(0o111)),
        ("setuid", has_mode(0o4000)),
        ("setgid", has_mode(0o2000)),
        ("capabilities", has_capabilities),
        ("world_writable", has_mode(0o002) || is_open_folder),
        ("immutable", has_flag(StatxAttributes::IMMUTABLE)),
        ("append_only", has_flag(StatxAttributes::APPEND)),
    ];
    all.into_iter()
        .filter(|(_, has)| *has)
        .map(|(name, _)| name.to_owned())
        .collect()
}
