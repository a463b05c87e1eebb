//! The table `startup`.
//!
//! It first finds the files of all [`places`], then asks the package databases about them, and then reads each one.
//! Every file gets a row, also one that cannot be read.

mod includes;
mod loads;
mod places;
mod units;

use std::collections::BTreeSet;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use catalogue::table::startup::Startup;
use rustix::fs::{FileType, readlinkat};
use sha2::{Digest, Sha256};

pub(super) use self::places::place_of;
use self::places::{
    OF_A_HOME, OF_A_SESSION, OF_THE_SYSTEM, Place, SERVER_SETTING, SERVICE_VARIABLE, SOURCED, SSHD,
    USER_UNITS,
};
use self::units::{Units, classify};
use super::system::disk::{
    self, DATABASE_BYTES_MAX, Folder, Node, TEXT_BYTES_MAX, is_recent, required, shown,
};
use super::system::owners::Owners;
use super::system::sshd::Settings;
use super::system::users::{self, Home};
use super::{Gaps, Query, Rows, Stop, text};
use crate::formats::startup::{Entries, Entry, Format, unit_setting};
use crate::formats::{MALFORMED, settings};
use crate::{ActionError, ExactPath};

/// The most rows of one file, and the most files of one home, so that neither crowds out the others.
const ENTRIES_MAX: usize = 1_000;

type SettingsReader = fn(&str) -> Entries<'_>;

/// A file or link in one of the places.
struct Found<'a> {
    kind: &'static str,
    format: Format,
    node: Node,
    /// What a link says.
    target: Option<String>,
    /// Where a link leads, if something is there.
    real_path: Option<PathBuf>,
    /// The account that controls it.
    home: Option<&'a Home>,
}

struct Reader<'a> {
    query: &'a Query<'a>,
    homes: &'a [Home],
    owners: &'a Owners,
    units: Units<'a>,
    /// The hashes of the unchanged scripts of packages. Most homes have copies of those in `/etc/skel`.
    stock: BTreeSet<String>,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Startup>) -> Result<(), Stop> {
    read_with_owners(query, rows, None)
}

/// As [`read`]. Without `owners`, it reads the package databases.
pub(super) fn read_with_owners(
    query: &Query<'_>,
    rows: &mut Rows<'_, Startup>,
    owners: Option<&Owners>,
) -> Result<(), Stop> {
    let homes = users::homes(query, rows.gaps());
    let all = find_all(query, &homes, rows.gaps())?;
    let is_wanted = |found: &&Found<'_>| {
        query.wants("kind", classify(found).map_or(found.kind, |(kind, _)| kind))
            || found
                .settings()
                .is_some_and(|(kind, _)| query.wants("kind", kind))
    };
    let wanted: Vec<_> = all.iter().filter(is_wanted).collect();
    let paths = wanted
        .iter()
        .flat_map(|found| found.real_path.iter().chain([&found.node.path]));
    let owners = match owners {
        Some(owners) => owners,
        None => &Owners::find(query, rows, paths.map(PathBuf::as_path))?,
    };
    let mut reader = Reader {
        query,
        homes: &homes,
        owners,
        units: Units::new(&all),
        stock: BTreeSet::new(),
    };
    for found in wanted {
        reader.push_rows(rows, found)?;
    }
    Ok(())
}

