//! Keeps a plan ready for each noticed incident, until somebody takes it over.

use std::collections::BTreeMap;
use std::time::Duration;

use engine::command::incidents::IncidentId;
use engine::id::RunId;
use engine::state::incidents::Incident;
use engine::{State, Timestamp};
use serde_json::json;

use crate::actions::contain::{EXAMINE, may_prepare_plan};
use crate::actions::{Context, own_runs};

const PAUSE: Duration = Duration::from_secs(2);
/// The time between the first two plans. It doubles with each further one, because each asks the whole fleet.
const FIRST_PAUSE_MS: u64 = 30_000;
/// Clients take a plan for an hour.
const FRESH_MS: u64 = 45 * 60_000;
/// After a night without an answer, whoever comes asks for a new plan.
const KEPT_READY_MS: u64 = 12 * 3_600_000;

/// The last plan that this leader has begun for an incident.
#[derive(Clone, Copy)]
struct Try {
    run: RunId,
    at: Timestamp,
    pause_ms: u64,
}

/// Never returns.
pub(super) async fn keep_ready(context: &Context) {
    let mut tries = BTreeMap::<IncidentId, Try>::new();
    loop {
        tokio::time::sleep(PAUSE).await;
        let (state, now) = (
            Box::new(context.control.local(State::clone)),
            context.control.raft().now(),
        );
        tries.retain(|id, _| {
            state
                .incidents()
                .get(*id)
                .is_some_and(|incident| incident.closure.is_none())
        });
        let is_due = |incident: &&Incident| is_due(&state, incident, tries.get(&incident.id), now);
        for id in Vec::from_iter(
            state
                .incidents()
                .open()
                .filter(is_due)
                .map(|incident| incident.id),
        ) {
            let run = context.control.raft().new_run_id();
            let pause_ms = tries
                .get(&id)
                .map_or(FIRST_PAUSE_MS, |last| (2 * last.pause_ms).min(FRESH_MS));
            tries.insert(
                id,
                Try {
                    run,
                    at: now,
                    pause_ms,
                },
            );
            if let Err(error) = own_runs::start(
                context,
                &state,
                EXAMINE,
                &json!({"incident": id.to_string()}),
                run,
            )
            .await
            {
                tracing::warn!(incident = %id, error, "no plan was prepared for a noticed intrusion");
            }
        }
    }
}

fn is_due(state: &State, incident: &Incident, last: Option<&Try>, now: Timestamp) -> bool {
    let is_fresh = |(run, _): (RunId, _)| {
        state
            .run(&run)
            .is_some_and(|run| run.created_at.plus_ms(FRESH_MS) > now)
    };
    may_prepare_plan(state, incident)
        && incident.has_room_to_join()
        && incident.opened_at.plus_ms(KEPT_READY_MS) > now
        && !incident.attack.proposal.is_some_and(is_fresh)
        && last
            .is_none_or(|last| last.at.plus_ms(last.pause_ms) <= now && !own_runs::is_active(state, last.run))
}
