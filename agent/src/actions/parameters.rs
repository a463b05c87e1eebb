//! From the parameters of a task to typed values: raw JSON ends here.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use host::ActionError;
use host::path::{bytes_of, path_of};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};

/// Reads parameters into their struct from the catalogue.
///
/// # Errors
/// `invalid_parameters`, with the field that is wrong. The runner has checked the catalogue's schema
/// before; this gives the values their types.
pub fn parse<T: DeserializeOwned>(parameters: serde_json::Value) -> Result<T, ActionError> {
    serde_json::from_value(parameters)
        .map_err(|error| ActionError::new("invalid_parameters", format!("invalid parameters: {error}")))
}

/// A path, given as text or as the `{path, path_base64}` of an output.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FilePath(pub PathBuf);

/// The `exe` of a process action.
#[derive(Clone, Debug, Deserialize)]
#[serde(
    untagged,
    expecting = "expected text, or a map of `path` and a valid `path_base64`"
)]
pub enum Program {
    /// A glob or a displayed path, depending on the action.
    Text(String),
    /// Exactly this file.
    File(FilePath),
}

impl FilePath {
    /// The path as it is on disk.
    pub fn as_bytes(&self) -> Cow<'_, [u8]> {
        bytes_of(&self.0)
    }
}

impl AsRef<Path> for FilePath {
    fn as_ref(&self) -> &Path {
        &self.0
    }
}

impl<'de> Deserialize<'de> for FilePath {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Given {
            Text(String),
            Found {
                path: String,
                #[serde(default)]
                path_base64: String,
            },
        }
        let path = match Given::deserialize(deserializer)? {
            Given::Text(path) => path.into_bytes(),
            // `path` has escapes in this case, so it does not name the file.
            Given::Found { path_base64, .. } if !path_base64.is_empty() => {
                base64::engine::general_purpose::STANDARD
                    .decode(path_base64)
                    .map_err(|error| D::Error::custom(format!("`path_base64`: {error}")))?
            }
            Given::Found { path, .. } => path.into_bytes(),
        };
        Ok(FilePath(path_of(&path).into_owned()))
    }
}

#[cfg(test)]
mod tests;