fn find_all<'a>(query: &Query<'_>, homes: &'a [Home], gaps: &mut Gaps) -> Result<Vec<Found<'a>>, Stop> {
    let find = |base: &Path, places: &[Place], home: Option<&'a Home>, gaps: &mut Gaps| {
        let mut all = Vec::new();
        for &(kind, format, pattern) in places {
            for pattern in crate::patterns::alternatives(pattern, usize::MAX) {
                let nodes = disk::find(query, base, &pattern, gaps).into_iter();
                all.extend(nodes.map(|node| Found::new(query, (kind, format), node, home)));
            }
        }
        includes::add(query, &mut all, gaps);
        loads::add(query, &mut all, gaps);
        all
    };
    let sshd = Settings::read(query, gaps);
    let mut all = find(Path::new("/"), OF_THE_SYSTEM, None, gaps);
    all.extend(find(Path::new("/etc/skel"), OF_A_HOME, None, gaps));
    let of_sshd = |format, node| Found::new(query, ("sshd", format), node, None);
    all.extend(sshd.files.iter().map(|node| of_sshd(SSHD, node.clone())));
    for path in &sshd.authorities {
        all.extend(
            disk::find(query, Path::new("/"), path, gaps)
                .into_iter()
                .map(|node| of_sshd(Format::Listed, node)),
        );
    }
    let of_accounts = [
        (&sshd.keys, ("ssh_key", Format::AuthorizedKeys)),
        (&sshd.principals, ("sshd", Format::Listed)),
    ];
    for (files, place) in of_accounts {
        let nodes = files.of_others(query, homes, gaps).into_iter();
        all.extend(nodes.map(|(_, node)| Found::new(query, place, node, None)));
    }
    // Of accounts that share a home, its owner is named.
    let mut homes: Vec<&Home> = homes.iter().collect();
    homes.sort_by_key(|home| !home.is_owner);
    let sessions = Path::new("/run/user");
    let sessions = disk::present(Folder::open(query, sessions), sessions, gaps);
    let mut seen_homes = BTreeSet::new();
    for home in homes {
        if query.cancel.is_cancelled() {
            return Err(ActionError::cancelled().into());
        }
        for (files, place) in of_accounts {
            let nodes = files.of(query, home, gaps).into_iter();
            all.extend(nodes.map(|node| Found::new(query, place, node, Some(home))));
        }
        let session = sessions.as_ref().and_then(|sessions| {
            let path = sessions.path.join(home.uid.to_string());
            Some(disk::present(Folder::open(query, &path), &path, gaps)?.path)
        });
        for (folder, places) in [(&home.folder, OF_A_HOME), (&session, OF_A_SESSION)] {
            if let Some(folder) = folder
                .as_ref()
                .filter(|&folder| seen_homes.insert(folder.clone()))
            {
                let own = find(folder, places, Some(home), gaps);
                if own.len() > ENTRIES_MAX {
                    gaps.add(folder, "too_many");
                }
                all.extend(own.into_iter().take(ENTRIES_MAX));
            }
        }
    }
    // Each account counts by itself, so that one cannot claim the files of another with a link.
    let placed = all.iter().filter(|found| !found.is_loaded());
    let placed = BTreeSet::from_iter(placed.map(|found| found.node.path.clone()));
    all.retain(|found| !found.is_loaded() || !placed.contains(&found.node.path));
    let mut seen = BTreeSet::new();
    all.retain(|found| seen.insert((found.node.path.clone(), found.home.map(|home| &home.user))));
    Ok(all)
}

