//! Follows units, jobs, servers and processes to the folders and the files that they load.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use approval::secrets::covers;
use behaviour::{Language, places, shell};
use catalogue::table::processes::Process;
use catalogue::table::sockets::Socket;
use catalogue::table::startup::Startup;
use rustix::fs::FileType;

use crate::formats::lines::setting;
use crate::formats::settings;
use crate::process::{own_program_id, program_id};
use crate::table::system::disk::{Folder, path_of, shown};
use crate::table::system::owners::Owners;
use crate::table::{Query, Rows, each, exact_path, processes, sockets, startup};

/// Each folder directly beneath one of these is an application, whether or not it runs now.
const SHELVES: [&str; 7] = [
    "/usr/local/lib/node_modules",
    "/usr/lib/node_modules",
    "/usr/local/lib",
    "/usr/share/nginx",
    "/var/www",
    "/opt",
    "/srv",
];
/// Web servers serve these without naming each.
const SERVED: [&str; 2] = ["/home/*/public_html", "/var/lib/tomcat*/webapps"];
/// A folder with one of these is the top of a project.
const MARKERS: [&str; 9] = [
    ".git",
    "Gemfile",
    "composer.json",
    "package.json",
    "pyproject.toml",
    "pyvenv.cfg",
    "requirements.txt",
    "manage.py",
    "wp-config.php",
];
/// The most folders beneath a served one in which links are looked for in advance, the shallowest first. A link
/// further down is met by the search itself, which may have passed its target by then, and so only names it.
const LINK_SEARCH_FOLDERS_MAX: usize = 200;
/// The most paths that are named as not watched.
const NOT_WATCHED_MAX: usize = 32;

/// What a host loads. No path has links.
#[derive(Default)]
pub struct Applications {
    /// The applications outside of [`SHELVES`].
    folders: BTreeSet<PathBuf>,
    /// The folders that web servers serve, and those that links in them lead to.
    served: BTreeSet<PathBuf>,
    /// The files that start by themselves, and those that these read.
    started: BTreeSet<PathBuf>,
    /// The programs and scripts of sessions and jobs. They come and go, so they are in no baseline.
    passing: BTreeSet<PathBuf>,
    /// Those of all these that no row has covered yet.
    unseen: BTreeSet<PathBuf>,
    /// What cannot be followed or read.
    unknown: BTreeSet<String>,
}

struct Finder<'a> {
    query: &'a Query<'a>,
    owners: &'a Owners,
    found: Applications,
    /// The sourced paths that have a variable, each with its file.
    variable: BTreeMap<String, String>,
    /// A TCP port of each process that listens.
    ports: BTreeMap<i32, u16>,
}

impl Applications {
    /// The tables `startup` and `processes` name their own gaps.
    pub fn find(query: &Query<'_>, owners: &Owners) -> Applications {
        let plain = Query {
            secrets: query.secrets,
            cancel: query.cancel.clone(),
            ..Query::new(query.fence.clone())
        };
        let mut finder = Finder {
            query: &plain,
            owners,
            found: Applications::default(),
            variable: BTreeMap::new(),
            ports: BTreeMap::new(),
        };
        let read = |query: &Query<'_>, rows: &mut Rows<'_, Startup>| {
            startup::read_with_owners(query, rows, Some(owners))
        };
        let mut failed = each(read, &plain, |row| finder.follow_startup(&row)).is_err();
        if plain.fence.is_of_host() {
            failed |= each(sockets::read, &plain, |row| finder.note_port(&row)).is_err();
            failed |= each(processes::read, &plain, |row| finder.follow_process(&row)).is_err();
        }
        let Finder {
            mut found, variable, ..
        } = finder;
        // A variable that another line of the file sets was filled in when the file was read.
        let is_known =
            |word: &str| (found.started.iter()).any(|path| path.file_name() == Path::new(word).file_name());
        let variable = variable.iter().filter(|(word, _)| !is_known(word));
        let variable = Vec::from_iter(variable.map(|(word, path)| format!("{word} (sourced by {path})")));
        found.unknown.extend(variable);
        found
            .unknown
            .extend(failed.then(|| "what units and processes load".to_owned()));
        found
    }

