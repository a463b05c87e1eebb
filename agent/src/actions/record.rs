//! What the actions that read the host's record share.

#[cfg(target_os = "linux")]
mod search;
#[cfg(target_os = "linux")]
pub(crate) mod sigma;

use catalogue::query::Rows;
use catalogue::recorder::PLACE;
use catalogue::table::timeline::EventKind;
use catalogue::{Gap, Json as _};
use serde_json::Value;

#[cfg(target_os = "linux")]
pub(crate) use self::search::{open, protocol_name, search};
use crate::context::Context;

/// Holds a query's list of pieces back until the cluster knows why the evicted ones are absent.
pub(crate) async fn await_evictions(context: &Context, output: Value) -> Value {
    let kinds = context.parameters["equals"]["kind"].as_array();
    let lists_pieces = kinds.is_some_and(|kinds| kinds.contains(&EventKind::Piece.to_json()));
    if !lists_pieces || context.environment.record.await_reported_evictions().await {
        return output;
    }
    let Ok(mut rows) = Rows::from_json(&output) else {
        return output;
    };
    rows.gaps.push(Gap::new(PLACE.as_bytes(), "not_reported"));
    rows.complete = false;
    rows.to_json()
}
