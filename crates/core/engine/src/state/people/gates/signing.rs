//! Holds tasks back until they have as many signatures as their hosts demand, and keeps those signatures.
//!
//! People sign when they answer a request of a gate or of the policy. A task that still lacks signatures afterwards
//! gets a request of its own kind, one for each number. So a host that claims to demand many delays no other host.
//!
//! The receiving node verifies each signature. Nothing here decides what a host accepts: the agent checks by itself.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use approval::secrets::Defaults;
use approval::{Envelope, Proof, SIGNATURES_MAX, Statement, Tree, Work};
use catalogue::Impact;
use catalogue::trace::DETAILS_LEVEL;
use serde::{Deserialize, Serialize};

use crate::id::AgentId;
use crate::level::GUARDS_LEVEL;
use crate::state::State;
use crate::state::fleet::agents::Agents;
use crate::state::history::audit::TaskEvent;
use crate::state::outbox::RunContext;
use crate::state::people::approvals::{Approval, push_item};
use crate::state::runs::Run;
use crate::state::runs::tasks::TaskStatus;
use crate::time::Timestamp;

/// A signature that expires sooner than this may not reach its host in time.
const DELIVERY_MS: u64 = 60_000;

/// A person's signature of all tasks of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    /// What hosts get.
    pub envelope: Envelope,
    /// The expiry that the envelope states.
    pub not_after: Timestamp,
}

/// The signatures of a step's tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signing {
    /// Gated items that lack only signatures.
    pub(in crate::state) held: BTreeSet<u32>,
    /// Oldest first.
    requests: Vec<SignedRequest>,
    /// An approver has decided that the other stages need not wait for the `held` items.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(in crate::state) lets_stages_go_ahead: bool,
}

/// A request that was approved with signatures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SignedRequest {
    /// The item and the attempt of each leaf, sorted.
    attempts: Arc<[(u32, u32)]>,
    tree: Arc<Tree>,
    /// By signer.
    signatures: BTreeMap<String, Signature>,
}

impl Signing {
    /// For serde.
    pub(crate) fn is_unused(&self) -> bool {
        *self == Signing::default()
    }

    /// The signatures that go to the host with this attempt.
    pub(in crate::state) fn proofs(&self, item: u32, attempt: u32) -> Vec<Proof> {
        let Some((request, position)) = self.find(item, attempt) else {
            return Vec::new();
        };
        let proof = |signature: &Signature| Proof {
            envelope: signature.envelope.clone(),
            path: request.tree.path(position),
        };
        request.signatures.values().map(proof).collect()
    }

    /// A host cannot learn that a person was revoked, so the cluster stops handing out that person's signatures.
    pub(in crate::state) fn forget_signer(&mut self, operator: &str) {
        for request in &mut self.requests {
            request.signatures.remove(operator);
        }
    }

    fn count(&self, item: u32, attempt: u32, now: Timestamp) -> u32 {
        let signatures = self
            .find(item, attempt)
            .map(|(request, _)| request.signatures.values());
        let in_force = signatures
            .into_iter()
            .flatten()
            .filter(|one| one.not_after > now.plus_ms(DELIVERY_MS));
        in_force.count() as u32
    }

    fn find(&self, item: u32, attempt: u32) -> Option<(&SignedRequest, usize)> {
        let mut newest_first = self.requests.iter().rev();
        newest_first
            .find_map(|request| Some((request, request.attempts.binary_search(&(item, attempt)).ok()?)))
    }
}

impl State {
    /// The most signatures that a host demands for a task of this request.
    pub fn signatures_demanded(&self, approval: &Approval) -> u32 {
        let Some(run) = self.runs.get(&approval.run) else {
            return 0;
        };
        let demands = run.demands(
            approval.step,
            approval.each_item(),
            &self.agents,
            self.feature_level(),
        );
        demands.into_iter().map(|(_, demand)| demand).max().unwrap_or(0)
    }

