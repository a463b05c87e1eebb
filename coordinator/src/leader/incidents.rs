//! Keeps the records and the mirrors of incidents current.

use std::time::Duration;

use crate::actions::Context;
use crate::actions::incident::{mirrors, records};

/// How often the leader looks for finished runs.
const RECORD_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a record could not be stored.
const RECORD_RETRY: Duration = Duration::from_secs(15);

/// Never returns.
pub(super) async fn maintain(context: &Context) {
    tokio::join!(
        keep_recorded(context),
        mirrors::keep_updated(context),
        mirrors::changes::fetch_all(context)
    );
}

/// Stores the record of each run of an incident once it has ended, and again after a retry or a rollback.
async fn keep_recorded(context: &Context) {
    loop {
        tokio::time::sleep(RECORD_INTERVAL).await;
        if let Err(error) = records::store_due_records(context).await {
            tracing::warn!(%error, "the record of an incident's run is not stored yet");
            tokio::time::sleep(RECORD_RETRY).await;
        }
    }
}
