//! The list of the operators' calls. Each row names the fields of its request that must be within the caller's scope.

use engine::command::Follower;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use proto::v1;
use proto::v1::operator_service_server::OperatorService;
use tonic::{Request, Response, Status, Streaming};

use super::Operators;
use super::scope::Object;
use crate::api::sizes::checked_answer;
use crate::api::{auth, roots};
use crate::opaque::OpaqueArc;

type Stream<T> = BoxStream<'static, Result<T, Status>>;
type Answer<'a, T> = BoxFuture<'a, Result<Response<T>, Status>>;

/// [`Operators`] as a gRPC service.
///
/// Its methods hand over to plain functions, for the reason that [`OpaqueArc`] gives.
pub(crate) struct Service(OpaqueArc<Operators>);

impl Operators {
    pub(crate) fn into_service(self) -> Service {
        Service(OpaqueArc::new(self))
    }
}

/// Says in the metadata of an answer or an error that lost history may be missing from it.
fn marked<'a, T: Send + 'a>(api: &'a Operators, answer: Answer<'a, T>) -> Answer<'a, T> {
    Box::pin(async move {
        let (mut answer, loss) = api.history().noting_loss(answer).await;
        if let Some(loss) = loss {
            let metadata = answer
                .as_mut()
                .map_or_else(Status::metadata_mut, Response::metadata_mut);
            metadata.insert("cordon-incomplete", loss.parse().expect("the sentence is ASCII"));
        }
        answer
    })
}

/// The service: first the calls that are written out, then a row for each call that is only checked and handed on.
macro_rules! service {
    ({ $($written:tt)* } $($rpc:ident($request:ident) -> $reply:ident, [$($object:ident($field:ident)),*];)*) => {
        service! {
            $($written)*
            $($rpc(api, request: v1::$request) -> v1::$reply {
                let operator = auth::operator(&request)?;
                let asked = request.into_inner();
                let method = stringify!($request).trim_end_matches("Request");
                let refused = |error| api.audited(&operator, method, error);
                $(api.check_scope(&operator, Object::$object(asked.$field.to_owned())).await.map_err(refused)?;)*
                api.$rpc(operator.clone(), asked).await.and_then(checked_answer).map_err(refused)?
            })*
        }
    };
    ($($rpc:ident($api:ident, $request:ident: $asked:ty) -> $reply:ty $body:block)*) => {
        #[tonic::async_trait]
        impl OperatorService for Service {
            type WatchRunStream = Stream<v1::RunEvent>;
            type WatchApprovalsStream = Stream<v1::Approval>;
            type GetEvidenceStream = Stream<v1::EvidenceData>;
            type BackupStream = Stream<v1::BackupChunk>;

            $(async fn $rpc(&self, request: Request<$asked>) -> Result<Response<$reply>, Status> {
                fn answer(service: &Service, $request: Request<$asked>) -> Answer<'_, $reply> {
                    let $api: &Operators = &service.0;
                    marked($api, Box::pin(async move { Ok(Response::new($body)) }))
                }
                answer(self, request).await
            })*
        }
    };
}

