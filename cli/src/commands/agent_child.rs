//! Starts the agent's program to read this computer or a disk, without a cluster. That program confines itself.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::de::DeserializeOwned;

use crate::error::{CliError, Result};

/// Refuses a folder that is not the root of a disk.
pub(super) fn check_disk(root: &Path) -> Result<()> {
    match root.join("etc").is_dir() {
        true => Ok(()),
        false => Err(CliError::invalid(format!(
            "{} has no folder `etc` that you can read",
            root.display()
        ))
        .with_hint("give the folder in which the disk's root is mounted, and run this as root")),
    }
}

/// What the program answers as JSON.
pub(super) fn run<'a, T: DeserializeOwned>(arguments: impl Iterator<Item = &'a OsStr>) -> Result<T> {
    if !cfg!(target_os = "linux") {
        return Err(CliError::invalid("without a cluster, this works only on Linux")
            .with_hint("give the computer an agent, and name it as a host"));
    }
    let program = agent_program()?;
    let failed = |why: &dyn std::fmt::Display| {
        CliError::invalid(format!("cannot read with {}: {why}", program.display())).with_hint(
            "install the `cordon-agent` of this version beside `cordon`; it need not be enrolled or run",
        )
    };
    let ended = Command::new(&program)
        .args(arguments)
        .stdin(Stdio::null())
        .output();
    let ended = ended.map_err(|error| failed(&error))?;
    if !ended.status.success() {
        let said = String::from_utf8_lossy(&ended.stderr);
        return Err(failed(&format!("{} ({})", said.trim(), ended.status)));
    }
    serde_json::from_slice(&ended.stdout).map_err(|error| failed(&error))
}

/// A build with the demo has the agent in it.
fn agent_program() -> Result<PathBuf> {
    let own = std::env::current_exe()
        .map_err(|error| CliError::invalid(format!("cannot find this program: {error}")))?;
    Ok(match cfg!(feature = "demo") {
        true => own,
        false => own.with_file_name("cordon-agent"),
    })
}