impl<'a> Found<'a> {
    fn new(
        query: &Query<'_>,
        (kind, format): (&'static str, Format),
        node: Node,
        home: Option<&'a Home>,
    ) -> Self {
        let is_link = node.kind() == FileType::Symlink;
        let target = || {
            let folder = Folder::open(query, node.path.parent()?).ok()?;
            Some(text(
                readlinkat(&folder.handle, node.path.file_name()?, Vec::new())
                    .ok()?
                    .as_bytes(),
            ))
        };
        let target = is_link.then(target).flatten();
        let real_path = is_link.then(|| query.fence.resolve(&node.path).ok()).flatten();
        Found {
            kind,
            format,
            node,
            target,
            real_path,
            home,
        }
    }

    /// Whether it has rows only because a shell or a service reads it.
    fn is_loaded(&self) -> bool {
        matches!(self.kind, SOURCED | SERVICE_VARIABLE)
    }

    /// The kind and the reader of its lines that start nothing, and still decide which code runs.
    fn settings(&self) -> Option<(&'static str, SettingsReader)> {
        match (self.kind, self.format) {
            (_, Format::Unit) => Some((SERVICE_VARIABLE, settings::unit_variables)),
            (SERVICE_VARIABLE, _) | ("init", Format::Containing("LD_PRELOAD")) => {
                Some((SERVICE_VARIABLE, settings::variables))
            }
            ("server_module" | SERVER_SETTING, _) => Some((SERVER_SETTING, settings::directives)),
            _ => None,
        }
    }

    /// A link to `/dev/null` switches a unit or a rule off.
    fn is_masked(&self) -> bool {
        self.target.as_deref() == Some("/dev/null")
            || self.real_path.as_deref() == Some(Path::new("/dev/null"))
    }
}

impl<'a> Reader<'a> {
    fn push_rows(&mut self, rows: &mut Rows<'_, Startup>, found: &'a Found<'a>) -> Result<(), Stop> {
        let Found { format, node, .. } = found;
        let is_masked = found.is_masked();
        let is_read = *format != Format::Unopened && !is_masked;
        let opened = is_read.then(|| node.open(self.query, found.home.map(|home| home.uid)));
        let changed_ms = node.changed_ms(opened.as_ref().and_then(|opened| Some(&opened.as_ref().ok()?.1)));
        let is_folder = |path| Folder::open(self.query, path).is_ok();
        let opened = match opened {
            Some(Err("not_regular")) if found.real_path.as_deref().is_some_and(is_folder) => None,
            // The table `files` watches such a file, and shows nothing of it.
            Some(Err("secret" | "foreign_link" | "outside_policy")) if found.is_loaded() => None,
            Some(opened) => disk::present(opened, &node.path, rows.gaps()),
            None => None,
        };
        if !is_recent(self.query, changed_ms) {
            return Ok(());
        }
        let file = opened.and_then(|(real, opened)| {
            Some((
                real,
                required(
                    disk::content(&opened, DATABASE_BYTES_MAX),
                    &node.path,
                    rows.gaps(),
                )?,
            ))
        });
        let mut package = file
            .as_ref()
            .and_then(|(real, content)| self.owners.of_file(real, content));
        if node.kind() == FileType::Symlink {
            // Enabling a packaged unit is a change too, so the link itself must come from a package.
            package = self
                .owners
                .of_link(&node.path)
                .filter(|_| package.is_some() || is_masked);
        }
        let content = file.map(|(_, content)| content);
        let row = Startup {
            sha256: content
                .as_ref()
                .map(|content| hex::encode(Sha256::digest(content))),
            changed_ms,
            package_name: package.map(str::to_owned),
            ..self.describe(found)
        };
        let is_stock = *format == Format::Script
            && row.sha256.as_ref().is_some_and(|sha256| {
                self.stock
                    .extend(row.package_name.as_ref().map(|_| sha256.clone()));
                self.stock.contains(sha256)
            });
        let is_parsed = format.is_parsed() || found.settings().is_some();
        let content = content.filter(|_| is_parsed && !is_stock && row.kind != "systemd_link");
        let content = content.and_then(|content| {
            let fits = (content.len() as u64 <= TEXT_BYTES_MAX).then(|| text(&content));
            required(fits.ok_or("too_large"), &node.path, rows.gaps())
        });
        self.push_entries(rows, found, row, &content.unwrap_or_default())
    }

