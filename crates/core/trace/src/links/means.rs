//! Which written file, key or account a later event has used.
//!
//! Admins write the programs that intruders exploit, and create the accounts that intruders enter. So such a link is
//! followed only if the writer or the content stands out. Otherwise it is a candidate.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::EventKind;
use catalogue::trace::Certainty::Inferred;
use values::script::is_script;

use super::services::own_unit;
use super::{Graph, Link, Node, Reason, Role};
use crate::facts::files::{self, file_name};
use crate::facts::{ALWAYS, Fact, Sign, WRITES, shell};
use crate::{DAY, MINUTE, SECOND};

/// More clients than these know a page that belongs to the application.
const CALLERS_MAX: usize = 3;
/// An update brings more scripts at once.
const PLANTED_AT_ONCE_MAX: usize = 5;

impl<'a> Graph<'a> {
    /// The script of a shell, whatever its relative name, and the profiles that a shell has read just before it started a
    /// command with a sign.
    pub fn sourced_by(&self, command: &'a Fact) -> impl Iterator<Item = &'a str> + use<'a> {
        let shells = command
            .processes()
            .get(1..)
            .filter(|_| !command.signs.is_empty())
            .unwrap_or_default();
        let reads = self
            .facts
            .on(command.host, EventKind::FileRead, command.around(SECOND, SECOND));
        let is_sourced = move |read: &&Fact| match read.pid == command.pid {
            true => shell::commands(&command.text)
                .iter()
                .filter_map(shell::Command::script)
                .any(|script| shell::names_file(script, &read.text)),
            false => {
                *read < command
                    && (files::is_startup(&read.text) || is_script(&read.text))
                    && shells.iter().any(|shell| read.pid == Some(shell.key.pid))
            }
        };
        reads
            .filter(|read| read.is_by_shell())
            .filter(is_sourced)
            .map(|read| read.text.as_str())
    }

    /// Whether a request calls a script that a check has found with high severity, or that Cordon has removed.
    pub fn calls_reported_page(&self, request: &Fact) -> bool {
        let host = &self.facts.hosts[request.host];
        let found = host
            .findings
            .iter()
            .filter(|(_, is_high)| **is_high)
            .map(|(path, _)| path);
        let mut paths = found.chain(host.removals.iter().map(|removal| &removal.path));
        request.requested_script().is_some_and(|name| {
            let callers = || {
                BTreeSet::from_iter(
                    self.facts
                        .mentioning(name)
                        .filter(|call| !call.is_refused())
                        .map(|call| &call.peer),
                )
            };
            !request.is_refused()
                && request.is_new()
                && paths.any(|path| file_name(path) == name)
                && !name.starts_with("index.")
                && callers().len() <= CALLERS_MAX
        })
    }
}

/// Links the calls of a planted page to its file. Only whoever has planted a page knows its name.
pub fn link_pages(graph: &mut Graph<'_>) {
    let facts = graph.facts;
    for page in facts
        .everywhere(EventKind::FileCreated)
        .filter(|file| is_script(&file.text) && !file.is_of_start)
    {
        let name = file_name(&page.text);
        let calls = facts
            .mentioning(name)
            .filter(|call| call.host == page.host && call.kind == EventKind::Request && !call.is_refused());
        let mut calls =
            Vec::from_iter(calls.filter(|call| !call.text.starts_with("PUT ") && call.can_reach(page)));
        if calls
            .first()
            .is_none_or(|first| first.time_ms < page.time_ms - 2 * SECOND)
            || name.starts_with("index.")
        {
            continue;
        }
        let siblings = facts
            .on(
                page.host,
                EventKind::FileCreated,
                page.around(10 * SECOND, 10 * SECOND),
            )
            .filter(|other| is_script(&other.text) && !other.is_of_start);
        let is_by_service = graph
            .candidates(page, Role::Actor)
            .chain([graph.actor(page)])
            .any(Node::is_service);
        let is_obscure = BTreeSet::from_iter(calls.iter().map(|call| graph.client(call))).len()
            <= CALLERS_MAX
            && siblings.count() <= PLANTED_AT_ONCE_MAX;
        let first_client = graph.client(calls[0]);
        let is_first_regular = graph.at_edge(calls[0]).is_some_and(Fact::is_usual);
        let has_few_callers = calls.iter().all(|call| graph.client(call) == first_client);
        if page.is_hostile()
            || (is_obscure && is_by_service && (!is_first_regular || has_few_callers && calls.len() > 1))
        {
            // Crawlers and responders may find the page later, and only look at it.
            calls.retain(|call| {
                graph.client(call) == first_client
                    || (graph.at_edge(call).is_some_and(Fact::is_new)
                        && (call.is_write_request() || call.text.contains('?')))
            });
            for call in calls {
                graph.add(call, Reason::RunsIt.inferred(page));
            }
        }
    }
}

