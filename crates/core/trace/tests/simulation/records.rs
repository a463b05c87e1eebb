//! Turns true events into the rows that a host would keep. Parties and causes do not pass.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use behaviour::{Language, Seen};
use catalogue::table::timeline::{
    Event, EventKind, Execution, Failure, File, Login, Method, Peer, ProgramState, RECORD, Record,
};

use crate::recorder::Kernel;
use crate::world::*;

/// Where a host keeps a row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Store {
    /// The journal and the text logs of syslog.
    System,
    Wtmp,
    Access,
    Audit,
    Record,
    Packages,
    History,
    /// Files and live processes.
    State,
}

pub struct Row {
    pub record: Record,
    pub store: Store,
    pub event: EventId,
}

/// All that one host has kept.
#[derive(Default)]
pub struct Records {
    /// No two rows of a kind have the same source and line, so a step leads back to its event.
    pub by_kind: BTreeMap<EventKind, Vec<Row>>,
    /// When the system's logs were deleted.
    pub wiped_ms: Option<i64>,
}

struct Inode<'a> {
    content: &'a Content,
    born: EventId,
    changed: EventId,
    read: Option<EventId>,
}

struct Keeper<'a> {
    world: &'a World,
    host: Host,
    setup: Setup,
    records: Records,
    lines: BTreeMap<String, u32>,
    files: BTreeMap<&'a str, Inode<'a>>,
    deleted: BTreeSet<&'a str>,
    /// By process.
    programs: BTreeMap<i32, String>,
    live: BTreeMap<i32, (EventId, Record)>,
    /// By session.
    terminals: BTreeMap<i32, String>,
    /// When each terminal is free again.
    busy_until_ms: Vec<i64>,
    /// By account: the lines and the wipes, with the time at which each reached the file.
    histories: BTreeMap<&'a str, Vec<(i64, EventId)>>,
}

pub fn keep(world: &World, host: Host) -> Records {
    let mut keeper = Keeper {
        world,
        host,
        setup: world.setup(host),
        records: Records::default(),
        lines: BTreeMap::new(),
        files: BTreeMap::new(),
        deleted: BTreeSet::new(),
        programs: BTreeMap::new(),
        live: BTreeMap::new(),
        terminals: BTreeMap::new(),
        busy_until_ms: Vec::new(),
        histories: BTreeMap::new(),
    };
    let mut kernel = Kernel::default();
    let own = world
        .events
        .iter()
        .enumerate()
        .filter(|(_, event)| event.by.host == host && event.by.time_ms < world.now_ms);
    for (_, id) in BTreeSet::from_iter(own.map(|(id, event)| (event.by.time_ms, id))) {
        keeper.observe(id);
        for row in keeper
            .setup
            .recorded_since_ms
            .into_iter()
            .flat_map(|since_ms| kernel.observe(world, id, since_ms))
        {
            keeper.add_line(id, Store::Record, RECORD, row);
        }
    }
    keeper.list_histories();
    keeper.list_processes();
    keeper.add_mentions();
    keeper.list_files();
    keeper.records
}

