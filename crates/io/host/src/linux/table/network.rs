//! The table `network`, from rtnetlink(7) and the resolver's files.

use std::collections::BTreeMap;
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

use catalogue::host::Interface;
use catalogue::table::network::NetworkItem as Row;

use super::{Gaps, Query, Rows, Stop, text};
use crate::confined::{code, code_of_io};
use crate::linux::netlink::{self, attribute, attributes};

/// For each list of linux/rtnetlink.h: its name, its request, and the size of the header of its messages.
type List = (&'static str, u16, usize);
const LINKS: List = ("interfaces", 18, 16);
const ADDRESSES: List = ("addresses", 22, 8);
const ROUTES: List = ("routes", 26, 12);
const NEIGHBOURS: List = ("neighbours", 30, 12);

const IFF_UP: u32 = 1;
const IFLA_ADDRESS: u16 = 1;
const IFLA_IFNAME: u16 = 3;
const IFLA_PROMISCUITY: u16 = 30;
const IFA_ADDRESS: u16 = 1;
const IFA_LOCAL: u16 = 2;
const RTA_DST: u16 = 1;
const RTA_OIF: u16 = 4;
const RTA_GATEWAY: u16 = 5;
const RTA_PRIORITY: u16 = 6;
const RTA_MULTIPATH: u16 = 9;
const RTA_TABLE: u16 = 15;
const RTA_VIA: u16 = 18;
const NDA_DST: u16 = 1;
const NDA_LLADDR: u16 = 2;
/// `struct rtnexthop`.
const HOP_BYTES: usize = 8;

/// `rtm_type`, from 0.
const ROUTE_TYPES: [&str; 10] = [
    "unspecified",
    "unicast",
    "local",
    "broadcast",
    "anycast",
    "multicast",
    "blackhole",
    "unreachable",
    "prohibit",
    "throw",
];
/// The bits of `ndm_state`, from the lowest.
const NEIGHBOUR_STATES: [&str; 8] = [
    "incomplete",
    "reachable",
    "stale",
    "delay",
    "probe",
    "failed",
    "noarp",
    "permanent",
];

/// With systemd-resolved, the second file has the servers that it asks.
const RESOLVER_FILES: [&str; 2] = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];
const HOSTS_FILE: &str = "/etc/hosts";
/// The most bytes of one of these files.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// The names of the interfaces, by their numbers.
type Names = BTreeMap<u32, String>;
type Attributes<'a> = [(u16, &'a [u8])];

/// Reads the table. The lists that can be very long come last.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Row>) -> Result<(), Stop> {
    // The links and routes would be those of the container's host.
    if query.fence.examined().is_none() {
        read_links(query, rows)?;
    }
    let lines = read_file(query, HOSTS_FILE, rows.gaps());
    lines.lines().filter_map(host).try_for_each(|row| rows.push(row))
}

fn read_links(query: &Query<'_>, rows: &mut Rows<'_, Row>) -> Result<(), Stop> {
    let mut names = Names::new();
    list(LINKS, rows, |header, fields| {
        let row = interface(header, fields)?;
        names.insert(word(header, 4)?, row.interface.clone());
        Some(vec![row])
    })?;
    list(ADDRESSES, rows, |header, fields| address(header, fields, &names))?;
    for path in RESOLVER_FILES {
        let lines = read_file(query, path, rows.gaps());
        lines
            .lines()
            .filter_map(|line| resolver(path, line))
            .try_for_each(|row| rows.push(row))?;
    }
    list(NEIGHBOURS, rows, |header, fields| {
        neighbour(header, fields, &names)
    })?;
    if query.wants("kind", "route") {
        list(ROUTES, rows, |header, fields| routes(header, fields, &names))?;
    }
    Ok(())
}

