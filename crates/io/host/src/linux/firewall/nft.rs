//! Running `nft`: documents in, listings out.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use rustix::io::Errno;
use serde_json::Value;
use tokio::process::Child;

use super::document::{NftTransaction, TABLE};
use super::tables;
use crate::error::ActionError;
use crate::tool;

/// Where nft is looked for before PATH: a user's PATH often lacks these.
const FOLDERS: [&str; 5] = ["/usr/sbin", "/sbin", "/usr/bin", "/bin", "/usr/local/sbin"];

/// A transaction takes milliseconds; a host under pressure takes longer.
const WITHIN: Duration = Duration::from_secs(20);

/// The `nft` program of this host.
#[derive(Clone, Debug)]
pub struct Nft {
    program: PathBuf,
}

/// A failure of nft.
#[derive(Debug, thiserror::Error)]
pub enum NftError {
    /// Not installed.
    #[error("this host has no `nft` program (looked in {} and PATH): install nftables", FOLDERS.join(", "))]
    Missing,
    /// Permission was denied.
    #[error("nft may not change the firewall: run the agent as root, or give it CAP_NET_ADMIN ({0})")]
    Denied(String),
    /// The kernel or nft itself refused; nothing was changed.
    #[error("nft refused the rules, nothing was changed: {0}")]
    Refused(String),
    /// It could not be run.
    #[error("running {program}: {source}")]
    Io {
        /// The path of nft.
        program: PathBuf,
        /// The underlying error.
        #[source]
        source: std::io::Error,
    },
    /// nft timed out. The change may or may not have been applied.
    #[error("nft did not answer within {WITHIN:?}")]
    Timeout,
    /// The tables of an owner are still there.
    #[error(
        "another process still holds this host's isolation: look for `cordon-agent hold`, and for `nft -i` that it started"
    )]
    Held,
    /// The kernel did not list its tables.
    #[error("cannot list the firewall's tables: {0}. Check that the kernel has nftables")]
    Tables(#[source] std::io::Error),
    /// Not JSON.
    #[error("nft's listing cannot be read: {0}")]
    Listing(#[source] serde_json::Error),
}

impl Nft {
    /// Looks for the program.
    ///
    /// # Errors
    /// [`NftError::Missing`].
    pub fn find() -> Result<Self, NftError> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        FOLDERS
            .iter()
            .map(PathBuf::from)
            .chain(std::env::split_paths(&path).filter(|folder| folder.is_absolute()))
            // The agent's image puts one there, for nodes that have none.
            .chain(std::env::current_exe().ok().map(|own| own.with_file_name("")))
            .map(|folder| folder.join("nft"))
            .find(|program| program.is_file())
            .map(|program| Nft { program })
            .ok_or(NftError::Missing)
    }

    /// Applies the document atomically.
    pub async fn apply(&self, document: &NftTransaction) -> Result<(), NftError> {
        self.run(&["-f", "-"], Some(document.text())).await.map(drop)
    }

    /// Validates the document with nft and the kernel, without applying it.
    pub async fn check(&self, document: &NftTransaction) -> Result<(), NftError> {
        self.run(&["-c", "-f", "-"], Some(document.text()))
            .await
            .map(drop)
    }

    /// Which version it is, such as `1.0.6`.
    pub async fn version(&self) -> Result<String, NftError> {
        let said = self.run(&["--version"], None).await?;
        let said = String::from_utf8_lossy(&said);
        let version = said.split_whitespace().nth(1).unwrap_or_default();
        Ok(values::first_chars(version.trim_start_matches('v'), 32).to_owned())
    }

    /// Our table of a family, or none.
    pub async fn list(&self, family: &str) -> Result<Option<Vec<Value>>, NftError> {
        self.list_table(family, TABLE).await
    }

    /// The objects of a table, or none if it does not exist.
    pub async fn list_table(&self, family: &str, table: &str) -> Result<Option<Vec<Value>>, NftError> {
        if !self.has_table(family, |name| name == table).await? {
            return Ok(None);
        }
        let listing = match self.run(&["-j", "list", "table", family, table], None).await {
            Err(NftError::Refused(text)) if text.contains("No such file") => return Ok(None),
            other => other?,
        };
        let mut listing: Value = serde_json::from_slice(&listing).map_err(NftError::Listing)?;
        match listing["nftables"].take() {
            Value::Array(objects) => Ok(Some(objects)),
            _ => Ok(Some(Vec::new())),
        }
    }

    /// Whether there is a table with such a name.
    pub async fn has_table(&self, family: &str, is_such: impl Fn(&str) -> bool) -> Result<bool, NftError> {
        let names = tokio::time::timeout(WITHIN, tables::names(family)).await;
        match names.map_err(|_| NftError::Timeout)? {
            Ok(names) => Ok(names.iter().any(|name| is_such(name))),
            Err(error @ (Errno::PERM | Errno::ACCESS)) => Err(NftError::Denied(error.to_string())),
            Err(error) => Err(NftError::Tables(error.into())),
        }
    }

    /// Starts an interactive nft, which executes lines until its input is closed.
    pub fn shell(&self) -> Result<Child, NftError> {
        tool::command(&self.program)
            .arg("-i")
            // Otherwise it leaves its history in `/.nft.history`.
            .env("HOME", "/dev/null")
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .map_err(|source| NftError::Io {
                program: self.program.clone(),
                source,
            })
    }

    async fn run(&self, arguments: &[&str], input: Option<String>) -> Result<Vec<u8>, NftError> {
        let io = |source| NftError::Io {
            program: self.program.clone(),
            source,
        };
        let mut child = tool::command(&self.program)
            .args(arguments)
            .stdin(Stdio::piped())
            .spawn()
            .map_err(io)?;
        let input = input.unwrap_or_default();
        let work = tool::communicate(&mut child, input.as_bytes(), tool::LIMITS);
        let (output, _) = tokio::time::timeout(WITHIN, work)
            .await
            .map_err(|_| NftError::Timeout)?
            .map_err(io)?;
        if output.status.success() {
            return Ok(output.stdout);
        }
        let text = values::first_chars(String::from_utf8_lossy(&output.stderr).trim(), 500).to_owned();
        if text.contains("not permitted") || text.contains("Permission denied") {
            Err(NftError::Denied(text))
        } else {
            Err(NftError::Refused(text))
        }
    }
}

impl From<NftError> for ActionError {
    fn from(error: NftError) -> Self {
        let message = error.to_string();
        match error {
            NftError::Missing => ActionError::new("unsupported", message),
            NftError::Denied(_) => ActionError::new("denied", message),
            NftError::Refused(_) | NftError::Tables(_) => ActionError::new("refused", message),
            NftError::Io { .. } | NftError::Listing(_) => ActionError::new("io", message),
            NftError::Held => ActionError::new("held", message).uncertain(),
            NftError::Timeout => ActionError::new("timeout", message).uncertain(),
        }
    }
}
