//! Finds the coordinator and resolver addresses that isolation rules need.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use host::ActionError;

use crate::addresses::Addresses;
use crate::context::Environment;

/// The DNS timeout for a name that has a cached address.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// Addresses let through, at most; a name that resolves to more is not a coordinator's.
const ADDRESSES_MAX: usize = 64;

/// The listeners that must stay reachable.
///
/// # Errors
/// As [`resolve`].
pub async fn listeners(environment: &Environment) -> Result<BTreeSet<SocketAddr>, ActionError> {
    let mut all = resolve(&environment.coordinators, &environment.addresses).await?;
    // The enrolment listeners renew expired certificates. Isolate the host even if they cannot be resolved.
    match resolve(&environment.enrolment.list(), &environment.addresses).await {
        Ok(enrolment) => all.extend(enrolment),
        Err(error) => tracing::warn!(%error, "no enrolment listener stays reachable"),
    }
    Ok(all)
}

/// Resolves the coordinators' listeners, using cached addresses if DNS does not respond.
///
/// # Errors
/// `unresolvable` when not one of them has an address: an isolation would cut the agent off.
pub async fn resolve(
    coordinators: &[String],
    known: &Addresses,
) -> Result<BTreeSet<SocketAddr>, ActionError> {
    let lookups = coordinators.iter().map(|name| known.of(name, ANSWER_WITHIN));
    let (mut addresses, mut failures) = (BTreeSet::new(), Vec::new());
    for looked_up in futures::future::join_all(lookups).await {
        match looked_up {
            Ok(found) => addresses.extend(found.into_iter().map(plain)),
            Err(failure) => failures.push(failure),
        }
    }
    if addresses.is_empty() {
        let message = format!(
            "no coordinator's name can be resolved, so isolation would strand the host ({}); \
             check DNS, and `coordinators` in agent.toml",
            if failures.is_empty() {
                "the list is empty".to_owned()
            } else {
                failures.join("; ")
            }
        );
        return Err(ActionError::new("unresolvable", message));
    }
    Ok(addresses.into_iter().take(ADDRESSES_MAX).collect())
}

/// The resolvers that programs on this host ask, other than itself.
pub fn resolvers() -> BTreeSet<IpAddr> {
    // If the host runs systemd-resolved, the second file lists its upstream servers.
    ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"]
        .iter()
        .filter_map(|path| host::files::read(path).ok())
        .flat_map(|bytes| parse_resolvers(&String::from_utf8_lossy(&bytes)))
        .collect()
}

fn parse_resolvers(text: &str) -> Vec<IpAddr> {
    text.lines()
        .filter_map(|line| line.trim().strip_prefix("nameserver"))
        .filter_map(|rest| rest.trim().split('%').next()?.parse::<IpAddr>().ok())
        .filter(|address| !address.is_loopback() && !address.is_unspecified())
        .take(8)
        .collect()
}

/// The address as packets carry it: no scope, and IPv4 inside IPv6 is IPv4.
fn plain(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolvers_other_than_the_host_itself() {
        let text = "# comment\nnameserver 127.0.0.53\nnameserver 10.0.0.2\n nameserver fe80::1%eth0\nsearch example\n";
        let expected: Vec<IpAddr> = ["10.0.0.2", "fe80::1"]
            .iter()
            .map(|text| text.parse().expect("an address"))
            .collect();
        assert_eq!(parse_resolvers(text), expected);
    }

    #[tokio::test]
    async fn no_coordinator_no_isolation() {
        let known = Addresses::default();
        assert_eq!(
            resolve(&[], &known).await.map_err(|error| error.code),
            Err("unresolvable")
        );
        let coordinators = ["127.0.0.1:7401".to_owned(), "[::1]:7401".to_owned()];
        let addresses = resolve(&coordinators, &known).await.expect("resolve");
        assert_eq!(addresses.len(), 2);
    }
}
