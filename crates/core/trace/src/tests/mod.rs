//! Small fleets whose hosts answer from lists of rows.

mod authority;
mod containers;
#[path = "../../../values/tests/examples/mod.rs"]
mod examples;
mod files;
mod judgement;
mod links;
mod recorded;
mod stories;

use std::collections::BTreeMap;

use catalogue::Json;
use catalogue::table::Row;
use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::{Certainty, Question, Verdict};

use super::*;

/// The time of the alert. The rows give theirs in seconds from it.
const ALERT_MS: i64 = 20_000 * DAY;
const LAPTOP: &str = "10.0.0.5";
const STRANGER: &str = "203.0.113.66";
const CUSTOMER: &str = "198.51.100.20";
const ADDRESSES: [(&str, &str); 3] = [("web", "10.0.0.11"), ("app", "10.0.0.12"), ("db", "10.0.0.13")];

#[derive(Default)]
struct Site {
    rows: Vec<(&'static str, Columns)>,
    offline: Option<&'static str>,
    /// How far the clock of a host is ahead.
    clocks: BTreeMap<&'static str, i64>,
    /// The ids of the steps that people have marked as innocent.
    innocent: Vec<String>,
    findings: Vec<Finding>,
    removals: Vec<Removal>,
    is_judged_by_authority: bool,
    precedents: Vec<(u64, catalogue::trace::Cover)>,
    closed_ms: BTreeMap<String, i64>,
    /// What each answer says that it could not read.
    gaps: Vec<(String, String)>,
}

impl Site {
    /// Ann has logged in to each host from the laptop for ten days.
    fn new() -> Site {
        let mut site = Site::default();
        for (host, _) in ADDRESSES {
            for log in ["access log", "audit log", "auth log"] {
                site.add(host, -20 * 86_400, EventKind::Source, "", log);
            }
            for day in 1..=10 {
                site.login(host, (-day * 86_400, -day * 86_400 + 60), "ann", LAPTOP, "ann");
            }
        }
        site
    }

    fn add(
        &mut self,
        host: &'static str,
        second: i64,
        kind: EventKind,
        user: &str,
        text: &str,
    ) -> &mut Columns {
        let named = text.split([' ', '/', '@']).filter(|word| {
            word.parse::<std::net::IpAddr>().is_ok() || ADDRESSES.iter().any(|(host, _)| host == word)
        });
        let row = Columns {
            kind,
            time_ms: ALERT_MS + second * SECOND,
            user: Some(user.to_owned()).filter(|user| !user.is_empty()),
            text: text.to_owned(),
            path: text
                .starts_with('/')
                .then(|| text.to_owned())
                .filter(|_| kind.is_file_activity() || kind == EventKind::SecretFile),
            mentions: Some(named.map(str::to_owned).collect()),
            source: format!("/log/{kind}"),
            line: Some(self.rows.len() as u32),
            ..Columns::default()
        };
        self.rows.push((host, row));
        &mut self.rows.last_mut().unwrap().1
    }

    /// Returns the number of the session.
    fn login(
        &mut self,
        host: &'static str,
        (from, to): (i64, i64),
        user: &str,
        address: &str,
        key: &str,
    ) -> String {
        let (session, fingerprint) = (self.rows.len().to_string(), format!("SHA256:{key}"));
        let row = self.add(host, from, EventKind::Login, user, "publickey");
        row.mentions = Some(vec![address.to_owned(), fingerprint.clone()]);
        (row.remote_address, row.fingerprint) = (Some(address.to_owned()), Some(fingerprint));
        (row.session, row.tty) = (Some(session.clone()), Some(format!("pts/{session}")));
        (row.status, row.ended_ms) = (Some("publickey".to_owned()), Some(ALERT_MS + to * SECOND));
        session
    }

    fn sudo(
        &mut self,
        host: &'static str,
        second: i64,
        user: &str,
        session: &str,
        command: &str,
    ) -> &mut Columns {
        let row = self.add(host, second, EventKind::Sudo, user, command);
        (row.session, row.target) = (Some(session.to_owned()), Some("root".to_owned()));
        row
    }

    fn history(&mut self, host: &'static str, written: i64, user: &str, lines: &[&str]) {
        for line in lines {
            self.add(host, written, EventKind::History, user, line).untimed = Some(true);
        }
    }

    fn last(&mut self) -> &mut Columns {
        &mut self.rows.last_mut().unwrap().1
    }

    /// A login of a program, which has no terminal.
    fn batch_login(&mut self, host: &'static str, period: (i64, i64), user: &str, address: &str) -> String {
        let session = self.login(host, period, user, address, user);
        self.last().tty = None;
        session
    }

    /// A running process on `web`. Its id is the number of its row.
    fn process(&mut self, second: i64, user: &str, unit: &str, program: &str) -> &mut Columns {
        let pid = self.rows.len() as i32;
        let row = self.add("web", second, EventKind::Process, user, program);
        (row.pid, row.parent, row.path, row.service) = (
            Some(pid),
            Some(1),
            Some(program.to_owned()),
            Some(unit.to_owned()),
        );
        row
    }

    fn request(&mut self, second: i64, address: &str, text: &str) {
        self.request_on("web", second, address, text);
    }

    fn request_on(&mut self, host: &'static str, second: i64, address: &str, text: &str) {
        let row = self.add(host, second, EventKind::Request, "", text);
        row.mentions = Some(vec![address.to_owned()]);
        (row.remote_address, row.status) = (Some(address.to_owned()), Some("200".to_owned()));
    }

