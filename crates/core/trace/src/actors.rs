//! Says who has caused a row. People share accounts and terminals are used again, so an account is no actor.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{self, Inferred, Recorded};

use crate::classify::{
    is_in_home_or_temporary, is_odd_for_service, is_packaged, is_write, opens_shell, requested_name,
};
use crate::erased::is_erased;
use crate::fleet::{Fleet, HostId, Topic};
use crate::host::{Host, RowId, file_name, names_file, program, words};
use crate::{HOUR, MINUTE, SECOND, containers};

/// The kinds of rows that have a command line and a time.
pub(crate) const COMMANDS: [EventKind; 5] = [
    EventKind::Command,
    EventKind::History,
    EventKind::Job,
    EventKind::Su,
    EventKind::Sudo,
];
/// The kinds of rows that an actor can cause.
const DEEDS: [EventKind; 11] = [
    EventKind::Account,
    EventKind::Command,
    EventKind::Connection,
    EventKind::FileChanged,
    EventKind::FileCreated,
    EventKind::History,
    EventKind::LogCleared,
    EventKind::Package,
    EventKind::Process,
    EventKind::Su,
    EventKind::Sudo,
];
/// How long after a command or a request its effects are expected.
const EFFECT_MS: i64 = 3 * SECOND;
/// How long after its effect a command may be logged.
const LOGGING_MS: i64 = 100;
/// The most bursts of a client's requests around which a host is asked.
const BURSTS_MAX: usize = 6;
const ACCOUNT_FILES: [&str; 6] = [
    "/etc/group",
    "/etc/gshadow",
    "/etc/passwd",
    "/etc/shadow",
    "/etc/subgid",
    "/etc/subuid",
];
/// What ordinary requests do not have.
const ATTACK_MARKS: [&str; 11] = [
    "cmd=", "exec=", "../", "%2e%2e", "${", "%24%7b", "%3b", "%7c", "`", "$(", "/bin/",
];

/// Something on one host that acts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Actor {
    pub host: HostId,
    pub who: Who,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Who {
    /// A login.
    Session(RowId),
    /// All runs of one command by cron, named by the first. Or one run of a timer's service.
    Job(RowId),
    /// The address of a web server's client, with what its requests make the server do.
    Client(String),
    /// What runs under an account without a login, or in a container.
    Service(String),
}

/// The actor behind a row.
#[derive(Clone, Debug)]
pub(crate) struct Tie {
    pub who: Who,
    pub certainty: Certainty,
    /// The row only repeats a command that has a row of its own.
    pub is_effect: bool,
}

fn tie(who: Who, certainty: Certainty) -> Option<Tie> {
    Some(Tie {
        who,
        certainty,
        is_effect: false,
    })
}

impl Fleet {
    pub(crate) fn author(&self, host: HostId, id: RowId) -> Option<&Tie> {
        let row = &self.hosts[host].rows[id];
        let find = || match row.kind {
            _ if row.container_name.is_some() => tie(containers::who(row)?, Recorded),
            EventKind::Login => tie(Who::Session(id), Recorded),
            EventKind::Job => tie(job_of(&self.hosts[host], row), Recorded),
            EventKind::Service => tie(Who::Job(id), Recorded),
            EventKind::Request => tie(Who::Client(row.remote_address.clone()?), Recorded),
            EventKind::History if row.untimed.is_some() => {
                tie(Who::Session(self.typed(host).get(&id)?.session), Inferred)
            }
            EventKind::FileChanged | EventKind::FileCreated | EventKind::LogCleared => {
                self.author_of_file(host, row)
            }
            _ => self.author_of_command(host, row),
        };
        self.hosts[host].authors[id].get_or_init(find).as_ref()
    }

    pub(crate) fn actor_of(&self, host: HostId, id: RowId) -> Option<(Actor, Certainty)> {
        let Tie { who, certainty, .. } = self.author(host, id)?.clone();
        Some((Actor { host, who }, certainty))
    }

