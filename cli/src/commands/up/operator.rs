//! The admin of `up`. The operators' CA is on the same computer, so any command can renew that person's certificate.

use std::{
    path::{Path, PathBuf},
    time::SystemTime,
};

use certs::{
    Identity, Passphrase, Role, Roots, files,
    init::{self, Cluster},
};
use client::{Context, context::IdentityLocation};

use super::{invalid, trusts_cluster};
use crate::{
    commands::passphrase,
    error::{CliError, Result},
};

/// In the admin's identity folder. It has the path of the cluster's folder.
const FOLDER_FILE: &str = "up-folder";

/// Gives the admin a new certificate, and a context if there is none.
pub fn set_up(dir: &Path, cluster: &Cluster, name: &str, location: &mut IdentityLocation) -> Result<()> {
    // The CA may have been moved to a safer place.
    if has_ca(dir) || location.endpoints.is_empty() {
        let kept = certs::person::passphrase_in_use(&location.identity, &passphrase::ask)?;
        issue(dir, cluster, name, kept, &location.identity)?;
        let path = dir.to_string_lossy();
        files::replace(
            &location.identity.join(FOLDER_FILE),
            path.as_bytes(),
            files::PUBLIC_MODE,
        )
        .map_err(invalid)?;
    }
    if !trusts_cluster(location, dir) {
        if let Some(folder) = location.roots.parent() {
            std::fs::create_dir_all(folder).map_err(|error| CliError::file("make", folder, &error))?;
        }
        let roots = Roots::load(&dir.join("ca/coordinator.crt")).map_err(invalid)?;
        roots.save(&location.roots).map_err(invalid)?;
    }
    let members = cluster.members.iter();
    let endpoints = Vec::from_iter(members.map(|member| member.endpoint(member.operator_port)));
    location.complete(&endpoints, &cluster.trust_domain)?;
    Ok(location.add_endpoints(&endpoints)?)
}

/// Renews the admin's certificate after half of its time, also if it has expired. None: it is not due, or this is
/// somebody else, or the CA is not on this computer.
pub fn renew_if_due(context: &Context, identity: &Identity) -> Result<Option<Identity>> {
    let is_due = identity.not_after() < SystemTime::now() + certs::OPERATOR_VALIDITY / 2;
    let marker = context.identity.join(FOLDER_FILE);
    if identity.spiffe().role() != Role::Operator || !is_due || !marker.exists() {
        return Ok(None);
    }
    let dir = PathBuf::from(CliError::read("read", &marker)?);
    if !has_ca(&dir) {
        return Ok(None);
    }
    let ca = Roots::load(&dir.join("ca/operator.crt")).map_err(invalid)?;
    let name = identity.spiffe().id();
    let is_admin = CliError::read("read", &dir.join(init::UP_OPERATOR_FILE))?.trim() == name;
    if !is_admin || !ca.der().any(|ca| certs::approver::is_issuer(ca, identity)) {
        return Ok(None);
    }
    let kept = identity.passphrase().cloned();
    issue(&dir, &init::load(&dir)?, name, kept, &context.identity).map(Some)
}

fn has_ca(dir: &Path) -> bool {
    dir.join("ca/operator.key").exists()
}

fn issue(dir: &Path, cluster: &Cluster, name: &str, kept: Option<Passphrase>, to: &Path) -> Result<Identity> {
    let (home, mut identity) = init::issue_operator_for(dir, cluster, name, certs::OPERATOR_VALIDITY, true)?;
    if kept.is_some() {
        // The cluster's folder has a copy of the key.
        identity = identity.with_passphrase(kept);
        identity.save(&home.join("identity")).map_err(invalid)?;
    }
    identity.save(to).map_err(invalid)?;
    Ok(identity)
}
