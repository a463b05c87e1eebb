//! Approval requests, their approvers and their answers.
//!
//! A request covers either the gated tasks of a step or a question (`ask`). It is bound to the exact work:
//! [`Approval::binding`] is a hash over the run's plan hash, the step, the tasks and their parameters. Each answer
//! names the binding that the approver saw. Changed work needs a new approval; earlier answers do not count.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::access::{Change, ChangeRequest};
use super::gates::signing::Signature;
use crate::access::Policy;
use crate::id::{ApprovalId, Digest, RunId};
use crate::limits::{APPROVAL_MS_MAX, APPROVALS_OVER_MAX};
use crate::time::Timestamp;

/// The status of an approval request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApprovalStatus {
    /// Not enough people have answered.
    Waiting,
    /// Final: enough people approved, and the tasks proceed.
    Approved,
    /// Final: the question was answered.
    Answered,
    /// Final: somebody denied the request.
    Denied,
    /// Final: not enough people answered in time.
    Expired,
    /// Final: nothing waits for the request any more.
    Cancelled,
}

impl ApprovalStatus {
    /// Whether the status is final.
    pub fn is_end(self) -> bool {
        self != ApprovalStatus::Waiting
    }

    /// The name in the operators' API.
    pub fn as_str(self) -> &'static str {
        match self {
            ApprovalStatus::Waiting => "waiting",
            ApprovalStatus::Approved => "approved",
            ApprovalStatus::Answered => "answered",
            ApprovalStatus::Denied => "denied",
            ApprovalStatus::Expired => "expired",
            ApprovalStatus::Cancelled => "cancelled",
        }
    }
}

/// A request for people's approval, or for their answer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Approval {
    /// The request's id.
    pub id: ApprovalId,
    /// The run that waits.
    pub run: RunId,
    /// The number of the step that waits.
    pub step: u16,
    /// The tasks that wait (or waited when the request ended), as sorted inclusive ranges. Empty for a question.
    pub items: Vec<(u32, u32)>,
    /// A hash over everything that was asked.
    pub binding: Digest,
    /// Holders of any of these roles may answer.
    pub roles: Vec<String>,
    /// How many different people must answer.
    pub quorum: u32,
    /// The requester, if that person may not answer.
    pub barred: Option<String>,
    /// The person who retried the tasks, and may not answer either. Only set if the policy requires the approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retried_by: Option<String>,
    /// Who published the playbooks of the run's tree. If the requester may not answer, they may not either.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub publishers: BTreeSet<String>,
    /// Who else chose what the run does. If the requester may not answer, they may not either. An adoption empties it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub requesters: BTreeSet<String>,
    /// When the request was opened.
    pub created_at: Timestamp,
    /// The deadline for answers. Escalation sets a new one. It does not hold for a review.
    pub expires_at: Timestamp,
    /// Time ran out once, and more roles were asked.
    pub escalated: bool,
    /// The current status.
    pub status: ApprovalStatus,
    /// When it ended.
    pub ended_at: Option<Timestamp>,
    /// A note for approvers, such as the reason for the quorum or a gate condition that could not be evaluated. May be
    /// empty.
    pub note: String,
    /// The question, if the request is for an `ask` step.
    pub question: Option<Question>,
    /// The answers in order of arrival, at most one per person.
    pub answers: Vec<Answer>,
    /// The separate quorums, if the cluster's policy requires the approval. `roles` and `quorum` then summarise them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<Box<Needs>>,
    /// The tasks lack only the signatures that their hosts demand, so only signed approvals are taken.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_signatures: bool,
    /// The pending change, if the request belongs to no run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Box<ChangeRequest>>,
    /// The recipients who were told about the request since it was opened or escalated.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub announced_to: BTreeSet<String>,
    /// Requests of different runs with the same key are asked and answered as one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared: Option<Digest>,
}