/// The interfaces with their addresses, sorted by name.
///
/// # Errors
/// The kernel refuses, or its answer is malformed.
pub fn interfaces() -> std::io::Result<Vec<Interface>> {
    let socket = netlink::open(None, 0)?;
    let (mut found, mut is_whole) = (BTreeMap::new(), true);
    for list @ (_, request, header_bytes) in [LINKS, ADDRESSES] {
        let mut add = |body: &[u8]| {
            let (header, rest) = body.split_at_checked(header_bytes)?;
            let (index, fields) = (word(header, 4)?, attributes(rest));
            if list == LINKS {
                let Row {
                    interface: name, mac, ..
                } = interface(header, &fields)?;
                let addresses = Vec::new();
                found.insert(index, Interface { name, mac, addresses });
            } else if let Some(interface) = found.get_mut(&index) {
                let rows = address(header, &fields, &Names::new())?;
                interface
                    .addresses
                    .extend(rows.into_iter().map(|row| row.address));
            }
            Some(())
        };
        netlink::list(&socket, request, &vec![0; header_bytes], |_, body| {
            is_whole &= add(body).is_some();
        })?;
    }
    if !is_whole {
        return Err(std::io::ErrorKind::InvalidData.into());
    }
    let mut found = Vec::from_iter(found.into_values());
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// Asks the kernel for a list. `parse` gives the rows of one message, or none if it is malformed.
fn list(
    (name, request, header_bytes): List,
    rows: &mut Rows<'_, Row>,
    mut parse: impl FnMut(&[u8], &Attributes<'_>) -> Option<Vec<Row>>,
) -> Result<(), Stop> {
    let mut outcome = Ok(());
    let listed = netlink::open(None, 0).and_then(|socket| {
        netlink::list(&socket, request, &vec![0; header_bytes], |_, body| {
            if outcome.is_err() {
                return;
            }
            let message = body.split_at_checked(header_bytes);
            match message.and_then(|(header, rest)| parse(header, &attributes(rest))) {
                Some(found) => outcome = found.into_iter().try_for_each(|row| rows.push(row)),
                None => rows.gap(name, "malformed"),
            }
        })
    });
    if let Err(error) = listed {
        rows.gap(name, code(error));
    }
    outcome
}

/// `struct ifinfomsg`.
fn interface(header: &[u8], fields: &Attributes<'_>) -> Option<Row> {
    Some(Row {
        kind: "interface",
        interface: netlink::text(attribute(fields, IFLA_IFNAME)?),
        mac: attribute(fields, IFLA_ADDRESS).map(mac),
        state: Some(if word(header, 8)? & IFF_UP == 0 {
            "down"
        } else {
            "up"
        }),
        // The flag in the header leaves out what a sniffer asks for.
        promiscuous: number(fields, IFLA_PROMISCUITY).map(|count| count > 0),
        ..Row::default()
    })
}

/// `struct ifaddrmsg`.
fn address(header: &[u8], fields: &Attributes<'_>, names: &Names) -> Option<Vec<Row>> {
    if unspecified(header[0]).is_none() {
        return Some(Vec::new());
    }
    let address = ip(attribute(fields, IFA_LOCAL).or_else(|| attribute(fields, IFA_ADDRESS))?)?;
    Some(vec![Row {
        kind: "address",
        address: format!("{address}/{}", header[1]),
        interface: name(names, word(header, 4)),
        ..Row::default()
    }])
}

/// `struct ndmsg`.
fn neighbour(header: &[u8], fields: &Attributes<'_>, names: &Names) -> Option<Vec<Row>> {
    let bits = u16::from_ne_bytes([header[8], header[9]]);
    let state = NEIGHBOUR_STATES
        .get(bits.trailing_zeros() as usize)
        .unwrap_or(&"none");
    // The kernel makes `noarp` entries for loopback and multicast.
    if unspecified(header[0]).is_none() || *state == "noarp" {
        return Some(Vec::new());
    }
    Some(vec![Row {
        kind: "neighbour",
        address: ip(attribute(fields, NDA_DST)?)?.to_string(),
        interface: name(names, word(header, 4)),
        mac: attribute(fields, NDA_LLADDR).map(mac),
        state: Some(state),
        ..Row::default()
    }])
}

/// `struct rtmsg`. A route has a row for each of its next hops.
fn routes(header: &[u8], fields: &Attributes<'_>, names: &Names) -> Option<Vec<Row>> {
    let kind = *ROUTE_TYPES.get(usize::from(header[7])).unwrap_or(&"other");
    // The kernel makes these from the host's own addresses.
    let is_implied = matches!(kind, "local" | "broadcast" | "anycast" | "multicast")
        && i32::from(header[5]) == i32::from(libc::RTPROT_KERNEL);
    let Some(default) = unspecified(header[0]).filter(|_| !is_implied) else {
        return Some(Vec::new());
    };
    let destination = attribute(fields, RTA_DST).map_or(Some(default), ip)?;
    let hop = |interface: Option<u32>, hop: &Attributes<'_>| {
        let gateway = attribute(hop, RTA_GATEWAY).or_else(|| attribute(hop, RTA_VIA)?.get(2..));
        Row {
            kind: "route",
            address: format!("{destination}/{}", header[1]),
            interface: name(names, interface),
            gateway: gateway.and_then(ip).map(|gateway| gateway.to_string()),
            r#type: Some(kind),
            route_table: number(fields, RTA_TABLE).or(Some(header[4].into())),
            metric: number(fields, RTA_PRIORITY).or(Some(0)),
            ..Row::default()
        }
    };
    let Some(mut hops) = attribute(fields, RTA_MULTIPATH) else {
        return Some(vec![hop(number(fields, RTA_OIF), fields)]);
    };
    let mut rows = Vec::new();
    while let Some(length) = hops
        .first_chunk::<2>()
        .map(|bytes| usize::from(u16::from_ne_bytes(*bytes)))
    {
        rows.push(hop(word(hops, 4), &attributes(hops.get(HOP_BYTES..length)?)));
        hops = hops.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    Some(rows)
}

fn resolver(path: &str, line: &str) -> Option<Row> {
    let mut words = line.split_whitespace();
    words.next().filter(|word| *word == "nameserver")?;
    Some(Row {
        kind: "resolver",
        address: words.next()?.to_owned(),
        path: Some(path.to_owned()),
        ..Row::default()
    })
}

fn host(line: &str) -> Option<Row> {
    let mut words = line.split('#').next()?.split_whitespace();
    Some(Row {
        kind: "host",
        address: words.next()?.to_owned(),
        hostnames: Some(words.map(str::to_owned).collect()),
        path: Some(HOSTS_FILE.to_owned()),
        text: Some(line.to_owned()),
        ..Row::default()
    })
}

/// A file that does not exist is empty.
fn read_file(query: &Query<'_>, path: &str, gaps: &mut Gaps) -> String {
    let mut bytes = Vec::new();
    let read = query.open(Path::new(path)).and_then(|opened| {
        let read = opened.file.take(FILE_BYTES_MAX).read_to_end(&mut bytes);
        read.map_err(|error| code_of_io(&error))
    });
    match read {
        Ok(count) if count as u64 == FILE_BYTES_MAX => gaps.add(path, "too_large"),
        Ok(_) | Err("not_found") => {}
        Err(code) => gaps.add(path, code),
    }
    text(&bytes)
}

/// The address of all zeros of this family. None: the family is not one of IP.
fn unspecified(family: u8) -> Option<IpAddr> {
    match i32::from(family) {
        libc::AF_INET => Some(Ipv4Addr::UNSPECIFIED.into()),
        libc::AF_INET6 => Some(Ipv6Addr::UNSPECIFIED.into()),
        _ => None,
    }
}

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    let four = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    four.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from))
        .ok()
}

