//! How a call reaches the cluster's evidence.

use async_trait::async_trait;
use bytes::Bytes;

use crate::CallError;

/// The evidence as one task may use it. The implementation checks the task's rights.
#[async_trait]
pub trait Evidence: Send + Sync {
    /// The content of a file. It is an error if the file has more than `bytes_max`.
    async fn read(&self, sha256: &str, bytes_max: u64) -> Result<Vec<u8>, CallError>;

    /// Keeps a file as evidence of the task, and gives its SHA-256. `name` is for the custody record.
    async fn store(&self, name: &str, content: Bytes) -> Result<String, CallError>;
}
