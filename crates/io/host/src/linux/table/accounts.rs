//! The table `accounts`.

use std::collections::BTreeMap;
use std::path::Path;

use catalogue::table::accounts::Account;

use super::system::directory;
use super::system::disk::{self, DATABASE_BYTES_MAX, present, shown};
use super::system::users::{self, Group, User};
use super::{Gaps, Query, Rows, Stop, sudoers, text};
use crate::formats::MALFORMED;
use crate::formats::lines;

/// What `shadow` says about an account, without the hash.
struct Password {
    status: &'static str,
    last_change: Option<i64>,
    expire: Option<i64>,
}

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Account>) -> Result<(), Stop> {
    if query.wants("kind", "user") || query.wants("kind", "group") {
        name_other_sources(query, rows.gaps());
        let groups = users::groups(query, rows.gaps());
        if query.wants("kind", "user") {
            let users = users::users(query, rows.gaps());
            push_users(query, rows, users, &groups)?;
        }
        for group in groups {
            rows.push(Account {
                kind: "group",
                groupname: Some(group.name),
                gid: Some(group.gid),
                members: Some(group.members),
                path: shown(&group.path),
                line: group.line,
                ..Account::default()
            })?;
        }
    }
    if query.wants("kind", "sudo") {
        sudoers::push_rules(query, rows)?;
    }
    Ok(())
}

fn push_users(
    query: &Query<'_>,
    rows: &mut Rows<'_, Account>,
    users: Vec<User>,
    groups: &[Group],
) -> Result<(), Stop> {
    let passwords = passwords(query, rows.gaps());
    let names: BTreeMap<u32, &String> = groups
        .iter()
        .rev()
        .map(|group| (group.gid, &group.name))
        .collect();
    let mut memberships = BTreeMap::<&String, Vec<String>>::new();
    for group in groups {
        for member in &group.members {
            memberships.entry(member).or_default().push(group.name.clone());
        }
    }
    for user in users {
        let shadowed = passwords.get(&user.name);
        rows.push(Account {
            kind: "user",
            groupname: names.get(&user.gid).map(|name| (*name).clone()),
            uid: Some(user.uid),
            gid: Some(user.gid),
            description: Some(user.description),
            directory: Some(shown(&user.home)),
            shell: Some(user.shell),
            groups: Some(memberships.get(&user.name).cloned().unwrap_or_default()),
            password_status: match user.password.as_str() {
                "x" => shadowed.map(|password| password.status),
                own => Some(status(own)),
            },
            last_change: shadowed.and_then(|password| password.last_change),
            expire: shadowed.and_then(|password| password.expire),
            path: shown(&user.path),
            line: user.line,
            username: Some(user.name),
            ..Account::default()
        })?;
    }
    Ok(())
}

/// The file is secret, and none of its text reaches a row.
fn passwords(query: &Query<'_>, gaps: &mut Gaps) -> BTreeMap<String, Password> {
    let path = Path::new("/etc/shadow");
    let read = query
        .open_unshown(path)
        .and_then(|opened| disk::content(&opened, DATABASE_BYTES_MAX));
    let content = text(&present(read, path, gaps).unwrap_or_default());
    let mut passwords = BTreeMap::new();
    for line in lines::plain(&content) {
        let fields: Vec<&str> = line.content.split(':').collect();
        let [name, hash, ..] = fields[..] else {
            gaps.add(path, MALFORMED);
            continue;
        };
        let day = |at: usize| fields.get(at)?.parse().ok();
        let password = Password {
            status: status(hash),
            last_change: day(2),
            expire: day(7),
        };
        passwords.entry(name.to_owned()).or_insert(password);
    }
    passwords
}

fn status(hash: &str) -> &'static str {
    match hash {
        "" => "empty",
        "!!" | "x" => "not_set",
        _ if hash.starts_with(['!', '*']) => "locked",
        _ => "active",
    }
}

/// Accounts of LDAP and the like, and systemd's user records, are not in the table.
fn name_other_sources(query: &Query<'_>, gaps: &mut Gaps) {
    directory::add_gap(query, &["passwd", "group"], gaps);
    for pattern in [
        "etc/userdb/*.user",
        "run/userdb/*.user",
        "run/host/userdb/*.user",
        "usr/lib/userdb/*.user",
        "var/lib/systemd/home/*.identity",
    ] {
        for node in disk::find(query, Path::new("/"), pattern, gaps) {
            gaps.add(node.path, "unsupported");
        }
    }
}
