//! Runs one case in virtual time: the state, the leader, and the hosts, systems and people around them.

use std::collections::{BTreeMap, BTreeSet};

use engine::command::{CallEnded, Decision, NodeInfo, Report, ReportBody, SessionClosed, SessionOpened};
use engine::id::{AgentId, ApprovalId, AttemptKey, Digest, NodeId, RunId};
use engine::leader::{Input, Leader, Now, Output, ProposalId, ProposalResult, Settings};
use engine::state::{Run, StepStatus};
use engine::{Actor, Assignment, Command, Effect, Envelope, Reply, State, Timestamp};
use playbook::Place;
use serde_json::{Value, json};
use sha2::Digest as _;

use crate::fakes::{self, Question};
use crate::fleet::{self, Fleet};
use crate::past::RecordedAnswers;
use crate::people::UnexpectedResult;
use crate::suite::{
    Answer, CaseSetup, Fake, FakeAnswer, FakeOutcome, Host, Incoming, ScheduledCommand, Suite,
};
use crate::trace::RecordedAttempt;

/// The most moments in one case. Large playbooks over many hosts need far fewer.
const MOMENTS_MAX: usize = 1_000_000;
/// The most rounds of the leader in one moment.
const ROUNDS_MAX: usize = 10_000;
/// The one member of the cluster.
pub(crate) const NODE: NodeId = NodeId(1);
/// The run's id. It is always the same, because the jitter of pauses is computed from it.
pub(crate) const RUN: RunId = RunId(uuid::Uuid::from_u128(0x0190_0000_0000_7000_8000_0000_0000_0001));

