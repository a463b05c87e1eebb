//! The table `ssh_keys`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use catalogue::table::ssh_keys::SshKey;

use super::system::disk::{self, Node, TEXT_BYTES_MAX, is_recent, present, required, shown};
use super::system::sshd::Settings;
use super::system::users::{self, Home};
use super::{Gaps, Query, Rows, Stop, text};
use crate::confined::Fence;
use crate::formats::{MALFORMED, authorized_keys, lines};

/// The most keys of one file, so that one account cannot crowd out the others.
const KEYS_MAX: usize = 2_000;

/// Whose keys a file has.
enum Holder<'a> {
    Authority,
    Account(&'a Home),
    /// An account that is only known from the file's name.
    Unlisted(Option<&'a str>),
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, SshKey>) -> Result<(), Stop> {
    let settings = Settings::read(query, rows.gaps());
    for path in &settings.with_command {
        rows.gap(path, "command_not_run");
    }
    for path in &settings.authorities {
        for node in disk::find(query, Path::new("/"), path, rows.gaps()) {
            push_keys(query, rows, &node, Holder::Authority)?;
        }
    }
    let homes = users::homes(query, rows.gaps());
    for (user, node) in settings.keys.of_others(query, &homes, rows.gaps()) {
        push_keys(query, rows, &node, Holder::Unlisted(user.as_deref()))?;
    }
    for home in homes {
        if query.wants("user", home.user.as_str()) {
            for node in settings.keys.of(query, &home, rows.gaps()) {
                push_keys(query, rows, &node, Holder::Account(&home))?;
            }
        }
    }
    Ok(())
}

/// What a key's forced command and its variables do.
fn behaviour_of(options: &str) -> Option<Vec<String>> {
    let command = authorized_keys::forced_command(options).unwrap_or_default();
    let of_command = behaviour::shell::behaviour(&command.replace("\\\"", "\""));
    let of_variables = behaviour::of(behaviour::Language::Settings, options.as_bytes());
    super::provenance::behaviour_cell(of_command.into_keys().chain(of_variables.into_keys()))
}

/// The paths at which sshd looks for an account's keys, for an action that changes them. They need not exist. Their
/// links are not resolved, because the account may have made those.
pub fn paths_of(user: &str, uid: u32, folder: &Path) -> (BTreeSet<PathBuf>, Gaps) {
    let (query, mut gaps) = (Query::new(Fence::new(&[])), Gaps::default());
    let home = Home {
        user: user.to_owned(),
        uid,
        folder: Some(crate::place::follow_trusted_links(folder)),
        is_owner: true,
    };
    let mut paths = BTreeSet::new();
    for (base, pattern) in Settings::read(&query, &mut gaps).keys.patterns(&home) {
        if !pattern.contains('*') {
            paths.insert(base.join(pattern));
            continue;
        }
        for node in disk::find(&query, base, &pattern, &mut gaps) {
            match node.is_behind_link {
                true => gaps.add(&node.path, "symlink"),
                false => paths.extend([node.path]),
            }
        }
    }
    (paths, gaps)
}

/// The fingerprint that the table shows for a line, if the line holds a key.
pub fn fingerprint_of(line: &[u8]) -> Option<String> {
    let line = text(line);
    let line = lines::plain(&line).next()?;
    Some(authorized_keys::parse(&line.content)?.fingerprint)
}

fn push_keys(
    query: &Query<'_>,
    rows: &mut Rows<'_, SshKey>,
    node: &Node,
    holder: Holder<'_>,
) -> Result<(), Stop> {
    let (kind, user, uid, reader) = match holder {
        Holder::Authority => ("authority", None, None, None),
        Holder::Account(home) => ("key", Some(&*home.user), Some(home.uid), Some(home.uid)),
        // No account has this number, so a link must lead to a file that all may read.
        Holder::Unlisted(user) => ("key", user, None, Some(u32::MAX)),
    };
    let Some((real, opened)) = present(node.open(query, reader), &node.path, rows.gaps()) else {
        return Ok(());
    };
    let changed_ms = node.changed_ms(Some(&opened));
    if !is_recent(query, changed_ms) {
        return Ok(());
    }
    let content = required(disk::content(&opened, TEXT_BYTES_MAX), &real, rows.gaps());
    let content = text(&content.unwrap_or_default());
    let mut count = 0;
    for line in lines::plain(&content) {
        let Some(key) = required(
            authorized_keys::parse(&line.content).ok_or(MALFORMED),
            &real,
            rows.gaps(),
        ) else {
            continue;
        };
        count += 1;
        if count > KEYS_MAX {
            rows.gap(&real, "too_many");
            break;
        }
        rows.push(SshKey {
            kind,
            user: user.map(str::to_owned),
            uid,
            algorithm: key.algorithm.to_owned(),
            fingerprint: key.fingerprint,
            comment: key.comment.to_owned(),
            behaviour: behaviour_of(key.options).filter(|_| query.includes("code")),
            options: key.options.to_owned(),
            path: shown(&real),
            line: line.number,
            changed_ms,
        })?;
    }
    Ok(())
}
