//! Tracks each peer's last contact, in ticks, with the election priority and the feature level that it sent.

use std::collections::BTreeMap;

/// The last contact with each peer in the current term.
#[derive(Debug, Default)]
pub(super) struct Contact {
    now: u64,
    term: u64,
    heard: BTreeMap<u64, LastContact>,
}

#[derive(Clone, Copy, Debug)]
struct LastContact {
    at: u64,
    priority: i64,
    offer: u32,
}

impl Contact {
    pub(super) fn tick(&mut self) {
        self.now += 1;
    }

    /// The ticks so far.
    pub(super) fn now(&self) -> u64 {
        self.now
    }

    /// Records a message from a peer. A newer term discards all earlier contacts.
    pub(super) fn record_contact(&mut self, peer: u64, term: u64, priority: i64, offer: u32) {
        if term > self.term {
            self.term = term;
            self.heard.clear();
        }
        if term == self.term {
            let at = self.now;
            self.heard.insert(peer, LastContact { at, priority, offer });
        }
    }

    /// The ticks since the last message from a peer.
    pub(super) fn age(&self, peer: u64, term: u64) -> Option<u64> {
        (term == self.term).then_some(())?;
        self.heard.get(&peer).map(|heard| self.now - heard.at)
    }

    /// The election priority that a peer sent last.
    pub(super) fn priority(&self, peer: u64, term: u64) -> Option<i64> {
        (term == self.term).then_some(())?;
        self.heard.get(&peer).map(|heard| heard.priority)
    }

    /// The feature level that a peer offered last.
    pub(super) fn offer(&self, peer: u64, term: u64) -> Option<u32> {
        (term == self.term).then_some(())?;
        self.heard.get(&peer).map(|heard| heard.offer)
    }

    /// The shortest window, in ticks, that contains contact with a majority of `voters`, counting `me`.
    pub(super) fn quorum_age(&self, me: u64, voters: &[u64], term: u64) -> Option<u64> {
        let mut ages: Vec<u64> = voters
            .iter()
            .filter_map(|&v| if v == me { Some(0) } else { self.age(v, term) })
            .collect();
        ages.sort_unstable();
        ages.get(voters.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quorum_is_as_old_as_its_oldest_member() {
        let mut contact = Contact::default();
        contact.record_contact(2, 5, 0, 1);
        contact.tick();
        contact.record_contact(3, 5, -1, 1);
        contact.tick();
        assert_eq!(contact.quorum_age(1, &[1, 2, 3], 5), Some(1));
        assert_eq!(contact.quorum_age(1, &[1, 2, 3, 4, 5], 5), Some(2));
        assert_eq!(contact.quorum_age(1, &[1], 5), Some(0));
        assert_eq!(contact.quorum_age(1, &[1, 4, 5], 5), None);
        assert_eq!(contact.age(2, 5), Some(2));
        assert_eq!(
            (contact.priority(3, 5), contact.priority(2, 5)),
            (Some(-1), Some(0))
        );
        contact.record_contact(2, 6, 0, 1);
        assert_eq!(contact.age(3, 5), None, "another term");
    }
}
