//! Runs CPU-heavy work off the threads that serve requests.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::error::ApiError;

/// A permit for CPU-heavy work. The work keeps it until it is done, also when the caller has hung up.
pub(crate) struct CpuPermit(Arc<OwnedSemaphorePermit>);

impl CpuPermit {
    pub(crate) async fn acquire(permits: &Arc<Semaphore>) -> Result<CpuPermit, ApiError> {
        let permit = permits.clone().acquire_owned().await;
        permit
            .map(|permit| CpuPermit(Arc::new(permit)))
            .map_err(|closed| ApiError::Internal(format!("cannot start CPU-heavy work: {closed}")))
    }

    pub(crate) async fn run<R: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<R, ApiError> + Send + 'static,
    ) -> Result<R, ApiError> {
        let permit = self.0.clone();
        run_blocking(move || {
            let result = work();
            drop(permit);
            result
        })
        .await
    }
}

/// Runs CPU-heavy work on a thread of its own, so that calls are answered and the log is applied meanwhile.
pub(crate) async fn run_blocking<R: Send + 'static>(
    work: impl FnOnce() -> Result<R, ApiError> + Send + 'static,
) -> Result<R, ApiError> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| ApiError::Internal(format!("a background task failed: {error}")))?
}
