//! What truly happened, and who caused it. The trace never sees this.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use trace::Lead;

use crate::dice::Dice;

pub const SECOND: i64 = 1_000;
pub const MINUTE: i64 = 60 * SECOND;
pub const HOUR: i64 = 60 * MINUTE;
pub const DAY: i64 = 24 * HOUR;
/// The midnight at which all logs begin.
pub const START_MS: i64 = 20_500 * DAY;
/// When the hosts were installed.
pub const INSTALLED_MS: i64 = START_MS - 90 * DAY;
/// All colleagues share this address.
pub const OFFICE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 10));

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    Edge,
    Web,
    App,
    Db,
    Ops,
}

impl Host {
    pub const ALL: [Host; 5] = [Host::Edge, Host::Web, Host::App, Host::Db, Host::Ops];

    pub fn name(self) -> &'static str {
        ["edge-1", "web-1", "app-1", "db-1", "ops-1"][self as usize]
    }

    pub fn address(self) -> IpAddr {
        [10, 0, 0, 11 + self as u8].into()
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Logging {
    Journal,
    Text,
    Both,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Histories {
    Timed,
    Untimed,
    Off,
}

/// Whether the edge host stands before the web servers, and whether they learn the client's address from it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Proxy {
    Absent,
    Forwarding,
    Hiding,
}

/// What a host records.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    pub logging: Logging,
    pub histories: Histories,
    pub has_audit: bool,
    /// When its recorder was turned on.
    pub recorded_since_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Party {
    Intruder,
    /// A run of a job or a deployment that executes the intruder's code. A story may tell it, and need not.
    Carrier,
    Colleague,
    Automation,
    Customer,
    Scanner,
    /// Whoever a forged line names.
    Framed,
}

impl Party {
    pub fn is_innocent(self) -> bool {
        !matches!(self, Party::Intruder | Party::Carrier)
    }
}

/// An index into [`World::events`].
pub type EventId = usize;

/// Who acts, where and when.
#[derive(Clone, Copy, Debug)]
pub struct Context {
    pub party: Party,
    pub host: Host,
    pub time_ms: i64,
    pub user: &'static str,
    pub pid: i32,
    pub parent: i32,
    /// The kernel's audit session, which the runs of jobs have too.
    pub session: Option<i32>,
    pub unit: Option<&'static str>,
    pub cause: Option<EventId>,
}

#[derive(Debug)]
pub struct TrueEvent {
    pub by: Context,
    pub action: Action,
    /// The step of the intruder that this is a part of. Equal steps have the same name.
    pub step: Option<String>,
}

#[derive(Debug)]
pub enum Action {
    /// A key goes by its comment. None: a password.
    Login {
        from: IpAddr,
        key: Option<&'static str>,
        has_terminal: bool,
    },
    FailLogin {
        from: IpAddr,
    },
    Request {
        client: IpAddr,
        line: String,
        status: u16,
    },
    Type(String),
    Execute(String),
    Connect {
        to: IpAddr,
        port: u16,
    },
    Sudo(String),
    Su,
    RunJob(String),
    StartUnit(&'static str),
    Print(&'static str),
    AddAccount(&'static str),
    Authorize {
        account: &'static str,
        key: &'static str,
    },
    Upgrade(&'static str),
    Write {
        path: String,
        content: Content,
    },
    Read(String),
    Delete(String),
    WipeLogs,
    WipeHistory,
}

#[derive(Clone, Debug)]
pub enum Content {
    Data,
    Program,
    Script(String),
    Page(&'static str),
    /// A crontab, a unit or a profile that starts this command.
    Startup(String),
    Secret,
    PrivateKey(&'static str),
}

pub struct World {
    pub dice: Dice,
    pub setups: [Setup; 5],
    pub proxy: Proxy,
    /// When the trace runs. Later events leave no record.
    pub now_ms: i64,
    /// In the order of their invention, and not of their time.
    pub events: Vec<TrueEvent>,
    /// When each lasting process ends. All others end at once.
    pub exits: BTreeMap<(Host, i32), i64>,
    numbers: BTreeSet<(Host, i32)>,
    strangers: BTreeSet<IpAddr>,
}

impl World {
    pub fn new(mut dice: Dice, now_ms: i64) -> World {
        World {
            setups: Host::ALL.map(|_| Setup {
                logging: dice.pick(&[Logging::Journal, Logging::Text, Logging::Both]),
                histories: dice.pick(&[
                    Histories::Timed,
                    Histories::Untimed,
                    Histories::Untimed,
                    Histories::Off,
                ]),
                has_audit: dice.one_in(3),
                recorded_since_ms: None,
            }),
            proxy: dice.pick(&[Proxy::Absent, Proxy::Forwarding, Proxy::Hiding]),
            dice,
            now_ms,
            events: Vec::new(),
            exits: BTreeMap::new(),
            numbers: BTreeSet::new(),
            strangers: BTreeSet::new(),
        }
    }

    pub fn setup(&self, host: Host) -> Setup {
        self.setups[host as usize]
    }

    /// The port from which a login came.
    pub fn client_port(&self, login: EventId) -> u16 {
        let by = &self.events[login].by;
        let connection = by
            .cause
            .map(|cause| &self.events[cause])
            .filter(|cause| matches!(cause.action, Action::Connect { .. }));
        port_of(connection.map_or(by, |connection| &connection.by))
    }

    /// An unused id of a process or a session. Ids grow with time, so they do not betray the order of invention.
    pub fn new_number(&mut self, by: &Context) -> i32 {
        let first = 2_000 + ((by.time_ms - START_MS).max(0) / SECOND) as i32;
        (first..i32::MAX)
            .find(|number| self.numbers.insert((by.host, *number)))
            .unwrap()
    }

    /// An outside address that nobody has used. Intruders and customers come from the same networks.
    pub fn new_address(&mut self) -> IpAddr {
        loop {
            let address = [20..100, 0..256, 0..256, 1..255]
                .map(|range| self.dice.roll(range) as u8)
                .into();
            if self.strangers.insert(address) {
                return address;
            }
        }
    }
}

/// What an alert names.
#[derive(Clone, Debug)]
pub enum Object {
    Address(IpAddr),
    File(String),
    Process,
    Account,
}

#[derive(Clone, Debug)]
pub struct Alert {
    pub by: Context,
    pub object: Object,
}

impl Alert {
    pub fn to_lead(&self, delay_ms: i64) -> Lead {
        let mut lead = Lead {
            host: Some(self.by.host.name().to_owned()),
            time_ms: Some(self.by.time_ms + delay_ms),
            title: Some("Unusual activity".to_owned()),
            ..Lead::default()
        };
        match &self.object {
            Object::Address(address) => lead.addresses.push(address.to_string()),
            Object::File(path) => lead.path = Some(path.clone()),
            Object::Process => lead.pid = Some(self.by.pid),
            Object::Account => lead.accounts.push(self.by.user.to_owned()),
        }
        lead
    }
}

pub fn in_home(user: &str, name: &str) -> String {
    match user {
        "root" => format!("/root/{name}"),
        _ => format!("/home/{user}/{name}"),
    }
}

/// The command with the whole path of its program.
pub fn resolve(command: &str) -> String {
    match command.starts_with('/') {
        true => command.to_owned(),
        false => format!("/usr/bin/{}", command.trim_start_matches('-')),
    }
}

/// The port from which an event connects.
pub fn port_of(by: &Context) -> u16 {
    32_768 + (by.time_ms % 28_000) as u16
}
