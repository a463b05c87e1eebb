//! Keeps a fetched credential until shortly before it expires.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::CallError;

/// No credential is kept longer, whatever the server says.
const TOKEN_LIFETIME_MAX: Duration = Duration::from_secs(3_600);

/// Locked while a credential is fetched, so that concurrent calls share one request.
pub(super) struct Expiring<T>(Mutex<Option<Fetched<T>>>);

/// The result of a request. It serves the calls that began before `good_until`.
struct Fetched<T> {
    result: Result<T, CallError>,
    good_until: Instant,
}

impl<T> Default for Expiring<T> {
    fn default() -> Self {
        Expiring(Mutex::default())
    }
}

impl<T: Clone> Expiring<T> {
    /// `fetch` gives a new credential with its lifetime. It runs only if that is needed.
    pub async fn get(
        &self,
        fetch: impl Future<Output = Result<(T, Duration), CallError>>,
    ) -> Result<T, CallError> {
        let began = Instant::now();
        let mut last = self.0.lock().await;
        if let Some(fetched) = last.as_ref().filter(|fetched| began < fetched.good_until) {
            return fetched.result.clone();
        }
        let (result, lifetime) = match fetch.await {
            Ok((credential, lifetime)) => (Ok(credential), lifetime.min(TOKEN_LIFETIME_MAX)),
            Err(error) => (Err(error.inconclusive()), Duration::ZERO),
        };
        // The margin keeps it from expiring on its way.
        *last = Some(Fetched {
            result: result.clone(),
            good_until: Instant::now() + lifetime * 9 / 10,
        });
        result
    }

    /// Drops a credential that a server has rejected, unless another call has replaced it already.
    pub async fn forget(&self, is_rejected: impl FnOnce(&T) -> bool) {
        self.0
            .lock()
            .await
            .take_if(|fetched| fetched.result.as_ref().is_ok_and(is_rejected));
    }
}

/// The time until a moment in RFC 3339.
pub(super) fn time_until(expiry: &str) -> Option<Duration> {
    let until_ms = u64::try_from(expiry.parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok()?;
    Some(Duration::from_millis(until_ms.saturating_sub(program::now_ms())))
}
