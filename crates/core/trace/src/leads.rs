//! Finds the actors that could have caused an alert.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::Follow;

use crate::actors::{Actor, Who};
use crate::classify::{is_odd_for_service, is_public, is_system_program};
use crate::fleet::{Fleet, HostId, Topic};
use crate::host::{RowId, mentions, names_file, words};
use crate::{HOUR, MINUTE, SECOND, containers};

/// The most actors that are followed for one lead.
const CANDIDATES_MAX: usize = 12;
/// How long before an alert its cause may have ended.
pub(crate) const DELAY_MS: i64 = 10 * MINUTE;
/// The kinds of rows that can name an address.
const NAMING: [EventKind; 8] = [
    EventKind::Command,
    EventKind::Connection,
    EventKind::History,
    EventKind::Job,
    EventKind::Login,
    EventKind::Process,
    EventKind::Request,
    EventKind::Sudo,
];

/// Where a trace starts: an alert, or what a person has seen.
#[derive(Clone, Debug, Default)]
pub struct Lead {
    pub host: Option<String>,
    pub time_ms: Option<i64>,
    /// An alert's title.
    pub title: Option<String>,
    pub addresses: Vec<String>,
    pub accounts: Vec<String>,
    /// Pods as `NAMESPACE/NAME`, or containers.
    pub containers: Vec<String>,
    pub pid: Option<i32>,
    pub path: Option<String>,
}

impl Lead {
    /// What the parameters of `trace.follow` name besides an incident. None: nothing.
    ///
    /// # Errors
    /// A sentence that says which parameter is wrong.
    pub fn from_parameters(parameters: &Follow) -> Result<Option<Lead>, String> {
        let time = |text: &String| {
            text.parse::<jiff::Timestamp>()
                .map_err(|_| format!("`at`: {text} is not a time in RFC 3339"))
        };
        let address = |text: &String| {
            text.parse::<IpAddr>()
                .map_err(|_| format!("`address`: {text} is not a valid address"))
        };
        let address = parameters.address.as_ref().map(address).transpose()?;
        let lead = Lead {
            host: parameters.host.clone(),
            time_ms: parameters
                .at
                .as_ref()
                .map(time)
                .transpose()?
                .map(jiff::Timestamp::as_millisecond),
            title: None,
            addresses: Vec::from_iter(address.map(|address| address.to_canonical().to_string())),
            accounts: Vec::from_iter(parameters.account.clone()),
            containers: Vec::from_iter(parameters.container.clone()),
            pid: Some(parameters.pid).filter(|pid| *pid > 0),
            path: parameters.path.clone(),
        };
        match &lead.host {
            None if lead.pid.is_some() || lead.path.is_some() || !lead.accounts.is_empty() => {
                Err("`pid`, `path` and `account` need a `host`".to_owned())
            }
            None if !lead.containers.is_empty() => Err("`container` needs a `host`".to_owned()),
            None if lead.addresses.is_empty() => Ok(None),
            _ => Ok(Some(lead)),
        }
    }
}

/// An actor that may have caused a lead.
pub(crate) struct Candidate {
    pub actor: Actor,
    /// How sure it is that one of its rows has what the lead names. None: it was only there at the time.
    pub tie: Option<Certainty>,
}

