//! The running processes, each with its session, its unit and the addresses that it has connected to.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use catalogue::table::processes::Process;
use catalogue::table::timeline::{Container, Event, EventKind, Execution, ProgramState, Record};

use super::Selection;
use super::containers::runs_new_program;
use super::record::account_names;
use super::sandboxes::Sandboxes;
use crate::formats::records::sessions::NO_SESSION;
use crate::running::Running;
use crate::table::{Query, Stop, collect, each, processes, sockets};

/// The most addresses of one process, besides those that are sought.
const DESTINATIONS_MAX: usize = 64;
/// The services that open sessions. Without logind, a session's processes stay in the service's cgroup.
const OPENERS: [&str; 6] = ["atd", "cron", "crond", "dropbear", "ssh", "sshd"];

pub(super) fn read(selection: &mut Selection<'_>) -> Result<(), Stop> {
    if !selection.wants(EventKind::Process) {
        return Ok(());
    }
    let all = Query {
        equals: BTreeMap::new(),
        changed_since_ms: None,
        ..selection.query.clone()
    };
    let mut destinations = read_destinations(selection, &all)?;
    let (running, mut gaps) = collect(processes::read, &all)?;
    selection.gaps.all.append(&mut gaps.all);
    let own = all.is_own.and_then(|_| own_pids(&running)).unwrap_or_default();
    let (sandboxes, names) = (Sandboxes::read(&all), account_names(&all));
    for mut process in running {
        if !process.kernel_thread && !own.contains(&process.pid) {
            let mentions = destinations.remove(&process.pid).into_iter().flatten().collect();
            if let Some(name) =
                (sandboxes.get(&process.cgroup_path)).and_then(|own| own.account(process.euid, &names))
            {
                process.user = name;
            }
            selection.add(Record {
                mentions,
                ..row_of(&all, process)
            });
        }
    }
    Ok(())
}

/// This reader, the agent that has started it, and the agent's other helpers.
fn own_pids(running: &[Process]) -> Option<Vec<i32>> {
    let pid: i32 = std::fs::read_link("/proc/self").ok()?.to_str()?.parse().ok()?;
    let reader = running.iter().find(|process| process.pid == pid)?;
    let is_own = |process: &&Process| {
        process.exe == reader.exe && [process.pid, process.parent].contains(&reader.parent)
    };
    Some(running.iter().filter(is_own).map(|process| process.pid).collect())
}

/// The remote addresses of outgoing connections, by process.
fn read_destinations(
    selection: &mut Selection<'_>,
    all: &Query<'_>,
) -> Result<BTreeMap<i32, BTreeSet<String>>, Stop> {
    let mut query = all.clone();
    query
        .equals
        .insert("protocol".into(), vec!["tcp".into(), "udp".into()]);
    query.equals.insert(
        "state".into(),
        vec!["listen".into(), "established".into(), "syn_sent".into()],
    );
    let (mut listening, mut connected) = (BTreeSet::new(), BTreeSet::new());
    let mut gaps = each(sockets::read, &query, |socket| {
        let local = (socket.net_namespace, socket.protocol == "tcp", socket.port);
        if socket.state == "listen" {
            listening.insert(local);
        } else if let Some((pid, remote)) = socket.pid.zip(socket.remote_address.parse::<IpAddr>().ok()) {
            connected.insert((pid, remote.to_canonical(), local));
        }
        true
    })?;
    selection.gaps.all.append(&mut gaps.all);
    connected.retain(|(_, remote, local)| !remote.is_loopback() && !listening.contains(local));
    let sought = selection.sought("mentions").unwrap_or_default();
    let mut destinations = BTreeMap::<_, BTreeSet<_>>::new();
    for (pid, remote, _) in connected {
        let (known, remote) = (destinations.entry(pid).or_default(), remote.to_string());
        if known.len() < DESTINATIONS_MAX || sought.contains(&remote.as_str()) {
            known.insert(remote);
        }
    }
    Ok(destinations)
}

fn row_of(query: &Query<'_>, process: Process) -> Record {
    // An agent whose host is a container has that host's processes beside it. A pod's sandbox only holds its
    // namespaces.
    let is_of_host = query
        .fence
        .container_with_id(&process.container)
        .is_some_and(|known| known.is_own || known.about.is_sandbox());
    let event = Event::Process {
        program_state: match process.on_disk {
            Some(false) => Some(ProgramState::Deleted),
            _ => {
                runs_new_program(query, &process.container, &process.exe).then_some(ProgramState::NotInImage)
            }
        },
        has_escaped: process.escaped == Some(true),
        execution: Execution {
            program: Some(process.exe),
            parent: Some(process.parent),
        },
    };
    let container_name = process.container_name.filter(|_| !is_of_host);
    let (session, unit) = session_and_unit(&process.cgroup_path, container_name.is_some(), || {
        audit_session(process.pid)
    });
    Record {
        session,
        unit,
        container: container_name.map(|name| Container {
            id: process.container,
            name,
        }),
        pid: Some(process.pid),
        source: format!("/proc/{}", process.pid),
        user: Some(process.user),
        text: process.cmdline,
        ..Record::new(process.start_time.cast_signed().saturating_mul(1000), event)
    }
}

/// The login session and the unit of a process in this cgroup.
pub(super) fn session_and_unit(
    cgroup: &str,
    is_in_container: bool,
    audit_session: impl FnOnce() -> Option<String>,
) -> (Option<String>, Option<String>) {
    let groups = || cgroup.rsplit('/');
    let session = groups().find_map(|name| name.strip_prefix("session-")?.strip_suffix(".scope"));
    let unit = groups().find(|name| name.ends_with(".service"));
    // Any other service or container has the id of whichever login started its manager.
    let may_be_of_login = !is_in_container && unit.is_none_or(is_opener);
    (
        session
            .map(str::to_owned)
            .or_else(|| may_be_of_login.then(audit_session)?),
        unit.map(str::to_owned),
    )
}

/// Whether a unit opens sessions.
pub(super) fn is_opener(unit: &str) -> bool {
    let name = unit.split(['.', '@']).next().unwrap_or(unit);
    OPENERS.contains(&name)
}

/// None also if the process has ended, or the kernel has no auditing.
fn audit_session(pid: i32) -> Option<String> {
    let number = Running::open(pid)
        .ok()?
        .read("sessionid", 2 * NO_SESSION.len())
        .ok()?;
    String::from_utf8(number)
        .ok()
        .filter(|number| number.parse::<u32>().is_ok() && number != NO_SESSION)
}
