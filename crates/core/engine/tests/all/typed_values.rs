//! Inputs, forms, events and parameters have one spelling for each typed value.

use std::collections::BTreeSet;

use crate::world::World;
use engine::command::Command;
use engine::events::{Source, match_triggers, read, read_any};
use engine::plan::{Draft, Plan};
use engine::{Actor, Timestamp};
use playbook::manifest::{Kind, Manifest};
use serde_json::{Value, json};

const NO_WORK: &str = "steps: {end: {decide: [{else: {}}]}}";

fn compile(body: &str) -> Manifest {
    let compiled = playbook::compile(&format!("playbook: p\nversion: 1\n{body}\n"));
    compiled.unwrap_or_else(|problems| panic!("{problems}")).manifest
}

fn plan(world: &World, body: &str, given: &Value) -> Plan {
    let draft = Draft::bind(compile(body), given, json!({})).unwrap();
    let cluster_view = draft.cluster_view(&world.state, &BTreeSet::new());
    draft.make_plan(&cluster_view, "ada").unwrap()
}

#[test]
fn another_spelling_gives_the_same_plan_and_locks() {
    let body = format!(
        "inputs:
  ips: {{type: list<ip>, distinct: true}}
  most: {{type: size, default: 1.5 KiB}}
  level: {{type: {{enum: [low, high]}}}}
limits: {{lock: {{each: '${{inputs.ips}}', on_conflict: drop_item}}}}
{NO_WORK}"
    );
    let world = World::with_agents(1);
    let clean = json!({"ips": ["2001:db8::1", "192.0.2.1"], "most": 1536, "level": "low"});
    let pasted = json!({"ips": ["[2001:DB8::1]", "192.0.2[.]1\r\n", "::ffff:192.0.2.1"], "level": "Low "});
    let (expected, found) = (plan(&world, &body, &clean), plan(&world, &body, &pasted));
    assert_eq!(found.inputs, clean);
    assert_eq!((found.hash, found.claims), (expected.hash, expected.claims));
    assert_eq!(
        found.warnings,
        [engine::plan::Warning::of_run(
            "input ips was refanged to 192.0.2.1".into()
        )]
    );
    assert!(expected.warnings.is_empty());
}

#[test]
fn a_pattern_holds_for_either_spelling_but_not_for_decoration() {
    for (kind, pattern, given, bound) in [
        ("duration", "[0-9]+m", "90m", Some("1h30m")),
        ("email", "ann.*", "ANN@example.org", Some("ann@example.org")),
        ("email", "ann.*", "ann<eve@example.org>", None),
        ("url", "https://[^.]*", "https://evil[dot]example", None),
    ] {
        let manifest = compile(&format!(
            "inputs: {{a: {{type: {kind}, pattern: '{pattern}'}}}}\n{NO_WORK}"
        ));
        let found = playbook::check_value(&manifest.inputs["a"], &json!(given));
        assert_eq!(found.ok(), bound.map(Value::from), "{given}");
    }
}

#[test]
fn forms_are_bound_like_inputs() {
    let manifest =
        compile("steps: {a: {ask: {roles: [lead], expires: 1 hour, form: {at: {type: timestamp}}}}}");
    let Kind::Ask { form, .. } = &manifest.steps[0].kind else {
        panic!("the step asks")
    };
    let answer = |at| playbook::bind_form(form, &json!({}), &json!({"at": at}));
    assert_eq!(
        answer("2026-01-31 04:00 +01:00").unwrap()["at"],
        "2026-01-31T03:00:00Z"
    );
    assert!(
        answer("2026-01-31 04:00")
            .unwrap_err()
            .in_short()
            .contains("no time zone")
    );
}

