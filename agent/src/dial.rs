//! Connecting to a coordinator, by whichever of its addresses answers first, or to the first of several coordinators.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use certs::Role;
use certs::tls::{ClientTls, ConnectOptions};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tonic::transport::Channel;

use crate::addresses::{Addresses, DNS_TIMEOUT_IF_CACHED};

/// The delay before the next address is tried while the previous one has not responded.
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(300);
/// The same for the next coordinator. It is longer, because each try costs a busy cluster a handshake.
const NEXT_COORDINATOR_DELAY: Duration = Duration::from_secs(1);

/// Connects to the first of `endpoints`, and returns the position of the one that answered. While the first is silent,
/// the others are tried in turn, again and again, so that a site that drops packets keeps nobody from the rest.
///
/// No other is tried during a handshake. When a whole fleet returns, all coordinators are slow, and further handshakes
/// would slow them until none ends in time.
///
/// # Errors
/// Why the first did not answer.
pub async fn dial_any(
    endpoints: &[&str],
    addresses: &Addresses,
    tls: &ClientTls,
    options: ConnectOptions,
) -> Result<(usize, Channel), String> {
    let connect = |at: usize| dial(endpoints[at], addresses, tls, options.clone());
    race(endpoints.len(), connect, || options.handshakes.is_any_under_way()).await
}

async fn race<T, F>(
    count: usize,
    connect: impl Fn(usize) -> F,
    is_any_reached: impl Fn() -> bool,
) -> Result<(usize, T), String>
where
    F: Future<Output = Result<T, String>>,
{
    let attempt = |at: usize| {
        let connecting = connect(at);
        async move { (at, connecting.await) }
    };
    let mut idle: VecDeque<usize> = (0..count).collect();
    let mut attempts: FuturesUnordered<_> = idle.pop_front().map(attempt).into_iter().collect();
    loop {
        tokio::select! {
            ended = attempts.next() => match ended {
                Some((at, Ok(channel))) => return Ok((at, channel)),
                Some((0, Err(problem))) => return Err(problem),
                Some((at, Err(_))) => idle.push_back(at),
                None => return Err("no coordinator is known".to_owned()),
            },
            () = tokio::time::sleep(NEXT_COORDINATOR_DELAY), if !idle.is_empty() => {
                if !is_any_reached() {
                    attempts.extend(idle.pop_front().map(attempt));
                }
            }
        }
    }
}

/// Connects to the coordinator at `host:port` within `options.connect_timeout`, and remembers by which address.
///
/// # Errors
/// Why its likeliest address did not answer.
pub async fn dial(
    endpoint: &str,
    addresses: &Addresses,
    tls: &ClientTls,
    options: ConnectOptions,
) -> Result<Channel, String> {
    let within = options.connect_timeout;
    match tokio::time::timeout(within, dial_patiently(endpoint, addresses, tls, options)).await {
        Ok(dialled) => dialled,
        Err(_) => Err(format!(
            "{endpoint} did not answer within {} ms",
            within.as_millis()
        )),
    }
}

async fn dial_patiently(
    endpoint: &str,
    addresses: &Addresses,
    tls: &ClientTls,
    options: ConnectOptions,
) -> Result<Channel, String> {
    let attempt = |address: SocketAddr| {
        let options = ConnectOptions {
            address: Some(address),
            proxy: addresses.proxy().cloned(),
            ..options.clone()
        };
        async move {
            let connected = certs::tls::connect(endpoint, tls, Role::Coordinator, options).await;
            (address, connected)
        }
    };
    let mut left = addresses.of(endpoint, DNS_TIMEOUT_IF_CACHED).await?.into_iter();
    let mut attempts: FuturesUnordered<_> = left.next().map(attempt).into_iter().collect();
    let mut first_problem = None;
    loop {
        tokio::select! {
            ended = attempts.next() => match ended {
                Some((address, Ok(channel))) => {
                    addresses.connected(endpoint, address);
                    return Ok(channel);
                }
                Some((_, Err(problem))) => {
                    first_problem.get_or_insert_with(|| problem.to_string());
                    attempts.extend(left.next().map(attempt));
                }
                None => return Err(first_problem.unwrap_or_else(|| format!("{endpoint} has no address"))),
            },
            () = tokio::time::sleep(NEXT_ADDRESS_DELAY), if left.len() > 0 => {
                attempts.extend(left.next().map(attempt));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn race_returns_to_a_coordinator_that_refused_while_the_first_is_silent() {
        let tries = &Cell::new(0);
        let connect = |at| async move {
            match at {
                0 => std::future::pending().await,
                _ if tries.replace(tries.get() + 1) == 0 => Err("refused".to_owned()),
                _ => Ok(()),
            }
        };
        assert_eq!(race(2, connect, || false).await, Ok((1, ())));
        assert_eq!(tries.get(), 2);
    }

    #[tokio::test]
    async fn race_waits_for_a_slow_coordinator_that_was_reached() {
        let connect = |at: usize| async move {
            if at == 0 {
                tokio::time::sleep(NEXT_COORDINATOR_DELAY * 3 / 2).await;
            }
            Ok(())
        };
        assert_eq!(race(2, connect, || true).await, Ok((0, ())));
    }

    #[tokio::test]
    async fn race_ends_when_the_first_coordinator_fails() {
        let connect = |at: usize| async move { Err::<(), _>(format!("{at} refused")) };
        assert_eq!(race(3, connect, || false).await, Err("0 refused".to_owned()));
    }
}
