//! Changes that need approvers. Some would weaken the two-person rule: removing the critical label, changing the policy,
//! publishing an integration, and changing a connection. Others destroy history, or silence alerts. Each waits as an approval request without a run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{acting_person, check_reason};
use crate::access::{APPROVERS_DEFAULT, Account, Invitation, LinkedAccount, Policy, PolicyChange, VIEWER};
use crate::command::connections::{ChangeConnection, ConnectionChange};
use crate::command::triage::{NewMute, SettingsChange};
use crate::command::{Kept, SetDocument};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::hash::FieldHasher;
use crate::id::{AgentId, ApprovalId, RunId};
use crate::limits::{APPROVAL_MS_MAX, APPROVAL_MS_MIN, APPROVER_ROLES_MAX, CHANGES_WAITING_MAX};
use crate::names::DEVICE_LABEL;
use crate::state::evidence::Deletion;
use crate::state::fleet::enrolment::within;
use crate::state::people::approvals::{Answer, Approval, ApprovalStatus};
use crate::state::timers::Timer;
use crate::state::{ApplyContext, State};
use crate::two_people::{drops_device_uid, is_critical};

/// The placeholder run id of a change request, which belongs to no run.
pub(super) const NO_RUN: RunId = RunId(uuid::Uuid::max());

/// A change that waits for approvers. It is cancelled when its object changes in another way, so it never overwrites
/// something that approvers have not seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRequest {
    /// The requested change.
    pub change: Change,
    /// A description of the change, for people.
    pub text: String,
    /// The person who requested it.
    pub requester: String,
}

/// What a request would change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// All new labels of a host.
    Labels(AgentId, BTreeMap<String, String>),
    /// The whole new policy.
    Policy(Policy),
    /// A new version of a document. Its text is dropped when the request ends.
    Document(SetDocument),
    /// A change of a stored connection. Its secrets are dropped when the request ends.
    Connection(ChangeConnection),
    /// Nothing: it was done without approvers, and waits for a review. It names the run, if the glass was broken.
    Review(Option<RunId>),
    /// A person, and the account that is to sign in as that person.
    Link(String, Account),
    /// An invitation that is to work.
    Invite(Invitation),
    /// A legal hold to end, and why.
    RemoveHold(Kept, String),
    /// Evidence to delete.
    DeleteEvidence(Deletion),
    /// A mute that hides critical alerts, or a whole product.
    Mute(NewMute),
    /// Settings that turn triage off, or silence it in part.
    Triage(SettingsChange),
    /// The number of a precedent that is to cover grave deeds.
    Precedent(u64),
    /// An account at a connection that is to act as a person.
    LinkAccount(LinkedAccount),
}

impl ChangeRequest {
    /// The affected host, if the change is about one.
    pub fn host(&self) -> Option<&AgentId> {
        match &self.change {
            Change::Labels(host, _) => Some(host),
            _ => None,
        }
    }

    /// The run for which the glass was broken, if this is its review.
    pub fn run(&self) -> Option<RunId> {
        match self.change {
            Change::Review(run) => run,
            _ => None,
        }
    }

    /// The text that approvers are asked to publish.
    pub fn document_text(&self) -> Option<&str> {
        match &self.change {
            Change::Document(set) => set.text.as_deref(),
            _ => None,
        }
    }

    /// The subject of its audit records.
    pub(crate) fn subject(&self) -> String {
        match &self.change {
            Change::Labels(host, _) => host.to_string(),
            Change::Policy(_) | Change::Review(None) => "policy".to_owned(),
            Change::Review(Some(run)) => run.to_string(),
            Change::Document(set) => set.name_and_subject().1,
            Change::Connection(command) => command.name_and_subject().1,
            Change::Link(operator, _) => operator.clone(),
            Change::LinkAccount(account) => account.person.clone(),
            Change::Invite(invitation) => invitation.person.clone(),
            Change::RemoveHold(on, _) => on.id(),
            Change::DeleteEvidence(deletion) => deletion.of.id(),
            Change::Mute(_) => "mute".to_owned(),
            Change::Triage(_) => "triage".to_owned(),
            Change::Precedent(number) => format!("precedent {number}"),
        }
    }
}

impl State {
    pub(super) fn set_policy(
        &mut self,
        change: &PolicyChange,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let current = self.policy().ok_or(Refusal::RolesOff)?;
        check_reason(reason)?;
        let next = current.with(change);
        self.check_policy(&next)?;
        self.check_guards(&change.guards, &next.guards)?;
        if next == *current {
            return Ok(Reply::Done);
        }
        if current.only_lowers_caps(&next) || current.approvers == 0 {
            self.replace_policy(next, reason, ctx);
            return Ok(Reply::Done);
        }
        let text = format!("change the policy: {} ({reason})", current.differences(&next));
        self.ask_for_change(Change::Policy(next), text, ctx)
    }

