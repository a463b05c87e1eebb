use catalogue::contain::KeyHabits;
use catalogue::host::Disk;
use catalogue::table::Row as _;
use engine::command::attack::{Blindness, Examination, Watch};
use engine::state::incidents::Acceptance;
use serde_json::{Value, json};

use super::*;

const STRANGER: &str = "203.0.113.66";
const START: u64 = 100 * DAY_MS;

/// The intruder has reached `web`, and the plan has left their account `toor` there.
fn attack() -> Attack {
    let hosts = BTreeSet::from(["web".parse().unwrap()]);
    let account = Way {
        call: None,
        id: "a".into(),
        text: String::new(),
        hosts: hosts.clone(),
        measure: Some((Kind::Account, "toor".into())),
        until: None,
        is_chosen: false,
        is_inferred: false,
        failures: BTreeMap::new(),
    };
    Attack {
        response: Some(Response {
            run: "01a2cd9a-6179-72da-bba1-533b5bc763a8".parse().unwrap(),
            at: day(0),
            ways: vec![account],
            gaps: Vec::new(),
            watch: Watch {
                from: day(0),
                addresses: [STRANGER.to_owned()].into(),
                ..Watch::default()
            },
        }),
        examination: Some(Examination {
            hosts,
            ..Examination::default()
        }),
        ..Attack::default()
    }
}

fn day(number: i64) -> Timestamp {
    Timestamp(START.saturating_add_signed(number * DAY_MS.cast_signed()))
}

fn row(kind: &str, on_day: i64, mut cells: Value) -> Record {
    cells["kind"] = kind.into();
    Record {
        time_ms: day(on_day).0.cast_signed(),
        ..Record::from_json(&cells)
    }
}

fn login(kind: &str, on_day: i64, user: &str) -> Record {
    row(kind, on_day, json!({"user": user, "remote_address": STRANGER}))
}

/// One look at `web`, whose result the attack keeps. Without rows, the query has failed.
fn look(attack: &mut Attack, on_day: i64, rows: Option<Vec<Record>>, disks: &[Disk]) -> Look {
    let (response, host) = (attack.response.clone().unwrap(), "web".parse().unwrap());
    let reading = Reading {
        host: &host,
        is_asked: true,
        has_failed: rows.is_none(),
        is_online: true,
        disks,
    };
    let (answers, gaps) = (
        Rows::from_iter(rows.map(|rows| ("web".to_owned(), rows))),
        Gaps::default(),
    );
    let look = judge(attack, &response, &answers, &gaps, day(on_day));
    attack.sightings.positions = Some(advance(
        attack,
        &response,
        [reading].into_iter(),
        &answers,
        &gaps,
        day(on_day),
    ));
    attack.sightings.seen_ms.extend(look.seen_ms.clone());
    look
}

fn obstacle(attack: &Attack) -> Option<Blindness> {
    attack
        .sightings
        .positions
        .as_ref()?
        .obstacles
        .values()
        .next()
        .copied()
}

#[test]
fn watch_reads_all_that_a_host_has_missed_even_after_a_later_plan() {
    let mut attack = attack();
    look(&mut attack, 1, Some(Vec::new()), &[]);
    look(&mut attack, 2, None, &[]);
    assert_eq!(obstacle(&attack), None);
    look(&mut attack, 11, None, &[]);
    assert_eq!(obstacle(&attack), Some(Blindness::Unreadable));
    let asked = questions(&attack, attack.response.as_ref().unwrap(), day(11));
    assert_eq!(
        json!([asked.since, asked.recent, asked.behind]),
        json!(["864600s", "600s", ["web"]])
    );

    attack.response.as_mut().unwrap().watch.from = day(5);
    assert_eq!(
        look(&mut attack, 12, Some(vec![login("login", 3, "ann")]), &[])
            .logins
            .len(),
        1
    );
    assert_eq!(obstacle(&attack), None);
    assert!(attack.sightings.positions.unwrap().behind.is_empty());
}

#[test]
fn watch_finds_a_login_among_many_and_later_refusals() {
    let mut attack = attack();
    look(&mut attack, 3, Some(vec![login("failed_login", 2, "ann")]), &[]);
    let mut rows = Vec::from_iter((0..50).map(|number| login("failed_login", 3, &format!("a{number}"))));
    rows.push(login("login", 1, "zoe"));
    let found = look(&mut attack, 4, Some(rows), &[]);
    assert_eq!((found.logins.len(), found.returns.len()), (1, RETURNS_MAX));
}

