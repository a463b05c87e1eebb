//! Loads and validates `agent.toml`.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use catalogue::RunsOn;
use serde::Deserialize;

use crate::addresses::check_endpoint;
use crate::backup::Repository;
use crate::context::IsolationMode;
use crate::guard::{Mode, Policy};
use crate::peer::Peer;
use crate::source_policy::SourcePolicy;

/// The file in the state folder that enrolment leaves for agents whose `agent.toml` names no coordinators.
const COORDINATORS_FILE: &str = "coordinators";

/// The folder of the agent's key and chain, in the state folder.
pub(crate) const IDENTITY_FOLDER: &str = "identity";

/// An agent's configuration, checked.
#[derive(Clone, Debug)]
pub struct Config {
    /// The agent's own folder, 0700.
    pub state_dir: PathBuf,
    /// host:port of the coordinators' agent listeners. May be empty before enrolment.
    pub coordinators: Vec<String>,
    /// The host's local policy.
    pub policy: Policy,
    /// Whether isolation rules are applied or only checked.
    pub isolation: IsolationMode,
}

/// A configuration that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}. Give the right file with --config", path.display())]
    Read {
        /// The configuration file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: std::io::Error,
    },
    /// Other users could modify the file.
    #[error(
        "{0} could be changed by others (mode {mode:04o}, owner {owner}): the policy of this host is in it. \
         Mend it with: chown root {0} && chmod go-w {0}", path.display()
    )]
    Loose {
        /// The configuration file.
        path: PathBuf,
        /// The file's permission bits.
        mode: u32,
        /// The uid of the file's owner.
        owner: u32,
    },
    /// The file is invalid TOML or has an invalid key.
    #[error(
        "{}: {problem}\nCorrect it (docs/reference/configuration.md lists the keys); `cordon-agent check --config FILE` tries again",
        path.display()
    )]
    Content {
        /// The configuration file.
        path: PathBuf,
        /// The error, with its line and column.
        problem: String,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Raw {
    state_dir: PathBuf,
    #[serde(default)]
    coordinators: Vec<String>,
    #[serde(default)]
    policy: RawPolicy,
    #[serde(default)]
    isolation: RawIsolation,
    #[serde(default)]
    sources: SourcePolicy,
    #[serde(default)]
    backup: BTreeMap<String, Repository>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawPolicy {
    #[serde(default)]
    mode: Mode,
    actions: Option<Vec<String>>,
    #[serde(default)]
    roots: Vec<PathBuf>,
    #[serde(default)]
    protected_users: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawIsolation {
    #[serde(default)]
    mode: RawIsolationMode,
    allow: Option<Vec<Peer>>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum RawIsolationMode {
    #[default]
    Enforce,
    Check,
}

impl Config {
    /// Reads and checks the file. Relative paths in it are relative to its folder.
    ///
    /// # Errors
    /// The file is unreadable, writable by others, or invalid. The message says how to fix it.
    pub fn load(path: &Path) -> Result<Config, ConfigError> {
        let read = |source| ConfigError::Read {
            path: path.to_owned(),
            source,
        };
        let bytes = std::fs::read(path).map_err(read)?;
        let meta = std::fs::metadata(path).map_err(read)?;
        let own = rustix::process::geteuid().as_raw();
        if meta.mode() & 0o022 != 0 || (meta.uid() != 0 && meta.uid() != own) {
            let mode = meta.mode() & 0o7777;
            return Err(ConfigError::Loose {
                path: path.to_owned(),
                mode,
                owner: meta.uid(),
            });
        }
        let content = |problem: String| ConfigError::Content {
            path: path.to_owned(),
            problem,
        };
        let text = values::text::decode(&bytes).map_err(|error| content(error.to_string()))?;
        let raw: Raw =
            toml::from_str(&text).map_err(|error| content(values::text::syntax_error(&text, error)))?;
        let folder = path.parent().unwrap_or(Path::new("."));
        let state_dir = std::path::absolute(folder.join(&raw.state_dir)).map_err(read)?;
        for endpoint in &raw.coordinators {
            check_endpoint(endpoint).map_err(content)?;
        }
        if let Some(relative) = raw.policy.roots.iter().find(|root| !root.is_absolute()) {
            return Err(content(format!(
                "policy.roots: {} is not an absolute path",
                relative.display()
            )));
        }
        if let Some(unknown) =
            raw.policy.actions.iter().flatten().find(|action| {
                catalogue::find(action).is_none_or(|known| known.runs_on == RunsOn::Coordinator)
            })
        {
            let names: Vec<&str> = catalogue::all()
                .iter()
                .filter(|action| action.runs_on != RunsOn::Coordinator)
                .map(|action| action.name)
                .collect();
            let names = names.join(", ");
            return Err(content(format!(
                "policy.actions: agents have no action {unknown:?}; they have {names}"
            )));
        }
        let mut backups = raw.backup;
        for (name, repository) in &mut backups {
            repository
                .resolve(&std::path::absolute(path).map_err(read)?)
                .map_err(|problem| content(format!("backup.{name}: {problem}")))?;
        }
        let mut coordinators = raw.coordinators;
        if coordinators.is_empty() {
            coordinators = enrolled_coordinators(&state_dir);
        }
        Ok(Config {
            state_dir,
            coordinators,
            policy: Policy {
                mode: raw.policy.mode,
                actions: raw.policy.actions,
                roots: raw.policy.roots,
                protected_users: raw.policy.protected_users,
                backups,
                isolation_allow: raw.isolation.allow,
                sources: raw.sources,
            },
            isolation: match raw.isolation.mode {
                RawIsolationMode::Enforce => IsolationMode::Enforce,
                RawIsolationMode::Check => IsolationMode::Check,
            },
        })
    }

    /// Returns the state folder for holding an isolation, even if the rest of the file is invalid. Returns `None` in
    /// check mode, or if the folder is missing or not private to the agent.
    pub(crate) fn state_dir_to_hold(path: &Path) -> Option<PathBuf> {
        let bytes = std::fs::read(path).ok()?;
        let text = values::text::decode_lossy(&bytes);
        let table: toml::Table = text.parse().unwrap_or_else(|_| {
            // Parse line by line: the syntax error may be on an unrelated line.
            let lines = text.lines().filter_map(|line| line.parse::<toml::Table>().ok());
            lines.flatten().collect()
        });
        let mode = table.get("isolation").and_then(|isolation| isolation.get("mode"));
        if mode.and_then(toml::Value::as_str) == Some("check") {
            return None;
        }
        let folder = path.parent().unwrap_or(Path::new("."));
        let state_dir = std::path::absolute(folder.join(table.get("state_dir")?.as_str()?)).ok()?;
        certs::files::check_private_folder(&state_dir).ok()?;
        Some(state_dir)
    }

    /// The folder of the agent's key and chain.
    pub(crate) fn identity_dir(&self) -> PathBuf {
        self.state_dir.join(IDENTITY_FOLDER)
    }

    /// The CAs of the coordinators.
    pub(crate) fn roots_file(&self) -> PathBuf {
        self.state_dir.join("roots").join("coordinator.pem")
    }

    /// The journal's folder.
    pub(crate) fn journal_dir(&self) -> PathBuf {
        self.state_dir.join("journal")
    }

    /// The file in which enrolment stores the coordinators' endpoints, one per line.
    pub(crate) fn coordinators_file(&self) -> PathBuf {
        self.state_dir.join(COORDINATORS_FILE)
    }
}

fn enrolled_coordinators(state_dir: &Path) -> Vec<String> {
    // Without the file the agent has not been enrolled, which `run` says.
    let text = std::fs::read_to_string(state_dir.join(COORDINATORS_FILE)).unwrap_or_default();
    text.lines()
        .filter(|line| check_endpoint(line).is_ok())
        .map(str::to_owned)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(text: &str) -> Result<Config, ConfigError> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("agent.toml");
        std::fs::write(&path, text).unwrap();
        Config::load(&path)
    }

    #[test]
    fn a_whole_file_is_understood() {
        let config = load(
            "state_dir = \"state\"\ncoordinators = [\"c1:7401\", \"[fd00::1]:7401\"]\n\
             [policy]\nmode = \"observe-only\"\nactions = [\"host.info\"]\nroots = [\"/srv\"]\n\
             [isolation]\nmode = \"check\"\nallow = [\"10.0.0.0/8:22\"]\n",
        )
        .unwrap();
        assert!(config.state_dir.is_absolute() && config.state_dir.ends_with("state"));
        assert_eq!(
            (config.policy.mode, config.isolation),
            (Mode::ObserveOnly, IsolationMode::Check)
        );
        assert_eq!(config.policy.isolation_allow.map(|allow| allow.len()), Some(1));
    }

    #[test]
    fn an_isolation_is_held_whatever_else_is_wrong_in_the_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("agent.toml");
        let state_dir = folder.path().join("state");
        certs::files::make_private_folder(&state_dir).unwrap();
        for (text, held) in [
            ("state_dir = \"state\"\n", true),
            ("state_dir = \"state\"\ncoordinators = 7\n[polcy]\n", true),
            ("coordinators = [\nstate_dir = \"state\"\n", true),
            ("state_dir = \"state\"\n[isolation]\nmode = \"check\"\n", false),
            ("state_dir = \"elsewhere\"\n", false),
        ] {
            std::fs::write(&path, text).unwrap();
            assert_eq!(Config::state_dir_to_hold(&path).is_some(), held, "{text}");
        }
    }

    #[test]
    fn what_is_wrong_is_said_with_its_place() {
        for (text, says) in [
            (
                "state_dir = \"s\"\n[backup.a]\npassword_file = \"p\"\n",
                "backup.a: give either",
            ),
            ("state_dir = \"s\"\nstate = 1\n", "line 2"),
            ("state_dir = \"s\"\ncoordinators = [\"c1\"]\n", "host:port"),
            ("state_dir = \"s\"\n[policy]\nroots = [\"srv\"]\n", "absolute"),
            (
                "state_dir = \"s\"\n[policy]\nactions = [\"host.nuke\"]\n",
                "host.nuke",
            ),
            ("state_dir = \"s\"\n[policy]\nmode = \"all\"\n", "observe-only"),
            (
                "state_dir = \"s\"\n[isolation]\nallow = [\"jump\"]\n",
                "10.0.0.5:22",
            ),
        ] {
            let error = load(text).unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
    }
}
