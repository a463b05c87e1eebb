//! `incident rollback`: one plan and one confirmation for the rollbacks of all runs of an incident.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::view::{Consequence, RollbackStatus, RunStatus};
use client::{Api, Client, request_id};
use proto::v1;
use serde::{Deserialize, Serialize};

use crate::{
    commands::rollback::{confirm_tasks, is_empty, plan, show_consequences},
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, plural, print_stderr},
};

/// The hosts that a line of the plan names.
const HOSTS_SHOWN: usize = 10;
const POLL_EVERY: Duration = Duration::from_millis(200);
/// After so many polls of one run, the operator learns which run it is.
const QUIET_POLLS: u32 = 25;

#[derive(Default, Serialize)]
struct Outcome {
    rolled_back: Vec<String>,
    /// By run, with the reason.
    not_rolled_back: BTreeMap<String, String>,
}

/// The parameters of a task that rolls back child runs.
#[derive(Deserialize)]
struct ChildRuns {
    runs: Vec<String>,
}

pub(super) async fn run(
    out: Output,
    client: &mut Client,
    id: String,
    reason: &str,
    confirm: bool,
) -> Result<u8> {
    let incident = client
        .call(Api::get_incident, &v1::GetIncidentRequest { id })
        .await?;
    let runs = incident.top_runs.ok_or_else(|| {
        CliError::new(
            exit_codes::REFUSED,
            "the coordinator is too old to roll back a whole incident",
        )
        .with_hint("upgrade it, or use `cordon run rollback` for each run")
    })?;
    check_role(client).await?;
    let (mut plans, mut outcome, mut awaited) = (Vec::new(), Outcome::default(), Vec::new());
    for run in runs.ids.into_iter().rev() {
        let known = get(client, &run).await?;
        let is_active = !RunStatus::of(&known.status).is_end();
        // An earlier rollback that is under way, or has failed, belongs in the answer too.
        if matches!(
            RollbackStatus::of(&known.rollback),
            RollbackStatus::Running | RollbackStatus::Failed
        ) {
            awaited.push(run);
            continue;
        }
        match plan(client, &run).await {
            Ok(plan) if is_empty(&plan) && !is_active => {}
            Ok(plan) => plans.push((run, plan)),
            Err(error) => outcome.refused(run, error)?,
        }
    }
    let undos = with_child_runs(client, &plans).await?;
    if out.format == Format::Table && !plans.is_empty() {
        out.one(&plan_text(out, undos.iter()), &())?;
    }
    let consequences = plans.iter().flat_map(|(_, plan)| &plan.consequences);
    show_consequences(
        out.format == Format::Table,
        &Vec::from_iter(consequences.map(Consequence::new)),
    );
    if !confirm && !plans.is_empty() {
        let done = undos.iter().filter(|undo| !undo.action.is_empty());
        confirm_tasks(done.map(|undo| undo.tasks_total).sum())?;
    }
    for (run, shown) in plans {
        match begin(client, &run, &shown, reason).await {
            Ok(()) => awaited.push(run),
            Err(error) => outcome.refused(run, error)?,
        }
    }
    for run in awaited {
        outcome.add(ended(client, &run).await?);
    }
    let mut lines = vec![format!(
        "Rolled back: {}.\n",
        plural(outcome.rolled_back.len() as u32, "run")
    )];
    let left = outcome.not_rolled_back.iter();
    lines.extend(left.map(|(run, why)| format!("NOT fully rolled back: run {run}: {}\n", clean(why))));
    if !outcome.not_rolled_back.is_empty() {
        lines.push(
            "Their other steps may have been undone. `cordon active` shows what is still in force.\n"
                .to_owned(),
        );
    }
    out.one(&lines.concat(), &outcome)?;
    Ok(if outcome.not_rolled_back.is_empty() {
        exit_codes::OK
    } else {
        exit_codes::FAILED
    })
}

