//! The operators' API, through whichever coordinator answers.
//!
//! Any node that has a leader accepts any request, so the client looks for such a node first ([`member`]). If the node
//! fails, the call is retried on another endpoint with the same request id, so it takes effect only once.

use std::time::{Duration, SystemTime};

use certs::{Identity, PrivateKey, Role, Roots, person::Signed, tls::ClientTls};
use proto::v1::{
    BackupRequest, GetEvidenceRequest, StatusReply, StatusRequest, SyncRootsRequest, WhoAmIReply,
    operator_service_client::OperatorServiceClient,
};
use tokio::time::{Instant, sleep, timeout};
use tonic::{Response, Status, Streaming, transport::Channel};

use crate::{
    Context, ContextError, Error, ErrorKind, Result, credentials,
    error::{is_transient, loss_in},
    member::{self, Member, Unusable},
    versions::{self, Needs},
};

/// The generated client over one connection. Its methods name the RPCs, as in `client.call(Api::get_run, &request)`.
pub type Api = OperatorServiceClient<Channel>;

/// How long a call looks for a coordinator that answers.
const PATIENCE: Duration = Duration::from_secs(20);
/// How long one call may take. Lists are paged, so none takes long.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a coordinator may take to open a stream.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// The same for a backup, which copies the state first.
const BACKUP_OPEN_TIMEOUT: Duration = Duration::from_secs(60);
/// The most failovers in a row during which a download receives no data.
const STALLS_MAX: u32 = 8;
/// The most calls to catch up with a rotation of CAs. New roots, a renewal and the confirmation take three.
const SYNC_CALLS_MAX: u32 = 6;
/// How long to wait after every endpoint was tried once.
const PAUSE: Duration = Duration::from_millis(300);
/// How long to wait for an election. After that, the request goes to a member without a leader.
const ELECTION: Duration = Duration::from_secs(2);

/// The result of [`Client::sync_roots`].
pub struct SyncedRoots {
    /// The SHA-256 of the key of each CA that is trusted now.
    pub pins: Vec<[u8; 32]>,
    /// The certificate is a login's of the old CA, so the person must sign in again.
    pub needs_login: bool,
}

/// A connection to the cluster that moves from endpoint to endpoint.
#[derive(Clone)]
pub struct Client {
    /// None: the identity and the roots have no files.
    context: Option<Context>,
    identity: Identity,
    endpoints: Vec<String>,
    at: usize,
    tls: ClientTls,
    api: Option<Api>,
    /// Of the connected coordinator. None: the versions were not checked on this connection yet.
    greeting: Option<WhoAmIReply>,
    /// What ordinary calls demand.
    needs: Needs,
    loss: Option<String>,
}

impl Client {
    /// Reads the identity and the roots; connects when first used.
    ///
    /// # Errors
    /// A file is invalid, or the certificate has expired.
    pub fn new(context: &Context) -> std::result::Result<Client, ContextError> {
        Client::with_identity(context, Identity::load(&context.identity)?)
    }

    /// As [`Client::new`], for an identity that is read already, such as one with a passphrase.
    ///
    /// # Errors
    /// The roots are invalid, or a person's certificate has expired. A program's is renewed when it is first used.
    pub fn with_identity(context: &Context, identity: Identity) -> std::result::Result<Client, ContextError> {
        if identity.not_after() < SystemTime::now() && identity.spiffe().role() != Role::Program {
            return Err(ContextError::Expired(context.identity.clone()));
        }
        let roots = Roots::load(&context.roots)?;
        let tls = ClientTls::new(Some(identity.clone()), &roots, &context.trust_domain)
            .map_err(|error| ContextError::Tls(error.to_string()))?;
        Ok(Client {
            context: Some(context.clone()),
            identity,
            endpoints: context.endpoints.clone(),
            at: 0,
            tls,
            api: None,
            greeting: None,
            needs: Needs::SupportedCluster,
            loss: None,
        })
    }

    /// A client whose key and certificate are only in memory.
    ///
    /// # Errors
    /// The certificate is not for this key.
    pub fn in_memory(key: PrivateKey, signed: Signed) -> std::result::Result<Client, ContextError> {
        let identity = Identity::new(key, vec![signed.certificate.to_vec()])?;
        let tls = ClientTls::new(
            Some(identity.clone()),
            &signed.roots,
            identity.spiffe().trust_domain(),
        )
        .map_err(|error| ContextError::Tls(error.to_string()))?;
        Ok(Client {
            context: None,
            identity,
            endpoints: signed.endpoints,
            at: 0,
            tls,
            api: None,
            greeting: None,
            needs: Needs::SupportedCluster,
            loss: None,
        })
    }

