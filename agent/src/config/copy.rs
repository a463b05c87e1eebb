//! A copy of `agent.toml` in the state folder, for as long as the host demands signatures.
//!
//! Purging the package deletes the file and keeps the identity. Without the copy, the next installation would join the
//! cluster without the host's policy. The file stays the only thing that the agent obeys.

use std::error::Error;
use std::path::{Path, PathBuf};

use certs::files::{PUBLIC_MODE, SECRET_MODE, make_private_folder, replace};

use super::{Config, beside};
use crate::stored;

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
                stored::write(&folder.join(ROOT), signatures.roots.to_pem().as_bytes())?;
                stored::write(&folder.join(CONFIG), &std::fs::read(file)?)?;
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
    if !parse_table(file, &std::fs::read(file)?)?.iter().all(is_unset) {
        let (file, copy) = (file.display(), copy.display());
        let message = format!(
            "this host demanded signatures, and {file} demands none: take [signatures] from {copy}, or delete that copy"
        );
        return Err(message.into());
    }
    let text = read_kept(&copy)?;
    let kept = parse_table(&copy, &text)?;
    let root = kept
        .get("signatures")
        .and_then(|table| table.get("operator_root")?.as_str());
    if let Some(root) = root
        .map(|root| beside(file, PathBuf::from(root)))
        .filter(|root| !root.exists())
    {
        replace(&root, &read_kept(&folder.join(ROOT))?, PUBLIC_MODE)?;
    }
    replace(file, &text, SECRET_MODE)?;
    Ok(true)
}

fn read_kept(file: &Path) -> Result<Vec<u8>, String> {
    let content = stored::read(file).map_err(|error| format!("cannot read {}: {error}", file.display()))?;
    content.ok_or_else(|| format!("{} is missing", file.display()))
}

fn parse_table(file: &Path, bytes: &[u8]) -> Result<toml::Table, String> {
    let failed = |why: &str| format!("cannot read {}: {why}", file.display());
    let text = values::text::decode_lossy(bytes);
    // The whole error would quote a line, which may hold a password.
    text.parse()
        .map_err(|error: toml::de::Error| failed(error.message()))
}
