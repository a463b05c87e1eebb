//! Gives a notice an incident with its story, and holds the intruder.
//!
//! The incident comes from a critical alert, so triage joins it with the alerts of other products, and mutes apply.

use std::collections::BTreeSet;

use catalogue::trace::{IndicatorKind, Traced, Verdict};
use connect::{CallError, codes};
use engine::command::attack::{AttackCommand, Hold};
use engine::command::incidents::IncidentId;
use engine::command::notices::NoticeCommand;
use engine::id::{AgentId, RunId};
use engine::state::incidents::{HOLDS_MAX, Incident};
use engine::state::notices::{ALERT_RULE, ESCALATION_TITLE, INTRUSION_TITLE, Notice, is_alert_of_notice};
use engine::{State, Timestamp};
use serde_json::{Value, json};
use triage::{CRITICAL, PRODUCT};

use super::{STORY_STEP, TRY_MS, shares_host, time_ms};
use crate::actions::{Context, own_runs, request_id_of, trace};

const HOLD: &str = "hold";

/// Each call goes as far as it can. The first one usually only raises the alert.
pub(super) async fn open(
    context: &Context,
    state: &State,
    notice: &Notice,
    now: Timestamp,
) -> Result<(), CallError> {
    let run = notice.traced.as_ref().and_then(|(run, _)| state.run(run));
    // The page matters more than its story, which the incident's own trace tells again.
    let story = match run {
        Some(run) => (trace::story_of(context, state, run, STORY_STEP).await)
            .inspect_err(
                |error| tracing::info!(notice = notice.id, %error, "a notice is escalated without its story"),
            )
            .ok(),
        None => None,
    };
    let event = alert_of(notice, story.as_ref());
    let known = match (notice.drill, &story) {
        (Some(drill), _) => state.incident_of_drill(drill, &notice.host),
        (None, Some(story)) => {
            (incident_with_story(context, state, story).await).or_else(|| incident_with_alert(state, &event))
        }
        (None, None) => incident_with_alert(state, &event),
    };
    let Some(incident) = known else {
        // Somebody has closed the drill's incident already.
        if notice.drill.is_some() {
            return context
                .submit(NoticeCommand::Opened(notice.id, None).into())
                .await
                .map(drop);
        }
        let request = request_id_of(&format!("notice/{}/{}", notice.id, notice.changed_at.0));
        crate::actions::triage::send(context, event, request, BTreeSet::new()).await?;
        // A mute has hidden the alert, or triage is off or stalled.
        if notice.changed_at.plus_ms(TRY_MS) <= now {
            context
                .submit(NoticeCommand::Opened(notice.id, None).into())
                .await?;
        }
        return Ok(());
    };
    if let Some((run, story)) = run.zip(story) {
        let held = match incident.drill {
            None => hold(context, state, incident, notice, &story).await,
            Some(_) => Ok(()),
        };
        let told = Box::pin(trace::give_story(context, state, run, incident, story)).await;
        match held.and(told) {
            Err(error) if error.code == codes::UNAVAILABLE && notice.changed_at.plus_ms(TRY_MS) > now => {
                return Err(error);
            }
            Err(error) => {
                tracing::warn!(incident = %incident.id, %error, "an incident lacks the story or the hold of a notice");
            }
            Ok(_) => {}
        }
    }
    context
        .submit(NoticeCommand::Opened(notice.id, Some(incident.id)).into())
        .await
        .map(drop)
}

/// The open incident whose story has a step of this one.
async fn incident_with_story<'a>(
    context: &Context,
    state: &'a State,
    story: &Traced,
) -> Option<&'a Incident> {
    let steps = BTreeSet::from_iter(story.steps.iter().map(|step| &step.id));
    for incident in Vec::from_iter(
        state
            .incidents()
            .open()
            .filter(|open| shares_host(open.attack.hosts(), story)),
    ) {
        // A story that cannot be read leads to an alert, which triage joins with the incident by its host.
        if let Ok(Some(known)) = trace::story_of_incident(context, incident).await
            && known.steps.iter().any(|step| steps.contains(&step.id))
        {
            return Some(incident);
        }
    }
    None
}

fn incident_with_alert<'a>(state: &'a State, event: &Value) -> Option<&'a Incident> {
    let is_own = |row: &triage::Row| {
        is_alert_of_notice(row)
            && row
                .agents
                .iter()
                .any(|agent| event["device"]["hostname"] == *agent)
            && event["time"]
                .as_u64()
                .is_some_and(|time_ms| (row.first_ms..=row.last_ms).contains(&time_ms))
    };
    let mut newest_first = state.incidents().before(IncidentId(u64::MAX));
    newest_first.find(|incident| incident.closure.is_none() && incident.rows().iter().any(is_own))
}

