//! Finds this node's missing and damaged copies. `copies` replaces them.
//!
//! A copy is read whenever somebody fetches or verifies it, and by a scrub of all copies at a fixed interval. What was
//! found, and how far a scrub has got, is kept in a file, so that a restart neither hides damage nor starts over.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use engine::id::Digest;
use futures::StreamExt;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::read::{compare, hash_of};
use super::{Evidence, EvidenceError, blocking};

/// The interval between checks whether a scrub is due.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often a scrub saves its position.
const SAVE_EVERY: Duration = Duration::from_secs(60);
/// How many copies a scrub reads at once. More would delay the log, which may share the disk.
const READS_MAX: usize = 4;

/// What is wrong with a copy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Fault {
    #[error("it is not there")]
    Missing,
    #[error("{0}")]
    Damaged(String),
}

/// The state of this node's copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyFigures {
    /// How many are known to be missing or damaged.
    pub bad: u64,
    /// When the last scrub ended, in ms since 1970.
    pub scrubbed_at_ms: Option<u64>,
}

/// What this node knows about its copies.
pub(super) struct Findings {
    file: PathBuf,
    record: Mutex<Record>,
    /// The record as it is in the file. The lock orders writers.
    saved: tokio::sync::Mutex<Record>,
    /// A fault was found that no repair has seen yet.
    has_news: AtomicBool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Record {
    scrubbed_at_ms: Option<u64>,
    /// The last copy that an unfinished scrub has read. A scrub goes in the order of the digests.
    scrubbed_up_to: Option<Digest>,
    damaged: BTreeSet<Digest>,
    /// These are found again within seconds of a start, and may be millions.
    #[serde(skip)]
    missing: BTreeSet<Digest>,
}

impl Findings {
    /// Reads the file in the evidence folder. Without a usable one, a scrub is due.
    pub(super) fn load(folder: &Path) -> Findings {
        let file = folder.join("scrub.json");
        let read = std::fs::read(&file).and_then(|bytes| Ok(serde_json::from_slice::<Record>(&bytes)?));
        let record = read.unwrap_or_else(|error| {
            if error.kind() != std::io::ErrorKind::NotFound {
                tracing::warn!(file = %file.display(), %error, "cannot read the record of scrubs; a new scrub begins");
            }
            Record::default()
        });
        Findings {
            file,
            saved: record.clone().into(),
            record: record.into(),
            has_news: AtomicBool::new(true),
        }
    }

    /// Records what a check of a copy found. None: the copy is good.
    pub(super) fn note(&self, digest: Digest, fault: Option<&Fault>) {
        let mut record = self.record.lock();
        let was_bad = record.missing.remove(&digest) | record.damaged.remove(&digest);
        match fault {
            None => return,
            Some(Fault::Missing) => record.missing.insert(digest),
            Some(Fault::Damaged(problem)) => {
                if !was_bad {
                    tracing::warn!(%digest, problem, "this node's copy of evidence is damaged");
                }
                record.damaged.insert(digest)
            }
        };
        self.has_news.fetch_or(!was_bad, Ordering::Relaxed);
    }

    /// Whether a fault was found since the last call.
    pub(super) fn take_news(&self) -> bool {
        self.has_news.swap(false, Ordering::Relaxed)
    }

    /// Saves the record if it has changed. After a failure the next call tries again.
    pub(super) async fn save(&self) {
        let mut saved = self.saved.lock().await;
        let record = {
            let record = self.record.lock();
            Record {
                damaged: record.damaged.clone(),
                missing: BTreeSet::new(),
                ..*record
            }
        };
        if record == *saved {
            return;
        }
        let file = self.file.clone();
        let write = move || {
            certs::files::replace(&file, &serde_json::to_vec(&record)?, certs::files::SECRET_MODE)
                .map_err(std::io::Error::other)?;
            Ok(record)
        };
        match blocking("save the record of scrubs", write).await {
            Ok(record) => *saved = record,
            Err(error) => tracing::info!(%error, "a restart would repeat a part of the scrub"),
        }
    }
}

impl Evidence {
    /// The state of this node's copies.
    pub fn copy_figures(&self) -> CopyFigures {
        let record = self.inner.findings.record.lock();
        CopyFigures {
            bad: (record.damaged.len() + record.missing.len()) as u64,
            scrubbed_at_ms: record.scrubbed_at_ms,
        }
    }

