//! `trace.keep`: stores a story as evidence, and gives it to its incident.

use std::collections::BTreeSet;

use catalogue::Json;
use catalogue::alert::Raise;
use catalogue::trace::{Access, FOLLOW, IndicatorKind, Keep, Kept, Standing, Traced, TracedAccount, Verdict};
use connect::{CallError, codes};
use engine::State;
use engine::command::attack::{AttackCommand, Story};
use engine::command::incidents::{IncidentId, Observable};
use engine::state::Run;
use engine::state::incidents::Incident;
use engine::state::people::access::View;
use triage::Inventory as _;

use super::leads;
use crate::actions::incident::records::{self, File};
use crate::actions::triage::raise_for_run;
use crate::actions::{Context, Task, answers, request_id_of};

/// The title of the alert about each host that an intruder has reached.
const REACHED: &str = "Traced intrusion";

pub(in crate::actions) async fn keep(context: &Context, task: &Task<'_>) -> Result<Kept, CallError> {
    let Keep { incident, step } = task.parse()?;
    let state = Box::new(context.control.local(State::clone));
    let run = super::run_of(&state, task)?;
    let view = state.view_of_step(run, task.assignment.key.task.step);
    let incident = leads::incident_for(&state, run, &view, &incident)?;
    let traced = story_of(context, &state, run, &step).await?;
    Box::pin(give_story_as(context, &state, run, &view, incident, traced)).await
}

/// Gives an incident the story of a run that the leader has started.
pub(in crate::actions) async fn give_story(
    context: &Context,
    state: &State,
    run: &Run,
    incident: &Incident,
    traced: Traced,
) -> Result<Kept, CallError> {
    give_story_as(context, state, run, &state.view_of_step(run, 0), incident, traced).await
}

async fn give_story_as(
    context: &Context,
    state: &State,
    run: &Run,
    view: &View<'_>,
    incident: &Incident,
    mut traced: Traced,
) -> Result<Kept, CallError> {
    let innocent = BTreeSet::from_iter(incident.attack.innocent.keys().cloned());
    match kept_story(context, incident, view).await {
        // A story from before a mark or a split has what followed from the innocent step or the other alerts.
        Ok(Some((story, earlier))) if innocent.is_subset(&story.innocent) && !incident.attack.is_split => {
            traced = trace::merge(earlier, traced);
        }
        // A story whose evidence was deleted must not keep the incident from getting a new one.
        Err(error) if error.code != codes::NOT_FOUND => return Err(error),
        _ => {}
    }
    let is_intrusion = traced.verdict == Verdict::Intrusion;
    let hosts = traced.hosts.iter().filter(|_| is_intrusion);
    let hosts = Vec::from_iter(hosts.filter_map(|host| host.parse().ok()));
    let file = File {
        submission: "incident-story",
        stem: format!("{}-story", incident.id),
        format: report::Format::Json,
        owner: state.scoped_requester(run.id).map(str::to_owned),
    };
    let sha256 = records::store(context, file, traced.to_json().to_string().into_bytes()).await?;
    let replaces = incident.attack.story_sha256();
    let command = AttackCommand::Traced {
        replaces,
        story: Story {
            run: run.id,
            sha256,
            verdict: traced.verdict,
            hosts,
            innocent,
            accounts: traced
                .accounts()
                .iter()
                .filter(|account| is_intrusion && account.standing != Standing::Doubtful)
                .map(TracedAccount::in_words)
                .collect(),
            again_at: (traced.providers.as_ref())
                .and_then(|found| found.again.as_ref()?.parse::<jiff::Timestamp>().ok())
                .map(|at| engine::Timestamp(at.as_millisecond().unsigned_abs())),
        },
        summary: traced.summary.clone(),
        indicators: observables(&traced).filter(|_| is_intrusion).collect(),
        joins: same_intrusion(state, incident, &traced),
    };
    if let Err(error) = context.submit(command.about(incident.id)).await {
        let story_now = |state: &State| state.incidents().get(incident.id)?.attack.story_sha256();
        // The step is tried again, and then merges with the story of the trace that came first.
        let is_overtaken = context.control.local(story_now) != replaces;
        return Err(if is_overtaken {
            CallError::failed(codes::UNAVAILABLE, error.message)
        } else {
            error
        });
    }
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
        story: sha256.to_string(),
    })
}

/// The story that an incident has now.
pub(in crate::actions) async fn kept_story<'a>(
    context: &Context,
    incident: &'a Incident,
    view: &View<'_>,
) -> Result<Option<(&'a Story, Traced)>, CallError> {
    let Some(story) = &incident.attack.story else {
        return Ok(None);
    };
    if view.check_run(story.run).is_err() {
        let why = format!(
            "a trace beyond your scope has told the story of {}: ask somebody without a scope",
            incident.id
        );
        return Err(CallError::failed(codes::DENIED, why));
    }
    Ok(story_of_incident(context, incident)
        .await?
        .map(|traced| (story, traced)))
}

/// As [`kept_story`], for the leader.
pub(in crate::actions) async fn story_of_incident(
    context: &Context,
    incident: &Incident,
) -> Result<Option<Traced>, CallError> {
    match incident.attack.story_sha256() {
        Some(sha256) => records::read_for_call(context, sha256, "the incident's story")
            .await
            .map(Some),
        None => Ok(None),
    }
}

/// The output of a step, with all its steps.
pub(in crate::actions) async fn story_of(
    context: &Context,
    state: &State,
    run: &Run,
    name: &str,
) -> Result<Traced, CallError> {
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
        traced.steps = answers::read_list(context, &whole.sha256, "the steps of the story").await?;
        traced.truncated = whole.truncated == Some(true);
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
            && incident.drill.or(other.drill).is_none()
            && trace::accounts_for(traced, &leads::of_alerts(other))
            && audience(other) == audience(incident)
    });
    others.map(|other| other.id).collect()
}

/// The indicators that people search for, and the accounts that the intruder has logged in to.
fn observables(story: &Traced) -> impl Iterator<Item = Observable> {
    let indicators = story.indicators.iter().filter_map(|one| {
        let kind = match one.kind {
            IndicatorKind::Address if one.value.contains(':') => "ipv6-addr",
            IndicatorKind::Address => "ipv4-addr",
            IndicatorKind::Account | IndicatorKind::ChangedAccount => "user-account",
            IndicatorKind::File | IndicatorKind::ChangedFile => "file",
            IndicatorKind::Key => "x-ssh-key",
            IndicatorKind::Process => return None,
        };
        Some((kind, &one.value, one.host.as_ref()))
    });
    let logins = story.visits.iter().filter(|visit| visit.access == Access::Login);
    let misused =
        logins.filter_map(|visit| Some(("user-account", visit.account.as_ref()?, Some(&visit.host))));
    let taken = story
        .accounts()
        .iter()
        .filter(|account| account.standing != Standing::Doubtful);
    let taken = taken.map(|account| ("user-account", &account.user, Some(&account.connection)));
    indicators
        .chain(misused)
        .chain(taken)
        .map(|(kind, value, host)| Observable {
            kind: kind.to_owned(),
            value: value.clone(),
            name: host.map(|host| format!("on {host}")),
        })
}
