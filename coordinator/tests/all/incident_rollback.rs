//! The rollback of a whole incident.

use proto::v1;

use crate::common::{Cluster, retry, run_to_end};

const WAITS: &str =
    "{playbook: waits, version: 1, steps: {later: {delay: 1h, notify: {to: ['log:soc'], text: late}}}}";

#[tokio::test(flavor = "multi_thread")]
async fn incident_rollback_changes_only_the_runs_that_were_shown() {
    let cluster = Cluster::start(1);
    let operator = cluster.operator(0).await;
    let open = v1::OpenIncidentRequest {
        title: "Odd".into(),
        category: "other".into(),
        request_id: uuid::Uuid::now_v7().to_string(),
        ..Default::default()
    };
    retry(async || operator.clone().open_incident(open.clone()).await).await;
    let start = async || {
        let request = v1::StartRunRequest {
            playbook_yaml: WAITS.into(),
            incident_id: "INC-1".into(),
            ..Default::default()
        };
        operator
            .clone()
            .start_run(request)
            .await
            .unwrap()
            .into_inner()
            .run_id
    };
    let preview = async || {
        let request = v1::PlanIncidentRollbackRequest { id: "INC-1".into() };
        operator
            .clone()
            .plan_incident_rollback(request)
            .await
            .unwrap()
            .into_inner()
            .runs
    };
    let request_id = uuid::Uuid::now_v7().to_string();
    // Returns the runs to follow, and those that were refused.
    let roll_back = async |shown: &[v1::RunToUndo]| {
        let request = v1::RollbackIncidentRequest {
            id: "INC-1".into(),
            reason: "a mistake".into(),
            shown: shown.to_vec(),
            request_id: request_id.clone(),
        };
        let reply = operator
            .clone()
            .rollback_incident(request)
            .await
            .unwrap()
            .into_inner();
        (
            reply.run_ids,
            Vec::from_iter(reply.refused.into_iter().map(|refused| refused.run_id)),
        )
    };

    let empty = preview().await;
    let first = vec![start().await];
    assert_eq!(roll_back(&empty).await, (vec![], first.clone()));

    let shown = preview().await;
    assert_eq!(roll_back(&shown).await, (first.clone(), vec![]));
    assert_eq!(
        run_to_end(&mut operator.clone(), &first[0]).await.status,
        "cancelled"
    );

    let second = vec![start().await];
    assert_eq!(roll_back(&shown).await, (first, second.clone()), "a repeat");
    assert_eq!(preview().await[0].run_id, second[0], "it is still active");
}
