//! The list of the operators' calls. Each row names the fields of its request that must be within the caller's scope.

use engine::command::Follower;
use futures::stream::BoxStream;
use proto::v1;
use proto::v1::operator_service_server::OperatorService;
use tonic::{Request, Response, Status, Streaming};

use super::Operators;
use super::scope::Object;
use crate::api::sizes::checked_answer;
use crate::api::{auth, roots};

/// The service: first the calls that are written out, then a row for each call that is only checked and handed on.
macro_rules! service {
    ({ $($written:tt)* } $($rpc:ident($request:ident) -> $reply:ident, [$($object:ident($field:ident)),*];)*) => {
        #[tonic::async_trait]
        impl OperatorService for Operators {
            $($written)*

            $(
                async fn $rpc(&self, request: Request<v1::$request>) -> Result<Response<v1::$reply>, Status> {
                    let operator = auth::operator(&request)?;
                    let asked = request.into_inner();
                    let method = stringify!($request).trim_end_matches("Request");
                    let refused = |error| self.audited(&operator, method, error);
                    $(self.check_scope(&operator, Object::$object(asked.$field.to_owned())).await.map_err(refused)?;)*
                    let reply = Operators::$rpc(self, operator.clone(), asked).await;
                    Ok(Response::new(reply.and_then(checked_answer).map_err(refused)?))
                }
            )*
        }
    };
}