/// The quorums of the policy and of the step's own gate. Both must be met, so a playbook cannot choose its own
/// approvers. A person with the right roles counts for both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Needs {
    /// The policy's approvers.
    pub policy: Quorum,
    /// None: no gate holds these tasks back.
    pub gate: Option<Quorum>,
}

/// A required number of approvers, each holding one of the given roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// The roles that may approve.
    pub roles: Vec<String>,
    /// How many different people.
    pub people: u32,
}

impl Quorum {
    /// How many more people must approve.
    pub fn missing(&self, answers: &[Answer]) -> u32 {
        let counts =
            |answer: &&Answer| answer.yes && answer.each_role().any(|role| self.roles.contains(role));
        self.people
            .saturating_sub(answers.iter().filter(counts).count() as u32)
    }
}

/// A form for people to fill in. Its fields are in the manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// The prompt; may be empty.
    pub text: String,
    /// The fields' default values, as the JSON text of an object.
    pub defaults: Arc<str>,
}

/// One person's answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The person who answered.
    pub operator: String,
    /// The role that let the person answer.
    pub role: String,
    /// The person's further roles among those that were asked. Only kept in a request with [`Needs`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_roles: Vec<String>,
    /// False for a denial.
    pub yes: bool,
    /// The reason given; never empty.
    pub reason: String,
    /// When the answer was given.
    pub at: Timestamp,
    /// The person's signature of the tasks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<Signature>,
}

impl Answer {
    /// The roles for which it counts.
    pub(crate) fn each_role(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.role).chain(&self.other_roles)
    }
}

impl Approval {
    /// Creates an open request with no approver roles yet.
    pub(crate) fn new(
        id: ApprovalId,
        (run, step): (RunId, u16),
        binding: Digest,
        now: Timestamp,
        expires_ms: u64,
    ) -> Approval {
        Approval {
            id,
            run,
            step,
            items: Vec::new(),
            binding,
            roles: Vec::new(),
            quorum: 0,
            barred: None,
            retried_by: None,
            publishers: BTreeSet::new(),
            requesters: BTreeSet::new(),
            created_at: now,
            expires_at: now.plus_ms(expires_ms),
            escalated: false,
            status: ApprovalStatus::Waiting,
            ended_at: None,
            note: String::new(),
            question: None,
            answers: Vec::new(),
            needs: None,
            needs_signatures: false,
            change: None,
            announced_to: BTreeSet::new(),
            shared: None,
        }
    }

    /// Requires the policy's quorum in addition to the gate's. Replaces the quorum of an earlier policy.
    pub(crate) fn require_policy(&mut self, policy: &Policy, requester: &str) {
        let gate = match self.needs.take() {
            Some(needs) => needs.gate,
            None => (self.quorum > 0).then(|| Quorum {
                roles: self.roles.clone(),
                people: self.quorum,
            }),
        };
        self.roles = gate.as_ref().map(|gate| gate.roles.clone()).unwrap_or_default();
        if policy.approvers > 0 {
            self.barred = Some(requester.to_owned());
        }
        let policy = Quorum {
            roles: policy.answering_roles(),
            people: policy.answers_needed(),
        };
        add_roles(&mut self.roles, &policy.roles);
        self.quorum = self.quorum.max(policy.people);
        self.needs = Some(Box::new(Needs { policy, gate }));
    }

    /// The publishers who may not answer.
    pub fn barred_publishers(&self) -> impl Iterator<Item = &String> {
        self.publishers.iter().filter(|_| self.barred.is_some())
    }

    /// The further requesters who may not answer.
    pub(crate) fn barred_requesters(&self) -> impl Iterator<Item = &String> {
        self.requesters.iter().filter(|_| self.barred.is_some())
    }

    /// The quorums that must all be met.
    pub(crate) fn quorums(&self) -> Vec<Quorum> {
        match &self.needs {
            Some(needs) => needs.gate.iter().chain([&needs.policy]).cloned().collect(),
            None => vec![Quorum {
                roles: self.roles.clone(),
                people: self.quorum,
            }],
        }
    }

