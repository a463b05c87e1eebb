//! One agent's session as a state machine without IO.
//!
//! The shell feeds it agent messages ([`Session::handle_message`]), node updates ([`Session::update`]), completed reads
//! ([`Session::read`]) and timer expiries ([`Session::wake`]). The shell executes all outputs
//! ([`Session::poll_output`]) in order before it reads the next message.

use std::collections::VecDeque;
use std::net::SocketAddr;

use catalogue::fault::Fault;
use engine::State;
use engine::command::{HostStatus, ReportBody, SessionOpened, ShownMachine};
use engine::id::{AgentId, AttemptKey, Digest};
use proto::v1;
use proto::v1::agent_message::Body as AgentBody;
use proto::v1::coordinator_message::Body;

use super::Node;
use super::hello;
use super::outbox::{Instruction, Outbox};
use super::report::{self, CheckedReport};
use super::updates::{Answer, Close, Updates};
use crate::control::QueryError;
use crate::error::{ApiError, invalid};
use crate::hub::wire;
use crate::protocol::{CHUNK_BYTES_MAX, CONTROL_MESSAGE_BYTES_MAX};

/// How long a new stream may stay silent.
const HELLO_WITHIN_MS: u64 = 10_000;
/// The limit on unacknowledged reports per session. At the limit, the stream is not read.
const UNANSWERED_MAX: usize = 256;
/// How long the acknowledgement of a report waits, so that it can share a packet with the next task.
const ACKNOWLEDGE_WITHIN_MS: u64 = 50;

/// The TLS-verified identity of a stream's client.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The agent that the certificate names.
    pub agent: AgentId,
    /// The certificate's trust domain.
    pub trust_domain: String,
    /// The key that this stream has proved: the certificate's, or the new key after a renewal.
    pub key: Digest,
    /// The agent's source address.
    pub addr: SocketAddr,
    /// When the certificate ends, and the session with it, on the node's monotonic clock.
    pub certified_until_ms: Option<u64>,
}

/// An action for the shell to execute.
#[derive(Debug)]
pub enum Output {
    /// Send this to the agent.
    Send(v1::CoordinatorMessage),
    /// Number the attached session and record it. The agent gets the mark after the commit.
    Open(Box<SessionOpened>, String),
    /// Commit this report and acknowledge it.
    Report(Box<CheckedReport>),
    /// Record new facts of the host.
    Facts(String),
    /// Record the host's current status.
    Status(HostStatus),
    /// Record and certify the agent's next key, and answer it.
    Renew {
        /// The key that it replaces.
        current: Digest,
        /// The request for a certificate.
        csr_der: Vec<u8>,
    },
    /// Perform a linearizable read, then call [`Session::read`].
    Read,
    /// Record a session that was refused for a superseded key. The state notes its source and raises an alarm.
    NoteRefused(Box<SessionOpened>),
    /// The stream is over; an error is given to the agent.
    End(Option<ApiError>),
}

/// A session.
#[derive(Debug)]
pub struct Session {
    caller: Caller,
    /// The random mark that the agent must present in its next session.
    next_mark: String,
    /// The hash of that mark, by which the state knows this session. None: the agent keeps no marks.
    mark_hash: Option<Digest>,
    stage: Stage,
    outputs: VecDeque<Output>,
    /// Reports that await validation.
    reports: VecDeque<v1::Report>,
    /// The number of unacknowledged reports.
    unanswered: usize,
    /// Acknowledgements that leave with the next order or answer, and the time at which they leave anyway.
    held: Option<(Vec<Answer>, u64)>,
    /// Whether the session is committed. Its machine is identified only then.
    is_recorded: bool,
    is_renewing: bool,
    unknown_query_parameters: Vec<&'static str>,
    /// The members' agent listeners in the last Welcome.
    members_sent: Vec<String>,
    /// The feature level in the last Welcome.
    level_sent: u32,
    silent_until_ms: u64,
}

#[derive(Debug)]
enum Stage {
    /// Waiting for Hello.
    Silent,
    /// Hello waits for a newer state, in which this agent may be enrolled.
    AwaitsState(Box<(v1::Hello, ShownMachine)>),
    Attached(Outbox),
    Over,
}

