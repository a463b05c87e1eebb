//! An intruder has logged in to `web` with the key of the deployment, which also opens `app`.

mod histories;
mod weighing;

use catalogue::Json;
use catalogue::contain::{Item, Step};
use catalogue::table::Row;
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::Verdict;
use engine::Timestamp;
use engine::command::attack::{Response, Watch};
use engine::state::incidents::{Attack, Sightings};
use serde_json::{Value, json};
use strum::VariantArray as _;

use super::*;

const STRANGER: &str = "203.0.113.66";
const BUILD_SERVER: &str = "10.0.0.6";
const KEY: &str = "SHA256:deploy";
const ENTRY: &str = "2026-03-10T03:00:00Z";

fn story() -> Traced {
    let story = json!({
        "steps": [], "done": true, "questions": [], "verdict": "intrusion", "summary": "", "hosts": ["web"],
        "trail_ends": [], "sources": [], "truncated": false,
        "visits": [{"host": "web", "account": "deploy", "access": "login", "address": STRANGER, "began": ENTRY, "ended": ENTRY, "certainty": "recorded"}],
        "indicators": [
            {"kind": "address", "value": STRANGER, "certainty": "recorded"},
            {"kind": "process", "value": "70", "host": "web", "start_time": 500, "certainty": "recorded"},
        ],
        "credentials": [
            {"exposure": "used", "certainty": "recorded", "host": "web", "account": "deploy", "place": "the key", "fingerprint": KEY, "opens": []},
            {"exposure": "readable", "certainty": "inferred", "host": "web", "place": "/root/.ssh/id", "fingerprint": "SHA256:backup", "opens": []},
            {"exposure": "read", "certainty": "recorded", "host": "web", "place": "/etc/app.env", "opens": []},
        ],
    });
    Json::from_json(&story).unwrap()
}

fn table<R: Row>(host: &str, rows: &[Value]) -> Rows<R> {
    [(host.to_owned(), rows.iter().map(R::from_json).collect())].into()
}

/// A record of `deploy`, some days after the entry. Without a key it is what sshd logs of a refused one.
fn login(kind: &str, day: i64, address: &str, key: Option<&str>) -> Value {
    json!({
        "kind": kind, "time_ms": time_ms(ENTRY) + day * DAY_MS.cast_signed(), "user": "deploy", "remote_address": address,
        "fingerprint": key, "status": key.map_or("gave up", |_| "publickey"),
    })
}

fn survey() -> Survey {
    let key = |user: &str| json!({"user": user, "fingerprint": format!("SHA256:{user}"), "comment": user});
    let keys = [("web", "deploy"), ("app", "deploy"), ("db", "backup")]
        .map(|(host, user)| table(host, &[key(user)]));
    let uses = [(-3, BUILD_SERVER), (-2, BUILD_SERVER), (0, STRANGER)]
        .map(|(day, from)| login("login", day, from, Some(KEY)));
    Survey {
        hosts: vec!["web".to_owned()],
        keys: keys.into_iter().flatten().collect(),
        uses: table("web", &uses),
        ..Survey::default()
    }
}

fn items(proposal: &Proposal, certainty: Certainty) -> Vec<String> {
    let wanted = proposal.items.iter().filter(|item| item.certainty == certainty);
    wanted
        .map(|item| format!("{} {}", item.change.step().name(), item.hosts.join(" ")))
        .collect()
}

#[test]
fn propose_revokes_a_used_key_everywhere_and_says_what_breaks() {
    let proposal = propose(&story(), &survey(), 0);
    assert_eq!(items(&proposal, Recorded), ["addresses app web", "keys app web"]);
    assert_eq!(items(&proposal, Inferred), ["keys db"]);
    let breaks = Vec::from_iter(proposal.items.iter().filter_map(|item| item.breaks.as_deref()));
    assert_eq!(
        breaks,
        ["The key was used 2 times in the last 30 days, from 10.0.0.6. Such logins will fail."]
    );
    assert!(
        proposal
            .tasks
            .iter()
            .any(|task| task.contains("tokens in /etc/app.env on web"))
    );
}

