//! Simulated agents: the real session machine, a journal that can lose unsynced writes, and actions with effects.

use std::collections::{BTreeMap, VecDeque};

use agent::attempt::AttemptKey;
use agent::guard::Policy;
use agent::session::event::{
    Assignment, DurableRecord, Failure, Input, Intent, Now, Outcome, OutgoingMessage, Output, Received,
    Recovered, RecoveredAttempt, Status,
};
use agent::session::machine::{Machine, Settings};
use agent::session::wire::{self, Incoming};
use catalogue::Impact;
use engine::id::{AgentId, Digest};
use proto::v1;
use proto::v1::agent_message::Body;
use proto::v1::coordinator_message::Body as CoordinatorBody;
use serde_json::{Value, json};

use super::event::Event;
use super::invariants::Check;
use super::links::Link;
use super::tally::Happened;
use super::world::{EPOCH_MS, World, digest};

/// Assignments that arrive a second time, as from a coordinator that has not applied their outcome yet.
const REPEATED_PERCENT: u64 = 5;

/// A message from an agent to a node.
#[derive(Clone, Debug)]
pub(super) enum Up {
    Message(Box<v1::AgentMessage>),
    Closed,
}

/// The point at which an agent crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// While its journal is being written.
    InWrite,
    /// After the intent of something above observe is durable, before its outcome is.
    BeforeOutcome,
}

/// A write to an agent's journal.
#[derive(Clone, Debug)]
pub(super) enum Write {
    Intent(Intent),
    Outcome(AttemptKey, Outcome),
}

#[derive(Debug)]
struct Running {
    assignment: Box<Assignment>,
    acts: bool,
    acted: bool,
    cancelled: bool,
    began_ms: u64,
    started_at_ms: u64,
}

/// One agent and its host.
#[derive(Debug)]
pub(super) struct SimAgent {
    pub id: AgentId,
    pub skew_ms: i64,
    /// The point of the next planned crash, and the downtime after it.
    pub planned_crash: Option<(Moment, u64)>,
    nodes: u64,
    pub life: u64,
    machine: Option<Machine>,
    journal: Vec<RecoveredAttempt>,
    floor: u64,
    unsynced: VecDeque<Write>,
    /// When the last pending journal write will be durable.
    wrote_us: u64,
    running: BTreeMap<u64, Running>,
    next_run: u64,
    pub link: Option<Link>,
    /// The newest mark from a coordinator. It distinguishes this machine from a copy.
    mark: String,
    wake_at_ms: Option<u64>,
}

impl SimAgent {
    pub fn new(number: usize, nodes: u64) -> SimAgent {
        SimAgent {
            id: SimAgent::id_of(number),
            skew_ms: 0,
            planned_crash: None,
            nodes,
            life: 0,
            machine: None,
            journal: Vec::new(),
            floor: 0,
            unsynced: VecDeque::new(),
            wrote_us: 0,
            running: BTreeMap::new(),
            next_run: 0,
            link: None,
            mark: String::new(),
            wake_at_ms: None,
        }
    }

    pub fn id_of(number: usize) -> AgentId {
        format!("host-{number}").parse().expect("a valid id")
    }

    pub fn key_of(number: usize) -> Digest {
        digest(&format!("key of host-{number}"))
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.machine.is_some()
    }

    /// Whether the journal has an intent above observe without an outcome.
    pub fn is_between(&self) -> bool {
        self.machine.is_some()
            && self.running.values().any(|running| {
                running.assignment.impact > Impact::Observe
                    && self.journal.iter().any(|record| {
                        record.key == running.assignment.key
                            && record.intent.is_some()
                            && record.outcome.is_none()
                    })
            })
    }

    /// Converts a message to its wire form, as the agent's driver does.
    fn on_the_wire(&self, message: OutgoingMessage) -> v1::AgentMessage {
        let body = match message {
            OutgoingMessage::Hello { running } => Body::Hello(v1::Hello {
                agent_id: self.id.to_string(),
                trust_domain: "sim.cordon".to_owned(),
                agent_version: "sim".to_owned(),
                boot_id: "boot".to_owned(),
                facts_json: "{}".to_owned(),
                running: running.iter().map(wire::wire_key).collect(),
                protocol: 1,
                status: None,
                packs_rows: true,
                checks_sought: true,
                machine: Some(v1::Machine {
                    life: format!("{}-{}", self.id, self.life),
                    mark: self.mark.clone(),
                    hardware: self.id.to_string(),
                    hostname: self.id.to_string(),
                    system_id: String::new(),
                }),
            }),
            OutgoingMessage::Heartbeat { sequence } => Body::Heartbeat(v1::Heartbeat {
                sequence,
                ..v1::Heartbeat::default()
            }),
            OutgoingMessage::Reports(reports) => Body::Reports(wire::wire_reports(reports)),
        };
        v1::AgentMessage { body: Some(body) }
    }