impl Session {
    /// Creates the session for a new stream. `next_mark` must be random.
    pub fn new(caller: Caller, next_mark: String, node: &impl Node) -> Session {
        Session {
            caller,
            next_mark,
            mark_hash: None,
            stage: Stage::Silent,
            outputs: VecDeque::new(),
            reports: VecDeque::new(),
            unanswered: 0,
            held: None,
            is_recorded: false,
            is_renewing: false,
            unknown_query_parameters: Vec::new(),
            members_sent: Vec::new(),
            level_sent: 0,
            silent_until_ms: node.now().monotonic_ms + HELLO_WITHIN_MS,
        }
    }

    /// The session's agent.
    pub fn agent(&self) -> &AgentId {
        &self.caller.agent
    }

    /// The next thing to do.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Whether the session is ready for another message.
    pub fn takes_messages(&self) -> bool {
        let is_waiting =
            matches!(self.stage, Stage::AwaitsState(_) | Stage::Over) || !self.reports.is_empty();
        !is_waiting && self.unanswered < UNANSWERED_MAX
    }

    /// When [`Session::wake`] is due, on the node's monotonic clock.
    pub fn deadline_ms(&self) -> u64 {
        let held_until_ms = self.held.as_ref().map_or(u64::MAX, |(_, until_ms)| *until_ms);
        self.end_ms().min(held_until_ms)
    }

    /// When the session ends, unless the agent speaks or renews its certificate.
    fn end_ms(&self) -> u64 {
        match (&self.stage, self.caller.certified_until_ms) {
            (Stage::Attached(_), Some(until_ms)) => until_ms.min(self.silent_until_ms),
            _ => self.silent_until_ms,
        }
    }

    /// Handles a message from the agent.
    pub fn handle_message(&mut self, node: &impl Node, message: v1::AgentMessage) {
        let heard = match self.stage {
            Stage::Silent => self.begin(node, message),
            Stage::Attached(_) => self.take(node, message),
            Stage::AwaitsState(_) | Stage::Over => Ok(()),
        };
        if let Err(error) = heard {
            self.end(Some(error));
        }
    }

    /// The agent has ended the stream.
    pub fn handle_stream_end(&mut self) {
        self.end(None);
    }

    /// Sends the answers that have waited long enough, and ends the session if its time is over.
    pub fn wake(&mut self, node: &impl Node) {
        let now_ms = node.now().monotonic_ms;
        if now_ms >= self.deadline_ms() {
            self.send_held();
        }
        if now_ms < self.end_ms() {
            return;
        }
        match self.stage {
            Stage::Silent => {
                let problem = format!("no Hello within {} s", HELLO_WITHIN_MS / 1_000);
                self.end(Some(invalid("hello", problem)));
            }
            Stage::Attached(_) => {
                let is_expired = self
                    .caller
                    .certified_until_ms
                    .is_some_and(|until| until <= now_ms);
                self.close(Close::here(match is_expired {
                    true => "the agent's certificate has expired",
                    false => "nothing was heard of the agent for longer than its lease",
                }));
            }
            Stage::AwaitsState(_) | Stage::Over => {}
        }
    }

    /// Handles updates from the node.
    pub fn update(&mut self, node: &impl Node, updates: Updates) {
        if !matches!(self.stage, Stage::Attached(_)) {
            return;
        }
        if let Some(close) = updates.close {
            return self.close(close);
        }
        let was_recorded = self.is_recorded;
        for answer in &updates.answers {
            self.note(node, answer);
        }
        if updates.assignments || self.is_recorded != was_recorded {
            self.hand_out(node);
        }
        let is_acknowledgement = |answer: &Answer| matches!(answer, Answer::Report { refused: None, .. });
        let can_wait = updates.answers.iter().all(is_acknowledgement);
        if !updates.answers.is_empty() {
            let until_ms = node.now().monotonic_ms + ACKNOWLEDGE_WITHIN_MS;
            let (held, _) = self.held.get_or_insert((Vec::new(), until_ms));
            held.extend(updates.answers);
        }
        let is_full = self
            .held
            .as_ref()
            .is_some_and(|(held, _)| held.len() >= UNANSWERED_MAX);
        if !can_wait || is_full || !self.outputs.is_empty() {
            self.send_held();
        }
    }

