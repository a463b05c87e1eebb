use catalogue::contain::{AccountAt, Proposal};
use catalogue::trace::Addition;
use serde_json::{Value, json};

use super::ProviderSurvey;
use super::matching::{Author, author_of};
use crate::Survey;

const ADDED_AT: &str = "2026-03-02T09:00:00Z";
const LONG_AGO: &str = "2025-01-01T00:00:00Z";

/// The plan for one account, to which its visitor has added `logged`. A null `list` is a failed call.
fn plan(standing: &str, logged: &Value, list: &Value) -> Proposal {
    plan_after_trace_at("idp", standing, logged, list)
}

fn plan_after_trace_at(connection: &str, standing: &str, logged: &Value, list: &Value) -> Proposal {
    let added = json!([{"is_owners": false, "time": ADDED_AT, "access": logged}]);
    plan_for(
        json!({"connection": connection, "standing": standing, "added": added}),
        list,
    )
}

/// The plan for an account with these fields. Only `idp` answers, and can disable accounts.
fn plan_for(mut fields: Value, list: &Value) -> Proposal {
    let mut account = json!({
        "connection": "idp", "user": "sales", "standing": "entered", "certainty": "recorded", "why": "", "began": ADDED_AT, "ended": ADDED_AT,
        "has_password": true, "is_created": false, "addresses": [], "sessions": [], "keys": ["OWN"], "usual_addresses": [],
        "added": [],
    });
    account
        .as_object_mut()
        .unwrap()
        .append(fields.as_object_mut().unwrap());
    let story = json!({
        "steps": [{
            "id": "a", "time": ADDED_AT, "host": "idp", "connection": "idp", "account": "sales", "text": "changed a policy",
            "certainty": "recorded", "source": "", "record": "", "signs": ["changes_settings"],
        }],
        "done": true, "questions": [], "verdict": "unknown", "summary": "", "hosts": [], "visits": [], "indicators": [],
        "credentials": [], "trail_ends": [], "sources": [], "truncated": false,
        "providers": {"questions": [], "recipients": [], "accounts": [account]},
    });
    let at = AccountAt {
        connection: "idp".into(),
        user: "sales".into(),
    };
    let answer = match list {
        Value::Null => Err("denied".to_owned()),
        _ => Ok(serde_json::from_value(
            json!({"access": list, "truncated": false, "user": "sales", "is_disabled": false}),
        )
        .unwrap()),
    };
    let providers = ProviderSurvey {
        access: [(at, answer)].into(),
        ending_sessions: vec!["idp".into()],
        disabling: vec!["idp".into()],
        own_credentials: [("OWN".into(), "idp".into())].into(),
        has_acted: false,
    };
    crate::propose(
        &serde_json::from_value(story).unwrap(),
        &Survey {
            providers,
            ..Survey::default()
        },
        0,
    )
}

fn factor(id: &str, created: Option<&str>) -> Value {
    let mut entry = json!({"kind": "factor", "id": id, "name": "sms", "removal": "delete"});
    if let Some(created) = created {
        entry["created"] = created.into();
    }
    entry
}

#[test]
fn factor_is_deleted_by_default_only_if_it_cannot_be_the_owners() {
    let (by_id, by_name, by_time) = (
        json!({"kind": "factor", "id": "a"}),
        json!({"kind": "factor", "name": "sms"}),
        json!({"kind": "factor"}),
    );
    let (new, old) = (Some(ADDED_AT), Some(LONG_AGO));
    for (logged, list, expected) in [
        (
            &by_id,
            json!([factor("a", None), factor("b", None)]),
            json!({"a": true}),
        ),
        (&by_id, json!([factor("b", new)]), json!({"b": false})),
        (
            &by_name,
            json!([factor("a", new), factor("b", old)]),
            json!({"a": true}),
        ),
        (&by_name, json!([factor("b", old)]), json!({})),
        (&by_name, json!([factor("b", None)]), json!({"b": false})),
        (
            &by_time,
            json!([factor("a", new), factor("b", old)]),
            json!({"a": true}),
        ),
        (
            &by_time,
            json!([factor("a", new), factor("b", new)]),
            json!({"a": false, "b": false}),
        ),
    ] {
        let items = plan("entered", logged, &list).items;
        let removals = items.iter().filter_map(|item| {
            Some((
                item.change.parameters()["id"].as_str()?.to_owned(),
                item.is_default(),
            ))
        });
        assert_eq!(Value::from_iter(removals), expected, "{logged} in {list}");
    }
}

