//! Token buckets that throttle a source address after too many refused requests.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The usual size of the bucket, in refusals.
const BURST: u32 = 10;
/// One refusal is forgiven after this long.
const REFILL: Duration = Duration::from_secs(6);
/// At this many tracked addresses, those whose buckets have refilled are dropped.
const ADDRESSES_MAX: usize = 65_536;

/// Recent refusals per address. Only refusals are charged, so a fleet behind one address enrols at full speed while
/// token guessing is throttled.
#[derive(Debug)]
pub struct Refusals {
    burst: u32,
    refill: Duration,
    /// Per address, the time at which its last refusal will be forgiven.
    until: Mutex<HashMap<IpAddr, Instant>>,
}

impl Default for Refusals {
    fn default() -> Refusals {
        Refusals::new(BURST, REFILL)
    }
}

impl Refusals {
    /// Allows `burst` refusals at once, and forgives one after each `refill`.
    pub fn new(burst: u32, refill: Duration) -> Refusals {
        Refusals {
            burst,
            refill,
            until: Mutex::default(),
        }
    }

    /// Whether the address is within its limit.
    pub fn is_within_limit(&self, addr: IpAddr, now: Instant) -> bool {
        let until = self.until.lock().get(&network_of(addr)).copied();
        until.is_none_or(|until| until.saturating_duration_since(now) < self.burst * self.refill)
    }

    /// Charges an address for a refusal.
    pub fn charge(&self, addr: IpAddr, now: Instant) {
        let mut book = self.until.lock();
        if book.len() >= ADDRESSES_MAX {
            book.retain(|_, until| *until > now);
        }
        let until = book.entry(network_of(addr)).or_insert(now);
        *until = (*until).max(now) + self.refill;
    }

    /// Takes one charge back.
    pub fn forgive(&self, addr: IpAddr) {
        if let Some(until) = self.until.lock().get_mut(&network_of(addr)) {
            *until = until.checked_sub(self.refill).unwrap_or(*until);
        }
    }
}

/// Groups IPv6 addresses by /64, because one host controls the whole prefix.
pub fn network_of(addr: IpAddr) -> IpAddr {
    match addr {
        IpAddr::V4(_) => addr,
        IpAddr::V6(v6) => match v6.to_ipv4_mapped() {
            Some(v4) => IpAddr::V4(v4),
            None => IpAddr::V6((u128::from(v6) >> 64 << 64).into()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_heard_again_when_a_refusal_is_forgiven() {
        let refusals = Refusals::default();
        let addr: IpAddr = "2001:db8::1".parse().unwrap();
        let start = Instant::now();
        for _ in 0..BURST {
            assert!(refusals.is_within_limit(addr, start));
            refusals.charge(addr, start);
        }
        assert!(!refusals.is_within_limit(addr, start));
        assert!(
            !refusals.is_within_limit("2001:db8::2".parse().unwrap(), start),
            "the same /64"
        );
        assert!(refusals.is_within_limit("2001:db8:1::1".parse().unwrap(), start));
        assert!(refusals.is_within_limit(addr, start + REFILL));
    }
}