    /// The key and the certificate with which it connects.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The versions and the members, if the connected coordinator was asked for them. Most calls ask first.
    pub fn greeting(&self) -> Option<&WhoAmIReply> {
        self.greeting.as_ref()
    }

    /// Gives a program or an invited person a new key and certificate, and saves them. Call it once [`credentials::is_renewal_due`].
    /// Otherwise the client renews only when the certificate has expired.
    ///
    /// # Errors
    /// The cluster's answer, why no endpoint could be reached, or why the identity folder cannot be written.
    pub async fn renew(&mut self) -> Result<()> {
        self.identity = Box::pin(credentials::renew(self.context()?, &self.identity)).await?;
        self.tls.replace(&self.identity);
        self.api = None;
        Ok(())
    }

    /// Catches up with a rotation of CAs: stores the coordinators' roots in the place of the context's, and renews a
    /// program's certificate of the old CA.
    ///
    /// # Errors
    /// The cluster's answer, why no endpoint could be reached, or why a file cannot be written.
    pub async fn sync_roots(&mut self) -> Result<SyncedRoots> {
        let invalid = |error: &dyn std::error::Error| Error::new(ErrorKind::Invalid, error.to_string());
        for _ in 0..SYNC_CALLS_MAX {
            let pins = self.tls.trusted_pins();
            let request = SyncRootsRequest {
                trusted_sha256: pins.iter().map(|pin| pin.to_vec().into()).collect(),
            };
            let reply = self.call_any_version(Api::sync_roots, &request).await?;
            let roots = Roots::from_der(reply.roots_der.iter().map(|der| der.to_vec()).collect());
            let roots = roots.map_err(|error| invalid(&error))?;
            if roots.pins() != pins {
                roots
                    .save(&self.context()?.roots)
                    .map_err(|error| invalid(&error))?;
                self.tls.trust(&roots);
            } else if reply.renew && self.identity.spiffe().role() == Role::Program {
                self.renew().await?;
            } else {
                return Ok(SyncedRoots {
                    pins,
                    needs_login: reply.renew,
                });
            }
        }
        Err(Error::new(
            ErrorKind::Unavailable,
            "the coordinators disagree about their CAs: try again",
        ))
    }

    /// Lets all further calls go to a cluster that is older than this program supports. That is for the commands which
    /// finish an upgrade or stop the cluster. They use only what every version has.
    pub fn accept_older_cluster(&mut self) {
        self.needs = Needs::Nothing;
    }