#[test]
fn propose_chooses_by_the_last_link_and_says_what_is_inferred() {
    let mut story = story();
    story.visits[0].certainty = Inferred;
    (story.indicators[0].certainty, story.credentials[0].certainty) = (Inferred, Inferred);
    assert_eq!(items(&propose(&story, &survey(), 0), Recorded), [""; 0]);
    // Even if no record names the key, it is the only one that opens the account.
    for of_key in [Recorded, Inferred] {
        (story.indicators[0].last_link, story.credentials[0].last_link) = (Some(Recorded), Some(of_key));
        let proposal = propose(&story, &survey(), 0);
        assert_eq!(items(&proposal, Recorded), ["addresses app web", "keys app web"]);
        assert!(
            proposal.items[..2]
                .iter()
                .all(|item| item.why.contains("probably"))
        );
    }
}

#[test]
fn propose_includes_nothing_without_an_intrusion() {
    let proposal = propose(
        &Traced {
            verdict: Verdict::Unknown,
            ..story()
        },
        &survey(),
        0,
    );
    assert_eq!((items(&proposal, Recorded).len(), proposal.items.len()), (0, 3));
}

#[test]
fn propose_leaves_out_the_block_of_an_address_that_the_team_uses() {
    let uses = table("app", &[login("login", -9, STRANGER, Some("SHA256:ann"))]);
    assert_eq!(
        items(&propose(&story(), &Survey { uses, ..survey() }, 0), Recorded),
        ["keys app web"]
    );
}

#[test]
fn propose_says_which_hosts_depend_on_an_address() {
    let breaks = |kind: &str, port: u16, first_day: i64, day: i64| {
        let at = |day: i64| time_ms(ENTRY) + day * DAY_MS.cast_signed();
        let row = json!({
            "kind": kind, "time_ms": at(day), "first_seen_ms": at(first_day), "count": 499, "remote_address": STRANGER,
            "remote_port": port, "local_port": port, "lineage": ["7@1"], "programs": ["/opt/shop"],
        });
        let survey = Survey {
            uses: table("app", &[row]),
            ..survey()
        };
        let mut items = propose(&story(), &survey, 0).items.into_iter();
        items
            .find(|item| item.change.step() == Step::Addresses)
            .unwrap()
            .breaks
    };
    assert_eq!(
        breaks("connection", 5432, -9, 0).unwrap(),
        "app depends on it since before the intrusion: /opt/shop calls its port 5432, 500 times in the last 30 days. Such connections will fail."
    );
    assert!(
        breaks("incoming", 443, -9, -3)
            .unwrap()
            .contains("/opt/shop serves it on port 443")
    );
    assert_eq!(breaks("connection", 443, 0, 1), None, "the intruder's own calls");
    assert_eq!(breaks("incoming", 443, -9, -9), None, "one scan");
    assert_eq!(breaks("incoming", 22, -9, -3), None, "guessed passwords");
}

#[test]
fn propose_spares_another_process_with_the_same_pid() {
    for (host, start_time, is_ended) in [("web", 500, true), ("web", 900, false), ("app", 500, false)] {
        let processes = table(
            host,
            &[json!({"pid": 70, "start_time": start_time, "start_ticks": 9})],
        );
        let proposal = propose(
            &story(),
            &Survey {
                processes,
                ..survey()
            },
            0,
        );
        assert_eq!(
            proposal
                .items
                .iter()
                .any(|item| item.change.step() == Step::Processes),
            is_ended,
            "{host} {start_time}"
        );
    }
}

#[test]
fn leftover_sleep_is_ended_but_is_a_way_back_only_with_foreign_code() {
    for (provenance, foreign_libraries, is_way) in [
        ("packaged", json!([]), false),
        ("packaged", json!(["/tmp/preloaded.so"]), true),
        ("packaged", Value::Null, true),
        ("modified", json!([]), true),
    ] {
        let sleep = json!({
            "pid": 70, "start_time": 500, "start_ticks": 9, "name": "sleep", "exe": "/usr/bin/sleep",
            "provenance": provenance, "foreign_libraries": foreign_libraries,
        });
        let survey = Survey {
            processes: table("web", std::slice::from_ref(&sleep)),
            ..survey()
        };
        let proposal = propose(&story(), &survey, 0);
        assert!(items(&proposal, Recorded).contains(&"processes web".to_owned()));
        let is_listed = proposal.ways.iter().any(|way| way.text == "Process 70 (sleep)");
        assert_eq!(is_listed, is_way, "{sleep}");
    }
}

