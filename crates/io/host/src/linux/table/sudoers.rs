//! The sudo rules of the table `accounts`, by sudoers(5).

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use catalogue::table::accounts::Account;

use super::system::directory::{self, DIRECTORY_SERVICE};
use super::system::disk::{self, TEXT_BYTES_MAX, present, required, shown};
use super::system::users::{self, Group, User};
use super::{Gaps, Query, Rows, Stop};
use crate::formats::lines::{self, Joining, before_lone_backslash, first_word};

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

/// A line of `sudoers`.
struct Rule {
    /// The accounts, groups and aliases that it is for. Settings and aliases have none.
    names: Vec<String>,
    row: Account,
}

/// What the names in rules stand for.
struct Names {
    aliases: BTreeMap<String, Vec<String>>,
    users: Vec<User>,
    groups: Vec<Group>,
}

/// A rule has a row for each account or group that it names, also through a `User_Alias`. An account that the query
/// asks for also gets the rules that reach it in another way, such as a group.
pub(super) fn push_rules(query: &Query<'_>, rows: &mut Rows<'_, Account>) -> Result<(), Stop> {
    directory::add_gap(query, &["sudoers"], rows.gaps());
    let rules = read_rules(query, rows.gaps());
    let known = Names {
        aliases: rules.iter().flat_map(|rule| user_aliases(&rule.row)).collect(),
        users: users::users(query, rows.gaps()),
        groups: users::groups(query, rows.gaps()),
    };
    let asked = query.equals.get("username");
    let mut has_group = false;
    for Rule { names, row } in rules {
        let names = known.expand(&names);
        has_group |= names.iter().any(|(name, _)| name.starts_with('%'));
        if names
            .iter()
            .any(|(name, _)| name.starts_with('+') || name.starts_with("%:"))
        {
            rows.gap(&row.path, DIRECTORY_SERVICE);
        }
        if let Some(asked) = asked {
            for user in asked.iter().filter_map(|user| user.as_str()) {
                // The last name that fits decides.
                if let Some((name, true)) = names.iter().rfind(|(name, _)| known.covers(name, user)) {
                    rows.push(Account {
                        username: Some(user.to_owned()),
                        ..known.row_of(name, &row)
                    })?;
                }
            }
            continue;
        }
        let allowed = Vec::from_iter(names.iter().filter(|(_, is_allowed)| *is_allowed));
        // Each row repeats the rule, so very many names would fill the table.
        if allowed.len() > NAMES_MAX {
            rows.gap(&row.path, "too_many");
        }
        for (name, _) in allowed.iter().take(NAMES_MAX) {
            rows.push(known.row_of(name, &row))?;
        }
        if allowed.is_empty() {
            rows.push(row)?;
        }
    }
    if has_group && asked.is_some() {
        directory::add_gap(query, &["group"], rows.gaps());
    }
    Ok(())
}

impl Names {
    /// Replaces aliases by their members. Each name comes once, at its last place, with false if `!` excludes it.
    fn expand<'a>(&'a self, names: &'a [String]) -> Vec<(&'a str, bool)> {
        let mut left = Vec::from_iter(names.iter().map(|name| (name, true)));
        let (mut seen, mut plain) = (BTreeSet::new(), Vec::new());
        while let Some((written, is_allowed)) = left.pop() {
            let name = written.trim_start_matches('!');
            let is_allowed = is_allowed ^ ((written.len() - name.len()) % 2 == 1);
            match self.aliases.get(name) {
                _ if !seen.insert(name) => {}
                Some(members) => left.extend(members.iter().map(|member| (member, is_allowed))),
                None => plain.push((name, is_allowed)),
            }
        }
        plain.reverse();
        plain
    }

    fn covers(&self, name: &str, user: &str) -> bool {
        let has_uid = |uid| {
            self.users
                .iter()
                .any(|known| known.name == user && known.uid == uid)
        };
        name == "ALL"
            || name.eq_ignore_ascii_case(user)
            || number(name).is_some_and(has_uid)
            || self
                .members(name)
                .is_some_and(|members| members.iter().any(|member| member == user))
    }

    /// The accounts of the local group `%NAME` or `%#GID`, also those whose primary group it is.
    fn members(&self, name: &str) -> Option<Vec<String>> {
        let name = name.strip_prefix('%')?;
        let is_named =
            |group: &&Group| group.name.eq_ignore_ascii_case(name) || number(name) == Some(group.gid);
        let group = self.groups.iter().find(is_named)?;
        let primary = self
            .users
            .iter()
            .filter(|user| user.gid == group.gid)
            .map(|user| &user.name);
        Some(
            BTreeSet::from_iter(primary.chain(&group.members))
                .into_iter()
                .cloned()
                .collect(),
        )
    }

    fn row_of(&self, name: &str, rule: &Account) -> Account {
        Account {
            username: (!name.starts_with(['%', '#', '+'])).then(|| name.to_owned()),
            groupname: name.strip_prefix('%').map(str::to_owned),
            uid: number(name),
            members: self.members(name),
            ..rule.clone()
        }
    }
}