    /// The hosts that demand signatures for this request, and accept none from a passkey.
    pub fn hosts_refusing_passkeys(&self, approval: &Approval) -> BTreeSet<&AgentId> {
        let Some(run) = self.runs.get(&approval.run) else {
            return BTreeSet::new();
        };
        let demands = run.demands(
            approval.step,
            approval.each_item(),
            &self.agents,
            self.feature_level(),
        );
        let hosts = demands
            .into_iter()
            .filter_map(|(item, _)| self.agents.get_of(run, approval.step, item));
        hosts
            .filter(|agent| !agent.observed.accepts_passkeys)
            .map(|agent| &agent.id)
            .collect()
    }

    /// Whether a statement is about exactly the tasks of an open request, in the cluster with this trust domain.
    pub fn is_statement_about(&self, statement: &Statement, approval: &Approval, cluster: &str) -> bool {
        let Some(run) = self
            .runs
            .get(&approval.run)
            .filter(|_| !approval.items.is_empty())
        else {
            return false;
        };
        let work = Work {
            cluster,
            run: &run.id.to_string(),
            step: &run.declared(approval.step).name,
            action: run.kind(approval.step).1.unwrap_or_default(),
        };
        statement.is_about(work, &run.tree_of(approval).root())
    }
}

impl Run {
    /// If one of these tasks lacks signatures, holds back all waiting tasks of the step that do. True: some were held.
    pub(in crate::state) fn hold_for_signatures(
        &mut self,
        step: u16,
        items: impl IntoIterator<Item = u32>,
        ctx: &mut RunContext<'_>,
    ) -> bool {
        if self.lacking_signatures(step, items, ctx).is_empty() {
            return false;
        }
        let all = 0..self.steps[usize::from(step)].tasks.len() as u32;
        for item in self.lacking_signatures(step, all, ctx) {
            let state = &mut self.steps[usize::from(step)];
            state.set_status(item, TaskStatus::Gated);
            state.signing.held.insert(item);
            self.wake_at(step, item, None, ctx);
        }
        // An intruder who is at work must not have the hours until somebody can sign.
        if ctx.level >= DETAILS_LEVEL && self.is_containment() {
            self.steps[usize::from(step)].signing.lets_stages_go_ahead = true;
        }
        self.ask_approval(step, ctx);
        true
    }

    /// Opens requests for those gated tasks that lack only signatures. Returns the others.
    pub(super) fn ask_for_signatures(&self, step: u16, items: &[u32], ctx: &mut RunContext<'_>) -> Vec<u32> {
        let held = &self.steps[usize::from(step)].signing.held;
        let (own, others): (Vec<u32>, Vec<u32>) = items.iter().partition(|item| held.contains(item));
        let mut by_demand: BTreeMap<u32, Vec<(u32, u32)>> = BTreeMap::new();
        for item in own {
            let demand = ctx
                .agents
                .get_of(self, step, item)
                .map_or(0, |agent| agent.observed.signatures);
            // The host may have dropped its demand since the task was held.
            push_item(by_demand.entry(demand.max(1)).or_default(), item);
            ctx.events.push(self.id, step, item, TaskEvent::Gate);
        }
        for (demand, items) in by_demand {
            let policy = ctx.access.policy().cloned().unwrap_or_default();
            let mut request = self.new_request(step, items, None, policy.expires_ms, ctx);
            request.needs_signatures = true;
            request.quorum = demand;
            request.roles = policy.answering_roles();
            // If more must sign than the policy asks for, enough others sign even when the requester does.
            if ctx.access.policy().is_some() && demand <= policy.approvers {
                request.barred = Some(self.asked_by(step).to_owned());
            }
            request.add_note(&match demand {
                1 => "these hosts demand the signature of an approver".to_owned(),
                _ => format!("these hosts demand the signatures of {demand} approvers"),
            });
            self.put(request, ctx);
        }
        others
    }

