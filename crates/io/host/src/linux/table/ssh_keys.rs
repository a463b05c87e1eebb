//! The table `ssh_keys`.

use std::path::Path;

use catalogue::table::ssh_keys::SshKey;

use super::system::disk::{self, Node, TEXT_BYTES_MAX, is_recent, present, required, shown};
use super::system::sshd::Settings;
use super::system::users::{self, Home};
use super::{Query, Rows, Stop, text};
use crate::formats::{MALFORMED, authorized_keys, lines};

/// The most keys of one file, so that one account cannot crowd out the others.
const KEYS_MAX: usize = 2_000;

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
            push_keys(query, rows, &node, None)?;
        }
    }
    for home in users::homes(query, rows.gaps()) {
        if query.wants("user", home.user.as_str()) {
            for node in settings.key_files(query, &home, rows.gaps()) {
                push_keys(query, rows, &node, Some(&home))?;
            }
        }
    }
    Ok(())
}

fn push_keys(
    query: &Query<'_>,
    rows: &mut Rows<'_, SshKey>,
    node: &Node,
    home: Option<&Home>,
) -> Result<(), Stop> {
    let uid = home.map(|home| home.uid);
    let Some((real, opened)) = present(node.open(query, uid), &node.path, rows.gaps()) else {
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
            kind: if home.is_some() { "key" } else { "authority" },
            user: home.map(|home| home.user.clone()),
            uid,
            algorithm: key.algorithm.to_owned(),
            fingerprint: key.fingerprint,
            comment: key.comment.to_owned(),
            options: key.options.to_owned(),
            path: shown(&real),
            line: line.number,
            changed_ms,
        })?;
    }
    Ok(())
}
