//! Renews an identity through the enrolment listeners when sessions reject it. Either the certificate expired while the
//! host or the cluster was offline, or an administrator gave this machine a new identity.

use std::time::Duration;

use certs::tls::{ClientTls, ConnectOptions};
use proto::v1;
use proto::v1::enroll_service_client::EnrollServiceClient;
use tonic::Code;

use crate::addresses::Addresses;
use crate::dial::dial;

/// The timeout per listener. It lets one connection attempt get past two dead listeners.
const LISTENER_TIMEOUT: Duration = Duration::from_secs(2);

/// A renewal to perform before opening a session.
pub(crate) struct PendingRenewal {
    /// host:port of the enrolment listeners, in the order in which they are asked.
    pub endpoints: Vec<String>,
    /// The request for the new key, signed with the old key.
    pub request: v1::RenewIdentityRequest,
}

impl PendingRenewal {
    /// Tries the listeners in order until one succeeds or refuses definitively.
    pub async fn renew(&self, addresses: &Addresses, tls: &ClientTls) -> Result<v1::EnrollReply, Refused> {
        let mut problem = "no enrolment listener is known".to_owned();
        for endpoint in &self.endpoints {
            match tokio::time::timeout(LISTENER_TIMEOUT, self.ask(endpoint, addresses, tls)).await {
                Ok(Ok(reply)) => return Ok(reply),
                Ok(Err(refused)) if refused.is_final => return Err(refused),
                Ok(Err(Refused { reason, .. })) => problem = reason,
                Err(_) => {
                    problem = format!(
                        "{endpoint} did not answer within {} s",
                        LISTENER_TIMEOUT.as_secs()
                    );
                }
            }
        }
        Err(problem.into())
    }

    async fn ask(
        &self,
        endpoint: &str,
        addresses: &Addresses,
        tls: &ClientTls,
    ) -> Result<v1::EnrollReply, Refused> {
        let options = ConnectOptions {
            connect_timeout: LISTENER_TIMEOUT,
            ..ConnectOptions::default()
        };
        let channel = dial(endpoint, addresses, tls, options).await?;
        let reply = EnrollServiceClient::new(channel)
            .renew(self.request.clone())
            .await;
        reply.map(tonic::Response::into_inner).map_err(|status| Refused {
            reason: format!("{endpoint}: {}", status.message()),
            // These are decisions of the cluster, so every listener would return them.
            is_final: matches!(
                status.code(),
                Code::FailedPrecondition | Code::PermissionDenied | Code::NotFound | Code::InvalidArgument
            ),
        })
    }
}

/// Why the identity was not renewed.
pub(crate) struct Refused {
    /// For the log.
    pub reason: String,
    /// Whether the cluster has decided so.
    pub is_final: bool,
}

impl From<String> for Refused {
    fn from(reason: String) -> Refused {
        Refused {
            reason,
            is_final: false,
        }
    }
}
