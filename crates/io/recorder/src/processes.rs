//! The living processes with their ancestors. This table turns messages into events.

use std::borrow::Cow;
use std::collections::HashMap;
use std::io::{self, Read as _};
use std::net::SocketAddr;
use std::sync::Arc;

use procfs::ProcResult;
use recording::{Action, Event, LINEAGE_MAX, Process};
use rustix::io::Errno;
use rustix::process::{Pid, getpriority_process};

use crate::message::{Body, Description, Message, command_line, session_of};

const ARGUMENTS_BYTES_MAX: usize = 2048;
/// /proc gives the start of a process in these steps, so all starts are rounded to them.
const TICK_NS: i64 = 10_000_000;
/// A lineage that reaches its limit keeps so many processes at each end.
const KEPT_AT_EACH_END: usize = 12;
/// The limit on a process's unconcluded attempts. Each of its threads has at most one.
const ATTEMPTS_MAX: usize = 1024;

pub(crate) struct Processes {
    boot_ms: i64,
    redact: fn(&str) -> Cow<'_, str>,
    living: HashMap<i32, Entry, foldhash::fast::RandomState>,
}

struct Entry {
    process: Arc<Process>,
    /// The client that an ancestor was serving when it forked.
    inherited_client: Option<SocketAddr>,
    /// By thread.
    attempts: HashMap<u32, Action>,
    /// The previous sweep did not find it.
    is_gone: bool,
}

/// A message came from a process whose description was lost.
pub(crate) struct UnknownProcess;

impl Processes {
    /// Begins with the processes in /proc. The probes describe each one again when it acts, so /proc only supplies ancestors.
    pub fn seed(boot_ms: i64, redact: fn(&str) -> Cow<'_, str>) -> ProcResult<Processes> {
        let mut table = Processes {
            boot_ms,
            redact,
            living: HashMap::default(),
        };
        if procfs::process::Process::myself()?
            .status()?
            .nspid
            .is_some_and(|pids| pids.len() > 1)
        {
            return Err(io::Error::other("/proc belongs to another PID namespace").into());
        }
        // A process can end while it is read.
        let mut found: Vec<_> = procfs::process::all_processes()?
            .filter_map(|process| read_process(&process.ok()?).ok())
            .collect();
        found.sort_by_key(|(pid, _, _, description)| (description.start_ns, *pid));
        for (pid, uid, session, description) in found {
            table.describe(pid, &description, false).set_account(uid, session);
        }
        Ok(table)
    }

    /// Updates the table, and appends the message's events.
    pub fn apply(
        &mut self,
        message: Message,
        time_ms: i64,
        events: &mut Vec<Event>,
    ) -> Result<(), UnknownProcess> {
        let entry = match &message.body {
            Body::Exited => {
                self.living.remove(&message.pid);
                return Ok(());
            }
            Body::Described(description) => self.describe(message.pid, description, false),
            Body::Executed(description) => self.describe(message.pid, description, true),
            _ => self.living.get_mut(&message.pid).ok_or(UnknownProcess)?,
        };
        entry.set_account(message.uid, message.session);
        let client = entry.client(&message);
        let actions = match message.body {
            Body::Exited | Body::Described(_) => return Ok(()),
            Body::Forked { child, start_ns } => {
                let parent = entry.as_parent();
                let process = Process {
                    pid: child,
                    start_ms: self.start_ms(start_ns),
                    parent: Some(parent.clone()),
                    ..(*parent).clone()
                };
                self.living.insert(child, Entry::new(process, client));
                return Ok(());
            }
            Body::Attempted(action) => {
                if entry.attempts.len() >= ATTEMPTS_MAX {
                    entry.attempts.clear();
                }
                entry.attempts.insert(message.thread, action);
                return Ok(());
            }
            Body::Concluded { is_success } => [
                entry.attempts.remove(&message.thread).filter(|_| is_success),
                None,
            ],
            Body::Executed(_) => {
                entry.inherited_client = client;
                [Some(Action::Execute), None]
            }
            Body::Acted(actions) => actions,
        };
        events.extend(actions.into_iter().flatten().map(|action| Event {
            time_ms,
            process: entry.process.clone(),
            action,
            client,
            first_seen_ms: time_ms,
            repeats: 0,
        }));
        Ok(())
    }

    /// Forgets processes whose exit was lost. Their last messages may still be in the ring, so it takes two sweeps.
    pub fn sweep(&mut self) {
        self.living.retain(|pid, entry| {
            let was_gone = entry.is_gone;
            // This call needs no rights, and cannot affect the process.
            entry.is_gone = getpriority_process(Pid::from_raw(*pid)) == Err(Errno::SRCH);
            !(was_gone && entry.is_gone)
        });
    }

