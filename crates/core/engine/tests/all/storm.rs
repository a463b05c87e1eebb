//! 100,000 events at once: everything is counted, what is kept is bounded, and the log has numbers for what was seen.

use crate::world::World;
use engine::command::{Command, TakeEvents};
use engine::events::{Event, Listeners, match_triggers, read};
use engine::id::RunId;
use engine::limits::{EVENTS_MAX, FIRINGS_MAX, TRIGGER_SEEN_MAX, WINDOW_KEYS_MAX};
use engine::plan::CompiledPlaybooks;
use engine::plan::firing::FiringRequest;
use engine::state::events::triggers::Trigger;
use engine::{Actor, Refusal, Reply, Timestamp};

const STORM: usize = 100_000;

fn published(triggers: &str) -> World {
    let mut world = World::new();
    world.lead(false);
    for line in ["bootstrap", "| playbook: p", "| version: 1"] {
        world.line(line);
    }
    world.line(&format!("| triggers: [{triggers}]"));
    world.line("| steps: {sum: {decide: [{else: {}}]}}");
    world.line("publish");
    world
}

fn event(n: usize, key: &str) -> Event {
    let text = format!("{{\"class_uid\":3002,\"number\":{n},\"device\":{{\"uid\":\"{key}\"}}}}");
    read(&text, None).expect("an event")
}

/// Sends events as a node does; the bytes of the log that they cost.
fn send(world: &mut World, events: &[Event]) -> (usize, Reply) {
    let Some(command) = match_triggers(&world.state, Timestamp(world.now), events).command else {
        return (0, Reply::Done);
    };
    let command = Command::Events(Box::new(command));
    let reply = world.apply(Actor::Operator("siem".into()), command);
    let (_, _, envelope) = world.log.last().expect("an entry");
    (envelope.encode().len(), reply)
}

fn trigger(world: &World) -> &Trigger {
    world.state.triggers().iter().next().expect("a trigger")
}

#[test]
fn a_storm_of_one_key_starts_one_run_for_each_key_and_costs_little() {
    let mut world = published("{event: authentication, dedupe: {key: '${event.device.uid}', window: 1h}}");
    // Of 1,000 devices one in a hundred events is of another one.
    let key = |n: usize| match n % 100 {
        0 => format!("d{}", n / 100),
        _ => "loud".to_owned(),
    };
    let mut bytes = 0;
    for batch in (0..STORM).collect::<Vec<_>>().chunks(EVENTS_MAX) {
        let events: Vec<_> = batch.iter().map(|&n| event(n, &key(n))).collect();
        bytes += send(&mut world, &events).0;
    }
    let counts = trigger(&world).counts;
    assert_eq!(counts.matched, STORM as u64, "each is counted");
    assert_eq!(world.state.triggers().firings().count(), 1_001);
    assert_eq!(counts.deduplicated, STORM as u64 - 1_001);
    assert!(bytes < 500_000, "{bytes} bytes of log for {STORM} events");
    world.state.check();
    world.lead(true);
    assert_eq!(trigger(&world).counts.fired, 1_001, "each firing becomes a run");
    assert_eq!(world.state.triggers().firings().count(), 0);
}

#[test]
fn a_storm_of_other_keys_waits_for_room_and_nothing_that_was_taken_is_lost() {
    let mut world = published("{event: authentication, dedupe: {key: '${event.device.uid}', window: 1h}}");
    let (mut taken, mut refused) = (0, 0);
    for batch in (0..STORM).collect::<Vec<_>>().chunks(EVENTS_MAX) {
        let events: Vec<_> = batch.iter().map(|&n| event(n, &format!("d{n}"))).collect();
        match send(&mut world, &events).1 {
            Reply::Events { fired, .. } => taken += fired,
            Reply::Refused(Refusal::Full(_)) => refused += 1,
            other => panic!("{other:?}"),
        }
    }
    let waiting = world.state.triggers().firings().count();
    assert_eq!(waiting, taken as usize);
    assert!(
        waiting <= FIRINGS_MAX && waiting > FIRINGS_MAX - EVENTS_MAX,
        "{waiting}"
    );
    assert!(refused > 0, "the sender is told to wait");
    assert_eq!(
        trigger(&world).counts.matched,
        u64::from(taken),
        "what is refused counts for nothing"
    );
    world.state.check();
}

#[test]
fn what_a_threshold_counts_and_remembers_is_bounded() {
    let mut world = published(
        "{threshold: {event: authentication, by: event.device.uid, at_least: 2, within: 1h}, dedupe: {key: '${group.key}', window: 31d}}",
    );
    for batch in (0..STORM).collect::<Vec<_>>().chunks(EVENTS_MAX) {
        let events: Vec<_> = batch.iter().map(|&n| event(n, &format!("d{n}"))).collect();
        send(&mut world, &events);
    }
    let counts = trigger(&world).counts;
    assert_eq!(trigger(&world).keys().1, WINDOW_KEYS_MAX);
    assert_eq!(
        counts.evicted,
        (STORM - WINDOW_KEYS_MAX) as u64,
        "who made room is counted"
    );
    // The newest are still counted.
    send(&mut world, &[event(0, &format!("d{}", STORM - 1))]);
    assert_eq!(world.state.triggers().firings().count(), 1);
    assert!(trigger(&world).keys().0 <= TRIGGER_SEEN_MAX);
    world.state.check();
}

