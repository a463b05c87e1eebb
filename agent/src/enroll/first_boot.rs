//! An enrolment that waits in an image, for the first boot of each machine that starts from it.
//!
//! The image holds a token and no key, so each machine gets an identity of its own.

use std::path::PathBuf;

use certs::files;
use serde::{Deserialize, Serialize};

use super::{EnrollError, Enrolment, check_not_enrolled, enroll};
use crate::cluster::machine;
use crate::config::Config;

#[derive(Serialize, Deserialize)]
struct Waiting {
    enrolment: Enrolment,
    /// The machine that has prepared the image. It may reboot before its disk is copied, and must not enrol then.
    builder: [String; 3],
}

/// Stores an enrolment for the machines that start from this disk.
pub(crate) fn prepare(config: &Config, enrolment: Enrolment) -> Result<(), EnrollError> {
    check_not_enrolled(config)?;
    files::make_private_folder(&config.state_dir)?;
    // Machines that share the key of an unfinished enrolment would all get one id.
    let pending = config.state_dir.join(super::PENDING_FOLDER);
    if pending.exists() {
        std::fs::remove_dir_all(&pending).map_err(|source| certs::FileError::Io {
            verb: "remove",
            path: pending,
            source,
        })?;
    }
    let builder = this_machine();
    let text = serde_json::json!(Waiting { enrolment, builder }).to_string();
    Ok(files::replace(
        &file(config),
        text.as_bytes(),
        files::SECRET_MODE,
    )?)
}

/// Carries out the enrolment that waits, if there is one. Returns whether it has enrolled this host.
pub(crate) async fn complete(config: &Config) -> Result<bool, EnrollError> {
    let file = file(config);
    if !file.exists() || check_not_enrolled(config).is_err() {
        return Ok(false);
    }
    let waiting: Waiting =
        serde_json::from_slice(&files::read_secret(&file)?).map_err(|_| EnrollError::Damaged(file))?;
    if waiting.builder == this_machine() {
        return Err(EnrollError::Builder);
    }
    let enrolled = enroll(config, &waiting.enrolment).await;
    // The agent is restarted every few seconds, and each refusal would be an entry in the cluster's audit.
    if let Err(EnrollError::Refused(_)) = enrolled {
        forget(config);
    }
    enrolled.map(|_| true)
}

/// Deletes the token, which a host does not need once it is enrolled or refused.
pub(super) fn forget(config: &Config) {
    let file = file(config);
    if file.exists()
        && let Err(error) = std::fs::remove_file(&file)
    {
        tracing::warn!(%error, file = %file.display(), "cannot remove the image's token");
    }
}

fn file(config: &Config) -> PathBuf {
    config.state_dir.join("first-boot.json")
}

fn this_machine() -> [String; 3] {
    [
        host::identity::hardware_id(),
        machine::system_id(),
        host::identity::hostname(),
    ]
}