    pub(in crate::state) fn ask_to_relabel(
        &mut self,
        host: &AgentId,
        labels: &BTreeMap<String, String>,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let old = self.agents.get(host).map(|agent| &agent.labels);
        let what = match is_critical(labels) {
            true if old.is_some_and(|old| !drops_device_uid(old, labels)) => {
                format!("change the route to the EDR of the critical host {host}")
            }
            true => format!("change the {DEVICE_LABEL} of the critical host {host}"),
            false => format!("remove the critical label of {host}"),
        };
        let text = format!("{what}; its labels become {}", json!(labels));
        self.ask_for_change(Change::Labels(host.clone(), labels.clone()), text, ctx)
    }

    /// Records a validated answer. The last approval applies the change.
    pub(in crate::state) fn answer_change(
        &mut self,
        id: ApprovalId,
        answer: Answer,
        ctx: &mut ApplyContext<'_>,
    ) {
        let Some(approval) = self.approvals.get_mut(id) else {
            return;
        };
        let (yes, detail) = (answer.yes, approval.audit_detail(&answer));
        approval.take(answer);
        let (subject, missing, request) = (approval.subject(), approval.missing(), approval.change.clone());
        self.record(
            ctx,
            if yes { "approval.approve" } else { "approval.deny" },
            subject,
            &detail,
        );
        ctx.out.approvals = true;
        if !yes {
            self.end_change(id, ApprovalStatus::Denied, ctx);
        } else if let Some(request) = request.filter(|_| missing == 0) {
            let refusal = match &request.change {
                Change::DeleteEvidence(deletion) => self.check_deletion(deletion).err(),
                Change::Document(set) => self.check_actions_are_free(set).err(),
                _ => None,
            };
            if let Some(refusal) = refusal {
                if let Some(approval) = self.approvals.get_mut(id) {
                    approval.add_note(&format!("cancelled, because {refusal}"));
                }
                return self.end_change(id, ApprovalStatus::Cancelled, ctx);
            }
            self.end_change(id, ApprovalStatus::Approved, ctx);
            self.make_change(request.change, &request.requester, &format!("approval {id}"), ctx);
        }
    }

    fn make_change(&mut self, change: Change, requester: &str, reason: &str, ctx: &mut ApplyContext<'_>) {
        match change {
            Change::Labels(host, labels) => self.relabel(&host, &labels, ctx),
            Change::Document(set) => self.store_document(&set, requester, ctx),
            Change::Connection(command) => self.store_connection(&command, requester, ctx),
            Change::Policy(policy) => self.replace_policy(policy, reason, ctx),
            Change::Link(operator, account) => self.link(&operator, &account, ctx),
            Change::LinkAccount(account) => self.link_account(&account, ctx),
            Change::Invite(invitation) => self.invite(&invitation, requester, ctx),
            Change::RemoveHold(on, why) => self.remove_hold(on, &why, requester, ctx),
            Change::DeleteEvidence(deletion) => self.delete_evidence(&deletion, requester, ctx),
            Change::Mute(new) => {
                self.store_mute(&new, requester, ctx);
            }
            Change::Triage(change) => self.store_triage_settings(&change, ctx),
            Change::Precedent(number) => self.approve_precedent(number, reason, ctx),
            Change::Review(_) => {}
        }
    }

    pub(in crate::state) fn cancel_changes(
        &mut self,
        is_outdated: impl Fn(&ChangeRequest) -> bool,
        ctx: &mut ApplyContext<'_>,
    ) {
        for id in self.waiting_changes(is_outdated) {
            if let Some(approval) = self.approvals.get_mut(id) {
                approval.add_note(&format!(
                    "cancelled, because {} changed what it is about, or the rights of its requester",
                    ctx.actor
                ));
            }
            self.end_change(id, ApprovalStatus::Cancelled, ctx);
        }
    }

    pub(in crate::state) fn end_change(
        &mut self,
        id: ApprovalId,
        status: ApprovalStatus,
        ctx: &mut ApplyContext<'_>,
    ) {
        let Some(approval) = self.approvals.get(id) else {
            return;
        };
        self.timers
            .change(Timer::Approval(id), Some(approval.expires_at), None);
        self.record(
            ctx,
            "approval.end",
            approval.subject(),
            &json!({"approval": id, "status": status.as_str()}),
        );
        let request = self
            .approvals
            .get_mut(id)
            .and_then(|approval| approval.change.as_mut());
        match request.map(|request| &mut request.change) {
            Some(Change::Document(set)) => set.text = None,
            Some(Change::Connection(ChangeConnection {
                change: ConnectionChange::Put { definition, .. },
                ..
            })) => definition.sealed = "".into(),
            _ => {}
        }
        self.approvals.close(id, status, self.now);
        ctx.out.approvals = true;
    }

    /// As [`State::ask_for_change`]. With roles off everybody may destroy, so the change is made at once.
    pub(in crate::state) fn ask_for_destruction(
        &mut self,
        change: Change,
        text: String,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if self.policy().is_some() {
            return self.ask_for_change(change, text, ctx);
        }
        self.make_change(change, &acting_person(ctx)?, &text, ctx);
        Ok(Reply::Done)
    }

