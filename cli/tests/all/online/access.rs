//! Roles, the policy, the emergency stop and revocation.

use super::*;

async fn cluster_where(change: impl FnOnce(&mut Script)) -> Cluster {
    let mut script = Script::default();
    change(&mut script);
    Cluster::start(vec![script]).await
}

fn refusal(code: Code, word: &str) -> Status {
    let mut status = Status::new(code, "the server's words");
    status.metadata_mut().insert("cordon-code", word.parse().unwrap());
    status
}

fn by_policy(kind: &str) -> Approval {
    Approval {
        id: 7,
        kind: kind.into(),
        status: "waiting".into(),
        requester: "ada".into(),
        not_requester: true,
        text: "raise a cap".into(),
        note: "it destroys".into(),
        needs: vec![ApprovalNeed {
            source: "policy".into(),
            roles: vec!["approver".into()],
            quorum: 2,
            missing: 1,
        }],
        ..Approval::default()
    }
}

#[tokio::test]
async fn every_command_can_be_tested_by_its_name() {
    let cluster = cluster_where(|_| {}).await;
    let root = cordon::command();
    let mut open = vec![("cordon".to_owned(), &root)];
    while let Some((name, command)) = open.pop() {
        open.extend(
            command
                .get_subcommands()
                .map(|inner| (format!("{name} {}", inner.get_name()), inner)),
        );
        if !command.has_subcommands() {
            check(
                &cluster.cordon(&format!("policy test ada {name}")).await,
                0,
                "yes: ",
            );
        }
    }
    for test in &cluster.asked[0].lock().unwrap().tests {
        let path = format!("/cordon.v1.OperatorService/{}", test.rpc);
        assert!(proto::RPCS.contains(&path.as_str()), "{path}");
    }
}

