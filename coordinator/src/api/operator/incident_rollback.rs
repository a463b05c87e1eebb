//! Rolls back all runs of an incident. A run that cannot be undone does not keep the others from it.

use std::collections::{BTreeMap, BTreeSet};

use engine::id::RunId;
use engine::{Refusal, State};
use proto::v1;
use serde::Deserialize;

use super::incidents::{incident_for, top_runs};
use super::scope::Object;
use super::{Operators, not_found};
use crate::actions::request_id_of;
use crate::error::{ApiError, invalid};

/// The hosts that the plan names for one step.
const HOSTS_NAMED_MAX: usize = 100;

/// What a rollback would do with one run.
enum Needed {
    Nothing,
    /// An earlier rollback is under way, or has failed.
    Begun,
    Undo {
        plan: v1::PlanRollbackReply,
        is_active: bool,
    },
}

/// The parameters of a task that rolls back child runs.
#[derive(Deserialize)]
struct ChildRuns {
    runs: Vec<RunId>,
}

impl Operators {
    pub(super) async fn plan_incident_rollback(
        &self,
        operator: String,
        asked: v1::PlanIncidentRollbackRequest,
    ) -> Result<v1::IncidentRollbackPlan, ApiError> {
        let mut reply = v1::IncidentRollbackPlan::default();
        let runs = self.runs_to_roll_back(&operator, &asked.id).await?;
        let (mut undos, mut consequences) = (Vec::new(), BTreeSet::new());
        for run in &runs {
            match self.needed_for(&operator, *run).await {
                Ok(Needed::Nothing) => {}
                Ok(Needed::Begun) => reply.begun_run_ids.push(run.to_string()),
                Ok(Needed::Undo { plan, .. }) => {
                    reply.runs.push(v1::RunToUndo {
                        run_id: run.to_string(),
                        steps: plan.undo.iter().map(|undo| undo.step.clone()).collect(),
                    });
                    reply.warnings.extend(warn_of_lifted_measures(*run, &plan.undo));
                    undos.extend(plan.undo);
                    consequences.extend(
                        plan.consequences
                            .into_iter()
                            .map(|said| (!said.is_warning, said.text)),
                    );
                }
                Err(error) => reply.refused.push(refused(*run, error)?),
            }
        }
        let undos = self
            .with_child_runs(&operator, &runs, undos, &mut reply.warnings)
            .await?;
        reply.steps = summarize(&undos);
        for (is_plain, text) in consequences {
            let is_warning = !is_plain;
            reply.consequences.push(v1::Consequence { text, is_warning });
        }
        Ok(reply)
    }

    pub(super) async fn rollback_incident(
        &self,
        operator: String,
        asked: v1::RollbackIncidentRequest,
    ) -> Result<v1::RollbackIncidentReply, ApiError> {
        super::request(&asked.request_id)?;
        let runs = self.runs_to_roll_back(&operator, &asked.id).await?;
        let mut shown = BTreeMap::new();
        for run in &asked.shown {
            shown.insert(super::parse::<RunId>("shown", &run.run_id)?, &run.steps[..]);
        }
        if asked.reason.trim().is_empty() {
            return Err(invalid("reason", "say why the incident is rolled back"));
        }
        let mut reply = v1::RollbackIncidentReply::default();
        let of_incident = BTreeSet::from_iter(&runs);
        for run in shown.keys().filter(|run| !of_incident.contains(run)) {
            let why = format!("it does not belong to {}, or no longer does", asked.id);
            reply.refused.push(refused(*run, Refusal::State(why).into())?);
        }
        for run in runs {
            let to_follow = match shown.get(&run) {
                Some(steps) => Box::pin(self.begin_rollback(&operator, run, steps, &asked))
                    .await
                    .map(|()| true),
                None => self.check_unseen(&operator, run).await,
            };
            match to_follow {
                Ok(true) => reply.run_ids.push(run.to_string()),
                Ok(false) => {}
                Err(error) => reply.refused.push(refused(run, error)?),
            }
        }
        Ok(reply)
    }

