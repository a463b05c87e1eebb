//! Chooses the actions for the row of a table.

use approval::secrets::covers;
use catalogue::findings::{Remedy, Removal};
use catalogue::removal::{Trait, unit_of_service};
use catalogue::table::Row as _;
use catalogue::table::{
    accounts::Account, files::File, kernel::KernelItem, network::NetworkItem, processes::Process,
    sockets::Socket, ssh_keys::SshKey, startup::Startup,
};
use serde_json::Value;

use super::{Excerpt, is_protected, is_vital, line};

/// systemd deletes these files when their unit is disabled. It leaves the file of a transient unit.
const GENERATED: &str = "/run/systemd/generator*";

/// A row, as far as it decides what can be removed.
pub enum Row {
    Account(Account),
    File(File),
    Key(SshKey),
    Network(NetworkItem),
    /// A process that may be ended.
    Process {
        pid: i32,
        start_ticks: u64,
    },
    Startup(Startup),
    Other,
}

impl Row {
    /// Reads a row that is only known as JSON, such as one of a query.
    pub fn read(table: &str, cells: &Value) -> Row {
        match table {
            "accounts" => Row::Account(Account::from_json(cells)),
            "files" => Row::File(File::from_json(cells)),
            "kernel" => {
                let item = KernelItem::from_json(cells);
                Row::of_pid(item.pid, item.start_ticks)
            }
            "network" => Row::Network(NetworkItem::from_json(cells)),
            "processes" => Row::of_process(&Process::from_json(cells)),
            "sockets" => {
                let socket = Socket::from_json(cells);
                Row::of_pid(socket.pid, socket.start_ticks)
            }
            "ssh_keys" => Row::Key(SshKey::from_json(cells)),
            "startup" => Row::Startup(Startup::from_json(cells)),
            _ => Row::Other,
        }
    }

    pub fn of_process(process: &Process) -> Row {
        let start_ticks = Some(process.start_ticks).filter(|ticks| *ticks > 0 && !process.kernel_thread);
        Row::of_pid(Some(process.pid), start_ticks)
    }

    fn of_pid(pid: Option<i32>, start_ticks: Option<u64>) -> Row {
        match pid.filter(|pid| *pid > 1).zip(start_ticks) {
            Some((pid, start_ticks)) => Row::Process { pid, start_ticks },
            None => Row::Other,
        }
    }

    /// Empty: no action is safe, or the row lacks a cell that makes it exact.
    pub fn remedies(&self) -> Vec<Remedy> {
        let one = match self {
            Row::Account(account) if account.kind == "user" => {
                let user = account.username.clone().filter(|name| name != "root");
                user.map(|user| Remedy {
                    user: Some(user),
                    ..Remedy::new(Removal::DisableAccount)
                })
            }
            Row::Account(rule) if rule.kind == "sudo" => take_line(&rule.path, &None, rule.text.as_deref()),
            Row::File(file) if !self.is_shared() => quarantine_file(file),
            Row::Key(key) if key.kind == "key" && key.user.is_some() => Some(Remedy {
                user: key.user.clone(),
                fingerprint: Some(key.fingerprint.clone()),
                ..Remedy::new(Removal::RemoveKey)
            }),
            Row::Network(item) if item.kind == "host" => {
                (item.path.as_deref()).and_then(|path| take_line(path, &None, item.text.as_deref()))
            }
            Row::Process { pid, start_ticks } => Some(Remedy {
                pid: Some(*pid),
                start_ticks: Some(*start_ticks),
                ..Remedy::new(Removal::Kill)
            }),
            Row::Startup(item) => return of_startup(item, self.is_shared()),
            _ => None,
        };
        Vec::from_iter(one)
    }

    /// The actions for a file of which only the excerpt is hostile.
    pub(crate) fn remedies_of(&self, excerpt: &Excerpt) -> Vec<Remedy> {
        let Row::File(file) = self else {
            return Vec::new();
        };
        if excerpt.is_all_code || (excerpt.is_most_code && excerpt.spare_lines.is_empty()) {
            return self.remedies();
        }
        let lines = excerpt
            .spare_lines
            .iter()
            .filter(|_| file.provenance != Some("packaged"));
        Vec::from_iter(lines.filter_map(|text| take_line(&file.path, &file.path_base64, Some(text))))
    }