impl Keeper<'_> {
    fn observe(&mut self, id: EventId) {
        let world = self.world;
        let TrueEvent { by, action, .. } = &world.events[id];
        let row = |event, text: &str| Record {
            user: Some(by.user.to_owned()),
            session: by.session.map(|number| number.to_string()),
            unit: by.unit.map(str::to_owned),
            pid: Some(by.pid),
            ..bare(by.time_ms, event, text)
        };
        let tty = by
            .session
            .and_then(|session| self.terminals.get(&session))
            .cloned();
        match action {
            Action::Login {
                from,
                key,
                has_terminal,
            } => {
                let ended_ms = self.exit_ms(by.pid);
                let mut login = Login {
                    from: Some(Peer::Address(*from)),
                    tty: has_terminal.then(|| self.open_terminal(by)),
                    ended_ms: (ended_ms < world.now_ms).then_some(ended_ms),
                    ..Login::default()
                };
                if *has_terminal {
                    let record = Record {
                        time_ms: whole_seconds(by.time_ms),
                        session: None,
                        ..row(Event::Login(login.clone()), "")
                    };
                    self.add(id, Store::Wtmp, format!("/var/log/wtmp.{id}"), record);
                }
                let method = key.map_or(Method::Password, |_| Method::PublicKey);
                let text = method.to_string();
                (login.port, login.method, login.fingerprint) =
                    (Some(world.client_port(id)), Some(method), key.map(fingerprint));
                self.log(id, row(Event::Login(login), &text));
            }
            Action::FailLogin { from } => {
                let event = Event::FailedLogin {
                    from: Peer::Address(*from),
                    port: Some(port_of(by)),
                    failure: Some(Failure::Rejected(Method::Password)),
                    fingerprint: None,
                };
                self.log(id, row(event, "password"));
            }
            Action::Request { client, line, status } => self.log_request(id, *client, line, *status),
            Action::Execute(command) => {
                let program = resolve(command.split(' ').next().unwrap());
                self.programs.insert(by.pid, program.clone());
                let execution = Execution {
                    program: Some(program),
                    parent: Some(by.parent),
                };
                if self.exit_ms(by.pid) > world.now_ms {
                    let event = Event::Process {
                        execution: execution.clone(),
                        program_state: None,
                        has_escaped: false,
                    };
                    self.live.insert(by.pid, (id, row(event, command)));
                }
                self.audit(id, row(Event::Command(execution), command));
            }
            Action::Connect { to, port } => {
                if let Some((_, process)) = self.live.get_mut(&by.pid) {
                    process.mentions.push(to.to_string());
                }
                let program = &self.programs[&by.pid];
                let by = Execution {
                    program: Some(program.clone()),
                    parent: Some(by.parent),
                };
                self.audit(
                    id,
                    row(
                        Event::Connection {
                            local_port: None,
                            by,
                            to: *to,
                            port: Some(*port),
                        },
                        program,
                    ),
                );
            }
            Action::Sudo(command) => self.log(
                id,
                row(
                    Event::Sudo {
                        target: Some("root".to_owned()),
                        tty,
                        is_refused: false,
                    },
                    command,
                ),
            ),
            Action::Su => self.log(
                id,
                row(
                    Event::Su {
                        target: "root".to_owned(),
                        tty,
                    },
                    "su root",
                ),
            ),
            Action::RunJob(command) => self.log(id, row(Event::Job, command)),
            Action::StartUnit(unit) => self.log(id, row(Event::Service { is_output: false }, unit)),
            // Only the journal knows the unit of a printed line.
            Action::Print(_) if self.setup.logging == Logging::Text => {}
            Action::Print(line) => self.log(id, row(Event::Service { is_output: true }, line)),
            Action::AddAccount(name) => {
                let text =
                    format!("new user: name={name}, UID=1010, GID=1010, home=/home/{name}, shell=/bin/bash");
                self.log(
                    id,
                    row(
                        Event::Account {
                            target: (*name).to_owned(),
                        },
                        &text,
                    ),
                );
            }
            Action::Authorize { account, key } => {
                let path = in_home(account, ".ssh/authorized_keys");
                let event = Event::AuthorizedKey {
                    fingerprint: fingerprint(key),
                    path: Some(path.clone()),
                };
                let changed_ms = world.events[self.files[path.as_str()].changed].by.time_ms;
                self.add_line(
                    id,
                    Store::State,
                    &path,
                    owned(account, bare(changed_ms, event, key)),
                );
            }
            Action::Upgrade(package) => {
                let record = bare(
                    whole_seconds(by.time_ms),
                    Event::Package,
                    &format!("upgrade {package}:amd64 1.0-1 1.0-2"),
                );
                self.add_line(id, Store::Packages, "/var/log/dpkg.log", record);
            }
            Action::Write { path, content } => {
                let born = self.files.get(path.as_str()).map_or(id, |inode| inode.born);
                self.files.insert(
                    path,
                    Inode {
                        content,
                        born,
                        changed: id,
                        read: None,
                    },
                );
            }
            // Under relatime, only the first read after a change or in a day counts.
            Action::Read(path) => {
                if let Some(inode) = self.files.get_mut(path.as_str())
                    && inode
                        .read
                        .is_none_or(|read| by.time_ms - world.events[read].by.time_ms >= DAY)
                {
                    inode.read = Some(id);
                }
            }
            Action::Delete(path) => {
                self.files.remove(path.as_str());
                self.deleted.insert(path);
            }
            // Bash writes its history when it exits.
            Action::Type(_) => {
                let written_ms = self.exit_ms(by.pid);
                self.histories.entry(by.user).or_default().push((written_ms, id));
            }
            Action::WipeHistory => self.histories.entry(by.user).or_default().push((by.time_ms, id)),
            Action::WipeLogs => {
                self.records.wiped_ms = Some(by.time_ms);
                // The loss of a text log shows only by a login in wtmp that the log lacks.
                if self.setup.logging != Logging::Text || tty.is_some() {
                    let text = "the log begins here, and its earlier records are missing";
                    self.log(id, bare(by.time_ms, Event::LogCleared { path: None }, text));
                }
            }
        }
    }

    fn exit_ms(&self, pid: i32) -> i64 {
        self.world
            .exits
            .get(&(self.host, pid))
            .copied()
            .unwrap_or(i64::MIN)
    }

    /// Takes the lowest free terminal, so names are reused.
    fn open_terminal(&mut self, by: &Context) -> String {
        self.busy_until_ms.push(i64::MIN);
        let number = self
            .busy_until_ms
            .iter()
            .position(|until_ms| *until_ms < by.time_ms)
            .unwrap();
        self.busy_until_ms[number] = self.exit_ms(by.pid);
        self.terminals
            .entry(by.session.unwrap())
            .or_insert(format!("pts/{number}"))
            .clone()
    }

    fn log(&mut self, id: EventId, mut record: Record) {
        let kind = record.kind();
        record
            .user
            .take_if(|_| matches!(kind, EventKind::Account | EventKind::Service));
        // The journal knows the sender of a forged line, and the reader drops the line there.
        match (
            self.setup.logging,
            self.world.events[id].by.party == Party::Framed,
        ) {
            (Logging::Journal, true) => {}
            (Logging::Journal | Logging::Both, false) => self.add(
                id,
                Store::System,
                format!("/var/log/journal/system@{id}.journal"),
                record,
            ),
            (Logging::Text, _) | (Logging::Both, true) => {
                record.session.take_if(|_| kind != EventKind::Login);
                record.unit.take_if(|_| kind != EventKind::Service);
                record.pid.take_if(|_| kind == EventKind::Sudo);
                let path = match kind {
                    EventKind::Job | EventKind::Service => "/var/log/syslog",
                    _ => "/var/log/auth.log",
                };
                self.add_line(id, Store::System, path, record);
            }
        }
    }

    fn log_request(&mut self, id: EventId, client: IpAddr, line: &str, status: u16) {
        let proxy = Host::Edge.address();
        let (client, peer) = match (self.host, self.world.proxy) {
            (Host::Edge, _) | (_, Proxy::Absent) => (client, client),
            (_, Proxy::Forwarding) => (client, proxy),
            (_, Proxy::Hiding) => (proxy, proxy),
        };
        let mut record = bare(
            whole_seconds(self.world.events[id].by.time_ms),
            Event::Request { client, status },
            line,
        );
        record.mentions.push(peer.to_string());
        record.mentions.extend(
            line.rsplit('/')
                .next()
                .filter(|name| name.ends_with(".php"))
                .map(str::to_owned),
        );
        self.add_line(id, Store::Access, "/var/log/nginx/access.log", record);
    }

    fn audit(&mut self, id: EventId, record: Record) {
        if self.setup.has_audit {
            self.add_line(
                id,
                Store::Audit,
                "/var/log/audit/audit.log",
                Record { unit: None, ..record },
            );
        }
    }

    fn list_histories(&mut self) {
        let (world, is_untimed) = (self.world, self.setup.histories == Histories::Untimed);
        for (user, mut lines) in std::mem::take(&mut self.histories) {
            lines.retain(|(written_ms, _)| *written_ms < world.now_ms);
            lines.sort_unstable();
            let Some(&(written_ms, last)) = lines.last() else {
                continue;
            };
            let path = in_home(user, ".bash_history");
            let wipe = lines
                .iter()
                .map(|(_, id)| &world.events[*id])
                .enumerate()
                .rfind(|(_, event)| matches!(event.action, Action::WipeHistory));
            if let Some((at, wipe)) = wipe {
                // The wiping shell does not write its own lines either.
                lines.drain(..=at);
                lines.retain(|(_, id)| world.events[*id].by.pid != wipe.by.parent);
                if lines.is_empty() {
                    let record = bare(
                        wipe.by.time_ms,
                        Event::LogCleared {
                            path: Some(path.clone()),
                        },
                        &format!("{path} was emptied"),
                    );
                    self.add(last, Store::History, path.clone(), owned(user, record));
                }
            }
            for (_, id) in lines {
                if let TrueEvent {
                    by,
                    action: Action::Type(line),
                    ..
                } = &world.events[id]
                {
                    let time_ms = if is_untimed {
                        written_ms
                    } else {
                        whole_seconds(by.time_ms)
                    };
                    self.add_line(
                        id,
                        Store::History,
                        &path,
                        owned(user, bare(time_ms, Event::History { is_untimed }, line)),
                    );
                }
            }
        }
    }

    fn list_processes(&mut self) {
        for (pid, (id, mut record)) in std::mem::take(&mut self.live) {
            if let Event::Process {
                execution,
                program_state,
                ..
            } = &mut record.event
            {
                // init adopts orphans.
                if pid != 1
                    && execution
                        .parent
                        .is_some_and(|parent| self.exit_ms(parent) < self.world.now_ms)
                {
                    execution.parent = Some(1);
                }
                let program = self.programs[&pid].as_str();
                *program_state = (self.deleted.contains(program) && !self.files.contains_key(program))
                    .then_some(ProgramState::Deleted);
            }
            // A cgroup names a session or a unit, and never both.
            record.session.take_if(|_| record.unit.is_some());
            record.time_ms = whole_seconds(record.time_ms);
            self.add(id, Store::State, format!("/proc/{pid}"), record);
        }
    }

    fn add_mentions(&mut self) {
        let mut known = BTreeMap::new();
        for Row { record, .. } in self.records.by_kind.values_mut().flatten() {
            record
                .mentions
                .extend(record.event.peer().map(|peer| peer.to_string()));
            record
                .mentions
                .extend(record.event.fingerprint().map(str::to_owned));
            if record.kind().has_command_line() {
                let (mentions, behaviour) = known.entry(record.text.clone()).or_insert_with_key(|text| {
                    (destinations(text), names(behaviour::shell::behaviour(text)))
                });
                record.mentions.extend_from_slice(mentions);
                record.behaviour.clone_from(behaviour);
            }
            // Old runs of a job also mention what its script names today.
            if record.event == Event::Job
                && let Some(Inode {
                    content: Content::Script(script),
                    ..
                }) = self.files.get(record.text.as_str())
            {
                record.mentions.extend(destinations(script));
            }
            record.mentions.sort();
            record.mentions.dedup();
        }
    }

    fn list_files(&mut self) {
        let events = &self.world.events;
        let time_ms = |id: EventId| events[id].by.time_ms;
        for (
            path,
            Inode {
                content,
                born,
                changed,
                read,
            },
        ) in std::mem::take(&mut self.files)
        {
            // The company is careless, which lets any account edit its tools and read its keys.
            let mode = match content {
                _ if path.starts_with("/opt/tools/") => 0o777,
                Content::Program | Content::Script(_) => 0o755,
                Content::Secret if path.starts_with("/etc/") => 0o640,
                _ => 0o644,
            };
            let file = || File {
                path: path.to_owned(),
                mode: Some(mode),
                mtime: Some(time_ms(changed) / SECOND),
            };
            let mut add = |id, event| {
                let mut record = owned(events[born].by.user, bare(time_ms(id), event, path));
                record
                    .mentions
                    .extend(record.event.fingerprint().map(str::to_owned));
                if matches!(record.kind(), EventKind::FileCreated | EventKind::FileChanged) {
                    describe_content(content, &mut record);
                }
                self.add(id, Store::State, path.to_owned(), record);
            };
            add(born, Event::FileCreated(file()));
            if time_ms(changed) > time_ms(born) + SECOND {
                add(changed, Event::FileChanged(file()));
            }
            let read =
                read.filter(|read| time_ms(*read) > time_ms(changed) + SECOND && !path.starts_with("/usr/"));
            if let Some(read) = read {
                add(read, Event::FileRead(file()));
            }
            let fingerprint = match content {
                Content::Secret => None,
                Content::PrivateKey(key) => Some(fingerprint(key)),
                _ => continue,
            };
            let event = Event::SecretFile {
                file: file(),
                fingerprint,
                service_account: None,
                is_world_readable: mode & 0o004 != 0,
                was_read: read.is_some(),
            };
            add(read.unwrap_or(changed), event);
        }
    }

    fn add_line(&mut self, id: EventId, store: Store, path: &str, mut record: Record) {
        let line = self.lines.entry(path.to_owned()).or_default();
        *line += 1;
        record.line = Some(*line);
        self.add(id, store, path.to_owned(), record);
    }

    fn add(&mut self, event: EventId, store: Store, source: String, mut record: Record) {
        record.source = source;
        self.records
            .by_kind
            .entry(record.kind())
            .or_default()
            .push(Row { record, store, event });
    }
}

