//! Puts what an actor has done into words. The texts from logs stand between backticks, and are never read again.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{self, Inferred};
use catalogue::trace::{Step, becomes_root};
use values::path::is_temporary;

use crate::actors::{Actor, Who};
use crate::classify::{is_code, is_odd_for_service, is_write};
use crate::erased::is_erased;
use crate::fleet::{Fleet, HostId, moment};
use crate::history::is_same_command;
use crate::host::{RowId, file_name, mentions, words};
use crate::story::sentence;
use crate::{MINUTE, SECOND};

/// The most commands, files and requests of one actor that are steps of their own.
const COMMANDS_MAX: usize = 40;
const FILES_MAX: usize = 10;
const REQUESTS_MAX: usize = 12;
/// The most requests that one step names.
const NAMED_MAX: usize = 6;
/// The most characters of a command or a request.
const QUOTED_CHARS_MAX: usize = 240;
/// So many failed logins are not worth a step.
const TYPING_MISTAKES: u64 = 2;
/// Commands that say nothing by themselves.
const TRIVIAL: [&str; 7] = ["cd", "clear", "exit", "ll", "logout", "ls", "pwd"];

impl Fleet {
    /// The first step is the actor's arrival. `certainty` says how sure it is that the actor belongs to the story.
    pub(crate) fn steps(&self, actor: &Actor, certainty: Certainty) -> Vec<Step> {
        let host = &self.hosts[actor.host];
        let mut steps = match &actor.who {
            Who::Session(id) => {
                let (login, arrival) = (&host.rows[*id], self.arrival(actor.host, &host.rows[*id]));
                let own = if is_erased(login) { Inferred } else { certainty };
                let failures = host
                    .failures_before(login)
                    .filter(|(_, count)| *count > TYPING_MISTAKES);
                let failures = failures.map(|(first, count)| {
                    let from = login.remote_address.as_deref().unwrap_or_default();
                    self.step(
                        actor.host,
                        first,
                        format!("failed {count} times to log in from {from}"),
                        certainty,
                    )
                });
                [self.step(actor.host, *id, arrival, own)]
                    .into_iter()
                    .chain(failures)
                    .collect()
            }
            Who::Job(id) if host.rows[*id].kind == EventKind::Service => {
                let text = format!("systemd ran {}", quoted(&host.rows[*id].text));
                vec![self.step(actor.host, *id, text, certainty)]
            }
            Who::Job(id) => {
                let runs = host.all(EventKind::Job).filter(|(id, _)| {
                    self.author(actor.host, *id)
                        .is_some_and(|tie| tie.who == actor.who)
                });
                let count: u64 = runs.map(|(_, run)| 1 + u64::from(run.count.unwrap_or(0))).sum();
                let often = if count > 1 {
                    format!(", the first of {count} times")
                } else {
                    String::new()
                };
                vec![self.step(
                    actor.host,
                    *id,
                    format!("cron ran {}{often}", quoted(&host.rows[*id].text)),
                    certainty,
                )]
            }
            Who::Client(_) => self.requests(actor, certainty),
            Who::Service(_) => Vec::new(),
        };
        let deeds = self.deeds(actor);
        let (files, commands): (Vec<_>, Vec<_>) = (deeds.iter().copied())
            .filter(|id| self.is_worth_telling(actor, *id, &deeds))
            .partition(|id| host.rows[*id].kind.is_file_activity());
        for (mut ids, count_max) in [(commands, COMMANDS_MAX), (files, FILES_MAX)] {
            if ids.len() > count_max {
                self.reach_limit(format!(
                    "only {count_max} of {} like steps of one visit to {} are told",
                    ids.len(),
                    host.id
                ));
                ids.sort_by_key(|id| {
                    (
                        self.signs_of_row(actor, *id).is_empty(),
                        !is_code(&host.rows[*id]),
                    )
                });
            }
            for id in ids.into_iter().take(count_max) {
                let own = self.author(actor.host, id).map_or(Inferred, |tie| tie.certainty);
                let signs = self.signs_of_row(actor, id).into_iter();
                steps.push(Step {
                    signs: signs.map(|sign| sign.code().to_owned()).collect(),
                    ..self.step(actor.host, id, self.deed(actor.host, id), own.min(certainty))
                });
            }
        }
        let cleared = self.cleared_during(actor).into_iter();
        steps.extend(cleared.map(|id| self.step(actor.host, id, self.deed(actor.host, id), Inferred)));
        for id in self.secrets_read(actor) {
            let secret = &host.rows[id];
            if !deeds
                .iter()
                .any(|deed| crate::credentials::reads(&host.rows[*deed].text, &secret.text))
            {
                let what = if secret.fingerprint.is_some() {
                    "the private key"
                } else {
                    "the secrets in"
                };
                steps.push(self.step(
                    actor.host,
                    id,
                    format!("read {what} {}", quoted(&secret.text)),
                    Inferred,
                ));
            }
        }
        // Root's files and the logs do not say as whom the actor came.
        let account = self.account_of(actor);
        for step in steps
            .iter_mut()
            .filter(|step| step.address.is_none() || matches!(actor.who, Who::Session(_)))
        {
            step.account = account.map(sentence);
        }
        steps
    }