    /// Whether it asks to review what was done without approvers.
    pub fn is_review(&self) -> bool {
        let change = self.change.as_ref();
        change.is_some_and(|request| matches!(request.change, Change::Review(_)))
    }

    /// Whether the step's own gate requires this approval, and so decides what happens on expiry.
    pub fn is_of_gate(&self) -> bool {
        self.question.is_none()
            && !self.needs_signatures
            && self.needs.as_ref().is_none_or(|needs| needs.gate.is_some())
    }

    /// Further roles count for the gate. They never count for the policy.
    pub(crate) fn escalate_to(&mut self, roles: &[String]) {
        self.escalated = true;
        self.announced_to.clear();
        add_roles(&mut self.roles, roles);
        if let Some(gate) = self.needs.as_mut().and_then(|needs| needs.gate.as_mut()) {
            add_roles(&mut gate.roles, roles);
        }
    }

    /// Appends a sentence to the note for approvers.
    pub(crate) fn add_note(&mut self, note: &str) {
        if !self.note.is_empty() {
            self.note.push_str("; ");
        }
        self.note.push_str(note);
    }

    /// Adds an answer, in the place of the same person's earlier one.
    pub(crate) fn take(&mut self, answer: Answer) {
        self.answers.retain(|earlier| earlier.operator != answer.operator);
        self.answers.push(answer);
    }

    /// The subject of its audit records: its run, or what it would change.
    pub(crate) fn subject(&self) -> String {
        match &self.change {
            None => self.run.to_string(),
            Some(change) => change.subject(),
        }
    }

    /// The detail of an answer's audit record.
    pub(crate) fn audit_detail(&self, answer: &Answer) -> serde_json::Value {
        let mut detail = serde_json::json!({"approval": self.id, "role": answer.role, "reason": answer.reason, "binding": self.binding});
        if let Some(Signature { envelope, .. }) = &answer.signature {
            detail["signed"] = serde_json::json!({
                "payload": envelope.payload, "signature": hex::encode(&envelope.signature),
                "certificate": hex::encode(&envelope.certificate),
            });
        }
        detail
    }

    /// How many tasks wait.
    pub fn tasks(&self) -> u32 {
        self.items.iter().map(|(first, last)| last - first + 1).sum()
    }

    /// The item numbers of the request's tasks, in order.
    pub fn each_item(&self) -> impl Iterator<Item = u32> {
        self.items.iter().flat_map(|&(first, last)| first..=last)
    }

    /// Whether the request covers this task.
    pub(crate) fn is_about(&self, item: u32) -> bool {
        let after = self.items.partition_point(|&(first, _)| first <= item);
        after > 0 && self.items[after - 1].1 >= item
    }

    /// Whether the request has reached its maximum age in cluster time, pauses included. Escalation doubles the
    /// limit.
    pub(crate) fn is_too_old(&self, now: Timestamp) -> bool {
        let times = 1 + u64::from(self.escalated);
        self.created_at.plus_ms(times * APPROVAL_MS_MAX) <= now
    }

    /// How many more people must answer, at least.
    pub fn missing(&self) -> u32 {
        if self.status.is_end() {
            return 0;
        }
        let Some(needs) = &self.needs else {
            let given = self.answers.iter().filter(|answer| answer.yes).count() as u32;
            return self.quorum.saturating_sub(given);
        };
        let for_gate = needs.gate.as_ref().map_or(0, |gate| gate.missing(&self.answers));
        needs.policy.missing(&self.answers).max(for_gate)
    }
}

fn add_roles(roles: &mut Vec<String>, more: &[String]) {
    for role in more {
        if !roles.contains(role) {
            roles.push(role.clone());
        }
    }
}

/// All open approval requests, and the newest closed ones.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Approvals {
    by_id: OrdMap<ApprovalId, Arc<Approval>>,
    /// The highest id issued so far.
    last: ApprovalId,
    /// Derived: the open requests, by run and step.
    waiting: OrdSet<(RunId, u16, ApprovalId)>,
}

