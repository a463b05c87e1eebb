//! Commands for a root shell on the host, where no action removes a finding. Every cell in them is quoted.

use catalogue::findings::Finding;
use expr::Expression;
use expr::eval::Scope;
use serde::Deserialize;
use serde_json::Value;
use values::escape::shell;

use crate::originals::Cut;
use crate::remedy;

/// The advice for a match that has no command.
pub(crate) const GENERAL: &str = "Cordon does not know what was here before. If no administrator made the change, and it outlasts the other removals, restore this from a backup.";
/// The advice for a match whose file is as its package ships it.
pub(crate) const PACKAGED: &str =
    "If it is still found afterwards, the package itself brings it: uninstall that, or accept it.";
/// The advice for a configuration that would be installed again.
pub(crate) const CONFIGURATION: &str = "The reinstall drops every change of this file. If an administrator made them, dismiss the finding instead.";

/// No rollback undoes these commands, so they keep the file. An archive cannot be run, and is no new finding.
const KEEP: &str = "tar -rPf /root/cordon-kept.tar --ignore-failed-read --no-unquote";

/// One of a check's own commands.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Command {
    when: Option<Expression>,
    run: String,
}

/// The program with which a host installs its packages.
#[derive(Debug)]
pub struct Installer {
    path: &'static str,
    /// The ids in os-release(5) of the systems that it owns.
    systems: &'static [&'static str],
    /// The kind of its packages.
    kind: &'static str,
    /// Commands that each take a package's name. If all succeed, `reinstall` has what it needs.
    download: &'static [&'static str],
    reinstall: &'static str,
}

/// Of those that own its system, a host uses the first one that it has.
pub const INSTALLERS: &[Installer] = &[
    Installer {
        path: "/usr/bin/apt-get",
        systems: &["debian", "ubuntu"],
        kind: "deb",
        // `install` succeeds without doing anything if no repository has the package.
        download: &["apt-get download --print-uris", "apt-get install -yd --reinstall"],
        reinstall: "apt-get install -y --reinstall -o Dpkg::Options::=--force-confmiss",
    },
    Installer {
        path: "/usr/bin/dnf",
        systems: &["fedora", "rhel", "centos"],
        kind: "rpm",
        download: &["dnf reinstall -y --downloadonly"],
        reinstall: "dnf reinstall -y",
    },
    Installer {
        path: "/usr/bin/zypper",
        systems: &["suse", "opensuse", "sles"],
        kind: "rpm",
        download: &["zypper -n install -f --download-only"],
        reinstall: "zypper -n install -f",
    },
];

/// The commands of findings about one implant, each once. They follow the actions.
pub fn of_group(group: &[Finding]) -> Vec<&str> {
    let (remedies, mut all) = (remedy::of_group(group), Vec::new());
    for found in group.iter().map(|finding| &finding.r#match) {
        let (mut is_edited, mut is_taken) = (false, false);
        for remedy in remedies.iter().filter(|remedy| remedy.only.is_none()) {
            // A place is a file, or `FILE:LINE`.
            let rest = remedy
                .path
                .as_ref()
                .and_then(|path| found.place.strip_prefix(path));
            is_edited |= rest == Some("");
            is_taken |=
                remedy.text.is_none() && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(':'));
        }
        // If taking a line out is enough, the file keeps its administrator's changes.
        let reinstall = found.reinstall.iter().filter(|_| !is_edited);
        for command in found.on_host.iter().flatten().chain(reinstall) {
            if !is_taken && !all.contains(&command.as_str()) {
                all.push(command.as_str());
            }
        }
    }
    all
}

impl Command {
    /// Its condition, and each `${...}`.
    pub fn expressions(&self) -> Result<Vec<Expression>, String> {
        let inner = self
            .run
            .split("${")
            .skip(1)
            .map(|part| match part.split_once('}') {
                Some((source, _)) => Ok(Expression(source.to_owned())),
                None => Err("`on_host`: a `${` lacks its `}`".to_owned()),
            });
        inner.chain(self.when.clone().map(Ok)).collect()
    }