/// The alert names the intruder's last step, so that a later trace of the incident finds them from it alone.
fn alert_of(notice: &Notice, story: Option<&Traced>) -> Value {
    let intrusion = story.filter(|story| story.verdict == Verdict::Intrusion);
    let steps = || intrusion.iter().flat_map(|story| &story.steps);
    let last = (steps().rfind(|step| step.host == notice.host.as_str())).or_else(|| steps().next_back());
    let indicators = intrusion.iter().flat_map(|story| &story.indicators);
    let addresses = indicators.filter(|indicator| indicator.kind == IndicatorKind::Address);
    let entry = intrusion.and_then(|story| story.entry.as_ref()?.address.as_ref());
    let address = addresses
        .map(|indicator| &indicator.value)
        .find(|address| Some(*address) == entry);
    let time_ms = last
        .and_then(|step| time_ms(&step.time))
        .unwrap_or(notice.raised_at.0);
    let host = last.map_or(notice.host.as_str(), |step| &step.host);
    let pod = intrusion.and_then(|story| ::trace::only_pod(story, host));
    json!({
        "class_uid": 2004, "activity_id": 1, "severity_id": CRITICAL, "time": time_ms.min(notice.changed_at.0),
        "message": notice.traced.as_ref().map(|(_, summary)| summary),
        "metadata": {"product": {"name": PRODUCT, "feature": {"name": "notice"}}},
        "finding_info": {
            "uid": format!("notice-{}-{}", notice.id, notice.changed_at.0),
            "title": if intrusion.is_some() { INTRUSION_TITLE } else { ESCALATION_TITLE },
            "analytic": {"uid": ALERT_RULE},
        },
        "device": {"hostname": host},
        "resources": pod.map(|(namespace, name)| json!([{"type": "Pod", "namespace": namespace, "name": name}])),
        "evidences": address.map(|ip| json!([{"src_endpoint": {"ip": ip}}])),
        "unmapped": {"notice": notice.id},
    })
}

/// Pauses the intruder's processes where that is allowed, and notes elsewhere what would have been paused.
async fn hold(
    context: &Context,
    state: &State,
    incident: &Incident,
    notice: &Notice,
    story: &Traced,
) -> Result<(), CallError> {
    let (earlier, mut by_host) = (&incident.attack.holds, contain::hold::processes(story));
    if by_host.is_empty() && earlier.is_empty() && story.verdict == Verdict::Intrusion {
        by_host.entry(notice.host.as_str()).or_default();
    }
    let allowed = state.triage().settings.notices.hold.as_ref();
    for (host, mut processes) in by_host.into_iter().take(HOLDS_MAX.saturating_sub(earlier.len())) {
        let Some(agent) = host.parse::<AgentId>().ok().and_then(|id| state.agent(&id)) else {
            continue;
        };
        // A process that a person has resumed stays so.
        let is_known = |pid: &i32| {
            earlier
                .iter()
                .any(|hold| hold.host == agent.id && hold.failure.is_none() && hold.pids.contains(pid))
        };
        processes.retain(|pid, _| !is_known(pid));
        let is_allowed = allowed.is_some_and(|scope| scope.covers(&agent.labels));
        let is_told = earlier
            .iter()
            .any(|hold| hold.host == agent.id && !hold.pids.is_empty());
        if (processes.is_empty() && !earlier.is_empty()) || (is_told && !is_allowed) {
            continue;
        }
        let started = match is_allowed && !processes.is_empty() {
            true => Some(pause(context, state, host, &processes).await),
            false => None,
        };
        let hold = Hold {
            host: agent.id.clone(),
            pids: processes.into_keys().collect(),
            run: started.clone().and_then(Result::ok),
            failure: started
                .and_then(Result::err)
                .map(|why| values::shorten(&why, 300).into_owned()),
        };
        context
            .submit(AttackCommand::Held(hold).about(incident.id))
            .await?;
    }
    Ok(())
}

async fn pause(
    context: &Context,
    state: &State,
    host: &str,
    processes: &contain::hold::Processes,
) -> Result<RunId, String> {
    let named = processes
        .iter()
        .map(|(pid, start_time)| json!({"pid": pid, "start_time": start_time}));
    let (inputs, run) = (
        json!({"host": host, "processes": Vec::from_iter(named)}),
        context.control.raft().new_run_id(),
    );
    own_runs::start(context, state, HOLD, &inputs, run)
        .await
        .map(|()| run)
}