    /// The top folder of the application that has this file. A file that is started by itself is its own application.
    pub fn of_file<'a>(&self, path: &'a Path) -> Option<&'a Path> {
        (self.of_folder(path.parent()?)).or(self.started.contains(path).then_some(path))
    }

    /// Whether a unit, a job or a profile starts or reads this very file.
    pub fn is_started(&self, path: &Path) -> bool {
        self.started.contains(path)
    }

    /// Whether a process of a session or a job runs this file.
    pub fn is_passing(&self, path: &Path) -> bool {
        self.passing.contains(path)
    }

    /// Notes that an entry has a row.
    pub fn see(&mut self, path: &Path) {
        if !self.unseen.is_empty() {
            self.unseen.remove(path);
            self.unseen.remove(path.parent().unwrap_or(path));
        }
    }

    /// Names the folder that a link leads to, if a web server serves it and it belongs to no application.
    pub fn see_link(&mut self, query: &Query<'_>, link: &Path) {
        let is_served = link.ancestors().any(|folder| self.served.contains(folder));
        let target = is_served.then(|| Folder::open(query, link).ok()).flatten();
        if let Some(target) = target.filter(|target| self.of_folder(&target.path).is_none()) {
            let named = format!("{} (served through {})", shown(&target.path), shown(link));
            self.unknown.insert(named);
        }
    }

    /// Notes a file whose content is not read.
    pub fn skip(&mut self, path: &Path) {
        self.unknown.insert(shown(path));
    }

    pub fn not_watched(&self) -> BTreeSet<String> {
        let passing = self.passing.iter().filter(|path| self.of_file(path).is_none());
        let all = BTreeSet::from_iter(
            self.unseen
                .iter()
                .chain(passing)
                .map(shown)
                .chain(self.unknown.clone()),
        );
        let more = all.len().checked_sub(NOT_WATCHED_MAX).filter(|more| *more > 0);
        let more = more.map(|count| format!("{count} further files"));
        all.into_iter().take(NOT_WATCHED_MAX).chain(more).collect()
    }

    fn of_folder<'a>(&self, folder: &'a Path) -> Option<&'a Path> {
        let bytes = folder.as_os_str().as_encoded_bytes();
        let first = |parts: usize| {
            let ends = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'/');
            let end = ends.map(|(at, _)| at).nth(parts).unwrap_or(bytes.len());
            path_of(&bytes[..end])
        };
        let holds = |shelf: &&&str| matches!(bytes.strip_prefix(shelf.as_bytes()), Some([] | [b'/', ..]));
        if let Some(shelf) = SHELVES.iter().find(holds) {
            return Some(first(shelf.matches('/').count() + 1));
        }
        if let Some(pattern) = SERVED.iter().find(|pattern| covers(pattern, bytes)) {
            return Some(first(pattern.matches('/').count()));
        }
        folder
            .ancestors()
            .filter(|above| self.folders.contains(*above))
            .last()
    }
}