impl Fleet {
    pub(crate) fn candidates(&self, lead: &Lead) -> Vec<Candidate> {
        let host = lead.host.as_deref().and_then(|id| self.with_id(id));
        // The work of the node's admins must not explain an alert about a pod, also if that pod is gone.
        if let Some(host) = host.filter(|_| !lead.containers.is_empty()) {
            let processes = self.examine(host).all(EventKind::Process).map(|(_, row)| row);
            let own = processes.filter(|row| lead.containers.iter().any(|name| containers::is_in(row, name)));
            let candidate = |who| Candidate {
                actor: Actor { host, who },
                tie: Some(Recorded),
            };
            return BTreeSet::from_iter(own.filter_map(containers::who))
                .into_iter()
                .map(candidate)
                .collect();
        }
        let mut rows = Vec::new();
        if let Some(id) = host {
            self.examine(id);
            if let Some(time_ms) = lead.time_ms {
                self.need(id, Topic::Files, time_ms - DELAY_MS, time_ms);
                self.need(id, Topic::Details, time_ms - DELAY_MS, time_ms);
            }
            rows.extend(self.named_rows(id, lead).into_iter().map(|row| (id, row)));
            rows.extend(
                self.files_behind_process(id, lead)
                    .into_iter()
                    .map(|row| (id, row)),
            );
        }
        // A stranger's address in an alert about one host may have come in through another.
        for address in lead
            .addresses
            .iter()
            .filter(|address| host.is_none() || is_public(address))
        {
            self.search(address);
            let from_there = [EventKind::Login, EventKind::Request]
                .into_iter()
                .flat_map(|kind| self.everywhere(kind));
            rows.extend(
                from_there
                    .filter(|(.., row)| row.remote_address.as_ref() == Some(address))
                    .map(|(host, id, _)| (host, id)),
            );
            let commands = [
                EventKind::Connection,
                EventKind::Job,
                EventKind::Process,
                EventKind::Sudo,
            ]
            .into_iter()
            .flat_map(|kind| self.everywhere(kind));
            let commands =
                commands.filter(|(.., row)| host.is_none() && mentions(row).any(|word| word == address));
            rows.extend(commands.map(|(host, id, _)| (host, id)));
        }
        let distance = |(host, id): &(HostId, RowId)| {
            self.time_of(*host, *id)
                .abs_diff(lead.time_ms.unwrap_or(self.now_ms))
        };
        rows.sort_by_key(distance);
        let mut tied = BTreeMap::new();
        for (host, id) in rows {
            if tied.len() < CANDIDATES_MAX {
                self.examine(host);
                tied.extend(
                    self.actor_of(host, id)
                        .filter(|(actor, _)| !tied.contains_key(actor)),
                );
            }
        }
        let present = host
            .zip(lead.time_ms)
            .map(|(host, time_ms)| self.present_at(host, time_ms));
        let mut present = Vec::from_iter(
            present
                .into_iter()
                .flatten()
                .filter(|actor| !tied.contains_key(actor)),
        );
        present.truncate(CANDIDATES_MAX);
        let tied = tied
            .into_iter()
            .map(|(actor, certainty)| (actor, Some(certainty)));
        let all = tied.chain(present.into_iter().map(|actor| (actor, None)));
        all.map(|(actor, tie)| Candidate { actor, tie }).collect()
    }

    /// The time of a row. For a line of a history, the one that its session suggests.
    pub(crate) fn time_of(&self, host: HostId, id: RowId) -> i64 {
        let row = &self.hosts[host].rows[id];
        let typed = (row.kind == EventKind::History)
            .then(|| self.typed(host).get(&id))
            .flatten();
        typed.map_or(row.time_ms, |typed| typed.time_ms)
    }

    /// The rows of the lead's own host that have what it names, near its time.
    fn named_rows(&self, id: HostId, lead: &Lead) -> Vec<RowId> {
        let host = &self.hosts[id];
        // An alert may have its time from the host's clock.
        let early_ms = 3 * SECOND + host.clock_offset_ms.abs();
        let is_near = |(row_id, row): &(RowId, &Columns)| {
            let session = self
                .author(id, *row_id)
                .filter(|_| matches!(row.kind, EventKind::History | EventKind::Login));
            let (from_ms, to_ms) = match session.map(|tie| &tie.who) {
                Some(who @ Who::Session(_)) => self.span(&Actor {
                    host: id,
                    who: who.clone(),
                }),
                _ if row.kind == EventKind::Process => (row.time_ms, self.now_ms),
                _ => (row.time_ms, row.time_ms),
            };
            lead.time_ms
                .is_none_or(|time_ms| (from_ms - early_ms..=to_ms + DELAY_MS).contains(&time_ms))
        };
        let addresses = Vec::from_iter(
            lead.addresses
                .iter()
                .filter(|address| !host.addresses.contains(*address)),
        );
        let in_title = words(lead.title.as_deref().unwrap_or_default());
        let in_title = in_title.filter(|word| word.starts_with('/') && word.rfind('/') > Some(0));
        let paths = Vec::from_iter(lead.path.as_deref().into_iter().chain(in_title).take(3));
        for path in &paths {
            self.need(id, Topic::Path((*path).to_owned()), self.since_ms, self.now_ms);
        }
        let is_named = |row: &Columns| {
            let is_of_account = |name: &Option<String>| {
                name.as_ref().is_some_and(|name| {
                    (name != "root" || lead.title.is_none()) && lead.accounts.contains(name)
                })
            };
            let is_of_path = |path: &&str| row.path.as_deref() == Some(path) || names_file(&row.text, path);
            mentions(row).any(|word| addresses.iter().any(|address| *address == word))
                || (lead.pid.is_some()
                    && row.pid == lead.pid
                    && matches!(row.kind, EventKind::Command | EventKind::Process))
                || paths.iter().any(is_of_path)
                || (row.kind == EventKind::Account && is_of_account(&row.target))
                || (row.kind == EventKind::Login && is_of_account(&row.user) && addresses.is_empty())
        };
        let all = NAMING
            .iter()
            .chain(&[EventKind::Account, EventKind::FileChanged, EventKind::FileCreated])
            .flat_map(|kind| host.all(*kind));
        let named = Vec::from_iter(all.filter(|(_, row)| is_named(row)).filter(is_near));
        // Without a time, the rows say when to look.
        for (_, row) in named
            .iter()
            .rev()
            .filter(|(_, row)| lead.time_ms.is_none() && row.kind != EventKind::Login)
            .take(3)
        {
            self.need(id, Topic::Files, row.time_ms - MINUTE, row.time_ms);
            self.need(id, Topic::Details, row.time_ms - MINUTE, row.time_ms);
        }
        named.into_iter().map(|(id, _)| id).collect()
    }

