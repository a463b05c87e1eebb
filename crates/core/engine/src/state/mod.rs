//! The replicated state, and the one way to change it: [`State::apply`].
//!
//! | folder | holds |
//! |---|---|
//! | [`runs`] | runs, their steps and tasks, and their undo |
//! | [`measures`] | what runs have left in force, and who holds it |
//! | [`fleet`] | agents, their identities and sessions |
//! | [`people`] | roles, scopes, the policy and approvals |
//! | [`events`] | hooks, triggers and the numbering of events |
//! | [`failures`] | the failures of runs that no person started |
//! | [`incidents`] | incidents and the runs that belong to them |
//! | [`evidence`] | custody records, retention and legal holds |
//! | [`published`] | playbooks, documents, connections, constants and the allow list |
//! | [`stores`] | rows that outlive a run, and block lists |
//! | [`history`] | the audit and the archive |
//! | [`cluster`] | members, the feature level, rotation and restore |
//!
//! The files beside them serve all subjects. A subject's `pub(super)` items are its own. Its `pub(in crate::state)` items
//! are what other subjects may call during an apply.

pub mod cluster;
pub mod dedup;
pub mod events;
pub mod evidence;
pub mod failures;
pub mod fleet;
pub mod history;
pub mod incidents;
mod invariants;
pub mod measures;
pub mod notices;
mod outbox;
pub mod people;
pub mod published;
pub mod queues;
pub mod quotas;
mod read;
pub mod runs;
pub mod stores;
pub(crate) mod timers;

use serde_json::{Value, json};

use crate::command::failures::FailureCommand;
use crate::command::{Actor, Command, Envelope, Rollback};
use crate::effect::{Applied, Reply};
use crate::error::Refusal;
use crate::id::{RequestId, RunId};
use crate::time::Timestamp;

pub use cluster::nodes::Cluster;
pub use fleet::absences::VanishedHost;
pub use fleet::agents::{Agent, Session};
pub use fleet::tokens::Token;
pub use history::audit::AuditRecord;
pub use people::approvals::{Answer, Approval, ApprovalStatus};
pub use people::gates::signing::{Signature, Signing};
pub use people::roles::Roles;
pub use published::documents::Document;
pub use published::playbooks::Published;
pub use runs::assignments::Assignment;
pub use runs::steps::{StepState, StepStatus};
pub use runs::tasks::{Task, TaskCounts, TaskStatus};
pub use runs::{Run, RunStatus, TaskView};

use history::audit::TaskEvents;
use outbox::{Outbox, RunContext};
use timers::Timer;

pub use crate::snapshot::SnapshotError;

/// Everything that the cluster agrees on.
///
/// A clone shares its memory with the original until one of them changes, and takes the same short time however large
/// the state is. So hashes, checkpoints and long reads work on a clone, on other threads. To keep it so, a collection
/// that can grow large is one of `imbl`, with large values behind an `Arc`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct State {
    pub(crate) applied_index: u64,
    pub(crate) now: Timestamp,
    pub(crate) cluster: Option<Cluster>,
    /// None: the feature level was never raised.
    pub(crate) raised_level: Option<u32>,
    pub(crate) nodes: cluster::nodes::Nodes,
    pub(crate) agents: fleet::agents::Agents,
    pub(crate) absence_clock: fleet::absences::AbsenceClock,
    pub(crate) tokens: fleet::tokens::Tokens,
    pub(crate) roles: people::roles::Roles,
    pub(crate) access: people::access::Access,
    pub(crate) rotation: Option<cluster::rotation::Rotation>,
    pub(crate) constants: published::constants::Constants,
    pub(crate) documents: published::documents::Documents,
    pub(crate) connections: published::connections::StoredConnections,
    pub(crate) runs: runs::Runs,
    pub(crate) run_verdicts: runs::verdicts::RunVerdicts,
    pub(crate) quotas: quotas::Quotas,
    pub(crate) failures: failures::Failures,
    pub(crate) measures: measures::Measures,
    pub(crate) approvals: people::approvals::Approvals,
    pub(crate) evidence: evidence::Evidence,
    pub(crate) holds: evidence::holds::Holds,
    pub(crate) retention_pause: Option<evidence::RetentionPause>,
    pub(crate) playbooks: published::playbooks::Playbooks,
    pub(crate) triggers: events::triggers::Triggers,
    pub(crate) hooks: events::hooks::Hooks,
    pub(crate) event_log: events::event_log::EventLog,
    pub(crate) incidents: incidents::Incidents,
    pub(crate) allowlist: published::allowlist::Allowlist,
    pub(crate) stores: stores::Stores,
    pub(crate) audit: history::audit::Audit,
    pub(crate) archive: history::archive::ArchiveHead,
    pub(crate) dedup: dedup::Dedup,
    /// Derived.
    pub(crate) timers: timers::Timers,
}

