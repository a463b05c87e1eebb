//! What the scripts, web code and startup files of a query's rows do and name today.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use behaviour::{Behaviour, Language, shell};
use catalogue::table::startup::Startup;
use catalogue::table::timeline::{Event, Record};

use crate::formats::records::mentions::{self, MENTIONS_MAX};
use crate::formats::startup::Format;
use crate::table::provenance::{behaviour_cell, of_content, of_startup};
use crate::table::startup::place_of;
use crate::table::system::disk::{self, present};
use crate::table::{Gaps, Query};

/// The most files that one query reads, the largest, and their size together.
const FILES_MAX: usize = 2_000;
const FILE_BYTES_MAX: u64 = 256 << 10;
const TOTAL_BYTES_MAX: usize = 8 << 20;
/// Package managers fill these folders. Their files are read only if a query names them.
const OF_PACKAGES: [&str; 5] = ["/usr/", "/bin/", "/sbin/", "/lib/", "/lib64/"];
/// The exceptions, which admins fill.
const OF_ADMINS: [&str; 2] = ["/usr/local/", "/usr/share/nginx/"];
/// Nearly every script starts programs of these folders, so they link nothing.
const USUAL_PROGRAMS: [&str; 4] = ["/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/"];

/// The kind and the format of a startup file.
type Place = (&'static str, Format);

#[derive(Default)]
struct Summary {
    behaviour: BTreeSet<String>,
    /// Addresses, keys and destinations of SSH.
    peers: BTreeSet<String>,
    programs: BTreeSet<String>,
}

/// Fills `behaviour` and `mentions` of the rows about written files. `started` has the scripts that jobs have run.
pub(super) fn describe<'a>(
    query: &Query<'_>,
    rows: impl Iterator<Item = &'a mut Record>,
    mut started: BTreeSet<String>,
    gaps: &mut Gaps,
) {
    let mut by_path = BTreeMap::<String, (bool, Vec<&mut Record>)>::new();
    for row in rows {
        if let Event::FileCreated(file) | Event::FileChanged(file) = &row.event
            && let Some(mode) = file.mode
            && (query.equals.contains_key("path") || !is_managed(&row.source))
        {
            by_path
                .entry(row.source.clone())
                .or_insert((mode & 0o111 != 0, Vec::new()))
                .1
                .push(row);
        }
    }
    let mut files = Vec::from_iter(by_path.into_iter().map(|(path, (is_executable, rows))| {
        let place = place_of(&path).filter(|(_, format)| format.is_parsed() || *format == Format::Program);
        (place, path, is_executable, rows)
    }));
    files.sort_by_cached_key(|(place, .., rows)| {
        (place.is_none(), Reverse(rows.iter().map(|row| row.time_ms).max()))
    });
    let (mut count, mut size_bytes) = (0, 0);
    for (place, path, is_executable, rows) in files {
        let name = path.rsplit('/').next().unwrap_or_default();
        let named = Language::of_name(name).filter(is_code);
        let is_started = place.is_some() || started.contains(&path);
        if !(is_started || is_executable || named.is_some() || name.starts_with('.')) {
            continue;
        }
        if count == FILES_MAX || size_bytes >= TOTAL_BYTES_MAX || query.cancel.is_cancelled() {
            if place.is_some() {
                gaps.add("the content of older startup files", "too_many");
            }
            break;
        }
        count += 1;
        let read = query.fence.open_file(path.as_ref()).and_then(|opened| {
            let content = disk::content(&opened, FILE_BYTES_MAX)?;
            Ok((
                content,
                query
                    .secrets
                    .is_some_and(|check| check(path.as_bytes(), opened).is_err()),
            ))
        });
        // Only startup files are promised. The rows of other files stand without their content.
        let read = if place.is_some() {
            present(read, path.as_ref(), gaps)
        } else {
            read.ok()
        };
        let Some((content, is_secret)) = read else {
            continue;
        };
        // A file without `#!` that is run is read by a shell.
        let is_script = (is_started || is_executable) && !content.contains(&0);
        let language = Language::of_start(&content)
            .or(named)
            .or(is_script.then_some(Language::Shell));
        let (text, mut summary) = (String::from_utf8_lossy(&content), Summary::default());
        match (place, language.filter(is_code)) {
            (Some(place), _) if !matches!(place.1, Format::Program | Format::Script) => {
                summary.add_entries(&path, place, &text);
            }
            (_, Some(language)) => summary.add_code(&path, language, &text, is_started),
            _ => continue,
        }
        size_bytes += content.len();
        rows.into_iter().for_each(|row| summary.fill(row, is_secret));
        if is_started {
            started.extend(summary.programs);
        }
    }
}

fn is_managed(path: &str) -> bool {
    (is_within(path, &OF_PACKAGES) && !is_within(path, &OF_ADMINS)) || values::roles::is_dependency(path)
}

fn is_within(path: &str, folders: &[&str]) -> bool {
    folders.iter().any(|folder| path.starts_with(folder))
}

fn is_code(language: &Language) -> bool {
    !matches!(language, Language::Binary | Language::Image | Language::Settings)
}

impl Summary {
    fn add_entries(&mut self, path: &str, (kind, format): Place, text: &str) {
        for entry in format.parse(text) {
            if let Some(command) = &entry.command {
                // systemd and the kernel put these marks before a command.
                self.add_names(path, command.trim_start_matches(['-', '@', '+', '!', ':', '|']));
            }
            let row = Startup {
                kind,
                text: Some(entry.text),
                command: entry.command,
                ..Startup::default()
            };
            self.behaviour.extend(of_startup(&row).unwrap_or_default());
        }
    }

    fn add_code(&mut self, path: &str, language: Language, text: &str, is_started: bool) {
        self.behaviour
            .extend(of_content(path, language, text.as_bytes(), is_started).unwrap_or_default());
        match language {
            Language::Shell => self.add_names(path, text),
            _ => self
                .peers
                .extend(mentions::addresses(text).map(|address| address.to_string())),
        }
    }

    fn add_names(&mut self, path: &str, script: &str) {
        let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
        self.peers.extend(lines.flat_map(mentions::of_command));
        let home = path.split_once("/.").map(|(home, _)| home);
        let named = shell::named(script, home);
        let programs = named.run.into_iter().chain(named.sourced).map(|program| {
            // A user's unit has `%h` for the home.
            home.zip(program.strip_prefix("%h"))
                .map(|(home, rest)| [home, rest].concat())
                .unwrap_or(program)
        });
        self.programs.extend(programs.filter(|program| {
            program.starts_with('/')
                && !program.contains(['$', '*', ' '])
                && !is_within(program, &USUAL_PROGRAMS)
        }));
    }

    /// Nothing that a secret file contains leaves the host. Its behaviour does, as in the table `files`.
    fn fill(&self, row: &mut Record, is_secret: bool) {
        let seen = Behaviour::ALL
            .iter()
            .filter(|known| self.behaviour.contains(known.as_str()));
        row.behaviour = behaviour_cell(seen.copied()).unwrap_or_default();
        if !is_secret {
            let lists = [&self.programs, &self.peers].map(|list| list.iter().take(2 * MENTIONS_MAX));
            row.mentions = lists.into_iter().flatten().cloned().collect();
        }
    }
}
