//! The kind `list`: indicators from a file, a URL or a MISP feed, which answer `intel.lookup` from memory.
//!
//! Every coordinator refreshes its own copy, so a new leader has one at once. A failed refresh keeps the old copy,
//! and each answer then says that it is stale.

mod config;
pub(crate) mod content;
pub(crate) mod entries;
pub(crate) mod feed;
mod loader;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{Mutex, watch};

pub(crate) use self::config::parse;
use self::content::Content;
use self::loader::Loader;
use crate::intel::{self, Answer, Question, Verdict};
use crate::{Call, CallError, Connections, Connector, codes};

pub(crate) const KIND: &str = "list";
/// The first pause after a failed refresh. It doubles, up to the list's own interval.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// A list with a lower score calls its entries suspicious.
const MALICIOUS_SCORE: u8 = 75;

struct List {
    name: String,
    score: u8,
    accept_unread: bool,
    interval: Duration,
    loader: Mutex<Loader>,
    /// None until the first attempt to load has ended.
    current: watch::Sender<Option<Arc<Loaded>>>,
}

/// The result of the latest refresh.
struct Loaded {
    /// The list, or each event of a feed.
    parts: Vec<Arc<Content>>,
    /// When a refresh last succeeded.
    fresh_at: Option<Timestamp>,
    error: Option<CallError>,
}

/// Refreshes all lists on their schedules. It never returns.
pub async fn keep_fresh(connections: Connections) {
    let names = connections.of_kind(KIND);
    let lists: Vec<_> = names
        .iter()
        .filter_map(|name| connections.module::<List>(name).ok())
        .collect();
    futures::future::join_all(lists.into_iter().map(List::keep_fresh)).await;
    std::future::pending::<()>().await;
}

impl List {
    async fn keep_fresh(self: Arc<List>) {
        let mut retry = RETRY_PAUSE;
        loop {
            let pause;
            (pause, retry) = match &self.refresh().await.error {
                None => (self.interval, RETRY_PAUSE),
                Some(error) => (
                    retry
                        .min(self.interval)
                        .max(error.retry_after.unwrap_or_default()),
                    retry.saturating_mul(2),
                ),
            };
            tokio::time::sleep(pause).await;
        }
    }

    async fn refresh(&self) -> Arc<Loaded> {
        let mut loader = self.loader.lock().await;
        let before = self.current.borrow().clone();
        let error = loader.load().await.err();
        if let Some(error) = error
            .as_ref()
            .filter(|_| before.as_ref().is_none_or(|before| before.error.is_none()))
        {
            tracing::warn!(
                connection = self.name,
                code = error.code,
                "a list cannot be refreshed; `cordon connection test` says why"
            );
        }
        let fresh_at = match error {
            None => Some(Timestamp::now()),
            Some(_) => before.and_then(|before| before.fresh_at),
        };
        let loaded = Arc::new(Loaded {
            parts: loader.parts(),
            fresh_at,
            error,
        });
        self.current.send_replace(Some(loaded.clone()));
        loaded
    }
}

impl Loaded {
    fn answer(&self, question: &Question, score: u8, accept_unread: bool) -> Result<Answer, CallError> {
        let problem = self.problem();
        if let Some(problem) = problem.clone().filter(|_| self.parts.is_empty()) {
            return Err(problem);
        }
        let host = question.host();
        let hits: Vec<_> = self
            .parts
            .iter()
            .filter_map(|part| Some((part, part.find(question, host.as_deref())?)))
            .collect();
        let (verdict, score) = match score {
            _ if hits.is_empty() => (Verdict::Unknown, 0),
            MALICIOUS_SCORE.. => (Verdict::Malicious, score),
            _ => (Verdict::Suspicious, score),
        };
        let unread = self.parts.iter().find_map(|part| part.first_unread.as_ref());
        let unread = unread.filter(|_| hits.is_empty() && !accept_unread).map(|place| {
            format!("the list has unread values; correct them, or set accept_unread = true. The first is at {place}")
        });
        let matched = hits.first().map(|(_, indicator)| indicator.value.clone());
        let private = matched.as_deref().and_then(intel::warn_of_private);
        Ok(Answer {
            maybe_unread: unread.is_some(),
            verdict: Some(verdict),
            score: Some(score),
            tags: hits.iter().filter_map(|(part, _)| part.title.clone()).collect(),
            matched,
            stale: problem.is_some(),
            message: problem.map(|problem| problem.message).or(unread).or(private),
            ..Answer::default()
        })
    }

    /// The error of the refresh, with what it means for the answers.
    fn problem(&self) -> Option<CallError> {
        let error = self.error.clone()?;
        let state = match self.fresh_at {
            Some(at) => format!("is stale since {at:.0}"),
            None if self.parts.is_empty() => "is not loaded".to_owned(),
            None => "is only partly loaded".to_owned(),
        };
        Some(CallError {
            message: format!("the list {state}: {error}"),
            ..error
        })
    }
}

#[async_trait]
impl Connector for List {
    fn provides(&self, action: &str) -> bool {
        action == intel::ACTION
    }

    /// Just after a start, this waits for the first attempt of [`keep_fresh`].
    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        #[derive(Deserialize)]
        struct Asked {
            r#type: String,
            value: String,
        }
        let asked: Asked = call.parse()?;
        let question = Question::new(&asked.r#type, &asked.value, Duration::ZERO, Duration::ZERO)?;
        let mut current = self.current.subscribe();
        let loaded = current
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|loaded| loaded.clone());
        let (loaded, score) = (loaded.expect("the list holds the sender"), self.score);
        let accept_unread = self.accept_unread;
        Ok(json!(
            blocking(move || loaded.answer(&question, score, accept_unread)).await?
        ))
    }

    async fn preflight(&self) -> Result<String, CallError> {
        let loaded = self.refresh().await;
        let indicators: usize = loaded.parts.iter().map(|part| part.indicators).sum();
        let unread: usize = loaded.parts.iter().map(|part| part.unread).sum();
        let mut summary =
            format!("the list is fresh; indicators: {indicators}, values that were not read: {unread}");
        if let Some(first) = loaded.parts.iter().find_map(|part| part.first_unread.as_ref()) {
            summary += &format!(", first at {first}");
            if !self.accept_unread {
                summary += "; warning: answers without a match are incomplete until you correct them, or set accept_unread = true";
            }
        }
        let private = loaded.parts.iter().find_map(|part| part.first_private.as_deref());
        summary.extend(
            private
                .and_then(intel::warn_of_private)
                .map(|warning| format!("; {warning}")),
        );
        loaded.problem().map_or(Ok(summary), Err)
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CallError> + Send + 'static,
) -> Result<T, CallError> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| CallError::failed(codes::INTERNAL, error.to_string()))?
}
