//! Secrets in files.

use std::path::PathBuf;

use crate::{CallError, codes};

/// A file with a secret. It is small and local, and is read at each use to pick up rotations.
#[derive(Clone, Debug)]
pub struct SecretFile {
    path: PathBuf,
}

impl SecretFile {
    pub(crate) fn open(path: PathBuf) -> Result<SecretFile, CallError> {
        let file = SecretFile { path };
        file.read()?;
        Ok(file)
    }

    /// The secret without its line end and blank lines. Spaces stay, because they may be part of a password.
    pub fn read(&self) -> Result<String, CallError> {
        let bytes = certs::files::read_secret(&self.path)
            .map_err(|error| CallError::failed(codes::NO_SECRET, error.to_string()))?;
        let text =
            values::text::decode(&bytes).map_err(|error| self.error(&format!("cannot be read: {error}")))?;
        // The file may be empty because it is being replaced.
        if text.trim().is_empty() {
            return Err(self.error("is empty"));
        }
        Ok(values::text::trim_blank_lines(&text).to_owned())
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
        CallError::failed(codes::NO_SECRET, format!("{} {problem}", self.path.display()))
    }
}
