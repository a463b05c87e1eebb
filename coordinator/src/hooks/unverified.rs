//! Holds the bodies of a signed hook until their signatures are checked.
//!
//! Anybody can begin such an upload and never finish it. So a new one is never refused for lack of room. The network
//! that holds the most bytes loses its oldest upload instead.

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;

use parking_lot::Mutex;

/// The size of all unverified bodies of one hook.
const HOOK_UNVERIFIED_BYTES_MAX: usize = 16 << 20;

#[derive(Default)]
pub(super) struct Unverified(Mutex<Bodies>);

#[derive(Default)]
struct Bodies {
    last_number: u64,
    size_bytes: usize,
    by_network: HashMap<IpAddr, Network>,
}

#[derive(Default)]
struct Network {
    size_bytes: usize,
    /// By number, so the oldest is first.
    bodies: BTreeMap<u64, Vec<u8>>,
}

/// A body that is arriving. Dropping it frees its bytes.
pub(super) struct Upload<'a> {
    all: &'a Unverified,
    network: IpAddr,
    number: u64,
}

impl Unverified {
    pub(super) fn begin(&self, network: IpAddr) -> Upload<'_> {
        let mut all = self.0.lock();
        all.last_number += 1;
        let number = all.last_number;
        let own = all.by_network.entry(network).or_default();
        own.bodies.insert(number, Vec::new());
        Upload {
            all: self,
            network,
            number,
        }
    }
}

impl Upload<'_> {
    /// None: the upload has had to make room.
    pub(super) fn append(&self, data: &[u8]) -> Option<()> {
        let mut all = self.all.0.lock();
        let own = all.by_network.get_mut(&self.network)?;
        own.bodies.get_mut(&self.number)?.extend_from_slice(data);
        own.size_bytes += data.len();
        all.size_bytes += data.len();
        while all.size_bytes > HOOK_UNVERIFIED_BYTES_MAX {
            let (&network, largest) = all.by_network.iter().max_by_key(|(_, held)| held.size_bytes)?;
            let oldest = *largest.bodies.first_key_value()?.0;
            all.remove(network, oldest);
        }
        Some(())
    }

    /// The whole body. None: the upload has had to make room.
    pub(super) fn finish(self) -> Option<Vec<u8>> {
        self.all.0.lock().remove(self.network, self.number)
    }
}

impl Drop for Upload<'_> {
    fn drop(&mut self) {
        self.all.0.lock().remove(self.network, self.number);
    }
}

impl Bodies {
    fn remove(&mut self, network: IpAddr, number: u64) -> Option<Vec<u8>> {
        let held = self.by_network.get_mut(&network)?;
        let body = held.bodies.remove(&number)?;
        held.size_bytes -= body.len();
        self.size_bytes -= body.len();
        if held.bodies.is_empty() {
            self.by_network.remove(&network);
        }
        Some(body)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploads_of_the_largest_network_make_room_oldest_first() {
        let (all, large) = (Unverified::default(), vec![0; 4 << 20]);
        let begin = |last: u8| {
            let upload = all.begin(IpAddr::from([192, 0, 2, last]));
            upload.append(&large).unwrap();
            upload
        };
        let sender = begin(1);
        let others: Vec<_> = (0..6).map(|_| begin(2)).collect();
        assert_eq!(all.0.lock().size_bytes, HOOK_UNVERIFIED_BYTES_MAX);
        assert!(sender.finish().is_some());
        let kept: Vec<_> = others.iter().map(|upload| upload.append(b"").is_some()).collect();
        assert_eq!(kept, [false, false, false, true, true, true]);
        drop(others);
        assert!(all.0.lock().by_network.is_empty());
    }
}
