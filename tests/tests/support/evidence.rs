//! Files of evidence, and their copies on disks.

use std::path::PathBuf;

use proto::v1;
use testbed::{Cluster, Node};

/// Stores a file through c1, so that c1 and c2 hold it. Returns its SHA-256.
pub async fn store(cluster: &Cluster, content: &str) -> anyhow::Result<String> {
    store_as(cluster, "sample", content).await
}

/// The same. Each submission has its own custody record.
pub async fn store_as(cluster: &Cluster, submission: &str, content: &str) -> anyhow::Result<String> {
    let header = v1::SubmitHeader {
        submission: submission.into(),
        file: "sample".into(),
        size_bytes: content.len() as u64,
        request_id: testbed::request_id(),
        keep_only: true,
        ..Default::default()
    };
    let chunk = |header, data: &[u8]| v1::SubmitChunk {
        header,
        data: data.to_vec().into(),
    };
    let data = content.as_bytes().chunks(256 << 10).map(|data| chunk(None, data));
    let chunks = Vec::from_iter([chunk(Some(header), b"")].into_iter().chain(data));
    let operator = cluster.operator_at(&cluster.nodes[0])?;
    let reply = operator.call("Submit", async |mut api| {
        api.submit(tokio_stream::iter(chunks.clone())).await
    });
    Ok(reply.await?.sha256)
}

pub fn copy_on(node: &Node, sha256: &str) -> PathBuf {
    let folder = node.home().join("data/evidence/sha256");
    folder.join(&sha256[..2]).join(sha256)
}
