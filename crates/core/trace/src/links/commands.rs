//! Which login, job or service ran a command or a process.

use catalogue::table::timeline::EventKind;
use values::script::is_shell;

use super::presence::AT_ONCE_MS;
use super::services::own_unit;
use super::{Graph, Link, Node, Reason, Service};
use crate::facts::{Fact, shell};
use crate::{DAY, MINUTE, SECOND, only};

/// A container's accounts are not the host's, and no login of the host explains what happens in it.
pub fn by_container<'a>(_: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let container = Service::Container(&fact.container.as_ref()?.name);
    Some(Reason::Cgroup.recorded(Node::Service(fact.host, container)))
}

/// The kernel gives each login and each run of cron an id, which all their processes inherit.
pub fn by_session<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    fact.session.as_ref()?;
    let (facts, boot_ms) = (graph.facts, graph.facts.boot_ms(fact));
    let with_id = |kind, since_ms: i64| {
        facts
            .on(fact.host, kind, since_ms..=fact.time_ms + 2 * SECOND)
            .rev()
            .filter(|other| other.session == fact.session)
    };
    let Some(login) = with_id(EventKind::Login, boot_ms).next() else {
        return Some(
            Reason::Session.recorded(only(with_id(EventKind::Job, boot_ms.max(fact.time_ms - DAY)))?),
        );
    };
    // A server that an admin has started by hand keeps the id, whoever makes it act later.
    let is_left_behind = !login.is_new() && fact.time_ms > login.until_ms + MINUTE;
    Some(if is_left_behind {
        Reason::Session.links([login], None)
    } else {
        Reason::Session.recorded(login)
    })
}

/// A text log has no session for sudo. auditd has recorded the same call with its session and its parent.
pub fn by_audit<'a>(graph: &Graph<'a>, sudo: &'a Fact) -> Option<Vec<Link<'a>>> {
    let calls = graph
        .facts
        .on(sudo.host, EventKind::Command, sudo.around(2 * SECOND, SECOND));
    let same = (sudo.kind == EventKind::Sudo).then(|| {
        calls.filter(|call| call.user == sudo.user && shell::is_same_command(&call.text, &sudo.text))
    })?;
    Some(Reason::SameCommand.recorded(only(same)?))
}

/// A terminal belongs to one login at a time.
pub fn by_terminal<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let terminal = fact.event.tty()?;
    let logins = graph.facts.logins_at(fact.host, fact.time_ms);
    let login =
        only(logins.filter(|login| login.event.tty() == Some(terminal) && may_share_session(fact, login)))?;
    Some(Reason::Terminal.recorded(login))
}

/// A process goes back to the program that it ran before, or else to its parent. A server's later children belong to
/// its service instead, because they are not the work of whoever started the server.
pub fn by_parent<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let parent = fact.execution().and_then(|execution| execution.parent);
    if fact.kind == EventKind::Process {
        let mut logins = graph.facts.logins_at(fact.host, graph.facts.now_ms);
        // Without logind, only its process id ties sshd to an open login.
        if let Some(login) = logins.find(|login| {
            login.pid == fact.pid && login.around(2 * MINUTE, 2 * SECOND).contains(&fact.time_ms)
        }) {
            return Some(Reason::Parent.recorded(login));
        }
    }
    let boot_ms = graph.facts.boot_ms(fact);
    let with_pid = |pid: Option<i32>| {
        let all = pid
            .filter(|pid| *pid > 1)
            .and_then(|pid| graph.by_pid.get(&(fact.host, pid)));
        // The start of a running process is known only to the second.
        all.into_iter()
            .flatten()
            .copied()
            .rev()
            .filter(move |other| (boot_ms..=fact.time_ms + 2 * SECOND).contains(&other.time_ms))
    };
    let is_earlier_self = |other: &&Fact| {
        other.kind == EventKind::Command
            && (fact.kind != EventKind::Command || *other < fact)
            && fact.time_ms - other.time_ms < MINUTE
    };
    let cause = with_pid(fact.pid)
        .find(is_earlier_self)
        .or_else(|| with_pid(parent).next())?;
    // A user's own systemd starts each unit, and does nothing by itself.
    if own_unit(fact).is_some() && cause.unit.is_some() && cause.unit != fact.unit {
        return None;
    }
    let is_server = fact.time_ms - cause.time_ms > AT_ONCE_MS
        && !cause.event.path().is_some_and(is_shell)
        && !graph.is_unusual(cause)
        && graph
            .actor(cause)
            .login()
            .is_none_or(|login| login.until_ms < fact.time_ms);
    match (is_server, own_unit(cause)) {
        (false, _) => Some(Reason::Parent.recorded(cause)),
        (true, unit) => Some(Reason::Parent.recorded(Node::Service(fact.host, Service::Unit(unit?)))),
    }
}