#[test]
fn watch_tells_a_return_from_the_team_and_from_scanners() {
    let at = Timestamp(time_ms(ENTRY).unsigned_abs() + DAY_MS);
    // Scanners try the account on `web`, but not on `app`.
    let logins = table("web", &[login("failed_login", -1, "198.51.100.1", None)]);
    let keys = propose(&story(), &Survey { logins, ..survey() }, 0).keys;
    let watch = Watch {
        from: at,
        keys,
        addresses: [STRANGER.to_owned()].into(),
        ..Watch::default()
    };
    let run = "01a2cd9a-6179-72da-bba1-533b5bc763a8".parse().unwrap();
    let response = Response {
        run,
        at,
        ways: Vec::new(),
        gaps: Vec::new(),
        watch,
    };
    for (host, row, returns) in [
        ("web", login("login", 0, STRANGER, Some(KEY)), 0),
        ("db", login("login", 2, STRANGER, Some("SHA256:ann")), 1),
        ("web", login("failed_login", 2, "203.0.113.99", Some(KEY)), 1),
        ("web", login("failed_login", 2, BUILD_SERVER, Some(KEY)), 0),
        ("web", login("failed_login", 2, "203.0.113.99", None), 0),
        ("app", login("failed_login", 2, "203.0.113.99", None), 1),
        ("db", login("authorized_key", 2, "", Some(KEY)), 1),
    ] {
        let answers = table(host, std::slice::from_ref(&row));
        let judge = |seen_ms| {
            watch::judge(
                &Attack {
                    sightings: Sightings {
                        seen_ms,
                        ..Sightings::default()
                    },
                    ..Attack::default()
                },
                &response,
                &answers,
                &Gaps::default(),
                at,
            )
        };
        let first = judge(BTreeMap::new());
        assert_eq!(
            first.refused_logins.len(),
            returns * usize::from(row["kind"] == "failed_login")
        );
        assert_eq!(first.logins.len(), returns * usize::from(row["kind"] == "login"));
        assert_eq!(
            (first.returns.len(), judge(first.seen_ms).returns.len()),
            (returns, 0),
            "{host} {row}"
        );
    }
}

#[test]
fn exposed_access_key_is_one_item_for_each_connection_that_can_disable_it() {
    let (mut story, mut survey) = (story(), survey());
    for file in &mut story.credentials[1..] {
        file.access_keys = Some(vec!["AKIAIOSFODNN7EXAMPLE".to_owned()]);
    }
    for expected in [&[][..], &[Recorded], &[Inferred, Inferred]] {
        let items = propose(&story, &survey, 0)
            .items
            .into_iter()
            .filter(|item| item.change.step() == Step::AccessKeys);
        assert_eq!(Vec::from_iter(items.map(|item| item.certainty)), expected);
        survey
            .access_key_connections
            .push(format!("aws-{}", expected.len()));
    }
}

