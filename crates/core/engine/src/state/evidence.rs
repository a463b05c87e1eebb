//! Custody records: what was collected, where, by which task, and who holds it.

use std::collections::{BTreeMap, BTreeSet};

use crate::command::{Custody, SubmittedEvidence};
use crate::id::{AgentId, Digest, NodeId, RunId};
use crate::state::quarantine::Quarantine;

/// All custody records in order of arrival, with derived indexes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Evidence {
    records: Vec<Custody>,
    by_digest: BTreeMap<Digest, Vec<u32>>,
    by_run: BTreeMap<RunId, Vec<u32>>,
    by_agent: BTreeMap<AgentId, Vec<u32>>,
    handed_in: Vec<SubmittedEvidence>,
    /// Index into `handed_in` by content, submission and operator, to detect duplicates.
    same_handed_in: BTreeMap<(Digest, String, String), u32>,
    pub(crate) quarantine: Quarantine,
}

impl Evidence {
    /// All records of collected files.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Custody> {
        self.records.iter()
    }

    /// The records of files that people submitted.
    pub fn handed_in(&self) -> impl DoubleEndedIterator<Item = &SubmittedEvidence> {
        self.handed_in.iter()
    }

    /// How many records there are of both kinds.
    pub fn len(&self) -> usize {
        self.records.len() + self.handed_in.len()
    }

    /// Whether there are no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The records of this content.
    pub(crate) fn of_digest(&self, digest: &Digest) -> impl Iterator<Item = &Custody> {
        self.pick(self.by_digest.get(digest))
    }

    /// The records of files collected by this run.
    pub fn of_run(&self, run: &RunId) -> impl Iterator<Item = &Custody> {
        self.pick(self.by_run.get(run))
    }

    /// The records of files read on this host.
    pub(crate) fn of_agent(&self, agent: &AgentId) -> impl Iterator<Item = &Custody> {
        self.pick(self.by_agent.get(agent))
    }

    fn pick<'a>(&'a self, at: Option<&'a Vec<u32>>) -> impl Iterator<Item = &'a Custody> {
        at.into_iter().flatten().map(|&i| &self.records[i as usize])
    }

    /// Adds a record. A duplicate (same content, task and path) only adds the nodes that hold it. Returns whether
    /// anything changed.
    pub(crate) fn take(&mut self, custody: &Custody) -> bool {
        let same = self.by_digest.get(&custody.sha256).and_then(|at| {
            at.iter().copied().find(|&i| {
                let record = &self.records[i as usize];
                record.task == custody.task && record.path == custody.path
            })
        });
        match same {
            Some(i) => merge_nodes(&mut self.records[i as usize].nodes, &custody.nodes),
            None => {
                let mut nodes = Vec::new();
                merge_nodes(&mut nodes, &custody.nodes);
                self.push(Custody {
                    nodes,
                    ..custody.clone()
                });
                true
            }
        }
    }

    /// Adds the record of a submitted file. A duplicate (same content, person and submission) only adds the nodes that
    /// hold it. Returns whether anything changed.
    pub(crate) fn take_submitted(&mut self, handed_in: &SubmittedEvidence) -> bool {
        match self.same_handed_in.get(&key_of(handed_in)) {
            Some(&i) => merge_nodes(&mut self.handed_in[i as usize].nodes, &handed_in.nodes),
            None => {
                let mut nodes = Vec::new();
                merge_nodes(&mut nodes, &handed_in.nodes);
                self.push_submitted(SubmittedEvidence {
                    nodes,
                    ..handed_in.clone()
                });
                true
            }
        }
    }

    /// Replaces the holders in every record.
    pub(crate) fn move_to(&mut self, holders: &dyn Fn(&Digest) -> Vec<NodeId>) {
        let collected = self.records.iter_mut().map(|one| (&one.sha256, &mut one.nodes));
        let handed_in = self.handed_in.iter_mut().map(|one| (&one.sha256, &mut one.nodes));
        for (sha256, nodes) in collected.chain(handed_in) {
            nodes.clear();
            merge_nodes(nodes, &holders(sha256));
        }
    }

    pub(crate) fn push_submitted(&mut self, handed_in: SubmittedEvidence) {
        let i = self.handed_in.len() as u32;
        self.same_handed_in.insert(key_of(&handed_in), i);
        self.handed_in.push(handed_in);
    }

    pub(crate) fn push(&mut self, custody: Custody) {
        let i = self.records.len() as u32;
        self.by_digest.entry(custody.sha256).or_default().push(i);
        self.by_run.entry(custody.task.run).or_default().push(i);
        self.by_agent.entry(custody.agent.clone()).or_default().push(i);
        self.records.push(custody);
    }
}

fn key_of(handed_in: &SubmittedEvidence) -> (Digest, String, String) {
    let SubmittedEvidence {
        sha256,
        submission,
        operator,
        ..
    } = handed_in;
    (*sha256, submission.clone(), operator.clone())
}

/// Merges `more` into `nodes`, sorted and without duplicates. Returns whether `nodes` changed.
fn merge_nodes(nodes: &mut Vec<NodeId>, more: &[NodeId]) -> bool {
    let all: BTreeSet<_> = nodes.iter().chain(more).copied().collect();
    let all: Vec<_> = all.into_iter().collect();
    let new = all != *nodes;
    *nodes = all;
    new
}
