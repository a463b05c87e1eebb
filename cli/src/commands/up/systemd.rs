//! The units of `up`. Root gets system units, and other users get units of their own manager, so that they need no `sudo`
//! for `up` and `down`. A unit names its cluster's folder, and only that folder's commands touch it.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use certs::files;

use super::process::State;
use crate::{
    commands::{confirm::can_ask, local::system},
    error::{CliError, Result},
    exit_codes,
    output::print_stderr,
};

/// Begins the first line of a unit, and the folder follows.
const MARK: &str = "# Written by `cordon up` for ";
/// How long a user's manager may take to start.
const MANAGER_WITHIN: Duration = Duration::from_secs(30);

#[derive(Clone, Copy)]
pub enum Unit {
    Coordinator,
    Console,
}

impl Unit {
    /// Not the names of the packages' units, which belong to other folders and users.
    pub fn name(self) -> &'static str {
        match self {
            Unit::Coordinator => "cordon-up.service",
            Unit::Console => "cordon-up-console.service",
        }
    }
}

/// The manager of this user's services, for one cluster's folder.
pub struct Systemd {
    dir: PathBuf,
    /// None: the system's manager.
    user_home: Option<PathBuf>,
}

impl Systemd {
    /// Changes and asks nothing. None: the user has no home folder for units.
    pub fn of(dir: &Path) -> Option<Systemd> {
        let user_home = match system::is_root() {
            true => None,
            false => Some(env::var_os("HOME")?.into()),
        };
        Some(Systemd {
            // One folder can have several spellings.
            dir: fs::canonicalize(dir).unwrap_or_else(|_| dir.to_owned()),
            user_home,
        })
    }

    pub fn is_system(&self) -> bool {
        self.user_home.is_none()
    }

    /// Whether the unit is installed, and is this folder's.
    pub fn has(&self, unit: Unit) -> bool {
        self.folder_of(unit).is_some_and(|folder| folder == self.dir)
    }

    /// Another cluster's folder that has the units.
    pub fn other_folder(&self) -> Option<PathBuf> {
        let folders = [Unit::Coordinator, Unit::Console].map(|unit| self.folder_of(unit));
        folders
            .into_iter()
            .flatten()
            .find(|folder| *folder != self.dir && folder.exists())
    }

    /// Where programs are kept for the units.
    pub fn programs_folder(&self) -> PathBuf {
        match &self.user_home {
            Some(home) => home.join(".local/lib/cordon-up"),
            None => "/usr/local/lib/cordon-up".into(),
        }
    }

    /// The files without which the unit does not start at boot.
    pub fn enabling_files(&self, unit: Unit, user: &str) -> Vec<PathBuf> {
        let link = self
            .units_folder()
            .join(format!("{}.wants", self.target()))
            .join(unit.name());
        let linger = (!self.is_system()).then(|| linger_file(user));
        [link].into_iter().chain(linger).collect()
    }

    /// The command that shows a unit's log.
    pub fn log_command(&self, unit: Unit) -> String {
        let flag = if self.is_system() { "-u" } else { "--user-unit" };
        format!("journalctl {flag} {}", unit.name().trim_end_matches(".service"))
    }

    /// Makes a user's manager start at boot and outlast the logout, and waits for it.
    pub fn linger(&self, user: &str) -> Result<()> {
        if self.is_system() {
            return Ok(());
        }
        let enable = ["enable-linger", user];
        if !linger_file(user).exists()
            && run(Command::new("loginctl").arg("--no-ask-password").args(enable)).is_err()
        {
            print_stderr(format_args!(
                "So that your services start at boot, this runs `sudo loginctl enable-linger {user}`."
            ));
            let mut sudo = Command::new("sudo");
            run(sudo
                .args((!can_ask()).then_some("-n"))
                .arg("loginctl")
                .args(enable))?;
        }
        let give_up = Instant::now() + MANAGER_WITHIN;
        loop {
            match self.systemctl(&["show", "--property=Version"]) {
                Err(_) if Instant::now() < give_up => std::thread::sleep(Duration::from_millis(200)),
                answered => return answered.map(drop),
            }
        }
    }

    /// Whether the unit is installed with this text.
    pub fn is_current(&self, unit: Unit, text: &str) -> bool {
        fs::read_to_string(self.file(unit)).is_ok_and(|installed| installed == self.whole(text))
    }