/// The actor of one apply, and the effects and events that it collects.
struct ApplyContext<'a> {
    actor: &'a Actor,
    request: Option<RequestId>,
    out: Outbox,
    events: TaskEvents,
}

impl State {
    /// Applies a committed command. Deterministic: the same index, time and command on the same state
    /// give the same state, reply and effects on every node.
    ///
    /// A refusal is an ordinary reply. Deadlines fire only on [`Command::Tick`], so that a new leader can first receive
    /// reports from agents that the old leader's failure disconnected.
    ///
    /// # Panics
    /// If an invariant of the state is broken: the node must stop.
    pub fn apply(&mut self, index: u64, at: Timestamp, envelope: &Envelope) -> Applied {
        self.applied_index = index;
        self.advance_time(at);
        let mut ctx = ApplyContext {
            actor: &envelope.actor,
            request: envelope.request,
            out: Outbox::default(),
            events: TaskEvents::default(),
        };
        let asked = envelope.request.map(|id| (id, dedup::fingerprint(envelope)));
        if let Some((id, fingerprint)) = &asked
            && let Some((before, reply)) = self.dedup.get(id)
        {
            let reply = if before == fingerprint {
                reply.clone()
            } else {
                Reply::Refused(Refusal::RequestReused)
            };
            return Applied {
                reply,
                effects: Vec::new(),
                archived: None,
            };
        }
        let (last_request, last_firing) = (self.approvals.last(), self.triggers.last_firing());
        let reply = self
            .dispatch(&envelope.command, &mut ctx)
            .unwrap_or_else(|refusal| {
                self.audit_refusal(&envelope.command, &refusal, &ctx);
                Reply::Refused(refusal)
            });
        self.cascade(&mut ctx);
        self.follow_up_measures(&mut ctx);
        self.share_requests_after(last_request, &mut ctx);
        self.pause_for_stop(&mut ctx);
        self.cover_children(&ctx.out.runs);
        self.note_unrecorded(&ctx.out.runs);
        ctx.out.triggers |= self.triggers.last_firing() != last_firing;
        self.watch_waits();
        // `Stale` and `Full` accept nothing, and the caller retries under the same id, so do not store these replies.
        let comes_again = matches!(reply, Reply::Refused(Refusal::Stale | Refusal::Full(_)));
        if let Some((id, fingerprint)) = asked.filter(|_| !comes_again) {
            self.dedup.remember(id, fingerprint, reply.clone());
        }
        let stamp = (self.applied_index, self.now);
        let names_hosts = self.access.rules().audits_hosts;
        ctx.events
            .flush(&mut self.audit, stamp, ctx.actor, &self.runs, names_hosts);
        self.limit_audit();
        Applied {
            reply,
            archived: ctx.out.archived.take(),
            effects: ctx.out.into_effects(),
        }
    }