    /// The incident's runs, the newest first. Those below another run are undone with it.
    async fn runs_to_roll_back(&self, operator: &str, id: &str) -> Result<Vec<RunId>, ApiError> {
        let (state, id) = self.state_with_incident(operator, id).await?;
        let mut runs = top_runs(&state, incident_for(&state, operator, id)?);
        runs.reverse();
        for run in &runs {
            self.check_scope(operator, Object::Run(run.to_string())).await?;
        }
        Ok(runs)
    }

    async fn needed_for(&self, operator: &str, run: RunId) -> Result<Needed, ApiError> {
        let read = |state: &State| {
            let run = state.run(&run)?;
            Some((
                !run.status.is_end(),
                matches!(run.rollback_status(), "running" | "failed"),
            ))
        };
        let found = self.history().query_run(run, read).await?;
        let (is_active, has_begun) = found.ok_or_else(|| not_found("run", run))?;
        if has_begun {
            return Ok(Needed::Begun);
        }
        let plan = self.plan_of(operator, run).await?;
        // A run that has lifted measures is no part of the containment. Its undo would put them in force again.
        let has_nothing_to_end = plan.undo.iter().all(begins_measure);
        if has_nothing_to_end && !plan.ends_hold && !is_active {
            return Ok(Needed::Nothing);
        }
        Ok(Needed::Undo { plan, is_active })
    }

    async fn plan_of(&self, operator: &str, run: RunId) -> Result<v1::PlanRollbackReply, ApiError> {
        let request = v1::PlanRollbackRequest {
            run_id: run.to_string(),
        };
        self.plan_rollback(operator.to_owned(), request).await
    }

    /// A run that the preview did not show is never changed, so a late or repeated request cannot undo a later
    /// containment. Returns whether the run has an earlier rollback to follow, and refuses one that needs a new one.
    async fn check_unseen(&self, operator: &str, run: RunId) -> Result<bool, ApiError> {
        // Cordon traces and watches by itself at any time, and that changes nothing.
        let is_own_inquiry = |state: &State| {
            let found = state.run(&run);
            state.is_run_of_leader(run) && found.is_some_and(|found| found.is_inquiry())
        };
        if self.control.local(is_own_inquiry) {
            return Ok(false);
        }
        match self.needed_for(operator, run).await? {
            Needed::Nothing => Ok(false),
            Needed::Begun => Ok(true),
            Needed::Undo { .. } => {
                let why = "it was not in the preview; look at a new one".to_owned();
                Err(Refusal::State(why).into())
            }
        }
    }

    /// Begins the rollback of a run, unless that would undo other steps than the `shown` ones.
    async fn begin_rollback(
        &self,
        operator: &str,
        run: RunId,
        shown: &[String],
        asked: &v1::RollbackIncidentRequest,
    ) -> Result<(), ApiError> {
        // Each command has an id of its own that follows from the request's, so a repeat changes no run twice.
        let request_id = |verb: &str| match asked.request_id.as_str() {
            "" => String::new(),
            id => request_id_of(&format!("{id} {verb} {run}")).to_string(),
        };
        let mut cancel_error = None;
        loop {
            let (plan, is_active) = match self.needed_for(operator, run).await? {
                Needed::Nothing | Needed::Begun => return Ok(()),
                Needed::Undo { plan, is_active } => (plan, is_active),
            };
            if let Some(new) = plan.undo.iter().find(|undo| !shown.contains(&undo.step)) {
                let why = format!("its step {} was not in the preview; look at a new one", new.step);
                return Err(Refusal::State(why).into());
            }
            if !is_active {
                let request = v1::RollbackRunRequest {
                    run_id: run.to_string(),
                    reason: asked.reason.clone(),
                    plan_sha256: plan.plan_sha256,
                    revision: plan.revision,
                    request_id: request_id("rollback"),
                };
                return self.rollback_run(operator.to_owned(), request).await.map(drop);
            }
            if let Some(error) = cancel_error {
                return Err(error);
            }
            let request = v1::CancelRunRequest {
                run_id: run.to_string(),
                reason: asked.reason.clone(),
                request_id: request_id("cancel"),
                rollback: true,
                shown: shown.to_vec(),
            };
            match self.cancel_run(operator.to_owned(), request).await {
                Ok(_) => return Ok(()),
                // The run may have ended just now, so look once more.
                Err(error) => cancel_error = Some(error),
            }
        }
    }

