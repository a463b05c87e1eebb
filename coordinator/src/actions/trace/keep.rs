//! `trace.keep`: stores a story as evidence, and gives it to its incident.

use catalogue::Json;
use catalogue::alert::Raise;
use catalogue::trace::{FOLLOW, Indicator, IndicatorKind, Keep, Kept, Traced, Verdict};
use connect::{CallError, codes};
use engine::State;
use engine::command::attack::{AttackCommand, Story};
use engine::command::incidents::{IncidentId, Observable};
use engine::state::Run;
use engine::state::incidents::Incident;
use triage::Inventory as _;

use super::leads;
use crate::actions::incident::records::{self, File};
use crate::actions::triage::raise_for_run;
use crate::actions::{Context, Task, request_id_of};

/// The title of the alert about each host that an intruder has reached.
const REACHED: &str = "Traced intrusion";

pub(in crate::actions) async fn keep(context: &Context, task: &Task<'_>) -> Result<Kept, CallError> {
    let Keep { incident, step } = task.parse()?;
    let state = Box::new(context.control.local(State::clone));
    let run = super::run_of(&state, task)?;
    let view = state.view_of_step(run, task.assignment.key.task.step);
    let incident = leads::incident_for(&state, run, &view, &incident)?;
    let traced = story_of(context, &state, run, &step).await?;
    let is_intrusion = traced.verdict == Verdict::Intrusion;
    let hosts = traced.hosts.iter().filter(|_| is_intrusion);
    let hosts = Vec::from_iter(hosts.filter_map(|host| host.parse().ok()));
    if !incident.attack.gives_way_to(&hosts) {
        return Ok(Kept { story: None });
    }
    let file = File {
        submission: "incident-story",
        stem: format!("{}-story", incident.id),
        format: report::Format::Json,
        owner: state.scoped_requester(run.id).map(str::to_owned),
    };
    let sha256 = records::store(context, file, traced.to_json().to_string().into_bytes()).await?;
    let command = AttackCommand::Traced {
        story: Story {
            run: run.id,
            sha256,
            verdict: traced.verdict,
            hosts,
        },
        summary: traced.summary.clone(),
        indicators: (traced.indicators.iter().filter(|_| is_intrusion).map(observable)).collect(),
        joins: same_intrusion(&state, incident, &traced),
    };
    context.submit(command.about(incident.id)).await?;
    // Only an open incident with alerts has a score. Alerts can start playbooks anywhere, so no scope may raise them.
    if is_intrusion && incident.alerts.is_some() && incident.closure.is_none() && view.is_whole_fleet() {
        let is_raised = |host: &String| {
            (incident.rows().iter())
                .any(|row| row.is_answer && row.title == REACHED && row.agents.contains(host))
        };
        for host in Vec::from_iter(traced.hosts.iter().filter(|host| !is_raised(host))) {
            let alert = Raise {
                title: REACHED.to_owned(),
                severity: "high".to_owned(),
                host: Some(host.clone()),
                indicator: None,
                malicious: false,
            };
            let request = request_id_of(&format!("{}/reached/{host}", run.id));
            raise_for_run(context, run.id, alert, request).await?;
        }
    }
    Ok(Kept {
        story: Some(sha256.to_string()),
    })
}

/// The output of a step, with all its steps.
async fn story_of(context: &Context, state: &State, run: &Run, name: &str) -> Result<Traced, CallError> {
    let no_story = || {
        CallError::failed(
            codes::PARAMETERS,
            format!("`step`: {name} is not a step in which `{FOLLOW}` has told a story"),
        )
    };
    let step = (state.step_number(&run.id, name)).filter(|step| run.kind(*step).1 == Some(FOLLOW));
    let told = step.and_then(|step| {
        serde_json::from_str::<Traced>(state.tasks(&run.id, step, 0).next()?.output()?).ok()
    });
    let mut traced = told.filter(|traced| traced.done).ok_or_else(no_story)?;
    if let Some(whole) = traced.whole_list.take() {
        let sha256 = whole.sha256.parse().map_err(|_| no_story())?;
        let lines = crate::actions::check::read(context, sha256, "the steps of the story").await?;
        let steps: Result<_, _> = serde_json::Deserializer::from_slice(&lines).into_iter().collect();
        (traced.steps, traced.truncated) = (steps.map_err(|_| no_story())?, whole.truncated == Some(true));
    }
    Ok(traced)
}

/// The other open incidents that the story accounts for. As in triage, the same scopes must cover their hosts.
fn same_intrusion(state: &State, incident: &Incident, traced: &Traced) -> Vec<IncidentId> {
    let inventory = state.inventory();
    let audience = |one: &Incident| {
        let named = one.named_hosts().iter().map(ToString::to_string);
        inventory.audience(&Vec::from_iter(
            named.chain(one.rows().iter().flat_map(|row| row.agents.clone())),
        ))
    };
    let others = state.incidents().open().filter(|other| {
        other.id != incident.id
            && trace::accounts_for(traced, &leads::of_alerts(other))
            && audience(other) == audience(incident)
    });
    others.map(|other| other.id).collect()
}

fn observable(indicator: &Indicator) -> Observable {
    let kind = match indicator.kind {
        IndicatorKind::Address if indicator.value.contains(':') => "ipv6-addr",
        IndicatorKind::Address => "ipv4-addr",
        IndicatorKind::Account => "user-account",
        IndicatorKind::File => "file",
    };
    Observable {
        kind: kind.to_owned(),
        value: indicator.value.clone(),
        name: indicator.host.as_ref().map(|host| format!("on {host}")),
    }
}
