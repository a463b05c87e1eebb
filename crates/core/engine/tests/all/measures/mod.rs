//! Random lives of measures: runs and incidents that overlap, rollbacks, lifts, an intruder, absent hosts and restores.
//!
//! `CORDON_MEASURE_SEEDS=0..10000` chooses the seeds. A failure prints its seed and all that happened.

#![allow(
    clippy::disallowed_methods,
    reason = "the test reads its seeds from the environment"
)]

mod checks;
mod systems;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use catalogue::contain::{ProposedWay, WayKind};
use engine::command::attack::{AttackCommand, Examination, Response, Watch, Way};
use engine::command::incidents::IncidentId;
use engine::id::{AgentId, RunId};
use engine::{Actor, Assignment, Command, Timestamp};

use self::checks::Reliance;
use self::systems::{ADDRESS, Systems, TTL_MS_MAX, Thing};
use crate::world::{World, agent, digest, short, uuid};

const HOSTS: usize = 2;
const EVENTS: usize = 40;
const WATCH_MS: u64 = 3 * 3_600_000;
/// Lives that few seeds draw: a plan's order is lifted and made anew before its verification, and a call in doubt
/// follows a change that was made outside Cordon.
const RARE_SEEDS: [u32; 3] = [3610, 4122, 5470];

struct Life {
    world: World,
    systems: Systems,
    random: String,
    reliances: Vec<Reliance>,
    /// The runs that order measures, and that nobody has rolled back.
    runs: Vec<RunId>,
    plans: Vec<Plan>,
    /// The ways back of each incident whose plan has run.
    ways: BTreeMap<IncidentId, [Thing; 2]>,
    /// With the reliances of that time.
    backup: Option<(World, Vec<Reliance>)>,
    /// What this life has come across.
    seen: BTreeSet<&'static str>,
}

/// A containment of one host whose run has not ended.
struct Plan {
    run: RunId,
    host: usize,
    /// It leaves out the account, because another run has disabled it.
    relies_on_others: bool,
    sequence: u64,
}

#[test]
fn measures_end_announced_and_contained_means_closed() {
    let seeds = std::env::var("CORDON_MEASURE_SEEDS").unwrap_or_else(|_| "0..100".to_owned());
    let (from, to) = seeds.split_once("..").expect("FROM..TO");
    let (start, mut seen) = (cluster(), BTreeMap::<_, u64>::new());
    let seeds = from.parse::<u32>().unwrap()..to.parse().unwrap();
    for seed in seeds.clone().chain(RARE_SEEDS) {
        let mut life = Life {
            world: start.fork(),
            systems: Systems::default(),
            random: seed.to_string(),
            reliances: Vec::new(),
            runs: Vec::new(),
            plans: Vec::new(),
            ways: BTreeMap::new(),
            backup: None,
            seen: BTreeSet::new(),
        };
        let result = catch_unwind(AssertUnwindSafe(|| life.live()));
        assert!(result.is_ok(), "{}\nseed {seed}", life.world.out);
        life.seen
            .iter()
            .for_each(|what| *seen.entry(*what).or_default() += 1);
    }
    println!("lives in which each has happened: {seen:?}");
    assert!(
        seeds.len() < 100 || seen.len() == 8,
        "the lives are too tame: {seen:?}"
    );
}

fn cluster() -> World {
    let mut world = World::with_agents(HOSTS);
    world.line("level 5");
    let on_hosts = "targets: all, timeout: {queue: 20s}, on_failure: continue";
    let account = |verb| format!("account: {{do: account.{verb}, with: {{user: eve}}, {on_hosts}}}");
    let directory = |verb| {
        format!(
            "directory: {{do: account.{verb}, with: {{connection: ad, user: eve}}, on_failure: continue}}"
        )
    };
    let block = format!("block: {{do: net.block, with: {{address: {ADDRESS}, ttl: 3h}}, {on_hosts}}}");
    for (name, steps) in [
        ("order0", account("disable")),
        ("order1", directory("disable")),
        ("order2", block.clone()),
        (
            "order3",
            [account("disable"), directory("disable"), block].join(", "),
        ),
        ("lift0", account("enable")),
        ("lift1", directory("enable")),
        (
            "lift2",
            format!("block: {{do: net.unblock, with: {{address: {ADDRESS}}}, {on_hosts}}}"),
        ),
    ] {
        world.line(&format!(
            "| {{playbook: {name}, version: 1, targets: {{all: {{hosts: [a0]}}}}, steps: {{{steps}}}}}"
        ));
        world.line(&format!("yaml {name}"));
    }
    world
}