fn number(name: &str) -> Option<u32> {
    name.strip_prefix('#')?.parse().ok()
}

/// Reads `User_Alias A = ann, bob : B = %staff`.
fn user_aliases(row: &Account) -> Vec<(String, Vec<String>)> {
    let is_alias = row.header.as_deref() == Some("User_Alias");
    let mut rest = row
        .rule_details
        .as_deref()
        .filter(|_| is_alias)
        .unwrap_or_default();
    let mut aliases = Vec::new();
    while let Some((name, members)) = rest.split_once('=') {
        let (members, after) = sudo_names(members);
        aliases.push((name.trim_ascii().to_owned(), members));
        rest = after.strip_prefix(':').unwrap_or_default();
    }
    aliases
}

/// The files that sudo begins with: the usual ones, and those that `sudo.conf` names.
fn first_files(query: &Query<'_>, gaps: &mut Gaps) -> Vec<PathBuf> {
    let path = Path::new("/etc/sudo.conf");
    let settings = present(disk::read_text(query, path, TEXT_BYTES_MAX), path, gaps).unwrap_or_default();
    let words = lines::plain(&settings).flat_map(|line| line.written.split_ascii_whitespace());
    let named = words
        .filter_map(|word| word.strip_prefix("sudoers_file="))
        .flat_map(|list| list.split(':'));
    named
        .chain(["/etc/sudoers-rs", "/usr/etc/sudoers", "/etc/sudoers"])
        .map(PathBuf::from)
        .collect()
}

fn read_rules(query: &Query<'_>, gaps: &mut Gaps) -> Vec<Rule> {
    let (mut left, mut rules) = (first_files(query, gaps), Vec::new());
    let usual = left.clone();
    let mut seen = BTreeSet::new();
    while let Some(path) = left.pop() {
        if seen.len() == INCLUDED_MAX {
            gaps.add(&path, "too_many");
            break;
        }
        if !seen.insert(path.clone()) {
            continue;
        }
        let keep = if usual.contains(&path) { present } else { required };
        let content = keep(disk::read_text(query, &path, TEXT_BYTES_MAX), &path, gaps).unwrap_or_default();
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
                    let files = disk::find(query, folder, &pattern, gaps);
                    included.extend(files.into_iter().map(|node| node.path));
                }
                "#includedir" | "@includedir" => {
                    let files = disk::find(query, folder, &format!("{pattern}/*"), gaps).into_iter();
                    // sudo skips these names.
                    let files =
                        files.filter(|node| !node.name().contains('.') && !node.name().ends_with('~'));
                    included.extend(files.map(|node| node.path));
                }
                _ => rules.push(parse(&line, &path)),
            }
        }
        left.extend(included.into_iter().rev());
    }
    rules
}

/// In `sudoers`, `#` also begins an include and the number of a user.
fn is_sudo_comment(line: &str) -> bool {
    line.strip_prefix('#').is_some_and(|rest| {
        let is_include = matches!(first_word(rest).0, "include" | "includedir");
        let number = rest.strip_prefix('-').unwrap_or(rest);
        !is_include && !number.starts_with(|letter: char| letter.is_ascii_digit())
    })
}

fn parse(line: &lines::Line<'_>, path: &Path) -> Rule {
    let (names, details) = sudo_names(&line.content);
    let header = line.content[..line.content.len() - details.len()].trim_ascii_end();
    let row = Account {
        kind: "sudo",
        text: Some(line.written.to_owned()),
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
    let names = if is_default || is_alias { Vec::new() } else { names };
    Rule { names, row }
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
            // A colon separates aliases, except in `%:GROUP` and `Defaults:USER`.
            ':' if !is_quoted && !name.ends_with('%') && !name.starts_with("Defaults") => {
                return (names, &rule[rule.len() - letters.as_str().len() - 1..]);
            }
            ',' if !is_quoted => names.push(String::new()),
            ' ' | '\t' if !is_quoted => {
                let rest = letters.as_str().trim_ascii_start();
                if !name.trim_start_matches('!').is_empty() && !rest.starts_with(',') {
                    return (names, rest);
                }
                letters = rest.chars();
            }
            _ => name.push(letter),
        }
    }
    (names, "")
}
