//! What a mapping remembers of the earlier lines of one log.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde_json::Value;

/// The keys that are remembered for one log.
const REMEMBERED_MAX: usize = 512;

/// The newest keys of `remember`. It is never stored: a forgotten key costs only one event too many.
#[derive(Clone, Debug, Default)]
pub struct Recent(VecDeque<u64>);

impl Recent {
    pub(crate) fn has(&self, key: &Value) -> bool {
        self.0.contains(&hash(key))
    }

    pub(crate) fn add(&mut self, key: &Value) {
        if self.has(key) {
            return;
        }
        if self.0.len() == REMEMBERED_MAX {
            self.0.pop_front();
        }
        self.0.push_back(hash(key));
    }
}

fn hash(key: &Value) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.to_string().hash(&mut hasher);
    hasher.finish()
}
