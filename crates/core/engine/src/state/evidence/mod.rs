//! Custody records: what was collected, where, by which task, and who holds it.
//!
//! `files` sums the records up by content, `deletion` removes records, `expiry` decides which are due, and `removals`
//! tracks the copies that must still leave the disks. `bucket` records the move to S3, and `archived` that of records to
//! the archive. `clock` says which time retention trusts. `packs` knows which lists share a file.

mod archived;
mod bucket;
mod clock;
mod deletion;
mod expiry;
mod files;
pub mod holds;
mod packs;
pub(crate) mod quarantine;
mod removals;
mod retention;

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use self::quarantine::Quarantine;
use crate::command::{Custody, CustodyRecord, SubmittedEvidence};
use crate::id::{AgentId, Digest, NodeId, RunId, TaskKey};
use crate::time::Timestamp;

pub(crate) use archived::Archived;
pub use archived::CustodyPart;
pub use clock::RetentionPause;
pub use deletion::Deletion;
pub use files::FileGroup;
pub(crate) use packs::Packs;
pub use removals::Deleted;
pub(crate) use removals::Removals;

/// The custody records that are not in the archive, in order of arrival, with derived indexes. A clone takes constant time.
///
/// A record's number only orders it here. It differs between nodes, so it must never enter a command or the audit.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    collected: OrdMap<u64, Arc<Custody>>,
    submitted: OrdMap<u64, Arc<SubmittedEvidence>>,
    next_number: u64,
    by_digest: OrdSet<(Digest, u64)>,
    by_run: OrdSet<(RunId, u64)>,
    by_task: OrdSet<((TaskKey, Digest), u64)>,
    by_agent: OrdSet<(AgentId, u64)>,
    submitted_by_digest: OrdSet<(Digest, u64)>,
    /// Records of both kinds, by [`CustodyRecord::kept_since`].
    by_age: OrdSet<(Timestamp, u64)>,
    pub(super) files: files::Files,
    pub(crate) archived: Archived,
    pub(crate) packs: Packs,
    pub(crate) quarantine: Quarantine,
    pub(crate) removals: Removals,
}

impl PartialEq for Evidence {
    fn eq(&self, other: &Evidence) -> bool {
        self.iter().eq(other.iter())
            && self.handed_in().eq(other.handed_in())
            && self.by_age.len() == other.by_age.len()
            && self.archived == other.archived
            && self.packs == other.packs
            && (&self.files, &self.quarantine, &self.removals)
                == (&other.files, &other.quarantine, &other.removals)
    }
}