service! {
{
    async fn status(&self, request: Request<v1::StatusRequest>) -> Result<Response<v1::StatusReply>, Status> {
        let operator = auth::operator(&request)?;
        Ok(Response::new(Operators::status(self, operator).await?))
    }

    async fn cluster_status(&self, request: Request<v1::ClusterStatusRequest>) -> Result<Response<v1::ClusterStatusReply>, Status> {
        let operator = auth::operator(&request)?;
        Ok(Response::new(Operators::cluster_status(self, &operator, request.into_inner()).await?))
    }

    async fn list_enroll_tokens(&self, request: Request<v1::ListEnrollTokensRequest>) -> Result<Response<v1::ListEnrollTokensReply>, Status> {
        auth::operator(&request)?;
        Ok(Response::new(checked_answer(Operators::list_enroll_tokens(self).await?)?))
    }

    type WatchRunStream = BoxStream<'static, Result<v1::RunEvent, Status>>;

    async fn watch_run(&self, request: Request<v1::WatchRunRequest>) -> Result<Response<Self::WatchRunStream>, Status> {
        let run = Object::Run(request.get_ref().run_id.clone());
        let guard = self.guard(&request, "WatchRun", Some(run)).await?;
        Ok(Response::new(guard.around(Operators::watch_run(self, request.into_inner()).await?)))
    }

    async fn list_constants(&self, request: Request<v1::ListConstantsRequest>) -> Result<Response<v1::ListConstantsReply>, Status> {
        auth::operator(&request)?;
        Ok(Response::new(Operators::list_constants(self).await?))
    }

    async fn list_roles(&self, request: Request<v1::ListRolesRequest>) -> Result<Response<v1::ListRolesReply>, Status> {
        auth::operator(&request)?;
        Ok(Response::new(Operators::list_roles(self).await?))
    }

    type WatchApprovalsStream = BoxStream<'static, Result<v1::Approval, Status>>;

    async fn watch_approvals(&self, request: Request<v1::WatchApprovalsRequest>) -> Result<Response<Self::WatchApprovalsStream>, Status> {
        let guard = self.guard(&request, "WatchApprovals", None).await?;
        Ok(Response::new(guard.around(Operators::watch_approvals(self, auth::operator(&request)?).await?)))
    }

    async fn submit(&self, request: Request<Streaming<v1::SubmitChunk>>) -> Result<Response<v1::SubmitReply>, Status> {
        let operator = auth::operator(&request)?;
        Ok(Response::new(self.take_submission(operator, request.into_inner()).await?))
    }

    type GetEvidenceStream = BoxStream<'static, Result<v1::EvidenceData, Status>>;

    async fn get_evidence(&self, request: Request<v1::GetEvidenceRequest>) -> Result<Response<Self::GetEvidenceStream>, Status> {
        let operator = auth::operator(&request)?;
        let evidence = Object::Evidence(request.get_ref().sha256.clone());
        let guard = self.guard(&request, "GetEvidence", Some(evidence)).await?;
        Ok(Response::new(guard.around(Operators::get_evidence(self, operator, request.into_inner()).await?)))
    }

    type BackupStream = BoxStream<'static, Result<v1::BackupChunk, Status>>;

    async fn backup(&self, request: Request<v1::BackupRequest>) -> Result<Response<Self::BackupStream>, Status> {
        let guard = self.guard(&request, "Backup", None).await?;
        Ok(Response::new(guard.around(Operators::backup(self, auth::operator(&request)?).await?)))
    }

    async fn sync_roots(&self, request: Request<v1::SyncRootsRequest>) -> Result<Response<v1::SyncRootsReply>, Status> {
        let (who, leaf) = (Follower::Operator(auth::operator(&request)?), auth::certificate(&request)?);
        Ok(Response::new(roots::sync(&self.control, &self.about.authorities, who, &leaf, request.get_ref()).await?))
    }

    async fn who_am_i(&self, request: Request<v1::WhoAmIRequest>) -> Result<Response<v1::WhoAmIReply>, Status> {
        Ok(Response::new(Operators::who_am_i(self, &*auth::certificate(&request)?).await?))
    }
}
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
    explain_run(ExplainRunRequest) -> ExplainRunReply, [Run(run_id)];
    replay_run(ReplayRunRequest) -> ReplayRunReply, [Run(run_id)];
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
    create_hook(CreateHookRequest) -> ChangeHookReply, [];
    list_hooks(ListHooksRequest) -> ListHooksReply, [];
    rotate_hook(RotateHookRequest) -> ChangeHookReply, [];
    delete_hook(DeleteHookRequest) -> ChangeHookReply, [];
    test_events(TestEventsRequest) -> TestEventsReply, [];
    list_evidence(ListEvidenceRequest) -> ListEvidenceReply, [Run(run_id), Host(agent_id)];
    plan_export(PlanExportRequest) -> PlanExportReply, [Run(run_id)];
    verify_evidence(VerifyEvidenceRequest) -> VerifyEvidenceReply, [Evidence(sha256)];
    delete_evidence(DeleteEvidenceRequest) -> DeleteEvidenceReply, [];
    add_hold(AddHoldRequest) -> Hold, [];
    remove_hold(RemoveHoldRequest) -> RemoveHoldReply, [];
    list_holds(ListHoldsRequest) -> ListHoldsReply, [];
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
    list_incidents(ListIncidentsRequest) -> ListIncidentsReply, [];
    get_incident(GetIncidentRequest) -> GetIncidentReply, [];
    open_incident(OpenIncidentRequest) -> ChangeIncidentReply, [];
    attach_runs(AttachRunsRequest) -> ChangeIncidentReply, [];
    change_incident(ChangeIncidentRequest) -> ChangeIncidentReply, [];
    get_incident_report(GetIncidentReportRequest) -> GetIncidentReportReply, [Run(run_id)];
    get_accuracy(GetAccuracyRequest) -> GetAccuracyReply, [];
    list_allowed(ListAllowedRequest) -> ListAllowedReply, [];
    set_allowed(SetAllowedRequest) -> SetAllowedReply, [];
    list_users(ListUsersRequest) -> ListUsersReply, [];
    grant_user(GrantUserRequest) -> ChangeUserReply, [];
    revoke_user(RevokeUserRequest) -> ChangeUserReply, [];
    set_user_scope(SetUserScopeRequest) -> ChangeUserReply, [];
    link_account(LinkAccountRequest) -> ChangeUserReply, [];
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
