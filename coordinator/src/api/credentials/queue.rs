//! Paces the logins of a console.
//!
//! Members and strangers share the console's address, and only the provider can tell their codes apart. So a login
//! waits for the address's limit, where other calls would be refused.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use program::refusal_limit::{Refusals, network_of};
use tokio::sync::Semaphore;

use crate::error::ApiError;

/// The logins of one address that may wait. A console sends fewer at once.
const WAITING_LOGINS_MAX: usize = 16;
const POLL_EVERY: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct LoginQueue {
    failures: Refusals,
    /// Keeps the logins of each network in the order of their arrival.
    queues: Mutex<HashMap<IpAddr, Arc<Semaphore>>>,
}

impl LoginQueue {
    /// Runs the login as soon as its address is within the limit.
    pub(super) async fn run<T>(
        &self,
        addr: IpAddr,
        login: impl Future<Output = Result<T, ApiError>>,
    ) -> Result<T, ApiError> {
        let queue = self.queue_of(addr);
        // The map holds one reference.
        if Arc::strong_count(&queue) - 1 > WAITING_LOGINS_MAX {
            return Err(ApiError::TooMany);
        }
        let turn = queue.acquire_owned().await;
        while !self.failures.is_within_limit(addr, Instant::now()) {
            tokio::time::sleep(POLL_EVERY).await;
        }
        // It is charged first, because a caller who hangs up cancels this future.
        self.failures.charge(addr, Instant::now());
        drop(turn);
        let result = login.await;
        match &result {
            Ok(_) => self.failures.forgive(addr),
            Err(error) => tracing::debug!(%addr, %error, "a login failed"),
        }
        result
    }

    fn queue_of(&self, addr: IpAddr) -> Arc<Semaphore> {
        let mut queues = self.queues.lock();
        queues.retain(|_, queue| Arc::strong_count(queue) > 1);
        queues
            .entry(network_of(addr))
            .or_insert_with(|| Arc::new(Semaphore::new(1)))
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn login_queue_delays_a_member_after_strangers_and_does_not_refuse() {
        let queue = LoginQueue {
            failures: Refusals::new(1, Duration::from_secs(3600)),
            ..LoginQueue::default()
        };
        let console = IpAddr::from([192, 0, 2, 1]);
        for _ in 0..2 {
            let stranger = async { Err::<(), _>(ApiError::NotLinked("stranger".to_owned())) };
            assert!(queue.run(console, stranger).await.is_err());
        }
        let mut member = Box::pin(queue.run(console, async { Ok(()) }));
        assert!(member.as_mut().now_or_never().is_none());
        queue.failures.forgive(console);
        assert!(member.await.is_ok());
    }
}
