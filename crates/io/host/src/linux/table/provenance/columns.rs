//! Which file each table's provenance is about.

use std::path::Path;

use catalogue::table::accounts::Account;
use catalogue::table::files::File;
use catalogue::table::kernel::KernelItem;
use catalogue::table::processes::Process;
use catalogue::table::sockets::Socket;
use catalogue::table::startup::Startup;
use catalogue::table::{Row, TEXT_BYTES_MAX};

use super::origins::{MISSING, MODIFIED, Origin, Origins, PACKAGED, UNKNOWN, UNOWNED};
use crate::formats::shell::command_at;
use crate::table::exact_path;
use crate::table::system::disk::shown;

/// Programs that run the file after them, whatever its mode. Their names may end in a version.
const INTERPRETERS: [&str; 10] = [
    "sh", "bash", "dash", "zsh", "python", "perl", "php", "ruby", "node", "lua",
];
/// The most paths of one command that are looked at.
const PATHS_MAX: usize = 16;

/// A row with columns of provenance.
pub trait Traced: Row {
    fn trace(&mut self, origins: &mut Origins<'_>);
}

impl Traced for Account {
    fn trace(&mut self, origins: &mut Origins<'_>) {
        if self.kind == "sudo" {
            (self.provenance, self.package) = cells(origins.of_file(self.path.as_ref()));
        }
    }
}

impl Traced for File {
    fn trace(&mut self, origins: &mut Origins<'_>) {
        let path = exact_path(&self.path, self.path_base64.as_deref());
        // A search for unowned files need not hash the others.
        let wants = |provenance| origins.query.wants("provenance", provenance);
        if wants(PACKAGED) || wants(MODIFIED) || !origins.database.owns(&path) {
            (self.provenance, self.package) = cells(origins.of_entry(&path, self.r#type == "regular"));
        }
    }
}

impl Traced for KernelItem {
    fn trace(&mut self, origins: &mut Origins<'_>) {
        if self.kind == "module" {
            (self.provenance, self.package) = cells(origins.database.of_module(&self.name));
        }
    }
}

impl Traced for Process {
    fn trace(&mut self, origins: &mut Origins<'_>) {
        if self.exe.is_empty() {
            return;
        }
        let exe = exact_path(&self.exe, self.exe_base64.as_deref());
        (self.provenance, self.package) = cells(of_running(origins, &exe, &self.container));
        if !self.container.is_empty() {
            return;
        }
        if self.provenance != Some(PACKAGED) {
            let original = origins
                .original_of(&exe)
                .filter(|original| original.added.is_empty());
            self.copy_of = original.map(|original| original.path);
        }
        if is_interpreter(&self.exe) {
            let mut words = self.cmdline.split(' ').skip(1).take_while(|word| *word != "-c");
            let script = words.find(|word| !word.starts_with('-'));
            let script = script.map(|script| Path::new(&self.cwd).join(script));
            self.foreign_program = script.and_then(|script| foreign(origins, &script, true));
        }
        self.foreign_libraries = self.libraries.clone().map(|mut libraries| {
            libraries.retain(|library| {
                let path = Path::new(library.strip_suffix(" (deleted)").unwrap_or(library));
                matches!(origins.of_file(path).provenance, UNOWNED | MODIFIED | MISSING)
            });
            libraries
        });
    }
}

impl Traced for Socket {
    fn trace(&mut self, origins: &mut Origins<'_>) {
        if !self.exe.is_empty() {
            (self.provenance, self.package) = cells(of_running(origins, self.exe.as_ref(), &self.container));
        }
    }
}

impl Traced for Startup {
    fn trace(&mut self, origins: &mut Origins<'_>) {
        let path = exact_path(&self.path, self.path_base64.as_deref());
        (self.provenance, self.package) = cells(origins.of_entry(&path, self.target.is_none()));
        self.foreign_program =
            (self.command.as_ref().or(self.text.as_ref())).and_then(|line| foreign_in(origins, line));
        // Without a hash the file was not read, and may be secret.
        if self.sha256.is_none() {
            return;
        }
        if let Some(real) = &self.real_path {
            let origin = origins.of_entry(real.as_ref(), true);
            if matches!(origin.provenance, PACKAGED | MODIFIED) {
                (self.copy_of, self.package) = (Some(real.clone()), origin.package);
            }
        } else if matches!(self.provenance, Some(UNOWNED | MODIFIED))
            && let Some(original) = origins.original_of(&path)
        {
            if original.added.is_empty() {
                self.copy_of = Some(original.path);
                self.package.get_or_insert(original.package);
            } else {
                self.added = self.line.map(|line| original.added.contains(&line));
                self.added_block = (self.line)
                    .filter(|_| self.added == Some(true) && matches!(self.kind, "shell" | "rc" | "sshrc"))
                    .map(|line| command_at(&original.added_text, (line - original.added.start) as usize))
                    .filter(|block| block.len() <= TEXT_BYTES_MAX)
                    .map(str::to_owned);
                // A removal goes by the text, so it would also take the package's own line.
                let is_one_line = self
                    .added_block
                    .as_ref()
                    .is_none_or(|block| !block.trim().contains('\n'));
                if is_one_line && self.line.is_some_and(|line| original.repeated.contains(&line)) {
                    (self.added, self.added_block) = (None, None);
                }
            }
        }
    }
}

fn cells(origin: Origin) -> (Option<&'static str>, Option<String>) {
    (Some(origin.provenance), origin.package)
}

/// The host's packages say nothing about the programs of a container.
fn of_running(origins: &mut Origins<'_>, exe: &Path, container: &str) -> Origin {
    match container {
        "" => origins.of_file(exe),
        _ => Origin::bare(UNKNOWN),
    }
}

/// The first program, script or library in a command that is not as a package ships it.
fn foreign_in(origins: &mut Origins<'_>, command: &str) -> Option<String> {
    let words = command.split(|letter: char| letter.is_whitespace() || "\"'`;&|()=,:".contains(letter));
    // systemd puts these marks before a program. Other words with a dash are options.
    let words = words.filter_map(|word| match word.trim_start_matches(['-', '@', '+', '!']) {
        path if path.starts_with('/') => Some(path),
        _ => (!word.is_empty() && !word.starts_with('-')).then_some(word),
    });
    let with_previous = words.clone().zip(std::iter::once("").chain(words));
    let mut paths = with_previous
        .filter(|(word, _)| word.starts_with('/'))
        .take(PATHS_MAX);
    paths.find_map(|(word, previous)| {
        let is_code =
            is_interpreter(previous) || word.split('.').any(|part| matches!(part, "so" | "ko" | "sh"));
        foreign(origins, word.as_ref(), is_code)
    })
}

/// The file that a path leads to, if it is code and is not as a package ships it.
fn foreign(origins: &mut Origins<'_>, path: &Path, is_code: bool) -> Option<String> {
    let real = origins.query.fence.resolve(path).ok()?;
    let is_executable = origins.query.fence.open_file(&real).ok()?.stat.st_mode & 0o111 != 0;
    ((is_code || is_executable) && matches!(origins.of_entry(&real, true).provenance, UNOWNED | MODIFIED))
        .then(|| shown(real))
}

fn is_interpreter(program: &str) -> bool {
    let name = program.rsplit('/').next().unwrap_or(program);
    INTERPRETERS.contains(&name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '.'))
}
