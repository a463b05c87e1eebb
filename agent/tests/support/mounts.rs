//! Mounts that only one test sees.

use rustix::mount::{MountPropagationFlags, mount_change};
use rustix::thread::UnshareFlags;

/// Runs `test` on a thread with a mount namespace of its own, which its threads and children share.
pub fn with_own_mounts(test: impl FnOnce() + Send) {
    let work = || {
        #[expect(deprecated, reason = "no other thread relies on what this one shares no more")]
        rustix::thread::unshare(UnshareFlags::NEWNS | UnshareFlags::FS)
            .and_then(|()| mount_change("/", MountPropagationFlags::PRIVATE | MountPropagationFlags::REC))?;
        test();
        Ok::<(), rustix::io::Errno>(())
    };
    match std::thread::scope(|scope| scope.spawn(work).join()) {
        Ok(Ok(())) => {}
        Ok(Err(error)) => crate::needs::unmet(format!("root, for a mount namespace: {error}")),
        Err(panic) => std::panic::resume_unwind(panic),
    }
}