    fn dispatch(&mut self, command: &Command, ctx: &mut ApplyContext<'_>) -> Result<Reply, Refusal> {
        if self.cluster.is_none() && !matches!(command, Command::Bootstrap { .. } | Command::Tick) {
            return Err(Refusal::NotBootstrapped);
        }
        self.admit(command, ctx.actor)?;
        match command {
            Command::Bootstrap {
                cluster,
                trust_domain,
                nodes,
                admin,
                policy,
            } => self.bootstrap(
                *cluster,
                trust_domain,
                nodes,
                admin.as_deref(),
                policy.as_deref(),
                ctx,
            ),
            Command::Access(command) => self.apply_access(command, ctx),
            Command::Rotation(command) => self.apply_rotation(command, ctx),
            Command::PutNode(node) => self.put_node(node, ctx),
            Command::NodeLeaves { node, lose_evidence } => self.node_leaves(*node, *lose_evidence, ctx),
            Command::RemoveNode { node } => self.remove_node(*node, ctx),
            Command::CreateToken {
                id,
                hash,
                uses,
                expires_at,
                labels,
                agent,
                rule,
            } => self.create_token(id, *hash, *uses, *expires_at, labels, agent.as_ref(), rule, ctx),
            Command::CreateReplacement {
                id,
                hash,
                expires_at,
                agent,
            } => self.create_replacement(id, *hash, *expires_at, agent, ctx),
            Command::RevokeToken { id } => self.revoke_token(id, ctx),
            Command::Enroll {
                token,
                key,
                hostname,
                names_itself,
            } => self.enroll(*token, *key, hostname, *names_itself, ctx),
            Command::RenewKey { agent, current, next } => self.renew_key(agent, *current, *next, ctx),
            Command::RenewIdentity(renewal) => self.renew_identity(renewal, ctx),
            Command::SplitAgent {
                agent,
                machine,
                becomes,
            } => self.split_agent(agent, *machine, becomes.as_ref(), ctx),
            Command::SetLabels {
                agent,
                labels,
                guards_device_uid,
            } => self.set_labels(agent, labels, *guards_device_uid, ctx),
            Command::ConfirmAgent { agent, replaces } => match replaces {
                Some(predecessor) => self.confirm_successor(agent, predecessor, ctx),
                None => self.confirm_agent(agent, ctx),
            },
            Command::RevokeAgent { agent, reason } => self.revoke_agent(agent, reason, ctx),
            Command::Sessions {
                node,
                opened,
                closed,
                facts,
                statuses,
            } => Ok(self.sessions(*node, opened, closed, facts, statuses, ctx)),
            Command::Goodbye {
                agent,
                session,
                goodbye,
            } => self.take_goodbye(agent, *session, goodbye, ctx),
            Command::StartChild(child) => self.start_child(child, ctx),
            Command::StartRun(start) => match &start.fired {
                Some(fired) => self.start_fired(start, &*self.manifest_of(start)?, fired, ctx),
                None => self.start_run(start, ctx),
            },
            Command::Events(taken) => match &taken.delivery {
                Some(delivery) => self.take_delivery(delivery, taken, ctx),
                None => self.take_events(taken, ctx),
            },
            Command::Hook(command) => self.change_hook(command, ctx),
            Command::SetTrigger {
                trigger,
                enabled,
                reason,
            } => self.set_trigger(trigger, *enabled, reason, ctx),
            Command::Schedule(said) => self.schedule(said, ctx),
            Command::Firings(all) => self.end_firings(all, ctx),
            Command::NotFired { firing, why } => self.not_fired(*firing, why, ctx),
            Command::CancelRun {
                run,
                reason,
                rollback,
            } => match rollback {
                None => self.cancel_run(*run, reason, ctx),
                Some(Rollback::Everything) => self.cancel_and_roll_back(*run, reason, ctx),
                Some(Rollback::IfShown(shown)) => self.cancel_as_shown(*run, reason, shown, ctx),
            },
            Command::RollbackRun {
                run,
                reason,
                revision,
            } => self.rollback_run(*run, reason, *revision, ctx),
            Command::PauseRun { run, reason } => self.pause_run(*run, reason, ctx),
            Command::ResumeRun { run } => self.resume_run(*run, ctx),
            Command::RetryRun { run, step, unknown } => self.retry_run(*run, *step, *unknown, ctx),
            Command::JudgeRun { run, verdict, reason } => self.judge_run(*run, *verdict, reason, ctx),
            Command::SettleTask {
                task,
                succeeded,
                reason,
            } => self.settle_task(*task, *succeeded, reason, ctx),
            Command::Decide {
                seen_index,
                decisions,
            } => Ok(self.decide(*seen_index, decisions, ctx)),
            Command::Reports { reports, .. } => Ok(self.reports(reports, ctx)),
            Command::Calls(ended) => self.calls_ended(ended, ctx),
            Command::Publish(publish) => self.publish(publish, ctx),
            Command::Custody(custody) => self.take_custody(custody, ctx),
            Command::SubmitEvidence(handed_in) => self.take_submitted(handed_in, ctx),
            Command::Quarantine { sha256, run, change } => {
                self.change_quarantine(*sha256, *run, *change, ctx)
            }
            Command::Retention(command) => self.apply_retention(command, ctx),
            Command::Failure(command) => self.apply_failure(command, ctx),
            Command::Answer(answer) => self.answer(answer, ctx),
            Command::GrantRole { operator, role } => self.grant_role(operator, role, ctx),
            Command::RevokeRole { operator, role } => self.revoke_role(operator, role, ctx),
            Command::SetConstant { name, value } => self.set_constant(name, value.as_ref(), ctx),
            Command::ApprovalAnnounced {
                approval,
                escalated,
                to,
            } => self.approval_announced(*approval, *escalated, to, ctx),
            Command::Link(command) => self.apply_link(command, ctx),
            Command::ReadBack(read) => self.take_reading(read, ctx),
            Command::SetDocument(set) => self.set_document(set, ctx),
            Command::Connection(command) => self.change_connection(command, ctx),
            Command::Incident(command) => self.apply_incident(command, ctx),
            Command::SetAllowed { values, reason } => self.set_allowed(values, reason.as_deref(), ctx),
            Command::Store(command) => self.change_store(command, ctx),
            Command::RaiseLevel { to } => self.raise_level(*to, ctx),
            Command::SetTimeBack(correction) => self.set_time_back(*correction, ctx),
            Command::Archive(command) => self.apply_archive(command, ctx),
            Command::Tick => {
                self.fire(ctx);
                Ok(Reply::Done)
            }
        }
    }