    /// Makes a call, with failover until a node replies or the deadline passes. The request may be sent several times.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub async fn call<R: Clone, T>(
        &mut self,
        rpc: impl AsyncFn(&mut Api, R) -> std::result::Result<Response<T>, Status>,
        request: &R,
    ) -> Result<T> {
        self.call_within(CALL_TIMEOUT, rpc, request).await
    }

    /// Like `call`, with the given timeout for each try.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub async fn call_within<R: Clone, T>(
        &mut self,
        longest: Duration,
        rpc: impl AsyncFn(&mut Api, R) -> std::result::Result<Response<T>, Status>,
        request: &R,
    ) -> Result<T> {
        self.call_needing(self.needs, longest, rpc, request).await
    }

    /// Like `call_within`, for a call that 0.4.0 does not have. During an upgrade, it goes to an upgraded coordinator.
    ///
    /// # Errors
    /// The cluster's answer, why no endpoint could be reached, or that no coordinator has the call.
    pub async fn call_current<R: Clone, T>(
        &mut self,
        longest: Duration,
        rpc: impl AsyncFn(&mut Api, R) -> std::result::Result<Response<T>, Status>,
        request: &R,
    ) -> Result<T> {
        self.call_needing(Needs::CurrentApi, longest, rpc, request).await
    }

    /// Finds a coordinator for [`Client::call_current`], before long work that would be useless without one.
    ///
    /// # Errors
    /// No endpoint could be reached, or no coordinator is new enough.
    pub async fn require_current(&mut self) -> Result<()> {
        self.call_current(CALL_TIMEOUT, Api::status, &StatusRequest {})
            .await
            .map(drop)
    }

    /// Like `call`, but without the check of the cluster's version, which needs a leader.
    pub(crate) async fn call_any_version<R: Clone, T>(
        &mut self,
        rpc: impl AsyncFn(&mut Api, R) -> std::result::Result<Response<T>, Status>,
        request: &R,
    ) -> Result<T> {
        self.call_needing(Needs::Nothing, CALL_TIMEOUT, rpc, request)
            .await
    }

    async fn call_needing<R: Clone, T>(
        &mut self,
        needs: Needs,
        longest: Duration,
        rpc: impl AsyncFn(&mut Api, R) -> std::result::Result<Response<T>, Status>,
        request: &R,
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
                Ok(mut api) => {
                    let attempt = async {
                        Box::pin(versions::check(&mut api, &mut self.greeting, needs)).await?;
                        rpc(&mut api, request.clone()).await
                    };
                    let answered = timeout(longest, attempt).await;
                    match answered {
                        Ok(Ok(answer)) => {
                            self.loss = loss_in(answer.metadata()).or(self.loss.take());
                            return Ok(answer.into_inner());
                        }
                        Ok(Err(status)) if versions::is_old_coordinator(&status) => {
                            Error::from(status).at(self.endpoint())
                        }
                        Ok(Err(status)) if !is_transient(&status) => return Err(status.into()),
                        Ok(Err(status)) => {
                            let error = Error::of_call(&self.tls, status);
                            // Another coordinator may have room, but a full disk stays full for longer than a call waits.
                            hope |=
                                error.kind != ErrorKind::Denied && error.code.as_deref() != Some("disk_full");
                            error.at(self.endpoint())
                        }
                        Err(_) => {
                            hope = true;
                            self.no_answer(longest)
                        }
                    }
                }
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

    /// A warning, if an answer since the last time may lack history that the cluster has lost.
    pub fn take_loss(&mut self) -> Option<String> {
        self.loss
            .take()
            .map(|loss| format!("the answer may be incomplete: {loss}"))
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
        self.call_any_version(Api::status, &StatusRequest {}).await
    }

    /// A whole run but for the lists of its hosts, which grow with the fleet.
    ///
    /// # Errors
    /// The call failed.
    pub async fn run_without_targets(&mut self, id: &str) -> Result<proto::v1::Run> {
        let request = proto::v1::GetRunRequest {
            id: id.to_owned(),
            without_targets: true,
        };
        self.call(Api::get_run, &request).await
    }

    /// The status of one endpoint, over a new connection. It is tried only once.
    ///
    /// # Errors
    /// The coordinator's answer, or why it could not be reached.
    pub async fn probe(&self, endpoint: &str) -> Result<StatusReply> {
        self.call_once_at(endpoint, Api::status, StatusRequest {}).await
    }

    /// Makes a call at one endpoint, over a new connection. It is tried only once.
    ///
    /// # Errors
    /// The coordinator's answer, or why it could not be reached.
    pub async fn call_once_at<R, T>(
        &self,
        endpoint: &str,
        rpc: impl AsyncFnOnce(&mut Api, R) -> std::result::Result<Response<T>, Status>,
        request: R,
    ) -> Result<T> {
        let member = member::find(&[endpoint.to_owned()], 0, &self.tls).await;
        let mut api = member.map_err(|unusable| unusable.error)?.api;
        match timeout(CALL_TIMEOUT, rpc(&mut api, request)).await {
            Ok(Ok(answer)) => Ok(answer.into_inner()),
            Ok(Err(status)) => Err(Error::of_call(&self.tls, status).at(endpoint)),
            Err(_) => Err(Error::new(ErrorKind::Unavailable, "it does not answer").at(endpoint)),
        }
    }

    /// Opens a stream at the first member that can serve. After [`ErrorKind::Unavailable`], here or from
    /// [`receive`](Client::receive), call [`move_on`](Client::move_on) and open the stream again.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub async fn open<R, T>(
        &mut self,
        rpc: impl AsyncFnOnce(&mut Api, R) -> std::result::Result<Response<Streaming<T>>, Status>,
        request: R,
    ) -> Result<Streaming<T>> {
        let mut api = self
            .connect_with_leader()
            .await
            .map_err(|unusable| unusable.error)?;
        match timeout(OPEN_TIMEOUT, rpc(&mut api, request)).await {
            Ok(Ok(answer)) => Ok(answer.into_inner()),
            Ok(Err(status)) => Err(Error::of_call(&self.tls, status)),
            Err(_) => Err(self.no_answer(OPEN_TIMEOUT)),
        }
    }

    /// The next message of a stream. It is cancel safe.
    ///
    /// # Errors
    /// The stream has ended. A coordinator that stops closes its streams in good order, so that is an error too.
    pub async fn receive<T>(&self, stream: &mut Streaming<T>) -> Result<T> {
        let message = stream.message().await;
        message
            .map_err(|status| Error::of_call(&self.tls, status))?
            .ok_or_else(|| Error::new(ErrorKind::Unavailable, "the coordinator closed the stream"))
    }

    /// Passes evidence to `write` piece by piece, and returns its size. A broken transfer resumes at another
    /// coordinator. Evidence in quarantine is refused unless it goes `into_archive`.
    ///
    /// # Errors
    /// The cluster's answer, why no endpoint could be reached, or the error of `write`.
    pub async fn download<E: From<Error>>(
        &mut self,
        sha256: &str,
        into_archive: bool,
        mut write: impl FnMut(&[u8]) -> std::result::Result<(), E>,
    ) -> std::result::Result<u64, E> {
        let (mut stalls, mut written) = (0, 0);
        loop {
            let request = GetEvidenceRequest {
                into_archive,
                sha256: sha256.to_owned(),
                offset_bytes: written,
            };
            let mut stream = self.call(Api::get_evidence, &request).await?;
            let broken = loop {
                match stream.message().await {
                    Ok(Some(part)) => {
                        write(&part.data)?;
                        written += part.data.len() as u64;
                    }
                    Ok(None) => return Ok(written),
                    Err(status) => break status,
                }
            };
            stalls = if written > request.offset_bytes {
                0
            } else {
                stalls + 1
            };
            if !is_transient(&broken) || stalls > STALLS_MAX {
                return Err(Error::from(broken).into());
            }
            self.move_on();
        }
    }

    /// Passes a backup to `write` piece by piece. A broken transfer is not resumed, because the state has moved on.
    ///
    /// # Errors
    /// The cluster's answer, why no endpoint could be reached, or the error of `write`.
    pub async fn backup<E: From<Error>>(
        &mut self,
        mut write: impl FnMut(&[u8]) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        let mut stream = self
            .call_within(BACKUP_OPEN_TIMEOUT, Api::backup, &BackupRequest {})
            .await?;
        while let Some(chunk) = stream
            .message()
            .await
            .map_err(|status| Error::of_call(&self.tls, status))?
        {
            write(&chunk.data)?;
        }
        Ok(())
    }

    /// Returns the open connection, or connects to the first member that can serve, from the current endpoint on.
    /// Waits for an election while no member has a leader.
    async fn connect_with_leader(&mut self) -> std::result::Result<Api, Unusable> {
        let elected_by = Instant::now() + ELECTION;
        loop {
            if let Some(api) = &self.api {
                return Ok(api.clone());
            }
            if self.identity.spiffe().role() == Role::Program
                && self.identity.not_after() <= SystemTime::now()
            {
                self.renew().await.map_err(|error| Unusable {
                    is_transient: error.kind == ErrorKind::Unavailable,
                    error,
                })?;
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
        self.greeting = None;
        member.status
    }

    /// Gives this endpoint up for the next.
    pub fn move_on(&mut self) {
        self.api = None;
        self.at = (self.at + 1) % self.endpoints.len();
    }

    /// The endpoint in use.
    pub fn endpoint(&self) -> &str {
        &self.endpoints[self.at]
    }

    fn context(&self) -> Result<&Context> {
        let missing = || Error::new(ErrorKind::Internal, "this client has no files to update");
        self.context.as_ref().ok_or_else(missing)
    }

    fn no_answer(&self, within: Duration) -> Error {
        let message = format!("{} did not answer within {} s", self.endpoint(), within.as_secs());
        Error::new(ErrorKind::Unavailable, message)
    }

    fn hint(&self, error: Error) -> Error {
        if error.hint.is_some() || error.kind != ErrorKind::Unavailable {
            return error;
        }
        let tried = self.endpoints.join(", ");
        error.with_hint(format!(
            "tried {tried}; are the coordinators running, and is this the right context?"
        ))
    }
}

/// A new request id. It makes retries of a change idempotent.
pub fn request_id() -> String {
    uuid::Uuid::now_v7().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A server runs calls on any of its threads.
    #[tokio::test]
    async fn call_can_be_spawned_and_names_the_endpoint_that_is_invalid() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().join("fleet");
        let members = vec!["c1=127.0.0.1".parse().unwrap()];
        certs::init::create(&dir, "cordon.test", members, "ada").unwrap();
        let config = dir.join("operators/ada/config.toml");
        let mut context = crate::context::load(Some(&config), None).unwrap();
        context.endpoints = vec!["no port".to_owned()];
        let mut client = Client::new(&context).unwrap();
        let call = tokio::spawn(async move { client.call(Api::status, &StatusRequest {}).await });
        let error = call.await.unwrap().unwrap_err();
        assert_eq!(error.kind, ErrorKind::Invalid);
        assert!(error.message.contains("no port"), "{error}");
    }
}
