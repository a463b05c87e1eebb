//! The system's own programs and shell scripts on a machine.

use crate::{Launch, Machine, WorldError};

impl Launch {
    /// A program of the distribution. The user's search path, language and proxy do not apply.
    pub(crate) fn system(program: &str, arguments: &[&str]) -> Launch {
        Launch::program(program, arguments.iter().copied())
            .with_env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .with_env("LC_ALL", "C.UTF-8")
            .with_env("http_proxy", "")
            .with_env("https_proxy", "")
            .with_env("HTTP_PROXY", "")
            .with_env("HTTPS_PROXY", "")
    }

    /// A Bash script that stops at the first command that fails.
    pub fn shell(script: &str) -> Launch {
        Launch::system("bash", &["-euc", script])
    }
}

impl Machine {
    /// Runs a Bash script on the machine, and returns its standard output. The script must succeed.
    pub async fn shell(&self, script: &str) -> Result<String, WorldError> {
        self.stdout_of(Launch::shell(script)).await
    }

    /// Runs a program on the machine, and returns its standard output. The program must succeed.
    pub async fn stdout_of(&self, launch: Launch) -> Result<String, WorldError> {
        let command = launch.args.join(" ");
        let output = self.run(launch).await?;
        if output.exit.code == Some(0) {
            return Ok(output.stdout);
        }
        Err(WorldError::Machine {
            machine: self.name().to_owned(),
            what: format!(
                "`{command}` ended with {}: {}{}",
                output.exit, output.stdout, output.stderr
            ),
        })
    }
}