    /// None: it is not for this row, or the row lacks a cell that makes it exact.
    pub fn fill(&self, scope: &Scope<'_>, row: &Value) -> Option<String> {
        if self
            .when
            .as_ref()
            .is_some_and(|when| !scope.test(when).unwrap_or(false))
        {
            return None;
        }
        let mut parts = self.run.split("${");
        let mut filled = parts.next()?.to_owned();
        for part in parts {
            let (source, rest) = part.split_once('}')?;
            let word = match source {
                "path" => path(row)?,
                _ => quote(
                    &scope.eval(&Expression(source.to_owned())).ok()?,
                    filled.ends_with(" -- "),
                )?,
            };
            filled.extend([word.as_str(), rest]);
        }
        Some(
            match self.run.starts_with("sed -i") && self.run.contains("${path}") {
                true => format!("{KEEP} {} && {filled}", path(row)?),
                false => filled,
            },
        )
    }
}

/// Deletes the key, line or file of a row for which there is no action.
pub(crate) fn delete(table: &str, row: &Value) -> Option<String> {
    let (path, typed) = (path(row)?, remedy::Row::read(table, row));
    let command = match table {
        // The line is found anew, because an earlier removal may have moved it.
        "ssh_keys" => {
            let key = quote(&row["fingerprint"], false)?;
            format!(
                "{{ for n in $(sed -n = {path}); do sed -n ${{n}}p {path} | ssh-keygen -lf - 2>/dev/null | grep -qF {key} && sed -i ${{n}}'s/^/#/' {path}; done; ! ssh-keygen -lf {path} 2>/dev/null | grep -qF {key}; }}"
            )
        }
        "files" | "startup" if !typed.is_shared() && row["type"] != "directory" => {
            format!("rm -f {path}")
        }
        "accounts" | "startup" => {
            let line = typed.spare_text().filter(|text| !text.contains('\n'))?;
            format!(
                "sed -i {} {path}",
                shell([format!(r"/^\s*{}\s*$/d", as_pattern(line))])
            )
        }
        _ => return None,
    };
    Some(format!("{KEEP} {path} && {command}"))
}

/// Puts Python's `pass` in the place of a statement.
pub(crate) fn replace_with_pass(statement: &str, row: &Value) -> Option<String> {
    let script = format!(r"s/^\(\s*\){}\s*$/\1pass/", as_pattern(statement));
    let path = path(row)?;
    let command = format!("{KEEP} {path} && sed -i {} {path}", shell([script]));
    Some(unless_redirected(command, "files", row))
}