    /// Fires all timers that are due.
    fn fire(&mut self, ctx: &mut ApplyContext<'_>) {
        // A timer may set new deadlines, but only later than now, so the loop ends. (A retry without backoff is due at
        // once, but then waits for the planner.)
        while let Some(timer) = self.timers.pop_due(self.now) {
            match timer {
                Timer::Task(key) => {
                    self.with_run(key.run, ctx, |run, ctx| {
                        run.task_is_due(key.step, key.item, ctx);
                        run.touch(ctx);
                    });
                }
                Timer::Quota => self.release_calls(ctx),
                Timer::Waits => self.check_waits(),
                Timer::Stores => self.sweep_stores(),
                Timer::Absence => self.check_absences(ctx),
                Timer::Minute => self.count_minute(ctx),
                Timer::Upkeep => self.keep_up_due_hosts(ctx),
                Timer::Expiry => self.expire_measures(),
                Timer::Approval(id) => self.approval_is_due(id, ctx),
                Timer::Gather(id, step) => {
                    self.access.gathering.remove(&(id, step));
                    self.with_run(id, ctx, |run, ctx| run.ask_about_held(step, ctx));
                }
                Timer::Step(id, step) => {
                    self.with_run(id, ctx, |run, ctx| {
                        run.steps[usize::from(step)].due = true;
                        run.touch(ctx);
                    });
                }
                Timer::Run(id) => {
                    let ended = self.with_run(id, ctx, |run, ctx| run.is_out_of_time(ctx));
                    if ended == Some(true) {
                        self.record(ctx, "run.timeout", id.to_string(), &json!({}));
                    }
                }
            }
        }
    }

