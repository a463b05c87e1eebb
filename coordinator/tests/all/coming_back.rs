//! Agents whose identity no session takes any more: away for a week, denied, installed anew, copied.

use std::time::{Duration, SystemTime};

use crate::common::{Cluster, Enrolled, Session, TRUST_DOMAIN, code, retry};
use certs::tls::{ClientTls, ConnectOptions};
use certs::{Identity, IssuingCa, Role, SpiffeId, Validity};
use proto::v1;
use proto::v1::coordinator_message::Body as CoordinatorBody;
use proto::v1::enroll_service_client::EnrollServiceClient;
use tonic::{Code, Status};

const DAY: Duration = Duration::from_secs(86_400);

/// Enrols an agent, and gives its identity with a certificate that ended so long ago.
async fn enrolled_and_away(cluster: &Cluster, id: &str, away: Duration) -> Enrolled {
    let mut operator = cluster.operator(0).await;
    let request = v1::CreateEnrollTokenRequest {
        agent_id: id.into(),
        labels: [("role".to_owned(), "office".to_owned())].into(),
        ..Default::default()
    };
    let token = retry(async || operator.clone().create_enroll_token(request.clone()).await).await;
    drop(operator.status(v1::StatusRequest {}).await);
    let (key, csr) = certs::new_key_and_csr().unwrap();
    let request = v1::EnrollRequest {
        token: token.token,
        csr_der: csr.clone().into(),
        hostname: id.into(),
    };
    cluster.enroll_raw(0, request).await.unwrap();
    let ca = IssuingCa::load(&cluster.home(0).join("issuers"), Role::Agent).unwrap();
    let not_after = SystemTime::now() - away;
    let validity = Validity {
        not_before: not_after - DAY,
        not_after,
    };
    let name = SpiffeId::new(TRUST_DOMAIN, Role::Agent, id).unwrap();
    let chain = ca.issue_from_csr(&csr, &name, validity).unwrap();
    Enrolled {
        id: id.into(),
        identity: Identity::new(key, chain).unwrap(),
        roots: cluster.roots(),
    }
}

/// What an agent does whose certificate has ended.
async fn come_back(cluster: &Cluster, agent: &Enrolled, machine: v1::Machine) -> Result<Enrolled, Status> {
    let tls = ClientTls::new(None, &agent.roots, TRUST_DOMAIN).unwrap();
    let endpoint = cluster.members[0].endpoint(cluster.members[0].enroll_port);
    let channel = certs::tls::connect(&endpoint, &tls, Role::Coordinator, ConnectOptions::default())
        .await
        .unwrap();
    let (key, csr) = certs::new_key_and_csr().unwrap();
    let request = v1::RenewIdentityRequest {
        chain_der: agent
            .identity
            .chain_der()
            .map(|der| der.to_vec().into())
            .collect(),
        signature: certs::expired_renewal::sign(&agent.identity, &csr)
            .unwrap()
            .into(),
        csr_der: csr.into(),
        machine: Some(machine),
    };
    let reply = EnrollServiceClient::new(channel)
        .renew(request)
        .await?
        .into_inner();
    assert!(reply.enroll_endpoints.contains(&endpoint));
    let chain = reply.chain_der.iter().map(|der| der.to_vec()).collect();
    Ok(Enrolled {
        id: reply.agent_id,
        identity: Identity::new(key, chain).unwrap(),
        roots: agent.roots.clone(),
    })
}

fn machine(life: &str, mark: &str) -> v1::Machine {
    v1::Machine {
        life: life.into(),
        mark: mark.into(),
        hostname: life.into(),
        ..v1::Machine::default()
    }
}

/// Attaches a machine; the mark that it is given.
async fn attach(
    cluster: &Cluster,
    agent: &Enrolled,
    machine: v1::Machine,
) -> Result<(Session, String), Status> {
    let hello = v1::Hello {
        machine: Some(machine),
        ..agent.hello()
    };
    let mut session = agent.open(&cluster.agent_endpoint(0), hello).await?;
    loop {
        if let CoordinatorBody::Mark(mark) = session.next().await? {
            return Ok((session, mark.mark));
        }
    }
}