/// Takes a range of bytes out of a file. It writes only a result that has the expected hash, and can be repeated.
///
/// The result replaces the file in one step, so neither a full disk nor a request meets half a file.
pub(crate) fn cut(path: &str, cut: &Cut) -> String {
    let file = shell([format!("../{}", path.rsplit('/').next().unwrap_or(path))]);
    let (path, start, next) = (shell([path]), cut.bytes.start, cut.bytes.end.saturating_add(1));
    let steps = [
        is_direct(&path),
        format!("{KEEP} {path}"),
        // The owner of the file's folder can put links into it at any time, but not into a folder of root's.
        format!(r#"d=$(mktemp -d {path}.XXXXXX) && cd -P "$d" && [ "$PWD" = "$d" ] && [ -O . ]"#),
        r#"trap 'rm -f new; rmdir "$d"' EXIT"#.to_owned(),
        format!("{{ head -c {start} {file} && tail -c +{next} {file}; }} >new"),
        has_hash("new", &cut.sha256),
        format!("cp -a --attributes-only --no-preserve=timestamps {file} new && mv -fT new {file}"),
    ];
    format!("{} || ({})", has_hash(&path, &cut.sha256), steps.join(" && "))
}

/// Deletes a file if all the `expected` paths have their hashes.
pub(crate) fn delete_if(path: &str, expected: &[(&str, &str)]) -> String {
    let tests = expected
        .iter()
        .map(|(path, sha256)| has_hash(&shell([path]), sha256) + " && ");
    let (tests, path) = (String::from_iter(tests), shell([path]));
    format!("{} && {tests}{KEEP} {path} && rm -f {path}", is_direct(&path))
}

fn has_hash(word: &str, sha256: &str) -> String {
    format!(
        "[ \"$(sha256sum <{word})\" = {} ]",
        shell([format!("{sha256}  -")])
    )
}

/// The test that a path is absolute and passes no link.
fn is_direct(word: &str) -> String {
    format!("[ \"$(realpath {word})\" = {word} ]")
}

/// The pattern of sed that matches exactly this text.
fn as_pattern(text: &str) -> String {
    let escape = |letter| {
        r"\/.*[]^$"
            .contains(letter)
            .then_some('\\')
            .into_iter()
            .chain([letter])
    };
    text.chars().flat_map(escape).collect()
}

/// Lets a command fail if a link now leads its path elsewhere. Whoever owns a folder could point it at `/etc`.
pub(crate) fn unless_redirected(command: String, table: &str, row: &Value) -> String {
    let Some(path) = path(row).filter(|path| command.contains(path)) else {
        return command;
    };
    let is_of_system = |path: &str| {
        ["/etc/", "/lib/", "/usr/", "/proc/"]
            .iter()
            .any(|folder| path.starts_with(folder))
    };
    let word = match table {
        "files" if row["type"] != "symlink" => path,
        // Other tables name these by the system's own links, such as `/lib`.
        _ if row["path"].as_str().is_some_and(is_of_system) => return command,
        _ => format!("\"$(dirname {path})\""),
    };
    format!("{} && {command}", is_direct(&word))
}

impl Installer {
    /// The one that owns the system with this os-release(5). `has` says whether the host has a program.
    ///
    /// Another system's installer, as apt on Fedora, would install that system's files.
    pub fn of_system(os_release: &str, has: impl Fn(&str) -> bool) -> Option<&'static Installer> {
        let ids = (os_release.lines())
            .filter_map(|line| line.strip_prefix("ID=").or(line.strip_prefix("ID_LIKE=")));
        let ids = Vec::from_iter(ids.flat_map(|value| value.split([' ', '"', '\''])));
        let owns = |one: &&Installer| one.systems.iter().any(|system| ids.contains(system));
        let present = Vec::from_iter(INSTALLERS.iter().filter(|one| has(one.path)));
        match present[..] {
            [only] if !INSTALLERS.iter().any(|one| owns(&one)) => Some(only),
            _ => present.into_iter().find(owns),
        }
    }

    /// Installs the row's package again.
    pub(crate) fn restore(&self, table: &str, row: &Value) -> Option<String> {
        let reinstall = self.reinstall;
        let download = |name: &str| {
            String::from_iter(
                self.download
                    .iter()
                    .map(|command| format!("{command} {name} && ")),
            )
        };
        if matches!(table, "packages" | "package_changes")
            && row["kind"].as_str().is_some_and(|kind| kind != self.kind)
        {
            return None;
        }
        if table == "packages" {
            let name = quote(&row["name"], false)?;
            return Some(format!("{}{reinstall} {name}", download(&name)));
        }
        // The package of a copy is that of its original.
        let package = row["package"].as_str().filter(|_| row["provenance"] != "unowned");
        let name = quote(
            &package
                .or(row["package_name"].as_str())?
                .split('=')
                .next()?
                .into(),
            false,
        )?;
        let (file, path) = (
            row["path"].as_str().filter(|file| !remedy::is_vital(file))?,
            path(row)?,
        );
        // An installer keeps a changed configuration, and runs a changed script of the package.
        Some(
            match row["config"] == true
                || file.starts_with("/etc/")
                || file.starts_with("/var/lib/dpkg/info/")
            {
                true => format!(
                    "{KEEP} {path} && {}rm -f {path} && {reinstall} {name}",
                    download(&name)
                ),
                false => format!("{KEEP} {path} && {}{reinstall} {name}", download(&name)),
            },
        )
    }
}

/// The row's path as one word, with its exact bytes.
fn path(row: &Value) -> Option<String> {
    let shown = row["path"].as_str().filter(|path| path.starts_with('/'))?;
    Some(match row["path_base64"].as_str() {
        // The shell would drop the line break, and so name another file.
        Some(_) if shown.ends_with('\n') => return None,
        Some(bytes) => format!("\"$(echo {} | base64 -d)\"", shell([bytes])),
        None => shell([shown]),
    })
}

