//! Approval requests and their answers. Form types are checked here. The right to answer is checked in `apply`,
//! atomically with the answer.

use std::collections::BTreeMap;
use std::sync::Arc;

use engine::command::{AccessCommand, AnswerContent, GiveAnswer};
use engine::effect::Effect;
use engine::id::{ApprovalId, RunId};
use engine::plan::ClusterView;
use engine::{Command, State, Timestamp};
use futures::StreamExt;
use futures::stream::BoxStream;
use playbook::manifest::{Field, Input, Kind};
use proto::v1;
use serde_json::Value;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tonic::Status;

use super::live::until_disk_hangs;
use super::{Operators, fill, is_filled, not_found, page, parse};
use crate::api::convert::{self, Detail};
use crate::control::Control;
use crate::cpu::run_blocking;
use crate::error::{ApiError, invalid};

/// The maximum number of pending approvals that a watcher reads in one scan of the state.
const CHANGES_MAX: usize = 1_000;

/// The hosts that a request names as accepting no passkey.
const REFUSING_HOSTS_MAX: usize = 20;

impl Operators {
    pub(super) async fn list_approvals(
        &self,
        operator: String,
        asked: v1::ListApprovalsRequest,
    ) -> Result<v1::ListApprovalsReply, ApiError> {
        let run: Option<RunId> = match asked.run_id.as_str() {
            "" => None,
            id => Some(parse("run_id", id)?),
        };
        let before = ApprovalId(match asked.before_id {
            0 => u64::MAX,
            id => id,
        });
        let (now, limit) = (self.control.raft().now(), page(asked.limit));
        let state = self.history().current().await?;
        let state = self.history().with_runs(state, Vec::from_iter(run)).await?;
        let wanted = state
            .approvals_before(before)
            .filter(|approval| asked.all || !approval.status.is_end())
            .filter(|approval| asked.all || run.is_some() || !is_represented(&state, &operator, approval))
            .filter(|approval| run.is_none_or(|run| state.is_run_or_descendant(approval.run, run)));
        let (wanted, mut approvals) = (Vec::from_iter(wanted), Vec::new());
        let weigh = |one: &v1::Approval| 512 + one.sentence.len() + 64 * one.can_answer.len();
        for part in wanted.chunks(limit + 1) {
            let runs = part
                .iter()
                .filter_map(|approval| state.run_of_approval(approval.id));
            let state = self.history().with_runs(state.clone(), runs.collect()).await?;
            let seen = part
                .iter()
                .filter(|approval| state.view_of(&operator).has_approval(approval));
            approvals.extend(seen.map(|approval| convert::approval(&state, approval, Detail::Listed, now)));
            if is_filled(&approvals, limit, weigh) {
                break;
            }
        }
        let (approvals, is_more) = fill(approvals.into_iter(), limit, weigh);
        let last = approvals.last().filter(|_| is_more);
        Ok(v1::ListApprovalsReply {
            next_before_id: last.map_or(0, |approval| approval.id),
            approvals,
        })
    }

    pub(super) async fn get_approval(
        &self,
        _: String,
        asked: v1::GetApprovalRequest,
    ) -> Result<v1::Approval, ApiError> {
        let limit = match asked.limit {
            0 => usize::MAX,
            limit => limit as usize,
        };
        self.approval(ApprovalId(asked.id), asked.from_item, limit).await
    }

    pub(super) async fn answer_approval(
        &self,
        operator: String,
        asked: v1::AnswerApprovalRequest,
    ) -> Result<v1::Approval, ApiError> {
        let approval = ApprovalId(asked.id);
        let said = match asked.verdict.as_str() {
            "approve" => AnswerContent::Approve,
            "deny" => AnswerContent::Deny,
            "go_ahead" => AnswerContent::GoAhead,
            "answer" => AnswerContent::Fill(self.filled_in(&operator, approval, &asked.output_json).await?),
            other => {
                return Err(invalid(
                    "verdict",
                    format!("{other:?} is not approve, deny, answer or go_ahead"),
                ));
            }
        };
        let signature = match asked.signature.filter(|_| said == AnswerContent::Approve) {
            Some(signed) => Some(self.verified_signature(&operator, approval, signed).await?),
            None => None,
        };
        let command = Command::Answer(Box::new(GiveAnswer {
            approval,
            binding: parse("binding", &asked.binding)?,
            said,
            signature,
            reason: asked.reason,
        }));
        self.submit(operator, &asked.request_id, command).await?;
        self.approval(approval, 0, usize::MAX).await
    }

