//! Which items are chosen, what they break, and which ways they close.

use catalogue::contain::{Change, WayKind};
use catalogue::trace::Access;

use super::*;

fn item<'a>(proposal: &'a Proposal, words: &str) -> &'a Item {
    let found = proposal.items.iter().find(|item| item.text.contains(words));
    found.unwrap_or_else(|| panic!("no item has `{words}`: {:#?}", proposal.items))
}

fn step(command: &str) -> catalogue::trace::Step {
    Json::from_json(&json!({
        "id": "a", "time": ENTRY, "host": "web", "text": "", "certainty": "recorded", "source": "", "record": "",
        "signs": [], "kind": "command", "command": command,
    }))
    .unwrap()
}

/// The intruder has probably written a file on `web`.
fn with_file(kind: &str, path: &str) -> (Traced, Survey) {
    let (mut story, mut survey) = (story(), survey());
    let file = json!({"kind": kind, "value": path, "host": "web", "certainty": "inferred"});
    story.indicators.push(Json::from_json(&file).unwrap());
    survey.files = table("web", &[json!({"path": path, "sha256": "ab"})]);
    (story, survey)
}

#[test]
fn inferred_key_goes_only_if_whole_logs_show_no_other_use() {
    let is_chosen = |survey: &Survey| item(&propose(&story(), survey, 0), "key backup").is_default();
    let mut survey = survey();
    assert!(!is_chosen(&survey));
    survey.with_whole_logs.insert("db".to_owned());
    assert!(is_chosen(&survey));
    let mut nightly = login("login", -2, BUILD_SERVER, Some("SHA256:backup"));
    nightly["user"] = json!("backup");
    survey.uses.extend(table("db", &[nightly]));
    assert!(!is_chosen(&survey));
}

#[test]
fn last_key_of_an_admin_is_named_and_never_taken_on_a_guess() {
    let mut survey = survey();
    survey.with_whole_logs.insert("db".to_owned());
    survey.all_keys = survey.keys.clone();
    let rule =
        json!({"kind": "sudo", "header": "%sudo", "members": ["backup"], "rule_details": "ALL=(ALL) ALL"});
    survey.accounts = table(
        "db",
        &[json!({"kind": "user", "username": "backup", "uid": 1000}), rule],
    );
    let proposal = propose(&story(), &survey, 0);
    let last = item(&proposal, "key backup");
    assert!(!last.is_default() && last.breaks.as_ref().unwrap().contains("admin to log in to db"));

    let spare = Row::from_json(&json!({"user": "backup", "fingerprint": "SHA256:spare"}));
    survey.all_keys.get_mut("db").unwrap().push(spare);
    assert_eq!(item(&propose(&story(), &survey, 0), "key backup").breaks, None);
}

#[test]
fn address_that_a_host_needs_is_neither_blocked_nor_watched() {
    let request = json!({
        "kind": "request", "time_ms": time_ms(ENTRY) - 7_200_000, "remote_address": "192.0.2.1", "status": "200",
        "mentions": [STRANGER], "count": 200,
    });
    for survey in [
        Survey {
            uses: table("web", &[request]),
            ..survey()
        },
        Survey {
            resolvers: table("web", &[json!({"address": STRANGER})]),
            ..survey()
        },
        Survey {
            sockets: table(
                "web",
                &[json!({"remote_address": STRANGER, "port": 40_000, "pid": 9})],
            ),
            processes: table("web", &[json!({"pid": 9, "start_time": 1})]),
            ..survey()
        },
    ] {
        let proposal = propose(&story(), &survey, 0);
        let block = item(&proposal, "Block");
        assert!(!block.is_default() && block.breaks.is_some() && proposal.addresses.is_empty());
    }
}

#[test]
fn quarantine_names_the_lines_that_may_be_the_teams() {
    let (story, mut survey) = with_file("file", "/etc/cron.d/a");
    let job = json!({"kind": "cron", "path": "/etc/cron.d/a", "line": 3, "text": "@daily root backup", "command": "backup"});
    survey.startup = table("web", &[job]);
    let proposal = propose(&story, &survey, 0);
    let file = item(&proposal, "Quarantine");
    assert!(!file.is_default() && file.breaks.as_ref().unwrap().ends_with("no longer run: 3."));
}

#[test]
fn appended_line_goes_once_and_its_file_stays() {
    let (mut story, mut survey) = with_file("changed_file", "/srv/pay.js");
    story.steps = vec![step(
        "sh -c echo 'skim()' >>/srv/pay.js; echo 'other' >>/srv/pay.json; echo \"$x\" >>/srv/pay.js",
    )];
    let of_file = |survey: &Survey| {
        let proposal = propose(&story, survey, 0);
        let items = proposal.items.iter().filter(|item| item.change.path().is_some());
        let way = proposal
            .ways
            .iter()
            .find(|way| way.kind == WayKind::Implant)
            .unwrap();
        (
            Vec::from_iter(items.map(|item| (item.text.clone(), item.is_default()))),
            way.measure.is_some(),
        )
    };
    assert_eq!(
        of_file(&survey),
        (
            vec![("Take the line out of /srv/pay.js: skim()".to_owned(), true)],
            false
        )
    );
    survey.measures.insert(
        "web".to_owned(),
        vec![(Kind::Service, "/srv/pay.js: skim()".to_owned())],
    );
    assert_eq!(of_file(&survey), (Vec::new(), true));
}

#[test]
fn entry_stays_a_way_back_unless_it_was_a_credential() {
    let (mut story, survey) = (
        story(),
        Survey {
            can_isolate: true,
            ..survey()
        },
    );
    let offers = |story: &Traced| {
        let proposal = propose(story, &survey, 0);
        let entry = proposal.ways.iter().find(|way| way.kind == WayKind::Entry)?;
        let own = proposal
            .items
            .iter()
            .filter(|item| entry.closed_by.contains(&vec![item.id.clone()]));
        assert!(
            own.clone()
                .all(|item| !item.is_default() && item.breaks.is_some())
        );
        Some(Vec::from_iter(own.map(|item| item.change.clone())))
    };
    assert_eq!(offers(&story), Some(vec![Change::Isolations {}]));
    story.entry = Some(step("id"));
    assert_eq!(offers(&story), None);
    let unit = "wiki.service".to_owned();
    (story.visits[0].access, story.visits[0].unit) = (Access::Request, Some(unit.clone()));
    assert_eq!(
        offers(&story),
        Some(vec![Change::Isolations {}, Change::Units { unit }])
    );
}

#[test]
fn stolen_credentials_without_an_item_are_listed_and_watched() {
    let proposal = propose(&story(), &Survey::default(), 0);
    assert!(proposal.keys.contains_key(KEY));
    let ways = Vec::from_iter(
        proposal
            .ways
            .iter()
            .map(|way| (way.text.as_str(), way.closed_by.len())),
    );
    assert_eq!(ways, [("The passwords and tokens in /etc/app.env", 0)]);
}
