//! The log, and the leader with its planner, its triage and its responder.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use catalogue::trace::Traced;
use engine::access::Scope;
use engine::command::NodeInfo;
use engine::command::notices::NoticeSettings;
use engine::command::triage::{SettingsChange, TriageCommand, TriageDecision};
use engine::id::NodeId;
use engine::leader::{Input, Leader, Now, Output, ProposalResult, Settings};
use engine::level::{FEATURE_LEVEL, RESPONDER_LEVEL};
use engine::{Actor, Command, Envelope, Reply, State};
use responder::{Responder, StorySource, Surroundings};
use triage::{Alert, THRESHOLD_DEFAULT, Triage};

use super::intruders::OWNER;
use super::{Check, MINUTE_MS, Seen, World};

/// The first wakes people, and the second does not.
pub const CONTACTS: [&str; 2] = ["pagerduty:oncall", "slack:#soc"];
/// The percentage of proposals that are committed, and whose answer is lost.
const ANSWERS_LOST_PERCENT: u64 = 2;
/// The percentage of worlds that begin in the middle of an upgrade.
const UPGRADE_PERCENT: u64 = 15;

/// What goes on with a proposal's reply. None: nobody knows whether it was committed.
pub type Then = Box<dyn FnOnce(&mut World, Option<Reply>) -> Check>;

#[derive(Default)]
pub struct Cluster {
    pub state: State,
    /// None: there is an election.
    pub term: Option<Term>,
    pub terms: u64,
    uncommitted: VecDeque<(Envelope, Then)>,
    /// The event store, with the key of each alert.
    pub alerts: Vec<(String, Alert)>,
    /// The outputs of runs, and the evidence.
    pub stories: BTreeMap<StorySource, Arc<Traced>>,
    /// Until then, the log takes no entry.
    pub log_full_until: u64,
    /// Until then, no run starts and no evidence is stored.
    pub disk_full_until: u64,
}

pub struct Term {
    pub leader: Leader,
    pub responder: Responder,
    pub jobs_under_way: usize,
    is_triage_deciding: bool,
    is_step_due: bool,
}

struct Configuration;

impl Surroundings for Configuration {
    fn approvers(&self) -> Vec<String> {
        Vec::new()
    }

    fn is_read_in_peace(&self, to: &str) -> bool {
        to == CONTACTS[1]
    }

    fn can_answer(&self, _: &str) -> bool {
        true
    }

    fn read_back_call(&self, _: &str, _: &str) -> Option<String> {
        None
    }
}

impl Cluster {
    /// The state stores no events here, so its own next position is that of the first alert.
    pub fn next_alert_position(&self) -> u64 {
        self.state.next_alert_position() + self.alerts.len() as u64
    }

    pub fn has_work_under_way(&self) -> bool {
        !self.uncommitted.is_empty() || self.term.as_ref().is_some_and(|term| term.jobs_under_way > 0)
    }
}

pub fn member(id: u64) -> NodeInfo {
    NodeInfo {
        node: NodeId(id),
        name: format!("c{id}"),
        peer_endpoint: format!("c{id}:7402"),
        agent_endpoint: format!("c{id}:7401"),
        operator_endpoint: format!("c{id}:7400"),
        enroll_endpoint: format!("c{id}:7403"),
    }
}

pub fn admin() -> Actor {
    Actor::Operator("admin".to_owned())
}

