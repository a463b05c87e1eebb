//! The team's console beside the coordinator of `up`.

use std::{net::TcpListener, path::Path};

use certs::{files, init::Member, tls::CertificateFiles};
use client::{Api, Client, request_id};
use proto::v1;
use sha2::{Digest as _, Sha256};

use super::{invalid, service::Services, systemd::Unit};
use crate::{
    error::{CliError, Result},
    exit_codes,
};

/// The console gets the port this far above the operators': 7410 for 7400.
const PORT_OFFSET: u16 = 10;
const CHAIN_FILE: &str = "console/chain.pem";
const KEY_FILE: &str = "console/key.pem";

pub struct Console {
    pub url: String,
    /// The SHA-256 of the certificate, if no CA has signed it.
    pub self_signed_sha256: Option<String>,
}

/// Names the console in the policy, and runs it. None: the policy names a console elsewhere.
///
/// `before` is the member before a correction of its address.
pub async fn serve(
    services: &Services,
    client: &mut Client,
    dir: &Path,
    (before, member): (&Member, &Member),
) -> Result<Option<Console>> {
    let policy = client.call(Api::get_policy, &v1::GetPolicyRequest {}).await?;
    let policy = policy.policy.unwrap_or_default();
    let named = policy.console_url.filter(|url| !url.is_empty());
    let kept = named.clone().filter(|url| *url != url_of(before));
    let url = kept.unwrap_or_else(|| url_of(member));
    if !url.ends_with(&format!(":{}", port_of(member))) {
        services.systemd.remove(Unit::Console)?;
        return Ok(None);
    }
    let listen = member.listen_address(port_of(member));
    if !services.systemd.has(Unit::Console) {
        // Pages must not get a link that leads to another program.
        TcpListener::bind(&listen).map_err(|error| {
            CliError::new(exit_codes::REFUSED, format!("cannot listen on {listen}: {error}"))
        })?;
    }
    let self_signed_sha256 = prepare_certificate(dir, &member.host)?;
    if named.as_ref() != Some(&url) {
        set_url(client, &url, policy.approvers == Some(0)).await?;
    }

    let cluster = client.call(Api::who_am_i, &v1::WhoAmIRequest {}).await?;
    let mut endpoints = Vec::from_iter(
        cluster
            .coordinators
            .into_iter()
            .map(|other| other.enroll_endpoint),
    );
    if endpoints.is_empty() {
        endpoints.push(member.endpoint(member.enroll_port));
    }
    let path = |file| dir.join(file).display().to_string();
    let mut arguments = vec![
        "ui".to_owned(),
        format!("--listen={listen}"),
        format!("--tls-cert={}", path(CHAIN_FILE)),
        format!("--tls-key={}", path(KEY_FILE)),
        format!("--ca-sha256={}", cluster.ca_sha256),
    ];
    arguments.extend(endpoints.iter().map(|endpoint| format!("--endpoint={endpoint}")));
    services.start_console(&url, &arguments)?;
    Ok(Some(Console {
        url,
        self_signed_sha256,
    }))
}

fn port_of(member: &Member) -> u16 {
    member.operator_port.saturating_add(PORT_OFFSET)
}

fn url_of(member: &Member) -> String {
    format!("https://{}", member.endpoint(port_of(member))).to_ascii_lowercase()
}

/// Where approvers must agree, `up` leaves the request to the admin, who may run `up` for another reason.
async fn set_url(client: &mut Client, url: &str, acts_alone: bool) -> Result<()> {
    if !acts_alone {
        let what = format!(
            "approvers must agree to its URL: run `cordon policy set --console-url {url} --reason ...`"
        );
        return Err(CliError::new(exit_codes::REFUSED, what));
    }
    let request = v1::SetPolicyRequest {
        change: Some(v1::Policy {
            console_url: Some(url.to_owned()),
            ..Default::default()
        }),
        reason: "cordon up".to_owned(),
        request_id: request_id(),
        ..Default::default()
    };
    client.call(Api::set_policy, &request).await?;
    Ok(())
}

/// Makes a certificate unless there is one. Returns its SHA-256 if it is self-signed.
fn prepare_certificate(dir: &Path, host: &str) -> Result<Option<String>> {
    let (chain, key) = (dir.join(CHAIN_FILE), dir.join(KEY_FILE));
    // A link that leads nowhere is somebody's own certificate, and must stay.
    if chain.symlink_metadata().is_err() {
        let made = certs::self_signed::create(host).map_err(invalid)?;
        files::make_private_folder(&chain.with_file_name("")).map_err(invalid)?;
        files::replace(&key, made.key.as_bytes(), files::SECRET_MODE).map_err(invalid)?;
        files::replace(&chain, made.certificate.as_bytes(), files::PUBLIC_MODE).map_err(invalid)?;
    }
    let loaded = CertificateFiles::load(chain, key).map_err(CliError::invalid)?;
    let own = loaded
        .certified
        .cert
        .first()
        .filter(|der| certs::self_signed::is_self_signed(der));
    Ok(own.map(|der| hex::encode(Sha256::digest(der))))
}
