//! The files of evidence, each with all holders that its custody records name. Derived from the records.

use imbl::{OrdMap, OrdSet};

use crate::id::{Digest, NodeId};
use crate::state::State;

#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::state) struct Files {
    by_digest: OrdMap<Digest, File>,
    /// A cluster has few different sets of holders. No group is empty.
    by_holders: OrdMap<Vec<NodeId>, OrdSet<Digest>>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct File {
    size_bytes: u64,
    records: u32,
    /// Sorted.
    holders: Vec<NodeId>,
    /// How many records name each of `holders`.
    mentions: Vec<u32>,
}

impl Files {
    pub(super) fn is_in_bucket(&self, sha256: &Digest) -> bool {
        let file = self.by_digest.get(sha256);
        file.is_some_and(|file| file.holders.contains(&NodeId::BUCKET))
    }

    /// Counts a record.
    pub(super) fn add(&mut self, (sha256, size_bytes, nodes): (Digest, u64, &[NodeId])) {
        let mut file = self.take(&sha256);
        (file.size_bytes, file.records) = (size_bytes, file.records + 1);
        for node in nodes {
            match file.holders.binary_search(node) {
                Ok(at) => file.mentions[at] += 1,
                Err(at) => {
                    file.holders.insert(at, *node);
                    file.mentions.insert(at, 1);
                }
            }
        }
        self.put(sha256, file);
    }

    /// Reverses [`Files::add`].
    pub(super) fn subtract(&mut self, (sha256, _, nodes): (Digest, u64, &[NodeId])) {
        let mut file = self.take(&sha256);
        file.records -= 1;
        for node in nodes {
            let at = file.holders.binary_search(node).expect("the record was counted");
            file.mentions[at] -= 1;
            if file.mentions[at] == 0 {
                file.holders.remove(at);
                file.mentions.remove(at);
            }
        }
        if file.records > 0 {
            self.put(sha256, file);
        }
    }

    fn take(&mut self, sha256: &Digest) -> File {
        let Some(file) = self.by_digest.remove(sha256) else {
            return File::default();
        };
        let mut group = self.by_holders.remove(&file.holders).unwrap_or_default();
        group.remove(sha256);
        if !group.is_empty() {
            self.by_holders.insert(file.holders.clone(), group);
        }
        file
    }

    fn put(&mut self, sha256: Digest, file: File) {
        self.by_holders
            .entry(file.holders.clone())
            .or_default()
            .insert(sha256);
        self.by_digest.insert(sha256, file);
    }
}

/// The files that have the same holders. A clone takes constant time.
pub type FileGroup = OrdSet<Digest>;

impl State {
    /// The name of a holder of evidence, for people.
    pub fn holder_name(&self, node: NodeId) -> String {
        match self.node(node) {
            Some(member) => member.name.clone(),
            None if node == NodeId::BUCKET => "s3".to_owned(),
            None if node == NodeId::PACK => "pack".to_owned(),
            None => node.0.to_string(),
        }
    }

    /// The size and the holders of a file of evidence. None: it has no custody record.
    pub fn file(&self, sha256: &Digest) -> Option<(u64, &[NodeId])> {
        let file = self.evidence.files.by_digest.get(sha256)?;
        Some((file.size_bytes, &file.holders))
    }

    /// The digest, size and holders of every file of evidence, in the order of the digests. A pack stands for its lists.
    pub fn held(&self) -> impl Iterator<Item = (&Digest, u64, &[NodeId])> {
        let files = self.evidence.files.by_digest.iter();
        files
            .filter(|(_, file)| file.holders != [NodeId::PACK])
            .map(|(sha256, file)| (sha256, file.size_bytes, file.holders.as_slice()))
    }

    /// The files of [`State::held`], grouped by their holders.
    pub fn files_by_holders(&self) -> impl Iterator<Item = (&[NodeId], &FileGroup)> {
        let groups = self.evidence.files.by_holders.iter();
        groups
            .filter(|(holders, _)| **holders != [NodeId::PACK])
            .map(|(holders, files)| (holders.as_slice(), files))
    }
}
