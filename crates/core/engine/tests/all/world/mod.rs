//! A world around one state, driven by lines of a small language: time, agents, and a leader, which looks at the state after
//! every command, as it does in a coordinator.
#![allow(dead_code, reason = "each test uses its own part")]

mod access;
mod archive;
mod credentials;
mod explain;
mod fleet;
mod incidents;
mod leader;
mod measures;
mod notices;
mod people;
mod plan;
mod reports;
mod retention;
mod runs;
mod show;
mod signing;
pub mod step;
mod stores;
mod texts;
mod triggers;
mod ways;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use engine::command::{Decision, NewTasks, Verdict};
use engine::id::{AgentId, AttemptKey, Digest, RequestId, RunId, TaskKey};
use engine::leader::{Input, Leader, RunRequest};
use engine::time::SetBack;
use engine::{Actor, Command, Effect, Envelope, Reply, State, Timestamp};
use expr::eval::Shared;
use playbook::manifest::{
    Expression, FanOut, Kind, Manifest, Need, NeedState, OnFailure, Retry, Rule, Step, Template, Wave,
};
use serde_json::{Value, json};
use sha2::Digest as _;

pub struct World {
    pub state: State,
    pub log: Vec<(u64, Timestamp, Envelope)>,
    pub out: String,
    pub now: u64,
    /// The messages about failures that were delivered, each with its recipient.
    pub announced: Vec<String>,
    /// No such message arrives.
    is_chat_down: bool,
    /// Who decides; None: nobody leads.
    leader: Option<Leader>,
    /// Calls that it has under way.
    calls: BTreeSet<AttemptKey>,
    /// The long lists that it has asked for.
    pub loads: Vec<engine::lists::ListRequest>,
    pub playbooks: BTreeMap<String, Manifest>,
    inputs: Value,
    /// What triggers the next runs, and the group that it is of.
    event: Value,
    group: Value,
    /// Lines of a playbook that is written.
    text: String,
    request: Option<RequestId>,
    actor: Actor,
    /// The plan that was last shown.
    shown: Option<Digest>,
    /// The runs that steps ask for are drawn at once.
    begins: bool,
    /// Those that are not.
    undrawn: Vec<RunRequest>,
    /// How many were drawn.
    children: u32,
    /// What another leader has drawn and not proposed yet.
    drawn_elsewhere: Vec<(AttemptKey, Command)>,
    /// What the archive has of custody records.
    custody_parts: Vec<engine::state::evidence::CustodyPart>,
}

impl World {
    /// Another world with the same state and playbooks.
    pub fn fork(&self) -> World {
        let mut world = World {
            state: self.state.clone(),
            now: self.now,
            playbooks: self.playbooks.clone(),
            ..World::new()
        };
        world.lead(true);
        world
    }

    pub fn new() -> World {
        let mut world = World {
            state: State::default(),
            log: Vec::new(),
            out: String::new(),
            now: 1_000_000,
            leader: None,
            calls: BTreeSet::new(),
            loads: Vec::new(),
            playbooks: BTreeMap::new(),
            inputs: json!({}),
            event: Value::Null,
            group: Value::Null,
            text: String::new(),
            request: None,
            actor: Actor::Operator("alice".into()),
            shown: None,
            begins: true,
            custody_parts: Vec::new(),
            undrawn: Vec::new(),
            announced: Vec::new(),
            is_chat_down: false,
            children: 0,
            drawn_elsewhere: Vec::new(),
        };
        world.lead(true);
        world
    }

    /// Three members, `n` agents a0.. attached to node 1, and time.
    pub fn with_agents(n: usize) -> World {
        let mut world = World::new();
        world.line("bootstrap");
        world.line(&format!("token t uses={} ttl=100000", n.max(1)));
        for i in 0..n {
            world.line(&format!("enroll t key=k{i} host=a{i}"));
            world.line(&format!("attach a{i} node=1 session={} key=k{i}", i + 1));
        }
        world
    }

