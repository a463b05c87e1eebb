//! What a person does on the host if no action removes a finding. Commands stand in backticks, quoted for a shell.

use catalogue::findings::TEXT_CHARS_MAX;
use serde_json::Value;
use values::escape::shell;

use crate::remedy::is_vital;

/// The advice if nothing better is known.
pub(crate) const GENERAL: &str = "Unless an administrator made this change, undo it on the host.";

/// The program with which a host installs its packages.
#[derive(Debug)]
pub struct Installer {
    /// A host that has this file uses it.
    pub path: &'static str,
    download: &'static str,
    reinstall: &'static str,
}

/// A host uses the first one that it has.
pub const INSTALLERS: &[Installer] = &[
    Installer {
        path: "/usr/bin/apt-get",
        download: "apt-get install -yd --reinstall",
        reinstall: "apt-get install -y --reinstall -o Dpkg::Options::=--force-confmiss",
    },
    Installer {
        path: "/usr/bin/dnf",
        download: "dnf reinstall -y --downloadonly",
        reinstall: "dnf reinstall -y",
    },
    Installer {
        path: "/usr/bin/zypper",
        download: "zypper -n install -f --download-only",
        reinstall: "zypper -n install -f",
    },
];

/// The check's own advice with the row's cells, or else how to restore a package's file.
pub(crate) fn of_row(own: Option<&str>, row: &Value, installer: Option<&Installer>) -> String {
    let advice = match own {
        Some(text) => fill(text, row),
        None => restore(row, installer),
    };
    // A command that is cut could do something else.
    advice
        .filter(|text| text.chars().count() <= TEXT_CHARS_MAX)
        .unwrap_or_else(|| GENERAL.to_owned())
}

/// The columns that a check's advice names as `${COLUMN}`.
pub(crate) fn columns(text: &str) -> impl Iterator<Item = &str> {
    text.split("${")
        .skip(1)
        .map(|part| part.split_once('}').map_or(part, |(name, _)| name))
}

fn fill(text: &str, row: &Value) -> Option<String> {
    let mut parts = text.split("${");
    let mut filled = parts.next()?.to_owned();
    for part in parts {
        let (column, rest) = part.split_once('}')?;
        filled += &match &row[column] {
            Value::Number(number) => number.to_string(),
            cell => quote(cell.as_str().filter(|_| row["path_base64"].is_null())?)?,
        };
        filled += rest;
    }
    Some(filled)
}

/// None: the text would be read as an option, or would seem to end the command.
fn quote(text: &str) -> Option<String> {
    (!text.starts_with('-') && !text.contains('`')).then(|| shell([text]))
}

fn restore(row: &Value, installer: Option<&Installer>) -> Option<String> {
    // The package of a copy is that of its original.
    let package = row["package"].as_str().filter(|_| row["provenance"] != "unowned");
    let name = quote(package.or(row["package_name"].as_str())?.split('=').next()?)?;
    let path = row["path"].as_str()?;
    let Some(Installer {
        download, reinstall, ..
    }) = installer.filter(|_| !is_vital(path))
    else {
        return Some(format!(
            "Keep the file with `cordon get`. Then compare it with the package {name}, and restore it from there."
        ));
    };
    // An installer keeps a changed configuration, and runs a changed script of the package.
    let command =
        match row["config"] == true || path.starts_with("/etc/") || path.starts_with("/var/lib/dpkg/info/") {
            true => format!(
                "{download} {name} && {} && {reinstall} {name}",
                fill("rm -f ${path}", row)?
            ),
            false => format!("{reinstall} {name}"),
        };
    Some(format!(
        "Keep the file with `cordon get`. To drop all its changes, run on the host: `{command}`"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn advice_quotes_cells_and_gives_no_command_that_is_not_exact() {
        let of = |path: &str| of_row(Some("`umount ${path}`"), &json!({"path": path}), None);
        assert_eq!(of("/a'; ${path}"), r"`umount '/a'\''; ${path}'`");
        for path in ["-a", "/a`b`", &"/a".repeat(200)] {
            assert_eq!(of(path), GENERAL);
        }
    }

    #[test]
    fn advice_deletes_a_configuration_only_after_its_package_has_arrived() {
        for (path, provenance, end) in [
            ("/usr/bin/a", "modified", ": `dnf reinstall -y p`"),
            (
                "/etc/a b",
                "modified",
                "--downloadonly p && rm -f '/etc/a b' && dnf reinstall -y p`",
            ),
            ("/etc/sudoers", "modified", "restore it from there."),
            ("/etc/copy", "unowned", GENERAL),
        ] {
            let row = json!({"path": path, "provenance": provenance, "package": "p=1"});
            let advice = of_row(None, &row, INSTALLERS.get(1));
            assert!(advice.ends_with(end), "{advice}");
        }
    }
}