    fn author_of_command(&self, id: HostId, row: &Columns) -> Option<Tie> {
        let (host, time_ms) = (&self.hosts[id], row.time_ms);
        // A number is used once in each boot, and a process keeps it after the logout.
        let boot_ms = host
            .between(EventKind::Boot, i64::MIN, time_ms)
            .next_back()
            .map_or(i64::MIN, |(_, boot)| boot.time_ms);
        let mut earlier = host.between(EventKind::Login, boot_ms, time_ms + SECOND).rev();
        if let Some((login, _)) =
            earlier.find(|(_, login)| row.session.is_some() && login.session == row.session)
        {
            return tie(Who::Session(login), Recorded);
        }
        let open = host
            .sessions_at(time_ms)
            .filter(|(_, login)| row.session.is_none() || login.session.is_none());
        if let Some((login, _)) = open
            .clone()
            .find(|(_, login)| row.tty.is_some() && login.tty == row.tty)
        {
            return tie(Who::Session(login), Recorded);
        }
        if matches!(row.kind, EventKind::Account | EventKind::Package) {
            let within_ms = if row.kind == EventKind::Package {
                10 * MINUTE
            } else {
                10 * SECOND
            };
            let commands = host.timed(&[EventKind::Sudo], time_ms - within_ms, time_ms + SECOND);
            return match commands.last().and_then(|(command, _)| self.author(id, *command)) {
                Some(found) => tie(found.who.clone(), Inferred),
                None => tie(Who::Session(self.only_session_as(id, "root", time_ms)?), Inferred),
            };
        }
        let user = row.user.as_deref()?;
        // A command without a terminal comes from a job, or from a login that was made for it.
        let jobs = host
            .between(EventKind::Job, time_ms - 2 * MINUTE, time_ms + SECOND)
            .rev();
        let mut jobs = jobs
            .filter(|(_, job)| job.user == row.user && row.tty.is_none() && row.kind != EventKind::History);
        let program = program(&row.text);
        let job = jobs
            .clone()
            .find(|(_, job)| words(&job.text).any(|word| file_name(word) == program));
        let mut own = open.filter(|(_, login)| login.user == row.user && row.service.is_none());
        let for_command = own
            .clone()
            .find(|(_, login)| row.tty.is_none() && login.tty.is_none() && row.kind != EventKind::History);
        if let Some((login, _)) = for_command.or(own.next().filter(|_| job.is_none() && own.next().is_none()))
        {
            return tie(Who::Session(login), Inferred);
        }
        if let Some((_, job)) =
            job.or(jobs.find(|(_, job)| time_ms - job.time_ms < EFFECT_MS && row.session.is_some()))
        {
            return tie(job_of(host, job), Inferred);
        }
        if let Some(login) = self
            .only_session_as(id, user, time_ms)
            .filter(|_| row.service.is_none())
        {
            return tie(Who::Session(login), Inferred);
        }
        let is_of_service = host.is_service_account(user)
            || row.service.is_some()
            || (row.kind == EventKind::Command && row.session.is_none());
        is_of_service
            .then(|| self.service_at(id, user, time_ms))
            .flatten()
    }

    /// Files keep only times and an owner, so their author is always inferred.
    fn author_of_file(&self, id: HostId, row: &Columns) -> Option<Tie> {
        let (host, time_ms) = (&self.hosts[id], row.time_ms);
        let (path, owner) = (
            row.path.as_deref().unwrap_or_default(),
            row.user.as_deref().unwrap_or("root"),
        );
        let effect_of = |command: RowId| {
            Some(Tie {
                who: self.author(id, command)?.who.clone(),
                certainty: Inferred,
                is_effect: row.kind != EventKind::LogCleared,
            })
        };
        let mut requests = host.between(EventKind::Request, time_ms - EFFECT_MS, time_ms + EFFECT_MS);
        if let Some((request, _)) =
            requests.find(|(_, request)| is_write(request) && requested_name(request) == file_name(path))
        {
            return effect_of(request);
        }
        if let Some((change, _)) = host
            .between(EventKind::Account, time_ms - SECOND, time_ms + SECOND)
            .next()
            && ACCOUNT_FILES.contains(&path.trim_end_matches('-'))
        {
            return effect_of(change);
        }
        let commands = host.timed(&COMMANDS, time_ms - 10 * MINUTE, time_ms + 2 * SECOND);
        if let Some((command, _)) = commands
            .iter()
            .rfind(|(_, command)| names_file(&command.text, path))
        {
            return effect_of(*command);
        }
        let is_open = |login: RowId| host.sessions_at(time_ms).any(|(open, _)| open == login);
        let mut typed = self.typed(id).iter();
        if let Some((line, _)) =
            typed.find(|(line, typed)| names_file(&host.rows[**line].text, path) && is_open(typed.session))
        {
            return effect_of(*line);
        }
        // Unpacking takes its time, but elsewhere a package only writes when it is configured.
        let within_ms = if is_packaged(path) { MINUTE } else { EFFECT_MS };
        if host
            .between(EventKind::Package, time_ms - within_ms, time_ms + within_ms)
            .next()
            .is_some()
            && !is_in_home_or_temporary(path)
            && row.kind != EventKind::LogCleared
        {
            return None;
        }
        if owner != "root"
            && let Some(login) = self.only_session_as(id, owner, time_ms)
        {
            return tie(Who::Session(login), Inferred);
        }
        // Jobs and commands of root run all the time, and say nothing about the file of another account.
        let is_cause = |command: &Columns| {
            let runs_as = command.target.as_deref().or(command.user.as_deref());
            (command.time_ms - time_ms) < LOGGING_MS
                && time_ms - command.time_ms < EFFECT_MS
                && (runs_as == Some(owner)
                    || (command.kind == EventKind::Sudo && words(&command.text).any(|word| word == owner)))
        };
        if let Some((command, _)) = commands
            .iter()
            .rfind(|(_, command)| is_cause(command) && row.kind != EventKind::LogCleared)
        {
            return effect_of(*command);
        }
        if let Some(container) = self.escaped_at(id, time_ms) {
            return tie(container, Inferred);
        }
        // systemd notes a service that only runs once when it has ended.
        let timer = self.timer_runs(id, time_ms - SECOND, time_ms + EFFECT_MS).pop();
        match (self.only_session_as(id, owner, time_ms), timer) {
            (Some(login), _) => tie(Who::Session(login), Inferred),
            (None, Some(run)) if owner == "root" => tie(Who::Job(run), Inferred),
            (None, _) => host
                .is_service_account(owner)
                .then(|| self.service_at(id, owner, time_ms))
                .flatten(),
        }
    }