/// A scheduled event outside of the engine.
pub(crate) enum Event<'a> {
    Comes(AgentId),
    Goes(AgentId),
    /// A host's attempt ends.
    Ends(AgentId, AttemptKey),
    /// A call of the leader is answered.
    Answered(CallEnded),
    /// A person answers: the request, and the number of the answer.
    Says(ApprovalId, usize),
    /// An event comes in.
    Incoming(&'a Incoming),
    /// A person does something to the run.
    OperatorCommand(&'a ScheduledCommand),
}

/// Why a case did not reach its end.
pub(crate) enum CaseError {
    /// The run did not start.
    Refused(String),
    /// The engine refused something that the case describes.
    Broken(String),
    /// Nothing more can happen, or it never stops.
    Endless(&'static str),
}

/// A request that no fake answers.
pub(crate) struct Unanswered {
    pub step: String,
    pub place: String,
}

pub(crate) struct World<'a> {
    pub state: State,
    leader: Leader,
    /// A tick that the leader proposed. Other events of the same moment come first.
    tick: Option<ProposalId>,
    begins_at: Timestamp,
    now: Timestamp,
    fakes: &'a BTreeMap<String, Vec<Fake>>,
    pub people: &'a BTreeMap<String, Vec<FakeAnswer>>,
    /// In a replay, these answer instead of the fakes.
    pub recorded: Option<RecordedAnswers<'a>>,
    hosts: BTreeMap<AgentId, &'a Host>,
    fleet: Fleet,
    /// Sorted by time, then by the order in which they were scheduled.
    events: BTreeMap<(Timestamp, u64), Event<'a>>,
    events_set: u64,
    /// How many operators' commands are still scheduled.
    deeds_left: usize,
    /// Hosts with changed assignments.
    changed: BTreeSet<AgentId>,
    pub asked: Vec<RecordedAttempt>,
    pub unanswered: Vec<Unanswered>,
    /// Approval requests whose answers are scheduled.
    pub heard: BTreeSet<ApprovalId>,
    pub unheard: Vec<UnexpectedResult>,
    /// The places of the fakes and answers that were used.
    pub used: BTreeSet<Place>,
    /// The triggers that took the case's event or group, from 0.
    pub triggers: BTreeSet<u16>,
    /// The names of the steps in the order in which they began.
    pub began: Vec<String>,
    /// The state at the end of each round after which a long loop went on. The run forgets those rounds.
    earlier: Vec<State>,
    /// The first refusal of a command from the simulated environment.
    refused: Option<String>,
}

impl<'a> World<'a> {
    /// A cluster with one coordinator. The case's hosts are enrolled, and connected if they are online.
    pub fn new(given: &'a CaseSetup) -> World<'a> {
        let state = State::default();
        let settings = Settings {
            runs_are_calls: true,
            ..Settings::default()
        };
        let mut world = World {
            leader: Leader::new(settings, &state, clock(given.begins_at)),
            tick: None,
            state,
            begins_at: given.begins_at,
            now: given.begins_at,
            fakes: &given.fakes,
            people: &given.people,
            recorded: None,
            hosts: given.fleet.iter().map(|host| (host.id.clone(), host)).collect(),
            fleet: Fleet::new(given.fleet.iter().map(|host| &host.id)),
            events: BTreeMap::new(),
            events_set: 0,
            deeds_left: given.meanwhile.len(),
            changed: BTreeSet::new(),
            asked: Vec::new(),
            unanswered: Vec::new(),
            heard: BTreeSet::new(),
            unheard: Vec::new(),
            used: BTreeSet::new(),
            triggers: BTreeSet::new(),
            began: Vec::new(),
            earlier: Vec::new(),
            refused: None,
        };
        world.must(Actor::Leader, bootstrap());
        for host in &given.fleet {
            world.enrol(host);
        }
        world.give_roles();
        for (name, store) in &given.stores {
            if let Err(why) = world.create_store(name, store) {
                world.refused.get_or_insert(format!("store {name}: {why}"));
            }
        }
        for incoming in &given.events {
            world.at(incoming.at_ms, Event::Incoming(incoming));
        }
        for happening in &given.meanwhile {
            world.at(happening.at_ms, Event::OperatorCommand(happening));
        }
        world
    }

    fn enrol(&mut self, host: &Host) {
        let id = host.id.to_string();
        self.must(
            Actor::Leader,
            Command::CreateToken {
                rule: Default::default(),
                id: id.clone(),
                hash: digest(&id),
                uses: 1,
                expires_at: self.now.plus_ms(60_000),
                labels: host.labels.clone(),
                agent: Some(host.id.clone()),
            },
        );
        self.must(
            Actor::Node(NODE),
            Command::Enroll {
                token: digest(&id),
                key: digest(&id),
                hostname: id,
                // The case's author names the hosts, so their ids count as confirmed.
                names_itself: false,
            },
        );
        let mut online = true;
        for (from, until) in &host.away {
            match from {
                0 => online = false,
                &from => self.at(from, Event::Goes(host.id.clone())),
            }
            if let Some(until) = until {
                self.at(*until, Event::Comes(host.id.clone()));
            }
        }
        if online {
            self.comes(&host.id);
        }
    }

    /// Starts the run, and advances the time until it has ended.
    pub fn run(&mut self, suite: &Suite, given: &CaseSetup) -> Result<(), CaseError> {
        self.sound()?;
        self.start(suite, given)?;
        self.play()
    }

    /// Advances the time until the run has ended.
    pub(crate) fn play(&mut self) -> Result<(), CaseError> {
        for _ in 0..MOMENTS_MAX {
            self.settle()?;
            self.sound()?;
            // People may still continue the run after its end.
            if self.subject().is_some_and(|run| run.status.is_end()) && self.deeds_left == 0 {
                return Ok(());
            }
            let next = self.events.keys().next().map(|(at, _)| *at);
            // Scheduled events come before deadlines of the same moment.
            if next.is_some_and(|next| next <= self.now) {
                self.happens();
            } else if let Some(tick) = self.tick.take() {
                self.propose(tick, Command::Tick);
            } else {
                let wake_ms = self.leader.next_wake_ms(&self.state, clock(self.now));
                let wake = wake_ms.map(|ms| self.now.plus_ms(ms));
                let Some(at) = next.into_iter().chain(wake).min() else {
                    return Err(CaseError::Endless("it is stuck, with no timer or answer left"));
                };
                self.now = self.now.max(at);
                if next.is_some_and(|next| next <= self.now) {
                    self.happens();
                }
            }
        }
        Err(CaseError::Endless("it never stops"))
    }

    /// Fails if the engine refused a command from the simulated environment.
    fn sound(&mut self) -> Result<(), CaseError> {
        self.refused
            .take()
            .map_or(Ok(()), |why| Err(CaseError::Broken(why)))
    }

    /// The run. None: it did not start.
    pub fn subject(&self) -> Option<&Run> {
        self.state.run(&RUN)
    }

    /// The run as it is now, and then as it was after each earlier round of a long loop. Each comes with its state.
    pub fn subject_in_all_rounds(&self) -> impl Iterator<Item = (&State, &Run)> {
        let states = std::iter::once(&self.state).chain(self.earlier.iter().rev());
        states.filter_map(|state| Some((state, state.run(&RUN)?)))
    }

    /// Counted from the run's start.
    pub fn elapsed_ms(&self) -> u64 {
        self.now.0 - self.begins_at.0
    }

    /// How long the run took, or has taken so far.
    pub fn took_ms(&self) -> u64 {
        let ended_at = self.subject().and_then(|run| run.ended_at);
        ended_at.map_or(self.elapsed_ms(), |at| at.0 - self.begins_at.0)
    }

    /// The time.
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// Lets everything happen that can happen at this moment.
    fn settle(&mut self) -> Result<(), CaseError> {
        for _ in 0..ROUNDS_MAX {
            let outputs = self.leader.step(&self.state, clock(self.now));
            if outputs.is_empty() && self.changed.is_empty() {
                return Ok(());
            }
            for output in outputs {
                self.perform(output);
            }
            for host in std::mem::take(&mut self.changed) {
                self.sync_assignments(&host);
            }
        }
        Err(CaseError::Endless("it loops while no time passes"))
    }

    /// Carries out what the leader returns.
    fn perform(&mut self, output: Output) {
        match output {
            Output::Propose(tick, Command::Tick) => self.tick = Some(tick),
            Output::Propose(proposal, command) => {
                if let Command::Decide { decisions, .. } = &command {
                    self.note_begun(decisions);
                    if matches!(decisions.last(), Some(Decision::Repeat { .. })) {
                        self.earlier.push(self.state.clone());
                    }
                }
                self.propose(proposal, command);
            }
            Output::Call(call) => {
                let (ended, after_ms) = match (self.fake_for(None, &call), self.store_call(&call)) {
                    (None, Some(of_store)) => (Some(of_store.into_end(call.key)), 0),
                    (fake, _) => {
                        let answer = fake.unwrap_or_else(|| self.default_answer(&call));
                        let outcome = fleet::called(&call, &answer.ends);
                        (
                            outcome.map(|outcome| CallEnded::new(call.key, outcome)),
                            answer.after_ms,
                        )
                    }
                };
                if let Some(ended) = ended {
                    self.at(self.elapsed_ms() + after_ms, Event::Answered(ended));
                }
            }
            // An answer that comes anyway is ignored.
            Output::Abort(_) | Output::Announce(_) | Output::Notice(_) => {}
            Output::Load(request) => {
                let why = engine::lists::ListError::Unavailable("a test has no evidence".into());
                self.leader
                    .handle(clock(self.now), Input::Loaded(request.id, Err(why)));
            }
            // No playbook is published here, so no trigger starts a run. Runs that steps ask for are calls.
            Output::Draft(request) => {
                let why = "a test starts no other run";
                let drafted = Input::Drafted(Box::new(request.id().not_drafted(why)));
                self.leader.handle(clock(self.now), drafted);
            }
        }
    }

    fn propose(&mut self, proposal: ProposalId, command: Command) {
        let reply = self.apply(Actor::Leader, command);
        let answered = Input::Answered(proposal, ProposalResult::Reply(reply));
        self.leader.handle(clock(self.now), answered);
    }

    fn note_begun(&mut self, decisions: &[Decision]) {
        for decision in decisions {
            let (run, step) = match decision {
                // A gate's request comes after the step has begun, so the step is already in the list.
                Decision::Open { run, step, .. }
                | Decision::Ask { run, step, .. }
                | Decision::Listen { run, step, .. } => (run, step),
                Decision::Close {
                    run, step, status, ..
                } if *status != StepStatus::Skipped => (run, step),
                _ => continue,
            };
            let subject = self.state.run(run).filter(|_| *run == RUN);
            if let Some(name) = subject.map(|subject| &subject.declared(*step).name)
                && !self.began.contains(name)
            {
                self.began.push(name.clone());
            }
        }
    }

    /// Gives a host its changed assignments.
    fn sync_assignments(&mut self, host: &AgentId) {
        if !self.fleet.is_online(host) {
            return;
        }
        let wanted = self.state.assignments(host);
        self.fleet
            .retain_attempts(host, &wanted.iter().map(|task| task.key).collect());
        for task in wanted {
            let known = self.fleet.has(host, &task.key);
            if task.cancel.is_some() {
                if let Some(outcome) = self.fleet.stop(host, &task.key) {
                    self.report(host, task.key, ReportBody::Ended(outcome));
                }
            } else if !known && !task.started {
                let answer = self
                    .fake_for(Some(host), &task)
                    .unwrap_or_else(|| self.default_answer(&task));
                self.fleet.begin(host, &task, &answer.ends);
                self.report(host, task.key, ReportBody::Started);
                let at_ms = self.elapsed_ms() + answer.after_ms;
                self.at(at_ms, Event::Ends(host.clone(), task.key));
            }
        }
    }

    /// Records an attempt on this host, or a call, and returns the answer of the first fake that fits.
    fn fake_for(&mut self, host: Option<&AgentId>, task: &Assignment) -> Option<Answer> {
        let run = self.state.run(&task.key.task.run);
        let found = run.and_then(|run| run.tasks(task.key.task.step, task.key.task.item).next());
        let item: Option<Value> = found.and_then(|task| serde_json::from_str(task.item_json()?).ok());
        let parameters = serde_json::from_str(&task.parameters).unwrap_or(Value::Null);
        let host = host.map(AgentId::as_str);
        let question = Question {
            host,
            item: item.as_ref(),
            parameters: &parameters,
            attempt: task.attempt(),
        };
        let fakes = self
            .fakes
            .get(&task.name())
            .map(Vec::as_slice)
            .unwrap_or_default();
        let answer = fakes::answer(fakes, &question).map(|(place, answer)| {
            self.used.insert(place);
            answer.clone()
        });
        let attempt = RecordedAttempt {
            at_ms: self.elapsed_ms(),
            step: task.name(),
            action: task.action.clone(),
            host: host.map(str::to_owned),
            item,
            attempt: task.attempt(),
            parameters,
        };
        let recorded = self
            .recorded
            .as_mut()
            .and_then(|recorded| recorded.answer(&attempt, task.key.task.item));
        self.asked.push(attempt);
        answer.or(recorded)
    }

    /// The answer to the attempt that was recorded last, which no fake has answered.
    fn default_answer(&mut self, task: &Assignment) -> Answer {
        // Messages are delivered unless the case says otherwise.
        if task.action == engine::state::runs::NOTIFY {
            return Answer {
                ends: FakeOutcome::Output(json!({})),
                after_ms: 0,
            };
        }
        let attempt = self.asked.last().map(|attempt| (&attempt.host, &attempt.item));
        self.unanswered.push(Unanswered {
            step: task.name(),
            place: match attempt {
                Some((Some(host), _)) => format!(" on {host}"),
                Some((None, Some(item))) => format!(" for {item}"),
                _ => String::new(),
            },
        });
        Answer {
            ends: FakeOutcome::Error {
                code: "no_fake".to_owned(),
                message: "no fake of the case matches".to_owned(),
            },
            after_ms: 0,
        }
    }

    fn happens(&mut self) {
        let Some((_, event)) = self.events.pop_first() else {
            return;
        };
        match event {
            Event::Comes(host) => self.comes(&host),
            Event::Goes(host) => {
                let session = self.fleet.set_online(&host, false);
                let closed = SessionClosed { agent: host, session };
                self.sessions(Vec::new(), vec![closed]);
            }
            Event::Ends(host, key) => {
                if let Some(outcome) = self.fleet.end(&host, &key) {
                    self.report(&host, key, ReportBody::Ended(outcome));
                }
            }
            Event::Answered(ended) => self.leader.handle(clock(self.now), Input::Called(ended)),
            Event::Says(approval, number) => self.answer(approval, number),
            Event::Incoming(incoming) => self.comes_in(incoming),
            Event::OperatorCommand(happening) => {
                self.deeds_left -= 1;
                self.apply_command(happening);
            }
        }
    }

    fn comes(&mut self, host: &AgentId) {
        let session = self.fleet.set_online(host, true);
        let facts = self
            .hosts
            .get(host)
            .map_or(Value::Null, |host| host.facts.clone());
        let opened = SessionOpened {
            agent: host.clone(),
            session,
            key: digest(host.as_str()),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            boot_id: "boot".to_owned(),
            facts: facts.to_string(),
            running: self.fleet.running(host),
            status: None,
            machine: None,
        };
        self.sessions(vec![opened], Vec::new());
        for (key, outcome) in self.fleet.overdue(host) {
            self.report(host, key, ReportBody::Ended(outcome));
        }
        self.changed.insert(host.clone());
    }

    fn sessions(&mut self, opened: Vec<SessionOpened>, closed: Vec<SessionClosed>) {
        self.must(
            Actor::Node(NODE),
            Command::Sessions {
                node: NODE,
                opened,
                closed,
                facts: Vec::new(),
                statuses: Vec::new(),
            },
        );
    }

    /// Reports an attempt's result. The engine decides whether it comes too late.
    fn report(&mut self, host: &AgentId, key: AttemptKey, body: ReportBody) {
        let report = Report {
            agent: host.clone(),
            key,
            body,
        };
        self.must(
            Actor::Node(NODE),
            Command::Reports {
                node: NODE,
                reports: vec![report],
            },
        );
    }

    /// Applies a command from the simulated environment. A refusal, such as for overlong labels, ends the case.
    pub(crate) fn must(&mut self, actor: Actor, command: Command) {
        if let Reply::Refused(why) = self.apply(actor, command) {
            self.refused.get_or_insert(why.to_string());
        }
    }

    pub(crate) fn apply(&mut self, actor: Actor, command: Command) -> Reply {
        let envelope = Envelope {
            request: None,
            actor,
            command,
        };
        let index = self.state.applied_index() + 1;
        let applied = self.state.apply(index, self.now, &envelope);
        let effects = Input::Applied(&applied.effects);
        self.leader.handle(clock(self.now), effects);
        for effect in applied.effects {
            match effect {
                Effect::Approvals => self.schedule_answers(),
                Effect::Assignments(host) => {
                    self.changed.insert(host);
                }
                _ => {}
            }
        }
        applied.reply
    }

    /// Schedules an event, counted from the run's start.
    pub(crate) fn at(&mut self, at_ms: u64, event: Event<'a>) {
        self.events_set += 1;
        self.events
            .insert((self.begins_at.plus_ms(at_ms), self.events_set), event);
    }
}

/// All clocks show the same time.
fn clock(now: Timestamp) -> Now {
    Now {
        monotonic_ms: now.0,
        cluster_time: now,
    }
}

/// Creates a cluster with one coordinator.
pub(crate) fn bootstrap() -> Command {
    let at = |port: u16| format!("c1:{port}");
    let node = NodeInfo {
        node: NODE,
        name: "c1".to_owned(),
        peer_endpoint: at(7402),
        agent_endpoint: at(7401),
        operator_endpoint: at(7400),
        enroll_endpoint: at(7403),
    };
    Command::Bootstrap {
        policy: None,
        admin: None,
        cluster: uuid::Uuid::from_u128(1),
        trust_domain: "rehearsal.test".to_owned(),
        nodes: vec![node],
    }
}

pub(crate) fn digest(name: &str) -> Digest {
    Digest(sha2::Sha256::digest(name).into())
}