impl Evidence {
    /// All records of collected files.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Custody> {
        self.collected.values().map(Arc::as_ref)
    }

    /// The records of files that people submitted.
    pub fn handed_in(&self) -> impl DoubleEndedIterator<Item = &SubmittedEvidence> {
        self.submitted.values().map(Arc::as_ref)
    }

    /// How many records there are of both kinds.
    pub fn len(&self) -> usize {
        self.collected.len() + self.submitted.len()
    }

    /// Whether there are no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The records of collected files with this content.
    pub(crate) fn of_digest(&self, digest: &Digest) -> impl Iterator<Item = &Custody> + use<'_> {
        numbers(&self.by_digest, *digest).map(|number| &*self.collected[&number])
    }

    /// The records of submitted files with this content.
    pub(crate) fn submitted_as(
        &self,
        digest: &Digest,
    ) -> impl DoubleEndedIterator<Item = &SubmittedEvidence> + use<'_> {
        numbers(&self.submitted_by_digest, *digest).map(|number| &*self.submitted[&number])
    }

    /// The records of files collected by this run.
    pub fn of_run(&self, run: &RunId) -> impl Iterator<Item = &Custody> + use<'_> {
        numbers(&self.by_run, *run).map(|number| &*self.collected[&number])
    }

    /// The records of files read on this host.
    pub(crate) fn of_agent(&self, agent: &AgentId) -> impl Iterator<Item = &Custody> + use<'_> {
        numbers(&self.by_agent, agent.clone()).map(|number| &*self.collected[&number])
    }

    /// Adds a record. A duplicate (same content, task and path) only adds the nodes that hold it. Returns whether
    /// anything changed.
    pub(crate) fn take(&mut self, custody: &Custody, stored_at: Option<Timestamp>) -> bool {
        self.removals.cancel(&custody.sha256, &custody.nodes);
        let same = numbers(&self.by_task, (custody.task, custody.sha256))
            .find(|number| self.collected[number].path == custody.path);
        if let Some(number) = same {
            return self.change(number, |record| merge_nodes(record.nodes_mut(), &custody.nodes));
        }
        self.push(Custody {
            nodes: sorted(&custody.nodes),
            stored_at,
            ..custody.clone()
        });
        true
    }

    /// Adds the record of a submitted file. A duplicate (same content, person and submission) adds the nodes that hold
    /// it, and its retention begins anew. Returns whether the record or a holder is new.
    pub(crate) fn take_submitted(&mut self, file: &SubmittedEvidence, stored_at: Option<Timestamp>) -> bool {
        self.removals.cancel(&file.sha256, &file.nodes);
        let same = numbers(&self.submitted_by_digest, file.sha256).find(|number| {
            let record = &self.submitted[number];
            record.submission == file.submission && record.operator == file.operator
        });
        if let Some(number) = same {
            return self.change(number, |record| {
                if let CustodyRecord::Submitted(record) = record {
                    Arc::make_mut(record).stored_at = stored_at;
                }
                merge_nodes(record.nodes_mut(), &file.nodes)
            });
        }
        self.push_submitted(SubmittedEvidence {
            nodes: sorted(&file.nodes),
            stored_at,
            ..file.clone()
        });
        true
    }

    /// Replaces the holders in every record. What is in the bucket stays there.
    pub(crate) fn move_to(&mut self, holders: &dyn Fn(&Digest) -> Vec<NodeId>) {
        let before = self.files.clone();
        let live = self
            .by_age
            .iter()
            .map(|(_, number)| self.record(*number).sha256());
        for sha256 in BTreeSet::from_iter(live.chain(self.archived.digests()).chain(self.packs.digests())) {
            let nodes = match before.is_in_bucket(&sha256) {
                true => vec![NodeId::BUCKET],
                false if self.packs.has_list(&sha256) && holders(&sha256).is_empty() => vec![NodeId::PACK],
                false => sorted(&holders(&sha256)),
            };
            self.change_holders(sha256, |old| old.clone_from(&nodes));
        }
    }

    /// Changes the holders in all records of a file.
    fn change_holders(&mut self, sha256: Digest, mut change: impl FnMut(&mut Vec<NodeId>)) {
        for number in Vec::from_iter(self.numbers_of_file(sha256)) {
            self.change(number, |record| change(record.nodes_mut()));
        }
        self.change_pack_holders(sha256, &mut change);
        self.change_archived_holders(sha256, change);
    }

    pub(crate) fn push_submitted(&mut self, handed_in: SubmittedEvidence) {
        self.push_record(CustodyRecord::Submitted(Arc::new(handed_in)));
    }

    pub(crate) fn push(&mut self, custody: Custody) {
        self.push_record(CustodyRecord::Collected(Arc::new(custody)));
    }

    fn push_record(&mut self, record: CustodyRecord) {
        self.next_number += 1;
        self.insert(self.next_number, record);
    }

    /// The records of both kinds with this content, the collected ones first.
    fn numbers_of_file(&self, sha256: Digest) -> impl Iterator<Item = u64> {
        numbers(&self.by_digest, sha256).chain(numbers(&self.submitted_by_digest, sha256))
    }

    fn record(&self, number: u64) -> CustodyRecord {
        match self.collected.get(&number) {
            Some(custody) => CustodyRecord::Collected(Arc::clone(custody)),
            None => CustodyRecord::Submitted(Arc::clone(&self.submitted[&number])),
        }
    }

    fn change<R>(&mut self, number: u64, change: impl FnOnce(&mut CustodyRecord) -> R) -> R {
        let mut record = self.remove(number);
        let result = change(&mut record);
        self.insert(number, record);
        result
    }

    fn insert(&mut self, number: u64, record: CustodyRecord) {
        self.files.add(record.file());
        self.by_age.insert((record.kept_since(), number));
        match record {
            CustodyRecord::Collected(custody) => {
                self.by_digest.insert((custody.sha256, number));
                self.by_run.insert((custody.task.run, number));
                self.by_task.insert(((custody.task, custody.sha256), number));
                self.by_agent.insert((custody.agent.clone(), number));
                self.collected.insert(number, custody);
            }
            CustodyRecord::Submitted(file) => {
                self.submitted_by_digest.insert((file.sha256, number));
                self.submitted.insert(number, file);
            }
        }
    }

    fn remove(&mut self, number: u64) -> CustodyRecord {
        let record = self.record(number);
        self.files.subtract(record.file());
        self.by_age.remove(&(record.kept_since(), number));
        match &record {
            CustodyRecord::Collected(custody) => {
                self.by_digest.remove(&(custody.sha256, number));
                self.by_run.remove(&(custody.task.run, number));
                self.by_task.remove(&((custody.task, custody.sha256), number));
                self.by_agent.remove(&(custody.agent.clone(), number));
                self.collected.remove(&number);
            }
            CustodyRecord::Submitted(file) => {
                self.submitted_by_digest.remove(&(file.sha256, number));
                self.submitted.remove(&number);
            }
        }
        record
    }
}

/// The numbers of the records that an index has under a key.
fn numbers<K: Ord + Clone>(
    index: &OrdSet<(K, u64)>,
    key: K,
) -> impl DoubleEndedIterator<Item = u64> + use<'_, K> {
    index
        .range((key.clone(), 0)..=(key, u64::MAX))
        .map(|(_, number)| *number)
}

fn sorted(nodes: &[NodeId]) -> Vec<NodeId> {
    Vec::from_iter(BTreeSet::from_iter(nodes.iter().copied()))
}

/// Merges `more` into `nodes`, sorted and without duplicates. Returns whether `nodes` changed.
fn merge_nodes(nodes: &mut Vec<NodeId>, more: &[NodeId]) -> bool {
    let all = sorted(&[nodes, more].concat());
    let new = all != *nodes;
    *nodes = all;
    new
}
