//! `operator revoke`, `coordinator revoke` and `auth revocations`.

use certs::Role;
use client::{Api, Client, request_id};
use proto::v1::{ListRevocationsRequest, Revocation, RevokeCertificatesRequest, revocation::Only};
use serde_json::json;

use super::warn;
use crate::{
    args::Revoke,
    error::Result,
    exit_codes,
    output::{Output, clean, moment},
    shape,
};

pub async fn revoke(out: Output, client: &mut Client, party: Role, args: Revoke) -> Result<u8> {
    let only = args
        .key
        .map(Only::KeySha256)
        .or(args.serial.map(Only::Serial))
        .or(args.issued_before.map(Only::IssuedBeforeMs));
    let revocation = Revocation {
        party: party.to_string(),
        id: args.name,
        only,
        reason: args.reason,
        ..Revocation::default()
    };
    let text = format!(
        "Revoked certificates of {party} {}: {}.\n",
        clean(&revocation.id),
        describe_revocation(&revocation)
    );
    let mut value = shape::revocation(&revocation);
    let request = RevokeCertificatesRequest {
        revocation: Some(revocation),
        new: args.new,
        request_id: request_id(),
    };
    let reply = client.call(Api::revoke_certificates, &request).await?;
    value["warnings"] = json!(reply.warnings);
    out.one(&text, &value)?;
    warn(&reply.warnings);
    Ok(exit_codes::OK)
}

pub async fn list(out: Output, client: &mut Client) -> Result<u8> {
    let reply = client
        .call(Api::list_revocations, &ListRevocationsRequest {})
        .await?;
    let (mut rows, mut items) = (Vec::new(), Vec::new());
    for revocation in reply.revocations {
        let mut value = shape::revocation(&revocation);
        value["revoked_by"] = json!(revocation.revoked_by);
        value["revoked_at_ms"] = json!(revocation.revoked_at_ms);
        items.push(value);
        rows.push(vec![
            format!("{} {}", revocation.party, revocation.id),
            describe_revocation(&revocation),
            moment(revocation.revoked_at_ms),
            revocation.revoked_by,
            revocation.reason,
        ]);
    }
    out.list(
        &["whose", "certificates", "revoked", "by", "reason"],
        &rows,
        &items,
    )?;
    Ok(exit_codes::OK)
}

fn describe_revocation(revocation: &Revocation) -> String {
    match &revocation.only {
        None => "all, for good".to_owned(),
        Some(Only::KeySha256(key)) => format!("those for the key {key}"),
        Some(Only::Serial(serial)) => format!("the one with the serial {serial}"),
        Some(Only::IssuedBeforeMs(ms)) => format!("those issued before {}", moment(*ms)),
    }
}