impl World {
    pub(super) fn found(&mut self) -> Check {
        let bootstrap = Command::Bootstrap {
            policy: None,
            admin: None,
            cluster: self.rng.uuid(self.now_ms),
            trust_domain: "sim.cordon".to_owned(),
            nodes: vec![member(1)],
        };
        let is_upgrading = self.rng.percent(UPGRADE_PERCENT);
        let to = if is_upgrading {
            RESPONDER_LEVEL - 1
        } else {
            FEATURE_LEVEL
        };
        let settings = SettingsChange {
            is_on: Some(true),
            contacts: Some(CONTACTS.map(str::to_owned).into()),
            notices: Some(NoticeSettings {
                is_on: true,
                hold: self.rng.percent(50).then(Scope::default),
                colleagues: [(OWNER.to_owned(), "chat:owner".to_owned())].into(),
            }),
            ..SettingsChange::default()
        };
        let mut commands = vec![
            (Actor::Leader, bootstrap),
            (Actor::Leader, Command::RaiseLevel { to }),
            (admin(), TriageCommand::Configure(settings).into()),
        ];
        commands.extend(
            self.hosts
                .iter()
                .flat_map(|host| host.enrolment())
                .map(|command| (admin(), command)),
        );
        for (actor, command) in commands {
            if let Reply::Refused(why) = self.apply(actor, command)? {
                return Err(("setup", why.to_string()));
            }
        }
        if is_upgrading {
            let delay_ms = self.rng.between(0, 4 * MINUTE_MS);
            self.after(delay_ms, World::finish_upgrade);
        }
        self.begin_term()
    }

    pub(super) fn finish_upgrade(&mut self) -> Check {
        self.seen.insert(Seen::Upgraded);
        self.judge.note_disturbance(self.now_ms);
        self.apply(Actor::Leader, Command::RaiseLevel { to: FEATURE_LEVEL })
            .map(drop)
    }

    pub(super) fn clock(&self) -> Now {
        Now {
            monotonic_ms: self.now_ms,
            cluster_time: self.now(),
        }
    }

    pub(super) fn begin_term(&mut self) -> Check {
        self.cluster.terms += 1;
        self.cluster.term = Some(Term {
            leader: Leader::new(Settings::default(), &self.cluster.state, self.clock()),
            responder: Responder::default(),
            jobs_under_way: 0,
            is_triage_deciding: false,
            is_step_due: false,
        });
        Ok(())
    }

    /// The first of the leader's uncommitted entries survive it. Nobody gets their replies.
    pub(super) fn end_term(&mut self) -> Check {
        self.cluster.term = None;
        let uncommitted = std::mem::take(&mut self.cluster.uncommitted);
        let surviving = self.rng.below(uncommitted.len() + 1);
        for (place, (Envelope { actor, command, .. }, then)) in uncommitted.into_iter().enumerate() {
            if place < surviving {
                self.apply(actor, command)?;
            } else {
                self.seen.insert(Seen::ProposalLost);
            }
            then(self, None)?;
        }
        Ok(())
    }

    /// Hands a command to the leader.
    pub(super) fn propose(
        &mut self,
        actor: Actor,
        command: Command,
        then: impl FnOnce(&mut World, Option<Reply>) -> Check + 'static,
    ) {
        let has_no_room = self.now_ms < self.cluster.log_full_until
            || (self.now_ms < self.cluster.disk_full_until && matches!(command, Command::StartRun(_)));
        if self.cluster.term.is_none() || has_no_room {
            return self.after(500, |world| then(world, None));
        }
        let request = None;
        self.cluster.uncommitted.push_back((
            Envelope {
                request,
                actor,
                command,
            },
            Box::new(then),
        ));
        let delay_ms = self.rng.between(1, 150);
        self.in_this_term(delay_ms, World::commit_next);
    }

    /// Like [`World::after`], but nothing happens if the leader has changed by then.
    pub(super) fn in_this_term(&mut self, delay_ms: u64, event: impl FnOnce(&mut World) -> Check + 'static) {
        let number = self.cluster.terms;
        self.after(delay_ms, move |world| {
            if world.leads_in(number) {
                event(world)
            } else {
                Ok(())
            }
        });
    }

    pub(super) fn leads_in(&self, term: u64) -> bool {
        self.cluster.term.is_some() && self.cluster.terms == term
    }

    fn commit_next(&mut self) -> Check {
        let (Envelope { actor, command, .. }, then) = self
            .cluster
            .uncommitted
            .pop_front()
            .expect("each entry has one commit");
        let reply = self.apply(actor, command)?;
        let is_lost = self.rng.percent(ANSWERS_LOST_PERCENT);
        then(self, (!is_lost).then_some(reply))
    }

