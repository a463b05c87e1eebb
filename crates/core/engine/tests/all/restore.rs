//! A cluster that is founded from a backup repeats nothing, and its hosts come back.

#![allow(
    clippy::disallowed_methods,
    reason = "the test reads scripts; what it tests does not"
)]

use engine::command::NodeInfo;
use engine::command::incidents::{IncidentCommand, IncidentId, Ticket};
use engine::id::{Digest, NodeId};
use engine::state::cluster::restore::{Interrupted, Restore};
use engine::{Actor, Command, State, Timestamp};

use crate::world::World;

const HOUR_MS: u64 = 3_600_000;

/// A world with the restored state, an hour later. Its one member is node 101.
pub fn restore(lost: &World) -> (World, Interrupted) {
    let node = NodeId(lost.state.highest_node().0.max(100) + 1);
    let mut world = World::new();
    world.now = lost.now + HOUR_MS;
    world.state = lost.state.clone();
    let interrupted = world.state.restore(&Restore {
        cluster: uuid::Uuid::from_u128(7),
        nodes: &[NodeInfo {
            node,
            name: "new".into(),
            peer_endpoint: "new:7402".into(),
            agent_endpoint: "new:7401".into(),
            operator_endpoint: "new:7400".into(),
            enroll_endpoint: "new:7403".into(),
        }],
        at: Timestamp(world.now),
        holders: &|sha256| Vec::from_iter(lost.state.held().any(|file| file.0 == sha256).then_some(node)),
        backup: Digest([1; 32]),
    });
    world.state.check();
    play(&mut world, &["leader off", "leader on"]);
    (world, interrupted.unwrap())
}

/// Returns the output of these lines.
fn play(world: &mut World, lines: &[&str]) -> String {
    world.out.clear();
    lines.iter().for_each(|line| world.line(line));
    world.out.clone()
}

#[track_caller]
fn says(world: &mut World, line: &str, words: &str) {
    let out = play(world, &[line]);
    assert!(out.contains(words), "{out}");
}

/// Whether the agent gets a session with this key.
fn attaches(world: &mut World, agent: &str, key: &str) -> bool {
    let session = world.state.applied_index() % 1_000 + 1;
    let line = format!("attach {agent} node=101 session={session} key={key} life=later mark=ahead gives=m9");
    !play(world, &[&line]).contains("not taken")
}

/// a0 keeps marks, and a1 is an agent of version 0.1.0.
fn fleet() -> World {
    let mut world = World::with_agents(2);
    world.line("attach a0 node=1 session=9 key=k0 life=first gives=m1");
    world
}

#[test]
fn restore_moves_a_pack_to_the_new_members() {
    let mut lost = World::with_agents(1);
    let playbook = "| {playbook: p, version: 1, targets: {hosts: {select: 'true'}}, steps: {s: {do: host.info, targets: hosts}}}";
    play(
        &mut lost,
        &[
            "level 3",
            playbook,
            "yaml p",
            "start r p",
            "shared r/s/a0 list pack=pack lists=list",
        ],
    );
    let [list, pack] = ["list", "pack"].map(crate::world::digest);
    let state = restore(&lost).0.state;
    assert_eq!(Vec::from_iter(state.held()), [(&pack, 9, &[NodeId(101)][..])]);
    assert_eq!(state.pack_of(&list), Some(pack));
}

