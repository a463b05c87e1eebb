//! Custody records from before feature level 2, which do not say when the cluster stored the file.

use crate::command::Custody;
use crate::time::Timestamp;

/// The host's time of the read, but not before the start of the run. A host whose clock is behind must not shorten the
/// retention of its evidence. The id of a run is a UUID of version 7, which begins with the time in milliseconds.
pub(crate) fn stored_at(custody: &Custody) -> Timestamp {
    let run = custody.task.run.0;
    let started_ms = (run.get_version_num() == 7).then(|| (run.as_u128() >> 80) as u64);
    custody
        .collected_at
        .max(Timestamp(started_ms.unwrap_or_default()))
}
