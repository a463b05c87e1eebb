//! The coordinator of `up`: its service if one is installed, and otherwise a background process.
//!
//! Such a process holds a lock on the file with its id. So the id is used only while it is still that process's own.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use super::systemd::{Systemd, Unit};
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
    /// It is no member any more.
    Removed,
}

pub struct Coordinator {
    home: PathBuf,
    pid_file: PathBuf,
    log: PathBuf,
    dir: PathBuf,
}

impl Coordinator {
    pub fn of(dir: &Path) -> Coordinator {
        Coordinator {
            home: dir.join("coordinators").join(super::MEMBER),
            pid_file: dir.join("coordinator.pid"),
            log: dir.join("coordinator.log"),
            dir: dir.to_owned(),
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
        match self.service() {
            Some(systemd) => systemd.pid(Unit::Coordinator),
            None => self.background_pid(),
        }
    }

    fn service(&self) -> Option<Systemd> {
        Systemd::of(&self.dir).filter(|systemd| systemd.has(Unit::Coordinator))
    }

    fn background_pid(&self) -> Result<Option<i32>> {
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
        if let Some(systemd) = self.service() {
            return systemd.start(Unit::Coordinator);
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
        if let Some(systemd) = self.service() {
            return systemd.stop(Unit::Coordinator);
        }
        let Some(pid) = self.background_pid()? else {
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

    /// Whether any process has opened the coordinator's data, whoever started it.
    pub fn is_data_in_use(&self) -> bool {
        let lock = File::open(self.home.join("data/raft/LOCK"));
        lock.is_ok_and(|lock| matches!(lock.try_lock(), Err(TryLockError::WouldBlock)))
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
            // Nothing starts it at boot, and `cordon status` is to say so.
            .env("CORDON_ENABLED_BY", "")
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

/// The command that runs a coordinator.
pub fn program() -> io::Result<Command> {
    let (file, argument) = program_file().map_err(|error| io::Error::other(error.what))?;
    let mut command = Command::new(file);
    command.args(argument);
    Ok(command)
}

/// The coordinator's program, and the argument that selects it there. A build with the demo contains the coordinator,
/// which is then certain to be of the same version.
pub fn program_file() -> Result<(PathBuf, Option<&'static str>)> {
    if cfg!(feature = "demo") {
        return Ok((own_file()?, Some("__coordinator")));
    }
    let file = separate_program()
        .ok_or_else(|| CliError::invalid("cannot find `cordon-coordinator` in your PATH"))?;
    Ok((file, None))
}

/// The `cordon-coordinator` beside this program, or else in the PATH.
pub fn separate_program() -> Option<PathBuf> {
    let beside = own_file().ok().map(|own| own.with_file_name(""));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = beside.into_iter().chain(std::env::split_paths(&path));
    let mut files = folders.map(|folder| folder.join("cordon-coordinator"));
    files.find(|file| file.is_absolute() && file.is_file())
}

pub fn own_file() -> Result<PathBuf> {
    std::env::current_exe()
        .map_err(|error| CliError::invalid(format!("cannot find this program's file: {error}")))
}

fn refused(what: String) -> CliError {
    CliError::new(exit_codes::REFUSED, what)
}
