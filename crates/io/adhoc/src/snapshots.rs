//! The snapshots that a restore would take. Only a host can read its repository, so a run of `backup.plan` asks it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use catalogue::{
    Json,
    backup::{Planned, Snapshot},
};
use client::{
    Api, Client, Result, request_id,
    view::{HostSnapshots, Plan, PlannedRestore, PlannedStep, Run},
    words::named,
};
use proto::v1::{CancelRunRequest, GetRunRequest};
use serde_json::{Map, Value};
use tokio::time::{Instant, sleep};

use crate::{
    inputs::Inputs,
    job::Job,
    parameters,
    results::{Answer, Outcome, Results},
    view::View,
};

/// The action that restores.
pub const RESTORE: &str = "backup.restore";
/// The parameter of a restore, and the output of `backup.plan`, that names snapshots.
pub const SNAPSHOTS: &str = "snapshots";
const LOOK: &str = "backup.plan";
/// The parameters by which a host chooses its snapshots.
const CHOICE: [&str; 4] = ["point", "paths", "repository", "outdated"];
/// How long a host has to answer for a plan. The cluster then ends the task, even if the client is gone.
const ANSWER_WAIT: Duration = Duration::from_secs(8);
/// The time that the cluster gets to end the run after that.
const GRACE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(200);
/// The most hosts that a plan asks for one step. Each of them reads from a backup server.
const HOSTS_MAX: usize = 200;
/// The most runs that one plan starts.
const RUNS_MAX: usize = 8;

/// What hosts are asked for one step. Steps with equal questions share a run.
#[derive(PartialEq)]
struct Question {
    with: Map<String, Value>,
    hosts: Vec<String>,
}

/// The job that asks hosts which snapshots a restore with these parameters would take.
///
/// # Errors
/// The parameters do not fit the action.
pub fn job(restore: &Map<String, Value>) -> Result<Job> {
    Job::action("restore-look", parameters::action(LOOK)?, choice(restore))
}

/// What one host answered to a [`job`].
pub fn of_host<'a>(host: &str, answers: impl IntoIterator<Item = &'a Answer>) -> HostSnapshots {
    match answers.into_iter().find(|answer| answer.agent_id == host) {
        Some(answer) if matches!(answer.outcome, Outcome::Done | Outcome::Partial) => {
            match Planned::from_json(&answer.output) {
                Ok(Planned {
                    snapshots, skipped, ..
                }) => HostSnapshots {
                    agent_id: host.to_owned(),
                    snapshots,
                    skipped,
                    problem: String::new(),
                },
                Err(error) => without_answer(host, &format!("its answer cannot be read: {error}")),
            }
        }
        Some(answer) if !answer.problem.is_empty() => without_answer(host, &answer.problem),
        _ => without_answer(host, "it has no answer"),
    }
}

/// One line for each snapshot of a host.
pub fn lines(host: &HostSnapshots) -> impl Iterator<Item = String> {
    let restored = host.snapshots.iter().map(|snapshot| ("restores", snapshot));
    let skipped = host.skipped.iter().map(|snapshot| ("skips", snapshot));
    restored
        .chain(skipped)
        .map(|(verb, snapshot)| format!("{} {verb} {}", host.agent_id, describe(snapshot)))
}

/// Adds the snapshots to each step that restores, or the reason why they are not known. A plan without such a step
/// starts nothing. The runs start in the incident, unless its id is empty.
pub async fn add_to_plan(client: &mut Client, plan: &mut Plan, incident_id: &str) {
    let questions = sort_steps(plan);
    // All runs start before the first wait, so that the waits do not add up.
    let mut started = Vec::new();
    for (question, _) in &questions {
        started.push(start(client, question, &plan.offline, incident_id).await);
    }
    let give_up = Instant::now() + ANSWER_WAIT + GRACE;
    for ((question, steps), run_id) in questions.iter().zip(started) {
        let restore = collect(client, question, &plan.offline, run_id, give_up).await;
        for &at in steps {
            plan.steps[at].restores = Some(restore.clone());
        }
    }
}