    fn keep(&mut self, write: Write) {
        match write {
            Write::Intent(intent) => {
                let key = intent.key.clone();
                self.record(&key).intent = Some(intent);
            }
            Write::Outcome(key, outcome) => self.record(&key).outcome = Some(outcome),
        }
    }

    fn record(&mut self, key: &AttemptKey) -> &mut RecoveredAttempt {
        let at = self
            .journal
            .iter()
            .position(|r| r.key == *key)
            .unwrap_or_else(|| {
                self.journal.push(RecoveredAttempt {
                    key: key.clone(),
                    intent: None,
                    outcome: None,
                    acknowledged: false,
                });
                self.journal.len() - 1
            });
        &mut self.journal[at]
    }
}

impl World {
    pub(super) fn boot_agent(&mut self, number: usize) {
        let seed = self.rng.any();
        let now = self.agent_now(number);
        let sim = &mut self.agents[number];
        if sim.is_alive() {
            return;
        }
        sim.life += 1;
        let recovered = Recovered {
            floor: sim.floor,
            records: sim.journal.clone(),
        };
        sim.machine = Some(Machine::new(
            Settings::new(sim.nodes as usize),
            recovered,
            seed,
            now,
        ));
        sim.wake_at_ms = None;
        self.agent_outputs(number);
    }

    pub(super) fn crash_agent(&mut self, number: usize) {
        let unsynced = self.agents[number].unsynced.len();
        let kept = self.rng.below(unsynced + 1);
        self.tally.note(Happened::AgentCrash);
        if kept < unsynced {
            self.tally.note(Happened::AgentLostWrites);
        }
        if self.agents[number].is_between() {
            self.tally.note(Happened::AgentCrashBetween);
        }
        let sim = &mut self.agents[number];
        sim.machine = None;
        sim.running.clear();
        let unsynced = std::mem::take(&mut sim.unsynced);
        for write in unsynced.into_iter().take(kept) {
            sim.keep(write);
        }
        if let Some(link) = sim.link.take() {
            // Either the host's kernel closes the connection, or the host vanishes silently.
            if self.rng.percent(70) {
                self.send_up(number, &link, Up::Closed);
            }
        }
    }

    /// Delivers a coordinator's message to an agent.
    pub(super) fn deliver_to_agent(
        &mut self,
        number: usize,
        life: u64,
        connection: u64,
        message: v1::CoordinatorMessage,
    ) {
        let sim = &mut self.agents[number];
        let is_linked = sim
            .link
            .as_ref()
            .is_some_and(|link| link.connection == connection);
        if let Some(CoordinatorBody::Mark(mark)) = &message.body
            && sim.life == life
            && sim.is_alive()
            && is_linked
        {
            sim.mark = mark.mark.clone();
        }
        if let Incoming::Machine(message) = wire::incoming(message, &Policy::default()) {
            self.agent_input(number, life, Input::Received { connection, message });
        }
    }

    pub(super) fn agent_input(&mut self, number: usize, life: u64, input: Input) {
        let now = self.agent_now(number);
        let sim = &mut self.agents[number];
        if sim.life != life {
            return;
        }
        if let Input::Lost { connection, .. } = &input
            && sim.link.as_ref().is_some_and(|l| l.connection == *connection)
        {
            sim.link = None;
        }
        if let Input::Wake = input {
            sim.wake_at_ms = None;
        }
        if let Input::Received {
            message: Received::Assign(assignment),
            ..
        } = &input
            && assignment.impact >= Impact::Contain
            && sim
                .journal
                .iter()
                .any(|record| same_task(&record.key, &assignment.key))
        {
            self.tally.note(Happened::Reassigned);
        }
        let repeat = match &input {
            Input::Received {
                connection,
                message: Received::Assign(assignment),
            } if self.rng.percent(REPEATED_PERCENT) => Some(Input::Received {
                connection: *connection,
                message: Received::Assign(assignment.clone()),
            }),
            _ => None,
        };
        let Some(machine) = &mut sim.machine else { return };
        machine.handle(now, input);
        self.agent_outputs(number);
        if let Some(input) = repeat {
            let delay = self.rng.between(100_000, 3_000_000);
            self.after(
                delay,
                Event::AgentInput {
                    agent: number,
                    life,
                    input: Box::new(input),
                },
            );
        }
    }