    /// These steps, and those of the runs that they roll back. Hosts that a scan has found are only in the latter.
    async fn with_child_runs(
        &self,
        operator: &str,
        top_runs: &[RunId],
        mut pending: Vec<v1::Undo>,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<v1::Undo>, ApiError> {
        let (mut seen, mut all) = (BTreeSet::from_iter(top_runs.iter().copied()), Vec::new());
        while let Some(undo) = pending.pop() {
            for run in child_runs(&undo)? {
                if !seen.insert(run) {
                    continue;
                }
                self.check_scope(operator, Object::Run(run.to_string())).await?;
                match self.plan_of(operator, run).await {
                    Ok(plan) => pending.extend(plan.undo),
                    Err(error) => warnings.push(refused(run, error)?.why),
                }
            }
            all.push(undo);
        }
        Ok(all)
    }
}

fn begins_measure(undo: &v1::Undo) -> bool {
    let measure = catalogue::find(&undo.action).and_then(catalogue::Action::measure);
    measure.is_some_and(|(_, begins)| begins)
}

/// A run is undone as a whole, also if it has both made measures and lifted others.
fn warn_of_lifted_measures(run: RunId, undos: &[v1::Undo]) -> impl Iterator<Item = String> {
    undos.iter().filter(|undo| begins_measure(undo)).map(move |undo| {
        format!(
            "the undo of step {} of run {run} puts a measure in force. \
             Afterwards, find it with `cordon measures`, and end it by its name with `cordon lift`",
            undo.step
        )
    })
}

/// The runs that a step rolls back.
fn child_runs(undo: &v1::Undo) -> Result<Vec<RunId>, ApiError> {
    let mut runs = Vec::new();
    if undo.action == engine::planner::ROLLBACK {
        for task in &undo.tasks {
            let parameters: ChildRuns = serde_json::from_str(&task.parameters_json).map_err(|error| {
                ApiError::Internal(format!("the plan of a rollback cannot be read: {error}"))
            })?;
            runs.extend(parameters.runs);
        }
    }
    Ok(runs)
}

/// A conflict concerns only this run. Any other error ends the call.
fn refused(run: RunId, error: ApiError) -> Result<v1::RefusedRollback, ApiError> {
    if !error.is_conflict() {
        return Err(error);
    }
    Ok(v1::RefusedRollback {
        run_id: run.to_string(),
        why: error.to_string(),
    })
}

/// One entry for all steps with the same name and the same undo.
fn summarize(undos: &[v1::Undo]) -> Vec<v1::UndoneStep> {
    let mut by_step = BTreeMap::<_, (u32, BTreeSet<&String>)>::new();
    for undo in undos {
        let (tasks, hosts) = by_step.entry((&undo.step, &undo.action)).or_default();
        *tasks += undo.tasks_total;
        hosts.extend(
            undo.tasks
                .iter()
                .map(|task| &task.agent_id)
                .filter(|host| !host.is_empty()),
        );
    }
    let mut steps = Vec::new();
    for ((step, action), (tasks, hosts)) in by_step {
        steps.push(v1::UndoneStep {
            step: step.clone(),
            action: action.clone(),
            tasks,
            hosts: hosts.into_iter().take(HOSTS_NAMED_MAX).cloned().collect(),
        });
    }
    steps
}
