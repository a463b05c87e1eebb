//! Chooses the column that names the servers.

use std::collections::BTreeSet;

use super::{Candidate, Table, Unread, cells, quote};
use crate::invalid;

/// Headers are compared without case and punctuation. Each of these may name the server. But in an export of virtual
/// machines, `host`, `hostname` or `computername` is often the hypervisor, so none of them outranks another.
const NAMES: &[&str] = &[
    "agent",
    "agentid",
    "host",
    "hostname",
    "hosts",
    "fqdn",
    "dnshostname",
    "computername",
    "computer",
    "devicename",
    "device",
    "server",
    "servername",
    "vm",
    "vmname",
    "virtualmachine",
    "instancename",
    "machine",
    "machinename",
    "name",
];
/// Further names of the server itself.
const DNS_NAMES: &[&str] = &[
    "fqdn",
    "dnshostname",
    "dnsname",
    "guesthostname",
    "privatednsname",
    "privateipdnsname",
];
const ADDRESSES: &[&str] = &[
    "privateip",
    "privateips",
    "privateipaddress",
    "internalip",
    "primaryip",
    "primaryipaddress",
    "ip",
    "ipaddress",
    "ipaddresses",
    "ipv4",
    "ipv4address",
    "address",
    "ansiblehost",
    "publicip",
    "publicips",
    "publicipaddress",
    "publicipv4address",
    "externalip",
];
const IDS: &[&str] = &["instanceid", "vmuuid", "vmid", "id"];
/// The values of a column that a question shows.
const EXAMPLES_MAX: usize = 3;

/// The places of the columns that are read.
#[derive(Debug, Default)]
pub(super) struct Columns {
    /// Never empty. They agree wherever two of them have a value, so the first with a value names a row.
    pub names: Vec<usize>,
    pub dns_names: Vec<usize>,
    pub addresses: Vec<usize>,
    pub id: Option<usize>,
}

pub(super) fn plain(header: &str) -> String {
    header.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "")
}

/// Whether a column with this header may name the servers.
pub(super) fn is_naming(header: &str) -> bool {
    NAMES.contains(&plain(header).as_str())
}

/// Whether a column with this header says in any way which server a row is about.
pub(super) fn is_known(header: &str) -> bool {
    let header = plain(header);
    [NAMES, DNS_NAMES, ADDRESSES, IDS]
        .iter()
        .any(|list| list.contains(&header.as_str()))
}

pub(super) fn choose(table: &Table, wanted: Option<&str>) -> Result<Columns, Unread> {
    let names = match wanted {
        Some(wanted) => vec![find_wanted(table, wanted)?],
        None => find_names(table)?,
    };
    // If the person has chosen the hypervisors, the addresses and ids in the rows are not theirs.
    let is_rival = |at: &usize| !names.contains(at) && !agree(table, *at, names[0]);
    let is_chosen = |headers: &[&str]| find_all(table, headers).contains(&names[0]);
    let may_be_hypervisor =
        !is_chosen(&["name", "vm", "vmname", "virtualmachine", "instancename"]) && !is_chosen(DNS_NAMES);
    let is_repeated = find_all(table, &[&plain(&table.header[names[0]])]).len() > 1;
    if is_repeated || may_be_hypervisor && usable(table, NAMES).iter().any(is_rival) {
        return Ok(Columns {
            names,
            ..Columns::default()
        });
    }
    Ok(Columns {
        dns_names: find_all(table, DNS_NAMES),
        addresses: find_all(table, ADDRESSES),
        id: find_all(table, IDS).into_iter().find(|at| !names.contains(at)),
        names,
    })
}

fn find_wanted(table: &Table, wanted: &str) -> Result<usize, Unread> {
    let exact = Vec::from_iter((0..table.header.len()).filter(|at| table.header[*at] == wanted));
    let found = if exact.is_empty() {
        find_all(table, &[&plain(wanted)])
    } else {
        exact
    };
    let numbered = wanted
        .parse()
        .ok()
        .filter(|number| (1..=table.header.len()).contains(number));
    match (&found[..], numbered) {
        ([at], _) if !wanted.is_empty() => Ok(*at),
        ([], Some(number)) => Ok(number - 1),
        ([_, _, ..], _) => Err(ambiguous(table, &found)),
        _ => {
            let hint = format!("its columns are: {}", values::named(&table.header));
            Err(invalid(format!("it has no column {}", quote(wanted)), hint).into())
        }
    }
}

