//! The figures of playbooks, and backtests.

use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::ensure;
use serde_json::{Value, json};
use testbed::Receiver;

use crate::harness::{Cordon, eventually, on_loopback};
use crate::support::desk::Desk;

const JUDGE: &str = r#"
playbook: judge
version: 1
inputs: {verdict: {type: string}}
steps:
  incident: {do: incident.open, with: {title: test, category: test, dedupe_key: "${run.id}"}}
  block: {when: inputs.verdict == "malicious", do: http.call, with: {connection: firewall, method: PUT, path: /deny}}
  broken: {do: intel.lookup, with: {type: ip, value: 192.0.2.9, providers: [absent]}, on_failure: continue}
outputs: {verdict: "${inputs.verdict}"}
"#;

const GUESSING: &str = r#"
playbook: guessing
version: 1
triggers:
  - threshold: {event: authentication, when: event.status_id == 2, by: event.src_endpoint.ip, at_least: 10, within: 5m}
    dedupe: {key: "${group.key}", window: 15m}
inputs: {ip: {type: ip, from: "${group.key}"}}
steps: {note: {decide: [{else: {ip: "${inputs.ip}"}}]}}
"#;

/// Failed logins from 192.0.2.`address`, `gap_s` apart, of which the first was `minutes_ago`.
fn failures(address: u8, count: u64, minutes_ago: u64, gap_s: u64) -> impl Iterator<Item = Value> {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64;
    (0..count).map(move |number| {
        let time = now_ms - minutes_ago * 60_000 + number * gap_s * 1_000;
        json!({"class_uid": 3002, "status_id": 2, "time": time, "src_endpoint": {"ip": format!("192.0.2.{address}")}})
    })
}

fn send(desk: &Desk, events: impl Iterator<Item = Value>) {
    std::fs::write(
        desk.folder().join("events.json"),
        Value::from_iter(events).to_string(),
    )
    .unwrap();
    desk.ok("event send events.json");
}

fn write(desk: &Desk, text: &str) {
    std::fs::write(desk.folder().join("guessing.yaml"), text).unwrap();
}

#[test]
fn figures_of_playbooks_count_runs_failures_and_verdicts_within_scopes() {
    on_loopback(async |mut world| {
        let firewall = Receiver::start(world.address(), 200, "{}").await?;
        let toml = format!("[connections.firewall]\nurl = {:?}\n", firewall.url());
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, &toml).await?;
        let operator = cluster.operator()?;
        let cordon = Cordon { operator, cluster };
        desk.check("report playbooks", 0, "No run has started since");
        desk.ok("policy sign cluster --approvers 0 --reason alone");
        desk.ok("policy apply policy-change.pem");
        let closings = [
            ("malicious", "true-positive"),
            ("malicious", "benign"),
            ("unknown", "benign"),
        ];
        for (number, (verdict, closed_as)) in (1..).zip(closings) {
            cordon.playbook(JUDGE, json!({"verdict": verdict})).await?;
            desk.ok(&format!("incident close {number} --verdict {closed_as}"));
        }
        let second = JUDGE.replace("version: 1", "version: 2");
        let last = cordon.playbook(&second, json!({"verdict": "benign"})).await?;

        let figures = &desk.json("report playbooks judge --since 1h")["playbooks"][0];
        for (pointer, expected) in [
            ("/total/runs", json!(4)),
            ("/total/succeeded", json!(4)),
            ("/total/duration/count", json!(4)),
            ("/total/time_to_contain/count", json!(2)),
            ("/total/agreed", json!(1)),
            ("/total/agreement", json!(0.5)),
            ("/failures/0/step", json!("broken")),
            ("/failures/0/runs", json!(4)),
            ("/failures/0/last_run_id", json!(last.run.id)),
            ("/verdicts/2/agrees", Value::Null),
            ("/versions/0/figures/runs", json!(3)),
            ("/versions/1/version", json!(2)),
        ] {
            assert_eq!(
                figures.pointer(pointer),
                Some(&expected),
                "{pointer} of {figures:#}"
            );
        }
        assert_eq!(figures["slowest_steps"].as_array().unwrap().len(), 3);
        desk.check("report playbooks", 0, "1 of 2");
        desk.check("report playbooks judge", 0, "By day");
        desk.check("report playbooks other", 0, "No run of other");
        assert_eq!(desk.json("report playbooks --since now")["playbooks"], json!([]));
        let scoped = desk.appoint("scoped", "responder --scope site=berlin");
        assert_eq!(scoped.json("report playbooks")["playbooks"], json!([]));
        scoped.check("playbook backtest library:login-response", 5, "scope");
        Ok(())
    });
}