#[test]
fn events_that_were_weighed_before_something_else_listened_are_not_taken() {
    let mut world = published("{event: authentication}");
    let early = match_triggers(&world.state, Timestamp(world.now), &[event(1, "a")]).command;
    for line in [
        "| playbook: q",
        "| version: 1",
        "| triggers: [{event: authentication}]",
        "| steps: {sum: {decide: [{else: {}}]}}",
        "publish",
    ] {
        world.line(line);
    }
    let command = |taken: TakeEvents| Command::Events(Box::new(taken));
    let reply = world.apply(
        Actor::Operator("siem".into()),
        command(early.expect("one listens")),
    );
    assert_eq!(reply, Reply::Refused(Refusal::Stale));
    let late = match_triggers(&world.state, Timestamp(world.now), &[event(1, "a")]).command;
    let reply = world.apply(Actor::Operator("siem".into()), command(late.expect("two listen")));
    assert!(matches!(reply, Reply::Events { fired: 2, .. }), "{reply:?}");
}

#[test]
fn many_that_listen_and_start_nothing_take_no_room() {
    let thresholds: Vec<String> = (1..=21)
        .map(|within| {
            format!("{{threshold: {{event: authentication, by: event.number, at_least: 1000, within: {within}m}}}}")
        })
        .collect();
    let mut world = published(&thresholds.join(", "));
    let events: Vec<_> = (0..EVENTS_MAX).map(|n| event(n, "a")).collect();
    let (_, reply) = send(&mut world, &events);
    assert!(matches!(reply, Reply::Events { fired: 0, .. }), "{reply:?}");
    let counts = world
        .state
        .triggers()
        .iter()
        .map(|trigger| trigger.counts.matched);
    assert_eq!(
        counts.sum::<u64>(),
        21 * EVENTS_MAX as u64,
        "each of them counts each event"
    );
    world.state.check();
}

#[test]
fn who_asks_may_stop_and_what_was_seen_meanwhile_is_not_taken_again() {
    let mut world = published(
        "{event: authentication, dedupe: {key: '${event.device.uid}', window: 1h}}, {event: authentication, when: event.number > 1}",
    );
    let events = [event(1, "a"), event(2, "b")];
    let listeners = Listeners::to(&world.state, &events, None);
    let mut asked = 0;
    let stopped = listeners.ask(&events, |_| {
        asked += 1;
        if asked > 3 { Err("no time left") } else { Ok(()) }
    });
    assert_eq!(stopped.expect_err("it is stopped"), "no time left");
    assert_eq!(asked, 4, "before each condition, within an event too");
    let asked = listeners
        .ask(&events, |_| Ok::<_, ()>(()))
        .expect("all are asked");
    // Another node takes the first meanwhile.
    send(&mut world, &events[..1]);
    let matched_events = asked.drop_duplicates(&world.state, Timestamp(world.now));
    let matched: Vec<_> = matched_events
        .matched
        .iter()
        .map(|matched| (matched.triggers, matched.deduplicated))
        .collect();
    assert_eq!(matched, [(1, 1), (2, 0)]);
    let taken = matched_events.command.expect("one is new");
    assert_eq!((taken.events.len(), taken.deduplicated.len()), (1, 1));
}

#[test]
fn the_firings_of_a_playbook_share_one_compilation() {
    let mut world = published("{event: authentication}");
    send(&mut world, &[event(1, "a"), event(2, "b")]);
    let (state, playbooks) = (&world.state, CompiledPlaybooks::default());
    let manifests = Vec::from_iter(state.triggers().firings().map(|firing| {
        let asked = FiringRequest::of(state, firing.id).expect("it waits");
        let bound = asked.and_then(|asked| asked.bind(&playbooks)).expect("inputs");
        let (view, run) = (bound.cluster_view(state), RunId(uuid::Uuid::nil()));
        bound
            .make_plan(&view, run)
            .expect("a run")
            .manifest
            .expect("a manifest")
    }));
    assert!(std::sync::Arc::ptr_eq(&manifests[0], &manifests[1]));
}

/// Firings that wait for a leader, each with the hosts of its event.
fn outbreak(level: u32, limits: &str, alerts: &[&[&str]]) -> World {
    let mut world = World::with_agents(4);
    world.lead(false);
    world.apply(Actor::Leader, Command::RaiseLevel { to: level });
    for line in [
        "| playbook: p",
        "| version: 1",
        "| triggers: [{event: authentication}]",
        "| inputs: {hosts: {type: list<host>, from: '${event.unmapped.hosts}'}}",
        &format!("| limits: {{{limits}}}"),
        "| targets: {named: {hosts: '${inputs.hosts}'}}",
        "| steps: {look: {do: host.info, targets: named}}",
        "publish",
    ] {
        world.line(line);
    }
    let alert = |hosts| serde_json::json!({"class_uid": 3002, "unmapped": {"hosts": hosts}}).to_string();
    let events = alerts
        .iter()
        .map(|hosts| read(&alert(hosts), None).expect("an event"));
    send(&mut world, &Vec::from_iter(events));
    world
}

