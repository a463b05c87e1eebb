//! The offline half of a [rotation](crate::rotation).

use std::path::{Path, PathBuf};

use super::{InitError, coordinator::coordinator_home, load, refuse_unless_empty, save_cluster};
use crate::{
    files::{self, PUBLIC_MODE, SECRET_MODE},
    issue::{CA_VALIDITY, IssuingCa},
    rotation::{Issuers, NEXT, PREVIOUS, remove_if_there, save_roots},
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
    let former = former_folder(folder, &pin);
    // `cluster.toml` comes last. Once it is there, `ca/` may hold new files.
    if !former.join(super::CLUSTER_FILE).exists() {
        copy_former(folder, &former)?;
    }
    copy_cas(&next, &ca)?;
    remove_if_there(&next)?;
    Ok((former, pin))
}

/// Gives a restored cluster in `folder` the other CAs of its unfinished rotation to `pin`: the next ones, or after the
/// activation the former ones. Returns false if the folder `lost` does not have them.
///
/// # Errors
/// When a file cannot be read or written.
pub fn continue_rotation(folder: &Path, lost: &Path, pin: &[u8; 32]) -> Result<bool, InitError> {
    let cluster = load(folder)?;
    let read = |cas: &Path| Issuers::load(cas, &cluster.trust_domain);
    let (current, former, next) = (folder.join("ca"), former_folder(lost, pin), lost.join(NEXT));
    let (other, name) = if read(&current)?.pin == *pin && former.exists() {
        copy_former(&former, &former_folder(folder, pin))?;
        (former.join("ca"), PREVIOUS)
    } else if next.exists() && read(&next)?.pin == *pin {
        copy_cas(&next, &folder.join(NEXT))?;
        (next, NEXT)
    } else {
        return Ok(false);
    };
    let trusted = [read(&current)?, read(&other)?];
    for member in &cluster.members {
        let home = coordinator_home(folder, &member.name);
        copy_cas(&other, &home.join(name))?;
        save_roots(&home, &trusted)?;
    }
    Ok(true)
}

/// Where the CAs from before the rotation to `pin` are kept.
fn former_folder(folder: &Path, pin: &[u8; 32]) -> PathBuf {
    folder.join(format!("before-{}", hex::encode(&pin[..4])))
}

/// Copies what a restore needs of a cluster's folder.
fn copy_former(from: &Path, to: &Path) -> Result<(), InitError> {
    copy_cas(&from.join("ca"), &to.join("ca"))?;
    super::load_roots(from, Role::Operator)?.save(&to.join("ca/operator.crt"))?;
    save_cluster(to, &load(from)?)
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