/// An id is a hash of the step and the parameters, so this pins their JSON too.
#[test]
fn item_ids_stay_as_released() {
    let (story, survey) = (story(), survey());
    let mut draft = Draft::new(&story, &survey);
    for (id, remedy) in [
        (
            "b09ba40b",
            json!({"action": "ssh_key.remove", "user": "a", "fingerprint": "b"}),
        ),
        ("a2f42441", json!({"action": "account.disable", "user": "a"})),
        (
            "0d78b5fb",
            json!({"action": "file.quarantine", "path": "/a", "sha256": "b", "only": "setuid"}),
        ),
        ("df6b69ce", json!({"action": "service.disable", "unit": "a"})),
        (
            "1b1beb2b",
            json!({"action": "service.disable", "path": "/a", "text": "b"}),
        ),
        (
            "bc3ffe1a",
            json!({"action": "service.disable", "path": "/etc/crontab", "text": "b"}),
        ),
        (
            "42e9f763",
            json!({"action": "file.quarantine", "path": "/a", "target": "b"}),
        ),
        (
            "bb1f8609",
            json!({"action": "file.quarantine", "path": "/a", "path_base64": "L/8=", "sha256": "b", "secrets": true}),
        ),
        (
            "715f31ab",
            json!({"action": "process.kill", "pid": 7, "start_ticks": 9}),
        ),
    ] {
        let item = draft.item_or_task("web", &Json::from_json(&remedy).unwrap(), Recorded, "");
        assert_eq!(item.unwrap().id, id, "{remedy}");
    }
}

#[test]
fn remedy_without_a_parameter_becomes_a_task() {
    let (story, survey) = (story(), survey());
    let mut draft = Draft::new(&story, &survey);
    let remedy = Json::from_json(&json!({"action": "file.quarantine", "path": "/a"})).unwrap();
    draft.add_remedy("web", &remedy, Recorded, "");
    assert_eq!((draft.items.len(), draft.tasks.len()), (0, 1));
}

#[test]
fn item_kinds_match_the_steps_of_the_playbook_and_keep_their_json() {
    let playbook = expr::yaml::read(include_str!("../../../../library/playbooks/contain.yaml"));
    let playbook = playbook.unwrap().to_json();
    let changes =
        playbook["steps"].as_object().unwrap().iter().filter(|(_, step)| {
            step["foreach"]["as"] == "order" && step["do"] != catalogue::FILE_COLLECT.name
        });
    let example = json!({
        "connection": "i", "address": "a", "user": "b", "fingerprint": "c", "path": "/d", "sha256": "e", "only": "setuid", "unit": "f",
        "text": "g", "target": "h", "to": "/l", "secrets": true, "signal": "KILL", "processes": [{"pid": 7, "start_ticks": 9}],
        "key_id": "j", "kind": "factor", "id": "k",
    });
    let mut kinds = Vec::new();
    for (name, step) in changes {
        let filter = step["foreach"]["in"].as_str().unwrap();
        assert!(filter.ends_with(&format!(".step == '{name}')")), "{filter}");
        let mut parameters = example.as_object().unwrap().clone();
        parameters.retain(|parameter, _| step["with"].get(parameter).is_some());
        if name == "passwords" {
            parameters["only"] = step["with"]["only"].clone();
        }
        let stored = json!({
            "id": "a", "step": name, "action": step["do"], "parameters": parameters, "hosts": ["web"],
            "text": "b", "why": "c", "breaks": null, "certainty": "recorded",
        });
        let item: Item = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(json!(item).to_string(), stored.to_string());
        kinds.push(item.change.step());
    }
    assert_eq!(kinds, Step::VARIANTS);
}

#[test]
fn hold_takes_only_processes_that_records_tie_to_a_proven_intruder() {
    for (verdict, certainty, last_link, held) in [
        (Verdict::Intrusion, Recorded, Recorded, 1),
        (Verdict::Intrusion, Inferred, Recorded, 0),
        (Verdict::Intrusion, Recorded, Inferred, 0),
        (Verdict::Unknown, Recorded, Recorded, 0),
    ] {
        let mut story = Traced { verdict, ..story() };
        (story.indicators[1].certainty, story.indicators[1].last_link) = (certainty, Some(last_link));
        assert_eq!(
            hold::processes(&story).len(),
            held,
            "{verdict:?} {certainty:?} {last_link:?}"
        );
    }
}

#[test]
fn offline_host_is_one_gap_in_words() {
    let mut gaps = Gaps::default();
    gaps.add("logs", "not_started", "web");
    gaps.add("logins", "not_started", "web");
    assert_eq!(
        gaps.sentences(),
        ["Not fully read on web: logins, logs (the host was offline, or did not begin in time)."]
    );
}
