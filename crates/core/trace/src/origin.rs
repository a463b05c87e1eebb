//! Walks back from an actor to the one that started it.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{self, Inferred, Recorded};

use crate::actors::{Actor, Who};
use crate::classify::{is_code, is_odd_for_service, is_system_program, requested_name};
use crate::fleet::{Fleet, HostId, Topic};
use crate::host::{RowId, mentions, names_file};
use crate::{DAY, HOUR, MINUTE, SECOND};

/// The most actors of one chain.
const CHAIN_MAX: usize = 20;
/// An older change of a job's program would have set off an alert earlier.
const CHANGE_AGE_MS: i64 = 8 * DAY;
/// How long a client of SSH may take to log in, with a person who types a password.
const CONNECT_MS: i64 = 2 * MINUTE;

/// What stands before an actor.
pub(crate) enum Origin {
    Actor(Actor, Certainty),
    /// It has come from beyond the hosts, or has always been there.
    Outside,
    /// It has come from this host, and nothing there is known to have started it.
    Lost(HostId),
}

/// An actor, the one that started it, and so on.
pub(crate) struct Chain {
    /// Each with how sure its link to the one before it in this list is.
    pub actors: Vec<(Actor, Certainty)>,
    /// The host on which the trail ends without an origin.
    pub lost_on: Option<HostId>,
}

impl Chain {
    pub fn root(&self) -> &Actor {
        &self.actors[self.actors.len() - 1].0
    }
}

impl Fleet {
    pub(crate) fn chain(&self, actor: Actor, certainty: Certainty) -> Chain {
        let mut chain = Chain {
            actors: vec![(actor, certainty)],
            lost_on: None,
        };
        loop {
            match self.origin(chain.root()) {
                Origin::Actor(actor, _) if chain.actors.iter().any(|(known, _)| *known == actor) => {
                    return chain;
                }
                Origin::Actor(actor, _) if chain.actors.len() == CHAIN_MAX => {
                    self.reach_limit(format!("{CHAIN_MAX} hops were followed back"));
                    chain.lost_on = Some(actor.host);
                    return chain;
                }
                Origin::Actor(actor, certainty) => chain.actors.push((actor, certainty)),
                Origin::Outside => return chain,
                Origin::Lost(host) => {
                    chain.lost_on = Some(host);
                    return chain;
                }
            }
        }
    }

    pub(crate) fn origin(&self, actor: &Actor) -> Origin {
        let host = self.examine(actor.host);
        let found = match &actor.who {
            Who::Session(login) => match self.origin_of_login(actor.host, *login) {
                Origin::Outside => self.opener_of(actor.host, *login),
                origin => return origin,
            },
            Who::Job(first) => return self.origin_of_job(actor.host, &host.rows[*first]),
            Who::Client(_) => self.author_of_page(actor),
            // A shell that a request has started lives on.
            Who::Service(account) => {
                let began_ms = self.span(actor).0;
                self.need(actor.host, Topic::Files, began_ms - DAY, began_ms);
                let earlier = host
                    .timed(
                        &[
                            EventKind::Command,
                            EventKind::FileCreated,
                            EventKind::Process,
                            EventKind::Sudo,
                        ],
                        began_ms - DAY,
                        began_ms,
                    )
                    .into_iter();
                let earlier =
                    earlier.filter(|(_, row)| row.user.as_ref() == Some(account) && is_odd_for_service(row));
                let mut actors = earlier.filter_map(|(id, _)| self.actor_of(actor.host, id));
                actors
                    .find(|(other, _)| matches!(other.who, Who::Client(_)))
                    .map(|(other, _)| other)
            }
        };
        found.map_or(Origin::Outside, |actor| Origin::Actor(actor, Inferred))
    }

