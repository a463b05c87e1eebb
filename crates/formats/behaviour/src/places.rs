//! The paths and addresses that intruders use, and software does not.

use std::net::Ipv4Addr;

use values::AddressKind;
use values::path::is_temporary;

use crate::{Behaviour, patterns};

patterns! {
    HOME = r"\A(~\w*|\$\{?HOME\}?|%h|/root|/home/[^/]+)/";
    /// A hidden folder directly among those of the system, or a file just beneath a cache or beside SSH's keys.
    HIDDEN_FOLDER = concat!(
        r"\A/((usr/(local/)?)?(s?bin|lib\w*|share|include)(/[^/]+)?/|(usr|usr/local|etc|boot|opt|srv|run|dev|var|var/(lib|log|cache|spool|mail|backups))/)?\.[^/]+/",
        r"|/\.(cache|ssh)(/[^/]+){1,2}\z|/(\.{3,}|\.* +)/",
    );
    /// Hidden by convention.
    USUAL = r"(\A|/)\.(v?env|virtualenvs?|bin|pnpm|nvm|pyenv|rbenv|cargo|acme\.sh)(/|\z)|/\.git/hooks/[^/]+\z";
    /// Hidden files that are meant to be read as code.
    USUAL_SETTINGS = r"(\A|/)\.([\w.-]*(rc|profile|env|config|conf|aliases|secrets?|pnp|settings)\b|bash_|zsh)[^/]*\z";
    /// Where people keep files of variables and functions: in their homes, and in the folder of one program's settings.
    SETTINGS_FOLDER = r"\A((~\w*|\$\{?HOME\}?|%h|/root|/home/[^/]+)/|/(etc|opt|srv|var/www)(/[^./][^/]*)+/[^/]+\z)";
    /// Folders whose content nobody writes by hand, or whose names are made to be overlooked.
    UNTENDED_FOLDER = r"/(\.cache|\.{3,}|\.* +)/";
    SYSTEM_NAME = concat!(
        r"/(systemd[\w.-]*|k(worker|thread|softirq|swapd|audit|devtmpfs)[^/]*|dbus[\w.-]*|udevd?(-[\w-]+)?|sshd[\w-]*|crond?|atd",
        r"|r?syslogd?|auditd|a?getty|polkitd?|irqbalanced?|NetworkManager[\w-]*|\[[^/]*\])\z",
        r"|\A(/usr)?/lib/(systemd|udev|openssh)/[^/]+\z",
    );
    ADDRESS = r"(?:\A|[^\w.-])(\d{1,3}(?:\.\d{1,3}){3})(?:\z|[^\w.-])";
    DROP = r"(?i)\b(pastebin\.com/raw|webhook\.site|transfer\.sh|termbin\.com|[\w-]+\.(ngrok(-free)?\.(io|app)|trycloudflare\.com|oast(ify)?\.\w+|burpcollaborator\.net|interact\.sh|requestcatcher\.com)|[a-z2-7]{56}\.onion)\b";
}

/// Whether a path lies in a home, also as a shell or systemd would write that.
pub fn is_in_home(path: &str) -> bool {
    HOME.is_match(path.as_bytes())
}

/// What it means to run the file at this path.
pub fn of_program(path: &str) -> Option<Behaviour> {
    if is_temporary(path) {
        return Some(Behaviour::RunsTemporary);
    }
    let name = path.trim_end_matches('/').rsplit('/').next().unwrap_or(path);
    let has_hidden_name = path.contains('/') && name.starts_with('.') && !matches!(name, "." | "..");
    let is_hidden = has_hidden_name || HIDDEN_FOLDER.is_match(path.as_bytes());
    (is_hidden && !USUAL.is_match(path.as_bytes()) || has_hidden_name && !USUAL.is_match(name.as_bytes()))
        .then_some(Behaviour::RunsHidden)
}

/// What it means to read code or settings from this path. Such files are often hidden, above all at the top of a home.
pub fn of_loaded(path: &str) -> Option<Behaviour> {
    let in_home = HOME.find(path.as_bytes()).map(|home| &path[home.end()..]);
    let is_usual = in_home.is_some_and(|rest| !rest.trim_end_matches('/').contains('/'))
        || USUAL_SETTINGS.is_match(path.as_bytes());
    of_program(path).filter(|found| *found == Behaviour::RunsTemporary || !is_usual)
}

/// What it means that a shell reads this path with `.` or `source`. The lines of such a file are judged too, so where
/// people keep their settings, a hidden name says nothing by itself.
pub fn of_sourced(path: &str) -> Option<Behaviour> {
    let is_usual = SETTINGS_FOLDER.is_match(path.as_bytes()) && !UNTENDED_FOLDER.is_match(path.as_bytes());
    of_loaded(path).filter(|found| *found == Behaviour::RunsTemporary || !is_usual)
}

/// Whether a program from no package has the name or the place of a part of the system.
pub fn poses_as_system(path: &str) -> bool {
    SYSTEM_NAME.is_match(path.as_bytes()) && !path.ends_with("exporter")
}

/// Whether a text names a public address in place of a host's name, or a service for anonymous drops.
pub(crate) fn has_odd_address(text: &[u8]) -> bool {
    let is_public = |address: Ipv4Addr| {
        // Programs connect to public resolvers to see whether they are online.
        let is_resolver = matches!(
            address.octets(),
            [8, 8, 8, 8] | [8, 8, 4, 4] | [1, 1, 1, 1] | [9, 9, 9, 9]
        );
        AddressKind::of(address.into()).is_public() && !is_resolver
    };
    let mut addresses = ADDRESS
        .captures_iter(text)
        .filter_map(|found| str::from_utf8(&found[1]).ok()?.parse().ok());
    addresses.any(is_public) || DROP.is_match(text)
}
