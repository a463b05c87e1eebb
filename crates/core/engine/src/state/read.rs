//! Read access to the state. Every method is cheap: only the returned iterators walk the fleet.

use std::sync::Arc;

use playbook::manifest::Manifest;

use super::State;
use super::cluster::nodes::Cluster;
use super::events::triggers::Triggers;
use super::fleet::agents::Agent;
use super::fleet::tokens::Token;
use super::history::audit::AuditRecord;
use super::people::approvals::Approval;
use super::people::roles::Roles;
use super::published::constants::Constants;
use super::published::playbooks::Playbooks;
use super::runs::{Run, TaskView};
use crate::command::{Custody, NodeInfo, SubmittedEvidence};
use crate::effect::Reply;
use crate::id::{AgentId, ApprovalId, Digest, NodeId, RequestId, RunId};
use crate::time::Timestamp;

impl State {
    /// Whether a trigger or an event started the root of this run's tree, so that no person saw a plan.
    pub(crate) fn is_unattended(&self, run: &Run) -> bool {
        let root = self.runs.get(&self.runs.root_of(run.id));
        root.is_some_and(|root| root.trigger.is_some() || root.batch.is_some() || !root.event.is_null())
    }

    /// The stored reply to a request. None if it was never applied, or its reply was evicted.
    pub fn answer_to(&self, request: &RequestId) -> Option<&Reply> {
        self.dedup.get(request).map(|(_, reply)| reply)
    }

    /// The index of the last applied entry.
    pub fn applied_index(&self) -> u64 {
        self.applied_index
    }

    /// Notes that an entry without a command (raft's own) was applied.
    pub fn skip_to(&mut self, index: u64) {
        self.applied_index = index;
    }

