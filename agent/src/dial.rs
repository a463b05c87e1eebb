//! Connecting to a coordinator, by whichever of its addresses answers first.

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