    /// The frozen sets: `all` are these hosts, any other is what its declaration says.
    fn targets(&self, manifest: &Manifest, all: Vec<AgentId>) -> BTreeMap<String, Vec<AgentId>> {
        if manifest.targets.contains_key("all") {
            return [("all".to_owned(), all)].into();
        }
        let agents: Vec<_> = self
            .state
            .agents()
            .filter(|a| a.revoked.is_none())
            .map(|a| playbook::Candidate {
                id: a.id.to_string(),
                agent: Shared::new(
                    &json!({"id": a.id, "online": a.is_online(), "labels": a.labels, "facts": {}}),
                ),
                unconfirmed: None,
            })
            .collect();
        let mut agents = playbook::Candidates::new(agents);
        playbook::resolve_targets(manifest, &self.inputs, &json!({}), &mut agents, &playbook::by_id)
            .expect("targets")
            .sets
            .into_iter()
            .map(|(name, hosts)| (name, hosts.iter().map(|at| agent(agents.id(*at))).collect()))
            .collect()
    }

    /// This person gives the following lines.
    pub fn act_as(&mut self, person: &str) {
        self.actor = Actor::Operator(person.into());
    }

    /// Applies a command at the world's time.
    pub fn apply(&mut self, actor: Actor, command: Command) -> Reply {
        let envelope = Envelope {
            request: self.request.take(),
            actor,
            command,
        };
        // What travels is what is applied.
        let envelope = Envelope::decode(&envelope.encode()).expect("an envelope can be read again");
        let index = self.state.applied_index() + 1;
        let at = Timestamp(self.now);
        let before = self.state.clone();
        let applied = self.state.apply(index, at, &envelope);
        if let Some(batch) = &applied.archived {
            self.show_batch(batch, &before);
        }
        self.log.push((index, at, envelope));
        for effect in &applied.effects {
            match effect {
                Effect::Run(_)
                | Effect::Decided(_)
                | Effect::Documents
                | Effect::Presence
                | Effect::Replaced
                | Effect::Approvals
                | Effect::Triggers => {}
                Effect::Assignments(agent) => {
                    let all: Vec<_> = self
                        .state
                        .assignments(agent)
                        .iter()
                        .map(|a| {
                            format!(
                                "{}/{}#{}{}",
                                a.step,
                                a.key.task.item,
                                a.key.attempt,
                                a.cancel.as_ref().map_or("".into(), |c| format!(" STOP({c})"))
                            )
                        })
                        .collect();
                    let _ = writeln!(self.out, "  -> {agent}: [{}]", all.join(", "));
                }
                other => {
                    let _ = writeln!(self.out, "  -> {other:?}");
                }
            }
        }
        let now = self.clock();
        if let Some(leader) = &mut self.leader {
            leader.handle(now, Input::Applied(&applied.effects));
        }
        applied.reply
    }

    fn ask(&mut self, actor: Actor, command: Command) {
        let reply = self.apply(actor, command);
        self.show_reply(&reply);
        self.settle();
    }

    fn show_reply(&mut self, reply: &Reply) {
        match reply {
            Reply::Done => {}
            Reply::Refused(why) => {
                let _ = writeln!(self.out, "  refused: {why}");
            }
            Reply::Enrolled { agent, labels } => {
                let _ = writeln!(self.out, "  enrolled {agent} {labels:?}");
            }
            Reply::NotRenewed(why) => {
                let _ = writeln!(self.out, "  not renewed: {why}");
            }
            Reply::IncidentOpened(id) => {
                let _ = writeln!(self.out, "  opened {id}");
            }
            Reply::RunStarted { run } => {
                let _ = writeln!(self.out, "  started {}", short(*run));
            }
            Reply::Reports(all) | Reply::Sessions(all) => {
                for why in all.iter().flatten() {
                    let _ = writeln!(self.out, "  not taken: {why}");
                }
            }
            Reply::Events {
                fired,
                deduplicated,
                heard,
                ..
            } => {
                let _ = writeln!(
                    self.out,
                    "  fired {fired}, seen before {deduplicated}, heard {heard}"
                );
            }
            Reply::AwaitsApproval(id) => {
                let _ = writeln!(self.out, "  awaits approval {id}");
            }
            Reply::Decided { .. } | Reply::Muted(_) => {}
        }
    }

