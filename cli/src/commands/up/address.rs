//! Where a new coordinator of this computer can be reached.

use std::net::{IpAddr, Ipv4Addr, TcpListener};

use certs::init::Member;

use crate::{
    error::{CliError, Result},
    exit_codes,
};

/// The IPv4 address of the interface with the default route, else the only one, else the loopback.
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
                IpAddr::V4(address) if !address.is_loopback() && !address.is_link_local() => {
                    Some((interface.to_str()?, address))
                }
                _ => None,
            })
    });
    // Only Linux has this file. Elsewhere no interface is preferred.
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    let address = choose(addresses.collect(), &routes)?;
    if address.is_loopback() {
        crate::commands::warn(&[format!(
            "no IPv4 address of this computer was found, so the cluster is made at {address}, where no other host \
             reaches it: for a fleet, run `cordon up --address HOST --context NAME` with another folder"
        )]);
    }
    Ok(address.to_string())
}

fn choose(mut addresses: Vec<(&str, Ipv4Addr)>, routes: &str) -> Result<Ipv4Addr> {
    let default = routes.lines().find_map(|route| {
        let fields: Vec<&str> = route.split_whitespace().collect();
        matches!(fields[..], [_, "00000000", _, _, _, _, _, "00000000", ..]).then(|| fields[0])
    });
    if addresses.iter().any(|(interface, _)| Some(*interface) == default) {
        addresses.retain(|(interface, _)| Some(*interface) == default);
    }
    addresses.sort_unstable();
    match addresses[..] {
        [] => Ok(Ipv4Addr::LOCALHOST),
        [(_, only)] => Ok(only),
        _ => {
            let all: Vec<String> = addresses
                .iter()
                .map(|(name, address)| format!("{address} ({name})"))
                .collect();
            let what = format!("this computer has several addresses: {}", all.join(", "));
            Err(CliError::new(exit_codes::USAGE, what)
                .with_hint("choose the one that hosts reach with `--address`"))
        }
    }
}

/// Fails if the address is not this computer's, or the coordinator could not listen.
pub fn check(member: &Member) -> Result<()> {
    let host = member.host.as_str();
    if member.listen.is_none()
        && let Err(error) = TcpListener::bind((host, 0))
    {
        let what = format!("{host} is not an address of this computer: {error}");
        return Err(CliError::new(exit_codes::USAGE, what).with_hint(format!(
            "if it is forwarded to this computer, say `--address {host},listen=0.0.0.0`"
        )));
    }
    for port in [
        member.operator_port,
        member.agent_port,
        member.peer_port,
        member.enroll_port,
    ] {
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
        assert_eq!(choose(both(), routes).unwrap(), lan);
        assert!(choose(both(), "").unwrap_err().what.contains("192.0.2.7 (eth0)"));
        assert_eq!(choose(vec![("eth0", lan)], "").unwrap(), lan);
        assert_eq!(choose(Vec::new(), "").unwrap(), Ipv4Addr::LOCALHOST);
    }
}
