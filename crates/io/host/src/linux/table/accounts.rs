//! The table `accounts`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use catalogue::table::accounts::Account;

use super::system::disk::{self, DATABASE_BYTES_MAX, TEXT_BYTES_MAX, present, required, shown};
use super::system::users::{self, Group, User};
use super::{Gaps, Query, Rows, Stop, text};
use crate::formats::MALFORMED;
use crate::formats::lines::{self, Joining, before_lone_backslash, first_word};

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

/// The most names of one sudo rule that get a row each.
const NAMES_MAX: usize = 100;

const SUDOERS: Joining = Joining {
    is_comment: is_sudo_comment,
    continued: |line| {
        let has_comment = |part: &str| {
            part.match_indices('#')
                .any(|(at, _)| is_sudo_comment(&part[at..]))
        };
        before_lone_backslash(line.trim_ascii_end()).filter(|part| !has_comment(part))
    },
    is_blank: true,
    skips_comments: false,
};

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
        for line in lines::joined(&content, SUDOERS) {
            let (header, details) = first_word(&line.content);
            let named = lines::words(details).into_iter().next().unwrap_or_default();
            // `%h` is the host's name, which can change.
            let pattern = named.replace("%h", "*");
            match header {
                "#include" | "@include" if pattern == named => included.push(folder.join(named)),
                "#include" | "@include" => {
                    let files = disk::find(query, folder, &pattern, rows.gaps());
                    included.extend(files.into_iter().map(|node| node.path));
                }
                "#includedir" | "@includedir" => {
                    let files = disk::find(query, folder, &format!("{pattern}/*"), rows.gaps()).into_iter();
                    // sudo skips these names.
                    let files =
                        files.filter(|node| !node.name().contains('.') && !node.name().ends_with('~'));
                    included.extend(files.map(|node| node.path));
                }
                _ => push_sudo_rule(rows, &line, &path)?,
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
        let number = rest.strip_prefix('-').unwrap_or(rest);
        !is_include && !number.starts_with(|letter: char| letter.is_ascii_digit())
    })
}

/// A rule has a row for each account or group that it is for.
fn push_sudo_rule(rows: &mut Rows<'_, Account>, line: &lines::Line<'_>, path: &Path) -> Result<(), Stop> {
    let (names, details) = sudo_names(&line.content);
    let header = line.content[..line.content.len() - details.len()].trim_ascii_end();
    let row = Account {
        kind: "sudo",
        header: Some(header.to_owned()),
        rule_details: Some(details.to_owned()),
        path: shown(path),
        line: line.number,
        ..Account::default()
    };
    let is_default = header
        .strip_prefix("Defaults")
        .is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '@', '!', '>']));
    let is_alias = ["User", "Runas", "Host", "Cmnd", "Cmd"]
        .iter()
        .any(|kind| header.strip_prefix(kind) == Some("_Alias"));
    // Each row repeats the rule, so very many names would fill the table.
    if is_default || is_alias || names.len() > NAMES_MAX {
        return rows.push(row);
    }
    for name in names {
        rows.push(Account {
            groupname: name.strip_prefix('%').map(str::to_owned),
            uid: name.strip_prefix('#').and_then(|uid| uid.parse().ok()),
            username: Some(name).filter(|name| !name.starts_with(['%', '#', '+', '!'])),
            ..row.clone()
        })?;
    }
    Ok(())
}

/// The names that a rule begins with, without quotes and escapes, and the rest of the rule.
fn sudo_names(rule: &str) -> (Vec<String>, &str) {
    let (mut names, mut is_quoted) = (vec![String::new()], false);
    let mut letters = rule.chars();
    while let Some(letter) = letters.next() {
        let name = names.last_mut().expect("the list starts with a name");
        match letter {
            '\\' => name.extend(letters.next()),
            '"' => is_quoted = !is_quoted,
            ',' if !is_quoted => names.push(String::new()),
            ' ' | '\t' if !is_quoted => {
                let rest = letters.as_str().trim_ascii_start();
                if !name.is_empty() && !rest.starts_with(',') {
                    return (names, rest);
                }
                letters = rest.chars();
            }
            _ => name.push(letter),
        }
    }
    (names, "")
}