#[test]
fn watch_covers_accounts_requests_and_wiped_logs() {
    let request = |status| {
        Record::new(
            day(1).0.cast_signed(),
            Event::Request {
                client: STRANGER.parse().unwrap(),
                status,
            },
        )
    };
    for (row, signs) in [
        (
            row("login", 1, json!({"user": "toor", "remote_address": "192.0.2.1"})),
            1,
        ),
        (
            row("login", 1, json!({"user": "ann", "remote_address": "192.0.2.1"})),
            0,
        ),
        (request(200), 1),
        (request(404), 0),
        (row("log_cleared", 1, json!({})), 1),
        (row("log_cleared", -1, json!({})), 0),
        (row("log_cleared", 1, json!({"user": "ann"})), 0),
    ] {
        assert_eq!(
            look(&mut attack(), 2, Some(vec![row.clone()]), &[]).returns.len(),
            signs,
            "{row:?}"
        );
    }
}

#[test]
fn watch_tells_a_rotated_log_from_a_cut_or_deleted_one() {
    let mut attack = attack();
    for (on_day, begins, signs, blindness) in [
        (1, None, 0, None),
        (9, Some(-20), 0, None),
        (10, Some(2), 0, None),
        (11, Some(11), 1, None),
        (12, Some(11), 0, None),
        (13, None, 0, Some(Blindness::LogMissing)),
    ] {
        let mut rows = vec![Record::new(0, Event::Clock { ended_ms: 0 })];
        rows.extend(begins.map(|begins| row("source", begins, json!({"text": "auth log"}))));
        let found = look(&mut attack, on_day, Some(rows), &[]).returns.len();
        assert_eq!((found, obstacle(&attack)), (signs, blindness), "day {on_day}");
    }
}

#[test]
fn watch_does_not_take_the_new_logs_of_a_rebuilt_host_for_wiped_ones() {
    let logs_since = |begins| {
        let clock = Record::new(0, Event::Clock { ended_ms: 0 });
        Some(vec![clock, row("source", begins, json!({"text": "auth log"}))])
    };
    // The second look is so soon after the first that it covers the start of the logs again.
    for (rebuilt_on, signs) in [(None, [1, 0]), (Some(1), [1, 0]), (Some(3), [0, 0])] {
        let mut attack = attack();
        look(&mut attack, 2, logs_since(-20), &[]);
        let found = [3, 3].map(|on_day| {
            let mut seen = without_logs_of_predecessors(&attack, |_| rebuilt_on.map(day));
            let found = look(&mut seen, on_day, logs_since(3), &[]);
            attack.sightings.positions = seen.sightings.positions;
            attack.sightings.seen_ms.extend(found.seen_ms);
            found.returns.len()
        });
        assert_eq!(found, signs, "{rebuilt_on:?}");
    }
}

#[test]
fn watch_is_silent_about_a_key_on_the_hosts_for_which_it_was_accepted() {
    let (fingerprint, user) = ("SHA256:stolen", "ann");
    for (accepted_on, signs) in [("web", 0), ("db", 1)] {
        let mut attack = attack();
        let watched = &mut attack.response.as_mut().unwrap().watch.keys;
        watched.insert(fingerprint.to_owned(), KeyHabits::default());
        let acceptance = Acceptance {
            by: "sam".to_owned(),
            at_ms: START,
            reason: "it is replaced on Monday".to_owned(),
            hosts: [accepted_on.to_owned()].into(),
        };
        let way = id_of_key_item(fingerprint, user, Certainty::Recorded);
        attack.accepted.insert(way, acceptance);
        let key = row(
            "authorized_key",
            1,
            json!({"user": user, "fingerprint": fingerprint}),
        );
        let found = look(&mut attack, 2, Some(vec![key]), &[]);
        assert_eq!(found.returns.len(), signs, "{accepted_on}");
    }
}