    /// The actions that take these traits from the row's file, as far as it has them.
    pub(crate) fn remedies_for(&self, traits: &[Trait]) -> Vec<Remedy> {
        let Row::File(file) = self else {
            return Vec::new();
        };
        // The agent could not safely give a privilege back to a file that its owner can change.
        if (traits.contains(&Trait::Setuid) && file.uid > 0)
            || is_protected(&file.path)
            || file.target.is_some()
        {
            return Vec::new();
        }
        let present = file.traits.iter().flatten();
        let wanted = present.filter_map(|name| traits.iter().find(|one| one.as_str() == name));
        let take = |only: &Trait| {
            Some(Remedy {
                only: Some(*only),
                ..quarantine_file(file)?
            })
        };
        wanted.filter_map(take).collect()
    }

    /// Whether the row's file must stay, because a package, the host or a server needs the rest of it.
    pub(crate) fn is_shared(&self) -> bool {
        let is_needed =
            |provenance, path| matches!(provenance, Some("packaged" | "modified")) || is_vital(path);
        match self {
            Row::File(file) => is_needed(file.provenance, &file.path),
            Row::Startup(item) => {
                is_needed(item.provenance, &item.path)
                    || item.package_name.is_some()
                    || item.added.is_some()
                    // Such a row is one line of a file that a server or a script loads.
                    || matches!(item.kind, "server_setting" | "service_variable" | "sourced")
                    || (matches!(item.kind, "pam" | "server_module") && item.target.is_none())
            }
            _ => true,
        }
    }

    /// The row's line, or its block of lines, if the file works without it.
    pub(crate) fn spare_text(&self) -> Option<&str> {
        match self {
            Row::Account(account) => account.text.as_deref().map(str::trim),
            Row::Startup(item) => line::spare_text(item),
            _ => None,
        }
    }
}

fn of_startup(item: &Startup, is_shared: bool) -> Vec<Remedy> {
    if item.kind == "windows_service" {
        return vec![disable_unit(unit_of_service(&item.name))];
    }
    if let Some(remedy) = take_line(&item.path, &item.path_base64, line::spare_text(item)) {
        return vec![remedy];
    }
    let is_generated = covers(GENERATED, item.path.as_bytes());
    let is_unit = match item.kind {
        "systemd_unit" | "systemd_timer" => item.per_user == Some(false),
        "systemd_link" => is_generated,
        _ => false,
    };
    let disable = (is_unit && can_be_stopped(&item.name)).then(|| disable_unit(item.name.clone()));
    let stays = is_shared || (is_generated && disable.is_some());
    let quarantine = quarantine(&item.path, &item.path_base64, &item.target, &item.sha256).filter(|_| !stays);
    disable.into_iter().chain(quarantine).collect()
}

fn disable_unit(unit: String) -> Remedy {
    Remedy {
        unit: Some(unit),
        ..Remedy::new(Removal::DisableService)
    }
}

fn can_be_stopped(unit: &str) -> bool {
    unit.rsplit_once('.').is_some_and(|(stem, suffix)| {
        !stem.ends_with('@') && matches!(suffix, "service" | "timer" | "socket" | "path")
    })
}

/// Agents on Windows change no files, and their paths begin with a drive.
fn can_be_changed(path: &str) -> bool {
    path.starts_with('/') && !values::path::has_drive(path.as_bytes())
}

fn take_line(path: &str, path_base64: &Option<String>, text: Option<&str>) -> Option<Remedy> {
    let text = text.filter(|_| can_be_changed(path) && !is_protected(path))?;
    Some(Remedy {
        path: Some(path.to_owned()),
        path_base64: path_base64.clone(),
        text: Some(text.trim().to_owned()),
        ..Remedy::new(Removal::DisableService)
    })
}

fn quarantine_file(file: &File) -> Option<Remedy> {
    Some(Remedy {
        secrets: file.secret.filter(|is_secret| *is_secret),
        ..quarantine(&file.path, &file.path_base64, &file.target, &file.sha256)?
    })
}

/// A link is known by its target, and a file by its hash.
fn quarantine(
    path: &str,
    path_base64: &Option<String>,
    target: &Option<String>,
    sha256: &Option<String>,
) -> Option<Remedy> {
    (can_be_changed(path) && (target.is_some() || sha256.is_some())).then(|| Remedy {
        path: Some(path.to_owned()),
        path_base64: path_base64.clone(),
        target: target.clone(),
        sha256: sha256.clone().filter(|_| target.is_none()),
        ..Remedy::new(Removal::Quarantine)
    })
}
