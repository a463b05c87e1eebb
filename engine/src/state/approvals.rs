//! Approval requests: what waits for people, whom it asks, and what they said.
//!
//! There is one request for the tasks of a step that its gate holds back, and one for a question (`ask`). It is
//! bound to what would be done: [`Approval::binding`] is a hash over the plan hash of the run, the step, the tasks
//! and their parameters, and an answer names the one that its giver saw. What is changed is asked
//! again: earlier answers do not count for it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::{POLICY_QUORUM, Policy};
use crate::id::{ApprovalId, Digest, RunId};
use crate::limits::{APPROVAL_MS_MAX, APPROVALS_OVER_MAX};
use crate::state::access::ChangeRequest;
use crate::time::Timestamp;

/// Where an approval request is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApprovalStatus {
    /// Not enough people have answered.
    Waiting,
    /// End: enough people approved, and the tasks go on.
    Approved,
    /// End: the question was answered.
    Answered,
    /// End: somebody said no.
    Denied,
    /// End: not enough people answered in time.
    Expired,
    /// End: nothing is left that waits for it.
    Cancelled,
}

impl ApprovalStatus {
    /// Nobody is asked any more.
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
    /// Its name.
    pub id: ApprovalId,
    /// The run that waits.
    pub run: RunId,
    /// The number of the step that waits.
    pub step: u16,
    /// The tasks that wait (or did, when it ended), as inclusive ranges in order. None for a question.
    pub items: Vec<(u32, u32)>,
    /// A hash over everything that was asked.
    pub binding: Digest,
    /// Who may answer: whoever holds one of these roles.
    pub roles: Vec<String>,
    /// How many different people must.
    pub quorum: u32,
    /// The requester, if that person may not answer.
    pub barred: Option<String>,
    /// Who had the tasks tried again, and may not answer either. Only set where the policy asks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retried_by: Option<String>,
    /// When it was put.
    pub created_at: Timestamp,
    /// Until when it is waited for (the first time, or after its escalation).
    pub expires_at: Timestamp,
    /// Time ran out once, and more roles were asked.
    pub escalated: bool,
    /// Where it is in its life.
    pub status: ApprovalStatus,
    /// When it ended.
    pub ended_at: Option<Timestamp>,
    /// What people should know besides: why so many must answer, or why tasks wait for which the condition
    /// could not be evaluated. May be empty.
    pub note: String,
    /// What is asked, where it is a question.
    pub question: Option<Question>,
    /// In the order in which they came; of different people.
    pub answers: Vec<Answer>,
    /// Where the cluster's policy asks: whom. `roles` and `quorum` then sum these up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<Box<Needs>>,
    /// The change that waits, where the request is about no run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Box<ChangeRequest>>,
}

/// Whom the policy and the step's own gate ask. Both must be satisfied, so a playbook cannot choose its own approvers.
/// A person counts for both if the roles fit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Needs {
    /// The policy's approvers.
    pub policy: Quorum,
    /// None: no gate holds these tasks back.
    pub gate: Option<Quorum>,
}

/// So many people, each with one of these roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// Any of them counts.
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

/// What people are asked to fill in. Its fields are in the manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// What they are told; may be empty.
    pub text: String,
    /// What fields hold unless people say otherwise: the JSON text of an object.
    pub defaults: Arc<str>,
}

/// What one person said.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// Who.
    pub operator: String,
    /// The role that let the person answer.
    pub role: String,
    /// The person's further roles among those that were asked. Only kept in a request with [`Needs`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_roles: Vec<String>,
    /// What: false is a no.
    pub yes: bool,
    /// Why; never empty.
    pub reason: String,
    /// When.
    pub at: Timestamp,
}

impl Answer {
    /// The roles for which it counts.
    pub(crate) fn each_role(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.role).chain(&self.other_roles)
    }
}

