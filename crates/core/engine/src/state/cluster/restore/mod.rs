//! Turns the state of a backup into the first state of a new cluster (design/adr/0100-backup-and-restore.md).
//!
//! The lost cluster went on after the backup, and nobody knows how far. So whatever was about to happen may have
//! happened, and is ended here instead of continued. This is no command: it runs once, offline, before there is a log.

mod rejoin;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::nodes::Cluster;
use crate::command::{Actor, NodeInfo};
use crate::error::Refusal;
use crate::id::{AgentId, Digest, NodeId, RunId};
use crate::level::SAFEKEEPING_LEVEL;
use crate::state::history::audit::TaskEvents;
use crate::state::outbox::{Outbox, RunContext};
use crate::state::runs::steps::StepStatus;
use crate::state::runs::task_lifecycle::error;
use crate::state::runs::tasks::TaskStatus;
use crate::state::runs::{Run, RunStatus};
use crate::state::timers::Timer;
use crate::state::{ApplyContext, Signing, State};
use crate::stored_reasons::INTERRUPTED;
use crate::time::Timestamp;

pub(crate) use rejoin::Rejoin;

/// Like [`INTERRUPTED`], for steps, tasks and the firings of triggers.
const MAY_BE_DONE: &str = "it may have been carried out after the backup";
/// No cluster commits this many entries in a millisecond. So an index that is taken from the clock is above every
/// fencing token of the lost cluster, and of every earlier restore.
const INDEXES_PER_MS: u64 = 1_000;

/// What a restore needs besides the state.
pub struct Restore<'a> {
    /// A new id. Members of the lost cluster are refused by it.
    pub cluster: uuid::Uuid,
    /// The new members: at least one, with raft ids above [`State::highest_node`].
    pub nodes: &'a [NodeInfo],
    /// The wall clock.
    pub at: Timestamp,
    /// The members that are given a piece of evidence. Empty: the backup lacks it.
    pub holders: &'a dyn Fn(&Digest) -> Vec<NodeId>,
    /// The checksum of the backup, for the audit.
    pub backup: Digest,
}

/// The last restore of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// The time of the last entry in the backup.
    pub backup_at: Timestamp,
    /// When it was restored. Later than every time in the backup.
    pub at: Timestamp,
}

/// What a restore has ended, or brought back.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Interrupted {
    /// The runs that were active.
    pub runs: Vec<RunId>,
    /// The firings of triggers that had not become runs.
    pub firings: usize,
    /// The join tokens that still worked.
    pub tokens: usize,
    /// The incidents whose tickets were missing or behind.
    pub tickets: usize,
    /// The mutes that are in force, in words. People may have ended them after the backup.
    pub mutes: Vec<String>,
}

impl State {
    /// The last restore, if this cluster was founded from a backup.
    pub fn restored(&self) -> Option<Restored> {
        self.nodes.restored
    }

    /// The time of the state in the newest backup that is known.
    pub fn backed_up_at(&self) -> Option<Timestamp> {
        self.nodes
            .backed_up_at
            .max(self.restored().map(|restored| restored.backup_at))
    }

    /// The highest raft id that a member ever had.
    pub fn highest_node(&self) -> NodeId {
        let all = self.nodes.by_id.keys().chain(&self.nodes.removed);
        all.max().copied().unwrap_or(NodeId(0))
    }