impl Finder<'_> {
    fn follow_startup(&mut self, row: &Startup) -> bool {
        // A package's own file names the package's own programs, but its server may serve the team's pages.
        let is_packaged = row.package_name.is_some();
        let is_code =
            row.command.as_ref() == Some(&row.path) || matches!(row.kind, "sourced" | "service_variable");
        if row.entry == 1 && !is_packaged && is_code && row.per_user.is_none() {
            self.add_file(&exact_path(&row.path, row.path_base64.as_deref()));
        }
        let text = row.text.as_deref().unwrap_or_default();
        match row.kind {
            "server_setting" => {
                for folder in settings::served_folders(text) {
                    // With `root /sites/$host`, all of `/sites` is served.
                    let fixed = folder
                        .split_once('$')
                        .map_or(&*folder, |(start, _)| &start[..start.rfind('/').unwrap_or(0)]);
                    self.add_folder(fixed.as_ref());
                    self.add_program(fixed.as_ref());
                    self.add_served(fixed.as_ref());
                }
            }
            _ if is_packaged => {}
            "service_variable" => match setting(text.trim_ascii()) {
                ("WorkingDirectory", folder) => self.add_folder(folder.trim_start_matches('-').as_ref()),
                _ => self.add_paths_in(text),
            },
            "server_module" => self.add_paths_in(text),
            _ => {
                let Some(command) = row.command.as_deref().filter(|command| *command != row.path) else {
                    return true;
                };
                let named = shell::named(command.trim_start_matches(['-', '@', '+', '!', ':']), None);
                named.run.iter().for_each(|path| self.add_program(path.as_ref()));
                for word in named.sourced {
                    self.add_file(word.as_ref());
                    // Most such lines first test whether the file exists, which it then need not.
                    if word.contains('$')
                        && word.contains('/')
                        && !command.starts_with('[')
                        && !places::is_in_home(&word)
                    {
                        self.variable.insert(word, row.path.clone());
                    }
                }
                if !matches!(row.kind, "shell" | "sourced") {
                    named
                        .folders
                        .iter()
                        .for_each(|folder| self.add_project(folder.as_ref()));
                    self.add_paths_in(command);
                }
            }
        }
        true
    }

    fn note_port(&mut self, row: &Socket) -> bool {
        if let Some(pid) = row.pid.filter(|_| row.state == "listen" && row.protocol == "tcp") {
            self.ports.insert(pid, row.port);
        }
        true
    }

    /// Names an interpreter that listens, unless its script or its working folder shows where its code is. A launcher
    /// such as gunicorn, and a module after `-m`, load whatever that folder has.
    fn follow_listener(&mut self, row: &Process, script: Option<PathBuf>) {
        let Some(port) = self.ports.get(&row.pid) else {
            return;
        };
        let is_known = |script: PathBuf| {
            self.foreign_file(&script).is_some()
                || (row.cwd == "/" && self.query.fence.resolve(&script).is_ok())
        };
        if !script.is_some_and(is_known) && self.found.of_folder(row.cwd.as_ref()).is_none() {
            let named = format!(
                "the code that {} serves on port {port}, from {}",
                row.exe, row.cwd
            );
            self.found.unknown.insert(named);
        }
    }

    fn follow_process(&mut self, row: &Process) -> bool {
        if row.exe.is_empty() || !row.container.is_empty() || row.on_disk.is_none() {
            return true;
        }
        // Cordon itself loads no code from its folder.
        if program_id(row.pid).is_some_and(|program| Some(program) == own_program_id()) {
            return true;
        }
        let is_interpreter = Language::of_interpreter(&row.exe).is_some() || row.exe.ends_with("/java");
        let arguments = row
            .cmdline
            .split(' ')
            .skip(1)
            .take_while(|word| !matches!(*word, "-c" | "-e"));
        let script = arguments
            .filter(|_| is_interpreter)
            .find(|word| !word.starts_with('-'));
        let unit = row.cgroup_path.strip_prefix("/system.slice/").unwrap_or_default();
        let is_service =
            unit.ends_with(".service") && !["cron", "atd", "ssh"].iter().any(|jobs| unit.starts_with(jobs));
        let exe = exact_path(&row.exe, row.exe_base64.as_deref());
        let script = script.map(|script| Path::new(&row.cwd).join(script));
        for path in script.clone().into_iter().chain([exe]) {
            let Some(real) = self.foreign_file(&path) else {
                continue;
            };
            if is_service && !values::path::is_temporary(&shown(&real)) {
                self.add_program(&real);
            } else {
                // Editors and version managers keep whole projects in hidden folders.
                if let Some(folder) = real.parent().filter(|folder| !shown(folder).contains("/.")) {
                    self.add_project(folder);
                }
                self.found.passing.insert(real);
            }
        }
        if is_service && is_interpreter {
            self.add_project(row.cwd.as_ref());
        }
        if is_interpreter {
            self.follow_listener(row, script);
        }
        true
    }

    /// Adds the code among the absolute paths of a text, such as the `app.jar` of `java -jar`.
    fn add_paths_in(&mut self, text: &str) {
        let words = text.split(|letter: char| letter.is_whitespace() || "\"'=:;,".contains(letter));
        for word in words.filter(|word| word.starts_with('/')) {
            match Language::of_name(word.rsplit('/').next().unwrap_or(word)) {
                None | Some(Language::Image) => {}
                Some(Language::Settings) => self.add_file(word.as_ref()),
                Some(_) => self.add_program(word.as_ref()),
            }
        }
    }

    /// Adds a program with its project. An interpreter also loads the files beside a script.
    fn add_program(&mut self, path: &Path) {
        // The interpreter of a virtual environment is a link to that of the system.
        if Language::of_interpreter(&shown(path)) == Some(Language::Python) {
            path.parent()
                .into_iter()
                .for_each(|folder| self.add_project(folder));
        }
        let Some(real) = self.foreign_file(path) else {
            return;
        };
        let language = real.file_name().and_then(|name| Language::of_name(&shown(name)));
        match (real.parent(), language) {
            (Some(folder), Some(Language::Python | Language::JavaScript | Language::Php)) => {
                self.add_folder(folder);
            }
            (Some(folder), _) => self.add_project(folder),
            _ => {}
        }
        self.add_file(&real);
    }

    fn add_file(&mut self, path: &Path) {
        if let Some(real) = self
            .foreign_file(path)
            .filter(|real| !self.found.started.contains(real))
        {
            self.found.unseen.insert(real.clone());
            self.found.started.insert(real);
        }
    }

    /// Adds the project that has this folder, or else the folder itself.
    fn add_folder(&mut self, path: &Path) {
        let Some(folder) = self.open(path) else { return };
        let top = self.project_of(&folder).unwrap_or(folder);
        self.add_top(top);
    }

    /// Adds the folders that links in a served folder lead to, such as uploads on another disk.
    fn add_served(&mut self, path: &Path) {
        let top = self.open(path).filter(|top| self.found.of_folder(top).is_some());
        let mut left = VecDeque::from_iter(top.filter(|top| self.found.served.insert(top.clone())));
        for _ in 0..LINK_SEARCH_FOLDERS_MAX {
            let Some(path) = left.pop_front() else { break };
            // The search itself names the folders that cannot be read.
            let Ok(folder) = Folder::open(self.query, &path) else {
                continue;
            };
            for (name, kind) in folder.entries(&mut Default::default()) {
                match kind {
                    FileType::Directory if left.len() < LINK_SEARCH_FOLDERS_MAX => {
                        left.push_back(path.join(name));
                    }
                    FileType::Symlink => left.extend(self.add_link_target(&path.join(name))),
                    _ => {}
                }
            }
        }
    }

    /// Returns the folder that a served link leads to, unless it was known as served or many things share it.
    fn add_link_target(&mut self, link: &Path) -> Option<PathBuf> {
        let target = self.open(link).filter(|target| may_be_application(target))?;
        if self.found.of_folder(&target).is_none() {
            self.add_top(target.clone());
        }
        self.found.served.insert(target.clone()).then_some(target)
    }

    fn add_project(&mut self, path: &Path) {
        if let Some(top) = self.open(path).and_then(|folder| self.project_of(&folder)) {
            self.add_top(top);
        }
    }

    fn add_top(&mut self, top: PathBuf) {
        if !may_be_application(&top) {
            return;
        }
        let opened = Folder::open(self.query, &top);
        if !opened.is_ok_and(|folder| folder.entries(&mut Default::default()).is_empty()) {
            self.found.unseen.insert(top.clone());
        }
        self.found.folders.insert(top);
    }

    /// The outermost folder with one of the [`MARKERS`].
    fn project_of(&self, folder: &Path) -> Option<PathBuf> {
        let has_marker = |above: &&Path| {
            let opened = Folder::open(self.query, above);
            opened.is_ok_and(|opened| {
                MARKERS
                    .iter()
                    .any(|name| opened.stat(self.query, name.as_ref()).is_ok())
            })
        };
        let candidates = folder.ancestors().take_while(|above| may_be_application(above));
        candidates.filter(has_marker).last().map(Path::to_owned)
    }

    fn open(&mut self, folder: &Path) -> Option<PathBuf> {
        match folder.is_absolute().then(|| Folder::open(self.query, folder))? {
            Ok(opened) => Some(opened.path),
            Err("not_responding") => {
                self.found.skip(folder);
                None
            }
            // The search names what the policy keeps away.
            Err(_) => None,
        }
    }

    /// The regular file that a path leads to, unless a package owns it.
    fn foreign_file(&self, path: &Path) -> Option<PathBuf> {
        let is_foreign = |path: &Path| self.owners.get(path).is_none();
        let real = (path.is_absolute() && is_foreign(path))
            .then(|| self.query.fence.resolve(path))?
            .ok()?;
        (is_foreign(&real) && self.query.fence.open_file(&real).is_ok()).then_some(real)
    }
}