    fn step(&self, host: HostId, id: RowId, text: String, certainty: Certainty) -> Step {
        let row = &self.hosts[host].rows[id];
        let line = row.line.map(|line| format!(":{line}")).unwrap_or_default();
        let cells = [
            ("user", &row.user),
            ("as", &row.target),
            ("address", &row.remote_address),
            ("key", &row.fingerprint),
            ("session", &row.session),
            ("tty", &row.tty),
            ("status", &row.status),
        ];
        let cells = cells.map(|(name, cell)| cell.as_ref().map(|cell| format!(" {name}={cell}")));
        Step {
            id: self.hosts[host].step_id(id),
            record: sentence(&format!(
                "{}{}: {}",
                row.kind,
                String::from_iter(cells.into_iter().flatten()),
                row.text
            )),
            signs: Vec::new(),
            command: None,
            count: None,
            why: None,
            kind: Some(row.kind),
            root: becomes_root(&row.clone().into()),
            time: moment(self.time_of(host, id)),
            host: self.hosts[host].id.clone(),
            account: None,
            text: sentence(&text),
            certainty,
            source: sentence(&format!("{}{line}", row.source)),
            address: (row
                .remote_address
                .as_deref()
                .filter(|_| row.kind != EventKind::Connection))
            .map(sentence),
        }
    }

    fn arrival(&self, host: HostId, login: &Columns) -> String {
        let from = match &login.remote_address {
            Some(address) => match self.with_address(address, host) {
                Some(source) => format!("from {} ({address})", self.hosts[source].id),
                None => format!("from {address}"),
            },
            None => format!("at the terminal {}", login.tty.as_deref().unwrap_or_default()),
        };
        let mut keys = self.hosts[host].all(EventKind::AuthorizedKey).map(|(_, key)| key);
        let comment = keys.find(|key| key.fingerprint == login.fingerprint && !key.text.is_empty());
        let with = match (&login.fingerprint, comment, login.status.as_deref()) {
            (Some(_), Some(key), _) => format!(" with the key {}", quoted(&key.text)),
            (Some(fingerprint), ..) => format!(" with the key {fingerprint}"),
            (None, _, Some(_)) => " with a password".to_owned(),
            (None, _, None) => String::new(),
        };
        match is_erased(login) {
            true => format!("logged in {from}. The records of this login were erased"),
            false => format!("logged in {from}{with}"),
        }
    }