    /// Opens an approval request, or returns the open one for the same change by the same admin. Without approvers, it
    /// makes the change.
    pub(in crate::state) fn ask_for_change(
        &mut self,
        change: Change,
        text: String,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let policy = self.policy().ok_or(Refusal::RolesOff)?.clone();
        let requester = acting_person(ctx)?;
        if policy.approvers == 0 {
            self.make_change(change, &requester, &text, ctx);
            return Ok(Reply::Done);
        }
        if let Some(&id) = self
            .waiting_changes(|open| open.change == change && open.requester == requester)
            .first()
        {
            return Ok(Reply::AwaitsApproval(id));
        }
        let waiting = self.waiting_changes(|_| true).len();
        within(
            "changes that wait for approvers",
            waiting + 1,
            CHANGES_WAITING_MAX,
        )?;
        let id = self.approvals.next_id();
        let mut binding = FieldHasher::new("cordon change");
        binding.number(id.0);
        binding.text(&text);
        let mut approval = Approval::new(id, (NO_RUN, 0), binding.finish(), self.now, policy.expires_ms);
        approval.require_policy(&policy, &requester);
        let detail = json!({
            "approval": id, "change": text, "roles": approval.roles, "quorum": approval.quorum,
            "expires_at_ms": approval.expires_at.0, "binding": approval.binding,
        });
        approval.change = Some(Box::new(ChangeRequest {
            change,
            text,
            requester,
        }));
        self.record(ctx, "approval.ask", approval.subject(), &detail);
        self.timers
            .change(Timer::Approval(id), None, Some(approval.expires_at));
        self.approvals.insert(approval);
        ctx.out.approvals = true;
        Ok(Reply::AwaitsApproval(id))
    }

    /// The bytes of each document that waits for approvers.
    pub(in crate::state) fn waiting_document_sizes(&self) -> Vec<usize> {
        self.approvals
            .waiting_of(NO_RUN)
            .filter_map(|approval| Some(approval.change.as_ref()?.document_text()?.len()))
            .collect()
    }

    /// Whether a deletion of evidence waits for approvers.
    pub(in crate::state) fn has_waiting_deletion(&self) -> bool {
        let is_deletion = |request: &ChangeRequest| matches!(request.change, Change::DeleteEvidence(_));
        !self.waiting_changes(is_deletion).is_empty()
    }

    /// Reviews are left out: only an answer ends them.
    fn waiting_changes(&self, is_wanted: impl Fn(&ChangeRequest) -> bool) -> Vec<ApprovalId> {
        let wanted = self
            .approvals
            .waiting_of(NO_RUN)
            .filter(|approval| !approval.is_review() && approval.change.as_deref().is_some_and(&is_wanted));
        wanted.map(|approval| approval.id).collect()
    }

    pub(super) fn replace_policy(&mut self, policy: Policy, reason: &str, ctx: &mut ApplyContext<'_>) {
        self.record(
            ctx,
            "policy.set",
            "policy".to_owned(),
            &json!({"policy": policy, "reason": reason}),
        );
        self.access.shared_requests.end_standing_answers(|_| true);
        let before = self.access.policy.replace(policy.clone()).unwrap_or_default();
        if policy.console_url != before.console_url {
            self.end_sessions(|_| true, "the console's URL has changed", ctx);
        }
        let needs_others = policy.approvers != before.approvers;
        self.cancel_changes(|change| change.host().is_none() || needs_others, ctx);
        if needs_others {
            self.ask_again(policy.approvers > before.approvers, ctx);
        }
        self.ask_other_approvers(&policy, ctx);
        self.readdress_reviews(&policy, ctx);
    }

    pub(super) fn check_policy(&self, policy: &Policy) -> Result<(), Refusal> {
        let invalid = |problem: &str| Err(Refusal::Invalid(problem.to_owned()));
        within("approver roles", policy.approver_roles.len(), APPROVER_ROLES_MAX)?;
        policy
            .approver_roles
            .iter()
            .try_for_each(|role| self.check_known_role(role))?;
        if policy.approver_roles.is_empty() || policy.approver_roles.iter().any(|role| role == VIEWER) {
            return invalid("the policy needs at least one approver role, and viewers cannot approve");
        }
        if policy.approvers > APPROVERS_DEFAULT {
            return invalid("`--approvers` must be 0, 1 or 2");
        }
        if policy.fleet_percent > 100 {
            return invalid("the share of the fleet is 0 to 100 percent");
        }
        if !(APPROVAL_MS_MIN..=APPROVAL_MS_MAX).contains(&policy.expires_ms) {
            return invalid("approvers have at least a minute and at most an hour");
        }
        policy
            .retention
            .problem()
            .map_or(Ok(()), |problem| invalid(&problem))
    }
}
