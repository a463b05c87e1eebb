//! Whether `up` installs services, and what they run.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
    time::UNIX_EPOCH,
};

use super::{
    process::{self, Coordinator, State},
    systemd::{self, Systemd, Unit},
};
use crate::{
    commands::local::system,
    error::{CliError, Result},
};

/// A cluster below one of these is an experiment or a test, and may be gone after a reboot.
const TEMPORARY: [&str; 4] = ["/tmp", "/var/tmp", "/dev/shm", "/run"];

/// The default folder of scheduled backups, which a confined service cannot always make itself.
const BACKUPS: &str = "/var/backups/cordon";

/// Why the coordinator runs as a background process.
#[derive(Debug, PartialEq, Eq)]
pub enum NoService {
    Declined,
    NoSystemd,
    /// Tests run `up` in this way, also on computers that people work on.
    OtherHome,
    TemporaryFolder,
    OtherOwner,
    OtherCluster(PathBuf),
    Failed(String),
}

impl NoService {
    pub fn in_words(&self) -> String {
        match self {
            NoService::Declined => "you gave `--no-service`".to_owned(),
            NoService::NoSystemd => "this computer does not run systemd".to_owned(),
            NoService::OtherHome => "$HOME is not your account's home folder".to_owned(),
            NoService::TemporaryFolder => "its folder is a temporary one".to_owned(),
            NoService::OtherOwner => "its folder belongs to another user".to_owned(),
            NoService::OtherCluster(dir) => {
                format!("the service belongs to the cluster in {}", dir.display())
            }
            NoService::Failed(why) => format!("its service could not be set up: {why}"),
        }
    }
}

/// The services of one cluster's folder, on a computer that may have them.
pub struct Services {
    pub systemd: Systemd,
    dir: PathBuf,
    user: String,
    /// The folder with the admin's key.
    identity: PathBuf,
}

impl Services {
    /// Changes nothing before it is certain that this is a real installation.
    pub fn prepare(dir: &Path, identity: &Path) -> std::result::Result<Services, NoService> {
        let failed = |error: CliError| NoService::Failed(error.what);
        let real = |path: &Path| fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        // In a PID namespace, the folder can be that of the computer around it.
        let first_process = fs::read_to_string("/proc/1/comm");
        if !Path::new("/run/systemd/system").exists()
            || first_process.is_ok_and(|name| name.trim() != "systemd")
        {
            return Err(NoService::NoSystemd);
        }
        let (user, account_home) = account().map_err(failed)?;
        let home = env::var_os("HOME").map(|home| real(home.as_ref()));
        check_place(
            &real(dir),
            home.as_deref(),
            &real(&account_home),
            &real(&env::temp_dir()),
        )?;
        if !fs::metadata(dir).is_ok_and(|folder| system::is_own(&folder)) {
            return Err(NoService::OtherOwner);
        }
        let systemd = Systemd::of(dir).ok_or(NoService::OtherHome)?;
        if let Some(other) = systemd.other_folder() {
            return Err(NoService::OtherCluster(other));
        }
        quoted(dir).and_then(|_| systemd.linger(&user)).map_err(failed)?;
        Ok(Services {
            systemd,
            dir: dir.to_owned(),
            user,
            identity: real(identity),
        })
    }

    /// Runs the coordinator as a service, in the place of a background process.
    pub fn start_coordinator(&self) -> Result<State> {
        let coordinator = Coordinator::of(&self.dir);
        let (file, argument) = process::program_file()?;
        let enabling = self.systemd.enabling_files(Unit::Coordinator, &self.user);
        let enabling = Vec::from_iter(enabling.iter().map(|file| file.display().to_string())).join(":");
        let settings = format!(
            "Environment={}\n\
             ExecReload=/bin/sh -c 'kill -HUP $MAINPID'\n\
             # Opening a large state takes time.\n\
             TimeoutStartSec=10min\n\
             OOMPolicy=continue\n\
             # Each agent holds a connection.\n\
             LimitNOFILE=524288\n",
            quoted(format!("CORDON_ENABLED_BY={enabling}"))?
        );
        let arguments = format!(
            "{} --config {}",
            argument.unwrap_or_default(),
            quoted(coordinator.config())?
        );
        let text = self.unit(Unit::Coordinator, &file, arguments.trim_start(), &settings)?;
        if self.systemd.is_system() && !Path::new(BACKUPS).exists() {
            certs::files::make_private_folder(BACKUPS.as_ref()).map_err(super::invalid)?;
        }
        if !self.systemd.has(Unit::Coordinator) {
            coordinator.stop()?;
        }
        self.systemd.install(Unit::Coordinator, &text)
    }

    /// The console reads its URL only when it starts. So the unit names the URL, and changes with it.
    pub fn start_console(&self, url: &str, arguments: &[String]) -> Result<()> {
        let arguments: Result<Vec<String>> = arguments.iter().map(quoted).collect();
        let settings = format!(
            "# It serves {}.\nLimitNOFILE=8192\n# Its memory has the keys of sessions.\nLimitCORE=0\n",
            quoted(url)?
        );
        let text = self.unit(
            Unit::Console,
            &process::own_file()?,
            &arguments?.join(" "),
            &settings,
        )?;
        self.systemd.install(Unit::Console, &text).map(drop)
    }

