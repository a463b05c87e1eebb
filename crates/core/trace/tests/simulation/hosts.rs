//! Answers the questions of a trace as the reader of `timeline` does, round after round.

use catalogue::table::timeline::{Event, EventKind, RECORD, Record};
use catalogue::trace::{Question, Step, Traced};
use trace::{Answer, Fleet, Lead};

use crate::reader::{self, wants};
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

    /// Leads that are signals are judged by authority, as those of a notice are.
    pub fn trace_all(self, leads: &[Lead]) -> Traced {
        let fleet = || {
            let mut fleet = Fleet::new(self.world.now_ms - 30 * DAY, self.world.now_ms);
            fleet.is_judged_by_authority = leads.iter().all(|lead| lead.is_signal);
            for host in Host::ALL {
                fleet.add_host(host.name(), [host.address().to_string()]);
            }
            fleet
        };
        reader::trace(leads, fleet, |question| {
            let asked = Host::ALL
                .into_iter()
                .filter(|host| question.host.as_ref().is_none_or(|name| name == host.name()));
            asked
                .map(|host| (host.name().to_owned(), self.answer(host, question)))
                .collect()
        })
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
        let about_host = self.describe(host);
        let rows = self.rows(host, |kind| wants(question, kind));
        reader::select(rows.map(|row| &row.record).chain(&about_host), question)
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
