//! Runs restic. Secrets reach it in its environment, and are removed from its messages.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use host::{ActionError, tool};
use jiff::Timestamp;
use serde::Deserialize;
use tokio::process::Command;
use tokio_util::sync::CancellationToken;
use values::Redactor;

use crate::backup::Repository;

/// The time for listing snapshots. restic itself retries an unreachable server for much longer.
const LIST_WITHIN: Duration = Duration::from_secs(120);

/// Paths in one command line of `restic ls`.
const LISTED_AT_ONCE: usize = 400;

const LOCATION: &str = "RESTIC_REPOSITORY";

pub(super) struct Restic<'a> {
    repository: &'a Repository,
    variables: Vec<(String, String)>,
    cancel: &'a CancellationToken,
}

#[derive(Deserialize)]
pub(super) struct Snapshot {
    pub id: String,
    pub time: Timestamp,
    pub paths: Vec<PathBuf>,
}

/// A file or folder of a snapshot.
#[derive(Deserialize)]
pub(super) struct Entry {
    pub path: PathBuf,
    #[serde(rename = "type")]
    kind: String,
}

impl Entry {
    pub fn is_folder(&self) -> bool {
        self.kind == "dir"
    }
}

impl<'a> Restic<'a> {
    pub fn new(repository: &'a Repository, cancel: &'a CancellationToken) -> Result<Self, ActionError> {
        let mut variables = match &repository.environment_file {
            Some(file) => parse_variables(&read_text(file)?).map_err(|why| unusable(file, &why))?,
            None => Vec::new(),
        };
        let location = repository
            .repository_file
            .as_deref()
            .map(read_secret)
            .transpose()?;
        variables.extend(
            location
                .or_else(|| repository.repository.clone())
                .map(|location| (LOCATION.to_owned(), location)),
        );
        variables.push((
            "RESTIC_PASSWORD".to_owned(),
            read_secret(&repository.password_file)?,
        ));
        Ok(Restic {
            repository,
            variables,
            cancel,
        })
    }

    /// This host's name in the snapshots.
    pub fn host(&self) -> String {
        self.repository
            .host
            .clone()
            .unwrap_or_else(host::identity::hostname)
    }

    pub async fn snapshots(&self, host: &str) -> Result<Vec<Snapshot>, ActionError> {
        let mut command = self.command("snapshots");
        command.args(["--json", "--host", host]);
        let listing = tokio::time::timeout(LIST_WITHIN, self.run(command))
            .await
            .map_err(|_| {
                let message = "the backup server does not answer. If this host is isolated, \
                           name the server in `allow` of `host.isolate`";
                ActionError::new("unreachable", message)
            })??;
        let snapshots: Option<_> = serde_json::from_slice(&listing)
            .map_err(|error| ActionError::io("reading restic's list of snapshots", &error.into()))?;
        Ok(snapshots.unwrap_or_default())
    }