    fn answer(&self, host: &str, question: &Question) -> Answer {
        let offset_ms = self.clocks.get(host).copied().unwrap_or(0);
        let time = |text: &str| text.parse::<jiff::Timestamp>().unwrap().as_millisecond();
        let (since_ms, before_ms) = (time(&question.changed_since), time(&question.changed_before));
        let clock = Columns {
            kind: EventKind::Clock,
            time_ms: ALERT_MS + HOUR,
            ended_ms: Some(ALERT_MS + HOUR),
            ..Columns::default()
        };
        let own = self
            .rows
            .iter()
            .filter(|(owner, _)| *owner == host)
            .map(|(_, row)| row);
        let shifted = own.chain([&clock]).map(|row| Columns {
            time_ms: row.time_ms + offset_ms,
            ended_ms: row.ended_ms.map(|ended_ms| ended_ms + offset_ms),
            ..row.clone()
        });
        let rows = shifted.filter(|row| {
            let is_in_time = row.ended_ms.unwrap_or(row.time_ms) >= since_ms && row.time_ms < before_ms;
            (is_in_time || row.kind == EventKind::Source || row.kind.is_state())
                && (question.equals.iter()).all(|(column, values)| {
                    values.iter().any(|value| row.has(column, &value.as_str().into()))
                })
        });
        let mut gaps = self.gaps.clone();
        let mut paths = question.equals.get("path").into_iter().flatten();
        if paths.any(|path| path.starts_with("/proc/self/")) {
            gaps.push(("/proc/self".to_owned(), "pseudo_filesystem".to_owned()));
        }
        Answer {
            question: question.clone(),
            rows: if self.offline == Some(host) {
                Err("expired".to_owned())
            } else {
                Ok(rows.map(Into::into).collect())
            },
            gaps,
            period_ms: Some((clock.time_ms, clock.time_ms)),
        }
    }

    /// Traces an alert about a host that names an address.
    fn trace(&self, host: &str, address: &str) -> Traced {
        self.trace_from(Lead {
            host: Some(host.to_owned()),
            time_ms: Some(ALERT_MS),
            title: Some("Large upload".to_owned()),
            addresses: vec![address.to_owned()],
            ..Lead::default()
        })
    }

    /// Traces a file on `web` that was reported at this time.
    fn trace_file(&self, path: &str, second: i64) -> Traced {
        self.trace_from(Lead {
            host: Some("web".to_owned()),
            time_ms: Some(ALERT_MS + second * SECOND),
            path: Some(path.to_owned()),
            ..Lead::default()
        })
    }

    fn trace_from(&self, lead: Lead) -> Traced {
        self.trace_from_all(&[lead])
    }

    fn trace_from_all(&self, leads: &[Lead]) -> Traced {
        let mut answers = Vec::<(&str, Answer)>::new();
        for _ in 0..ROUNDS_MAX {
            let mut fleet = Fleet::new(ALERT_MS - 30 * DAY, ALERT_MS + HOUR);
            ADDRESSES
                .iter()
                .for_each(|(id, address)| fleet.add_host(id, [(*address).to_owned()]));
            answers
                .iter()
                .for_each(|(host, answer)| fleet.add_answer(host, answer.clone()));
            (fleet.findings, fleet.removals) = (self.findings.clone(), self.removals.clone());
            fleet.innocent.extend(self.innocent.clone());
            fleet.is_judged_by_authority = self.is_judged_by_authority;
            (fleet.precedents, fleet.closed_ms) = (self.precedents.clone(), self.closed_ms.clone());
            let traced = follow(fleet, leads, false);
            assert_eq!(catalogue::TRACE_FOLLOW.check_output(&traced.to_json()), [""; 0]);
            if traced.done {
                return traced;
            }
            for question in traced.questions.iter().chain(&traced.search) {
                let asked = ADDRESSES
                    .iter()
                    .filter(|(id, _)| question.host.as_deref().is_none_or(|host| host == *id));
                answers.extend(asked.map(|(id, _)| (*id, self.answer(id, question))));
            }
        }
        panic!("the trace does not end");
    }

    /// A stranger with Ann's key logs in to `web` while she works there, and goes on to `db`.
    fn with_stolen_key() -> Site {
        let mut site = Site::new();
        let own = site.login("web", (-700, -100), "ann", LAPTOP, "ann");
        site.sudo("web", -502, "ann", &own, "/usr/sbin/nginx -t");
        let first = site.login("web", (-600, 60), "ann", STRANGER, "ann");
        site.sudo("web", -500, "ann", &first, "/usr/bin/cat /etc/shadow");
        site.sudo("web", -400, "ann", &first, "/usr/bin/ssh backup@db");
        let second = site.login("db", (-399, 30), "backup", "10.0.0.11", "backup");
        site.sudo("db", -1, "backup", &second, "/usr/bin/curl -T a 198.51.100.7");
        let key = site.add(
            "web",
            -86_400,
            EventKind::SecretFile,
            "root",
            "/root/.ssh/id_ed25519",
        );
        key.fingerprint = Some("SHA256:backup".to_owned());
        let opened = site.add("db", -86_400, EventKind::AuthorizedKey, "backup", "");
        (opened.fingerprint, opened.mentions) = (
            Some("SHA256:backup".to_owned()),
            Some(vec!["SHA256:backup".to_owned()]),
        );
        site
    }
}

fn steps(traced: &Traced) -> Vec<String> {
    traced
        .steps
        .iter()
        .map(|step| format!("{}: {}", step.host, step.text))
        .collect()
}

fn outcome(traced: &Traced) -> (Verdict, Option<&str>, String) {
    let entry = traced.entry.as_ref().and_then(|entry| entry.address.as_deref());
    (traced.verdict, entry, traced.hosts.join(" "))
}

fn candidates(traced: &Traced) -> String {
    let ends = traced
        .trail_ends
        .iter()
        .filter(|end| end.code == catalogue::trace::CANDIDATES);
    ends.map(|end| end.text.as_str()).collect()
}
