//! The links that the recorder gives: which process did a thing, and to which login, job or service it belongs.

use catalogue::table::timeline::{Event, EventKind};

use super::presence::AT_ONCE_MS;
use super::services::own_unit;
use super::{Graph, Link, Node, Reason, Service, commands, is_opaque};
use crate::facts::{ALWAYS, Fact, WRITES, files, shell};
use crate::{HOUR, MINUTE, SECOND};

/// The kernel gives the start of a process in hundredths of a second.
const TICK_MS: i64 = 20;

/// A fact goes back to the command of its process, or else to the nearest ancestor's. What a server does is the work of
/// its service, and not of whoever started the server.
pub fn by_lineage<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let owner = by_owner(graph, fact);
    let is_same_work = |command: &&'a Fact| {
        let is_same_place = (&command.session, &command.container) == (&fact.session, &fact.container)
            && (fact.session.is_some() || command.unit == fact.unit);
        let has_outlived = owner
            .iter()
            .flatten()
            .any(|link| link.certainty.is_none() || link.cause.is_service());
        let is_main = command
            .processes()
            .get(1)
            .is_some_and(|parent| parent.key.pid == 1);
        let is_server = match fact.served() {
            Some(client) => {
                command.served() != Some(client)
                    || (has_outlived && fact.session.is_some() && !command.is_by_shell())
            }
            None => {
                has_outlived
                    && fact.time_ms - command.time_ms > AT_ONCE_MS
                    && (is_main || !command.is_by_shell())
            }
        };
        is_same_place
            && (!is_server
                || command.is_suspicious()
                || (fact.served().is_none() && graph.is_unusual(command)))
    };
    match nearest_command(graph, fact).filter(is_same_work) {
        Some(command) if fact.kind == EventKind::Command => Some(Reason::Parent.recorded(command)),
        Some(command) => Some(Reason::Process.recorded(command)),
        None => owner,
    }
}

/// A running process, or a message in a log, has the process id of a recorded command.
pub fn by_process_id<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let mut commands = graph.by_pid.get(&(fact.host, fact.pid?))?.iter().copied();
    let is_same = |command: &&Fact| {
        command.is_recorded()
            && match fact.kind {
                EventKind::Process => (graph.start_ms(command, 0) - fact.time_ms).abs() <= 2 * SECOND,
                EventKind::Account => fact.around(MINUTE, SECOND).contains(&command.time_ms),
                _ => false,
            }
    };
    Some(Reason::Process.recorded(commands.rfind(is_same)?))
}

/// systemd starts the command of `systemd-run` as its own child.
pub fn by_launcher<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    fact.processes()
        .get(1)
        .filter(|parent| fact.kind == EventKind::Command && files::file_name(&parent.program) == "systemd")?;
    let (program, arguments) = fact.text.split_once(' ').unwrap_or((&fact.text, ""));
    let end = format!("{} {arguments}", files::file_name(program));
    let mut earlier = graph
        .facts
        .on(fact.host, EventKind::Command, i64::MIN..=fact.time_ms);
    let launcher = earlier.rfind(|other| {
        other.event.path().map(files::file_name) == Some("systemd-run")
            && other.text.ends_with(end.trim_end())
    })?;
    Some(Reason::SameCommand.inferred(launcher))
}

/// The recorder saw who emptied a log, or who gave a secret its time of access.
pub fn by_recorded_file<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let (kinds, period) = match fact.kind {
        EventKind::LogCleared => (
            &[
                EventKind::FileChanged,
                EventKind::FileCreated,
                EventKind::FileDeleted,
            ][..],
            fact.around(AT_ONCE_MS, SECOND),
        ),
        EventKind::SecretFile => (&[EventKind::FileRead][..], fact.around(TICK_MS, TICK_MS)),
        _ => return None,
    };
    let is_same = |file: &&Fact| {
        let is_log = || file.kind == EventKind::FileDeleted && files::is_beneath(&file.text, "/var/log");
        file.is_recorded() && fact.event.path().map_or_else(is_log, |path| file.text == path)
    };
    let near = graph
        .facts
        .timed(fact.host, kinds, period)
        .into_iter()
        .filter(is_same);
    let authors = graph.one_of_each_actor(near.map(Node::Fact).collect());
    Some(Reason::Process.recorded(crate::only(authors)?))
}

impl<'a> Graph<'a> {
    /// When the process at this place of a fact's lineage was forked, by the cluster's clock.
    pub fn start_ms(&self, fact: &Fact, generation: usize) -> i64 {
        fact.processes()[generation].key.start_ms - self.facts.hosts[fact.host].clock_offset_ms
    }