impl Approvals {
    /// Looks up a request by id.
    pub fn get(&self, id: ApprovalId) -> Option<&Approval> {
        self.by_id.get(&id).map(Arc::as_ref)
    }

    /// All requests, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Approval> {
        self.by_id.values().map(Arc::as_ref)
    }

    /// The requests before this id, newest first.
    pub fn before(&self, id: ApprovalId) -> impl Iterator<Item = &Approval> {
        self.by_id.range(..id).rev().map(|(_, approval)| &**approval)
    }

    /// The open requests of a run.
    pub(crate) fn waiting_of(&self, run: RunId) -> impl Iterator<Item = &Approval> {
        self.waiting
            .range((run, 0, ApprovalId(0))..=(run, u16::MAX, ApprovalId(u64::MAX)))
            .filter_map(|(_, _, id)| self.get(*id))
    }

    /// A step's requests, open or closed, newest first.
    pub(crate) fn newest_of(&self, run: RunId, step: u16) -> Vec<&Approval> {
        let all = self.iter().rev();
        all.filter(|approval| approval.run == run && approval.step == step)
            .collect()
    }

    /// Whether no request opened since this time has been evicted.
    pub(crate) fn has_all_since(&self, since: Option<Timestamp>) -> bool {
        let mut over = self.by_id.values().filter(|approval| approval.status.is_end());
        self.by_id.len() as u64 == self.last.0
            || over
                .next()
                .is_some_and(|oldest| since.is_some_and(|since| oldest.created_at < since))
    }

    /// The number of open requests.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// The highest id issued so far.
    pub(crate) fn last(&self) -> ApprovalId {
        self.last
    }

    /// The ids of a step's open requests.
    pub(crate) fn waiting_ids(&self, run: RunId, step: u16) -> Vec<ApprovalId> {
        self.waiting
            .range((run, step, ApprovalId(0))..=(run, step, ApprovalId(u64::MAX)))
            .map(|&(_, _, id)| id)
            .collect()
    }

    /// For changing an open request. Use `close` to change its status.
    pub(crate) fn get_mut(&mut self, id: ApprovalId) -> Option<&mut Approval> {
        self.by_id.get_mut(&id).map(Arc::make_mut)
    }

    /// Allocates the next id.
    pub(crate) fn next_id(&mut self) -> ApprovalId {
        self.last = ApprovalId(self.last.0 + 1);
        self.last
    }

    /// Adds a request. One read from a snapshot may already be closed.
    pub(crate) fn insert(&mut self, approval: Approval) {
        if !approval.status.is_end() {
            self.waiting.insert((approval.run, approval.step, approval.id));
        }
        self.last = self.last.max(approval.id);
        self.by_id.insert(approval.id, Arc::new(approval));
    }

    /// Restores the highest issued id from a snapshot, since that request may have been evicted.
    pub(crate) fn set_last(&mut self, last: ApprovalId) {
        self.last = self.last.max(last);
    }

    /// Closes a request, and evicts the oldest closed ones beyond the limit.
    pub(crate) fn close(&mut self, id: ApprovalId, status: ApprovalStatus, now: Timestamp) {
        if let Some(approval) = self.by_id.get_mut(&id).map(Arc::make_mut) {
            approval.status = status;
            approval.ended_at = Some(now);
            self.waiting.remove(&(approval.run, approval.step, id));
        }
        while self.by_id.len() - self.waiting.len() > APPROVALS_OVER_MAX {
            let oldest = self.by_id.values().find(|a| a.status.is_end()).map(|a| a.id);
            let Some(oldest) = oldest else { return };
            self.by_id.remove(&oldest);
        }
    }
}

/// Adds a number, greater than all before, to inclusive ranges.
pub(crate) fn push_item(ranges: &mut Vec<(u32, u32)>, item: u32) {
    match ranges.last_mut() {
        Some((_, last)) if *last + 1 == item => *last = item,
        _ => ranges.push((item, item)),
    }
}
