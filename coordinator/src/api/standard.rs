//! The standard gRPC services on the operators' port: health and reflection.

use std::time::Duration;

use proto::v1::operator_service_server::SERVICE_NAME;
use tonic::service::Routes;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;
use tonic_reflection::server::{Builder, Error};

use crate::raft::RaftHandle;

/// How often the health is brought up to date.
const HEALTH_EVERY: Duration = Duration::from_millis(250);

/// The services, and the task that keeps the health up to date.
///
/// # Errors
/// The protocol's descriptors cannot be read.
pub fn services(raft: RaftHandle) -> Result<(Routes, impl Future<Output = ()>), Error> {
    let reflection = || {
        Builder::configure()
            .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
            .with_service_name(SERVICE_NAME)
            .with_service_name("grpc.health.v1.Health")
    };
    let (reporter, health) = tonic_health::server::health_reporter();
    // Python's client knows only the older version of reflection.
    let routes = Routes::new(health)
        .add_service(reflection().build_v1()?)
        .add_service(reflection().build_v1alpha()?);
    Ok((routes, report_health(reporter, raft)))
}

/// A node serves while it knows a leader and its disk answers.
async fn report_health(reporter: HealthReporter, raft: RaftHandle) {
    let mut reported = None;
    loop {
        let status = raft.status();
        let health = match status.leader.is_some() && !status.is_stale {
            true => ServingStatus::Serving,
            false => ServingStatus::NotServing,
        };
        if reported.replace(health) != Some(health) {
            for service in ["", SERVICE_NAME] {
                reporter.set_service_status(service, health).await;
            }
        }
        tokio::time::sleep(HEALTH_EVERY).await;
    }
}
