//! What no coordinator has any more, and the answers that it touches.

use std::cell::Cell;

use engine::Timestamp;

use super::History;

tokio::task_local! {
    /// Whether the answer that this task works on may lack something.
    static IS_TOUCHED: Cell<bool>;
}

impl History {
    /// Runs `work`. Also returns [`History::loss`], if one of its reads may have missed something.
    pub async fn noting_loss<T>(&self, work: impl Future<Output = T>) -> (T, Option<String>) {
        IS_TOUCHED
            .scope(Cell::new(false), async { (work.await, self.noted_loss()) })
            .await
    }

    /// Within [`History::noting_loss`], what it would return now.
    pub fn noted_loss(&self) -> Option<String> {
        (IS_TOUCHED.try_with(Cell::get) == Ok(true)).then(|| self.loss())?
    }

    /// Notes that the present answer needs all history from this time on.
    pub fn depend_on(&self, since: Timestamp) {
        if self.lost.lock().values().any(|until| since <= *until) {
            // Background work has no answer to mark.
            let _unwatched = IS_TOUCHED.try_with(|is_touched| is_touched.set(true));
        }
    }

    /// How many batches no member has a good copy of.
    pub fn lost_count(&self) -> usize {
        self.lost.lock().len()
    }

    /// A sentence, if no member has a good copy of some batches.
    pub fn loss(&self) -> Option<String> {
        let until = *self.lost.lock().values().max()?;
        let (count, last) = (
            self.lost_count(),
            self.control.local(|state| state.archive().last),
        );
        Some(format!(
            "{count} of the archive's {last} batches are damaged or missing on every coordinator, so some runs, \
             incidents or records from before {until} are missing; a backup may still have them"
        ))
    }
}
