//! Reads the messages of probes/probes.c.

use std::net::{Ipv6Addr, SocketAddr};
use std::sync::Arc;

use recording::{Action, Connection, Protocol};

// `enum kind`.
const DESCRIBED: u32 = 0;
const EXECUTED: u32 = 1;
const FORKED: u32 = 2;
const EXITED: u32 = 3;
const CONNECTED: u32 = 4;
const ACCEPTED: u32 = 5;
const OPENED: u32 = 6;
const RENAMED: u32 = 7;
const DELETED: u32 = 8;
const CONCLUDED: u32 = 9;

// `enum flag`.
const HAS_SERVED: u32 = 1;
const IS_SERVING: u32 = 2;
const IS_WRITE: u32 = 4;
const IS_NEW: u32 = 8;
const IS_FIRST_READ: u32 = 16;
const IS_ATTEMPT: u32 = 32;

pub(crate) struct Message {
    pub uptime_ns: i64,
    pub pid: i32,
    pub thread: u32,
    pub uid: u32,
    pub session: Option<u32>,
    /// The peer of the accepted connection that the thread used last.
    pub last_client: Option<SocketAddr>,
    /// Whether the thread still serves that client, and no other.
    pub is_serving: bool,
    pub body: Body,
}

pub(crate) enum Body {
    /// The process is new to the probes, or has moved to another cgroup.
    Described(Description),
    Executed(Description),
    Forked {
        child: i32,
        start_ns: i64,
    },
    Exited,
    /// One open can be a write and a read.
    Acted([Option<Action>; 2]),
    /// The thread's next `Concluded` says whether the action happened.
    Attempted(Action),
    Concluded {
        is_success: bool,
    },
}

pub(crate) struct Description {
    /// The uptime at the fork.
    pub start_ns: i64,
    /// 0: it is outside the PID namespace.
    pub parent: i32,
    pub program: Arc<str>,
    pub cgroup: Arc<str>,
    pub script: Option<Arc<str>>,
    /// Not yet redacted.
    pub arguments: String,
}

impl Message {
    /// None: the message is incomplete.
    pub fn parse(bytes: &[u8]) -> Option<Message> {
        let mut input = Input(bytes);
        let (uptime_ns, start_ns) = (
            i64::from_ne_bytes(input.take()?),
            i64::from_ne_bytes(input.take()?),
        );
        let mut word = || input.take().map(u32::from_ne_bytes);
        let (kind, flags, pid, thread) = (word()?, word()?, word()?, word()?);
        let (uid, session, number) = (word()?, word()?, word()?);
        let client = input.endpoint()?;
        let has = |flag| flags & flag != 0;
        let act = |action| {
            if has(IS_ATTEMPT) {
                Body::Attempted(action)
            } else {
                Body::Acted([Some(action), None])
            }
        };
        let body = match kind {
            DESCRIBED => Body::Described(input.description(start_ns, number)?),
            EXECUTED => Body::Executed(input.description(start_ns, number)?),
            FORKED => Body::Forked {
                child: number.cast_signed(),
                start_ns,
            },
            EXITED => Body::Exited,
            CONNECTED => act(Action::Connect(input.connection(number)?)),
            ACCEPTED => act(Action::Accept(input.connection(number)?)),
            OPENED => {
                let path = input.path(b"")?;
                let write = has(IS_WRITE).then(|| Action::Write {
                    path: path.clone(),
                    mode: number,
                    is_new: has(IS_NEW),
                });
                Body::Acted([write, has(IS_FIRST_READ).then_some(Action::Read { path })])
            }
            RENAMED => act(Action::Rename {
                from: input.entry()??,
                to: input.entry()??,
            }),
            DELETED => act(Action::Delete {
                path: input.entry()??,
            }),
            CONCLUDED => Body::Concluded {
                is_success: number == 0,
            },
            _ => return None,
        };
        Some(Message {
            uptime_ns,
            pid: pid.cast_signed(),
            thread,
            uid,
            session: session_of(session),
            last_client: has(HAS_SERVED).then_some(client),
            is_serving: has(IS_SERVING),
            body,
        })
    }
}

/// The kernel's highest number means that there is no session.
pub(crate) fn session_of(number: u32) -> Option<u32> {
    (number != u32::MAX).then_some(number)
}

/// Joins arguments that end with NUL by spaces.
pub(crate) fn command_line(arguments: &[u8]) -> String {
    String::from_utf8_lossy(arguments)
        .trim_end_matches('\0')
        .replace('\0', " ")
}

struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }

    fn text(&mut self) -> Option<&'a [u8]> {
        let length = self.0.iter().position(|byte| *byte == 0)?;
        Some(&self.0.split_off(..=length)?[..length])
    }

    fn endpoint(&mut self) -> Option<SocketAddr> {
        let address = Ipv6Addr::from(self.take::<16>()?).to_canonical();
        let [high, low, _, _] = self.take()?;
        Some(SocketAddr::new(address, u16::from_be_bytes([high, low])))
    }

    fn connection(&mut self, protocol: u32) -> Option<Connection> {
        let is_udp = protocol.cast_signed() == libc::IPPROTO_UDP;
        Some(Connection {
            protocol: if is_udp { Protocol::Udp } else { Protocol::Tcp },
            local: self.endpoint()?,
            remote: self.endpoint()?,
        })
    }

    /// Reads a path, and resolves `relative` against it. Links in `relative` are not followed.
    fn path(&mut self, relative: &'a [u8]) -> Option<Arc<str>> {
        let mut names = Vec::with_capacity(16);
        while let name @ [_, ..] = self.text()? {
            names.push(name);
        }
        if relative.starts_with(b"/") {
            names.clear();
        }
        names.reverse();
        for name in relative.split(|byte| *byte == b'/') {
            match name {
                b"" | b"." => {}
                b".." => names.truncate(names.len().saturating_sub(1)),
                _ => names.push(name),
            }
        }
        let mut path = names.join(&b'/');
        path.insert(0, b'/');
        Some(String::from_utf8_lossy(&path).into())
    }

    /// Reads a name and the folder to which it is relative. The inner None: the name is empty.
    fn entry(&mut self) -> Option<Option<Arc<str>>> {
        let name = self.text()?;
        let path = self.path(name)?;
        Some((!name.is_empty()).then_some(path))
    }

    fn description(&mut self, start_ns: i64, parent: u32) -> Option<Description> {
        Some(Description {
            start_ns,
            parent: parent.cast_signed(),
            program: self.path(b"")?,
            cgroup: self.path(b"")?,
            script: self.entry()?,
            arguments: command_line(self.0),
        })
    }
}
