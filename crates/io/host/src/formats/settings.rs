//! The lines that set a service's variables, and the directives with which a server loads code or routes requests.

use super::lines::{self, Line, setting};
use super::startup::{Entries, Entry, unit_lines};

/// The directives that have rows, in lower case. Others often have passwords, and a change of one shows in the file's hash.
#[rustfmt::skip]
const DIRECTIVES: &[&str] = &[
    // nginx
    "root", "alias", "include", "location", "listen", "server_name", "proxy_pass", "fastcgi_pass", "uwsgi_pass", "mirror",
    "sub_filter", "add_before_body", "add_after_body", "autoindex", "dav_methods", "access_log", "log_format", "rewrite",
    "js_import", "js_content", "perl", "perl_require",
    // Apache
    "documentroot", "includeoptional", "scriptalias", "addtype", "addhandler", "sethandler", "action", "proxypass",
    "rewriterule", "rewritemap", "customlog", "errorlog", "extfilterdefine", "substitute", "wsgiscriptalias", "options",
    // PHP
    "include_path", "allow_url_include", "disable_functions", "open_basedir", "security.limit_extensions", "chdir", "user",
    // Redis and MySQL
    "dir", "dbfilename", "loadmodule", "replicaof", "slaveof", "bind", "protected-mode", "plugin-load", "plugin-load-add",
    "plugin_load", "plugin_load_add", "init-file", "init_file",
];

/// The lines of a file of `NAME=value`, without the values that could be secret.
pub(crate) fn variables(text: &str) -> Entries<'_> {
    let all = lines::plain(text).filter(|line| line.content.contains('=') && !line.content.starts_with(';'));
    Box::new(all.map(|line| entry(&line, behaviour::redact_variable(line.written).into_owned())))
}

/// The lines that give a unit its variables, its folder and the units that it needs, without the values that could be secret.
pub(crate) fn unit_variables(text: &str) -> Entries<'_> {
    Box::new(unit_lines(text).filter_map(|line| {
        let text = match setting(&line.content) {
            ("EnvironmentFile" | "WorkingDirectory" | "Requires" | "Requisite" | "BindsTo", _) => {
                line.written.to_owned()
            }
            // Those for the loader are among the unit's own rows.
            ("Environment", value) if !value.contains("LD_") => {
                let words = lines::words(value);
                let shown = Vec::from_iter(words.iter().map(|word| behaviour::redact_variable(word)));
                match shown == words {
                    true => line.written.to_owned(),
                    false => format!("Environment=\"{}\"", shown.join("\" \"")),
                }
            }
            _ => return None,
        };
        Some(entry(&line, text))
    }))
}

/// The lines of a server's configuration that say what it runs, serves and records.
pub(crate) fn directives(text: &str) -> Entries<'_> {
    let matters = |line: &Line<'_>| {
        let key = setting(&line.content).0.to_ascii_lowercase();
        DIRECTIVES.contains(&key.as_str())
            || key.contains("_by_lua")
            || line.content.contains("SCRIPT_FILENAME")
            || (line.content.contains("auto_") && line.content.contains("pend_file"))
    };
    let all = lines::plain(text).filter(move |line| !line.content.starts_with(';') && matters(line));
    Box::new(all.map(|line| entry(&line, values::redact(line.written).into_owned())))
}

/// The values of a unit's `EnvironmentFile`. An instance's name becomes `*`.
pub(crate) fn environment_files(unit: &str, home: Option<&str>) -> Vec<String> {
    let path = |line: Line<'_>| match setting(&line.content) {
        ("EnvironmentFile", value) => {
            let value = value
                .trim_start_matches('-')
                .replace("%i", "*")
                .replace("%I", "*");
            Some(value.replace("%h", home.unwrap_or("/root")))
        }
        _ => None,
    };
    unit_lines(unit).filter_map(path).collect()
}

/// The files that a server's configuration includes.
pub(crate) fn includes(text: &str) -> Vec<String> {
    values_of(text, &["include", "includeoptional"])
}

/// The folders that a server's configuration serves or runs code from.
pub(crate) fn served_folders(text: &str) -> Vec<String> {
    values_of(
        text,
        &[
            "root",
            "alias",
            "documentroot",
            "scriptalias",
            "wsgiscriptalias",
            "chdir",
        ],
    )
}

/// The last word of each of these directives. nginx allows several directives in a line.
fn values_of(text: &str, keys: &[&str]) -> Vec<String> {
    let of_directive = |directive: &str| {
        let (key, value) = setting(directive.trim_ascii());
        let is_wanted = keys.iter().any(|wanted| wanted.eq_ignore_ascii_case(key));
        is_wanted.then(|| lines::words(value).pop())?
    };
    let all = lines::plain(text).filter(|line| !line.content.starts_with(';'));
    all.flat_map(|line| Vec::from_iter(line.content.split([';', '{', '}']).filter_map(of_directive)))
        .collect()
}

fn entry(line: &Line<'_>, text: String) -> Entry {
    Entry {
        line: line.number,
        text,
        ..Entry::default()
    }
}
