//! Loads and validates `agent.toml`.

pub(crate) mod copy;
mod signatures;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use catalogue::Protection;
use catalogue::RunsOn;
use certs::tls::Proxy;
use program::config::{Problem, Table};
use values::config::single_entry;

use crate::actions::removal::{LINES_FOLDER, QUARANTINE_FOLDER};
use crate::addresses::check_endpoint;
use crate::backup::Repository;
use crate::context::IsolationMode;
use crate::guard::{AllowedProgram, Policy, Protected};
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
    /// Whether the file names them. Otherwise they come from enrolment, and the agent learns new ones.
    pub names_coordinators: bool,
    /// The HTTP proxy through which all coordinators are reached.
    pub proxy: Option<Proxy>,
    /// The host's local policy.
    pub policy: Policy,
    /// Whether isolation rules are applied or only checked.
    pub isolation: IsolationMode,
    /// The protections without which the host works all the same.
    pub accepted: Vec<Protection>,
    /// The most bytes of the record. None: the recorder is off.
    pub record_bytes_max: Option<u64>,
}

/// A configuration that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}. Create it, or name another file with --config", path.display())]
    Read {
        /// The configuration file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        source: std::io::Error,
    },
    /// The file is invalid, or others could change it.
    #[error(
        "cannot use {}:\n  {}\nhelp: docs/reference/configuration.md lists the keys; `cordon-agent check-config` checks the file again",
        path.display(), problems.join("\n  ")
    )]
    Invalid {
        /// The configuration file.
        path: PathBuf,
        /// All problems, each with its line.
        problems: Vec<String>,
    },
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
        let mut problems = Vec::from_iter(loose_access(path).map_err(read)?);
        let file = std::path::absolute(path).map_err(read)?;
        let config = values::text::decode(&bytes)
            .map_err(|error| vec![error.to_string()])
            .and_then(|text| {
                let located = |Problem { line, text }| format!("line {line}: {text}");
                program::config::read(&text, |table| read_config(table, &file))
                    .map_err(|problems| problems.into_iter().map(located).collect())
            });
        match config {
            Ok(config) if problems.is_empty() => return Ok(config),
            other => problems.extend(other.err().into_iter().flatten()),
        }
        Err(ConfigError::Invalid {
            path: path.to_owned(),
            problems,
        })
    }

    /// The keys in which `new` differs, and which take effect only at a start. An isolation rests on each of them.
    pub(crate) fn needs_restart(&self, new: &Config) -> Vec<&'static str> {
        let keys = [
            ("state_dir", self.state_dir != new.state_dir),
            (
                "coordinators",
                (self.names_coordinators || new.names_coordinators) && self.coordinators != new.coordinators,
            ),
            ("proxy", self.proxy != new.proxy),
            ("isolation.mode", self.isolation != new.isolation),
        ];
        keys.into_iter()
            .filter_map(|(key, differs)| differs.then_some(key))
            .collect()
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

/// Whoever can change the file can change the host's policy.
fn loose_access(path: &Path) -> std::io::Result<Option<String>> {
    Ok(os::writable_by_others(path)?.map(|why| format!("other users can change this host's policy {why}")))
}