    /// A step for each request that changed or started something. The others of one burst share a step.
    fn requests(&self, actor: &Actor, certainty: Certainty) -> Vec<Step> {
        let host = &self.hosts[actor.host];
        let own = host.all(EventKind::Request).filter(|(id, _)| {
            self.author(actor.host, *id)
                .is_some_and(|tie| tie.who == actor.who)
        });
        let (mut bursts, mut singles) = (Vec::<(bool, Vec<(RowId, &Columns)>)>::new(), 0);
        for (id, request) in own {
            let succeeded = request
                .status
                .as_deref()
                .is_some_and(|status| !status.starts_with('4'));
            let is_single = succeeded
                && (is_write(request) || self.oddness(actor.host, request) >= 3)
                && singles < REQUESTS_MAX;
            singles += usize::from(is_single);
            let is_soon = |burst: &[(RowId, &Columns)]| {
                burst
                    .last()
                    .is_some_and(|(_, last)| request.time_ms - last.time_ms < 10 * MINUTE)
            };
            match bursts.last_mut() {
                Some((false, burst)) if !is_single && is_soon(burst) => burst.push((id, request)),
                _ => bursts.push((is_single, vec![(id, request)])),
            }
        }
        let words = |burst: &[(RowId, &Columns)]| {
            let (first, mut seen) = (burst[0].1, BTreeSet::new());
            let from = first.remote_address.as_deref().unwrap_or_default();
            let count: u64 = burst
                .iter()
                .map(|(_, request)| 1 + u64::from(request.count.unwrap_or(0)))
                .sum();
            let named = burst
                .iter()
                .filter(|(_, request)| seen.insert(&request.text))
                .take(NAMED_MAX);
            let named = Vec::from_iter(named.map(|(_, request)| {
                quoted(values::first_chars(
                    &request.text,
                    if count > 1 { 50 } else { QUOTED_CHARS_MAX },
                ))
            }));
            match count {
                1 => format!(
                    "{from} requested {}, and got {}",
                    named[0],
                    first.status.as_deref().unwrap_or_default()
                ),
                _ => format!("{from} made {count} requests: {}", named.join(", ")),
            }
        };
        let bursts = bursts.iter().take(2 * REQUESTS_MAX);
        bursts
            .map(|(_, burst)| self.step(actor.host, burst[0].0, words(burst), certainty))
            .collect()
    }

    /// Whether a row says something that no other row of the actor says.
    fn is_worth_telling(&self, actor: &Actor, id: RowId, deeds: &[RowId]) -> bool {
        let (rows, row) = (&self.hosts[actor.host].rows, &self.hosts[actor.host].rows[id]);
        let near = deeds
            .iter()
            .map(|other| &rows[*other])
            .filter(|other| other.time_ms.abs_diff(row.time_ms) <= 2 * SECOND.unsigned_abs());
        let mut commands = near.clone().filter(|other| other.kind == EventKind::Sudo);
        let is_trivial = words(&row.text)
            .next()
            .is_some_and(|program| TRIVIAL.contains(&file_name(program)))
            && !row.text.contains([';', '|', '>', '&']);
        match row.kind {
            EventKind::History => {
                let typed = self.typed(actor.host).get(&id);
                let is_logged = typed.map_or_else(
                    || commands.any(|sudo| is_same_command(&row.text, &sudo.text)),
                    |typed| typed.logged.is_some(),
                );
                let is_notable = !self.signs_of_row(actor, id).is_empty() || mentions(row).next().is_some();
                !is_logged && !is_trivial && (typed.is_none_or(|typed| typed.is_sure) || is_notable)
            }
            // auditd also records sudo itself, the shell of a login, and all that their scripts start.
            EventKind::Command => {
                // A process can run several programs in turn: `bash -c sh` becomes `sh`, which reads its commands.
                let parent = (near.clone())
                    .filter(|other| {
                        other.kind == EventKind::Command && other.pid.is_some() && other.pid == row.parent
                    })
                    .filter(|other| other.time_ms <= row.time_ms)
                    .max_by_key(|other| (other.time_ms, other.line));
                let is_child = parent
                    .is_some_and(|parent| words(&parent.text).skip(1).any(|word| !word.starts_with('-')));
                let is_of_login = matches!(actor.who, Who::Session(login) if sets_up(&rows[login], row));
                let is_notable =
                    !self.signs_of_row(actor, id).is_empty() || row.path.as_deref().is_some_and(is_temporary);
                is_notable && commands.next().is_none()
                    || !(is_trivial || is_child || is_of_login || commands.next().is_some())
            }
            EventKind::Account | EventKind::Package => {
                commands.next().is_none()
                    || row.kind == EventKind::Account && row.text.starts_with("new user")
            }
            EventKind::Connection => !near.clone().any(|other| {
                other.kind != EventKind::Connection
                    && mentions(other).any(|word| row.remote_address.as_deref() == Some(word))
            }),
            EventKind::Process => is_odd_for_service(row) || row.status.is_some(),
            EventKind::FileChanged | EventKind::FileCreated => {
                let is_effect = self.author(actor.host, id).is_some_and(|tie| tie.is_effect);
                let is_by_shell = [
                    ".bash_history",
                    ".sudo_as_admin_successful",
                    ".lesshst",
                    ".viminfo",
                    "known_hosts",
                    "motd.legal-displayed",
                ];
                let is_by_shell = is_by_shell.iter().any(|name| row.text.contains(name));
                let is_of_visitor =
                    matches!(actor.who, Who::Session(_)) || is_code(row) || is_temporary(&row.text);
                !is_effect && !is_by_shell && is_of_visitor
            }
            _ => true,
        }
    }

