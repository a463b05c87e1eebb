//! Opens and searches the record for a task.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::PathBuf;

use host::Refusal;
use host::confined::{Fence, RegularFile};
use host::table::Query;
use recording::{Event, Filter, GapCause, Protocol, Reader};

use crate::guard::Secrets;

/// What a search of the record has covered.
pub(crate) struct Searched {
    pub since_ms: u64,
    /// The causes of the gaps since then. The table `timeline` has their times.
    pub gaps: BTreeSet<Refusal>,
}

pub(crate) fn protocol_name(protocol: Protocol) -> &'static str {
    match protocol {
        Protocol::Tcp => "tcp",
        Protocol::Udp => "udp",
    }
}

/// See [`Query::open_record`].
pub(crate) fn open(
    folder: Option<PathBuf>,
    fence: &Fence,
    secrets: &Secrets,
) -> Result<Option<Reader>, Refusal> {
    let check = |path: &[u8], opened: RegularFile| secrets.check(path, opened);
    let query = Query {
        record: folder,
        secrets: Some(&check),
        ..Query::new(fence.clone())
    };
    query.open_record()
}

pub(crate) fn search(
    reader: &Reader,
    filter: &Filter,
    mut visit: impl FnMut(&Event) -> ControlFlow<()>,
) -> Searched {
    let now_ms = program::now_ms().cast_signed();
    let gaps = reader.read(filter, now_ms, &mut visit);
    // A full record evicts all the time, as logs rotate. That shortens the period for which the search vouches.
    let (evicted, others): (Vec<_>, Vec<_>) =
        gaps.into_iter().partition(|gap| gap.cause == GapCause::Evicted);
    let starts = evicted.iter().map(|gap| gap.to_ms).chain(filter.since_ms);
    Searched {
        since_ms: starts
            .fold(reader.reach_ms().unwrap_or(now_ms), i64::max)
            .max(0)
            .cast_unsigned(),
        gaps: others.iter().map(|gap| gap.cause.code()).collect(),
    }
}