#[test]
fn harmless_rule_is_not_taken_for_the_intruders_rule_of_the_same_name() {
    let logged = json!({"kind": "mail_rule", "name": "News", "is_dangerous": true});
    let rule = |id, is_dangerous| json!({"kind": "mail_rule", "id": id, "name": "News", "removal": "disable", "is_dangerous": is_dangerous});
    for (list, expected) in [
        (json!([rule("own", false)]), json!({})),
        (
            json!([rule("own", false), rule("planted", true)]),
            json!({"planted": true}),
        ),
    ] {
        let items = plan("entered", &logged, &list).items;
        let removals = items.iter().filter_map(|item| {
            Some((
                item.change.parameters()["id"].as_str()?.to_owned(),
                item.is_default(),
            ))
        });
        assert_eq!(Value::from_iter(removals), expected, "{list}");
    }
}

#[test]
fn name_alone_identifies_a_rule_only_before_the_first_plan() {
    let added =
        json!([{"is_owners": false, "time": ADDED_AT, "access": {"kind": "mail_rule", "name": "News"}}]);
    let added: Vec<Addition> = serde_json::from_value(added).unwrap();
    let entry = json!({"kind": "mail_rule", "id": "a", "name": "News", "removal": "disable"});
    let list = [serde_json::from_value(entry).unwrap()];
    assert!(matches!(
        author_of(&list[0], &list, &added, false),
        Author::Intruder(_)
    ));
    assert!(matches!(author_of(&list[0], &list, &added, true), Author::Either));
}

#[test]
fn account_that_only_a_mail_system_has_traced_is_disabled_at_its_directory() {
    let items = plan_after_trace_at("mail", "entered", &json!({"kind": "factor"}), &json!([])).items;
    let disabling = items
        .iter()
        .find(|item| item.change.step().name() == "provider_accounts")
        .unwrap();
    assert_eq!(
        (disabling.provider().unwrap().as_str(), disabling.is_default()),
        ("idp", true)
    );
}

#[test]
fn doubtful_account_gets_only_offers() {
    let items = plan(
        "doubtful",
        &json!({"kind": "factor", "id": "a"}),
        &json!([factor("a", None)]),
    )
    .items;
    assert_eq!(
        Vec::from_iter(items.iter().map(|item| item.is_default())),
        [false; 3]
    );
}

#[test]
fn own_credential_is_left_out_with_a_warning_and_stays_a_way_back() {
    let plan = plan(
        "entered",
        &json!({"kind": "factor"}),
        &json!([{"kind": "key", "id": "OWN", "removal": "disable"}]),
    );
    let own = plan.items.iter().find(|item| !item.is_default()).unwrap();
    assert!(own.breaks.as_ref().unwrap().contains("own connection idp"));
    assert!(plan.ways.iter().any(|way| way.id == own.id));
}

#[test]
fn unlisted_account_is_still_locked_and_is_a_gap() {
    let plan = plan("entered", &json!({"kind": "factor"}), &Value::Null);
    let steps = Vec::from_iter(plan.items.iter().map(|item| item.change.step().name()));
    assert_eq!(
        (steps, plan.gaps.len()),
        (vec!["provider_accounts", "sessions"], 1)
    );
}

#[test]
fn other_change_and_unlisted_addition_without_an_id_stay_open() {
    for (logged, open) in [
        (json!({"kind": "mail_rule"}), 2),
        (json!({"kind": "mail_rule", "id": "a"}), 1),
    ] {
        let ways = plan("entered", &logged, &json!([])).ways;
        assert_eq!(ways.iter().filter(|way| way.closed_by.is_empty()).count(), open);
    }
}

#[test]
fn doubtful_addition_is_an_open_way_whose_removal_is_only_offered() {
    let role = |removal| json!([{"kind": "role", "id": "admin", "removal": removal}]);
    for (list, offers, closers) in [
        (role("disable"), 1, vec![1]),
        (role("manual"), 0, vec![0]),
        (Value::Null, 0, vec![0]),
        (json!([]), 0, vec![]),
    ] {
        let doubt = json!({"time": ADDED_AT, "step": "s", "user": "it", "text": "granted a role", "access": {"kind": "role", "id": "admin"}});
        let account = json!({"standing": "doubtful", "has_password": false, "doubts": [doubt]});
        let mut plan = plan_for(account, &list);
        plan.ways.retain(|way| !way.text.contains("changed a policy"));
        assert!(
            plan.items.len() == offers && plan.items.iter().all(|item| !item.is_default()),
            "{plan:#?}"
        );
        assert_eq!(
            Vec::from_iter(plan.ways.iter().map(|way| way.closed_by.len())),
            closers,
            "{list}"
        );
    }
}

#[test]
fn federated_role_is_disabled_only_on_request_and_stays_a_way_back() {
    let plan = plan_for(json!({"has_password": false, "is_federated": true}), &json!([]));
    let items = plan
        .items
        .iter()
        .map(|item| (item.change.step().name(), item.is_default()));
    assert_eq!(
        Vec::from_iter(items),
        [("sessions", true), ("provider_accounts", false)]
    );
    assert!(plan.ways.iter().any(|way| way.id == plan.items[1].id));
    assert!(
        plan.tasks.iter().all(|task| !task.contains("password")),
        "{:?}",
        plan.tasks
    );
}
