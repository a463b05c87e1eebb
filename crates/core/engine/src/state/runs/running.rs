//! Starting and cancelling runs, and recording their evidence.

use expr::canonical::sorted;
use playbook::manifest::{Kind, Manifest, Step};
use serde_json::json;

use super::batches::Batch;
use super::children::{Cascade, Parent};
use super::rounds::Repeats;
use super::step_states::StepStates;
use super::steps::StepStatus;
use super::undo::Undo;
use super::{Run, RunStatus, TriggerOrigin};
use crate::command::{Actor, Custody, StartRun, SubmittedEvidence};
use crate::effect::Reply;
use crate::error::Refusal;
use crate::host_set::{HostSet, HostSets};
use crate::id::{AgentId, AttemptKey, Digest, RunId};
use crate::level::ROUNDS_LEVEL;
use crate::limits::{
    ACTIVE_RUNS_MAX, CUSTODY_RECORDS_MAX, HANDED_IN_TEXT_BYTES_MAX, MESSAGE_BYTES_MAX, RUN_TARGETS_MAX,
    STEPS_MAX,
};
use crate::plan_hash::PlanContent;
use crate::state::fleet::enrolment::{not_found, within};
use crate::state::outbox::RunContext;
use crate::state::people::approvals::ApprovalStatus;
use crate::state::timers::Timer;
use crate::state::{ApplyContext, State};
use crate::stored_reasons::{OUT_OF_TIME, RUN_TIMED_OUT};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl State {
    pub(in crate::state) fn start_run(
        &mut self,
        start: &StartRun,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let requester = match ctx.actor {
            Actor::Operator(id) => id.clone(),
            other => other.to_string(),
        };
        if let Some(reason) = &start.break_glass {
            self.check_break_glass(&requester, reason)?;
        }
        let manifest = self.manifest_of(start)?;
        let attachment = start.incident.map(|id| self.prepare_start_in(id, start, ctx));
        let attachment = attachment.transpose()?;
        let reply = self.begin_run(start, &manifest, requester.clone(), None, &[], ctx)?;
        if let Some(attachment) = attachment {
            self.store_incident(attachment, ctx);
        }
        if let Some(reason) = &start.break_glass {
            self.break_glass(start.run, requester, reason, ctx);
        }
        Ok(reply)
    }

    /// Starts a run on behalf of `requester`. `origin` is set if a step starts it, and `others` are the further
    /// attempts of a batch.
    pub(in crate::state) fn begin_run(
        &mut self,
        start: &StartRun,
        manifest: &Manifest,
        requester: String,
        origin: Option<Parent>,
        others: &[AttemptKey],
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let batch = origin.and_then(|first| Batch::of(first, others));
        let parent = origin.filter(|_| batch.is_none());
        if self.runs.get(&start.run).is_some() {
            return Err(Refusal::Exists {
                what: "run".into(),
                name: start.run.to_string(),
            });
        }
        if manifest.format > playbook::manifest::FORMAT {
            return Err(Refusal::Invalid(format!(
                "the manifest has format {}, this cluster reads up to {}: upgrade it",
                manifest.format,
                playbook::manifest::FORMAT
            )));
        }
        // A stored manifest was hashed when it was stored, and comparing is much cheaper than hashing.
        let stored = self.runs.manifests().get(&start.manifest_hash);
        let is_stored =
            stored.is_some_and(|stored| std::ptr::eq(stored.as_ref(), manifest) || **stored == *manifest);
        if !is_stored && Digest::of_manifest(manifest) != start.manifest_hash {
            return Err(Refusal::Invalid(
                "the manifest is not the one that its hash names".into(),
            ));
        }
        crate::state::people::gates::check_expiry(manifest)?;
        let steps = usize::from(manifest.step_count());
        within("steps", steps, STEPS_MAX)?;
        within("active runs", self.runs.active().len() + 1, ACTIVE_RUNS_MAX)?;
        let mut targets = HostSet::by_name(&start.targets);
        if let Some(sets) = &start.fleet_sets {
            targets.extend(self.agents.roster().resolve(sets)?);
        }
        let hosts = targets.values().map(HostSet::len).sum();
        within("targets of one run", hosts, RUN_TARGETS_MAX)?;
        if let Some(limit) = manifest.limits.max_targets {
            within("targets of the playbook", hosts, limit as usize)?;
        }
        for id in start.targets.values().flatten() {
            match self.agents.get(id) {
                None => return Err(not_found("agent", id.as_str())),
                Some(agent) if agent.revoked.is_some() => {
                    return Err(Refusal::State(format!(
                        "agent {id} is denied: it cannot be a target"
                    )));
                }
                Some(_) => {}
            }
        }
        for (name, set) in &manifest.targets {
            match targets.get(name) {
                None => {
                    return Err(Refusal::Invalid(format!(
                        "the target set {name} was not resolved"
                    )));
                }
                Some(hosts) if hosts.is_empty() && !set.allow_empty => {
                    return Err(Refusal::Invalid(format!("the target set {name} is empty")));
                }
                Some(hosts) => {
                    if let Some(max) = set.max {
                        within(
                            &format!("hosts of the target set {name}"),
                            hosts.len(),
                            max as usize,
                        )?;
                    }
                }
            }
        }
        let scope = self.check_targets_in_scope(start, &targets, &requester, origin)?;
        let plan_hash = self.plan_hash(start, &targets, manifest)?;
        let continuation = start
            .continues
            .map(|asked| self.continuation(asked, &manifest.playbook));
        let continuation = continuation.transpose()?.map(Box::new);
        let line = parent.map_or_else(BTreeSet::new, |parent| self.line_of(parent.attempt.task.run));
        self.check_claims(manifest, &start.claims, &line)?;
        let deadline = manifest.limits.timeout_ms.map(|ms| self.now.plus_ms(ms));
        let counts: Vec<_> = targets.iter().map(|(name, hosts)| (name, hosts.len())).collect();
        let mut detail = json!({
            "playbook": manifest.playbook, "version": manifest.version,
            "manifest": start.manifest_hash, "targets": counts,
        });
        if let Some(plan) = plan_hash {
            detail["plan"] = json!(plan);
        }
        let routes = start.plan_metadata.as_ref().map(|plan| &plan.routes);
        if let Some(routes) = routes.filter(|routes| !routes.is_empty()) {
            detail["connections"] = json!(BTreeSet::from_iter(
                routes.values().map(|route| &route.connection)
            ));
        }
        if let Some(asked) = start.continues {
            detail["continues"] = json!(asked.run);
        }
        if !start.left_out.is_empty() {
            detail["left_out"] = json!(start.left_out);
        }
        if let Some(parent) = parent {
            let attempt = parent.attempt;
            let above = self.known_run(attempt.task.run)?;
            detail["parent"] = json!({
                "run": above.id, "step": above.declared(attempt.task.step).name, "item": attempt.task.item,
                "attempt": attempt.attempt,
            });
        }
        let firing = start
            .fired
            .as_ref()
            .and_then(|fired| self.triggers.firing(fired.firing));
        let trigger = firing.map(|firing| {
            Box::new(TriggerOrigin {
                by: firing.trigger.clone(),
                at: firing.at,
                sha256: firing.sha256,
                text: firing.event.clone(),
                depth: firing.depth,
            })
        });
        if let Some(trigger) = &trigger {
            detail["trigger"] = json!({"id": trigger.by.to_string(), "sha256": trigger.sha256});
        }
        if !start.publishers.is_empty() {
            detail["publishers"] = json!(start.publishers);
            let root = parent.map_or(start.run, |parent| self.runs.root_of(parent.attempt.task.run));
            let publishers = self.access.publishers.entry(root).or_default();
            publishers.extend(start.publishers.iter().cloned());
        }
        let hides_unreached_rounds =
            self.feature_level() >= ROUNDS_LEVEL && manifest.loops().next().is_some();
        let stored = self.runs.store_manifest(start.manifest_hash, manifest);
        self.runs.begin(Run {
            id: start.run,
            manifest: stored,
            manifest_hash: start.manifest_hash,
            plan_hash,
            requester,
            inputs: Arc::new(sorted(&start.inputs)),
            targets: targets.clone(),
            routes: Arc::new(routes.cloned().unwrap_or_default()),
            config: Arc::new(sorted(&start.config)),
            event: Arc::new(sorted(&start.event)),
            group: Arc::new(sorted(&start.group)),
            status: RunStatus::Running,
            failed: false,
            reason: String::new(),
            created_at: self.now,
            ended_at: None,
            deadline,
            outputs: None,
            revision: self.applied_index,
            steps: StepStates::waiting(steps),
            undo: Undo::default(),
            hides_unreached_rounds,
            is_routine: false,
            repeats: Repeats::default(),
            trimmed: false,
            paused_at: None,
            reopened_at: 0,
            settled: false,
            parent,
            batch,
            begins: begins(start, manifest),
            claims: start.claims.clone(),
            left_out: start.left_out.clone(),
            undecided: start.undecided.clone(),
            scope: start.guards_reach.then_some(scope),
            label_rule: start.label_rule,
            trigger,
            continuation,
            continued_by: None,
        });
        if let Some(asked) = start.continues {
            self.note_retry(asked.run, ctx.actor);
            self.with_run(asked.run, ctx, |run, ctx| {
                run.continued_by = Some(start.run);
                run.touch(ctx);
            });
        }
        self.add_requesters_of_settings(start, &targets, manifest);
        self.timers.change(Timer::Run(start.run), None, deadline);
        ctx.out.runs.insert(start.run);
        self.record(ctx, "run.start", start.run.to_string(), &detail);
        Ok(Reply::RunStarted { run: start.run })
    }

    /// Recomputes the plan hash from the command and the current state of its targets.
    ///
    /// # Errors
    /// The hash differs from the expected one.
    fn plan_hash(
        &self,
        start: &StartRun,
        targets: &HostSets,
        manifest: &Manifest,
    ) -> Result<Option<Digest>, Refusal> {
        let Some(plan_metadata) = &start.plan_metadata else {
            return Ok(None);
        };
        if plan_metadata.steps.len() != usize::from(manifest.step_count()) {
            return Err(Refusal::Invalid(
                "what is foretold is not of the manifest's steps".into(),
            ));
        }
        let frozen = PlanContent {
            manifest,
            manifest_hash: start.manifest_hash,
            inputs: &start.inputs,
            config: &start.config,
            targets,
            roster: start.fleet_sets.as_ref().map(|_| self.agents.roster()),
            steps: &plan_metadata.steps,
            routes: &plan_metadata.routes,
            event: &start.event,
            group: &start.group,
            label_rule: start.label_rule,
        };
        let labels = |id: &AgentId| self.agents.get(id).map(|agent| &agent.labels);
        let found = frozen.hash(labels, self.agents.len());
        match plan_metadata.expected {
            Some(expected) if expected != found => Err(Refusal::OtherPlan {
                expected: expected.to_string(),
                found: found.to_string(),
            }),
            _ => Ok(Some(found)),
        }
    }

    pub(in crate::state) fn cancel_run(
        &mut self,
        id: RunId,
        reason: &str,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        if self.cancellable(id, reason)?.status == RunStatus::Running {
            self.with_run(id, ctx, |run, ctx| run.cancel(reason, ctx));
            self.record(ctx, "run.cancel", id.to_string(), &json!({"reason": reason}));
        }
        Ok(Reply::Done)
    }

    /// Returns the run if it can be cancelled, or is already being cancelled.
    pub(super) fn cancellable(&self, id: RunId, reason: &str) -> Result<&Run, Refusal> {
        within("bytes of the reason", reason.len(), MESSAGE_BYTES_MAX)?;
        let run = self.known_run(id)?;
        if run.status.is_end() {
            let mut all = self.children(id).filter(|child| !child.status.is_end());
            let goes_on = all.next().map_or(String::new(), |child| {
                format!("; run {}, which it began, goes on: cancel that one", child.id)
            });
            return Err(Refusal::State(format!(
                "run {id} is over: {}{goes_on}",
                run.status.as_str()
            )));
        }
        if run.status == RunStatus::RollingBack {
            return Err(Refusal::State(format!(
                "run {id} is being rolled back: it can be paused, not cancelled"
            )));
        }
        Ok(run)
    }

    /// The time for a new custody record. A member of feature level 1 would not record it.
    fn stored_at(&self) -> Option<crate::Timestamp> {
        (self.feature_level() >= 2).then(|| self.time_of_storing())
    }

    pub(in crate::state) fn take_custody(
        &mut self,
        custody: &Custody,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        let key = custody.task;
        let run = self
            .runs
            .get(&key.run)
            .ok_or_else(|| not_found("run", &key.run.to_string()))?;
        let step = usize::from(key.step);
        let is_call = run.steps.get(step).is_some_and(|step| step.is_call());
        let of_call = is_call && custody.agent == Custody::no_host();
        let of_task = run.trimmed || of_call || run.agent_of(key.step, key.item) == Some(&custody.agent);
        if step >= run.steps.len() || !of_task {
            return Err(Refusal::Invalid(
                "the evidence is of a task that the agent does not have".into(),
            ));
        }
        within("custody records", self.evidence.len() + 1, CUSTODY_RECORDS_MAX)?;
        let name = run.declared(key.step).name.clone();
        if self.evidence.take(custody, self.stored_at()) {
            ctx.out.runs.insert(key.run);
            let index = self.applied_index;
            if let Some(run) = self.runs.get_mut(&key.run) {
                run.revision = index;
            }
            let detail = json!({
                "sha256": custody.sha256, "size_bytes": custody.size_bytes, "agent": custody.agent,
                "path": String::from_utf8_lossy(&custody.path), "step": name, "item": key.item,
                "nodes": custody.nodes,
            });
            self.record(ctx, "evidence.custody", key.run.to_string(), &detail);
        }
        Ok(Reply::Done)
    }

    pub(in crate::state) fn take_submitted(
        &mut self,
        handed_in: &SubmittedEvidence,
        ctx: &mut ApplyContext<'_>,
    ) -> Result<Reply, Refusal> {
        for (what, text) in [
            ("operator", &handed_in.operator),
            ("submission", &handed_in.submission),
            ("media type", &handed_in.media),
            ("file name", &handed_in.file),
        ] {
            if text.is_empty() || text.len() > HANDED_IN_TEXT_BYTES_MAX {
                return Err(Refusal::Invalid(format!(
                    "the {what} of what is handed in has {} bytes: it has 1 to {HANDED_IN_TEXT_BYTES_MAX}",
                    text.len()
                )));
            }
        }
        within("custody records", self.evidence.len() + 1, CUSTODY_RECORDS_MAX)?;
        if self.evidence.take_submitted(handed_in, self.stored_at()) {
            let detail = json!({
                "sha256": handed_in.sha256, "size_bytes": handed_in.size_bytes, "operator": handed_in.operator,
                "media": handed_in.media, "file": handed_in.file, "nodes": handed_in.nodes,
            });
            self.record(ctx, "evidence.handed_in", handed_in.submission.clone(), &detail);
        }
        Ok(Reply::Done)
    }
}