pub fn bare(time_ms: i64, event: Event, text: &str) -> Record {
    Record {
        text: text.to_owned(),
        ..Record::new(time_ms, event)
    }
}

fn owned(user: &str, record: Record) -> Record {
    Record {
        user: Some(user.to_owned()),
        ..record
    }
}

fn describe_content(content: &Content, record: &mut Record) {
    match content {
        Content::Page(code) => record.behaviour = names(behaviour::of(Language::Php, code.as_bytes())),
        Content::Script(command) | Content::Startup(command) => {
            record.behaviour = names(behaviour::shell::behaviour(command));
            record.mentions = destinations(command);
            record
                .mentions
                .extend(command.starts_with('/').then(|| command.clone()));
        }
        _ => {}
    }
}

/// The addresses and the hosts that a command names.
fn destinations(command: &str) -> Vec<String> {
    let is_destination =
        |word: &&str| word.parse::<IpAddr>().is_ok() || Host::ALL.map(Host::name).contains(word);
    command
        .split([' ', '/', '@', ':'])
        .filter(is_destination)
        .map(str::to_owned)
        .collect()
}

fn names(seen: Seen) -> Vec<String> {
    seen.into_keys()
        .map(|behaviour| behaviour.as_str().to_owned())
        .collect()
}

fn fingerprint(key: &str) -> String {
    format!("SHA256:{key:A<43}")
}

fn whole_seconds(time_ms: i64) -> i64 {
    time_ms - time_ms % SECOND
}
