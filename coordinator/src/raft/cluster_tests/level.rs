//! The feature level in whole clusters.

use super::*;

/// A command of the top level that changes nothing once the cluster is there.
const NEW: Command = Command::RaiseLevel { to: FEATURE_LEVEL };

impl World {
    fn level(&self, id: u64) -> u32 {
        let replica = self.nodes[&id].replica.as_ref().unwrap();
        replica.state().read().feature_level()
    }

    fn restart(&mut self, id: u64, is_held: bool) {
        self.held.retain(|held| *held != id);
        self.held.extend(is_held.then_some(id));
        self.crash(id);
        self.start(id);
    }

    /// Lets time pass, and returns why the leader then refuses a new command without appending it.
    fn held_back(&mut self) -> String {
        (0..200).for_each(|_| self.round());
        let leader = self.await_leader();
        let last_index = |world: &World| world.nodes[&leader].replica.as_ref().unwrap().last_index();
        let before = last_index(self);
        let proposal = self.propose_command(leader, NEW);
        assert_eq!((last_index(self), self.level(leader)), (before, FIRST_LEVEL));
        match &self.refused[&proposal] {
            Refused::Level(why) => why.clone(),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn level_of_a_new_cluster_rises_with_its_first_entry() {
    let mut world = World::new(3, 1_000);
    let leader = world.await_leader();
    let early = world.propose_command(leader, NEW);
    assert_eq!(world.refused[&early], Refused::Busy);
    world.found();
    world.settle();
    assert_eq!([1, 2, 3].map(|id| world.level(id)), [FEATURE_LEVEL; 3]);
    let late = world.propose_command(leader, NEW);
    world.settle();
    assert!(world.committed.contains_key(&late));
}

#[test]
fn level_waits_for_held_and_silent_members_and_learners() {
    let mut world = World::new(3, 1_000);
    world.restart(3, true);
    world.found();
    assert!(world.held_back().contains("because node 3 offers level 1"));

    // The last offer of node 2 was high enough, but it may come back with less.
    world.crash(2);
    world.held_back();
    world.restart(3, false);
    assert!(world.held_back().contains("because node 2 does not answer"));

    world.held.insert(4);
    world.add(4, None);
    world.change(Change::AddLearner(4));
    world.start(2);
    assert!(world.held_back().contains("because node 4 offers level 1"));

    world.restart(4, false);
    world.until("the top level", |w| {
        (1..=4).all(|id| w.level(id) == FEATURE_LEVEL)
    });
}

#[test]
fn level_above_the_offer_stops_a_start_and_a_join() {
    let mut world = World::new(1, 2);
    world.found();
    world.commit(5);
    let is_refusal = |halt: Option<Halt>| {
        matches!(
            halt,
            Some(Halt::Level {
                cluster: FEATURE_LEVEL,
                offered: FIRST_LEVEL
            })
        )
    };

    world.held.insert(2);
    world.add(2, None);
    let change = Change::AddLearner(2);
    world.cut.insert(2);
    world.change(change);
    (0..2).for_each(|_| world.step(1, Input::Tick));
    let first = Input::Message(world.network.pop_front().unwrap());
    let joiner = world.nodes.get_mut(&2).unwrap().replica.as_mut().unwrap();
    assert!(is_refusal(joiner.step(first).err()));

    let node = world.nodes.get_mut(&1).unwrap();
    let boot = Boot::load(&mut node.log, node.checkpoint.clone()).unwrap();
    let config = ReplicaConfig {
        feature_level: FIRST_LEVEL,
        ..ReplicaConfig::new(1, 2)
    };
    assert!(is_refusal(Replica::new(config, boot).err()));
}