    /// Up to `limit` of this node's copies that are known to be damaged or missing.
    pub(crate) fn bad_copies(&self, limit: usize) -> Vec<Digest> {
        let record = self.inner.findings.record.lock();
        let all = record.damaged.iter().chain(&record.missing);
        all.take(limit).copied().collect()
    }

    /// Reads this node's copy, and returns its size if it is good. A bad copy is queued for repair.
    pub(crate) async fn inspect(&self, digest: Digest) -> Result<u64, Fault> {
        let found = self.read_own(&digest).await;
        self.note(digest, found.as_ref().err());
        found
    }

    /// Records what a check of a copy found. The copy of a file that was deleted meanwhile has no fault.
    pub(super) fn note(&self, digest: Digest, fault: Option<&Fault>) {
        self.inner
            .findings
            .note(digest, fault.filter(|_| self.is_holder(&digest)));
    }

    async fn read_own(&self, digest: &Digest) -> Result<u64, Fault> {
        let store = &self.inner.store;
        let unreadable = |error: EvidenceError| Fault::Damaged(error.to_string());
        let size = store.size(digest).await.map_err(unreadable)?;
        let size_bytes = size.ok_or(Fault::Missing)?;
        let found = hash_of(store.read(digest, 0, size_bytes)).await;
        compare(*digest, found.map_err(unreadable)?).map(|()| size_bytes)
    }

    /// Reads all of this node's copies, with a pause of `every_ms` between two scrubs. Never returns.
    pub(crate) async fn run_scrubs(self, every_ms: u64) {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let last_ms = self.copy_figures().scrubbed_at_ms;
            // A clock that was ahead must not put the next scrub off.
            let is_due = last_ms.is_none_or(|last_ms| program::now_ms().abs_diff(last_ms) >= every_ms);
            if is_due && let Err(error) = self.scrub().await {
                tracing::debug!(%error, "the scrub waits for a leader");
            }
        }
    }

    async fn scrub(&self) -> Result<(), EvidenceError> {
        let findings = &self.inner.findings;
        let up_to = findings.record.lock().scrubbed_up_to;
        let mut left: Vec<Digest> = self.held_here().await?.into_keys().collect();
        left.retain(|digest| Some(*digest) > up_to);
        let read = |digest: Digest| async move { (digest, self.read_own(&digest).await) };
        let mut reads = futures::stream::iter(left).map(read).buffered(READS_MAX);
        let mut saved_at = Instant::now();
        while let Some((digest, found)) = reads.next().await {
            self.note(digest, found.as_ref().err());
            findings.record.lock().scrubbed_up_to = Some(digest);
            if saved_at.elapsed() >= SAVE_EVERY {
                findings.save().await;
                saved_at = Instant::now();
            }
        }
        {
            let mut record = findings.record.lock();
            (record.scrubbed_at_ms, record.scrubbed_up_to) = (Some(program::now_ms()), None);
        }
        findings.save().await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn findings_keep_damage_and_position_over_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let (damaged, mended) = (Digest([1; 32]), Digest([2; 32]));
        let findings = Findings::load(folder.path());
        for digest in [damaged, mended] {
            findings.note(digest, Some(&Fault::Damaged("a bit".into())));
        }
        findings.note(mended, None);
        findings.record.lock().scrubbed_up_to = Some(mended);
        findings.save().await;
        let record = Findings::load(folder.path()).record.into_inner();
        assert_eq!(
            (record.damaged, record.scrubbed_up_to),
            ([damaged].into(), Some(mended))
        );

        std::fs::write(folder.path().join("scrub.json"), "{").unwrap();
        assert_eq!(
            Findings::load(folder.path()).record.into_inner(),
            Record::default()
        );
    }
}
