//! The folder of a cluster that takes the place of a lost one. It has the same CAs, so hosts and people trust it.

use std::path::{Path, PathBuf};

use super::{
    Cluster, FirstStart, InitError, Member, UP_OPERATOR_FILE, check_members, make_coordinator_folder,
    refuse_unless_empty, save_cluster,
};
use crate::{
    files::{self, PUBLIC_MODE, SECRET_MODE},
    spiffe::Role,
};

impl Cluster {
    /// The cluster that takes this one's place: a new id, and members with raft ids above this one's and `highest_raft_id`.
    /// Without `members` it has the same names and addresses.
    ///
    /// # Errors
    /// When the members are not valid together.
    pub fn successor(&self, members: Vec<Member>, highest_raft_id: u64) -> Result<Cluster, InitError> {
        let highest = self.members.iter().map(|member| member.raft_id);
        let highest = highest.fold(highest_raft_id, u64::max);
        let mut members = if members.is_empty() {
            self.members.clone()
        } else {
            members
        };
        check_members(&members)?;
        for (member, raft_id) in members.iter_mut().zip(highest + 1..) {
            member.raft_id = raft_id;
        }
        Ok(Cluster {
            id: uuid::Uuid::new_v4().to_string(),
            trust_domain: self.trust_domain.clone(),
            members,
        })
    }
}

/// Writes a [`Cluster::successor`] into `folder`, with the CAs of the folder `lost`, which stays as it is. Returns each
/// member's data folder. A member whose data folder is left empty founds nothing, and waits for the others.
///
/// # Errors
/// When `folder` is not empty, a CA cannot be read, or a file cannot be written.
pub fn create_successor(folder: &Path, lost: &Path, cluster: &Cluster) -> Result<Vec<PathBuf>, InitError> {
    refuse_unless_empty(folder)?;
    let (from, to) = (lost.join("ca"), folder.join("ca"));
    files::make_private_folder(&to)?;
    for role in Role::OFFLINE {
        let (key, certificate) = (format!("{role}.key"), format!("{role}.crt"));
        files::create_new(
            &to.join(&certificate),
            &files::read_public(&from.join(&certificate))?,
            PUBLIC_MODE,
        )?;
        // No coordinator needs the operator CA's key, which people may keep elsewhere.
        if role != Role::Operator || from.join(&key).exists() {
            files::create_new(
                &to.join(&key),
                &files::read_secret(&from.join(&key))?,
                SECRET_MODE,
            )?;
        }
    }
    if lost.join(UP_OPERATOR_FILE).exists() {
        let operator = files::read_public(&lost.join(UP_OPERATOR_FILE))?;
        files::create_new(&folder.join(UP_OPERATOR_FILE), &operator, PUBLIC_MODE)?;
    }
    let mut data = Vec::new();
    for member in &cluster.members {
        data.push(make_coordinator_folder(folder, cluster, member, FirstStart::Restore)?.join("data"));
    }
    save_cluster(folder, cluster)?;
    Ok(data)
}