fn find_names(table: &Table) -> Result<Vec<usize>, Unread> {
    if let Some(at) = find_by_format(table) {
        return Ok(vec![at]);
    }
    let mut names = usable(table, NAMES);
    if let [only] = names[..] {
        names.extend(find_guests(table, only));
    }
    if names
        .iter()
        .any(|one| names.iter().any(|other| !agree(table, *one, *other)))
    {
        return Err(ambiguous(table, &names));
    }
    if !names.is_empty() {
        return Ok(names);
    }
    // A column with a header of its own, such as `Rechner`, may be better than the addresses.
    let all = 0..table.header.len();
    let unknown = Vec::from_iter(
        all.clone()
            .filter(|at| !is_known(&table.header[*at]) && has_only_names(table, *at)),
    );
    let others = [
        usable(table, &["id", "instanceid"]),
        usable(table, DNS_NAMES),
        usable(table, ADDRESSES),
        usable(table, IDS),
    ]
    .concat();
    match (others.first(), find_all(table, NAMES).first()) {
        (Some(at), _)
            if unknown.is_empty() || table.find("id") == Some(*at) || table.find("instanceid").is_some() =>
        {
            Ok(vec![*at])
        }
        (None, Some(at)) if unknown.is_empty() => Ok(vec![*at]),
        _ => {
            let found = Vec::from_iter(all.filter(|at| table.values(*at).any(cells::is_name)));
            match found.is_empty() {
                true => Err(invalid(
                    "no column has names of hosts",
                    "give the column of names the header `host`",
                )
                .into()),
                false => Err(ambiguous(table, &found)),
            }
        }
    }
}

/// The column of an export whose format leaves no doubt.
fn find_by_format(table: &Table) -> Option<usize> {
    let is_first = |header: &str| table.find(header) == Some(0);
    // In a table of `--group-by`, `hosts` is a count.
    if is_first("hosts") && table.find("rows") == Some(1) {
        return table.find("on");
    }
    // Cordon's own rows may also have the name of a process or of an account.
    if is_first("agent") && table.rows.iter().all(|row| cells::is_name(&row[0])) {
        return Some(0);
    }
    // RVTools has the name in `VM`. vCenter's API has an id there, and the name in `name`.
    table.find("powerstate").and(table.find("vm")).map(|vm| {
        let has_ids = table
            .values(vm)
            .all(|cell| cell.strip_prefix("vm-").is_some_and(cells::is_number));
        table.find("name").filter(|_| has_ids).unwrap_or(vm)
    })
}

/// A column before the only known one that may name the virtual machines on it, under a header that we do not know.
fn find_guests(table: &Table, known: usize) -> Option<usize> {
    let distinct = |at| BTreeSet::from_iter(table.values(at)).len();
    let repeats = distinct(known) < table.values(known).count();
    let is_host = table.find("host") == Some(known);
    (0..known).find(|at| {
        let is_many = repeats && distinct(*at) > distinct(known) && table.values(*at).all(cells::is_name);
        let looks_like_hosts = distinct(*at) >= distinct(known) && has_only_names(table, *at);
        let may_be_guests = if is_host {
            is_many || looks_like_hosts
        } else {
            is_many && looks_like_hosts
        };
        may_be_guests && !is_known(&table.header[*at])
    })
}

fn has_only_names(table: &Table, at: usize) -> bool {
    table.values(at).all(cells::is_name) && table.values(at).any(cells::is_surely_name)
}

/// Whether two columns have the same name, apart from its domain, in each row in which both have one.
fn agree(table: &Table, one: usize, other: usize) -> bool {
    let is_longer_form = |long: &str, short: &str| {
        long.split('.')
            .next()
            .is_some_and(|bare| bare.eq_ignore_ascii_case(short))
    };
    table.rows.iter().all(|row| {
        let (one, other) = (&row[one], &row[other]);
        cells::is_empty(one)
            || cells::is_empty(other)
            || one.eq_ignore_ascii_case(other)
            || is_longer_form(one, other)
            || is_longer_form(other, one)
    })
}

/// The columns that have one of these headers, in the order of `headers`.
fn find_all(table: &Table, headers: &[&str]) -> Vec<usize> {
    let own = Vec::from_iter(table.header.iter().map(|header| plain(header)));
    let mut found = Vec::new();
    for header in headers {
        found.extend((0..own.len()).filter(|at| own[*at] == *header));
    }
    found
}

/// Like [`find_all`], without columns that are empty, or have only numbers or flags.
fn usable(table: &Table, headers: &[&str]) -> Vec<usize> {
    let mut found = find_all(table, headers);
    found.retain(|at| {
        table
            .values(*at)
            .any(|cell| cells::can_name(cell) || cells::first_address(cell).is_some())
    });
    found
}

fn ambiguous(table: &Table, places: &[usize]) -> Unread {
    let candidate = |at: usize| {
        let header = &table.header[at];
        let is_unique =
            !header.is_empty() && table.header.iter().filter(|other| *other == header).count() == 1;
        let mut seen = BTreeSet::new();
        let distinct = table.values(at).filter(|cell| seen.insert(*cell));
        Candidate {
            column: if is_unique {
                header.clone()
            } else {
                (at + 1).to_string()
            },
            examples: distinct.take(EXAMPLES_MAX).map(str::to_owned).collect(),
        }
    };
    Unread::Ambiguous(
        BTreeSet::from_iter(places.iter().copied())
            .into_iter()
            .map(candidate)
            .collect(),
    )
}
