//! A person with a scope, and objects that are own, other, unknown and deleted.

use prost::Message;
use proto::v1;
use sha2::{Digest, Sha256};
use tonic::transport::Channel;

use super::{Api, audited, channel, person, raw};
use crate::common::{Cluster, Enrolled, Session, code, start_run};

const PLAYBOOK: &str = "
playbook: keep-and-kill
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: '${inputs.hosts}'}}
steps:
  keep: {do: file.collect, targets: all, with: {paths: [/etc/hostname], max_bytes: 1MiB}}
  kill: {do: process.kill, targets: all, with: {processes: [{pid: 7, start_ticks: 1}], signal: KILL}}
";

/// A host at a site, with a run that has collected evidence and waits for approvers.
pub struct Site {
    pub agent: Enrolled,
    pub attempt: v1::AttemptKey,
    pub run: String,
    pub evidence: String,
    pub approval: u64,
    _session: Session,
}

pub async fn site(cluster: &Cluster, name: &str) -> Site {
    let agent = cluster.enroll(0, name).await;
    let mut admin = cluster.operator(0).await;
    label(&mut admin, name, name).await;
    let mut session = agent.attach(&cluster.agent_endpoint(0)).await;
    let run = start_run(&mut admin, PLAYBOOK, &[name]).await;
    let attempt = session.assignment().await.key.unwrap();
    let mut client = agent.client(&cluster.agent_endpoint(0)).await;
    let receipt = client
        .put_evidence(tokio_stream::once(upload(&attempt, name)))
        .await
        .unwrap();
    let shown = admin
        .get_run(v1::GetRunRequest {
            id: run.clone(),
            without_targets: false,
        })
        .await
        .unwrap();
    Site {
        agent,
        attempt,
        run,
        evidence: receipt.into_inner().sha256,
        approval: shown.get_ref().waits[0].id,
        _session: session,
    }
}

pub fn upload(attempt: &v1::AttemptKey, content: &str) -> v1::EvidenceChunk {
    v1::EvidenceChunk {
        header: Some(v1::EvidenceHeader {
            key: Some(attempt.clone()),
            upload_id: content.into(),
            path: "/etc/hostname".into(),
            size_bytes_max: 1 << 20,
            offset_bytes: 0,
        }),
        data: content.to_owned().into(),
        trailer: Some(v1::EvidenceTrailer {
            sha256: hex::encode(Sha256::digest(content)),
            size_bytes: content.len() as u64,
            ..Default::default()
        }),
    }
}

pub async fn label(admin: &mut Api, host: &str, site: &str) {
    let labels = [("site".to_owned(), site.to_owned())].into();
    admin
        .set_agent_labels(v1::SetAgentLabelsRequest {
            id: host.into(),
            labels,
            ..Default::default()
        })
        .await
        .unwrap();
}