/// `file` is the absolute path of `agent.toml`.
fn read_config(top: &mut Table<'_>, file: &Path) -> Config {
    let state_dir = beside(file, top.required("state_dir"));
    let named = top
        .list("coordinators", |endpoint: &String| {
            single_entry(endpoint).and(check_endpoint(endpoint))
        })
        .filter(|named| !named.is_empty());
    let names_coordinators = named.is_some();
    let coordinators = named.unwrap_or_else(|| enrolled_coordinators(&state_dir));
    let proxy = top.optional_with("proxy", |url: String| {
        url.parse::<Proxy>().map_err(|error| error.to_string())
    });
    let (isolation, isolation_allow, ttl_max) = top.table("isolation", |table| {
        (
            table.optional("mode").unwrap_or_default(),
            table.list("allow", any),
            table.optional_with("ttl_max", |catalogue::Span(ttl_max)| match ttl_max.as_secs() {
                0..60 => Err("must be at least 1m".to_owned()),
                _ => Ok(ttl_max),
            }),
        )
    });
    let sources = top.table("sources", |table| SourcePolicy {
        files: table.list("files", any).unwrap_or_default(),
        journal: table
            .list("journal", |name: &String| single_entry(name))
            .unwrap_or_default(),
        lines_per_second_max: table.optional("lines_per_second_max"),
    });
    let signals = top.table("signals", |table| table.optional("enabled").unwrap_or(true));
    let backups = top.table("backup", |all| {
        all.named_tables(|table| read_repository(table, file))
    });
    let mut own_files = own_secrets(file, &state_dir, &backups);
    let signatures = top.optional_table("signatures", |table| {
        signatures::read(table, file, &mut own_files)
    });
    own_files.push(state_dir.clone());
    let policy = top.table("policy", |table| Policy {
        mode: table.optional("mode").unwrap_or_default(),
        actions: table.list("actions", |name: &String| check_action(name)),
        roots: table
            .list("roots", |root: &PathBuf| check_root(root))
            .unwrap_or_default(),
        protected_users: table
            .list("protected_users", |name: &String| single_entry(name))
            .unwrap_or_default(),
        protected: read_protected(table, &own_files),
        diagnostics: table
            .list("diagnostics", |command: &Vec<String>| check_command(command))
            .unwrap_or_default(),
        programs: table.tables("programs", read_program),
        backups,
        isolation_allow,
        isolation_ttl_max: ttl_max,
        signatures: signatures.flatten(),
        sources,
        signals,
        lacking: Vec::new(),
    });
    Config {
        state_dir,
        coordinators,
        names_coordinators,
        proxy,
        policy,
        isolation,
        record_bytes_max: top.table("recorder", read_recorder),
        accepted: top
            .table("self_test", |table| table.list("accept", any))
            .unwrap_or_default(),
    }
}

fn read_program(table: &mut Table<'_>) -> AllowedProgram {
    let checked = |command: Vec<String>| check_command(&command).map(|()| command);
    let without_root = |user: String| match user.as_str() {
        "root" => Err("a program never runs as root: give it an account of its own".to_owned()),
        _ => Ok(user),
    };
    AllowedProgram {
        command: table.required_with("command", checked).unwrap_or_default(),
        user: table.required_with("user", without_root).unwrap_or_default(),
        impact: table.optional("impact").unwrap_or(catalogue::Impact::Destroy),
    }
}

fn read_recorder(table: &mut Table<'_>) -> Option<u64> {
    let size_bytes_max = table.number(
        "size_bytes_max",
        values::config::bytes,
        16 << 20..=4 << 30,
        256 << 20,
    );
    let is_enabled = table.optional("enabled").unwrap_or(false);
    if is_enabled && !cfg!(target_os = "linux") {
        table.refuse_key("enabled", "only agents on Linux can record");
    }
    is_enabled.then_some(size_bytes_max)
}

fn read_protected(table: &mut Table<'_>, own_files: &[PathBuf]) -> Protected {
    let check = |pattern: &String| signatures::check_pattern(pattern);
    let mut paths = table.list("protected_paths", check).unwrap_or_default();
    paths.extend(own_files.iter().map(|path| path.to_string_lossy().into_owned()));
    let check = |name: &String| match single_entry(name).map(|()| name.contains(['.', '*']))?
        && !name.contains(['/', '?', '['])
    {
        true => Ok(()),
        false => Err(format!(
            "{name:?} is not a unit's name: write it with its type, such as \"ssh.service\""
        )),
    };
    let units = table.list("protected_units", check).unwrap_or_default();
    Protected { paths, units }
}

fn check_command(command: &[String]) -> Result<(), String> {
    match command.first() {
        Some(program) if program.starts_with('/') && !program.contains(' ') => Ok(()),
        _ => Err(
            "write a program's absolute path and then each argument, such as [\"/usr/bin/ss\", \"-tlnp\"]"
                .to_owned(),
        ),
    }
}

/// The agent's key, the files that may hold the passwords of backups, and the copies of files that may be secret.
fn own_secrets(file: &Path, state_dir: &Path, backups: &BTreeMap<String, Repository>) -> Vec<PathBuf> {
    let mut files = vec![
        file.to_owned(),
        state_dir.join(IDENTITY_FOLDER),
        state_dir.join(QUARANTINE_FOLDER),
        state_dir.join(LINES_FOLDER),
        state_dir.join(copy::FOLDER),
    ];
    for backup in backups.values() {
        files.push(backup.password_file.clone());
        files.extend(
            backup
                .repository_file
                .iter()
                .chain(&backup.environment_file)
                .cloned(),
        );
    }
    files
}

