//! When a schedule is due: five fields of cron in a time zone.
//!
//! Clock changes are handled as in Vixie cron. A fixed time that is skipped fires right after the change, and one that
//! repeats fires once. Fields with `*`, ranges or steps follow the wall clock.

use chrono::DateTime;
use chrono_tz::Tz;
use croner::Cron;
use croner::errors::CronError;
use croner::parser::{CronParser, Seconds};

/// A parsed schedule.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// The schedule is due whenever one of these is.
    any: Vec<Cron>,
    zone: Tz,
}

impl Schedule {
    /// Minute, hour, day of month, month, day of week; an IANA name of a time zone.
    ///
    /// # Errors
    /// A message that explains the invalid expression or time zone.
    pub fn parse(cron: &str, time_zone: &str) -> Result<Schedule, String> {
        let fields: Vec<&str> = cron.split_whitespace().collect();
        let &[minutes, hours, ref days @ ..] = fields.as_slice() else {
            return Err(FIELDS.to_owned());
        };
        if days.len() != 3 {
            return Err(FIELDS.to_owned());
        }
        let zone = time_zone.parse().map_err(|_| {
            format!("unknown time zone {time_zone:?}: use an IANA name such as Europe/Zurich, or UTC")
        })?;
        let days = days.join(" ");
        let parser = CronParser::builder().seconds(Seconds::Disallowed).build();
        // Parse the whole expression first, so that an error refers to the text as written.
        let whole = parser
            .parse(&fields.join(" "))
            .map_err(|error| describe_cron_error(&parser, &fields, error))?;
        let any = match times_of_day(minutes, hours) {
            Some(times) => times
                .map(|(minute, hour)| parser.parse(&format!("{minute} {hour} {days}")))
                .collect::<Result<_, _>>()
                .map_err(|error| describe_cron_error(&parser, &fields, error))?,
            None => vec![whole],
        };
        let schedule = Schedule { any, zone };
        match schedule.next_after(0) {
            Some(_) => Ok(schedule),
            None => Err("no date matches it".to_owned()),
        }
    }

    /// The next due time after `ms`, both in milliseconds since 1970. None: there is none.
    pub fn next_after(&self, ms: i64) -> Option<i64> {
        let from = DateTime::from_timestamp_millis(ms)?.with_timezone(&self.zone);
        let next = |cron: &Cron| cron.find_next_occurrence(&from, false).ok();
        let next = self.any.iter().filter_map(next).min()?;
        Some(next.timestamp_millis())
    }
}

const FIELDS: &str = "expected five fields: minute, hour, day of month, month, day of week";

/// Every pair of minute and hour, if both fields are numbers or lists. The cron library treats only a single pair as a
/// fixed time of day.
fn times_of_day<'a>(minutes: &'a str, hours: &'a str) -> Option<impl Iterator<Item = (&'a str, &'a str)>> {
    let is_list = |field: &str| field.bytes().all(|byte| byte.is_ascii_digit() || byte == b',');
    let times = move || {
        hours
            .split(',')
            .flat_map(move |hour| minutes.split(',').map(move |minute| (minute, hour)))
    };
    (is_list(minutes) && is_list(hours)).then(times)
}

