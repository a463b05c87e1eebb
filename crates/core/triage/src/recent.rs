//! A bounded map that forgets its oldest entries.

use imbl::OrdMap;

/// It keeps at least the last `MAX` keys that were written, and at most twice as many.
#[derive(Clone, Debug)]
pub(crate) struct Recent<V, const MAX: usize> {
    newer: OrdMap<u64, V>,
    older: OrdMap<u64, V>,
}

impl<V, const MAX: usize> Default for Recent<V, MAX> {
    fn default() -> Self {
        Recent {
            newer: OrdMap::new(),
            older: OrdMap::new(),
        }
    }
}

impl<V: Clone + Default, const MAX: usize> Recent<V, MAX> {
    pub fn get(&self, key: u64) -> Option<&V> {
        self.newer.get(&key).or_else(|| self.older.get(&key))
    }

    /// The value of a key, for writing. An unknown key gets the default.
    pub fn entry(&mut self, key: u64) -> &mut V {
        if self.newer.len() >= MAX {
            self.older = std::mem::take(&mut self.newer);
        }
        self.newer
            .entry(key)
            .or_insert_with(|| self.older.get(&key).cloned().unwrap_or_default())
    }

    pub fn len(&self) -> usize {
        self.newer.len() + self.older.len()
    }
}