/// Every call of a responder that names a host, a run, evidence or an approval.
fn calls(host: &str, run: &str, evidence: &str, approval: u64) -> Vec<(&'static str, Vec<u8>)> {
    let field = |tag, text: &str| {
        let mut encoded = Vec::new();
        prost::encoding::string::encode(tag, &text.to_owned(), &mut encoded);
        encoded
    };
    let start = [
        field(1, PLAYBOOK),
        field(2, &format!(r#"{{"hosts":["{host}"]}}"#)),
    ]
    .concat();
    let approval = v1::GetApprovalRequest {
        id: approval,
        from_item: 0,
        limit: 0,
    }
    .encode_to_vec();
    let mut calls = vec![
        ("GetAgent", field(1, host)),
        ("GetAgent", field(1, &host.to_uppercase())),
        ("ListEvidence", field(2, host)),
        ("ListAudit", field(6, host)),
        ("ListAudit", field(3, run)),
        ("ListApprovals", field(4, run)),
        ("PlanRun", start.clone()),
        ("StartRun", start),
        ("GetEvidence", field(1, evidence)),
        ("GetMail", field(1, evidence)),
        ("VerifyEvidence", field(1, evidence)),
        ("GetApproval", approval.clone()),
        // The bad request id ends the call once its scope is checked.
        ("WithdrawApproval", [approval.clone(), field(3, "x")].concat()),
        ("AnswerApproval", approval),
    ];
    let by_run = "GetRun GetRunBoard GetTask ListTasks WatchRun ListEvidence ExplainRun ReplayRun EvaluateExpression PlanRollback PauseRun ResumeRun RetryRun SettleTask JudgeRun RollbackRun CancelRun";
    calls.extend(by_run.split(' ').map(|method| (method, field(1, run))));
    calls
}

async fn check(channel: &Channel, calls: Vec<(&str, Vec<u8>)>, is_refused: bool) {
    for (method, request) in calls {
        let answer = raw::call(channel, &format!("/cordon.v1.OperatorService/{method}"), request)
            .await
            .err();
        let denied = answer
            .as_ref()
            .filter(|status| status.code() == tonic::Code::PermissionDenied);
        assert_eq!(
            denied.map(code),
            is_refused.then_some("out_of_scope"),
            "{method}: {answer:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scope_holds_for_every_object() {
    let cluster = Cluster::start(1);
    let (own, other) = (site(&cluster, "berlin").await, site(&cluster, "paris").await);
    let scoped = channel(
        &cluster,
        0,
        &person(&cluster, "scoped", "responder", "berlin").await,
    )
    .await;
    let unscoped = channel(&cluster, 0, &person(&cluster, "unscoped", "responder", "").await).await;
    let mut admin = cluster.operator(0).await;
    let of = |site: &Site| calls(&site.agent.id, &site.run, &site.evidence, site.approval);
    let unknown = || calls("nowhere", &uuid::Uuid::nil().to_string(), &"0".repeat(64), 99);

    check(&scoped, of(&other), true).await;
    check(&scoped, unknown(), true).await;
    check(&scoped, of(&own), false).await;
    check(&unscoped, of(&other), false).await;
    check(&unscoped, unknown(), false).await;
    audited(&mut admin, "scoped", "refused", "GetEvidence").await;
    audited(&mut admin, "scoped", "refused", r#""hosts":["paris"]"#).await;
    audited(&mut admin, "scoped", "evidence.read", "").await;
    let guess = admin
        .list_audit(v1::ListAuditRequest {
            action: "user.grant".into(),
            ..Default::default()
        })
        .await;
    assert!(guess.unwrap_err().message().contains("role.grant"));

    // A revoked host keeps its labels, so its records stay with the same people.
    for id in ["berlin", "paris"] {
        admin
            .revoke_agent(v1::RevokeAgentRequest {
                id: id.into(),
                ..Default::default()
            })
            .await
            .unwrap();
    }
    check(&scoped, of(&other), true).await;
    // It is found by its id only, so the call with its name in capitals is left out.
    let mut by_id = of(&own);
    by_id.remove(1);
    check(&scoped, by_id, false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_plans_and_watches_keep_to_a_scope() {
    let cluster = Cluster::start(1);
    let (other, own) = (site(&cluster, "paris").await, site(&cluster, "berlin").await);
    let mut api = Api::new(
        channel(
            &cluster,
            0,
            &person(&cluster, "scoped", "responder", "berlin").await,
        )
        .await,
    );
    let everywhere = v1::PlanRunRequest {
        playbook_yaml: "{playbook: p, version: 1, targets: {all: {select: 'true'}}, steps: {s: {do: host.info, targets: all}}}".into(),
        inputs_json: String::new(),
    ..Default::default()
};
    let mut approvals = api
        .watch_approvals(v1::WatchApprovalsRequest {})
        .await
        .unwrap()
        .into_inner();
    for shown in [
        format!(
            "{:?}",
            api.list_agents(v1::ListAgentsRequest::default()).await.unwrap()
        ),
        format!(
            "{:?}",
            api.list_runs(v1::ListRunsRequest::default()).await.unwrap()
        ),
        format!(
            "{:?}",
            api.list_evidence(v1::ListEvidenceRequest::default())
                .await
                .unwrap()
        ),
        format!(
            "{:?}",
            api.list_approvals(v1::ListApprovalsRequest::default())
                .await
                .unwrap()
        ),
        format!(
            "{:?}",
            api.list_audit(v1::ListAuditRequest::default()).await.unwrap()
        ),
        format!("{:?}", api.plan_run(everywhere).await.unwrap()),
        format!("{:?}", approvals.message().await.unwrap()),
    ] {
        assert!(shown.contains("berlin") || shown.contains(&own.run), "{shown}");
        assert!(!shown.contains("paris") && !shown.contains(&other.run), "{shown}");
    }

    // The errors of the rule compiler would quote the file.
    let rules = format!("{{roots: [/srv], rules: 'sha256:{}'}}", other.evidence);
    let playbook_yaml = format!(
        "{{playbook: p, version: 1, targets: {{all: {{hosts: [berlin]}}}}, steps: {{s: {{do: scan.yara, targets: all, with: {rules}}}}}}}"
    );
    let peek = api
        .plan_run(v1::PlanRunRequest {
            playbook_yaml,
            inputs_json: String::new(),
            ..Default::default()
        })
        .await;
    assert_eq!(code(&peek.unwrap_err()), "out_of_scope");

    let watch = v1::WatchRunRequest {
        run_id: own.run.clone(),
        after_revision: 0,
    };
    let events = api.watch_run(watch).await.unwrap().into_inner();
    label(&mut cluster.operator(0).await, "berlin", "paris").await;
    assert_eq!(code(&super::revocation::end_of(events).await), "out_of_scope");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_test_of_the_policy_says_what_the_call_would_be_told() {
    let cluster = Cluster::start(1);
    let (own, _other) = (site(&cluster, "berlin").await, site(&cluster, "paris").await);
    let scoped = person(&cluster, "scoped", "responder", "berlin").await;
    let mut admin = cluster.operator(0).await;
    let ask = |person: &str, rpc: &str| v1::TestPolicyRequest {
        operator_id: person.into(),
        rpc: rpc.into(),
        ..Default::default()
    };
    let start = |host: &str| v1::TestPolicyRequest {
        playbook_yaml: PLAYBOOK.into(),
        inputs_json: format!(r#"{{"hosts":["{host}"]}}"#),
        ..ask("scoped", "StartRun")
    };
    for (request, allowed, text) in [
        (start("berlin"), true, "process.kill destroys"),
        (start("paris"), false, "host paris is not within the scope"),
        (ask("scoped", "SetPolicy"), false, "this needs the role admin"),
        (ask("scoped", "Submit"), false, "the whole fleet"),
        (ask("Ada", "SetPolicy"), true, "two approvers"),
        (
            v1::TestPolicyRequest {
                approval_id: own.approval,
                ..ask("ada", "AnswerApproval")
            },
            false,
            "holds none of these roles",
        ),
    ] {
        let reply = admin.test_policy(request).await.unwrap().into_inner();
        assert!(
            reply.allowed == allowed && format!("{reply:?}").contains(text),
            "{text}: {reply:?}"
        );
    }
    let unknown = admin.test_policy(ask("scopd", "Status")).await.unwrap_err();
    assert!(unknown.message().contains("did you mean scoped?"), "{unknown:?}");
    let prying = Api::new(channel(&cluster, 0, &scoped).await)
        .test_policy(ask("ada", "Status"))
        .await;
    assert_eq!(code(&prying.unwrap_err()), "out_of_scope");
}
