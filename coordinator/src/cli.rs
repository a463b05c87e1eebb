//! `cordon-coordinator`: arguments, logging, signals, exit codes.
//!
//! | code | meaning |
//! |---|---|
//! | 0 | stopped as asked, or the configuration is good |
//! | 2 | the arguments or the configuration are wrong |
//! | 3 | the data folder is refused: of another cluster or node, damaged, in use |
//! | 4 | a port is in use, or an address cannot be listened on |
//! | 5 | the identity is refused: missing, somebody else's, expired, or its keys are readable by others |
//! | 70 | an internal error: the log says which |

use std::ffi::OsString;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{CommandFactory as _, Parser, Subcommand};
use tracing_subscriber::EnvFilter;

use crate::app::{self, App, StartError};
use crate::config::{Config, ConfigError};
use crate::identity::Credentials;

/// Wrong arguments or configuration.
pub const EXIT_USAGE: u8 = 2;
/// The data folder is refused.
pub(crate) const EXIT_DATA: u8 = 3;
/// A port is in use.
pub(crate) const EXIT_PORT: u8 = 4;
/// The identity is refused.
pub const EXIT_IDENTITY: u8 = 5;
/// An internal error.
pub(crate) const EXIT_INTERNAL: u8 = 70;

/// A member of a Cordon coordinator cluster.
#[derive(Debug, Parser)]
#[command(name = "cordon-coordinator", version = env!("CORDON_VERSION"), about)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Verb>,
    /// The configuration file.
    #[arg(
        long,
        value_name = "FILE",
        default_value = "/etc/cordon/coordinator.toml",
        global = true
    )]
    config: PathBuf,
    /// What to log, on stderr, such as `info` or `coordinator=debug`.
    #[arg(
        long,
        value_name = "FILTER",
        env = "CORDON_LOG",
        default_value = "info",
        global = true
    )]
    log: String,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Runs the coordinator. This is the default. SIGHUP reloads its configuration.
    Run,
    /// Checks the configuration, the secrets and certificates that it names, and the identity. Starts nothing.
    Check,
    /// Writes the man pages into a folder.
    #[command(hide = true)]
    Manual { dir: PathBuf },
    /// Prints the completions for a shell.
    #[command(hide = true)]
    Completions { shell: clap_complete::Shell },
}

/// Runs the program; the first argument is its name.
pub fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let arguments = match Arguments::try_parse_from(arguments) {
        Ok(arguments) => arguments,
        Err(error) => {
            // Help and version output are not errors, and go to stdout.
            let code = if error.use_stderr() { EXIT_USAGE } else { 0 };
            if error.print().is_err() {
                return ExitCode::from(EXIT_INTERNAL);
            }
            return ExitCode::from(code);
        }
    };
    let outcome = match arguments.command.unwrap_or(Verb::Run) {
        Verb::Run => run(&arguments.config, &arguments.log),
        Verb::Check => check(&arguments.config),
        Verb::Manual { dir } => write_manual(&dir),
        Verb::Completions { shell } => print_completions(shell),
    };
    let Err(Failure(code, message)) = outcome else {
        return ExitCode::SUCCESS;
    };
    // If stderr is closed, there is nowhere to report the error.
    let _ = writeln!(std::io::stderr(), "cordon-coordinator: {message}");
    ExitCode::from(code)
}

/// An exit code and its message.
struct Failure(u8, String);

impl From<StartError> for Failure {
    fn from(error: StartError) -> Failure {
        Failure(error.exit_code(), error.to_string())
    }
}

impl From<ConfigError> for Failure {
    fn from(error: ConfigError) -> Failure {
        let code = if error.is_about_credentials() {
            EXIT_IDENTITY
        } else {
            EXIT_USAGE
        };
        Failure(code, error.to_string())
    }
}

fn run(file: &Path, log: &str) -> Result<(), Failure> {
    start_logging(log).map_err(|error| Failure(EXIT_USAGE, error))?;
    let config = Config::load(file)?;
    program::daemon::log_start(env!("CORDON_VERSION"));
    let runtime = app::runtime().map_err(|error| Failure(EXIT_INTERNAL, error.to_string()))?;
    let outcome = runtime.block_on(async {
        let app = App::start(config).await?;
        // Keep serving even if stdout is closed.
        let _ = writeln!(std::io::stdout(), "{}", app.ready_line());
        program::daemon::notify_ready();
        app.run(file).await
    });
    runtime.shutdown_timeout(std::time::Duration::from_secs(2));
    Ok(outcome?)
}

fn check(file: &Path) -> Result<(), Failure> {
    let config = Config::load(file)?;
    Credentials::load(&config).map_err(StartError::from)?;
    let Config {
        name, node, cluster, ..
    } = config;
    let line = format!(
        "{} is good: node {name} (raft id {}) of cluster {cluster}\n",
        file.display(),
        node.0
    );
    print(line.as_bytes())
}

fn write_manual(dir: &Path) -> Result<(), Failure> {
    std::fs::create_dir_all(dir)
        .and_then(|()| clap_mangen::generate_to(Arguments::command(), dir))
        .map_err(|error| {
            Failure(
                EXIT_USAGE,
                format!("cannot write man pages to {}: {error}", dir.display()),
            )
        })
}

fn print_completions(shell: clap_complete::Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(
        shell,
        &mut Arguments::command(),
        "cordon-coordinator",
        &mut script,
    );
    print(&script)
}

fn print(bytes: &[u8]) -> Result<(), Failure> {
    match std::io::stdout().write_all(bytes) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(Failure(EXIT_INTERNAL, error.to_string()))
        }
        _ => Ok(()),
    }
}

fn start_logging(filter: &str) -> Result<(), String> {
    let filter = EnvFilter::try_new(filter).map_err(|error| {
        format!("--log {filter:?}: {error}\n  help: give a level such as info, or module=level pairs")
    })?;
    let started = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(false)
        // The logger would report its errors on the failed stream, which would end the process.
        .log_internal_errors(false)
        .try_init();
    // A program that embeds this library may have set up logging already.
    if let Err(error) = started {
        tracing::debug!(%error, "logging was started before");
    }
    Ok(())
}