    fn deed(&self, host: HostId, id: RowId) -> String {
        let row = &self.hosts[host].rows[id];
        let (text, target) = (quoted(&row.text), row.target.as_deref().unwrap_or("root"));
        match row.kind {
            EventKind::Sudo if row.status.is_some() => format!("was refused {text} by sudo"),
            EventKind::Sudo => {
                // The line that was typed also has the pipes and redirections.
                let line = self
                    .typed(host)
                    .iter()
                    .find(|(_, typed)| typed.logged == Some(id));
                match line.map(|(line, _)| &self.hosts[host].rows[*line].text) {
                    Some(typed) => format!("ran {}", quoted(typed)),
                    None => format!("ran {text} as {target}"),
                }
            }
            EventKind::Su => format!("switched to the account {target}"),
            EventKind::History => format!("typed {text}"),
            EventKind::Account => format!("changed the account {target}: {text}"),
            EventKind::Package => format!("changed a package: {text}"),
            EventKind::Connection => {
                let address = row.remote_address.as_deref().unwrap_or_default();
                format!(
                    "connected to {address}, port {}, with {text}",
                    row.remote_port.unwrap_or(0)
                )
            }
            EventKind::Process if row.escaped.is_some() => format!(
                "left the container, and started {text} on its host, where it still runs as process {}",
                row.pid.unwrap_or(0)
            ),
            EventKind::Process => format!(
                "started {text}, which still runs as process {}",
                row.pid.unwrap_or(0)
            ),
            EventKind::LogCleared => format!("cleared a log: {}", row.text),
            EventKind::FileChanged | EventKind::FileCreated => {
                let verb = if row.kind == EventKind::FileCreated {
                    "created"
                } else {
                    "changed"
                };
                let is_backdated = row
                    .mtime
                    .is_some_and(|mtime| mtime.saturating_mul(SECOND) < row.time_ms - 60 * MINUTE);
                format!(
                    "{verb} {text}{}",
                    if is_backdated {
                        ", which shows an older date"
                    } else {
                        ""
                    }
                )
            }
            _ => format!("ran {text}"),
        }
    }
}

fn quoted(text: &str) -> String {
    format!(
        "`{}`",
        values::shorten(text, QUOTED_CHARS_MAX)
            .to_string()
            .replace('`', "'")
    )
}

/// Whether a command is a part of logging in: the profile of a shell, or what PAM runs as root, such as the message of the day.
fn sets_up(login: &Columns, command: &Columns) -> bool {
    let is_of_pam = login.pid.is_some() && command.parent == login.pid && command.user != login.user;
    is_of_pam || (login.tty.is_some() && command.time_ms - login.time_ms < SECOND)
}