#[test]
fn restore_leaves_nothing_to_do_at_any_point_of_the_scripts() {
    let mut ended = 0;
    for script in [
        "scripts/ask",
        "scripts/calls",
        "scripts/children",
        "scripts/follow",
        "scripts/gates",
        "scripts/groups",
        "scripts/pause_resume",
        "scripts/probes",
        "scripts/triggered",
        "scripts/undo",
        "scripts/undo_by_host",
        "scripts/waits",
        "access/policy",
        "access/signatures",
        "access/stop",
    ] {
        let text =
            std::fs::read_to_string(format!("{}/tests/{script}.txt", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let (mut lost, mut seen_index) = (World::new(), 0);
        for line in text.lines().filter_map(|line| line.strip_prefix("> ")) {
            lost.line(line);
            let is_new = std::mem::replace(&mut seen_index, lost.state.applied_index()) != seen_index;
            if !is_new || lost.state.runs_active() == 0 {
                continue;
            }
            let (world, interrupted) = restore(&lost);
            let state = &world.state;
            assert_eq!(
                interrupted.runs.len(),
                lost.state.runs_active(),
                "{script}: {line}"
            );
            assert_eq!(
                (state.runs_active(), state.next_deadline()),
                (0, None),
                "{script}: {line}"
            );
            assert!(
                state
                    .agents()
                    .all(|agent| agent.tasks_open() == 0 && !agent.is_online())
            );
            assert!(
                state
                    .approvals_newest_first()
                    .all(|asked| asked.status.is_end() || asked.is_review())
            );
            assert!(
                world.log.is_empty(),
                "{script}: {line}: the leader proposed {:?}",
                world.log
            );
            ended += interrupted.runs.len();
        }
    }
    assert!(ended > 500, "{ended}");
}

#[test]
fn restore_ends_open_tasks_unknown_and_refuses_to_repeat_or_undo_them() {
    let mut lost = fleet();
    play(
        &mut lost,
        &[
            "playbook p",
            "step cut action=host.isolate | with mode \"network\" | with ttl \"1h\"",
            "run done p",
            "ended done/cut/0 succeeded",
            "ended done/cut/1 failed",
            "revoke-agent a1",
            "token u uses=1 ttl=100000",
            "enroll u key=k2 host=away",
            "run r p",
        ],
    );
    let (mut world, _) = restore(&lost);
    assert!(world.state.applied_index() > lost.state.applied_index() + HOUR_MS * 1_000);
    let run = world
        .state
        .runs_newest_first()
        .find(|run| run.ended_at > Some(lost.state.now()))
        .unwrap();
    let statuses: Vec<_> = run.tasks(0, 0).map(|task| task.status()).collect();
    assert_eq!(
        (run.status.as_str(), statuses),
        ("failed", vec!["unknown", "unknown"])
    );

    says(&mut world, "retry r", "stopped");
    play(&mut world, &["lift-stop"]);
    says(
        &mut world,
        "retry r unknown=1",
        "from before the cluster was restored",
    );
    says(&mut world, "retry done", "from before the cluster was restored");
    says(&mut world, "rollback r", "what it did is not known");
    // The task of the host that was away was never handed out in the backup.
    assert!(!play(&mut world, &["settle r/cut/1 succeeded"]).contains("refused"));

    // A run that had ended can be rolled back, and that rollback retried.
    play(&mut world, &["come-back a0 current=k0 next=n0 life=later"]);
    assert!(attaches(&mut world, "a0", "n0"));
    let out = play(
        &mut world,
        &["rollback done", "ended done/undo-cut/0 failed", "retry done"],
    );
    assert!(out.contains("undo-cut/0#2") && !out.contains("refused"), "{out}");
}

#[test]
fn restore_makes_agents_renew_their_keys_and_raises_no_alarm() {
    let (mut world, _) = restore(&fleet());
    assert!(
        !attaches(&mut world, "a0", "k0"),
        "the lost cluster knows this key"
    );
    // An agent of version 0.1.0 cannot renew without a session.
    assert!(attaches(&mut world, "a1", "k1"));

    let (mut world, _) = restore(&fleet());
    says(
        &mut world,
        "come-back a0 current=k0 next=n0 life=later mark=ahead",
        "enrolled a0",
    );
    assert!(attaches(&mut world, "a0", "n0"));
    let now = world.state.now();
    assert!(
        world
            .state
            .agents()
            .all(|agent| agent.alarms(now).is_empty() && agent.copied().is_none())
    );
}

#[test]
fn restore_accepts_a_key_from_after_the_backup_once() {
    let mut lost = fleet();
    lost.line("revoke-agent a1");
    let (mut world, _) = restore(&lost);
    let (before, after) = (lost.now - 61_000, lost.now + 1);
    let renewal = |agent: &str, key: &str, at_ms: u64| {
        format!("come-back {agent} current={key} next=after-{key} life={key} issued={at_ms}")
    };
    says(&mut world, &renewal("a0", "stale", before), "not renewed");
    says(&mut world, &renewal("a0", "k1", after), "not renewed");
    says(&mut world, &renewal("a1", "newer", after), "denied");
    says(&mut world, &renewal("a0", "newer", after), "enrolled a0");
    assert!(attaches(&mut world, "a0", "after-newer"));
    says(&mut world, &renewal("a0", "other", after), "not renewed");
    says(&mut world, &renewal("a0", "k0", after), "not renewed");

    // Hosts that were enrolled between the backup and the restore.
    says(&mut world, &renewal("early", "e", before), "refused");
    says(&mut world, &renewal("late", "l", after + 2 * HOUR_MS), "refused");
    says(&mut world, &renewal("joined", "j", after), "enrolled joined");
    assert!(world.state.agent(&"joined".parse().unwrap()).unwrap().unconfirmed);
    world.now += 30 * 24 * HOUR_MS;
    says(&mut world, &renewal("slow", "s", after), "refused");
    // A cluster that was never restored takes no certificate for a record.
    says(&mut lost, &renewal("joined", "j", after), "refused");
    says(&mut lost, &renewal("a0", "newer", after), "not renewed");
}

#[test]
fn restore_drops_firings_and_counted_events_and_revokes_tokens() {
    let mut lost = fleet();
    let event = r#"events {"class_uid":3002,"status_id":2}"#;
    play(
        &mut lost,
        &[
            "token spare uses=1 ttl=100000",
            "| playbook: logins",
            "| version: 1",
            "| triggers:",
            "|   - {event: authentication}",
            "|   - threshold: {event: authentication, by: event.status_id, at_least: 2, within: 3h}",
            "| steps:",
            "|   sum: {decide: [{else: {n: 1}}]}",
            "publish",
            "leader off",
            event,
        ],
    );
    let (mut world, interrupted) = restore(&lost);
    assert_eq!((interrupted.firings, interrupted.tokens), (1, 1));
    play(&mut world, &["lift-stop"]);
    assert_eq!(world.state.runs_newest_first().count(), 0);
    says(&mut world, event, "fired 1,");
    says(&mut world, "enroll spare key=k9 host=a9", "revoked");
}

#[test]
fn restore_sends_nothing_to_tickets_again() {
    let mut lost = fleet();
    play(
        &mut lost,
        &[
            "playbook p",
            "step look action=host.info",
            "run r p",
            r#"incident-open r one {"connection":"itsm"}"#,
            r#"incident-open r two {"connection":"itsm"} item=1"#,
        ],
    );
    let ticket = Ticket {
        id: "T-1".into(),
        url: None,
        entries: 1,
    };
    lost.apply(
        Actor::Leader,
        Command::Incident(Box::new(IncidentCommand::Mirrored(IncidentId(1), ticket))),
    );
    lost.line(r#"incident-change 1 {"note":"later"}"#);
    let behind = |state: &State| state.incidents().with_mirror_behind().count();
    assert_eq!(behind(&lost.state), 2);

    let (mut world, interrupted) = restore(&lost);
    assert_eq!((interrupted.tickets, behind(&world.state)), (2, 0));
    world.line(r#"incident-change 1 {"note":"new"}"#);
    assert_eq!(behind(&world.state), 1);
}

#[test]
fn restore_names_the_mutes_that_it_brings_back() {
    let mut lost = World::with_agents(0);
    play(&mut lost, &["level 4", "mute host=web"]);
    let (_, interrupted) = restore(&lost);
    assert!(matches!(&interrupted.mutes[..], [only] if only.starts_with("mute 1 by alice (host web,")));
}

#[test]
fn restore_pauses_retention_also_for_a_backup_of_an_older_level() {
    for level in ["level 2", "level 3"] {
        let mut lost = fleet();
        lost.line(level);
        let (mut world, _) = restore(&lost);
        play(&mut world, &["level 3", "lift-stop"]);
        says(&mut world, "expire", "the legal holds since the backup are lost");
    }
}

#[test]
fn rollback_after_each_restore_has_steps_that_no_host_has_seen() {
    let mut lost = fleet();
    let step = "step cut action=host.isolate | with mode \"network\" | with ttl \"1h\"";
    play(
        &mut lost,
        &[
            "level 3",
            "playbook p",
            step,
            "run r p",
            "ended r/cut/0 succeeded",
            "ended r/cut/1 succeeded",
        ],
    );
    let (first, _) = restore(&lost);
    lost.now += 1_000;
    let (second, _) = restore(&lost);
    let names = [lost, first, second].map(|mut world| {
        play(&mut world, &["lift-stop", "rollback r"]);
        let run = world.state.runs_newest_first().next().unwrap();
        run.undo.steps[0].declared.name.clone()
    });
    assert_eq!(names[0], "undo-cut");
    assert_eq!(std::collections::BTreeSet::from(names).len(), 3);
}