/// The planned playbook versions of the `playbook` steps that name no version, by step.
fn begins(start: &StartRun, manifest: &Manifest) -> BTreeMap<u16, u32> {
    let steps = manifest.steps.iter().chain(&manifest.finally);
    let foreseen = start
        .plan_metadata
        .iter()
        .flat_map(|plan_metadata| &plan_metadata.steps);
    let names_none = |step: &Step| matches!(step.kind, Kind::Playbook { version: None, .. });
    (0u16..)
        .zip(steps.zip(foreseen))
        .filter(|(_, (step, _))| names_none(step))
        .filter_map(|(number, (_, foreseen))| Some((number, foreseen.starts?)))
        .collect()
}

impl Run {
    /// Cancels the run: nothing new starts, and tasks in flight are stopped. `finally` still runs.
    pub(in crate::state) fn cancel(&mut self, reason: &str, ctx: &mut RunContext<'_>) {
        if self.status != RunStatus::Running {
            return;
        }
        self.restart_clock(ctx);
        self.status = RunStatus::Cancelling;
        reason.clone_into(&mut self.reason);
        let steps = self.manifest.steps.len() as u16;
        for step in 0..steps {
            let state = &mut self.steps[usize::from(step)];
            match state.status {
                StepStatus::Waiting => {
                    self.end_step(step, StepStatus::Cancelled, "the run was cancelled", ctx);
                }
                StepStatus::Running => self.stop_step(step, "cancelled", ctx),
                _ => {}
            }
        }
        ctx.out.cascade.push(Cascade::Cancel(self.id));
        self.touch(ctx);
    }

