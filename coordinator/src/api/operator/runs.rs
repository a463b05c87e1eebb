//! Runs: planned, then committed.

use archive::RunHeader;
use engine::command::Continues;
use engine::command::incidents::IncidentId;
use engine::id::{Digest, RunId};
use engine::plan::Plan;
use engine::state::{Run, RunStatus};
use engine::{Command, Reply, Timestamp};
use proto::v1;

use super::hosts::LookupPurpose;
use super::scope::Object;
use super::{Operators, fill, is_filled, not_found, page, parse};
use crate::api::convert::{self, Detail};
use crate::error::{ApiError, invalid};

/// The most hosts by which a list of runs is filtered.
const FILTER_HOSTS_MAX: usize = 100;
/// The statuses that runs in the archive have.
const ENDS: [RunStatus; 3] = [RunStatus::Succeeded, RunStatus::Failed, RunStatus::Cancelled];

/// The hash that a request demands of its plan. None: any plan will do.
pub(super) fn expected_hash(plan_sha256: &str) -> Result<Option<Digest>, ApiError> {
    match plan_sha256 {
        "" => Ok(None),
        hash => parse("plan_sha256", hash).map(Some),
    }
}

impl Operators {
    pub(super) async fn start_run(
        &self,
        operator: String,
        asked: v1::StartRunRequest,
    ) -> Result<v1::StartRunReply, ApiError> {
        let expected = expected_hash(&asked.plan_sha256)?;
        let incident = Some(&asked.incident_id).filter(|id| !id.is_empty());
        let incident = incident.map(|id| id.parse::<IncidentId>()).transpose()?;
        if let Some(id) = incident {
            self.refuse_archived_incident(&operator, id).await?;
        }
        let run = v1::PlanRunRequest {
            playbook: asked.playbook,
            playbook_yaml: asked.playbook_yaml,
            inputs_json: asked.inputs_json,
            break_glass: asked.break_glass,
            edr_connection: asked.edr_connection,
            wait_offline_ms: asked.wait_offline_ms,
            continues: asked.continues,
        };
        let request = super::request(&asked.request_id)?;
        let failed = self.failed_run(&operator, run.continues.as_ref()).await?;
        let incident = incident.or(failed.as_ref().and_then(|failed| failed.incident));
        let continues = failed.map(|failed| failed.continues);
        let plan = self.make_plan(operator.clone(), run, request).await?;
        self.start_planned(operator, &asked.request_id, plan, expected, incident, continues)
            .await
    }

    /// Starts the run of a plan, unless its hash differs from the expected one.
    pub(super) async fn start_planned(
        &self,
        operator: String,
        request_id: &str,
        plan: Plan,
        expected: Option<Digest>,
        incident: Option<IncidentId>,
        continues: Option<Continues>,
    ) -> Result<v1::StartRunReply, ApiError> {
        let warnings = plan.warning_texts();
        let mut start = plan.start(self.control.raft().new_run_id(), expected);
        (start.incident, start.continues) = (incident, continues);
        let command = Command::StartRun(Box::new(start));
        let run = match self.submit(operator, request_id, command).await? {
            Reply::RunStarted { run } => run,
            other => {
                return Err(ApiError::Internal(format!(
                    "unexpected reply to the start of a run: {other:?}"
                )));
            }
        };
        self.describe_start(run, incident, warnings).await
    }

    pub(super) async fn describe_start(
        &self,
        run: RunId,
        incident: Option<IncidentId>,
        warnings: Vec<String>,
    ) -> Result<v1::StartRunReply, ApiError> {
        // A repeated request is answered with the first one's run, whatever was resolved this time.
        let read = |state: &engine::State| {
            let run = state.run(&run)?;
            Some((run.manifest_hash, run.plan_hash, convert::targets(run)))
        };
        // None of this changes, so any state that has the run will do.
        let started = match self.control.local(read) {
            None => self.history().query_run(run, read).await?,
            started => started,
        };
        let (manifest_hash, plan_hash, targets) = started.ok_or_else(|| not_found("run", run))?;
        Ok(v1::StartRunReply {
            run_id: run.to_string(),
            manifest_sha256: manifest_hash.to_string(),
            targets,
            warnings,
            plan_sha256: convert::hash(plan_hash),
            incident_id: incident.map(|id| id.to_string()).unwrap_or_default(),
        })
    }