    /// A host records no outgoing connection, so this joins a login to what happened on its source at that time.
    pub(crate) fn origin_of_login(&self, target: HostId, id: RowId) -> Origin {
        let login = &self.hosts[target].rows[id];
        let Some(address) = &login.remote_address else {
            return Origin::Outside;
        };
        let Some(source) = self.with_address(address, target) else {
            // Behind NAT, only the command shows where a login came from.
            let is_translated = |other: &HostId| {
                let mut known = self.hosts[target]
                    .all(EventKind::Login)
                    .filter_map(|(_, row)| row.remote_address.as_ref());
                *other != target && !known.any(|address| self.hosts[*other].addresses.contains(address))
            };
            let others = self.answering.iter().filter(|other| is_translated(other));
            let mut others = others.filter(|_| !self.is_habit(target, id));
            let found = others.find_map(|other| self.command_behind(*other, target, login));
            return found.map_or(Origin::Outside, |(actor, _)| Origin::Actor(actor, Inferred));
        };
        let time_ms = login.time_ms;
        self.examine(source);
        self.need(source, Topic::Details, time_ms - CONNECT_MS, time_ms);
        self.need(source, Topic::Files, time_ms - HOUR, time_ms);
        if let Some((actor, certainty)) = self.command_behind(source, target, login) {
            return Origin::Actor(actor, certainty);
        }
        match self.likeliest_source(source, target, id) {
            Some(who) => Origin::Actor(Actor { host: source, who }, Inferred),
            None => Origin::Lost(source),
        }
    }

    /// Who on `source` has most likely made a login that no command explains. The strongest evidence is tried first.
    fn likeliest_source(&self, source: HostId, target: HostId, id: RowId) -> Option<Who> {
        let (host, login) = (&self.hosts[source], &self.hosts[target].rows[id]);
        let time_ms = login.time_ms;
        // A request at that moment that looks like an attack.
        let client = self.client_at(source, time_ms);
        if let Some((address, 3..)) = client {
            return Some(Who::Client(address));
        }
        // `ssh -J` logs in to the jump host just before.
        let sessions = host
            .sessions_at(time_ms)
            .filter(|(other, _)| (source, *other) != (target, id));
        let is_jump = |open: &Columns| {
            let is_same_key = open.fingerprint.is_some() && open.fingerprint == login.fingerprint;
            let is_just_before = time_ms - open.time_ms < 3 * SECOND && self.deeds_are_unknown(source, open);
            open.tty.is_none() && (is_same_key || is_just_before)
        };
        if let Some((jump, _)) = sessions.clone().find(|(_, open)| is_jump(open)) {
            return Some(Who::Session(jump));
        }
        // A script of cron that makes this login regularly.
        if let Some((run, job)) = host
            .between(EventKind::Job, time_ms - 10 * SECOND, time_ms)
            .next_back()
            && !is_system_program(&job.text)
            && login.tty.is_none()
            && self.is_usual(target, id)
        {
            return Some(self.author(source, run)?.who.clone());
        }
        // Somebody who has come an unusual way, and is still there.
        if let Some((unusual, _)) = sessions.clone().find(|(open, _)| !self.is_usual(source, *open)) {
            return Some(Who::Session(unusual));
        }
        // A service that has lately done what services do not.
        let rows = host.timed(
            &[
                EventKind::Command,
                EventKind::FileCreated,
                EventKind::Process,
                EventKind::Sudo,
            ],
            time_ms - HOUR,
            time_ms,
        );
        let odd = rows.into_iter().rev().filter(|(_, row)| is_odd_for_service(row));
        let mut authors = odd.filter_map(|(id, _)| self.author(source, id));
        if let Some(tie) = authors.find(|tie| matches!(tie.who, Who::Client(_) | Who::Service(_))) {
            return Some(tie.who.clone());
        }
        // The only person there, or else the only request for a script.
        match (&Vec::from_iter(sessions)[..], client) {
            ([(only, _)], _) => Some(Who::Session(*only)),
            (_, Some((address, 1..))) => Some(Who::Client(address)),
            _ => None,
        }
    }

    /// Whether sudo has recorded nothing in a session, as in one that only forwards a connection.
    fn deeds_are_unknown(&self, host: HostId, login: &Columns) -> bool {
        let mut commands =
            self.hosts[host].between(EventKind::Sudo, login.time_ms, login.ended_ms.unwrap_or(i64::MAX));
        commands.all(|(_, command)| command.user != login.user)
    }