    pub(super) async fn withdraw_approval(
        &self,
        operator: String,
        asked: v1::WithdrawApprovalRequest,
    ) -> Result<v1::Approval, ApiError> {
        let (approval, reason) = (ApprovalId(asked.id), asked.reason);
        let command = AccessCommand::WithdrawRequest { approval, reason };
        self.submit_access(operator, &asked.request_id, command).await?;
        self.approval(approval, 0, usize::MAX).await
    }

    async fn approval(&self, id: ApprovalId, from_item: u32, limit: usize) -> Result<v1::Approval, ApiError> {
        let now = self.control.raft().now();
        let state = self.history().current().await?;
        let run = state.run_of_approval(id);
        let state = &self.history().with_runs(state, Vec::from_iter(run)).await?;
        let approval = state.approval(id).ok_or_else(|| not_found("approval", id))?;
        Ok(v1::Approval {
            tasks: convert::approval_tasks(state, approval, from_item, limit),
            signatures: state.signatures_demanded(approval),
            hosts_refusing_passkeys: (state
                .hosts_refusing_passkeys(approval)
                .into_iter()
                .take(REFUSING_HOSTS_MAX))
            .map(ToString::to_string)
            .collect(),
            ..convert::approval(state, approval, Detail::Full, now)
        })
    }

    /// Merges an answer with the form's defaults and checks its types.
    async fn filled_in(&self, operator: &str, id: ApprovalId, output_json: &str) -> Result<Value, ApiError> {
        let given: Value = match output_json {
            "" => Value::Object(serde_json::Map::new()),
            text => super::parse_json("output_json", text)?,
        };
        let asked = self.control.query(|state| {
            let approval = state.approval(id)?;
            let run = state.run(&approval.run);
            let form = match run.map(|run| &run.declared(approval.step).kind) {
                Some(Kind::Ask { form, .. }) => form.clone(),
                _ => BTreeMap::new(),
            };
            let defaults = approval
                .question
                .as_ref()
                .map(|question| question.defaults.clone());
            Some((form, defaults))
        });
        let (form, defaults) = asked.await?.ok_or_else(|| not_found("approval", id))?;
        // A gate or a change has no form. The state machine refuses this kind of answer for them.
        let Some(defaults) = defaults else {
            return Ok(given);
        };
        let defaults: Value = serde_json::from_str(&defaults)
            .map_err(|error| ApiError::Internal(format!("the defaults of approval {id}: {error}")))?;
        let bound = playbook::bind_form(&form, &defaults, &given)
            .map_err(|problems| ApiError::Form(problems.to_string()))?;
        let named = playbook::hosts_in(inputs(&form), &bound);
        if named.is_empty() {
            return Ok(bound);
        }
        let fleet = |state: &State| ClusterView::of(state).within(state.scope_of(operator));
        let mut fleet = self.control.query(fleet).await?;
        run_blocking(move || {
            fleet.load_hosts(Some(&named));
            let names = fleet.names();
            let find = |host: &Value| match names.find_value(host) {
                Ok(found) if found.is_reported => Err(format!(
                    "only the agent {} itself reports the name {host}: use the agent's id",
                    found.id
                )),
                Ok(found) => Ok(Some(found.id.to_string())),
                Err(why) => Err(why.to_string()),
            };
            let mut bound = bound;
            playbook::name_hosts(inputs(&form), &mut bound, find)
                .map_err(|problems| ApiError::Form(problems.to_string()))?;
            Ok(bound)
        })
        .await
    }

