//! Calls a coordinator over a new connection. Under isolation, this proves that the cluster can still release the host.

use std::time::Duration;

use certs::tls::{ClientTls, ConnectOptions};
use futures::future::{BoxFuture, FutureExt, select_ok};
use proto::v1;
use proto::v1::agent_service_client::AgentServiceClient;
use tokio::time::Instant;
use tonic::Code;

use crate::addresses::Addresses;
use crate::context::{CoordinatorProbe, Environment};
use crate::dial::dial;

/// Between two probes.
const RETRY_AFTER: Duration = Duration::from_millis(250);

/// Probes until a coordinator answers before the deadline. The error is that of the last probe.
pub(crate) async fn reach(environment: &Environment, deadline: Instant) -> Result<(), String> {
    let mut last = "there was no time for an attempt".to_owned();
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(last);
        }
        match tokio::time::timeout(left, environment.probe.probe(left)).await {
            Ok(Ok(())) if Instant::now() < deadline => return Ok(()),
            Ok(Ok(())) => {}
            Ok(Err(error)) => last = error,
            Err(_) => last = "no answer in time".to_owned(),
        }
        tokio::time::sleep_until(deadline.min(Instant::now() + RETRY_AFTER)).await;
    }
}

/// Tries all coordinators at once; one answer is enough.
#[derive(Clone)]
pub struct Probe {
    endpoints: Vec<String>,
    addresses: Addresses,
    tls: ClientTls,
}

impl Probe {
    /// Creates a probe for these agent listeners.
    pub fn new(endpoints: Vec<String>, addresses: Addresses, tls: ClientTls) -> Probe {
        Probe {
            endpoints,
            addresses,
            tls,
        }
    }
}

impl CoordinatorProbe for Probe {
    fn probe(&self, within: Duration) -> BoxFuture<'_, Result<(), String>> {
        async move {
            if self.endpoints.is_empty() {
                return Err("no coordinator is configured".to_owned());
            }
            let asked = self
                .endpoints
                .iter()
                .map(|endpoint| ask(endpoint, &self.addresses, &self.tls, within).boxed());
            match tokio::time::timeout(within, select_ok(asked)).await {
                Ok(Ok(_)) => Ok(()),
                Ok(Err(problem)) => Err(problem),
                Err(_) => Err(format!(
                    "no coordinator answered within {} ms",
                    within.as_millis()
                )),
            }
        }
        .boxed()
    }
}

async fn ask(endpoint: &str, addresses: &Addresses, tls: &ClientTls, within: Duration) -> Result<(), String> {
    let options = ConnectOptions {
        connect_timeout: within,
        ..ConnectOptions::default()
    };
    let channel = dial(endpoint, addresses, tls, options).await?;
    let request = v1::EvidenceOffsetRequest {
        key: None,
        upload_id: "probe".to_owned(),
    };
    match AgentServiceClient::new(channel).evidence_offset(request).await {
        Ok(_) => Ok(()),
        // A refusal of the request is an answer: it came from a coordinator that had accepted our certificate.
        Err(status)
            if matches!(
                status.code(),
                Code::InvalidArgument | Code::NotFound | Code::FailedPrecondition
            ) =>
        {
            Ok(())
        }
        Err(status) => Err(format!("{endpoint}: {:?}: {}", status.code(), status.message())),
    }
}