#[test]
fn tasks_get_the_parameters_that_the_plan_shows() {
    let body = "inputs: {hash: {type: string}}
targets: {all: {select: 'true'}}
steps:
  find:
    do: file.find
    targets: all
    with: {roots: [/Tmp], sha256: ['${inputs.hash}'], newer_than: PT1H, size_min: 1.5 KiB, size_max: 2MiB}";
    let mut world = World::with_agents(1);
    world.lead(true);
    let plan = plan(
        &world,
        body,
        &json!({"hash": format!("SHA256:{}", "A".repeat(64))}),
    );
    let expected = json!({
        "roots": ["/Tmp"], "sha256": ["a".repeat(64)], "newer_than": "1h", "size_min": 1536, "size_max": "2MiB",
    });
    assert_eq!(plan.steps[0].parameters, expected);
    assert_eq!(plan.warning_texts(), [""; 0]);

    let run = engine::id::RunId(crate::world::uuid("r"));
    world.apply(
        Actor::Operator("ada".into()),
        Command::StartRun(Box::new(plan.start(run, None))),
    );
    world.line("tick 1");
    let shared = world.state.run(&run).unwrap().steps[0].shared.as_ref().unwrap();
    assert_eq!(
        values::json::parse(shared.parameters.as_ref().unwrap()).unwrap(),
        expected
    );
}

#[test]
fn an_ambiguous_parameter_is_refused_with_its_cause() {
    let parameters = json!({"roots": ["/"], "sha256": ["a".repeat(32)], "size_max": "1,5 GB"});
    let findings = catalogue::find("file.find")
        .unwrap()
        .check_parameters(&parameters)
        .join("\n");
    assert!(
        findings.contains("like an MD5") && findings.contains("a comma"),
        "{findings}"
    );
}

#[test]
fn only_typed_fields_of_events_change() {
    let event = |host: &str, hash: &str, url: &str| {
        json!({
            "class_uid": 2004,
            "device": {"hostname": host, "uid": "AB-12", "ip": "N/A"},
            "file": {"hashes": [{"value": hash.repeat(64)}, {"value": "3:AXG:AX"}]},
            "observables": [{"type_id": 6, "value": url}, {"type_id": 4, "value": "Ann"}],
            "email": {"from": "The Boss <Eve@example.org>", "to": [format!("ann@{host}")]},
        })
    };
    let sent = event("WEB-1.Example.", "A", "hxxp://evil[.]example/A").to_string();
    for read in [read(&sent, None), read_any(&sent, Source::Webhook("hook".into()))] {
        let read = read.unwrap();
        assert_eq!(read.value, event("web-1.example", "a", "http://evil.example/A"));
        assert_eq!(values::json::parse(&read.text).unwrap(), read.value);
    }
}

#[test]
fn an_event_in_another_spelling_is_a_duplicate() {
    let mut world = World::new();
    world.lead(false);
    let trigger =
        "| triggers: [{event: authentication, dedupe: {key: '${event.src_endpoint.ip}', window: 1h}}]";
    for line in [
        "bootstrap",
        "| playbook: p",
        "| version: 1",
        trigger,
        &format!("| {NO_WORK}"),
        "publish",
    ] {
        world.line(line);
    }
    for (ip, duplicates) in [("2001:DB8::1", 0), ("[2001:db8:0::1]", 1), ("2001:db8::2", 0)] {
        let event = read(
            &json!({"class_uid": 3002, "src_endpoint": {"ip": ip}}).to_string(),
            None,
        )
        .unwrap();
        let matched_events = match_triggers(&world.state, Timestamp(world.now), &[event]);
        assert_eq!(matched_events.matched[0].deduplicated, duplicates, "{ip}");
        world.apply(
            Actor::Operator("siem".into()),
            Command::Events(Box::new(matched_events.command.unwrap())),
        );
    }
}

/// A world with some hosts, and a playbook with this trigger.
fn armed(trigger: &str, rest: &str) -> World {
    let mut world = World::new();
    world.line("bootstrap");
    world.line("token t uses=9 ttl=100000");
    for host in [
        "web-1",
        "mail.corp.example",
        "app.prod.example",
        "app.stg.example",
    ] {
        world.line(&format!("enroll t key={host} host={host} own=yes"));
    }
    world.lead(true);
    let trigger = format!("| triggers: [{trigger}]");
    for line in ["| playbook: p", "| version: 1", &trigger] {
        world.line(line);
    }
    for line in rest.lines().chain([NO_WORK]) {
        world.line(&format!("| {line}"));
    }
    world.line("publish");
    world
}

