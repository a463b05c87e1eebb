//! Goes through the state folder, repairs its files from their copies, and names the damage.

use std::collections::BTreeSet;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::Duration;

use host::lock::Lock;

use super::{COPY, Condition, DAMAGED, LOST, beside, inspect, is_lost, keep_as_lost, mark_damaged, write};

/// How long damage is reported after its repair. A disk that has failed once tends to fail again.
const REPAIR_REPORTED_FOR: Duration = Duration::from_secs(7 * 86_400);

/// The files that record measures. Whoever writes one holds the lock of its folder.
const RECORDS: [&str; 2] = ["isolation.json", crate::ledger::FILE];
/// The files that the crate `certs` writes, and those that an agent may never write again after an upgrade.
const WRITTEN_ELSEWHERE: [&str; 5] = [
    "identity/key.pem",
    "identity/chain.pem",
    "roots/coordinator.pem",
    "coordinators",
    "pinned-id",
];

/// A file that is damaged, or lately was.
#[derive(Debug)]
pub(crate) struct Damage {
    pub text: String,
    /// What the file recorded is not known.
    pub is_loss: bool,
}

/// Repairs every file but the records of measures. Call it at the agent's start, before they are read.
pub(crate) fn repair_at_start(state_dir: &Path) {
    for file in files_with(state_dir, COPY).iter().filter(|file| !is_record(file)) {
        if !matches!(inspect(file), Ok(Condition::Unprotected(_))) {
            mend_or_warn(file);
        }
    }
}

/// Gives a checksum and a copy to the files that were written without them. Call it only after the identity was loaded
/// or saved, because rewriting its key would delete the new key of an interrupted renewal.
pub(crate) fn protect(state_dir: &Path) {
    for name in WRITTEN_ELSEWHERE {
        mend_or_warn(&state_dir.join(name));
    }
}

/// Repairs and protects the records of measures. One that is in use is left for the next call.
pub(crate) fn mend_records(state_dir: &Path) {
    for file in all_files(state_dir).iter().filter(|file| is_record(file)) {
        if !matches!(inspect(file), Ok(Condition::Intact(_)))
            && let Some(Ok(Some(_lock))) = file.parent().map(Lock::try_take)
        {
            mend_or_warn(file);
        }
    }
}

/// The damage that has been noticed, the losses first.
pub(crate) fn noticed(state_dir: &Path) -> Vec<Damage> {
    let lost = files_with(state_dir, LOST).into_iter().map(|file| Damage {
        is_loss: true,
        text: format!(
            "{} was damaged beyond repair: check by hand what {} records, and then delete it",
            file.display(),
            beside(&file, LOST).display()
        ),
    });
    let is_recent = |file: &PathBuf| {
        let marked_at = beside(file, DAMAGED).metadata().and_then(|mark| mark.modified());
        !marked_at.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > REPAIR_REPORTED_FOR))
    };
    let repaired = files_with(state_dir, DAMAGED)
        .into_iter()
        .filter(is_recent)
        .map(|file| Damage {
            is_loss: false,
            text: match std::fs::read_to_string(beside(&file, DAMAGED)) {
                Ok(text) if !text.is_empty() => text,
                _ if is_lost(&file) => format!(
                    "{} is damaged, and has no intact copy: check the disk, and delete the file",
                    file.display()
                ),
                _ => format!(
                    "{} was damaged, and the agent has recovered: check the disk",
                    file.display()
                ),
            },
        });
    lost.chain(repaired).collect()
}

/// The files that are damaged now. It changes nothing.
pub(crate) fn examine(state_dir: &Path) -> Vec<Damage> {
    let mut files = all_files(state_dir);
    files.retain(|file| is_record(file) || beside(file, COPY).exists());
    let damage = |file: PathBuf| {
        let (is_loss, what) = match inspect(&file) {
            Ok(Condition::Missing | Condition::Intact(_) | Condition::Unprotected(_)) => return None,
            Ok(Condition::Repairable(_)) => (
                false,
                "or its copy is damaged: restart the agent to repair it".to_owned(),
            ),
            Ok(Condition::Lost) => (true, "is damaged, and has no intact copy".to_owned()),
            Err(error) => (true, format!("cannot be read: {error}")),
        };
        Some(Damage {
            text: format!("{} {what}", file.display()),
            is_loss,
        })
    };
    files.into_iter().filter_map(damage).collect()
}

/// A failure is only logged, because readers check the file themselves.
fn mend_or_warn(file: &Path) {
    if let Err(error) = mend(file) {
        tracing::warn!(%error, file = %file.display(), "cannot repair or protect a file of the state");
    }
}

fn mend(file: &Path) -> Result<(), Box<dyn Error>> {
    match inspect(file)? {
        Condition::Missing | Condition::Intact(_) => {}
        Condition::Unprotected(content) => write(file, &content)?,
        Condition::Repairable(content) => {
            mark_damaged(file);
            write(file, &content)?;
        }
        Condition::Lost if is_record(file) => return Err(keep_as_lost(file).into()),
        Condition::Lost => mark_damaged(file),
    }
    Ok(())
}

fn is_record(file: &Path) -> bool {
    RECORDS.iter().any(|name| file.ends_with(name))
}

/// All files, also those of which only the copy is left.
fn all_files(state_dir: &Path) -> BTreeSet<PathBuf> {
    ["", COPY]
        .into_iter()
        .flat_map(|prefix| files_with(state_dir, prefix))
        .collect()
}

/// The paths beside which there is an entry with this prefix, in the state folder and in its folders.
fn files_with(state_dir: &Path, prefix: &str) -> Vec<PathBuf> {
    // A folder that cannot be listed shows as an error of whoever reads its files.
    let entries = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let folders = entries(state_dir).filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let all = entries(state_dir).chain(folders.flat_map(|folder| entries(&folder.path())));
    let mut files = Vec::from_iter(all.filter_map(|entry| {
        Some(
            entry
                .path()
                .with_file_name(entry.file_name().to_str()?.strip_prefix(prefix)?),
        )
    }));
    files.sort();
    files
}