fn id_of(host: usize) -> AgentId {
    agent(&format!("a{host}"))
}

impl Life {
    fn live(&mut self) {
        for _ in 0..EVENTS {
            self.happen();
            self.finish_plans();
            self.check_containment();
        }
        (0..HOSTS).for_each(|host| self.set_online(host, true));
        self.come_to_rest();
        self.world.state.check();
        let audit = String::from_iter(
            self.world
                .state
                .audit_after(0, usize::MAX)
                .map(|record| record.detail.as_str()),
        );
        self.seen.extend(
            ["deliver", "put_back", "held", "lifted", "lapsed", "not_kept"]
                .into_iter()
                .filter(|word| audit.contains(word)),
        );
    }

    fn draw(&mut self, below: usize) -> usize {
        let hash = digest(&self.random);
        self.random = hash.to_string();
        usize::from(u16::from_be_bytes([hash.0[0], hash.0[1]])) % below
    }

    fn happen(&mut self) {
        let (host, choice) = (self.draw(HOSTS), self.draw(600));
        match self.draw(24) {
            0..=2 => {
                let run = self.start(&format!("order{}", choice % 4), host);
                self.runs.push(run);
            }
            3 | 4 => self.plan(host),
            5 => {
                self.start(&format!("lift{}", choice % 3), host);
            }
            6..=8 if !self.runs.is_empty() => self.roll_back(self.runs[choice % self.runs.len()]),
            9 | 10 => self.set_online(host, choice % 2 == 0),
            11 => {
                let thing = [Thing::Account(host), Thing::Block(host), Thing::InDirectory][choice % 3];
                self.world.out += &format!("the intruder undoes {thing:?}\n");
                self.systems.tamper(thing, choice % 2 == 0);
                self.report(thing.host());
            }
            12 | 13 => self.wait([1_000, 30_000, TTL_MS_MAX * 3 / 4][choice % 3]),
            14 | 15 => self.come_to_rest(),
            16 => match self.backup.take() {
                Some((backup, reliances)) if choice % 2 == 0 => self.restore(backup, &reliances),
                _ => self.backup = Some((self.world.fork(), self.reliances.clone())),
            },
            17 if choice % 4 == 0 => self.world.unchecked_line("snapshot"),
            _ => {
                let tasks = self.tasks();
                if let Some((host, task)) = tasks.get(choice % tasks.len().max(1)) {
                    let outcome = ["failed", "unknown"].get(self.draw(10)).unwrap_or(&"succeeded");
                    self.carry_out(*host, task, outcome);
                }
            }
        }
    }

    fn start(&mut self, playbook: &str, host: usize) -> RunId {
        let name = format!("r{:04}", self.world.log.len());
        self.world
            .unchecked_line(&format!("run {name} {playbook} on=a{host}"));
        RunId(uuid(&name))
    }

    fn roll_back(&mut self, id: RunId) {
        let is_active = self.world.state.run(&id).is_some_and(|run| !run.status.is_end());
        let verb = if is_active { "cancel-rollback" } else { "rollback" };
        self.world.unchecked_line(&format!("{verb} {}", short(id)));
        self.runs.retain(|run| *run != id);
        self.plans.retain(|plan| plan.run != id);
        self.reliances.retain(|one| one.run != id);
    }

