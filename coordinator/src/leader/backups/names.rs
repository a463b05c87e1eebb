//! The names of scheduled backups, which say whose they are and when they were made.

use engine::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

const TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";
const ENDING: &str = ".backup";

/// The names of one cluster's backups. A restored cluster has another id, so it never removes those of the lost one.
pub(super) struct Names {
    prefix: String,
}

impl Names {
    pub fn of(cluster: uuid::Uuid) -> Names {
        // The beginning of an id can be a time, while its end is random.
        let id = cluster.simple().to_string();
        Names {
            prefix: format!("cordon-{}-", &id[id.len() - 8..]),
        }
    }

    pub fn at(&self, time: Timestamp) -> String {
        let time = jiff::Timestamp::from_millisecond(time.0 as i64).unwrap_or(jiff::Timestamp::MAX);
        format!("{}{}{ENDING}", self.prefix, time.strftime(TIME_FORMAT))
    }

    /// This cluster's backups among the files, the newest first. One from the future was named by a wrong clock. It is left
    /// out, so that it neither delays nor displaces the real ones.
    pub fn backups<'a>(&self, files: &'a [String], now: Timestamp) -> Vec<(Timestamp, &'a str)> {
        let named = files
            .iter()
            .filter_map(|file| Some((self.time_of(file)?, file.as_str())));
        let mut backups = Vec::from_iter(named.filter(|(time, _)| *time <= now));
        backups.sort_unstable_by(|one, other| other.cmp(one));
        backups
    }

    /// Whether it is one of this cluster's backups, whole or not.
    pub fn is_own(&self, file: &str) -> bool {
        file.starts_with(&self.prefix)
    }

    /// Whether a coordinator was killed while it wrote this file.
    pub fn is_partial(&self, file: &str) -> bool {
        self.is_own(file) && file.ends_with(".partial")
    }

    fn time_of(&self, file: &str) -> Option<Timestamp> {
        let text = file.strip_prefix(&self.prefix)?.strip_suffix(ENDING)?;
        let time = TimeZone::UTC
            .to_timestamp(DateTime::strptime(TIME_FORMAT, text).ok()?)
            .ok()?;
        Some(Timestamp(time.as_millisecond().try_into().ok()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_are_only_the_clusters_own_files_up_to_now() {
        let (own, other) = (
            Names::of(uuid::Uuid::from_u128(1)),
            Names::of(uuid::Uuid::from_u128(2)),
        );
        let day = |number: u64| Timestamp(number * 86_400_000);
        assert_eq!(own.at(day(1)), "cordon-00000001-19700102T000000Z.backup");
        let partial = format!("{}.x7.partial", own.at(day(3)));
        let files = [
            own.at(day(1)),
            own.at(day(2)),
            own.at(day(9)),
            other.at(day(3)),
            partial,
            format!("{}.copy", own.at(day(3))),
        ];
        assert_eq!(
            own.backups(&files, day(5)),
            [(day(2), &*files[1]), (day(1), &*files[0])]
        );
        assert_eq!(
            Vec::from_iter(files.iter().filter(|file| own.is_partial(file))),
            [&files[4]]
        );
    }
}
