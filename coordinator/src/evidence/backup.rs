//! Single copies of evidence, for a backup, which verifies them itself.

use bytes::Bytes;
use engine::id::{Digest, NodeId};
use futures::stream::BoxStream;

use super::{Evidence, EvidenceError};

impl Evidence {
    /// The bytes of one node's copy, unverified.
    pub(crate) async fn open_copy(
        &self,
        digest: &Digest,
        size_bytes: u64,
        node: NodeId,
    ) -> Result<BoxStream<'static, Result<Bytes, EvidenceError>>, EvidenceError> {
        let inner = &self.inner;
        // The file may have moved since the backup took its state.
        if inner.control.local(|state| state.is_in_bucket(digest)) {
            return self.open(NodeId::BUCKET, digest, 0..size_bytes).await;
        }
        if node == inner.node && inner.store.size(digest).await? != Some(size_bytes) {
            return Err(EvidenceError::Unreachable(*digest));
        }
        self.open(node, digest, 0..size_bytes).await
    }
}