    /// Keeps the signatures of a request that was approved just now. Its tasks are still gated.
    pub(super) fn keep_signatures(&mut self, approval: &Approval) {
        let signed = approval
            .answers
            .iter()
            .filter_map(|answer| Some((answer.operator.clone(), answer.signature.clone()?)));
        let signatures: BTreeMap<_, _> = signed.take(SIGNATURES_MAX as usize).collect();
        if signatures.is_empty() {
            return;
        }
        let next = |item| (item, self.task(approval.step, item).attempt + 1);
        let request = SignedRequest {
            attempts: approval.each_item().map(next).collect(),
            tree: Arc::new(self.tree_of(approval)),
            signatures,
        };
        let state = &mut self.steps[usize::from(approval.step)];
        let is_needed = |&(item, attempt): &(u32, u32)| {
            let task = &state.tasks[item as usize];
            !task.status.is_end() && task.attempt <= attempt
        };
        state
            .signing
            .requests
            .retain(|earlier| earlier.attempts.iter().any(is_needed));
        state.signing.requests.push(request);
    }

    /// The tree over the next attempts of a request's tasks.
    fn tree_of(&self, approval: &Approval) -> Tree {
        let step = approval.step;
        Tree::of(approval.each_item().map(|item| {
            approval::Task {
                agent: self.agent_of(step, item).map_or("", |agent| agent.as_str()),
                item,
                attempt: self.task(step, item).attempt + 1,
                parameters: self
                    .task(step, item)
                    .parameters
                    .as_deref()
                    .unwrap_or(self.shared_parameters(step)),
            }
        }))
    }

    fn lacking_signatures(
        &self,
        step: u16,
        items: impl IntoIterator<Item = u32>,
        ctx: &RunContext<'_>,
    ) -> Vec<u32> {
        let signing = &self.steps[usize::from(step)].signing;
        let waiting = items
            .into_iter()
            .filter(|&item| self.task(step, item).status == TaskStatus::Waiting);
        let lacks = |&(item, demand): &(u32, u32)| {
            signing.count(item, self.task(step, item).attempt + 1, ctx.now) < demand
        };
        let demands = self.demands(step, waiting, ctx.agents, ctx.level).into_iter();
        demands.filter(lacks).map(|(item, _)| item).collect()
    }

    /// The tasks whose hosts demand signatures for them, each with the number.
    pub(in crate::state) fn demands(
        &self,
        step: u16,
        items: impl Iterator<Item = u32>,
        agents: &Agents,
        level: u32,
    ) -> Vec<(u32, u32)> {
        let defaults = if level >= GUARDS_LEVEL {
            Defaults::Current
        } else {
            Defaults::First
        };
        let state = &self.steps[usize::from(step)];
        let is_sensitive = |parameters: &str| {
            approval::is_sensitive(self.kind(step).1.unwrap_or_default(), parameters, defaults)
        };
        let shared_asks = OnceCell::new();
        let demand = |item: u32| {
            // An old run has lost its tasks.
            let task = state.tasks.get(item as usize)?;
            let destroys = self.impact_of(step, item) >= Impact::Destroy;
            let shares_harmless = task.parameters.is_none()
                && !destroys
                && !*shared_asks.get_or_init(|| is_sensitive(self.shared_parameters(step)));
            // This comes first, because looking up every host of a fleet takes long.
            if shares_harmless {
                return None;
            }
            let demand = agents.get_of(self, step, item)?.observed.signatures;
            let applies = demand > 0
                && self.probing(step, item).is_none()
                && (destroys || task.parameters.as_deref().is_none_or(is_sensitive));
            applies.then_some((item, demand))
        };
        items.filter_map(demand).collect()
    }

    fn shared_parameters(&self, step: u16) -> &str {
        let shared = self.steps[usize::from(step)].shared.as_ref();
        shared
            .and_then(|shared| shared.parameters.as_deref())
            .unwrap_or_default()
    }
}