    fn plan(&mut self, host: usize) {
        let relies_on_others = self.systems.is_in_force(Thing::Account(host), self.world.now);
        let sequence = self.world.state.audit_sequence();
        let run = self.start(if relies_on_others { "order2" } else { "order3" }, host);
        self.runs.push(run);
        self.plans.push(Plan {
            run,
            host,
            relies_on_others,
            sequence,
        });
    }

    /// As `contain.verify` and the examinations around it do.
    fn finish_plans(&mut self) {
        let has_ended = |plan: &mut Plan| self.world.state.run(&plan.run).unwrap().status.is_end();
        for Plan {
            run,
            host,
            relies_on_others,
            sequence,
        } in Vec::from_iter(self.plans.extract_if(.., has_ended))
        {
            self.world
                .unchecked_line(&format!("incident-create {} a{host}", short(run)));
            let (id, now) = (IncidentId(self.ways.len() as u64 + 1), Timestamp(self.world.now));
            let things = [Thing::Account(host), Thing::Block(host)];
            let own = &things[usize::from(relies_on_others)..];
            let way = |thing: Thing| ProposedWay {
                connection: None,
                id: thing.name(),
                kind: WayKind::Credential,
                text: String::new(),
                hosts: vec![format!("a{host}")],
                closed_by: Vec::from_iter(own.contains(&thing).then(|| vec![thing.name()])),
                measure: (!own.contains(&thing)).then(|| thing.measure()),
            };
            let item = |thing: &Thing| Way {
                id: thing.name(),
                hosts: [id_of(host)].into(),
                measure: Some(thing.measure()),
                is_chosen: true,
                ..Way::default()
            };
            let found = Examination {
                at: now,
                hosts: [id_of(host)].into(),
                ways: things.map(way).into(),
                ..Examination::default()
            };
            let watch = Watch {
                from: now,
                until: now.plus_ms(WATCH_MS),
                ..Watch::default()
            };
            let response = Response {
                run,
                at: now,
                ways: own.iter().map(item).collect(),
                gaps: Vec::new(),
                watch,
            };
            for command in [
                AttackCommand::Examined(Box::new(found)),
                AttackCommand::Contained(Box::new(response), Vec::new()),
            ] {
                self.world.apply(Actor::Leader, command.about(id));
            }
            self.ways.insert(id, things);
            let index = self.world.state.applied_index();
            for thing in things
                .into_iter()
                .filter(|thing| self.systems.is_in_force(*thing, now.0))
            {
                // The last renewal may end up to a minute before the watch.
                let until = now.0 + WATCH_MS - 60_000;
                self.reliances.push(Reliance {
                    thing,
                    run,
                    incident: Some(id),
                    until,
                    index,
                    sequence,
                });
            }
        }
    }

    /// The open calls, and the first assignment of each host that is online.
    fn tasks(&self) -> Vec<(Option<usize>, Assignment)> {
        let state = &self.world.state;
        let online = (0..HOSTS).filter(|host| self.is_online(*host));
        let on_hosts =
            online.filter_map(|host| Some((Some(host), state.assignments(&id_of(host)).into_iter().next()?)));
        let calls = state.active_runs().flat_map(|run| state.calls(&run.id));
        on_hosts.chain(calls.map(|call| (None, call))).collect()
    }

    /// A task that ends as unknown has had its effect.
    fn carry_out(&mut self, host: Option<usize>, task: &Assignment, outcome: &str) {
        let (thing, run, now) = (Thing::of(task, host), task.key.task.run, self.world.now);
        let was_in_force = self.systems.is_in_force(thing, now);
        let (_, begins) = catalogue::measure::Kind::of_action(&task.action).unwrap();
        let until = (begins && outcome != "failed").then(|| self.systems.begin(thing, task, now));
        if !begins && outcome != "failed" {
            self.systems.end(thing, task);
            if task.is_undo && was_in_force && !self.systems.is_in_force(thing, now) {
                self.check_undo(thing, task.key.token);
            }
        }
        let (name, sequence) = (short(run), self.world.state.audit_sequence());
        self.world.out += &format!("{name} has {} at {now}\n", task.action);
        self.world.unchecked_line(&match host {
            Some(host) => format!("does a{host} {outcome}"),
            None => format!(
                r#"called {name}/{}/0 {outcome} {{"was_disabled":{was_in_force}}}"#,
                task.step
            ),
        });
        if let Some(until) = until.filter(|_| outcome == "succeeded" && self.runs.contains(&run)) {
            let index = self.world.state.applied_index();
            self.reliances.push(Reliance {
                thing,
                run,
                incident: None,
                until,
                index,
                sequence,
            });
        }
        self.report(host);
    }

