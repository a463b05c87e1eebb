//! Clients that are not Cordon's own: they check DNS names and addresses, and use health and reflection.

use certs::Role;
use prost::Message;
use tonic_health::pb::HealthCheckResponse;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;

use super::HOUR;
use crate::common::Cluster;

#[tokio::test(flavor = "multi_thread")]
async fn an_ordinary_tls_client_connects_by_address_and_by_name() {
    let cluster = Cluster::start(1);
    let member = &cluster.members[0];
    let folder = cluster.home(0).join("client");
    cluster.issue(Role::Operator, "ada", HOUR).save(&folder).unwrap();
    let pem = ["key.pem", "chain.pem"]
        .map(|file| std::fs::read(folder.join(file)).unwrap())
        .concat();
    let root = std::fs::read(cluster.home(0).join("roots/coordinator.pem")).unwrap();
    let address = member.endpoint(member.operator_port).parse().unwrap();
    let client = reqwest::Client::builder()
        .no_proxy()
        .tls_certs_only([reqwest::Certificate::from_pem(&root).unwrap()])
        .identity(reqwest::Identity::from_pem(&pem).unwrap())
        .resolve("c1", address)
        .resolve("c2", address)
        .build()
        .unwrap();
    // A gRPC message is a flag, its length in four bytes, and its content.
    let call = async |host: &str, path: &str, message: Vec<u8>| {
        let body = [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat();
        let request = client.post(format!("https://{host}:{}/{path}", member.operator_port));
        let reply = request
            .header("content-type", "application/grpc")
            .body(body)
            .send()
            .await?;
        reply.bytes().await.map(|reply| reply.slice(5..))
    };

    wait::until("the node is healthy", async || {
        let reply = call(&member.host, "grpc.health.v1.Health/Check", Vec::new())
            .await
            .unwrap();
        HealthCheckResponse::decode(reply).unwrap().status() == ServingStatus::Serving
    })
    .await;
    let list = ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let services = call(
        "c1",
        "grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
        list.encode_to_vec(),
    )
    .await
    .unwrap();
    assert!(String::from_utf8_lossy(&services).contains("cordon.v1.OperatorService"));
    call("c2", "grpc.health.v1.Health/Check", Vec::new())
        .await
        .expect_err("that is not its name");
}
