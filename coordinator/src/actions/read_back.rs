//! Asks other systems whether the measures in them still hold, as far as their integrations have `read_back`.

use std::collections::BTreeMap;
use std::time::Duration;

use catalogue::measure::{Kind, Reading};
use connect::{Call, ReadDeadline};
use engine::level::HOLDERS_LEVEL;
use engine::state::measures::{Key, Measure, ReadBack};
use engine::{Command, State, Timestamp};
use serde_json::Value;

use super::Context;

/// How often the leader asks whether a read is due.
const PAUSE: Duration = Duration::from_secs(5);
/// The pause between two reads of one measure.
const READ_EVERY_MS: u64 = 5 * 60_000;
/// A new measure is read after this time, because some systems show a change late.
const FIRST_READ_MS: u64 = 60_000;
/// The most reads between two pauses. They share the connections' limits with the calls that contain.
const READS_MAX: usize = 5;
const READ_WITHIN: Duration = Duration::from_secs(30);

/// A read that is due.
struct Due {
    since: Timestamp,
    key: Key,
    id: u64,
    call: String,
    parameters: Value,
}

/// Never returns. Only a reading that differs from the stored one enters the log.
pub(super) async fn keep_reading(context: &Context) {
    let mut next_reads = BTreeMap::new();
    loop {
        tokio::time::sleep(PAUSE).await;
        for due in find_due(context, &mut next_reads) {
            let began = context.control.raft().now();
            next_reads.insert(due.id, began.plus_ms(READ_EVERY_MS));
            let reading = read(context, &due).await.unwrap_or_else(|code| {
                tracing::info!(
                    connection = due.key.place.name(),
                    measure = due.id,
                    code,
                    "a measure could not be read back"
                );
                Reading::Failed
            });
            let Due { key, id, .. } = due;
            let is_news = context.control.local(|state| {
                state
                    .measures()
                    .get(&key)
                    .is_some_and(|measure| measure.is_changed_by(reading))
            });
            let command = Command::ReadBack(Box::new(ReadBack {
                key,
                id,
                began,
                reading,
            }));
            if is_news && let Err(error) = context.submit(command).await {
                tracing::warn!(measure = id, %error, "the reading of a measure was not stored");
            }
        }
    }
}

/// The reads that have waited longest. `next_reads` has a time for each measure's id.
fn find_due(context: &Context, next_reads: &mut BTreeMap<u64, Timestamp>) -> Vec<Due> {
    let (state, now) = (context.control.local(State::clone), context.control.raft().now());
    if state.feature_level() < HOLDERS_LEVEL {
        return Vec::new();
    }
    let (measures, connections, known) = (
        state.measures(),
        context.connections(),
        std::mem::take(next_reads),
    );
    let mut due = |(key, measure): (&Key, &Measure)| {
        let newest = measure.orders.last().filter(|_| measure.is_confirmed(now))?;
        let since = newest
            .at
            .plus_ms(FIRST_READ_MS)
            .max(known.get(&measure.id).copied().unwrap_or_default());
        next_reads.insert(measure.id, since);
        let action = state
            .run(&newest.task.run)
            .filter(|_| since <= now)?
            .action(newest.task.step)?;
        let call = connections
            .integration_of(key.place.name())?
            .read_back_call(action.name)?;
        let mut parameters = key
            .kind
            .parameters_in(&key.subject)
            .or_else(|| serde_json::from_str(&measure.inverse).ok())?;
        parameters.as_object_mut()?.remove(catalogue::CONNECTION);
        Some(Due {
            since,
            key: key.clone(),
            id: measure.id,
            call,
            parameters,
        })
    };
    let all = Kind::ALL
        .into_iter()
        .flat_map(|kind| measures.behind_connections(kind));
    let mut all = Vec::from_iter(all.filter_map(&mut due));
    all.sort_by_key(|due| due.since);
    all.truncate(READS_MAX);
    all
}

/// The error is a code.
async fn read(context: &Context, due: &Due) -> Result<Reading, String> {
    let call = Call {
        action: &due.call,
        parameters: &due.parameters,
        idempotency_key: &uuid::Uuid::now_v7().to_string(),
        read_deadline: ReadDeadline::within(READ_WITHIN),
        evidence: None,
    };
    let answer = tokio::time::timeout(
        READ_WITHIN,
        context.connections().call(due.key.place.name(), &call),
    )
    .await;
    let output = answer
        .map_err(|_| connect::codes::TIMEOUT)?
        .map_err(|error| error.code)?;
    serde_json::from_value(output["state"].clone()).map_err(|_| "bad_output".to_owned())
}
