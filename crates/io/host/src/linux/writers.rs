//! Finds out whether a program has a file open for writing. What it writes after the file's removal is lost.

use std::fs::File;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;

use rustix::fs::fstatfs;

use super::attributes::name_of;
use super::place::Found;
use super::process::Process;
use super::running;
use crate::ActionError;

/// The command of fcntl(2) that chooses the signal. The crate `libc` lacks it.
const F_SETSIG: libc::c_int = 10;

/// `f_type` of NFS, CIFS and SMB2. They refuse a lease also if only their server has not granted one.
const SHARES: [u32; 3] = [0x6969, 0xff53_4d42, 0xfe53_4d42];

/// None: nobody on this host writes to the file. Otherwise the writers that can be named, which may be none.
///
/// # Errors
/// `/proc` cannot be read.
pub fn of(found: &Found) -> Result<Option<Vec<Process>>, ActionError> {
    if found.target.is_some() {
        return Ok(None);
    }
    match is_lease_refused(&found.file) {
        Some(false) => Ok(None),
        Some(true) => by_descriptors(found).map(Some),
        None => Ok(Some(by_descriptors(found)?).filter(|writers| !writers.is_empty())),
    }
}

/// The kernel refuses a read lease on a file that is open or mapped for writing. None: leases say nothing here.
#[expect(unsafe_code, reason = "rustix has no leases")]
fn is_lease_refused(file: &File) -> Option<bool> {
    // SAFETY: the descriptor is open, and these commands take an integer.
    let fcntl =
        |command, argument: libc::c_int| unsafe { libc::fcntl(file.as_raw_fd(), command, argument) } == 0;
    // A writer who comes during the lease causes a signal. SIGIO would end the agent, and SIGURG is ignored.
    if SHARES.contains(&(fstatfs(file).ok()?.f_type as u32)) || !fcntl(F_SETSIG, libc::SIGURG) {
        return None;
    }
    match fcntl(libc::F_SETLEASE, libc::F_RDLCK) {
        true => fcntl(libc::F_SETLEASE, libc::F_UNLCK).then_some(false),
        false => (std::io::Error::last_os_error().raw_os_error() == Some(libc::EAGAIN)).then_some(true),
    }
}

fn by_descriptors(found: &Found) -> Result<Vec<Process>, ActionError> {
    let path = std::fs::read_link(name_of(found.file.as_fd()))
        .map_err(|error| ActionError::io("resolving a file", &error))?;
    let name = path.file_name().unwrap_or_default().as_bytes();
    let writes = |link: String| {
        // The mode of the link shows how the file was opened.
        std::fs::symlink_metadata(&link).is_ok_and(|link| link.mode() & 0o200 != 0)
            && rustix::fs::stat(&link)
                .is_ok_and(|file| (file.st_dev, file.st_ino) == (found.stat.st_dev, found.stat.st_ino))
    };
    let writers = running::all()?.flatten().filter(|running| {
        let mut is_writer = false;
        // Other files are not touched, because they may be on a share that does not answer.
        let read = running.descriptors(|number, target| {
            is_writer |= target.ends_with(name) && writes(format!("{}/fd/{number}", running.path()));
        });
        is_writer && read != Err(running::GONE)
    });
    Ok(writers.map(|running| running.process).collect())
}