    fn send_held(&mut self) {
        if let Some((answers, _)) = self.held.take() {
            self.outputs
                .extend(wire::answers(answers).into_iter().map(Output::Send));
        }
    }

    /// Handles the completion of a requested read.
    pub fn read(&mut self, node: &impl Node, read: Result<(), QueryError>) {
        match (&self.stage, read) {
            (Stage::AwaitsState(_), Ok(())) => self.recheck_enrolment(node),
            (Stage::AwaitsState(_), Err(error)) => self.end(Some(error.into())),
            (Stage::Attached(_), Ok(())) => self.take_reports(node, true),
            // The reports may be valid. The agent keeps them and resends them to a node that can check.
            (Stage::Attached(_), Err(error)) => self.close(Close::elsewhere(error.to_string())),
            (Stage::Silent | Stage::Over, _) => {}
        }
    }

    /// Handles the first message, which must be Hello.
    fn begin(&mut self, node: &impl Node, message: v1::AgentMessage) -> Result<(), ApiError> {
        let Some(AgentBody::Hello(hello)) = message.body else {
            return Err(invalid("hello", "the first message of a session must be Hello"));
        };
        hello::check(&hello, &self.caller.agent, &self.caller.trust_domain)?;
        self.next_mark =
            crate::compat::next_mark(std::mem::take(&mut self.next_mark), hello.machine.is_some());
        self.unknown_query_parameters =
            crate::compat::unknown_query_parameters(hello.packs_rows, hello.checks_sought);
        let machine = hello.machine.clone().unwrap_or_default();
        let machine = wire::machine(machine, &hello.boot_id, self.caller.addr, &self.next_mark);
        if self.is_enrolled(node, &machine) {
            self.attach(node, hello, machine);
        } else {
            // This node may lag, so refuse only after a linearizable read.
            self.stage = Stage::AwaitsState(Box::new((hello, machine)));
            self.outputs.push_back(Output::Read);
        }
        Ok(())
    }

    /// Whether the agent's record holds this key, and the machine is its own.
    fn is_enrolled(&self, node: &impl Node, machine: &ShownMachine) -> bool {
        node.local(|state| state.accepts_machine(&self.caller.agent, &self.caller.key, machine))
    }

    /// Judges a Hello that waited for a newer state.
    fn recheck_enrolment(&mut self, node: &impl Node) {
        let Stage::AwaitsState(waited) = std::mem::replace(&mut self.stage, Stage::Silent) else {
            return;
        };
        let (hello, machine) = *waited;
        if self.is_enrolled(node, &machine) {
            return self.attach(node, hello, machine);
        }
        let wall = node.now().cluster_time;
        let is_news = node.local(|state| {
            let agent = state.agent(&self.caller.agent);
            agent.is_some_and(|agent| agent.should_record_refusal(&self.caller.key, &machine, wall))
        });
        if is_news {
            let refused = SessionOpened {
                agent: self.caller.agent.clone(),
                session: 0,
                key: self.caller.key,
                version: String::new(),
                boot_id: String::new(),
                facts: String::new(),
                running: Vec::new(),
                status: None,
                machine: Some(machine),
            };
            self.outputs.push_back(Output::NoteRefused(Box::new(refused)));
        }
        self.end(Some(ApiError::NotEnrolled(self.caller.agent.to_string())));
    }

    fn attach(&mut self, node: &impl Node, hello: v1::Hello, machine: ShownMachine) {
        let running = node.local(|state| running(state, &hello.running));
        let mut outbox = Outbox::default();
        for (key, step) in &running {
            outbox.note_running(*key, step.clone());
        }
        self.stage = Stage::Attached(outbox);
        self.mark_hash = machine.next_mark;
        self.renew_lease(node);
        let opened = SessionOpened {
            agent: self.caller.agent.clone(),
            session: 0,
            key: self.caller.key,
            version: hello.agent_version,
            boot_id: hello.boot_id,
            facts: hello.facts_json,
            running: running.into_iter().map(|(key, _)| key).collect(),
            status: hello.status.map(wire::host_status),
            machine: Some(machine),
        };
        let mark = std::mem::take(&mut self.next_mark);
        self.outputs.push_back(Output::Open(Box::new(opened), mark));
        self.welcome(node);
    }

