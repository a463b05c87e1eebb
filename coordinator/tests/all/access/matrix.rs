//! Every RPC, by every kind of caller, on every port.

use std::error::Error as _;
use std::time::SystemTime;

use certs::{Identity, IssuingCa, Role, Validity};
use prost::Message;
use proto::v1;
use tonic::transport::Channel;
use tonic::{Code, Status};

use super::{HOUR, audited, objects, person, raw, revoke};
use crate::common::{self, Cluster, Enrolled, TRUST_DOMAIN, code, retry};

const STANDARD: [&str; 4] = [
    "/grpc.health.v1.Health/Check",
    "/grpc.health.v1.Health/Watch",
    "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
    "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
];

/// The port of an RPC and the callers that it serves. This is written apart from the coordinator's table on purpose.
fn expected(path: &str) -> (&'static str, &'static str) {
    let (service, method) = path.rsplit_once('/').unwrap();
    let people = match (service.rsplit('.').next().unwrap(), method) {
        ("EnrollService", "Enroll" | "Renew")
        | (
            "CredentialService",
            "BeginLogin" | "FinishLogin" | "RenewProgram" | "GetConsole" | "OpenSession",
        ) => return ("enroll", "*"),
        (
            "AgentService",
            "Session" | "EvidenceOffset" | "PutEvidence" | "PutList" | "PutUnchanged" | "GetNamedEvidence",
        ) => {
            return ("agent", "agent-itself");
        }
        ("SourceService", "WatchSources" | "SendLines" | "ReportPieces" | "ReportSignals")
        | ("AgentService", "SyncRoots" | "ResolveMember" | "ListOwnOrders") => {
            return ("agent", "agent-itself other-agent");
        }
        ("EventStoreService", "FetchBlocks") | ("ArchiveService", "FetchBatch") => {
            return ("peer", "coordinator");
        }
        ("RaftService", "Messages" | "Snapshot")
        | (
            "PeerService",
            "Forward" | "Reshape" | "Health" | "GetDelivery" | "StatBlob" | "GetBlob" | "PutBlob",
        ) => {
            return ("peer", "coordinator");
        }
        ("Health" | "ServerReflection", _)
        | (_, "Status" | "WhoAmI" | "SyncRoots" | "ListSessions" | "EndSessions") => {
            "no-role viewer responder scoped approver admin"
        }
        (
            _,
            "ClusterStatus" | "ListAgents" | "GetAgent" | "PlanRun" | "ListRuns" | "GetRun" | "ListTasks"
            | "WatchRun" | "PlanRollback" | "ExplainRun" | "ReplayRun" | "ListPlaybooks" | "GetPlaybook"
            | "ListTriggers" | "ListSources" | "ListEvidence" | "VerifyEvidence" | "ListAudit"
            | "ListApprovals" | "GetApproval" | "WatchApprovals" | "ListRoles" | "ListConstants"
            | "ListIncidents" | "GetIncident" | "GetIncidentReport" | "GetAccuracy" | "ListAllowed"
            | "ListDocuments" | "GetDocument" | "ListConnections" | "ListUsers" | "GetPolicy" | "TestPolicy"
            | "CheckPlaybooks" | "ListRevocations" | "ListActive" | "GetTask" | "GetRunBoard"
            | "GetPlaybookFigures",
        ) => "viewer responder scoped approver admin",
        (_, "AnswerApproval" | "WithdrawApproval") => "responder scoped approver admin",
        (
            _,
            "StartRun" | "CancelRun" | "PauseRun" | "ResumeRun" | "RetryRun" | "RollbackRun" | "SettleTask"
            | "JudgeRun" | "OpenIncident" | "AttachRuns" | "PlanExport" | "ChangeIncident" | "GetEvidence"
            | "SearchEvents",
        ) => "responder scoped",
        (
            _,
            "PublishPlaybook" | "BacktestPlaybook" | "SendEvents" | "Submit" | "SetTrigger"
            | "DismissFailures",
        ) => "responder",
        (_, "CreateHook" | "RotateHook" | "DeleteHook" | "GetRotation" | "RotateCas") => "admin",
        (_, "ListHooks" | "FindIds" | "PairDevice" | "CertifyPasskey") => {
            "viewer responder scoped approver admin"
        }
        (_, "AddHold" | "RemoveHold" | "DeleteEvidence" | "GetRetention" | "ResumeRetention") => "admin",
        (_, "ListHolds") => "viewer responder scoped approver admin",
        (_, "ListAlertGroups" | "GetAlertFigures" | "ListMutes" | "GetTriage" | "ListNotices") => {
            "viewer responder scoped approver admin"
        }
        (_, "AcknowledgeIncident" | "MergeIncidents" | "SplitIncident" | "DetachRun") => "responder scoped",
        (_, "EvaluateExpression") => "responder scoped",
        (_, "GetMail" | "GetLists" | "ListAlerts" | "AddMute" | "EndMute" | "DecideNotice") => {
            "responder scoped"
        }
        (_, "GetReadiness" | "PlanContainment") => "viewer responder scoped approver admin",
        (_, "ContainIncident" | "PlanIncidentRollback" | "RollbackIncident") => "responder scoped",
        (_, "ListStores" | "ListRows" | "WriteRows") => "viewer responder scoped approver admin",
        (_, "CreateStore") => "responder scoped admin",
        (_, "ConfigureStore" | "ServeStore" | "DeleteStore") => "admin",
        (_, "SetTriage") => "admin",
        (_, "TestEvents") => "viewer responder approver admin",
        (_, "StopAll") => "responder scoped admin",
        (_, "LiftStop") => "responder admin",
        (
            _,
            "Backup" | "AddMember" | "RemoveMember" | "TransferLeader" | "SetAgentLabels" | "ConfirmAgent"
            | "RevokeAgent" | "SplitAgent" | "CreateEnrollToken" | "ListEnrollTokens" | "RevokeEnrollToken"
            | "GrantRole" | "RevokeRole" | "SetConstant" | "SetAllowed" | "PublishDocument"
            | "RemoveDocument" | "ChangeConnection" | "TestConnection" | "GrantUser" | "RevokeUser"
            | "SetUserScope" | "SetPolicy" | "LinkAccount" | "UnlinkAccount" | "AddProgram"
            | "RevokeCertificates",
        ) => "admin",
        _ => panic!("say here who may call {path}"),
    };
    ("operator", people)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_rpc_serves_exactly_its_callers() {
    let cluster = Cluster::start(1);
    let site = objects::site(&cluster, "berlin").await;
    let mut admin = cluster.operator(0).await;
    let cluster_id = admin
        .status(v1::StatusRequest {})
        .await
        .unwrap()
        .into_inner()
        .cluster_id;
    let member = &cluster.members[0];
    let ports = [
        ("operator", member.operator_port),
        ("agent", member.agent_port),
        ("peer", member.peer_port),
        ("enroll", member.enroll_port),
    ];
    let mut wrong = Vec::new();
    for (caller, identity) in callers(&cluster, &site.agent).await {
        for (party, port) in ports {
            let channel = raw::try_connect(&cluster, port, identity.clone()).await;
            for path in proto::RPCS.iter().copied().chain(STANDARD) {
                let (own_port, served) = expected(path);
                let should = party == own_port && served.split(' ').any(|name| name == caller || name == "*");
                let answer = match &channel {
                    Some(channel) => answer(channel, path, request(path, caller, &cluster_id, &site)).await,
                    None => Err(Status::permission_denied("in the handshake")),
                };
                if answer.as_ref().is_err_and(is_refusal) == should {
                    wrong.push(format!("{caller} on the {party} port, {path}: {answer:?}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    audited(&mut admin, "no-role", "refused", "ListRuns").await;
    audited(&mut admin, "revoked", "refused", "connect").await;
}

async fn answer(channel: &Channel, path: &str, request: Vec<u8>) -> Result<(), Status> {
    let mut replies = raw::call(channel, path, request).await?;
    // A session answers its hello within the stream.
    if path.ends_with("/Session") {
        let first = replies
            .message()
            .await?
            .map(|first| v1::CoordinatorMessage::decode(first).unwrap());
        return match first.and_then(|first| first.body) {
            Some(v1::coordinator_message::Body::Welcome(_)) => Ok(()),
            other => Err(Status::permission_denied(format!("{other:?}"))),
        };
    }
    Ok(())
}

/// Any other error is about the content of the request, so the caller was let in.
fn is_refusal(status: &Status) -> bool {
    let is_broken_connection = status.source().is_some();
    let is_about_content = matches!(code(status), "token" | "not_named");
    let is_somebody_else = code(status) == "removed" || status.message().starts_with("identity:");
    is_broken_connection
        || is_somebody_else
        || (matches!(status.code(), Code::PermissionDenied | Code::Unimplemented) && !is_about_content)
}

/// Most requests are empty. These name what the handler checks the caller against.
fn request(path: &str, caller: &str, cluster_id: &str, site: &objects::Site) -> Vec<u8> {
    let key = Some(site.attempt.clone());
    match path.rsplit('/').next().unwrap() {
        "Session" => {
            let mut hello = site.agent.hello();
            if caller == "revoked-agent" {
                hello.agent_id = "gone".into();
            }
            common::message(v1::agent_message::Body::Hello(hello)).encode_to_vec()
        }
        "EvidenceOffset" => v1::EvidenceOffsetRequest {
            key,
            upload_id: "u".into(),
        }
        .encode_to_vec(),
        "PutEvidence" => objects::upload(&site.attempt, "more").encode_to_vec(),
        "PutUnchanged" => super::packs::offer(&site.attempt, "more").encode_to_vec(),
        "PutList" => v1::PutListRequest {
            offer: Some(super::packs::offer(&site.attempt, "more")),
            ..Default::default()
        }
        .encode_to_vec(),
        "GetNamedEvidence" => v1::NamedEvidenceRequest {
            key,
            sha256: site.evidence.clone(),
        }
        .encode_to_vec(),
        "Messages" => {
            let from = if caller == "coordinator" { 1 } else { 9 };
            v1::RaftMessages {
                cluster_id: cluster_id.into(),
                from,
                to: 1,
                ..Default::default()
            }
            .encode_to_vec()
        }
        "GetApproval" | "AnswerApproval" => v1::GetApprovalRequest {
            id: site.approval,
            from_item: 0,
            limit: 0,
        }
        .encode_to_vec(),
        // The malformed request id ends the call before it matters who asked for the approval.
        "WithdrawApproval" => v1::WithdrawApprovalRequest {
            id: site.approval,
            request_id: "-".into(),
            ..Default::default()
        }
        .encode_to_vec(),
        "Submit" => v1::SubmitChunk {
            header: Some(Default::default()),
            ..Default::default()
        }
        .encode_to_vec(),
        _ => Vec::new(),
    }
}

async fn callers(cluster: &Cluster, agent: &Enrolled) -> Vec<(&'static str, Option<Identity>)> {
    let mut admin = cluster.operator(0).await;
    let foreign = |role, id| common::issue(&IssuingCa::create(role, TRUST_DOMAIN, HOUR).unwrap(), id, HOUR);
    let past = Validity::lasting_from(SystemTime::now() - 2 * HOUR, HOUR);
    let all = [
        ("agent-itself", agent.identity.clone()),
        ("other-agent", cluster.enroll(0, "other").await.identity),
        ("revoked-agent", cluster.enroll(0, "gone").await.identity),
        (
            "agent-with-another-key",
            cluster.issue(Role::Agent, &agent.id, HOUR),
        ),
        ("coordinator", cluster.issue(Role::Coordinator, "c1", HOUR)),
        (
            "removed-coordinator",
            cluster.issue(Role::Coordinator, "c9", HOUR),
        ),
        ("no-role", cluster.issue(Role::Operator, "no-role", HOUR)),
        ("viewer", person(cluster, "viewer", "viewer", "").await),
        ("responder", person(cluster, "responder", "responder", "").await),
        ("scoped", person(cluster, "scoped", "responder", "berlin").await),
        ("approver", person(cluster, "approver", "approver", "").await),
        ("admin", person(cluster, "admin", "admin", "").await),
        ("revoked", person(cluster, "revoked", "admin", "").await),
        ("expired", cluster.issue(Role::Operator, "admin", past)),
        (
            "expired-coordinator",
            cluster.issue(Role::Coordinator, "c1", past),
        ),
        ("wrong-ca", foreign(Role::Operator, "admin")),
        ("wrong-ca-agent", foreign(Role::Agent, &agent.id)),
        ("wrong-ca-coordinator", foreign(Role::Coordinator, "c1")),
    ];
    revoke(&mut admin, "operator", "revoked", None).await;
    let stolen = cluster.issue(Role::Coordinator, "c1", HOUR);
    revoke(
        &mut admin,
        "coordinator",
        "c1",
        Some(v1::revocation::Only::Serial(stolen.serial().to_string())),
    )
    .await;
    admin
        .revoke_agent(v1::RevokeAgentRequest {
            id: "gone".into(),
            ..Default::default()
        })
        .await
        .unwrap();

    // Nothing listens at this port of the cluster's own address.
    let nowhere = cluster.members[0].endpoint(7_499);
    let add = v1::AddMemberRequest {
        raft_id: 9,
        node_id: "c9".into(),
        peer_endpoint: nowhere.clone(),
        agent_endpoint: nowhere.clone(),
        operator_endpoint: nowhere.clone(),
        enroll_endpoint: nowhere,
        ..Default::default()
    };
    admin.add_member(add).await.unwrap();
    retry(async || {
        admin
            .clone()
            .remove_member(v1::RemoveMemberRequest {
                raft_id: 9,
                ..Default::default()
            })
            .await
    })
    .await;

    let others = [("revoked-coordinator", Some(stolen)), ("nobody", None)];
    all.into_iter()
        .map(|(name, identity)| (name, Some(identity)))
        .chain(others)
        .collect()
}
