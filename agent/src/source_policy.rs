//! `[sources]` in `agent.toml`: which logs the host may send.

use std::num::NonZeroU32;
use std::path::Path;

use globset::{GlobBuilder, GlobMatcher};
use proto::v1::host_source::Log;
use serde::Deserialize;

const LINES_PER_SECOND_DEFAULT: u32 = 2_000;

/// The logs that a host may send. By default there are none.
#[derive(Clone, Debug, Default)]
pub struct SourcePolicy {
    pub(crate) files: Vec<FilePattern>,
    /// Values of `SYSLOG_IDENTIFIER`, or `*`.
    pub(crate) journal: Vec<String>,
    pub(crate) lines_per_second_max: Option<NonZeroU32>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct FilePattern(GlobMatcher);

impl TryFrom<String> for FilePattern {
    type Error = String;

    fn try_from(pattern: String) -> Result<FilePattern, String> {
        values::config::single_entry(&pattern)?;
        if !pattern.starts_with('/') {
            return Err(format!("{pattern} is not an absolute path"));
        }
        let glob = GlobBuilder::new(&pattern).literal_separator(true).build();
        Ok(FilePattern(
            glob.map_err(|error| error.to_string())?.compile_matcher(),
        ))
    }
}

impl SourcePolicy {
    pub(crate) fn allows_nothing(&self) -> bool {
        self.files.is_empty() && self.journal.is_empty()
    }

    pub(crate) fn allows_file(&self, path: &Path) -> bool {
        self.files.iter().any(|pattern| pattern.0.is_match(path))
    }

    /// Checks only names. The target of a symbolic link needs a check of its own.
    pub(crate) fn check(&self, log: &Log) -> Result<(), String> {
        let denied = match log {
            Log::File(path) => (!self.allows_file(Path::new(path))).then_some(("files", path.as_str())),
            Log::Journal(_) if self.journal.iter().any(|allowed| allowed == "*") => None,
            Log::Journal(journal) if journal.identifiers.is_empty() => Some(("journal", "*")),
            Log::Journal(journal) => journal
                .identifiers
                .iter()
                .find(|name| !self.journal.contains(name))
                .map(|name| ("journal", name.as_str())),
        };
        match denied {
            None => Ok(()),
            Some((key, name)) => Err(format!(
                "the host's policy does not allow it: add {name:?} to `{key}` under [sources] in agent.toml, and reload the agent"
            )),
        }
    }

    pub(crate) fn lines_per_second_max(&self) -> u32 {
        self.lines_per_second_max
            .map_or(LINES_PER_SECOND_DEFAULT, u32::from)
    }
}