/// A fact in a unit belongs to one run of that unit, unless a server has been running there.
pub fn by_unit<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    // auditd does not record the unit, but the process may still run.
    let same_pid = fact
        .pid
        .and_then(|pid| graph.by_pid.get(&(fact.host, pid)))
        .into_iter()
        .flatten();
    let mut running =
        same_pid.filter(|process| fact.around(2 * SECOND, 2 * SECOND).contains(&process.time_ms));
    let (facts, unit) = (
        graph.facts,
        own_unit(fact).or_else(|| running.find_map(|process| own_unit(process)))?,
    );
    let mut older = facts.on(
        fact.host,
        EventKind::Process,
        i64::MIN..=fact.time_ms - AT_ONCE_MS,
    );
    let has_server = older.any(|process| own_unit(process) == Some(unit) && !graph.is_unusual(process));
    // systemd notes a unit that runs only once when it has ended.
    let runs = facts.on(fact.host, EventKind::Service, fact.around(AT_ONCE_MS, MINUTE));
    let run = runs
        .filter(|run| run.is_run() && own_unit(run) == Some(unit))
        .min_by_key(|run| run.time_ms.abs_diff(fact.time_ms));
    Some(
        Reason::Cgroup.recorded(
            run.filter(|_| !has_server)
                .map_or(Node::Service(fact.host, Service::Unit(unit)), Node::Fact),
        ),
    )
}

/// Without an identifier, a command belongs to the only login, job or service that had its account then.
pub fn by_account<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let (facts, is_typed) = (
        graph.facts,
        fact.has_terminal() || fact.kind == EventKind::History,
    );
    let Some(account) = fact.user.as_deref() else {
        // run0 does not log who called it.
        let logins = Vec::from_iter(facts.logins_at(fact.host, fact.time_ms));
        return Some(only(&logins).map_or_else(
            || Reason::WasThere.links(logins.clone(), None),
            |login| Reason::OnlyOneAble.inferred(*login),
        ));
    };
    let mut logins = graph.logins_as(fact.host, account, fact.time_ms);
    // auditd records the session of each command that has one.
    let has_no_session =
        fact.kind == EventKind::Command && fact.session.is_none() && fact.execution()?.parent.is_some();
    logins.retain(|login| {
        may_share_session(fact, login) && login.is_unconfirmed == fact.is_unconfirmed && !has_no_session
    });
    narrow(&mut logins, |login| login.has_terminal() || !is_typed);
    narrow(&mut logins, |login| {
        (login.time_ms..=login.until_ms).contains(&fact.time_ms)
    });
    if fact.kind == EventKind::Sudo && !is_typed {
        logins.retain(|login| !login.has_terminal());
    }
    let jobs = facts
        .on(fact.host, EventKind::Job, fact.around(AT_ONCE_MS, 2 * SECOND))
        .filter(|job| job.user == fact.user && !is_typed);
    let mut jobs = Vec::from_iter(jobs);
    let names_program = |job: &Fact| {
        shell::commands(&fact.text).first().is_some_and(|own| {
            shell::commands(&job.text)
                .iter()
                .any(|other| other.name == own.name)
        })
    };
    if let Some(job) = only(jobs.iter().filter(|job| names_program(job))) {
        return Some(Reason::SameCommand.inferred(*job));
    }
    jobs.retain(|job| super::presence::is_opaque(job));
    let mut able = Vec::from_iter(logins.into_iter().chain(jobs).map(Node::Fact));
    if !is_typed && (fact.session.is_none() || able.is_empty()) {
        able.extend(graph.service_of(fact.host, account, fact.time_ms));
    }
    // Much runs as root that is not known here. And where only wtmp is left, logins without a terminal are missing.
    let may_have_rival = (account == "root" && fact.unit.is_none())
        || able
            .iter()
            .any(|node| node.login().is_some_and(|login| login.login_method().is_none()));
    let is_certain = is_typed || !may_have_rival;
    Some(match only(&able).filter(|_| is_certain) {
        Some(actor) => Reason::OnlyOneAble.inferred(*actor),
        None => Reason::WasThere.links(able, None),
    })
}

fn may_share_session(fact: &Fact, login: &Fact) -> bool {
    fact.session.is_none() || login.session.is_none()
}

/// Keeps the logins that pass a test, if any does.
fn narrow(logins: &mut Vec<&Fact>, passes: impl Fn(&Fact) -> bool) {
    if logins.iter().any(|login| passes(login)) {
        logins.retain(|login| passes(login));
    }
}