#[test]
fn backtest_follows_the_times_of_events_and_compares_with_the_published_version() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        // The first address attacks twice, with a duplicate in between. The third is too slow for any window.
        let attacks = [(1, 30, 300, 1), (1, 10, 200, 1), (2, 6, 100, 1), (3, 20, 90, 120)];
        let events = attacks
            .into_iter()
            .flat_map(|(address, count, ago, gap)| failures(address, count, ago, gap));
        send(&desk, events.chain([json!({"class_uid": 3002, "status_id": 1})]));
        write(&desk, GUESSING);
        desk.check(
            "playbook backtest guessing.yaml",
            0,
            "started 2 runs. No version is published.",
        );
        desk.ok("playbook publish guessing.yaml");

        write(&desk, &GUESSING.replace("at_least: 10", "at_least: 5"));
        let test = desk.json("playbook backtest guessing.yaml");
        let runs = test["runs"].as_array().unwrap().iter();
        assert_eq!(
            Value::from_iter(runs.map(|run| json!([run["started_by"], run["inputs"]["ip"]]))),
            json!([
                ["both", "192.0.2.1"],
                ["both", "192.0.2.1"],
                ["file", "192.0.2.2"]
            ]),
            "{test:#}"
        );
        assert_eq!((&test["events"], &test["complete"]), (&json!(67), &json!(true)));
        assert_eq!(test["published"]["triggers"][0]["deduplicated"], 20);
        desk.check(
            "playbook backtest guessing.yaml --since 2h",
            0,
            "started 0: the file adds 1 and drops 0",
        );
        write(&desk, &GUESSING.replace("at_least: 10", "at_least: 20"));
        desk.check(
            "playbook backtest guessing.yaml",
            0,
            "the file adds 0 and drops 1",
        );
        write(
            &desk,
            &GUESSING.replace("== 2", "== 2 && event.src_endpoint.ip > 5"),
        );
        assert_eq!(
            desk.json("playbook backtest guessing.yaml")["file"]["triggers"][0]["errors"],
            66
        );
        write(
            &desk,
            &GUESSING.replace("triggers:", "triggers:\n  - webhook: other"),
        );
        desk.check(
            "playbook backtest guessing.yaml",
            10,
            "guessing/1 of the file was not tested",
        );
        desk.check(
            "playbook backtest library:isolate",
            7,
            "no `event` or `threshold` trigger",
        );
        desk.check("playbook backtest guessing.yaml --since 2999-01-01", 7, "future");
        assert_eq!(desk.json("run list"), json!([]));

        // The real trigger does what the backtest says, and an emergency stop does not change the answer.
        send(&desk, failures(4, 25, 1, 1));
        eventually("the run", async || {
            ensure!(desk.json("run list")[0]["status"] == "succeeded");
            Ok(())
        })
        .await?;
        desk.ok("stop --all --reason test");
        let test = desk.json("playbook backtest published:guessing --since 10m");
        assert_eq!(
            (&test["file"]["runs"], &test["runs"][0]["key"]),
            (&json!(1), &json!("192.0.2.4"))
        );
        assert_eq!(desk.json("run list").as_array().unwrap().len(), 1);
        Ok(())
    });
}

#[test]
fn backtest_says_which_events_did_not_fit() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        // Sixteen classes share the room, so 8 MiB of logins fill theirs.
        let classes = "file kernel_extension kernel memory module scheduled_job process network http dns dhcp rdp smb ssh ftp";
        let trigger = |class| format!("  - event: {class}_activity\n");
        let others: String = classes.split(' ').map(trigger).collect();
        let playbook = GUESSING.replace("triggers:\n", &format!("triggers:\n{others}"));
        let playbook = playbook.replace(r#"from: "${group.key}""#, "default: 192.0.2.1");
        write(&desk, &playbook);
        let events = failures(1, 150, 200, 60).map(|mut event| {
            event["message"] = "x".repeat(60_000).into();
            event
        });
        send(&desk, events);
        desk.check(
            "playbook backtest guessing.yaml",
            10,
            "INCOMPLETE: events before ",
        );
        Ok(())
    });
}

