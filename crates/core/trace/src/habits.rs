//! Says from the hosts' past whether a login or a job is a usual one.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Columns, EventKind};

use crate::actors::Who;
use crate::classify::is_public;
use crate::fleet::{Fleet, HostId};
use crate::host::{RowId, program};
use crate::{DAY, MINUTE, SECOND};

/// An account's logins from one address are a habit once they began so long ago, and came on so many days.
const HABIT_AGE_MS: i64 = 7 * DAY;
const HABIT_DAYS: usize = 3;
/// So many commands of sudo, all without a terminal, show that an account belongs to a program.
const ROUTINE_COMMANDS: usize = 5;
/// So many starts show that a timer starts a service.
const TIMER_RUNS: usize = 3;

impl Fleet {
    /// Whether a login is one that the team makes.
    pub(crate) fn is_usual(&self, host: HostId, login: RowId) -> bool {
        self.hosts[host].innocent.contains(&login)
            || (self.is_habit(host, login) && !self.breaks_routine(host, login))
    }

    /// Whether the account is in the habit of logging in from there.
    ///
    /// An intruder's second visit has a precedent too. So a habit must be old, or else as old as anything that is known
    /// about the account.
    pub(crate) fn is_habit(&self, host: HostId, id: RowId) -> bool {
        let login = &self.hosts[host].rows[id];
        let Some(address) = &login.remote_address else {
            return true;
        };
        (login.fingerprint.iter().chain([address])).for_each(|term| self.search(term));
        let has_other_key = |other: &Columns| {
            other.fingerprint.is_some()
                && login.fingerprint.is_some()
                && other.fingerprint != login.fingerprint
        };
        let of_account = (self.everywhere(EventKind::Login).map(|(.., other)| other))
            .filter(|other| other.user == login.user && !has_other_key(other));
        let alike = of_account
            .clone()
            .filter(|other| other.remote_address == login.remote_address);
        let first_ms = alike
            .clone()
            .map(|other| other.time_ms)
            .min()
            .unwrap_or(login.time_ms);
        let days = BTreeSet::from_iter(alike.clone().map(|other| other.time_ms / DAY)).len();
        let is_frequent = alike.clone().any(|other| other.count.is_some());
        if self.alerted_ms - first_ms >= HABIT_AGE_MS && (days >= HABIT_DAYS || is_frequent) {
            return true;
        }
        // Where the logs show days without such a login, one of the same day is no precedent.
        let is_young =
            (self.everywhere(EventKind::Login)).all(|(.., other)| other.time_ms > self.alerted_ms - DAY);
        let before_ms = if is_young {
            login.time_ms
        } else {
            login.time_ms.min(self.alerted_ms - DAY)
        };
        let has_precedent = alike
            .clone()
            .any(|other| other.ended_ms.is_some_and(|ended_ms| ended_ms < before_ms));
        let came_from_elsewhere = of_account.clone().any(|other| {
            other.time_ms < first_ms && other.remote_address.is_some() && !self.is_of_fleet(other)
        });
        has_precedent && !came_from_elsewhere && (!is_public(address) || days >= HABIT_DAYS)
    }

    /// Whether the account of a program, such as that of a deployment, has run a program that it never ran before.
    pub(crate) fn breaks_routine(&self, id: HostId, login: RowId) -> bool {
        let (host, row) = (&self.hosts[id], &self.hosts[id].rows[login]);
        let earlier = host.between(EventKind::Sudo, i64::MIN, row.time_ms.min(self.alerted_ms) - DAY);
        let earlier = earlier
            .map(|(_, command)| command)
            .filter(|command| command.user == row.user);
        let is_of_program = earlier.clone().count() >= ROUTINE_COMMANDS
            && earlier.clone().all(|command| command.tty.is_none());
        let mut commands = host.between(
            EventKind::Sudo,
            row.time_ms,
            row.ended_ms.unwrap_or(self.now_ms) + SECOND,
        );
        is_of_program
            && commands.any(|(command_id, command)| {
                earlier
                    .clone()
                    .all(|known| program(&known.text) != program(&command.text))
                    && (self.author(id, command_id)).is_some_and(|tie| tie.who == Who::Session(login))
            })
    }

    /// Whether the logs show a time in which the job did not run yet.
    pub(crate) fn is_new_job(&self, id: HostId, run: &Columns) -> bool {
        let host = &self.hosts[id];
        let runs = Vec::from_iter(host.runs_like(run).map(|(_, job)| job));
        let (first, last) = (runs.first().unwrap_or(&run), runs.last().unwrap_or(&run));
        let count: i64 = runs.iter().map(|job| 1 + i64::from(job.count.unwrap_or(0))).sum();
        let period_ms = if count > 1 {
            (last.time_ms - first.time_ms) / (count - 1)
        } else {
            DAY
        };
        let logs = host
            .all(EventKind::Source)
            .filter(|(_, source)| matches!(source.text.as_str(), "journal" | "cron log" | "syslog"));
        let oldest_ms = logs
            .map(|(_, source)| source.time_ms)
            .min()
            .unwrap_or(i64::MAX)
            .max(self.since_ms);
        // A job for working days pauses over the weekend.
        first.time_ms - oldest_ms > 4 * period_ms.max(MINUTE)
    }

    /// The starts of services that start again and again, as those of timers do.
    pub(crate) fn timer_runs(&self, id: HostId, from_ms: i64, to_ms: i64) -> Vec<RowId> {
        let host = &self.hosts[id];
        let starts = host.between(EventKind::Service, from_ms, to_ms);
        let starts = starts.filter(|(_, start)| host.runs_like(start).count() >= TIMER_RUNS);
        starts.map(|(start, _)| start).collect()
    }
}
