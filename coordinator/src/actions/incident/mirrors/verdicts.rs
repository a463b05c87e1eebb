//! Gives the alerts of a closed incident its verdict, in the product that they came from.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use connect::{CallError, codes};
use engine::command::mirrors::Shown;
use engine::command::triage::POSITIONS_PER_BLOCK;
use integration::mirrors::VERDICT;
use serde_json::json;

use super::{Sent, Update};
use crate::events::alerts::{AlertReader, Membership};

/// The alerts of one incident that get its verdict. Defender takes 1,500 changes an hour.
const ALERTS_MAX: usize = 500;
/// The alerts of one call, which must end within its time at Defender's 100 changes a minute.
const ALERTS_PER_CALL: usize = 50;

pub(super) async fn send(update: &Update<'_>) -> Result<Sent, CallError> {
    let (incident, verdict) = (update.incident, update.incident.verdict_of_alerts());
    let words = verdict
        .map(|verdict| verdict.as_str().replace('_', " "))
        .unwrap_or_default();
    let note = format!("Cordon: {} was closed as {words}.", incident.id);
    let alerts = Vec::from_iter(alerts_of(update).await?);
    for (number, some) in alerts.chunks(ALERTS_PER_CALL).enumerate() {
        let some = Vec::from_iter(
            some.iter()
                .map(|(product, id)| json!({"product": product, "id": id})),
        );
        let parameters = json!({"alerts": some, "verdict": verdict, "note": note});
        update
            .call(VERDICT, parameters, &format!("{}-{number}", update.change_key()))
            .await?;
    }
    Ok(Sent {
        copy: None,
        shown: Shown {
            verdict,
            ..update.mirror.shown
        },
    })
}

/// The product and the id of each stored alert of the incident.
async fn alerts_of(update: &Update<'_>) -> Result<BTreeSet<(String, String)>, CallError> {
    let (id, rows) = (update.incident.id, update.incident.rows());
    let first = rows.iter().map(|row| row.id).min().unwrap_or_default();
    let last = rows.iter().map(|row| row.last_position).max().unwrap_or_default();
    let read = move |reader: &AlertReader| {
        let (membership, mut found) = (Membership::of(&reader.state), BTreeSet::new());
        reader.oldest_first(first, &mut |stored| {
            if stored.alert.position > last || found.len() == ALERTS_MAX {
                return ControlFlow::Break(());
            }
            // A person who sends an event could name any alert of the product.
            let is_own = membership.incident_of(&stored) == Some(id) && stored.alert.senders.is_empty();
            found.extend(
                stored
                    .alert
                    .uid
                    .filter(|_| is_own)
                    .map(|uid| (stored.alert.rule.product, uid)),
            );
            ControlFlow::Continue(())
        })?;
        Ok(found)
    };
    let (state, since) = (Box::new(update.state.clone()), (0, first / POSITIONS_PER_BLOCK));
    let found = Box::pin(update.context.events.read_alerts(state, since, read)).await;
    found
        .map_err(|error| CallError::failed(codes::UNAVAILABLE, format!("its alerts cannot be read: {error}")))
}
