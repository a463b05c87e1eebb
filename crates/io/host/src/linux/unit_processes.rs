//! Finds what a unit has started, also outside of its control group, where systemd's stop does not reach.
//!
//! `su` moves a program into a session of logind, and `docker run` has a daemon start it. Nothing on the host records
//! which unit asked for that. So a session or container counts if the unit's commands use such a tool, and either name
//! it or ran when it began. That is enough to tell a person, and too little to kill.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

use rustix::time::{ClockId, clock_gettime};

use super::confined::Fence;
use super::containers::{self, StateFiles};
use super::process::{self, Process};
use super::systemd::Unit;
use super::table::{Gaps, text};
use super::{boot, running};
use crate::ActionError;

const USER_TOOLS: [&str; 3] = ["su", "runuser", "sudo"];
const CONTAINER_TOOLS: [&str; 6] = [
    "docker",
    "docker-compose",
    "podman",
    "podman-compose",
    "nerdctl",
    "ctr",
];

/// How long after a unit's start its session or container may begin.
const BEGINS_WITHIN_MS: u64 = 10_000;
const SCRIPT_BYTES_MAX: u64 = 64 << 10;

/// A session or a container.
struct Scope {
    /// The user of a session; the name and the image of a container. The most telling comes first.
    names: [String; 2],
    /// The oldest first.
    processes: Vec<Process>,
}

/// The processes of a unit, their descendants, and its sessions and containers. Ask before the unit stops. It blocks.
///
/// # Errors
/// `/proc` cannot be listed.
pub fn of(unit: &Unit) -> Result<Vec<Process>, ActionError> {
    let mut groups = BTreeMap::<String, Vec<Process>>::new();
    for one in running::all()?.flatten().filter(running::Running::runs_a_program) {
        let group = containers::cgroup_path(&one.cgroups().unwrap_or_default()).to_owned();
        groups.entry(group).or_default().push(one.process);
    }
    // Users and containers can have units of the same name.
    let is_own =
        |group: &str| group.split('/').skip(1).find(|name| !name.ends_with(".slice")) == Some(&unit.name);
    let own = groups.iter().filter(|(group, _)| is_own(group));
    let mut found = Vec::from_iter(own.flat_map(|(_, processes)| processes.iter().cloned()));

    let fence = Fence::new(&[]);
    let commands = with_scripts(&unit.commands, &fence);
    let words = BTreeSet::from_iter(words(&commands));
    let uses = |tools: &[&str]| {
        words
            .iter()
            .any(|word| tools.contains(&word.rsplit('/').next().unwrap_or(word)))
    };
    let start_ms = start_ms(unit);
    if uses(&USER_TOOLS) {
        let sessions = groups
            .iter()
            .filter_map(|(group, processes)| session(group, processes));
        found.extend(choose(sessions.collect(), &words, start_ms));
    }
    if uses(&CONTAINER_TOOLS) {
        let files = StateFiles::new(&fence);
        let containers = containers::running(&mut Gaps::default())?
            .into_iter()
            .map(|container| {
                let described = files.describe(&container, &mut Gaps::default());
                Scope {
                    names: [described.name, described.image],
                    processes: vec![container.first],
                }
            });
        found.extend(choose(containers.collect(), &words, start_ms));
    }
    Ok(with_descendants(found, groups.into_values().flatten()))
}

/// The processes of the scopes that the words name. If they name none, of those that began with the unit.
fn choose(scopes: Vec<Scope>, words: &BTreeSet<&str>, (from_ms, to_ms): (u64, u64)) -> Vec<Process> {
    let rank = |scope: &Scope| {
        let began_ms = process::ticks_to_ms(scope.processes.first()?.start_ticks + 1);
        let [name, image] = scope.names.each_ref().map(|name| words.contains(name.as_str()));
        let signs = [
            name,
            image && began_ms >= from_ms,
            (from_ms..=to_ms).contains(&began_ms),
        ];
        signs.iter().position(|fits| *fits)
    };
    let best = scopes.iter().filter_map(rank).min();
    let chosen = scopes
        .into_iter()
        .filter(|scope| best.is_some() && rank(scope) == best);
    chosen.flat_map(|scope| scope.processes).collect()
}