/// The change that added the key or the account of a login, if nobody else has used it since.
pub fn by_credential<'a>(graph: &Graph<'a>, login: &'a Fact) -> Option<Vec<Link<'a>>> {
    let (facts, host) = (graph.facts, login.host);
    let account = login.user.as_deref().filter(|_| !login.is_usual())?;
    let same =
        |fact: &&Fact| fact.user == login.user && fact.event.fingerprint() == login.event.fingerprint();
    let first_use = facts
        .on(host, EventKind::Login, ALWAYS)
        .find(same)
        .filter(|first| !first.is_usual())?;
    let paths = Vec::from_iter(
        facts
            .on(host, EventKind::AuthorizedKey, ALWAYS)
            .filter(same)
            .map(|key| key.event.path()),
    );
    // The settings of sshd can name an authority, or another source of keys.
    let is_unlisted = paths.is_empty() && login.event.fingerprint().is_some();
    let changes = facts.timed(
        host,
        &[EventKind::Account, EventKind::FileChanged, EventKind::FileCreated],
        i64::MIN..=first_use.time_ms,
    );
    let change = changes.into_iter().rfind(|change| {
        change.changed_account() == Some(account)
            || (change.written_file().is_some()
                && (paths.contains(&change.event.path())
                    || (is_unlisted && change.text.starts_with("/etc/ssh/sshd_config"))))
    })?;
    if facts
        .mentioning(login.event.fingerprint().unwrap_or_default())
        .any(|other| other.kind == EventKind::Login && other.is_usual())
    {
        return None;
    }
    // An intruder who comes from another host has probably found the key there.
    let is_backdoor = facts.source_of(login).is_none()
        && !graph.is_ownerless(change)
        && change.signs.contains(&Sign::OpensSharedAccount)
        && first_use.is_new()
        && first_use.time_ms - change.time_ms < DAY;
    let is_followed = !login.is_hostile()
        && first_use.peer == login.peer
        && (is_backdoor || change.is_hostile() || has_odd_writer(graph, change));
    Some(Reason::OpensIt.links([change], is_followed.then_some(Inferred)))
}

/// A stranger logs in with a private key that a service or another stranger has read before.
pub fn by_read_key<'a>(graph: &Graph<'a>, login: &'a Fact) -> Option<Vec<Link<'a>>> {
    let facts = graph.facts;
    let key = login
        .event
        .fingerprint()
        .filter(|_| login.is_new() && facts.source_of(login).is_none())?;
    let reads = facts.everywhere(EventKind::FileRead).filter(|read| {
        *read < login
            && graph.is_unusual(read)
            && has_odd_writer(graph, read)
            && !graph.has_usual_origin(*read)
            && facts
                .secret_of(read)
                .is_some_and(|secret| secret.event.fingerprint() == Some(key))
    });
    let readers = graph.one_of_each_actor(reads.map(Node::Fact).collect());
    let certainty = (readers.len() == 1).then_some(Inferred);
    Some(Reason::OpensIt.links(readers, certainty))
}

