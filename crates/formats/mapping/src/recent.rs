//! What a mapping remembers of the earlier lines of one log.

use std::collections::VecDeque;

use serde_json::Value;
use sha2::{Digest as _, Sha256};

/// The keys that are remembered for one log.
const REMEMBERED_MAX: usize = 512;

/// The hashes of the newest keys of `remember`. A cluster stores them, so the hash must never change.
#[derive(Clone, Debug, Default)]
pub struct Recent {
    /// The oldest first.
    keys: VecDeque<u64>,
    /// How many keys were added since the start. Some may be forgotten again.
    added: usize,
}

impl Recent {
    /// Continues a log of which these keys are remembered, the oldest first.
    pub fn continuing(keys: &[u64]) -> Recent {
        Recent {
            keys: keys.iter().copied().collect(),
            added: 0,
        }
    }

    /// The keys to store after those with which it began.
    pub fn added(&self) -> Vec<u64> {
        let first = self.keys.len().saturating_sub(self.added);
        self.keys.range(first..).copied().collect()
    }

    pub(crate) fn has(&self, key: &Value) -> bool {
        self.keys.contains(&hash(key))
    }

    pub(crate) fn add(&mut self, key: &Value) {
        let key = hash(key);
        if self.keys.contains(&key) {
            return;
        }
        if self.keys.len() >= REMEMBERED_MAX {
            self.keys.pop_front();
        }
        self.keys.push_back(key);
        self.added += 1;
    }
}

fn hash(key: &Value) -> u64 {
    let digest = Sha256::digest(key.to_string());
    u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_has_only_new_keys_in_their_stored_form() {
        let mut recent = Recent::continuing(&[7]);
        recent.add(&1.into());
        recent.add(&1.into());
        assert_eq!(recent.added(), [0x6b86_b273_ff34_fce1]);
        (0..600).for_each(|key| recent.add(&key.into()));
        assert_eq!(recent.added().len(), REMEMBERED_MAX);
    }
}