/// A session that one of [`USER_TOOLS`] has opened. Within a person's login they open none.
fn session(group: &str, processes: &[Process]) -> Option<Scope> {
    let id = group
        .split('/')
        .find_map(|name| name.strip_prefix("session-")?.strip_suffix(".scope"))?;
    let state = std::fs::read_to_string(format!("/run/systemd/sessions/{id}")).ok()?;
    let value = |key| state.lines().find_map(|line| line.strip_prefix(key));
    // PAM calls `su -` "su-l".
    value("SERVICE=")?
        .split('-')
        .next()
        .filter(|tool| USER_TOOLS.contains(tool))?;
    let mut processes = processes.to_vec();
    processes.sort_by_key(|process| process.start_ticks);
    Some(Scope {
        names: [value("USER=")?.to_owned(), String::new()],
        processes,
    })
}

/// The time since the boot in which the unit's sessions and containers began.
fn start_ms(unit: &Unit) -> (u64, u64) {
    // systemd's clock stands still while the host sleeps, and that of processes does not.
    let awake_s = clock_gettime(ClockId::Monotonic).tv_sec.unsigned_abs();
    let asleep_ms = boot::since_boot().as_secs().saturating_sub(awake_s) * 1000;
    match unit.start_us {
        (0, _) => (0, 0),
        (from, to) => (from / 1000, to.max(from) / 1000 + asleep_ms + BEGINS_WITHIN_MS),
    }
}

/// The commands, followed by the scripts that they name, without comments.
fn with_scripts(commands: &str, fence: &Fence) -> String {
    let script = |path: &str| {
        let (file, mut bytes) = (fence.open_through_links(Path::new(path)).ok()?.file, Vec::new());
        file.take(SCRIPT_BYTES_MAX).read_to_end(&mut bytes).ok()?;
        (bytes.starts_with(b"#!") || path.ends_with(".sh")).then(|| text(&bytes))
    };
    let paths = BTreeSet::from_iter(words(commands).filter(|word| word.starts_with('/')));
    let scripts = Vec::from_iter(paths.into_iter().filter_map(script));
    let lines = scripts.iter().flat_map(|script| script.lines());
    Vec::from_iter(
        lines
            .filter(|line| !line.trim_start().starts_with('#'))
            .chain([commands]),
    )
    .join("\n")
}

fn words(commands: &str) -> impl Iterator<Item = &str> {
    let words = commands.split(|one: char| one.is_whitespace() || "=;&|()`'\"".contains(one));
    words.filter(|word| !word.is_empty())
}

fn with_descendants(mut left: Vec<Process>, all: impl Iterator<Item = Process>) -> Vec<Process> {
    let mut children = BTreeMap::<i32, Vec<Process>>::new();
    for process in all {
        children.entry(process.ppid).or_default().push(process);
    }
    let mut found = BTreeMap::new();
    while let Some(process) = left.pop() {
        left.extend(children.remove(&process.pid).unwrap_or_default());
        found.insert(process.pid, process);
    }
    found.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn choose_prefers_a_name_to_an_image_and_an_image_to_the_time() {
        let chosen = |commands: &str, start_ms| {
            let scopes = [
                (1, "old", "nginx", 100),
                (2, "web", "nginx", 9_000),
                (3, "db", "redis", 1_100),
            ];
            let scopes = scopes.map(|(pid, name, image, start_ticks)| Scope {
                names: [name.to_owned(), image.to_owned()],
                processes: vec![Process {
                    pid,
                    start_ticks,
                    ..Process::default()
                }],
            });
            Vec::from_iter(
                choose(scopes.into(), &words(commands).collect(), start_ms)
                    .iter()
                    .map(|one| one.pid),
            )
        };
        assert_eq!(chosen("docker run --name=old nginx", (10_000, 20_000)), [1]);
        assert_eq!(chosen("docker run nginx", (10_000, 20_000)), [2]);
        assert_eq!(chosen("docker compose up -d", (10_000, 20_000)), [3]);
        assert!(chosen("docker system prune", (0, 0)).is_empty());
    }
}
