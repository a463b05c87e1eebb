//! The story's list and the history of each file choose the remedy.

use super::*;

const SEEN_S: i64 = 1_000_000;

/// The story has these further indicators on `web`, which has these files and an up-to-date agent.
fn with(indicators: &[Value], files: &[Value]) -> (Traced, Survey) {
    let (mut story, mut survey) = (story(), survey());
    for indicator in indicators {
        let mut fields = json!({"host": "web", "certainty": "recorded", "start_time": SEEN_S});
        fields
            .as_object_mut()
            .unwrap()
            .extend(indicator.as_object().unwrap().clone());
        story.indicators.push(Json::from_json(&fields).unwrap());
    }
    survey.files = table("web", files);
    survey.with_narrow_measures.insert("web".to_owned());
    (story, survey)
}

/// The default items, without the block and the key that every story here has.
fn chosen(proposal: &Proposal) -> Vec<&str> {
    let items = proposal.items.iter().filter(|item| item.is_default());
    let further = items.filter(|item| !matches!(item.change.step(), Step::Addresses | Step::Keys));
    further.map(|item| item.text.as_str()).collect()
}

#[test]
fn renamed_file_moves_back_after_its_wrapper_has_gone() {
    let (story, mut survey) = with(
        &[
            json!({"kind": "file", "value": "/usr/bin/ps"}),
            json!({"kind": "changed_file", "value": "/usr/bin/ps.real", "detail": "moved", "moved_from": "/usr/bin/ps"}),
        ],
        &[
            json!({"path": "/usr/bin/ps", "sha256": "ab", "btime": SEEN_S, "provenance": "modified"}),
            json!({"path": "/usr/bin/ps.real", "sha256": "cd", "ctime": SEEN_S}),
        ],
    );
    let mut proposal = propose(&story, &survey, 0);
    assert_eq!(
        chosen(&proposal),
        [
            "Quarantine /usr/bin/ps",
            "Move /usr/bin/ps.real back to /usr/bin/ps"
        ]
    );
    proposal.leave_out_newer_items();
    assert_eq!(chosen(&proposal), [""; 0]);

    survey.with_narrow_measures.clear();
    let proposal = propose(&story, &survey, 0);
    assert_eq!(chosen(&proposal), [""; 0]);
    assert!(
        proposal
            .tasks
            .iter()
            .any(|task| task.starts_with("Move /usr/bin/ps.real back"))
    );
}

#[test]
fn older_namesake_stays_and_is_an_open_way() {
    for (born_s, expected) in [(SEEN_S, &["Quarantine /etc/rc.local"][..]), (SEEN_S - 60, &[])] {
        let (story, survey) = with(
            &[json!({"kind": "file", "value": "/etc/rc.local"})],
            &[json!({"path": "/etc/rc.local", "sha256": "ab", "btime": born_s})],
        );
        let proposal = propose(&story, &survey, 0);
        assert_eq!(chosen(&proposal), expected);
        assert!(proposal.ways.iter().any(|way| way.text.contains("/etc/rc.local")));
    }
}

#[test]
fn password_of_root_is_locked() {
    let root = json!({"kind": "changed_account", "value": "root", "detail": "new_password"});
    let (story, mut survey) = with(&[root], &[]);
    survey.accounts = table("web", &[json!({"kind": "user", "username": "root", "uid": 0})]);
    let proposal = propose(&story, &survey, 0);
    assert_eq!(chosen(&proposal), ["Lock the password of root"]);
    let ways = proposal.ways.iter().filter(|way| way.text.contains("root"));
    assert_eq!(Vec::from_iter(ways.map(|way| way.closed_by.len())), [1]);
}

#[test]
fn harmless_file_is_a_leftover_and_destroyed_file_is_a_task() {
    let (story, survey) = with(
        &[
            json!({"kind": "file", "value": "/tmp/a.tgz", "detail": "harmless"}),
            json!({"kind": "changed_file", "value": "/srv/orders.csv", "detail": "destroyed"}),
        ],
        &[json!({"path": "/tmp/a.tgz", "sha256": "ab", "btime": SEEN_S})],
    );
    let proposal = propose(&story, &survey, 0);
    assert_eq!(chosen(&proposal), [""; 0]);
    assert!(proposal.leftovers[0].contains("/tmp/a.tgz"));
    assert!(
        proposal
            .tasks
            .iter()
            .any(|task| task.starts_with("Restore") && task.contains("orders.csv"))
    );
}

#[test]
fn additions_name_what_a_newer_story_has_gained() {
    let proposal = propose(&story(), &survey(), 0);
    assert_eq!(plan::additions(&proposal, &story()), [""; 0]);
    let (newer, _) = with(&[json!({"kind": "key", "value": "SHA256:new"})], &[]);
    assert_eq!(plan::additions(&proposal, &newer), ["the key SHA256:new on web"]);
}