/// Asks hosts which snapshots a restore with these parameters would take, within the limits of a plan.
pub async fn ask(
    client: &mut Client,
    with: Map<String, Value>,
    hosts: Vec<String>,
    offline: &[String],
) -> PlannedRestore {
    let question = Question { with, hosts };
    let started = start(client, &question, offline, "").await;
    collect(
        client,
        &question,
        offline,
        started,
        Instant::now() + ANSWER_WAIT + GRACE,
    )
    .await
}

/// The hosts that named no snapshots, in one line for each cause.
pub fn problems(restore: &PlannedRestore) -> Vec<String> {
    let mut missing: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for host in restore.hosts.iter().filter(|host| !host.problem.is_empty()) {
        missing.entry(&host.problem).or_default().push(&host.agent_id);
    }
    missing
        .iter()
        .map(|(problem, hosts)| format!("{} named no snapshots: {problem}", named(hosts)))
        .collect()
}

/// Like [`add_to_plan`], for a caller that must not start runs. `why` is the reason that the plan gives.
pub fn add_without_asking(plan: &mut Plan, why: &str) {
    for at in sort_steps(plan).into_iter().flat_map(|(_, steps)| steps) {
        plan.steps[at].restores = Some(unknown(why));
    }
}

/// Says the snapshots of each step that restores. Each paragraph begins with an empty line.
pub fn say(plan: &Plan, say: &mut impl FnMut(String)) {
    for step in &plan.steps {
        let Some(restore) = &step.restores else { continue };
        say(String::new());
        if !restore.unknown.is_empty() {
            say(format!(
                "{}: the snapshots are not known: {}.",
                step.name, restore.unknown
            ));
            continue;
        }
        let is_everywhere = step.when.is_empty() && step.each.is_none() && step.left_out.is_empty();
        let but = if is_everywhere {
            ""
        } else {
            " (the step may leave out some of these hosts)"
        };
        say(format!("{}: the snapshots as of now{but}:", step.name));
        for line in restore.hosts.iter().flat_map(lines).chain(problems(restore)) {
            say(format!("  {line}"));
        }
        if restore.hosts.iter().any(|host| !host.snapshots.is_empty()) {
            say("  The run chooses again: a newer backup from before `point` takes their place.".to_owned());
        }
    }
}

/// Marks the restores for which no host can be asked. Returns the questions of the others, each with the positions of
/// its steps.
fn sort_steps(plan: &mut Plan) -> Vec<(Question, Vec<usize>)> {
    let mut questions: Vec<(Question, Vec<usize>)> = Vec::new();
    for at in 0..plan.steps.len() {
        let why = match question(plan, &plan.steps[at]) {
            Ok(None) => continue,
            Ok(Some(question)) => {
                if let Some((_, steps)) = questions.iter_mut().find(|(other, _)| *other == question) {
                    steps.push(at);
                    continue;
                }
                if questions.len() < RUNS_MAX {
                    questions.push((question, vec![at]));
                    continue;
                }
                format!("a plan asks about at most {RUNS_MAX} different restores")
            }
            Err(why) => why,
        };
        plan.steps[at].restores = Some(unknown(why));
    }
    questions
}

/// None: the step restores nothing, or its parameters show the snapshots. The error says why no host can be asked.
fn question(plan: &Plan, step: &PlannedStep) -> std::result::Result<Option<Question>, String> {
    if step.kind != "do" || step.action != RESTORE || step.tasks == Some(0) {
        return Ok(None);
    }
    if step.runs_on != "agent" {
        return Err("the system behind the connection chooses the backup".to_owned());
    }
    let set = plan.targets.iter().find(|set| set.name == step.target_set);
    let Some(set) = set.filter(|set| !set.agent_ids.is_empty()) else {
        return Ok(None);
    };
    let own = step.parameters.value();
    let with = match &own[SNAPSHOTS] {
        Value::Null => own.clone(),
        given if is_known(given) => return Ok(None),
        // The restore takes exactly what that step names, so that step's parameters decide.
        given => source(plan, given)
            .ok_or("only the run knows `snapshots`")?
            .parameters
            .value(),
    };
    let with = with.as_object().map(choice).unwrap_or_default();
    let open = with.iter().filter(|(_, value)| !is_known(value));
    let open: Vec<String> = open.map(|(name, _)| format!("`{name}`")).collect();
    if !open.is_empty() {
        return Err(format!("only the run knows {}", open.join(" and ")));
    }
    let hosts = set.agent_ids.clone();
    Ok(Some(Question { with, hosts }))
}

