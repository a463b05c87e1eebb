//! The script that installs a new member on its server.

use std::{fs, io, path::Path, process::Command};

use certs::init::{Cluster, Member};
use data_encoding::BASE64_MIME;
use sha2::{Digest as _, Sha256};

use crate::{
    commands::{enroll_token::shell_word, up::process},
    error::{CliError, Result},
};

const SCRIPT: &str = include_str!("join.sh");
const UNIT: &str = include_str!("../../../../packaging/systemd/cordon-coordinator.service");
const SETUP: &str = include_str!("../../../../packaging/cordon-coordinator-setup");

/// The coordinator of this computer, for a server that has none.
pub struct Program {
    /// Its name in the script. `cordon` is a command that contains the coordinator.
    name: &'static str,
    bytes: Vec<u8>,
}

impl Program {
    /// The separate coordinator is much smaller, so it is preferred if it is of this build.
    pub fn find() -> Result<Program> {
        let is_same_build = |path: &std::path::PathBuf| {
            let said = Command::new(path).arg("--version").output();
            said.is_ok_and(|said| {
                said.stdout
                    .trim_ascii_end()
                    .ends_with(program::version().as_bytes())
            })
        };
        let (name, path) = match process::separate_program().filter(is_same_build) {
            Some(path) => ("cordon-coordinator", path),
            None => match process::program_file()? {
                (path, Some(_)) => ("cordon", path),
                (path, None) => ("cordon-coordinator", path),
            },
        };
        let bytes = fs::read(&path).map_err(|error| CliError::file("read", &path, &error))?;
        Ok(Program { name, bytes })
    }
}

/// The last line calls the script's functions, so a file that was cut short changes nothing on a server.
pub fn write(
    cluster: &Cluster,
    member: &Member,
    home: &Path,
    settings: &str,
    program: &Program,
) -> Result<String> {
    let mut script = SCRIPT.to_owned();
    let mut include = |name: &str, bytes: &[u8]| {
        script += &format!(
            "\nunpack {} {} <<'-END-'\n",
            shell_word(name),
            hex::encode(Sha256::digest(bytes))
        );
        script += &BASE64_MIME.encode(bytes).replace('\r', "");
        script += "-END-\n";
    };
    let mut own = Vec::new();
    read_folder(home, "member", &mut own).map_err(|error| CliError::file("read", home, &error))?;
    for (name, mut bytes) in own {
        if name == "member/coordinator.toml" {
            bytes.extend(settings.as_bytes());
        }
        include(&name, &bytes);
    }
    include("unit", UNIT.as_bytes());
    include("setup", SETUP.as_bytes());
    include(program.name, &program.bytes);
    // With `ssh HOST sh < FILE`, standard input is the script itself.
    let id = shell_word(&cluster.id);
    Ok(script
        + &format!(
            "\n{{ main {id} {} {} </dev/null; }}\n",
            member.raft_id, member.name
        ))
}

/// A member's data belongs to the one process that has written it, so it never travels.
fn read_folder(folder: &Path, name: &str, files: &mut Vec<(String, Vec<u8>)>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = format!("{name}/{}", entry.file_name().display());
        match entry.file_type()?.is_dir() {
            true if name == "member/data" => {}
            true => read_folder(&entry.path(), &name, files)?,
            false => files.push((name, fs::read(entry.path())?)),
        }
    }
    Ok(())
}
