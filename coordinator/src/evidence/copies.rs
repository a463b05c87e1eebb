//! Replicates evidence to another node before it is acknowledged, and replaces missing and damaged copies.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use engine::Command;
use engine::command::RetentionCommand;
use engine::id::{Digest, NodeId};
use futures::{StreamExt, TryStreamExt};

use super::partial::{Partial, partial_name};
use super::scrub::Fault;
use super::{Evidence, EvidenceError};
use crate::peers::PeerError;

/// The interval between checks for membership changes and new faults.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The interval between two searches for missing copies while membership is unchanged.
const SURVEY_EVERY: Duration = Duration::from_secs(60);
/// The longest pause after repairs that failed. It doubles up to this, because each try may transfer whole files.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(300);
/// How many copies are made at once, so that small files are not limited by round trips.
const REPAIRS_MAX: usize = 16;

/// Objects with all their recorded holders.
type Held = BTreeMap<Digest, BTreeSet<NodeId>>;

impl Evidence {
    /// Makes a finished partial file evidence: publishes it, copies it, and commits the record that `custody` makes of
    /// its holders. Then it removes the partial file. Returns the holders.
    pub(super) async fn keep(
        &self,
        partial: &Partial,
        digest: &Digest,
        custody: impl FnOnce(Vec<NodeId>) -> Command,
    ) -> Result<Vec<NodeId>, EvidenceError> {
        let (inner, size_bytes) = (&self.inner, partial.size_bytes());
        // An upload that is retried only for its receipt is already published.
        if !partial.is_sealed() {
            inner.store.publish(partial.name(), digest).await?;
        }
        let nodes = self.make_copy(digest, size_bytes).await?;
        self.commit(custody(nodes.clone())).await?;
        // An earlier deletion of the same content may have taken the copies before the commit.
        if self.lasting_size(digest).await?.is_none() {
            inner.store.publish(partial.name(), digest).await?;
        }
        for &node in nodes.iter().filter(|node| **node != inner.node) {
            // A holder that does not answer finds a missing copy by itself.
            if let Ok(false) = inner.peers.has_blob(node, digest).await {
                let copied = self.copy_to(node, digest, size_bytes).await;
                copied.map_err(|error| EvidenceError::NoSecondCopy(format!("node {}: {error}", node.0)))?;
            }
        }
        inner.store.partials().remove(partial.name()).await?;
        Ok(nodes)
    }

    /// Copies a local object to one other node and returns the holders, this node first. A single-node cluster makes no
    /// copy.
    async fn make_copy(&self, digest: &Digest, size_bytes: u64) -> Result<Vec<NodeId>, EvidenceError> {
        let inner = &self.inner;
        let mut others = inner.peers.others();
        // Try nodes that are being removed last.
        inner
            .control
            .local(|state| others.sort_by_key(|node| !state.is_staying_member(*node)));
        if others.is_empty() {
            return Ok(vec![inner.node]);
        }
        let mut problems = Vec::new();
        for node in others {
            match self.copy_to(node, digest, size_bytes).await {
                Ok(()) => return Ok(vec![inner.node, node]),
                Err(error) => problems.push(format!("node {}: {error}", node.0)),
            }
        }
        let problems = problems.join("; ");
        tracing::warn!(%digest, problems, "evidence waits for a second copy: no other node takes it");
        Err(EvidenceError::NoSecondCopy(problems))
    }

    async fn copy_to(&self, node: NodeId, digest: &Digest, size_bytes: u64) -> Result<(), PeerError> {
        let inner = &self.inner;
        // A copy from an earlier upload counts only if it is still good.
        if self.check_remote(node, *digest, size_bytes).await?.is_ok() {
            return Ok(());
        }
        let data = inner.store.read(digest, 0, size_bytes);
        inner.peers.put_blob(node, digest, size_bytes, data).await
    }

    /// Fetches an object of the right hash from whichever of these nodes has it.
    pub async fn fetch(&self, digest: &Digest, holders: &[NodeId]) -> Result<(), EvidenceError> {
        let inner = &self.inner;
        inner.store.check_room()?;
        for node in holders.iter().filter(|node| **node != inner.node) {
            match self.fetch_from(digest, *node).await {
                Ok(()) => return Ok(()),
                Err(error) => {
                    tracing::debug!(%digest, node = node.0, %error, "could not fetch evidence from a node");
                }
            }
        }
        Err(EvidenceError::Unreachable(*digest))
    }