    pub(super) fn apply(&mut self, actor: Actor, command: Command) -> Result<Reply, (&'static str, String)> {
        let (level, now, clock) = (self.cluster.state.feature_level(), self.now(), self.clock());
        if command.feature_level() > level && !matches!(command, Command::RaiseLevel { .. }) {
            return Err((
                "level",
                format!("at level {level}, the leader has proposed {command:?}"),
            ));
        }
        let request = None;
        let envelope = Envelope {
            request,
            actor,
            command,
        };
        let state = &mut self.cluster.state;
        let applied = state.apply(state.applied_index() + 1, now, &envelope);
        if let Some(term) = &mut self.cluster.term {
            term.leader.handle(clock, Input::Applied(&applied.effects));
        }
        if matches!(envelope.command, Command::Incident(_) | Command::Access(_)) {
            self.log(|| format!("{:?} -> {:?}", applied.reply, envelope.command));
        }
        self.check_entry(&envelope.command, &applied.reply)?;
        self.step_soon();
        Ok(applied.reply)
    }

    /// What happens within a moment shares one step of the leader.
    pub(super) fn step_soon(&mut self) {
        if self
            .cluster
            .term
            .as_mut()
            .is_some_and(|term| !std::mem::replace(&mut term.is_step_due, true))
        {
            self.in_this_term(100, World::lead);
        }
    }

    pub(super) fn lead(&mut self) -> Check {
        let (clock, number) = (self.clock(), self.cluster.terms);
        let Some(term) = &mut self.cluster.term else {
            return Ok(());
        };
        term.is_step_due = false;
        let outputs = term.leader.step(&self.cluster.state, clock);
        let jobs = term.responder.step(&self.cluster.state, clock, &Configuration);
        term.jobs_under_way += jobs.len();
        for output in outputs {
            match output {
                Output::Propose(id, command) => self.propose(Actor::Leader, command, move |world, reply| {
                    let result = reply.map_or(ProposalResult::Again, ProposalResult::Reply);
                    world.tell_leader(number, Input::Answered(id, result));
                    Ok(())
                }),
                Output::Call(call) => self.carry_out_call(call),
                Output::Announce(message) => {
                    let (id, is_delivered) = (message.id, true);
                    self.tell_leader(number, Input::Announced { id, is_delivered });
                }
                Output::Abort(_) => {}
                other => return Err(("leader", format!("nothing here calls for {other:?}"))),
            }
        }
        for (id, job) in jobs {
            self.carry_out_job(id, job)?;
        }
        self.triage();
        Ok(())
    }

    pub(super) fn tell_leader(&mut self, number: u64, input: Input<'_>) {
        let (clock, is_current) = (self.clock(), self.leads_in(number));
        if is_current && let Some(term) = &mut self.cluster.term {
            term.leader.handle(clock, input);
            self.step_soon();
        }
    }

    /// Decides about the new alerts, as a leader that has just rebuilt its triage does.
    fn triage(&mut self) {
        let end = self.cluster.next_alert_position();
        let Cluster {
            state,
            alerts,
            term,
            terms,
            ..
        } = &mut self.cluster;
        let (done, number) = (state.triage().position, *terms);
        let Some(term) = term
            .as_mut()
            .filter(|term| !term.is_triage_deciding && done < end)
        else {
            return;
        };
        term.is_triage_deciding = true;
        let mut triage = Triage::new(THRESHOLD_DEFAULT);
        let open = state
            .incidents()
            .open()
            .filter_map(|incident| incident.alerts.as_ref());
        triage.set_incidents(open.map(|alerts| (&*alerts.group, &alerts.assessment)));
        for (_, alert) in alerts {
            if alert.position < done {
                triage.learn(alert);
            } else {
                triage.add(alert);
            }
        }
        let decision = TriageDecision {
            revision: state.triage().revision,
            position: end,
            changes: triage.take_changes(),
            ..TriageDecision::default()
        };
        self.propose(
            Actor::Leader,
            TriageCommand::Decide(decision).into(),
            move |world, _| {
                if world.leads_in(number)
                    && let Some(term) = &mut world.cluster.term
                {
                    term.is_triage_deciding = false;
                }
                Ok(())
            },
        );
    }
}