    /// The cells that follow from a file's place.
    fn describe(&self, found: &'a Found<'a>) -> Startup {
        let ExactPath { path, path_base64 } = ExactPath::new(found.node.path.as_os_str().as_bytes());
        let unit = classify(found);
        let owner = || self.homes.iter().find(|home| home.uid == found.node.stat.st_uid);
        Startup {
            entry: 1,
            command: (found.format == Format::Program).then(|| path.clone()),
            user: match found.format {
                Format::UserCron => Some(found.node.name()),
                Format::At => owner().map(|home| home.user.clone()),
                _ => found.home.map(|home| home.user.clone()),
            },
            per_user: unit.as_ref().map(|_| found.kind == USER_UNITS),
            enabled: unit.as_ref().map(|(_, name)| self.units.is_enabled(found, name)),
            masked: unit
                .as_ref()
                .map(|(_, name)| self.units.file(found, name).is_some_and(Found::is_masked)),
            target: found.target.clone(),
            real_path: found.real_path.as_ref().map(shown),
            kind: unit.as_ref().map_or(found.kind, |(kind, _)| kind),
            name: unit.map_or_else(|| found.node.name(), |(_, name)| name),
            path,
            path_base64,
            ..Startup::default()
        }
    }

    fn push_entries(
        &self,
        rows: &mut Rows<'_, Startup>,
        found: &'a Found<'a>,
        mut file: Startup,
        content: &str,
    ) -> Result<(), Stop> {
        let started = (found.format == Format::Unit)
            .then(|| self.started_by(found, &file, content))
            .flatten();
        let mut entries = found.format.parse(content).peekable();
        let has_commands = entries.peek().is_some();
        if !has_commands {
            let command = file.command.take().or(started.clone());
            rows.push(Startup {
                command,
                ..file.clone()
            })?;
        }
        let commands = Vec::from_iter(entries.take(ENTRIES_MAX + 1));
        let lines = BTreeSet::from_iter(commands.iter().map(|one| one.line));
        let further = (found.settings().into_iter())
            .flat_map(|(kind, read)| read(content).map(move |one| (kind, one)))
            .filter(|(_, one)| !lines.contains(&one.line));
        let all = commands.into_iter().map(|one| (file.kind, one)).chain(further);
        for ((kind, mut one), entry) in all.zip(1 + u32::from(!has_commands)..) {
            if entry as usize > ENTRIES_MAX {
                rows.gap(&found.node.path, "too_many");
                break;
            }
            if one.is_malformed {
                rows.gap(&found.node.path, MALFORMED);
            }
            if kind == SOURCED {
                hide_values(&mut one);
            }
            rows.push(Startup {
                kind,
                entry,
                line: Some(one.line),
                text: Some(one.text),
                command: one.command.or(one.schedule.as_ref().and(started.clone())),
                schedule: one.schedule,
                user: one.user.or(file.user.clone()),
                ..file.clone()
            })?;
        }
        Ok(())
    }

    /// The command of the service that a link enables, or that a timer, a socket or a path starts.
    fn started_by(&self, found: &'a Found<'a>, row: &Startup, content: &str) -> Option<String> {
        let name = match row.name.rsplit_once('.')? {
            (_, "service") if row.kind == "systemd_link" => row.name.clone(),
            (stem, "timer" | "socket" | "path") => {
                let named = unit_setting(content, "Unit").or_else(|| unit_setting(content, "Service"));
                let is_per_connection =
                    unit_setting(content, "Accept").is_some_and(|value| value.starts_with(['y', 't', '1']));
                named.unwrap_or_else(|| format!("{stem}{}.service", if is_per_connection { "@" } else { "" }))
            }
            _ => return None,
        };
        // The service has rows of its own, which also name its gaps.
        let service = self.units.file(found, &name)?;
        let (_, opened) = service
            .node
            .open(self.query, service.home.map(|home| home.uid))
            .ok()?;
        unit_setting(&text(&disk::content(&opened, TEXT_BYTES_MAX).ok()?), "ExecStart")
    }
}

/// People keep their passwords in files that a profile sources.
fn hide_values(entry: &mut Entry) {
    let is_only_data = behaviour::shell::only_assigns(&entry.text);
    let shown = match is_only_data {
        true => behaviour::redact_variable(&entry.text),
        false => values::redact(&entry.text),
    };
    if shown != entry.text {
        entry.text = shown.into_owned();
        entry.command = Some(entry.text.clone());
    }
}