    /// These paths as far as the snapshot has them, and the entries directly in them.
    pub async fn list(&self, snapshot: &Snapshot, paths: &[&Path]) -> Result<Vec<Entry>, ActionError> {
        let mut entries = Vec::new();
        for paths in paths.chunks(LISTED_AT_ONCE) {
            let mut command = self.command("ls");
            command.args(["--json", "--", &snapshot.id]).args(paths);
            let listing = self.run(command).await?;
            // The first line describes the snapshot.
            for line in listing.split_inclusive(|byte| *byte == b'\n').skip(1) {
                let entry = serde_json::from_slice(line)
                    .map_err(|error| ActionError::io("reading restic's list of files", &error.into()))?;
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    /// Whether this restic can restore runs of zeros as holes.
    pub async fn has_sparse(&self) -> Result<bool, ActionError> {
        let mut command = self.command("restore");
        command.arg("--help");
        Ok(String::from_utf8_lossy(&self.run(command).await?).contains("--sparse"))
    }

    /// Restores these paths beneath `target`, then reads the files again and compares them with the snapshot.
    pub async fn restore(
        &self,
        snapshot: &Snapshot,
        paths: &BTreeSet<PathBuf>,
        target: &Path,
        is_sparse: bool,
    ) -> Result<(), ActionError> {
        let mut command = self.command("restore");
        command.args(["--verify", "--target"]).arg(target);
        command.args(is_sparse.then_some("--sparse"));
        for path in paths.iter().filter(|path| path.parent().is_some()) {
            command.arg("--include").arg(literal_pattern(path));
        }
        command.args(["--", &snapshot.id]);
        self.run(command).await.map(drop).map_err(|mut error| {
            if !is_sparse && error.message.contains("no space left") {
                error.message += ". This restic writes the holes of sparse files out: install 0.15 or newer";
            }
            error
        })
    }

    fn command(&self, verb: &str) -> Command {
        let mut command = tool::command(self.repository.program.as_deref().unwrap_or(Path::new("restic")));
        // Without a lock, read access to the repository is enough.
        command
            .envs(self.variables.iter().cloned())
            .args([verb, "--no-lock", "--no-cache"]);
        if let Some(file) = &self.repository.ca_file {
            command.arg("--cacert").arg(file);
        }
        command
    }

    async fn run(&self, mut command: Command) -> Result<Vec<u8>, ActionError> {
        let mut exited = tool::wait(tool::spawn(&mut command)?, self.cancel).await?;
        exited.stderr = redact(&exited.stderr, &self.variables);
        // restic skips a damaged snapshot and succeeds. An older one would then pass for the last before the point.
        let is_skipped = |line: &&str| {
            [
                "could not load snapshot",
                "failed to load snapshot",
                "Ignoring \"",
            ]
            .iter()
            .any(|words| line.contains(words))
        };
        if let Some(line) = exited.stderr.lines().find(is_skipped) {
            let message =
                format!("{line}. It may be the one to restore, so repair the repository: see `restic check`");
            return Err(ActionError::new("damaged", message));
        }
        let is_unreachable = exited.stderr.contains("dial tcp");
        exited.success("restic").map_err(|error| match is_unreachable {
            true => ActionError::new(
                "unreachable",
                format!("{}. An isolation must `allow` the backup server", error.message),
            ),
            false => error,
        })
    }
}

fn unusable(file: &Path, why: &str) -> ActionError {
    ActionError::new("no_secret", format!("{}: {why}", file.display()))
}

fn read_text(file: &Path) -> Result<String, ActionError> {
    let metadata = file
        .metadata()
        .map_err(|error| unusable(file, &error.to_string()))?;
    if !host::metadata::is_private(&metadata) {
        return Err(unusable(
            file,
            "others can read or change it: run `chmod 600` on it",
        ));
    }
    let bytes = certs::files::read_public(file).map_err(|error| unusable(file, &error.to_string()))?;
    let text = values::text::decode(&bytes).map_err(|error| unusable(file, &error.to_string()))?;
    Ok(text.into_owned())
}

fn read_secret(file: &Path) -> Result<String, ActionError> {
    match read_text(file)?.trim() {
        "" => Err(unusable(file, "it is empty")),
        secret => Ok(secret.to_owned()),
    }
}

/// Reads a file as it is written for systemd's `EnvironmentFile=` or for a shell. Errors never quote a value.
fn parse_variables(text: &str) -> Result<Vec<(String, String)>, String> {
    let text = text.replace("\r\n", "\n");
    let lines = (1..).zip(text.split(['\n', '\r']).map(str::trim));
    lines
        .filter(|(_, line)| !line.is_empty() && !line.starts_with(['#', ';']) && !only_exports(line))
        .map(|(number, line)| parse_variable(line).map_err(|why| format!("line {number} {why}")))
        .collect()
}

/// Whether a line only tells a shell to pass variables on.
fn only_exports(line: &str) -> bool {
    matches!(line, "set -a" | "set +a") || (line.starts_with("export ") && !line.contains('='))
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Refuses what a shell and systemd read differently, and what only a shell can compute.
fn parse_variable(line: &str) -> Result<(String, String), &'static str> {
    let assignment = line
        .strip_prefix("export")
        .filter(|rest| rest.starts_with([' ', '\t']))
        .unwrap_or(line);
    let (name, written) = assignment
        .split_once('=')
        .filter(|(name, _)| is_name(name.trim()))
        .ok_or("is not NAME=VALUE")?;
    let quote = written
        .trim()
        .chars()
        .next()
        .filter(|first| ['"', '\''].contains(first));
    let value = match quote {
        Some(quote) => {
            let (value, rest) = written.trim()[1..]
                .split_once(quote)
                .ok_or("has a quote that is not closed")?;
            if !rest.is_empty() && !rest.trim_start().starts_with('#') {
                return Err("has text behind its closing quote: write one NAME='VALUE' on each line");
            }
            value
        }
        None if written.contains(" #") || written.contains("\t#") => {
            return Err(
                "has a `#` behind its value: give the comment its own line, or put the value in quotes",
            );
        }
        None if written.trim().contains([' ', '\t', '"', '\'']) => {
            return Err("has a space or a quote in its value: write one NAME='VALUE' on each line");
        }
        None => written.trim(),
    };
    if quote != Some('\'') && ["\\", "${", "$(", "`"].iter().any(|sign| value.contains(sign)) {
        return Err(
            "has an escape or a substitution, which is not evaluated: write the value itself, in single quotes",
        );
    }
    Ok((name.trim().to_owned(), value.to_owned()))
}

fn redact(text: &str, variables: &[(String, String)]) -> String {
    let values = || variables.iter().map(|(_, value)| value.as_str());
    let in_urls =
        values().filter_map(|url| Some(url.split_once("://")?.1.rsplit_once('@')?.0.split_once(':')?.1));
    let mut redactor = Redactor::default();
    for secret in values().chain(in_urls) {
        redactor.add_any_length(secret);
    }
    redactor.hide(text)
}

/// `--include` takes a glob.
fn literal_pattern(path: &Path) -> String {
    let mut pattern = String::new();
    for character in path.to_string_lossy().chars() {
        if matches!(character, '\\' | '*' | '?' | '[' | ']') {
            pattern.push('\\');
        }
        pattern.push(character);
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_read_or_named() {
        let read = parse_variables("set -a\rA='x #1' # checked\rexport\tB=y#2\rexport A").unwrap();
        assert_eq!(read, [("A".into(), "x #1".into()), ("B".into(), "y#2".into())]);
        for (text, error) in [
            ("\r\nA=x # checked", "line 2 has a `#`"),
            ("A: x", "line 1 is not NAME=VALUE"),
            ("A= # none", "line 1 has a `#`"),
            ("A=\"x", "line 1 has a quote"),
            ("A=\"x\" B=\"y\"", "line 1 has text behind"),
            ("export A=x B=y", "line 1 has a space"),
            ("A=\"${B}/x\"", "line 1 has an escape"),
            ("A=x\\\ny=", "line 1 has an escape"),
        ] {
            assert!(parse_variables(text).unwrap_err().starts_with(error), "{text}");
        }
    }

    #[test]
    fn no_value_of_the_environment_reaches_a_message() {
        let variables = parse_variables(
            "# a=b\r\nexport KEY=\"k3y=\"\r\nEMPTY=\nURL = rest:https://ann:hunter2@backup/a\n",
        )
        .unwrap();
        let message = "Head https://ann:hunter2@backup/a/config: bad key k3y=";
        assert_eq!(
            redact(message, &variables),
            "Head https://ann:[secret]@backup/a/config: bad key [secret]"
        );
    }
}
