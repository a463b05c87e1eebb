//! The command line of a daemon: exit codes, output, and the commands that packages are built with.

use std::ffi::OsString;
use std::io::{ErrorKind, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

/// An error with its exit code.
#[derive(Debug)]
pub struct Failed {
    /// The program's exit code.
    pub code: u8,
    /// What is wrong, and how to fix it.
    pub message: String,
}

impl Failed {
    /// An error that ends the program with this code.
    pub fn new(code: u8, error: impl ToString) -> Failed {
        Failed {
            code,
            message: error.to_string(),
        }
    }
}

/// Parses the arguments, of which the first is the program's name, and runs the program. Wrong arguments exit with 2.
pub fn run<A: Parser>(
    arguments: impl Iterator<Item = OsString>,
    program: impl FnOnce(A) -> Result<(), Failed>,
) -> ExitCode {
    // If the output is closed, there is nowhere to report that.
    match A::try_parse_from(arguments).map(program) {
        Ok(Ok(())) => ExitCode::SUCCESS,
        Ok(Err(Failed { code, message })) => {
            let _ = writeln!(std::io::stderr(), "{}: {message}", A::command().get_name());
            ExitCode::from(code)
        }
        // To clap, the help and the version are errors too.
        Err(error) => {
            let _ = error.print();
            ExitCode::from(if error.use_stderr() { 2 } else { 0 })
        }
    }
}

/// Writes to standard output. A reader that has left is no error.
///
/// # Errors
/// Any other error of the output.
pub fn print(bytes: &[u8]) -> std::io::Result<()> {
    match std::io::stdout().write_all(bytes) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

// No doc comment: clap would show it as the description of the program.
#[derive(Debug, Subcommand)]
pub enum Packaging {
    /// Write the man pages into a folder
    #[command(hide = true)]
    Manual { dir: PathBuf },
    /// Print the completions for a shell
    #[command(hide = true)]
    Completions { shell: clap_complete::Shell },
}

impl Packaging {
    /// Writes the man pages or the completions of the program whose arguments are `A`.
    ///
    /// # Errors
    /// They cannot be written.
    pub fn run<A: Parser>(self) -> Result<(), String> {
        match self {
            Packaging::Manual { dir } => std::fs::create_dir_all(&dir)
                .and_then(|()| {
                    let mut command = A::command().disable_help_subcommand(true);
                    command.build();
                    write_man_pages(&command, &dir)
                })
                .map_err(|error| format!("cannot write man pages to {}: {error}", dir.display())),
            Packaging::Completions { shell } => {
                // Not straight to the output: the generator panics on a closed pipe.
                let mut script = Vec::new();
                clap_complete::generate(shell, &mut A::command(), A::command().get_name(), &mut script);
                print(&script).map_err(|error| error.to_string())
            }
        }
    }
}

/// Daemons belong in section 8. In section 1, `cordon-agent release` and `cordon agent release` would share a file.
fn write_man_pages(command: &clap::Command, dir: &std::path::Path) -> std::io::Result<()> {
    clap_mangen::Man::new(command.clone())
        .section("8")
        .generate_to(dir)?;
    let mut shown = command.get_subcommands().filter(|command| !command.is_hide_set());
    shown.try_for_each(|command| write_man_pages(command, dir))
}