    /// Installs the unit, enables it, and returns when it serves. A unit that has changed is restarted.
    pub fn install(&self, unit: Unit, text: &str) -> Result<State> {
        if !self.is_current(unit, text) {
            let folder = self.units_folder();
            fs::create_dir_all(&folder).map_err(|error| CliError::file("make", &folder, &error))?;
            if self.folder_of(unit).is_some() {
                self.stop(unit)?;
            }
            files::replace(&self.file(unit), self.whole(text).as_bytes(), files::PUBLIC_MODE)
                .map_err(|error| CliError::invalid(error.to_string()))?;
            self.systemctl(&["daemon-reload"])?;
        }
        self.systemctl(&["enable", unit.name()])?;
        self.start(unit)
    }

    /// Stops the unit and deletes it, if it is this folder's. False: it was not running.
    pub fn remove(&self, unit: Unit) -> Result<bool> {
        if !self.has(unit) {
            return Ok(false);
        }
        let was_running = self.stop(unit)?;
        self.systemctl(&["disable", unit.name()])?;
        let file = self.file(unit);
        fs::remove_file(&file).map_err(|error| CliError::file("remove", &file, &error))?;
        self.systemctl(&["daemon-reload"])?;
        if !self.has(Unit::Coordinator) && !self.has(Unit::Console) {
            match fs::remove_dir_all(self.programs_folder()) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    return Err(CliError::file("remove", &self.programs_folder(), &error));
                }
                _ => {}
            }
        }
        Ok(was_running)
    }

    pub fn start(&self, unit: Unit) -> Result<State> {
        let was_running = self.pid(unit)?.is_some();
        self.systemctl(&["start", unit.name()]).map_err(|_| {
            let what = format!(
                "{} did not start: `{}` says why",
                unit.name(),
                self.log_command(unit)
            );
            CliError::new(exit_codes::REFUSED, what)
        })?;
        Ok(if was_running {
            State::WasRunning
        } else {
            State::Started
        })
    }

    /// False: it was not running.
    pub fn stop(&self, unit: Unit) -> Result<bool> {
        let was_running = self.pid(unit)?.is_some();
        self.systemctl(&["stop", unit.name()])?;
        Ok(was_running)
    }

    /// None: it is not running.
    pub fn pid(&self, unit: Unit) -> Result<Option<i32>> {
        let said = self.systemctl(&["show", "--property=MainPID", unit.name()])?;
        let pid = said
            .trim()
            .strip_prefix("MainPID=")
            .and_then(|pid| pid.parse().ok());
        Ok(pid.filter(|pid| *pid > 0))
    }

    fn whole(&self, text: &str) -> String {
        format!(
            "{MARK}{}\n# Change it with `systemctl edit`, because `cordon up` writes it again.\n{text}\n[Install]\nWantedBy={}\n",
            self.dir.display(),
            self.target()
        )
    }

    fn folder_of(&self, unit: Unit) -> Option<PathBuf> {
        let text = fs::read_to_string(self.file(unit)).ok()?;
        Some(text.lines().next()?.strip_prefix(MARK)?.into())
    }

    fn file(&self, unit: Unit) -> PathBuf {
        self.units_folder().join(unit.name())
    }

    fn units_folder(&self) -> PathBuf {
        match &self.user_home {
            Some(home) => home.join(".config/systemd/user"),
            None => "/etc/systemd/system".into(),
        }
    }

    fn target(&self) -> &'static str {
        if self.is_system() {
            "multi-user.target"
        } else {
            "default.target"
        }
    }

    fn systemctl(&self, arguments: &[&str]) -> Result<String> {
        let mut command = Command::new("systemctl");
        if !self.is_system() {
            // After `su` or `sudo -u`, these are missing or name another user's manager.
            command.env("XDG_RUNTIME_DIR", format!("/run/user/{}", user_id()?));
            command.env_remove("DBUS_SESSION_BUS_ADDRESS").arg("--user");
        }
        run(command.args(arguments))
    }
}

pub fn user_id() -> Result<String> {
    Ok(run(Command::new("id").arg("-u"))?.trim().to_owned())
}

/// Returns what the command printed.
pub fn run(command: &mut Command) -> Result<String> {
    let words = [command.get_program()].into_iter().chain(command.get_args());
    let line = Vec::from_iter(words.map(|word| word.to_string_lossy())).join(" ");
    let failed = |why: &str| CliError::new(exit_codes::REFUSED, format!("`{line}` failed: {}", why.trim()));
    let output = command
        .stdin(Stdio::null())
        .output()
        .map_err(|error| failed(&error.to_string()))?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(failed(&String::from_utf8_lossy(&output.stderr))),
    }
}

fn linger_file(user: &str) -> PathBuf {
    Path::new("/var/lib/systemd/linger").join(user)
}