/// Sends an event for each text, as its host name and its sender. Returns the number of runs.
fn runs_of(world: &mut World, texts: &[&str]) -> usize {
    for text in texts {
        let event = json!({"class_uid": 2004, "device": {"hostname": text}, "email": {"from": text}});
        let event = read(&event.to_string(), None).unwrap();
        let matched = match_triggers(&world.state, Timestamp(world.now), &[event]);
        assert_eq!(matched.matched[0].problems, [""; 0]);
        world.apply(
            Actor::Operator("siem".into()),
            Command::Events(Box::new(matched.command.unwrap())),
        );
        world.line("tick 1");
    }
    world.state.runs_newest_first().count()
}

#[test]
fn every_name_of_a_host_or_a_sender_gives_the_same_key() {
    let host = "${event.device.hostname}";
    for (key, texts, runs) in [
        (host, &["mail", "MAIL.corp.example", "mail-corp-example"][..], 1),
        (host, &["mail", "mail.evil.example", "mail.eu.corp.example"], 3),
        (host, &["app", "app.prod.example", "app.stg.example"], 3),
        // The domain of web-1 is unknown. These may be three hosts.
        (host, &["web-1", "web-1.a.example", "web-1.b.example"], 3),
        (
            "${event.device.hostname + string(event.class_uid > 1)}",
            &["mail", "mail.corp.example"],
            1,
        ),
        (
            "${event.device.hostname.split(\".\")[1]}",
            &["mail.corp.example", "web-2.corp", "web-2.b"],
            2,
        ),
        (
            "${event.email.from}",
            &[
                "Eve <EVE@evil.example>",
                "eve@evil.example",
                "boss@corp.example <eve@evil.example>",
            ],
            1,
        ),
    ] {
        let trigger = format!("{{event: detection_finding, dedupe: {{key: '{key}', window: 1h}}}}");
        assert_eq!(runs_of(&mut armed(&trigger, ""), texts), runs, "{key}: {texts:?}");
    }
}

#[test]
fn a_threshold_counts_every_name_of_a_host_together() {
    let threshold =
        "threshold: {event: detection_finding, by: event.device.hostname, at_least: 2, within: 1h}";
    let names = ["mail", "mail.corp.example", "mail.corp.example", "mail"];
    let mut world = armed(
        &format!("{{{threshold}}}"),
        "inputs: {key: {type: string, from: '${group.key}'}}",
    );
    assert_eq!(runs_of(&mut world, &names[..2]), 1);
    let inputs = &world.state.runs_newest_first().next().unwrap().inputs;
    assert_eq!(inputs["key"], "mail.corp.example");
    for key in ["group.key", "group.events[0].device.hostname"] {
        let trigger = format!("{{{threshold}, dedupe: {{key: '${{{key}}}', window: 1h}}}}");
        assert_eq!(runs_of(&mut armed(&trigger, ""), &names), 1, "{key}");
    }
}

#[test]
fn the_sender_of_a_defanged_event_is_told() {
    let event = json!({"class_uid": 2004, "src_endpoint": {"ip": "192.0.2[.]1"}, "dst_endpoint": {"ip": "192.0.2.2/32"}});
    let event = read(&event.to_string(), None).unwrap();
    assert_eq!(event.value["dst_endpoint"]["ip"], "192.0.2.2");
    let matched = match_triggers(&World::new().state, Timestamp(0), &[event])
        .matched
        .remove(0);
    assert_eq!(
        matched.into_notes(),
        ["defanged values were refanged to 192.0.2.1"]
    );
}

#[test]
fn a_distinct_fan_out_has_one_task_for_each_mail_address() {
    let steps = "finally: {tell: {foreach: {in: event.email.to, as: to, distinct: true}, notify: {to: ['log:x'], text: x}}}";
    let mut world = armed("{webhook: mail}", steps);
    let event = json!({"email": {"to": ["Ann <ANN@example.org>", "ann@example.org", "bob@example.org"]}});
    let event = read_any(&event.to_string(), Source::Webhook("mail".into())).unwrap();
    let command = match_triggers(&world.state, Timestamp(world.now), &[event])
        .command
        .unwrap();
    world.apply(Actor::Operator("siem".into()), Command::Events(Box::new(command)));
    world.line("tick 1");
    let run = world.state.runs_newest_first().next().unwrap();
    assert_eq!(run.tasks(run.step_number("tell").unwrap(), 0).count(), 2);
}

