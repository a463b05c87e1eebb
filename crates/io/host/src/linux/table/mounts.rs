//! The table `mounts`. It touches no mounted file system, so a dead share does not hold it up.

use std::os::unix::ffi::OsStrExt;

use catalogue::table::mounts::Mount;

use super::{Query, Rows, Stop, text};

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Mount>) -> Result<(), Stop> {
    let mounts = query.fence.mounts().all();
    // Every process has at least its root.
    if mounts.is_empty() {
        rows.gap("/proc/self/mountinfo", "io");
    }
    for mount in mounts {
        rows.push(Mount {
            path: text(mount.point.as_os_str().as_bytes()),
            r#type: mount.kind.clone(),
            device: mount.source.clone(),
            flags: mount.options.clone(),
            root: text(mount.root.as_os_str().as_bytes()),
            remote: mount.is_remote(),
        })?;
    }
    Ok(())
}
