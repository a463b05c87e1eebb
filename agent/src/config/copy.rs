//! A copy of `agent.toml` in the state folder, for as long as the host demands signatures.
//!
//! Purging the package deletes the file and keeps the identity. Without the copy, the next installation would join the
//! cluster without the host's policy. The file stays the only thing that the agent obeys.

use std::error::Error;
use std::path::{Path, PathBuf};

use certs::files::{PUBLIC_MODE, SECRET_MODE, make_private_folder, read_public, replace};

use super::{Config, beside};

/// In the state folder.
pub(super) const FOLDER: &str = "last-config";
const CONFIG: &str = "agent.toml";
const ROOT: &str = "operators.pem";

/// Brings the copy up to date with the file from which `config` was read. A full disk must not stop the agent, so a
/// failure is only logged.
pub(crate) fn update(file: &Path, config: &Config) {
    let folder = config.state_dir.join(FOLDER);
    let write = || -> Result<(), Box<dyn Error>> {
        match &config.policy.signatures {
            Some(signatures) => {
                make_private_folder(&folder)?;
                signatures.roots.save(&folder.join(ROOT))?;
                replace(&folder.join(CONFIG), &std::fs::read(file)?, SECRET_MODE)?;
            }
            None if folder.exists() => std::fs::remove_dir_all(&folder)?,
            None => {}
        }
        Ok(())
    };
    if let Err(error) = write() {
        tracing::warn!(%error, folder = %folder.display(), "cannot update the copy of agent.toml");
    }
}

/// Puts the copy in the place of a file that has no settings of its own. Returns whether it did.
///
/// # Errors
/// The file has settings of its own but no `[signatures]`, or a file cannot be read or written.
pub(crate) fn recover(file: &Path, config: &Config) -> Result<bool, Box<dyn Error>> {
    let folder = config.state_dir.join(FOLDER);
    let copy = folder.join(CONFIG);
    if config.policy.signatures.is_some() || !copy.try_exists()? {
        return Ok(false);
    }
    let is_unset = |(key, value): (&String, &toml::Value)| {
        key == "state_dir" || value.as_table().is_some_and(toml::Table::is_empty)
    };
    if !read_table(file)?.iter().all(is_unset) {
        let (file, copy) = (file.display(), copy.display());
        let message = format!(
            "this host demanded signatures, and {file} demands none: take [signatures] from {copy}, or delete that copy"
        );
        return Err(message.into());
    }
    let kept = read_table(&copy)?;
    let root = kept
        .get("signatures")
        .and_then(|table| table.get("operator_root")?.as_str());
    if let Some(root) = root
        .map(|root| beside(file, PathBuf::from(root)))
        .filter(|root| !root.exists())
    {
        replace(&root, &read_public(&folder.join(ROOT))?, PUBLIC_MODE)?;
    }
    replace(file, &std::fs::read(&copy)?, SECRET_MODE)?;
    Ok(true)
}

fn read_table(file: &Path) -> Result<toml::Table, String> {
    let failed = |why: &str| format!("cannot read {}: {why}", file.display());
    let bytes = std::fs::read(file).map_err(|error| failed(&error.to_string()))?;
    let text = values::text::decode_lossy(&bytes);
    // The whole error would quote a line, which may hold a password.
    text.parse()
        .map_err(|error: toml::de::Error| failed(error.message()))
}
