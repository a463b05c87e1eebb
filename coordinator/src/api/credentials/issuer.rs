//! Issues the certificates of logins and programs.

use certs::issue::Validity;
use certs::person::Signed;
use certs::{IssuingCa, SpiffeId};
use engine::id::Digest;
use proto::v1;

use crate::authorities::Authorities;
use crate::control::Control;
use crate::error::{ApiError, invalid};

/// Issues with one of the CAs of `authorities`. The certificate opens nothing until the state has recorded its key, so
/// commit that first.
pub(crate) fn issue(
    control: &Control,
    authorities: &Authorities,
    ca: &IssuingCa,
    id: &str,
    csr_der: &[u8],
) -> Result<v1::IssuedCertificate, ApiError> {
    let role = ca.role();
    let name = SpiffeId::new(ca.trust_domain(), role, id).map_err(failed)?;
    let validity = Validity::lasting_from(control.raft().date(), role.validity());
    let mut chain = ca.issue_from_csr(csr_der, &name, validity).map_err(failed)?;
    let (endpoints, enroll_endpoints) = control.local(|state| {
        let nodes = state.nodes();
        nodes
            .map(|node| (node.operator_endpoint.clone(), node.enroll_endpoint.clone()))
            .unzip()
    });
    let signed = Signed::new(
        chain.swap_remove(0).into(),
        ca.roots().map_err(failed)?,
        authorities.coordinator_roots.clone(),
        endpoints,
        enroll_endpoints,
    );
    Ok(v1::IssuedCertificate {
        pem: signed.map_err(failed)?.to_pem(),
    })
}

/// The key that a request proves.
pub(crate) fn proven_key(csr_der: &[u8]) -> Result<Digest, ApiError> {
    certs::key_sha256_of_csr(csr_der)
        .map(Digest)
        .map_err(|error| invalid("csr_der", error))
}

fn failed(error: impl ToString) -> ApiError {
    ApiError::Issue(error.to_string())
}
