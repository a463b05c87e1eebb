//! The loop in which the leader keeps each watch going: it starts looks and examinations, and reports blind spots.
//! It also repeats the traces for which providers had not yet delivered all records.

use std::collections::BTreeMap;
use std::time::Duration;

use engine::command::attack::{AttackCommand, Blindness, Response};
use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::level::WAYS_LEVEL;
use engine::state::incidents::Incident;
use engine::{State, Timestamp};
use serde_json::{Value, json};

use crate::actions::Context;
use crate::actions::own_runs::{self, is_active};

const TRACE: &str = "trace";
const LOOK: &str = "contain-watch";
pub(in crate::actions) const EXAMINE: &str = "contain-propose";
/// How often the leader asks what is due.
const PAUSE: Duration = Duration::from_secs(5);
/// After so many failed looks in a row, the watch counts as blind.
const FAILED_LOOKS_MAX: u32 = 2;
/// How often the hosts are traced and checked again, for the ways back that leave no line in a log.
const EXAMINE_EVERY_MS: u64 = 86_400_000;
/// A list that is known to be out of date waits this long after a plan or an examination, as a person may be at work.
const EXAMINE_DELAY_MS: u64 = 120_000;
/// The least time between two examinations by the leader. Each asks the whole fleet.
const EXAMINE_PAUSE_MS: u64 = 900_000;

/// What this leader has started for one incident.
#[derive(Default)]
struct Tries {
    look: Option<(Timestamp, RunId)>,
    examination: Option<(Timestamp, RunId)>,
    failed_looks: u32,
}

/// Never returns.
pub(in crate::actions) async fn keep_watching(context: &Context) {
    let mut all = BTreeMap::<IncidentId, Tries>::new();
    loop {
        tokio::time::sleep(PAUSE).await;
        let (state, now) = (
            Box::new(context.control.local(State::clone)),
            context.control.raft().now(),
        );
        for incident in Vec::from_iter(
            state
                .incidents()
                .open()
                .filter(|incident| is_trace_due(incident, now)),
        ) {
            let tries = all.entry(incident.id).or_default();
            if tries.has_paused(&state, now) {
                let inputs = json!({"incident": incident.id.to_string()});
                tries.examination = Some((now, start(context, &state, TRACE, &inputs).await));
            }
        }
        for incident in Vec::from_iter(state.incidents().watched(now)) {
            let Some(response) = &incident.attack.response else {
                continue;
            };
            let (tries, id) = (all.entry(incident.id).or_default(), incident.id.to_string());
            let has_looked = tries.look.map(|(at, _)| at) <= incident.attack.sightings.looked_at;
            if has_looked {
                tries.failed_looks = 0;
            }
            if tries.is_look_due(&state, incident, response, now) {
                tries.failed_looks += u32::from(!has_looked);
                let inputs = json!({"incident": id, "only": response.watch.hosts});
                tries.look = Some((now, start(context, &state, LOOK, &inputs).await));
            }
            if tries.is_examination_due(&state, incident, response, now) {
                tries.examination = Some((
                    now,
                    start(context, &state, EXAMINE, &json!({"incident": id})).await,
                ));
            }
            if state.feature_level() >= WAYS_LEVEL {
                report_blind_spots(context, &state, incident, tries, now).await;
            }
        }
    }
}

impl Tries {
    fn is_look_due(&self, state: &State, incident: &Incident, response: &Response, now: Timestamp) -> bool {
        let (tried_at, run) = self.look.unzip();
        let last_at = tried_at
            .max(incident.attack.sightings.looked_at)
            .unwrap_or(response.at);
        !run.is_some_and(|run| is_active(state, run))
            && last_at.plus_ms(contain::watch::pause_ms(response, state.agents().count(), now)) <= now
    }

    fn is_examination_due(
        &self,
        state: &State,
        incident: &Incident,
        response: &Response,
        now: Timestamp,
    ) -> bool {
        // The leader's trace has no scope, and would take the story away from a person who has one.
        let may_examine = response.watch.hosts.is_empty() && incident.has_room_to_join();
        let Some(last) = incident.attack.examination.as_ref().filter(|_| may_examine) else {
            return false;
        };
        let mut unread = last
            .unread_hosts
            .iter()
            .filter_map(|host| state.agent(&host.parse().ok()?));
        let is_host_back = unread.any(|agent| agent.is_online() && agent.last_attached_at > Some(last.at));
        let wait_ms = if is_host_back || has_late_records(incident, now) || !incident.attack.is_examined() {
            EXAMINE_DELAY_MS
        } else {
            EXAMINE_EVERY_MS
        };
        last.at.max(response.at).plus_ms(wait_ms) <= now
            && !is_active(state, response.run)
            && self.has_paused(state, now)
    }

    fn has_paused(&self, state: &State, now: Timestamp) -> bool {
        self.examination
            .is_none_or(|(at, run)| at.plus_ms(EXAMINE_PAUSE_MS) <= now && !is_active(state, run))
    }
}

/// Whether providers may have records by now that the story lacks.
fn has_late_records(incident: &Incident, now: Timestamp) -> bool {
    incident
        .attack
        .story
        .as_ref()
        .and_then(|story| story.again_at)
        .is_some_and(|at| at <= now)
}

/// Once a takeover is known, each plan traces anew.
fn is_trace_due(incident: &Incident, now: Timestamp) -> bool {
    has_late_records(incident, now)
        && incident.attack.response.is_none()
        && incident.attack.accounts().is_empty()
        && incident.has_room_to_join()
}

async fn report_blind_spots(
    context: &Context,
    state: &State,
    incident: &Incident,
    tries: &Tries,
    now: Timestamp,
) {
    let mut blind = state.blind_spots(incident, now);
    if tries.failed_looks >= FAILED_LOOKS_MAX {
        for host in incident.attack.exposed_hosts() {
            blind.entry(host.clone()).or_insert(Blindness::LooksFail);
        }
    }
    if blind != incident.attack.sightings.blind
        && let Err(error) = context
            .submit(AttackCommand::Blind(blind).about(incident.id))
            .await
    {
        tracing::warn!(incident = %incident.id, %error, "the blind spots of a watch were not recorded");
    }
}

/// Starts a playbook of the library. If that fails, the run with the returned id does not exist.
async fn start(context: &Context, state: &State, name: &str, inputs: &Value) -> RunId {
    let run = context.control.raft().new_run_id();
    if let Err(error) = own_runs::start(context, state, name, inputs, run).await {
        tracing::warn!(incident = %inputs["incident"], playbook = name, error, "the watch for an intruder's return could not ask the hosts");
    }
    run
}
