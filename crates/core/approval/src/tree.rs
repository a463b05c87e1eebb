//! A Merkle tree over the tasks of a request. A host checks its own task without learning of the others.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A SHA-256.
pub type Hash = [u8; 32];

/// The first byte of what is hashed, so that no node can pass for a leaf (RFC 9162, 2.1.1).
const LEAF: u8 = 0;
const NODE: u8 = 1;

/// One attempt of one task.
#[derive(Clone, Copy, Debug)]
pub struct Task<'a> {
    /// The id of the host's agent.
    pub agent: &'a str,
    /// The task's number in its step.
    pub item: u32,
    /// The attempt that may run, from 1.
    pub attempt: u32,
    /// The JSON text that the agent receives. Empty stands for `{}`, as on the wire.
    pub parameters: &'a str,
}

impl Task<'_> {
    /// The task's leaf.
    pub fn leaf(&self) -> Hash {
        Sha256::new()
            .chain_update([LEAF])
            .chain_update((self.agent.len() as u64).to_be_bytes())
            .chain_update(self.agent)
            .chain_update(self.item.to_be_bytes())
            .chain_update(self.attempt.to_be_bytes())
            .chain_update(match self.parameters {
                "" => "{}",
                parameters => parameters,
            })
            .finalize()
            .into()
    }
}

/// A tree over leaves. Only the leaves are stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Hash>", into = "Vec<Hash>")]
pub struct Tree {
    /// The leaves first. There is at least one level, and the last has at most one hash.
    levels: Vec<Vec<Hash>>,
}

impl Tree {
    /// The tree over these tasks, in this order.
    pub fn of<'a>(tasks: impl IntoIterator<Item = Task<'a>>) -> Tree {
        Tree::from(tasks.into_iter().map(|task| task.leaf()).collect::<Vec<_>>())
    }

    /// The hash that people sign. Without tasks it is all zeros, which no path leads to.
    pub fn root(&self) -> Hash {
        let top = self.levels.last().and_then(|level| level.first());
        top.copied().unwrap_or_default()
    }

    /// The hashes that lead from the leaf at this position to the root.
    pub fn path(&self, position: usize) -> Vec<Hash> {
        let levels = self.levels.iter().enumerate();
        let siblings = levels.filter_map(|(height, level)| level.get((position >> height) ^ 1));
        siblings.copied().collect()
    }
}

impl From<Vec<Hash>> for Tree {
    fn from(leaves: Vec<Hash>) -> Tree {
        let mut levels = vec![leaves];
        while let Some(level) = levels.last().filter(|level| level.len() > 1) {
            // A hash without a sibling moves up as it is.
            let above = level.chunks(2).map(|pair| root_from(pair[0], &pair[1..]));
            levels.push(above.collect());
        }
        Tree { levels }
    }
}

impl From<Tree> for Vec<Hash> {
    fn from(mut tree: Tree) -> Vec<Hash> {
        tree.levels.swap_remove(0)
    }
}

/// The root to which a path leads. Siblings are hashed in sorted order, so a path needs no directions.
pub(crate) fn root_from(leaf: Hash, path: &[Hash]) -> Hash {
    path.iter().fold(leaf, |own, sibling| {
        Sha256::new()
            .chain_update([NODE])
            .chain_update(own.min(*sibling))
            .chain_update(own.max(*sibling))
            .finalize()
            .into()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(item: u32) -> Task<'static> {
        Task {
            agent: "web-1",
            item,
            attempt: 1,
            parameters: "{}",
        }
    }

    #[test]
    fn path_leads_to_the_root_from_its_own_leaf_only() {
        for count in 1..=33 {
            let tree = Tree::of((0..count).map(task));
            for item in 0..count {
                let path = tree.path(item as usize);
                assert_eq!(
                    root_from(task(item).leaf(), &path),
                    tree.root(),
                    "{item} of {count}"
                );
                assert_ne!(root_from(task(item + 1).leaf(), &path), tree.root());
            }
            assert_eq!(Tree::from(Vec::from(tree.clone())), tree);
        }
    }

    /// Agents of other versions compute the same bytes.
    #[test]
    fn leaf_has_a_fixed_format() {
        let bytes = b"\0\0\0\0\0\0\0\0\x05web-1\0\0\0\x07\0\0\0\x01{}";
        assert_eq!(task(7).leaf(), Hash::from(Sha256::digest(bytes)));
        let empty = Task {
            parameters: "",
            ..task(7)
        };
        assert_eq!(empty.leaf(), task(7).leaf());
    }
}
