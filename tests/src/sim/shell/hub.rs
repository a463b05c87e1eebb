//! Drives the real hub logic, with streams that break, slow reads, and batches that wait to be committed.

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use catalogue::Impact;
use coordinator::config;
use coordinator::control::{QueryError, SubmitError};
use coordinator::hub::core::Node;
use coordinator::hub::core::batches::{
    Batch, BatchOutcome, Change, Presence, Reports, SessionReport, refused_session,
};
use coordinator::hub::core::session::{Caller, Output, Session};
use coordinator::hub::core::updates::{Update, Updates};
use coordinator::raft::{Input, Replica};
use engine::command::SessionClosed;
use engine::id::NodeId;
use engine::leader::Now;
use engine::{Effect, Reply, State, Timestamp};
use proto::v1;
use proto::v1::coordinator_message::Body;

use super::super::agents::{SimAgent, Up};
use super::super::event::Event;
use super::super::invariants::Check;
use super::super::tally::Happened;
use super::super::world::{TICK_US, World};
use super::ELECTION_TICKS;
use super::proposals::Sender;

/// The session limits. Like all times in the simulation, they are shorter than a real coordinator's.
const SETTINGS: config::Agents = config::Agents {
    heartbeat_ms: 500,
    lease_ms: 2_000,
    leaderless_ms: 1_500,
    renewal_grace_days: 0,
};
/// How long a linearizable read is tried.
const READ_US_MAX: u64 = 5_000_000;

/// Identifies a stream by agent number and connection number.
pub(super) type Key = (usize, u64);
pub(in crate::sim) type ReportBatch = Reports<Key>;
pub(in crate::sim) type PresenceBatch = Presence<Key>;

/// One agent's stream and its session.
#[derive(Debug)]
pub(super) struct Stream {
    session: Session,
    /// Its number, while it is attached.
    number: Option<u64>,
    updates: Updates,
    /// The agent's messages that the session has not processed. None marks the end of the stream.
    heard: VecDeque<Option<v1::AgentMessage>>,
    /// A read that the session waits for, and until when.
    reading: Option<(u64, u64)>,
    /// The assignments sent over this stream: run, step, item, token.
    handed_out: BTreeSet<(String, String, u32, u64)>,
    is_over: bool,
}

/// Items from sessions that wait to be committed. One batch is in flight at a time.
#[derive(Debug)]
pub(super) struct Queue<I, B> {
    items: Vec<I>,
    next: VecDeque<B>,
    is_under_way: bool,
}

impl<I, B> Default for Queue<I, B> {
    fn default() -> Self {
        Queue {
            items: Vec::new(),
            next: VecDeque::new(),
            is_under_way: false,
        }
    }
}

impl<I, B> Queue<I, B> {
    fn is_due(&self) -> bool {
        !(self.is_under_way || self.items.is_empty() && self.next.is_empty())
    }

    /// The batch to commit now.
    fn take(&mut self, batch: impl FnOnce(Vec<I>) -> B) -> Option<B> {
        if !self.is_due() {
            return None;
        }
        self.is_under_way = true;
        let next = self.next.pop_front();
        Some(next.unwrap_or_else(|| batch(std::mem::take(&mut self.items))))
    }

    fn settled(&mut self, next: Vec<B>) {
        self.is_under_way = false;
        for batch in next.into_iter().rev() {
            self.next.push_front(batch);
        }
    }
}

pub(super) type ReportQueue = Queue<SessionReport<Key>, ReportBatch>;
pub(super) type PresenceQueue = Queue<Change<Key>, PresenceBatch>;

/// A session's view of its node.
struct View<'a> {
    replica: &'a Replica,
    now: Now,
}

impl Node for View<'_> {
    fn local<R>(&self, read: impl FnOnce(&State) -> R) -> R {
        read(&self.replica.state().read())
    }

    fn has_lease(&self) -> bool {
        self.replica.lease_ticks() > 0
    }

    fn is_stale(&self) -> bool {
        self.replica.is_stale()
    }

    fn now(&self) -> Now {
        self.now
    }

    fn date(&self) -> Timestamp {
        self.replica.wall()
    }

    fn name(&self) -> &str {
        "a node"
    }

    fn settings(&self) -> &config::Agents {
        &SETTINGS
    }
}