    /// The actor on `source` whose command names the host of a login, at the time of that login.
    fn command_behind(&self, source: HostId, target: HostId, login: &Columns) -> Option<(Actor, Certainty)> {
        let (host, time_ms) = (&self.hosts[source], login.time_ms);
        let slack_ms = 2 * SECOND + host.clock_error_ms + self.hosts[target].clock_error_ms;
        let names_target = |row: &Columns| mentions(row).any(|word| self.means(word, target, source));
        // A command makes one login, and a job has no terminal.
        let earlier = self.hosts[target]
            .between(EventKind::Login, time_ms - CONNECT_MS, time_ms - 1)
            .rev();
        let mut earlier = earlier.filter(|(_, other)| other.remote_address == login.remote_address);
        let from_ms = earlier.next().map_or(time_ms - CONNECT_MS, |(_, other)| {
            other.time_ms.min(time_ms - slack_ms)
        });
        let commands = host.timed(
            &[
                EventKind::Command,
                EventKind::Connection,
                EventKind::History,
                EventKind::Job,
                EventKind::Process,
                EventKind::Sudo,
            ],
            from_ms,
            time_ms + slack_ms,
        );
        let commands = commands
            .into_iter()
            .filter(|(_, row)| names_target(row) && (row.kind != EventKind::Job || login.tty.is_none()));
        let nearest = commands.min_by_key(|(_, row)| row.time_ms.abs_diff(time_ms));
        let recorded = nearest.and_then(|(id, _)| self.actor_of(source, id));
        let is_open = |session: RowId| host.sessions_at(time_ms).any(|(open, _)| open == session);
        let typed = (self.typed(source).iter())
            .filter(|(line, typed)| names_target(&host.rows[**line]) && is_open(typed.session));
        let typed = typed.min_by_key(|(_, typed)| typed.time_ms.abs_diff(time_ms));
        let is_at_once =
            nearest.is_some_and(|(_, row)| row.time_ms.abs_diff(time_ms) <= (5 * slack_ms).unsigned_abs());
        match (recorded, typed) {
            (Some(found), _) if is_at_once => Some(found),
            (_, Some((line, _))) => self.actor_of(source, *line),
            (recorded, None) => recorded.map(|(actor, _)| (actor, Inferred)),
        }
    }

    /// Whoever has added the account or the key of an unusual login, unless that was an admin.
    fn opener_of(&self, id: HostId, session: RowId) -> Option<Actor> {
        let (host, login) = (&self.hosts[id], &self.hosts[id].rows[session]);
        if self.is_habit(id, session) {
            return None;
        }
        let created = host
            .between(EventKind::Account, self.since_ms, login.time_ms)
            .filter(|(_, row)| row.target == login.user);
        let mut changes = Vec::from_iter(created.map(|(id, _)| id));
        for (_, key) in host.between(EventKind::AuthorizedKey, self.since_ms, login.time_ms) {
            let mut uses = host.between(EventKind::Login, i64::MIN, key.time_ms);
            if key.fingerprint == login.fingerprint
                && key.user == login.user
                && !uses.any(|(_, other)| other.fingerprint == key.fingerprint)
            {
                self.need(id, Topic::Files, key.time_ms, key.time_ms);
                self.need(id, Topic::Details, key.time_ms, key.time_ms);
                let files = host.timed(
                    &[EventKind::FileChanged, EventKind::FileCreated],
                    key.time_ms - SECOND,
                    key.time_ms,
                );
                changes.extend(
                    files
                        .into_iter()
                        .filter(|(_, file)| file.path == key.path)
                        .map(|(id, _)| id),
                );
            }
        }
        let mut authors = changes
            .into_iter()
            .filter_map(|change| Some(self.actor_of(id, change)?.0));
        authors.find(|author| {
            // What a timer runs may come from elsewhere, and change from one run to the next.
            let is_timer = matches!(author.who, Who::Job(run) if host.rows[run].kind == EventKind::Service);
            self.span(author).0 < login.time_ms
                && (is_timer || !self.is_ordinary(&self.chain(author.clone(), Recorded)))
        })
    }