fn read_repository(table: &mut Table<'_>, file: &Path) -> Repository {
    if table.has("repository") == table.has("repository_file") {
        table.refuse("give either `repository` or `repository_file`");
    }
    let resolve = |path| beside(file, path);
    Repository {
        repository: table.optional("repository"),
        repository_file: table.optional("repository_file").map(resolve),
        password_file: resolve(table.required("password_file")),
        host: table.optional("host"),
        environment_file: table.optional("environment_file").map(resolve),
        ca_file: table.optional("ca_file").map(resolve),
        program: table.optional("program").map(resolve),
        config_file: file.to_owned(),
    }
}

/// Resolves a path against the folder of `file`.
fn beside(file: &Path, path: PathBuf) -> PathBuf {
    file.with_file_name(path).components().collect()
}

fn any<T>(_: &T) -> Result<(), String> {
    Ok(())
}

fn check_root(root: &Path) -> Result<(), String> {
    single_entry(&root.to_string_lossy())?;
    match root.is_absolute() {
        true => Ok(()),
        false => Err(format!("{} is not an absolute path", root.display())),
    }
}

fn check_action(name: &str) -> Result<(), String> {
    let on_hosts = catalogue::all()
        .iter()
        .filter(|action| action.runs_on != RunsOn::Coordinator);
    let names: Vec<&str> = on_hosts.map(|action| action.name).collect();
    match names.contains(&name) {
        true => Ok(()),
        false => Err(format!(
            "agents have no action {name:?}; they have {}",
            names.join(", ")
        )),
    }
}

