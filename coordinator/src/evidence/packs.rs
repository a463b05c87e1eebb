//! Stores and reads packs, and rewrites those that have the rows of a deleted list.

use std::collections::BTreeSet;
use std::time::Duration;

use engine::command::{Custody, NewPack, RetentionCommand};
use engine::id::Digest;
use engine::{Command, State};
use futures::future::BoxFuture;
use futures::{FutureExt, TryStreamExt};
use pack::{Builder, Invalid, Pack};
use sha2::{Digest as _, Sha256};

use super::partial::partial_name;
use super::{Evidence, EvidenceError, blocking};

/// The interval between searches for stale packs.
const REPACK_EVERY: Duration = Duration::from_secs(5);
/// The further pause after a pack could not be rewritten.
const RETRY_PAUSE: Duration = Duration::from_secs(60);

impl Evidence {
    /// Reads a pack from a good copy. It has the rows of many hosts, so callers pass on only single lists.
    pub(crate) fn read_pack(&self, digest: Digest) -> BoxFuture<'_, Result<Pack, EvidenceError>> {
        Box::pin(async move {
            let content = self.read_file(digest, self.holders(&digest).await?, 0).await?;
            let file = content.data.map_ok(Vec::from).try_concat().await?;
            Ok(blocking("read a pack", move || Ok(Pack::from_file(&file))).await??)
        })
    }

    /// The verified bytes of a list. None: it is in no pack.
    pub(super) async fn unpack(&self, list: Digest) -> Result<Option<Vec<u8>>, EvidenceError> {
        let place = || self.inner.control.local(|state| state.pack_of(&list));
        while let Some(digest) = place() {
            let content = match self.read_pack(digest).await {
                // The pack was rewritten meanwhile.
                Err(_) if place() != Some(digest) => continue,
                pack => pack?.content(&list.to_string())?,
            };
            return check_list(&content, list).map(|()| Some(content));
        }
        Ok(None)
    }

    /// Stores and replicates a pack, unless it is empty, and commits it together with these records.
    pub(super) async fn store_pack(&self, pack: Pack, records: Vec<Custody>) -> Result<(), EvidenceError> {
        let lists = BTreeSet::from_iter(pack.lists.iter().filter_map(|list| list.sha256.parse().ok()));
        if lists.is_empty() {
            return self
                .record_retention(RetentionCommand::Shared { pack: None, records })
                .await;
        }
        let file = blocking("compress a pack", move || Ok(pack.to_file())).await?;
        let name = partial_name(&["pack", &uuid::Uuid::now_v7().to_string()]);
        let mut partial = self.inner.store.partials().open_partial(&name).await?;
        partial.append(file.into(), self.inner.size_bytes_max).await?;
        let (sha256, size_bytes) = (partial.finish().await?, partial.size_bytes());
        let command = |nodes| {
            let pack = Some(NewPack {
                sha256,
                size_bytes,
                nodes,
                lists,
            });
            Command::Retention(Box::new(RetentionCommand::Shared { pack, records }))
        };
        self.keep(&partial, &sha256, command).boxed().await.map(drop)
    }

    /// Runs while this node leads. Never returns.
    pub(super) async fn run_repacking(&self) {
        loop {
            tokio::time::sleep(REPACK_EVERY).await;
            let mut failure = None;
            for digest in self
                .inner
                .control
                .local(|state| Vec::from_iter(state.stale_packs()))
            {
                match self.repack(digest).await {
                    Ok(()) | Err(EvidenceError::NotFound(_)) => {}
                    Err(error) => failure = Some(error),
                }
            }
            if let Some(error) = failure {
                tracing::warn!(%error, "a pack still has the rows of a deleted list");
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        }
    }

    async fn repack(&self, digest: Digest) -> Result<(), EvidenceError> {
        let (mut pack, mut builder) = (self.read_pack(digest).await?, Builder::default());
        let is_in_use = |state: &State, list: &str| {
            list.parse()
                .is_ok_and(|list| state.pack_of(&list) == Some(digest))
        };
        self.inner
            .control
            .local(|state| pack.lists.retain(|list| is_in_use(state, &list.sha256)));
        builder.add_lists_of(&pack)?;
        self.store_pack(builder.finish(), Vec::new()).await
    }
}

pub(super) fn sha256_of(content: &[u8]) -> Digest {
    Digest(Sha256::digest(content).into())
}

pub(super) fn check_list(content: &[u8], expected: Digest) -> Result<(), EvidenceError> {
    match sha256_of(content) == expected {
        true => Ok(()),
        false => Err(Invalid("the list does not have its SHA-256").into()),
    }
}