    /// Handles the expiry of `limits.timeout`. Running steps are stopped and fail. The run is cancelled, unless it has
    /// already failed. Returns false if the run is already ending, or only `finally` is left, whose tasks have their
    /// own deadlines.
    pub(in crate::state) fn is_out_of_time(&mut self, ctx: &mut RunContext<'_>) -> bool {
        self.deadline = None;
        if self.status != RunStatus::Running {
            // It is being cancelled, or undone.
            return false;
        }
        let steps = self.manifest.steps.len() as u16;
        let is_open = |step: &u16| !self.steps[usize::from(*step)].status.is_end();
        let open: Vec<u16> = (0..steps).filter(is_open).collect();
        if open.is_empty() {
            return false;
        }
        for &step in &open {
            match self.steps[usize::from(step)].status {
                StepStatus::Running if self.is_question(step) || self.is_wait(step) => {
                    self.time_out_wait(step, ctx);
                }
                StepStatus::Running => OUT_OF_TIME.clone_into(&mut self.steps[usize::from(step)].reason),
                _ => {}
            }
        }
        if !self.failed {
            self.cancel(RUN_TIMED_OUT, ctx);
            return true;
        }
        for step in open {
            if self.steps[usize::from(step)].status == StepStatus::Running {
                self.stop_step(step, "cancelled", ctx);
            }
        }
        ctx.out.cascade.push(Cascade::Cancel(self.id));
        self.touch(ctx);
        true
    }

