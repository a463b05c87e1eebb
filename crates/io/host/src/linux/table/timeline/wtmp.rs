//! Notices a wtmp that was emptied and then written again: it lacks a login at a terminal from before its first record.
//! Rotation explains that only if the login is older than the file and than all its rotated copies.

use std::collections::BTreeSet;

use catalogue::table::logins::Login;
use catalogue::table::timeline::Record;

use super::{Selection, files, logs};
use crate::table::system::users;
use crate::table::{Gaps, logins};

const WTMP: &str = "/var/log/wtmp";
/// How many seconds two records of one login or logout may lie apart.
const APART_S_MAX: u64 = 5;

/// When the sessions of wtmp and its copies began and ended, in seconds.
#[derive(Default)]
pub(super) struct Recorded {
    starts: BTreeSet<i64>,
    ends: BTreeSet<i64>,
}

impl Recorded {
    pub fn add(&mut self, login: &Login) {
        self.starts.insert(login.time);
        self.ends.extend(login.ended_ms.map(|ended_ms| ended_ms / 1000));
    }

    /// `logged` has the logins that sshd has logged.
    pub fn check(&self, selection: &mut Selection<'_>, logged: &[Record]) {
        let query = selection.query;
        // Reading the logins has named a wtmp that cannot be read.
        let Ok(wtmp) = query.open(WTMP.as_ref()) else {
            return;
        };
        let first = logins::first_record(&wtmp);
        let changed_ms = selection.changed_ms(&wtmp.stat);
        let (first_s, is_logout) = first.unwrap_or((changed_ms / 1000, false));
        let born_s = files::born_ms(&wtmp.file, "".as_ref()).map(|born_ms| born_ms / 1000);
        let covered = born_s
            .into_iter()
            .chain(self.starts.first().copied())
            .min()
            .unwrap_or(i64::MAX)..=first_s;
        let is_near = |one_s: i64, other_s: i64| one_s.abs_diff(other_s) <= APART_S_MAX;
        let ends_there = |login: &Record| {
            login.event.tty().is_none()
                && covered.contains(&(login.time_ms / 1000))
                && login
                    .event
                    .ended_ms()
                    .is_some_and(|ended_ms| is_near(ended_ms / 1000, first_s))
        };
        if is_logout && !self.ends.contains(&first_s) && logged.iter().any(ends_there) {
            // It was emptied during the session that ends with this record.
            return selection.add(logs::emptied(WTMP.as_ref(), first_s.saturating_mul(1000), None));
        }
        let Ok(lastlog) = query.open("/var/log/lastlog".as_ref()) else {
            return;
        };
        let is_missing = |time_s: i64| {
            covered.contains(&time_s) && !self.starts.iter().any(|start_s| is_near(*start_s, time_s))
        };
        let accounts = users::users(query, &mut Gaps::default());
        if !accounts
            .iter()
            .filter_map(|user| logins::last_login(&lastlog, user.uid))
            .any(is_missing)
        {
            return;
        }
        if wtmp.stat.st_size == 0 {
            selection.add(logs::emptied(WTMP.as_ref(), changed_ms, None));
        } else if first_s >= selection.since_ms() / 1000 {
            // When it was emptied is unknown. A row with the time of the first record would blame whoever came next.
            selection.gaps.add(WTMP, "erased_records");
        }
    }
}