/// False for the folders that many things share.
fn may_be_application(folder: &Path) -> bool {
    let path = shown(folder);
    let parts = Vec::from_iter(path.split('/').skip(1));
    let is_shared = matches!(
        parts[..],
        [] | ["" | "usr" | "var" | "home" | "root" | "mnt" | "media"]
            | ["home", _]
            | ["etc" | "proc" | "sys" | "dev" | "run" | "boot" | "snap", ..]
            | ["var", "log" | "spool", ..]
            | ["var", "lib" | "cache"]
            | ["usr", _]
            | ["usr", "local", "bin" | "sbin" | "share" | "libexec" | "etc"]
    );
    !is_shared && !values::path::is_temporary(&path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::confined::Fence;

    #[test]
    fn listening_interpreter_is_named_unless_its_code_is_watched() {
        let root = tempfile::tempdir().unwrap();
        let query = Query::new(Fence::beneath(root.path()).unwrap());
        let mut finder = Finder {
            query: &query,
            owners: &Owners::default(),
            found: Applications::default(),
            variable: BTreeMap::new(),
            ports: [(1, 80), (2, 81)].into(),
        };
        for (pid, cwd) in [(1, "/home/ann"), (2, "/srv/shop"), (3, "/root")] {
            let row = Process {
                pid,
                exe: "/usr/bin/python3".to_owned(),
                cwd: cwd.to_owned(),
                ..Process::default()
            };
            finder.follow_listener(&row, Some(Path::new(cwd).join("http.server")));
        }
        assert_eq!(
            Vec::from_iter(finder.found.not_watched()),
            ["the code that /usr/bin/python3 serves on port 80, from /home/ann"]
        );
    }
}