    async fn fetch_from(&self, digest: &Digest, node: NodeId) -> Result<(), EvidenceError> {
        let inner = &self.inner;
        let name = partial_name(&["fetch", &digest.to_string()]);
        let mut partial = inner.store.partials().open_partial(&name).await?;
        let offset = partial.size_bytes();
        let size_bytes = inner.control.local(|state| Some(state.file(digest)?.0));
        let size_bytes = size_bytes.ok_or(EvidenceError::NotFound(*digest))?;
        let mut data = self.open(node, digest, offset..size_bytes).await?;
        while let Some(chunk) = data.try_next().await? {
            partial.append(chunk, inner.size_bytes_max).await?;
        }
        let found = partial.finish().await?;
        if found == *digest {
            inner.store.publish(&name, digest).await?;
        }
        inner.store.partials().remove(&name).await?;
        match found == *digest {
            true => Ok(()),
            false => Err(EvidenceError::Damaged {
                digest: *digest,
                node: node.0.to_string(),
                problem: format!("its content hashes to {found}"),
            }),
        }
    }

    /// Replaces bad copies as soon as they are found. Looks for missing ones every minute and after each membership
    /// change. Never returns.
    pub(crate) async fn run_repairs(self) {
        let mut members = BTreeSet::new();
        let mut surveyed: Option<Instant> = None;
        let (mut pause, mut retry_at) = (LOOK_EVERY, Instant::now());
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let now = self.members();
            if self.inner.findings.take_news() || now != members {
                (pause, retry_at) = (LOOK_EVERY, Instant::now());
            }
            let is_survey_due = now != members || surveyed.is_none_or(|at| at.elapsed() >= SURVEY_EVERY);
            let is_repair_due = self.copy_figures().bad > 0 && retry_at <= Instant::now();
            if !is_survey_due && !is_repair_due {
                continue;
            }
            // Without a leader, the records of this node may be incomplete.
            let Ok(held) = self.held_here().await else {
                continue;
            };
            if is_repair_due {
                self.replace_bad(&held).await;
                pause = (pause * 2).min(RETRY_PAUSE_MAX);
                retry_at = Instant::now() + pause;
            }
            if is_survey_due {
                self.survey(&held, &now).await;
                self.adopt_lost().await;
                (members, surveyed) = (now, Some(Instant::now()));
            }
        }
    }

    fn members(&self) -> BTreeSet<NodeId> {
        self.inner.control.local(|state| {
            state
                .nodes()
                .map(|node| node.node)
                .filter(|node| state.is_staying_member(*node))
                .collect()
        })
    }

    /// The objects that custody records place on this node, from a linearizable read.
    pub(super) async fn held_here(&self) -> Result<Held, EvidenceError> {
        let mine = |state: &engine::State| {
            let mine = state
                .files_by_holders()
                .filter(|(holders, _)| holders.contains(&self.inner.node));
            Vec::from_iter(mine.map(|(holders, files)| (holders.to_vec(), files.clone())))
        };
        let groups = self.inner.control.query(mine).await?;
        let mut held = Held::new();
        for (holders, files) in &groups {
            held.extend(
                files
                    .iter()
                    .map(|digest| (*digest, BTreeSet::from_iter(holders.iter().copied()))),
            );
        }
        Ok(held)
    }

    /// Whether a custody record places a file on this node, by the state that is applied here.
    pub(super) fn is_holder(&self, digest: &Digest) -> bool {
        let inner = &self.inner;
        inner.control.local(|state| {
            state
                .file(digest)
                .is_some_and(|(_, holders)| holders.contains(&inner.node))
        })
    }

    /// Notes the copies that are missing here, and replicates those that no other member holds.
    async fn survey(&self, held: &Held, members: &BTreeSet<NodeId>) {
        let inner = &self.inner;
        if let Err(error) = inner.store.partials().sweep().await {
            tracing::warn!(%error, "cannot sweep partial uploads");
        }
        if let Err(error) = self.remove_stray_packs().await {
            tracing::info!(%error, "packs without a record stay until the next survey");
        }
        let mut alone = Vec::new();
        for (digest, holders) in held {
            let fault = match inner.store.size(digest).await {
                Ok(Some(_)) => {
                    let is_alone = members.len() > 1 && holders.intersection(members).eq([&inner.node]);
                    alone.extend((is_alone && !holders.contains(&NodeId::BUCKET)).then_some(*digest));
                    continue;
                }
                Ok(None) => Fault::Missing,
                Err(error) => Fault::Damaged(error.to_string()),
            };
            self.note(*digest, Some(&fault));
        }
        repair_all("a second copy", alone, |digest| self.add_holder(digest)).await;
    }

    /// Becomes a holder of the lost files that somebody has put into this node's folder.
    async fn adopt_lost(&self) {
        let lost = match self.shortfall(&BTreeSet::new()).await {
            Ok(shortfall) => shortfall.lost,
            Err(error) => return tracing::warn!(%error, "cannot list the lost evidence"),
        };
        let mut found = Vec::new();
        for digest in lost {
            match self.inspect(digest).await {
                Ok(_) => found.push(digest),
                Err(Fault::Missing) => {}
                Err(fault) => tracing::warn!(%digest, %fault, "this file is not the lost evidence"),
            }
        }
        repair_all("a holder", found, |digest| self.add_holder(digest)).await;
    }

    async fn replace_bad(&self, held: &Held) {
        let findings = &self.inner.findings;
        // Damage that cannot be repaired must still be known after a restart.
        findings.save().await;
        let bad = self.bad_copies(usize::MAX);
        repair_all("a good copy here", bad, |digest| self.replace(digest, held)).await;
        findings.save().await;
    }

    /// A damaged copy stays until a good one takes its place, because it may be all that is left.
    async fn replace(&self, digest: Digest, held: &Held) -> Result<(), EvidenceError> {
        if self.inspect(digest).await.is_ok() || !self.is_holder(&digest) {
            return Ok(());
        }
        // A record that is newer than `held` has its turn in the next round.
        let holders = Vec::from_iter(held.get(&digest).into_iter().flatten().copied());
        self.fetch(&digest, &holders).await?;
        self.inner.findings.note(digest, None);
        match self.is_holder(&digest) {
            true => Ok(()),
            // The file was deleted during the fetch.
            false => self.record_copies(digest, vec![self.inner.node]).await,
        }
    }

    /// Copies an object that no other member holds, and adds both holders to its records.
    async fn add_holder(&self, digest: Digest) -> Result<(), EvidenceError> {
        let (inner, digest) = (&self.inner, &digest);
        let size = inner.store.size(digest).await?;
        let size_bytes = size.ok_or(EvidenceError::Unreachable(*digest))?;
        let nodes = self.make_copy(digest, size_bytes).await?;
        self.record_copies(*digest, nodes).await
    }

    async fn record_copies(&self, sha256: Digest, nodes: Vec<NodeId>) -> Result<(), EvidenceError> {
        let copied = |state: &engine::State| crate::compat::copy_commands(state, sha256, &nodes);
        let Some(commands) = self.inner.control.local(copied) else {
            return self
                .record_retention(RetentionCommand::Copied { sha256, nodes })
                .await;
        };
        for command in commands {
            self.commit(command).await?;
        }
        Ok(())
    }
}

/// Tries every repair, whatever becomes of the others, and logs one line for all.
async fn repair_all<F>(needs: &'static str, digests: Vec<Digest>, repair: impl Fn(Digest) -> F)
where
    F: Future<Output = Result<(), EvidenceError>>,
{
    let mut repairs = futures::stream::iter(digests)
        .map(repair)
        .buffer_unordered(REPAIRS_MAX);
    let (mut repaired, mut failed, mut last_error) = (0u64, 0u64, None);
    while let Some(result) = repairs.next().await {
        match result {
            Ok(()) => repaired += 1,
            Err(error) => (failed, last_error) = (failed + 1, Some(error)),
        }
    }
    match last_error {
        Some(error) => {
            tracing::warn!(needs, repaired, failed, %error, "cannot repair all copies of evidence");
        }
        None if repaired > 0 => tracing::info!(needs, repaired, "repaired copies of evidence"),
        None => {}
    }
}
