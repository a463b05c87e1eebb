//! Ansible's inventories: INI, and groups in YAML or in the JSON of `ansible-inventory --list`.

use std::collections::BTreeSet;

use client::{Error, Result};
use serde_json::Value;

use super::{Entry, HostFile, SERVERS_MAX, cells, left_out, quote, too_many};
use crate::invalid;

/// The variables that say where a host really is.
const ADDRESS_VARIABLES: [&str; 2] = ["ansible_host", "ansible_ssh_host"];
const GROUP_KEYS: [&str; 3] = ["hosts", "children", "vars"];
/// In JSON, it has the variables of all hosts.
const META: &str = "_meta";
const LIST_HINT: &str = "correct it, or give the output of `ansible-inventory --list`";

/// What the lines of a section of INI are.
enum Section {
    Hosts,
    Children,
    Variables,
}

/// Whether a line is a section, a range of hosts, or a host with a variable.
pub(super) fn is_ini(text: &str) -> bool {
    let is_host_line = |line: &str| {
        let mut words = line.split_whitespace();
        let (host, variable) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        let has_variable = variable
            .split_once('=')
            .is_some_and(|(key, _)| cells::is_name(key));
        let has_range = split_range(host).is_some_and(|(_, range, _)| range.contains(':'));
        is_pattern(host) && (has_range || has_variable && !host.ends_with(':'))
    };
    let first = ini_lines(text).next().unwrap_or_default();
    if section(first).is_some() || is_host_line(first) {
        return true;
    }
    // Hosts without a group come before the first section.
    let mut later = ini_lines(text).skip_while(|line| {
        is_pattern(line) && !line.ends_with(':') && !is_host_line(line) && section(line).is_none()
    });
    !first.starts_with('[')
        && later
            .next()
            .is_some_and(|line| section(line).is_some() || is_host_line(line))
}

pub(super) fn read_ini(text: &str) -> Result<HostFile> {
    let (mut entries, mut current) = (Vec::new(), Section::Hosts);
    let (mut groups, mut children) = (BTreeSet::from(["all", "ungrouped"]), Vec::new());
    for line in ini_lines(text) {
        let malformed = || {
            invalid(
                format!("the line {} is not a host of Ansible", quote(line)),
                LIST_HINT,
            )
        };
        if let Some(header) = section(line) {
            let (group, kind) = header.split_once(':').unwrap_or((header, "hosts"));
            groups.insert(group);
            current = match kind {
                "hosts" => Section::Hosts,
                "children" => Section::Children,
                "vars" => Section::Variables,
                _ => {
                    return Err(invalid(
                        format!("the section {} is not known", quote(line)),
                        LIST_HINT,
                    ));
                }
            };
            continue;
        }
        match current {
            // A damaged header would turn the hosts below it into variables.
            Section::Variables if !line.contains('=') => {
                return Err(invalid(
                    format!("the line {} is not a variable", quote(line)),
                    LIST_HINT,
                ));
            }
            Section::Variables => {}
            Section::Children => children.push(line),
            Section::Hosts => {
                let mut words = split_words(line);
                let pattern = words.next().ok_or_else(malformed)?;
                let variables = words.map(|word| word.split_once('=').filter(|(key, _)| !key.is_empty()));
                let variables = variables.collect::<Option<Vec<_>>>().ok_or_else(malformed)?;
                let address = variables.iter().find(|(key, _)| ADDRESS_VARIABLES.contains(key));
                let address = address.map(|(_, value)| value.trim_matches(['"', '\'']));
                add_hosts(&mut entries, pattern, address)?;
            }
        }
    }
    let unknown = children.into_iter().filter(|child| !groups.contains(child));
    let unknown = Vec::from_iter(unknown.map(str::to_owned));
    let mut file = finish(entries);
    file.notes
        .extend(left_out("as groups that this file does not define", &unknown));
    Ok(file)
}