    fn decision(&self, decision: &Decision) -> String {
        let name = |step: &u16| {
            self.state
                .run(&decision.run())
                .map_or(String::new(), |r| r.declared(*step).name.clone())
        };
        match decision {
            Decision::Delay { step, .. } => format!("delay {}", name(step)),
            Decision::Open {
                step,
                from,
                tasks,
                gated,
                ..
            } => {
                let tasks = match tasks {
                    NewTasks::Hosts { count } => format!("{count} hosts"),
                    NewTasks::Each(tasks) => format!("{} tasks", tasks.len()),
                };
                let gated = gated.as_ref().map_or(String::new(), |gated| {
                    let problem = gated.problem.as_deref().unwrap_or("");
                    format!(" gated {:?} {problem}", gated.items)
                });
                format!("open {} from {from}: {tasks}{gated}", name(step))
                    .trim_end()
                    .to_owned()
            }
            Decision::Ask {
                step, text, defaults, ..
            } => format!("ask {} {text:?} {defaults}", name(step)),
            Decision::Assign { step, .. } => format!("assign {}", name(step)),
            Decision::Soak { step, .. } => format!("soak {}", name(step)),
            Decision::Listen { step, .. } => format!("listen {}", name(step)),
            Decision::Judge { step, verdicts, .. } => {
                let all: Vec<_> = verdicts
                    .iter()
                    .map(|(item, _, v)| match v {
                        Verdict::Probe(look) => format!("{item} probe {}", look.parameters),
                        Verdict::Unknown { error } => {
                            format!("{item} unknown {}: {}", error.code, error.message)
                        }
                        Verdict::Succeeded => format!("{item} succeeded"),
                        Verdict::Failed { again, .. } => format!("{item} failed again={again}"),
                    })
                    .collect();
                format!("judge {}: {}", name(step), all.join(", "))
            }
            Decision::Stop { step, reason, .. } => format!("stop {}: {reason}", name(step)),
            Decision::Close {
                step,
                status,
                reason,
                output,
                ..
            } => format!(
                "close {} {} {reason} {}",
                name(step),
                status.as_str(),
                output.as_deref().unwrap_or("")
            )
            .trim_end()
            .to_owned(),
            Decision::Repeat {
                step,
                round,
                collected,
                ..
            } => format!(
                "repeat {} with round {round} [{}]",
                name(step),
                collected.join(", ")
            ),
            Decision::Undo { steps, .. } => {
                let names: Vec<_> = steps.iter().map(|step| step.declared.name.as_str()).collect();
                format!("undo [{}]", names.join(", "))
            }
            Decision::End { outputs, problem, .. } => {
                format!("end {outputs} {}", problem.as_deref().unwrap_or(""))
                    .trim_end()
                    .to_owned()
            }
        }
    }

    /// Carries one line out, and checks the state.
    pub fn line(&mut self, line: &str) {
        self.unchecked_line(line);
        self.state.check();
        self.explain_everything();
    }

    /// Carries one line out. The checks read every run, which is too slow for thousands of lines.
    pub fn unchecked_line(&mut self, line: &str) {
        let _ = writeln!(self.out, "> {line}");
        let words = Words::of(line);
        let known = self.fleet(&words)
            || self.texts(&words)
            || self.runs(&words)
            || self.people(&words)
            || self.access(&words)
            || self.incidents(&words)
            || self.retention(&words)
            || self.archive(&words)
            || self.reports(&words)
            || self.measures(&words)
            || self.stores(&words)
            || self.notices(&words)
            || self.itself(&words);
        assert!(known, "no verb {}", words.verb);
    }