    fn agent_outputs(&mut self, number: usize) {
        let life = self.agents[number].life;
        while let Some(output) = self.agents[number]
            .machine
            .as_mut()
            .and_then(Machine::poll_output)
        {
            match output {
                Output::Connect { connection, endpoint } => {
                    let node = endpoint as u64 + 1;
                    let delay = self.rng.between(500, 20_000);
                    self.after(
                        delay,
                        Event::AgentLink {
                            agent: number,
                            life,
                            connection,
                            node,
                        },
                    );
                }
                Output::Disconnect { connection, .. } => {
                    let sim = &mut self.agents[number];
                    if sim.link.as_ref().is_some_and(|l| l.connection == connection) {
                        let link = sim.link.take().expect("just seen");
                        self.send_up(number, &link, Up::Closed);
                    }
                }
                Output::Send { connection, message } => {
                    let Some(mut link) = self.agents[number].link.take() else {
                        continue;
                    };
                    if link.connection == connection {
                        let message = self.agents[number].on_the_wire(message);
                        link.up_at = self.send_up(number, &link, Up::Message(Box::new(message)));
                    }
                    self.agents[number].link = Some(link);
                }
                Output::WriteIntent(intent) => self.journal_write(number, Write::Intent(intent)),
                Output::WriteOutcome { key, outcome } => {
                    self.journal_write(number, Write::Outcome(key, outcome));
                }
                Output::Acknowledge(key) => self.agents[number].record(&key).acknowledged = true,
                Output::Forget { keys, floor } => {
                    let sim = &mut self.agents[number];
                    sim.journal.retain(|record| !keys.contains(&record.key));
                    sim.floor = floor;
                }
                Output::Recall(key) => {
                    let outcome = self.agents[number].record(&key).outcome.clone();
                    let now = self.agent_now(number);
                    let machine = self.agents[number].machine.as_mut().expect("it just spoke");
                    machine.handle(now, Input::Recalled { key, outcome });
                }
                Output::Run(assignment) => self.start_action(number, assignment),
                Output::CancelRun { key, .. } => {
                    let found = self.agents[number]
                        .running
                        .iter_mut()
                        .find(|(_, r)| r.assignment.key == key);
                    if let Some((&run, running)) = found {
                        running.cancelled = true;
                        let delay = self.rng.between(100, 20_000);
                        self.after(
                            delay,
                            Event::AgentEnds {
                                agent: number,
                                life,
                                run,
                            },
                        );
                    }
                }
                Output::Notice(notice) => {
                    if self.options.trace {
                        println!("{:>12} host-{number}: {notice:?}", self.now_us);
                    }
                }
                Output::Stopped => {}
            }
        }
        let sim = &mut self.agents[number];
        let due = sim.machine.as_ref().and_then(Machine::next_deadline_ms);
        if let Some(due) = due.filter(|&due| sim.wake_at_ms.is_none_or(|at| due < at)) {
            sim.wake_at_ms = Some(due);
            let delay = (due * 1_000).saturating_sub(self.now_us).max(1_000);
            self.after(delay, Event::AgentWake { agent: number, life });
        }
    }

    fn journal_write(&mut self, number: usize, write: Write) {
        let sim = &mut self.agents[number];
        sim.unsynced.push_back(write.clone());
        let life = sim.life;
        // Journal writes become durable in order.
        let at = (self.now_us + self.rng.between(100, 5_000)).max(sim.wrote_us + 1);
        sim.wrote_us = at;
        self.after(
            at - self.now_us,
            Event::AgentWrote {
                agent: number,
                life,
                write,
            },
        );
        self.crash_if_planned(number, Moment::InWrite, at - self.now_us);
    }

    /// Schedules a crash within `within_us`, if one is planned for this point.
    fn crash_if_planned(&mut self, number: usize, moment: Moment, within_us: u64) {
        let sim = &mut self.agents[number];
        if let Some((_, back_us)) = sim.planned_crash.take_if(|(at, _)| *at == moment) {
            let life = sim.life;
            let delay = self.rng.between(0, within_us.saturating_sub(1));
            self.after(
                delay,
                Event::AgentDies {
                    agent: number,
                    life,
                    back_us,
                },
            );
        }
    }

    pub(super) fn agent_dies(&mut self, number: usize, life: u64, back_us: u64) {
        if self.agents[number].life == life && self.agents[number].is_alive() {
            self.crash_agent(number);
            self.after(back_us, Event::AgentBack { agent: number });
        }
    }

    pub(super) fn agent_wrote(&mut self, number: usize, life: u64, write: Write) {
        let sim = &mut self.agents[number];
        if sim.life != life || !sim.is_alive() {
            return;
        }
        let written = match &write {
            Write::Intent(intent) => DurableRecord::Intent(intent.key.clone()),
            Write::Outcome(key, _) => DurableRecord::Outcome(key.clone()),
        };
        let acts = matches!(&write, Write::Intent(intent) if intent.impact > Impact::Observe);
        sim.unsynced.pop_front();
        sim.keep(write);
        if acts {
            // An action lasts up to 150 ms.
            self.crash_if_planned(number, Moment::BeforeOutcome, 50_000);
        }
        self.agent_input(number, life, Input::Written(written));
    }