    pub(super) async fn watch_approvals(
        &self,
        operator: String,
    ) -> Result<BoxStream<'static, Result<v1::Approval, Status>>, ApiError> {
        // Subscribe before the first read, so that no change is missed.
        let effects = self.control.watch();
        let now = self.control.raft().now();
        let waiting = self.control.query(|state| waiting(state, &operator, now)).await?;
        let watch = Watch {
            control: self.control.clone(),
            effects,
            operator,
            sent: waiting.iter().map(|(id, mark, _)| (*id, *mark)).collect(),
            queue: waiting.into_iter().map(|(_, _, approval)| approval).collect(),
        };
        let approvals = futures::stream::unfold(watch, |mut watch| async move {
            watch.next().await.map(|approval| (Ok(approval), watch))
        });
        Ok(until_disk_hangs(self.control.clone(), approvals.boxed()))
    }
}

/// The fields that are compared to detect a change in an approval.
type Mark = (bool, u32, bool, engine::id::Digest);

fn mark(approval: &engine::state::Approval) -> Mark {
    (
        approval.status.is_end(),
        approval.answers.len() as u32,
        approval.escalated,
        approval.binding,
    )
}

/// Whether the operator sees another request whose answer covers this one.
fn is_represented(state: &State, operator: &str, approval: &engine::state::Approval) -> bool {
    let oldest = state.request_standing_for(approval);
    oldest.is_some_and(|oldest| state.view_of(operator).has_approval(oldest))
}

/// The newest pending approvals that the operator may see, ordered oldest first.
fn waiting(state: &State, operator: &str, now: Timestamp) -> Vec<(ApprovalId, Mark, v1::Approval)> {
    let mut all: Vec<_> = state
        .approvals_newest_first()
        .filter(|approval| !approval.status.is_end() && !is_represented(state, operator, approval))
        .filter(|approval| state.view_of(operator).has_approval(approval))
        .take(CHANGES_MAX)
        .map(|a| (a.id, mark(a), convert::approval(state, a, Detail::Listed, now)))
        .collect();
    all.reverse();
    all
}

struct Watch {
    operator: String,
    control: Control,
    effects: Receiver<Arc<Vec<Effect>>>,
    /// The last version sent of each pending approval.
    sent: BTreeMap<ApprovalId, Mark>,
    queue: std::collections::VecDeque<v1::Approval>,
}

impl Watch {
    async fn next(&mut self) -> Option<v1::Approval> {
        loop {
            if let Some(approval) = self.queue.pop_front() {
                return Some(approval);
            }
            match self.effects.recv().await {
                Ok(effects)
                    if !effects.contains(&Effect::Approvals) && !effects.contains(&Effect::Replaced) =>
                {
                    continue;
                }
                Ok(_) | Err(RecvError::Lagged(_)) => {}
                Err(RecvError::Closed) => return None,
            }
            self.queue_changes();
        }
    }

    /// Queues the approvals that appeared, changed or ended since the last scan.
    fn queue_changes(&mut self) {
        let sent = &mut self.sent;
        let queue = &mut self.queue;
        let now = self.control.raft().now();
        self.control.local(|state| {
            let ended: Vec<ApprovalId> = sent
                .keys()
                .copied()
                .filter(|id| {
                    state
                        .approval(*id)
                        .is_none_or(|approval| approval.status.is_end())
                })
                .collect();
            for id in ended {
                sent.remove(&id);
                queue.extend(
                    state
                        .approval(id)
                        .filter(|approval| state.view_of(&self.operator).has_approval(approval))
                        .map(|a| convert::approval(state, a, Detail::Listed, now)),
                );
            }
            for (id, mark, approval) in waiting(state, &self.operator, now) {
                if sent.get(&id) != Some(&mark) {
                    sent.insert(id, mark);
                    queue.push_back(approval);
                }
            }
        });
    }
}

/// The input declarations of a form's fields.
fn inputs(form: &BTreeMap<String, Field>) -> impl Iterator<Item = (&String, &Input)> {
    form.iter().map(|(name, field)| (name, &field.input))
}