    fn unit(&self, unit: Unit, program: &Path, arguments: &str, settings: &str) -> Result<String> {
        let (description, after) = match unit {
            Unit::Coordinator => ("Cordon coordinator", ""),
            Unit::Console => ("Cordon console for the team", Unit::Coordinator.name()),
        };
        let (program, build) = self.keep(program)?;
        let mut text = format!(
            "[Unit]\n\
             Description={description}\n\
             Wants=network-online.target\n\
             After=network-online.target {after}\n\
             RequiresMountsFor={dir}\n\
             StartLimitIntervalSec=0\n\
             \n\
             [Service]\n\
             Type=notify\n\
             # The program's size and time: {build}.\n\
             ExecStart={program} {arguments}\n\
             Restart=on-failure\n\
             RestartSec=2\n\
             # A wrong configuration needs a person.\n\
             RestartPreventExitStatus=2\n\
             UMask=0077\n\
             NoNewPrivileges=yes\n\
             {settings}",
            dir = quoted(&self.dir)?,
            program = quoted(program)?,
        );
        // A user's manager cannot be relied on to confine its services.
        if self.systemd.is_system() {
            text += "CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_NET_BIND_SERVICE\nProtectSystem=full\nPrivateDevices=yes\n";
            text += &format!("ReadWritePaths={}\n", quoted(&self.dir)?);
            for keys in [
                self.dir.join("ca"),
                self.dir.join("operators"),
                self.identity.clone(),
            ] {
                text += &format!("InaccessiblePaths={}\n", quoted(format!("-{}", keys.display()))?);
            }
        }
        Ok(text)
    }

    /// Where the service finds this program, and a text that changes with it. A build folder may be cleaned at any time,
    /// so a program is copied unless it is installed for the whole system.
    fn keep(&self, program: &Path) -> Result<(PathBuf, String)> {
        let copying = || {
            let source = fs::metadata(program)?;
            let modified = source.modified()?;
            let seconds = modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
            let build = format!("{} {seconds}", source.len());
            if program.starts_with("/usr/bin") || program.starts_with("/usr/local/bin") {
                return Ok((program.to_owned(), build));
            }
            let folder = self.systemd.programs_folder();
            let copy = folder.join(program.file_name().unwrap_or_default());
            let is_same = |old: fs::Metadata| {
                old.len() == source.len() && old.modified().is_ok_and(|at| at == modified)
            };
            if !fs::metadata(&copy).is_ok_and(is_same) {
                fs::create_dir_all(&folder)?;
                let new = tempfile::NamedTempFile::new_in(&folder)?;
                fs::copy(program, new.path())?;
                new.as_file().set_modified(modified)?;
                new.as_file().sync_all()?;
                new.persist(&copy)?;
            }
            Ok((copy, build))
        };
        copying().map_err(|error: std::io::Error| CliError::file("copy", program, &error))
    }
}

/// The name and the home folder of this process's user, whatever the environment says.
fn account() -> Result<(String, PathBuf)> {
    let entry = systemd::run(Command::new("getent").args(["passwd", &systemd::user_id()?]))?;
    match entry.split(':').collect::<Vec<_>>()[..] {
        [name, _, _, _, _, home, ..] => Ok((name.to_owned(), home.into())),
        _ => Err(CliError::invalid("your account has no home folder")),
    }
}

fn check_place(
    dir: &Path,
    home: Option<&Path>,
    account_home: &Path,
    temporary: &Path,
) -> std::result::Result<(), NoService> {
    if home != Some(account_home) {
        return Err(NoService::OtherHome);
    }
    match dir.starts_with(temporary) || TEMPORARY.iter().any(|folder| dir.starts_with(folder)) {
        true => Err(NoService::TemporaryFolder),
        false => Ok(()),
    }
}

/// One word of a unit. The characters that systemd would interpret are refused, because its settings differ in them.
fn quoted(word: impl AsRef<Path>) -> Result<String> {
    let word = word.as_ref();
    let is_special = |c: char| c.is_control() || "\"'\\$%".contains(c);
    match word.to_str().filter(|text| !text.contains(is_special)) {
        Some(text) => Ok(format!("\"{text}\"")),
        None => Err(CliError::invalid(format!(
            "a unit cannot name {}, which has a quotation mark, `\\`, `$`, `%` or a character that is no text",
            word.display()
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_needs_the_real_home_and_a_lasting_folder() {
        let check = |dir: &str, home: Option<&str>| {
            check_place(
                dir.as_ref(),
                home.map(Path::new),
                "/home/ada".as_ref(),
                "/scratch".as_ref(),
            )
        };
        assert_eq!(check("/home/ada/.local/share/cordon", Some("/home/ada")), Ok(()));
        assert_eq!(check("/srv/cordon", Some("/home/ada")), Ok(()));
        for home in [Some("/home/ada/project/target/tmp/home"), Some("/tmp/home"), None] {
            assert_eq!(check("/srv/cordon", home), Err(NoService::OtherHome));
        }
        for dir in ["/tmp/cordon", "/scratch/cordon"] {
            assert_eq!(check(dir, Some("/home/ada")), Err(NoService::TemporaryFolder));
        }
    }

    #[test]
    fn service_quotes_spaces_and_refuses_what_systemd_interprets() {
        assert_eq!(quoted("/srv/my cluster").unwrap(), "\"/srv/my cluster\"");
        for word in ["/srv/%h", "/srv/$HOME", "/srv/a\nExecStart=", "/srv/\""] {
            assert!(quoted(word).is_err(), "{word}");
        }
    }
}