impl World {
    /// Something arrives over an agent's stream.
    pub(in crate::sim) fn node_from_agent(
        &mut self,
        agent: usize,
        connection: u64,
        id: u64,
        life: u64,
        up: Up,
    ) -> Check {
        if self.nodes[&id].life != life || !self.nodes[&id].is_alive() {
            return Ok(());
        }
        let key = (agent, connection);
        let heard = match up {
            Up::Message(message) => {
                self.accept(id, key);
                Some(*message)
            }
            Up::Closed => None,
        };
        if let Some(stream) = self.nodes.get_mut(&id).expect("a node").streams.get_mut(&key) {
            stream.heard.push_back(heard);
        }
        self.serve(id, key)?;
        self.node_work(id)
    }

    /// Begins a session for a stream that is new.
    fn accept(&mut self, id: u64, key: Key) {
        let (agent, _) = key;
        let mark = format!("{:016x}", self.rng.any());
        let now = self.node_now(id);
        let node = self.nodes.get_mut(&id).expect("a node");
        let Some(replica) = &node.replica else { return };
        if node.streams.contains_key(&key) {
            return;
        }
        node.streams
            .retain(|(other, _), stream| *other != agent || !stream.is_over);
        let caller = Caller {
            agent: SimAgent::id_of(agent),
            trust_domain: "sim.cordon".to_owned(),
            key: SimAgent::key_of(agent),
            addr: SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, agent as u8)), 1),
            certified_until_ms: None,
        };
        let stream = Stream {
            session: Session::new(caller, mark, &View { replica, now }),
            number: None,
            updates: Updates::default(),
            heard: VecDeque::new(),
            reading: None,
            handed_out: BTreeSet::new(),
            is_over: false,
        };
        node.streams.insert(key, stream);
    }

    /// Handles a session's outputs and feeds it new input, until it is idle.
    fn serve(&mut self, id: u64, key: Key) -> Check {
        loop {
            let now = self.node_now(id);
            let node = self.nodes.get_mut(&id).expect("a node");
            let (Some(replica), Some(stream)) = (&node.replica, node.streams.get_mut(&key)) else {
                return Ok(());
            };
            if stream.is_over || stream.reading.is_some() {
                return Ok(());
            }
            if let Some(output) = stream.session.poll_output() {
                self.carry_out(id, key, output)?;
                continue;
            }
            let view = View { replica, now };
            let updates = std::mem::take(&mut stream.updates);
            if !updates.is_empty() {
                if updates.assignments && is_held_back(stream, &view) {
                    self.tally.note(Happened::HeldBack);
                }
                stream.session.update(&view, updates);
            } else if stream.session.takes_messages()
                && let Some(heard) = stream.heard.pop_front()
            {
                match heard {
                    Some(message) => stream.session.handle_message(&view, message),
                    None => stream.session.handle_stream_end(),
                }
            } else {
                return Ok(());
            }
        }
    }

    fn carry_out(&mut self, id: u64, key: Key, output: Output) -> Check {
        let (agent, connection) = key;
        let now_ms = self.now_us / 1_000;
        let node = self.nodes.get_mut(&id).expect("a node");
        let stream = node.streams.get_mut(&key).expect("it just spoke");
        let host = stream.session.agent().clone();
        match output {
            Output::Send(message) => return self.send_to_agent(id, key, message),
            Output::Open(mut opened, mark) => {
                let mut number = 0;
                let begin = |session_number| {
                    number = session_number;
                    key
                };
                let (_, replaced) = node.sessions.attach(&host, now_ms, begin);
                stream.number = Some(number);
                stream.updates.add(Update::Assignments);
                opened.session = number;
                node.presence.items.push(Change::Opened {
                    session: key,
                    opened,
                    mark,
                });
                if let Some((earlier, update)) = replaced {
                    self.tell(id, earlier, update)?;
                }
            }
            Output::Report(checked) => {
                let report = SessionReport::new(key, host, *checked);
                node.reports.items.push(report);
            }
            Output::Facts(facts) => node.presence.items.push(Change::Facts(host, facts)),
            Output::Status(status) => node.presence.items.push(Change::Status(host, status)),
            Output::Read => {
                node.next_id += 1;
                let read = node.next_id;
                stream.reading = Some((read, self.now_us + READ_US_MAX));
                self.tally.note(Happened::SessionRead);
                self.step(id, Input::Read { id: read })?;
            }
            Output::NoteRefused(opened) => {
                let envelope = refused_session(NodeId(id), *opened);
                self.submit(id, envelope, Sender::Nobody)?;
            }
            Output::Renew { .. } => {
                return Err((
                    "hub",
                    format!("{host} gets a certificate that it did not ask for"),
                ));
            }
            Output::End(error) => {
                stream.is_over = true;
                if let Some(session) = stream.number.take() {
                    node.sessions.detach(&host, session);
                    let closed = SessionClosed { agent: host, session };
                    node.presence.items.push(Change::Closed(closed));
                }
                if let Some(error) = error {
                    if self.options.trace {
                        println!("{:>12} node {id} refuses host-{agent}: {error}", self.now_us);
                    }
                    self.break_link(agent, connection);
                }
            }
        }
        self.commit_soon(id);
        Ok(())
    }

    fn send_to_agent(&mut self, id: u64, key: Key, message: v1::CoordinatorMessage) -> Check {
        let (agent, connection) = key;
        let acts = match &message.body {
            Some(Body::Assign(assign)) => {
                let at = assign.key.clone().unwrap_or_default();
                let node = self.nodes.get_mut(&id).expect("a node");
                let stream = node.streams.get_mut(&key).expect("it just spoke");
                stream.handed_out.insert((at.run_id, at.step, at.item, at.token));
                assign.impact != Impact::Observe.as_str()
            }
            _ => false,
        };
        if !self.send_down(id, agent, connection, message) || !acts {
            return Ok(());
        }
        let node = &self.nodes[&id];
        // A lease is one election timeout. Clock rates differ by up to 2 %, and the resolution is one tick.
        let lease_us = (u64::from(ELECTION_TICKS) + 1) * (TICK_US + 1_000);
        self.invariants
            .lease
            .handed_out(id, node.leads(), &node.voters, self.now_us, lease_us)
    }

    /// Delivers an update to a session.
    fn tell(&mut self, id: u64, key: Key, update: Update) -> Check {
        if let Some(stream) = self.nodes.get_mut(&id).expect("a node").streams.get_mut(&key) {
            stream.updates.add(update);
        }
        self.serve(id, key)
    }

    fn tell_all(&mut self, id: u64, update: &Update) -> Check {
        for key in self.nodes[&id].sessions.all() {
            self.tell(id, key, update.clone())?;
        }
        Ok(())
    }

    pub(super) fn node_effect(&mut self, id: u64, effect: &Effect) -> Check {
        let recipient = self.nodes[&id].sessions.recipient(effect);
        match recipient.map(|(key, update)| (*key, update)) {
            Some((key, update)) => self.tell(id, key, update),
            None => Ok(()),
        }
    }

    /// The hub's periodic maintenance.
    pub(super) fn maintain_sessions(&mut self, id: u64) -> Check {
        let now = self.node_now(id);
        let node = self.nodes.get_mut(&id).expect("a node");
        let Some(replica) = &node.replica else {
            return Ok(());
        };
        let chores = node.upkeep.step(&View { replica, now }, &node.sessions);
        node.presence
            .items
            .extend(chores.gone.into_iter().map(Change::Closed));
        for (key, update) in chores.updates {
            self.tell(id, key, update)?;
        }
        if let Some(update) = chores.for_all {
            self.tell_all(id, &update)?;
        }
        let keys: Vec<Key> = self.nodes[&id].streams.keys().copied().collect();
        for key in keys {
            let node = self.nodes.get_mut(&id).expect("a node");
            let (Some(replica), Some(stream)) = (&node.replica, node.streams.get_mut(&key)) else {
                continue;
            };
            if let Some((read, _)) = stream.reading.filter(|(_, until_us)| *until_us < self.now_us) {
                self.session_read(id, read, Err(QueryError::NoLeader))?;
            } else if stream.reading.is_none() {
                stream.session.wake(&View { replica, now });
                self.serve(id, key)?;
            }
        }
        self.commit_soon(id);
        Ok(())
    }

    /// A read ended, which may be one that a session waits for.
    pub(super) fn session_read(&mut self, id: u64, read: u64, result: Result<(), QueryError>) -> Check {
        let now = self.node_now(id);
        let node = self.nodes.get_mut(&id).expect("a node");
        let Some(replica) = &node.replica else {
            return Ok(());
        };
        let is_asked = |stream: &Stream| stream.reading.is_some_and(|(asked, _)| asked == read);
        let Some((key, stream)) = node.streams.iter_mut().find(|(_, stream)| is_asked(stream)) else {
            return Ok(());
        };
        let key = *key;
        stream.reading = None;
        stream.session.read(&View { replica, now }, result);
        self.serve(id, key)
    }

    /// Handles a read that the replica abandoned. A session's read is retried until its deadline, or until the disk
    /// hangs.
    pub(super) fn session_read_failed(&mut self, id: u64, read: u64) -> Check {
        let node = self.nodes.get_mut(&id).expect("a node");
        if node.replica.as_ref().is_some_and(Replica::is_stale) {
            return self.session_read(id, read, Err(QueryError::DiskHangs));
        }
        node.next_id += 1;
        let again = node.next_id;
        let mut reading = node
            .streams
            .values_mut()
            .filter_map(|stream| stream.reading.as_mut());
        match reading.find(|(asked, _)| *asked == read) {
            Some((asked, _)) => {
                *asked = again;
                self.step(id, Input::Read { id: again })
            }
            None => Ok(()),
        }
    }

    /// Schedules the next commit after a delay, so that batches can fill.
    fn commit_soon(&mut self, id: u64) {
        let node = self.nodes.get_mut(&id).expect("a node");
        if node.is_flushing || !(node.reports.is_due() || node.presence.is_due()) {
            return;
        }
        node.is_flushing = true;
        let life = node.life;
        let delay = self.rng.between(1_000, 5_000);
        self.after(delay, Event::NodeFlush { node: id, life });
    }

    pub(in crate::sim) fn node_flush(&mut self, id: u64, life: u64) -> Check {
        let node = self.nodes.get_mut(&id).expect("a node");
        if node.life != life || !node.is_alive() {
            return Ok(());
        }
        node.is_flushing = false;
        let (reports, presence) = (node.reports.take(Reports::new), node.presence.take(Presence::new));
        if let Some(batch) = presence {
            self.submit(id, batch.envelope(NodeId(id)), Sender::Presence(batch))?;
        }
        if let Some(batch) = reports {
            self.submit(id, batch.envelope(NodeId(id)), Sender::Reports(batch))?;
        }
        self.node_work(id)
    }

    pub(super) fn settle_reports(
        &mut self,
        id: u64,
        batch: ReportBatch,
        answer: Result<Reply, SubmitError>,
    ) -> Check {
        let settled = self.settle(id, batch, answer);
        self.nodes
            .get_mut(&id)
            .expect("a node")
            .reports
            .settled(settled.next);
        self.tell_each(id, settled.updates)
    }

    pub(super) fn settle_presence(
        &mut self,
        id: u64,
        batch: PresenceBatch,
        answer: Result<Reply, SubmitError>,
    ) -> Check {
        let settled = self.settle(id, batch, answer);
        self.nodes
            .get_mut(&id)
            .expect("a node")
            .presence
            .settled(settled.next);
        self.tell_each(id, settled.updates)
    }

    fn settle<B: Batch<Key>>(
        &self,
        id: u64,
        batch: B,
        answer: Result<Reply, SubmitError>,
    ) -> BatchOutcome<Key, B> {
        let streams = &self.nodes[&id].streams;
        batch.settle(answer, |key| streams.get(key).is_none_or(|stream| stream.is_over))
    }

    fn tell_each(&mut self, id: u64, updates: Vec<(Key, Update)>) -> Check {
        for (key, update) in updates {
            self.tell(id, key, update)?;
        }
        self.commit_soon(id);
        Ok(())
    }
}

/// Whether the agent would be given something above observe if the node had its lease.
fn is_held_back(stream: &Stream, view: &View<'_>) -> bool {
    let assignments = view.local(|state| state.assignments(stream.session.agent()));
    let is_new = |a: &engine::Assignment| {
        let key = (
            a.key.task.run.to_string(),
            a.step.clone(),
            a.key.task.item,
            a.key.token,
        );
        a.impact > Impact::Observe && a.cancel.is_none() && !a.started && !stream.handed_out.contains(&key)
    };
    !view.has_lease() && assignments.iter().any(is_new)
}
