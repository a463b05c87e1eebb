//! `contain.propose`: stores a proposal as evidence, and gives it to its incident.

use catalogue::contain::{DISABLE_ACCESS_KEY, Item, Proposed, Round};
use catalogue::measure::Kind;
use catalogue::table::timeline::Record;
use connect::{CallError, codes};
use contain::{Gaps, Survey};
use engine::State;
use engine::command::attack::AttackCommand;
use engine::state::Run;
use engine::state::incidents::{Incident, WayStatus};
use serde_json::json;
use tokio::task::block_in_place;

use super::by_host;
use crate::actions::answers::{of_run, read_list};
use crate::actions::incident::records::{self, File};
use crate::actions::trace::{incident_for, kept_story, run_of};
use crate::actions::{Context, Task};

pub(in crate::actions) async fn propose(context: &Context, task: &Task<'_>) -> Result<Proposed, CallError> {
    let Round { incident, finish } = task.parse()?;
    let state = Box::new(context.control.local(State::clone));
    let run = run_of(&state, task)?;
    let view = state.view_of_step(run, task.assignment.key.task.step);
    let incident = incident_for(&state, run, &view, &incident)?;
    context.evidence.check_room().map_err(|error| {
        let why = format!("a plan and its story are kept as evidence, but {error}. Free some space. `cordon isolate` works without it");
        CallError::failed(codes::REFUSED, why)
    })?;
    let story = kept_story(context, incident, &view).await?;
    let (_, story) = story.filter(|_| !incident.attack.is_corrected()).ok_or_else(|| {
        let id = incident.id;
        CallError::failed(
            codes::REFUSED,
            format!("{id} has no story that is up to date: run `cordon trace {id}`"),
        )
    })?;
    let affected = state
        .hosts_of_incident(incident)
        .into_iter()
        .map(ToString::to_string);
    let mut asked = contain::questions(&story, affected);
    // A host that was revoked since can get no task.
    let is_target = |host: &String| {
        let agent = host.parse().ok().and_then(|id| state.agent(&id));
        agent.is_some_and(|agent| agent.revoked.is_none() && view.has_host(&agent.id))
    };
    let gone = Vec::from_iter(asked.hosts.extract_if(.., |host| !is_target(host)));
    asked.files.retain(|files| is_target(&files.host));
    if finish {
        let mut survey = read_survey(context, &state, run, asked.hosts.clone()).await?;
        for host in gone.iter().filter(|host| story.hosts.contains(host)) {
            survey.gaps.add("everything", "no_agent", host);
        }
        let mut proposal = block_in_place(|| contain::propose(&story, &survey, run.created_at.0));
        proposal.items.retain(|item| !is_in_force(&state, incident, item));
        proposal.files.retain(|files| is_target(&files.host));
        proposal.gaps.extend(
            (!view.is_whole_fleet())
                .then(|| format!("The hosts outside the scope of {} were not asked.", run.requester)),
        );
        let file = File {
            submission: "incident-proposal",
            stem: format!("{}-proposal", incident.id),
            format: report::Format::Json,
            owner: state.scoped_requester(run.id).map(str::to_owned),
        };
        let sha256 = records::store(context, file, json!(proposal).to_string().into_bytes()).await?;
        context
            .submit(AttackCommand::Proposed(run.id, sha256).about(incident.id))
            .await?;
        asked.proposal = Some(sha256.to_string());
    }
    Ok(asked)
}

/// Whether an earlier plan has blocked this address or disabled this account. Other items exist only while their object does.
fn is_in_force(state: &State, incident: &Incident, item: &Item) -> bool {
    let mut ways = incident
        .attack
        .response
        .iter()
        .flat_map(|response| &response.ways);
    ways.any(|way| {
        way.id == item.id
            && way.is_chosen
            && matches!(
                way.measure,
                Some((Kind::Block | Kind::Account | Kind::Resource, _))
            )
            && (item.hosts.iter()).all(|host| way.hosts.iter().any(|own| own.as_str() == host))
            && state.status_of_way(way, state.now()).0 == WayStatus::Closed
    })
}

async fn read_survey(
    context: &Context,
    state: &State,
    run: &Run,
    hosts: Vec<String>,
) -> Result<Survey, CallError> {
    const CHECK: &str = "the check for implants";
    let (mut gaps, mut findings) = (Gaps::default(), Vec::new());
    match run.judged() {
        None => hosts.iter().for_each(|host| gaps.add(CHECK, "no_answer", host)),
        Some(judged) => {
            for gap in &judged.gaps {
                let what = match values::first_chars(&gap.place, 100) {
                    "" => CHECK.to_owned(),
                    place => format!("{place}, in {CHECK}"),
                };
                gaps.add(&what, &gap.code, &gap.host);
            }
            findings = match judged.whole_list {
                Some(whole) => read_list(context, &whole.sha256, "the findings").await?,
                None => judged.findings,
            };
        }
    }
    let timelines = of_run::<Record>(context, state, run).await?.into_iter();
    let (logins, uses) = timelines.partition(|answer| answer.parameters["equals"]["user"].is_array());
    Ok(Survey {
        access_key_connections: context.connections().providing(DISABLE_ACCESS_KEY),
        accounts: by_host(of_run(context, state, run).await?, "accounts", &mut gaps),
        files: by_host(
            of_run(context, state, run).await?,
            "the intruder's files",
            &mut gaps,
        ),
        processes: by_host(of_run(context, state, run).await?, "processes", &mut gaps),
        startup: by_host(of_run(context, state, run).await?, "jobs and services", &mut gaps),
        keys: by_host(of_run(context, state, run).await?, "authorised keys", &mut gaps),
        uses: by_host(uses, "logs", &mut gaps),
        logins: by_host(logins, "logs", &mut gaps),
        hosts,
        findings,
        gaps,
    })
}