    /// Fails a step that waits for an answer or an event, because the run timed out.
    fn time_out_wait(&mut self, step: u16, ctx: &mut RunContext<'_>) {
        for id in ctx.approvals.waiting_ids(self.id, step) {
            self.end_approval(id, ApprovalStatus::Cancelled, ctx);
        }
        self.end_step(step, StepStatus::Failed, OUT_OF_TIME, ctx);
        let name = &self.declared(step).name;
        let detail = json!({"step": name, "status": "failed", "reason": OUT_OF_TIME});
        ctx.events.note("step.end", self.id, detail);
    }

    /// Stops a step, so that no further task is created or started.
    pub(super) fn stop_step(&mut self, step: u16, code: &str, ctx: &mut RunContext<'_>) {
        let cancelling = code == "cancelled";
        self.drop_approvals(step, "the run was cancelled", ctx);
        self.stop_waiting(step, "the run was cancelled", ctx);
        let state = &mut self.steps[usize::from(step)];
        state.stopped = true;
        for item in 0..state.tasks.len() as u32 {
            // A failed step lets tasks in flight finish; a cancelled run stops them.
            let begun = self.task(step, item).status.in_flight();
            if cancelling || !begun {
                self.cancel_task(step, item, code, ctx);
            }
        }
    }

    /// Ends a step and updates the steps that follow it.
    pub(in crate::state) fn end_step(
        &mut self,
        step: u16,
        status: StepStatus,
        reason: &str,
        ctx: &mut RunContext<'_>,
    ) {
        self.stop_timer(step, ctx);
        let state = &mut self.steps[usize::from(step)];
        state.status = status;
        reason.clone_into(&mut state.reason);
        state.ended_at = Some(ctx.now);
        state.free.clear();
        if matches!(status, StepStatus::Succeeded | StepStatus::Skipped) {
            // An unsuccessful step keeps these items, because a retry may still recreate them.
            state.anew.clear();
        }
        self.step_has_moved(step);
        // No further host will reach the followers, so approval can be requested for the hosts that they have.
        if self.status == RunStatus::Running {
            for follower in self.followers(step) {
                self.ask_approval(follower, ctx);
            }
        }
    }

    /// Cancels the step's timer, if it has one.
    pub(super) fn stop_timer(&mut self, step: u16, ctx: &mut RunContext<'_>) {
        let state = &mut self.steps[usize::from(step)];
        if let Some(due_at) = state.due_at.filter(|_| state.is_timed()) {
            let timer = Timer::Step(self.id, step);
            ctx.timers.change(timer, Some(due_at), None);
            state.due = true;
        }
    }
}
