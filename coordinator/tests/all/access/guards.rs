//! Scopes and the rules of connections, where the coordinator applies them: in its actions and in its answers.

use certs::Identity;
use proto::v1;

use super::{Api, channel, objects, person};
use crate::common::{Cluster, code, retry, run_to_end};

/// It answers without a request, as an inventory that knows three hosts.
const INVENTORY: &str = "
integration: assets
summary: An inventory
tried_against: Nothing.
preflight: {steps: {ping: {method: GET}}, output: {detail: fine}}
actions:
  inventory.find:
    steps: {names: {result: [berlin, paris, printer]}}
    output: {hosts: \"${steps.names.map(name, {'name': name})}\", truncated: false}
";

/// A cluster with the connections `chat` and `cmdb`. Both lead to the listener, which no test may reach.
fn cluster() -> (Cluster, std::net::TcpListener) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut cluster = Cluster::start(1);
    cluster.kill(0);
    cluster.configure(
        0,
        &format!(
            "[disk]\nevidence_free_percent_min = 0\nruns_free_percent_min = 0\n\
             [connections.chat]\nurl = \"{url}\"\n[connections.cmdb]\nkind = \"assets\"\nurl = \"{url}\"\n"
        ),
    );
    cluster.launch(0);
    (cluster, listener)
}

async fn api(cluster: &Cluster, identity: &Identity) -> Api {
    Api::new(channel(cluster, 0, identity).await)
}

fn playbook(step: &str) -> String {
    format!("playbook: p\nversion: 1\nsteps:\n  s: {step}\n")
}

/// Runs a playbook of one step, and returns its task.
async fn task_of(api: &mut Api, step: &str) -> v1::Task {
    let request = v1::StartRunRequest {
        playbook_yaml: playbook(step),
        ..Default::default()
    };
    let run_id = api.start_run(request).await.unwrap().into_inner().run_id;
    run_to_end(api, &run_id).await;
    let request = v1::ListTasksRequest {
        run_id,
        step: "s".into(),
        ..Default::default()
    };
    api.list_tasks(request)
        .await
        .unwrap()
        .into_inner()
        .tasks
        .remove(0)
}