    /// The greatest time seen.
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// The earliest deadline: the leader proposes a `Tick` when its clock reaches it.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.timers.next()
    }

    /// The cluster's identity; None before bootstrap.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.cluster.as_ref()
    }

    /// The members' address book, by raft id.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeInfo> {
        self.nodes.by_id.values()
    }

    /// Whether the node is a member and is not about to be removed.
    pub fn is_staying_member(&self, node: NodeId) -> bool {
        self.nodes.by_id.contains_key(&node) && !self.nodes.leaving.contains(&node)
    }

    /// Whether the node is a former member. Its id is never reused.
    pub fn was_removed(&self, node: NodeId) -> bool {
        self.nodes.removed.contains(&node)
    }

    /// A member.
    pub fn node(&self, node: NodeId) -> Option<&NodeInfo> {
        self.nodes.by_id.get(&node)
    }

    /// An agent.
    pub fn agent(&self, id: &AgentId) -> Option<&Agent> {
        self.agents.get(id)
    }

    /// All agents, in the order of their ids.
    pub fn agents(&self) -> impl DoubleEndedIterator<Item = &Agent> {
        self.agents.iter()
    }

    /// The agents whose ids sort after this one.
    pub fn agents_after(&self, id: &AgentId) -> impl Iterator<Item = &Agent> {
        self.agents.after(id)
    }

    /// How many agents there are.
    pub fn agents_total(&self) -> usize {
        self.agents.len()
    }

    /// How many agents have a session.
    pub fn agents_online(&self) -> usize {
        self.agents.online()
    }

    /// The sessions recorded for this node. A starting node closes them all, because they did not survive its restart.
    pub fn sessions_of(&self, node: NodeId) -> impl Iterator<Item = (&AgentId, u64)> {
        self.agents.iter().filter_map(move |agent| {
            let session = agent.session.as_ref().filter(|session| session.node == node)?;
            Some((&agent.id, session.session))
        })
    }

    /// All join tokens.
    pub fn tokens(&self) -> impl Iterator<Item = &Token> {
        self.tokens.iter()
    }

    /// A join token, by its public half.
    pub fn token(&self, id: &str) -> Option<&Token> {
        self.tokens.get(id)
    }

    /// A run.
    pub fn run(&self, id: &RunId) -> Option<&Run> {
        self.runs.get(id)
    }

    /// The run that started this one, directly or through others. For a run without a parent, that is itself.
    pub fn root_run(&self, id: RunId) -> RunId {
        self.runs.root_of(id)
    }

    /// All runs, the newest first.
    pub fn runs_newest_first(&self) -> impl Iterator<Item = &Run> {
        self.runs.iter().rev()
    }

    /// The runs before this one, the newest first.
    pub fn runs_before(&self, id: &RunId) -> impl Iterator<Item = &Run> {
        self.runs.before(id)
    }

    /// The active runs, which a new leader must continue. Their deadlines are in [`State::next_deadline`], and their
    /// agents' work in [`State::assignments`].
    pub fn active_runs(&self) -> impl Iterator<Item = &Run> {
        self.runs.active().iter().filter_map(|id| self.runs.get(id))
    }

    /// How many runs are not over.
    pub fn runs_active(&self) -> usize {
        self.runs.active().len()
    }

    /// The tasks of a step, from this item on.
    pub fn tasks(&self, run: &RunId, step: u16, from: u32) -> impl Iterator<Item = TaskView<'_>> {
        self.runs
            .get(run)
            .into_iter()
            .flat_map(move |run| run.tasks(step, from))
    }

    /// An approval request.
    pub fn approval(&self, id: ApprovalId) -> Option<&Approval> {
        self.approvals.get(id)
    }

    /// The run that an approval request is about, if any.
    pub fn run_of_approval(&self, id: ApprovalId) -> Option<RunId> {
        let approval = self.approvals.get(id)?;
        approval
            .change
            .as_ref()
            .map_or(Some(approval.run), |change| change.run())
    }

    /// All approval requests that are kept, the newest first.
    pub fn approvals_newest_first(&self) -> impl Iterator<Item = &Approval> {
        self.approvals.iter().rev()
    }

    /// The approval requests before this one, the newest first.
    pub fn approvals_before(&self, id: ApprovalId) -> impl Iterator<Item = &Approval> {
        self.approvals.before(id)
    }

    /// The open approval requests of a run.
    pub fn approvals_waiting(&self, run: RunId) -> impl Iterator<Item = &Approval> {
        self.approvals.waiting_of(run)
    }

    /// The cluster's named constants.
    pub fn constants(&self) -> &Constants {
        &self.constants
    }

    /// The open approval requests of a run and its active descendants.
    pub fn approvals_waiting_below(&self, run: RunId) -> Vec<&Approval> {
        let mut all: Vec<_> = self.approvals_waiting(run).collect();
        for (_, child) in self.started_by(run).filter(|(_, child)| !child.status.is_end()) {
            all.extend(self.approvals_waiting_below(child.id));
        }
        // Several tasks may share one run.
        let mut seen = std::collections::BTreeSet::new();
        all.retain(|approval| seen.insert(approval.id));
        all
    }

    /// Whether `id` is `run` or one of its descendants.
    pub fn is_run_or_descendant(&self, mut id: RunId, run: RunId) -> bool {
        while id != run {
            match self.run(&id).and_then(|run| run.parent) {
                Some(parent) => id = parent.attempt.task.run,
                None => return false,
            }
        }
        true
    }

    /// Who holds which role.
    pub fn roles(&self) -> &Roles {
        &self.roles
    }

    /// A manifest that a run was started with.
    pub fn manifest(&self, hash: &Digest) -> Option<&Arc<Manifest>> {
        self.runs.manifests().get(hash)
    }

    /// Published playbooks.
    pub fn playbooks(&self) -> &Playbooks {
        &self.playbooks
    }

    /// The triggers, which start playbooks automatically.
    pub fn triggers(&self) -> &Triggers {
        &self.triggers
    }

    /// The custody records that are not in the archive, in the order in which they came.
    pub fn evidence(&self) -> impl DoubleEndedIterator<Item = &Custody> {
        self.evidence.iter()
    }

    /// The records of submitted files that are not in the archive, in order of arrival.
    pub fn handed_in(&self) -> impl DoubleEndedIterator<Item = &SubmittedEvidence> {
        self.evidence.handed_in()
    }

    /// Those of [`State::handed_in`] with this content. The records of rules are never in the archive.
    pub fn submitted_as(
        &self,
        sha256: &Digest,
    ) -> impl DoubleEndedIterator<Item = &SubmittedEvidence> + use<'_> {
        self.evidence.submitted_as(sha256)
    }

    /// The custody records of a run.
    pub fn evidence_of_run(&self, run: &RunId) -> impl Iterator<Item = &Custody> + use<'_> {
        self.evidence.of_run(run)
    }

    /// The custody records of a host.
    pub fn evidence_of_agent(&self, agent: &AgentId) -> impl Iterator<Item = &Custody> {
        self.evidence.of_agent(agent)
    }

    /// The custody records of a content.
    pub fn custody(&self, sha256: &Digest) -> impl Iterator<Item = &Custody> {
        self.evidence.of_digest(sha256)
    }

    /// Up to `limit` audit records after a sequence number.
    pub fn audit_after(&self, sequence: u64, limit: usize) -> impl Iterator<Item = &AuditRecord> {
        self.audit.after(sequence, limit, None)
    }

    /// The audit records before a sequence number, the newest first; with `run`, only those of that run.
    pub fn audit_before(&self, sequence: u64, run: Option<RunId>) -> impl Iterator<Item = &AuditRecord> {
        self.audit.before(sequence, run)
    }

    /// The newest audit record of this verb about a run.
    pub(crate) fn audit_newest(&self, run: RunId, verb: &str) -> Option<&AuditRecord> {
        self.audit.newest(run, verb)
    }

    /// The hash of the newest audit record. A reader keeps it to detect tampering with earlier records.
    pub fn audit_head(&self) -> Digest {
        self.audit.head()
    }

    /// How many audit records there ever were.
    pub fn audit_sequence(&self) -> u64 {
        self.audit.sequence()
    }
}
