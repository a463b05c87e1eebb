//! The offline half of a [rotation](crate::rotation).

use std::path::{Path, PathBuf};

use super::{InitError, load, refuse_unless_empty, save_cluster};
use crate::{
    files::{self, PUBLIC_MODE, SECRET_MODE},
    issue::{CA_VALIDITY, IssuingCa},
    rotation::{Issuers, NEXT, remove_if_there},
    spiffe::Role,
};

const ROTATED: [Role; 2] = [Role::Agent, Role::Coordinator];

/// Makes new CAs for agents and coordinators. Returns their folder, which every coordinator needs, and their pin.
///
/// # Errors
/// When there are such CAs already, or a file cannot be written.
pub fn create_next_cas(folder: &Path) -> Result<(PathBuf, [u8; 32]), InitError> {
    let (cluster, next) = (load(folder)?, folder.join(NEXT));
    refuse_unless_empty(&next).map_err(|_| InitError::RotationBegun { folder: next.clone() })?;
    for role in ROTATED {
        IssuingCa::create(role, &cluster.trust_domain, CA_VALIDITY)?.save_new(&next)?;
    }
    let pin = Issuers::load(&next, &cluster.trust_domain)?.pin;
    Ok((next, pin))
}

/// Puts the new CAs in the place of the old ones. Returns a folder with the old ones, from which older backups can be
/// restored, and the new pin.
///
/// # Errors
/// When there are no new CAs, or a file cannot be written. Call it again to finish.
pub fn adopt_next_cas(folder: &Path) -> Result<(PathBuf, [u8; 32]), InitError> {
    let (cluster, next, ca) = (load(folder)?, folder.join(NEXT), folder.join("ca"));
    if !next.exists() {
        return Err(InitError::NoNextCas { folder: next });
    }
    let pin = Issuers::load(&next, &cluster.trust_domain)?.pin;
    let former = folder.join(format!("before-{}", hex::encode(&pin[..4])));
    // `cluster.toml` comes last. Once it is there, `ca/` may hold new files.
    if !former.join(super::CLUSTER_FILE).exists() {
        copy_cas(&ca, &former.join("ca"))?;
        super::load_roots(folder, Role::Operator)?.save(&former.join("ca/operator.crt"))?;
        save_cluster(&former, &cluster)?;
    }
    copy_cas(&next, &ca)?;
    remove_if_there(&next)?;
    Ok((former, pin))
}

fn copy_cas(from: &Path, to: &Path) -> Result<(), InitError> {
    files::make_private_folder(to)?;
    for role in ROTATED {
        let (key, certificate) = (format!("{role}.key"), format!("{role}.crt"));
        files::replace(
            &to.join(&key),
            &files::read_secret(&from.join(&key))?,
            SECRET_MODE,
        )?;
        let public = files::read_public(&from.join(&certificate))?;
        files::replace(&to.join(&certificate), &public, PUBLIC_MODE)?;
    }
    Ok(())
}
