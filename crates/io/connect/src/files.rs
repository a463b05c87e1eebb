//! Where the files are that the keys of a connection name.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sha2::{Digest as _, Sha256};

use crate::ConfigError;

/// The files of one connection.
#[derive(Clone)]
pub(crate) enum Files {
    /// Paths are relative to this folder.
    Folder(PathBuf),
    /// The contents by name. An admin has chosen the names over the API, so none may reach the coordinator's disk, which
    /// has the keys of the CAs.
    Stored(Arc<BTreeMap<String, Vec<u8>>>),
}

impl Files {
    pub(crate) fn read_public(&self, file: &Path) -> Result<Vec<u8>, String> {
        match self {
            Files::Folder(home) => {
                certs::files::read_public(&home.join(file)).map_err(|error| error.to_string())
            }
            Files::Stored(contents) => {
                let content = file.to_str().and_then(|name| contents.get(name)).cloned();
                content.ok_or_else(|| format!("the file {} was not sent with the connection", file.display()))
            }
        }
    }

    /// On the disk, a file that others may read is refused.
    pub(crate) fn read_secret(&self, file: &Path) -> Result<Vec<u8>, String> {
        match self {
            Files::Folder(home) => match certs::files::read_secret(&home.join(file)) {
                Ok(secret) => Ok(secret.to_vec()),
                Err(error) => Err(error.to_string()),
            },
            Files::Stored(_) => self.read_public(file),
        }
    }

    /// The path of a file that another program keeps up to date.
    pub(crate) fn live_path(&self, key: &str, file: &Path) -> Result<PathBuf, ConfigError> {
        self.refuse_if_stored(key)?;
        Ok(self.shown(file))
    }

    /// For a key that reads the coordinator's disk, or uses the identity of its machine.
    pub(crate) fn refuse_if_stored(&self, key: &str) -> Result<(), ConfigError> {
        ConfigError::unless(
            matches!(self, Files::Folder(_)),
            key,
            format!(
                "`{key}` uses the coordinator's own computer, so the cluster cannot store this connection; add it on each coordinator"
            ),
        )
    }

    /// The file's name in messages.
    pub(crate) fn shown(&self, file: &Path) -> PathBuf {
        match self {
            Files::Folder(home) => home.join(file),
            Files::Stored(_) => file.to_owned(),
        }
    }

    /// Changes with the folder, or with any stored content.
    pub(crate) fn fingerprint(&self) -> [u8; 32] {
        match self {
            Files::Folder(home) => Sha256::digest(home.as_os_str().as_encoded_bytes()).into(),
            Files::Stored(contents) => Sha256::digest(format!("{contents:?}")).into(),
        }
    }
}
