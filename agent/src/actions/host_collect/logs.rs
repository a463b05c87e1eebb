//! Finds logs by their common names, in `/var/log` and in the journal. The host's record is one of them.

#[cfg(target_os = "linux")]
mod journal;
#[cfg(target_os = "linux")]
mod record;

use std::path::PathBuf;
use std::time::Duration;

use catalogue::Gap;
use catalogue::host::CollectedLog;
use host::confined::{Fence, RegularFile};
use host::layout;
use host::path::bytes_of;
use host::table::Gaps;
use host::threads::blocking;
use host::{ActionError, Refusal};
use program::now_ms;

use crate::actions::file_collect;
use crate::context::Context;
use crate::guard::Secrets;

/// The most log files and exports of one task.
const LOGS_MAX: usize = 64;

/// The logs that were collected so far.
#[derive(Default)]
pub(super) struct Logs {
    pub collected: Vec<CollectedLog>,
    /// At most one entry for each name.
    pub skipped: Vec<Gap>,
    pub total_bytes: u64,
}

impl Logs {
    /// Collects one log, within `bytes_max`. The journal is used if the host has no files for it.
    #[cfg_attr(windows, expect(unused_variables, reason = "only the journal has matches"))]
    pub async fn collect(
        &mut self,
        context: &Context,
        name: &str,
        within: Duration,
        bytes_max: u64,
    ) -> Result<(), ActionError> {
        let since_s = (now_ms() / 1000).saturating_sub(within.as_secs());
        let mut problem = Some("unsupported");
        #[cfg(target_os = "linux")]
        if name == record::NAME {
            problem = self.pack_record(context, bytes_max).await?;
        }
        if let Some(&(_, files, matches)) = layout::NAMED_LOGS.iter().find(|(known, ..)| *known == name) {
            let fence = Fence::new(&context.environment.roots);
            let environment = context.environment.clone();
            let found = blocking(move || {
                let secrets = Secrets::find(environment.secret_paths.as_deref(), &fence);
                let is_journal_secret = || Secrets::cover_journal(environment.secret_paths.as_deref(), None);
                let mut gaps = Gaps::default();
                let logs = files
                    .iter()
                    .flat_map(|file| layout::paths_of_log(file, &fence, &mut gaps));
                let found = match rotations(&fence, &secrets, logs, since_s) {
                    Ok(files) if files.is_empty() && is_journal_secret() => Err("secret"),
                    found => found,
                };
                Ok((found, gaps.all.first().map(|gap| gap.code)))
            });
            let (found, gap) = found.await?;
            problem = match found {
                _ if self.collected.len() == LOGS_MAX => Some("over_limit"),
                Err(refusal) => Some(refusal),
                Ok(files) if !files.is_empty() => self.copy_files(context, name, files, bytes_max).await?,
                #[cfg(windows)]
                Ok(_) if Fence::new(&context.environment.roots).holds(&layout::logs()) => Some("not_found"),
                #[cfg(target_os = "linux")]
                Ok(_) if host::journal::is_within(&Fence::new(&context.environment.roots)) => {
                    self.export_journal(context, name, matches, since_s, bytes_max)
                        .await?
                }
                Ok(_) => Some("outside_policy"),
            }
            .or(gap);
        }
        self.skipped
            .extend(problem.map(|code| Gap::new(format!("log:{name}").as_bytes(), code)));
        Ok(())
    }

    /// Returns why a file was left out, if one was.
    async fn copy_files(
        &mut self,
        context: &Context,
        name: &str,
        files: Vec<(PathBuf, RegularFile)>,
        mut left_bytes: u64,
    ) -> Result<Option<Refusal>, ActionError> {
        let mut problem = None;
        for (path, file) in files {
            if self.collected.len() == LOGS_MAX {
                return Ok(Some("over_limit"));
            }
            match file_collect::collect(context, file, &bytes_of(&path), left_bytes).await? {
                Ok(file) => {
                    left_bytes = left_bytes.saturating_sub(file.size_bytes);
                    self.add(CollectedLog {
                        name: name.to_owned(),
                        sha256: file.sha256,
                        size_bytes: file.size_bytes,
                        copies: file.copies,
                        records: None,
                    });
                }
                Err(code) => problem = Some(code),
            }
        }
        Ok(problem)
    }

    fn add(&mut self, log: CollectedLog) {
        self.total_bytes += log.size_bytes;
        self.collected.push(log);
    }
}

/// These files and their rotated copies, if they were written since that time. The newest comes first.
fn rotations(
    fence: &Fence,
    secrets: &Secrets,
    logs: impl Iterator<Item = PathBuf>,
    since_s: u64,
) -> Result<Vec<(PathBuf, RegularFile)>, Refusal> {
    let mut found = Vec::new();
    for log in logs {
        let (folder, stem) = log.parent().zip(log.file_name()).ok_or("invalid_path")?;
        let names = match fence.list(folder) {
            Err("not_found" | "outside_policy") => continue,
            names => names?,
        };
        let archive = format!("Archive-{}-", log.file_stem().unwrap_or_default().display());
        for name in names {
            let name = name?;
            let is_archive = cfg!(windows) && name.as_encoded_bytes().starts_with(archive.as_bytes());
            if !is_archive
                && !matches!(
                    name.as_encoded_bytes().strip_prefix(stem.as_encoded_bytes()),
                    Some([] | [b'.' | b'-', b'0'..=b'9', ..])
                )
            {
                continue;
            }
            let path = folder.join(name);
            let file = secrets.check(&bytes_of(&path), fence.open_file(&path)?)?;
            // Windows writes to an open event log without changing its dates.
            if file.stat.st_size > 0
                && ((cfg!(windows) && !is_archive)
                    || i128::from(host::times::changed_ms(&file.stat) / 1000) >= i128::from(since_s))
            {
                found.push((path, file));
                found.sort_by_key(|(_, file)| std::cmp::Reverse(file.stat.st_mtime));
                // One more than fits, so that the caller reports the limit.
                found.truncate(LOGS_MAX + 1);
            }
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use std::time::UNIX_EPOCH;

    use super::*;

    #[test]
    fn rotations_go_by_the_later_of_mtime_and_ctime() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = folder.path().join("auth.log");
        std::fs::write(&log, "a line").expect("written");
        let file = std::fs::File::open(&log).expect("opens");
        file.set_modified(UNIX_EPOCH).expect("backdated");
        let changed_s = host::files::stat(&file).expect("known").st_ctime.unsigned_abs();
        let fence = Fence::new(&[]);
        let (secrets, name) = (Secrets::find(None, &fence), log.to_str().expect("text"));
        let count = |since_s| {
            rotations(&fence, &secrets, [name.into()].into_iter(), since_s).map(|found| found.len())
        };
        assert_eq!((count(changed_s), count(changed_s + 1)), (Ok(1), Ok(0)));
    }
}