    /// What strangers have done to the unit or the program of the lead's process. That an admin has once written the
    /// unit says nothing about what runs in it now, so their changes are left out.
    fn files_behind_process(&self, id: HostId, lead: &Lead) -> Vec<RowId> {
        let mut processes = self.hosts[id].all(EventKind::Process).map(|(_, row)| row);
        let Some(process) = processes.find(|row| lead.pid.is_some() && row.pid == lead.pid) else {
            return Vec::new();
        };
        let unit = process
            .service
            .iter()
            .map(|unit| format!("/etc/systemd/system/{unit}"));
        let program = process
            .path
            .clone()
            .filter(|path| path.starts_with('/') && !is_system_program(path));
        let of_file = |path| {
            self.named_rows(
                id,
                &Lead {
                    path: Some(path),
                    ..Lead::default()
                },
            )
        };
        let is_by_stranger = |row: &RowId| {
            self.hosts[id].rows[*row].kind.is_file_activity()
                && (self.actor_of(id, *row))
                    .is_some_and(|(actor, certainty)| !self.is_ordinary(&self.chain(actor, certainty)))
        };
        unit.chain(program)
            .flat_map(of_file)
            .filter(is_by_stranger)
            .collect()
    }

    /// The actors that were on a host at a time or just before, the likeliest first.
    fn present_at(&self, id: HostId, time_ms: i64) -> Vec<Actor> {
        let host = &self.hosts[id];
        let open = host.sessions_at(time_ms).map(|(login, _)| login);
        let kinds = [
            EventKind::Command,
            EventKind::FileChanged,
            EventKind::FileCreated,
            EventKind::Sudo,
        ];
        let odd = host
            .timed(&kinds, time_ms - DELAY_MS, time_ms + 5 * SECOND)
            .into_iter()
            .rev();
        let odd = odd.chain(host.between(EventKind::Process, time_ms - HOUR, time_ms + 5 * SECOND));
        let odd = odd.filter(|(_, row)| is_odd_for_service(row)).map(|(row, _)| row);
        let ended = host.between(EventKind::Login, i64::MIN, time_ms).rev();
        let ended = ended.filter(|(_, login)| {
            login
                .ended_ms
                .is_some_and(|ended_ms| ended_ms >= time_ms - DELAY_MS)
        });
        let jobs = host
            .between(EventKind::Job, time_ms - 2 * MINUTE, time_ms + SECOND)
            .rev();
        let mut actors = Vec::new();
        let timers = self.timer_runs(id, time_ms - 2 * MINUTE, time_ms + MINUTE);
        for row in open
            .chain(odd)
            .chain(timers)
            .chain(jobs.chain(ended).map(|(row, _)| row))
        {
            let actor = self.actor_of(id, row).map(|(actor, _)| actor);
            actors.extend(actor.filter(|actor| !actors.contains(actor)));
        }
        let client = self.client_at(id, time_ms).filter(|(_, weight)| *weight >= 3);
        let client = client.map(|(address, _)| Actor {
            host: id,
            who: Who::Client(address),
        });
        actors.splice(..0, client.filter(|client| !actors.contains(client)));
        actors
    }
}

impl Candidate {
    /// How sure it is that the lead is about this actor.
    pub fn certainty(&self) -> Certainty {
        if self.tie.is_some() { Recorded } else { Inferred }
    }
}
