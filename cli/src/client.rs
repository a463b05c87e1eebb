//! The operators' API, through whichever coordinator answers.
//!
//! Any node that has a leader accepts any request, so the client looks for such a node first ([`member`]). If the node
//! fails, the call is retried on another endpoint with the same request id, so it takes effect only once.

use std::time::Duration;

use certs::{Identity, Roots, tls::ClientTls};
use proto::v1::{StatusReply, StatusRequest, operator_service_client::OperatorServiceClient};
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Response, Status, transport::Channel};

use crate::{
    config::Context,
    error::{CliError, Result},
    exit_codes,
    member::{self, Member, Unusable},
};

/// The generated client over one connection.
pub type Api = OperatorServiceClient<Channel>;

/// How long a command looks for a coordinator that answers.
const PATIENCE: Duration = Duration::from_secs(20);
/// How long one call may take. Lists are paged, so none takes long.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// How long to wait after every endpoint was tried once.
const PAUSE: Duration = Duration::from_millis(300);
/// How long to wait for an election. After that, the request goes to a member without a leader.
const ELECTION: Duration = Duration::from_secs(2);

/// A connection to the cluster that moves from endpoint to endpoint.
pub struct Client {
    endpoints: Vec<String>,
    at: usize,
    tls: ClientTls,
    api: Option<Api>,
}

impl Client {
    /// Reads the identity and the roots; connects when first used.
    ///
    /// # Errors
    /// A file is invalid, or the certificate has expired.
    pub fn new(context: &Context) -> Result<Client> {
        let identity = Identity::load(&context.identity).map_err(|error| {
            CliError::invalid(error.to_string()).with_hint(
                "`cordon auth request` begins a new identity, and `cordon auth install` completes it",
            )
        })?;
        if identity.not_after() < std::time::SystemTime::now() {
            return Err(CliError::new(
                exit_codes::DENIED,
                format!("the certificate in {} has expired", context.identity.display()),
            )
            .with_hint("an operator's certificate lasts 12 hours; renew it with `cordon auth request`"));
        }
        let roots = Roots::load(&context.roots).map_err(|error| CliError::invalid(error.to_string()))?;
        let tls = ClientTls::new(Some(identity), &roots, &context.trust_domain)
            .map_err(|error| CliError::new(exit_codes::INTERNAL, error.to_string()))?;
        Ok(Client {
            endpoints: context.endpoints.clone(),
            at: 0,
            tls,
            api: None,
        })
    }

    /// Makes a call, with failover until a node replies or the deadline passes. `call` may run several times.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub async fn call<T>(
        &mut self,
        call: impl AsyncFn(Api) -> std::result::Result<Response<T>, Status>,
    ) -> Result<T> {
        self.call_within(CALL_TIMEOUT, call).await
    }

    /// Like `call`, with the given timeout for each try.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub(crate) async fn call_within<T>(
        &mut self,
        longest: Duration,
        call: impl AsyncFn(Api) -> std::result::Result<Response<T>, Status>,
    ) -> Result<T> {
        let give_up = Instant::now() + PATIENCE;
        let mut failures = 0;
        // Whether an endpoint of this round may answer differently a moment later.
        let mut hope = false;
        loop {
            let refusal = match self.connect_with_leader().await {
                Err(unusable) => {
                    failures = self.endpoints.len();
                    hope |= unusable.is_transient;
                    unusable.error
                }
                Ok(api) => match timeout(longest, call(api)).await {
                    Ok(Ok(answer)) => return Ok(answer.into_inner()),
                    Ok(Err(status)) if !is_transient(&status) => return Err(status.into()),
                    Ok(Err(status)) => {
                        let error = self.to_cli_error(status);
                        hope |= error.exit_code != exit_codes::DENIED;
                        self.describe(error)
                    }
                    Err(_) => {
                        hope = true;
                        let text = format!(
                            "{} did not answer within {} s",
                            self.endpoint(),
                            longest.as_secs()
                        );
                        CliError::new(exit_codes::CONNECTION, text)
                    }
                },
            };
            self.move_on();
            failures += 1;
            if failures >= self.endpoints.len() {
                if !hope || Instant::now() >= give_up {
                    return Err(self.hint(refusal));
                }
                (failures, hope) = (0, false);
                sleep(PAUSE).await;
            }
        }
    }

    /// The status of the connected member. It needs no leader.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub async fn status(&mut self) -> Result<StatusReply> {
        if self.api.is_none()
            && let Ok(member) = member::find(&self.endpoints, self.at, &self.tls).await
            && let Some(status) = self.take(member)
        {
            return Ok(status);
        }
        self.call(async |mut api| api.status(StatusRequest {}).await)
            .await
    }

    /// Returns the open connection, or connects to the first member that can serve, from the current endpoint on.
    ///
    /// # Errors
    /// Why no endpoint can be used.
    pub async fn api(&mut self) -> Result<Api> {
        self.connect_with_leader()
            .await
            .map_err(|unusable| unusable.error)
    }

    /// Returns a connection like `api`, but waits for an election while no member has a leader.
    async fn connect_with_leader(&mut self) -> std::result::Result<Api, Unusable> {
        let elected_by = Instant::now() + ELECTION;
        loop {
            if let Some(api) = &self.api {
                return Ok(api.clone());
            }
            let member = member::find(&self.endpoints, self.at, &self.tls).await?;
            if member.can_serve() || Instant::now() >= elected_by {
                self.take(member);
            } else {
                sleep(PAUSE).await;
            }
        }
    }

    fn take(&mut self, member: Member) -> Option<StatusReply> {
        self.at = member.at;
        self.api = Some(member.api);
        member.status
    }

    /// Gives this endpoint up for the next.
    pub(crate) fn move_on(&mut self) {
        self.api = None;
        self.at = (self.at + 1) % self.endpoints.len();
    }

    /// The endpoint in use.
    pub fn endpoint(&self) -> &str {
        &self.endpoints[self.at]
    }

    /// Converts a failed call to an error. Checks with the TLS layer whether the server refused this certificate.
    pub fn to_cli_error(&self, status: Status) -> CliError {
        member::to_cli_error(&self.tls, status)
    }

    fn describe(&self, mut error: CliError) -> CliError {
        error.what = format!("{}: {}", self.endpoint(), error.what);
        error
    }

    fn hint(&self, error: CliError) -> CliError {
        if error.hint.is_some() || error.exit_code != exit_codes::CONNECTION {
            return error;
        }
        let tried = self.endpoints.join(", ");
        error.with_hint(format!(
            "tried {tried}; are the coordinators running, and is this the right --context?"
        ))
    }
}

/// Whether another node, or the same one a moment later, may answer instead.
pub fn is_transient(status: &Status) -> bool {
    // A status with a source error is local: the connection broke.
    let broken = std::error::Error::source(status).is_some();
    broken || matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded)
}

/// A new request id. It makes retries of a change idempotent.
pub fn request_id() -> String {
    uuid::Uuid::now_v7().to_string()
}