    pub(super) async fn list_runs(
        &self,
        operator: String,
        asked: v1::ListRunsRequest,
    ) -> Result<v1::ListRunsReply, ApiError> {
        let before: Option<RunId> = match asked.before_id.as_str() {
            "" => None,
            id => Some(parse("before_id", id)?),
        };
        if asked.hosts.len() > FILTER_HOSTS_MAX {
            return Err(invalid("hosts", format!("name at most {FILTER_HOSTS_MAX} hosts")));
        }
        let mut hosts = Vec::new();
        for name in &asked.hosts {
            self.check_scope(&operator, Object::Host(name.clone())).await?;
            hosts.push(self.agent_named(name, LookupPurpose::Looking).await?);
        }
        let is_wanted = |run: &&Run| {
            let is_target = |host| run.targets.values().any(|set| set.position(host).is_some());
            let is_status = |status: &String| status == run.status_name();
            // The looks of a watch come every few minutes, and would bury the runs of people.
            let is_look = run.requester == engine::Actor::Leader.to_string() && run.is_inquiry();
            (!is_look || asked.with_internal || !asked.statuses.is_empty())
                && (asked.playbook.is_empty() || run.manifest().playbook == asked.playbook)
                && (!asked.active_only || !run.status.is_end())
                && (asked.statuses.is_empty() || asked.statuses.iter().any(is_status))
                && run.created_at.0 >= asked.since_ms
                && (asked.until_ms == 0 || run.created_at.0 < asked.until_ms)
                && (hosts.is_empty() || hosts.iter().any(is_target))
        };
        let (statuses, until_ms, targets) = (asked.statuses.clone(), asked.until_ms, hosts.clone());
        let playbook = asked.playbook.clone();
        let may_be_wanted = move |run: &RunHeader<'_>| {
            (playbook.is_empty() || run.playbook == playbook)
                && (statuses.is_empty() || statuses.iter().any(|status| status == run.status))
                && (until_ms == 0 || run.created_at.0 < until_ms)
                && (targets.is_empty() || targets.iter().any(|host| run.may_target(host)))
        };
        let (state, since) = (self.history().current().await?, Timestamp(asked.since_ms));
        let mut pages = self.history().runs(state, before, since, may_be_wanted);
        let is_end = |status: &String| ENDS.iter().any(|end| end.as_str() == status);
        if asked.active_only || !(asked.statuses.is_empty() || asked.statuses.iter().any(is_end)) {
            pages = pages.without_archive();
        }
        let (now, limit) = (self.control.raft().now(), page(asked.limit));
        let (mut runs, weigh) = (Vec::new(), |run: &v1::Run| 512 + 256 * run.steps.len());
        while !is_filled(&runs, limit, weigh)
            && let Some(page) = pages.next().await?
        {
            let wanted = page.runs().filter(is_wanted);
            let wanted = wanted.filter(|run| page.state.view_of(&operator).has_run(run));
            let listed = wanted.map(|run| convert::run(&page.state, run, &operator, Detail::Listed, now));
            runs.extend(listed.take(limit + 1 - runs.len()));
        }
        let (runs, is_more) = fill(runs.into_iter(), limit, weigh);
        let last = runs.last().filter(|_| is_more);
        Ok(v1::ListRunsReply {
            next_before_id: last.map(|run| run.id.clone()).unwrap_or_default(),
            runs,
            filtered: true,
        })
    }

    pub(super) async fn get_run(
        &self,
        operator: String,
        asked: v1::GetRunRequest,
    ) -> Result<v1::Run, ApiError> {
        let id: RunId = parse("id", &asked.id)?;
        let now = self.control.raft().now();
        let found = self.history().query_run(id, |state| {
            let run = state.run(&id)?;
            let detail = if asked.without_targets {
                Detail::WithoutTargets
            } else {
                Detail::Full
            };
            Some(convert::run(state, run, &operator, detail, now))
        });
        let found = found.await?;
        found.ok_or_else(|| not_found("run", id))
    }

    pub(super) async fn list_tasks(
        &self,
        operator: String,
        asked: v1::ListTasksRequest,
    ) -> Result<v1::ListTasksReply, ApiError> {
        let id: RunId = parse("run_id", &asked.run_id)?;
        let reply = self.history().query_run(id, |state| {
            let run = state.run(&id).ok_or_else(|| not_found("run", id))?;
            let steps = match asked.step.as_str() {
                "" => 0..run.steps.len() as u16,
                name => {
                    let number = run.step_number(name).ok_or_else(|| not_found("step", name))?;
                    number..number + 1
                }
            };
            // `after` counts tasks over all the steps that are asked for.
            let tasks = steps
                .flat_map(|step| state.tasks(&id, step, 0))
                .skip(asked.after as usize);
            let weigh = |task: &v1::Task| {
                let runs = 40 * task.run_ids.len();
                256 + runs + task.output_json.len() + task.error_message.len() + task.item_json.len()
            };
            let (tasks, is_more) = fill(
                tasks.map(|task| convert::task(state, run, &operator, &task)),
                page(asked.limit),
                weigh,
            );
            let next_after = if is_more {
                asked.after + tasks.len() as u32
            } else {
                0
            };
            Ok(v1::ListTasksReply { tasks, next_after })
        });
        reply.await?
    }
}