#[tokio::test]
async fn a_tested_command_names_its_objects() {
    let cluster = cluster_where(|_| {}).await;
    std::fs::write(cluster.path("x.yaml"), ISOLATE).unwrap();
    let test = async |command: &str| {
        let words = ["policy", "test", "bob", command, "-o", "json"];
        check(
            &cluster
                .cordon_with("fleet/operators/ada/config.toml", words)
                .await,
            5,
            "\"allowed\": false",
        );
        cluster.asked[0].lock().unwrap().tests.pop().unwrap()
    };
    let isolate = test("agent isolate web-1 web-2").await;
    assert_eq!(isolate.hosts, ["web-1", "web-2"]);
    assert!(isolate.playbook_yaml.contains("host.isolate"));
    assert_eq!(
        test(r#"run start x.yaml -i 'hosts=["a", "b"]'"#)
            .await
            .inputs_json,
        r#"{"hosts":["a","b"]}"#
    );
    assert_eq!(test("agent label web-1 a=b").await.hosts, ["web-1"]);
    assert_eq!(test("run cancel r1 --reason \"not ours\"").await.run_id, "r1");
    assert_eq!(test("approval approve 7").await.approval_id, 7);
    let sha256 = "ab".repeat(32);
    assert_eq!(
        test(&format!("evidence get {sha256}")).await.evidence_sha256,
        sha256
    );
    assert!(test("evidence list").await.hosts.is_empty());
    assert_eq!(test("stop --lift").await.rpc, "LiftStop");
    assert!(cluster.asked[0].lock().unwrap().starts.is_empty());
}

#[tokio::test]
async fn changes_are_shown_as_they_hold() {
    let cluster = cluster_where(|script| script.status.roles_off = true).await;
    check(
        &cluster.cordon("status").await,
        0,
        "`cordon user grant` turns them on",
    );
    check(
        &cluster
            .cordon("user grant bob responder --scope site=berlin")
            .await,
        0,
        "responder, for hosts with site=berlin",
    );
    check(
        &cluster.cordon("policy set --expires 10m --reason x").await,
        0,
        "after 10m",
    );
    check(&cluster.cordon("policy set --reason x").await, 2, "no setting");
}

#[tokio::test]
async fn a_change_that_waits_is_no_success() {
    let mut waits = refusal(Code::FailedPrecondition, "approval_needed");
    waits
        .metadata_mut()
        .insert("cordon-approval", "7".parse().unwrap());
    let cluster = cluster_where(|script| script.refusal = Some(waits)).await;
    let output = cluster
        .cordon("policy set --hosts-per-run 90 --reason x -o jsonl")
        .await;
    check(&output, 6, "cordon approval approve 7");
    assert_eq!(out(&output), "{\"done\":false,\"approval_id\":7}\n");

    let cluster = cluster_where(|script| script.approval = by_policy("change")).await;
    for command in ["approval list", "approval show 7", "approval watch"] {
        let text = out(&cluster.cordon(command).await);
        assert!(
            text.contains("raise a cap") && text.contains("policy") && !text.contains("run"),
            "{text}"
        );
    }
}

#[tokio::test]
async fn a_stop_counts_the_tasks_that_go_on() {
    for (is_applied, left, says) in [
        (true, 0, "No task is left"),
        (true, 2, "NOT stopped yet: 2 tasks"),
        (false, 0, "NOT stopped yet: 5 tasks"),
    ] {
        let cluster = cluster_where(|script| {
            script.status.stop = is_applied.then(EmergencyStop::default);
            script.status.tasks_stopping = left;
        })
        .await;
        check(&cluster.cordon("stop --all --reason wrong").await, 0, says);
        assert_eq!(
            out(&cluster.cordon("status").await).contains("STOPPED"),
            is_applied
        );
    }
}

#[tokio::test]
async fn a_watch_shows_the_policy_and_ends_when_it_is_refused() {
    for (word, format) in [
        ("revoked", "table"),
        ("certificate_expired", "json"),
        ("out_of_scope", "jsonl"),
    ] {
        let cluster = cluster_where(|script| {
            script.runs = vec![Run {
                waits: vec![by_policy("gate")],
                ..at(1, "running", "running")
            }];
            script.watch_end = Some(refusal(Code::PermissionDenied, word));
        })
        .await;
        let output = cluster.cordon(&format!("run watch r1 -o {format}")).await;
        check(&output, 5, "NOT DONE YET");
        check(&output, 5, &format!("the server's words\n  code: {word}"));
        assert_eq!(cluster.asked[0].lock().unwrap().watches.len(), 1);
    }
}

#[tokio::test]
async fn a_plan_shows_whom_the_policy_asks() {
    let gate = PlannedGate {
        waits: Some(3),
        why: "it destroys".into(),
        ..PlannedGate::default()
    };
    let step = PlannedStep {
        policy_gate: Some(gate),
        ..PlannedStep::default()
    };
    let cluster = cluster_where(|script| script.plan.steps.push(step)).await;
    check(
        &cluster.cordon("playbook plan library:isolate").await,
        0,
        "policy holds back 3 tasks: it destroys",
    );
}

#[tokio::test]
async fn a_revoked_certificate_is_explained() {
    for size in [1, 3] {
        let cluster = Cluster::start(vec![
            Script {
                revokes: true,
                ..Script::default()
            };
            size
        ])
        .await;
        for command in ["status", "run watch r1", "approval watch"] {
            check(
                &cluster.cordon(command).await,
                5,
                "has been revoked\n  code: revoked",
            );
        }
    }
}

#[tokio::test]
async fn the_audit_is_filtered_by_times_as_people_write_them() {
    let cluster = cluster_where(|_| {}).await;
    let asked = async |flags: &str| {
        check(&cluster.cordon(&format!("audit list {flags}")).await, 0, "HOSTS");
        cluster.asked[0].lock().unwrap().audits.pop().unwrap()
    };
    let day = asked("--since 1970-01-02 --until 1970-01-03T01:00:00+01:00 --person bob").await;
    assert_eq!(
        (day.since_ms, day.until_ms, day.person.as_str()),
        (86_400_000, 172_800_000, "bob")
    );
    let recent = asked("--since 2h --until now").await;
    assert!((recent.until_ms - recent.since_ms).abs_diff(7_200_000) < 60_000);
    check(
        &cluster.cordon("audit list --since 1h --until 2h").await,
        2,
        "must be before",
    );
}