async fn show(cluster: &Cluster, id: &str) -> v1::Agent {
    let request = v1::GetAgentRequest { id: id.into() };
    let mut operator = cluster.operator(0).await;
    operator.get_agent(request).await.unwrap().into_inner()
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_week_away_an_agent_is_the_one_it_was() {
    let cluster = Cluster::start(1);
    let away = enrolled_and_away(&cluster, "pc-1", 7 * DAY).await;
    // The first answer is lost, and the agent has forgotten which key it asked for.
    come_back(&cluster, &away, machine("a", "")).await.unwrap();
    let back = come_back(&cluster, &away, machine("a", "")).await.unwrap();
    assert_eq!(back.id, "pc-1");
    attach(&cluster, &back, machine("a", "")).await.unwrap();
    let agent = show(&cluster, "pc-1").await;
    assert_eq!(agent.labels["role"], "office");
    assert_eq!(agent.key_sha256, hex::encode(back.identity.key_sha256()));

    // Longer than the grace time, and denied.
    let late = enrolled_and_away(&cluster, "pc-2", 91 * DAY).await;
    let refused = come_back(&cluster, &late, machine("b", "")).await.err().unwrap();
    assert_eq!(refused.code(), Code::FailedPrecondition);
    assert!(refused.message().contains("91 days ago"), "{}", refused.message());
    let denied = enrolled_and_away(&cluster, "pc-3", DAY).await;
    let request = v1::RevokeAgentRequest {
        id: "pc-3".into(),
        reason: "stolen".into(),
        ..Default::default()
    };
    cluster.operator(0).await.revoke_agent(request).await.unwrap();
    let refused = come_back(&cluster, &denied, machine("c", ""))
        .await
        .err()
        .unwrap();
    assert!(refused.message().contains("stolen"), "{}", refused.message());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_machine_that_was_installed_anew_takes_its_id_back() {
    let cluster = Cluster::start(1);
    let before = cluster.enroll(0, "web-3").await;
    let (_session, _) = attach(&cluster, &before, machine("a", "")).await.unwrap();
    let request = v1::CreateEnrollTokenRequest {
        agent_id: "web-3".into(),
        replace: true,
        ..Default::default()
    };
    let mut operator = cluster.operator(0).await;
    let token = operator.create_enroll_token(request).await.unwrap().into_inner();
    let (key, csr) = certs::new_key_and_csr().unwrap();
    let request = v1::EnrollRequest {
        token: token.token,
        csr_der: csr.into(),
        hostname: "other".into(),
    };
    let reply = cluster.enroll_raw(0, request).await.unwrap();
    assert_eq!(reply.agent_id, "web-3");
    let chain = reply.chain_der.iter().map(|der| der.to_vec()).collect();
    let anew = Enrolled {
        identity: Identity::new(key, chain).unwrap(),
        ..before.clone()
    };
    attach(&cluster, &anew, machine("b", "")).await.unwrap();
    let refused = attach(&cluster, &before, machine("a", "")).await.err().unwrap();
    assert_eq!(code(&refused), "not_enrolled");
    let refused = come_back(&cluster, &before, machine("a", ""))
        .await
        .err()
        .unwrap();
    assert!(
        refused.message().contains("another machine"),
        "{}",
        refused.message()
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copied_machine_is_named_and_gets_an_identity_of_its_own() {
    let cluster = Cluster::start(1);
    let agent = cluster.enroll(0, "web-1").await;
    let (_first, mark) = attach(&cluster, &agent, machine("original", "")).await.unwrap();
    let (_second, newer) = attach(&cluster, &agent, machine("original", &mark))
        .await
        .unwrap();
    assert!(show(&cluster, "web-1").await.machines.is_empty());
    // The copy was made between the two sessions.
    let (_copy, copied) = attach(&cluster, &agent, machine("clone", "")).await.unwrap();
    assert!(
        show(&cluster, "web-1").await.alarm.is_empty(),
        "a restart looks the same"
    );
    let (_third, newest) = attach(&cluster, &agent, machine("original", &newer))
        .await
        .unwrap();
    let shown = show(&cluster, "web-1").await;
    let names: Vec<_> = shown
        .machines
        .iter()
        .map(|machine| machine.hostname.as_str())
        .collect();
    assert_eq!(names, ["original", "clone"]);
    assert!(
        shown.alarm.contains("cordon agent split web-1"),
        "{}",
        shown.alarm
    );

    let request = v1::SplitAgentRequest {
        id: "web-1".into(),
        ..Default::default()
    };
    let split = cluster
        .operator(0)
        .await
        .split_agent(request)
        .await
        .unwrap()
        .into_inner();
    assert_eq!(
        (split.new_id.as_str(), split.machine.unwrap().hostname.as_str()),
        ("web-1-2", "clone")
    );
    let refused = attach(&cluster, &agent, machine("clone", &copied))
        .await
        .err()
        .unwrap();
    assert_eq!(code(&refused), "not_enrolled");
    let own = come_back(&cluster, &agent, machine("clone", &copied))
        .await
        .unwrap();
    assert_eq!(own.id, "web-1-2");
    assert!(show(&cluster, "web-1-2").await.labels.is_empty());
    attach(&cluster, &own, machine("clone", &copied)).await.unwrap();
    attach(&cluster, &agent, machine("original", &newest))
        .await
        .unwrap();
    assert!(show(&cluster, "web-1").await.alarm.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_key_gets_nothing_and_holds_nothing_back() {
    let cluster = Cluster::start(1);
    let before = cluster.enroll(0, "web-1").await;
    let (_first, mark) = attach(&cluster, &before, machine("original", "")).await.unwrap();
    let renewed = come_back(&cluster, &before, machine("original", &mark))
        .await
        .unwrap();
    let (_second, _) = attach(&cluster, &renewed, machine("original", &mark))
        .await
        .unwrap();

    // The refused session alone is an alarm: agents of the first version try nothing else.
    let refused = attach(&cluster, &before, machine("clone", &mark))
        .await
        .err()
        .unwrap();
    assert_eq!(code(&refused), "not_enrolled");
    let shown = show(&cluster, "web-1").await;
    assert!(
        shown.alarm.contains("127.0.0.1 (it calls itself clone)") && shown.alarm.contains("revoke nothing"),
        "{}",
        shown.alarm
    );
    assert!(shown.machines.is_empty() && shown.online);

    let refused = come_back(&cluster, &before, machine("clone", &mark))
        .await
        .err()
        .unwrap();
    assert!(
        refused.message().contains("a token of its own"),
        "{}",
        refused.message()
    );
    let request = v1::SplitAgentRequest {
        id: "web-1".into(),
        machine: 1,
        ..Default::default()
    };
    let refused = cluster
        .operator(0)
        .await
        .split_agent(request)
        .await
        .err()
        .unwrap();
    assert!(
        refused.message().contains("nothing to split"),
        "{}",
        refused.message()
    );
}
