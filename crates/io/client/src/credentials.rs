//! Logins, and renewals of programs. Both use the enrolment port, which needs no certificate.

use std::time::{Duration, SystemTime};

use certs::{
    Identity, Leaf, Role, Roots, expired_renewal,
    person::{self, Signed},
    tls::{ClientTls, ConnectOptions, connect},
};
use proto::v1::{IssuedCertificate, RenewProgramRequest, credential_service_client::CredentialServiceClient};
use tokio::time::timeout;
use tonic::{Response, Status, transport::Channel};

use crate::{Context, Error, ErrorKind, Result, error::is_transient};

/// The generated client. Its methods name the RPCs, as in `issuers.call(CredentialApi::begin_login, &request)`.
pub type CredentialApi = CredentialServiceClient<Channel>;

/// How long a coordinator may take to accept the connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a call may take. The coordinator may send two requests to the provider.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The enrolment listeners of a cluster.
#[derive(Clone)]
pub struct Issuers {
    /// The one that answered last comes first.
    endpoints: Vec<String>,
    tls: ClientTls,
}

impl Issuers {
    /// Trusts the coordinators of the CA with this key.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn pinned(endpoints: Vec<String>, ca_sha256: [u8; 32]) -> Result<Issuers> {
        let tls = ClientTls::pinned(ca_sha256).map_err(invalid)?;
        Ok(Issuers { endpoints, tls })
    }

    /// Trusts the coordinators of a context.
    ///
    /// # Errors
    /// The roots cannot be read.
    pub fn of(endpoints: Vec<String>, context: &Context) -> Result<Issuers> {
        let roots = Roots::load(&context.roots).map_err(invalid)?;
        let tls = ClientTls::new(None, &roots, &context.trust_domain).map_err(invalid)?;
        Ok(Issuers { endpoints, tls })
    }

    /// Makes a call at the first coordinator that can serve it.
    ///
    /// # Errors
    /// The cluster's answer, or why no endpoint could be reached.
    pub async fn call<R: Clone, T>(
        &mut self,
        rpc: impl AsyncFn(&mut CredentialApi, R) -> std::result::Result<Response<T>, Status>,
        request: &R,
    ) -> Result<T> {
        let mut failure = Error::new(ErrorKind::Unavailable, "no coordinator is known");
        for _ in 0..self.endpoints.len() {
            let endpoint = &self.endpoints[0];
            let options = ConnectOptions {
                connect_timeout: CONNECT_TIMEOUT,
                ..ConnectOptions::default()
            };
            let error = match connect(endpoint, &self.tls, Role::Coordinator, options).await {
                Err(error) => Error::from(error).with_hint(
                    "logins and renewals use the coordinators' enrolment port, usually 7403; \
                     `enroll_endpoints` in the context names another",
                ),
                Ok(channel) => match timeout(
                    CALL_TIMEOUT,
                    rpc(&mut CredentialApi::new(channel), request.clone()),
                )
                .await
                {
                    Ok(Ok(answer)) => return Ok(answer.into_inner()),
                    Ok(Err(status)) if !is_transient(&status) => return Err(status.into()),
                    Ok(Err(status)) => Error::from(status).at(endpoint),
                    Err(_) => Error::new(ErrorKind::Unavailable, format!("{endpoint} did not answer")),
                },
            };
            // A coordinator's own reason says more than another's silence.
            if failure.code.is_none() {
                failure = error;
            }
            self.endpoints.rotate_left(1);
        }
        Err(failure)
    }
}

/// Reads a certificate that a coordinator has issued.
///
/// # Errors
/// It is damaged, or claims to be from the offline CA. Installers trust the issuer of such a certificate.
pub fn read(issued: &IssuedCertificate) -> Result<Signed> {
    let signed = Signed::parse(issued.pem.as_bytes()).map_err(invalid)?;
    match signed.leaf.spiffe.role() {
        Role::Operator => Err(invalid(
            "the coordinator sent a certificate that only the offline CA may issue: it may be stolen",
        )),
        _ => Ok(signed),
    }
}

/// Whether this is the certificate of a program or an invited person, and is past half of its time.
pub fn is_renewal_due(leaf: &Leaf) -> bool {
    let half = leaf.not_after.duration_since(leaf.not_before).unwrap_or_default() / 2;
    leaf.spiffe.role() == Role::Program && SystemTime::now() >= leaf.not_before + half
}

/// Gives a program a new key and certificate. If another process has renewed `old` meanwhile, returns that identity.
/// The new key is saved before it is sent, so a lost answer costs nothing.
pub(crate) async fn renew(context: &Context, old: &Identity) -> Result<Identity> {
    let folder = context.identity.clone();
    let lock = tokio::task::spawn_blocking(move || person::lock_renewal(&folder)).await;
    let _lock = lock.map_err(invalid)?.map_err(invalid)?;
    let ask = |_: &std::path::Path| {
        let known = old.passphrase().cloned();
        known.ok_or_else(|| "it was set after this program had started".to_owned())
    };
    let current = Identity::unlock(&context.identity, &ask).map_err(invalid)?;
    if current.serial() != old.serial() && !is_renewal_due(current.leaf()) {
        return Ok(current);
    }
    let csr = person::request(&context.identity, None, &ask).map_err(invalid)?;
    let request = RenewProgramRequest {
        certificate_der: current.chain_der().next().unwrap_or_default().to_vec().into(),
        csr_der: csr.der().to_vec().into(),
        signature: expired_renewal::sign(&current, csr.der())
            .map_err(invalid)?
            .into(),
    };
    let mut issuers = Issuers::of(context.enroll_endpoints(), context)?;
    let issued = issuers.call(CredentialApi::renew_program, &request).await?;
    person::install(&read(&issued)?, &context.identity, &context.roots, None, &ask).map_err(invalid)
}

fn invalid(error: impl ToString) -> Error {
    Error::new(ErrorKind::Invalid, error.to_string())
}
