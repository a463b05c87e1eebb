//! Answers the questions of a trace as the reader of `timeline` does, round after round.

use std::collections::BTreeMap;

use catalogue::table::Row as _;
use catalogue::table::timeline::{Event, EventKind, RECORD, Record};
use catalogue::trace::{Question, Step, Traced};
use trace::{Answer, Fleet, Lead, REPEATS_MAX, ROUNDS_MAX};

use crate::records::{Records, Row, Store, bare};
use crate::world::*;

/// What is taken away from the records.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Loss {
    Nothing,
    /// All logs but wtmp begin at this time.
    Rotated(i64),
    Source(Host, Store),
    Offline(Host),
    /// The recorder has lost its events between these times.
    Events(Host, i64, i64),
}

#[derive(Clone, Copy)]
pub struct Hosts<'a> {
    pub world: &'a World,
    pub records: &'a [Records; 5],
    pub loss: Loss,
}

impl<'a> Hosts<'a> {
    pub fn trace(self, lead: Lead) -> Traced {
        self.trace_all(&[lead])
    }

    pub fn trace_all(self, leads: &[Lead]) -> Traced {
        let (now_ms, mut answers) = (self.world.now_ms, Vec::<(Host, Answer)>::new());
        for round in 0..=ROUNDS_MAX {
            let mut fleet = Fleet::new(now_ms - 30 * DAY, now_ms);
            for host in Host::ALL {
                fleet.add_host(host.name(), [host.address().to_string()]);
            }
            for (host, answer) in &answers {
                fleet.add_answer(host.name(), answer.clone());
            }
            let traced = trace::follow(fleet, leads, round == ROUNDS_MAX);
            if traced.done {
                return traced;
            }
            for question in traced.questions.iter().chain(&traced.search) {
                let asked = Host::ALL
                    .into_iter()
                    .filter(|host| question.host.as_ref().is_none_or(|name| name == host.name()));
                answers.extend(asked.map(|host| (host, self.answer(host, question))));
            }
        }
        panic!("the trace did not finish in its last round");
    }

    /// The true event behind a step. None: no row has its source.
    pub fn event_of(self, step: &Step) -> Option<EventId> {
        let (place, name) = step
            .source
            .split_once(" on ")
            .unwrap_or((&step.source, &step.host));
        let host = Host::ALL.into_iter().find(|host| host.name() == name)?;
        let (source, line) = match place.rsplit_once(':') {
            Some((source, line)) => (source, Some(line.parse().ok()?)),
            None => (place, None),
        };
        // The trace makes a login that no log has from the row of its shell.
        let kinds = self.records[host as usize]
            .by_kind
            .iter()
            .filter(|(kind, _)| source == RECORD || step.kind == Some(**kind));
        Some(
            kinds
                .flat_map(|(_, rows)| rows)
                .find(|row| row.record.line == line && row.record.source == source)?
                .event,
        )
    }

