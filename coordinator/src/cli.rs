//! `cordon-coordinator`: arguments, logging, signals, exit codes.
//!
//! | code | meaning |
//! |---|---|
//! | 0 | stopped as asked, or the configuration is good |
//! | 2 | the arguments or the configuration are wrong |
//! | 3 | the data folder is refused: of another cluster or node, damaged, in use |
//! | 4 | a port is in use, or an address cannot be listened on |
//! | 5 | the identity is refused: missing, somebody else's, expired, or its keys are readable by others |
//! | 10 | `backup` wrote its file, which lacks evidence or events |
//! | 70 | an internal error: the log says which |

use std::ffi::OsString;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use program::command_line::{self, Failed, Packaging};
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
/// A backup was written, and lacks something.
const EXIT_INCOMPLETE: u8 = 10;
/// An internal error.
pub(crate) const EXIT_INTERNAL: u8 = 70;

/// A member of a Cordon coordinator cluster.
#[derive(Debug, Parser)]
#[command(name = "cordon-coordinator", version = program::version(), about)]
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
    /// Writes a backup from the disk of this coordinator, which must be stopped.
    ///
    /// This is for a cluster that has lost its majority: `cordon cluster restore` founds a new one from the file. While
    /// the cluster works, use `cordon cluster backup`.
    Backup {
        /// The file to write. It must not exist.
        file: PathBuf,
        /// Encrypts the backup with the passphrase in the first line of this file.
        #[arg(long, value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
    },
    #[command(flatten)]
    Packaging(Packaging),
}

/// The command line as data.
pub fn grammar() -> clap::Command {
    <Arguments as clap::CommandFactory>::command()
}

/// Runs the program; the first argument is its name.
pub fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    command_line::run(arguments, |arguments: Arguments| {
        match arguments.command.unwrap_or(Verb::Run) {
            Verb::Run => run(&arguments.config, &arguments.log),
            Verb::Check => check(&arguments.config),
            Verb::Backup {
                file,
                passphrase_file,
            } => back_up(&arguments.config, &file, passphrase_file.as_deref()),
            Verb::Packaging(command) => command
                .run::<Arguments>()
                .map_err(|error| Failed::new(EXIT_USAGE, error)),
        }
    })
}

impl From<StartError> for Failed {
    fn from(error: StartError) -> Failed {
        Failed::new(error.exit_code(), error)
    }
}

impl From<ConfigError> for Failed {
    fn from(error: ConfigError) -> Failed {
        match error.is_about_credentials() {
            true => Failed::new(EXIT_IDENTITY, error),
            false => Failed::new(EXIT_USAGE, error),
        }
    }
}

fn run(file: &Path, log: &str) -> Result<(), Failed> {
    start_logging(log).map_err(|error| Failed::new(EXIT_USAGE, error))?;
    let config = Config::load(file)?;
    program::daemon::log_start();
    let runtime = app::runtime().map_err(|error| Failed::new(EXIT_INTERNAL, error))?;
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

fn check(file: &Path) -> Result<(), Failed> {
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
    command_line::print(line.as_bytes()).map_err(|error| Failed::new(EXIT_INTERNAL, error))
}

fn back_up(config: &Path, file: &Path, passphrase_file: Option<&Path>) -> Result<(), Failed> {
    let written = app::offline_backup::write(&Config::load(config)?, file, passphrase_file)?;
    let backup::About { index, at, .. } = written.about;
    let line = format!(
        "Wrote {}: the cluster as of {at}, log index {index}.\n",
        file.display()
    );
    command_line::print(line.as_bytes()).map_err(|error| Failed::new(EXIT_INTERNAL, error))?;
    match written.contents.gaps().join("; ") {
        gaps if gaps.is_empty() => Ok(()),
        gaps => Err(Failed::new(
            EXIT_INCOMPLETE,
            format!("{gaps}\n  help: the file can be restored all the same"),
        )),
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
