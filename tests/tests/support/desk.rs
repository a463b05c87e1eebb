//! `cordon` as one person or program runs it: with its own configuration, in a folder that all of a test share.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, Command, ExitStatus, Output, Stdio};

use serde_json::Value;
use testbed::{Cluster, Roles, World};

#[derive(Clone)]
pub struct Desk {
    /// The working folder. `cluster` in it is the folder of `cordon init`.
    folder: PathBuf,
    config: PathBuf,
    variables: Vec<(String, String)>,
}

impl Desk {
    /// Starts a cluster with roles on, and returns it with the desk of its first admin.
    pub async fn with_cluster(world: &mut World, size: usize, toml: &str) -> anyhow::Result<(Cluster, Desk)> {
        let cluster = Cluster::prepare_with(world, size, Roles::On).await?;
        cluster.configure(toml)?;
        cluster.launch().await?;
        let admin = Desk::of_admin(world, &cluster);
        Ok((cluster, admin))
    }

    /// The desk of a cluster's first admin.
    pub fn of_admin(world: &World, cluster: &Cluster) -> Desk {
        Desk {
            folder: world.folder().to_owned(),
            config: cluster.operator_home().join("config.toml"),
            variables: Vec::new(),
        }
    }

    /// Somebody else's desk, without a key so far.
    pub fn beside(&self, name: &str) -> Desk {
        Desk {
            folder: self.folder.clone(),
            config: self.folder.join("desks").join(name).join("config.toml"),
            variables: Vec::new(),
        }
    }

    /// A new person with a certificate of the offline CA. `grant` has the last arguments of `user grant`, if any.
    pub fn appoint(&self, name: &str, grant: &str) -> Desk {
        let person = self.beside(name);
        person.ok("auth request --to request.pem");
        self.ok(&format!(
            "operator sign cluster {name} request.pem --to signed.pem"
        ));
        person.ok("auth install signed.pem");
        person.ok("auth whoami");
        if !grant.is_empty() {
            self.ok(&format!("user grant {name} {grant}"));
        }
        person
    }

    /// A new program.
    pub fn add_program(&self, name: &str, grant: &str) -> Desk {
        let program = self.beside(name);
        program.ok("auth request --to request.pem");
        self.ok(&format!("program add {name} request.pem --to signed.pem"));
        program.ok("auth install signed.pem");
        self.ok(&format!("user grant {name} {grant}"));
        program
    }

    /// The same desk with an environment variable.
    pub fn with(&self, name: &str, value: &str) -> Desk {
        let mut desk = self.clone();
        desk.variables.push((name.to_owned(), value.to_owned()));
        desk
    }

    pub fn identity(&self) -> PathBuf {
        self.config.with_file_name("identity")
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn command(&self, line: &str) -> Command {
        let mut command = Command::new(super::executable());
        command
            .args(line.split_whitespace())
            .current_dir(&self.folder)
            .stdin(Stdio::null());
        command
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .env("CORDON_CONFIG", &self.config);
        command.envs(self.variables.iter().cloned());
        command
    }

    pub fn run(&self, line: &str) -> Output {
        self.command(line).output().unwrap()
    }

    /// One process for many commands, which is several times faster.
    pub fn shell(&self) -> io::Result<Shell> {
        let printed = tempfile::NamedTempFile::new()?;
        let mut process = self
            .command("__lines")
            .stdin(Stdio::piped())
            .stdout(File::options().append(true).open(&printed)?)
            .stderr(Stdio::piped())
            .spawn()?;
        Ok(Shell {
            errors: BufReader::new(process.stderr.take().unwrap()),
            process,
            printed,
        })
    }

    /// The command must end with this code, and print these words. Returns all that it printed.
    #[track_caller]
    pub fn check(&self, line: &str, code: i32, words: &str) -> String {
        let output = self.run(line);
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let found = output.status.code();
        assert!(
            found == Some(code) && text.contains(words),
            "{line}: {found:?}\n{text}"
        );
        text
    }

    #[track_caller]
    pub fn ok(&self, line: &str) -> String {
        self.check(line, 0, "")
    }

    #[track_caller]
    pub fn json(&self, line: &str) -> Value {
        let output = self.run(&format!("-o json {line}"));
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Gives a command that waits for approvers, and has these people approve it.
    #[track_caller]
    pub fn approved_by(&self, approvers: &[Desk], line: &str) {
        self.check(line, 6, "approval");
        let id = self.json("approval list")[0]["id"].to_string();
        for approver in approvers {
            approver.ok(&format!("approval approve {id} --reason checked"));
        }
    }

    /// The hours for which the certificate is still valid, rounded.
    #[track_caller]
    pub fn hours_left(&self) -> u64 {
        let leaf = certs::person::certificate(&self.identity()).unwrap().unwrap();
        let left = leaf
            .not_after
            .duration_since(std::time::SystemTime::now())
            .unwrap();
        (left.as_secs() + 1_800) / 3_600
    }
}

/// Runs the commands of a desk in one process. They must not read standard input.
pub struct Shell {
    process: Child,
    errors: BufReader<ChildStderr>,
    printed: tempfile::NamedTempFile,
}

impl Shell {
    pub fn run(&mut self, line: &str) -> io::Result<Output> {
        self.printed.as_file().set_len(0)?;
        writeln!(self.process.stdin.as_mut().unwrap(), "{line}")?;
        let (mut stderr, mut code) = (Vec::new(), [0]);
        self.errors.read_until(0, &mut stderr)?;
        if self.errors.read_exact(&mut code).is_err() {
            let errors = String::from_utf8_lossy(&stderr);
            return Err(io::Error::other(format!("{line}: the process ended\n{errors}")));
        }
        stderr.pop();
        Ok(Output {
            status: ExitStatus::from_raw(i32::from(code[0]) << 8),
            stdout: fs::read(&self.printed)?,
            stderr,
        })
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // `wait` closes standard input, which ends the process.
        self.process.wait().unwrap();
    }
}