/// Links each run, command and process to the last changes of its program, its unit's file and its table of cron.
pub fn link_programs(graph: &mut Graph<'_>) {
    let facts = graph.facts;
    // A startup file is also listed under the programs that it starts, and a unit's file under the unit's name.
    let (mut changes, mut first_changes) = (BTreeMap::<_, Vec<&Fact>>::new(), BTreeMap::new());
    for file in facts
        .all
        .iter()
        .filter(|fact| WRITES.contains(&fact.kind) && !graph.is_touched_up(fact))
    {
        first_changes.entry(file.host).or_insert(file.time_ms);
        let unit = file
            .text
            .split_once("/systemd/")
            .and_then(|(_, rest)| rest.split('/').nth(1))
            .map(|name| name.trim_end_matches(".d"));
        let started = file
            .mentions
            .iter()
            .map(String::as_str)
            .filter(|word| word.starts_with('/') && files::is_startup(&file.text));
        let table = files::is_cron_table(&file.text).then_some("cron");
        let own = Some(file.text.as_str()).filter(|path| !files::is_packaged(path));
        for name in started.chain(unit).chain(table).chain(own) {
            changes.entry((file.host, name)).or_default().push(file);
        }
    }
    for fact in facts
        .all
        .iter()
        .filter(|fact| fact.is_run() || (fact.kind.has_command_line() && !fact.is_untimed()))
    {
        if first_changes
            .get(&fact.host)
            .is_none_or(|time_ms| fact.time_ms + 2 * SECOND < *time_ms)
        {
            continue;
        }
        let earlier = |name| {
            changes
                .get(&(fact.host, name))
                .into_iter()
                .flatten()
                .copied()
                .filter(|file| file.time_ms <= fact.time_ms + 2 * SECOND)
                // Outside a sandbox, the same path is another file.
                .filter(|file| file.host_path() == file.event.path() || file.unit == fact.unit)
        };
        let is_in_login = graph.actor(fact).login().is_some();
        let mut used = Vec::from_iter(
            fact.programs()
                .into_iter()
                .flat_map(|path| earlier(path).filter(move |file| file.text == path || !is_in_login)),
        );
        let is_server_work = graph.actor(fact).is_service()
            && facts
                .on(fact.host, EventKind::Process, ALWAYS)
                .find(|process| process.unit == fact.unit)
                != Some(fact);
        let unit_files = Vec::from_iter(own_unit(fact).into_iter().flat_map(earlier));
        let of_unit = Vec::from_iter(
            unit_files
                .iter()
                .flat_map(|file| &file.mentions)
                .flat_map(|path| earlier(path))
                .chain(unit_files.clone()),
        );
        used.extend(&of_unit);
        used.extend(
            graph
                .sourced_by(fact)
                .flat_map(|path| earlier(path).filter(move |file| file.text == path)),
        );
        if fact.kind == EventKind::Job && !fact.is_usual() {
            used.extend(earlier("cron").filter(|table| has_job(graph, table, fact)));
        }
        used.sort();
        let mut latest = BTreeMap::new();
        for file in used {
            let known = latest.entry(&file.text).or_insert(file);
            if !is_edit_after_stranger(graph, known, file) {
                *known = file;
            }
        }
        let links = latest.into_values().flat_map(|file| {
            let shares_address = facts
                .outside_addresses(file)
                .any(|address| fact.mentions.iter().any(|own| own == address));
            let stands_out = file.is_hostile()
                || shares_address
                || (fact.is_hostile() && fact.event.path() == file.event.path());
            // A stranger also uses what the team has left, such as a setuid program.
            let is_followed = (stands_out && !graph.is_of_stranger(fact) && !graph.is_ownerless(file))
                || (has_odd_writer(graph, file) && !(is_server_work && of_unit.contains(&file)));
            Reason::RunsIt.links([file], is_followed.then_some(Inferred))
        });
        let links = Vec::from_iter(links);
        graph.add(fact, links);
    }
}

/// Whether a colleague has edited a file that a stranger or a service wrote before. The disk only has the whole content, so
/// what stands out in it must not lead to that colleague.
fn is_edit_after_stranger<'a>(graph: &Graph<'a>, earlier: &'a Fact, edit: &'a Fact) -> bool {
    let is_by_colleague = graph.has_usual_origin(edit) && graph.origin(edit).login().is_some();
    let is_by_outsider = graph.is_of_stranger(earlier)
        || graph.cause(earlier, Role::Request).is_some()
        || graph.origin(earlier).is_service();
    edit.kind == EventKind::FileChanged && edit.is_recorded() && is_by_colleague && is_by_outsider
}

/// Whether a table of cron has a job that is not a routine, by an address that both name or by the job's first run.
fn has_job<'a>(graph: &Graph<'a>, table: &'a Fact, job: &Fact) -> bool {
    let facts = graph.facts;
    let is_of_other =
        table.text.starts_with("/var/spool/") && job.user.as_deref() != Some(file_name(&table.text));
    let first = facts.runs_like(job).next().unwrap_or(job);
    // cron reads its tables at the start of each minute.
    let precedes_first = first.is_new()
        && first
            .around(facts.period_ms(job).unwrap_or(10 * MINUTE) + MINUTE, -SECOND)
            .contains(&table.time_ms);
    !is_of_other
        && (table.mentions.iter().any(|word| job.mentions.contains(word))
            || (table.mentions.is_empty() && precedes_first))
}

/// Whether a stranger, a service or a job made a change.
pub fn has_odd_writer<'a>(graph: &Graph<'a>, change: &'a Fact) -> bool {
    let origin = graph.origin(change);
    graph.is_of_stranger(change)
        || origin.fact().is_none_or(Fact::is_run)
        || graph.cause(change, Role::Request).is_some()
}