service! {
{
    status(api, request: v1::StatusRequest) -> v1::StatusReply {
        let operator = auth::operator(&request)?;
        api.status(operator).await?
    }

    cluster_status(api, request: v1::ClusterStatusRequest) -> v1::ClusterStatusReply {
        let operator = auth::operator(&request)?;
        api.cluster_status(&operator, request.into_inner()).await?
    }

    decide_notice(api, request: v1::DecideNoticeRequest) -> v1::ListNoticesReply {
        let (operator, caller) = (auth::operator(&request)?, auth::address(&request)?);
        let decided = api.decide_notice(operator.clone(), caller, request.into_inner()).await;
        decided.and_then(checked_answer).map_err(|error| api.audited(&operator, "DecideNotice", error))?
    }

    list_enroll_tokens(api, request: v1::ListEnrollTokensRequest) -> v1::ListEnrollTokensReply {
        auth::operator(&request)?;
        checked_answer(api.list_enroll_tokens().await?)?
    }

    watch_run(api, request: v1::WatchRunRequest) -> Stream<v1::RunEvent> {
        let run = Object::Run(request.get_ref().run_id.clone());
        let guard = api.guard(&request, "WatchRun", Some(run)).await?;
        guard.around(api.watch_run(auth::operator(&request)?, request.into_inner()).await?)
    }

    list_constants(api, request: v1::ListConstantsRequest) -> v1::ListConstantsReply {
        auth::operator(&request)?;
        api.list_constants().await?
    }

    list_roles(api, request: v1::ListRolesRequest) -> v1::ListRolesReply {
        auth::operator(&request)?;
        api.list_roles().await?
    }

    watch_approvals(api, request: v1::WatchApprovalsRequest) -> Stream<v1::Approval> {
        let guard = api.guard(&request, "WatchApprovals", None).await?;
        guard.around(api.watch_approvals(auth::operator(&request)?).await?)
    }

    submit(api, request: Streaming<v1::SubmitChunk>) -> v1::SubmitReply {
        let operator = auth::operator(&request)?;
        let leaf = auth::certificate(&request)?;
        api.take_submission(operator, &leaf, request.into_inner()).await?
    }

    get_evidence(api, request: v1::GetEvidenceRequest) -> Stream<v1::EvidenceData> {
        let operator = auth::operator(&request)?;
        let evidence = Object::Evidence(request.get_ref().sha256.clone());
        let guard = api.guard(&request, "GetEvidence", Some(evidence)).await?;
        guard.around(api.get_evidence(operator, request.into_inner()).await?)
    }

    backup(api, request: v1::BackupRequest) -> Stream<v1::BackupChunk> {
        let guard = api.guard(&request, "Backup", None).await?;
        guard.around(api.backup(auth::operator(&request)?).await?)
    }

    sync_roots(api, request: v1::SyncRootsRequest) -> v1::SyncRootsReply {
        let (who, leaf) = (Follower::Operator(auth::operator(&request)?), auth::certificate(&request)?);
        roots::sync(&api.control, &api.about.authorities, who, &leaf, request.get_ref()).await?
    }

    pair_device(api, request: v1::PairDeviceRequest) -> v1::PairDeviceReply {
        let leaf = auth::certificate(&request)?;
        let paired = api.pair_device(&leaf, request.into_inner()).await;
        paired.map_err(|error| api.audited(leaf.spiffe.id(), "PairDevice", error))?
    }

    end_sessions(api, request: v1::EndSessionsRequest) -> v1::EndSessionsReply {
        let leaf = auth::certificate(&request)?;
        let ended = api.end_sessions(&leaf, request.into_inner()).await;
        ended.map_err(|error| api.audited(leaf.spiffe.id(), "EndSessions", error))?
    }

    who_am_i(api, request: v1::WhoAmIRequest) -> v1::WhoAmIReply {
        api.who_am_i(&*auth::certificate(&request)?).await?
    }
}
    get_readiness(GetReadinessRequest) -> Readiness, [];
    add_member(AddMemberRequest) -> AddMemberReply, [];
    remove_member(RemoveMemberRequest) -> RemoveMemberReply, [];
    transfer_leader(TransferLeaderRequest) -> TransferLeaderReply, [];
    get_rotation(GetRotationRequest) -> Rotation, [];
    rotate_cas(RotateCasRequest) -> Rotation, [];
    find_ids(FindIdsRequest) -> FindIdsReply, [];
    list_agents(ListAgentsRequest) -> ListAgentsReply, [];
    get_agent(GetAgentRequest) -> Agent, [Host(id)];
    set_agent_labels(SetAgentLabelsRequest) -> Agent, [Host(id)];
    confirm_agent(ConfirmAgentRequest) -> Agent, [Host(id)];
    revoke_agent(RevokeAgentRequest) -> RevokeAgentReply, [Host(id)];
    split_agent(SplitAgentRequest) -> SplitAgentReply, [Host(id)];
    list_active(ListActiveRequest) -> ListActiveReply, [Host(host), Run(run_id)];
    create_enroll_token(CreateEnrollTokenRequest) -> CreateEnrollTokenReply, [];
    revoke_enroll_token(RevokeEnrollTokenRequest) -> RevokeEnrollTokenReply, [];
    plan_run(PlanRunRequest) -> Plan, [];
    start_run(StartRunRequest) -> StartRunReply, [];
    list_runs(ListRunsRequest) -> ListRunsReply, [];
    get_run(GetRunRequest) -> Run, [Run(id)];
    list_tasks(ListTasksRequest) -> ListTasksReply, [Run(run_id)];
    get_task(GetTaskRequest) -> GetTaskReply, [Run(run_id)];
    get_run_board(GetRunBoardRequest) -> GetRunBoardReply, [Run(run_id)];
    cancel_run(CancelRunRequest) -> CancelRunReply, [Run(run_id)];
    pause_run(PauseRunRequest) -> ControlRunReply, [Run(run_id)];
    resume_run(ResumeRunRequest) -> ControlRunReply, [Run(run_id)];
    retry_run(RetryRunRequest) -> ControlRunReply, [Run(run_id)];
    plan_rollback(PlanRollbackRequest) -> PlanRollbackReply, [Run(run_id)];
    rollback_run(RollbackRunRequest) -> ControlRunReply, [Run(run_id)];
    settle_task(SettleTaskRequest) -> ControlRunReply, [Run(run_id)];
    judge_run(JudgeRunRequest) -> JudgeRunReply, [Run(run_id)];
    explain_run(ExplainRunRequest) -> ExplainRunReply, [Run(run_id)];
    replay_run(ReplayRunRequest) -> ReplayRunReply, [Run(run_id)];
    evaluate_expression(EvaluateExpressionRequest) -> EvaluateExpressionReply, [Run(run_id), Host(host)];
    publish_playbook(PublishPlaybookRequest) -> PublishedPlaybook, [];
    list_playbooks(ListPlaybooksRequest) -> ListPlaybooksReply, [];
    check_playbooks(CheckPlaybooksRequest) -> CheckPlaybooksReply, [];
    get_playbook(GetPlaybookRequest) -> PublishedPlaybook, [];
    get_playbook_figures(GetPlaybookFiguresRequest) -> GetPlaybookFiguresReply, [];
    backtest_playbook(BacktestPlaybookRequest) -> BacktestPlaybookReply, [];
    send_events(SendEventsRequest) -> SendEventsReply, [];
    search_events(SearchEventsRequest) -> SearchEventsReply, [];
    list_sources(ListSourcesRequest) -> ListSourcesReply, [];
    list_triggers(ListTriggersRequest) -> ListTriggersReply, [];
    set_trigger(SetTriggerRequest) -> Trigger, [];
    dismiss_failures(DismissFailuresRequest) -> DismissFailuresReply, [];
    create_hook(CreateHookRequest) -> ChangeHookReply, [];
    list_hooks(ListHooksRequest) -> ListHooksReply, [];
    rotate_hook(RotateHookRequest) -> ChangeHookReply, [];
    delete_hook(DeleteHookRequest) -> ChangeHookReply, [];
    test_events(TestEventsRequest) -> TestEventsReply, [];
    list_evidence(ListEvidenceRequest) -> ListEvidenceReply, [Run(run_id), Host(agent_id)];
    plan_export(PlanExportRequest) -> PlanExportReply, [Run(run_id)];
    get_lists(GetListsRequest) -> GetListsReply, [];
    get_mail(GetMailRequest) -> GetMailReply, [Evidence(sha256)];
    verify_evidence(VerifyEvidenceRequest) -> VerifyEvidenceReply, [Evidence(sha256)];
    delete_evidence(DeleteEvidenceRequest) -> DeleteEvidenceReply, [];
    add_hold(AddHoldRequest) -> Hold, [];
    remove_hold(RemoveHoldRequest) -> RemoveHoldReply, [];
    list_holds(ListHoldsRequest) -> ListHoldsReply, [];
    get_retention(GetRetentionRequest) -> GetRetentionReply, [];
    resume_retention(ResumeRetentionRequest) -> ResumeRetentionReply, [];
    list_audit(ListAuditRequest) -> ListAuditReply, [Run(run_id), Host(host)];
    list_approvals(ListApprovalsRequest) -> ListApprovalsReply, [Run(run_id)];
    get_approval(GetApprovalRequest) -> Approval, [Approval(id)];
    answer_approval(AnswerApprovalRequest) -> Approval, [Approval(id)];
    withdraw_approval(WithdrawApprovalRequest) -> Approval, [Approval(id)];
    grant_role(GrantRoleRequest) -> GrantRoleReply, [];
    revoke_role(RevokeRoleRequest) -> RevokeRoleReply, [];
    set_constant(SetConstantRequest) -> SetConstantReply, [];
    publish_document(PublishDocumentRequest) -> PublishDocumentReply, [];
    remove_document(RemoveDocumentRequest) -> RemoveDocumentReply, [];
    list_documents(ListDocumentsRequest) -> ListDocumentsReply, [];
    get_document(GetDocumentRequest) -> Document, [];
    list_connections(ListConnectionsRequest) -> ListConnectionsReply, [];
    test_connection(TestConnectionRequest) -> TestConnectionReply, [];
    change_connection(ChangeConnectionRequest) -> ChangeConnectionReply, [];
    list_incidents(ListIncidentsRequest) -> ListIncidentsReply, [];
    get_incident(GetIncidentRequest) -> GetIncidentReply, [];
    plan_containment(PlanContainmentRequest) -> ContainmentPlan, [];
    contain_incident(ContainIncidentRequest) -> StartRunReply, [];
    plan_incident_rollback(PlanIncidentRollbackRequest) -> IncidentRollbackPlan, [];
    rollback_incident(RollbackIncidentRequest) -> RollbackIncidentReply, [];
    open_incident(OpenIncidentRequest) -> ChangeIncidentReply, [];
    attach_runs(AttachRunsRequest) -> ChangeIncidentReply, [];
    change_incident(ChangeIncidentRequest) -> ChangeIncidentReply, [];
    acknowledge_incident(AcknowledgeIncidentRequest) -> ChangeIncidentReply, [];
    merge_incidents(MergeIncidentsRequest) -> ChangeIncidentReply, [];
    split_incident(SplitIncidentRequest) -> ChangeIncidentReply, [];
    detach_run(DetachRunRequest) -> ChangeIncidentReply, [Run(run_id)];
    list_alerts(ListAlertsRequest) -> ListAlertsReply, [];
    list_alert_groups(ListAlertGroupsRequest) -> ListAlertGroupsReply, [];
    get_alert_figures(GetAlertFiguresRequest) -> GetAlertFiguresReply, [];
    add_mute(AddMuteRequest) -> Mute, [];
    end_mute(EndMuteRequest) -> Mute, [];
    list_mutes(ListMutesRequest) -> ListMutesReply, [];
    get_triage(GetTriageRequest) -> TriageSettings, [];
    set_triage(SetTriageRequest) -> TriageSettings, [];
    list_notices(ListNoticesRequest) -> ListNoticesReply, [];
    get_incident_report(GetIncidentReportRequest) -> GetIncidentReportReply, [Run(run_id)];
    get_accuracy(GetAccuracyRequest) -> GetAccuracyReply, [];
    list_allowed(ListAllowedRequest) -> ListAllowedReply, [];
    set_allowed(SetAllowedRequest) -> SetAllowedReply, [];
    list_stores(ListStoresRequest) -> ListStoresReply, [];
    create_store(CreateStoreRequest) -> ChangeStoreReply, [];
    configure_store(ConfigureStoreRequest) -> ChangeStoreReply, [];
    serve_store(ServeStoreRequest) -> ChangeStoreReply, [];
    delete_store(DeleteStoreRequest) -> DeleteStoreReply, [];
    list_rows(ListRowsRequest) -> ListRowsReply, [];
    write_rows(WriteRowsRequest) -> WriteRowsReply, [];
    list_users(ListUsersRequest) -> ListUsersReply, [];
    grant_user(GrantUserRequest) -> ChangeUserReply, [];
    revoke_user(RevokeUserRequest) -> ChangeUserReply, [];
    set_user_scope(SetUserScopeRequest) -> ChangeUserReply, [];
    certify_passkey(CertifyPasskeyRequest) -> ConsoleSession, [];
    link_account(LinkAccountRequest) -> ChangeUserReply, [];
    list_sessions(ListSessionsRequest) -> ListSessionsReply, [];
    unlink_account(UnlinkAccountRequest) -> ChangeUserReply, [];
    add_program(AddProgramRequest) -> IssuedCertificate, [];
    get_policy(GetPolicyRequest) -> GetPolicyReply, [];
    set_policy(SetPolicyRequest) -> GetPolicyReply, [];
    test_policy(TestPolicyRequest) -> TestPolicyReply, [];
    revoke_certificates(RevokeCertificatesRequest) -> RevokeCertificatesReply, [];
    list_revocations(ListRevocationsRequest) -> ListRevocationsReply, [];
    stop_all(StopAllRequest) -> StopAllReply, [];
    lift_stop(LiftStopRequest) -> LiftStopReply, [];
}
