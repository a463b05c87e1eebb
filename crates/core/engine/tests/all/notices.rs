//! Signals, their budgets, and what becomes of their notices.

use catalogue::drill::Implant;
use catalogue::signal::{Level, SIGNALS_MAX, Signal};
use engine::command::notices::{Decision, NoticeCommand, Outcome, Question, Raised, Subject};
use engine::command::triage::{SettingsChange, TriageCommand};
use engine::id::RunId;
use engine::state::notices::{Notice, Status};
use engine::{Actor, Reply};

use crate::world::{World, agent, uuid};

const MINUTE_MS: u64 = 60_000;

struct Fleet {
    world: World,
    traces: usize,
}

fn signal(rule: &str, level: Level, likeness: u64) -> Signal {
    Signal {
        rule: rule.to_owned(),
        title: rule.to_owned(),
        level,
        time_ms: None,
        account: None,
        address: None,
        path: None,
        pid: None,
        container: None,
        likeness,
    }
}

impl Fleet {
    fn new(hosts: usize) -> Fleet {
        let mut world = World::with_agents(hosts);
        world.line("level 5");
        assert!(!world.state.is_noticing(), "an upgraded cluster stays as it was");
        let mut change = SettingsChange {
            is_on: Some(true),
            ..SettingsChange::default()
        };
        change.notices.get_or_insert_default().is_on = true;
        world.apply(
            Actor::Operator("alice".into()),
            TriageCommand::Configure(change).into(),
        );
        Fleet { world, traces: 0 }
    }

    fn submit(&mut self, command: NoticeCommand) {
        assert_eq!(self.world.apply(Actor::Leader, command.into()), Reply::Done);
    }

    fn raise(&mut self, host: usize, signals: Vec<Signal>) {
        self.submit(NoticeCommand::Raise(vec![Raised {
            host: agent(&format!("a{host}")),
            signals,
            left_out: 0,
        }]));
    }

    fn next(&self, later_ms: u64) -> Option<Subject> {
        self.world
            .state
            .next_to_follow(self.world.state.now().plus_ms(later_ms))
    }

    /// Traces all that the budgets allow now, several at once as a leader would. Returns the number of traces.
    fn trace_all(&mut self, outcome: Outcome) -> usize {
        let before = self.traces;
        loop {
            let mut runs = Vec::new();
            while let Some(subject) = self.next(0) {
                self.traces += 1;
                let run = RunId(uuid(&format!("t{}", self.traces)));
                self.submit(NoticeCommand::Follow(subject, run));
                runs.push(run);
            }
            if runs.is_empty() {
                return self.traces - before;
            }
            for run in runs {
                let summary = String::new();
                self.submit(NoticeCommand::Conclude {
                    attributions: Vec::new(),
                    run,
                    outcome,
                    summary,
                    late_hosts: Default::default(),
                });
            }
        }
    }

    fn notices(&self) -> Vec<&Notice> {
        self.world.state.notices().all().collect()
    }
}

#[test]
fn deployment_to_many_hosts_is_one_trace_and_high_signals_are_never_shared() {
    let mut fleet = Fleet::new(100);
    let deploy = |fleet: &mut Fleet, host| fleet.raise(host, vec![signal("new-startup", Level::Medium, 7)]);
    (0..60).for_each(|host| deploy(&mut fleet, host));
    assert_eq!(fleet.trace_all(Outcome::Explained), 1);
    (60..100).for_each(|host| deploy(&mut fleet, host));
    assert_eq!(
        (fleet.trace_all(Outcome::Explained), fleet.notices()[0].alike),
        (0, 99)
    );

    (0..3).for_each(|host| fleet.raise(host, vec![signal("wiped-log", Level::High, 8)]));
    assert_eq!(fleet.trace_all(Outcome::Explained), 3);
}

