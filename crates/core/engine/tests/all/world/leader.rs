//! The leader: the machine that a coordinator drives. What it asks for is done at once, in its order.

use std::fmt::Write as _;

use engine::command::CallEnded;
use engine::id::{AttemptKey, RunId};
use engine::leader::{
    DraftId, Input, Leader, Notice, Now, Output, ProposalId, ProposalResult, RunRequest, Settings,
};
use engine::{Actor, Command, Reply, Timestamp};

use super::{World, short, uuid};

/// Rounds after which a leader should have come to rest.
const ROUNDS_MAX: usize = 100_000;

impl World {
    /// The time, as the leader's node knows it.
    pub fn clock(&self) -> Now {
        Now {
            monotonic_ms: self.now,
            cluster_time: Timestamp(self.now),
        }
    }

    /// Another leader begins its term, or nobody leads any more. What the last one had under way is lost.
    pub fn lead(&mut self, leads: bool) {
        self.calls.clear();
        self.loads.clear();
        self.undrawn.clear();
        self.drawn_elsewhere.clear();
        self.leader = leads.then(|| Leader::new(Settings::default(), &self.state, self.clock()));
        self.settle();
    }

    /// Lets the leader decide until it has nothing more to say.
    pub fn settle(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let now = self.clock();
            let Some(leader) = &mut self.leader else { return };
            let outputs = leader.step(&self.state, now);
            if outputs.is_empty() {
                return;
            }
            for output in outputs {
                self.carry_out(output);
            }
        }
        panic!("the leader does not come to rest");
    }

    /// What a leader that begins its term now would propose.
    pub fn proposed(&self) -> Vec<Command> {
        let now = self.clock();
        let outputs = Leader::new(Settings::default(), &self.state, now).step(&self.state, now);
        let proposed = outputs.into_iter().filter_map(|output| match output {
            Output::Propose(_, command) => Some(command),
            _ => None,
        });
        proposed.collect()
    }

    fn carry_out(&mut self, output: Output) {
        match output {
            Output::Propose(id, command) => self.propose(id, command),
            Output::Call(call) => match self.state.store_call(&call, Timestamp(self.now)) {
                Some(of_store) => self.tell_leader(Input::Called(of_store.into_end(call.key))),
                None => {
                    self.calls.insert(call.key);
                }
            },
            Output::Abort(call) => {
                self.calls.remove(&call);
                let _ = writeln!(self.out, "  broken off: {}", self.place(call));
            }
            Output::Draft(request) => match request.id() {
                DraftId::Child(_) if !self.begins => self.undrawn.push(*request),
                _ => self.make_plan(*request),
            },
            Output::Load(request) => self.loads.push(*request),
            Output::Announce(message) => {
                let (id, is_delivered) = (message.id, !self.is_chat_down);
                if is_delivered {
                    let to = message.owner.as_deref().unwrap_or("team");
                    self.announced
                        .push(format!("{to}: {}", message.text.replace('\n', " ")));
                }
                self.tell_leader(Input::Announced { id, is_delivered });
            }
            // Both are shown where they come from.
            Output::Notice(Notice::Alarm(_) | Notice::NotFired { .. }) => {}
            Output::Notice(notice) => {
                let _ = writeln!(self.out, "  notice: {notice}");
            }
        }
    }

    pub fn tell_leader(&mut self, input: Input<'_>) {
        let now = self.clock();
        if let Some(leader) = &mut self.leader {
            leader.handle(now, input);
        }
    }

    fn propose(&mut self, id: ProposalId, command: Command) {
        if let Command::Decide { decisions, .. } = &command {
            for decision in decisions {
                let text = self.decision(decision);
                let _ = writeln!(self.out, "  plan: {text}");
            }
        }
        let reply = self.apply(Actor::Leader, command.clone());
        self.show_answer(&command, &reply);
        self.tell_leader(Input::Answered(id, ProposalResult::Reply(reply)));
    }

    fn show_answer(&mut self, command: &Command, reply: &Reply) {
        let said = match (command, reply) {
            (Command::StartChild(child), reply) => self.about_child(child.attempt, reply),
            (Command::StartRun(start), Reply::RunStarted { run }) => {
                let firing = start.fired.as_ref().map_or(0, |fired| fired.firing);
                format!("firing {firing}: started {}", short(*run))
            }
            // It is drawn again, or the reason becomes the firing's.
            (Command::StartRun(_), Reply::Refused(_)) => return,
            (Command::StartRun(start), _) => {
                let firing = start.fired.as_ref().map_or(0, |fired| fired.firing);
                format!("firing {firing}: left out")
            }
            (Command::NotFired { firing, why }, _) => format!("firing {firing}: no run: {why}"),
            (Command::Decide { .. }, Reply::Decided { stale: 0 }) => return,
            (Command::Decide { .. }, Reply::Decided { stale }) => format!("{stale} of it came too late"),
            (Command::Calls(ended), Reply::Reports(_)) => {
                for CallEnded { key, .. } in ended {
                    let begins_run = self
                        .state
                        .run(&key.task.run)
                        .is_some_and(|run| run.begins_run(key.task.step));
                    if begins_run {
                        let _ = writeln!(self.out, "  no run for {}", self.place(*key));
                    }
                }
                return;
            }
            _ => return self.show_reply(reply),
        };
        let _ = writeln!(self.out, "  {said}");
    }

    fn about_child(&self, attempt: AttemptKey, reply: &Reply) -> String {
        let at = self.place(attempt);
        match reply {
            Reply::RunStarted { run } => format!("begun: {at} as {}", short(*run)),
            Reply::Refused(why) => format!("not begun: {at}: {why}"),
            _ => format!("no run for {at}"),
        }
    }

    fn make_plan(&mut self, request: RunRequest) {
        let mut name = |id| match id {
            DraftId::Child(_) => {
                self.children += 1;
                format!("c{}", self.children)
            }
            DraftId::Firing(firing) => format!("f{firing}"),
        };
        let drafted = request.make_plan(&self.state, &Default::default(), |id| RunId(uuid(&name(id))));
        self.tell_leader(Input::Drafted(Box::new(drafted)));
    }

    /// room on|off: whether the disks have room for new runs.
    pub(super) fn set_room(&mut self, has_room: bool) {
        self.tell_leader(Input::Room(has_room));
        self.settle();
    }

    /// begins on|off: whether the runs that steps ask for are drawn at once.
    pub(super) fn begin_runs(&mut self, begins: bool) {
        self.begins = begins;
        if begins {
            for request in std::mem::take(&mut self.undrawn) {
                self.make_plan(request);
            }
            self.settle();
        }
    }

    /// A call ended: of this leader's, or of one that led before.
    pub(super) fn call_ended(&mut self, ended: CallEnded) {
        if self.calls.remove(&ended.key) {
            self.tell_leader(Input::Called(ended));
            self.settle();
        } else {
            self.ask(Actor::Leader, Command::Calls(vec![ended]));
        }
    }

    /// draw RUN/STEP/ITEM NAME: as another leader would now, proposed with `propose`.
    pub(super) fn draw_elsewhere(&mut self, at: &str, name: &str) {
        let key = self.key(at);
        match self.drawn_by_another(key, name) {
            Some(command) => self.drawn_elsewhere.push((key, command)),
            None => self.out.push_str("  nothing is wanted\n"),
        }
    }

    fn drawn_by_another(&self, key: AttemptKey, name: &str) -> Option<Command> {
        let now = self.clock();
        let mut other = Leader::new(Settings::default(), &self.state, now);
        loop {
            let outputs = other.step(&self.state, now);
            if outputs.is_empty() {
                return None;
            }
            for output in outputs {
                match output {
                    Output::Draft(request) => {
                        let drafted =
                            request.make_plan(&self.state, &Default::default(), |_| RunId(uuid(name)));
                        other.handle(now, Input::Drafted(Box::new(drafted)));
                    }
                    Output::Propose(_, Command::StartChild(child)) if child.attempt == key => {
                        return Some(Command::StartChild(child));
                    }
                    Output::Propose(_, Command::Calls(ended)) if ended.iter().any(|one| one.key == key) => {
                        return Some(Command::Calls(ended));
                    }
                    _ => {}
                }
            }
        }
    }

    /// propose: what was drawn elsewhere, in its order.
    pub(super) fn propose_drafted(&mut self) {
        for (key, command) in std::mem::take(&mut self.drawn_elsewhere) {
            let reply = self.apply(Actor::Leader, command);
            let said = self.about_child(key, &reply);
            let _ = writeln!(self.out, "  {said}");
        }
        self.settle();
    }

    fn place(&self, key: AttemptKey) -> String {
        let run = self.state.run(&key.task.run);
        let step = run.map_or(String::new(), |run| run.declared(key.task.step).name.clone());
        format!("{}/{step}/{}", short(key.task.run), key.task.item)
    }
}
