//! The progress of one step through its items, pages and polls.

use expr::eval::Scope;
use serde_json::{Value, json};

use super::Failure;
use super::request::NextPage;
use crate::definition::{Pages, Poll, Step};

/// How often a request in the middle of a call is repeated after a transient failure.
const REQUEST_RETRIES_MAX: u32 = 4;
/// The longest pause before such a repeat, or before a page.
const REQUEST_PAUSE_MS_MAX: u64 = 120_000;
/// The pause between polls grows to this, unless `every` is longer.
const POLL_PAUSE_MS_MAX: u64 = 120_000;
/// After so many items in a row with a transient failure, the whole system is taken to be down.
const ITEMS_UNAVAILABLE_MAX: usize = 10;

/// A step that has begun.
pub(super) struct Cursor<'a> {
    pub step: &'a Step,
    /// A step without `foreach` has one item.
    items: Vec<Value>,
    /// One for each finished item.
    results: Vec<Value>,
    /// The finished items that have failed.
    failed: usize,
    /// The last items in a row whose failure was transient.
    unavailable: usize,
    pub progress: Progress,
}

/// The progress of the current item.
#[derive(Default)]
pub(super) struct Progress {
    pub next_page: NextPage,
    /// The requests that were sent.
    pub sent: u32,
    pub started_at_ms: Option<u64>,
    /// The transient failures since the last good response.
    pub retries: u32,
    /// The responses that said that a job goes on.
    pub polls: u32,
    pub pages: u32,
    /// The items of those pages.
    collected: Vec<Value>,
}

impl<'a> Cursor<'a> {
    /// None: the step's condition does not hold.
    pub fn begin(step: &'a Step, scope: &Scope<'_>) -> Result<Option<Cursor<'a>>, Failure> {
        if let Some(when) = &step.when
            && !scope.test(when)?
        {
            return Ok(None);
        }
        let items = match &step.foreach {
            Some(foreach) => match scope.eval(&foreach.list)? {
                Value::Array(items) => items,
                _ => return Err(Failure::bad_answer(format!("`{}` is not a list", foreach.list.0))),
            },
            None => vec![Value::Null],
        };
        Ok(Some(Cursor {
            step,
            items,
            results: Vec::new(),
            failed: 0,
            unavailable: 0,
            progress: Progress::default(),
        }))
    }

    /// The current item. None: all are finished.
    pub fn item(&self) -> Option<&Value> {
        self.items.get(self.results.len())
    }

    /// Whether a new attempt of the action would have to repeat requests of this step.
    pub fn is_under_way(&self) -> bool {
        !self.results.is_empty() || self.progress.pages > 0
    }

    pub(crate) fn finish_item(&mut self, result: Value) {
        self.results.push(result);
        self.unavailable = 0;
        self.progress = Progress::default();
    }

    /// Whether other items can make up for a failure of the current one. A step in which all items fail has failed.
    pub fn can_spare_item(&self) -> bool {
        self.step.failed_item.is_some()
            && self.failed + 1 < self.items.len()
            && self.unavailable + 1 < ITEMS_UNAVAILABLE_MAX
    }

    pub fn finish_failed_item(&mut self, result: Value, failure: &Failure) {
        let unavailable = if failure.is_transient() {
            self.unavailable + 1
        } else {
            0
        };
        self.finish_item(result);
        (self.failed, self.unavailable) = (self.failed + 1, unavailable);
    }

    /// The value of `steps.NAME`.
    pub(crate) fn into_result(mut self) -> Value {
        match self.step.foreach {
            Some(_) => Value::Array(self.results),
            None => self.results.pop().unwrap_or_default(),
        }
    }

    /// Collects a page, and finishes the item if it is the last one. Returns the pause before the next page, if any.
    /// `scope` has `response`.
    pub(crate) fn add_page(
        &mut self,
        pages: &Pages,
        result: Value,
        scope: &mut Scope<'_>,
    ) -> Result<Option<u64>, Failure> {
        let Value::Array(items) = result else {
            return Err(Failure::bad_answer("the `result` of a page is not a list"));
        };
        let progress = &mut self.progress;
        progress.collected.extend(items);
        progress.pages += 1;
        scope.bind(
            "pages",
            &json!({"count": progress.pages, "items": progress.collected.len()}),
        );
        if !scope.test(&pages.has_more)? {
            let all = std::mem::take(&mut progress.collected);
            self.finish_item(all.into());
            return Ok(None);
        }
        if progress.pages >= pages.max {
            let message = format!(
                "there are more than {} pages; ask for less, or raise `pages.max`",
                pages.max
            );
            return Err(Failure::new("too_large", message));
        }
        progress.next_page = NextPage::render(pages, scope)?;
        let Some(after) = &pages.after else {
            return Ok(None);
        };
        let pause_ms = values::parse_duration(&scope.render_text(after)?)
            .map_err(|error| Failure::bad_answer(format!("`pages.after`: {error}")))?;
        Ok(Some(pause_ms.min(REQUEST_PAUSE_MS_MAX)))
    }
}

impl Progress {
    /// The pause before the next poll: a quarter of the job's age, so a slow job costs few requests. None: it would end
    /// after the timeout.
    pub(crate) fn poll_pause_ms(&self, poll: &Poll, retry_after_ms: Option<u64>, now_ms: u64) -> Option<u64> {
        let least_ms = poll.every_ms.max(retry_after_ms.unwrap_or(0));
        let elapsed_ms = now_ms.saturating_sub(self.started_at_ms.unwrap_or(now_ms));
        let left_ms = poll.timeout_ms.saturating_sub(elapsed_ms);
        (least_ms <= left_ms).then(|| (elapsed_ms / 4).min(POLL_PAUSE_MS_MAX).clamp(least_ms, left_ms))
    }

    /// Counts a transient failure, and returns the pause before the repeat. None: there is no repeat.
    pub(crate) fn retry_pause_ms(&mut self, retry_after_ms: Option<u64>) -> Option<u64> {
        let pause_ms = (1_000 << self.retries).max(retry_after_ms.unwrap_or(0));
        self.retries += 1;
        (self.retries <= REQUEST_RETRIES_MAX && pause_ms <= REQUEST_PAUSE_MS_MAX).then_some(pause_ms)
    }
}
