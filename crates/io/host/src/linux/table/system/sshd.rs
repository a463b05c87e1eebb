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
    /// The usual files, and those of `AuthorizedKeysFile`, with their tokens.
    key_files: BTreeSet<String>,
    /// The files of `TrustedUserCAKeys`.
    pub authorities: BTreeSet<String>,
    /// The files that set `AuthorizedKeysCommand`.
    pub with_command: BTreeSet<PathBuf>,
    /// The files of the configuration.
    pub files: Vec<Node>,
}

impl Settings {
    pub fn read(query: &Query<'_>, gaps: &mut Gaps) -> Settings {
        let mut settings = Settings {
            key_files: USUAL_KEY_FILES.map(str::to_owned).into(),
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
                            settings.key_files.insert(value.to_owned());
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

    /// Where an account's keys are looked for: each a folder, and a pattern from there on.
    pub fn key_patterns<'a>(&self, home: &'a Home) -> Vec<(&'a Path, String)> {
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
        self.key_files.iter().filter_map(expand).collect()
    }

    /// The files that may hold an account's keys, each once.
    pub fn key_files(&self, query: &Query<'_>, home: &Home, gaps: &mut Gaps) -> Vec<Node> {
        let mut nodes = Vec::new();
        for (base, pattern) in self.key_patterns(home) {
            nodes.extend(disk::find(query, base, &pattern, gaps));
        }
        nodes.sort_by(|one, other| one.path.cmp(&other.path));
        nodes.dedup_by(|one, other| one.path == other.path);
        nodes
    }
}