    /// Makes this the first state of a new cluster, which begins under an emergency stop.
    ///
    /// # Errors
    /// The state is of no cluster, or a member is not allowed. Discard the state then.
    pub fn restore(&mut self, restore: &Restore<'_>) -> Result<Interrupted, Refusal> {
        let lost = self.cluster.clone().ok_or(Refusal::NotBootstrapped)?;
        let Some(first) = restore.nodes.first() else {
            return Err(Refusal::Invalid("a cluster has at least one member".into()));
        };
        let (backup_at, backup_index) = (self.now, self.applied_index);
        let now = restore.at.max(backup_at.plus_ms(1));
        self.applied_index = now.0.saturating_mul(INDEXES_PER_MS).max(backup_index + 1);
        self.advance_time(now);
        self.nodes.restored = Some(Restored {
            backup_at,
            at: self.now,
        });
        self.cluster = Some(Cluster {
            id: restore.cluster,
            trust_domain: lost.trust_domain,
        });
        let actor = Actor::Node(first.node);
        let mut ctx = ApplyContext {
            actor: &actor,
            request: None,
            out: Outbox::default(),
            events: TaskEvents::default(),
        };
        let detail = json!({
            "from": lost.id, "backup": restore.backup, "backup_at": backup_at.to_string(), "backup_index": backup_index,
        });
        self.record(&ctx, "cluster.restore", restore.cluster.to_string(), &detail);

        self.await_agents(backup_at);
        let interrupted = Interrupted {
            runs: self.interrupt_runs(&mut ctx),
            firings: self.drop_firings(&mut ctx)?,
            tokens: self.revoke_tokens(&ctx)?,
            tickets: self.incidents.skip_unsent(self.now),
            mutes: Vec::from_iter(self.mutes_in_force(self.now).map(|(id, mute)| mute.describe(id))),
        };
        // Approvers may have denied these.
        self.cancel_changes(|_| true, &mut ctx);
        self.replace_members(restore, &mut ctx)?;
        self.stop_after_restore(backup_at, &ctx);
        self.pause_retention_after_restore();
        self.incidents.notices.forget_outages();
        self.review_repeats(&mut ctx);
        self.follow_up_measures(&mut ctx);

        self.note_unrecorded(&ctx.out.runs);
        let (stamp, names_hosts) = ((self.applied_index, self.now), self.access.rules().audits_hosts);
        ctx.events
            .flush(&mut self.audit, stamp, &actor, &self.runs, names_hosts);
        Ok(interrupted)
    }

    pub(super) fn is_stopped_since_restore(&self) -> bool {
        let both = self.restored().zip(self.emergency_stop());
        both.is_some_and(|(restored, stop)| stop.at == restored.at)
    }

    /// For a run of the lost cluster, the first number in the names of its new undo steps.
    ///
    /// Hosts know a task by its step's name, and never take one twice. The lost cluster may have used the usual names,
    /// and so may another restore of the same backup. Eight digits are all that the longest name has room for.
    pub(crate) fn first_undo_number(&self, run: &Run) -> Option<u64> {
        let restored = self.restored().filter(|restored| run.created_at < restored.at)?;
        (self.feature_level() >= SAFEKEEPING_LEVEL).then_some(10_000_000 + restored.at.0 % 80_000_000)
    }

    /// Refuses to retry a run of the lost cluster, which may have retried it already. A rollback that this cluster began
    /// can be retried.
    pub(crate) fn check_retry_after_restore(&self, run: &Run) -> Result<(), Refusal> {
        let Some(restored) = self.restored().filter(|restored| run.created_at < restored.at) else {
            return Ok(());
        };
        let mut undo_steps = (0u16..)
            .zip(&run.steps)
            .filter(|(step, _)| run.undoes(*step).is_some());
        let is_own_rollback = run.undoes_something()
            && !run.was_interrupted()
            && undo_steps.all(|(_, step)| step.ended_at.is_none_or(|at| at >= restored.at));
        if is_own_rollback {
            return Ok(());
        }
        Err(Refusal::State(format!(
            "run {} is from before the cluster was restored, and may have been tried again after the backup: start a new run",
            run.id
        )))
    }

    fn interrupt_runs(&mut self, ctx: &mut ApplyContext<'_>) -> Vec<RunId> {
        for ((run, step), at) in std::mem::take(&mut self.access.gathering) {
            self.timers.change(Timer::Gather(run, step), Some(at), None);
        }
        let active: Vec<RunId> = self.runs.active().iter().copied().collect();
        for &id in &active {
            self.with_run(id, ctx, Run::end_in_doubt);
        }
        // Every parent has ended by now, so none learns anything from the end of its child.
        for &id in &active {
            self.run_ended(id, ctx);
        }
        active
    }