    fn welcome(&mut self, node: &impl Node) {
        let settings = node.settings();
        self.members_sent = agent_endpoints(node);
        self.level_sent = node.local(State::feature_level);
        self.send(Body::Welcome(v1::Welcome {
            heartbeat_ms: settings.heartbeat_ms as u32,
            lease_ms: settings.lease_ms as u32,
            node_id: node.name().to_owned(),
            server_time_ms: node.date().0,
            max_message_bytes: CONTROL_MESSAGE_BYTES_MAX as u64,
            max_chunk_bytes: CHUNK_BYTES_MAX as u64,
            agent_endpoints: self.members_sent.clone(),
            feature_level: self.level_sent,
            enroll_endpoints: node
                .local(|state| state.nodes().map(|node| node.enroll_endpoint.clone()).collect()),
        }));
    }

    /// Handles a message from an attached agent.
    fn take(&mut self, node: &impl Node, message: v1::AgentMessage) -> Result<(), ApiError> {
        // The service's size limit allows for evidence chunks. Session messages have a lower one.
        if prost::Message::encoded_len(&message) > CONTROL_MESSAGE_BYTES_MAX {
            return Err(too_large());
        }
        self.renew_lease(node);
        match message.body {
            Some(AgentBody::Heartbeat(heartbeat)) => {
                self.outputs.push_back(Output::Send(wire::heartbeat_reply()));
                if agent_endpoints(node) != self.members_sent
                    || node.local(State::feature_level) != self.level_sent
                {
                    self.welcome(node);
                }
                if is_behind_rotation(node, &self.caller.agent) {
                    self.send(Body::RootsChanged(v1::RootsChanged {}));
                }
                if !heartbeat.facts_json.is_empty() {
                    hello::check_facts(&heartbeat.facts_json)?;
                    self.outputs.push_back(Output::Facts(heartbeat.facts_json));
                }
                if let Some(status) = heartbeat.status {
                    self.outputs.push_back(Output::Status(wire::host_status(status)));
                }
            }
            Some(AgentBody::Reports(reports)) => {
                self.reports.extend(reports.reports);
                self.take_reports(node, false);
            }
            Some(AgentBody::Renew(renew)) if !self.is_renewing => {
                self.is_renewing = true;
                self.outputs.push_back(Output::Renew {
                    current: self.caller.key,
                    csr_der: renew.csr_der.into(),
                });
            }
            Some(AgentBody::Hello(_)) => {
                return Err(invalid("hello", "Hello was already sent in this session"));
            }
            // Ignore a renewal while one is in progress, and unknown messages from newer agents.
            Some(AgentBody::Renew(_)) | None => {}
        }
        Ok(())
    }

    /// Validates queued reports, pausing for a read at the first unknown attempt. `is_current` means that the state was
    /// read after the reports arrived, so an unknown attempt does not exist.
    fn take_reports(&mut self, node: &impl Node, is_current: bool) {
        while let Some(report) = self.reports.pop_front() {
            let key = report.key.clone();
            let checked = match report::find(node, &report) {
                // This node may be behind the one that handed the attempt out.
                Ok(None) if !is_current => {
                    self.reports.push_front(report);
                    return self.outputs.push_back(Output::Read);
                }
                Ok(None) => Err("there is no such attempt".to_owned()),
                Ok(Some(found)) => report::check(found, &self.caller.agent, report),
                Err(reason) => Err(reason),
            };
            match checked {
                Ok(checked) => {
                    self.unanswered += 1;
                    if let (ReportBody::Ended(_), Stage::Attached(outbox)) = (&checked.body, &mut self.stage)
                    {
                        outbox.note_ended(&checked.key);
                    }
                    self.outputs.push_back(Output::Report(Box::new(checked)));
                }
                Err(reason) => {
                    tracing::debug!(agent = %self.caller.agent, reason, "a report was refused");
                    self.outputs.push_back(Output::Send(wire::refused(key, reason)));
                }
            }
        }
    }