fn restriction(connection: &str) -> v1::SetPolicyRequest {
    let guards = v1::Guards {
        connections: vec![v1::ConnectionRule {
            connection: connection.into(),
            roles: vec!["admin".into()],
            ..Default::default()
        }],
        ..Default::default()
    };
    v1::SetPolicyRequest {
        change: Some(v1::Policy {
            guards: Some(guards),
            ..Default::default()
        }),
        reason: "a test".into(),
        ..Default::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_cluster_has_caps_on_every_asset() {
    let cluster = Cluster::start(1);
    let admin = cluster.operator(0).await;
    let reply = retry(async || admin.clone().get_policy(v1::GetPolicyRequest {}).await).await;
    let guards = reply.policy.unwrap().guards.unwrap();
    assert_eq!(
        (guards.accounts_per_run, guards.accounts_per_hour),
        (Some(25), Some(50))
    );
    let status = retry(async || admin.clone().status(v1::StatusRequest {}).await).await;
    assert_eq!(status.uncapped, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_holds_however_a_step_chooses_the_connection() {
    let (cluster, listener) = cluster();
    let mut rex = api(&cluster, &person(&cluster, "rex", "responder", "").await).await;
    let mut admin = cluster.operator(0).await;
    let mistyped = admin.set_policy(restriction("chta")).await.unwrap_err();
    assert_eq!(code(&mistyped), "not_found");
    admin.set_policy(restriction("chat")).await.unwrap();

    let call = "{do: http.call, with: {connection: chat, method: GET, path: /}}";
    for step in [
        call,
        "{notify: {to: ['webhook:chat'], text: hello}}",
        "{do: events.search, with: {class: authentication, within: 1h, sources: [chat]}}",
    ] {
        assert_eq!(task_of(&mut rex, step).await.error_code, "not_allowed", "{step}");
    }
    let request = v1::PlanRunRequest {
        playbook_yaml: playbook(call),
        ..Default::default()
    };
    let warnings = rex.plan_run(request).await.unwrap().into_inner().warnings;
    assert!(
        warnings.concat().contains("connection chat is restricted"),
        "{warnings:?}"
    );
    let search = v1::SearchEventsRequest {
        class: "authentication".into(),
        within_ms: 1_000,
        limit: 1,
        connections: vec!["chat".into()],
        ..Default::default()
    };
    let refused = rex.search_events(search).await.unwrap_err();
    assert!(
        refused.message().contains("connection chat is restricted"),
        "{refused}"
    );
    listener.accept().expect_err("nothing was sent");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_inventory_shows_only_hosts_within_the_scope() {
    let (cluster, _listener) = cluster();
    let _sites = (
        objects::site(&cluster, "berlin").await,
        objects::site(&cluster, "paris").await,
    );
    let mut admin = cluster.operator(0).await;
    let publish = v1::PublishDocumentRequest {
        accepted_actions: Vec::new(),
        replaces_version: None,
        kind: "integration".into(),
        name: "assets".into(),
        text: INVENTORY.into(),
        ..Default::default()
    };
    let waiting = admin.publish_document(publish).await.unwrap_err();
    assert_eq!(code(&waiting), "approval_needed", "{waiting}");
    let listed = admin
        .list_approvals(v1::ListApprovalsRequest::default())
        .await
        .unwrap();
    let approvals = listed.into_inner().approvals;
    let approval = approvals.iter().max_by_key(|approval| approval.id).unwrap();
    for name in ["ann", "ben"] {
        let answer = v1::AnswerApprovalRequest {
            id: approval.id,
            binding: approval.binding.clone(),
            verdict: "approve".into(),
            reason: "a test".into(),
            ..Default::default()
        };
        let mut approver = api(&cluster, &person(&cluster, name, "approver", "").await).await;
        approver.answer_approval(answer).await.unwrap();
    }

    let mut scoped = api(&cluster, &person(&cluster, "sam", "responder", "berlin").await).await;
    let find = "{do: inventory.find, with: {connection: cmdb, user: ann}}";
    for (api, expected) in [
        (&mut admin, &["berlin", "paris", "printer"][..]),
        (&mut scoped, &["berlin"]),
    ] {
        let task = task_of(api, find).await;
        let output: serde_json::Value = serde_json::from_str(&task.output_json).expect(&task.error_message);
        let names: Vec<_> = output["hosts"]
            .as_array()
            .unwrap()
            .iter()
            .map(|host| &host["name"])
            .collect();
        assert_eq!(names, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_hint_names_a_host_outside_the_scope() {
    let cluster = Cluster::start(1);
    let berlin = objects::site(&cluster, "berlin").await;
    let _paris = objects::site(&cluster, "paris").await;
    let mut admin = cluster.operator(0).await;
    let mut sam = api(&cluster, &person(&cluster, "sam", "responder", "berlin").await).await;

    let publish = v1::PublishPlaybookRequest {
        playbook_yaml:
            "{playbook: auto, version: 1, triggers: [{webhook: hook}], targets: {all: {hosts: [pariss]}}, \
                        steps: {look: {do: host.info, targets: all}}}"
                .into(),
        ..Default::default()
    };
    admin.publish_playbook(publish).await.unwrap();
    let send = v1::SendEventsRequest {
        events: vec!["{}".into()],
        webhook: "hook".into(),
        ..Default::default()
    };
    admin.send_events(send).await.unwrap();
    let problem = async |api: &Api| {
        let listed = retry(async || {
            api.clone()
                .list_triggers(v1::ListTriggersRequest::default())
                .await
        })
        .await;
        listed.triggers[0].problem.clone()
    };
    wait::until("the trigger has a hint", async || {
        problem(&admin).await.contains("nearest: paris")
    })
    .await;
    assert_eq!(problem(&sam).await, "not shown to people with a scope");

    // The cluster resolves this name, which is not the host's id.
    let name = "PARIS.corp.example";
    let explain = v1::ExplainRunRequest {
        run_id: berlin.run.clone(),
        step: "keep".into(),
        task: name.into(),
    };
    let refused = sam.explain_run(explain).await.unwrap_err();
    assert!(!refused.message().contains("paris"), "{refused}");
    sam.get_agent(v1::GetAgentRequest { id: name.into() })
        .await
        .unwrap_err();
    super::audited(&mut admin, "sam", "refused", r#""hosts":["paris"]"#).await;
    super::audited(&mut sam, "sam", "refused", r#""hosts":[]"#).await;
}