#[test]
fn the_sender_is_told_if_a_name_only_may_be_a_host() {
    let world = armed(
        "{event: detection_finding, dedupe: {key: '${event.device.hostname}', window: 1h}}",
        "",
    );
    let notes = |name: &str| {
        let event = read(
            &json!({"class_uid": 2004, "device": {"hostname": name}}).to_string(),
            None,
        )
        .unwrap();
        match_triggers(&world.state, Timestamp(0), &[event])
            .matched
            .remove(0)
            .into_notes()
            .concat()
    };
    assert!(notes("web-1.corp.example").starts_with("web-1.corp.example has another key than web-1"));
    assert_eq!(notes("mail.corp.example") + &notes("other.example"), "");
}

#[test]
fn a_device_equals_every_name_of_its_agent() {
    for (test, equal, different) in [
        (
            "NAME == \"mail-corp-example\"",
            &["mail", "MAIL.corp.example"][..],
            &["mail.evil.example", "web-1"][..],
        ),
        (
            "NAME in [\"x\", \"mail.corp.example\"]",
            &["mail", "mail-corp-example"],
            &["mail.eu.corp.example"],
        ),
        ("\"mail\" in [NAME]", &["mail.corp.example"], &["web-1"]),
        (
            "coalesce({\"mail\": true}[NAME], false)",
            &["mail.corp.example"],
            &["web-1"],
        ),
        (
            "size([NAME, \"mail\"].distinct()) == 1",
            &["mail.corp.example"],
            &["mail.evil.example"],
        ),
        ("[string(NAME)] == [\"mail\"]", &["mail.corp.example"], &["web-1"]),
        (
            "[event.device].exists(d, d.hostname == \"mail\")",
            &["mail.corp.example"],
            &["web-1"],
        ),
        // Two agents have this short name.
        (
            "NAME == \"app.prod.example\"",
            &["app-prod-example"],
            &["app", "app.stg.example"],
        ),
        // The domain of web-1 is unknown. An input of the type `host` takes any, but two unknown ones differ.
        (
            "NAME == \"web-1\"",
            &["web-1.a.example"],
            &["web-10", "web-10.a.example"],
        ),
        ("NAME == \"web-1.a.example\"", &["web-1"], &["web-1.b.example"]),
    ] {
        let when = test.replace("NAME", "event.device.hostname");
        let trigger = format!("{{event: detection_finding, when: '{when}'}}");
        assert_eq!(runs_of(&mut armed(&trigger, ""), equal), equal.len(), "{test}");
        let world = armed(&trigger, "");
        // The names that match are in the same batch, so that the agent's names are looked up.
        let event = |name: &&str| {
            read(
                &json!({"class_uid": 2004, "device": {"hostname": name}}).to_string(),
                None,
            )
            .unwrap()
        };
        let events: Vec<_> = different.iter().chain(equal).map(event).collect();
        let matched = match_triggers(&world.state, Timestamp(0), &events).matched;
        for (name, matched) in different.iter().zip(matched) {
            assert_eq!(
                (matched.triggers, matched.problems),
                (0, Vec::new()),
                "{test}: {name}"
            );
        }
    }
}

#[test]
fn inputs_limits_and_steps_compare_devices_as_triggers_do() {
    let is_mail = "event.device.hostname == \"mail\"";
    let rest = format!(
        "inputs: {{is_mail: {{type: bool, from: '${{{is_mail}}}'}}}}\n\
         limits: {{lock: {{each: '${{[{is_mail}, event.device.hostname]}}', on_conflict: refuse}}}}\n\
         finally: {{tell: {{when: '{is_mail}', notify: {{to: ['log:x'], text: x}}, \
         foreach: {{in: '[event.device.hostname, \"mail\"]', as: name, distinct: true}}}}}}"
    );
    let mut world = armed("{event: detection_finding}", &rest);
    assert_eq!(runs_of(&mut world, &["mail.corp.example"]), 1);
    let run = world.state.runs_newest_first().next().unwrap();
    assert_eq!(run.inputs["is_mail"], true);
    assert_eq!(
        Vec::from_iter(&run.claims.locked),
        ["\"mail-corp-example\"", "\"mail.corp.example\"", "true"]
    );
    assert_eq!(run.tasks(run.step_number("tell").unwrap(), 0).count(), 1);
}

