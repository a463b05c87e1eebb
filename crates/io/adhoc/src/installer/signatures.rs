//! What the installer writes into `agent.toml`, so that a new host demands signatures.

use certs::{Identity, Role, Roots};
use client::{Api, Client, ErrorKind, Result};
use proto::v1::{CreateEnrollTokenReply, GetPolicyRequest};

use crate::refusal;

/// As many signatures as the policy has approvers, and at least the requester's.
pub(super) async fn of_policy(client: &mut Client) -> Result<u32> {
    let reply = client.call(Api::get_policy, &GetPolicyRequest {}).await?;
    let approvers = reply
        .policy
        .filter(|_| !reply.roles_off)
        .and_then(|policy| policy.approvers);
    Ok(approvers.unwrap_or(0).max(1))
}

/// The operators' root among those that the coordinator names. Hosts are to rely on it against that very coordinator,
/// so it counts only if it has signed the operator's own certificate.
pub(super) fn proven_root(token: &CreateEnrollTokenReply, operator: &Identity) -> Result<Roots> {
    let named = token.operator_roots_der.iter();
    // Coordinators hold the CAs of all other roles.
    let is_offline = operator.spiffe().role() == Role::Operator;
    let own = named.filter(|der| is_offline && certs::approver::is_issuer(der, operator));
    Roots::from_der(own.map(|der| der.to_vec()).collect()).map_err(|_| {
        let what = "cannot tell the operators' root: the coordinator names none that has signed your certificate offline";
        refusal(
            ErrorKind::Refused,
            what,
            "give `--operator-root DIR/ca/operator.crt`, or `--signatures 0` if the coordinators are older than this \
             command; the token expires unused",
        )
    })
}

/// The files that the script installs, by their names in it.
pub(super) fn files(required: u32, root: &Roots, accepts_passkeys: bool) -> [(&'static str, Vec<u8>); 2] {
    let mut table = format!("\n[signatures]\nrequired = {required}\noperator_root = \"operators.pem\"\n");
    if accepts_passkeys {
        table += "passkeys = true\n";
    }
    [("signatures", table.into()), ("operators", root.to_pem().into())]
}
