//! Where a new coordinator of this computer can be reached.

use std::net::{IpAddr, Ipv4Addr, TcpListener};

use certs::init::Member;

use crate::{
    commands::confirm,
    error::{CliError, Result},
    exit_codes,
};

/// Interfaces with these prefixes lead only to this computer's containers and virtual machines.
const INNER_INTERFACES: [&str; 9] = [
    "br-", "cni", "docker", "flannel", "incusbr", "lxcbr", "lxdbr", "podman", "virbr",
];

/// Stands for an interface whose name is not known.
const UNNAMED: &str = "";

/// The IPv4 address of the interface with the default route, else the only one that leads outside, else the loopback.
/// If several remain, it asks.
pub fn of_this_computer() -> Result<String> {
    let networks = sysinfo::Networks::new_with_refreshed_list().map_err(|error| {
        CliError::new(
            exit_codes::USAGE,
            format!("cannot list this computer's addresses: {error}"),
        )
        .with_hint("name one with `--address`")
    })?;
    let addresses = networks.iter().flat_map(|(interface, network)| {
        network
            .ip_networks()
            .iter()
            .filter_map(move |network| match network.addr {
                IpAddr::V4(address) if is_reachable(address) => Some((interface.to_str()?, address)),
                _ => None,
            })
    });
    // Only Linux has this file. Elsewhere no interface is preferred.
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    let mut addresses: Vec<_> = addresses.collect();
    if addresses.is_empty() {
        // The interfaces come from /sys, which may be missing or show another network namespace.
        addresses = local_routes(&std::fs::read_to_string("/proc/net/fib_trie").unwrap_or_default());
    }
    let address = match candidates(addresses, &routes)[..] {
        [] => Ipv4Addr::LOCALHOST,
        [(_, only)] => only,
        ref several => return ask_which(several),
    };
    if address.is_loopback() {
        crate::commands::warn(&[format!(
            "no IPv4 address of this computer was found, so the cluster is made at {address}, where no other host \
             reaches it: `cordon up --address HOST` corrects that"
        )]);
    }
    Ok(address.to_string())
}

fn is_reachable(address: Ipv4Addr) -> bool {
    !address.is_loopback() && !address.is_link_local()
}

/// The addresses that the kernel routes to itself. The file names no interfaces.
fn local_routes(fib_trie: &str) -> Vec<(&'static str, Ipv4Addr)> {
    let leaves = fib_trie
        .split("|-- ")
        .filter(|leaf| leaf.contains("/32 host LOCAL"));
    let addresses = leaves.filter_map(|leaf| leaf.lines().next()?.parse().ok());
    addresses
        .filter(|address| is_reachable(*address))
        .map(|address| (UNNAMED, address))
        .collect()
}

fn candidates<'a>(mut addresses: Vec<(&'a str, Ipv4Addr)>, routes: &str) -> Vec<(&'a str, Ipv4Addr)> {
    let default = routes.lines().find_map(|route| {
        let fields: Vec<&str> = route.split_whitespace().collect();
        matches!(fields[..], [_, "00000000", _, _, _, _, _, "00000000", ..]).then(|| fields[0])
    });
    if addresses.iter().any(|(interface, _)| Some(*interface) == default) {
        addresses.retain(|(interface, _)| Some(*interface) == default);
    }
    let leads_outside = |(interface, _): &(&str, Ipv4Addr)| {
        !INNER_INTERFACES.iter().any(|inner| interface.starts_with(inner))
    };
    if addresses.iter().any(leads_outside) {
        addresses.retain(leads_outside);
    }
    addresses.sort_unstable();
    addresses.dedup();
    addresses
}

fn ask_which(addresses: &[(&str, Ipv4Addr)]) -> Result<String> {
    let all = addresses.iter().map(|(name, address)| match *name {
        UNNAMED => address.to_string(),
        name => format!("{address} ({name})"),
    });
    let all = Vec::from_iter(all).join(", ");
    if !confirm::can_ask() {
        let what = format!("this computer has several addresses: {all}");
        return Err(CliError::new(exit_codes::USAGE, what)
            .with_hint("choose the one that hosts reach with `--address`"));
    }
    let about = format!("Where do your hosts reach this computer? It has these addresses: {all}");
    loop {
        let answer = confirm::ask_for("address", &about, "")?;
        if !answer.is_empty() {
            return Ok(answer);
        }
    }
}

/// Fails if the address is not this computer's.
pub fn check_host(member: &Member) -> Result<()> {
    let host = member.host.as_str();
    if member.listen.is_none()
        && let Err(error) = TcpListener::bind((host, 0))
    {
        let what = format!("{host} is not an address of this computer: {error}");
        return Err(CliError::new(exit_codes::USAGE, what).with_hint(format!(
            "if it is forwarded to this computer, say `--address {host},listen=0.0.0.0`"
        )));
    }
    Ok(())
}

/// Fails if the coordinator could not listen.
pub fn check_ports(member: &Member) -> Result<()> {
    for port in member.ports() {
        let address = member.listen_address(port);
        TcpListener::bind(&address).map_err(|error| {
            CliError::new(
                exit_codes::REFUSED,
                format!("cannot listen on {address}: {error}"),
            )
            .with_hint("stop what uses the port, or choose four others: `--address HOST:7500`")
        })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_follows_the_default_route_and_is_never_guessed() {
        let (lan, bridge) = (Ipv4Addr::new(192, 0, 2, 7), Ipv4Addr::new(172, 17, 0, 1));
        let both = || vec![("docker0", bridge), ("eth0", lan)];
        let routes = "docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n\
                      eth0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0\n";
        assert_eq!(candidates(both(), routes), [("eth0", lan)]);
        assert_eq!(candidates(both(), ""), [("eth0", lan)]);
        let trie = "|-- 127.0.0.1\n /32 host LOCAL\n|-- 192.0.2.0\n /24 link UNICAST\n|-- 192.0.2.7\n /32 host LOCAL\n";
        assert_eq!(candidates(local_routes(&trie.repeat(2)), ""), [(UNNAMED, lan)]);
        let two_networks = vec![("eth0", lan), ("eth1", bridge)];
        assert_eq!(candidates(two_networks.clone(), ""), two_networks);
        assert_eq!(candidates(Vec::new(), ""), []);
    }
}
