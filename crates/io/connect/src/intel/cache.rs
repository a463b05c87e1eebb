//! The latest answers of providers. Errors are never stored.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Mutex;

use super::Answer;
use crate::CallError;

/// Stored answers. The half that was used least recently makes room.
const CACHED_ANSWERS_MAX: usize = 50_000;

type Slot = Arc<Mutex<Option<(Instant, Answer)>>>;

#[derive(Default)]
pub(super) struct Cache(Mutex<Generations>);

#[derive(Default)]
struct Generations {
    young: HashMap<String, Slot>,
    old: HashMap<String, Slot>,
}

impl Cache {
    /// Equal questions at the same time wait for the first, so a campaign costs one call of a provider's quota.
    pub(crate) async fn get_or_ask(
        &self,
        key: &str,
        age_max: Duration,
        ask: impl Future<Output = Result<Answer, CallError>>,
    ) -> Result<Answer, CallError> {
        let asked_at = Instant::now();
        let slot = self.0.lock().await.slot(key);
        let mut stored = slot.lock().await;
        if let Some((_, answer)) = stored
            .as_ref()
            .filter(|(at, _)| *at > asked_at || at.elapsed() < age_max)
        {
            return Ok(Answer {
                cached: true,
                ..answer.clone()
            });
        }
        let answer = ask.await?;
        *stored = Some((Instant::now(), answer.clone()));
        Ok(answer)
    }
}

impl Generations {
    fn slot(&mut self, key: &str) -> Slot {
        if self.young.len() >= CACHED_ANSWERS_MAX / 2 {
            self.old = std::mem::take(&mut self.young);
        }
        self.young
            .entry(key.to_owned())
            .or_insert_with(|| self.old.remove(key).unwrap_or_default())
            .clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn answers_are_stored_and_errors_are_not() {
        let (cache, hour) = (Cache::default(), Duration::from_secs(3600));
        let answer = || async {
            tokio::task::yield_now().await;
            Ok(Answer::default())
        };
        assert!(
            cache
                .get_or_ask("a", hour, async { Err(CallError::failed("unreachable", "")) })
                .await
                .is_err()
        );
        let (first, second) = tokio::join!(
            cache.get_or_ask("a", hour, answer()),
            cache.get_or_ask("a", hour, answer())
        );
        assert_eq!((first.unwrap().cached, second.unwrap().cached), (false, true));
        assert!(
            !cache
                .get_or_ask("a", Duration::ZERO, answer())
                .await
                .unwrap()
                .cached
        );
    }

    #[test]
    fn it_is_bounded_and_keeps_what_is_used() {
        let mut all = Generations::default();
        let used = all.slot("used");
        for number in 0..2 * CACHED_ANSWERS_MAX {
            all.slot(&number.to_string());
            assert!(Arc::ptr_eq(&used, &all.slot("used")));
            assert!(all.young.len() + all.old.len() <= CACHED_ANSWERS_MAX);
        }
    }
}
