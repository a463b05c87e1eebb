//! Chooses the processes that Cordon may pause without asking.

use std::collections::BTreeMap;

use catalogue::trace::{Certainty, IndicatorKind, Traced, Verdict};

use crate::{host_of, of_kinds};

/// The id of each process with its start, in seconds since 1970.
pub type Processes = BTreeMap<i32, u64>;

/// The intruder's processes by host. Records must lead to each all the way from a signal. The server of a service
/// that the intruder came through is never an indicator of a story.
pub fn processes(story: &Traced) -> BTreeMap<&str, Processes> {
    let mut all = BTreeMap::<_, Processes>::new();
    for process in of_kinds(story, &[IndicatorKind::Process]) {
        let is_proven = story.verdict == Verdict::Intrusion
            && process.certainty == Certainty::Recorded
            && process.last_link == Some(Certainty::Recorded);
        if let (true, Ok(pid), Some(start_time)) = (is_proven, process.value.parse(), process.start_time) {
            all.entry(host_of(process)).or_default().insert(pid, start_time);
        }
    }
    all
}