    fn describe(&mut self, pid: i32, description: &Description, is_execution: bool) -> &mut Entry {
        let start_ms = self.start_ms(description.start_ns);
        let known = self
            .living
            .remove(&pid)
            .filter(|entry| entry.process.start_ms == start_ms);
        let (parent, client) = match (&known, self.living.get_mut(&description.parent)) {
            (Some(entry), _) => (entry.process.parent.clone(), entry.inherited_client),
            (None, Some(parent)) => (Some(parent.as_parent()), parent.inherited_client),
            (None, None) => (None, None),
        };
        let (program, cgroup) = (description.program.clone(), description.cgroup.clone());
        let process = match known.as_ref().map(|entry| &*entry.process) {
            // A program can overwrite its arguments, so those of the execution stay.
            Some(before) if !is_execution && before.program == program => Process {
                cgroup,
                ..before.clone()
            },
            before => {
                // Cutting first could separate a secret from the words that reveal it.
                let arguments = (self.redact)(&description.arguments);
                // `#!/usr/bin/env python3` takes two executions to start one script.
                // Its name is in the arguments, because the executable may be BusyBox.
                let is_env = |before: &&Process| {
                    before
                        .arguments
                        .split(' ')
                        .next()
                        .is_some_and(|name| name.ends_with("/env"))
                };
                let script_of_env = || before.filter(is_env)?.script.clone();
                Process {
                    pid,
                    start_ms,
                    parent,
                    program,
                    script: description.script.clone().or_else(script_of_env),
                    arguments: arguments[..arguments.floor_char_boundary(ARGUMENTS_BYTES_MAX)].into(),
                    // The caller sets the account.
                    uid: 0,
                    session: None,
                    cgroup,
                }
            }
        };
        let attempts = known.map(|entry| entry.attempts).unwrap_or_default();
        self.living.entry(pid).or_insert(Entry {
            attempts,
            ..Entry::new(process, client)
        })
    }

    fn start_ms(&self, start_ns: i64) -> i64 {
        self.boot_ms
            .saturating_add((start_ns - start_ns % TICK_NS) / 1_000_000)
    }
}

impl Entry {
    fn new(process: Process, inherited_client: Option<SocketAddr>) -> Entry {
        Entry {
            process: Arc::new(process),
            inherited_client,
            attempts: HashMap::new(),
            is_gone: false,
        }
    }

    fn set_account(&mut self, uid: u32, session: Option<u32>) {
        if (self.process.uid, self.process.session) != (uid, session) {
            let process = Arc::make_mut(&mut self.process);
            (process.uid, process.session) = (uid, session);
        }
    }

    /// The client of a message. A process that has clients of its own no longer acts for the one who started it.
    fn client(&mut self, message: &Message) -> Option<SocketAddr> {
        let is_accept = matches!(message.body, Body::Acted([Some(Action::Accept(_)), _]));
        if is_accept || (message.last_client.is_some() && message.last_client != self.inherited_client) {
            self.inherited_client = None;
        }
        message
            .last_client
            .filter(|_| message.is_serving)
            .or(self.inherited_client)
    }

    /// The process, with room for a child in its lineage.
    fn as_parent(&mut self) -> Arc<Process> {
        if self.process.lineage().count() >= LINEAGE_MAX {
            let lineage: Vec<_> = self.process.lineage().collect();
            let oldest = Arc::new(lineage[lineage.len() - KEPT_AT_EACH_END].clone());
            let adopt = |parent, child: &&Process| {
                Arc::new(Process {
                    parent: Some(parent),
                    ..(*child).clone()
                })
            };
            self.process = lineage[..KEPT_AT_EACH_END].iter().rfold(oldest, adopt);
        }
        self.process.clone()
    }
}

/// Returns the process's id, user and session with its description.
fn read_process(process: &procfs::process::Process) -> ProcResult<(i32, u32, Option<u32>, Description)> {
    let read = |name: &str| -> ProcResult<String> {
        let mut bytes = Vec::new();
        process.open_relative(name)?.take(8192).read_to_end(&mut bytes)?;
        Ok(command_line(&bytes))
    };
    // A thread of the kernel has no executable.
    let (program, stat, cgroups) = (process.exe()?, process.stat()?, read("cgroup")?);
    let cgroup = cgroups
        .lines()
        .find_map(|line| line.strip_prefix("0::"))
        .unwrap_or("/");
    let description = Description {
        start_ns: stat.starttime.cast_signed() * TICK_NS,
        parent: stat.ppid,
        program: program.to_string_lossy().trim_end_matches(" (deleted)").into(),
        // In a pod, the path is relative to the pod's own cgroup.
        cgroup: cgroup.trim_start_matches("/..").into(),
        script: None,
        arguments: read("cmdline")?,
    };
    let session = read("sessionid")?.parse().ok().and_then(session_of);
    Ok((process.pid, process.status()?.ruid, session, description))
}