    /// Calls `change` with a run and its context. Returns None if there is no such run.
    fn with_run<R>(
        &mut self,
        id: RunId,
        ctx: &mut ApplyContext<'_>,
        change: impl FnOnce(&mut Run, &mut RunContext<'_>) -> R,
    ) -> Option<R> {
        let level = self.feature_level();
        let mut run = self.runs.get_mut(&id)?;
        let mut root = id;
        if run.parent.is_some() {
            root = self.runs.root_of(id);
            run = self.runs.get_mut(&id)?;
        }
        let mut ctx = RunContext {
            root,
            level,
            access: &mut self.access,
            allowlist: &self.allowlist,
            incidents: &self.incidents,
            measures: &mut self.measures,
            index: self.applied_index,
            now: self.now,
            agents: &mut self.agents,
            approvals: &mut self.approvals,
            timers: &mut self.timers,
            out: &mut ctx.out,
            events: &mut ctx.events,
        };
        Some(change(run, &mut ctx))
    }

    /// Writes an audit record of this apply.
    fn record(&mut self, ctx: &ApplyContext<'_>, verb: &str, subject: String, detail: &Value) {
        let stamp = (self.applied_index, self.now);
        self.audit.push(stamp, ctx.actor, verb, subject, detail);
    }

    /// Audits refused commands of operators, and misuse of a join token. Other refusals are not audited, because their
    /// senders could flood the audit.
    fn audit_refusal(&mut self, command: &Command, refusal: &Refusal, ctx: &ApplyContext<'_>) {
        let (verb, subject) = match command {
            // Use the run as the subject, because people search by it.
            Command::Answer(answer) => match self.approvals.get(answer.approval) {
                Some(approval) => ("approval.answer", approval.subject()),
                None => ("approval.answer", answer.approval.to_string()),
            },
            Command::Enroll { token, .. } => match self.tokens.by_hash(token) {
                Some(token) => ("agent.enroll", token.id.clone()),
                None => return,
            },
            // The sender gets the refusal as a reply, and could otherwise flood the audit.
            Command::Events(_) => return,
            command if matches!(ctx.actor, Actor::Operator(_)) => command.name_and_subject(),
            _ => return,
        };
        self.record(
            ctx,
            "refused",
            subject,
            &json!({"verb": verb, "why": refusal.to_string()}),
        );
    }
}

impl Command {
    /// The command's audit verb and subject.
    fn name_and_subject(&self) -> (&'static str, String) {
        match self {
            Command::Bootstrap { cluster, .. } => ("cluster.bootstrap", cluster.to_string()),
            Command::Enroll { hostname, .. } => ("agent.enroll", hostname.clone()),
            Command::RenewKey { agent, .. } => ("agent.renew", agent.to_string()),
            Command::RenewIdentity(renewal) => ("agent.renew", renewal.agent.to_string()),
            Command::Goodbye { agent, .. } => ("agent.goodbye", agent.to_string()),
            Command::Sessions { node, .. } => ("node.sessions", node.0.to_string()),
            Command::StartChild(child) => ("run.start", child.start.run.to_string()),
            Command::Decide { seen_index, .. } => ("run.plan", seen_index.to_string()),
            Command::Reports { node, .. } => ("node.reports", node.0.to_string()),
            Command::Calls(_) | Command::Link(_) => ("task.end", String::new()),
            Command::Events(_) => ("event.send", String::new()),
            Command::ReadBack(read) => ("measure.read", read.key.place.name().to_owned()),
            Command::Schedule(times) => ("trigger.schedule", times.trigger.to_string()),
            Command::Firings(_) => ("trigger.fire", String::new()),
            Command::NotFired { firing, .. } => ("trigger.refuse", firing.to_string()),
            Command::Custody(custody) => ("evidence.custody", custody.sha256.to_string()),
            Command::SubmitEvidence(handed_in) => ("evidence.hand_in", handed_in.sha256.to_string()),
            Command::Quarantine { sha256, .. } => ("evidence.quarantine", sha256.to_string()),
            Command::Answer(answer) => ("approval.answer", answer.approval.to_string()),
            Command::Failure(FailureCommand::Announced(_)) => ("failure.announce", String::new()),
            Command::Failure(FailureCommand::Dismiss { playbook, .. }) => {
                ("failure.dismiss", playbook.clone())
            }
            Command::Retention(command) => command.name_and_subject(),
            Command::Access(command) => command.name_and_subject(),
            Command::Rotation(command) => command.name_and_subject(),
            Command::Hook(command) => (command.verb(), command.name.clone()),
            Command::Incident(command) => command.name_and_subject(),
            Command::SetAllowed { reason: Some(_), .. } => ("allowlist.add", String::new()),
            Command::SetAllowed { reason: None, .. } => ("allowlist.remove", String::new()),
            Command::Store(command) => (command.verb(), command.name.clone()),
            Command::Archive(_) => ("archive.expire", String::new()),
            Command::Tick => ("cluster.tick", String::new()),
            Command::RaiseLevel { .. } => ("cluster.level", String::new()),
            Command::SetTimeBack(_) => ("cluster.time", String::new()),
            Command::PutNode(node) => ("node.put", node.name.clone()),
            Command::NodeLeaves { node, .. } => ("node.leave", node.0.to_string()),
            Command::RemoveNode { node } => ("node.remove", node.0.to_string()),
            Command::CreateToken { id, .. } | Command::CreateReplacement { id, .. } => {
                ("token.create", id.clone())
            }
            Command::RevokeToken { id } => ("token.revoke", id.clone()),
            Command::SplitAgent { agent, .. } => ("agent.split", agent.to_string()),
            Command::SetLabels { agent, .. } => ("agent.labels", agent.to_string()),
            Command::ConfirmAgent { agent, .. } => ("agent.confirm", agent.to_string()),
            Command::RevokeAgent { agent, .. } => ("agent.revoke", agent.to_string()),
            Command::StartRun(start) => ("run.start", start.run.to_string()),
            Command::CancelRun { run, .. } => ("run.cancel", run.to_string()),
            Command::PauseRun { run, .. } => ("run.pause", run.to_string()),
            Command::RollbackRun { run, .. } => ("run.rollback", run.to_string()),
            Command::ResumeRun { run } => ("run.resume", run.to_string()),
            Command::RetryRun { run, .. } => ("run.retry", run.to_string()),
            Command::JudgeRun { run, .. } => ("run.judge", run.to_string()),
            Command::SettleTask { task, .. } => ("task.settle", task.run.to_string()),
            Command::GrantRole { operator, .. } => ("role.grant", operator.clone()),
            Command::RevokeRole { operator, .. } => ("role.revoke", operator.clone()),
            Command::SetConstant { name, .. } => ("constant.set", name.clone()),
            Command::ApprovalAnnounced { approval, .. } => ("approval.announce", approval.to_string()),
            Command::SetDocument(set) => set.name_and_subject(),
            Command::Connection(command) => command.name_and_subject(),
            Command::Publish(publish) => ("playbook.publish", publish.name.clone()),
            Command::SetTrigger { trigger, enabled, .. } => {
                let verb = if *enabled {
                    "trigger.enable"
                } else {
                    "trigger.disable"
                };
                (verb, trigger.to_string())
            }
        }
    }
}
