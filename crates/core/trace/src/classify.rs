//! What a single row, path or address is, whoever has caused it.

use catalogue::table::timeline::{Columns, EventKind};
use values::AddressKind;
use values::path::is_temporary;
use values::script::{is_script, is_shell};

use crate::host::{file_name, words};

pub(crate) fn opens_shell(row: &Columns) -> bool {
    let mut words = words(&row.text);
    let is_shell = words
        .next()
        .map(file_name)
        .is_some_and(|program| is_shell(program) || program == "su");
    row.status.is_none() && is_shell && words.all(|word| word != "-c")
}

pub(crate) fn is_write(request: &Columns) -> bool {
    request.text.starts_with("POST ") || request.text.starts_with("PUT ")
}

/// The last part of a request's path.
pub(crate) fn requested_name(request: &Columns) -> &str {
    file_name(request.text.split('?').next().unwrap_or_default())
}

/// Whether a path lies where packages unpack their files.
pub(crate) fn is_packaged(path: &str) -> bool {
    ["/boot/", "/opt/", "/usr/", "/var/lib/"]
        .iter()
        .any(|folder| path.starts_with(folder))
        && !path.starts_with("/usr/local/")
}

pub(crate) fn is_in_home_or_temporary(path: &str) -> bool {
    is_temporary(path) || path.starts_with("/home/") || path.starts_with("/root/")
}

/// Whether a file can run, or makes something run.
pub(crate) fn is_code(file: &Columns) -> bool {
    let is_executable = file
        .mode
        .iter()
        .any(|mode| mode.bytes().skip(1).any(|digit| digit % 2 == 1));
    is_executable
        || is_script(&file.text)
        || ["/cron", "/.ssh/", "/systemd/"]
            .iter()
            .any(|part| file.text.contains(part))
}

pub(crate) fn is_odd_for_service(row: &Columns) -> bool {
    let is_odd_program = row.path.as_deref().is_some_and(is_temporary)
        || row.behaviour.iter().flatten().any(|one| one != "detaches");
    match row.kind {
        EventKind::FileChanged | EventKind::FileCreated => is_code(row),
        EventKind::Command => {
            is_odd_program
                || words(&row.text).next().map(file_name).is_some_and(|program| {
                    matches!(
                        program,
                        "id" | "whoami" | "curl" | "wget" | "ssh" | "scp" | "nc" | "chmod" | "crontab"
                    )
                })
        }
        EventKind::Process => {
            is_odd_program || row.escaped.is_some() || (row.container.is_some() && row.status.is_some())
        }
        EventKind::Connection => false,
        _ => true,
    }
}

/// Whether a path or a command line begins with a program that packages install and update.
pub(crate) fn is_system_program(text: &str) -> bool {
    ["/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/"]
        .iter()
        .any(|folder| text.starts_with(folder))
}

/// Whether an address belongs to the internet.
pub(crate) fn is_public(address: &str) -> bool {
    AddressKind::of_text(address).is_some_and(AddressKind::is_public)
}