const RISKY: &str = r#"
playbook: risky
version: 1
info: {manual_minutes: 15}
triggers: [{webhook: scores, when: event.score >= 10}]
inputs: {threshold: {type: int, default: 70}}
steps:
  owner: {do: http.call, with: {connection: directory, method: GET, path: "/owners/${event.score}"}}
  open:
    needs: [owner]
    when: event.score >= inputs.threshold && steps.owner.output.json.known
    do: incident.open
    with: {title: "Score ${event.score}", category: test, dedupe_key: "${run.id}"}
"#;

#[test]
fn backtest_replays_past_runs_without_a_call_and_never_guesses_an_answer() {
    on_loopback(async |mut world| {
        let directory = Receiver::start(world.address(), 200, r#"{"known": true}"#).await?;
        let toml = format!("[connections.directory]\nurl = {:?}\n", directory.url());
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, &toml).await?;
        write(&desk, RISKY);
        desk.ok("playbook publish guessing.yaml");
        for (runs, score) in (1..).zip([50, 75, 90, 99]) {
            std::fs::write(
                desk.folder().join("score.json"),
                json!({"score": score}).to_string(),
            )?;
            desk.ok("event send score.json --webhook scores");
            eventually("the run", async || {
                ensure!(desk.json("report playbooks")["playbooks"][0]["total"]["succeeded"] == runs);
                Ok(())
            })
            .await?;
        }
        desk.ok("incident close 1 --verdict false-positive");
        desk.ok("incident close 2 3 --verdict true-positive");
        desk.check(
            "report playbooks",
            0,
            "4 of 4 runs succeeded without a person. By hand, they would have taken 1",
        );
        desk.check("incident accuracy", 0, "2 of 3");

        let to_judge = || desk.json("report playbooks")["playbooks"][0]["to_judge"].take();
        let quiet = to_judge();
        assert_eq!(
            json!([quiet[0]["verdict"], quiet[1]]),
            json!(["no_incident", null])
        );
        let judge =
            |run: &Value, verdict: &str| format!("run judge {} --verdict {verdict}", run.as_str().unwrap());
        desk.ok(&judge(&quiet[0]["run_id"], "true-positive"));
        desk.check("report playbooks", 0, "2 of 4");
        desk.ok(&judge(&quiet[0]["run_id"], "benign"));
        desk.check("report playbooks", 0, "3 of 4");
        assert_eq!(to_judge(), json!([]));
        desk.check(
            &judge(&desk.json("run list --playbook risky")[0]["id"], "benign"),
            7,
            "incident close INC-3",
        );

        let backtest = |old: &str, new: &str, flags: &str| {
            write(
                &desk,
                &RISKY.replace(old, new).replace("version: 1", "version: 2"),
            );
            let output = desk.run(&format!("-o json playbook backtest guessing.yaml {flags}"));
            serde_json::from_slice::<Value>(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
        };
        let counts = |replay: &Value| {
            let after = &replay["after"];
            json!([
                replay["same"],
                replay["different"],
                replay["unknown"],
                after["false_alarms"],
                after["missed"]
            ])
        };
        let raised = backtest("default: 70", "default: 95", "--try threshold=40,70,80");
        let all = Value::from_iter(raised["replays"].as_array().unwrap().iter().map(counts));
        assert_eq!(
            all,
            json!([[2, 2, 0, 0, 1], [3, 1, 0, 2, 0], [4, 0, 0, 1, 0], [3, 1, 0, 0, 0]]),
            "{raised:#}"
        );
        let missed = &raised["replays"][0]["runs"][0];
        assert_eq!(
            json!([missed["step"], missed["after"], missed["judged_as"]]),
            json!(["open", "skipped", "true_positive"])
        );
        assert_eq!(raised["replays"][1]["runs"][0]["unanswered_step"], "open");
        // A run that crashes has decided nothing, so it is never right.
        let broken = backtest("default: 70", "default: 95", "--try threshold=high");
        let broken = &broken["replays"][1];
        assert_eq!(
            json!([broken["failing"], broken["after"]["right"]]),
            json!([4, 0]),
            "{broken:#}"
        );
        for (old, new, expected) in [
            ("/owners/", "/people/", json!([0, 0, 4, 0, 0])),
            ("owner", "owner", json!([4, 0, 0, 1, 0])),
            ("score >= 10", "score >= 80", json!([2, 2, 0, 0, 0])),
        ] {
            let test = backtest(old, new, "");
            assert_eq!(counts(&test["replays"][0]), expected, "{new}: {test:#}");
            assert_eq!(test["complete"], old == new);
        }
        assert_eq!(directory.requests().len(), 4);

        let test = desk.run(&format!(
            "playbook backtest --as-test {}",
            missed["run_id"].as_str().unwrap()
        ));
        std::fs::write(desk.folder().join("guessing.test.yaml"), test.stdout)?;
        write(&desk, RISKY);
        desk.check("playbook test guessing.yaml", 0, "1 of 1 cases passed");
        write(&desk, &RISKY.replace("default: 70", "default: 95"));
        desk.check("playbook test guessing.yaml", 1, "skipped");
        Ok(())
    });
}

const TICKET: &str = r#"
playbook: ticket
version: 1
triggers: [{webhook: reports}]
inputs: {user: {type: string, from: "${event.user}"}}
steps:
  create: {do: http.call, with: {connection: desk, method: POST, path: "/tickets/${inputs.user}/${run.id}"}}
  close:
    needs: [create]
    do: http.call
    with: {connection: desk, method: PUT, path: "/close/${steps.create.output.json.numbr}/${event.user}"}
"#;

#[test]
fn failed_run_goes_on_under_a_corrected_version_and_repeats_nothing() {
    on_loopback(async |mut world| {
        let tickets = Receiver::start(world.address(), 200, r#"{"number": 7}"#).await?;
        let toml = format!("[connections.desk]\nurl = {:?}\n", tickets.url());
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, &toml).await?;
        desk.ok("policy sign cluster --approvers 0 --reason alone");
        desk.ok("policy apply policy-change.pem");
        write(&desk, TICKET);
        desk.ok("playbook publish guessing.yaml");
        std::fs::write(desk.folder().join("report.json"), r#"{"user": "dana"}"#)?;
        desk.ok("event send report.json --webhook reports");
        let operator = cluster.operator()?;
        let id_of = |value: &Value| value.as_str().unwrap().to_owned();
        let first = id_of(&desk.json("run list")[0]["id"]);
        assert_eq!(operator.ended(&first).await?.status, "failed");
        assert_eq!(desk.json("status")["failures"][0]["run_ids"], json!([first]));
        let go_on = |run: &str, text: &str| {
            write(&desk, text);
            id_of(&desk.json(&format!("run retry {run} --with guessing.yaml --confirm"))["run_id"])
        };

        let corrected = TICKET.replace("numbr", "number");
        write(&desk, &corrected);
        desk.check(
            &format!("run retry {first} --with guessing.yaml"),
            6,
            "they are not repeated: create",
        );
        // A step that has taken effect is neither repeated nor skipped in silence if its parameters have changed.
        let second = go_on(&first, &corrected.replace("/tickets/", "/issues/"));
        let refused = operator.ended(&second).await?;
        assert!(refused.reason.contains("with other parameters"), "{refused:?}");
        let third = go_on(&second, &corrected);
        assert_eq!(operator.ended(&third).await?.status, "succeeded");
        assert_eq!(desk.json("status")["failures"], json!([]));
        let paths = Vec::from_iter(tickets.requests().iter().map(|request| request.path.clone()));
        assert_eq!(
            paths,
            [format!("/tickets/dana/{first}"), "/close/7/dana".to_owned()]
        );

        desk.check(
            &format!("run retry {first}"),
            6,
            &format!("run {second} continues"),
        );
        desk.check(
            &format!("run retry {first} --with guessing.yaml --confirm"),
            6,
            "continues it already",
        );
        desk.check(
            &format!("run retry {third} --with guessing.yaml --confirm"),
            6,
            "has not failed",
        );
        crate::support::replay_all(&cluster)
    });
}