    /// Sends the agent's assignments that this session has not sent yet.
    fn hand_out(&mut self, node: &impl Node) {
        let Stage::Attached(outbox) = &mut self.stage else {
            return;
        };
        let agent = &self.caller.agent;
        let (assignments, is_copied) = node.local(|state| {
            let is_copied = state.agent(agent).is_some_and(|agent| agent.machines.is_copied());
            (state.assignments(agent), is_copied)
        });
        // No new session is recorded without a leader. The lease check covers those recorded earlier.
        let is_served = node.has_lease() && self.is_recorded || Fault::IgnoreLease.is_planted();
        let may_act = is_served && !is_copied;
        let now = node.now().cluster_time;
        let mut orders = outbox.orders(assignments, may_act);
        if let Some(mark) = self.mark_hash.filter(|_| may_act) {
            orders.extend(outbox.status_queries(node.local(|state| state.unanswered(agent, &mark))));
        }
        if !orders.is_empty() {
            self.send_held();
        }
        for order in orders {
            self.outputs.push_back(Output::Send(match order {
                Instruction::Assign(assignment) => wire::assign(
                    &crate::compat::fit_to_agent(assignment, &self.unknown_query_parameters),
                    now,
                ),
                Instruction::Cancel { key, step, reason } => wire::cancel(&key, &step, reason),
            }));
        }
    }

    fn note(&mut self, node: &impl Node, answer: &Answer) {
        match answer {
            Answer::Report { .. } => self.unanswered = self.unanswered.saturating_sub(1),
            Answer::Renewed { key, .. } => {
                self.caller.key = *key;
                self.is_renewing = false;
                // The session now lasts as long as the new certificate, whose key this stream has proved.
                let until_ms = node.now().monotonic_ms + certs::AGENT_VALIDITY.as_millis() as u64;
                self.caller.certified_until_ms = self.caller.certified_until_ms.map(|_| until_ms);
            }
            Answer::NotRenewed(_) => self.is_renewing = false,
            Answer::Recorded { .. } => self.is_recorded = true,
        }
    }

    fn renew_lease(&mut self, node: &impl Node) {
        self.silent_until_ms = node.now().monotonic_ms + node.settings().lease_ms;
    }

    fn send(&mut self, body: Body) {
        self.outputs.push_back(Output::Send(wire::message(body)));
    }

    fn close(&mut self, close: Close) {
        self.send_held();
        self.outputs.push_back(Output::Send(wire::goodbye(close)));
        self.end(None);
    }

    fn end(&mut self, error: Option<ApiError>) {
        if !matches!(self.stage, Stage::Over) {
            self.stage = Stage::Over;
            self.outputs.push_back(Output::End(error));
        }
    }
}

/// Resolves the attempts that an agent reports as running, with their step names. Skips unknown ones.
fn running(state: &State, keys: &[v1::AttemptKey]) -> Vec<(AttemptKey, String)> {
    let named = keys.iter().filter_map(|key| wire::attempt(key).ok());
    named
        .filter_map(|attempt| Some((attempt.resolve(state)?, attempt.step)))
        .collect()
}

/// The error for an oversized session message.
pub(in crate::hub) fn too_large() -> ApiError {
    invalid(
        "message",
        format!("a message is larger than the {CONTROL_MESSAGE_BYTES_MAX} bytes that Welcome names"),
    )
}

fn is_behind_rotation(node: &impl Node, agent: &AgentId) -> bool {
    node.local(|state| {
        let rotation = state.rotation();
        rotation.is_some_and(|rotation| {
            state
                .agent(agent)
                .is_some_and(|agent| rotation.is_host_behind(agent))
        })
    })
}

fn agent_endpoints(node: &impl Node) -> Vec<String> {
    node.local(|state| state.nodes().map(|node| node.agent_endpoint.clone()).collect())
}

#[cfg(test)]
mod tests;