    fn start_action(&mut self, number: usize, assignment: Box<Assignment>) {
        let acts = self.rng.percent(85);
        let hangs = self.rng.percent(4);
        let lasts = self.rng.between(200, 150_000);
        let acts_after = self.rng.between(0, lasts);
        let now = self.agent_now(number);
        let ends_after = if hangs {
            assignment.timeout_ms * 1_000
        } else {
            lasts
        };
        let sim = &mut self.agents[number];
        let life = sim.life;
        sim.next_run += 1;
        let run = sim.next_run;
        sim.running.insert(
            run,
            Running {
                assignment,
                acts,
                acted: false,
                cancelled: false,
                began_ms: now.monotonic_ms,
                started_at_ms: now.wall_ms,
            },
        );
        if acts {
            self.after(
                acts_after,
                Event::AgentEffect {
                    agent: number,
                    life,
                    run,
                },
            );
        }
        self.after(
            ends_after + 1,
            Event::AgentEnds {
                agent: number,
                life,
                run,
            },
        );
    }

    pub(super) fn agent_effect(&mut self, number: usize, life: u64, run: u64) -> Check {
        let sim = &mut self.agents[number];
        if sim.life != life {
            return Ok(());
        }
        let Some(running) = sim.running.get_mut(&run).filter(|r| !r.cancelled) else {
            return Ok(());
        };
        running.acted = true;
        let key = &running.assignment.key;
        let task = (key.run_id.clone(), key.step.clone(), key.item);
        self.invariants
            .at_most_once
            .effect(task, running.assignment.first_attempt, running.assignment.impact)
    }

    pub(super) fn agent_ends(&mut self, number: usize, life: u64, run: u64) {
        let now = self.agent_now(number);
        if self.agents[number].skew_ms != 0 {
            self.tally.note(Happened::SkewedAgent);
        }
        let sim = &mut self.agents[number];
        if sim.life != life {
            return;
        }
        let Some(running) = sim.running.remove(&run) else {
            return;
        };
        let overdue = now.monotonic_ms >= running.began_ms + running.assignment.timeout_ms;
        let failed = |code: &str| {
            let failure = Failure {
                code: code.to_owned(),
                message: String::new(),
            };
            (Status::Failed, Some(failure))
        };
        let (status, error) = match (running.acted, running.cancelled, overdue) {
            (true, _, false) => (Status::Succeeded, None),
            (true, _, true) if running.assignment.impact >= Impact::Contain => {
                let failure = Failure {
                    code: "timeout".to_owned(),
                    message: String::new(),
                };
                (Status::Unknown, Some(failure))
            }
            (_, _, true) => failed("timeout"),
            (false, true, false) => {
                let failure = Failure {
                    code: "cancelled".to_owned(),
                    message: String::new(),
                };
                (Status::Cancelled, Some(failure))
            }
            (false, false, false) => failed("unreachable"),
        };
        debug_assert!(running.acts || !running.acted);
        let outcome = Outcome {
            status,
            output_json: match status {
                Status::Succeeded => usual_output(&running.assignment.action),
                _ => String::new(),
            },
            error,
            started_at_ms: running.started_at_ms,
            ended_at_ms: now.wall_ms,
        };
        self.agent_input(
            number,
            life,
            Input::Ended {
                key: running.assignment.key,
                outcome,
            },
        );
    }

    fn agent_now(&self, number: usize) -> Now {
        Now {
            monotonic_ms: self.now_us / 1_000,
            wall_ms: (EPOCH_MS + self.now_us / 1_000).saturating_add_signed(self.agents[number].skew_ms),
        }
    }
}

/// The minimal valid output of an action.
fn usual_output(action: &str) -> String {
    let action = catalogue::find(action).expect("an action of the catalogue");
    least(action.output_schema()).to_string()
}

fn least(schema: &Value) -> Value {
    match schema["type"].as_str() {
        Some("object") => {
            let required = schema["required"].as_array().into_iter().flatten();
            let names = required.filter_map(Value::as_str);
            names
                .map(|name| (name.to_owned(), least(&schema["properties"][name])))
                .collect()
        }
        Some("array") => json!([]),
        Some("boolean") => json!(true),
        Some("integer") => schema["minimum"].as_i64().unwrap_or(0).into(),
        // A string with a pattern is a hash.
        _ if schema["pattern"].is_string() => digest("").to_string().into(),
        _ => json!(""),
    }
}

fn same_task(one: &AttemptKey, other: &AttemptKey) -> bool {
    (&one.run_id, &one.step, one.item) == (&other.run_id, &other.step, other.item)
}