    /// The rows of these kinds that the host still has.
    pub fn rows(self, host: Host, wants: impl Fn(EventKind) -> bool) -> impl Iterator<Item = &'a Row> {
        let kinds = self.records[host as usize]
            .by_kind
            .iter()
            .filter(move |(kind, _)| wants(**kind));
        kinds.flat_map(|(_, rows)| rows).filter(move |row| {
            let is_in = |store| {
                self.oldest_ms(host, store)
                    .is_some_and(|oldest_ms| self.world.events[row.event].by.time_ms >= oldest_ms)
            };
            let is_lost = matches!(self.loss, Loss::Events(of, from_ms, to_ms) if of == host && row.store == Store::Record && (from_ms..to_ms).contains(&row.record.time_ms));
// A login that both sshd's log and wtmp have is one row.
            !is_lost && is_in(row.store) && !(row.store == Store::Wtmp && is_in(Store::System))
        })
    }

    /// How far back a store reaches. None: the host does not have it.
    pub fn oldest_ms(self, host: Host, store: Store) -> Option<i64> {
        let rotated_ms = match self.loss {
            Loss::Source(of, lost) if (of, lost) == (host, store) => return None,
            Loss::Rotated(time_ms) => time_ms,
            _ => START_MS,
        };
        match store {
            Store::State => Some(INSTALLED_MS),
            Store::Wtmp => Some(START_MS),
            Store::History => (self.world.setup(host).histories != Histories::Off).then_some(START_MS),
            Store::System => self.records[host as usize].wiped_ms.max(Some(rotated_ms)),
            Store::Access => self.records[host as usize]
                .by_kind
                .contains_key(&EventKind::Request)
                .then_some(rotated_ms),
            Store::Audit => self.world.setup(host).has_audit.then_some(rotated_ms),
            Store::Packages => Some(rotated_ms),
            Store::Record => self.world.setup(host).recorded_since_ms,
        }
    }

    fn answer(self, host: Host, question: &Question) -> Answer {
        let missed = [
            (Store::System, EventKind::Login, "/var/log/auth.log"),
            (Store::Access, EventKind::Request, "/var/log/nginx/access.log"),
        ];
        let missed = missed
            .into_iter()
            .filter(|(store, kind, _)| self.loss == Loss::Source(host, *store) && wants(question, *kind));
        Answer {
            question: question.clone(),
            rows: match self.loss == Loss::Offline(host) {
                true => Err("offline".to_owned()),
                false => Ok(self.select(host, question)),
            },
            gaps: missed
                .map(|(_, _, path)| (path.to_owned(), "not_found".to_owned()))
                .collect(),
            period_ms: Some((self.world.now_ms, self.world.now_ms)),
        }
    }

    fn select(self, host: Host, question: &Question) -> Vec<Record> {
        let [since_ms, before_ms] = [&question.changed_since, &question.changed_before]
            .map(|time| time.parse::<jiff::Timestamp>().unwrap().as_millisecond());
        let is_in_time = |record: &&Record| match &record.event {
            Event::Login(login) => {
                record.time_ms < before_ms && login.ended_ms.is_none_or(|ended_ms| ended_ms >= since_ms)
            }
            Event::History { is_untimed: true } => record.time_ms >= since_ms,
            _ => (since_ms..before_ms).contains(&record.time_ms) || !record.kind().is_activity(),
        };
        let is_equal = |record: &&Record| {
            record.event == Event::Source
                || question
                    .equals
                    .iter()
                    .all(|(column, values)| match column.as_str() {
                        "kind" => true,
                        "source" => values.contains(&record.source),
                        "mentions" => record.mentions.iter().any(|mention| values.contains(mention)),
                        "path" => values.iter().any(|path| record.event.path() == Some(path)),
                        _ => values
                            .iter()
                            .any(|value| record.has(column, &value.as_str().into())),
                    })
        };
        let about_host = self.describe(host);
        let all = self
            .rows(host, |kind| wants(question, kind))
            .map(|row| &row.record)
            .chain(about_host.iter().filter(|record| wants(question, record.kind())));
        let mut selected = Vec::from_iter(all.filter(is_in_time).filter(is_equal));
        selected.sort_by_key(|record| record.time_ms);
        fold(&selected)
    }

    /// The rows that stand for no event: the clock, the names of hosts, and the reach of each log.
    fn describe(self, host: Host) -> Vec<Record> {
        let (logging, now_ms) = (self.world.setup(host).logging, self.world.now_ms);
        let logs = [
            (
                "journal",
                "journal/system.journal",
                Store::System,
                logging != Logging::Text,
            ),
            ("auth log", "auth.log", Store::System, logging != Logging::Journal),
            ("syslog", "syslog", Store::System, logging != Logging::Journal),
            ("wtmp", "wtmp", Store::Wtmp, true),
            ("access log", "nginx/access.log", Store::Access, true),
            ("audit log", "audit/audit.log", Store::Audit, true),
            (RECORD, RECORD, Store::Record, true),
            ("package log", "dpkg.log", Store::Packages, true),
        ];
        let sources = logs.into_iter().filter_map(|(name, file, store, is_written)| {
            let oldest_ms = self.oldest_ms(host, store).filter(|_| is_written)?;
            Some(Record {
                source: format!("/var/log/{file}"),
                ..bare(oldest_ms, Event::Source, name)
            })
        });
        let names = Host::ALL.map(|other| Record {
            source: "/etc/hosts".to_owned(),
            mentions: vec![other.address().to_string()],
            ..bare(0, Event::Address(other.address()), other.name())
        });
        let gap = match self.loss {
            Loss::Events(of, from_ms, ended_ms) if of == host => Some(bare(
                from_ms,
                Event::Gap {
                    ended_ms,
                    code: "lost_events".to_owned(),
                },
                "events were lost",
            )),
            _ => None,
        };
        sources
            .chain(names)
            .chain(gap)
            .chain([Record::new(now_ms, Event::Clock { ended_ms: now_ms })])
            .collect()
    }
}

fn wants(question: &Question, kind: EventKind) -> bool {
    // A search does not walk the disks.
    let is_skipped = (kind.is_file_activity() || kind == EventKind::SecretFile)
        && question.equals.contains_key("mentions");
    !is_skipped
        && question.equals.get("kind").map_or(!kind.is_state(), |kinds| {
            kinds.iter().any(|name| name == kind.as_str())
        })
}

/// Of many equal rows, keeps the first with a count, and the latest.
fn fold(records: &[&Record]) -> Vec<Record> {
    let mut groups = BTreeMap::<_, Vec<usize>>::new();
    for (at, record) in records.iter().enumerate() {
        let (kept_max, detail) = match &record.event {
            Event::History { .. } => continue,
            Event::Login(login) if login.tty.is_some() => continue,
            Event::FailedLogin { .. } => (2, record.time_ms / (10 * MINUTE)),
            Event::Request { status, .. } => (REPEATS_MAX, i64::from(*status)),
            _ => (REPEATS_MAX, 0),
        };
        let place = (record.event.path(), record.event.tty(), &record.unit);
        let common = (&record.text, detail, &record.user, &record.mentions, place);
        groups
            .entry((record.kind(), common, kept_max))
            .or_default()
            .push(at);
    }
    let mut kept = Vec::from_iter(records.iter().map(|record| Some((*record).clone())));
    for ((.., kept_max), group) in groups {
        if group.len() > kept_max {
            let left_out = &group[1..=group.len() - kept_max];
            kept[group[0]].as_mut().unwrap().count = Some(left_out.len() as u32);
            left_out.iter().for_each(|at| kept[*at] = None);
        }
    }
    kept.into_iter().flatten().collect()
}