/// The step of `backup.plan` whose snapshots an expression passes on whole. The expression must read no other step.
fn source<'a>(plan: &'a Plan, snapshots: &Value) -> Option<&'a PlannedStep> {
    let written = snapshots.as_str()?;
    let read = written.split("steps.").skip(1);
    let mut read: BTreeSet<&str> = read.filter_map(|rest| rest.split('.').next()).collect();
    let name = read.pop_first().filter(|_| read.is_empty())?;
    let (_, rest) = written.rsplit_once(&format!("steps.{name}.here.output.{SNAPSHOTS}"))?;
    let step = plan.steps.iter().find(|step| step.name == name)?;
    (step.action == LOOK && !rest.starts_with(['.', '['])).then_some(step)
}

/// A plan shows what only the run knows as `${...}`.
fn is_known(value: &Value) -> bool {
    !value.to_string().contains("${")
}

fn choice(restore: &Map<String, Value>) -> Map<String, Value> {
    let mut with = restore.clone();
    with.retain(|name, value| CHOICE.contains(&name.as_str()) && !value.is_null());
    with
}

/// Returns the id of the run. None: all hosts are offline.
async fn start(
    client: &mut Client,
    question: &Question,
    offline: &[String],
    incident_id: &str,
) -> Result<Option<String>> {
    let hosts = asked(question, offline);
    if hosts.is_empty() {
        return Ok(None);
    }
    let mut job = job(&question.with)?;
    job.set_hosts(hosts);
    job.end_tasks_within(ANSWER_WAIT.as_secs() * 1_000);
    let source = job.source();
    let request = crate::start::Request {
        inputs_json: Inputs::from(job.inputs).to_json(source.yaml())?,
        source,
        incident_id: incident_id.to_owned(),
        ..Default::default()
    };
    let started = request.start(client, String::new(), request_id()).await?;
    Ok(Some(started.run_id))
}

fn asked(question: &Question, offline: &[String]) -> Vec<String> {
    let offline: BTreeSet<&String> = offline.iter().collect();
    let online = question.hosts.iter().filter(|host| !offline.contains(host));
    online.take(HOSTS_MAX).cloned().collect()
}

async fn collect(
    client: &mut Client,
    question: &Question,
    offline: &[String],
    started: Result<Option<String>>,
    give_up: Instant,
) -> PlannedRestore {
    let run_id = match started {
        Ok(run_id) => run_id,
        Err(error) => return unknown(format!("the hosts could not be asked: {error}")),
    };
    let mut answers = Vec::new();
    if let Some(id) = &run_id {
        match wait(client, id, give_up).await {
            Ok(results) => answers.extend(results.answers().map(mark_late)),
            Err(error) => {
                return PlannedRestore {
                    run_id: id.clone(),
                    ..unknown(format!("the answers of the hosts could not be read: {error}"))
                };
            }
        }
    }
    let asked = asked(question, offline);
    let offline: BTreeSet<&String> = offline.iter().collect();
    let hosts = question.hosts.iter().map(|host| {
        if offline.contains(host) {
            without_answer(host, "offline")
        } else if asked.contains(host) {
            of_host(host, &answers)
        } else {
            without_answer(host, &format!("a plan asks at most {HOSTS_MAX} hosts"))
        }
    });
    PlannedRestore {
        unknown: String::new(),
        run_id: run_id.unwrap_or_default(),
        hosts: hosts.collect(),
    }
}