/// A list gives a word for each item. None: there is no value, or it would be read as an option.
fn quote(value: &Value, follows_options: bool) -> Option<String> {
    match value {
        Value::Number(number) => Some(number.as_u64()?.to_string()),
        Value::String(text) if follows_options || !text.starts_with('-') => Some(shell([text])),
        Value::Array(items) if !items.is_empty() => {
            let words = items.iter().map(|item| quote(item, follows_options));
            Some(words.collect::<Option<Vec<_>>>()?.join(" "))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn command_quotes_cells_and_is_exact_or_absent() {
        for (run, cell, expected) in [
            (
                "umount ${a}",
                json!("/a'; ${a}"),
                Some(r#"umount '/a'"'"'; ${a}'"#),
            ),
            ("b ${a}", json!(["`c`", "d\n", 7]), Some(r"b '`c`' $'d\012' 7")),
            ("b ${a}", json!("-a"), None),
            ("b -- ${a}", json!("-a"), Some("b -- -a")),
            ("b ${a}", json!(null), None),
            ("b ${path}", json!(null), Some("b \"$(echo L/8= | base64 -d)\"")),
        ] {
            let mut scope = Scope::new();
            scope.bind("a", &cell);
            let command = Command {
                when: None,
                run: run.to_owned(),
            };
            let row = json!({"path": "/\\xff", "path_base64": "L/8="});
            assert_eq!(command.fill(&scope, &row).as_deref(), expected);
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn command_cuts_only_if_the_rest_has_the_expected_hash() {
        use sha2::{Digest as _, Sha256};
        let sha256 = hex::encode(Sha256::digest("a();"));
        let command = cut(
            "/TOP/a.js",
            &Cut {
                bytes: 2..6,
                sha256,
                proofs: Vec::new(),
                remedy: None,
            },
        );
        let command = command
            .replace("/TOP", "\"$top\"")
            .replace("/root/cordon-kept.tar", "kept");
        for (content, expected) in [
            ("a(evil);", "0 a(); 640 a.js kept\n"),
            ("a();", "0 a(); 640 a.js\n"),
            ("b(evil);", "1 b(evil); 640 a.js kept\n"),
        ] {
            let script = format!(
                r#"top=$(mktemp -d) && cd -P "$top" || exit; top=$PWD; printf '{content}' >a.js; chmod 640 a.js
                {command}; echo $? $(cat a.js) $(stat -c %a a.js) *; rm -r "$top""#
            );
            let output = std::process::Command::new("bash")
                .args(["-c", &script])
                .output()
                .unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), expected);
        }
    }

    #[test]
    fn command_does_not_follow_a_new_link() {
        let guarded = |table, path| unless_redirected(format!("rm {path}"), table, &json!({"path": path}));
        assert_eq!(
            guarded("files", "/usr/a/b"),
            r#"[ "$(realpath /usr/a/b)" = /usr/a/b ] && rm /usr/a/b"#
        );
        assert!(guarded("startup", "/home/a/b").starts_with(r#"[ "$(realpath "$(dirname /home/a/b)")" = "#));
        assert_eq!(guarded("startup", "/lib/a"), "rm /lib/a");
    }

    #[test]
    fn command_keeps_a_line_from_becoming_a_script_of_sed() {
        let row = json!({"path": "/a", "kind": "cron", "added": true, "text": "/e b.*\\"});
        let expected = format!(r"{KEEP} /a && sed -i '/^\s*\/e b\.\*\\\s*$/d' /a");
        assert_eq!(delete("startup", &row), Some(expected));
    }

    #[test]
    fn installer_is_the_one_that_owns_the_system() {
        let (apt, dnf) = ("/usr/bin/apt-get", "/usr/bin/dnf");
        for (os_release, present, expected) in [
            (
                "ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"",
                &[apt, dnf][..],
                Some(dnf),
            ),
            ("ID=debian", &[apt, dnf], Some(apt)),
            ("ID=fedora", &[apt], None),
            ("ID=other", &[apt], Some(apt)),
            ("", &[apt, dnf], None),
        ] {
            let chosen = Installer::of_system(os_release, |path| present.contains(&path));
            assert_eq!(chosen.map(|one| one.path), expected, "{os_release}");
        }
    }

    #[test]
    fn command_deletes_a_configuration_only_after_its_package_has_arrived() {
        for (path, provenance, end) in [
            (
                "/usr/bin/a",
                "modified",
                Some("/usr/bin/a && dnf reinstall -y --downloadonly p && dnf reinstall -y p"),
            ),
            (
                "/etc/a b",
                "modified",
                Some(
                    "'/etc/a b' && dnf reinstall -y --downloadonly p && rm -f '/etc/a b' && dnf reinstall -y p",
                ),
            ),
            ("/etc/sudoers", "modified", None),
            ("/etc/copy", "unowned", None),
        ] {
            let row = json!({"path": path, "provenance": provenance, "package": "p=1"});
            assert_eq!(
                INSTALLERS[1].restore("files", &row),
                end.map(|end| format!("{KEEP} {end}"))
            );
        }
    }
}