    /// The recorded commands above a fact within its login, run or service, the nearest first.
    pub fn commands_above(&self, fact: &'a Fact) -> impl Iterator<Item = &'a Fact> + use<'_, 'a> {
        self.lineage(fact.into()).skip(1).map_while(|node| {
            node.fact()
                .filter(|cause| cause.kind == EventKind::Command && cause.is_recorded())
        })
    }

    /// Whether the recorder saw a fact, and no login, job or service is known to be behind it. Such a process may be older
    /// than the logs, or may have entered the host from outside, as with `lxc exec`. Only a link makes it an intruder's.
    pub fn is_ownerless(&self, node: impl Into<Node<'a>>) -> bool {
        self.actor(node)
            .fact()
            .is_some_and(|top| top.is_recorded() && !top.is_request() && top.session.is_none())
    }

    /// The recorded facts with a sign, however deep beneath a login, a run or a service.
    pub fn signed_acts(&self, actor: Node<'a>) -> impl Iterator<Item = &'a Fact> + Clone + use<'_, 'a> {
        self.signed.get(&actor).into_iter().flatten().copied()
    }

    /// Whether its shell has forked another command at the same moment, as in `curl URL | sudo bash`.
    fn is_fed_by_pipe(&self, command: &Fact) -> bool {
        let [own, parent, ..] = command.processes() else {
            return false;
        };
        let mut near = self
            .facts
            .on(command.host, EventKind::Command, command.around(SECOND, SECOND));
        near.any(|other| match other.processes() {
            [sibling, its_parent, ..] => {
                its_parent.key == parent.key
                    && sibling.key.pid < own.key.pid
                    && own.key.start_ms - sibling.key.start_ms <= TICK_MS
            }
            _ => false,
        })
    }

    /// The installer or the script beneath which all harm of a usual login lies. Whoever ran it is then a victim.
    pub fn carrier(&self, login: &'a Fact) -> Option<&'a Fact> {
        let mut harm = self.signed_acts(login.into()).filter(|act| act.is_suspicious());
        let first = harm.next().filter(|_| self.has_usual_origin(login))?;
        let is_own_code = |command: &Fact| {
            let written = self
                .facts
                .timed(login.host, &WRITES, login.time_ms..=command.time_ms);
            written.iter().any(|file| {
                file.is_by_shell()
                    && file.session == login.session
                    && command.text.contains(files::file_name(&file.text))
            })
        };
        let is_installer = |command: &&Fact| {
            let is_bare_shell = shell::commands(&command.text)
                .iter()
                .any(shell::Command::is_interactive_shell);
            if is_bare_shell {
                self.is_fed_by_pipe(command)
            } else {
                is_opaque(command)
            }
        };
        let carrier = self.commands_above(first).filter(is_installer).last()?;
        let has_all = harm.all(|act| self.commands_above(act).any(|above| above == carrier));
        let is_implant = first.pid == carrier.pid && first.kind == EventKind::Connection;
        (has_all && !is_implant && !is_own_code(carrier)).then_some(carrier)
    }
}

/// An ancestor may run another program after it has forked.
fn nearest_command<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<&'a Fact> {
    fact.processes()
        .iter()
        .enumerate()
        .find_map(|(generation, process)| {
            let commands = graph.by_pid.get(&(fact.host, process.key.pid))?.iter().copied();
            let latest_ms = generation
                .checked_sub(1)
                .map_or(fact.time_ms, |child| graph.start_ms(fact, child) + TICK_MS);
            let mut same = commands.rev().filter(|command| {
                *command < fact
                    && command
                        .processes()
                        .first()
                        .is_some_and(|own| own == process || (generation == 0 && own.key == process.key))
            });
            // The starts of processes do not follow a clock that was set after the boot.
            same.clone()
                .find(|command| command.time_ms <= latest_ms)
                .or_else(|| same.next())
        })
}

/// The container, the job, the login or the unit of a fact.
fn by_owner<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    if fact.container.is_some() {
        return commands::by_container(graph, fact);
    }
    let Some(links) = by_ancestor(graph, fact).or_else(|| commands::by_session(graph, fact)) else {
        return by_unit(graph, fact);
    };
    // A server that somebody has started by hand keeps their session.
    let is_of_other = |client: std::net::SocketAddr| match links[0].cause.fact().map(|opener| &opener.event) {
        Some(Event::Login(login)) => login.port.is_some_and(|port| port != client.port()),
        _ => true,
    };
    match fact.served().is_some_and(is_of_other) {
        true => {
            Some(Reason::Process.recorded(Node::Service(fact.host, Service::Account(fact.user.as_deref()?))))
        }
        false => Some(links),
    }
}

/// cron logs the id of the process that runs a job. A text log has no session.
fn by_ancestor<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let job = fact
        .processes()
        .iter()
        .enumerate()
        .find_map(|(generation, process)| {
            let start_ms = graph.start_ms(fact, generation);
            graph
                .facts
                .on(
                    fact.host,
                    EventKind::Job,
                    start_ms - SECOND..=start_ms + AT_ONCE_MS,
                )
                .find(|job| job.pid == Some(process.key.pid))
        })?;
    Some(Reason::Parent.recorded(job))
}

/// A fact belongs to the run that started its oldest ancestor, unless that one has become a server.
fn by_unit<'a>(graph: &Graph<'a>, fact: &'a Fact) -> Option<Vec<Link<'a>>> {
    let (facts, unit) = (graph.facts, own_unit(fact)?);
    let main = fact
        .processes()
        .iter()
        .position(|process| process.key.pid == 1)
        .and_then(|init| init.checked_sub(1));
    let run = main.filter(|_| fact.served().is_none()).and_then(|main| {
        let start_ms = graph.start_ms(fact, main);
        let mut running = facts.on(fact.host, EventKind::Process, ALWAYS);
        let has_server = running.any(|process| {
            process.unit == fact.unit
                && process.time_ms < fact.time_ms - AT_ONCE_MS
                && !graph.is_unusual(process)
        });
        // systemd notes a unit that runs only once when it has ended.
        let mut runs = facts.on(fact.host, EventKind::Service, start_ms - SECOND..=start_ms + HOUR);
        runs.find(|run| {
            run.is_run() && run.unit == fact.unit && !has_server && fact.time_ms - start_ms <= HOUR
        })
    });
    Some(Reason::Cgroup.recorded(run.map_or(Node::Service(fact.host, Service::Unit(unit)), Node::Fact)))
}