fn batches(world: &World) -> Vec<&Vec<engine::command::Fired>> {
    let batches = world
        .log
        .iter()
        .filter_map(|(_, _, envelope)| match &envelope.command {
            Command::Firings(batch) => Some(batch),
            _ => None,
        });
    batches.collect()
}

#[test]
fn firings_share_entries_and_their_manifest() {
    let mut world = outbreak(3, "timeout: 1h", &[&["a0"][..]; 300]);
    world.lead(true);
    assert_eq!((world.state.runs_active(), batches(&world).len()), (300, 3));
    for batch in batches(&world) {
        let manifests = batch.iter().filter_map(|fired| fired.start()?.manifest.as_ref());
        assert_eq!(manifests.count(), 1);
    }
    world.state.check();
}

#[test]
fn firings_in_batches_end_as_they_do_one_at_a_time() {
    let alerts: &[&[&str]] = &[&["printer"], &["a0"], &["a0", "a1"], &["a1"], &["a2"], &["a3"]];
    for (limits, runs) in [
        ("lock: {each: '${inputs.hosts}', on_conflict: drop_item}", 4),
        ("lock: {each: '${inputs.hosts}'}", 4),
        ("concurrency: {max: 2, on_conflict: drop}", 2),
    ] {
        let [single, batched] = [2, 3].map(|level| {
            let mut world = outbreak(level, limits, alerts);
            world.lead(true);
            assert_eq!(batches(&world).is_empty(), level == 2);
            let runs = world.state.active_runs().map(|run| (run.id, run.plan_hash));
            (Vec::from_iter(runs), trigger(&world).counts)
        });
        assert_eq!(single.0.len(), runs, "{limits}");
        assert_eq!(single, batched, "{limits}");
    }
}

#[test]
fn firings_after_a_refused_one_stay_pending_and_none_starts_twice() {
    let [mut drafting, mut world] =
        [3, 3].map(|level| outbreak(level, "timeout: 1h", &[&["a0"], &["a1"], &["a2"]]));
    drafting.lead(true);
    let batch = Command::Firings(batches(&drafting)[0].clone());
    let (agent, reason) = ("a1".parse().expect("an id"), "stolen".to_owned());
    world.apply(
        Actor::Operator("alice".into()),
        Command::RevokeAgent { agent, reason },
    );
    assert_eq!(world.apply(Actor::Leader, batch.clone()), Reply::Done);
    assert!(matches!(world.apply(Actor::Leader, batch), Reply::Refused(_)));
    assert_eq!(world.state.triggers().firings().count(), 2);
    world.lead(true);
    assert_eq!(
        (world.state.runs_active(), trigger(&world).counts.refused),
        (2, 1)
    );
}

#[test]
fn start_omits_its_manifest_only_if_every_member_can_find_it() {
    for (level, needed) in [(2, [1, 1]), (3, [1, 3])] {
        let mut world = outbreak(level, "timeout: 1h", &[&["a0"], &["a1"]]);
        for (firing, needed) in (1_u64..).zip(needed) {
            let run = RunId(uuid::Uuid::from_u128(firing.into()));
            let start = engine::plan::firing::fired(&world.state, firing, run).expect("it waits");
            let mut command = Command::StartRun(Box::new(start.expect("a run")));
            command.omit_stored_manifest(&world.state);
            assert_eq!(command.feature_level(), needed);
            assert_eq!(world.apply(Actor::Leader, command), Reply::RunStarted { run });
        }
    }
}

#[test]
fn firings_rely_on_the_locks_of_their_batch_only_if_those_are_taken() {
    let limits = "max_targets: 2, lock: {each: '${inputs.hosts}', on_conflict: drop_item}";
    let alerts: &[&[&str]] = &[&["a0", "a1"], &["a1"], &["a0", "a1", "a2"], &["a0"]];
    let [mut drafting, mut world] = [3, 3].map(|level| outbreak(level, limits, alerts));
    drafting.lead(true);
    let batch = batches(&drafting)[0].clone();
    assert_eq!((batch.len(), drafting.state.runs_active()), (4, 2));
    // Another run takes a0 first, so nothing locks a1.
    let rival = engine::plan::firing::fired(&world.state, 4, RunId(uuid::Uuid::nil())).expect("it waits");
    world.apply(Actor::Leader, Command::StartRun(Box::new(rival.expect("a run"))));
    world.apply(Actor::Leader, Command::Firings(batch));
    world.lead(true);
    assert_eq!(world.state.runs_active(), 3);
}
