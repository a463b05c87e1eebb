//! The files and units that no task removes or disables, even a signed one: without them, nobody could undo it.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(windows)]
mod windows;

/// What the host's policy protects, besides the defaults.
#[derive(Clone, Debug, Default)]
pub struct Protected {
    /// Patterns of files, as for secret files. The agent's own files are among them.
    pub paths: Vec<String>,
    /// Names of units, with `*` as the only wildcard.
    pub units: Vec<String>,
}