/// Describes a parse error, naming the invalid field if one fails by itself.
fn describe_cron_error(parser: &CronParser, fields: &[&str], error: CronError) -> String {
    let names = [
        ("minute", "0 to 59"),
        ("hour", "0 to 23"),
        ("day of month", "1 to 31, or L for the last"),
        ("month", "1 to 12, or JAN to DEC"),
        ("day of week", "0 to 7, or SUN to SAT"),
    ];
    for (at, (name, range)) in names.iter().enumerate() {
        let mut alone = ["*"; 5];
        alone[at] = fields[at];
        if parser.parse(&alone.join(" ")).is_err() {
            return format!("invalid {name} {:?}: expected {range}", fields[at]);
        }
    }
    error.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(text: &str) -> i64 {
        text.parse::<jiff::Timestamp>().unwrap().as_millisecond()
    }

    #[test]
    fn a_schedule_follows_the_clocks_of_its_zone() {
        let schedule = Schedule::parse("30 2 * * 1-5", "Europe/Zurich").unwrap();
        // Winter, then summer time.
        assert_eq!(
            schedule.next_after(ms("2026-01-05T00:00:00Z")),
            Some(ms("2026-01-05T01:30:00Z"))
        );
        assert_eq!(
            schedule.next_after(ms("2026-07-06T00:00:00Z")),
            Some(ms("2026-07-06T00:30:00Z"))
        );
        // Over a week-end.
        assert_eq!(
            schedule.next_after(ms("2026-01-09T02:00:00Z")),
            Some(ms("2026-01-12T01:30:00Z"))
        );
    }

    #[test]
    fn a_leap_day_is_waited_for() {
        let schedule = Schedule::parse("0 0 29 2 *", "UTC").unwrap();
        let next = schedule.next_after(ms("2026-01-01T00:00:00Z"));
        assert_eq!(next, Some(ms("2028-02-29T00:00:00Z")));
    }

    #[test]
    fn what_is_no_schedule_says_why() {
        for (cron, zone) in [
            ("61 * * * *", "UTC"),
            ("0 0 * * mon-xyz", "UTC"),
            ("* * * *", "UTC"),
            ("0 0 31 2 *", "UTC"),
            ("* * * * *", "Mars/Olympus"),
            ("* * * * *", ""),
        ] {
            let why = Schedule::parse(cron, zone).unwrap_err();
            assert!(!why.is_empty(), "{cron} {zone}");
        }
        let why = Schedule::parse("0 25 * * *", "UTC").unwrap_err();
        assert_eq!(why, "invalid hour \"25\": expected 0 to 23");
    }

    #[test]
    fn a_time_within_a_clock_change_comes_once() {
        let times = |cron: &str, from: &str, count: usize| {
            let schedule = Schedule::parse(cron, "Europe/Zurich").unwrap();
            let mut at = ms(from);
            let next = std::iter::from_fn(|| {
                at = schedule.next_after(at)?;
                Some(jiff::Timestamp::from_millisecond(at).unwrap().to_string())
            });
            next.take(count).collect::<Vec<_>>()
        };
        // Back by an hour at 01:00Z: 02:30 comes twice.
        let back = "2027-10-30T12:00:00Z";
        assert_eq!(
            times("30 2 * * *", back, 2),
            ["2027-10-31T00:30:00Z", "2027-11-01T01:30:00Z"]
        );
        assert_eq!(
            times("30 2,14 * * *", back, 4),
            [
                "2027-10-30T12:30:00Z",
                "2027-10-31T00:30:00Z",
                "2027-10-31T13:30:00Z",
                "2027-11-01T01:30:00Z"
            ]
        );
        // And forth, at 01:00Z: there is no 02:30.
        let forth = "2027-03-27T13:00:00Z";
        assert_eq!(
            times("30 2 * * *", forth, 2),
            ["2027-03-28T01:00:00Z", "2027-03-29T00:30:00Z"]
        );
        // An interval keeps its length across a clock change.
        assert_eq!(
            times("*/30 * * * *", "2027-10-31T00:10:00Z", 4),
            [
                "2027-10-31T00:30:00Z",
                "2027-10-31T01:00:00Z",
                "2027-10-31T01:30:00Z",
                "2027-10-31T02:00:00Z"
            ]
        );
    }

    #[test]
    fn the_last_day_is_that_of_every_month() {
        let schedule = Schedule::parse("0 6 L * *", "UTC").unwrap();
        let mut at = ms("2026-11-01T00:00:00Z");
        for month in ["2026-11-30", "2026-12-31", "2027-01-31", "2027-02-28"] {
            at = schedule.next_after(at).unwrap();
            assert_eq!(at, ms(&format!("{month}T06:00:00Z")));
        }
    }
}
