//! Whether the cluster has a recent backup.

use catalogue::readiness::{Gap, Kind};
use connect::backup::{Destination, KIND};
use engine::{State, Timestamp};

use super::WEEK_MS;
use crate::actions::Context;

/// A large backup takes a while, and counts only when it is verified.
const WRITING_MS: u64 = 3_600_000;

pub(super) fn gap(context: &Context) -> Option<Gap> {
    let connections = context.connections();
    let names = connections.of_kind(KIND);
    let schedules = names
        .iter()
        .filter_map(|name| connections.module::<Destination>(name).ok());
    let every_ms = schedules
        .map(|destination| destination.every.as_millis() as u64)
        .min();
    judge(
        context.control.local(State::backed_up_at),
        every_ms,
        context.control.raft().now(),
    )
}

/// A schedule may miss one backup. Without a schedule, a backup by hand counts for a week.
fn judge(newest: Option<Timestamp>, every_ms: Option<u64>, now: Timestamp) -> Option<Gap> {
    let Some(newest) = newest else {
        let mut gap = Gap::new(Kind::NoBackup);
        if every_ms.is_some() {
            gap.advice = "The first scheduled backup is being written, or has failed.".to_owned();
            gap.commands = vec!["cordon connection test backup".to_owned()];
        }
        return Some(gap);
    };
    let age_ms_max = every_ms.map_or(WEEK_MS, |every_ms| 2 * every_ms + WRITING_MS);
    (newest.plus_ms(age_ms_max) < now).then(|| Gap::new(Kind::OldBackup).because(&format!("from {newest}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_is_a_gap_when_it_is_missing_or_older_than_its_schedule_allows() {
        let day_ms = WEEK_MS / 7;
        let kind = |age_days: Option<u64>, every_ms| {
            let now = 100 * day_ms;
            judge(
                age_days.map(|days| Timestamp(now - days * day_ms)),
                every_ms,
                Timestamp(now),
            )
            .map(|gap| gap.kind)
        };
        assert_eq!(
            [kind(None, None), kind(None, Some(day_ms))],
            [Some(Kind::NoBackup); 2]
        );
        assert_eq!([kind(Some(7), None), kind(Some(2), Some(day_ms))], [None; 2]);
        assert_eq!(
            [kind(Some(8), None), kind(Some(3), Some(day_ms))],
            [Some(Kind::OldBackup); 2]
        );
    }
}
