//! The table `accounts`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use catalogue::table::accounts::Account;

use super::system::disk::{self, DATABASE_BYTES_MAX, TEXT_BYTES_MAX, present, required, shown};
use super::system::users::{self, Group, User};
use super::{Gaps, Query, Rows, Stop, text};
use crate::formats::MALFORMED;
use crate::formats::lines::{self, first_word};

/// Sources of `nsswitch.conf` whose accounts are in the files, or are only services'.
const LOCAL_SOURCES: [&str; 6] = [
    "files",
    "compat",
    "altfiles",
    "extrausers",
    "systemd",
    "mymachines",
];

/// The most files that `sudoers` may include.
const INCLUDED_MAX: usize = 5_000;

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
        push_sudo_rules(query, rows)?;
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
    let path = Path::new("/etc/nsswitch.conf");
    let content = present(disk::read_text(query, path, TEXT_BYTES_MAX), path, gaps).unwrap_or_default();
    for line in lines::plain(&content) {
        if let Some(("passwd" | "group", sources)) = line.content.split_once(':') {
            let sources = sources
                .split_ascii_whitespace()
                .take_while(|word| !word.starts_with('#'));
            let mut sources = sources.filter(|word| !word.contains(['[', '=', ']']));
            if sources.any(|source| !LOCAL_SOURCES.contains(&source)) {
                gaps.add(path, "directory_service");
            }
        }
    }
    for pattern in [
        "etc/userdb/*.user",
        "run/userdb/*.user",
        "var/lib/systemd/home/*.identity",
    ] {
        for node in disk::find(query, Path::new("/"), pattern, gaps) {
            gaps.add(node.path, "unsupported");
        }
    }
}

fn push_sudo_rules(query: &Query<'_>, rows: &mut Rows<'_, Account>) -> Result<(), Stop> {
    let mut left = vec![PathBuf::from("/usr/etc/sudoers"), PathBuf::from("/etc/sudoers")];
    let usual = left.clone();
    let mut seen = BTreeSet::new();
    while let Some(path) = left.pop() {
        if seen.len() == INCLUDED_MAX {
            rows.gap(&path, "too_many");
            break;
        }
        if !seen.insert(path.clone()) {
            continue;
        }
        let keep = if usual.contains(&path) { present } else { required };
        let content =
            keep(disk::read_text(query, &path, TEXT_BYTES_MAX), &path, rows.gaps()).unwrap_or_default();
        let folder = path.parent().unwrap_or(&path);
        let mut included = Vec::new();
        for line in lines::joined(&content, is_sudo_comment) {
            let (header, details) = first_word(&line.content);
            let named = folder.join(lines::words(details).next().unwrap_or_default());
            match header {
                "#include" | "@include" => included.push(named),
                "#includedir" | "@includedir" => {
                    let files = disk::find(query, &named, "*", rows.gaps()).into_iter();
                    // sudo skips these names.
                    let files =
                        files.filter(|node| !node.name().contains('.') && !node.name().ends_with('~'));
                    included.extend(files.map(|node| node.path));
                }
                _ => rows.push(sudo_rule(header, details, &path, line.number))?,
            }
        }
        left.extend(included.into_iter().rev());
    }
    Ok(())
}

/// In `sudoers`, `#` also begins an include and the number of a user.
fn is_sudo_comment(line: &str) -> bool {
    line.strip_prefix('#').is_some_and(|rest| {
        let is_include = matches!(first_word(rest).0, "include" | "includedir");
        !is_include && !rest.starts_with(|letter: char| letter.is_ascii_digit())
    })
}

fn sudo_rule(header: &str, details: &str, path: &Path, line: u32) -> Account {
    let is_one_name = !header.starts_with("Defaults") && !header.ends_with("_Alias") && !header.contains(',');
    let who = is_one_name.then_some(header);
    Account {
        kind: "sudo",
        username: who
            .filter(|who| !who.starts_with(['%', '#', '+']))
            .map(str::to_owned),
        groupname: who.and_then(|who| who.strip_prefix('%')).map(str::to_owned),
        uid: who.and_then(|who| who.strip_prefix('#')?.parse().ok()),
        header: Some(header.to_owned()),
        rule_details: Some(details.to_owned()),
        path: shown(path),
        line,
        ..Account::default()
    }
}