/// Waits for the end of the run, and cancels a run that is held up, as by a pause.
async fn wait(client: &mut Client, id: &str, give_up: Instant) -> Result<Results> {
    let request = GetRunRequest {
        id: id.to_owned(),
        ..GetRunRequest::default()
    };
    let run = loop {
        let run = Run::new(&client.call(Api::get_run, &request).await?);
        if run.ended_at_ms != 0 || Instant::now() >= give_up {
            break run;
        }
        sleep(POLL).await;
    };
    let is_active = run.ended_at_ms == 0;
    let results = Results::load(client, run, None, &View::default()).await;
    if is_active {
        let request = CancelRunRequest {
            run_id: id.to_owned(),
            reason: "the plan that asked no longer waits".to_owned(),
            request_id: request_id(),
            ..CancelRunRequest::default()
        };
        // The run may have ended meanwhile. If not, its own time limit ends it.
        let _ = client.call(Api::cancel_run, &request).await;
    }
    results
}

/// The usual words for a missing answer promise that it may still come.
fn mark_late(answer: &Answer) -> Answer {
    let mut answer = answer.clone();
    if matches!(answer.outcome, Outcome::Pending | Outcome::Silent) || answer.has_timed_out {
        answer.problem = format!("it did not answer within {}s", ANSWER_WAIT.as_secs());
    }
    answer
}

fn unknown(why: impl Into<String>) -> PlannedRestore {
    PlannedRestore {
        unknown: why.into(),
        ..PlannedRestore::default()
    }
}

fn without_answer(host: &str, problem: &str) -> HostSnapshots {
    HostSnapshots {
        agent_id: host.to_owned(),
        problem: problem.to_owned(),
        ..HostSnapshots::default()
    }
}

fn describe(snapshot: &Snapshot) -> String {
    let Snapshot { id, time, .. } = snapshot;
    let age = snapshot.age.as_deref().unwrap_or_default();
    let paths = snapshot.paths.as_deref().unwrap_or_default().join(" ");
    let more = match snapshot.more_paths {
        Some(more @ 1..) => format!(" and {more} more"),
        _ => String::new(),
    };
    format!("the snapshot {id:.8} of {time}, {age} old: {paths}{more}")
}

#[cfg(test)]
mod tests {
    use proto::v1;
    use serde_json::json;

    use super::*;

    /// The question of a restore that follows a step `backups` with the point `early`.
    fn check(with: &Value) -> std::result::Result<Option<Value>, String> {
        let step = |name: &str, action: &str, with: &Value| v1::PlannedStep {
            name: name.to_owned(),
            kind: "do".to_owned(),
            action: action.to_owned(),
            runs_on: "agent".to_owned(),
            parameters_json: with.to_string(),
            ..v1::PlannedStep::default()
        };
        let plan = Plan::new(&v1::Plan {
            hosts: vec![v1::PlannedHost::default()],
            targets: vec![v1::PlannedSet {
                name: String::new(),
                hosts: vec![0],
            }],
            steps: vec![
                step("backups", LOOK, &json!({"point": "early"})),
                step("restore", RESTORE, with),
            ],
            ..v1::Plan::default()
        });
        Ok(question(&plan, &plan.steps[1])?.map(|question| question.with["point"].clone()))
    }

    #[test]
    fn snapshots_are_asked_for_with_the_parameters_that_choose_them() {
        let given = |snapshots: Value| check(&json!({"point": "late", "snapshots": snapshots}));
        assert_eq!(given(Value::Null), Ok(Some(json!("late"))));
        assert_eq!(given(json!([{"id": "a"}])), Ok(None));
        for whole in [
            "${steps.backups.here.output.snapshots}",
            "${steps.backups.here.status == 'succeeded' ? steps.backups.here.output.snapshots : []}",
        ] {
            assert_eq!(given(json!(whole)), Ok(Some(json!("early"))));
        }
        for other in [
            "${inputs.snapshots[target.id]}",
            "${steps.backups.here.output.snapshots.filter(s, s.id != 'a')}",
            "${steps.pick.output.own ? [] : steps.backups.here.output.snapshots}",
        ] {
            assert_eq!(given(json!(other)), Err("only the run knows `snapshots`".into()));
        }
        let open = check(&json!({"point": "late", "paths": ["/srv/${target.id}"]}));
        assert_eq!(open, Err("only the run knows `paths`".into()));
    }
}
