//! Who may call which RPC. A path without a row is denied, and an RPC without a row fails the build.

use engine::access::Permission::{
    self, Administer, Answer, Automate, Connect, Lift, Respond, Search, Stop, Store, View,
};

use Allowed::{Agent, Anyone, Coordinator, Person};

/// Who may make a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Allowed {
    /// An operator whose roles give this permission.
    Person(Permission),
    /// An agent. The handler checks its recorded key, and that a task is its own.
    Agent,
    /// A coordinator. The handler checks that it is a member.
    Coordinator,
    /// A caller without a certificate, on the enrolment port.
    Anyone,
}

#[rustfmt::skip]
const TABLE: &[(&str, Allowed)] = &[
    ("/cordon.v1.OperatorService/Status", Person(Connect)),
    ("/cordon.v1.OperatorService/ClusterStatus", Person(View)),
    ("/cordon.v1.OperatorService/GetReadiness", Person(View)),
    ("/cordon.v1.OperatorService/AddMember", Person(Administer)),
    ("/cordon.v1.OperatorService/RemoveMember", Person(Administer)),
    ("/cordon.v1.OperatorService/TransferLeader", Person(Administer)),
    ("/cordon.v1.OperatorService/Backup", Person(Administer)),
    ("/cordon.v1.OperatorService/GetRotation", Person(Administer)),
    ("/cordon.v1.OperatorService/RotateCas", Person(Administer)),
    ("/cordon.v1.OperatorService/SyncRoots", Person(Connect)),
    // The handler asks for more to find tokens.
    ("/cordon.v1.OperatorService/FindIds", Person(View)),
    ("/cordon.v1.OperatorService/ListAgents", Person(View)),
    ("/cordon.v1.OperatorService/GetAgent", Person(View)),
    ("/cordon.v1.OperatorService/SetAgentLabels", Person(Administer)),
    ("/cordon.v1.OperatorService/ConfirmAgent", Person(Administer)),
    ("/cordon.v1.OperatorService/RevokeAgent", Person(Administer)),
    ("/cordon.v1.OperatorService/SplitAgent", Person(Administer)),
    ("/cordon.v1.OperatorService/ListActive", Person(View)),
    ("/cordon.v1.OperatorService/CreateEnrollToken", Person(Administer)),
    ("/cordon.v1.OperatorService/ListEnrollTokens", Person(Administer)),
    ("/cordon.v1.OperatorService/RevokeEnrollToken", Person(Administer)),
    ("/cordon.v1.OperatorService/PlanRun", Person(View)),
    ("/cordon.v1.OperatorService/StartRun", Person(Respond)),
    ("/cordon.v1.OperatorService/ListRuns", Person(View)),
    ("/cordon.v1.OperatorService/GetRun", Person(View)),
    ("/cordon.v1.OperatorService/ListTasks", Person(View)),
    ("/cordon.v1.OperatorService/GetTask", Person(View)),
    ("/cordon.v1.OperatorService/GetRunBoard", Person(View)),
    ("/cordon.v1.OperatorService/WatchRun", Person(View)),
    ("/cordon.v1.OperatorService/CancelRun", Person(Respond)),
    ("/cordon.v1.OperatorService/PauseRun", Person(Respond)),
    ("/cordon.v1.OperatorService/ResumeRun", Person(Respond)),
    ("/cordon.v1.OperatorService/RetryRun", Person(Respond)),
    ("/cordon.v1.OperatorService/PlanRollback", Person(View)),
    ("/cordon.v1.OperatorService/RollbackRun", Person(Respond)),
    ("/cordon.v1.OperatorService/SettleTask", Person(Respond)),
    ("/cordon.v1.OperatorService/JudgeRun", Person(Respond)),
    ("/cordon.v1.OperatorService/ExplainRun", Person(View)),
    ("/cordon.v1.OperatorService/ReplayRun", Person(View)),
    // An expression can read the run's long lists, which are evidence, and the event that started it.
    ("/cordon.v1.OperatorService/EvaluateExpression", Person(Respond)),
    ("/cordon.v1.OperatorService/PublishPlaybook", Person(Automate)),
    ("/cordon.v1.OperatorService/ListPlaybooks", Person(View)),
    ("/cordon.v1.OperatorService/CheckPlaybooks", Person(View)),
    ("/cordon.v1.OperatorService/GetPlaybook", Person(View)),
    ("/cordon.v1.OperatorService/GetPlaybookFigures", Person(View)),
    // It reads the events of all hosts.
    ("/cordon.v1.OperatorService/BacktestPlaybook", Person(Automate)),
    ("/cordon.v1.OperatorService/SendEvents", Person(Automate)),
    // Like evidence, events hold content from hosts.
    ("/cordon.v1.OperatorService/SearchEvents", Person(Search)),
    ("/cordon.v1.OperatorService/ListSources", Person(View)),
    // The handler asks for more, by what the file is for.
    ("/cordon.v1.OperatorService/Submit", Person(Store)),
    ("/cordon.v1.OperatorService/ListTriggers", Person(View)),
    ("/cordon.v1.OperatorService/SetTrigger", Person(Automate)),
    ("/cordon.v1.OperatorService/DismissFailures", Person(Automate)),
    ("/cordon.v1.OperatorService/CreateHook", Person(Administer)),
    ("/cordon.v1.OperatorService/ListHooks", Person(View)),
    ("/cordon.v1.OperatorService/RotateHook", Person(Administer)),
    ("/cordon.v1.OperatorService/DeleteHook", Person(Administer)),
    ("/cordon.v1.OperatorService/TestEvents", Person(View)),
    ("/cordon.v1.OperatorService/ListEvidence", Person(View)),
    ("/cordon.v1.OperatorService/PlanExport", Person(Respond)),
    ("/cordon.v1.OperatorService/GetEvidence", Person(Respond)),
    ("/cordon.v1.OperatorService/GetMail", Person(Respond)),
    ("/cordon.v1.OperatorService/GetLists", Person(Respond)),
    ("/cordon.v1.OperatorService/VerifyEvidence", Person(View)),
    ("/cordon.v1.OperatorService/DeleteEvidence", Person(Administer)),
    ("/cordon.v1.OperatorService/AddHold", Person(Administer)),
    ("/cordon.v1.OperatorService/RemoveHold", Person(Administer)),
    ("/cordon.v1.OperatorService/ListHolds", Person(View)),
    ("/cordon.v1.OperatorService/GetRetention", Person(Administer)),
    ("/cordon.v1.OperatorService/ResumeRetention", Person(Administer)),
    ("/cordon.v1.OperatorService/ListAudit", Person(View)),
    ("/cordon.v1.OperatorService/ListApprovals", Person(View)),
    ("/cordon.v1.OperatorService/GetApproval", Person(View)),
    ("/cordon.v1.OperatorService/WatchApprovals", Person(View)),
    ("/cordon.v1.OperatorService/AnswerApproval", Person(Answer)),
    ("/cordon.v1.OperatorService/WithdrawApproval", Person(Answer)),
    ("/cordon.v1.OperatorService/ListRoles", Person(View)),
    ("/cordon.v1.OperatorService/GrantRole", Person(Administer)),
    ("/cordon.v1.OperatorService/RevokeRole", Person(Administer)),
    ("/cordon.v1.OperatorService/ListConstants", Person(View)),
    ("/cordon.v1.OperatorService/SetConstant", Person(Administer)),
    ("/cordon.v1.OperatorService/PublishDocument", Person(Administer)),
    ("/cordon.v1.OperatorService/RemoveDocument", Person(Administer)),
    ("/cordon.v1.OperatorService/ListDocuments", Person(View)),
    ("/cordon.v1.OperatorService/GetDocument", Person(View)),
    ("/cordon.v1.OperatorService/ListConnections", Person(View)),
    ("/cordon.v1.OperatorService/TestConnection", Person(Administer)),
    ("/cordon.v1.OperatorService/ChangeConnection", Person(Administer)),
    ("/cordon.v1.OperatorService/ListIncidents", Person(View)),
    ("/cordon.v1.OperatorService/GetIncident", Person(View)),
    ("/cordon.v1.OperatorService/PlanContainment", Person(View)),
    ("/cordon.v1.OperatorService/ContainIncident", Person(Respond)),
    // Otherwise a person would be refused only after confirming the whole plan.
    ("/cordon.v1.OperatorService/PlanIncidentRollback", Person(Respond)),
    ("/cordon.v1.OperatorService/RollbackIncident", Person(Respond)),
    ("/cordon.v1.OperatorService/OpenIncident", Person(Respond)),
    ("/cordon.v1.OperatorService/AttachRuns", Person(Respond)),
    ("/cordon.v1.OperatorService/ChangeIncident", Person(Respond)),
    ("/cordon.v1.OperatorService/AcknowledgeIncident", Person(Respond)),
    ("/cordon.v1.OperatorService/MergeIncidents", Person(Respond)),
    ("/cordon.v1.OperatorService/SplitIncident", Person(Respond)),
    ("/cordon.v1.OperatorService/DetachRun", Person(Respond)),
    ("/cordon.v1.OperatorService/ListAlerts", Person(Respond)),
    ("/cordon.v1.OperatorService/ListAlertGroups", Person(View)),
    ("/cordon.v1.OperatorService/GetAlertFigures", Person(View)),
    ("/cordon.v1.OperatorService/AddMute", Person(Respond)),
    ("/cordon.v1.OperatorService/EndMute", Person(Respond)),
    ("/cordon.v1.OperatorService/ListMutes", Person(View)),
    ("/cordon.v1.OperatorService/GetTriage", Person(View)),
    ("/cordon.v1.OperatorService/SetTriage", Person(Administer)),
    ("/cordon.v1.OperatorService/ListNotices", Person(View)),
    ("/cordon.v1.OperatorService/DecideNotice", Person(Respond)),
    ("/cordon.v1.OperatorService/GetIncidentReport", Person(View)),
    ("/cordon.v1.OperatorService/GetAccuracy", Person(View)),
    ("/cordon.v1.OperatorService/ListAllowed", Person(View)),
    ("/cordon.v1.OperatorService/SetAllowed", Person(Administer)),
    ("/cordon.v1.OperatorService/ListStores", Person(View)),
    ("/cordon.v1.OperatorService/CreateStore", Person(Store)),
    ("/cordon.v1.OperatorService/ConfigureStore", Person(Administer)),
    ("/cordon.v1.OperatorService/ServeStore", Person(Administer)),
    ("/cordon.v1.OperatorService/DeleteStore", Person(Administer)),
    ("/cordon.v1.OperatorService/ListRows", Person(View)),
    ("/cordon.v1.OperatorService/WriteRows", Person(View)),
    ("/cordon.v1.OperatorService/WhoAmI", Person(Connect)),
    ("/cordon.v1.OperatorService/ListUsers", Person(View)),
    ("/cordon.v1.OperatorService/GrantUser", Person(Administer)),
    ("/cordon.v1.OperatorService/RevokeUser", Person(Administer)),
    ("/cordon.v1.OperatorService/SetUserScope", Person(Administer)),
    ("/cordon.v1.OperatorService/LinkAccount", Person(Administer)),
    ("/cordon.v1.OperatorService/UnlinkAccount", Person(Administer)),
    ("/cordon.v1.OperatorService/PairDevice", Person(View)),
    ("/cordon.v1.OperatorService/CertifyPasskey", Person(View)),
    ("/cordon.v1.OperatorService/ListSessions", Person(Connect)),
    ("/cordon.v1.OperatorService/EndSessions", Person(Connect)),
    ("/cordon.v1.OperatorService/AddProgram", Person(Administer)),
    ("/cordon.v1.OperatorService/GetPolicy", Person(View)),
    ("/cordon.v1.OperatorService/SetPolicy", Person(Administer)),
    ("/cordon.v1.OperatorService/TestPolicy", Person(View)),
    ("/cordon.v1.OperatorService/RevokeCertificates", Person(Administer)),
    ("/cordon.v1.OperatorService/ListRevocations", Person(View)),
    ("/cordon.v1.OperatorService/StopAll", Person(Stop)),
    ("/cordon.v1.OperatorService/LiftStop", Person(Lift)),
    ("/cordon.v1.AgentService/Session", Agent),
    ("/cordon.v1.AgentService/EvidenceOffset", Agent),
    ("/cordon.v1.AgentService/ResolveMember", Agent),
    ("/cordon.v1.AgentService/ListOwnOrders", Agent),
    ("/cordon.v1.AgentService/PutEvidence", Agent),
    ("/cordon.v1.AgentService/PutList", Agent),
    ("/cordon.v1.AgentService/PutUnchanged", Agent),
    ("/cordon.v1.AgentService/GetNamedEvidence", Agent),
    ("/cordon.v1.AgentService/SyncRoots", Agent),
    ("/cordon.v1.SourceService/WatchSources", Agent),
    ("/cordon.v1.SourceService/SendLines", Agent),
    ("/cordon.v1.SourceService/ReportPieces", Agent),
    ("/cordon.v1.SourceService/ReportSignals", Agent),
    ("/cordon.v1.EnrollService/Enroll", Anyone),
    ("/cordon.v1.EnrollService/Renew", Anyone),
    ("/cordon.v1.CredentialService/BeginLogin", Anyone),
    ("/cordon.v1.CredentialService/FinishLogin", Anyone),
    ("/cordon.v1.CredentialService/RenewProgram", Anyone),
    ("/cordon.v1.CredentialService/GetConsole", Anyone),
    ("/cordon.v1.CredentialService/OpenSession", Anyone),
    ("/cordon.v1.RaftService/Messages", Coordinator),
    ("/cordon.v1.RaftService/Snapshot", Coordinator),
    ("/cordon.v1.PeerService/Forward", Coordinator),
    ("/cordon.v1.PeerService/Reshape", Coordinator),
    ("/cordon.v1.PeerService/Health", Coordinator),
    ("/cordon.v1.PeerService/GetDelivery", Coordinator),
    ("/cordon.v1.PeerService/StatBlob", Coordinator),
    ("/cordon.v1.PeerService/GetBlob", Coordinator),
    ("/cordon.v1.PeerService/PutBlob", Coordinator),
    ("/cordon.v1.ArchiveService/FetchBatch", Coordinator),
    ("/cordon.v1.EventStoreService/FetchBlocks", Coordinator),
    ("/grpc.health.v1.Health/Check", Person(Connect)),
    ("/grpc.health.v1.Health/Watch", Person(Connect)),
    ("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Person(Connect)),
    ("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Person(Connect)),
];

const _: () = {
    let mut rpc = 0;
    while rpc < proto::RPCS.len() {
        assert!(
            row(proto::RPCS[rpc]).is_some(),
            "an RPC has no row in TABLE: say who may call it"
        );
        rpc += 1;
    }
};

/// Who may call the RPC with this path.
pub(super) const fn row(path: &str) -> Option<Allowed> {
    let mut rows = TABLE;
    while let [(known, allowed), rest @ ..] = rows {
        if is_same(known.as_bytes(), path.as_bytes()) {
            return Some(*allowed);
        }
        rows = rest;
    }
    None
}

/// `==` is not available at compile time. Paths differ at their ends, so it compares from there.
const fn is_same(mut left: &[u8], mut right: &[u8]) -> bool {
    while let ([left_rest @ .., a], [right_rest @ .., b]) = (left, right) {
        if *a != *b {
            return false;
        }
        (left, right) = (left_rest, right_rest);
    }
    left.is_empty() && right.is_empty()
}

/// The permission that a method of the operator service requires.
pub(crate) fn permission_of(method: &str) -> Option<Permission> {
    match row(&format!("/cordon.v1.OperatorService/{method}")) {
        Some(Person(permission)) => Some(permission),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_an_rpc_and_stands_once() {
        for (n, (path, _)) in TABLE.iter().enumerate() {
            assert!(
                proto::RPCS.contains(path) || path.starts_with("/grpc."),
                "{path} is no RPC"
            );
            assert!(
                TABLE[..n].iter().all(|(other, _)| other != path),
                "{path} stands twice"
            );
        }
    }

    #[test]
    fn only_exact_paths_have_a_row() {
        for path in [
            "",
            "/",
            "/StartRun",
            "/cordon.v1.OperatorService/",
            "/cordon.v1.OperatorService/StartRun/",
            "/cordon.v1.OperatorService/startrun",
            "//cordon.v1.OperatorService/StartRun",
        ] {
            assert_eq!(row(path), None, "{path:?}");
        }
    }
}
