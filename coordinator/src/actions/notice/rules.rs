//! The rules by which hosts raise signals: the library's, and those of the published sets of Sigma rules.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use engine::State;
use engine::command::DocumentKind;
use engine::id::Digest;
use rulesets::signals::{self, Document};
use sha2::{Digest as _, Sha256};
use tokio::task::block_in_place;

use crate::actions::{Context, check};

/// How soon a set that could not be read is tried again.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// This node's copy. A clone shares it.
#[derive(Clone, Default)]
pub(crate) struct SignalRules(Arc<tokio::sync::Mutex<Cache>>);

/// The text that hosts get.
pub(crate) struct Combined {
    pub text: String,
    pub sha256: String,
    /// Why it lacks published rules.
    pub problems: Vec<String>,
}

#[derive(Default)]
struct Cache {
    /// The usable rules of each published set.
    sets: BTreeMap<Digest, Vec<Document>>,
    /// With the revision of the documents, and when to try again the sets that it lacks.
    combined: Option<(u64, Option<Instant>, Arc<Combined>)>,
}

impl SignalRules {
    pub(crate) async fn current(&self, context: &Context) -> Arc<Combined> {
        let mut cache = self.0.lock().await;
        let revision = context.control.local(State::documents_revision);
        if let Some((known, retry_at, combined)) = &cache.combined
            && *known == revision
            && retry_at.is_none_or(|at| at > Instant::now())
        {
            return combined.clone();
        }
        let published = context.control.local(|state| {
            let newest = |name: &String| Some((state.ruleset(&format!("ruleset://{name}"))?, name.clone()));
            BTreeMap::from_iter(
                state
                    .documents(DocumentKind::Ruleset)
                    .filter_map(|document| newest(&document.name)),
            )
        });
        cache.sets.retain(|sha256, _| published.contains_key(sha256));
        let mut problems = Vec::new();
        for (sha256, name) in published {
            if cache.sets.contains_key(&sha256) {
                continue;
            }
            match check::read(context, sha256, &format!("the rule set {name}")).await {
                Ok(bytes) => drop(
                    cache
                        .sets
                        .insert(sha256, block_in_place(|| signals::documents_of_file(&bytes))),
                ),
                Err(error) => problems.push(error.message),
            }
        }
        let retry_at = (!problems.is_empty()).then(|| Instant::now() + RETRY_AFTER);
        let (text, left_out) = block_in_place(|| signals::combine(cache.sets.values().flatten()));
        problems.extend((left_out > 0).then(|| {
            format!("{left_out} published Sigma rules raise no signals, because hosts get at most 2 MiB of rules with 256 regular expressions")
        }));
        let combined = Arc::new(Combined {
            sha256: hex::encode(Sha256::digest(&text)),
            text,
            problems,
        });
        cache.combined = Some((revision, retry_at, combined.clone()));
        combined
    }

    /// Those of the last text that a host has asked for.
    pub(super) fn problems(&self) -> Vec<String> {
        let cache = self.0.try_lock();
        let combined = cache.iter().filter_map(|cache| cache.combined.as_ref());
        combined
            .flat_map(|(.., combined)| combined.problems.clone())
            .collect()
    }
}