#[test]
fn watch_is_blind_only_if_the_disk_of_the_logs_is_full() {
    for (full, blindness) in [
        ("/", None),
        ("/var", Some(Blindness::DiskFull)),
        ("/var/lo", None),
    ] {
        let disks = ["/", "/var", "/var/lo"].map(|mount| Disk {
            mount: mount.into(),
            total_bytes: 1 << 30,
            free_bytes: u64::from(mount != full) << 30,
        });
        let mut attack = attack();
        look(&mut attack, 1, Some(Vec::new()), &disks);
        assert_eq!(obstacle(&attack), blindness, "{full}");
    }
}

#[test]
fn providers_show_a_return_only_after_the_plan_and_not_from_the_owners_address() {
    let mut attack = attack();
    let habits = json!({"idp": {"sales": {"usual": ["198.51.100.1"], "compromised": ["K1"]}}});
    attack.response.as_mut().unwrap().watch.accounts = serde_json::from_value(habits).unwrap();
    let response = attack.response.clone().unwrap();
    let pace = providers::Pace::default();
    let question = providers::questions(&attack, &response, &pace, day(2)).remove(0);
    let look_at = |answer| {
        let mut look = Look {
            began: day(2),
            positions: Some(Positions::default()),
            ..Look::default()
        };
        providers::judge(
            &attack,
            &response,
            &pace,
            &[(question.clone(), answer)],
            &mut look,
        );
        look
    };
    let (before, after, hotel) = (&question.since, &question.until, "203.0.113.7");
    for (time, kind, address, key, returns_and_refusals) in [
        (before, "sign_in", STRANGER, "", (0, 0)),
        (after, "sign_in", STRANGER, "", (1, 0)),
        (after, "sign_in", hotel, "", (0, 0)),
        (after, "added", hotel, "", (1, 0)),
        (after, "refused", hotel, "K1", (1, 1)),
        (after, "refused", "198.51.100.1", "K1", (0, 0)),
    ] {
        let record = json!({"id": "a", "time": time, "kind": kind, "user": "sales", "text": "", "address": address, "key": key});
        let look = look_at(Ok(serde_json::from_value(
            json!({"records": [record], "truncated": false, "delay_ms": 0}),
        )
        .unwrap()));
        assert_eq!(
            (look.returns.len(), look.refused_logins.len()),
            returns_and_refusals,
            "{record}"
        );
    }
    let position = look_at(Err("unavailable".to_owned()))
        .positions
        .unwrap()
        .providers["idp"];
    assert_eq!((position.read_at, position.failures), (day(0), 1));
}

#[test]
fn providers_are_asked_within_a_quarter_of_their_quota_by_all_watches_together() {
    let quiet = json!({"records": [], "truncated": false, "delay_ms": 0});
    let pending =
        json!({"records": [], "truncated": false, "delay_ms": 0, "gaps": [{"code": "pending", "text": ""}]});
    let answer = |json| Ok(serde_json::from_value(json).unwrap());
    // A search that is collected later costs nothing more, but each failed call does.
    for (answer, watches, expected) in [
        (answer(quiet.clone()), 1, 50),
        (answer(quiet), 5, 10),
        (answer(pending), 5, 10),
        (Err("denied".to_owned()), 5, 12),
    ] {
        let mut attack = attack();
        let watch = &mut attack.response.as_mut().unwrap().watch;
        watch.accounts =
            serde_json::from_value(json!({"mail": {"sales": {"usual": [], "compromised": []}}})).unwrap();
        watch.addresses = [STRANGER.to_owned()].into();
        let response = attack.response.clone().unwrap();
        let pace = providers::Pace::new(std::iter::repeat_n(&response.watch, watches), |_| Some(200));
        let (mut calls, mut searches) = (0, std::collections::BTreeSet::new());
        for minute in 1..=1_440 {
            let now = day(0).plus_ms(minute * 60_000);
            let questions = providers::questions(&attack, &response, &pace, now);
            calls += questions.len();
            searches.extend(questions.clone());
            let mut look = Look {
                began: now,
                positions: Some(attack.sightings.positions.clone().unwrap_or_default()),
                ..Look::default()
            };
            let answers = Vec::from_iter(questions.into_iter().map(|question| (question, answer.clone())));
            providers::judge(&attack, &response, &pace, &answers, &mut look);
            attack.sightings.positions = look.positions;
        }
        let used = if answer.is_ok() { searches.len() } else { calls };
        assert_eq!(used, expected, "{answer:?} with {watches} watches");
    }
}
