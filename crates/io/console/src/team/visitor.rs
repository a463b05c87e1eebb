//! A browser's address behind proxies, and its failed attempts.

use std::{
    net::{IpAddr, SocketAddr},
    time::Instant,
};

use axum::http::HeaderMap;
use client::ErrorKind;
use program::refusal_limit::Refusals;
use tokio::sync::Semaphore;

use crate::error::{Error, Result};

/// The code of a refusal for too many attempts, as coordinators have it.
pub const TOO_MANY: &str = "too_many";

/// The last address in `X-Forwarded-For` that is no known proxy's. The visitor can write whatever stands before it.
pub fn address(peer: IpAddr, headers: &HeaderMap, proxies: &[IpAddr]) -> IpAddr {
    let lines = headers.get_all("x-forwarded-for").iter();
    let mut hops = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    let mut address = peer;
    while proxies.contains(&address)
        && let Some(hop) = hops.next_back().and_then(parse_hop)
    {
        address = hop.to_canonical();
    }
    address
}

/// Some proxies add the port.
fn parse_hop(hop: &[u8]) -> Option<IpAddr> {
    let hop = str::from_utf8(hop).ok()?.trim();
    hop.parse()
        .or_else(|_| hop.parse().map(|with_port: SocketAddr| with_port.ip()))
        .ok()
}

/// Limits what visitors without a session can make the coordinators do.
pub struct Attempts {
    failures: Refusals,
    places: Semaphore,
}

impl Attempts {
    pub fn new(failures: Refusals, at_once: usize) -> Attempts {
        Attempts {
            failures,
            places: Semaphore::new(at_once),
        }
    }

    /// Makes the attempt, unless the visitor has failed too often.
    pub async fn make<T>(
        &self,
        visitor: IpAddr,
        attempt: impl Future<Output = client::Result<T>>,
    ) -> Result<T> {
        let _place = self.places.acquire().await;
        if !self.failures.is_within_limit(visitor, Instant::now()) {
            let mut error = Error::new(
                ErrorKind::Refused,
                "too many attempts from your address have failed",
                "wait a minute",
            );
            error.0.code = Some(TOO_MANY.to_owned());
            return Err(error);
        }
        // It is charged first, because a visitor who hangs up cancels this future.
        self.failures.charge(visitor, Instant::now());
        let result = attempt.await;
        // Only a coordinator's own answer has a code. Its silence is not the visitor's fault.
        if result.as_ref().err().is_none_or(|error| error.code.is_none()) {
            self.failures.forgive(visitor);
        }
        Ok(result?)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn forwarded_address_counts_only_from_a_known_proxy() {
        let proxies = ["10.0.0.1", "10.0.0.2"].map(|proxy| proxy.parse().unwrap());
        for (peer, lines, expected) in [
            ("192.0.2.1", &["192.0.2.2"][..], "192.0.2.1"),
            ("10.0.0.1", &["192.0.2.9, 192.0.2.2"], "192.0.2.2"),
            ("10.0.0.1", &["192.0.2.9", "192.0.2.2:80, 10.0.0.2"], "192.0.2.2"),
            ("10.0.0.1", &["é, 2001:db8::1"], "2001:db8::1"),
            ("10.0.0.1", &["192.0.2.9, unknown"], "10.0.0.1"),
            ("10.0.0.1", &[], "10.0.0.1"),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append("x-forwarded-for", line.parse().unwrap());
            }
            assert_eq!(
                address(peer.parse().unwrap(), &headers, &proxies).to_string(),
                expected
            );
        }
    }

    #[tokio::test]
    async fn attempt_is_charged_if_it_is_cancelled_and_not_if_it_succeeds() {
        let attempts = Attempts::new(Refusals::new(1, Duration::from_secs(3600)), 1);
        let visitor = [192, 0, 2, 1].into();
        for _ in 0..5 {
            attempts.make(visitor, async { Ok(()) }).await.unwrap();
        }
        for _ in 0..2 {
            attempts
                .make::<()>(visitor, std::future::pending())
                .now_or_never();
        }
        let refused = attempts.make(visitor, async { Ok(()) }).await.unwrap_err();
        assert_eq!(refused.0.code.as_deref(), Some(TOO_MANY));
    }
}