#[test]
fn drill_takes_only_the_signals_of_its_own_implant_on_its_own_host() {
    let mut fleet = Fleet::new(2);
    fleet.world.line(r#"library drill {"host":"a0"}"#);
    fleet.world.line("run r drill");
    let drill = RunId(uuid("r"));
    let of_run = |run: RunId| Signal {
        path: Some(
            Implant {
                run: &run.to_string(),
            }
            .path(),
        ),
        ..signal("hostile-command", Level::High, 1)
    };
    let others = vec![
        signal("new-login", Level::Medium, 2),
        of_run(RunId(uuid("other"))),
    ];
    fleet.raise(0, [others.clone(), vec![of_run(drill)]].concat());
    fleet.raise(1, vec![of_run(drill)]);
    assert_eq!(fleet.trace_all(Outcome::Intrusion), 3);

    let (drills, real): (Vec<&Notice>, Vec<&Notice>) = fleet
        .notices()
        .into_iter()
        .partition(|notice| notice.drill.is_some());
    assert_eq!(
        (drills.len(), &drills[0].host, &drills[0].signals),
        (1, &agent("a0"), &vec![of_run(drill)])
    );
    assert!(real.iter().any(|notice| notice.signals == others));
    let state = &fleet.world.state;
    assert_eq!(state.notices().tally(state.now()).intrusions, 2);
    let incident = state.incident_of_drill(drill, &agent("a0")).unwrap();
    assert_eq!(incident.attention.as_ref().unwrap().events_due, 0);
}

#[test]
fn intrusion_settles_no_signal_of_another_host() {
    let mut fleet = Fleet::new(3);
    (0..3).for_each(|host| fleet.raise(host, vec![signal("new-startup", Level::Medium, 7)]));
    assert_eq!(fleet.trace_all(Outcome::Intrusion), 3);
}

#[test]
fn flood_of_signals_hides_no_other_host_and_no_other_rule_and_is_counted() {
    let mut fleet = Fleet::new(2);
    for likeness in 0..40 {
        if likeness == 10 {
            fleet.raise(0, vec![signal("rare", Level::Medium, 100)]);
        }
        fleet.raise(0, vec![signal("flood", Level::Medium, likeness)]);
        fleet.trace_all(Outcome::Explained);
    }
    let notices = fleet.world.state.notices();
    let waiting = &notices.waiting().next().unwrap().1.signals;
    assert!(waiting.iter().any(|signal| signal.rule == "rare"));
    let not_followed = notices.tally(fleet.world.state.now()).not_followed;
    assert_eq!(
        (fleet.traces, waiting.len(), not_followed),
        (6, SIGNALS_MAX, 41 - 6 - 16)
    );
    assert_eq!(
        [0, 3 * MINUTE_MS].map(|ms| fleet.next(ms)),
        [None, Some(Subject::Host(agent("a0")))]
    );

    fleet.raise(1, vec![signal("quiet", Level::Low, 200)]);
    assert_eq!(fleet.next(3 * MINUTE_MS), Some(Subject::Host(agent("a1"))));
}

#[test]
fn flood_of_high_signals_hides_no_lower_one_of_another_rule() {
    let mut fleet = Fleet::new(1);
    fleet.world.line("level 6");
    fleet.raise(0, vec![signal("new-login", Level::Medium, 100)]);
    (0..40).for_each(|likeness| fleet.raise(0, vec![signal("flood", Level::High, likeness)]));
    fleet.trace_all(Outcome::Explained);
    assert_eq!(fleet.notices()[0].signals[0].rule, "new-login");
}

#[test]
fn flood_of_high_signals_hides_neither_of_two_visitors() {
    let mut fleet = Fleet::new(1);
    fleet.world.line("level 6");
    let logins = [(100, "203.0.113.1"), (101, "203.0.113.2")].map(|(likeness, address)| Signal {
        address: Some(address.to_owned()),
        ..signal("new-login", Level::Medium, likeness)
    });
    fleet.raise(0, logins.to_vec());
    (0..40).for_each(|likeness| fleet.raise(0, vec![signal("flood", Level::High, likeness)]));
    fleet.trace_all(Outcome::Explained);
    assert_eq!(fleet.notices()[0].signals[..2], logins);
}

#[test]
fn builds_on_many_hosts_delay_no_trace_of_a_quiet_host() {
    let mut fleet = Fleet::new(41);
    let mut likeness = 0..;
    let mut build = |fleet: &mut Fleet| {
        for host in 0..40 {
            fleet.raise(
                host,
                vec![signal(
                    "temporary-program",
                    Level::Medium,
                    likeness.next().unwrap(),
                )],
            );
        }
    };
    // First all builders wait within their budgets, and later beyond them.
    for (round, traces) in [(0, 41), (1, 41), (7, 1)] {
        for _ in 1..round {
            build(&mut fleet);
            fleet.trace_all(Outcome::Explained);
        }
        build(&mut fleet);
        fleet.raise(40, vec![signal("new-login", Level::Medium, u64::MAX - round)]);
        assert_eq!(fleet.next(0), Some(Subject::Host(agent("a40"))));
        assert_eq!(fleet.trace_all(Outcome::Explained), traces);
    }
}

#[test]
fn unread_notice_is_no_verdict_and_is_traced_when_its_host_is_back() {
    let mut fleet = Fleet::new(2);
    fleet.world.line("level 6");
    fleet.raise(0, vec![signal("new-login", Level::Medium, 7)]);
    assert_eq!(fleet.trace_all(Outcome::Unread), 1);
    fleet.raise(0, vec![signal("new-key", Level::Medium, 8)]);
    fleet.raise(1, vec![signal("new-login", Level::Medium, 7)]);
    assert_eq!(
        fleet.trace_all(Outcome::Unread),
        2,
        "an equal signal has shared no verdict"
    );
    let sizes = Vec::from_iter(
        fleet
            .notices()
            .iter()
            .map(|notice| (notice.status.clone(), notice.signals.len())),
    );
    assert_eq!(sizes, [(Status::Unread, 2), (Status::Unread, 1)]);
    assert_eq!(
        fleet.world.state.notices().tally(fleet.world.state.now()).unknown,
        0
    );

    fleet.world.line("detach a0 session=1");
    fleet.world.line("detach a1 session=2");
    fleet.world.line("snapshot");
    assert_eq!(fleet.next(600 * MINUTE_MS), None);
    fleet.world.now += 1;
    fleet.world.line("attach a0 session=3");
    assert_eq!(fleet.trace_all(Outcome::Intrusion), 1);
    assert_eq!(fleet.notices()[0].status, Status::Opening);
}

#[test]
fn notice_whose_trace_was_cancelled_waits_for_people() {
    let mut fleet = Fleet::new(1);
    fleet.world.line("level 6");
    fleet.raise(0, vec![signal("new-login", Level::Medium, 7)]);
    fleet.trace_all(Outcome::Cancelled);
    assert_eq!(
        (&fleet.notices()[0].status, fleet.next(600 * MINUTE_MS)),
        (&Status::Unread, None)
    );
    let escalate = NoticeCommand::Decide(1, Decision::Escalate);
    assert_eq!(
        fleet
            .world
            .apply(Actor::Operator("alice".into()), escalate.into()),
        Reply::Done
    );
}

#[test]
fn host_with_unexplained_signals_gets_the_budget_of_high_ones() {
    let mut fleet = Fleet::new(1);
    for likeness in 0..20 {
        fleet.raise(0, vec![signal("new-login", Level::Medium, likeness)]);
        fleet.trace_all(Outcome::Unknown);
    }
    assert_eq!(
        (fleet.traces, fleet.next(MINUTE_MS)),
        (12, Some(Subject::Host(agent("a0"))))
    );
}

#[test]
fn unknown_notice_gains_weight_and_is_traced_again_until_somebody_decides() {
    let mut fleet = Fleet::new(1);
    for (rule, level, weight) in [("new-login", Level::Medium, 2), ("wiped-log", Level::High, 6)] {
        fleet.raise(0, vec![signal(rule, level, 1)]);
        fleet.trace_all(Outcome::UnknownVisitor);
        assert_eq!(
            Vec::from_iter(fleet.notices().iter().map(|notice| notice.weight())),
            [weight]
        );
    }
    assert_eq!(fleet.next(MINUTE_MS), Some(Subject::Notice(1)));
    fleet.world.line("snapshot");
    let dismiss = NoticeCommand::Decide(1, Decision::Dismiss("ours".to_owned()));
    assert_eq!(
        fleet.world.apply(Actor::Operator("alice".into()), dismiss.into()),
        Reply::Done
    );
    assert_eq!(fleet.next(MINUTE_MS), None);
}

#[test]
fn colleagues_answer_covers_only_the_notice_that_they_were_asked_about() {
    for (is_theirs, is_dismissed, is_opening) in [
        (Some(true), true, false),
        (Some(false), false, true),
        (None, false, false),
    ] {
        let mut fleet = Fleet::new(1);
        fleet.raise(0, vec![signal("new-login", Level::Medium, 1)]);
        fleet.trace_all(Outcome::Unknown);
        let question = Question {
            run: RunId(uuid("ask")),
            account: "ann".to_owned(),
            address: None,
            about: None,
        };
        fleet.submit(NoticeCommand::Ask(1, question));
        fleet.raise(0, vec![signal("new-key", Level::Medium, 2)]);
        fleet.trace_all(Outcome::Unknown);
        fleet.submit(NoticeCommand::Answered(1, is_theirs));
        let [asked, later] = [0, 1].map(|at| &fleet.notices()[at].status);
        assert_eq!(
            (
                matches!(asked, Status::Dismissed { .. }),
                *asked == Status::Opening,
                later
            ),
            (is_dismissed, is_opening, &Status::Unknown)
        );
    }
}

#[test]
fn signals_of_a_predecessor_stay_unread_and_are_never_traced_on_its_successor() {
    let mut fleet = Fleet::new(2);
    fleet.world.line("level 6");
    fleet.raise(0, vec![signal("wiped-log", Level::High, 1)]);
    let session = fleet
        .world
        .state
        .agent(&agent("a0"))
        .unwrap()
        .session
        .clone()
        .unwrap();
    fleet.world.line(&format!(
        "detach a0 node={} session={}",
        session.node.0, session.session
    ));
    fleet.world.line("confirm a1 replace=a0");
    fleet.world.line("attach a0 session=100");
    assert_eq!(fleet.next(60 * MINUTE_MS), None);

    fleet.raise(0, vec![signal("new-startup", Level::Medium, 2)]);
    assert_eq!(fleet.trace_all(Outcome::Explained), 1);
    let verdicts = Vec::from_iter(
        fleet
            .notices()
            .iter()
            .map(|notice| (&*notice.signals[0].rule, &notice.status)),
    );
    assert_eq!(
        verdicts,
        [
            ("wiped-log", &Status::Unread),
            ("new-startup", &Status::Explained)
        ]
    );
}
