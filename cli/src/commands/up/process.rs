//! The coordinator of `up` as a background process.
//!
//! The process holds a lock on the file with its id. So the id is used only while it is still that process's own.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use crate::{
    commands::local::system,
    error::{CliError, Result},
    exit_codes,
};

/// How long a coordinator may take to stop.
const STOP_WITHIN: Duration = Duration::from_secs(60);
/// How many lines of the log an error shows.
const LOG_LINES: usize = 5;

/// What [`Coordinator::start`] found.
#[derive(PartialEq, Eq)]
pub enum State {
    Started,
    WasRunning,
    /// `cordon-coordinator-setup` has moved its folder.
    Moved,
}

pub struct Coordinator {
    home: PathBuf,
    pid_file: PathBuf,
    log: PathBuf,
}

impl Coordinator {
    pub fn of(dir: &Path) -> Coordinator {
        Coordinator {
            home: dir.join("coordinators").join(super::MEMBER),
            pid_file: dir.join("coordinator.pid"),
            log: dir.join("coordinator.log"),
        }
    }

    pub fn config(&self) -> PathBuf {
        self.home.join("coordinator.toml")
    }

    /// Asks the coordinator to read its configuration again. False: it is not running.
    pub fn reload(&self) -> Result<bool> {
        let Some(pid) = self.pid()? else { return Ok(false) };
        system::ask_to_reload(pid)
            .map_err(|error| refused(format!("cannot signal the coordinator: {error}")))?;
        Ok(true)
    }

    /// None: the coordinator is not running.
    pub fn pid(&self) -> Result<Option<i32>> {
        if self.lock()?.is_some() {
            return Ok(None);
        }
        let id = CliError::read("read", &self.pid_file)?;
        let pid = id.parse().ok().filter(|id| *id > 0);
        pid.map(Some)
            .ok_or_else(|| refused("the coordinator is just starting".to_owned()).with_hint("try again"))
    }

    /// Returns when the coordinator listens.
    pub fn start(&self) -> Result<State> {
        if !self.home.exists() {
            return Ok(State::Moved);
        }
        let Some(lock) = self.lock()? else {
            return Ok(State::WasRunning);
        };
        let log_start = fs::metadata(&self.log).map_or(0, |log| log.len());
        let is_ready = self.spawn(lock).map_err(|error| {
            CliError::invalid(format!("cannot start the coordinator: {error}"))
                .with_hint("check that `cordon-coordinator` is installed")
        })?;
        if is_ready {
            return Ok(State::Started);
        }
        let log = fs::read(&self.log).map_err(|error| CliError::file("read", &self.log, &error))?;
        let log = String::from_utf8_lossy(log.get(log_start as usize..).unwrap_or_default());
        let lines: Vec<&str> = log.lines().collect();
        let last = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
        Err(CliError::new(
            exit_codes::REFUSED,
            format!("the coordinator did not start:\n{last}"),
        )
        .with_hint(format!("its log is {}", self.log.display())))
    }

    /// Returns when the coordinator has ended. False: it was not running.
    pub fn stop(&self) -> Result<bool> {
        let Some(pid) = self.pid()? else {
            return match self.home.exists() {
                true => Ok(false),
                false => Err(refused("the coordinator is a service now".to_owned())
                    .with_hint("stop it with `systemctl stop cordon-coordinator`")),
            };
        };
        system::ask_to_stop(pid).map_err(|error| refused(format!("cannot stop process {pid}: {error}")))?;
        let give_up = Instant::now() + STOP_WITHIN;
        while self.lock()?.is_none() {
            if Instant::now() >= give_up {
                return Err(
                    refused(format!("the coordinator did not stop within {STOP_WITHIN:?}"))
                        .with_hint(format!("`kill -KILL {pid}` ends it, and loses nothing")),
                );
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(true)
    }

    /// None: the coordinator runs.
    fn lock(&self) -> Result<Option<File>> {
        let failed = |error: &io::Error| CliError::file("lock", &self.pid_file, error);
        let file = OpenOptions::new().create(true).append(true).open(&self.pid_file);
        let file = file.map_err(|error| failed(&error))?;
        match file.try_lock() {
            Ok(()) => file
                .set_len(0)
                .map(|()| Some(file))
                .map_err(|error| failed(&error)),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(failed(&error)),
        }
    }

    /// Whether the new process said that it is ready, and did not end instead.
    fn spawn(&self, mut lock: File) -> io::Result<bool> {
        let mut child = system::detach(&mut program()?)
            .arg("--config")
            .arg(self.config())
            .current_dir("/")
            .env_remove(crate::commands::passphrase::VARIABLE)
            // The process inherits the lock with its standard input.
            .stdin(lock.try_clone()?)
            .stdout(Stdio::piped())
            .stderr(OpenOptions::new().create(true).append(true).open(&self.log)?)
            .spawn()?;
        write!(lock, "{}", child.id())?;
        let ready = child
            .stdout
            .take()
            .and_then(|out| BufReader::new(out).lines().next());
        if ready.is_none() {
            child.wait()?;
        }
        Ok(ready.is_some())
    }
}

/// A build with the demo contains the coordinator, which is then certain to be of the same version.
pub fn program() -> io::Result<Command> {
    if !cfg!(feature = "demo") {
        return Ok(Command::new("cordon-coordinator"));
    }
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("__coordinator");
    Ok(command)
}

fn refused(what: String) -> CliError {
    CliError::new(exit_codes::REFUSED, what)
}
