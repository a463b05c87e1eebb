//! When a session acknowledges reports.

use engine::Timestamp;
use engine::id::RunId;
use engine::leader::Now;

use super::*;
use crate::attempt::NamedAttempt;
use crate::config;
use crate::hub::core::updates::Update;

/// A node with an empty state, at this time in milliseconds.
struct At(u64);

impl Node for At {
    fn local<R>(&self, read: impl FnOnce(&State) -> R) -> R {
        read(&State::default())
    }

    fn has_lease(&self) -> bool {
        true
    }

    fn is_stale(&self) -> bool {
        false
    }

    fn now(&self) -> Now {
        Now {
            monotonic_ms: self.0,
            cluster_time: self.date(),
        }
    }

    fn date(&self) -> Timestamp {
        Timestamp(self.0)
    }

    fn name(&self) -> &'static str {
        "c1"
    }

    fn settings(&self) -> &config::Agents {
        unreachable!("no message of the agent is handled")
    }
}

fn attached() -> Session {
    let caller = Caller {
        agent: "web-1".parse().unwrap(),
        trust_domain: String::new(),
        key: Digest::default(),
        addr: "127.0.0.1:1".parse().unwrap(),
        certified_until_ms: None,
    };
    Session {
        stage: Stage::Attached(Outbox::default()),
        ..Session::new(caller, String::new(), &At(0))
    }
}

fn answer(refused: Option<&str>) -> Update {
    let attempt = NamedAttempt {
        run: RunId(uuid::Uuid::nil()),
        step: "s".to_owned(),
        item: 0,
        attempt: 1,
        token: 1,
    };
    Update::Answer(Answer::Report {
        attempt,
        is_started: false,
        refused: refused.map(str::to_owned),
    })
}

/// What the session sends after an update.
fn after(session: &mut Session, at_ms: u64, update: Update) -> Vec<String> {
    let mut updates = Updates::default();
    updates.add(update);
    session.update(&At(at_ms), updates);
    sent(session)
}

fn sent(session: &mut Session) -> Vec<String> {
    let describe = |output| match output {
        Output::Send(message) => match message.body {
            Some(Body::Committed(all)) => format!("{} ended, {} refused", all.ended.len(), all.refused.len()),
            Some(Body::Goodbye(_)) => "goodbye".to_owned(),
            other => panic!("{other:?}"),
        },
        Output::End(None) => "end".to_owned(),
        other => panic!("{other:?}"),
    };
    std::iter::from_fn(|| session.poll_output())
        .map(describe)
        .collect()
}

#[test]
fn acknowledgements_leave_together_when_the_first_has_waited_enough() {
    let mut session = attached();
    assert!(after(&mut session, 0, answer(None)).is_empty());
    assert!(after(&mut session, ACKNOWLEDGE_WITHIN_MS - 1, answer(None)).is_empty());
    assert_eq!(session.deadline_ms(), ACKNOWLEDGE_WITHIN_MS);
    session.wake(&At(ACKNOWLEDGE_WITHIN_MS));
    assert_eq!(
        sent(&mut session),
        ["2 ended, 0 refused"],
        "and the session goes on"
    );
    assert_eq!(session.deadline_ms(), HELLO_WITHIN_MS);
}

#[test]
fn a_refusal_and_a_goodbye_take_waiting_acknowledgements_along() {
    let mut session = attached();
    after(&mut session, 0, answer(None));
    assert_eq!(after(&mut session, 0, answer(Some("no"))), ["1 ended, 1 refused"]);
    after(&mut session, 0, answer(None));
    let last = after(&mut session, 0, Update::Close(Close::here("")));
    assert_eq!(last, ["1 ended, 0 refused", "goodbye", "end"]);
}
