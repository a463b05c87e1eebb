//! Runs the library's checks for `cordon check --local`, without a cluster.
//!
//! The child confines itself as that of `host.check` does. It writes one [`Examined`] to its standard output.

use std::ffi::OsString;
use std::io::Write as _;
use std::path::Path;

use anyhow::anyhow;
use checks::Examined;
use confine::sandbox::{self, Limits};
use host::confined::Fence;
use host::table::Query;

use crate::actions::host_check::test_without_cluster;

/// A large disk takes long, and the person at the terminal can end it.
const CPU_S_MAX: u64 = 24 * 3_600;

/// `root` is the folder of a mounted disk. None: this computer.
///
/// # Errors
/// The folder cannot be opened, or the child cannot be confined.
pub(crate) fn main(root: Option<OsString>) -> anyhow::Result<()> {
    sandbox::allow_no_seccomp(sandbox::enter_read_only(Limits {
        memory_bytes_max: super::action::MEMORY_BYTES_MAX,
        cpu_s_max: CPU_S_MAX,
    }))?;
    let fence = match &root {
        Some(root) => Fence::beneath(Path::new(root))
            .map_err(|code| anyhow!("cannot open {} ({code})", root.display()))?,
        None => Fence::new(&[]),
    };
    let examined: Examined = test_without_cluster(&Query::new(fence), root.is_none())?;
    let mut stdout = std::io::stdout().lock();
    stdout.write_all(&serde_json::to_vec(&examined)?)?;
    Ok(stdout.flush()?)
}