#[test]
fn only_a_copy_of_a_device_name_counts_as_its_agent() {
    for (by, is_host) in [("event.device.hostname", true), ("event.query.hostname", false)] {
        let mut world = armed(
            &format!("{{threshold: {{event: detection_finding, by: {by}, at_least: 2, within: 1h}}}}"),
            "inputs: {is_host: {type: bool, from: '${group.key == \"web-1\"}'}}\n\
             finally: {tell: {foreach: {in: '[group.key]', as: name}, when: name == 'web-1', notify: {to: ['log:x'], text: x}}}",
        );
        let event = json!({"class_uid": 2004, "device": {"hostname": "web-1.corp.example"}, "query": {"hostname": "web-1.evil.example"}});
        let events = vec![read(&event.to_string(), None).unwrap(); 2];
        let matched = match_triggers(&world.state, Timestamp(world.now), &events);
        world.apply(
            Actor::Operator("siem".into()),
            Command::Events(Box::new(matched.command.unwrap())),
        );
        world.line("tick 1");
        let run = world.state.runs_newest_first().next().unwrap();
        let is_skipped = run
            .tasks(run.step_number("tell").unwrap(), 0)
            .all(|task| task.status() == "skipped");
        assert_eq!(
            (&run.inputs["is_host"], is_skipped),
            (&json!(is_host), !is_host),
            "{by}"
        );
    }
}

#[test]
fn no_foreign_name_and_no_other_event_makes_a_device_equal() {
    let event = |device: &str, source: &str| {
        let event =
            json!({"class_uid": 2004, "device": {"hostname": device}, "src_endpoint": {"hostname": source}});
        read(&event.to_string(), None).unwrap()
    };
    let events = [
        event("web-1", "web-1.evil.example"),
        event("web-1", "mail.corp.example"),
        event("mail", "mail"),
        event("mail.corp.example", "mail"),
    ];
    for (when, expected) in [
        (
            "[event.src_endpoint].exists(x, x.hostname == \"mail-corp-example\")",
            [0; 4],
        ),
        (
            "event.src_endpoint.hostname == event.device.hostname",
            [0, 0, 1, 1],
        ),
        (
            "string(event.src_endpoint.hostname) == \"mail-corp-example\"",
            [0; 4],
        ),
    ] {
        let world = armed(&format!("{{event: detection_finding, when: '{when}'}}"), "");
        let matched = match_triggers(&world.state, Timestamp(0), &events).matched;
        assert_eq!(
            Vec::from_iter(matched.iter().map(|matched| matched.triggers)),
            expected,
            "{when}"
        );
    }
}

#[test]
fn a_step_compares_the_device_of_an_event_that_it_waited_for() {
    let mut world = armed(
        "{event: authentication}",
        "finally:\n  wait: {wait_event: {event: detection_finding, when: event.device.hostname == 'mail', expires: 1h}}\n  \
         tell: {when: steps.wait.output.device.hostname == 'mail-corp-example', notify: {to: ['log:x'], text: x}}",
    );
    let login = read(r#"{"class_uid": 3002}"#, None).unwrap();
    let command = match_triggers(&world.state, Timestamp(world.now), &[login]).command;
    world.apply(
        Actor::Operator("siem".into()),
        Command::Events(Box::new(command.unwrap())),
    );
    world.line("tick 1");
    runs_of(&mut world, &["mail.corp.example"]);
    let run = world.state.runs_newest_first().next().unwrap();
    assert_eq!(run.tasks(run.step_number("tell").unwrap(), 0).count(), 1);
}

#[test]
fn limits_on_the_key_of_a_group_count_a_host_once() {
    let threshold =
        "{threshold: {event: detection_finding, by: event.device.hostname, at_least: 2, within: 1h}}";
    let stay = "finally: {stay: {wait_event: {event: file_activity, expires: 1h}}}";
    for limit in [
        "concurrency: {key: '${group.key}', max: 1, on_conflict: refuse}",
        "lock: {each: ['${group.key}'], on_conflict: refuse}",
    ] {
        let mut world = armed(threshold, &format!("limits: {{{limit}}}\n{stay}"));
        let names = [
            "mail",
            "mail",
            "mail.corp.example",
            "mail.corp.example",
            "web-1",
            "web-1",
        ];
        assert_eq!(runs_of(&mut world, &names), 2, "{limit}");
    }
}