fn mac(bytes: &[u8]) -> String {
    Vec::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))).join(":")
}

fn word(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(at..)?.first_chunk::<4>()?))
}

fn number(fields: &Attributes<'_>, wanted: u16) -> Option<u32> {
    word(attribute(fields, wanted)?, 0)
}

fn name(names: &Names, number: Option<u32>) -> String {
    number
        .and_then(|number| names.get(&number))
        .cloned()
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::confined::Fence;

    #[test]
    fn network_reads_resolvers_and_hosts_through_links() {
        let folder = tempfile::tempdir().expect("a folder");
        let etc = folder.path().join("etc");
        std::fs::create_dir(&etc).expect("made");
        std::fs::write(
            etc.join("stub"),
            "# nameserver 192.0.2.1\nnameserver\t192.0.2.53\r\n",
        )
        .expect("written");
        std::os::unix::fs::symlink("/etc/stub", etc.join("resolv.conf")).expect("linked");
        std::fs::write(etc.join("hosts"), "\n203.0.113.9 a.example b.example # note\n").expect("written");
        let mut query = Query::new(Fence::beneath(folder.path()).expect("opens"));
        query
            .equals
            .insert("kind".into(), vec!["resolver".into(), "host".into()]);
        let (rows, gaps) = crate::table::collect(read, &query).expect("reads");
        let seen = Vec::from_iter(
            rows.iter()
                .map(|row| (row.kind, &*row.address, row.hostnames.as_ref().map(Vec::len))),
        );
        assert_eq!(
            seen,
            [("resolver", "192.0.2.53", None), ("host", "203.0.113.9", Some(2))]
        );
        assert!(gaps.all.is_empty(), "{gaps:?}");
    }
}
