//! Checks that the kernel and the agent's privileges support each action. An error names the obstacle.

use std::os::fd::AsFd;
use std::path::Path;

use rustix::process::{PidfdFlags, getpid, pidfd_open};
use rustix::thread::{CapabilitySet, capabilities};

use super::confined::{Fence, open_folder_in};

/// Whether the agent runs as root.
pub fn is_administrator() -> bool {
    rustix::process::geteuid().is_root()
}

/// `process.kill`.
pub fn can_kill() -> Result<(), String> {
    pidfd_open(getpid(), PidfdFlags::empty()).map_err(|error| {
        format!("no pidfd ({error}): this needs Linux 5.3, and a service or container that allows pidfd_open")
    })?;
    // CAP_SYS_PTRACE is needed to verify the identity of another user's process.
    holds(CapabilitySet::KILL, "CAP_KILL").and_then(|()| holds(CapabilitySet::SYS_PTRACE, "CAP_SYS_PTRACE"))
}

/// `file.*`, and the reading side of `scan.yara`.
pub fn can_read_files() -> Result<(), String> {
    let refused = |refusal| format!("folders cannot be opened without following links ({refusal})");
    let root = Fence::new(&[]).open_folder(Path::new("/")).map_err(refused)?;
    match open_folder_in(root.as_fd(), b"etc") {
        // These errors also show that the kernel supports the call.
        Ok(_) | Err("other_mount" | "not_found" | "symlink") => {}
        Err(refusal) => return Err(refused(refusal)),
    }
    holds(CapabilitySet::DAC_READ_SEARCH, "CAP_DAC_READ_SEARCH")
        .or_else(|_| holds(CapabilitySet::DAC_OVERRIDE, "CAP_DAC_READ_SEARCH"))
}

/// `scan.yara`, whose child needs seccomp to confine itself before it reads any data.
pub fn can_scan() -> Result<(), String> {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    if !status.lines().any(|line| line.starts_with("Seccomp:")) {
        return Err("this kernel has no seccomp, which confines the scanner".to_owned());
    }
    can_read_files()
}

fn holds(capability: CapabilitySet, name: &str) -> Result<(), String> {
    match capabilities(None) {
        Ok(held) if held.effective.contains(capability) => Ok(()),
        Ok(_) => Err(format!(
            "the agent lacks {name}, so it can access only its own user's files and processes: run it as root"
        )),
        Err(error) => Err(format!("cannot read the agent's capabilities: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use rustix::thread::set_capabilities;

    use super::*;

    #[test]
    fn it_cannot_kill_without_a_right_that_it_takes() {
        for right in [CapabilitySet::KILL, CapabilitySet::SYS_PTRACE] {
            // Capabilities are per thread.
            let without = std::thread::spawn(move || {
                let mut held = capabilities(None).expect("the kernel tells them");
                held.effective.remove(right);
                set_capabilities(None, held).expect("given up");
                can_kill()
            });
            let why = without.join().expect("it ends").expect_err("the right is gone");
            assert!(why.contains("lacks CAP_"), "{why}");
        }
    }
}