    fn drop_firings(&mut self, ctx: &mut ApplyContext<'_>) -> Result<usize, Refusal> {
        let firings: Vec<u64> = self.triggers.firings().map(|firing| firing.id).collect();
        for &firing in &firings {
            self.not_fired(firing, &format!("the cluster was restored: {MAY_BE_DONE}"), ctx)?;
        }
        self.triggers.forget_times();
        self.triggers.forget_windows();
        self.note_listeners_changed(ctx);
        Ok(firings.len())
    }

    /// A token may have been used up or revoked.
    fn revoke_tokens(&mut self, ctx: &ApplyContext<'_>) -> Result<usize, Refusal> {
        let working = self
            .tokens
            .iter()
            .filter(|token| token.problem(self.now).is_none());
        let working: Vec<String> = working.map(|token| token.id.clone()).collect();
        for id in &working {
            self.revoke_token(id, ctx)?;
        }
        Ok(working.len())
    }

    fn await_agents(&mut self, backup_at: Timestamp) {
        let agents = self.agents.iter().filter(|agent| agent.revoked.is_none());
        let ids: Vec<AgentId> = agents.map(|agent| agent.id.clone()).collect();
        for id in &ids {
            self.agents.set_session(id, None, backup_at);
            if let Some(agent) = self.agents.get_mut(id) {
                agent.await_rejoin(backup_at);
            }
            self.begin_absence(id);
        }
    }

    fn replace_members(&mut self, restore: &Restore<'_>, ctx: &mut ApplyContext<'_>) -> Result<(), Refusal> {
        let lost: Vec<NodeId> = self.nodes.by_id.keys().copied().collect();
        for node in lost {
            self.remove_node(node, ctx)?;
        }
        for node in restore.nodes {
            self.put_node(node, ctx)?;
        }
        self.evidence.move_to(restore.holders);
        Ok(())
    }
}

impl Run {
    /// Whether a restore ended this run, so that its record may lack what it did.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.reason == INTERRUPTED
    }

    /// Refuses a rollback that would call itself complete, and is not.
    ///
    /// # Errors
    /// A restore ended the run.
    pub fn check_rollback_after_restore(&self) -> Result<(), Refusal> {
        match self.was_interrupted() {
            false => Ok(()),
            true => Err(Refusal::State(format!(
                "run {} was active in the backup from which the cluster was restored, so what it did is not known: \
                 `cordon active` shows what is in force",
                self.id
            ))),
        }
    }

    /// Ends the run at once, without its `finally`. All that had not ended is `unknown`.
    fn end_in_doubt(&mut self, ctx: &mut RunContext<'_>) {
        // The status comes first: a run that is not running asks for no approvals.
        self.status = self.undo.then.take().unwrap_or(RunStatus::Failed);
        self.failed |= self.status == RunStatus::Failed;
        self.undo.wanted = false;
        INTERRUPTED.clone_into(&mut self.reason);
        (self.ended_at, self.paused_at) = (Some(ctx.now), None);
        ctx.timers.change(Timer::Run(self.id), self.deadline.take(), None);
        // From the last step on, so that no host advances to a step that is still open.
        for step in (0..self.steps.len() as u16).rev() {
            if !self.steps[usize::from(step)].status.is_end() {
                self.end_step_in_doubt(step, ctx);
            }
        }
        self.touch(ctx);
    }

    fn end_step_in_doubt(&mut self, step: u16, ctx: &mut RunContext<'_>) {
        self.drop_approvals(step, MAY_BE_DONE, ctx);
        let state = &mut self.steps[usize::from(step)];
        // A stopped step begins no probe.
        state.stopped = true;
        for item in 0..state.tasks.len() as u32 {
            let task = self.task_mut(step, item);
            if task.status.is_end() {
                continue;
            }
            if !task.status.in_flight() {
                // A task without a token counts as not done.
                task.token = ctx.index;
            }
            let why = error("restored", MAY_BE_DONE);
            self.end(step, item, TaskStatus::Unknown, Some(why), ctx);
        }
        self.steps[usize::from(step)].signing = Signing::default();
        self.end_step(step, StepStatus::Unknown, MAY_BE_DONE, ctx);
    }
}