/// Whether a document has a group with hosts or children, or is the configuration of a dynamic inventory.
pub(super) fn is_groups(document: &Value) -> bool {
    let is_group = |group: &Value| {
        let mut keys = group.as_object().into_iter().flat_map(|group| group.keys());
        (group.get("hosts").is_some() || group.get("children").is_some())
            && keys.all(|key| GROUP_KEYS.contains(&key.as_str()))
    };
    document.as_object().is_some_and(|top| {
        top.values().any(is_group)
            || ["all", "plugin"].iter().any(|key| top.contains_key(*key))
            || document[META]["hostvars"].is_object()
    })
}

pub(super) fn read_groups(documents: &[Value]) -> Result<HostFile> {
    let mut entries = Vec::new();
    for document in documents {
        if document["plugin"].is_string() {
            let what = "it configures a dynamic inventory of Ansible, and names no host itself";
            return Err(invalid(
                what,
                "give the output of `ansible-inventory -i FILE --list`",
            ));
        }
        let groups = document
            .as_object()
            .ok_or_else(|| not_a_group(&document.to_string()))?;
        for (name, group) in groups {
            match name.as_str() {
                META => add_members(&mut entries, name, &group["hostvars"])?,
                _ => add_group(&mut entries, name, group)?,
            }
        }
    }
    Ok(finish(entries))
}

fn add_group(entries: &mut Vec<Entry>, name: &str, group: &Value) -> Result<()> {
    let Some(fields) = group.as_object() else {
        // Scripts may give a group as the list of its hosts.
        return add_members(entries, name, group);
    };
    if let Some(key) = fields.keys().find(|key| !GROUP_KEYS.contains(&key.as_str())) {
        let what = format!(
            "the group {} has {} outside of `hosts`, `children` and `vars`",
            quote(name),
            quote(key)
        );
        return Err(invalid(what, LIST_HINT));
    }
    add_members(entries, name, &group["hosts"])?;
    // In JSON, `children` has only names, and those groups are at the top.
    for (child, group) in group["children"].as_object().into_iter().flatten() {
        add_group(entries, child, group)?;
    }
    Ok(())
}

fn add_members(entries: &mut Vec<Entry>, group: &str, hosts: &Value) -> Result<()> {
    match hosts {
        Value::Null => Ok(()),
        Value::Object(hosts) => hosts.iter().try_for_each(|(pattern, variables)| {
            let address = ADDRESS_VARIABLES.iter().find_map(|key| text_of(&variables[*key]));
            add_hosts(entries, pattern, address)
        }),
        Value::Array(hosts) => hosts
            .iter()
            .try_for_each(|host| add_hosts(entries, text_of(host).ok_or_else(|| not_a_group(group))?, None)),
        Value::String(pattern) => add_hosts(entries, pattern, None),
        _ => Err(not_a_group(group)),
    }
}

/// Ansible wraps the texts that it has from a cloud.
fn text_of(value: &Value) -> Option<&str> {
    value.as_str().or_else(|| value["__ansible_unsafe"].as_str())
}

fn add_hosts(entries: &mut Vec<Entry>, pattern: &str, address: Option<&str>) -> Result<()> {
    if !is_pattern(pattern) {
        return Err(invalid(
            format!("{} is not a host of Ansible", quote(pattern)),
            LIST_HINT,
        ));
    }
    // An address with a template in it has no value that could be known here.
    let aliases = Vec::from_iter(
        address
            .filter(|address| cells::is_name(address))
            .map(str::to_owned),
    );
    let names = expand(without_port(pattern))?;
    // A host counts once for each group that names it.
    if entries.len() + names.len() > SERVERS_MAX {
        return Err(too_many());
    }
    entries.extend(names.into_iter().map(|name| Entry {
        name,
        aliases: aliases.clone(),
        ..Entry::default()
    }));
    Ok(())
}

fn finish(mut entries: Vec<Entry>) -> HostFile {
    let local = entries.extract_if(.., |entry| cells::is_loopback(&entry.name));
    let local = Vec::from_iter(BTreeSet::from_iter(local.map(|entry| entry.name)));
    HostFile {
        entries,
        column: None,
        notes: Vec::from_iter(left_out("as the computer that runs Ansible", &local)),
    }
}

