//! Single copies of evidence, for a backup, which verifies them itself.

use bytes::Bytes;
use engine::id::{Digest, NodeId};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};

use super::{Evidence, EvidenceError};

impl Evidence {
    /// The bytes of one node's copy, unverified.
    pub(crate) async fn open_copy(
        &self,
        digest: &Digest,
        size_bytes: u64,
        node: NodeId,
    ) -> Result<BoxStream<'static, Result<Bytes, EvidenceError>>, EvidenceError> {
        let (inner, digest) = (&self.inner, *digest);
        if node == inner.node {
            return match inner.store.size(&digest).await? == Some(size_bytes) {
                true => Ok(inner.store.read(&digest, 0, size_bytes).boxed()),
                false => Err(EvidenceError::Unreachable(digest)),
            };
        }
        let data = inner.peers.get_blob(node, &digest, 0).await;
        let data = data.map_err(|_| EvidenceError::Unreachable(digest))?;
        Ok(data.map_err(move |_| EvidenceError::Unreachable(digest)).boxed())
    }
}