impl Approval {
    /// An open request that asks nobody yet.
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
            created_at: now,
            expires_at: now.plus_ms(expires_ms),
            escalated: false,
            status: ApprovalStatus::Waiting,
            ended_at: None,
            note: String::new(),
            question: None,
            answers: Vec::new(),
            needs: None,
            change: None,
        }
    }

    /// Asks the policy's approvers, besides the people of the gate and in the place of an earlier policy's.
    pub(crate) fn require_policy(&mut self, policy: &Policy, requester: &str) {
        let gate = match self.needs.take() {
            Some(needs) => needs.gate,
            None => (self.quorum > 0).then(|| Quorum {
                roles: self.roles.clone(),
                people: self.quorum,
            }),
        };
        self.roles = gate.as_ref().map(|gate| gate.roles.clone()).unwrap_or_default();
        add_roles(&mut self.roles, &policy.approver_roles);
        self.quorum = self.quorum.max(POLICY_QUORUM);
        self.barred = Some(requester.to_owned());
        let policy = Quorum {
            roles: policy.approver_roles.clone(),
            people: POLICY_QUORUM,
        };
        self.needs = Some(Box::new(Needs { policy, gate }));
    }

    /// Whether a step's own gate asks, and so decides what happens when time is over.
    pub fn is_of_gate(&self) -> bool {
        self.question.is_none() && self.needs.as_ref().is_none_or(|needs| needs.gate.is_some())
    }

    /// Further roles count for the gate. They never count for the policy.
    pub(crate) fn escalate_to(&mut self, roles: &[String]) {
        self.escalated = true;
        add_roles(&mut self.roles, roles);
        if let Some(gate) = self.needs.as_mut().and_then(|needs| needs.gate.as_mut()) {
            add_roles(&mut gate.roles, roles);
        }
    }

    /// Adds a sentence to what people should know.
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
            Some(change) => change.host().map_or("policy", |host| host.as_str()).to_owned(),
        }
    }

    /// What the audit records of an answer.
    pub(crate) fn audit_detail(&self, answer: &Answer) -> serde_json::Value {
        serde_json::json!({"approval": self.id, "role": answer.role, "reason": answer.reason, "binding": self.binding})
    }

    /// How many tasks wait.
    pub fn tasks(&self) -> u32 {
        self.items.iter().map(|(first, last)| last - first + 1).sum()
    }

    /// Their items, in order.
    pub fn each_item(&self) -> impl Iterator<Item = u32> {
        self.items.iter().flat_map(|&(first, last)| first..=last)
    }

    /// It asks, or asked, about this task.
    pub(crate) fn is_about(&self, item: u32) -> bool {
        let after = self.items.partition_point(|&(first, _)| first <= item);
        after > 0 && self.items[after - 1].1 >= item
    }

    /// By the clock on the wall, pauses included, it has waited for as long as any may: once, and again when it was
    /// escalated.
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

/// All approval requests that wait, and the newest of those that are over.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Approvals {
    by_id: BTreeMap<ApprovalId, Approval>,
    /// Of the newest one ever put.
    last: ApprovalId,
    /// Derived: those that wait, by what waits for them.
    waiting: BTreeSet<(RunId, u16, ApprovalId)>,
}

impl Approvals {
    /// By id.
    pub fn get(&self, id: ApprovalId) -> Option<&Approval> {
        self.by_id.get(&id)
    }

    /// In the order in which they were put.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Approval> {
        self.by_id.values()
    }

    /// Before this id, the newest first.
    pub fn before(&self, id: ApprovalId) -> impl Iterator<Item = &Approval> {
        self.by_id.range(..id).rev().map(|(_, approval)| approval)
    }

    /// Those that a run waits for.
    pub fn waiting_of(&self, run: RunId) -> impl Iterator<Item = &Approval> {
        self.waiting
            .range((run, 0, ApprovalId(0))..=(run, u16::MAX, ApprovalId(u64::MAX)))
            .filter_map(|(_, _, id)| self.by_id.get(id))
    }

    /// Those that were ever put about a step, the newest first.
    pub(crate) fn newest_of(&self, run: RunId, step: u16) -> Vec<&Approval> {
        let all = self.by_id.values().rev();
        all.filter(|approval| approval.run == run && approval.step == step)
            .collect()
    }

    /// None of those that were put since then was dropped to make room.
    pub(crate) fn has_all_since(&self, since: Option<Timestamp>) -> bool {
        let mut over = self.by_id.values().filter(|approval| approval.status.is_end());
        self.by_id.len() as u64 == self.last.0
            || over
                .next()
                .is_some_and(|oldest| since.is_some_and(|since| oldest.created_at < since))
    }

    /// How many wait.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// The id of the newest one ever put.
    pub(crate) fn last(&self) -> ApprovalId {
        self.last
    }

    /// What those that wait are, by what waits for them.
    pub(crate) fn waiting_ids(&self, run: RunId, step: u16) -> Vec<ApprovalId> {
        self.waiting
            .range((run, step, ApprovalId(0))..=(run, step, ApprovalId(u64::MAX)))
            .map(|&(_, _, id)| id)
            .collect()
    }

    /// For changes of one that waits, but not of its status: `close` does that.
    pub(crate) fn get_mut(&mut self, id: ApprovalId) -> Option<&mut Approval> {
        self.by_id.get_mut(&id)
    }

    /// The id of the next.
    pub(crate) fn next_id(&mut self) -> ApprovalId {
        self.last = ApprovalId(self.last.0 + 1);
        self.last
    }

    /// Adds one; when read from a snapshot it may be over.
    pub(crate) fn insert(&mut self, approval: Approval) {
        if !approval.status.is_end() {
            self.waiting.insert((approval.run, approval.step, approval.id));
        }
        self.last = self.last.max(approval.id);
        self.by_id.insert(approval.id, approval);
    }

    /// As a snapshot has it: the id of the newest one, which may be gone.
    pub(crate) fn set_last(&mut self, last: ApprovalId) {
        self.last = self.last.max(last);
    }

    /// Ends one, and drops the oldest that is over while there are too many.
    pub(crate) fn close(&mut self, id: ApprovalId, status: ApprovalStatus, now: Timestamp) {
        if let Some(approval) = self.by_id.get_mut(&id) {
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
