//! What a single row, path or address is, whoever has caused it.

use std::net::IpAddr;

use catalogue::table::timeline::Record;

use crate::host::{file_name, words};

pub(crate) const SCRIPT_ENDINGS: [&str; 9] = [
    ".php", ".phtml", ".jsp", ".jspx", ".cgi", ".pl", ".py", ".sh", ".aspx",
];

pub(crate) fn opens_shell(row: &Record) -> bool {
    let mut words = words(&row.text);
    let is_shell = words
        .next()
        .map(file_name)
        .is_some_and(|program| matches!(program, "bash" | "dash" | "sh" | "su" | "zsh"));
    row.status.is_none() && is_shell && words.all(|word| word != "-c")
}

pub(crate) fn is_write(request: &Record) -> bool {
    request.text.starts_with("POST ") || request.text.starts_with("PUT ")
}

/// The last part of a request's path.
pub(crate) fn requested_name(request: &Record) -> &str {
    file_name(request.text.split('?').next().unwrap_or_default())
}

pub(crate) fn is_temporary(path: &str) -> bool {
    ["/tmp/", "/var/tmp/", "/dev/shm/"]
        .iter()
        .any(|folder| path.starts_with(folder))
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
pub(crate) fn is_code(file: &Record) -> bool {
    let is_executable = file
        .mode
        .iter()
        .any(|mode| mode.bytes().skip(1).any(|digit| digit % 2 == 1));
    is_executable
        || SCRIPT_ENDINGS.iter().any(|ending| file.text.ends_with(ending))
        || ["/cron", "/.ssh/", "/systemd/"]
            .iter()
            .any(|part| file.text.contains(part))
}

pub(crate) fn is_odd_for_service(row: &Record) -> bool {
    let is_odd_program = row.path.as_deref().is_some_and(is_temporary)
        || row.behaviour.iter().flatten().any(|one| one != "detaches");
    match row.kind {
        "file_changed" | "file_created" => is_code(row),
        "command" => {
            is_odd_program
                || words(&row.text).next().map(file_name).is_some_and(|program| {
                    matches!(
                        program,
                        "id" | "whoami" | "curl" | "wget" | "ssh" | "scp" | "nc" | "chmod" | "crontab"
                    )
                })
        }
        "process" => {
            is_odd_program || row.escaped.is_some() || (row.container.is_some() && row.status.is_some())
        }
        "connection" => false,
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
    match address.parse() {
        Ok(IpAddr::V4(address)) => {
            let is_shared = address.octets()[0] == 100 && (64..128).contains(&address.octets()[1]);
            !(address.is_private()
                || address.is_loopback()
                || address.is_link_local()
                || address.is_multicast()
                || is_shared)
        }
        Ok(IpAddr::V6(address)) => {
            !(address.is_loopback() || address.is_unique_local() || address.is_unicast_link_local())
        }
        Err(_) => false,
    }
}