    /// The one session that could act as this account: it has logged in to it, or has opened a shell of it.
    fn only_session_as(&self, id: HostId, account: &str, time_ms: i64) -> Option<RowId> {
        let host = &self.hosts[id];
        let has_shell = |session: RowId, login: &Columns| {
            if is_erased(login) {
                return account == "root";
            }
            let switches = host
                .timed(&[EventKind::Su, EventKind::Sudo], login.time_ms, time_ms)
                .into_iter();
            switches
                .filter(|(_, row)| row.target.as_deref() == Some(account) && opens_shell(row))
                .any(|(_, row)| {
                    let same_session = row
                        .session
                        .as_ref()
                        .zip(login.session.as_ref())
                        .map(|(own, other)| own == other);
                    let same_tty = row
                        .tty
                        .as_ref()
                        .zip(login.tty.as_ref())
                        .map(|(own, other)| own == other);
                    // A text log has no session for sudo, and only wtmp has the terminal of a login.
                    let is_alone = || {
                        (host.sessions_at(row.time_ms))
                            .all(|(open, other)| open == session || other.user != row.user)
                    };
                    same_session
                        .max(same_tty)
                        .unwrap_or_else(|| row.user == login.user && is_alone())
                })
        };
        let mut able = (host.sessions_at(time_ms))
            .filter(|(session, login)| login.user.as_deref() == Some(account) || has_shell(*session, login));
        able.next()
            .filter(|_| able.next().is_none())
            .map(|(session, _)| session)
    }

    fn service_at(&self, host: HostId, account: &str, time_ms: i64) -> Option<Tie> {
        match self
            .client_at(host, time_ms)
            .filter(|(_, weight)| *weight >= if account == "root" { 3 } else { 1 })
        {
            Some((address, _)) => tie(Who::Client(address), Inferred),
            None => tie(Who::Service(account.to_owned()), Inferred),
        }
    }

    /// The client whose request most likely made the server act at this time, with a weight for how odd that request is.
    /// From 3 on, hardly any ordinary request is like it.
    pub(crate) fn client_at(&self, id: HostId, time_ms: i64) -> Option<(String, i32)> {
        let host = &self.hosts[id];
        let mut best = BTreeMap::<_, i32>::new();
        // A server logs a request when it ends, in whole seconds.
        for (_, request) in host.between(
            EventKind::Request,
            time_ms - EFFECT_MS - SECOND,
            time_ms + 2 * EFFECT_MS,
        ) {
            let address = request.remote_address.as_ref()?;
            let weight = self.oddness(id, request) + 2 * i32::from(self.suspects.contains(address));
            best.entry(address)
                .and_modify(|known| *known = weight.max(*known))
                .or_insert(weight);
        }
        let highest = *best.values().max()?;
        let mut leaders = best.into_iter().filter(|(_, weight)| *weight == highest);
        leaders
            .next()
            .filter(|_| leaders.next().is_none())
            .map(|(address, weight)| (address.clone(), weight))
    }

