//! Agents that report long lists, and a shell that loads them when the test says so.

use std::collections::BTreeMap;

use engine::command::Custody;
use engine::id::{Digest, NodeId, RunId};
use engine::leader::Input;
use engine::lists::{ListError, ListRequest};
use engine::state::Run;
use engine::{Actor, Command, Entry, State, Timestamp};
use serde_json::{Value, json};

use crate::world::{World, agent, digest, uuid};

/// The entries that fit an answer here.
pub const SHOWN: usize = 2;

const FIND: &str = "version: 1
targets: {hosts: {select: 'true'}}
steps:
  find:
    targets: hosts
    do: file.find
    with: {roots: [/srv]}";

pub struct Fleet {
    pub world: World,
    evidence: BTreeMap<Digest, String>,
}

pub fn files(count: usize) -> Vec<Value> {
    let file = |n| json!({"path": format!("/srv/office/reports/of/the/board/{n}.locked"), "size_bytes": n, "modified_at_ms": 1, "mode": 420, "uid": 0, "gid": 0});
    (0..count).map(file).collect()
}

impl Fleet {
    /// Starts the run `r`, whose first step is `find`. `rest` continues that step.
    pub fn start(hosts: usize, rest: &str) -> Fleet {
        Fleet::start_playbook(hosts, &format!("playbook: p\n{FIND}{rest}"), &json!({}))
    }

    /// Publishes such a playbook as `child`, and starts `parent` as `r`.
    pub fn start_parent(parent: &str, rest: &str) -> Fleet {
        let mut world = World::with_agents(1);
        for line in format!("playbook: child\n{FIND}{rest}").lines() {
            world.line(&format!("| {line}"));
        }
        world.line("publish child");
        Fleet::start_in(world, parent, &json!({}))
    }

    pub fn start_playbook(hosts: usize, text: &str, inputs: &Value) -> Fleet {
        Fleet::start_in(World::with_agents(hosts), text, inputs)
    }

    fn start_in(mut world: World, text: &str, inputs: &Value) -> Fleet {
        world.line(&format!("inputs {inputs}"));
        for line in text.lines() {
            world.line(&format!("| {line}"));
        }
        world.line("yaml p");
        world.line("start r p");
        Fleet {
            world,
            evidence: BTreeMap::new(),
        }
    }

    /// Stores a list as the evidence of RUN/STEP/HOST, and returns its `whole_list`. `size_bytes` overrides its size.
    pub fn store(&mut self, task: &str, entries: &[Value], size_bytes: Option<u64>) -> Value {
        let content: String = entries.iter().map(|entry| format!("{entry}\n")).collect();
        let (sha256, size_bytes) = (digest(&content), size_bytes.unwrap_or(content.len() as u64));
        let custody = Custody {
            sha256,
            size_bytes,
            agent: agent(task.rsplit('/').next().expect("a host")),
            path: b"action/list.jsonl".to_vec(),
            task: self.world.key(task).task,
            collected_at: Timestamp(self.world.now),
            changed_during_read: false,
            metadata: None,
            stored_at: None,
            nodes: vec![NodeId(1), NodeId(2)],
        };
        self.world
            .apply(Actor::Node(NodeId(1)), Command::Custody(Box::new(custody)));
        self.evidence.insert(sha256, content);
        json!({"sha256": sha256.to_string(), "size_bytes": size_bytes, "entries": entries.len(), "truncated": false})
    }

    /// Ends a task of `file.find`.
    pub fn report(&mut self, task: &str, whole_list: &Value) {
        let output = json!({"matches": files(SHOWN), "visited": 1, "errors": [], "truncated": true, "whole_list": whole_list});
        self.world.line(&format!("ended {task} succeeded {output}"));
    }

    pub fn find(&mut self, task: &str, count: usize) {
        let whole_list = self.store(task, &files(count), None);
        self.report(task, &whole_list);
    }

    /// Loads the list that was asked for last.
    pub fn load_last(&mut self) {
        let request = self.world.loads.pop().expect("a list is asked for");
        let loaded = request.parse(self.evidence[&request.id.sha256].as_bytes());
        self.world.tell_leader(Input::Loaded(request.id, loaded));
        self.world.line("tick 1000");
    }

    pub fn load_all(&mut self) {
        while !self.world.loads.is_empty() {
            self.load_last();
        }
    }

    pub fn fail_last(&mut self) {
        let request = self.world.loads.pop().expect("a list is asked for");
        let why = ListError::Unavailable("no node answered".into());
        self.world.tell_leader(Input::Loaded(request.id, Err(why)));
        self.world.settle();
    }

    pub fn run(&self) -> &Run {
        self.world.state.run(&RunId(uuid("r"))).expect("the run")
    }

    pub fn outputs(&self) -> &Value {
        self.run()
            .outputs
            .as_deref()
            .unwrap_or_else(|| panic!("the run goes on:\n{}", self.world.out))
    }

    /// The hosts on which a step has tasks.
    pub fn hosts(&self, step: &str) -> Vec<&str> {
        let step = self
            .world
            .state
            .step_number(&self.run().id, step)
            .expect("a step");
        self.run()
            .tasks(step, 0)
            .map(|task| task.agent.expect("a host").as_str())
            .collect()
    }

    pub fn why(&self) -> String {
        let now = Timestamp(self.world.now);
        engine::explain::explain(&self.world.state, self.run(), engine::explain::Subject::Run, now)
    }

    /// The run replays, and no list went through the log.
    pub fn check_log(&self) {
        let entries = self.world.log.iter().cloned();
        let log: Vec<_> = entries
            .map(|(index, at, envelope)| (index, Entry { at, envelope }.encode()))
            .collect();
        assert!(log.iter().all(|(_, bytes)| bytes.len() < 16 << 10));
        let load = |request: &ListRequest| request.parse(self.evidence[&request.id.sha256].as_bytes());
        engine::replay::replay(State::default(), &log, self.run(), &load).expect("the same decisions");
    }
}