    /// The leader, time, triggers, and what is looked at.
    fn itself(&mut self, words: &Words<'_>) -> bool {
        let &Words {
            verb,
            rest,
            ref plain,
            ref named,
        } = words;
        match verb {
            "as" => self.act_as(plain[0]),
            "leader" => self.lead(plain[0] == "on"),
            "room" => self.set_room(plain[0] == "on"),
            "begins" => self.begin_runs(plain[0] == "on"),
            "draw" => self.draw_elsewhere(plain[0], plain[1]),
            "propose" => self.propose_drafted(),
            "request" => self.request = Some(RequestId(uuid(plain[0]))),
            "events" => self.events(rest),
            "chat" => self.is_chat_down = plain[0] == "down",
            "dismiss-failures" => {
                let command = engine::command::failures::FailureCommand::Dismiss {
                    playbook: plain[0].to_owned(),
                    reason: "done by hand".to_owned(),
                };
                self.ask(self.actor.clone(), Command::Failure(command));
            }
            "schedule" => {
                let ms = |name: &str| named.get(name).map(|ms| ms.parse().expect("ms"));
                self.schedule(plain[0], ms("due"), ms("next"));
            }
            "trigger" => {
                let command = Command::SetTrigger {
                    trigger: plain[1].parse().expect("PLAYBOOK/N"),
                    enabled: plain[0] == "enable",
                    reason: (*named.get("reason").unwrap_or(&"")).into(),
                };
                self.ask(self.actor.clone(), command);
            }
            "tick" => {
                self.now += plain[0].parse::<u64>().expect("ms");
                self.ask(Actor::Leader, Command::Tick);
            }
            // Time was counted ahead of the date by so much, since so long ago.
            "set-back" => {
                let ms = |at: usize| plain[at].parse::<u64>().expect("ms");
                let since = Timestamp(self.now - ms(1));
                let by_ms = ms(0);
                let reply = self.apply(Actor::Leader, Command::SetTimeBack(SetBack { since, by_ms }));
                self.show_reply(&reply);
                // Before the leader looks again.
                self.now = self.state.now().0;
                self.settle();
            }
            "to-deadline" => match self.state.next_deadline() {
                None => {
                    let _ = writeln!(self.out, "  no deadline");
                }
                Some(at) => {
                    let _ = writeln!(self.out, "  in {} ms", at.0.saturating_sub(self.now));
                    self.now = self.now.max(at.0);
                    self.ask(Actor::Leader, Command::Tick);
                }
            },
            "show" => self.show(plain[0]),
            "explain" => self.explain(plain[0]),
            "snapshot" => {
                let again = State::decode(&self.state.encode()).expect("a snapshot can be read again");
                assert_eq!(again.hash(), self.state.hash());
                self.state = again;
            }
            _ => return false,
        }
        true
    }

    /// RUN/STEP/ITEM or RUN/STEP/HOST, the current attempt; or RUN/STEP/ITEM#ATTEMPT@TOKEN.
    pub fn key(&self, text: &str) -> AttemptKey {
        let (task, exact) = text
            .split_once('#')
            .map_or((text, None), |(t, e)| (t, e.split_once('@')));
        let mut parts = task.split('/');
        let mut part = || parts.next().expect("RUN/STEP/ITEM");
        let run = RunId(uuid(part()));
        let step = self.state.step_number(&run, part()).expect("a step");
        let place = part();
        let item = place.parse().unwrap_or_else(|_host| {
            let mut tasks = self.state.tasks(&run, step, 0);
            let on = tasks.find(|task| task.agent.is_some_and(|agent| agent.as_str() == place));
            on.map_or(u32::MAX, |task| task.item)
        });
        let task = TaskKey { run, step, item };
        match exact {
            Some((attempt, token)) => AttemptKey {
                task,
                attempt: attempt.parse().expect("attempt"),
                token: token.parse().expect("token"),
            },
            None => {
                let (attempt, token) = self
                    .state
                    .tasks(&run, step, task.item)
                    .next()
                    .map_or((1, 1), |t| (t.task.attempt, t.task.token));
                AttemptKey { task, attempt, token }
            }
        }
    }
}

pub fn digest(name: &str) -> Digest {
    Digest(sha2::Sha256::digest(name).into())
}

pub fn agent(id: &str) -> AgentId {
    id.parse().expect("an agent's id")
}

pub fn uuid(name: &str) -> uuid::Uuid {
    let mut bytes = [0; 16];
    for (to, from) in bytes.iter_mut().zip(name.bytes()) {
        *to = from;
    }
    uuid::Uuid::from_bytes(bytes)
}

pub fn short(run: RunId) -> String {
    String::from_utf8_lossy(run.0.as_bytes())
        .trim_end_matches('\0')
        .to_owned()
}

/// A line of a script: VERB WORD name=WORD
struct Words<'a> {
    verb: &'a str,
    /// All behind the verb.
    rest: &'a str,
    plain: Vec<&'a str>,
    named: BTreeMap<&'a str, &'a str>,
}

impl<'a> Words<'a> {
    fn of(line: &'a str) -> Words<'a> {
        let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
        let mut words = Words {
            verb,
            rest,
            plain: Vec::new(),
            named: BTreeMap::new(),
        };
        for word in rest.split_whitespace() {
            match word.split_once('=') {
                Some((k, v)) if k.bytes().all(|b| b.is_ascii_lowercase()) => {
                    words.named.insert(k, v);
                }
                _ => words.plain.push(word),
            }
        }
        words
    }

    fn number(&self, name: &str, default: u64) -> u64 {
        let number = |word: &&str| word.parse().expect("a number");
        self.named.get(name).map_or(default, number)
    }
}