    /// An agent sends its status, or the directory is read back.
    fn report(&mut self, host: Option<usize>) {
        let (node, now) = (self.world.state.highest_node(), self.world.now);
        match host {
            Some(host) if self.is_online(host) => {
                let node = self
                    .world
                    .state
                    .agent(&id_of(host))
                    .and_then(|agent| agent.session.as_ref())
                    .map_or(node, |session| session.node);
                let statuses = vec![(id_of(host), self.systems.status(host, now))];
                let status = Command::Sessions {
                    node,
                    opened: Vec::new(),
                    closed: Vec::new(),
                    facts: Vec::new(),
                    statuses,
                };
                self.world.apply(Actor::Node(node), status);
            }
            None if self
                .world
                .state
                .measures()
                .behind_connections(catalogue::measure::Kind::Account)
                .any(|(_, measure)| measure.is_confirmed(Timestamp(now))) =>
            {
                let is_in_force = self.systems.is_in_force(Thing::InDirectory, now);
                self.world.unchecked_line(if is_in_force {
                    "reads in_force"
                } else {
                    "reads absent"
                });
            }
            _ => {}
        }
    }

    fn is_online(&self, host: usize) -> bool {
        self.world.state.agent(&id_of(host)).unwrap().is_online()
    }

    fn set_online(&mut self, host: usize, is_online: bool) {
        let state = &self.world.state;
        let line = match (&state.agent(&id_of(host)).unwrap().session, is_online) {
            (None, true) => format!(
                "attach a{host} node={} session={}",
                state.highest_node().0,
                10 + self.world.log.len()
            ),
            (Some(session), false) => format!(
                "detach a{host} node={} session={}",
                session.node.0, session.session
            ),
            _ => return,
        };
        self.world.unchecked_line(&line);
        self.report(Some(host));
    }

    fn wait(&mut self, ms: u64) {
        self.world.unchecked_line(&format!("tick {ms}"));
        (0..HOSTS).for_each(|host| self.report(Some(host)));
    }

    /// All tasks succeed, until the cluster has had time to act and has no more.
    fn come_to_rest(&mut self) {
        loop {
            while let Some((host, task)) = self.tasks().pop() {
                self.carry_out(host, &task, "succeeded");
            }
            self.finish_plans();
            self.wait(20_000);
            if self.tasks().is_empty() {
                return self.check_announcements();
            }
        }
    }

    /// The restored cluster cannot know who has come to rely on a measure after the backup, nor who was told of its end.
    fn restore(&mut self, mut backup: World, reliances: &[Reliance]) {
        self.seen.insert("restored");
        self.reliances = Vec::from_iter(
            self.reliances
                .iter()
                .copied()
                .filter(|one| reliances.contains(one) && !self.is_announced(one)),
        );
        backup.now = self.world.now;
        let restored = crate::restore::restore(&backup).0;
        (self.world.state, self.world.now) = (restored.state, restored.now);
        self.world.out += &format!("restored from index {}\n", backup.state.applied_index());
        self.world.lead(true);
        self.plans.clear();
        self.ways
            .retain(|id, _| self.world.state.incidents().get(*id).is_some());
        self.world.unchecked_line("lift-stop");
        (0..HOSTS).for_each(|host| self.set_online(host, true));
        self.report(None);
    }
}