    /// Whoever has last changed the program of a job, or has written a table of cron just before its first run.
    fn origin_of_job(&self, id: HostId, first: &Columns) -> Origin {
        let host = &self.hosts[id];
        for path in crate::host::words(&first.text)
            .filter(|word| word.starts_with('/') && !word.starts_with("/dev/"))
            .take(3)
        {
            self.need(id, Topic::Path(path.to_owned()), self.since_ms, self.now_ms);
        }
        let is_new = self.is_new_job(id, first);
        if is_new {
            self.need(id, Topic::Files, first.time_ms - DAY, first.time_ms);
        }
        let files = host
            .timed(
                &[EventKind::FileChanged, EventKind::FileCreated],
                self.since_ms,
                self.now_ms,
            )
            .into_iter()
            .rev();
        let mut files = files.filter(|(_, file)| {
            let is_table = file.text.starts_with("/etc/cron") || file.text.starts_with("/var/spool/cron");
            (is_code(file)
                && names_file(&first.text, &file.text)
                && !is_table
                && !is_system_program(&file.text))
                || (is_new && is_table && (first.time_ms - DAY..=first.time_ms).contains(&file.time_ms))
        });
        let Some((change, file)) = files.next() else {
            return Origin::Outside;
        };
        self.need(id, Topic::Files, file.time_ms, file.time_ms);
        self.need(id, Topic::Details, file.time_ms, file.time_ms);
        match self.actor_of(id, change) {
            Some((author, _)) if !matches!(author.who, Who::Job(_)) => Origin::Actor(author, Inferred),
            // A job that has always run is no longer the same job once somebody has changed its program.
            _ if self.alerted_ms - file.time_ms < CHANGE_AGE_MS && !is_new => Origin::Lost(id),
            _ => Origin::Outside,
        }
    }

    /// Whoever has put the script there that a client calls.
    fn author_of_page(&self, client: &Actor) -> Option<Actor> {
        self.look_closer(client);
        let host = &self.hosts[client.host];
        let own = host.all(EventKind::Request).filter(|(id, _)| {
            self.author(client.host, *id)
                .is_some_and(|tie| tie.who == client.who)
        });
        let names = BTreeSet::from_iter(own.map(|(_, request)| requested_name(request)));
        let earlier = host
            .between(EventKind::FileCreated, i64::MIN, self.span(client).0)
            .rev();
        let mut scripts =
            earlier.filter(|(_, file)| is_code(file) && names.contains(crate::host::file_name(&file.text)));
        let (id, script) =
            scripts.find(|(_, file)| file.user.iter().any(|owner| host.is_service_account(owner)))?;
        self.need(client.host, Topic::Details, script.time_ms, script.time_ms);
        Some(self.actor_of(client.host, id)?.0).filter(|author| matches!(author.who, Who::Client(_)))
    }

    /// Whether a chain begins as the team's own work does.
    pub(crate) fn is_ordinary(&self, chain: &Chain) -> bool {
        let root = chain.root();
        let rows = &self.hosts[root.host].rows;
        // A job may have let a stranger in.
        let has_stranger = chain.actors.iter().any(|(actor, _)| match actor.who {
            Who::Session(login) => {
                !self.is_of_fleet(&self.hosts[actor.host].rows[login]) && !self.is_usual(actor.host, login)
            }
            _ => false,
        });
        chain.lost_on.is_none()
            && match root.who {
                Who::Session(login) => self.is_usual(root.host, login),
                Who::Job(_) if has_stranger => false,
                Who::Job(first) => !self.is_new_job(root.host, &rows[first]),
                Who::Client(_) | Who::Service(_) => false,
            }
    }

    /// Whether a login has come from another host of the fleet.
    pub(crate) fn is_of_fleet(&self, login: &Columns) -> bool {
        login
            .remote_address
            .iter()
            .any(|address| self.has_address(address))
    }
}
