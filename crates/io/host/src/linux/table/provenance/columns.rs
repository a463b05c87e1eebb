//! Which file each table's provenance is about.

use std::path::Path;

use catalogue::table::accounts::Account;
use catalogue::table::files::File;
use catalogue::table::kernel::KernelItem;
use catalogue::table::processes::Process;
use catalogue::table::sockets::Socket;
use catalogue::table::startup::Startup;
use catalogue::table::{Row, TEXT_BYTES_MAX};
use values::script::Language;

use super::code;
use super::origins::{MISSING, MODIFIED, Origin, Origins, PACKAGED, UNKNOWN, UNOWNED};
use crate::formats::shell::command_at;
use crate::table::system::disk::{self, shown};
use crate::table::{Gaps, exact_path};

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
            if origins.query.includes("code") {
                self.behaviour = code::of_rule(origins.query, self);
            }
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
        let is_privileged = u32::from_str_radix(&self.mode, 8).is_ok_and(|mode| mode & 0o6000 != 0);
        if is_privileged && self.r#type == "regular" && self.provenance == Some(UNOWNED) {
            self.copy_of = origins.original_of(&path).map(|original| original.path);
        }
        let (query, owners) = (origins.query, &origins.database.owners);
        if let Some(owned) = owners.get(&path) {
            self.package_mode = owned.mode.map(|mode| format!("{mode:04o}"));
            let installed_ms = owners.packages[owned.package].installed_ms;
            self.after_install_ms = installed_ms.map(|at| self.ctime.saturating_mul(1000).saturating_sub(at));
        }
        let is_repointed = self.provenance == Some(PACKAGED)
            && query.fence.layers().is_none()
            && (self.target.as_ref()).is_some_and(|target| code::is_repointed(query, owners, &path, target));
        if is_repointed {
            self.provenance = Some(MODIFIED);
        }
        if query.includes("code") {
            self.replaces = match self.provenance {
                Some(UNOWNED) => code::replaced_by(query, owners, &path),
                _ => is_repointed.then(|| self.path.clone()),
            };
            let is_foreign = matches!(self.provenance, Some(UNOWNED | UNKNOWN | MODIFIED));
            code::describe(self, &path, is_foreign, origins);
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
        if is_here(origins, &self.container) {
            trace_code(self, &exe, origins);
        }
        if origins.query.includes("code") {
            self.behaviour = code::of_process(self);
        }
    }
}

/// Fills `copy_of`, `foreign_program` and `foreign_libraries`.
fn trace_code(row: &mut Process, exe: &Path, origins: &mut Origins<'_>) {
    if row.provenance != Some(PACKAGED) {
        let original = origins
            .original_of(exe)
            .filter(|original| original.added.is_empty());
        row.copy_of = original.map(|original| original.path);
    }
    // BusyBox is whichever program it is called as.
    let program = row
        .cmdline
        .split(' ')
        .next()
        .filter(|_| row.exe.ends_with("/busybox"));
    if is_interpreter(program.unwrap_or(&row.exe)) {
        let mut words = row.cmdline.split(' ').skip(1).take_while(|word| *word != "-c");
        let script = words.find(|word| !word.starts_with('-'));
        let script = script.map(|script| Path::new(&row.cwd).join(script));
        row.foreign_program = script.and_then(|script| foreign(origins, &script, true));
    }
    row.foreign_libraries = row.libraries.clone().map(|mut libraries| {
        libraries.retain(|library| {
            let path = Path::new(library.strip_suffix(" (deleted)").unwrap_or(library));
            matches!(origins.of_file(path).provenance, UNOWNED | MODIFIED | MISSING)
        });
        libraries
    });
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
        let is_loaded = matches!(self.kind, "server_module" | "preload");
        self.foreign_program = (self.command.as_ref().or(self.text.as_ref())).and_then(|line| {
            foreign_in(origins, line, is_loaded).or_else(|| foreign_module(origins, self.kind, line))
        });
        compare_with_original(self, &path, origins);
        if origins.query.includes("code") {
            let is_shipped =
                self.provenance == Some(PACKAGED) || self.copy_of.is_some() || self.added == Some(false);
            self.behaviour = if is_shipped {
                Some(Vec::new())
            } else {
                code::of_startup(self)
            };
        }
    }
}

