//! `policy sign|apply`: a change of the policy that the offline CA signs, and that needs no approvers.

use std::path::{Path, PathBuf};

use certs::{IssuingCa, Role, files, init, policy_change::SignedChange};
use client::{Api, Client, request_id, view};
use prost::Message as _;
use proto::v1::{PolicyStatement, SetPolicyRequest, SignedPolicy};

use super::policy;
use crate::{
    args::SetPolicy,
    error::{CliError, Result},
    exit_codes,
    output::{Output, moment, print_stderr},
};

/// How long a signed change can be applied. It may have to travel from a safe.
const VALID_MS: u64 = 24 * 60 * 60 * 1000;

client::view! {
    struct Signed(statement: &PolicyStatement, to: &Path) {
        cluster_id: String, expires_at_ms: u64, to: String = to.display().to_string(),
    }
}

pub fn sign(out: Output, dir: &Path, args: SetPolicy, to: &Path) -> Result<u8> {
    let (change, reason) = policy::change_of(args)?;
    if reason.trim().is_empty() {
        return Err(CliError::new(exit_codes::USAGE, "`--reason` must not be empty"));
    }
    let statement = PolicyStatement {
        cluster_id: init::load(dir)?.id,
        change: Some(change),
        reason,
        expires_at_ms: program::now_ms() + VALID_MS,
    };
    let signed = IssuingCa::load(&dir.join("ca"), Role::Operator)
        .and_then(|ca| SignedChange::sign(&ca, statement.encode_to_vec()))
        .map_err(init::InitError::from)?;
    if to.exists() && read(to).is_err() {
        let what = format!("{} exists and is not an earlier signed change", to.display());
        return Err(CliError::new(exit_codes::REFUSED, what).with_hint("name another file with `--to`"));
    }
    std::fs::write(to, signed.to_pem()).map_err(|error| CliError::file("write", to, &error))?;
    let text = format!(
        "Signed the change. Until {}, an admin can apply it once:\n  cordon policy apply {}\n",
        moment(statement.expires_at_ms),
        to.display()
    );
    out.one(&text, &Signed::new(&statement, to))?;
    Ok(exit_codes::OK)
}

pub async fn apply(out: Output, client: &mut Client, file: PathBuf) -> Result<u8> {
    let SignedChange { statement, signature } = read(&file)?;
    let request = SetPolicyRequest {
        signed: Some(SignedPolicy {
            statement: statement.into(),
            signature: signature.into(),
        }),
        request_id: request_id(),
        ..SetPolicyRequest::default()
    };
    let reply = client.call(Api::set_policy, &request).await?;
    print_stderr("note: `cordon status` shows a signed change until somebody has reviewed it");
    policy::print(out, &view::Policy::new(&reply))
}

fn read(path: &Path) -> Result<SignedChange> {
    let file = std::fs::File::open(path).map_err(|error| CliError::file("read", path, &error))?;
    let bytes = super::submission::bounded(file, path, files::FILE_LENGTH_MAX, "key, certificate or secret")?;
    SignedChange::parse(&bytes).ok_or_else(|| {
        CliError::invalid(format!("{} is not a signed change of the policy", path.display()))
            .with_hint("`cordon policy sign` writes one; copy the whole file")
    })
}
