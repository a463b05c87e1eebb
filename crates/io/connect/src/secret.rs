//! Secrets in files.

use std::fmt;
use std::path::{Path, PathBuf};

use crate::files::Files;
use crate::{CallError, codes};

/// A file with a secret. It is small and local, and is read at each use to pick up rotations.
#[derive(Clone)]
pub struct SecretFile {
    files: Files,
    path: PathBuf,
}

impl SecretFile {
    pub(crate) fn open(files: &Files, path: &Path) -> Result<SecretFile, CallError> {
        let file = SecretFile {
            files: files.clone(),
            path: path.to_owned(),
        };
        file.read()?;
        Ok(file)
    }

    /// The secret without its line end and blank lines. Spaces stay, because they may be part of a password.
    pub fn read(&self) -> Result<String, CallError> {
        let bytes = self.read_bytes()?;
        let text =
            values::text::decode(&bytes).map_err(|error| self.error(&format!("cannot be read: {error}")))?;
        // The file may be empty because it is being replaced.
        if text.trim().is_empty() {
            return Err(self.error("is empty"));
        }
        Ok(values::text::trim_blank_lines(&text).to_owned())
    }

    pub(crate) fn read_bytes(&self) -> Result<Vec<u8>, CallError> {
        let bytes = self.files.read_secret(&self.path);
        bytes.map_err(|problem| CallError::failed(codes::NO_SECRET, problem))
    }

    /// The secret as one line without surrounding spaces and invisible marks, for a header or a URL.
    pub(crate) fn read_token(&self) -> Result<String, CallError> {
        let token = self.read()?.trim_matches(values::text::is_blank).to_owned();
        if token.contains(char::is_control) {
            return Err(self.error("has several lines or a control character: keep only the secret in it"));
        }
        Ok(token)
    }

    pub(crate) fn has_outer_spaces(&self) -> bool {
        self.read()
            .is_ok_and(|secret| secret.trim_matches(values::text::is_blank) != secret)
    }

    fn error(&self, problem: &str) -> CallError {
        CallError::failed(
            codes::NO_SECRET,
            format!("{} {problem}", self.files.shown(&self.path).display()),
        )
    }
}

impl fmt::Debug for SecretFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SecretFile")
            .field(&self.files.shown(&self.path))
            .finish()
    }
}
