//! Where sshd looks for keys, by its configuration.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::disk::{self, Node, TEXT_BYTES_MAX, present};
use super::users::Home;
use crate::formats::lines;
use crate::table::{Gaps, Query};

const USUAL_KEY_FILES: [&str; 2] = [".ssh/authorized_keys", ".ssh/authorized_keys2"];
/// The most files that the configuration may include.
const INCLUDED_MAX: usize = 1_000;

/// The settings of all `Match` blocks together, since any of them may apply to some login.
#[derive(Default)]
pub struct Settings {
    /// The usual files, and those of `AuthorizedKeysFile`.
    pub keys: AccountFiles,
    /// The files of `AuthorizedPrincipalsFile`.
    pub principals: AccountFiles,
    /// The files of `TrustedUserCAKeys`.
    pub authorities: BTreeSet<String>,
    /// The files that set `AuthorizedKeysCommand`.
    pub with_command: BTreeSet<PathBuf>,
    /// The files of the configuration.
    pub files: Vec<Node>,
}

/// Patterns of files that each account has, with sshd's tokens such as `%u`.
#[derive(Default)]
pub struct AccountFiles(BTreeSet<String>);

impl Settings {
    pub fn read(query: &Query<'_>, gaps: &mut Gaps) -> Settings {
        let mut settings = Settings {
            keys: AccountFiles(USUAL_KEY_FILES.map(str::to_owned).into()),
            ..Settings::default()
        };
        let find = |pattern: &str, gaps: &mut Gaps| disk::find(query, Path::new("/etc/ssh"), pattern, gaps);
        let mut left = [find("sshd_config", gaps), find("/usr/etc/ssh/sshd_config", gaps)].concat();
        let mut seen = BTreeSet::new();
        while let Some(node) = left.pop() {
            if seen.len() == INCLUDED_MAX {
                gaps.add(&node.path, "too_many");
                break;
            }
            if !seen.insert(node.path.clone()) {
                continue;
            }
            let content = present(
                disk::read_text(query, &node.path, TEXT_BYTES_MAX),
                &node.path,
                gaps,
            );
            for line in lines::plain(&content.unwrap_or_default()) {
                let (key, values) = lines::ssh_setting(&line.content);
                let (key, values) = (key.to_ascii_lowercase(), lines::words(values));
                let values = values.iter().map(String::as_str);
                let values = values.take_while(|value| !value.starts_with('#'));
                for value in values.filter(|value| *value != "none") {
                    match key.as_str() {
                        "include" | "authorizedkeysfile" if value.contains(['?', '[']) => {
                            gaps.add(&node.path, "unsupported");
                        }
                        "include" => left.extend(find(value, gaps)),
                        "authorizedkeysfile" | "authorizedkeysfile2" => {
                            settings.keys.0.insert(value.to_owned());
                        }
                        "authorizedprincipalsfile" => {
                            settings.principals.0.insert(value.to_owned());
                        }
                        "trustedusercakeys" => {
                            settings.authorities.insert(value.to_owned());
                        }
                        "authorizedkeyscommand" => {
                            settings.with_command.insert(node.path.clone());
                        }
                        _ => {}
                    }
                }
            }
            settings.files.push(node);
        }
        settings
    }
}

impl AccountFiles {
    /// Where an account's files are looked for: each a folder, and a pattern from there on.
    pub fn patterns<'a>(&self, home: &'a Home) -> Vec<(&'a Path, String)> {
        let folder = home.folder.as_ref().map(disk::shown).unwrap_or_default();
        let expand = |pattern: &String| {
            let in_home = pattern.strip_prefix("%h/").or(pattern.strip_prefix("~/"));
            let pattern = in_home.unwrap_or(pattern);
            let base = if pattern.starts_with('/') {
                Path::new("/")
            } else {
                home.folder.as_deref()?
            };
            let parts = pattern.split("%%").map(|part| {
                part.replace("%U", &home.uid.to_string())
                    .replace("%u", &home.user)
                    .replace("%h", &folder)
            });
            Some((base, parts.collect::<Vec<_>>().join("%")))
        };
        self.0.iter().filter_map(expand).collect()
    }

    /// The files of an account, each once.
    pub fn of(&self, query: &Query<'_>, home: &Home, gaps: &mut Gaps) -> Vec<Node> {
        let mut nodes = Vec::new();
        for (base, pattern) in self.patterns(home) {
            nodes.extend(disk::find(query, base, &pattern, gaps));
        }
        nodes.sort_by(|one, other| one.path.cmp(&other.path));
        nodes.dedup_by(|one, other| one.path == other.path);
        nodes
    }

    /// The files outside of homes that are named after other accounts than these, each with the account's name if its
    /// path has that. An account of a directory has no home before its first login.
    pub fn of_others(
        &self,
        query: &Query<'_>,
        homes: &[Home],
        gaps: &mut Gaps,
    ) -> Vec<(Option<String>, Node)> {
        let mut files = Vec::new();
        for pattern in self.0.iter().filter(|pattern| pattern.starts_with('/')) {
            let any_account = pattern.replace("%u", "*").replace("%U", "*");
            if any_account == *pattern {
                continue;
            }
            let one = AccountFiles([pattern.clone()].into());
            let claimed: BTreeSet<_> = homes
                .iter()
                .flat_map(|home| one.of(query, home, gaps))
                .map(|node| node.path)
                .collect();
            let nodes = disk::find(query, Path::new("/"), &any_account, gaps).into_iter();
            for node in nodes.filter(|node| !claimed.contains(&node.path)) {
                let path = disk::shown(&node.path);
                let user = pattern
                    .rsplit('/')
                    .zip(path.rsplit('/'))
                    .find_map(|(part, name)| {
                        let (before, after) = part.split_once("%u")?;
                        name.strip_prefix(before)?.strip_suffix(after)
                    });
                files.push((user.map(str::to_owned), node));
            }
        }
        files
    }
}