fn enrolled_coordinators(state_dir: &Path) -> Vec<String> {
    // Without the file the agent has not been enrolled, which `run` says.
    let text = crate::stored::read_or_empty(&state_dir.join(COORDINATORS_FILE));
    text.lines()
        .filter(|line| check_endpoint(line).is_ok())
        .map(str::to_owned)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::guard::Mode;

    fn load(text: &str) -> Result<Config, ConfigError> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("agent.toml");
        std::fs::write(&path, text).unwrap();
        let ca = certs::IssuingCa::create(certs::Role::Operator, "cordon.test", certs::CA_VALIDITY).unwrap();
        ca.roots()
            .unwrap()
            .save(&folder.path().join("operators.pem"))
            .unwrap();
        Config::load(&path)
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
    fn packaged_file_loads_as_it_is_and_with_every_example() {
        let packaged = include_str!("../../packaging/agent.toml");
        let config = load(packaged).unwrap();
        assert_eq!(config.state_dir, Path::new("/var/lib/cordon"));
        assert_eq!(
            (config.policy.mode, config.isolation),
            (Mode::Full, IsolationMode::Enforce)
        );

        // Explanations begin with `# `, examples with `#` alone.
        let lines = packaged.lines().filter(|line| !line.starts_with("# "));
        let examples: Vec<_> = lines.map(|line| line.trim_start_matches('#')).collect();
        let Config {
            coordinators,
            policy,
            isolation,
            ..
        } = load(&examples.join("\n")).unwrap();
        assert_eq!(
            (policy.mode, isolation),
            (Mode::ObserveOnly, IsolationMode::Check)
        );
        assert_eq!((coordinators.len(), policy.backups.len()), (3, 2));
        assert_eq!(policy.isolation_allow.map(|allow| allow.len()), Some(2));
        assert!(policy.backups["local"].password_file.is_absolute());
    }

    #[test]
    fn recorder_is_off_unless_it_is_enabled() {
        let budget = |keys: &str| {
            load(&format!("state_dir = 's'\n[recorder]\n{keys}")).map(|config| config.record_bytes_max)
        };
        assert_eq!(
            load(include_str!("../../packaging/agent.toml"))
                .unwrap()
                .record_bytes_max,
            None
        );
        assert_eq!(budget("size_bytes_max = '1 GiB'").unwrap(), None);
        assert_eq!(budget("enabled = true").unwrap(), Some(256 << 20));
        assert_eq!(
            budget("enabled = true\nsize_bytes_max = '1 GiB'").unwrap(),
            Some(1 << 30)
        );
        assert!(
            budget("size_bytes_max = 256")
                .unwrap_err()
                .to_string()
                .contains("must be between")
        );
    }

    #[test]
    fn load_names_every_problem_with_its_line() {
        let text = r#"state = 1
coordinators = ["c1", "c2:7401",
                "c3"]
sources = 7
[policy]
mode = "all"
roots = ["srv"]
actions = ["host.nuke"]
protected_users = "root"
[isolation]
allow = ["jump"]
[backup.a]
hots = "web"
"#;
        let expected = [
            "line 1: state: unknown key; expected one of state_dir, ",
            "line 1: state_dir: this key is required",
            "line 2: coordinators: \"c1\"",
            "line 3: coordinators: \"c3\"",
            "line 4: sources: expected a table, found integer",
            "line 6: policy.mode: unknown variant `all`, expected `full` or `observe-only`",
            "line 7: policy.roots: srv is not an absolute path",
            "line 8: policy.actions: agents have no action \"host.nuke\"",
            "line 9: policy.protected_users: expected a list",
            "line 11: isolation.allow: \"jump\"",
            "line 12: backup.a.password_file: this key is required",
            "line 12: backup.a: give either",
            "line 13: backup.a.hots: unknown key",
        ];
        let Err(ConfigError::Invalid { problems, .. }) = load(text) else {
            panic!("the file is invalid");
        };
        assert_eq!(problems.len(), expected.len(), "{problems:#?}");
        for (problem, start) in problems.iter().zip(expected) {
            assert!(problem.starts_with(start), "{problem}");
        }
    }

    #[test]
    fn entries_that_share_their_quotes_are_refused() {
        for keys in [
            "coordinators = ['a:1, b:1']",
            "[policy]\nprotected_users = ['root,backup']",
            "[policy]\nroots = ['/srv, /home']",
            "[sources]\njournal = ['sshd, sudo']",
            "[sources]\nfiles = ['/var/log/a,/var/log/b']",
            "[signatures]\nrequired = 1\noperator_root = 'operators.pem'\nsecret_paths = ['*.kdbx, *.ppk']",
        ] {
            let error = load(&format!("state_dir = 's'\n{keys}")).unwrap_err();
            assert!(error.to_string().contains("its own quotes"), "{error}");
        }
        let paths = "[policy]\nroots = ['/srv/Smith, Ann']\n[sources]\nfiles = ['/var/log/{a,b}']";
        load(&format!("state_dir = 's'\n{paths}")).unwrap();
    }

    #[test]
    fn signatures_are_demanded_as_written_or_the_file_is_refused() {
        let with = |keys: &str| load(&format!("state_dir = 's'\n[signatures]\n{keys}"));
        let good = "required = 2\noperator_root = 'operators.pem'\n";
        let config = with(&format!("{good}revoked = ['bob', '{}']", "AB:".repeat(31) + "AB")).unwrap();
        let demand = config.policy.signatures.unwrap();
        assert_eq!(
            (demand.required, demand.revoked),
            (2, vec!["bob".to_owned(), "ab".repeat(32)])
        );
        assert!(
            demand
                .secret_paths
                .iter()
                .any(|path| path.ends_with("/s/identity"))
        );
        for (keys, problem) in [
            (String::new(), "signatures.required: this key is required"),
            (
                "required = 1".to_owned(),
                "signatures.operator_root: this key is required",
            ),
            (good.replace('2', "0"), "between 1 and 8"),
            (good.replace("operators", "absent"), "absent.pem"),
            (format!("{good}revoked = ['Bob B']"), "neither a person's id"),
            (
                format!("{good}secret_paths = ['/srv/**/key']"),
                "not a valid pattern",
            ),
            (format!("{good}[isolation]\nttl_max = '5s'"), "at least 1m"),
        ] {
            let error = with(&keys).unwrap_err().to_string();
            assert!(error.contains(problem), "{keys}: {error}");
        }
    }

    #[test]
    fn load_names_syntax_errors_without_quoting_secrets() {
        let text = "state_dir = \n[backup.a]\nrepository = \"rest:https://ann:hunter2@backup\n";
        let error = load(text).unwrap_err().to_string();
        assert!(
            error.contains("line 1: invalid TOML") && error.contains("line 3: invalid TOML"),
            "{error}"
        );
        assert!(!error.contains("hunter2"), "{error}");
    }
}