/// The steps of these plans, and those of the runs that they roll back. Hosts that a scan has found are only in the latter.
async fn with_child_runs(
    client: &mut Client,
    plans: &[(String, v1::PlanRollbackReply)],
) -> Result<Vec<v1::Undo>> {
    let mut seen = BTreeSet::from_iter(plans.iter().map(|(run, _)| run.clone()));
    let mut pending = Vec::from_iter(plans.iter().flat_map(|(_, plan)| plan.undo.clone()));
    let mut all = Vec::new();
    while let Some(undo) = pending.pop() {
        for task in undo
            .tasks
            .iter()
            .filter(|_| undo.action == engine::planner::ROLLBACK)
        {
            let children: ChildRuns = serde_json::from_str(&task.parameters_json).map_err(|error| {
                CliError::new(
                    exit_codes::INTERNAL,
                    format!("the preview of a rollback cannot be read: {error}"),
                )
            })?;
            for run in children.runs.into_iter().filter(|run| seen.insert(run.clone())) {
                match plan(client, &run).await {
                    Ok(plan) => pending.extend(plan.undo),
                    Err(error) if error.exit_code == exit_codes::REFUSED => {
                        crate::commands::warn(&[error.what]);
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        all.push(undo);
    }
    Ok(all)
}

/// Everybody may read the plans, so without this a person would be refused only after confirming them all.
async fn check_role(client: &mut Client) -> Result<()> {
    let caller = client.call(Api::who_am_i, &v1::WhoAmIRequest {}).await?;
    let request = v1::TestPolicyRequest {
        operator_id: caller.user.unwrap_or_default().id,
        rpc: "RollbackRun".to_owned(),
        ..Default::default()
    };
    let verdict = client.call(Api::test_policy, &request).await?;
    match verdict.allowed {
        true => Ok(()),
        false => Err(CliError::new(exit_codes::DENIED, verdict.why)),
    }
}

impl Outcome {
    /// One run that cannot be undone must not keep the others from it. Any other error ends the command.
    fn refused(&mut self, run: String, error: CliError) -> Result<()> {
        if error.exit_code != exit_codes::REFUSED {
            return Err(error);
        }
        self.not_rolled_back.insert(run, error.what);
        Ok(())
    }

    fn add(&mut self, run: v1::Run) {
        let why = match RollbackStatus::of(&run.rollback) {
            RollbackStatus::Succeeded | RollbackStatus::Nothing | RollbackStatus::NotAsked => {
                return self.rolled_back.push(run.id);
            }
            RollbackStatus::Incomplete => format!("nothing undoes {}", run.not_undone.join(", ")),
            _ => "its rollback has failed; `cordon run explain` says why".to_owned(),
        };
        self.not_rolled_back.insert(run.id, why);
    }
}

/// Begins the rollback of a run, unless that would undo steps which were not shown.
async fn begin(client: &mut Client, run: &str, shown: &v1::PlanRollbackReply, reason: &str) -> Result<()> {
    let shown = Vec::from_iter(shown.undo.iter().map(|undo| undo.step.clone()));
    if !RunStatus::of(&get(client, run).await?.status).is_end() {
        let request = v1::CancelRunRequest {
            run_id: run.to_owned(),
            reason: reason.to_owned(),
            request_id: request_id(),
            rollback: true,
            shown: shown.clone(),
        };
        let cancelled = client.call(Api::cancel_run, &request).await;
        // The run may have ended just now.
        if cancelled.is_ok() || !RunStatus::of(&get(client, run).await?.status).is_end() {
            return Ok(cancelled.map(drop)?);
        }
    }
    let now = plan(client, run).await?;
    if let Some(new) = now.undo.iter().find(|undo| !shown.contains(&undo.step)) {
        let what = format!(
            "its step {} began after the preview was shown; run this command again",
            new.step
        );
        return Err(CliError::new(exit_codes::REFUSED, what));
    }
    if !is_empty(&now) {
        let request = v1::RollbackRunRequest {
            run_id: run.to_owned(),
            reason: reason.to_owned(),
            plan_sha256: now.plan_sha256,
            revision: now.revision,
            request_id: request_id(),
        };
        client.call(Api::rollback_run, &request).await?;
    }
    Ok(())
}

async fn ended(client: &mut Client, id: &str) -> Result<v1::Run> {
    let mut polls = 0_u32;
    loop {
        let run = get(client, id).await?;
        if RunStatus::of(&run.status).is_end() {
            return Ok(run);
        }
        polls += 1;
        if polls == QUIET_POLLS {
            print_stderr(format_args!(
                "Waiting for run {id}. It may need an approval or a host: see `cordon approval list` and `cordon run explain`. \
                 The rollbacks go on if you stop this command."
            ));
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}

async fn get(client: &mut Client, id: &str) -> Result<v1::Run> {
    let request = v1::GetRunRequest {
        id: id.to_owned(),
        without_targets: true,
    };
    Ok(client.call(Api::get_run, &request).await?)
}

/// A line for each kind of step that is undone.
fn plan_text<'a>(out: Output, undos: impl Iterator<Item = &'a v1::Undo>) -> String {
    let mut kinds = BTreeMap::<_, (u32, BTreeSet<&str>)>::new();
    for undo in undos {
        let by = if undo.action.is_empty() {
            "nothing"
        } else {
            &undo.action
        };
        let (tasks, hosts) = kinds.entry((&undo.step, by)).or_default();
        *tasks += undo.tasks_total;
        hosts.extend(
            undo.tasks
                .iter()
                .map(|task| task.agent_id.as_str())
                .filter(|host| !host.is_empty()),
        );
    }
    let rows = Vec::from_iter(kinds.into_iter().map(|((step, by), (tasks, hosts))| {
        let more = (hosts.len() > HOSTS_SHOWN).then_some("...");
        let named = Vec::from_iter(hosts.into_iter().take(HOSTS_SHOWN).chain(more));
        [step.clone(), by.to_owned(), tasks.to_string(), named.join(", ")]
    }));
    match rows.is_empty() {
        true => "There is nothing to undo. The active runs are cancelled.\n".to_owned(),
        false => out.wrapped(&rows, ["undoes", "by", "tasks", "hosts"], Clone::clone),
    }
}