/// Fills `copy_of`, `added` and `added_block`.
fn compare_with_original(row: &mut Startup, path: &Path, origins: &mut Origins<'_>) {
    // Without a hash the file was not read, and may be secret.
    if row.sha256.is_none() {
        return;
    }
    if let Some(real) = &row.real_path {
        let origin = origins.of_entry(real.as_ref(), true);
        // A changed file has rows of its own, except one that a server reads only through this link.
        if origin.provenance == PACKAGED || origin.provenance == MODIFIED && row.kind != "server_setting" {
            (row.copy_of, row.package) = (Some(real.clone()), origin.package);
        }
    } else if matches!(row.provenance, Some(UNOWNED | MODIFIED))
        && let Some(original) = origins.original_of(path)
    {
        if original.added.is_empty() {
            row.copy_of = Some(original.path);
            row.package.get_or_insert(original.package);
        } else {
            row.added = row.line.map(|line| original.added.contains(&line));
            row.added_block = (row.line)
                .filter(|_| {
                    row.added == Some(true) && matches!(row.kind, "shell" | "sourced" | "rc" | "sshrc")
                })
                .map(|line| command_at(&original.added_text, (line - original.added.start) as usize))
                .filter(|block| block.len() <= TEXT_BYTES_MAX)
                .map(str::to_owned);
            // A removal goes by the text, so it would also take the package's own line.
            let is_one_line = row
                .added_block
                .as_ref()
                .is_none_or(|block| !block.trim().contains('\n'));
            if is_one_line && row.line.is_some_and(|line| original.repeated.contains(&line)) {
                (row.added, row.added_block) = (None, None);
            }
        }
    }
}

fn cells(origin: Origin) -> (Option<&'static str>, Option<String>) {
    (Some(origin.provenance), origin.package)
}

/// Whether a process of this container has the files that the query reads. The host's say nothing about a container.
fn is_here(origins: &Origins<'_>, container: &str) -> bool {
    container
        == origins
            .query
            .fence
            .examined()
            .map_or("", |known| &known.summary.id)
}

fn of_running(origins: &mut Origins<'_>, exe: &Path, container: &str) -> Origin {
    match is_here(origins, container) {
        true => origins.of_file(exe),
        false => Origin::bare(UNKNOWN),
    }
}

/// The first program, script or library in a command that is not as a package ships it.
///
/// `is_loaded`: each file that the line names is code.
fn foreign_in(origins: &mut Origins<'_>, command: &str, is_loaded: bool) -> Option<String> {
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
        let is_code = is_loaded
            || is_interpreter(previous)
            || word.split('.').any(|part| matches!(part, "so" | "ko" | "sh"));
        foreign(origins, word.as_ref(), is_code)
    })
}

/// The module that a line of PAM, nginx or PHP names without its folder, if it is not as a package ships it.
fn foreign_module(origins: &mut Origins<'_>, kind: &str, command: &str) -> Option<String> {
    let folders: &[&str] = match kind {
        "pam" => &["usr/lib/*/security", "usr/lib*/security", "lib*/security"],
        "server_module" => &["usr/lib*/php/*", "usr/share/nginx", "etc/httpd"],
        _ => return None,
    };
    let name = command
        .split_whitespace()
        .find(|word| kind == "pam" || !word.ends_with("_module"))?;
    let name = format!("{}.so", name.trim_matches(['"', ';']).trim_end_matches(".so"));
    let key = (kind == "pam", name);
    if let Some(known) = origins.database.loaded_modules.get(&key) {
        return known.clone();
    }
    let (query, unnamed) = (origins.query, &mut Gaps::default());
    let pattern = |folder| format!("{folder}/{}", key.1);
    let mut nodes =
        (folders.iter()).flat_map(|folder| disk::find(query, Path::new("/"), &pattern(folder), unnamed));
    let found = nodes.find_map(|node| foreign(origins, &node.path, true));
    origins.database.loaded_modules.insert(key, found.clone());
    found
}

/// The file that a path leads to, if it is code and is not as a package ships it.
fn foreign(origins: &mut Origins<'_>, path: &Path, is_code: bool) -> Option<String> {
    let real = origins.query.fence.resolve(path).ok()?;
    let is_executable = origins.query.fence.open_file(&real).ok()?.stat.st_mode & 0o111 != 0;
    ((is_code || is_executable) && matches!(origins.of_entry(&real, true).provenance, UNOWNED | MODIFIED))
        .then(|| shown(real))
}

/// Whether a program runs the file after it, whatever the mode of that file.
fn is_interpreter(program: &str) -> bool {
    Language::of_interpreter(program).is_some()
}