    /// How unlike the requests of ordinary visitors one is.
    pub(crate) fn oddness(&self, id: HostId, request: &Columns) -> i32 {
        let (name, text) = (requested_name(request), request.text.to_ascii_lowercase());
        let is_script = values::script::is_script(name);
        let is_new = || {
            let mut created =
                self.hosts[id].between(EventKind::FileCreated, i64::MIN, request.time_ms + EFFECT_MS);
            created.any(|(_, file)| {
                file_name(&file.text) == name
                    && file
                        .user
                        .iter()
                        .any(|owner| self.hosts[id].is_service_account(owner))
            })
        };
        let is_refused = request
            .status
            .as_deref()
            .is_some_and(|status| matches!(status, "400" | "401" | "403" | "404"));
        i32::from(is_script || is_write(request))
            + 3 * i32::from(is_script && is_new())
            + 3 * i32::from(ATTACK_MARKS.iter().any(|mark| text.contains(mark)))
            - 2 * i32::from(is_refused)
    }

    /// From when to when an actor was there.
    pub(crate) fn span(&self, actor: &Actor) -> (i64, i64) {
        let host = &self.hosts[actor.host];
        let own = |kind| {
            host.all(kind).filter(|(id, _)| {
                self.author(actor.host, *id)
                    .is_some_and(|tie| tie.who == actor.who)
            })
        };
        let times = match &actor.who {
            Who::Session(id) => {
                return (
                    host.rows[*id].time_ms,
                    host.rows[*id].ended_ms.unwrap_or(self.now_ms),
                );
            }
            Who::Job(first) => Vec::from_iter(own(host.rows[*first].kind).map(|(_, row)| row.time_ms)),
            Who::Client(_) => own(EventKind::Request).map(|(_, row)| row.time_ms).collect(),
            Who::Service(_) => self
                .deeds(actor)
                .into_iter()
                .map(|id| host.rows[id].time_ms)
                .collect(),
        };
        (
            times.first().copied().unwrap_or(self.now_ms),
            times.last().copied().unwrap_or(self.now_ms),
        )
    }

    /// Asks for all that an actor may have left on its host.
    pub(crate) fn look_closer(&self, actor: &Actor) {
        let (host, (from_ms, to_ms)) = (self.examine(actor.host), self.span(actor));
        match &actor.who {
            Who::Session(id) => {
                self.need(actor.host, Topic::Files, from_ms, to_ms);
                let has_audit = host
                    .all(EventKind::Source)
                    .any(|(_, source)| source.text == "audit log");
                if let Some(number) = host.rows[*id].session.clone().filter(|_| has_audit) {
                    self.need(actor.host, Topic::Session(number), from_ms, to_ms + HOUR);
                }
            }
            Who::Client(address) => {
                self.search(address);
                let requests = host
                    .all(EventKind::Request)
                    .filter(|(_, row)| row.remote_address.as_ref() == Some(address));
                let bursts = BTreeSet::from_iter(requests.map(|(_, row)| row.time_ms / (10 * MINUTE)));
                for burst in bursts
                    .iter()
                    .take(BURSTS_MAX / 2)
                    .chain(bursts.iter().rev().take(BURSTS_MAX / 2))
                {
                    let start_ms = burst * 10 * MINUTE;
                    self.need(
                        actor.host,
                        Topic::Details,
                        start_ms.max(from_ms),
                        (start_ms + 10 * MINUTE).min(to_ms),
                    );
                }
                self.need(actor.host, Topic::Files, from_ms, to_ms);
            }
            Who::Job(_) => self.need(actor.host, Topic::Files, from_ms - HOUR, from_ms),
            Who::Service(_) if actor.container().is_some() => self.look_into_container(actor),
            Who::Service(_) => self.need(actor.host, Topic::Details, from_ms, from_ms),
        }
    }

    /// The rows that an actor has caused, the oldest first. Of a service, only those that services have no need for.
    pub(crate) fn deeds(&self, actor: &Actor) -> Vec<RowId> {
        let host = &self.hosts[actor.host];
        let (from_ms, to_ms) = match actor.who {
            Who::Service(_) => (self.since_ms, i64::MAX),
            _ => (self.span(actor).0 - 2 * EFFECT_MS, i64::MAX),
        };
        let is_of_service = matches!(actor.who, Who::Service(_));
        let rows = DEEDS.iter().flat_map(|kind| host.between(*kind, from_ms, to_ms));
        let rows = rows.filter(|(id, row)| {
            !host.innocent.contains(id)
                && (!is_of_service || is_odd_for_service(row))
                && self
                    .author(actor.host, *id)
                    .is_some_and(|tie| tie.who == actor.who)
        });
        Vec::from_iter(BTreeSet::from_iter(rows.map(|(id, _)| id)))
    }
}

fn job_of(host: &Host, run: &Columns) -> Who {
    Who::Job(host.runs_like(run).next().map_or(0, |(id, _)| id))
}