/// The names of a pattern such as `web[01:03]`, `db-[a:c]` or `node[0:8:2]`.
fn expand(pattern: &str) -> Result<Vec<String>> {
    let (mut names, mut rest) = (vec![String::new()], pattern);
    let malformed = || {
        let what = format!("{} has no valid range", quote(pattern));
        invalid(what, "write a range as in web[01:03] or db-[a:c]")
    };
    while let Some((before, range, after)) = split_range(rest) {
        let values = range_values(range).ok_or_else(malformed)?;
        if names.len().saturating_mul(values.len()) > SERVERS_MAX {
            return Err(too_many());
        }
        let longer =
            |name: &String| Vec::from_iter(values.iter().map(|value| format!("{name}{before}{value}")));
        (names, rest) = (names.iter().flat_map(longer).collect(), after);
    }
    if rest.contains(['[', ']']) {
        return Err(malformed());
    }
    Ok(names.into_iter().map(|name| name + rest).collect())
}

fn split_range(pattern: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = pattern.split_once('[')?;
    let (range, after) = rest.split_once(']')?;
    Some((before, range, after))
}

/// At most one more than [`SERVERS_MAX`]. None: the range is malformed or empty.
fn range_values(range: &str) -> Option<Vec<String>> {
    let (first, rest) = range.split_once(':')?;
    let (last, step) = rest.split_once(':').unwrap_or((rest, "1"));
    let step = step.parse::<usize>().ok().filter(|step| *step > 0)?;
    let letter = |text: &str| text.parse::<char>().ok().filter(char::is_ascii_alphabetic);
    let values: Vec<String> = if let Some((first, last)) = letter(first).zip(letter(last)) {
        let letters = (first..=last).filter(char::is_ascii_alphabetic);
        letters.step_by(step).map(String::from).collect()
    } else {
        let width = if first.starts_with('0') { first.len() } else { 0 };
        let first: u64 = if first.is_empty() { 0 } else { first.parse().ok()? };
        let numbers = (first..=last.parse().ok()?).step_by(step).take(SERVERS_MAX + 1);
        numbers.map(|number| format!("{number:0width$}")).collect()
    };
    (!values.is_empty()).then_some(values)
}

/// `web-1` of `web-1:2222`, and `2001:db8::1` of `[2001:db8::1]:22`.
fn without_port(pattern: &str) -> &str {
    let host = match pattern.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() && !cells::is_address(pattern) => host,
        _ => pattern,
    };
    let inner = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    inner.filter(|inner| cells::is_address(inner)).unwrap_or(host)
}

fn is_pattern(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "-_.:[]".contains(c))
}

/// The lines without their comments.
fn ini_lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().map(|line| {
        let mut words = split_words(line);
        let comment = words.find(|word| word.starts_with(['#', ';']));
        let end = comment.map_or(line.len(), |word| word.as_ptr().addr() - line.as_ptr().addr());
        line[..end].trim()
    });
    lines.filter(|line| !line.is_empty())
}

/// `web:vars` of `[web:vars]`.
fn section(line: &str) -> Option<&str> {
    let header = line.strip_prefix('[')?.strip_suffix(']')?;
    let is_plain = |c: char| c.is_alphanumeric() || "-_.:".contains(c);
    (!header.is_empty() && header.chars().all(is_plain) && !cells::is_address(header)).then_some(header)
}

/// Splits a line at the blanks outside of quotes.
fn split_words(line: &str) -> impl Iterator<Item = &str> {
    let mut open_quote = None;
    let words = line.split(move |c: char| {
        match open_quote {
            Some(mark) if mark == c => open_quote = None,
            None if c == '"' || c == '\'' => open_quote = Some(c),
            _ => {}
        }
        open_quote.is_none() && c.is_whitespace()
    });
    words.filter(|word| !word.is_empty())
}

fn not_a_group(name: &str) -> Error {
    invalid(format!("{} is not a group of Ansible", quote(name)), LIST_HINT)
}
